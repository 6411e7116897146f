//! Watches the last positions of a kind's slices.
//!
//! All live queries and projections of a kind share one poller per system, so the number of idle
//! readers does not affect the load on the store. If all writers announce their events, the polls only
//! make up for lost notices.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::actor::StoreError;
use crate::base::limits::{
    EVENT_POLL_ACTIVE_INTERVAL, EVENT_POLL_IDLE_AFTER, EVENT_POLL_IDLE_INTERVAL,
    EVENT_POLL_MIN_INTERVAL,
};
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::persistence::journal::Journal;
use crate::persistence::store::{PollRead, PollResult, Positions, bounded};
use crate::system::ActorSystem;

/// The interval between polls while all writers announce their events.
const ANNOUNCED_INTERVAL: Duration = Duration::from_secs(3);

/// A longer time between two polls counts as an interruption.
const POLL_GAP_MAX: Duration = EVENT_POLL_IDLE_INTERVAL.saturating_mul(4);

#[derive(Default)]
struct Pollers(Mutex<BTreeMap<&'static str, Weak<Poller>>>);

struct Poller {
    heads: watch::Receiver<Positions>,
    continuity: Arc<Continuity>,
    _task: TaskHandle,
}

/// Lets a subscriber rule out that the store was restored between two polls.
#[derive(Default)]
struct Continuity {
    /// Keeps the polls frequent, even if events are announced.
    is_needed: AtomicBool,
    interruptions: AtomicU64,
}

/// A subscription. All positions are 0 until the first poll.
pub(super) struct Heads {
    pub(super) receiver: watch::Receiver<Positions>,
    poller: Arc<Poller>,
}

impl Heads {
    pub(super) fn subscribe(system: &ActorSystem, kind: &'static str) -> Self {
        let pollers = system.extension_or(Pollers::default);
        let journal = Journal::of(system);
        let mut pollers = pollers.0.lock();
        let poller = pollers.get(kind).and_then(Weak::upgrade);
        let poller = poller.unwrap_or_else(|| {
            let (sender, heads) = watch::channel([0; _]);
            let continuity = Arc::new(Continuity::default());
            let future = poll(journal, kind, sender, Arc::clone(&continuity));
            let task = task::spawn_on(system.runtime(), future);
            let _task = TaskHandle::new(&task);
            Arc::new(Poller {
                heads,
                continuity,
                _task,
            })
        });
        pollers.insert(kind, Arc::downgrade(&poller));
        Self {
            receiver: poller.heads.clone(),
            poller,
        }
    }

    /// Subscribes a reader of [`interruptions`](Self::interruptions). The polls stay frequent from then on.
    pub(super) fn subscribe_continuously(system: &ActorSystem, kind: &'static str) -> Self {
        let heads = Self::subscribe(system, kind);
        if !heads
            .poller
            .continuity
            .is_needed
            .swap(true, Ordering::AcqRel)
        {
            Journal::of(system).wake_reader(kind);
        }
        heads
    }

    pub(super) fn get(&mut self) -> Positions {
        *self.receiver.borrow_and_update()
    }

    /// Returns how many polls have failed or were late. Meanwhile, the store may have been restored
    /// and have passed its former heads.
    pub(super) fn interruptions(&self) -> u64 {
        self.poller.continuity.interruptions.load(Ordering::Acquire)
    }

    /// Waits until the positions differ from those that [`get`](Self::get) last returned.
    pub(super) async fn changed(&mut self) {
        // The poller ends only with its runtime.
        if self.receiver.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

async fn read(journal: &Journal, kind: &str) -> Result<Positions, StoreError> {
    bounded(journal.connect().await?.store.projections().heads(kind)).await
}

async fn read_merged(journal: &Journal, kind: &str) -> Result<Positions, StoreError> {
    let heads = PollRead::Heads(kind.to_owned());
    match journal.poll(journal.poll_slack(), heads).await {
        PollResult::Heads(heads) => Ok(*heads),
        _ => read(journal, kind).await,
    }
}

async fn poll(
    journal: Arc<Journal>,
    kind: &'static str,
    sender: watch::Sender<Positions>,
    continuity: Arc<Continuity>,
) {
    let writes = journal.watch_writes(kind);
    let mut changed_at = time::now();
    let mut polled_at = changed_at;

    let mut is_merged = false;
    loop {
        let result = if is_merged {
            tokio::select! {
                biased;
                () = writes.notified() => read(&journal, kind).await,
                result = read_merged(&journal, kind) => result,
            }
        } else {
            read(&journal, kind).await
        };
        let now = time::now();
        if result.is_err() || now > polled_at + POLL_GAP_MAX {
            continuity.interruptions.fetch_add(1, Ordering::Release);
        }
        polled_at = now;
        // A failed read may have consumed a notice.
        let may_rest = result.is_ok() && !continuity.is_needed.load(Ordering::Acquire);
        match result {
            Ok(heads) if heads != *sender.borrow() => {
                sender.send_replace(heads);
                changed_at = now;
            }
            Ok(_) => {}
            Err(error) => tracing::debug!(%error, kind, "failed to poll for events"),
        }
        let grains = journal.grains.get();
        let interval = if may_rest && grains.is_some_and(|grains| grains.are_events_announced(kind))
        {
            ANNOUNCED_INTERVAL
        } else if now < changed_at + EVENT_POLL_IDLE_AFTER {
            EVENT_POLL_ACTIVE_INTERVAL
        } else {
            EVENT_POLL_IDLE_INTERVAL
        };

        time::sleep(EVENT_POLL_MIN_INTERVAL).await;
        // A merged read waits out the end of the interval in the poller.
        let slack = journal.poll_slack();
        let can_merge = !slack.is_zero() && interval >= slack;
        let rest = interval
            - if can_merge {
                slack
            } else {
                EVENT_POLL_MIN_INTERVAL
            };
        let is_notified = time::within(rest, writes.notified()).await.is_some();
        is_merged = can_merge && !is_notified;
    }
}
