//! Callers that give no timeout, but hang up, as HTTP clients do.

use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use crate::actor::InboundCall;
use crate::actor::cell::message::AnyMessage;
use crate::base::limits::HTTP_MIN_PATIENCE;
use crate::base::time::{self, Instant};

/// The client that waits for a queued call. The call's context holds it until the handler starts.
pub(crate) trait Requester: Send + Sync + RefUnwindSafe {
    fn arrival(&self) -> &Arrival;

    /// Returns when the client hung up or timed out, unless it still waits.
    fn left(&self) -> Option<Instant>;

    /// Returns `true` if the call will be skipped when its turn comes.
    fn is_gone(&self) -> bool {
        self.left().is_some() && time::now() >= self.arrival().time + HTTP_MIN_PATIENCE
    }
}

/// When a call reached this node, and from whom.
pub(crate) struct Arrival {
    pub(crate) time: Instant,
    pub(crate) client: Client,
    /// Set if the node's load was considered before the call's grain was activated.
    pub(crate) is_judged_by_node: AtomicBool,
}

impl Arrival {
    pub(crate) fn now(client: Client) -> Self {
        Self {
            time: time::now(),
            client,
            is_judged_by_node: AtomicBool::new(false),
        }
    }
}

/// What a request tells about its client. It is sent to the grain's node.
#[derive(Clone, Copy, Default)]
#[cfg_attr(feature = "remote", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct Client {
    pub(crate) id: ClientId,
    pub(crate) stated_timeout: Option<Duration>,
}

/// A hash of whatever tells clients apart. A collision only makes two of them count as one.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
#[cfg_attr(feature = "remote", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct ClientId(pub(crate) u64);

/// What happens to a requester's call when its turn comes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Run,
    /// The client has left.
    Skip,
    /// The client still waits, but is unlikely to wait for the reply.
    Shed,
}

impl InboundCall {
    pub(crate) fn requester(&self) -> Option<Arc<dyn Requester>> {
        self.context()?.requester().cloned()
    }
}

impl dyn AnyMessage {
    pub(crate) fn requester(&mut self) -> Option<Arc<dyn Requester>> {
        if let Some(call) = self.take_inbound() {
            let requester = call.requester();
            self.set_inbound(call);
            return requester;
        }
        let context = self.take_context()?;
        let requester = context.requester().cloned();
        self.set_context(context);
        requester
    }
}
