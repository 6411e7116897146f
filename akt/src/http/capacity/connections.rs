//! Counts connections and event streams. The counts are global, like the limit on open files.

use std::sync::LazyLock;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::base::limits::HTTP_CONNECTIONS;
use crate::base::time::{self, Instant};
use crate::server::files;

const WARNING_INTERVAL: Duration = Duration::from_secs(60);

pub(in crate::http) static CONNECTIONS: LazyLock<Quota> =
    LazyLock::new(|| Quota::new("connections", files::api_connections()));

/// Streams and sockets stay open indefinitely, so they must leave some connections for calls.
pub(in crate::http) static STREAMS: LazyLock<Quota> = LazyLock::new(|| {
    Quota::new(
        "event streams and sockets",
        stream_limit(files::api_connections()),
    )
});

pub(super) fn stream_limit(files: usize) -> usize {
    files.min(HTTP_CONNECTIONS) / 8 * 7
}

pub(in crate::http) struct Quota {
    name: &'static str,
    limit: usize,
    permits: Semaphore,
    last_warning: Mutex<Option<Instant>>,
}

impl Quota {
    fn new(name: &'static str, limit: usize) -> Self {
        Self {
            name,
            limit,
            permits: Semaphore::new(limit),
            last_warning: Mutex::new(None),
        }
    }

    pub(in crate::http) fn is_full(&self) -> bool {
        self.permits.available_permits() == 0
    }

    pub(in crate::http) fn try_acquire(&self) -> Option<SemaphorePermit<'_>> {
        if let Ok(permit) = self.permits.try_acquire() {
            return Some(permit);
        }
        let now = time::now();
        let mut last_warning = self.last_warning.lock();
        if last_warning.is_none_or(|last| now.duration_since(last) >= WARNING_INTERVAL) {
            *last_warning = Some(now);
            tracing::warn!(
                limit = self.limit,
                "HTTP server is refusing {}; raise the limit on open files, or add nodes",
                self.name
            );
        }
        None
    }
}
