//! The PostgreSQL store's reads for operators.

use tokio_postgres::Row;

use super::error::classify;
use super::{PostgresStore, activation, bytes, number, record};
use crate::base::limits::STORE_USAGE_TIMEOUT;
use crate::persistence::store::inspect::{SELECT_KINDS, SELECT_LISTED, SELECT_USAGE};
use crate::persistence::store::{
    Activation, EntityId, FIRST_NAME, InspectableStore, KindUsage, ListedEntity, Record, RecordId,
    StoreFuture, int,
};

fn usage(row: &Row) -> KindUsage {
    KindUsage {
        kind: row.get(0),
        entities: number(row, 1),
        events: number(row, 2),
        records: number(row, 3),
        bytes: number(row, 4),
    }
}

fn listed(row: Row) -> ListedEntity {
    ListedEntity {
        key: bytes(&row, 0),
        epoch: number(&row, 1),
        sequence: number(&row, 2),
        state_bytes: row.get::<_, Option<i64>>(3).map(i64::cast_unsigned),
        state_event: number(&row, 4),
        last_event: number(&row, 5),
        has_records: row.get(6),
    }
}

impl InspectableStore for PostgresStore {
    fn usage(&self) -> StoreFuture<'_, Vec<KindUsage>> {
        Box::pin(async move {
            // This pool has the server's planner settings, and a full scan must not delay recovery.
            let mut connection = self.tables.acquire().await?;
            let read = async {
                let transaction = connection.begin("READ ONLY").await?;
                let millis = STORE_USAGE_TIMEOUT.as_millis();
                let timeout = format!("SET LOCAL statement_timeout = {millis}");
                transaction.client().batch_execute(&timeout).await?;
                let rows = transaction.query(SELECT_USAGE, &[]).await?;
                let kinds = rows.into_iter().map(|row| usage(&row)).collect();
                transaction.commit().await.map(|()| kinds)
            };
            let kinds = read.await.map_err(classify)?;
            connection.release();
            Ok(kinds)
        })
    }

    fn kinds(&self) -> StoreFuture<'_, Vec<String>> {
        Box::pin(async move {
            let rows = self.readers.query(SELECT_KINDS, &[]).await?;
            Ok(rows.iter().map(|row| row.get::<_, String>(0)).collect())
        })
    }

    fn list<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<ListedEntity>> {
        Box::pin(async move {
            let limit = int(limit);
            self.readers
                .query_map(SELECT_LISTED, &[&FIRST_NAME, &kind, &from, &limit], listed)
                .await
        })
    }

    fn read<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, Option<Activation>> {
        const SELECT: &str = "
            SELECT kind, key, epoch, sequence, last_event, state_event, state FROM akt_entities
            WHERE kind = $1 AND key = $2";
        Box::pin(async move {
            let kind = &*entity.kind;
            let key = &*entity.key;
            let rows = self.readers.query(SELECT, &[&kind, &key]).await?;
            Ok(rows.first().map(activation))
        })
    }

    fn remove_rows<'a>(&'a self, kind: &'a str, rows: Vec<ListedEntity>) -> StoreFuture<'a, ()> {
        // Skipping locked rows rules out a deadlock with a batch of writes.
        const DELETE: &str = "
            WITH found (relation, id) AS MATERIALIZED (
                SELECT e.tableoid, e.ctid
                FROM unnest($2::bytea[], $3::bigint[], $4::bigint[]) w (key, epoch, sequence), LATERAL (
                    SELECT tableoid, ctid FROM akt_entities e
                    WHERE (kind, key, epoch, sequence) = ($1, w.key, w.epoch, w.sequence)
                    AND (SELECT TRUE FROM akt_records r WHERE r.kind = e.kind AND r.key = e.key LIMIT 1) IS NULL
                    AND (SELECT TRUE FROM akt_events v WHERE v.kind = e.kind AND v.key = e.key ORDER BY number LIMIT 1) IS NULL
                    FOR UPDATE OF e SKIP LOCKED
                ) e
            ) DELETE FROM akt_entities USING found WHERE (tableoid, ctid) = (relation, id)";
        Box::pin(async move {
            let keys: Vec<_> = rows.iter().map(|row| &*row.key).collect();
            let epochs: Vec<_> = rows.iter().map(|row| int(row.epoch)).collect();
            let sequences: Vec<_> = rows.iter().map(|row| int(row.sequence)).collect();
            self.readers
                .query(DELETE, &[&kind, &keys, &epochs, &sequences])
                .await?;
            Ok(())
        })
    }

    fn scheduled<'a>(&'a self, after: &'a RecordId, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        const SELECT: &str = concat!(
            "SELECT kind, key, name, data, due FROM akt_records WHERE ",
            in_partial_index!("due IS NOT NULL"),
            " AND kind = $1 AND (key, name) > ($2, $3) ORDER BY key, name LIMIT $4"
        );
        Box::pin(async move {
            let kind = &*after.entity.kind;
            let key = &*after.entity.key;
            let name = &*after.name;
            let limit = int(limit);
            self.readers
                .query_map(SELECT, &[&kind, &key, &name, &limit], |row| record(&row))
                .await
        })
    }
}
