//! Builds the one statement that commits a batch of writes.
//!
//! Values are bound as one array per column. The text depends only on which kinds of change the
//! batch contains, so a connection prepares a bounded number of variants.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio_postgres::types::ToSql;

use super::objects::{self, INSTANCE};
use super::pool::Pool;
use super::slices::LockedSlices;
use crate::actor::StoreError;
use crate::base::time;
use crate::persistence::store::{EntityId, Write, WriteOutcome, int, lock_wait, unavailable};

/// `IS TRUE` makes the planner use a hashed subplan instead of a join.
const IS_ACCEPTED: &str = "(w.i IN (SELECT i FROM accepted)) IS TRUE";

/// Locks the row of each write in `w` that has the expected version, and drops the other writes.
const LOCKED_ROW: &str = "LATERAL (
    SELECT FROM akt_entities e
    WHERE (e.kind, e.key, e.epoch, e.sequence) = (w.kind, w.key, w.epoch, w.sequence)
    FOR NO KEY UPDATE
) locked";

/// How long a batch waits for a row of `akt_slices` before it checks who holds the row.
const SLICE_LOCK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Statement<'a> {
    text: String,
    is_batch: bool,
    /// Whether the statement uses the tables of [secondary indexes](super::secondary).
    checks_indexes: bool,
    /// The first is the expected [`INSTANCE`].
    parameters: Vec<Box<dyn ToSql + Send + Sync + 'a>>,
}

/// Binds `rows` and evaluates to the SQL of a table `w` with the given columns.
macro_rules! table {
    ($statement:ident, for $row:pat in $rows:expr => $($name:ident: $ty:ident = $value:expr),+) => {{
        let rows = $rows;
        $(let mut $name = Vec::with_capacity(rows.size_hint().0);)+
        for $row in rows {
            $($name.push($value);)+
        }
        let arrays = [$($statement.bind($name, stringify!($ty))),+];
        format!("(SELECT {}) w ({})", arrays.join(", "), stringify!($($name),+))
    }};
}

/// The transaction that a write belongs to.
#[derive(Clone, Copy)]
pub(super) struct Group {
    number: usize,
    writes: usize,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RowVersion<'a> {
    entity: &'a EntityId,
    epoch: u64,
    sequence: u64,
}

/// Returns a conflict for each transaction that expects the same version of a row as an earlier one.
///
/// Two activations share an epoch if the server has [lost](crate::persistence::journal::epochs) the first's. One
/// statement would find both transactions complete, but update the row for only one of them.
fn refuse_duplicates(transactions: &[Vec<Write>]) -> Vec<WriteOutcome> {
    let mut seen = BTreeSet::new();
    let mut outcomes = Vec::with_capacity(transactions.len());
    for writes in transactions {
        let is_first = writes.iter().all(|write| {
            seen.insert(RowVersion {
                entity: &write.entity,
                epoch: write.epoch,
                sequence: write.sequence,
            })
        });
        outcomes.push(if is_first {
            WriteOutcome::Committed
        } else {
            WriteOutcome::Conflict
        });
    }
    outcomes
}

pub(super) async fn commit_transactions(
    pool: &Pool,
    locked: &LockedSlices,
    transactions: Vec<Vec<Write>>,
) -> Result<Vec<WriteOutcome>, StoreError> {
    let mut outcomes = refuse_duplicates(&transactions);
    let mut rows = Vec::with_capacity(transactions.iter().map(Vec::len).sum());
    for (number, writes) in transactions.into_iter().enumerate() {
        if outcomes.get(number) == Some(&WriteOutcome::Conflict) {
            continue;
        }
        let group = Group {
            number,
            writes: writes.len(),
        };
        rows.extend(writes.into_iter().map(|write| (write, group)));
    }
    // All statements lock rows in this order, so that they cannot deadlock.
    rows.sort_by(|(a, _), (b, _)| a.entity.cmp(&b.entity));
    let (writes, groups): (Vec<_>, Vec<_>) = rows.into_iter().unzip();
    let written = commit(pool, locked, &writes, &groups).await?;
    for (group, written) in groups.iter().zip(written) {
        if let Some(outcome) = outcomes.get_mut(group.number) {
            *outcome = written;
        }
    }
    Ok(outcomes)
}

/// `groups` has an entry for each write, or is empty if the writes are independent.
pub(super) async fn commit(
    pool: &Pool,
    locked: &LockedSlices,
    writes: &[Write],
    groups: &[Group],
) -> Result<Vec<WriteOutcome>, StoreError> {
    if !lock_wait::is_in_batch() {
        return execute(pool, writes, groups, None).await;
    }
    locked.recheck(pool, writes).await?;
    let began = time::now();
    match execute(pool, writes, groups, Some(SLICE_LOCK_TIMEOUT)).await {
        Err(error) if error.is_locked() && time::now() >= began + SLICE_LOCK_TIMEOUT => {
            locked.check(pool, writes).await?;
            // Another commit is slow. Splitting this batch would only add to the server's load.
            execute(pool, writes, groups, None).await
        }
        result => result,
    }
}

async fn execute(
    pool: &Pool,
    writes: &[Write],
    groups: &[Group],
    slice_timeout: Option<Duration>,
) -> Result<Vec<WriteOutcome>, StoreError> {
    let tables = &pool.database.index_tables;
    let has_updates = writes.iter().any(|write| !write.indexes.is_empty());
    let mut checks_indexes = tables.are_known() || (has_updates && tables.find(pool).await?);
    let mut is_rechecked = false;
    loop {
        match run_statement(pool, writes, groups, slice_timeout, checks_indexes).await {
            Ok(Some(outcomes)) => return Ok(outcomes),
            Ok(None) if is_rechecked => {
                return Err(unavailable("the database was replaced during a write"));
            }
            Ok(None) => {
                Box::pin(objects::recheck(pool)).await?;
                is_rechecked = true;
            }
            // If any index is left, the trigger makes it stale.
            Err(error) if checks_indexes && tables.forget_after(pool, &error).await? => {
                checks_indexes = false
            }
            Err(error) => return Err(error),
        }
    }
}

/// Writes nothing and returns `None` if the database's [objects] need another check.
async fn run_statement(
    pool: &Pool,
    writes: &[Write],
    groups: &[Group],
    slice_timeout: Option<Duration>,
    checks_indexes: bool,
) -> Result<Option<Vec<WriteOutcome>>, StoreError> {
    let instance = pool.database.objects.instance();
    let mut statement = Statement {
        is_batch: writes.len() > 1,
        checks_indexes,
        parameters: vec![Box::new(instance)],
        ..Statement::default()
    };
    statement.update_entities(writes, groups);
    if checks_indexes {
        statement.mark_missed_indexes(writes);
    }
    if writes.iter().any(|write| !write.events.is_empty()) {
        statement.append_events(writes, slice_timeout);
    }
    if writes.iter().any(|write| write.delete_events_to > 0) {
        statement.delete_events(writes);
    }
    if writes
        .iter()
        .any(|write| !write.put.is_empty() || !write.delete.is_empty())
    {
        statement.write_records(writes);
    }
    if checks_indexes && writes.iter().flat_map(index_values).next().is_some() {
        statement.write_index_values(writes);
    }
    statement.text += " SELECT ARRAY (SELECT i FROM accepted), ";
    statement.text += INSTANCE;
    let parameters: Vec<_> = statement
        .parameters
        .iter()
        .map(|value| &**value as _)
        .collect();
    let rows = pool.query(&statement.text, &parameters).await?;
    if rows.first().map(|row| row.get(1)) != Some(instance) {
        return Ok(None);
    }
    let mut accepted: Vec<i32> = rows.first().map(|row| row.get(0)).unwrap_or_default();
    accepted.sort();
    let outcome = |(index, _)| match accepted.binary_search(&index) {
        Ok(_) => WriteOutcome::Committed,
        Err(_) => WriteOutcome::Conflict,
    };
    Ok(Some(indexed(writes).map(outcome).collect()))
}

fn indexed(writes: &[Write]) -> impl Iterator<Item = (i32, &Write)> {
    (0..).zip(writes)
}

/// Returns each item of each write, with the write and its index.
fn each<'a, I: IntoIterator>(
    writes: &'a [Write],
    items: fn(&'a Write) -> I,
) -> impl Iterator<Item = (i32, &'a Write, I::Item)> {
    indexed(writes).flat_map(move |(index, write)| {
        items(write)
            .into_iter()
            .map(move |item| (index, write, item))
    })
}

/// A value that a write stores in an index, or removes from it.
#[derive(Default)]
struct IndexValue<'a> {
    /// `None` selects all indexes of the kind.
    name: Option<&'a str>,
    value: Option<&'a [u8]>,
}

/// Includes the removals for a deleted state. A trigger would lock their rows after all others, and
/// could deadlock with a build.
fn index_values(write: &Write) -> Vec<IndexValue<'_>> {
    if write.deletes_state() {
        return vec![IndexValue::default()];
    }
    let values = write.changed_indexes().map(|update| IndexValue {
        name: Some(&*update.name),
        value: update.change.value().map(|bytes| &**bytes),
    });
    values.collect()
}

impl<'a> Statement<'a> {
    fn bind(&mut self, mut values: Vec<impl ToSql + Send + Sync + 'a>, ty: &str) -> String {
        // Scalars spare a lone write the join.
        if !self.is_batch && values.len() == 1 {
            return self.bind_scalar(values.pop(), ty);
        }
        format!("unnest({})", self.bind_array(values, ty))
    }

    fn bind_scalar(&mut self, value: impl ToSql + Send + Sync + 'a, ty: &str) -> String {
        self.parameters.push(Box::new(value));
        format!("${}::{ty}", self.parameters.len())
    }

    fn bind_array(&mut self, values: Vec<impl ToSql + Send + Sync + 'a>, ty: &str) -> String {
        self.parameters.push(Box::new(values));
        format!("${}::{ty}[]", self.parameters.len())
    }

    /// Returns what a write needs apart from its epoch and sequence. The server evaluates this before it locks a row.
    fn preconditions(&mut self, writes: &'a [Write], groups: &[Group]) -> String {
        let mut condition = format!(
            "{INSTANCE} = $1::bigint AND {}",
            self.has_required_records(writes)
        );
        if self.checks_indexes {
            condition +=
                " AND (SELECT set_config('akt.checks_indexes', 'on', true)) IS NOT NULL AND ";
            condition += &self.gets_unique_values(writes, groups);
        } else if each(writes, Write::unique_claims).next().is_some() {
            // Without the tables, no index is complete.
            let writers = each(writes, Write::unique_claims).map(|(index, _, _)| index);
            let writers = self.bind_array(Vec::from_iter(writers), "int");
            condition += &format!(" AND w.i <> ALL ({writers})");
        }
        condition
    }

    /// Returns a condition for the writes whose claimed values are free, or are released by their transaction.
    /// Only a complete index can tell.
    fn gets_unique_values(&mut self, writes: &'a [Write], groups: &[Group]) -> String {
        let claims: Vec<_> = writes.iter().flat_map(Write::unique_claims).collect();
        if claims.is_empty() {
            return "true".to_owned();
        }
        let kinds = self.bind_array(
            Vec::from_iter(claims.iter().map(|claim| claim.kind)),
            "text",
        );
        let names = self.bind_array(
            Vec::from_iter(claims.iter().map(|claim| claim.name)),
            "text",
        );
        let values = self.bind_array(
            Vec::from_iter(claims.iter().map(|claim| claim.value)),
            "bytea",
        );
        let transaction_of = |index: i32| {
            let group = usize::try_from(index)
                .ok()
                .and_then(|index| groups.get(index));
            group.map_or(i64::from(index), |group| int(group.number))
        };
        // The statement cannot see its own rows, so only one claim of each value may proceed. Choosing it
        // by transaction keeps two transactions from refusing each other.
        let mut ranked: Vec<_> = each(writes, Write::unique_claims).collect();
        ranked.sort_by_key(|(index, _, _)| transaction_of(*index));
        let mut first_writers = BTreeMap::new();
        for (index, _, claim) in ranked {
            first_writers.entry(claim).or_insert(index);
        }
        let mut writers = Vec::new();
        let mut numbers = Vec::new();
        let mut repeats = Vec::new();
        for (index, _, claim) in each(writes, Write::unique_claims) {
            writers.push(index);
            numbers.push(transaction_of(index));
            repeats.push(first_writers.get(&claim) != Some(&index));
        }
        let writers = self.bind_array(writers, "int");
        let numbers = self.bind_array(numbers, "bigint");
        let repeats = self.bind_array(repeats, "boolean");
        let released = table!(self, for (index, write, update) in each(writes, Write::changed_indexes) =>
            number: bigint = transaction_of(index),
            kind: text = &*write.entity.kind,
            name: text = &*update.name,
            key: bytea = &*write.entity.key
        );
        format!(
            "w.i <> ALL (ARRAY (
                SELECT i FROM unnest(
                    {writers}, {numbers}, {repeats}, {kinds}, {names}, akt_claim_values({kinds}, {names}, {values})
                ) c (i, number, is_repeated, kind, name, holder)
                WHERE is_repeated OR holder IS NOT NULL AND (number, kind, name, holder) NOT IN (SELECT * FROM {released})
                    OR (kind, name) NOT IN (SELECT x.kind, x.name FROM akt_indexes x WHERE x.state = 'complete')
            ))"
        )
    }

    /// Makes each index stale unless all accepted writes that change a state of its kind maintain it.
    fn mark_missed_indexes(&mut self, writes: &'a [Write]) {
        let mut writers = Vec::new();
        let mut kinds = Vec::new();
        let mut maintainers = Vec::new();
        let mut names = Vec::new();
        for (index, write) in indexed(writes).filter(|(_, write)| write.changes_state()) {
            writers.push(index);
            kinds.push(&*write.entity.kind);
            names.extend(write.indexes.iter().map(|update| &*update.name));
            maintainers.resize(names.len(), index);
        }
        let writers = self.bind_array(writers, "int");
        let kinds = self.bind_array(kinds, "text");
        let maintainers = self.bind_array(maintainers, "int");
        let names = self.bind_array(names, "text");
        self.text += &format!(
            ", missed AS (
                UPDATE akt_indexes x SET state = 'stale' WHERE kind = ANY ({kinds}) AND state <> 'stale' AND (
                    SELECT true FROM unnest({writers}, {kinds}) w (i, kind) WHERE w.kind = x.kind
                        AND (w.i, x.name) NOT IN (SELECT unnest({maintainers}), unnest({names})) AND {IS_ACCEPTED}
                    LIMIT 1
                )
            )"
        );
    }

    fn write_index_values(&mut self, writes: &'a [Write]) {
        let rows = table!(self, for (index, write, entry) in each(writes, index_values) =>
            i: int = index,
            kind: text = &*write.entity.kind,
            name: text = entry.name,
            key: bytea = &*write.entity.key,
            sequence: bigint = int(write.sequence),
            value: bytea = entry.value
        );
        // `OFFSET 0` keeps the order of the entities, in which a build locks these rows too.
        self.text += &format!(
            ", index_values AS (
                INSERT INTO akt_index_values SELECT x.id, key, sequence + 1, value FROM {rows}, LATERAL (
                    SELECT id FROM akt_indexes WHERE kind = w.kind AND (w.name IS NULL OR name = w.name) OFFSET 0
                ) x WHERE {IS_ACCEPTED}
                ON CONFLICT (index_id, key) DO UPDATE SET sequence = excluded.sequence, value = excluded.value
            )"
        );
    }

    /// Returns a condition for the writes whose required records exist.
    fn has_required_records(&mut self, writes: &'a [Write]) -> String {
        if each(writes, Write::required_records).next().is_none() {
            return "true".to_owned();
        }
        let required = table!(self, for (index, _, (owner, record)) in each(writes, Write::required_records) =>
            i: int = index,
            kind: text = &*owner.kind,
            key: bytea = &*owner.key,
            name: bytea = &**record
        );
        format!(
            "w.i <> ALL (ARRAY (SELECT i FROM {required} WHERE (
                SELECT true FROM akt_records r WHERE (r.kind, r.key, r.name) = (w.kind, w.key, w.name)
            ) IS NULL))"
        )
    }

    /// Returns a `WITH` clause for the writes whose whole transaction matches. It locks their rows, and
    /// its aggregate has read all of them before the first is updated.
    fn lock_complete_groups(&mut self, writes: &'a [Write], groups: &[Group]) -> String {
        let rows = table!(self, for ((index, write), group) in indexed(writes).zip(groups) =>
            i: int = index,
            kind: text = &*write.entity.kind,
            key: bytea = &*write.entity.key,
            epoch: bigint = int(write.epoch),
            sequence: bigint = int(write.sequence),
            number: bigint = int(group.number),
            size: bigint = int(group.writes)
        );
        let may_apply = self.preconditions(writes, groups);
        format!(
            "WITH complete AS MATERIALIZED (
                SELECT unnest(array_agg(i)) AS i FROM {rows}, {LOCKED_ROW}
                WHERE {may_apply} GROUP BY number, size HAVING count(*) = size
            )"
        )
    }

    /// Returns a condition that does the same for a single transaction, which needs no grouping.
    fn lock_only_group(&mut self, writes: &'a [Write], groups: &[Group]) -> String {
        let rows = table!(self, for (index, write) in indexed(writes) =>
            i: int = index,
            kind: text = &*write.entity.kind,
            key: bytea = &*write.entity.key,
            epoch: bigint = int(write.epoch),
            sequence: bigint = int(write.sequence)
        );
        let may_apply = self.preconditions(writes, groups);
        let size = self.bind_scalar(int(writes.len()), "bigint");
        format!("(SELECT count(*) FROM {rows}, {LOCKED_ROW} WHERE {may_apply}) = {size}")
    }

    fn update_entities(&mut self, writes: &'a [Write], groups: &[Group]) {
        let mut complete = String::new();
        let may_apply = if groups.is_empty() {
            self.preconditions(writes, groups)
        } else if groups.iter().all(|group| group.writes == writes.len()) {
            self.lock_only_group(writes, groups)
        } else {
            complete = self.lock_complete_groups(writes, groups);
            "(w.i IN (SELECT i FROM complete)) IS TRUE".to_owned()
        };
        let rows = table!(self, for (index, write) in indexed(writes) =>
            i: int = index,
            kind: text = &*write.entity.kind,
            key: bytea = &*write.entity.key,
            epoch: bigint = int(write.epoch),
            sequence: bigint = int(write.sequence),
            last_event: bigint = int(write.last_event),
            state_event: bigint = write.snapshot.as_ref().map(|snapshot| int(snapshot.event)),
            state: bytea = write.snapshot.as_ref().and_then(|snapshot| snapshot.state.as_deref()),
            summary: bytea = write.summary.as_deref()
        );
        // A database without the schema's revisions has no such column, and gets no summaries.
        let has_summary = writes.iter().any(|write| write.summary.is_some());
        let summary = if has_summary {
            "summary = coalesce(w.summary, e.summary),"
        } else {
            ""
        };
        // `slices` recognizes a running commit by these first words. Keeping an equal state spares the
        // server from storing and logging a large one again.
        self.text += &format!(
            "WITH accepted AS ({complete}
                UPDATE akt_entities e SET sequence = e.sequence + 1, last_event = w.last_event, {summary}
                    state_event = coalesce(w.state_event, e.state_event),
                    state = CASE WHEN w.state_event IS NULL OR e.state = w.state THEN e.state ELSE w.state END
                FROM {rows}
                WHERE e.kind = ANY (ARRAY[w.kind]) AND (e.key, e.epoch, e.sequence) = (w.key, w.epoch, w.sequence)
                    AND {may_apply}
                RETURNING w.i
            )"
        );
    }

    /// A slice's row stays locked until the commit, so positions are in commit order.
    ///
    /// All writers take turns at these rows, so they have their own lock timeout, if any. The server
    /// gets here last: it runs the main query, and then the remaining changes in reverse order.
    fn append_events(&mut self, writes: &'a [Write], timeout: Option<Duration>) {
        let timeout = timeout.map_or(0, |timeout| timeout.as_millis());
        let rows = table!(self, for (index, write, event) in each(writes, Write::numbered_events) =>
            i: int = index,
            kind: text = &*write.entity.kind,
            key: bytea = &*write.entity.key,
            number: bigint = int(event.0),
            slice: bigint = int(write.entity.slice()),
            millis: bigint = int(write.time),
            is_expired: boolean = event.0 <= write.delete_events_to,
            data: bytea = &**event.1
        );
        self.text += &format!(
            ", events AS (
                SELECT *, dense_rank() OVER (ORDER BY slice, kind COLLATE \"C\") AS slot, row_number()
                    OVER (PARTITION BY slice, kind COLLATE \"C\" ORDER BY i DESC, number DESC) AS rank
                FROM {rows} WHERE {IS_ACCEPTED}
            ), slices AS (
                INSERT INTO akt_slices AS s
                SELECT kind, slice, count(*) FROM events
                WHERE (SELECT set_config('lock_timeout', '{timeout}', true)) IS NOT NULL
                GROUP BY slot, slice, kind ORDER BY slot
                ON CONFLICT (kind, slice) DO UPDATE SET position = s.position + excluded.position
                RETURNING kind, slice, position
            ), appended AS (
                INSERT INTO akt_events
                SELECT kind, key, number, slice,
                    (ARRAY (SELECT position FROM slices ORDER BY slice, kind))[slot] + 1 - rank,
                    millis, data, is_expired
                FROM events e WHERE NOT is_expired OR (
                    SELECT true FROM akt_offsets o WHERE (o.kind, o.slice) = (e.kind, e.slice) LIMIT 1
                )
            )"
        );
    }

    /// Starting after the last expired event keeps a projection's backlog from slowing writes.
    /// The cast prevents the use of the index of all expired events.
    fn delete_events(&mut self, writes: &'a [Write]) {
        let deleting = indexed(writes).filter(|(_, write)| write.delete_events_to > 0);
        let rows = table!(self, for (index, write) in deleting =>
            i: int = index,
            kind: text = &*write.entity.kind,
            key: bytea = &*write.entity.key,
            number: bigint = int(write.delete_events_to)
        );
        self.text += &format!(
            ", outdated AS (
                SELECT e.* FROM {rows}, LATERAL (
                    SELECT tableoid AS relation, ctid AS id, position > coalesce((
                        SELECT min(position) FROM akt_offsets o WHERE (o.kind, o.slice) = (e.kind, e.slice)
                    ), position) AS is_unread
                    FROM akt_events e
                    WHERE (kind, key) = (w.kind, w.key) AND number <= w.number AND number > coalesce((
                        SELECT number FROM akt_events
                        WHERE (kind, key) = (w.kind, w.key) AND number <= w.number AND is_expired::int = 1
                        ORDER BY number DESC LIMIT 1
                    ), 0) ORDER BY number OFFSET 0
                ) e WHERE {IS_ACCEPTED}
            ), trimmed AS (
                DELETE FROM akt_events USING outdated
                WHERE (tableoid, ctid) = (relation, id) AND NOT is_unread
            ), expired AS (
                UPDATE akt_events SET is_expired = true FROM outdated
                WHERE (tableoid, ctid) = (relation, id) AND is_unread
            )"
        );
    }

    fn write_records(&mut self, writes: &'a [Write]) {
        let deleted = table!(self, for (index, write, record) in each(writes, |write| &write.delete) =>
            i: int = index,
            kind: text = &*write.entity.kind,
            key: bytea = &*write.entity.key,
            name: bytea = &**record
        );
        let put = table!(self, for (index, write, record) in each(writes, |write| &write.put) =>
            i: int = index,
            kind: text = &*record.entity.kind,
            key: bytea = &*record.entity.key,
            name: bytea = &*record.name,
            due: bigint = record.due.map(int),
            wake: bigint = write.wake_time(record).map(int),
            data: bytea = &*record.data
        );
        self.text += &format!(
            ", deleted AS (
                DELETE FROM akt_records r USING {deleted}
                WHERE {IS_ACCEPTED} AND r.kind = ANY (ARRAY[w.kind]) AND (r.key, r.name) = (w.key, w.name)
            ), put AS (
                INSERT INTO akt_records (kind, key, name, due, wake, data)
                SELECT kind, key, name, due, wake, data FROM {put} WHERE {IS_ACCEPTED}
                ON CONFLICT (kind, key, name)
                DO UPDATE SET due = excluded.due, wake = excluded.wake, data = excluded.data
            )"
        );
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::WriteOutcome::{Committed, Conflict};
    use super::{EntityId, Write, refuse_duplicates};

    #[test]
    fn one_transaction_gets_each_version_of_a_row() {
        let write = |kind: &'static str, epoch: u64| {
            Write::new(EntityId::new(kind, Bytes::new()), epoch, 0)
        };
        let transactions = [
            vec![write("a", 1), write("shared", 1)],
            vec![write("b", 1), write("shared", 1)],
            vec![write("c", 1), write("shared", 2)],
        ];
        assert_eq!(
            refuse_duplicates(&transactions),
            [Committed, Conflict, Committed]
        );
    }
}
