//! Loads that [defer](crate::persistence::epochs) their commit.

use std::time::Duration;

use parking_lot::Mutex;

use super::pool::Pool;
use crate::actor::StoreError;
use crate::base::time::{self, Instant};
use crate::persistence::store::{Write, WriteOutcome, int};

/// A deferred load costs an activation that only reads one more statement. Below this commit time,
/// that outweighs the gain of those that write.
const SLOW_COMMIT: Duration = Duration::from_micros(1500);

/// For how long one fast commit counts. Under load, large batches are slow on any disk.
const FAST_PERIOD: Duration = Duration::from_mins(10);

#[derive(Default)]
pub(super) struct CommitTime {
    fast_until: Mutex<Option<Instant>>,
}

impl CommitTime {
    pub(super) fn is_slow(&self) -> bool {
        self.fast_until.lock().is_none_or(|end| end <= time::now())
    }

    pub(super) fn note(&self, began: Instant, outcomes: &[WriteOutcome]) {
        let now = time::now();
        // A statement that matches no row waits for no sync.
        if now < began + SLOW_COMMIT && outcomes.contains(&WriteOutcome::Committed) {
            *self.fast_until.lock() = Some(now + FAST_PERIOD);
        }
    }
}

pub(super) async fn sync_epochs(
    pool: &Pool,
    rows: &[Write],
) -> Result<Vec<WriteOutcome>, StoreError> {
    // A row lock is logged, so this commit waits for all earlier ones. This lock blocks no update.
    const LOCK: &str = "
        SELECT ARRAY (
            SELECT i FROM unnest($1::text[], $2::bytea[], $3::bigint[], $4::bigint[])
                WITH ORDINALITY w (kind, key, epoch, sequence, i),
            LATERAL (
                SELECT FROM akt_entities e
                WHERE (e.kind, e.key) = (w.kind, w.key) AND e.epoch >= w.epoch AND e.sequence >= w.sequence
                FOR KEY SHARE
            ) locked ORDER BY i
        )";
    let kinds: Vec<_> = rows.iter().map(|row| &*row.entity.kind).collect();
    let keys: Vec<_> = rows.iter().map(|row| &*row.entity.key).collect();
    let epochs: Vec<_> = rows.iter().map(|row| int(row.epoch)).collect();
    let sequences: Vec<_> = rows.iter().map(|row| int(row.sequence)).collect();
    let found = pool
        .query(LOCK, &[&kinds, &keys, &epochs, &sequences])
        .await?;
    let kept: Vec<i64> = found.first().map(|row| row.get(0)).unwrap_or_default();
    let outcome = |number: i64| WriteOutcome::committed_if(kept.binary_search(&number).is_ok());
    Ok((1..=int(rows.len())).map(outcome).collect())
}
