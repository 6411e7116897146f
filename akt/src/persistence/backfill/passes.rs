//! The progress of each kind's [backfill](super), which is the state of the list of hosts.
//!
//! A backfill proves that every state has its event only until a process without `durable(changes)` runs. Such a
//! process has a record in the list, as a host of grains or for its [named actors](super::omitters). A pass begins only
//! while there is no such record, and each [write](put_record) of one removes the pass. Both are writes of the same row,
//! which orders them.
//!
//! Version 0.1.4 listed its hosts without updating the state. The state therefore names the sequence that
//! its write has given the row, and counts as empty at any other.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;

use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::time;
use crate::persistence::records::format::{self, HOSTS_KIND};
use crate::persistence::store::{
    Activation, EntityId, LogSync, Record, Snapshot, Store, Write, WriteOutcome, unavailable,
};
use crate::wire::KindId;

/// How often a write is tried while those of other nodes come first.
pub(crate) const ATTEMPTS: usize = 32;
pub(crate) const BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(5), Duration::from_millis(250)).jitter(1.0);

/// One pass over the entities of a kind.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Backfill {
    /// The list's sequence when the pass began, which tells it from earlier ones.
    pub(crate) began: u64,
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
pub(crate) struct Backfills(pub(crate) BTreeMap<KindId, Backfill>);

impl Backfills {
    /// A damaged state counts as empty too, which only repeats the passes.
    pub(crate) fn of(row: &Activation) -> Self {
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

    /// Returns the write that follows `row`, and keeps these backfills.
    pub(crate) fn into_write(self, row: &Activation) -> Result<Write, StoreError> {
        let mut write = Write::new(entity(), row.epoch, row.sequence);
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

pub(crate) fn entity() -> EntityId {
    EntityId::new(HOSTS_KIND, Bytes::new())
}

pub(crate) fn contended() -> StoreError {
    unavailable("other nodes are updating the list of hosts")
}

/// Reads the list's row, or creates it. The epoch is not raised, so one of several concurrent writes
/// always succeeds.
pub(crate) async fn row(store: &dyn Store) -> Result<Activation, StoreError> {
    if let Some(row) = store.read(&entity()).await? {
        return Ok(row);
    }
    let created = store
        .activate(vec![entity()], LogSync::Awaited)
        .await?
        .pop();
    Ok(created.unwrap_or_default())
}

/// Writes a record of the list, and removes the passes of the kinds whose changes its process may omit.
pub(crate) async fn put_record(
    store: &dyn Store,
    name: Bytes,
    data: Bytes,
    omits_changes: impl Fn(KindId) -> bool,
) -> Result<(), StoreError> {
    let mut delays = BACKOFF.delays();
    for _ in 0..ATTEMPTS {
        let row = row(store).await?;
        let mut backfills = Backfills::of(&row);
        backfills.0.retain(|kind, _| !omits_changes(*kind));
        let mut write = backfills.into_write(&row)?;
        write.put.push(Record {
            entity: entity(),
            name: name.clone(),
            data: data.clone(),
            due: None,
        });
        if store.commit(vec![write]).await? == [WriteOutcome::Committed] {
            return Ok(());
        }
        time::sleep(delays.advance()).await;
    }
    Err(contended())
}
