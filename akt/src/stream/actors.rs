//! Sources and operators that exchange messages with actors.

use std::any::Any;
use std::fmt::{Debug, Display};
use std::task::Poll;

use futures_util::future::{BoxFuture, pending};
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use tokio::sync::mpsc;

use crate::actor::{ActorRef, Ask, AskError, Call, MailboxKind, NarrowRef, Protocol, Recipient};
use crate::pattern::fn_actor::actor_async_fn;
use crate::pattern::topic::Topic;
use crate::stream::engine::task::spawned;
use crate::stream::error::{BoxError, Error, check_size};
use crate::stream::source::{Elements, Source};
use crate::system::ActorSystem;

/// An actor that is killed when its stream ends.
pub(super) struct OwnedActor<P: Protocol>(pub(super) ActorRef<P>);

impl<P: Protocol> Drop for OwnedActor<P> {
    fn drop(&mut self) {
        self.0.kill();
    }
}

/// Returns a future that yields `error` once the actor behind `reference` can get no more messages.
///
/// A stage accepts any value in place of a reference, such as a list of actors. The future never
/// completes for such a value.
pub(super) fn termination<P: Protocol + Send>(
    reference: &dyn Any,
    error: impl Into<BoxError>,
) -> BoxFuture<'static, Error> {
    let inner = P::inner_reference(reference).unwrap_or(reference);
    let narrow = inner.downcast_ref().map(NarrowRef::<P>::as_actor_ref);
    let actor = narrow.or(inner.downcast_ref::<ActorRef<P>>());
    // Any other reference with an address outlives its actor.
    let actor = actor.filter(|actor| actor.address().is_none() || actor.is_remote_actor());
    let actor = actor.cloned();
    let error = Error::new(error);
    Box::pin(async move {
        match actor.and_then(|actor| actor.ended(|_| ())) {
            Some(ended) => ended.map(|_| error).await,
            None => pending().await,
        }
    })
}

impl<T: Send + 'static> Source<T> {
    /// Fails the source if `failure` completes while the source is idle.
    pub(super) fn fail_when(mut self, mut failure: BoxFuture<'static, Error>) -> Self {
        let links = self.links.clone();
        let elements = stream::poll_fn(move |cx| match self.poll_next_unpin(cx) {
            Poll::Pending => failure.poll_unpin(cx).map(|error| Some(Err(error))),
            next => next,
        });
        Self::new(Box::pin(elements), links)
    }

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
    /// A failed ask fails the stream with its [`AskError`]. So does the actor's termination while the
    /// source is idle, as in [`sink::actor`](super::sink::actor). To skip, retry or time out asks, use
    /// [`map_async`](Self::map_async).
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
        let terminated = termination::<P>(&actor, AskError::<E>::Stopped);
        self.boxed()
            .fail_when(terminated)
            .ask_by(concurrency, always(actor), call)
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
        // The actor works on a sent ask without polls, so the ask needs no task.
        async fn reply<U: Send + 'static, E: Send + 'static>(ask: Ask<U, E>) -> Result<U, Error>
        where
            AskError<E>: Into<BoxError>,
        {
            ask.await.map_err(Error::new)
        }
        self.map(start(target, call))
            .transform(|asks| asks.and_then(sent))
            .map(reply)
            .in_order(concurrency)
    }
}
