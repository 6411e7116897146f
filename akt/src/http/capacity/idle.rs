//! Finds the connection that a full server closes for a new one.

use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::base::time::{self, Instant};

/// A connection that has been idle for less than this may be about to send a request.
const MIN_IDLE: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(in crate::http) struct OpenConnections(Vec<Weak<Activity>>);

impl OpenConnections {
    pub(in crate::http) fn add(&mut self) -> Arc<Activity> {
        // Removing closed connections only before the vector grows takes amortized constant time.
        if self.0.len() == self.0.capacity() {
            self.0.retain(|activity| activity.strong_count() > 0);
            self.0.reserve(self.0.len());
        }
        let activity = Activity::new();
        self.0.push(Arc::downgrade(&activity));
        activity
    }

    /// Tells the connection that has been idle for longest to close. Returns `false` if none is idle.
    pub(in crate::http) fn evict_oldest_idle(&mut self) -> bool {
        let now = time::now();
        let open = self.0.iter().enumerate();
        let idle = open.filter_map(|(index, open)| Some((open.upgrade()?.idle_since()?, index)));
        let Some((_, index)) = idle.min().filter(|(since, _)| now >= *since + MIN_IDLE) else {
            return false;
        };
        if let Some(activity) = self.0.swap_remove(index).upgrade() {
            activity.evicted.notify_one();
        }
        true
    }
}

/// Tracks the requests of one connection.
pub(in crate::http) struct Activity {
    opened: Instant,
    requests: Mutex<Requests>,
    evicted: Notify,
}

#[derive(Default)]
struct Requests {
    active: usize,
    last_finished: Option<Instant>,
}

impl Activity {
    pub(in crate::http) fn new() -> Arc<Self> {
        Arc::new(Self {
            opened: time::now(),
            requests: Mutex::default(),
            evicted: Notify::new(),
        })
    }

    pub(in crate::http) fn begin_request(self: &Arc<Self>) -> RequestGuard {
        self.requests.lock().active += 1;
        RequestGuard(Arc::clone(self))
    }

    pub(in crate::http) fn is_unused(&self) -> bool {
        let requests = self.requests.lock();
        requests.active == 0 && requests.last_finished.is_none()
    }

    pub(in crate::http) async fn evicted(&self) {
        self.evicted.notified().await;
    }

    fn idle_since(&self) -> Option<Instant> {
        let requests = self.requests.lock();
        (requests.active == 0).then_some(requests.last_finished.unwrap_or(self.opened))
    }
}

/// Keeps a connection from counting as idle.
pub(in crate::http) struct RequestGuard(Arc<Activity>);

impl RequestGuard {
    /// Keeps the guard until the response's body has ended.
    pub(in crate::http) fn attach(self, body: Body) -> GuardedBody {
        GuardedBody { body, _guard: self }
    }
}

impl Drop for RequestGuard {
    fn drop(&mut self) {
        let mut requests = self.0.requests.lock();
        requests.active -= 1;
        requests.last_finished = Some(time::now());
    }
}

pub(in crate::http) struct GuardedBody {
    body: Body,
    _guard: RequestGuard,
}

impl HttpBody for GuardedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
