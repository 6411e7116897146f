//! Adapts a reply of a non-serializable type to one of a serializable type.

use core::any::Any;

use crate::actor::error::AskError;
use crate::actor::reply::{Handover, Reply, ReplyPort};

/// A port that converts a result to the caller's type.
struct Through<T, E, U> {
    reply: Reply<T, E>,
    turn: fn(U) -> T,
}

impl<T: Send, E: Send, U> ReplyPort<U, E> for Through<T, E, U> {
    fn complete(self: Box<Self>, outcome: Result<U, AskError<E>>) {
        let Self { reply, turn } = *self;
        reply.relay(outcome.map(turn));
    }

    fn is_abandoned(&self) -> bool {
        self.reply.is_abandoned()
    }

    fn is_refused(&self) -> bool {
        self.reply.is_refused()
    }

    #[allow(private_interfaces, reason = "as the trait")]
    fn passes(&self, handover: Handover) {
        self.reply.passes(handover);
    }
}

impl<T: Send + 'static, E: Send + 'static> Reply<T, E> {
    /// Returns a reply to the same caller that accepts a `U` and converts it with `turn`,
    /// unless `U` is `T`.
    #[doc(hidden)]
    #[must_use]
    pub fn through<U: 'static>(self, turn: fn(U) -> T) -> Reply<U, E> {
        // A user's type that only has the name of a foreign type needs no port.
        let mut reply = Some(self);
        if let Some(same) = <dyn Any>::downcast_mut::<Option<Reply<U, E>>>(&mut reply) {
            return same.take().unwrap_or_else(Reply::none);
        }
        match reply {
            Some(reply) if reply.is_some() => Reply::to_port(Box::new(Through { reply, turn })),
            _ => Reply::none(),
        }
    }
}
