//! Reports to the cluster whether the store responds, and has activations check it after a contest or
//! a restore.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;

use crate::base::limits::{
    CONTEST_INTERVAL, RESTORE_CHECK_INTERVAL, STORE_PROBE_INTERVAL, STORE_PROBE_TIMEOUT,
};
use crate::base::time::{self, Pulse};
use crate::grain::service::Service;
use crate::persistence::journal::Journal;
use crate::persistence::journal::poll_timer::{PollTimer, SKIP_LIMIT};
use crate::persistence::store::{PollRead, PollResult};
use crate::system::ActorSystem;

/// Tells the cluster whether the store and the key store respond.
pub(super) async fn probe_store(service: Arc<Service>, has_durable_kinds: bool) {
    let cluster = &service.coordinator().cluster;
    let journal = Journal::of(cluster.system());
    // Projections and local actors open the store on first use.
    while !has_durable_kinds && !journal.is_open() {
        time::sleep(STORE_PROBE_INTERVAL).await;
    }
    // The store gets as long to respond for the first time as for any other.
    journal.pulse.beat();
    let mut pulses = vec![Arc::clone(&journal.pulse)];
    let keys = Arc::new(Pulse::default());
    if journal.probe_keys().is_some() {
        keys.beat();
        pulses.push(Arc::clone(&keys));
    }
    cluster.watch_store(pulses);
    join(probe_writes(&journal), probe_keys(&journal, &keys)).await;
}

/// The probe of the store writes no entity, and so does not reach the key store.
async fn probe_keys(journal: &Journal, pulse: &Pulse) {
    let mut slack = Duration::ZERO;
    while let Some(probe) = journal.probe_keys() {
        let began = time::now();
        let is_polled = !slack.is_zero() && poll_keys(journal, slack).await;
        let waited = time::now() - began;
        slack = Duration::ZERO;
        if is_polled || matches!(time::within(STORE_PROBE_TIMEOUT, probe).await, Some(Ok(()))) {
            pulse.beat();
            slack = journal.poll_slack();
        }
        time::sleep(STORE_PROBE_INTERVAL.saturating_sub(waited)).await;
    }
}

/// Returns `true` if a poll of the store has reached the key store too.
async fn poll_keys(journal: &Journal, slack: Duration) -> bool {
    const DELAY: Duration = STORE_PROBE_INTERVAL.saturating_mul(2);
    let began = time::now();
    let poll = journal.poll_after(DELAY, slack, PollRead::KeyStore);
    if time::within(DELAY + slack * 2, poll).await == Some(PollResult::KeyStore) {
        return true;
    }
    // In a database of its own, each probe is a statement, so it runs less often there.
    time::sleep((DELAY + slack).saturating_sub(time::now() - began)).await;
    false
}

/// Probes the store whenever nothing else has used it for a while.
async fn probe_writes(journal: &Journal) {
    loop {
        if journal.pulse.silence() >= STORE_PROBE_INTERVAL {
            // Opening the store may take long, for example to migrate it.
            if journal.connect().await.is_ok() {
                // After a failure, the probe must not depend on other reads.
                let is_healthy = journal.pulse.silence() < STORE_PROBE_INTERVAL * 2;
                let slack = if is_healthy {
                    journal.poll_slack()
                } else {
                    Duration::ZERO
                };
                let probe = Box::pin(journal.probe(slack));
                time::within(STORE_PROBE_TIMEOUT + slack, probe).await;
            }
        }
        time::sleep(STORE_PROBE_INTERVAL).await;
    }
}

/// Has a grain check the store if a caller waits for a reply that it has kept. That caller sends no further message,
/// and the event that it waits for may have happened on another node.
pub(super) async fn check_awaited(service: Arc<Service>) {
    let journal = Journal::of(service.coordinator().cluster.system());
    let sharing = &journal.sharing;
    loop {
        if time::within(CONTEST_INTERVAL, sharing.next_contest())
            .await
            .is_none()
        {
            if !sharing.is_assured() {
                sharing.check_all();
            }
            continue;
        }
        let hosts = service.hosts.values().filter(|host| host.is_durable());
        for entry in hosts.flat_map(|host| host.entries()) {
            tokio::task::consume_budget().await;
            if entry.has_open_replies() {
                entry.check_fence();
            }
        }
    }
}

pub(super) async fn watch_for_restores(system: ActorSystem) {
    let journal = Journal::of(&system);
    let mut waited = Duration::ZERO;
    let mut timer = PollTimer::default();
    let mut idle_time = Duration::ZERO;
    loop {
        let interval = RESTORE_CHECK_INTERVAL - waited;
        timer.wait(&journal, interval, idle_time).await;
        let began = time::now();
        let check = Box::pin(journal.check_for_restore(&system));
        idle_time = match check.await {
            Ok(()) => SKIP_LIMIT,
            Err(_) => Duration::ZERO,
        };
        waited = journal.poll_slack().min(time::now() - began);
    }
}
