//! The messages between a subscriber's node and a grain's node.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::actor::InboundCall;
use crate::remote::{NodeId, Permissions, Request, cbor};

pub(super) const BROADCAST_PREFIX: &str = "broadcasts/";

/// Bounds the method name that a peer can make this node keep.
const SUBSCRIBE_BYTES: usize = 512;

/// Keeps broadcasts off the control lane.
const ORDERING_KEY: u64 = 1;

/// Identifies a subscribing process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct ProcessId(pub(super) u64);

/// Unique within the subscribing process. Each attempt to subscribe has a new one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct SubscriptionId(pub(super) u64);

/// The ID of the feed's first subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct FeedId(pub(super) SubscriptionId);

/// The reply to [`Subscribe`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct SessionId {
    pub(super) host: NodeId,
    pub(super) process: ProcessId,
    /// Tells the session from earlier ones between the same two.
    pub(super) first: SubscriptionId,
}

/// The body of the call that subscribes.
#[derive(Serialize, Deserialize)]
pub(super) struct Subscribe {
    pub(super) process: ProcessId,
    pub(super) id: SubscriptionId,
    /// What the policy and the hook see.
    pub(super) method: String,
}

impl Subscribe {
    pub(super) fn of(call: &InboundCall) -> Option<Self> {
        if !call.is_subscription() || call.body.len() > SUBSCRIBE_BYTES {
            return None;
        }
        cbor::decode(&call.body).ok()
    }
}

/// Returns the method to authorize, if `call` subscribes.
pub(in crate::grain) fn subscribed_method(call: &InboundCall) -> Option<String> {
    Some(Subscribe::of(call)?.method)
}

/// Returns the method of a subscription to the broadcasts with this name.
pub(crate) fn broadcast_method(name: &str) -> String {
    format!("{BROADCAST_PREFIX}{name}")
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Opened { feed: FeedId, id: SubscriptionId },
    Closed { feed: FeedId, id: SubscriptionId },
    Changed { feed: FeedId },
    Broadcast { feed: FeedId, value: Bytes },
}

/// Waits for a session's next events. The response is `None` if the session has ended.
#[derive(Serialize, Deserialize)]
pub(super) struct PollSession {
    pub(super) session: SessionId,
    /// The number of responses received, which reveals a lost one.
    pub(super) received: u64,
}

impl Request for PollSession {
    const NAME: &'static str = "akt.live.poll";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = Option<Vec<Event>>;

    fn key(&self) -> u64 {
        ORDERING_KEY
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Unsubscribe {
    pub(super) session: SessionId,
    /// `None` ends the session.
    pub(super) ids: Option<Vec<SubscriptionId>>,
}

impl Request for Unsubscribe {
    const NAME: &'static str = "akt.live.unsubscribe";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = ();
}
