//! Formats message arguments for logs without requiring a `Debug` bound.
//!
//! As in [`CloneProbe`](crate::actor::CloneProbe), an inherent method takes precedence over a
//! blanket trait method.

use std::fmt;

use crate::actor::traits::Protocol;
use crate::base::text::Sanitized;
use crate::wire::{Schema, may_show_redacted};

/// Probes whether a message argument implements `Debug`.
#[derive(Debug)]
pub struct SpanProbe<'a, T>(pub &'a T);

impl<'a, T: fmt::Debug + Schema> SpanProbe<'a, T> {
    /// Returns the argument for formatting, unless that could show a redacted field.
    #[must_use]
    pub fn shown(&self) -> Option<&'a dyn fmt::Debug> {
        let argument: &'a dyn fmt::Debug = self.0;
        (!may_show_redacted::<T>()).then_some(argument)
    }
}

/// The fallback for types that lack `Debug` or a schema. Generated code imports it.
pub trait NoSchema<'a>: Sized {
    /// Returns the argument if it is `Debug`.
    fn shown(self) -> Option<&'a dyn fmt::Debug> {
        None
    }
}

impl<'a, T: fmt::Debug> NoSchema<'a> for &SpanProbe<'a, T> {
    fn shown(self) -> Option<&'a dyn fmt::Debug> {
        Some(self.0)
    }
}

// Method resolution tries a mutable reference last.
impl<'a, T> NoSchema<'a> for &mut SpanProbe<'a, T> {}

/// [`Implements::hides`](crate::actor::Implements::hides) of one protocol of an actor.
pub type Hides<P> = fn(&P, usize) -> bool;

/// Returns `true` if one of the actor's protocols redacts this argument. A `None` entry is a
/// protocol with compile errors.
pub fn is_hidden<P>(protocols: &[Option<Hides<P>>], message: &P, argument: usize) -> bool {
    let mut protocols = protocols.iter().flatten();
    protocols.any(|hides| hides(message, argument))
}

/// Formats arguments as `amount: 5, to: …`, omitting redacted and non-`Debug` values.
///
/// # Errors
/// Propagates formatter errors.
pub fn show(
    f: &mut fmt::Formatter<'_>,
    arguments: &[(&str, Option<&dyn fmt::Debug>)],
) -> fmt::Result {
    for (index, (name, value)) in arguments.iter().enumerate() {
        let comma = if index == 0 { "" } else { ", " };
        match value {
            Some(value) => write!(
                f,
                "{comma}{name}: {}",
                Sanitized(&format_args!("{value:?}"))
            )?,
            None => write!(f, "{comma}{name}: …")?,
        }
    }
    Ok(())
}

/// Formats a message's arguments, omitting `#[redact]` values.
pub fn shown<P: Protocol>(message: &P) -> impl fmt::Display + '_ {
    Shown(message)
}

/// The arguments of a message, as text.
pub(crate) struct Shown<'a, P>(pub(crate) &'a P);

impl<P: Protocol> fmt::Display for Shown<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.show(f)
    }
}
