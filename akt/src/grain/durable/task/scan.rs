//! Reads the waiting tasks of one grain kind from the store into this node's queues.
//!
//! Queues normally learn of a task from its commit. A scan finds the others: those of another scheduler, of a
//! restored store or of a full queue, and those whose notice was lost.

use std::sync::Arc;

use bytes::Bytes;

use super::kind::Kind;
use super::protocol::{Job, Location};
use super::runner::Runner;
use crate::actor::StoreError;
use crate::base::join::join_all;
use crate::base::limits::{
    STORE_PAGE, TASK_CHECK_INTERVAL, TASK_SCAN_INTERVAL_MAX, TASK_WAITING_CHECK_INTERVAL,
};
use crate::base::time;
use crate::persistence::data::dropped::Activations;
use crate::persistence::journal::Journal;
use crate::persistence::records::task::{Action, StoredTask, name_in};
use crate::persistence::store::{EntityId, Record, RecordId, bounded, millis, unix_millis};

/// Periodic scans take at most one part in this many of the time.
const PAUSE_PER_DURATION: u32 = 200;

/// Scans for `first` and the other types of its owner, until the future is dropped.
pub(super) async fn run(runner: Runner, first: Arc<Kind>) {
    let coordinator = runner.service.coordinator();
    let journal = Journal::of(runner.system());
    let mut epoch = None;
    let mut settled = time::now();
    first.rescan.notified().await;
    loop {
        let began = time::now();
        let restores = journal.restores();
        // Nodes learn of a new layout at different times, so a former scheduler may still get tasks.
        let current = coordinator.view().epoch;
        if epoch.replace(current) != Some(current) {
            settled = began + TASK_CHECK_INTERVAL;
        }
        let result = scan(&runner, &journal, first.spec.owner).await;
        let duration = time::now() - began;
        let pause = match result {
            Err(error) => {
                if !error.is_transient() {
                    tracing::error!(kind = first.spec.owner, %error, "failed to read the waiting tasks");
                }
                TASK_CHECK_INTERVAL
            }
            Ok(_) if began < settled => TASK_CHECK_INTERVAL,
            // The time of a small scan is that of the store's latency, which may be unusual.
            Ok(..=1) => TASK_WAITING_CHECK_INTERVAL,
            Ok(_) => (duration * PAUSE_PER_DURATION)
                .clamp(TASK_WAITING_CHECK_INTERVAL, TASK_SCAN_INTERVAL_MAX),
        };
        time::sleep(duration.min(TASK_CHECK_INTERVAL)).await;
        tokio::select! {
            biased;
            () = first.rescan.notified() => {}
            () = journal.restored(restores) => {}
            () = time::sleep(pause) => {}
        }
    }
}

/// Makes the waiting tasks due if this node is their last host, since the next one may not scan.
pub(super) async fn before_stop(runner: Runner) {
    let journal = Journal::of(runner.system());
    let mut kinds = runner.registry.kinds.read().clone();
    kinds.retain(|kind| is_last_to_stop(&runner, kind) && !kind.queue.lock().is_empty());
    for kind in kinds {
        // After a failure, such a host finds the tasks at their next check.
        drop(scan(&runner, &journal, kind.spec.owner).await);
    }
}

fn is_last_to_stop(runner: &Runner, kind: &Kind) -> bool {
    runner.is_stopping() && kind.hosts(runner.service.coordinator()).nodes.len() == 1
}

/// Returns the number of pages that it has read.
async fn scan(runner: &Runner, journal: &Journal, owner: &str) -> Result<usize, StoreError> {
    let kinds = runner.registry.kinds.read().clone();
    if !kinds
        .iter()
        .any(|kind| kind.spec.owner == owner && runner.schedules(kind))
    {
        return Ok(0);
    }
    let store = &*journal.connect().await?.store;
    let mut after = RecordId {
        entity: EntityId::new(owner, Bytes::new()),
        name: Bytes::new(),
    };
    let mut pages = 0;
    loop {
        let records = bounded(store.scheduled(&after, STORE_PAGE)).await?;
        pages += 1;
        let mut reports = Vec::new();
        for record in &records {
            // No attempt has an empty node, so this report cannot take back a real claim.
            reports.extend(
                queue(runner, record)
                    .map(|job| runner.report_once(job, String::new(), Action::Unclaim)),
            );
        }
        join_all(reports).await;
        match records.get(STORE_PAGE - 1) {
            Some(last) => after = last.id(),
            None => return Ok(pages),
        }
    }
}

/// Queues `record` if it is a waiting task that this node schedules. Returns its job if the record must become
/// due, because a host that does not scan has joined or may follow, as in a rollback.
fn queue(runner: &Runner, record: &Record) -> Option<Job> {
    name_in(&record.name)?;
    let coordinator = runner.service.coordinator();
    let task = StoredTask::from_record(record)
        .ok()?
        .filter(StoredTask::is_waiting)?;
    let kind = runner.registry.kind(&record.entity.kind, &task.kind)?;
    let hosts = kind.hosts(coordinator);
    if hosts.scheduler(&kind.spec, &record.entity.key) != Some(coordinator.me)
        || runner.service.is_foreign(&record.entity)
    {
        return None;
    }
    let job = Job::of(Location::new(&record.entity, &record.name), &task);
    let soon =
        || unix_millis(runner.system().wall_time()) + millis(2 * TASK_WAITING_CHECK_INTERVAL);
    let must_be_due = !hosts.is_complete || is_last_to_stop(runner, &kind);
    let hidden = (must_be_due && record.due > Some(soon())).then(|| job.clone());
    kind.push(kind.spec.entry(runner.system(), job, &task));
    hidden
}
