//! Commits a batch, with one transaction for each shard and one for the writes that span shards.
//!
//! A transaction reads what its writes depend on, lets a [`Plan`] decide on them, and applies all
//! changes in one bulk write. It holds locks only from then until its commit.
//!
//! # Safety argument
//!
//! - The server aborts a transaction that writes a document which has changed since its snapshot.
//!   Each accepted write updates its entity, so the epoch and sequence that it matched are current.
//! - The same holds for a slice's counter, so positions are in commit order and have no gaps.
//! - A refused write changes nothing, so nothing validates its snapshot, which a router may take in
//!   the past. It is therefore checked again, on a snapshot that follows the first read.

mod plan;

use std::collections::{BTreeMap, BTreeSet};

use akt::persistence::store::{Write, WriteOutcome};
use akt::persistence::{StoreError, StoreErrorKind};
use bytes::Bytes;
use futures_util::future::join_all;
use mongodb::ClientSession;
use mongodb::bson::{Timestamp, serialize_to_document};

use self::plan::{Inputs, Plan};
use crate::backend::Backend;
use crate::error::unavailable;
use crate::operation::on_cancel;
use crate::routing::Routes;
use crate::transaction::Transaction;
use crate::{layout, unique};

/// MongoDB's limit on a document, less an allowance for its ID and its other fields.
const VALUE_BYTES: usize = (16 << 20) - (64 << 10);

/// The part of a batch that shares a MongoDB transaction.
#[derive(Default)]
struct Group {
    /// The place in the batch of each of `transactions`.
    places: Vec<usize>,
    transactions: Vec<Vec<Write>>,
}

/// Returns the IDs of the records that must exist, or else the write conflicts.
fn required_ids(write: &Write) -> impl Iterator<Item = String> {
    let own = write.require.iter().map(|name| (&write.entity, name));
    let others = write.depends_on.iter().map(|id| (&id.entity, &id.name));
    own.chain(others)
        .map(|(entity, name)| layout::record_id(entity, name))
}

impl Group {
    fn writes(&self) -> impl Iterator<Item = &Write> {
        self.transactions.iter().flatten()
    }

    fn appended_slices(&self) -> BTreeSet<usize> {
        let appending = self.writes().filter(|write| !write.events.is_empty());
        appending
            .map(|write| usize::from(write.entity.slice()))
            .collect()
    }

    fn trimmed_kinds(&self) -> BTreeSet<String> {
        let trimming = self.writes().filter(|write| write.delete_events_to > 0);
        trimming
            .map(|write| write.entity.kind.to_string())
            .collect()
    }
}

pub(crate) fn ids_to_read(write: &Write) -> Vec<String> {
    let entity = &write.entity;
    let mut ids = vec![
        layout::entity_id(entity),
        layout::catalog_id(&entity.kind, entity.slice()),
    ];
    if !write.events.is_empty() {
        ids.push(layout::head_id(&entity.kind, entity.slice()));
    }
    ids.extend(required_ids(write));
    // Reading from a recipient's shard advances the cluster time past its earlier records.
    for record in &write.put {
        ids.push(layout::record_id(&record.entity, &record.name));
    }
    ids
}

impl Backend {
    pub(crate) async fn commit_all(
        &self,
        transactions: Vec<Vec<Write>>,
    ) -> Result<Vec<WriteOutcome>, StoreError> {
        transactions.iter().flatten().try_for_each(check_size)?;
        let routes = self.routes();
        let groups = split(&routes, transactions);
        let mut running = Vec::new();
        for group in &groups {
            running.push(self.commit_group(group));
        }
        let results = join_all(running).await;
        merge(&groups, results)
    }

    async fn commit_group(&self, group: &Group) -> Result<Vec<WriteOutcome>, StoreError> {
        let mut transaction = self.transaction().await?;
        // All groups take these locks in ascending order.
        let mut locks = Vec::new();
        for slice in group.appended_slices() {
            if let Some(lock) = self.shared.appends.get(slice) {
                locks.push(lock.lock().await);
            }
        }
        // The server may not reply for a long time, and other commits must not wait for that.
        let session = transaction.session_id();
        let release = async move {
            drop(locks);
            self.kill_during_outage(session).await;
        };
        let attempts = Box::pin(self.attempt_group(&mut transaction, group));
        let result = on_cancel(attempts, release).await;
        if result.as_ref().is_err_and(StoreError::may_have_written) {
            transaction.withhold_session();
        }
        result
    }

    async fn attempt_group(
        &self,
        transaction: &mut Transaction<'_>,
        group: &Group,
    ) -> Result<Vec<WriteOutcome>, StoreError> {
        let mut is_current = !self.is_sharded;
        loop {
            let result = self
                .commit_in(transaction.begin().await?, group, is_current)
                .await;
            if matches!(result, Ok(None)) {
                transaction.abort().await;
                is_current = true;
            } else if let Some(outcomes) = transaction.finish(result).await?.flatten() {
                return Ok(outcomes);
            }
        }
    }

    /// Returns `None` instead of refusing a write on a snapshot that may not be current.
    async fn commit_in(
        &self,
        session: &mut ClientSession,
        group: &Group,
        is_current: bool,
    ) -> Result<Option<Vec<WriteOutcome>>, StoreError> {
        let ids = group.writes().flat_map(ids_to_read).collect();
        let found = self.fetch_headers(session, ids).await?;
        let mut read_by_all = BTreeMap::new();
        for kind in group.trimmed_kinds() {
            let positions = self.read_by_all(session, &kind, &[]).await?;
            read_by_all.insert(kind, positions);
        }
        let claims = group.writes().flat_map(unique::claims).collect();
        let holders = self.holders(session, claims).await?;
        let inputs = Inputs {
            found,
            holders,
            read_by_all,
            time: cluster_time(session)?,
        };
        let mut plan = Plan::new(self, &inputs);
        let mut outcomes = Vec::new();
        for writes in &group.transactions {
            outcomes.push(plan.add(writes)?);
        }
        if !is_current && outcomes.contains(&WriteOutcome::Conflict) {
            return Ok(None);
        }
        let mut changes = Vec::new();
        if let Some(slice) = plan.guarded_slice() {
            changes.push(self.guard_model(slice).await);
        }
        changes.extend(plan.into_changes());
        self.apply_in(session, changes).await?;
        Ok(Some(outcomes))
    }
}

/// Returns the latest time that `session` has seen. Its transaction will commit at a later one.
pub(crate) fn cluster_time(session: &ClientSession) -> Result<Timestamp, StoreError> {
    // The driver has no accessor for the timestamp.
    let signed = session
        .cluster_time()
        .and_then(|time| serialize_to_document(time).ok());
    let time = signed.and_then(|signed| signed.get_timestamp("clusterTime").ok());
    time.ok_or_else(|| unavailable("the server has reported no cluster time"))
}

fn check_size(write: &Write) -> Result<(), StoreError> {
    let state = write
        .snapshot
        .as_ref()
        .and_then(|snapshot| snapshot.state.as_ref());
    let records = write.put.iter().map(|record| &record.data);
    let largest = records
        .chain(&write.events)
        .chain(state)
        .map(Bytes::len)
        .max()
        .unwrap_or(0);
    if largest <= VALUE_BYTES {
        return Ok(());
    }
    let detail =
        format!("a value of {largest} bytes does not fit a MongoDB document, whose limit is 16 MB");
    Err(StoreError::new(StoreErrorKind::Rejected, detail))
}

/// Returns the only shard that `writes` need, if there is one.
pub(crate) fn only_shard<'a>(routes: &'a Routes, writes: &[Write]) -> Option<&'a str> {
    let shard = routes.shard(&writes.first()?.entity);
    let is_local = |write: &Write| {
        routes.shard(&write.entity) == shard
            && write
                .put
                .iter()
                .all(|record| routes.record_shard(record) == shard)
            && unique::claims(write).is_empty()
    };
    (routes.is_single_shard() || writes.iter().all(is_local)).then_some(shard)
}

fn split(routes: &Routes, transactions: Vec<Vec<Write>>) -> Vec<Group> {
    let mut groups = BTreeMap::<Option<&str>, Group>::new();
    for (place, writes) in transactions.into_iter().enumerate() {
        let group = groups.entry(only_shard(routes, &writes)).or_default();
        group.places.push(place);
        group.transactions.push(writes);
    }
    groups.into_values().collect()
}

/// Restores the order of the batch. An error applies to the whole batch, so its outcome is unknown
/// if any group may have committed.
fn merge(
    groups: &[Group],
    results: Vec<Result<Vec<WriteOutcome>, StoreError>>,
) -> Result<Vec<WriteOutcome>, StoreError> {
    let may_have_written = results.iter().any(|result| match result {
        Ok(outcomes) => outcomes.contains(&WriteOutcome::Committed),
        Err(error) => error.may_have_written(),
    });
    let mut ordered = BTreeMap::<usize, WriteOutcome>::new();
    for (group, result) in groups.iter().zip(results) {
        match result {
            Ok(outcomes) => ordered.extend(group.places.iter().copied().zip(outcomes)),
            Err(error) if may_have_written && !error.may_have_written() => {
                let detail = "a part of the batch failed on another shard";
                return Err(
                    StoreError::new(StoreErrorKind::OutcomeUnknown, detail).with_source(error)
                );
            }
            Err(error) => return Err(error),
        }
    }
    Ok(ordered.into_values().collect())
}

#[cfg(test)]
mod tests {
    use super::WriteOutcome::{Committed, Conflict};
    use super::{Group, merge, unavailable};

    fn groups() -> [Group; 2] {
        [1, 0].map(|place| Group {
            places: vec![place],
            transactions: Vec::new(),
        })
    }

    #[test]
    fn outcomes_have_the_order_of_the_batch() {
        let merged = merge(&groups(), vec![Ok(vec![Conflict]), Ok(vec![Committed])]);
        assert_eq!(merged.unwrap(), [Committed, Conflict]);
    }

    #[test]
    fn partly_committed_batch_has_an_unknown_outcome() {
        for outcome in [Committed, Conflict] {
            let merged = merge(&groups(), vec![Err(unavailable("down")), Ok(vec![outcome])]);
            assert_eq!(merged.unwrap_err().may_have_written(), outcome == Committed);
        }
    }
}
