//! Resends a client's grain ask through another member if it was certainly not handled.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use crate::actor::cell::message::AnyMessage;
use crate::actor::{AskFault, InboundCall, PendingReply, SendFault};
use crate::base::time;
use crate::dispatch::task;
use crate::remote::Remote;
use crate::remote::call::outbound::{self, Target};
use crate::remote::call::throttle::CallClass;
use crate::remote::core::Core;
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::{grain_lane, set_timeout};
use crate::wire::{AlignedBuffer, KindId};

const DELAY: Duration = Duration::from_millis(100);

/// Selects the member for a client's grain calls.
pub(crate) trait Reroute: Send + Sync {
    fn route(&self, kind: KindId, key: &[u8]) -> Option<SocketAddr>;
}

impl Remote {
    /// Like [`send`](Self::send), with failover for an ask.
    pub(crate) fn send_routed(
        &self,
        to: SocketAddr,
        target: Target<'_>,
        message: &mut dyn AnyMessage,
        reroute: &Arc<dyn Reroute>,
    ) -> Result<(), SendFault> {
        let peer = self.core.peer(to);
        let method_map = self.core.announced(&peer, message);
        outbound::send_erased(&peer, target, &method_map, message, Some(reroute))
    }

    /// Like [`send_routed`](Self::send_routed), for a call that is already serialized.
    pub(crate) fn forward_routed(
        &self,
        to: SocketAddr,
        target: Target<'_>,
        call: InboundCall,
        reroute: &Arc<dyn Reroute>,
    ) -> Result<(), (SendFault, InboundCall)> {
        outbound::forward(&self.core.peer(to), target, call, Some(reroute))
    }
}

pub(super) struct Failover {
    pending: Box<dyn PendingReply>,
    reroute: Arc<dyn Reroute>,
    kept: RetryCopy,
    class: CallClass,
    key: Vec<u8>,
    deadline: Instant,
}

/// A copy of the ask, which counts toward its first peer's memory for retries.
struct RetryCopy(Arc<Peer>, Vec<u8>);

impl Drop for RetryCopy {
    fn drop(&mut self) {
        self.0.kept.fetch_sub(self.1.len(), Ordering::Relaxed);
    }
}

impl Failover {
    /// Wraps the pending reply for the call in `frame`, if the retry buffer has capacity.
    pub(super) fn around(
        pending: Box<dyn PendingReply>,
        reroute: &Arc<dyn Reroute>,
        peer: &Arc<Peer>,
        class: CallClass,
        key: &[u8],
        frame: &AlignedBuffer,
    ) -> Box<dyn PendingReply> {
        let kept = RetryCopy(Arc::clone(peer), frame.as_slice().to_vec());
        if peer.kept.fetch_add(frame.len(), Ordering::Relaxed) > peer.options.queue_bytes {
            return pending;
        }
        Box::new(Self {
            pending,
            reroute: Arc::clone(reroute),
            kept,
            class,
            key: key.to_vec(),
            deadline: time::later(time::now(), peer.options.ask_timeout),
        })
    }

    async fn resend(self: Box<Self>, core: Arc<Core>, fault: AskFault) {
        time::sleep(DELAY).await;
        let left = self.deadline.saturating_duration_since(time::now());
        let is_wanted = left > DELAY && !self.is_abandoned();
        let Some(addr) = self
            .reroute
            .route(self.class.kind, &self.key)
            .filter(|_| is_wanted)
        else {
            return self.pending.complete(Err(fault));
        };
        let mut frame = AlignedBuffer::new();
        frame.extend_from_slice(&self.kept.1);
        set_timeout(
            frame.as_mut_slice(),
            u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
        );
        let _ = core.peer(addr).request_within(
            Some(grain_lane(self.class.kind, &self.key)),
            &mut frame,
            Waiting::Reply(self),
            left,
        );
    }
}

impl PendingReply for Failover {
    fn is_abandoned(&self) -> bool {
        self.pending.is_abandoned()
    }

    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        if let Err(
            fault @ (AskFault::Unreachable(_)
            | AskFault::Stopped
            | AskFault::NotSent(SendFault::GrainMoving)),
        ) = &outcome
            && let Some(core) = self.kept.0.core.upgrade().filter(|core| !core.is_closing())
        {
            task::spawn_on(
                core.system().runtime(),
                self.resend(Arc::clone(&core), fault.clone()),
            );
        } else {
            let throttle = &self.kept.0.throttle;
            match outcome {
                Err(AskFault::NotSent(SendFault::Overloaded)) => throttle.note_refusal(self.class),
                _ => throttle.note_reply(self.class),
            }
            self.pending.complete(outcome);
        }
    }
}
