//! Bounds the CPU time of refusals and new connections while the runtime has other work.
//!
//! A refusal costs about half as much as a short call, so refusals alone can fill a core. A steady
//! rate of them is written at once. The others wait until the runtime has time for them, and
//! meanwhile their connections cannot send further requests.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::system::ActorSystem;

/// The steady rate of one thread. It takes about an eighth of a core.
const INTERVAL: Duration = Duration::from_micros(400);
/// How far refusals may run ahead of that rate. Admission control refuses in bursts.
const BURST: Duration = Duration::from_millis(500);
/// The cost of opening and closing a connection, in refusals.
const CONNECTION_COST: u32 = 2;
/// Keeps a proxy from timing out, and a shutdown from cutting a refusal off.
const MAX_DELAY: Duration = Duration::from_secs(5);

pub(in crate::http) struct Pacer {
    interval: Duration,
    /// The time by which the steady rate covers all that has been spent.
    spent_until: Mutex<Instant>,
    /// Held by the delayed refusals that are next.
    turns: Semaphore,
}

impl Pacer {
    pub(in crate::http) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension_or(|| Self::new(system.runtime().metrics().num_workers()))
    }

    fn new(threads: usize) -> Self {
        Self {
            interval: INTERVAL / u32::try_from(threads).unwrap_or(u32::MAX),
            spent_until: Mutex::new(time::now()),
            turns: Semaphore::new(threads),
        }
    }

    fn try_spend(&self, refusals: u32, burst: Duration) -> bool {
        let now = time::now();
        let mut spent_until = self.spent_until.lock();
        let is_affordable = *spent_until < now + burst;
        if is_affordable {
            *spent_until = now.max(*spent_until) + self.interval * refusals;
        }
        is_affordable
    }

    /// Waits until a refusal may be written.
    pub(in crate::http) async fn refusal(&self) {
        if self.try_spend(1, BURST) {
            return;
        }
        // One refusal per thread passes in each round of the scheduler. An idle round takes no time.
        let turn = async {
            let _turn = self.turns.acquire().await;
            task::yield_now().await;
        };
        time::within(MAX_DELAY, turn).await;
    }

    /// Waits until another connection may be accepted. Until then, it stays in the kernel.
    pub(in crate::http) async fn connection(&self) {
        let has_delayed_refusals = self.turns.available_permits() == 0;
        // The larger burst puts connections first. A proxy that cannot connect marks the node as dead.
        if has_delayed_refusals && !self.try_spend(CONNECTION_COST, 2 * BURST) {
            task::yield_now().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;

    fn passing_at_once<F: Future>(wait: impl Fn() -> F) -> usize {
        (0..2000).filter_map(|_| wait().now_or_never()).count()
    }

    #[tokio::test(start_paused = true)]
    async fn excess_waits_only_for_other_work() {
        let pacer = Pacer::new(1);
        let began = time::now();
        assert_eq!(passing_at_once(|| pacer.refusal()), 1250);
        assert_eq!(passing_at_once(|| pacer.connection()), 2000);
        // This renews the task's budget in tokio.
        task::yield_now().await;

        let mut delayed = pin!(pacer.refusal());
        assert!(delayed.as_mut().now_or_never().is_none());
        assert_eq!(passing_at_once(|| pacer.connection()), 625);
        delayed.await;
        assert_eq!(time::now(), began);
    }
}
