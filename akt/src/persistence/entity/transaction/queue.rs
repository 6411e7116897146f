//! Commits the transactions of a chain in order, and as many as possible together.
//!
//! A transaction that has seen uncommitted changes waits here until those are committed. Its
//! coordinator then forms a *group* with the waiting transactions that build on it, merges their
//! writes by entity, and submits them as one transaction of the store.
//!
//! A transaction joins a group only if each part that it builds on is committed or in the group. The
//! group is atomic, so no write is committed without the earlier ones, and an activation still has at
//! most one write in flight. The store checks the epoch of every grain, as for a single transaction.
//!
//! A store that refuses a group does not say for which write. Its transactions are then submitted one
//! by one, so that a stale grain aborts only its own transaction and those that build on it.
//!
//! A transaction stops waiting once a grain that it builds on waits for the store to return. It is then
//! aborted, unless a group has taken it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::{Earlier, LocalPart};
use crate::actor::admission::Operation;
use crate::actor::step::StepNumber;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::{STORE_BATCH, STORE_BATCH_BYTES};
use crate::base::rng::Rng;
use crate::persistence::entity::env::Env;
use crate::persistence::entity::proto::write_size;
use crate::persistence::index::{has_claims, merge_updates, submit_claims};
use crate::persistence::store::{EntityId, Write, WriteOutcome};

type Outcome = Result<WriteOutcome, StoreError>;

/// A node's waiting transactions, each after those that it builds on. The chains bound their number.
#[derive(Default)]
pub(in crate::persistence) struct CommitQueue(Mutex<Vec<Waiting>>);

struct Waiting {
    transaction: Arc<Transaction>,
    /// Gets the outcome of the group that takes the transaction.
    coordinator: oneshot::Sender<Outcome>,
}

struct Transaction {
    writes: Vec<Write>,
    /// The writers on this node. The others stay locked, so they build on nothing uncommitted.
    parts: Vec<LocalPart>,
}

impl Transaction {
    fn part_of(&self, entity: &EntityId) -> Option<&LocalPart> {
        self.parts.iter().find(|part| part.entity.id == *entity)
    }

    async fn wait_for_earlier(&self) -> Result<(), StoreError> {
        for part in &self.parts {
            part.wait_for_earlier().await?;
        }
        Ok(())
    }
}

#[derive(Default)]
struct Group {
    writers: BTreeMap<EntityId, Writer>,
    bytes: usize,
}

/// The merged parts of one entity.
struct Writer {
    write: Write,
    /// Both are `None` for a grain on another node.
    first: Option<StepNumber>,
    last: Option<LocalPart>,
}

impl Group {
    fn of(transaction: &Transaction) -> Self {
        let mut group = Self::default();
        group.add(transaction);
        group
    }

    fn accepts(&self, transaction: &Transaction) -> bool {
        let is_shared = |write: &Write| self.writers.contains_key(&write.entity);
        let is_next = |write: &Write| {
            let part = transaction.part_of(&write.entity);
            match self.writers.get(&write.entity) {
                Some(writer) => part
                    .zip(writer.last.as_ref())
                    .is_some_and(|(part, last)| part.follows(last)),
                None => part
                    .and_then(|part| part.earlier.as_ref())
                    .is_none_or(Earlier::is_committed),
            }
        };
        self.writers.len() < STORE_BATCH
            && self.bytes < STORE_BATCH_BYTES
            && transaction.writes.iter().any(is_shared)
            && transaction.writes.iter().all(is_next)
    }

    fn add(&mut self, transaction: &Transaction) {
        for write in transaction.writes.iter().cloned() {
            self.bytes += write_size(&write);
            let last = transaction.part_of(&write.entity).cloned();
            match self.writers.entry(write.entity.clone()) {
                Entry::Occupied(entry) => {
                    let writer = entry.into_mut();
                    append(&mut writer.write, write);
                    writer.last = last;
                }
                Entry::Vacant(entry) => {
                    let first = last.as_ref().map(|part| part.step);
                    entry.insert(Writer { write, first, last });
                }
            }
        }
    }

    fn into_writes(self) -> Vec<Write> {
        let finish = |mut writer: Writer| {
            if let Some(first) = writer.first
                && let Some(last) = &writer.last
            {
                let random = Rng::fresh().next_u64();
                last.entity
                    .core()
                    .sequence_parts(first, last.step, &mut writer.write, random);
            }
            writer.write
        };
        self.writers.into_values().map(finish).collect()
    }
}

/// Adds the changes of the entity's next step to `write`, which keeps its conditions.
fn append(write: &mut Write, later: Write) {
    // There is no `..`, so that a new field cannot be forgotten.
    let Write {
        entity: _,
        epoch: _,
        sequence: _,
        key_id: _,
        snapshot,
        events,
        last_event,
        delete_events_to,
        put,
        delete,
        require,
        depends_on,
        indexes,
        time,
        summary,
    } = later;
    debug_assert!(require.is_empty(), "a transaction handles no stored call");
    // A name is unique among the records that one entity writes.
    let replaced: BTreeSet<_> = put
        .iter()
        .map(|record| &record.name)
        .chain(&delete)
        .collect();
    write.put.retain(|record| !replaced.contains(&record.name));
    write.delete.retain(|name| !replaced.contains(name));
    write.put.extend(put);
    write.delete.extend(delete);
    write.snapshot = snapshot.or(write.snapshot.take());
    write.events.extend(events);
    write.depends_on.extend(depends_on);
    merge_updates(&mut write.indexes, indexes);
    write.last_event = last_event;
    write.delete_events_to = write.delete_events_to.max(delete_events_to);
    write.time = time;
    write.summary = summary;
}

impl CommitQueue {
    fn push(&self, transaction: Arc<Transaction>) -> oneshot::Receiver<Outcome> {
        let (coordinator, outcome) = oneshot::channel();
        self.0.lock().push(Waiting {
            transaction,
            coordinator,
        });
        outcome
    }

    /// Returns `false` if a group has taken the transaction.
    fn remove(&self, transaction: &Arc<Transaction>) -> bool {
        let mut queue = self.0.lock();
        let before = queue.len();
        queue.retain(|waiting| !Arc::ptr_eq(&waiting.transaction, transaction));
        queue.len() < before
    }

    /// Adds the transactions that build on `group` to it, and returns them.
    fn fill(&self, group: &mut Group) -> Vec<Waiting> {
        let joins = |waiting: &mut Waiting| {
            let is_accepted = group.accepts(&waiting.transaction);
            if is_accepted {
                group.add(&waiting.transaction);
            }
            is_accepted
        };
        self.0.lock().extract_if(.., joins).collect()
    }
}

/// Commits a transaction that this entity coordinates, after those that it builds on.
pub(super) async fn commit_in_order(
    entity: &Env,
    writes: Vec<Write>,
    parts: Vec<LocalPart>,
) -> Outcome {
    if writes.iter().any(has_claims) {
        return Box::pin(commit_claims(entity, Transaction { writes, parts })).await;
    }
    if parts.iter().all(|part| part.earlier.is_none()) {
        parts.iter().for_each(LocalPart::note_queued);
        return submit_transaction(entity, writes).await;
    }
    let queue = &entity.journal.commit_queue;
    let transaction = Arc::new(Transaction { writes, parts });
    let shared = queue.push(Arc::clone(&transaction));
    transaction.parts.iter().for_each(LocalPart::note_queued);
    let earlier = transaction.wait_for_earlier().await;
    let outcome = if queue.remove(&transaction) {
        earlier.clone()?;
        let mut group = Group::of(&transaction);
        let others = queue.fill(&mut group);
        let outcome = submit_transaction(entity, group.into_writes()).await;
        if others.is_empty() {
            return outcome;
        }
        for other in others {
            drop(other.coordinator.send(outcome.clone()));
        }
        outcome
    } else {
        let lost = |_| StoreError::new(StoreErrorKind::OutcomeUnknown, "the store gave no result");
        shared.await.map_err(lost)?
    };
    if outcome? == WriteOutcome::Committed {
        return Ok(WriteOutcome::Committed);
    }
    // The refusal may concern another transaction of the group.
    earlier?;
    let writes = Group::of(&transaction).into_writes();
    submit_transaction(entity, writes).await
}

/// Keeps the grains locked and joins no group, so that a taken value aborts no other transaction.
async fn commit_claims(entity: &Env, transaction: Transaction) -> Outcome {
    transaction.wait_for_earlier().await?;
    let writes = Group::of(&transaction).into_writes();
    let store = &*entity.journal.connect().await?.store;
    submit_claims(store, &writes, || {
        submit_transaction(entity, writes.clone())
    })
    .await
}

async fn submit_transaction(entity: &Env, writes: Vec<Write>) -> Outcome {
    let transactions = &entity.journal.connect().await?.transactions;
    let bytes = writes.iter().map(write_size).sum();
    let permit = entity.journal.admission.force(None);
    let outcome = transactions
        .submit(entity.id.clone(), writes, bytes)
        .await?;
    if outcome == WriteOutcome::Committed {
        permit.succeed(Operation::Write);
    }
    Ok(outcome)
}
