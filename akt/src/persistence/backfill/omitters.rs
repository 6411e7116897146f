//! Makes a backfill wait for the processes that run named actors of its kind without `durable(changes)`.
//!
//! Such a process may have no node, and so no record of its own in the list of hosts. Instead, all of them share one
//! record for each kind, which says that they are *present*. A process checks that record before it first loads an
//! actor of the kind, and then periodically until it shuts down. It writes only if the record says anything else.
//!
//! A backfill replaces the record with a *query*, and begins once that has stayed for [`SILENCE`]. So a store without
//! a backfill gets one write for each kind, and a crash leaves nothing to clean up. A process that was only paused
//! writes the record at its next check, which [repeats the backfill](passes).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::Mutex;

use super::passes::{self, Backfills};
use crate::actor::StoreError;
use crate::base::time::{self, Instant};
use crate::dispatch::task::{self, TaskHandle};
use crate::persistence::journal::Journal;
use crate::persistence::journal::poll_timer::{PollTimer, SKIP_LIMIT};
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{
    Activation, PollRead, PollResult, Record, RecordId, Store, bounded,
};
use crate::system::{ActorSystem, Phase};
use crate::wire::KindId;

/// The time between two checks of a process.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// How long a query waits for a reply. It allows for one check that times out.
const SILENCE: Duration = Duration::from_secs(15);

/// A failing store must not hold up a shutdown.
const LAST_CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// The most records that a check reads. It writes the others again.
const KINDS_MAX: usize = 16_384;

/// The data of a record that is not a query. It is part of the stored format.
const PRESENT: &[u8] = b"present";

/// The kinds whose named actors this system has loaded without `changes`.
#[derive(Default)]
pub(in crate::persistence) struct OmittedKinds(Mutex<BTreeSet<KindId>>);

fn record_id(kind: KindId) -> RecordId {
    RecordId {
        entity: passes::entity(),
        name: RecordKind::Omitters.name(&[format!("{:016x}", kind.0).as_bytes()]),
    }
}

/// Must precede each load of a named actor that does not record its changes.
pub(in crate::persistence) async fn join(
    system: &ActorSystem,
    kind: &str,
) -> Result<(), StoreError> {
    let journal = Journal::of(system);
    let kind = KindId::of(kind);
    let joined = async {
        // The lock is held throughout, so that actors that start together share one write.
        let mut kinds = journal.omitted_kinds.0.lock().await;
        if !kinds.contains(&kind) {
            confirm(&journal, Duration::ZERO, &BTreeSet::from([kind])).await?;
            if kinds.is_empty() {
                start_checks(system, &journal);
            }
            kinds.insert(kind);
        }
        Ok(())
    };
    bounded(joined).await.map_err(StoreError::unwritten)
}

fn start_checks(system: &ActorSystem, journal: &Arc<Journal>) {
    let checks = keep_checking(Arc::clone(journal));
    let running = TaskHandle::new(&task::spawn_on(system.runtime(), checks));
    let journal = Arc::clone(journal);
    let leave = move || async move {
        drop(running);
        // A backfill may have begun while this process was cut off, and missed its last writes.
        time::within(LAST_CHECK_TIMEOUT, check(&journal, Duration::ZERO)).await;
    };
    drop(system.on_shutdown_of_part(Phase::CLOSE, "durable actors", leave));
}

async fn keep_checking(journal: Arc<Journal>) {
    let mut timer = PollTimer::default();
    let mut skip_limit = Duration::ZERO;
    loop {
        timer.wait(&journal, CHECK_INTERVAL, skip_limit).await;
        let is_checked = check(&journal, journal.poll_slack()).await;
        skip_limit = if is_checked {
            SKIP_LIMIT
        } else {
            Duration::ZERO
        };
    }
}

/// Returns `false` if the store has failed.
async fn check(journal: &Journal, slack: Duration) -> bool {
    let kinds = journal.omitted_kinds.0.lock().await.clone();
    let confirmed = bounded(confirm(journal, slack, &kinds)).await;
    if let Err(error) = &confirmed {
        tracing::debug!(%error, "failed to check for backfills of durable actors");
    }
    confirmed.is_ok()
}

/// Makes the records of `kinds` say that a process is present. It waits up to `slack` for the next poll.
async fn confirm(
    journal: &Journal,
    slack: Duration,
    kinds: &BTreeSet<KindId>,
) -> Result<(), StoreError> {
    let store = &*journal.connect().await?.unencrypted;
    let list = passes::entity();
    let start = [RecordKind::Omitters.prefix()];
    let end = RecordKind::Omitters.end();
    let scan = PollRead::Scan {
        entity: list.clone(),
        after: start.to_vec().into(),
        before: end.to_vec().into(),
        limit: KINDS_MAX,
    };
    let records = match journal.poll(slack, scan).await {
        PollResult::Scan(records) => records,
        _ => store.scan(&list, &start, &end, KINDS_MAX).await?,
    };

    for &kind in kinds {
        let name = record_id(kind).name;
        let is_present = |record: &Record| record.name == name && record.data == PRESENT;
        if !records.iter().any(is_present) {
            passes::put_record(store, name, PRESENT.into(), |it| it == kind).await?;
        }
    }
    Ok(())
}

/// A query that a backfill has read. The time is this node's, so clock skew does not matter.
pub(crate) struct Query {
    data: Bytes,
    since: Instant,
}

/// Whether a process runs named actors of a kind without `changes`.
pub(crate) enum Omitters {
    /// None does. The write that begins the pass must delete the record with this name, if there is one.
    Absent(Option<Bytes>),
    /// One has replied, or still may.
    Possible,
}

/// Asks for the processes that omit the changes of `kind`. `row` must be read first, and `seen` is the
/// query that the last call has read.
pub(crate) async fn query(
    store: &dyn Store,
    row: &Activation,
    kind: KindId,
    seen: &mut Option<Query>,
) -> Result<Omitters, StoreError> {
    let began = time::now();
    let Some(mut record) = store.find(vec![record_id(kind)]).await?.pop() else {
        return Ok(Omitters::Absent(None));
    };
    if record.data == PRESENT {
        // The sequence tells this query from earlier ones. After a conflict, the next call asks again.
        record.data = format!("query {}", row.sequence).into();
        let mut write = Backfills::of(row).into_write(row)?;
        write.put.push(record);
        store.commit(vec![write]).await?;
        return Ok(Omitters::Possible);
    }

    match seen {
        Some(query) if query.data == record.data => {
            if began >= query.since + SILENCE {
                return Ok(Omitters::Absent(Some(record.name)));
            }
        }
        _ => {
            *seen = Some(Query {
                data: record.data,
                since: time::now(),
            });
        }
    }
    Ok(Omitters::Possible)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::persistence::MemoryStore;

    /// Each line of the file has the record's name and data: first a process's, then the query that replaces it.
    #[tokio::test]
    async fn record_matches_its_golden_file() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../tests/compat/backfill-omitters-1.txt"
        );
        let golden = std::fs::read_to_string(path).unwrap();
        let parse = |line: &str| {
            let (name, data) = line.split_once(' ').unwrap();
            (Bytes::from(name.to_owned()), Bytes::from(data.to_owned()))
        };
        let records: Vec<_> = golden.lines().map(parse).collect();
        let (name, present) = records[0].clone();
        assert_eq!(present, PRESENT);

        let store: &dyn Store = &MemoryStore::new();
        let kind = KindId(0xab);
        let written = passes::put_record(store, name, present, |_| false).await;
        written.unwrap();
        let row = passes::row(store).await.unwrap();
        let found = query(store, &row, kind, &mut None).await.unwrap();
        assert!(matches!(found, Omitters::Possible));
        let stored = store.find(vec![record_id(kind)]).await.unwrap().remove(0);
        assert_eq!((stored.name, stored.data), records[1]);
    }
}
