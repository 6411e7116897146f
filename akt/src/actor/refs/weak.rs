//! Weak actor references.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::cell::WeakPlace;
use crate::actor::context::NotLocal;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::traits::Protocol;

/// A reference that does not keep the actor's allocation alive, for uses such as caches. Created by
/// [`ActorRef::downgrade`].
///
/// No reference keeps an actor running, but strong references retain its allocation even after it
/// terminates.
pub struct WeakActorRef<P> {
    place: Arc<WeakPlace>,
    request: RequestLink,
    /// Invariant, like the reference to which it upgrades.
    protocol: PhantomData<fn(P) -> P>,
}

impl<P: Protocol> WeakActorRef<P> {
    /// Returns a strong reference, or `None` if the actor has terminated.
    #[must_use]
    pub fn upgrade(&self) -> Option<ActorRef<P>> {
        let actor = self.place.upgrade()?;
        if actor.is_stopped() {
            return None;
        }
        Some(actor.downcast::<P>()?.linked_to(self.request.derived()))
    }
}

impl<P> Clone for WeakActorRef<P> {
    fn clone(&self) -> Self {
        Self {
            place: Arc::clone(&self.place),
            request: self.request.clone(),
            protocol: PhantomData,
        }
    }
}

impl<P> fmt::Debug for WeakActorRef<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WeakActorRef")
    }
}

impl<P: Protocol> ActorRef<P> {
    /// Creates a weak reference to the actor.
    ///
    /// # Errors
    /// Returns [`NotLocal`] if the actor is not local.
    pub fn downgrade(&self) -> Result<WeakActorRef<P>, NotLocal> {
        let place = self.weak_place().ok_or(NotLocal)?;
        Ok(WeakActorRef {
            place,
            request: self.derived_link(),
            protocol: PhantomData,
        })
    }
}
