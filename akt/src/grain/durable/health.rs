//! Reports to the cluster whether the store responds, and has activations check it after a contest or
//! a restore.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;

use crate::base::limits::{
    CONTEST_CHECK_RATE, RESTORE_CHECK_INTERVAL, STORE_PROBE_INTERVAL, STORE_PROBE_TIMEOUT,
};
use crate::base::time::{self, Pulse};
use crate::grain::proto::Contest;
use crate::grain::service::Service;
use crate::persistence::journal::Journal;
use crate::persistence::poll_timer::{PollTimer, SKIP_LIMIT};
use crate::persistence::polling;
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
        // In a database of its own, each probe is a statement, so it runs less often there.
        let delay = if slack.is_zero() {
            Duration::ZERO
        } else {
            STORE_PROBE_INTERVAL * 2
        };
        let began = time::now();
        let probe = polling::merged_after(delay, slack, probe);
        let result = time::within(STORE_PROBE_TIMEOUT + delay, probe).await;
        slack = Duration::ZERO;
        if matches!(result, Some(Ok(()))) {
            pulse.beat();
            slack = journal.poll_slack();
        }
        let waited = delay.min(time::now() - began);
        time::sleep(STORE_PROBE_INTERVAL.saturating_sub(waited)).await;
    }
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
                let probe = polling::merged(slack, Box::pin(journal.probe()));
                time::within(STORE_PROBE_TIMEOUT + slack, probe).await;
            }
        }
        time::sleep(STORE_PROBE_INTERVAL).await;
    }
}

/// Gives every durable activation a turn after another node may have served it, so that one that
/// gets no message also finds out.
///
/// An ongoing contest may never end, so it concerns only those for whose reply a caller is waiting.
pub(super) async fn check_contested(service: Arc<Service>) {
    const PAUSE: Duration = Duration::from_millis(100);
    loop {
        let contest = service.coordinator().fence.next_contest().await;
        let hosts = service.hosts.values().filter(|host| host.is_durable());
        let entries: Vec<_> = hosts
            .flat_map(|host| host.entries())
            .filter(|entry| contest == Contest::Ended || entry.has_open_replies())
            .collect();
        for entries in entries.chunks(CONTEST_CHECK_RATE / 10) {
            entries.iter().for_each(|entry| entry.check_fence());
            time::sleep(PAUSE).await;
        }
    }
}

pub(super) async fn watch_for_restores(system: ActorSystem) {
    let journal = Journal::of(&system);
    // An encrypted store reads a row, and then the generation of its key.
    let slack = journal.poll_slack() * 2;
    let mut waited = Duration::ZERO;
    let mut timer = PollTimer::default();
    let mut idle_time = Duration::ZERO;
    loop {
        let interval = RESTORE_CHECK_INTERVAL - waited;
        timer.wait(&journal, interval, idle_time).await;
        let began = time::now();
        let check = Box::pin(journal.check_for_restore(&system));
        idle_time = match polling::merged(slack, check).await {
            Ok(()) => SKIP_LIMIT,
            Err(_) => Duration::ZERO,
        };
        waited = slack.min(time::now() - began);
    }
}
