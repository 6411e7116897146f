//! Gives the store's objects to the owner of `akt_entities`, so that they outlive the login that created them.

use super::SCHEMA;
use super::maintenance::Conflicts;
use super::migrate::alter;
use super::pool::Pool;
use crate::actor::StoreError;

/// The objects that have another owner. A transfer takes the former owner's privileges away, unless it is
/// a member of the new one.
const MISOWNED: &str = "
    SELECT type, name, holder::regrole::text, e.relowner::regrole::text AS owner,
        pg_has_role(holder, 'USAGE') AND pg_has_role(holder, e.relowner, 'USAGE') AS can_transfer
    FROM pg_class e JOIN (
        SELECT 'TABLE', oid::regclass::text, relowner, relnamespace, xmin FROM pg_class WHERE relname IN (
            'akt_projections', 'akt_offsets', 'akt_slices', 'akt_records_ordinal', 'akt_indexes',
            'akt_index_values', 'akt_projection_tables', 'akt_keys', 'akt_keys_meta'
        ) UNION ALL
        SELECT 'FUNCTION', oid::regprocedure::text, proowner, pronamespace, xmin FROM pg_proc WHERE proname IN (
            'akt_claim_values', 'akt_begin_build', 'akt_fill_index', 'akt_drop_index', 'akt_entity_changed',
            'akt_check_writer'
        )
    ) o (type, name, holder, namespace, creator) ON namespace = e.relnamespace AND holder <> e.relowner
    WHERE e.oid = to_regclass('akt_entities')";

/// Another owner of the key store, or of what a projection has created, may be intended.
const IS_INTERNAL: &str = "name NOT IN ('akt_projection_tables', 'akt_keys', 'akt_keys_meta')";

fn transfer(condition: &str) -> String {
    // The server refuses a new owner that lacks `CREATE` on the schema.
    format!(
        "DO $$ DECLARE object RECORD; BEGIN
            FOR object IN {MISOWNED} AND {condition} LOOP
                CONTINUE WHEN NOT object.can_transfer;
                EXECUTE format('ALTER %s %s OWNER TO %s', object.type, object.name, object.owner);
            END LOOP;
        EXCEPTION WHEN insufficient_privilege THEN NULL; END $$"
    )
}

/// Returns a statement that transfers what its transaction has created, and so waits for no lock.
pub(super) fn transfer_new() -> String {
    transfer("age(creator) = 0")
}

/// Transfers the existing objects, and warns of those that remain.
pub(super) async fn transfer_existing(pool: &Pool) -> Result<(), StoreError> {
    let select = format!("{MISOWNED} AND {IS_INTERNAL}");
    let mut rows = pool.query(&select, &[]).await?;
    if rows.iter().any(|row| row.get(4)) {
        let tables = rows.iter().filter(|row| row.get::<_, &str>(0) == "TABLE");
        let tables: Vec<&str> = tables.map(|row| row.get(1)).collect();
        let script = transfer(IS_INTERNAL);
        if let Err(error) = alter(pool, SCHEMA.meta, Conflicts::Users(&tables), &script).await {
            tracing::debug!(%error, "failed to change the owner of the store's objects");
        }
        rows = pool.query(&select, &[]).await?;
    }
    if let Some(row) = rows.first() {
        let [name, holder, owner]: [&str; 3] = [1, 2, 3].map(|column| row.get(column));
        tracing::warn!(
            "`{name}` does not belong to the owner of `akt_entities`; before you retire its role, run \
             `REASSIGN OWNED BY {holder} TO {owner}`"
        );
    }
    Ok(())
}
