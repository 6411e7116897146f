//! References typed by a single message.

use std::any::TypeId;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use crate::actor::error::{TellError, Unsent};
use crate::actor::message::Accepts;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;

/// A reference to any actor that has a `#[handler(message)]` for `M`.
///
/// It erases the actor's type, which suits topics, routers and plugins. Created by
/// [`ActorRef::recipient`].
pub struct Recipient<M> {
    target: Arc<dyn Tell<M>>,
}

/// Ready when an actor has ended.
pub(crate) type Ended = Pin<Box<dyn Future<Output = ()> + Send>>;

trait Tell<M>: Send + Sync {
    fn tell(&self, message: M) -> Result<(), Unsent<M>>;
    fn offer(&self, message: M) -> Result<(), Unsent<M>>;
    fn path(&self) -> ActorPath;
    fn key(&self) -> (bool, u64);
    fn ended(&self) -> Option<Ended>;
    fn subscribe_grain(&self) -> Option<Ended>;
    fn cannot_subscribe_again(&self) -> bool;
    fn may_be_durable(&self) -> bool;
    fn reactivating(&self) -> Option<Arc<dyn Tell<M>>>;
    fn without_link(&self) -> Arc<dyn Tell<M>>;
}

fn unwrapped<M, P: Accepts<M>>(message: P) -> M {
    match message.unwrap() {
        Ok(message) => message,
        Err(_) => unreachable!("invariant: `unwrap` is the inverse of `wrap`"),
    }
}

impl<M, P: Accepts<M>> Tell<M> for ActorRef<P> {
    fn tell(&self, message: M) -> Result<(), Unsent<M>> {
        let Err(error) = self.deliver_or_note(P::wrap(message)) else {
            return Ok(());
        };
        let fault = error.fault().clone();
        Err(Unsent {
            fault,
            message: unwrapped(error.into_message()),
        })
    }

    fn offer(&self, message: M) -> Result<(), Unsent<M>> {
        self.deliver(P::wrap(message)).map_err(|unsent| Unsent {
            fault: unsent.fault,
            message: unwrapped(unsent.message),
        })
    }

    fn path(&self) -> ActorPath {
        Self::path(self)
    }

    fn key(&self) -> (bool, u64) {
        self.member_key()
    }

    fn ended(&self) -> Option<Ended> {
        // The watch begins at once, so that a subscribed grain is never evicted as unwatched.
        let terminated = Self::ended(self, |_| {})?;
        Some(Box::pin(async move { _ = terminated.await }))
    }

    fn subscribe_grain(&self) -> Option<Ended> {
        let ended = Self::subscribe_grain(self)?;
        Some(Box::pin(async move { _ = ended.await }))
    }

    fn cannot_subscribe_again(&self) -> bool {
        Self::cannot_subscribe_again(self)
    }

    fn may_be_durable(&self) -> bool {
        Self::may_be_durable(self)
    }

    fn reactivating(&self) -> Option<Arc<dyn Tell<M>>> {
        let activation = self.local()?;
        let base = activation.base();
        let slot = base.activation_slot()?;
        let target = slot.facet(base.home(), TypeId::of::<P>())?;
        Some(Arc::new(*target.downcast::<Self>().ok()?))
    }

    fn without_link(&self) -> Arc<dyn Tell<M>> {
        Arc::new(self.unlinked())
    }
}

impl<M: Send + 'static> Recipient<M> {
    pub(crate) fn new<P: Accepts<M>>(target: ActorRef<P>) -> Self {
        Self {
            target: Arc::new(target),
        }
    }

    /// Sends the message without waiting for a reply.
    ///
    /// # Errors
    /// Returns the message if it was not accepted.
    pub fn tell(&self, message: M) -> Result<(), TellError<M>> {
        self.target.tell(message).map_err(Into::into)
    }

    /// [`Recipient::tell`] without a dead letter when the actor has stopped.
    pub(crate) fn offer(&self, message: M) -> Result<(), Unsent<M>> {
        self.target.offer(message)
    }

    /// Returns the recipient as a subscriber of a topic. An activation of a reactivatable actor stands for
    /// that actor, so that the subscription outlives passivation.
    pub(crate) fn to_subscriber(&self) -> Self {
        match self.target.reactivating() {
            Some(target) => Self { target },
            None => self.clone().unlinked(),
        }
    }

    /// See [`ActorRef::unlinked`].
    pub(crate) fn unlinked(self) -> Self {
        Self {
            target: self.target.without_link(),
        }
    }

    /// See [`ActorRef::member_key`].
    pub(crate) fn key(&self) -> (bool, u64) {
        self.target.key()
    }

    /// See [`ActorRef::ended`].
    pub(crate) fn ended(&self) -> Option<Ended> {
        self.target.ended()
    }

    /// Like [`Recipient::ended`], but a grain's `ctx.this()` outlives passivation.
    pub(crate) fn subscription_end(&self) -> Option<Ended> {
        self.target.subscribe_grain().or_else(|| self.ended())
    }

    /// See [`ActorRef::cannot_subscribe_again`].
    pub(crate) fn cannot_subscribe_again(&self) -> bool {
        self.target.cannot_subscribe_again()
    }

    /// See [`ActorRef::may_be_durable`].
    pub(crate) fn may_be_durable(&self) -> bool {
        self.target.may_be_durable()
    }

    /// Returns the actor's path.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        self.target.path()
    }
}

impl<M> Clone for Recipient<M> {
    fn clone(&self) -> Self {
        Self {
            target: Arc::clone(&self.target),
        }
    }
}

impl<M: Send + 'static> fmt::Debug for Recipient<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Recipient({})", self.path())
    }
}
