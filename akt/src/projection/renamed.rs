//! Reports stored projections that no member runs, as a rename leaves them.

use std::sync::Arc;
use std::time::Duration;

use super::Projections;
use super::record::Record;
use crate::actor::StoreError;
use crate::base::time;
use crate::cluster::Cluster;
use crate::persistence::Store;

/// Gives the nodes that run other projections time to start.
const START_DELAY: Duration = Duration::from_secs(600);

/// Gives a projection's only runner time to restart.
const CONFIRMATION_DELAY: Duration = Duration::from_secs(120);

/// Logs at most one warning for each projection of `kind`.
pub(super) async fn check(cluster: Cluster, store: Arc<dyn Store>, kind: &'static str) {
    loop {
        time::sleep(START_DELAY).await;
        match abandoned(&cluster, &*store, kind).await {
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
        // Each of the system's own projections runs the check.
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
async fn abandoned(
    cluster: &Cluster,
    store: &dyn Store,
    kind: &str,
) -> Result<Vec<Record>, StoreError> {
    let earlier = without_runner(cluster, store, kind).await?;
    if earlier.is_empty() {
        return Ok(earlier);
    }
    time::sleep(CONFIRMATION_DELAY).await;
    let mut records = without_runner(cluster, store, kind).await?;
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
    kind: &str,
) -> Result<Vec<Record>, StoreError> {
    let mut records = Record::load(store, None).await?;
    let projections = Projections::of(cluster);
    records.retain(|record| record.kind == kind && projections.runners(record).is_empty());
    Ok(records)
}
