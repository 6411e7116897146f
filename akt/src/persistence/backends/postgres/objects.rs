//! Checks the database objects that commits depend on, which a restore or a cut-over may have left out.
//!
//! A node checks them when it starts. Behind a pooler, it cannot see that the server has changed, so each
//! commit also requires the [`INSTANCE`] that was checked last.

use std::sync::atomic::{AtomicI64, Ordering};

use super::error::invalid;
use super::maintenance::Conflicts;
use super::migrate::alter;
use super::pool::Pool;
use super::warning::Warning;
use super::{SCHEMA, owners, secondary};
use crate::actor::{StoreError, StoreErrorKind};

/// An expression that changes with the server, and when a restore replaces the tables.
pub(super) const INSTANCE: &str = "(
    SELECT (date_part('epoch', pg_postmaster_start_time()) * 1e6)::bigint # 'akt_entities'::regclass::bigint
)";

const IS_READ_ONLY: &str = "
    SELECT WHERE current_setting('transaction_read_only')::boolean
        OR NOT has_table_privilege(to_regclass('akt_entities'), 'UPDATE')";

const LACKS_SEQUENCE: &str = "
    SELECT FROM pg_attribute WHERE attrelid = to_regclass('akt_records') AND attname = 'ordinal'
        AND (atthasdef AND has_sequence_privilege(to_regclass('akt_records_ordinal'), 'USAGE, UPDATE')) IS NOT TRUE";

const RESTORE_SEQUENCE: &str = "
    CREATE SEQUENCE IF NOT EXISTS akt_records_ordinal;
    ALTER TABLE akt_records ALTER ordinal SET DEFAULT nextval('akt_records_ordinal');
    GRANT USAGE ON SEQUENCE akt_records_ordinal TO PUBLIC";

#[derive(Default)]
pub(super) struct ObjectCheck {
    instance: AtomicI64,
    pub(super) warning: Warning,
}

impl ObjectCheck {
    /// Returns the [`INSTANCE`] that has last passed the check.
    pub(super) fn instance(&self) -> i64 {
        self.instance.load(Ordering::Relaxed)
    }
}

/// Restores the objects that hold no data of their own, and fails if any other is missing.
pub(super) async fn check_at_start(pool: &Pool) -> Result<(), StoreError> {
    if pool.has_rows(IS_READ_ONLY).await? {
        return Ok(());
    }
    if pool.has_rows(LACKS_SEQUENCE).await? {
        let users = Conflicts::Users(&["akt_records"]);
        let restored = alter(pool, SCHEMA.meta, users, RESTORE_SEQUENCE).await;
        restored.map_err(|error| explain(error, "restore the sequence `akt_records_ordinal`"))?;
    }
    check(pool).await?;
    // The indexes are stale by now, so a node that does not use them can run without the repair.
    if secondary::is_damaged(pool).await?
        && let Err(error) = secondary::install(pool).await
    {
        tracing::warn!(%error, "failed to restore the functions and triggers of indexes");
    }
    owners::transfer_existing(pool).await
}

/// Checks another instance. This creates nothing, and its errors are transient, because a restore may
/// still be running.
pub(super) async fn recheck(pool: &Pool) -> Result<(), StoreError> {
    check(pool).await.map_err(|error| {
        if error.kind() == StoreErrorKind::Config {
            pool.database
                .objects
                .warning
                .raise(error.detail().to_string());
        }
        error.with_kind(StoreErrorKind::Unavailable)
    })
}

async fn check(pool: &Pool) -> Result<(), StoreError> {
    // This comes first, so that a change during the check causes another.
    let rows = pool.query(&format!("SELECT {INSTANCE}"), &[]).await?;
    let instance = rows.first().map_or(0, |row| row.get(0));
    pool.query(include_str!("objects.sql"), &[]).await?;
    secondary::invalidate_if_damaged(pool).await?;
    pool.database
        .objects
        .instance
        .store(instance, Ordering::Relaxed);
    Ok(())
}

/// Names the fix if the role lacks the privileges for `action`.
pub(super) fn explain(error: StoreError, action: &str) -> StoreError {
    if error.kind() != StoreErrorKind::Config {
        return error;
    }
    invalid(format!(
        "cannot {action}: {}; start one node as the owner of akt's tables, or grant this role access",
        error.detail()
    ))
}
