//! Reports stored projections that no member runs, as a release leaves them that drops one, and bounds what they keep.
//!
//! A rollback or another program may still need the events of such a projection, so its record stays until an operator
//! removes it. But it would keep deleted events in the store forever. So a check notes the time in the record, and
//! any runner clears that note. Once the note has outlasted [`RETENTION`], the purge ignores the projection. Before that
//! first costs the projection an event, the check halts it, so that it does not continue unnoticed with a gap.
//! Its offsets do not move, so it can still read every event that remains.

use std::time::Duration;

use super::record::{Mode, Record, StoredError};
use super::{Projections, history, page};
use crate::actor::StoreError;
use crate::base::limits::PROJECTION_BATCH;
use crate::base::time;
use crate::cluster::Cluster;
use crate::dispatch::task;
use crate::persistence::Store;
use crate::persistence::journal::Journal;
use crate::persistence::store::{
    PollRead, PollResult, ProjectionChange, SaveOutcome, bounded, millis, unix_millis,
};

/// How long a projection without a runner keeps deleted events in the store.
const RETENTION: Duration = Duration::from_secs(30 * 24 * 3600);

const CHECK_INTERVAL: Duration = Duration::from_secs(3600);

const PURGED: &str = "no member ran the projection for 30 days, so deleted events that it had not read have \
    left the store; force a rebuild, or resume it without those events";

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
        limit_retention(&journal, store, record, now).await?;
    }
    Ok(())
}

/// Each write requires the record's version, so a runner that has returned meanwhile prevents it.
async fn limit_retention(
    journal: &Journal,
    store: &dyn Store,
    mut record: Record,
    now: u64,
) -> Result<(), StoreError> {
    if record.control.abandoned_since.is_none() {
        let heads = bounded(store.projections().heads(&record.kind)).await?;
        if !page::unread(&record.offsets, &heads).is_empty() {
            record.control.abandoned_since = Some(now);
            save_control(store, &record).await?;
        }
        return Ok(());
    }
    if !is_overdue(&record, now) {
        return Ok(());
    }
    let read = PollRead::ExpiredEvents(record.kind.clone());
    if journal.poll(journal.poll_slack(), read).await == PollResult::ExpiredEvents(false) {
        return Ok(());
    }

    // The halt is stored first, so that no runner can continue after a gap.
    if !is_halted_for_gap(&record) && blocks_purge(store, &record, now).await? {
        record.control.mode = Mode::Halted;
        record.control.last_error = Some(StoredError {
            time: now,
            message: PURGED.to_owned(),
        });
        if let Some(build) = &mut record.control.build {
            build.is_incomplete = true;
        }
        if save_control(store, &record).await? == SaveOutcome::Committed {
            tracing::warn!(projection = ?record.name, "{PURGED}");
        }
    }
    purge(store, &record.kind, now).await
}

async fn save_control(store: &dyn Store, record: &Record) -> Result<SaveOutcome, StoreError> {
    let change = ProjectionChange::Update {
        data: record.control.encode()?,
        rewinds: false,
    };
    record.save(store, change, Vec::new()).await
}

fn is_overdue(record: &Record, now: u64) -> bool {
    let since = record.control.abandoned_since;
    since.is_some_and(|since| now.saturating_sub(since) >= millis(RETENTION))
}

fn is_halted_for_gap(record: &Record) -> bool {
    let error = record.control.last_error.as_ref();
    record.control.mode == Mode::Halted && error.is_some_and(|error| error.message == PURGED)
}

/// Returns `true` if the projection has not read a deleted event that only overdue projections keep in the store.
async fn blocks_purge(store: &dyn Store, record: &Record, now: u64) -> Result<bool, StoreError> {
    let mut read_by_others = bounded(store.projections().heads(&record.kind)).await?;
    for other in Record::load(store, None).await? {
        if other.kind == record.kind && !is_overdue(&other, now) {
            for (lowest, offset) in read_by_others.iter_mut().zip(other.offsets) {
                *lowest = offset.min(*lowest);
            }
        }
    }
    let unread = page::unread(&record.offsets, &read_by_others);
    Ok(!unread.is_empty() && history::has_expired(store, &record.kind, &unread).await?)
}

/// Deletes the expired events of `kind`, and ignores the overdue projections that are halted for that gap.
async fn purge(store: &dyn Store, kind: &str, now: u64) -> Result<(), StoreError> {
    loop {
        // A projection can return during a long purge.
        let mut records = Record::load(store, None).await?;
        records.retain(|it| it.kind == kind && is_overdue(it, now) && is_halted_for_gap(it));
        let ignored: Vec<_> = records.into_iter().map(|record| record.name).collect();
        let count = bounded(store.projections().purge(kind, &ignored, PROJECTION_BATCH)).await?;
        if count < PROJECTION_BATCH {
            return Ok(());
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
                 deleted for 30 days; if it was renamed or retired, `remove` it"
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
