//! Lets generated code defer messages and hold replies, if their types are `Send`.

use std::marker::PhantomData;

use super::clone_probe::SplitProbe;
use crate::actor::call::deferred_send::DeferredSend;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::step::ticket::Ticket;
use crate::actor::traits::Protocol;

/// Probes whether a message is `Send`, to avoid a second error for one that is not.
#[derive(Debug)]
pub struct DeferProbe<P>(pub PhantomData<P>);

impl<P: Protocol + Send> DeferProbe<P> {
    /// Implements [`Protocol::defer`].
    #[allow(clippy::missing_errors_doc, reason = "only the fallback fails")]
    pub fn defer(self, target: &ActorRef<P>, message: P) -> Result<DeferredSend, P> {
        Ok(DeferredSend::new(target, message))
    }
}

/// The probes' fallback for types that are not `Send`, which no actor can receive. Without the
/// `persistence` feature, it is also the only `gate` and `hold`.
pub trait NotGated: Sized {
    /// Does nothing.
    fn gate(self, _: &Ticket) {}

    /// Does nothing.
    fn hold(self, _: &Ticket) {}

    /// Returns the message.
    #[allow(clippy::missing_errors_doc, reason = "always fails")]
    fn defer<P>(self, _: &ActorRef<P>, message: P) -> Result<DeferredSend, P> {
        Err(message)
    }
}

impl<P> NotGated for DeferProbe<P> {}
impl<T, E> NotGated for &mut SplitProbe<'_, T, E> {}
