//! Adapts a reply of a non-serializable type to one of a serializable type.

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
    /// Returns a reply to the same caller that accepts a `U` and converts it with `turn`.
    #[doc(hidden)]
    #[must_use]
    pub fn through<U: 'static>(self, turn: fn(U) -> T) -> Reply<U, E> {
        if self.is_some() {
            Reply::to_port(Box::new(Through { reply: self, turn }))
        } else {
            Reply::none()
        }
    }
}
