//! Reports stored projections that no member runs, as a release leaves them that drops one, and bounds what they keep.
//!
//! A rollback or another program may still need the events of such a projection, so its record stays until an operator
//! removes it. But it would keep deleted events in the store forever. So a check notes the time in the record, and
//! any runner clears that note. If the note outlasts [`RETENTION`], the check moves each offset past the deleted
//! events that directly follow it, and halts the projection, so that it does not continue unnoticed with a gap.
//! An offset never passes an event that has not been deleted, because the projection could not read it later.

use std::time::Duration;

use super::record::{Mode, Record, StoredError};
use super::service::purge;
use super::{Projections, history, page};
use crate::actor::StoreError;
use crate::base::time;
use crate::cluster::Cluster;
use crate::dispatch::task;
use crate::persistence::Store;
use crate::persistence::journal::Journal;
use crate::persistence::store::{ProjectionChange, SaveOutcome, bounded, millis, unix_millis};

/// How long a projection without a runner keeps deleted events in the store.
const RETENTION: Duration = Duration::from_secs(30 * 24 * 3600);

const CHECK_INTERVAL: Duration = Duration::from_secs(3600);

const SKIPPED: &str = "no member ran the projection for 30 days, so deleted events that it had not read were \
    skipped to let them leave the store; force a rebuild, or resume it without those events";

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

/// Repeats the check while the node runs. Logs at most one warning for each projection of the `kinds`.
pub(super) async fn check(cluster: Cluster, kinds: Vec<&'static str>) {
    time::sleep(START_DELAY).await;
    loop {
        if let Err(error) = check_once(&cluster, &kinds).await {
            tracing::debug!(%error, "failed to check for projections without a runner");
        }
        time::sleep(CHECK_INTERVAL).await;
    }
}

async fn check_once(cluster: &Cluster, kinds: &[&str]) -> Result<(), StoreError> {
    let journal = Journal::of(cluster.system());
    let store = &*journal.connect().await?.store;
    let records = abandoned(cluster, store, kinds).await?;
    // A node that is cut off from the others cannot tell which runners are live.
    if cluster.is_minority() {
        return Ok(());
    }

    report(cluster, &records);
    let now = unix_millis(cluster.system().wall_time());
    for record in records {
        limit_retention(store, record, now).await?;
    }
    Ok(())
}

/// Each write requires the record's version, so a runner that has returned meanwhile prevents it.
async fn limit_retention(
    store: &dyn Store,
    mut record: Record,
    now: u64,
) -> Result<(), StoreError> {
    let heads = bounded(store.projections().heads(&record.kind)).await?;
    let unread = page::unread(&record.offsets, &heads);
    let since = record.control.abandoned_since;
    if unread.is_empty() || since.is_some_and(|since| now.saturating_sub(since) < millis(RETENTION))
    {
        return Ok(());
    }

    let expired = if since.is_some() {
        history::expired_prefixes(store, &record.kind, &unread).await?
    } else {
        Vec::new()
    };
    let skips = !expired.is_empty();
    record.control.abandoned_since = Some(now);
    if skips {
        record.control.mode = Mode::Halted;
        record.control.last_error = Some(StoredError {
            time: now,
            message: SKIPPED.to_owned(),
        });
        if let Some(build) = &mut record.control.build {
            build.is_incomplete = true;
        }
    }
    let change = ProjectionChange::Update {
        data: record.control.encode()?,
        rewinds: false,
    };
    if record.save(store, change, Vec::new()).await? != SaveOutcome::Committed || !skips {
        return Ok(());
    }

    // The halt is stored first, so that no runner can continue after the gap.
    record.version += 1;
    let skip = ProjectionChange::Advance(expired);
    if record.save(store, skip, Vec::new()).await? == SaveOutcome::Committed {
        tracing::warn!(projection = ?record.name, "{SKIPPED}");
        purge(store, &record.kind).await?;
    }
    Ok(())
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
async fn abandoned(
    cluster: &Cluster,
    store: &dyn Store,
    kinds: &[&str],
) -> Result<Vec<Record>, StoreError> {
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
