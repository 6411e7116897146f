//! Requests between the grain services of two nodes.
//!
//! A request is a call to the reserved actor ID 0.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;

use crate::actor::{AskFault, SendFault};
use crate::remote::call::error_code::fault_of;
use crate::remote::proto::frame::{Header, Kind, frame, grain_lane};
use crate::remote::refs::actor::within;
use crate::remote::{NodeId, Remote};
use crate::wire::KindId;

/// Actor IDs start at 1.
pub(super) const GRAIN_SERVICE: u64 = 0;

/// Requests up to this size bypass backpressure, so that a full queue cannot stall a handoff.
const SMALL_REQUEST: usize = 4096;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ControlError {
    /// The node runs no grain service.
    NoService,
    /// Another incarnation has taken the node's address.
    Replaced,
    TooLarge,
    Failed,
}

impl Remote {
    /// Queues a request immediately, behind earlier calls to `grain` if given, and returns a future
    /// of the reply.
    pub(crate) fn grain_control(
        &self,
        to: NodeId,
        grain: Option<(KindId, &[u8])>,
        body: &[u8],
    ) -> impl Future<Output = Result<Bytes, ControlError>> + use<> {
        let peer = self.core.peer(to.addr);
        let header = Header {
            target: GRAIN_SERVICE,
            incarnation: to.incarnation,
            ..Header::new(Kind::Call)
        };
        let lane = peer.lane_of(grain.map_or(GRAIN_SERVICE, |(kind, key)| grain_lane(kind, key)));
        let queued = if body.len() > peer.options.message_bytes {
            Err(ControlError::TooLarge)
        } else if body.len() > SMALL_REQUEST && peer.admit().is_err() {
            Err(ControlError::Failed)
        } else {
            Ok(peer.control_on(lane, &frame(header, &[], body)))
        };
        async move {
            let Ok(Ok((from, reply))) = queued?.await else {
                return Err(ControlError::Failed);
            };
            if from != to {
                return Err(ControlError::Replaced);
            }
            if reply.header.kind == Kind::Reply {
                return Ok(reply.into_body());
            }
            Err(match fault_of(&reply) {
                AskFault::NotSent(SendFault::NoGrains) => ControlError::NoService,
                AskFault::NotSent(SendFault::TooLarge { .. }) => ControlError::TooLarge,
                _ => ControlError::Failed,
            })
        }
    }

    /// Waits until `to` has received everything queued so far, or only the calls to `grain`.
    pub(crate) async fn flush(&self, to: SocketAddr, grain: Option<(KindId, &[u8])>) -> bool {
        let peer = self.core.peer(to);
        match grain {
            Some((kind, key)) => peer.flush_lane(peer.lane_of(grain_lane(kind, key))).await,
            None => peer.flush().await,
        }
    }

    /// Returns `true` while a forwarded ask waits for its reply.
    pub(crate) fn is_relaying(&self) -> bool {
        self.core
            .all_peers()
            .iter()
            .any(|peer| Arc::strong_count(&peer.relays) > 1)
    }

    /// Runs `work` so that the references it deserializes belong to this node.
    pub(crate) fn within<R>(&self, work: impl FnOnce() -> R) -> R {
        within(&Arc::downgrade(&self.core), work)
    }
}
