//! The PostgreSQL store's operations on single records.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{PostgresStore, activation, entity, record};
use crate::persistence::store::{
    DueBy, DuePage, EntityId, IndexedStore, Loaded, PageLimit, Record, RecordId, StoreFuture, int,
};

impl IndexedStore for PostgresStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>> {
        // As in `activate`, the statement that takes locks returns little.
        const RAISE: &str = "
            WITH raised AS (
                UPDATE akt_entities e SET epoch = e.epoch + 1
                FROM unnest($1::text[], $2::bytea[]) WITH ORDINALITY w (kind, key, i)
                WHERE e.kind = ANY (ARRAY[w.kind]) AND e.key = w.key RETURNING w.i, e.epoch
            ) SELECT array_agg(i), array_agg(epoch) FROM raised";
        const READ: &str = "
            SELECT w.kind, w.key, w.epoch, sequence, last_event, state_event, state, summary
            FROM unnest($1::text[], $2::bytea[], $3::bigint[]) w (kind, key, epoch), LATERAL (
                SELECT * FROM akt_entities WHERE kind = w.kind AND key = w.key OFFSET 0
            ) e WHERE w.epoch IS NOT NULL";
        const RECORDS: &str = "
            SELECT r.* FROM unnest($1::text[], $2::bytea[]) w (kind, key), LATERAL (
                SELECT kind, key, name, data, due FROM akt_records WHERE kind = w.kind AND key = w.key
                    AND name >= decode('00', 'hex') AND name < decode('01', 'hex') AND due IS NULL OFFSET 0
            ) r";
        Box::pin(async move {
            // Every statement locks entities in this order.
            let mut sorted: Vec<_> = entities.iter().map(|id| (&*id.kind, &*id.key)).collect();
            sorted.sort();
            let (kinds, keys): (Vec<_>, Vec<_>) = sorted.into_iter().unzip();
            let raised = self.readers.query(RAISE, &[&kinds, &keys]).await?;
            let column = |index| -> Vec<i64> {
                let values = raised.first().and_then(|row| row.get(index));
                values.unwrap_or_default()
            };
            let raised: BTreeMap<i64, i64> = column(0).into_iter().zip(column(1)).collect();
            if raised.is_empty() {
                return Ok(vec![None; entities.len()]);
            }
            let epochs: Vec<_> = (1..=int(keys.len())).map(|i| raised.get(&i)).collect();
            let mut found = BTreeMap::new();
            for row in self.readers.query(READ, &[&kinds, &keys, &epochs]).await? {
                let loaded = Loaded {
                    activation: activation(&row),
                    summary: row.get::<_, Option<Vec<u8>>>(7).map(Bytes::from),
                };
                found.insert(entity(&row), loaded);
            }
            for row in self.readers.query(RECORDS, &[&kinds, &keys]).await? {
                if let Some(loaded) = found.get_mut(&entity(&row)) {
                    loaded.activation.records.push(record(&row));
                }
            }
            Ok(entities.iter().map(|id| found.remove(id)).collect())
        })
    }

    fn find(&self, records: Vec<RecordId>) -> StoreFuture<'_, Vec<Record>> {
        const SELECT: &str = "
            SELECT r.* FROM unnest($1::text[], $2::bytea[], $3::bytea[]) w (kind, key, name), LATERAL (
                SELECT kind, key, name, data, due FROM akt_records
                WHERE (kind, key, name) = (w.kind, w.key, w.name) OFFSET 0
            ) r";
        Box::pin(async move {
            let kinds: Vec<_> = records.iter().map(|id| &*id.entity.kind).collect();
            let keys: Vec<_> = records.iter().map(|id| &*id.entity.key).collect();
            let names: Vec<_> = records.iter().map(|id| &*id.name).collect();
            self.readers
                .query_map(SELECT, &[&kinds, &keys, &names], |row| record(&row))
                .await
        })
    }

    fn scan<'a>(
        &'a self,
        entity: &'a EntityId,
        after: &'a [u8],
        before: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        const SELECT: &str = "
            SELECT kind, key, name, data, due FROM akt_records
            WHERE kind = $1 AND key = $2 AND name > $3 AND name < $4 ORDER BY name LIMIT $5";
        Box::pin(async move {
            let kind = &*entity.kind;
            let key = &*entity.key;
            let limit = int(limit);
            self.readers
                .query_map(SELECT, &[&kind, &key, &after, &before, &limit], |row| {
                    record(&row)
                })
                .await
        })
    }

    fn scan_names(
        &self,
        after: Vec<RecordId>,
        before: Bytes,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Vec<Bytes>>> {
        const SELECT: &str = "
            SELECT ARRAY(
                SELECT name FROM akt_records
                WHERE kind = w.kind AND key = w.key AND name > w.after AND name < $4 ORDER BY name LIMIT $5
            ) FROM unnest($1::text[], $2::bytea[], $3::bytea[]) WITH ORDINALITY w (kind, key, after, i) ORDER BY i";
        Box::pin(async move {
            let kinds: Vec<_> = after.iter().map(|id| &*id.entity.kind).collect();
            let keys: Vec<_> = after.iter().map(|id| &*id.entity.key).collect();
            let names: Vec<_> = after.iter().map(|id| &*id.name).collect();
            let before = &*before;
            let limit = int(limit);
            self.readers
                .query_map(SELECT, &[&kinds, &keys, &names, &before, &limit], |row| {
                    let page: Vec<&[u8]> = row.get(0);
                    page.into_iter().map(Bytes::copy_from_slice).collect()
                })
                .await
        })
    }

    fn due_in_order(&self, queries: Vec<DueBy>, limit: usize) -> StoreFuture<'_, Vec<Record>> {
        let pages = self.due_pages(queries, PageLimit::of_count(limit));
        Box::pin(async move { pages.await.map(DuePage::join) })
    }

    fn due_pages(&self, queries: Vec<DueBy>, limit: PageLimit) -> StoreFuture<'_, Vec<DuePage>> {
        // A sender's next write begins after its last has committed, so its ordinals increase.
        const SELECT: &str = "
            SELECT r.* FROM unnest($1::text[], $2::bytea[], $3::bigint[]) e (kind, key, now),
            LATERAL (VALUES (0, 0), (1, e.now)) w (first, last), LATERAL (
                SELECT r.*, sum(octet_length(data)) OVER (ROWS UNBOUNDED PRECEDING) AS bytes FROM (
                    SELECT kind, key, name, data, due FROM akt_records
                    WHERE kind = e.kind AND key = e.key AND due BETWEEN w.first AND w.last
                    ORDER BY due, ordinal NULLS FIRST, name LIMIT $4
                ) r
            ) r WHERE bytes - octet_length(data) < $5";
        Box::pin(async move {
            let kinds: Vec<_> = queries.iter().map(|query| &*query.entity.kind).collect();
            let keys: Vec<_> = queries.iter().map(|query| &*query.entity.key).collect();
            let times: Vec<_> = queries.iter().map(|query| int(query.now)).collect();
            let count = int(limit.count);
            let bytes = int(limit.bytes);
            let found = self
                .readers
                .query_map(SELECT, &[&kinds, &keys, &times, &count, &bytes], |row| {
                    record(&row)
                })
                .await?;
            Ok(DuePage::split(found, &queries, limit))
        })
    }

    fn remove(&self, records: Vec<Record>) -> StoreFuture<'_, ()> {
        // Skipping locked rows rules out a deadlock with an entity's write.
        const DELETE: &str = "
            WITH found (relation, id) AS MATERIALIZED (
                SELECT r.tableoid, r.ctid
                FROM unnest($1::text[], $2::bytea[], $3::bytea[], $4::bytea[]) w (kind, key, name, data), LATERAL (
                    SELECT tableoid, ctid FROM akt_records
                    WHERE (kind, key, name, data) = (w.kind, w.key, w.name, w.data) FOR UPDATE SKIP LOCKED
                ) r
            ) DELETE FROM akt_records USING found WHERE (tableoid, ctid) = (relation, id)";
        Box::pin(async move {
            let kinds: Vec<_> = records.iter().map(|record| &*record.entity.kind).collect();
            let keys: Vec<_> = records.iter().map(|record| &*record.entity.key).collect();
            let names: Vec<_> = records.iter().map(|record| &*record.name).collect();
            let data: Vec<_> = records.iter().map(|record| &*record.data).collect();
            self.readers
                .query(DELETE, &[&kinds, &keys, &names, &data])
                .await?;
            Ok(())
        })
    }
}
