//! Warns when an old snapshot keeps the server from removing dead rows.
//!
//! Each write of an entity leaves a dead row, which its later writes must pass until it is removed.
//! Only writes make that worse, so an idle node does not check.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::pool::Pool;
use super::warning::Warning;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::store::bounded;

const CHECK_INTERVAL: Duration = Duration::from_mins(1);

/// Selects the oldest transaction ID that is still needed, and its holder, if 10,000 have followed.
/// Every role can read these columns, but not when another role's transaction began. A snapshot of
/// vacuum itself holds nothing back.
const SELECT_OLDEST: &str = "
    SELECT id::text, holder FROM (
        SELECT unnest(ARRAY[backend_xid, backend_xmin]), 'the session with PID ' || pid, backend_xid IS NULL
        FROM pg_stat_activity WHERE (datname = current_database() OR datname IS NULL OR backend_xid IS NOT NULL)
            AND pid <> pg_backend_pid() AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)
        UNION ALL SELECT xmin, 'the replication slot ' || slot_name, false FROM pg_replication_slots
        UNION ALL SELECT transaction, 'the prepared transaction ' || transaction::text, false FROM pg_prepared_xacts
    ) held (id, holder, only_reads)
    WHERE age(id) >= 10000 ORDER BY age(id) DESC, only_reads, holder LIMIT 1";

#[derive(Default)]
pub(super) struct VacuumCheck {
    next: Mutex<Option<Instant>>,
    /// The transaction ID that the last check found.
    oldest: Mutex<Option<String>>,
    pub(super) warning: Warning,
}

impl VacuumCheck {
    /// Starts a check in the background and returns `true`, if one is due.
    pub(super) fn note_commit(self: &Arc<Self>, pool: &Pool) -> bool {
        let now = time::now();
        let mut next = self.next.lock();
        let is_due = now >= *next.get_or_insert(now + CHECK_INTERVAL);
        if is_due {
            *next = Some(now + CHECK_INTERVAL);
            task::spawn(Arc::clone(self).run(pool.clone()));
        }
        is_due
    }

    async fn run(self: Arc<Self>, pool: Pool) {
        let rows = match bounded(Box::pin(pool.query(SELECT_OLDEST, &[]))).await {
            Ok(rows) => rows,
            Err(error) => return tracing::debug!(%error, "failed to check for old snapshots"),
        };
        let Some(row) = rows.first() else { return };
        let id: String = row.get(0);
        let holder: &str = row.get(1);
        let previous = self.oldest.lock().replace(id.clone());
        if previous == Some(id) {
            self.warning.raise(format!(
                "an old snapshot holds back PostgreSQL's vacuum, which slows writes down; end {holder}"
            ));
        }
    }
}
