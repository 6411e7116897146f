//! The open calls and subscriptions of one socket.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::StreamExt;

use super::protocol::{Id, Replies, Reply};
use super::slot::Slot;
use crate::actor::CallInfo;
use crate::base::limits::socket::{CALLS, REQUEST_BYTES, SUBSCRIPTIONS};
use crate::http::overload::ClientGuard;
use crate::http::problem::Class;

/// A call or a subscription.
pub(super) struct Exchange {
    pub(super) id: Id,
    pub(super) is_call: bool,
    pub(super) request_bytes: usize,
    pub(super) replies: Replies,
    /// Set for a view whose client is told when it is stale.
    pub(super) slot: Option<Arc<Slot>>,
    pub(super) client: ClientGuard,
    /// Set for a subscription that the middleware checks at each authentication.
    pub(super) guarded: Option<Box<CallInfo>>,
}

impl Exchange {
    fn poll_reply(
        &mut self,
        cx: &mut Context<'_>,
        is_congested: bool,
        is_lagging: bool,
    ) -> Poll<Reply> {
        if (self.is_call || !is_congested)
            && let Poll::Ready(reply) = self.replies.poll_next_unpin(cx)
        {
            // A source that is complete says so with its last reply.
            return Poll::Ready(reply.unwrap_or_else(|| Reply::error(Class::INTERRUPTED)));
        }
        let status = self
            .slot
            .as_ref()
            .and_then(|slot| slot.take_status(is_lagging));
        status.map_or(Poll::Pending, Poll::Ready)
    }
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
    /// Whether results reach the client late, which makes all views stale.
    pub(super) is_lagging: bool,
}

impl Exchanges {
    pub(super) fn contains(&self, id: Id) -> bool {
        self.open.iter().any(|exchange| exchange.id == id)
    }

    pub(super) fn has_calls(&self) -> bool {
        self.open.iter().any(|exchange| exchange.is_call)
    }

    pub(super) fn has_subscriptions(&self) -> bool {
        self.open.iter().any(|exchange| !exchange.is_call)
    }

    pub(super) fn guarded(&self) -> Vec<CallInfo> {
        let open = self.open.iter();
        open.filter_map(|it| it.guarded.as_deref().cloned())
            .collect()
    }

    /// Calls have their own limits, so that subscriptions cannot block them.
    pub(super) fn has_capacity(&self, is_call: bool, request_bytes: usize) -> bool {
        let all = self.open.iter().chain(&self.canceled);
        let alike = all.filter(|exchange| exchange.is_call == is_call);
        let used: usize = alike.clone().map(|open| open.request_bytes).sum();
        let limit = if is_call { CALLS } else { SUBSCRIPTIONS };
        alike.count() < limit && used + request_bytes <= REQUEST_BYTES
    }

    pub(super) fn add(&mut self, exchange: Exchange) {
        debug_assert!(!self.contains(exchange.id), "duplicate ID");
        self.open.push(exchange);
    }

    pub(super) fn cancel(&mut self, id: Id) {
        let removed = self.open.extract_if(.., |exchange| exchange.id == id);
        for mut call in removed.filter(|exchange| exchange.is_call) {
            drop(std::mem::take(&mut call.client));
            self.canceled.push(call);
        }
    }

    pub(super) fn cancel_subscriptions(&mut self) {
        self.open.retain(|exchange| exchange.is_call);
    }

    /// Lets the others go before the exchange that replied last, so that it cannot starve them.
    pub(super) fn rotate(&mut self) {
        self.first += 1;
    }

    /// Waits for a reply, and removes its exchange if it is the last. This is cancel safe.
    pub(super) async fn next_reply(&mut self, is_congested: bool) -> Outgoing {
        poll_fn(|cx| self.poll_reply(cx, is_congested)).await
    }

    fn poll_reply(&mut self, cx: &mut Context<'_>, is_congested: bool) -> Poll<Outgoing> {
        self.canceled
            .retain_mut(|call| call.replies.poll_next_unpin(cx).is_pending());
        let count = self.open.len();
        for offset in 0..count {
            let index = (self.first + offset) % count;
            if let Some(exchange) = self.open.get_mut(index)
                && let Poll::Ready(reply) = exchange.poll_reply(cx, is_congested, self.is_lagging)
            {
                let outgoing = Outgoing {
                    id: exchange.id,
                    is_call: exchange.is_call,
                    reply,
                };
                if outgoing.reply.is_last() {
                    self.open.remove(index);
                }
                // A paused subscription keeps its place.
                if !is_congested {
                    self.first = index;
                }
                return Poll::Ready(outgoing);
            }
        }
        Poll::Pending
    }
}
