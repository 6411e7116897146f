//! Runs the [periodic reads](polling) of a node as one statement per tick.
//!
//! Each read returns `None` if its caller must run the ordinary statement instead. That includes
//! any failure, so a locked table or a missing privilege affects only the reads that it concerns.

use std::sync::OnceLock;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio_postgres::Row;
use tokio_postgres::types::ToSql;

use super::pool::Pool;
use crate::base::limits::STORE_PROBE_TIMEOUT;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
#[cfg(feature = "encryption")]
use crate::persistence::encryption::StoredKey;
use crate::persistence::polling::{self, TICK};
use crate::persistence::store::{
    Activation, Claimed, EntityId, FIRST_NAME, ListedEntity, Positions, Record, RecordId, Snapshot,
    StoredProjection, int, positions,
};

/// Each part of the statement selects `n` and the fields of [`Found`] for one operation.
const READS: &str = "
    WITH w AS (
        SELECT * FROM unnest($1::text[], $2::text[], $3::bytea[], $4::bytea[], $5::bytea[], $6::bigint[], $7::bigint[])
        WITH ORDINALITY w (operation, kind, key, after, before, most, first_wake, n)
    ) SELECT 0::bigint, ''::bytea, ''::bytea, '{}'::bigint[] WHERE false";

const STORE_PARTS: &str = "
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
    UNION ALL SELECT n, name, data, ARRAY[due] FROM w, LATERAL (
        SELECT name, data, due FROM akt_records WHERE kind = w.kind AND key = w.key AND name = w.after LIMIT 1
    ) r WHERE operation = 'find'
    UNION ALL SELECT n, '', coalesce(state, ''), ARRAY[epoch, sequence, length(state), state_event, last_event]
    FROM w, LATERAL (SELECT * FROM akt_entities WHERE kind = w.kind AND key = w.key LIMIT 1) e WHERE operation = 'row'
    UNION ALL SELECT n, e.key, '', numbers FROM w, LATERAL (
        SELECT key, ARRAY[epoch, sequence, length(state), state_event, last_event, (
            SELECT 1 FROM akt_records r WHERE r.kind = e.kind AND r.key = e.key AND name >= w.after LIMIT 1
        )] AS numbers FROM akt_entities e WHERE kind = w.kind AND key >= w.key ORDER BY key LIMIT w.most
    ) e WHERE operation = 'list'
    UNION ALL SELECT n, '', '', '{}' FROM w, LATERAL (
        SELECT FROM akt_slices s, LATERAL (
            SELECT FROM akt_events WHERE is_expired AND (slice, kind) = (s.slice, s.kind) LIMIT 1
        ) e WHERE s.kind = w.kind LIMIT 1
    ) e WHERE operation = 'expired'";

/// The only operation of a key store, whose database may lack the other tables.
const KEY_OPERATION: &str = "key";

pub(super) struct Polls {
    first_tick: Instant,
    /// Each poller has at most one read here.
    waiting: Mutex<Vec<Waiting>>,
    /// The qualified name of the key store's table.
    pub(super) key_table: OnceLock<String>,
}

#[derive(Default)]
struct Read {
    operation: &'static str,
    /// Or the name of a projection.
    kind: String,
    key: Vec<u8>,
    /// The name of a record, or the lower bound of a range of names.
    after: Vec<u8>,
    before: Vec<u8>,
    /// The most rows, or the last wake time of a claim.
    limit: i64,
    first_wake: i64,
}

struct Waiting {
    read: Read,
    due: Instant,
    caller: oneshot::Sender<Vec<Found>>,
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
}

impl Read {
    /// Returns `None` unless the caller is a poller.
    fn new(operation: &'static str, kind: &str) -> Option<Self> {
        polling::window().map(|_| Self {
            operation,
            kind: kind.to_owned(),
            ..Self::default()
        })
    }

    async fn run(self, pool: &Pool) -> Option<Vec<Found>> {
        let window = polling::window()?;
        let polls = &pool.database.polls;
        let now = time::now();
        let due = polls.tick_after(now.max(window.start));
        if due > window.end {
            return None;
        }
        let (caller, mut result) = oneshot::channel();
        polls.add(Waiting {
            read: self,
            due,
            caller,
        });
        if let Some(found) = time::within(due - now, &mut result).await {
            return found.ok();
        }
        // In a task of its own, the statement outlasts a caller that gives up.
        if let Some(batch) = polls.take(due) {
            task::spawn(run_batch(pool.clone(), batch));
        }
        result.await.ok()
    }
}

impl Polls {
    pub(super) fn new() -> Self {
        Self {
            first_tick: time::now(),
            waiting: Mutex::default(),
            key_table: OnceLock::new(),
        }
    }

    fn tick_after(&self, moment: Instant) -> Instant {
        let past = (moment - self.first_tick).as_nanos() % TICK.as_nanos();
        moment + TICK - Duration::from_nanos(u64::try_from(past).unwrap_or(0))
    }

    fn add(&self, read: Waiting) {
        let mut waiting = self.waiting.lock();
        waiting.retain(|read| !read.caller.is_closed());
        waiting.push(read);
    }

    /// Takes all reads, unless another caller has taken those of `tick`.
    fn take(&self, tick: Instant) -> Option<Vec<Waiting>> {
        let mut waiting = self.waiting.lock();
        let is_due = waiting.iter().any(|read| read.due <= tick);
        is_due.then(|| std::mem::take(&mut *waiting))
    }

    fn statement(&self, operations: &[&str]) -> String {
        let only_keys = operations.iter().all(|name| *name == KEY_OPERATION);
        let store = if only_keys { "" } else { STORE_PARTS };
        let key_part = |table: &String| {
            format!(
                "UNION ALL SELECT n, '', wrapped, ARRAY[revision] FROM w, LATERAL (
                    SELECT * FROM {table} WHERE kind = w.kind AND key = w.key LIMIT 1
                ) k WHERE operation = '{KEY_OPERATION}'"
            )
        };
        let keys = self.key_table.get().map(key_part).unwrap_or_default();
        format!("{READS} {store} {keys} ORDER BY 1, 2")
    }
}

fn column<'a, T>(batch: &'a [Waiting], field: impl Fn(&'a Read) -> T) -> Vec<T> {
    batch.iter().map(|waiting| field(&waiting.read)).collect()
}

async fn select(pool: &Pool, batch: &[Waiting]) -> Option<Vec<Row>> {
    let operations = column(batch, |read| read.operation);
    let kinds = column(batch, |read| read.kind.as_str());
    let keys = column(batch, |read| read.key.as_slice());
    let after = column(batch, |read| read.after.as_slice());
    let before = column(batch, |read| read.before.as_slice());
    let limits = column(batch, |read| read.limit);
    let first_wakes = column(batch, |read| read.first_wake);
    let parameters: [&(dyn ToSql + Sync); _] = [
        &operations,
        &kinds,
        &keys,
        &after,
        &before,
        &limits,
        &first_wakes,
    ];
    let sql = pool.database.polls.statement(&operations);
    let query = Box::pin(pool.query(&sql, &parameters));
    let query = crate::persistence::batch::without_lock_retries(query);
    let rows = time::within(STORE_PROBE_TIMEOUT, query).await?;
    rows.inspect_err(|error| tracing::debug!(%error, "failed to run the merged polls"))
        .ok()
}

async fn run_batch(pool: Pool, batch: Vec<Waiting>) {
    let Some(rows) = select(&pool, &batch).await else {
        return;
    };
    let mut rows = rows.iter().peekable();
    for (index, waiting) in (1_u64..).zip(batch) {
        let own = std::iter::from_fn(|| rows.next_if(|row| super::number(row, 0) == index));
        drop(waiting.caller.send(own.map(Found::new).collect()));
    }
}

pub(super) async fn heads(pool: &Pool, kind: &str) -> Option<Positions> {
    let row = Read::new("heads", kind)?.run(pool).await?.pop()?;
    // The slices are followed by their positions.
    let slices = row.numbers.len() / 2;
    let pairs = (0..slices).map(|index| (row.number(index), row.number(slices + index)));
    Some(positions(pairs))
}

pub(super) async fn projection(pool: &Pool, name: Option<&str>) -> Option<StoredProjection> {
    let name = name?;
    let row = Read::new("projection", name)?.run(pool).await?.pop()?;
    let offsets = (1..row.numbers.len()).map(|index| row.number(index));
    let offsets = positions((0..).zip(offsets));
    Some(StoredProjection {
        name: name.to_owned(),
        kind: String::from_utf8_lossy(&row.name).into_owned(),
        version: row.number(0),
        data: row.data,
        offsets,
    })
}

/// Returns the result of a claim that the server would accept, and that would find nothing.
pub(super) async fn empty_claim(pool: &Pool, kind: &str, now: u64) -> Option<Claimed> {
    let mut read = Read::new("claim", kind)?;
    let wake_times = polling::wake_times();
    read.first_wake = int(*wake_times.start());
    read.limit = int(*wake_times.end());
    let row = read.run(pool).await?.pop()?;
    let next = row.optional(0);
    let keys = Vec::new();
    next.is_none_or(|wake| wake > now)
        .then_some(Claimed { keys, next })
}

pub(super) async fn scan(
    pool: &Pool,
    entity: &EntityId,
    after: &[u8],
    before: &[u8],
    limit: usize,
) -> Option<Vec<Record>> {
    let mut read = Read::new("scan", &entity.kind)?;
    read.key = entity.key.to_vec();
    read.after = after.to_vec();
    read.before = before.to_vec();
    read.limit = int(limit);
    let rows = read.run(pool).await?;
    Some(
        rows.into_iter()
            .map(|row| row.into_record(entity))
            .collect(),
    )
}

pub(super) async fn find(pool: &Pool, ids: &[RecordId]) -> Option<Vec<Record>> {
    let [RecordId { entity, name }] = ids else {
        return None;
    };
    let mut read = Read::new("find", &entity.kind)?;
    read.key = entity.key.to_vec();
    read.after = name.to_vec();
    let rows = read.run(pool).await?;
    Some(
        rows.into_iter()
            .map(|row| row.into_record(entity))
            .collect(),
    )
}

pub(super) async fn entity_row(pool: &Pool, entity: &EntityId) -> Option<Activation> {
    let mut read = Read::new("row", &entity.kind)?;
    read.key = entity.key.to_vec();
    let row = read.run(pool).await?.pop()?;
    Some(Activation {
        epoch: row.number(0),
        sequence: row.number(1),
        last_event: row.number(4),
        snapshot: Snapshot {
            event: row.number(3),
            state: row.optional(2).and(Some(row.data)),
        },
        records: Vec::new(),
    })
}

pub(super) async fn list(
    pool: &Pool,
    kind: &str,
    from: &[u8],
    limit: usize,
) -> Option<Vec<ListedEntity>> {
    let mut read = Read::new("list", kind)?;
    read.key = from.to_vec();
    read.after = FIRST_NAME.to_vec();
    read.limit = int(limit);
    let rows = read.run(pool).await?;
    let listed = |row: Found| ListedEntity {
        epoch: row.number(0),
        sequence: row.number(1),
        state_bytes: row.optional(2),
        state_event: row.number(3),
        last_event: row.number(4),
        has_records: row.optional(5).is_some(),
        key: row.name,
    };
    Some(rows.into_iter().map(listed).collect())
}

pub(super) async fn has_expired_events(pool: &Pool, kind: &str) -> Option<bool> {
    let rows = Read::new("expired", kind)?.run(pool).await?;
    Some(!rows.is_empty())
}

#[cfg(feature = "encryption")]
pub(super) async fn keys(pool: &Pool, entities: &[EntityId]) -> Option<Vec<StoredKey>> {
    let [entity] = entities else { return None };
    // Without the table's part of the statement, the key would seem to be missing.
    pool.database.polls.key_table.get()?;
    let mut read = Read::new(KEY_OPERATION, &entity.kind)?;
    read.key = entity.key.to_vec();
    let rows = read.run(pool).await?;
    let key = |row: Found| StoredKey {
        entity: entity.clone(),
        revision: row.number(0),
        wrapped: row.data,
    };
    Some(rows.into_iter().map(key).collect())
}
