//! Asks of `idempotent` handlers: when the answer is lost with its connection, nobody knows whether the message was handled, and
//! it does no harm to send it again. So it is, once, if its asker still waits.
//!
//! It is sent by the timer of the node and not by whoever finds that it is lost: that may be one of thousands. What is kept for
//! that has a bound, beyond which asks are not repeated.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::actor::{AskFault, PendingReply};
use crate::base::time::{self, Instant};
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::set_timeout;
use crate::wire::AlignedBuffer;

/// An asker, with what it takes to ask again.
pub(crate) struct RetryOnce {
    /// `None` once it was told the outcome.
    pending: Option<Box<dyn PendingReply>>,
    peer: Arc<Peer>,
    lane_key: u64,
    /// The whole frame as it was sent.
    frame: Box<[u8]>,
    asked: Instant,
    /// Why the first answer was lost.
    lost: Option<Arc<str>>,
}

impl RetryOnce {
    /// Around the asker of a call that is written in `frame`, if there is room to keep that.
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

    /// How long the asker waits from now on.
    fn left(&self) -> Duration {
        let limit = self.peer.options.ask_timeout;
        limit.saturating_sub(self.asked.elapsed())
    }

    /// Sends the message again. Whoever waits is told when it is not queued.
    pub(in crate::remote) fn send(self) {
        let left = self.left();
        let Some(left_ms) = u32::try_from(left.as_millis())
            .ok()
            .filter(|left| *left > 0)
        else {
            return self.give_up();
        };
        let (peer, lane_key) = (Arc::clone(&self.peer), self.lane_key);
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

    /// Tells the asker that the answer is lost.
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
    fn complete(mut self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        match outcome {
            Err(AskFault::Lost(why)) if self.lost.is_none() => {
                self.lost = Some(why);
                let peer = Arc::clone(&self.peer);
                peer.ask_again(*self);
            }
            // That the message did not arrive this time says nothing of the time before.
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
