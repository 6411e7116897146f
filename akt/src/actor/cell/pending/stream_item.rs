//! An item of an attached stream, and the result of its handler.
//!
//! An item is sent like an ask if its result matters. If its handler can return a retryable error, a copy is
//! kept, and the stream waits for the result. A durable actor shows that result before the commit, so items
//! still share writes. But it holds the reply until then, and its limit on held outputs is what lets a slow
//! store hold up the stream.

use std::any::TypeId;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::streams::{Attempt, StreamWaker};
use crate::actor::call::ask::Call;
use crate::actor::call::message_context::{MessageContext, Scope, carry};
use crate::actor::call::origin::Origin;
use crate::actor::cell::message::AnyMessage;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::AskError;
use crate::actor::remoting::codec::WireProtocol;
use crate::actor::remoting::loopback;
use crate::actor::reply::{Reply, ReplyPort};

/// An item whose type is erased.
pub(crate) trait AnyItem: Send {
    /// Returns the message for the next attempt, or the reason why there is none.
    fn attempt(&mut self, stream: &Arc<StreamWaker>) -> Result<Box<dyn AnyMessage>, String>;
}

/// What the items of a stream need to know of their actor.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reader {
    Plain,
    /// A grain that is not durable.
    Grain,
    Durable,
}

pub(crate) struct Item<P, T, E> {
    /// `None` if no copy was kept.
    message: Option<P>,
    method: &'static str,
    reply: fn(&mut P) -> Option<&mut Reply<T, E>>,
    context: Option<MessageContext>,
    reader: Reader,
}

impl<P: WireProtocol, T, E> Item<P, T, E> {
    pub(crate) fn new(
        call: Call<'_, P, T, E>,
        context: Option<MessageContext>,
        reader: Reader,
    ) -> Self {
        let (_, message, reply) = call.into_all();
        Self {
            method: message.method(),
            message: Some(message),
            reply,
            context,
            reader,
        }
    }

    /// Keeps a copy of `message`, if it can be cloned or serialized.
    fn keep_copy(&mut self, mut message: P) -> Result<P, String> {
        self.message = message.duplicate();
        if self.message.is_none() {
            let method = self.method;
            (message, self.message) = loopback::copy(message)
                .ok_or_else(|| format!("the arguments of `{method}` cannot be deserialized"))?;
        }
        Ok(message)
    }
}

impl<P: WireProtocol + Send, T: Send + 'static, E: Send + 'static> AnyItem for Item<P, T, E> {
    fn attempt(&mut self, stream: &Arc<StreamWaker>) -> Result<Box<dyn AnyMessage>, String> {
        let method = self.method;
        let mut message = self.message.take().ok_or_else(|| {
            format!("`{method}` returned a retryable error for a stream's item; implement `Clone` for its arguments")
        })?;

        let finds_causes: fn() -> bool = match self.reader {
            Reader::Plain => || false,
            Reader::Grain | Reader::Durable => || true,
        };
        let failing = message.failing_reply();
        let may_retry = failing.is_some_and(|reply| reply.may_fail(finds_causes));
        if may_retry {
            message = self.keep_copy(message)?;
        }

        let may_refuse = TypeId::of::<E>() != TypeId::of::<Infallible>();
        if (may_retry || may_refuse || self.reader == Reader::Durable)
            && let Some(reply) = (self.reply)(&mut message)
        {
            if may_retry {
                stream.set_attempt(Attempt::Running);
            }
            *reply = Reply::to_port(Box::new(ItemReply {
                stream: Arc::clone(stream),
                method,
                is_awaited: AtomicBool::new(may_retry),
                is_retried: AtomicBool::new(false),
            }));
        }

        let _scope = Scope::enter(self.context.clone());
        let _origin = Origin::Service.enter();
        Ok(Box::new(Some(carry(message))))
    }
}

/// Receives the result of one attempt.
struct ItemReply {
    stream: Arc<StreamWaker>,
    method: &'static str,
    /// The stream waits for this result, and has not seen it yet.
    is_awaited: AtomicBool,
    is_retried: AtomicBool,
}

impl<T, E> ReplyPort<T, E> for ItemReply {
    fn preview(&self, outcome: &Result<T, AskError<E>>) -> bool {
        if !self.is_awaited.swap(false, Ordering::Relaxed) {
            return true;
        }
        if matches!(outcome, Err(AskError::Unavailable(_))) {
            self.is_retried.store(true, Ordering::Relaxed);
            self.stream.end_attempt(Attempt::Failed);
        } else {
            self.stream.end_attempt(Attempt::Done);
        }
        true
    }

    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>) {
        self.preview(&outcome);
        let is_passed = match outcome {
            Err(AskError::Handler(_) | AskError::Internal(_) | AskError::ReplyNotSent(_)) => true,
            Err(AskError::Store(error)) => !error.is_transient(),
            // The cell reports a rejection or a panic, and any other fault ends the stream with its instance.
            _ => false,
        };
        if is_passed && !self.is_retried.load(Ordering::Relaxed) {
            let base = self.stream.actor().base();
            let reason = DeadLetterReason::Refused;
            let letter = DeadLetter::new(base.log_path(), base.uid, self.method, reason);
            base.services().dead_letter(letter);
        }
    }
}
