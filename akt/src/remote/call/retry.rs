//! Retries for `idempotent` handlers. If a reply is lost with its connection, the ask is resent
//! once, provided that the caller is still waiting.
//!
//! The node's timer task resends it, since one disconnect can affect thousands of asks. The memory
//! kept for retries is bounded, and asks beyond the bound are not retried.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::actor::reply::Handover;
use crate::actor::{AskFault, PendingReply};
use crate::base::time::{self, Instant};
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::set_timeout;
use crate::wire::AlignedBuffer;

/// A pending reply and the data needed to retry the ask.
pub(crate) struct RetryOnce {
    /// `None` once completed.
    pending: Option<Box<dyn PendingReply>>,
    peer: Arc<Peer>,
    lane_key: u64,
    /// The whole frame as it was sent.
    frame: Box<[u8]>,
    asked: Instant,
    /// Why the first reply was lost.
    lost: Option<Arc<str>>,
}

impl RetryOnce {
    /// Wraps the pending reply for the call in `frame`, if the retry buffer has capacity.
    pub(crate) fn around(
        pending: Box<dyn PendingReply>,
        peer: &Arc<Peer>,
        lane_key: u64,
        frame: &AlignedBuffer,
    ) -> Box<dyn PendingReply> {
        let kept = peer.kept.fetch_add(frame.len(), Ordering::Relaxed);
        if kept.saturating_add(frame.len()) > peer.options.queue_bytes {
            peer.kept.fetch_sub(frame.len(), Ordering::Relaxed);
            return pending;
        }
        Box::new(Self {
            pending: Some(pending),
            peer: Arc::clone(peer),
            lane_key,
            frame: frame.as_slice().into(),
            asked: time::now(),
            lost: None,
        })
    }

    /// Returns the remaining timeout.
    fn left(&self) -> Duration {
        let limit = self.peer.options.ask_timeout;
        limit.saturating_sub(self.asked.elapsed())
    }

    /// Resends the message. The caller is notified if it cannot be queued.
    pub(in crate::remote) fn send(self) {
        let left = self.left();
        let Some(left_ms) = u32::try_from(left.as_millis())
            .ok()
            .filter(|left| *left > 0)
        else {
            return self.give_up();
        };
        let peer = Arc::clone(&self.peer);
        let lane_key = self.lane_key;
        let mut frame = AlignedBuffer::new();
        frame.extend_from_slice(&self.frame);
        set_timeout(frame.as_mut_slice(), left_ms);
        let _ = peer.request_within(
            Some(lane_key),
            &mut frame,
            Waiting::Reply(Box::new(self)),
            left,
        );
    }

    /// Fails the ask because its reply was lost.
    pub(in crate::remote) fn give_up(mut self) {
        let why = self.lost.take().unwrap_or_default();
        self.tell(Err(AskFault::Lost(why)));
    }

    fn tell(&mut self, outcome: Result<&[u8], AskFault>) {
        if let Some(pending) = self.pending.take() {
            pending.complete(outcome);
        }
    }
}

impl PendingReply for RetryOnce {
    fn is_abandoned(&self) -> bool {
        self.pending
            .as_ref()
            .is_none_or(|pending| pending.is_abandoned())
    }

    fn passes(&self, handover: Handover) {
        if let Some(pending) = &self.pending {
            pending.passes(handover);
        }
    }

    fn complete(mut self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        match outcome {
            Err(AskFault::Lost(why)) if self.lost.is_none() => {
                self.lost = Some(why);
                let peer = Arc::clone(&self.peer);
                peer.ask_again(*self);
            }
            // The first attempt may have been delivered even though the retry was not.
            Err(fault) if fault.not_delivered() => {
                let fault = self.lost.take().map_or(fault, AskFault::Lost);
                self.tell(Err(fault));
            }
            outcome => self.tell(outcome),
        }
    }
}

impl Drop for RetryOnce {
    fn drop(&mut self) {
        self.peer
            .kept
            .fetch_sub(self.frame.len(), Ordering::Relaxed);
    }
}
