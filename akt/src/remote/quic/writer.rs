//! Writes a lane to its QUIC stream, in the form that the connection has negotiated.
//!
//! Frames are queued before their connection is known, so this is where they are compressed,
//! moved to streams of their own, or shortened.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use quinn::SendStream;

use crate::base::join::join_all;
use crate::base::limits;
use crate::dispatch::{Linger, LingerLimit, task};
use crate::remote::proto::association::CONTROL_LANE;
use crate::remote::proto::compression::Compression;
use crate::remote::proto::frame::{Frame, Header, Kind, frame};
use crate::remote::proto::short::ShortHeaders;
use crate::remote::quic::connection::Shared;
use crate::remote::quic::driver;

/// Prioritizes the control lane over message lanes, which have priority 0.
const CONTROL_PRIORITY: i32 = 1;

/// The number of open asks, in both directions, from which a writer lingers.
const LINGER_ASKS: usize = 4;

/// With larger batches, the peer would be idle while this node fills one.
const LINGER: LingerLimit = LingerLimit {
    items: 32,
    time_per_caller: Duration::from_micros(50),
    time: Duration::from_millis(3),
};

/// Writes a lane's frames immediately when idle, and in batches under load.
pub(super) async fn write_lane(shared: Shared, lane: usize, mut stream: Option<SendStream>) {
    let Shared {
        core,
        peer,
        connection,
        ticket,
        ..
    } = &shared;
    if let Some(control) = &stream {
        // This fails only if the stream is closed.
        let _ = control.set_priority(CONTROL_PRIORITY);
    }
    let mut closed = pin!(connection.closed());
    let mut transfers = Vec::new();
    let mut headers = ShortHeaders::new();
    let mut written = 0;
    let mut linger = Linger::new(core.system().dispatcher().handle(), LINGER);
    loop {
        if let Some(mut transmit) = peer.transmit(*ticket, lane) {
            peer.tells.written(transmit.tells);
            written += transmit.frames;
            if transmit.bytes >= driver::OFFLOAD_BYTES || transmit.tells > 1 {
                driver::offload();
            }
            if stream.is_none() {
                stream = connection.open_uni().await.ok();
            }
            let Some(open) = &mut stream else { break };
            core.stats.sent(transmit.frames, 0);
            if shared
                .write(open, &mut transmit.chunks, &mut headers, &mut transfers)
                .await
                .is_none()
            {
                break;
            }
        } else if core.is_closing() {
            if !peer.release(lane) {
                break;
            }
        } else if let Either::Right(_) = select(pin!(peer.woken(lane)), &mut closed).await {
            break;
        } else {
            let was_busy = std::mem::take(&mut written) > 1;
            shared.wait_for_batch(lane, was_busy, &mut linger).await;
        }
    }
    // The wakeup may have been intended for the next connection's writer.
    peer.wake(lane);
    join_all(transfers).await;
    if let Some(mut stream) = stream {
        finish(&mut stream, lane).await;
    }
}

impl Shared {
    /// Lets other tasks add to a lane, if they are likely to.
    async fn wait_for_batch(&self, lane: usize, was_busy: bool, linger: &mut Linger) {
        // Asks and their replies are otherwise written one by one, so the lane never looks busy.
        let carries_asks = lane != CONTROL_LANE;
        let outgoing = self.peer.pending_asks();
        let asks = outgoing + self.caller.unanswered_asks();
        if carries_asks && asks >= LINGER_ASKS && linger.is_enabled() {
            // All writers of the connection resume together, so that their lanes share packets.
            match self.lingering.try_write() {
                Ok(_first) => linger.wait(asks, || self.peer.queued_frames()).await,
                Err(_) => drop(self.lingering.read().await),
            }
            let has_later_writers = self.lingering.try_write().is_err();
            if has_later_writers {
                driver::defer();
            }
        } else if was_busy || (carries_asks && outgoing > 1) {
            linger.yield_now().await;
        }
    }

    async fn write(
        &self,
        lane: &mut SendStream,
        chunks: &mut [Bytes],
        headers: &mut ShortHeaders,
        transfers: &mut Vec<task::JoinHandle<()>>,
    ) -> Option<()> {
        for chunk in &mut *chunks {
            let frames = std::mem::take(chunk);
            let frames = if frames.len() >= limits::REMOTE_BULK_BYTES {
                self.start_transfer(frames, transfers).await?
            } else if let Some(compression) = self.compression(&frames) {
                compression.pack(frames)
            } else {
                frames
            };
            *chunk = headers.shorten(frames);
            self.core.stats.sent(0, chunk.len());
        }
        lane.write_all_chunks(chunks).await.ok()
    }

    fn compression(&self, frames: &[u8]) -> Option<Compression> {
        let options = &self.core.options;
        let sizes = options.compression_bytes..=self.peer.message_limit();
        if sizes.contains(&frames.len()) {
            options.compression
        } else {
            None
        }
    }

    /// Sends a large message on a new stream, and returns its placeholder for the lane.
    async fn start_transfer(
        &self,
        frames: Bytes,
        transfers: &mut Vec<task::JoinHandle<()>>,
    ) -> Option<Bytes> {
        let mut rest = frames.clone();
        let target = std::iter::from_fn(|| Frame::split(&mut rest))
            .last()?
            .ordering_key();
        let (mut stream, _) = self.connection.open_bi().await.ok()?;
        let header = Header {
            target,
            correlation: stream.id().into(),
            ..Header::new(Kind::Bulk)
        };
        let core = Arc::clone(&self.core);
        let compression = self.compression(&frames);
        transfers.retain(|transfer| !transfer.is_finished());
        transfers.push(task::spawn(async move {
            let frames = match compression {
                Some(compression) => task::spawn_blocking(move || compression.pack(frames))
                    .await
                    .unwrap_or_default(),
                None => frames,
            };
            core.stats.sent(0, frames.len());
            if stream.write_chunk(frames).await.is_ok() && stream.finish().is_ok() {
                let _ = stream.stopped().await;
            }
        }));
        Some(frame(header, &[], &[]).into())
    }
}

/// Closes a lane gracefully and waits until the peer has received all its data.
async fn finish(stream: &mut SendStream, lane: usize) {
    if lane == CONTROL_LANE {
        let goodbye = frame(
            Header::new(Kind::Goodbye),
            &[],
            b"the node is shutting down",
        );
        if stream.write_all(&goodbye).await.is_err() {
            return;
        }
    }
    if stream.finish().is_ok() {
        // Either everything arrived, or the connection is gone; both end the lane.
        let _ = stream.stopped().await;
    }
}
