//! Clones messages for multiple recipients without requiring a `Clone` bound.
//!
//! Each argument is probed at compile time. [`CloneProbe::copy`] is an inherent method for `Clone`
//! types, and rustc prefers it to the blanket fallback in [`NotClone`]. A type parameter counts as
//! cloneable only if it has a `Clone` bound.

use crate::actor::call::message_context::MessageContext;
use crate::actor::reply::Reply;
use crate::actor::traits::Protocol;

/// Probes whether a message argument can be cloned.
#[derive(Debug)]
pub struct CloneProbe<'a, T>(pub &'a T);

impl<T: Clone> CloneProbe<'_, T> {
    /// A copy of the argument.
    #[must_use]
    #[allow(
        clippy::unnecessary_wraps,
        reason = "the method of types without a copy has the same form"
    )]
    pub fn copy(&self) -> Option<T> {
        Some(self.0.clone())
    }
}

/// Probes whether a reply can be split. Avoids a second error for a non-`Send` type, which is
/// already reported at its declaration.
#[derive(Debug)]
pub struct SplitProbe<'a, T, E>(pub &'a mut Reply<T, E>);

impl<T: Send + 'static, E: Send + 'static> SplitProbe<'_, T, E> {
    /// Returns a second reply to the same caller. See [`Reply::split`].
    #[must_use]
    #[allow(
        clippy::unnecessary_wraps,
        reason = "the method of types that cannot be sent has the same form"
    )]
    pub fn copy(self) -> Option<Reply<T, E>> {
        Some(self.0.split())
    }
}

/// The fallback for types that are not `Clone`. Generated code imports it.
pub trait NotClone<T> {
    /// Returns `None`.
    fn copy(&self) -> Option<T> {
        None
    }
}

impl<T> NotClone<T> for CloneProbe<'_, T> {}
impl<T, E> NotClone<Reply<T, E>> for SplitProbe<'_, T, E> {}

/// [`Protocol::duplicate`] of a message with a context, which both then have.
pub fn duplicate_carried<P: Protocol>(carried: &mut (P, Box<MessageContext>)) -> Option<P> {
    let (message, context) = carried;
    let copy = message.duplicate()?;
    Some(copy.carry(context.clone()))
}
