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
    /// The subscriber has reached the grain before.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_renewal: bool,
    /// The subscription that this one continues, which was closed as [`Ending::Moved`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) resumes: Option<SubscriptionId>,
}

impl Subscribe {
    pub(super) fn of(call: &InboundCall) -> Option<Self> {
        if !call.kind().is_subscription() || call.body.len() > SUBSCRIBE_BYTES {
            return None;
        }
        cbor::decode(&call.body).ok()
    }
}

/// Returns the method to authorize, if `call` subscribes.
pub(in crate::grain) fn subscribed_method(call: &InboundCall) -> Option<String> {
    Some(Subscribe::of(call)?.method)
}

/// Returns `true` if `call` renews a subscription, or is the read of a view, which follows one.
pub(in crate::grain) fn is_from_earlier_subscriber(call: &InboundCall) -> bool {
    call.kind().is_from_subscriber() && Subscribe::of(call).is_none_or(|request| request.is_renewal)
}

/// Returns the method of a subscription to the broadcasts with this name.
pub(crate) fn broadcast_method(name: &str) -> String {
    format!("{BROADCAST_PREFIX}{name}")
}

/// Why a subscription was closed.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Ending {
    /// Its holder subscribes again.
    Interrupted,
    /// The grain's stored data is gone.
    Deleted,
    /// Its holder has been sent every broadcast, and can resume at the grain's next owner.
    Moved,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Opened {
        feed: FeedId,
        id: SubscriptionId,
    },
    /// Opens a subscription that continues an earlier one without a gap.
    Resumed {
        feed: FeedId,
        id: SubscriptionId,
    },
    /// A broadcast that only this resumed subscription has yet to get.
    Missed {
        feed: FeedId,
        id: SubscriptionId,
        value: Bytes,
    },
    Closed {
        feed: FeedId,
        id: SubscriptionId,
        ending: Ending,
    },
    Changed {
        feed: FeedId,
    },
    Broadcast {
        feed: FeedId,
        value: Bytes,
    },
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

/// Tells a grain's node that another member has changed the stored data.
#[derive(Serialize, Deserialize)]
pub(super) struct Refresh {
    pub(super) kind: crate::wire::KindId,
    pub(super) key: Bytes,
}

impl Request for Refresh {
    const NAME: &'static str = "akt.live.refresh";
    type Response = ();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::KindId;

    #[derive(Serialize, Deserialize)]
    struct Messages {
        subscribe: Subscribe,
        poll: PollSession,
        responses: Vec<Option<Vec<Event>>>,
        unsubscribes: Vec<Unsubscribe>,
        refresh: Refresh,
    }

    fn messages() -> Messages {
        let process = ProcessId(1);
        let id = SubscriptionId(2);
        let feed = FeedId(SubscriptionId(3));
        let host = NodeId {
            addr: "127.0.0.1:7000".parse().unwrap(),
            incarnation: 4,
        };
        let session = SessionId {
            host,
            process,
            first: id,
        };
        let closed = |ending| Event::Closed { feed, id, ending };
        let value = Bytes::from_static(b"value");
        let events = vec![
            Event::Opened { feed, id },
            Event::Changed { feed },
            Event::Broadcast { feed, value },
            closed(Ending::Interrupted),
            closed(Ending::Deleted),
        ];
        let unsubscribe = |ids| Unsubscribe { session, ids };
        Messages {
            subscribe: Subscribe {
                process,
                id,
                method: broadcast_method("token"),
                is_renewal: false,
                resumes: None,
            },
            poll: PollSession {
                session,
                received: 5,
            },
            responses: vec![Some(events), None],
            unsubscribes: vec![unsubscribe(Some(vec![id])), unsubscribe(None)],
            refresh: Refresh {
                kind: KindId::of("Room"),
                key: Bytes::from_static(b"key"),
            },
        }
    }

    /// `AKT_GOLDEN=write` creates the file if it is missing.
    #[test]
    fn messages_match_the_golden_file() {
        assert_eq!(PollSession::NAME, "akt.live.poll");
        assert_eq!(Unsubscribe::NAME, "akt.live.unsubscribe");
        assert_eq!(Refresh::NAME, "akt.live.refresh");

        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../tests/compat/live-messages-1.cbor"
        );
        let encoded = cbor::encode(&messages());
        let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
        if may_write && !std::fs::exists(path).unwrap() {
            std::fs::write(path, &encoded).unwrap();
        }
        let golden = std::fs::read(path).unwrap();
        assert_eq!(encoded, golden);
        let decoded: Messages = cbor::decode(&golden).unwrap();
        assert_eq!(cbor::encode(&decoded), golden);
    }
}
