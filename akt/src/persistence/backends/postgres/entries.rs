//! The PostgreSQL store's operations on ranges of records.

use super::{PostgresStore, bytes, number};
use crate::persistence::store::{
    EntryStore, RangeRemoval, Record, RecordPage, RecordRange, StoreFuture, int,
};

/// Selects a page of records, and the entity's epoch and sequence in a row without a name.
macro_rules! select_page {
    ($direction:literal) => {
        concat!(
            "SELECT name, data, due, NULL::bigint FROM (
                SELECT r.*, sum(octet_length(data)) OVER (ROWS UNBOUNDED PRECEDING) AS bytes FROM (
                    SELECT name, data, due FROM akt_records
                    WHERE kind = $1 AND key = $2 AND name >= $3 AND name < $4 ORDER BY name ",
            $direction,
            " LIMIT $5
                ) r
            ) r WHERE bytes - octet_length(data) < $6
            UNION ALL SELECT NULL, NULL, epoch, sequence FROM akt_entities WHERE kind = $1 AND key = $2"
        )
    };
}

impl EntryStore for PostgresStore {
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage> {
        Box::pin(async move {
            let sql = if range.is_reversed {
                select_page!("DESC")
            } else {
                select_page!("ASC")
            };
            let kind = &*range.entity.kind;
            let key = &*range.entity.key;
            let start = &*range.start;
            let end = &*range.end;
            let count = int(range.limit.count);
            let size = int(range.limit.bytes);
            let mut rows = self
                .readers
                .query(sql, &[&kind, &key, &start, &end, &count, &size])
                .await?;
            let position = rows
                .iter()
                .rposition(|row| row.get::<_, Option<&[u8]>>(0).is_none());
            let entity_row = position.map(|position| rows.remove(position));
            let records = rows.iter().map(|row| Record {
                entity: range.entity.clone(),
                name: bytes(row, 0),
                data: bytes(row, 1),
                due: row.get::<_, Option<i64>>(2).map(i64::cast_unsigned),
            });
            let mut page = RecordPage::new(records.collect(), range.limit);
            if let Some(row) = &entity_row {
                page.epoch = number(row, 2);
                page.sequence = number(row, 3);
            }
            Ok(page)
        })
    }

    fn remove_ranges(&self, ranges: Vec<RangeRemoval>) -> StoreFuture<'_, ()> {
        // `OFFSET 0` makes each range one index scan, whatever the table's statistics are.
        const DELETE: &str = "
            WITH found (relation, id) AS MATERIALIZED (
                SELECT r.tableoid, r.ctid FROM unnest(
                    $1::text[], $2::bytea[], $3::bytea[], $4::bytea[], $5::text[], $6::bytea[], $7::bytea[]
                ) w (kind, key, first, before, task_kind, task_key, task_name), LATERAL (
                    SELECT tableoid, ctid FROM akt_records
                    WHERE kind = w.kind AND key = w.key AND name >= w.first AND name < w.before OFFSET 0
                ) r WHERE (
                    SELECT TRUE FROM akt_records WHERE (kind, key, name) = (w.task_kind, w.task_key, w.task_name)
                )
            ) DELETE FROM akt_records USING found WHERE (tableoid, ctid) = (relation, id)";
        Box::pin(async move {
            let kinds: Vec<_> = ranges.iter().map(|it| &*it.entity.kind).collect();
            let keys: Vec<_> = ranges.iter().map(|it| &*it.entity.key).collect();
            let starts: Vec<_> = ranges.iter().map(|it| &*it.start).collect();
            let ends: Vec<_> = ranges.iter().map(|it| &*it.end).collect();
            let task_kinds: Vec<_> = ranges.iter().map(|it| &*it.require.entity.kind).collect();
            let task_keys: Vec<_> = ranges.iter().map(|it| &*it.require.entity.key).collect();
            let task_names: Vec<_> = ranges.iter().map(|it| &*it.require.name).collect();
            self.readers
                .query(
                    DELETE,
                    &[
                        &kinds,
                        &keys,
                        &starts,
                        &ends,
                        &task_kinds,
                        &task_keys,
                        &task_names,
                    ],
                )
                .await?;
            Ok(())
        })
    }
}
