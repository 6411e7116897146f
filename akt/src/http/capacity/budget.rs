//! The bytes that the HTTP APIs of one system hold for their clients.
//!
//! An upload waits until it fits into half of the budget, and its parsed form counts for at most the
//! other half. So uploads cannot keep each other from being parsed. A response cannot be refused, because
//! its handler has run. It may exceed the budget, which holds back new requests and events.
//!
//! No charge counts for more than half of the budget, so a single body of any size makes progress.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::base::time;
use crate::http::problem::{Class, Problem};
use crate::system::ActorSystem;

const DEFAULT_BYTES: usize = 64 << 20;
/// How long a client may make no progress while the budget is exhausted.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a request waits for memory. Stalled clients are dropped within this time.
const WAIT_TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Default)]
pub(in crate::http) struct Budget {
    usage: Mutex<Usage>,
    released: Notify,
}

#[derive(Default)]
struct Usage {
    configured_limit: Option<usize>,
    bytes: usize,
    waiters: usize,
}

impl Usage {
    fn limit(&self) -> usize {
        self.configured_limit.unwrap_or(DEFAULT_BYTES)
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
        self.add(0, self.limit()).await;
    }

    /// Like [`ready`](Self::ready), but with a timeout.
    pub(super) async fn admit(&self) -> Result<(), Problem> {
        let ready = time::within(WAIT_TIMEOUT, self.ready()).await;
        ready.ok_or_else(exhausted)
    }

    pub(super) async fn reserve_upload(self: &Arc<Self>, bytes: usize) -> Result<Charge, Problem> {
        let half = self.limit() / 2;
        self.reserve(bytes.min(half), half).await
    }

    pub(super) async fn reserve_parsed(self: &Arc<Self>, bytes: usize) -> Result<Charge, Problem> {
        let limit = self.limit();
        // By default, only `body_limit` decides which bodies are accepted.
        if bytes > limit / 2 && self.usage.lock().configured_limit.is_some() {
            let detail = "the JSON has too many values for the server's memory limit";
            return Err(Problem::new(Class::TOO_LARGE, detail));
        }
        self.reserve(bytes.min(limit / 2), limit).await
    }

    async fn reserve(self: &Arc<Self>, bytes: usize, ceiling: usize) -> Result<Charge, Problem> {
        let added = time::within(WAIT_TIMEOUT, self.add(bytes, ceiling)).await;
        added.ok_or_else(exhausted)?;
        let budget = Arc::clone(self);
        Ok(Charge { budget, bytes })
    }

    /// Counts memory that is already allocated.
    pub(super) fn charge(self: &Arc<Self>, bytes: usize) -> Charge {
        let bytes = bytes.min(self.limit() / 2);
        self.usage.lock().bytes += bytes;
        let budget = Arc::clone(self);
        Charge { budget, bytes }
    }

    async fn add(&self, bytes: usize, ceiling: usize) {
        if self.try_add(bytes, ceiling) {
            return;
        }
        let _waiter = Waiter::new(self);
        loop {
            // It is created first, so that it sees a release that follows the check.
            let released = self.released.notified();
            if self.try_add(bytes, ceiling) {
                return;
            }
            released.await;
        }
    }

    fn try_add(&self, bytes: usize, ceiling: usize) -> bool {
        let mut usage = self.usage.lock();
        let total = usage.bytes.checked_add(bytes);
        let Some(total) = total.filter(|total| *total <= ceiling) else {
            return false;
        };
        usage.bytes = total;
        true
    }

    fn is_exhausted(&self) -> bool {
        let usage = self.usage.lock();
        usage.waiters > 0 || usage.bytes > usage.limit()
    }

    /// Waits for a client's progress. Returns `None` if the client stalls while others need its memory.
    pub(super) async fn unless_stalled<F: Future>(&self, progress: F) -> Option<F::Output> {
        let mut progress = pin!(progress);
        loop {
            let output = time::within(STALL_TIMEOUT, progress.as_mut()).await;
            if output.is_some() || self.is_exhausted() {
                return output;
            }
        }
    }
}

fn exhausted() -> Problem {
    Problem::new(Class::OVERLOADED, "the server is at its memory limit")
}

/// Returns its bytes to the budget when it is dropped.
pub(in crate::http) struct Charge {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.budget.usage.lock().bytes -= self.bytes;
        self.budget.released.notify_waiters();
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
