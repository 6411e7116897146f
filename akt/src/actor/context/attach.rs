//! Streams whose items an actor receives as messages.

use std::borrow::Cow;
use std::fmt;
use std::task::{Context, Poll, ready};

use futures_core::Stream;

use crate::actor::call::ask::Call;
use crate::actor::call::message_context::{Scope, carry};
use crate::actor::call::origin::Origin;
use crate::actor::call::trace::periodic_context;
use crate::actor::cell::pending::stream_item::{AnyItem, Item, Reader};
use crate::actor::cell::pending::streams::Attachment;
use crate::actor::cell::pending::timers::{Key, Timer};
use crate::actor::context::Ctx;
use crate::actor::context::behavior::IntoMessage;
use crate::actor::traits::Actor;

impl<A: Actor> Ctx<A> {
    /// Attaches `stream` to this actor, which handles the message that `call` builds from each item.
    ///
    /// A stream that is already attached under `key` is dropped. The keys are separate from those of timers.
    /// Like a timer, the stream belongs to this instance, and is dropped when the actor restarts, is passivated
    /// or stops. So attach it in the start hook. Its items count as activity, but a quiet stream does not keep
    /// the actor from being passivated.
    ///
    /// ```
    /// # #[cfg(feature = "macros")] mod example {
    /// use akt::prelude::*;
    /// use futures_util::stream;
    ///
    /// #[actor]
    /// struct Sum { total: u64 }
    ///
    /// #[handlers]
    /// impl Sum {
    ///     #[on(start)]
    ///     fn start(&mut self, ctx: &mut Ctx<Self>) {
    ///         ctx.attach_stream("numbers", stream::iter(1..=100), |me, number| me.add(number))
    ///             .on_end(|me| me.finish());
    ///     }
    ///
    ///     #[handler]
    ///     fn add(&mut self, number: u64) {
    ///         self.total += number;
    ///     }
    ///
    ///     #[handler]
    ///     fn finish(&mut self, ctx: &mut Ctx<Self>) {
    ///         ctx.stop();
    ///     }
    /// }
    /// # }
    /// ```
    ///
    /// # Backpressure
    /// The actor polls the stream between messages, and only after it has handled the previous item. Items need
    /// no mailbox capacity, and take turns with the other messages. In a priority mailbox they have the lowest
    /// priority. An item that waits for a behavior state holds up the stream. An actor that is draining, or
    /// moving to another node, reads no more items.
    /// A durable actor takes at most 1,024 items whose changes are not committed yet.
    ///
    /// # Failed items
    /// If the handler returns a retryable error, the item is delivered again until it has another result, with
    /// delays that grow from 100 ms to 30 s. Later items wait, but other messages do not. So if the handler can
    /// return such an error, the next item also waits for a deferred reply. After any other error, or one that follows
    /// an ask that may have taken effect, the item is reported as a dead letter, and the stream continues.
    ///
    /// # Panics
    /// A panic in the stream or in `call` ends the stream and fails the actor. So does a retryable error for an
    /// item that cannot be copied, because the handler's arguments are neither `Clone` nor serializable.
    pub fn attach_stream<S, F, T, E>(
        &mut self,
        key: impl Into<Cow<'static, str>>,
        stream: S,
        mut call: F,
    ) -> AttachedStream<'_, A>
    where
        S: Stream + Send + 'static,
        F: for<'r> FnMut(&'r A::Ref, S::Item) -> Call<'r, A::Protocol, T, E> + Send + 'static,
        T: Send + 'static,
        E: Send + 'static,
    {
        let me = self.this();
        let reader = match self.base().owner() {
            _ if A::DURABILITY.is_some() => Reader::Durable,
            Some(_) => Reader::Grain,
            None => Reader::Plain,
        };
        let context = periodic_context();
        let mut stream = Box::pin(stream);
        let poll_item = move |cx: &mut Context<'_>| {
            let _scope = Scope::enter(context.clone());
            // The stream is polled as if no actor were running.
            let _origin = Origin::Service.enter();
            let item = ready!(stream.as_mut().poll_next(cx));
            Poll::Ready(item.map(|item| {
                Box::new(Item::new(call(&me, item), context.clone(), reader)) as Box<dyn AnyItem>
            }))
        };
        let number = self.next_id();
        let attachment = Attachment::new(self.to_any_ref(), number, Box::new(poll_item));
        self.insert_timer(
            number,
            Key::Stream(key.into()),
            Timer::of_stream(attachment),
        );
        AttachedStream { ctx: self, number }
    }

    /// Drops the stream that is attached under `key`. Returns `false` if there is none.
    ///
    /// The actor handles no more of its items, nor the message for its end.
    pub fn cancel_stream(&mut self, key: &str) -> bool {
        self.remove_timer(&Key::Stream(key.into()))
    }

    /// Returns `true` if a stream is attached under `key`, and the actor has yet to learn of its end.
    #[must_use]
    pub fn has_stream(&mut self, key: &str) -> bool {
        self.work().timers.contains(&Key::Stream(key.into()))
    }
}

/// A stream that [`Ctx::attach_stream`] has attached. Dropping this value leaves it attached.
pub struct AttachedStream<'a, A: Actor> {
    ctx: &'a mut Ctx<A>,
    number: u64,
}

impl<A: Actor> AttachedStream<'_, A> {
    /// Delivers the message built by `call` after the stream's last item.
    ///
    /// It is not delivered if the stream is canceled, replaced or dropped with its instance.
    pub fn on_end<F, T, E>(self, call: F)
    where
        F: for<'r> FnOnce(&'r A::Ref) -> Call<'r, A::Protocol, T, E>,
    {
        let _scope = Scope::enter(periodic_context());
        let message = carry(call(&self.ctx.this()).into_message());
        if let Some(stream) = self.ctx.work().timers.stream_mut(self.number) {
            stream.end = Some(Box::new(Some(message)));
        }
    }
}

impl<A: Actor> fmt::Debug for AttachedStream<'_, A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AttachedStream").finish_non_exhaustive()
    }
}
