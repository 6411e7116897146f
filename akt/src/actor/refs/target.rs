//! Targets of references that do not point to a local mailbox.

use std::any::Any;
use std::future::{Future, ready};
use std::pin::Pin;
use std::sync::Arc;

use crate::actor::call::timeouts::Timeouts;
use crate::actor::error::Unsent;
use crate::actor::options::HandlerOptions;
use crate::actor::path::ActorPath;
use crate::actor::refs::address::Address;
use crate::actor::refs::any::AnyRef;

/// A message on its way to where there was no room for it; made by [`RefTarget::deliver_waiting`].
pub type Waiting<'a, P> = Pin<Box<dyn Future<Output = Result<(), Unsent<P>>> + Send + 'a>>;

/// How messages are treated by a target that may know more of it than they do.
#[derive(Debug)]
pub enum OptionsSource<'a, P> {
    /// As they say.
    Own,
    /// As those that the target makes of them: this looks, and gives the message back.
    Of(fn(P) -> (P, HandlerOptions)),
    /// Only this is known.
    Within(&'a Timeouts),
}

/// An actor that is not a mailbox of this process: behind a connection, or to be activated first.
pub trait RefTarget<P>: Send + Sync + 'static {
    /// Takes a message, or gives it back.
    ///
    /// # Errors
    /// Why the message was not taken. `Ok` means that it is on its way, not that it arrived.
    fn deliver(&self, message: P) -> Result<(), Unsent<P>>;

    /// Takes a message that [`deliver`](Self::deliver) gave back as [full](SendFault::is_full), once there is room.
    /// Those who wait are woken in the order in which they began to. Dropping the future delivers nothing.
    ///
    /// A target that is never full, or knows no moment at which it has room, tries once more and waits for nothing.
    fn deliver_waiting(&self, message: P) -> Waiting<'_, P>
    where
        P: Send + 'static,
    {
        Box::pin(ready(self.deliver(message)))
    }

    /// Where the actor is, for people.
    fn path(&self) -> ActorPath;

    /// What tells this target from others: two references are equal when their targets' identities are.
    fn identity(&self) -> u64;

    /// Asks the actor to end.
    fn stop(&self, how: StopKind);

    /// Notes that a tell of this method was given back because the actor has stopped. By default nothing: it is noted
    /// where that is known.
    fn dead_letter(&self, method: &'static str) {
        let _ = method;
    }

    /// The actor of this process that everything goes to, if that is one and stays the same.
    #[doc(hidden)]
    fn local(&self) -> Option<AnyRef> {
        None
    }

    /// The actor of this process that has taken the message which this thread has delivered just now, if it surely is the
    /// only one: whom an ask waits for.
    #[doc(hidden)]
    fn taker(&self) -> Option<AnyRef> {
        self.local()
    }

    /// Returns the local slot that received the last message, if its actor can be reactivated.
    #[doc(hidden)]
    fn activations(&self) -> Option<Arc<dyn Activations>> {
        None
    }

    /// How messages are treated.
    #[doc(hidden)]
    fn manners(&self) -> OptionsSource<'_, P> {
        OptionsSource::Own
    }

    /// What other nodes are told with the reference, if they know the actor by these messages alone.
    #[doc(hidden)]
    fn timeouts(&self) -> Timeouts {
        Timeouts::default()
    }

    /// Where other nodes find it, if it is none of this process or everywhere the same.
    #[doc(hidden)]
    fn address(&self) -> Option<Address> {
        None
    }

    /// Where the actors of the system live that this reference belongs to, if there is one: for what is sent later.
    #[doc(hidden)]
    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        None
    }
}

/// How an actor is asked to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum StopKind {
    /// After the current message.
    Stop,
    /// After everything that is queued.
    Drain,
    /// Now: the current future is dropped.
    Kill,
}

#[cfg(feature = "remote")]
impl StopKind {
    /// Returns the number that identifies this kind on the wire.
    pub(crate) fn code(self) -> u32 {
        match self {
            Self::Stop => 1,
            Self::Drain => 2,
            Self::Kill => 3,
        }
    }

    pub(crate) fn from_code(code: u32) -> Self {
        match code {
            2 => Self::Drain,
            3 => Self::Kill,
            _ => Self::Stop,
        }
    }
}

/// A slot that is served by one activation after another.
pub trait Activations: Send + Sync + 'static {
    /// The activation that the slot's messages wait for. It is set before the start hook runs.
    /// Deadlock detection reads it under other locks, so take no lock while holding this one.
    fn current(&self) -> &parking_lot::Mutex<Option<AnyRef>>;
}
