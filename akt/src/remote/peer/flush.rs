//! Confirms that a peer has received what was sent, and counts the tells that it may have missed.
//!
//! A peer reads each lane in order, so the reply to a ping confirms all earlier frames of its lane.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Notify;

use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::remote::peer::Peer;
use crate::remote::proto::frame::{Header, Kind, frame};

/// Running totals of the tells to one peer.
#[derive(Debug, Default)]
pub(in crate::remote) struct Tells {
    written: AtomicU64,
    /// Confirmed, or already counted as lost.
    settled: AtomicU64,
    wake: Notify,
}

impl Tells {
    pub(in crate::remote) fn written(&self, count: u64) {
        if count > 0 {
            self.written.fetch_add(count, Ordering::Relaxed);
            self.wake.notify_one();
        }
    }

    /// Returns the number of unconfirmed tells when a connection ends.
    pub(in crate::remote) fn take_unconfirmed(&self) -> u64 {
        let written = self.written.load(Ordering::Relaxed);
        written.saturating_sub(self.settled.fetch_max(written, Ordering::Relaxed))
    }
}

impl Peer {
    pub(in crate::remote) async fn flush_lane(&self, lane: usize) -> bool {
        let ping = frame(Header::new(Kind::Ping), &[], &[]);
        matches!(self.control_on(lane, &ping).await, Ok(Ok(_)))
    }

    /// Returns `true` once the peer has read every message lane up to this point.
    pub(in crate::remote) async fn flush(&self) -> bool {
        // Read before the pings are queued, because they confirm only what precedes them.
        let written = self.tells.written.load(Ordering::Relaxed);
        let lanes = (1..=self.options.lanes).map(|lane| self.flush_lane(lane));
        let is_flushed = !join_all(lanes).await.contains(&false);
        if is_flushed {
            self.tells.settled.fetch_max(written, Ordering::Relaxed);
        }
        is_flushed
    }

    /// Confirms tells shortly after they are written, for as long as it is polled.
    pub(in crate::remote) async fn confirm_tells(&self) {
        loop {
            self.tells.wake.notified().await;
            time::sleep(limits::REMOTE_SWEEP).await;
            self.flush().await;
        }
    }
}
