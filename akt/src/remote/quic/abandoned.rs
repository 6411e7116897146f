//! Tracks abandoned handshakes so that they do not delay shutdown.
//!
//! QUIC keeps a closed connection for three probe timeouts in order to retransmit the close. That
//! is normally a few round trips. Without a completed handshake, QUIC assumes a round trip of a
//! third of a second, which would delay shutdown by three seconds.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::{limits, time};

/// How long QUIC retains an abandoned handshake.
const KEPT: Duration = Duration::from_secs(3);

/// The handshakes of one endpoint, from either side, that are not finished.
#[derive(Debug, Clone, Default)]
pub(crate) struct Unfinished(Arc<Mutex<Handshakes>>);

#[derive(Debug, Default)]
struct Handshakes {
    pending: usize,
    given_up: Option<time::Instant>,
}

/// A handshake in progress.
#[derive(Debug)]
pub(crate) struct Handshake {
    all: Unfinished,
    finished: bool,
}

impl Unfinished {
    /// Registers a handshake. Dropping the guard without [`Handshake::finished`] marks it
    /// abandoned.
    pub(crate) fn begin(&self) -> Handshake {
        self.0.lock().pending += 1;
        Handshake {
            all: self.clone(),
            finished: false,
        }
    }

    /// Returns how long to wait for the endpoint to close.
    pub(crate) fn patience(&self) -> Duration {
        let handshakes = self.0.lock();
        let recent = handshakes.given_up.is_some_and(|at| at.elapsed() < KEPT);
        if recent || handshakes.pending > 0 {
            limits::REMOTE_SILENT_CLOSE
        } else {
            limits::REMOTE_FLUSH_TIMEOUT
        }
    }
}

impl Handshake {
    /// Marks the handshake complete.
    pub(crate) fn finished(mut self) {
        self.finished = true;
    }
}

impl Drop for Handshake {
    fn drop(&mut self) {
        let mut handshakes = self.all.0.lock();
        handshakes.pending -= 1;
        if !self.finished {
            handshakes.given_up = Some(time::now());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_unfinished_handshakes_shorten_close_timeout() {
        let handshakes = Unfinished::default();
        assert_eq!(handshakes.patience(), limits::REMOTE_FLUSH_TIMEOUT);
        let handshake = handshakes.begin();
        assert_eq!(handshakes.patience(), limits::REMOTE_SILENT_CLOSE);
        handshake.finished();
        assert_eq!(handshakes.patience(), limits::REMOTE_FLUSH_TIMEOUT);
        drop(handshakes.begin());
        assert_eq!(handshakes.patience(), limits::REMOTE_SILENT_CLOSE);
        tokio::time::advance(KEPT).await;
        assert_eq!(handshakes.patience(), limits::REMOTE_FLUSH_TIMEOUT);
    }
}
