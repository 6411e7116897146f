//! The progress of each kind's [backfill](crate::persistence::backfill), which is the state of the list of hosts.
//!
//! A backfill proves that every state has its event only until a host without `durable(changes)` runs.
//! So it begins only while no such host is listed, and each write of such a host's record removes it. Both
//! are writes of the same row, which orders them.
//!
//! Version 0.1.4 listed its hosts without updating the state. The state therefore names the sequence that
//! its write has given the row, and counts as empty at any other.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;

use super::list::{self, ATTEMPTS, BACKOFF, HostRecord};
use crate::actor::StoreError;
use crate::base::time;
use crate::persistence::journal::Journal;
use crate::persistence::records::format;
use crate::persistence::store::{
    Activation, PollRead, PollResult, Snapshot, Store, Write, WriteOutcome,
};
use crate::wire::KindId;

/// One pass over the entities of a kind.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Backfill {
    /// The list's sequence when the pass began, which tells it from earlier ones.
    began: u64,
    /// The first key that is not handled yet, or `None` once the pass has ended.
    pub(crate) next: Option<Bytes>,
    /// The number of states that could not be recorded.
    pub(crate) skipped: u64,
    /// Names the first of them, and the reason.
    pub(crate) first_skipped: Option<String>,
}

/// The kind's ID and the fields of a [`Backfill`]. This is part of the stored format.
type Stored = (u64, u64, Option<Bytes>, u64, Option<String>);

#[derive(Default)]
pub(super) struct Backfills(BTreeMap<KindId, Backfill>);

impl Backfills {
    /// A damaged state counts as empty too, which only repeats the passes.
    pub(super) fn of(row: &Activation) -> Self {
        let state = row.snapshot.state.as_deref();
        match state.map(format::decode::<(u64, Vec<Stored>)>) {
            Some(Ok((sequence, stored))) if sequence == row.sequence => {
                let entry = |(kind, began, next, skipped, first_skipped)| {
                    let backfill = Backfill {
                        began,
                        next,
                        skipped,
                        first_skipped,
                    };
                    (KindId(kind), backfill)
                };
                Self(stored.into_iter().map(entry).collect())
            }
            _ => Self::default(),
        }
    }

    pub(super) fn forget_omitted_by(&mut self, host: &HostRecord) {
        self.0.retain(|kind, _| !host.omits_changes(*kind));
    }

    /// Returns the write that follows `row`, and keeps these backfills.
    pub(super) fn into_write(self, row: &Activation) -> Result<Write, StoreError> {
        let mut write = Write::new(list::entity(), row.epoch, row.sequence);
        if !self.0.is_empty() {
            let entry = |(kind, it): (KindId, Backfill)| {
                (kind.0, it.began, it.next, it.skipped, it.first_skipped)
            };
            let stored: Vec<Stored> = self.0.into_iter().map(entry).collect();
            let state = Some(format::encode(&(row.sequence + 1, stored))?);
            write.snapshot = Some(Snapshot { state, event: 0 });
        }
        Ok(write)
    }
}

/// Returns the kind's backfill, unless none has begun since a host last omitted its changes. It waits up
/// to `slack` for the next poll.
pub(crate) async fn current(
    journal: &Journal,
    slack: Duration,
    kind: &str,
) -> Result<Option<Backfill>, StoreError> {
    let row = match journal.poll(slack, PollRead::Row(list::entity())).await {
        PollResult::Row(row) => row,
        _ => {
            journal
                .connect()
                .await?
                .unencrypted
                .read(&list::entity())
                .await?
        }
    };
    let mut backfills = Backfills::of(&row.unwrap_or_default());
    Ok(backfills.0.remove(&KindId::of(kind)))
}

/// Begins a pass in place of `replaced`, unless another node has. If a listed host omits the kind's
/// changes, this describes that host instead.
pub(crate) async fn begin(
    store: &dyn Store,
    kind: &str,
    replaced: Option<&Backfill>,
) -> Result<Option<String>, StoreError> {
    let kind = KindId::of(kind);
    // The row is read first, so the write conflicts if a host is added after the list was read.
    let row = list::row(store).await?;
    for record in list::read(store).await? {
        let host = HostRecord::decode(&record.data);
        if host.omits_changes(kind) {
            return Ok(Some(host.describe()));
        }
    }
    let first = Backfill {
        began: row.sequence,
        next: Some(Bytes::new()),
        ..Backfill::default()
    };
    // After a conflict, the caller finds no pass, and tries again.
    replace(store, &row, kind, replaced, first).await?;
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
        let row = list::row(store).await?;
        if replace(store, &row, KindId::of(kind), Some(from), to.clone()).await? {
            return Ok(());
        }
        time::sleep(delays.advance()).await;
    }
    Err(list::contended())
}

/// Does nothing unless the kind has the backfill `old`. Returns `false` if `row` is outdated.
async fn replace(
    store: &dyn Store,
    row: &Activation,
    kind: KindId,
    old: Option<&Backfill>,
    new: Backfill,
) -> Result<bool, StoreError> {
    let mut backfills = Backfills::of(row);
    if backfills.0.insert(kind, new).as_ref() != old {
        return Ok(true);
    }
    let outcomes = store.commit(vec![backfills.into_write(row)?]).await?;
    Ok(outcomes == [WriteOutcome::Committed])
}
