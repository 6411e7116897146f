//! Runs the periodic reads of one tick as one statement.
//!
//! If the statement fails, each caller runs its own. So a locked table or a missing privilege affects only
//! the reads that it concerns.

use bytes::Bytes;
use tokio_postgres::Row;
use tokio_postgres::types::ToSql;

use super::pool::Pool;
use crate::actor::StoreError;
use crate::persistence::store::{
    Activation, EntityId, PollRead, PollResult, Positions, Record, Snapshot, StoredProjection, int,
    positions,
};

/// Each part of the statement selects `n` and the fields of [`Found`] for one operation.
const READS: &str = concat!(
    "WITH w AS (
        SELECT * FROM unnest($1::text[], $2::text[], $3::bytea[], $4::bytea[], $5::bytea[], $6::bigint[], $7::bigint[])
        WITH ORDINALITY w (operation, kind, key, after, before, most, first_wake, n)
    ) SELECT 0::bigint, ''::bytea, ''::bytea, '{}'::bigint[] WHERE false
    UNION ALL SELECT n, '', '', (
        SELECT coalesce(array_agg(slice) || array_agg(position), '{}') FROM akt_slices WHERE kind = w.kind
    ) FROM w WHERE operation = 'heads'
    UNION ALL SELECT n, convert_to(p.kind, 'UTF8'), data, version || ARRAY (
        SELECT position FROM akt_offsets o WHERE (o.kind, o.projection) = (p.kind, p.name) ORDER BY slice
    ) FROM w, LATERAL (SELECT * FROM akt_projections WHERE name = w.kind LIMIT 1) p WHERE operation = 'projection'
    UNION ALL SELECT n, '', '', ARRAY (
        SELECT wake FROM akt_records WHERE kind = w.kind AND wake BETWEEN w.first_wake AND w.most ORDER BY wake LIMIT 1
    ) FROM w WHERE operation = 'claim'
        AND NOT current_setting('transaction_read_only')::bool AND has_table_privilege('akt_records', 'UPDATE')
    UNION ALL SELECT n, name, data, ARRAY[due] FROM w, LATERAL (
        SELECT name, data, due FROM akt_records
        WHERE kind = w.kind AND key = w.key AND name > w.after AND name < w.before ORDER BY name LIMIT w.most
    ) r WHERE operation = 'scan'
    UNION ALL SELECT n, '', coalesce(state, ''), ARRAY[epoch, sequence, length(state), state_event, last_event]
    FROM w, LATERAL (SELECT * FROM akt_entities WHERE kind = w.kind AND key = w.key LIMIT 1) e WHERE operation = 'row'
    UNION ALL SELECT n, '', '', ARRAY[epoch, sequence] FROM w, LATERAL (
        SELECT epoch, sequence FROM akt_entities WHERE kind = w.kind AND key = w.key LIMIT 1
    ) e WHERE operation = 'version'
    UNION ALL SELECT n, '', '', '{}' FROM w, LATERAL (
        SELECT FROM akt_slices s, LATERAL (
            SELECT FROM akt_events WHERE (slice, kind) = (s.slice, s.kind) AND ",
    in_partial_index!("is_expired"),
    " LIMIT 1
        ) e WHERE s.kind = w.kind LIMIT 1
    ) e WHERE operation = 'expired'"
);

/// A row of `w`.
#[derive(Default)]
struct Arguments<'a> {
    operation: &'static str,
    /// Or the name of a projection.
    kind: &'a str,
    key: &'a [u8],
    after: &'a [u8],
    before: &'a [u8],
    /// The most rows, or the last wake time of a claim.
    most: i64,
    first_wake: i64,
}

impl<'a> Arguments<'a> {
    fn of(read: &'a PollRead) -> Self {
        let of_kind = |operation, kind: &'a str| Self {
            operation,
            kind,
            ..Self::default()
        };
        let of_entity = |operation, entity: &'a EntityId| Self {
            key: &entity.key,
            ..of_kind(operation, &entity.kind)
        };
        match read {
            PollRead::Heads(kind) => of_kind("heads", kind),
            PollRead::Projection(name) => of_kind("projection", name),
            PollRead::ExpiredEvents(kind) => of_kind("expired", kind),
            PollRead::NextWake { kind, wake_times } => Self {
                first_wake: int(*wake_times.start()),
                most: int(*wake_times.end()),
                ..of_kind("claim", kind)
            },
            PollRead::Scan {
                entity,
                after,
                before,
                limit,
            } => Self {
                after,
                before,
                most: int(*limit),
                ..of_entity("scan", entity)
            },
            PollRead::Row(entity) => of_entity("row", entity),
            PollRead::Version(entity) => of_entity("version", entity),
            PollRead::KeyStore => of_kind("key", ""),
        }
    }
}

/// A row of a read's result.
struct Found {
    name: Bytes,
    data: Bytes,
    numbers: Vec<Option<i64>>,
}

impl Found {
    fn new(row: &Row) -> Self {
        Self {
            name: super::bytes(row, 1),
            data: super::bytes(row, 2),
            numbers: row.get(3),
        }
    }

    fn into_record(self, entity: &EntityId) -> Record {
        Record {
            entity: entity.clone(),
            due: self.optional(0),
            name: self.name,
            data: self.data,
        }
    }

    fn optional(&self, index: usize) -> Option<u64> {
        self.numbers.get(index)?.map(i64::cast_unsigned)
    }

    fn number(&self, index: usize) -> u64 {
        self.optional(index).unwrap_or(0)
    }

    fn into_heads(self) -> Positions {
        // The slices are followed by their positions.
        let slices = self.numbers.len() / 2;
        positions((0..slices).map(|index| (self.number(index), self.number(slices + index))))
    }

    fn into_projection(self, name: String) -> StoredProjection {
        let offsets = (1..self.numbers.len()).map(|index| self.number(index));
        StoredProjection {
            name,
            kind: String::from_utf8_lossy(&self.name).into_owned(),
            version: self.number(0),
            offsets: positions((0..).zip(offsets)),
            data: self.data,
        }
    }

    fn into_row(self) -> Activation {
        Activation {
            epoch: self.number(0),
            sequence: self.number(1),
            last_event: self.number(4),
            snapshot: Snapshot {
                event: self.number(3),
                state: self.optional(2).and(Some(self.data)),
            },
            records: Vec::new(),
        }
    }
}

pub(super) async fn run(pool: &Pool, reads: Vec<PollRead>) -> Result<Vec<PollResult>, StoreError> {
    let rows = select(pool, &reads).await?;
    let mut rows = rows.iter().peekable();
    let mut results = Vec::new();
    for (index, read) in (1_u64..).zip(reads) {
        let own = std::iter::from_fn(|| rows.next_if(|row| super::number(row, 0) == index));
        results.push(result_of(read, own.map(Found::new).collect()));
    }
    Ok(results)
}

async fn select(pool: &Pool, reads: &[PollRead]) -> Result<Vec<Row>, StoreError> {
    let key_part = match pool.database.key_table.get() {
        Some(table) => format!(
            "UNION ALL SELECT n, '', '', ARRAY (
                SELECT revision FROM {table} WHERE kind = w.kind AND key = w.key LIMIT 1
            ) FROM w WHERE operation = 'key'"
        ),
        None if reads == [PollRead::KeyStore] => return Ok(Vec::new()),
        None => String::new(),
    };
    let sql = format!("{READS} {key_part} ORDER BY 1, 2");

    let mut columns: (Vec<_>, Vec<_>, Vec<_>, Vec<_>, Vec<_>, Vec<_>, Vec<_>) = Default::default();
    for row in reads.iter().map(Arguments::of) {
        columns.extend([(
            row.operation,
            row.kind,
            row.key,
            row.after,
            row.before,
            row.most,
            row.first_wake,
        )]);
    }
    let (operations, kinds, keys, after, before, most, first_wakes) = &columns;
    let parameters: [&(dyn ToSql + Sync); _] =
        [operations, kinds, keys, after, before, most, first_wakes];
    Box::pin(pool.query_once(&sql, &parameters)).await
}

fn result_of(read: PollRead, rows: Vec<Found>) -> PollResult {
    let mut rows = rows.into_iter();
    match read {
        PollRead::Heads(_) => rows.next().map_or(PollResult::Skipped, |row| {
            PollResult::Heads(Box::new(row.into_heads()))
        }),
        PollRead::Projection(name) => {
            PollResult::Projection(rows.next().map(|row| Box::new(row.into_projection(name))))
        }
        PollRead::ExpiredEvents(_) => PollResult::ExpiredEvents(rows.next().is_some()),
        // There is no row if the server would refuse a claim.
        PollRead::NextWake { .. } => rows.next().map_or(PollResult::Skipped, |row| {
            PollResult::NextWake(row.optional(0))
        }),
        PollRead::Scan { entity, .. } => {
            PollResult::Scan(rows.map(|row| row.into_record(&entity)).collect())
        }
        PollRead::Row(_) => PollResult::Row(rows.next().map(Found::into_row)),
        PollRead::Version(_) => {
            let (epoch, sequence) = rows
                .next()
                .map_or((0, 0), |row| (row.number(0), row.number(1)));
            PollResult::Version { epoch, sequence }
        }
        PollRead::KeyStore => rows
            .next()
            .map_or(PollResult::Skipped, |_| PollResult::KeyStore),
    }
}
