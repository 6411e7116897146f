//! A handle that ties an actor's lifetime to its own.

use std::ops::Deref;
use std::sync::Arc;

use crate::actor::traits::TypedRef;

/// A reference that stops its actor when the last clone is dropped.
///
/// An ordinary reference does not own its actor, which runs until it is stopped or its parent or
/// system terminates. Dropping the last `Owned` [drains](crate::actor::ActorRef::drain) the actor,
/// so the messages sent before are still handled. Ordinary references do not delay that.
///
/// ```
/// # use akt::prelude::*;
/// use akt::actor::Owned;
/// # #[actor]
/// # struct Session;
/// # #[handlers]
/// # impl Session {}
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # akt::system::block_on(async {
/// # let system = ActorSystem::new("example")?;
///
/// let session = Owned::new(system.spawn(Session).await?);
/// let reference = SessionRef::clone(&session);
/// drop(session);
/// reference.stopped().await;
/// # Ok(()) }) }
/// ```
#[derive(Debug, Clone)]
#[must_use = "dropping this stops the actor"]
pub struct Owned<R: TypedRef>(Arc<Guard<R>>);

#[derive(Debug)]
struct Guard<R: TypedRef>(R);

impl<R: TypedRef> Owned<R> {
    /// Takes ownership of the actor.
    pub fn new(actor: R) -> Self {
        Self(Arc::new(Guard(actor)))
    }
}

impl<R: TypedRef> Deref for Owned<R> {
    type Target = R;

    fn deref(&self) -> &R {
        &self.0.0
    }
}

impl<R: TypedRef> Drop for Guard<R> {
    fn drop(&mut self) {
        self.0.as_actor_ref().drain();
    }
}
