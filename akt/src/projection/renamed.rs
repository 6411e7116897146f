//! Reports stored projections that no member runs, as a release leaves them that drops one.
//!
//! Their offsets stay until an operator removes them. A rollback or another program may still need their events.

use std::time::Duration;

use super::Projections;
use super::record::Record;
use crate::actor::StoreError;
use crate::base::time;
use crate::cluster::Cluster;
use crate::dispatch::task;
use crate::persistence::Store;
use crate::persistence::journal::Journal;

/// Gives the nodes that run other projections time to start.
const START_DELAY: Duration = Duration::from_secs(600);

/// Gives a projection's only runner time to restart.
const CONFIRMATION_DELAY: Duration = Duration::from_secs(120);

/// Checks the kinds that a node hosts, because a program may have dropped all of their projections.
pub(crate) fn report_dropped(cluster: &Cluster, kinds: Vec<&'static str>) {
    if kinds.is_empty() {
        return;
    }
    let system = cluster.system();
    let shutdown = system.shutting_down();
    let check = check(cluster.clone(), kinds);
    task::spawn_on(system.runtime(), async move {
        tokio::select! {
            biased;
            () = shutdown => {}
            () = check => {}
        }
    });
}

/// Logs at most one warning for each projection of the `kinds`.
pub(super) async fn check(cluster: Cluster, kinds: Vec<&'static str>) {
    loop {
        time::sleep(START_DELAY).await;
        match abandoned(&cluster, &kinds).await {
            // A node that is cut off from the others cannot tell which runners are live.
            Ok(_) if cluster.is_minority() => {}
            Ok(records) => return report(&cluster, &records),
            Err(error) if error.is_transient() => {}
            Err(error) => {
                return tracing::debug!(%error, "skipped the check for renamed projections");
            }
        }
    }
}

fn report(cluster: &Cluster, records: &[Record]) {
    let system = cluster.system();
    for record in records {
        // The node runs the check, and so does each of its projections.
        if system.is_first_warning("abandoned projection", &record.name) {
            tracing::warn!(
                projection = ?record.name,
                kind = ?record.kind,
                "no member runs this stored projection, and it keeps its unread events from being \
                 deleted; if it was renamed or retired, `remove` it"
            );
        }
    }
}

/// Returns the projections that stay without a runner, and do not change meanwhile.
async fn abandoned(cluster: &Cluster, kinds: &[&str]) -> Result<Vec<Record>, StoreError> {
    let journal = Journal::of(cluster.system());
    let store = &*journal.connect().await?.store;
    let earlier = without_runner(cluster, store, kinds).await?;
    if earlier.is_empty() {
        return Ok(earlier);
    }
    time::sleep(CONFIRMATION_DELAY).await;
    let mut records = without_runner(cluster, store, kinds).await?;
    records.retain(|new| {
        earlier.iter().any(|old| {
            old.name == new.name && old.version == new.version && old.offsets == new.offsets
        })
    });
    Ok(records)
}

async fn without_runner(
    cluster: &Cluster,
    store: &dyn Store,
    kinds: &[&str],
) -> Result<Vec<Record>, StoreError> {
    let mut records = Record::load(store, None).await?;
    let projections = Projections::of(cluster);
    records
        .retain(|record| kinds.contains(&&*record.kind) && projections.runners(record).is_empty());
    Ok(records)
}
