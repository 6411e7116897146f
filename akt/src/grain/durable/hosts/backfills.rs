//! Begins and advances the [passes] of a backfill, which wait for the processes that omit a kind's changes.

use std::time::Duration;

use bytes::Bytes;

use super::list::{self, HostRecord};
use crate::actor::StoreError;
use crate::base::time;
use crate::persistence::backfill::omitters::{self, Omitters, Query};
use crate::persistence::backfill::passes::{self, ATTEMPTS, BACKOFF, Backfill, Backfills};
use crate::persistence::journal::Journal;
use crate::persistence::store::{Activation, PollRead, PollResult, Store, WriteOutcome};
use crate::wire::KindId;

/// Returns the kind's backfill, unless none has begun since a host last omitted its changes. It waits up
/// to `slack` for the next poll.
pub(crate) async fn current(
    journal: &Journal,
    slack: Duration,
    kind: &str,
) -> Result<Option<Backfill>, StoreError> {
    let row = match journal.poll(slack, PollRead::Row(passes::entity())).await {
        PollResult::Row(row) => row,
        _ => {
            journal
                .connect()
                .await?
                .unencrypted
                .read(&passes::entity())
                .await?
        }
    };
    let mut backfills = Backfills::of(&row.unwrap_or_default());
    Ok(backfills.0.remove(&KindId::of(kind)))
}

/// Begins a pass in place of `replaced`, unless another node has. If a process may omit the kind's changes, this
/// describes that process instead. The caller keeps `query` for its next call.
pub(crate) async fn begin(
    store: &dyn Store,
    kind: &str,
    replaced: Option<&Backfill>,
    query: &mut Option<Query>,
) -> Result<Option<String>, StoreError> {
    let kind = KindId::of(kind);
    // The row is read first, so the write conflicts if a process is added after the list was read.
    let row = passes::row(store).await?;
    for record in list::read(store).await? {
        let host = HostRecord::decode(&record.data);
        if host.omits_changes(kind) {
            return Ok(Some(host.describe()));
        }
    }
    let ended = match omitters::query(store, &row, kind, query).await? {
        Omitters::Absent(record) => record,
        Omitters::Possible => return Ok(Some("a process with named actors".to_owned())),
    };

    let first = Backfill {
        began: row.sequence,
        next: Some(Bytes::new()),
        ..Backfill::default()
    };
    // After a conflict, the caller finds no pass, and tries again.
    replace(store, &row, kind, replaced, first, ended).await?;
    Ok(None)
}

/// Stores the progress of a pass, unless it was removed or another node has advanced it.
pub(crate) async fn advance(
    store: &dyn Store,
    kind: &str,
    from: &Backfill,
    to: &Backfill,
) -> Result<(), StoreError> {
    debug_assert!(
        from.next.is_some() && to.began == from.began,
        "only `begin` starts a pass, because it checks the hosts"
    );
    let mut delays = BACKOFF.delays();
    for _ in 0..ATTEMPTS {
        let row = passes::row(store).await?;
        if replace(store, &row, KindId::of(kind), Some(from), to.clone(), None).await? {
            return Ok(());
        }
        time::sleep(delays.advance()).await;
    }
    Err(passes::contended())
}

/// Does nothing unless the kind has the backfill `old`. Returns `false` if `row` is outdated.
async fn replace(
    store: &dyn Store,
    row: &Activation,
    kind: KindId,
    old: Option<&Backfill>,
    new: Backfill,
    deleted_record: Option<Bytes>,
) -> Result<bool, StoreError> {
    let mut backfills = Backfills::of(row);
    if backfills.0.insert(kind, new).as_ref() != old {
        return Ok(true);
    }
    let mut write = backfills.into_write(row)?;
    write.delete.extend(deleted_record);
    let outcomes = store.commit(vec![write]).await?;
    Ok(outcomes == [WriteOutcome::Committed])
}
