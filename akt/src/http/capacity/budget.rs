//! The bytes that the HTTP APIs of one system hold for their clients.
//!
//! Uploads together take at most half of the budget, and a parsed body counts for at most the other
//! half. So uploads cannot keep each other from being parsed. A response cannot be refused, because its
//! handler has run. It may exceed the budget, which holds back new requests and large events.
//!
//! Pages of events are reserved before their size is known. They have a separate limit of half the
//! budget, so that they do not delay requests, and count toward the total only while a stream is blocked.
//!
//! No charge counts for more than half of the budget, so a single body of any size makes progress.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::base::limits::STORE_PAGE_BYTES;
use crate::base::time;
use crate::http::problem::{Class, Problem};
use crate::system::ActorSystem;

const DEFAULT_BYTES: usize = 64 << 20;
/// How long a client may make no progress while the budget is exhausted.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a client may take for a whole reply or event while responses exhaust the budget.
const FRAME_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a request waits for memory. Slow clients are dropped within this time.
const WAIT_TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Default)]
pub(in crate::http) struct Budget {
    usage: Mutex<Usage>,
    released: Notify,
    /// Held by the first of the streams that wait for a page. This lock is fair.
    page_queue: tokio::sync::Mutex<()>,
}

#[derive(Clone, Copy)]
enum Purpose {
    Upload,
    Page,
    Other,
}

#[derive(Default)]
struct Usage {
    configured_limit: Option<usize>,
    bytes: usize,
    /// The part of `bytes` that uploads hold.
    upload_bytes: usize,
    page_bytes: usize,
    waiters: usize,
}

impl Usage {
    fn limit(&self) -> usize {
        self.configured_limit.unwrap_or(DEFAULT_BYTES)
    }

    fn fits(&self, purpose: Purpose, bytes: usize) -> bool {
        let fits_total = self.bytes.saturating_add(bytes) <= self.limit();
        let fits_half = |used: usize| used.saturating_add(bytes) <= self.limit() / 2;
        match purpose {
            Purpose::Upload => fits_total && fits_half(self.upload_bytes),
            Purpose::Page => fits_half(self.page_bytes),
            Purpose::Other => fits_total,
        }
    }

    fn update(&mut self, purpose: Purpose, change: impl Fn(usize) -> usize) {
        match purpose {
            Purpose::Upload => {
                self.upload_bytes = change(self.upload_bytes);
                self.bytes = change(self.bytes);
            }
            Purpose::Page => self.page_bytes = change(self.page_bytes),
            Purpose::Other => self.bytes = change(self.bytes),
        }
    }
}

impl Budget {
    pub(in crate::http) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension_or(Self::default)
    }

    pub(in crate::http) fn set_limit(&self, bytes: usize) {
        self.usage.lock().configured_limit = Some(bytes);
    }

    fn limit(&self) -> usize {
        self.usage.lock().limit()
    }

    /// Waits until the budget is not exceeded.
    pub(super) async fn ready(&self) {
        self.add(Purpose::Other, 0).await;
    }

    /// Like [`ready`](Self::ready), but with a timeout.
    pub(super) async fn admit(&self) -> Result<(), Problem> {
        let ready = time::within(WAIT_TIMEOUT, self.ready()).await;
        ready.ok_or_else(exhausted)
    }

    /// Like [`admit`](Self::admit), but does not wait.
    pub(in crate::http) fn try_admit(&self) -> Result<(), Problem> {
        self.try_add(Purpose::Other, 0)
            .map(drop)
            .ok_or_else(exhausted)
    }

    pub(super) async fn reserve_upload(self: &Arc<Self>, bytes: usize) -> Result<Charge, Problem> {
        self.reserve(Purpose::Upload, bytes).await
    }

    pub(super) async fn reserve_parsed(self: &Arc<Self>, bytes: usize) -> Result<Charge, Problem> {
        let limit = self.limit();
        // By default, only `body_limit` decides which bodies are accepted.
        if bytes > limit / 2 && self.usage.lock().configured_limit.is_some() {
            let detail = "the JSON has too many values for the server's memory limit";
            return Err(Problem::new(Class::TOO_LARGE, detail));
        }
        self.reserve(Purpose::Other, bytes).await
    }

    async fn reserve(self: &Arc<Self>, purpose: Purpose, bytes: usize) -> Result<Charge, Problem> {
        let added = time::within(WAIT_TIMEOUT, self.add(purpose, bytes)).await;
        Ok(self.guard(purpose, added.ok_or_else(exhausted)?))
    }

    pub(super) fn try_reserve_page(self: &Arc<Self>) -> Option<Charge> {
        let _first = self.page_queue.try_lock().ok()?;
        let added = self.try_add(Purpose::Page, STORE_PAGE_BYTES)?;
        Some(self.guard(Purpose::Page, added))
    }

    pub(super) async fn reserve_page(self: &Arc<Self>) -> Charge {
        if let Some(charge) = self.try_reserve_page() {
            return charge;
        }
        let _waiter = Waiter::new(self);
        let _first = self.page_queue.lock().await;
        let added = self.add(Purpose::Page, STORE_PAGE_BYTES).await;
        self.guard(Purpose::Page, added)
    }

    /// Counts memory that is already allocated.
    pub(super) fn charge(self: &Arc<Self>, bytes: usize) -> Charge {
        let bytes = bytes.min(self.limit() / 2);
        self.usage.lock().bytes += bytes;
        self.guard(Purpose::Other, bytes)
    }

    fn guard(self: &Arc<Self>, purpose: Purpose, bytes: usize) -> Charge {
        let budget = Arc::clone(self);
        Charge {
            budget,
            purpose,
            bytes,
        }
    }

    /// Returns the number of bytes that were counted.
    async fn add(&self, purpose: Purpose, bytes: usize) -> usize {
        if let Some(added) = self.try_add(purpose, bytes) {
            return added;
        }
        let _waiter = Waiter::new(self);
        loop {
            // It is created first, so that it sees a release that follows the check.
            let released = self.released.notified();
            if let Some(added) = self.try_add(purpose, bytes) {
                return added;
            }
            released.await;
        }
    }

    fn try_add(&self, purpose: Purpose, bytes: usize) -> Option<usize> {
        let mut usage = self.usage.lock();
        let bytes = bytes.min(usage.limit() / 2);
        if !usage.fits(purpose, bytes) {
            return None;
        }
        usage.update(purpose, |used| used + bytes);
        Some(bytes)
    }

    pub(super) fn is_exhausted(&self) -> bool {
        let usage = self.usage.lock();
        usage.waiters > 0 || usage.bytes > usage.limit()
    }

    /// Waits for a client's progress. Returns `None` if the client stalls while others need its memory.
    pub(super) async fn unless_stalled<F: Future>(&self, progress: F) -> Option<F::Output> {
        unless(STALL_TIMEOUT, || self.is_exhausted(), progress).await
    }

    /// Waits for a client to read a whole frame. Returns `None` if it is slow while others need its memory.
    pub(in crate::http) async fn unless_slow<F: Future>(&self, frame: F) -> Option<F::Output> {
        // Dropping a reader does not help uploads or pages that only wait for each other.
        let is_needed = || self.is_exhausted() && self.responses_exceed_half();
        unless(FRAME_TIMEOUT, is_needed, frame).await
    }

    fn responses_exceed_half(&self) -> bool {
        let usage = self.usage.lock();
        usage.bytes - usage.upload_bytes > usage.limit() / 2
    }
}

/// Waits for `future`, and checks after each `interval` whether to give up.
async fn unless<F: Future>(
    interval: Duration,
    should_give_up: impl Fn() -> bool,
    future: F,
) -> Option<F::Output> {
    let mut future = pin!(future);
    loop {
        let output = time::within(interval, future.as_mut()).await;
        if output.is_some() || should_give_up() {
            return output;
        }
    }
}

fn exhausted() -> Problem {
    Problem::new(Class::OVERLOADED, "the server is at its memory limit")
}

/// Returns its bytes to the budget when it is dropped.
pub(in crate::http) struct Charge {
    budget: Arc<Budget>,
    purpose: Purpose,
    bytes: usize,
}

impl Charge {
    pub(super) fn shrink_to(&mut self, bytes: usize) {
        let excess = self.bytes.saturating_sub(bytes);
        self.bytes -= excess;
        self.budget
            .usage
            .lock()
            .update(self.purpose, |used| used - excess);
        self.budget.released.notify_waiters();
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

struct Waiter<'a>(&'a Budget);

impl<'a> Waiter<'a> {
    fn new(budget: &'a Budget) -> Self {
        budget.usage.lock().waiters += 1;
        Self(budget)
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.0.usage.lock().waiters -= 1;
    }
}
