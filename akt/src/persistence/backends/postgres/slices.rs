//! Finds the rows of `akt_slices` that a transaction other than a commit keeps locked.
//!
//! Commits wait for each other at these rows all the time, so a lock timeout alone does not show a
//! fault. Once a row is known to be locked, batches that need it fail without waiting, which lets
//! the batcher separate the writers of that slice from all others.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;

use super::pool::Pool;
use crate::actor::StoreError;
use crate::persistence::store::Write;

/// Selects the given rows that are locked, unless the holder is running a commit statement, or
/// the `COMMIT` that follows it behind a pooler.
const SELECT_LOCKED: &str = "
    SELECT s.kind, s.slice FROM unnest($1::text[], $2::bigint[]) w (kind, slice), LATERAL (
        SELECT kind, slice, xmax FROM akt_slices WHERE (kind, slice) = (w.kind, w.slice) OFFSET 0
    ) s
    WHERE NOT EXISTS (
        SELECT FROM akt_slices free WHERE (free.kind, free.slice) = (w.kind, w.slice)
        FOR NO KEY UPDATE SKIP LOCKED
    ) AND NOT EXISTS (
        SELECT FROM pg_stat_activity a
        WHERE a.backend_xid = s.xmax AND a.state = 'active'
            AND (a.query LIKE 'WITH accepted AS%' OR a.query = 'COMMIT')
    )";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Slice {
    kind: Arc<str>,
    number: i64,
}

/// The slices that were locked when they were last checked, at most 64 for each kind.
#[derive(Default)]
pub(super) struct LockedSlices(Mutex<BTreeSet<Slice>>);

impl LockedSlices {
    /// Fails if `writes` need a slice that was found locked, and still is.
    pub(super) async fn recheck(&self, pool: &Pool, writes: &[Write]) -> Result<(), StoreError> {
        let suspects = {
            let locked = self.0.lock();
            if locked.is_empty() {
                return Ok(());
            }
            &slices(writes) & &*locked
        };
        self.probe(pool, suspects).await
    }

    /// Fails if `writes` need a locked slice.
    pub(super) async fn check(&self, pool: &Pool, writes: &[Write]) -> Result<(), StoreError> {
        self.probe(pool, slices(writes)).await
    }

    async fn probe(&self, pool: &Pool, slices: BTreeSet<Slice>) -> Result<(), StoreError> {
        if slices.is_empty() {
            return Ok(());
        }
        let kinds: Vec<_> = slices.iter().map(|slice| &*slice.kind).collect();
        let numbers: Vec<_> = slices.iter().map(|slice| slice.number).collect();
        let rows = pool.query(SELECT_LOCKED, &[&kinds, &numbers]).await;
        let rows = rows.map_err(StoreError::unwritten)?;
        let mut locked = self.0.lock();
        locked.retain(|slice| !slices.contains(slice));
        locked.extend(rows.iter().map(|row| Slice {
            kind: row.get::<_, &str>(0).into(),
            number: row.get(1),
        }));
        if rows.is_empty() {
            Ok(())
        } else {
            Err(StoreError::locked())
        }
    }
}

/// Returns the slices that `writes` append to.
fn slices(writes: &[Write]) -> BTreeSet<Slice> {
    let appending = writes.iter().filter(|write| !write.events.is_empty());
    appending
        .map(|write| Slice {
            kind: Arc::clone(&write.entity.kind),
            number: write.entity.slice().into(),
        })
        .collect()
}
