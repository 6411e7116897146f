//! The open calls and subscriptions of one socket.

use std::future::poll_fn;
use std::task::{Context, Poll};

use futures_util::StreamExt;

use super::protocol::{Id, Replies, Reply};
use crate::http::problem::Class;

const MAX_OPEN: usize = 256;
/// The limit of the open requests together, whose arguments stay in memory.
const MAX_REQUEST_BYTES: usize = 256 << 10;

/// A call or a subscription.
pub(super) struct Exchange {
    pub(super) id: Id,
    pub(super) is_call: bool,
    pub(super) request_bytes: usize,
    pub(super) replies: Replies,
}

pub(super) struct Outgoing {
    pub(super) id: Id,
    pub(super) is_call: bool,
    pub(super) reply: Reply,
}

/// A page has few exchanges, so polling them all is cheaper than a waker and an allocation for each item.
#[derive(Default)]
pub(super) struct Exchanges {
    open: Vec<Exchange>,
    /// Canceled calls stay in their mailboxes, so they count toward the limits until they end.
    canceled: Vec<Exchange>,
    /// The index of the exchange that is polled first.
    first: usize,
}

impl Exchanges {
    pub(super) fn contains(&self, id: Id) -> bool {
        self.open.iter().any(|exchange| exchange.id == id)
    }

    pub(super) fn has_calls(&self) -> bool {
        self.open.iter().any(|exchange| exchange.is_call)
    }

    pub(super) fn has_capacity(&self, request_bytes: usize) -> bool {
        let used: usize = self
            .open
            .iter()
            .chain(&self.canceled)
            .map(|open| open.request_bytes)
            .sum();
        self.open.len() + self.canceled.len() < MAX_OPEN
            && used + request_bytes <= MAX_REQUEST_BYTES
    }

    pub(super) fn add(&mut self, exchange: Exchange) {
        debug_assert!(!self.contains(exchange.id), "duplicate ID");
        self.open.push(exchange);
    }

    pub(super) fn cancel(&mut self, id: Id) {
        let removed = self.open.extract_if(.., |exchange| exchange.id == id);
        self.canceled
            .extend(removed.filter(|exchange| exchange.is_call));
    }

    pub(super) fn cancel_subscriptions(&mut self) {
        self.open.retain(|exchange| exchange.is_call);
    }

    /// Lets the others go before the exchange that replied last, so that it cannot starve them.
    pub(super) fn rotate(&mut self) {
        self.first += 1;
    }

    /// Waits for a reply, and removes its exchange if it is the last. This is cancel safe.
    pub(super) async fn next_reply(&mut self) -> Outgoing {
        poll_fn(|cx| self.poll_reply(cx)).await
    }

    fn poll_reply(&mut self, cx: &mut Context<'_>) -> Poll<Outgoing> {
        self.canceled
            .retain_mut(|call| call.replies.poll_next_unpin(cx).is_pending());
        let count = self.open.len();
        for offset in 0..count {
            let index = (self.first + offset) % count;
            if let Some(exchange) = self.open.get_mut(index)
                && let Poll::Ready(reply) = exchange.replies.poll_next_unpin(cx)
            {
                let outgoing = Outgoing {
                    id: exchange.id,
                    is_call: exchange.is_call,
                    // A source that is complete says so with its last reply.
                    reply: reply.unwrap_or_else(|| Reply::error(Class::INTERRUPTED)),
                };
                if outgoing.reply.is_last() {
                    self.open.remove(index);
                }
                self.first = index;
                return Poll::Ready(outgoing);
            }
        }
        Poll::Pending
    }
}
