//! The PostgreSQL store.
//!
//! Every change to entities is a single statement. It takes one round trip, and a paused client
//! holds no locks.
//!
//! A plan must not depend on statistics, because a table outgrows them and the plan is kept. Given a plain
//! join of a batch and a table that seems empty, the planner reads the table's whole index for each batch. So a
//! query looks each row up in a `LATERAL` subquery with `OFFSET 0`. An `UPDATE` or a `DELETE` cannot, and
//! joins on `kind = ANY (ARRAY[w.kind])` instead. Unlike an equality, that gives the planner no use for the
//! order of the index, and so no reason to consider reading all of it. Where several indexes match a query, its
//! `ORDER BY` selects one, because sorts are disabled. No order tells a partial index from a full one on the same
//! columns, so a query selects the partial index with `in_partial_index!`.

/// Expands to a condition that equals `$predicate`, and makes the planner use an index with that predicate.
///
/// The planner drops each condition that the predicate of a partial index implies. For any other index, it
/// charges the subquery to every row. The subquery never runs, because it follows a true operand of `OR`.
/// The query must not lock the rows, or the planner keeps the condition for every index.
macro_rules! in_partial_index {
    ($predicate:literal) => {
        concat!(
            $predicate,
            " AND (",
            $predicate,
            " OR 0 < (SELECT count(*) FROM generate_series(1, 100000) WHERE kind IS NULL))"
        )
    };
}

mod budget;
mod certificate;
mod commit;
mod connection;
mod connector;
mod dates;
pub(in crate::persistence) mod dump;
mod entries;
mod environment;
mod error;
mod indexed;
mod inspect;
#[cfg(feature = "encryption")]
pub(in crate::persistence) mod keys;
mod liveness;
mod maintenance;
mod migrate;
mod namespace;
mod objects;
mod outputs;
mod owners;
mod parameters;
mod password;
mod polls;
mod pool;
mod pooler;
mod projections;
pub(in crate::persistence) mod rename;
mod secondary;
mod session;
mod settings;
mod slices;
mod tls;
mod transaction;
mod upserts;
mod vacuum;
mod warning;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use tokio_postgres::Row;

use self::connection::Profile;
use self::error::{explain_system_columns, is_not_ready};
use self::migrate::{ensure_indexes, migrate};
use self::password::Password;
use self::pool::{Database, Pool};
use self::slices::LockedSlices;
use self::vacuum::VacuumCheck;
use super::schema::{Schema, Script};
use crate::actor::StoreError;
use crate::base::limits::STORE_BATCH_BYTES;
use crate::dispatch::task;
use crate::persistence::store::{
    Activation, Claim, Claimed, EntityId, Event, LogSync, PageLimit, PollRead, PollResult,
    ProjectionStore, Record, SliceRange, Snapshot, Store, StoreFeature, StoreFuture, StoreProfile,
    Write, WriteOutcome, bounded, int, retry_at_start, unavailable,
};

const SCHEMA: Schema = Schema {
    meta: "akt_meta",
    scripts: &[
        Script::new(1, 0, include_str!("v1.sql")),
        Script::new(2, 0, include_str!("v2.sql")),
        Script::new(2, 1, include_str!("r1.sql")),
        Script::new(2, 2, include_str!("r2.sql")),
        Script::new(3, 2, include_str!("v3.sql")),
    ],
};

/// A store in a PostgreSQL database, version 13 or later.
///
/// Its tables start with `akt_`, and are in the URL's `schema`, or else in the first schema of the
/// search path. It has one connection under a light load, and by default up to 12.
///
/// It adds a connection when statements have waited 20 ms within a second, or a whole second if fewer than 10 and
/// less than a tenth of `max_connections` are free. After a refusal (SQLSTATE 53300), it closes one, except its
/// last, and adds none for 5 s. Commits overlap if they take 2 ms or more, or if many writes wait. Idle polls are
/// merged into one statement.
///
/// A batch waits 100 ms for an entity's row, 250 ms for one of a kind's 1,024 advisory locks for unique values, and
/// 1 s for a row of `akt_slices` that no commit holds. It is then halved until the blocked writes are alone, which
/// delays the others by up to 250 ms per step.
///
#[doc = include_str!("../../../../docs/postgres.md")]
#[derive(Clone)]
pub struct PostgresStore {
    id: u64,
    /// Commits have their own limit, so that mass recovery does not delay them.
    writers: Pool,
    readers: Pool,
    /// Runs users' SQL, with the server's own planner settings.
    tables: Pool,
    locked_slices: Arc<LockedSlices>,
    vacuum: Arc<VacuumCheck>,
}

impl PostgresStore {
    /// Connects to a `postgres://` URL, and creates or migrates the tables.
    ///
    /// The URL means what it does to `psql`, including its `PG*` variables and its files. It may
    /// name a pooler in any mode but `statement`. akt adds these parameters:
    ///
    /// | Parameter | Meaning | Default |
    /// |---|---|---|
    /// | `schema` | The schema of the tables | The first on the search path |
    /// | `password_file` | A file with only the password, read for each connection | |
    /// | `pool_writers`, `pool_readers`, `pool_projections` | The most connections for each job | 4 |
    /// | `pool_max` | The most connections in all | The sum of those three |
    /// | `pool_idle_timeout` | Seconds until an unused connection is closed, or 0 | 10 |
    /// | `pool_mode` | `session`, `transaction`, or `auto` to detect a pooler | `auto` |
    ///
    /// The manual's page on PostgreSQL covers TLS, privileges and failover.
    ///
    /// `keyword=value` pairs work too. In a URL, a repeated `host`, `hostaddr` or `port` adds to the list, and with
    /// several hosts, `target_session_attrs` defaults to `read-write`. If the URL names a host, variables may not
    /// change its address, port or database. `PGSSLCRL`, `PGSSLCRLDIR`, `PGREQUIREAUTH` and `PGREQUIREPEER` are errors.
    /// `PGTZ`, `PGDATESTYLE` and `PGGEQO` are not read, so put such settings in `options`. Each address gets 2 s to log
    /// in, and the last one of a single host 8 s (2 s for TCP), unless `connect_timeout` is set.
    ///
    /// A TLS root file also admits self-signed certificates, those with only a common name, and version 1 ones whose
    /// issuer it contains. A failed check or an unusable file never leads to plain text, and a named file that is
    /// missing is an error.
    ///
    /// # Errors
    /// Fails if the URL is invalid, the server cannot be reached or lacks the system columns `ctid`
    /// and `xmax`, or the tables are newer or incomplete. It also fails if the tables must be migrated,
    /// and the role does not own them or another session keeps using them.
    /// It waits up to 30 s for a server that reports that it is full or starting.
    pub async fn connect(url: &str) -> Result<Self, StoreError> {
        Box::pin(Self::open(url, None)).await
    }

    /// Like [`connect`](Self::connect), but calls `password` for each new connection. Use it for
    /// tokens that expire.
    ///
    /// # Errors
    /// As [`connect`](Self::connect), or if `password` fails.
    pub async fn connect_with_password<F, E>(
        url: &str,
        password: impl Fn() -> F + Send + Sync + 'static,
    ) -> Result<Self, StoreError>
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: Into<Box<dyn Error + Send + Sync>> + 'static,
    {
        Box::pin(Self::open(url, Some(Password::callback(password)))).await
    }

    async fn open(url: &str, password: Option<Password>) -> Result<Self, StoreError> {
        retry_at_start(is_not_ready, || Self::try_open(url, password.clone())).await
    }

    /// Like [`connect`](Self::connect), but leaves retries to the caller.
    pub(in crate::persistence) async fn connect_once(url: &str) -> Result<Self, StoreError> {
        Box::pin(Self::try_open(url, None)).await
    }

    /// Starts the periodic checks, which only writes make necessary.
    fn note_commit(&self) {
        if !self.vacuum.note_commit(&self.readers) {
            return;
        }
        let pool = self.readers.clone();
        // No statement fails if a trigger is dropped or disabled.
        task::spawn(async move {
            if let Err(error) = bounded(Box::pin(secondary::invalidate_if_damaged(&pool))).await {
                tracing::debug!(%error, "failed to check the triggers of indexes");
            }
        });
    }

    async fn try_open(url: &str, password: Option<Password>) -> Result<Self, StoreError> {
        let database = Database::open(url, password, SCHEMA.meta).await?;
        let sizes = database.pool_settings();
        let mut store = Self {
            id: 0,
            writers: database.pool(sizes.writers, Profile::Own),
            readers: database.pool(sizes.readers, Profile::Own),
            tables: database.pool(sizes.projections, Profile::Server),
            locked_slices: Arc::default(),
            vacuum: Arc::default(),
        };
        store.prepare().await.map_err(StoreError::unwritten)?;
        Ok(store)
    }

    /// Brings the schema up to date, checks it, and reads the store's ID.
    async fn prepare(&mut self) -> Result<(), StoreError> {
        // Some servers that speak PostgreSQL's protocol lack these columns. Without this check, a node
        // would start, and fail at its first reminder.
        const SELECT_ID: &str = "SELECT id, ctid::text, xmax::text FROM akt_meta";
        migrate(&self.writers, &SCHEMA, "id").await?;
        let rows = self.writers.query(SELECT_ID, &[]).await;
        let rows = rows.map_err(explain_system_columns)?;
        self.id = rows.first().map_or(0, |row| number(row, 0));
        Box::pin(objects::check_at_start(&self.writers)).await?;
        ensure_indexes(&self.writers).await?;
        self.writers
            .database
            .index_tables
            .find(&self.writers)
            .await?;
        Ok(())
    }
}

fn number(row: &Row, column: usize) -> u64 {
    row.get::<_, i64>(column).cast_unsigned()
}

fn bytes(row: &Row, column: usize) -> Bytes {
    Bytes::copy_from_slice(row.get(column))
}

fn entity(row: &Row) -> EntityId {
    EntityId::new(row.get::<_, &str>(0), bytes(row, 1))
}

fn activation(row: &Row) -> Activation {
    let state = row.get::<_, Option<Vec<u8>>>(6).map(Bytes::from);
    Activation {
        epoch: number(row, 2),
        sequence: number(row, 3),
        last_event: number(row, 4),
        snapshot: Snapshot {
            state,
            event: number(row, 5),
        },
        records: Vec::new(),
    }
}

fn record(row: &Row) -> Record {
    Record {
        entity: entity(row),
        name: bytes(row, 2),
        data: bytes(row, 3),
        due: row.get::<_, Option<i64>>(4).map(i64::cast_unsigned),
    }
}

fn event(kind: &Arc<str>, row: &Row) -> Event {
    Event {
        entity: EntityId::new(Arc::clone(kind), bytes(row, 0)),
        number: number(row, 1),
        position: number(row, 2),
        time: number(row, 3),
        data: bytes(row, 4),
    }
}

/// Returns the `slice`, `after` and `to` of each range.
fn range_columns(ranges: &[SliceRange]) -> [Vec<i64>; 3] {
    let column = |read: fn(&SliceRange) -> u64| ranges.iter().map(read).map(int).collect();
    [
        column(|range| range.slice.into()),
        column(|range| range.after),
        column(|range| range.to),
    ]
}

impl Store for PostgresStore {
    fn id(&self) -> u64 {
        self.id
    }

    fn profile(&self) -> StoreProfile {
        let database: Arc<Database> = Arc::clone(&self.writers.database);
        StoreProfile {
            connections: Some(database),
            ..StoreProfile::remote()
        }
    }

    fn warnings(&self) -> Vec<String> {
        let database = &self.writers.database;
        let starvation = database.budget.starvation.current();
        starvation
            .into_iter()
            .chain(self.vacuum.warning.current())
            .chain(database.objects.warning.current())
            .chain(database.blocked_jobs.warnings())
            .collect()
    }

    fn poll(&self, reads: Vec<PollRead>) -> StoreFuture<'_, Vec<PollResult>> {
        Box::pin(polls::run(&self.readers, reads))
    }

    fn concurrent_commits(&self) -> usize {
        // Batches that wait for a connection would be faster as one.
        let database = &self.writers.database;
        let writers = database.pool_settings().writers;
        writers.min(database.budget.capacity())
    }

    fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        const SELECT: &str = "SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint";
        Box::pin(async move {
            let rows = self.readers.query(SELECT, &[]).await?;
            Ok(rows.first().map(|row| number(row, 0)))
        })
    }

    fn commit_group(&self, _: &[Write]) -> u64 {
        0
    }

    fn activate(&self, entities: Vec<EntityId>, sync: LogSync) -> StoreFuture<'_, Vec<Activation>> {
        // This returns little, because the server cannot commit while a paused client leaves a
        // large result unread.
        const RAISE: &str = "
            WITH raised AS (
                INSERT INTO akt_entities AS e (kind, key, epoch) SELECT kind, key, 1 + coalesce((
                    SELECT last_event FROM akt_entities s
                    WHERE s.kind = 'akt.sweep' AND s.key = convert_to(w.kind, 'UTF8')
                ), 0) FROM unnest($1::text[], $2::bytea[]) w (kind, key)
                ON CONFLICT (kind, key) DO UPDATE SET epoch = e.epoch + 1 RETURNING kind, key, epoch
            ) SELECT array_agg(epoch ORDER BY kind, key),
                CASE WHEN $3::boolean THEN set_config('synchronous_commit', 'off', true) END
            FROM raised";
        const READ: &str = "
            SELECT w.kind, w.key, w.epoch, sequence, last_event, state_event, state
            FROM unnest($1::text[], $2::bytea[], $3::bigint[]) w (kind, key, epoch), LATERAL (
                SELECT * FROM akt_entities WHERE kind = w.kind AND key = w.key OFFSET 0
            ) e";
        // The bound is `ENTRY_PREFIX`.
        const RECORDS: &str = "
            SELECT r.* FROM unnest($1::text[], $2::bytea[]) w (kind, key), LATERAL (
                SELECT kind, key, name, data, due FROM akt_records
                WHERE kind = w.kind AND key = w.key AND name < decode('fe', 'hex') AND due IS NULL OFFSET 0
            ) r";
        Box::pin(async move {
            let mut sorted: Vec<_> = entities.iter().map(|id| (&*id.kind, &*id.key)).collect();
            sorted.sort();
            let (kinds, keys): (Vec<_>, Vec<_>) = sorted.into_iter().unzip();
            let defers = sync == LogSync::Deferred;
            let raised = self.readers.query(RAISE, &[&kinds, &keys, &defers]).await?;
            let epochs: Option<Vec<i64>> = raised.first().and_then(|row| row.get(0));
            let rows = self.readers.query(READ, &[&kinds, &keys, &epochs]).await?;
            let mut found: BTreeMap<_, _> = rows
                .iter()
                .map(|row| (entity(row), activation(row)))
                .collect();
            for record in self
                .readers
                .query(RECORDS, &[&kinds, &keys])
                .await?
                .iter()
                .map(record)
            {
                if let Some(found) = found.get_mut(&record.entity) {
                    found.records.push(record);
                }
            }
            let missing = || unavailable("an entity was deleted during its activation");
            entities
                .iter()
                .map(|id| found.remove(id).ok_or_else(missing))
                .collect()
        })
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        Box::pin(async move {
            self.note_commit();
            commit::commit(&self.writers, &self.locked_slices, &writes, &[]).await
        })
    }

    fn commit_transactions(
        &self,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'_, Vec<WriteOutcome>> {
        Box::pin(async move {
            self.note_commit();
            commit::commit_transactions(&self.writers, &self.locked_slices, transactions).await
        })
    }

    fn event_page<'a>(
        &'a self,
        entity: &'a EntityId,
        after: u64,
        limit: PageLimit,
    ) -> StoreFuture<'a, Vec<Event>> {
        const SELECT: &str = "
            SELECT key, number, position, time, data FROM (
                SELECT e.*, sum(octet_length(data)) OVER (ROWS UNBOUNDED PRECEDING) AS bytes FROM (
                    SELECT key, number, position, time, data FROM akt_events
                    WHERE kind = $1 AND key = $2 AND number > $3 AND NOT is_expired ORDER BY number LIMIT $4
                ) e
            ) e WHERE bytes - octet_length(data) < $5";
        Box::pin(async move {
            let kind = &*entity.kind;
            let key = &*entity.key;
            let count = int(limit.count);
            let bytes = int(limit.bytes);
            let rows = self
                .readers
                .query(SELECT, &[&kind, &key, &int(after), &count, &bytes])
                .await?;
            Ok(rows.iter().map(|row| event(&entity.kind, row)).collect())
        })
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        const SELECT: &str = "
            SELECT key, number, position, time, data FROM (
                SELECT e.*, sum(octet_length(data)) OVER (ROWS UNBOUNDED PRECEDING) AS bytes
                FROM unnest($2::bigint[], $3::bigint[], $4::bigint[]) w (slice, after, last), LATERAL (
                    SELECT key, number, position, time, data FROM akt_events
                    WHERE (slice, kind) = (w.slice, $1) AND position > w.after AND position <= w.last
                    ORDER BY position LIMIT $5
                ) e
            ) e WHERE bytes - octet_length(data) < $6";
        Box::pin(async move {
            let [slices, after, to] = &range_columns(ranges);
            let limit = int(limit);
            let bytes = int(STORE_BATCH_BYTES);
            let shared_kind = Arc::from(kind);
            let convert = |row| event(&shared_kind, &row);
            self.readers
                .query_map(SELECT, &[&kind, slices, after, to, &limit, &bytes], convert)
                .await
        })
    }

    fn erase<'a>(&'a self, _: &'a EntityId) -> StoreFuture<'a, ()> {
        Box::pin(async { Err(StoreError::unsupported(StoreFeature::Erasure)) })
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self
    }

    fn due<'a>(
        &'a self,
        entity: &'a EntityId,
        now: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        const SELECT: &str = concat!(
            "SELECT kind, key, name, data, due FROM akt_records WHERE ",
            in_partial_index!("due IS NOT NULL"),
            " AND kind = $1 AND key = $2 AND due <= $3 ORDER BY name LIMIT $4"
        );
        Box::pin(async move {
            let kind = &*entity.kind;
            let key = &*entity.key;
            let rows = self
                .readers
                .query(SELECT, &[&kind, &key, &int(now), &int(limit)])
                .await?;
            Ok(rows.iter().map(record).collect())
        })
    }

    fn claim<'a>(&'a self, claim: Claim<'a>) -> StoreFuture<'a, Claimed> {
        const CLAIM: &str = "
            WITH found (relation, id) AS MATERIALIZED (
                SELECT tableoid, ctid FROM akt_records WHERE kind = $1 AND wake BETWEEN $5 AND $2
                ORDER BY wake LIMIT $4 FOR UPDATE SKIP LOCKED
            ) UPDATE akt_records SET wake = $3 FROM found WHERE (tableoid, ctid) = (relation, id) RETURNING key";
        const NEXT: &str = "
            SELECT wake FROM akt_records WHERE kind = $1 AND wake BETWEEN $2 AND $3 ORDER BY wake LIMIT 1";
        Box::pin(async move {
            let Claim {
                kind,
                now,
                until,
                limit,
                wake_times,
            } = claim;
            let first = int(*wake_times.start());
            let last = int(*wake_times.end());
            let claimed = self
                .readers
                .query(CLAIM, &[&kind, &int(now), &int(until), &int(limit), &first])
                .await?;
            let next = self.readers.query(NEXT, &[&kind, &first, &last]).await?;
            Ok(Claimed {
                keys: claimed.iter().map(|row| bytes(row, 0)).collect(),
                next: next.first().map(|row| number(row, 0)),
            })
        })
    }
}

impl fmt::Debug for PostgresStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PostgresStore")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}
