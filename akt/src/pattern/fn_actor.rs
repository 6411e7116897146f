//! Closure-based actors that handle a single message type.
//!
//! ```
//! use akt::function::{FnActorRef, actor_fn};
//! use akt::prelude::*;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # akt::system::block_on(async {
//! let system = ActorSystem::new("example")?;
//! let mut total = 0;
//! let adder: FnActorRef<u64, u64> = system
//!     .spawn(actor_fn(move |amount: u64, _| {
//!         total += amount;
//!         total
//!     }))
//!     .name("adder")
//!     .await?;
//! adder.call(2).tell()?;
//! assert_eq!(adder.call(3).await?, 5);
//! # system.shutdown().await;
//! # Ok(()) }) }
//! ```
//!
//! These are ordinary actors. They have typed references and the usual
//! [`Spawn`](crate::actor::Spawn) options, and can subscribe to events and topics through a
//! [`Recipient`](crate::actor::Recipient). Use a struct if you need multiple message types, timers,
//! states, requests or remote messages.

#![allow(
    misplaced_diagnostic_attributes,
    reason = "the attribute of the struct and of the block is for what is made of them"
)]

use std::fmt;
use std::future::Future;
use std::pin::Pin;

use crate::actor::{Ctx, StartError};

type Answer<R> = Pin<Box<dyn Future<Output = R> + Send>>;
type Now<M, R> = dyn FnMut(M, &mut Ctx) -> R + Send;
type Later<M, R> = dyn FnMut(M) -> Answer<R> + Send;

enum Handle<M, R> {
    Now(Box<Now<M, R>>),
    Later(Box<Later<M, R>>),
}

type StartHook = Box<dyn FnOnce(&mut Ctx) -> Result<(), StartError> + Send>;
type StopHook = Box<dyn FnOnce(&mut Ctx) + Send>;

/// An actor that handles messages of type `M` with a closure and replies with its result `R`.
///
/// Created by [`actor_fn`] or [`actor_async_fn`]. Its reference has one method, `call(message)`.
#[crate::actor]
#[diagnostic::do_not_recommend]
pub struct FnActor<M: Send + 'static, R: Send + 'static> {
    handle: Handle<M, R>,
    start: Option<StartHook>,
    stop: Option<StopHook>,
}

/// Creates an actor that calls `handle` for each message and replies with the result.
///
/// The closure's captures are the actor's state. A panic or a call to [`Ctx::fail`] fails the
/// actor. To make it restartable, create it in a factory passed to
/// [`ActorSystem::spawn_with`](crate::system::ActorSystem::spawn_with).
pub fn actor_fn<M, R>(handle: impl FnMut(M, &mut Ctx) -> R + Send + 'static) -> FnActor<M, R>
where
    M: Send + 'static,
    R: Send + 'static,
{
    FnActor::new(Handle::Now(Box::new(handle)))
}

/// Like [`actor_fn`], but for a closure that returns a future. Each future completes before the
/// next message is handled.
///
/// ```
/// use akt::function::{actor_async_fn, actor_fn};
/// use akt::prelude::*;
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # akt::system::block_on(async {
/// # let system = ActorSystem::new("example")?;
/// let double = system.spawn(actor_fn(|number: u64, _| number * 2)).await?;
/// let next = double.clone();
/// let relay = system.spawn(actor_async_fn(move |number: u64| {
///     let next = next.clone();
///     async move { next.call(number).await }
/// }));
/// assert_eq!(relay.await?.call(4).await?, Ok(8));
/// # system.shutdown().await;
/// # Ok(()) }) }
/// ```
pub fn actor_async_fn<M, R, F>(mut handle: impl FnMut(M) -> F + Send + 'static) -> FnActor<M, R>
where
    M: Send + 'static,
    R: Send + 'static,
    F: Future<Output = R> + Send + 'static,
{
    FnActor::new(Handle::Later(Box::new(move |message| {
        Box::pin(handle(message))
    })))
}

impl<M: Send + 'static, R: Send + 'static> FnActor<M, R> {
    fn new(handle: Handle<M, R>) -> Self {
        Self {
            handle,
            start: None,
            stop: None,
        }
    }

    /// Calls `hook` before the first message. If the hook fails, the spawn fails.
    #[must_use]
    pub fn on_start(
        mut self,
        hook: impl FnOnce(&mut Ctx) -> Result<(), StartError> + Send + 'static,
    ) -> Self {
        self.start = Some(Box::new(hook));
        self
    }

    /// Calls `hook` after the last message, unless the actor is killed.
    #[must_use]
    pub fn on_stop(mut self, hook: impl FnOnce(&mut Ctx) + Send + 'static) -> Self {
        self.stop = Some(Box::new(hook));
        self
    }
}

#[crate::handlers]
#[diagnostic::do_not_recommend]
impl<M: Send + 'static, R: Send + 'static> FnActor<M, R> {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        self.start.take().map_or(Ok(()), |start| start(ctx))
    }

    #[on(stop)]
    fn stop(&mut self, ctx: &mut Ctx) {
        if let Some(stop) = self.stop.take() {
            stop(ctx);
        }
    }

    /// Passes a message to the closure and replies with the result.
    #[handler(message)]
    pub async fn call(&mut self, message: M, ctx: &mut Ctx) -> R {
        match &mut self.handle {
            Handle::Now(handle) => handle(message, ctx),
            Handle::Later(handle) => handle(message).await,
        }
    }
}

impl<M: Send + 'static, R: Send + 'static> fmt::Debug for FnActor<M, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FnActor").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::actor_fn;
    use crate::actor::AnyRef;
    use crate::system::{ActorSystem, NameObserver};

    #[derive(Default)]
    struct Seen(AtomicU64);

    impl NameObserver for Seen {
        fn published(&self, _: &AnyRef) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// This test of `system` is defined here because it needs an actor.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn subscriber_racing_actor_publication_is_notified() {
        for _ in 0..500 {
            let system = ActorSystem::new("test").unwrap();
            let actor = system.spawn(actor_fn(|(): (), _| ())).name("it");
            let actor = actor.start().unwrap();
            let seen = Arc::new(Seen::default());
            system.on_published(&seen);
            // An actor handles no messages until its name is published.
            actor.call(()).await.unwrap();
            assert_ne!(seen.0.load(Ordering::Relaxed), 0, "nobody told of it");
            system.shutdown().await;
        }
    }
}
