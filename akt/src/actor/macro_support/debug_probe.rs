//! How the arguments of a message are shown in logs, without asking users for `Debug`.
//!
//! As for [`copies`](crate::actor::CloneProbe): a method of the probe where the type can be shown, and one of a trait that is
//! there for every type.

use std::fmt;

use crate::actor::traits::Protocol;

/// An argument of a message that is to be shown.
#[derive(Debug)]
pub struct ShowProbe<'a, T>(pub &'a T);

impl<'a, T: fmt::Debug> ShowProbe<'a, T> {
    /// The argument, for people.
    #[must_use]
    #[allow(
        clippy::unnecessary_wraps,
        reason = "the method of types that cannot be shown has the same form"
    )]
    pub fn shown(&self) -> Option<&'a dyn fmt::Debug> {
        Some(self.0)
    }
}

/// What a probe of a type that is not `Debug` says. Generated code has the trait in scope.
pub trait NotShown {
    /// Nothing.
    fn shown(&self) -> Option<&'static dyn fmt::Debug> {
        None
    }
}

impl<T> NotShown for ShowProbe<'_, T> {}

/// [`Implements::hides`](crate::actor::Implements::hides) of one protocol of an actor.
pub type Hides<P> = fn(&P, usize) -> bool;

/// Whether a protocol that the actor implements keeps this argument out of logs; `None` is one that has errors.
pub fn is_hidden<P>(protocols: &[Option<Hides<P>>], message: &P, argument: usize) -> bool {
    let mut protocols = protocols.iter().flatten();
    protocols.any(|hides| hides(message, argument))
}

/// Writes arguments as `amount: 5, to: …`: without a value are those that cannot be shown, or are not to be.
///
/// # Errors
/// As the formatter says.
pub fn show(
    f: &mut fmt::Formatter<'_>,
    arguments: &[(&str, Option<&dyn fmt::Debug>)],
) -> fmt::Result {
    for (index, (name, value)) in arguments.iter().enumerate() {
        let comma = if index == 0 { "" } else { ", " };
        match value {
            Some(value) => write!(f, "{comma}{name}: {value:?}")?,
            None => write!(f, "{comma}{name}: …")?,
        }
    }
    Ok(())
}

/// The arguments of a message for logs, as the spans of messages have them: without those that are `#[redact]`ed.
pub fn shown<P: Protocol>(message: &P) -> impl fmt::Display + '_ {
    Shown(message)
}

/// The arguments of a message, for a span.
pub(crate) struct Shown<'a, P>(pub(crate) &'a P);

impl<P: Protocol> fmt::Display for Shown<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.show(f)
    }
}
