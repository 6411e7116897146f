//! Watches the last positions of a kind's slices.
//!
//! All live queries and projections of a kind share one poller per system, so the number of idle
//! readers does not affect the load on the store.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::actor::StoreError;
use crate::base::limits::{
    EVENT_POLL_ACTIVE_INTERVAL, EVENT_POLL_IDLE_AFTER, EVENT_POLL_IDLE_INTERVAL,
    EVENT_POLL_MIN_INTERVAL,
};
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::persistence::journal::{Journal, bounded};
use crate::persistence::polling;
use crate::persistence::store::Positions;
use crate::system::ActorSystem;

#[derive(Default)]
struct Pollers(Mutex<BTreeMap<&'static str, Weak<Poller>>>);

struct Poller {
    heads: watch::Receiver<Positions>,
    _task: TaskHandle,
}

/// A subscription. All positions are 0 until the first poll.
pub(super) struct Heads {
    pub(super) receiver: watch::Receiver<Positions>,
    _poller: Arc<Poller>,
}

impl Heads {
    pub(super) fn subscribe(system: &ActorSystem, kind: &'static str) -> Self {
        let pollers = system.extension_or(Pollers::default);
        let journal = Journal::of(system);
        let mut pollers = pollers.0.lock();
        let poller = pollers.get(kind).and_then(Weak::upgrade);
        let poller = poller.unwrap_or_else(|| {
            let (sender, heads) = watch::channel([0; _]);
            let task = task::spawn_on(system.runtime(), poll(journal, kind, sender));
            let _task = TaskHandle::new(&task);
            Arc::new(Poller { heads, _task })
        });
        pollers.insert(kind, Arc::downgrade(&poller));
        Self {
            receiver: poller.heads.clone(),
            _poller: poller,
        }
    }

    pub(super) fn get(&mut self) -> Positions {
        *self.receiver.borrow_and_update()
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

async fn poll(journal: Arc<Journal>, kind: &'static str, sender: watch::Sender<Positions>) {
    let local_writes = journal.watch_writes(kind);
    let mut changed_at = time::now();
    let slack = journal.poll_slack();
    let mut is_merged = false;
    loop {
        let result = if is_merged {
            tokio::select! {
                biased;
                () = local_writes.notified() => read(&journal, kind).await,
                result = polling::merged(slack, read(&journal, kind)) => result,
            }
        } else {
            read(&journal, kind).await
        };
        match result {
            Ok(heads) if heads != *sender.borrow() => {
                sender.send_replace(heads);
                changed_at = time::now();
            }
            Ok(_) => {}
            Err(error) => tracing::debug!(%error, kind, "failed to poll for events"),
        }
        let interval = if time::now() < changed_at + EVENT_POLL_IDLE_AFTER {
            EVENT_POLL_ACTIVE_INTERVAL
        } else {
            EVENT_POLL_IDLE_INTERVAL
        };
        time::sleep(EVENT_POLL_MIN_INTERVAL).await;
        // A merged read waits out the interval in the store.
        is_merged = !slack.is_zero() && interval >= slack;
        if !is_merged {
            time::within(interval - EVENT_POLL_MIN_INTERVAL, local_writes.notified()).await;
        }
    }
}
