//! Sources and operators that exchange messages with actors.

use std::fmt::{Debug, Display};

use futures_util::{FutureExt, TryStreamExt, stream};
use tokio::sync::mpsc;

use crate::actor::{ActorRef, Ask, Call, MailboxKind, Protocol, Recipient};
use crate::pattern::fn_actor::actor_async_fn;
use crate::pattern::topic::Topic;
use crate::stream::engine::task::spawned;
use crate::stream::error::{Error, check_size};
use crate::stream::source::{Elements, Source};
use crate::system::ActorSystem;

/// An actor that is killed when its stream ends.
pub(super) struct OwnedActor<P: Protocol>(pub(super) ActorRef<P>);

impl<P: Protocol> Drop for OwnedActor<P> {
    fn drop(&mut self) {
        self.0.kill();
    }
}

impl<T: Send + 'static> Source<T> {
    /// Spawns an actor with a mailbox of `capacity`, and emits the messages that it receives.
    ///
    /// A graceful stop drains the mailbox. The actor stops when the source is dropped.
    ///
    /// # Errors
    /// Fails if the capacity is invalid or the system has shut down.
    pub fn actor(system: &ActorSystem, capacity: usize) -> Result<(Recipient<T>, Self), Error> {
        let mailbox = MailboxKind::bounded(check_size("mailbox capacity", capacity)?);
        let (sender, receiver) = mpsc::channel(1);
        let forward = actor_async_fn(move |message: T| {
            let sender = sender.clone();
            // This fails only if the source was dropped, which kills the actor.
            async move { drop(sender.send(message).await) }
        });
        let spawn = system.spawn(forward).mailbox(mailbox);
        let actor = OwnedActor(ActorRef::clone(&*spawn.start().map_err(Error::new)?));
        let recipient = actor.0.recipient();
        let source = Self::draining(receiver, move |_| actor.0.drain());
        Ok((recipient, source.boxed()))
    }

    /// Subscribes to a topic now, and emits its messages. Topics have no backpressure, so messages
    /// that do not fit in a mailbox of `capacity` become dead letters.
    ///
    /// # Errors
    /// Fails as [`actor`](Self::actor) does, or if the topic rejects the subscription.
    pub fn topic(system: &ActorSystem, topic: &Topic<T>, capacity: usize) -> Result<Self, Error>
    where
        T: Clone,
    {
        let (recipient, source) = Self::actor(system, capacity)?;
        topic.subscribe_recipient(recipient).map_err(Error::new)?;
        Ok(source)
    }

    /// Asks an actor for each element, until it replies with `None`. An actor that has nothing yet
    /// can defer its reply. Stopping the stream abandons a pending ask.
    pub fn pull<R, P, E>(
        actor: R,
        mut call: impl FnMut(&R) -> Call<'_, P, Option<T>, E> + Send + 'static,
    ) -> Self
    where
        R: Send + 'static,
        P: Protocol + Send,
        E: Debug + Display + Send + Sync + 'static,
    {
        let replies = stream::try_unfold((), move |()| {
            let ask = call(&actor).ask_without_default_timeout();
            async { ask.await.map(|reply| reply.map(|element| (element, ()))) }
        });
        Self::try_from_stream(replies).boxed()
    }
}

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Asks an actor about each element, with up to `concurrency` asks pending. Messages are sent
    /// and replies emitted in element order.
    ///
    /// A failed ask fails the stream with its [`AskError`](crate::actor::AskError). To skip, retry
    /// or time out asks, use [`map_async`](Self::map_async).
    pub fn ask<R, P, U, E>(
        self,
        concurrency: usize,
        actor: R,
        call: impl FnMut(&R, T) -> Call<'_, P, U, E> + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        R: Clone + Send + 'static,
        P: Protocol + Send,
        U: Send + 'static,
        E: Debug + Display + Send + Sync + 'static,
    {
        fn always<T, R: Clone>(actor: R) -> impl FnMut(&T) -> R {
            move |_| actor.clone()
        }
        self.ask_by(concurrency, always(actor), call)
    }

    /// Like [`ask`](Self::ask), but `target` selects the actor or grain for each element.
    pub fn ask_by<R, P, U, E>(
        self,
        concurrency: usize,
        target: impl FnMut(&T) -> R + Send + 'static,
        call: impl FnMut(&R, T) -> Call<'_, P, U, E> + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        R: 'static,
        P: Protocol + Send,
        U: Send + 'static,
        E: Debug + Display + Send + Sync + 'static,
    {
        fn start<T, R, P: Protocol + Send, U: Send + 'static, E: Send + 'static>(
            mut target: impl FnMut(&T) -> R,
            mut call: impl FnMut(&R, T) -> Call<'_, P, U, E>,
        ) -> impl FnMut(T) -> Ask<U, E> {
            move |element| call(&target(&element), element).ask_without_default_timeout()
        }
        // Otherwise, the next ask could overtake one that is waiting for mailbox capacity.
        async fn sent<U: Send + 'static, E: Send + Sync + 'static>(
            mut ask: Ask<U, E>,
        ) -> Result<Ask<U, E>, Error> {
            if ask.sent().now_or_never().is_some() {
                return Ok(ask);
            }
            spawned(async move {
                ask.sent().await;
                Ok(ask)
            })
            .await
        }
        self.map(start(target, call))
            .transform(|asks| asks.and_then(sent))
            .map_async(concurrency, std::convert::identity)
            .fail_on_error()
    }
}
