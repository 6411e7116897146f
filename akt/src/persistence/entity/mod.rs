//! One activation of a durable actor: its uncommitted changes and its held outputs.
//!
//! ```text
//! handler ──▶ open ── step ends ──▶ pending ── driver ──▶ store ──▶ outputs are released
//! ```
//!
//! At most one write is in flight. The steps that end meanwhile are merged into the next. After a
//! failed write, the activation is never used again. A step in a [`transaction`] takes another path,
//! and so does one with a [`claim`] to a unique value, or one that is [discarded](discard).
//!
//! # Why a stale owner cannot commit
//!
//! This does not depend on the cluster: two nodes may run the same entity. Its row in the store has
//! an *epoch* and a *sequence*.
//!
//! 1. A load raises the epoch, and then reads the row ([`recovery`]).
//! 2. A write names the epoch and the sequence that its activation last saw. The store applies it
//!    only if both still match, and increments the sequence ([`driver`]).
//! 3. A step's replies and messages are held until its write and all earlier ones are confirmed.
//!
//! So an earlier activation's write either precedes the next load, which then reads it, or conflicts.
//! After a conflict, the held outputs fail and the state is discarded.
//!
//! The store does not know which node is the rightful owner: it fences all but the latest load. If a
//! previous owner loads late, the new owner's write conflicts instead, and no commit is lost.
//!
//! Three cases raise the epoch after the load, and none overwrites a commit that it has not read:
//!
//! - The first write of an entity that had no row (`create_row`), and a lease holder that takes the
//!   epoch back (`write_as_owner`). Both continue only if the sequence is unchanged.
//! - A transaction whose outcome is unknown (`find_outcome`). It continues only if the row holds its
//!   own write, identified by a random ID, and nothing else has loaded or written it since.
//!
//! A step that writes nothing does not reach the store, so a stale activation can still serve reads.
//! It checks the store when the node learns of a possible second owner ([`Status::Contested`]).
//! A strict one checks for each message while [another cluster](super::sharing) may host it.

mod admission;
mod changes;
mod claim;
mod discard;
mod driver;
mod entry_reads;
mod entry_writes;
mod failures;
mod fold;
mod gate;
mod idle;
mod inbox;
mod indexes;
mod keys;
mod numbers;
mod open;
mod outputs;
mod pipeline;
mod recovery;
mod reminders;
mod respond;
mod row;
mod shared_commit;
mod snapshot;
mod stash;
mod steps;
mod tasks;
pub(crate) mod transaction;
mod undo;

use std::any::Any;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;

use self::admission::Turn;
use self::changes::Changes;
use self::idle::StateCell;
use self::inbox::Inbox;
use self::keys::Keys;
use self::numbers::{Epoch, Sequence};
use self::open::Open;
use self::outputs::Outputs;
use self::pipeline::Pipeline;
#[cfg(feature = "cluster")]
pub(crate) use self::reminders::NewReminder;
use self::row::{EventCounts, Row};
#[cfg(feature = "saga")]
pub(crate) use self::shared_commit::AwaitedResponse;
pub(super) use self::snapshot::Carried;
#[cfg(feature = "cluster")]
pub(super) use self::snapshot::Snapshots;
#[cfg(all(feature = "cluster", feature = "json"))]
pub(super) use self::snapshot::first_replayable_event;
use self::steps::Steps;
use self::tasks::Tasks;
use self::transaction::Transactions;
use super::journal::{Journal, unix_millis};
use super::restore::Confirmed;
use super::store::{EntityId, Record};
use super::{DurableOptions, StoreError, StoreErrorKind};
use crate::actor::durable::methods::MethodTable;
use crate::actor::durable::output::{ClaimOutcome, Output, Verdict};
use crate::actor::durable::{Gate, OutputGate, StepNumber};
use crate::actor::meter::Measure;
use crate::actor::undo::UndoFlag;
use crate::actor::{ActorPath, AnyRef, AskFault, ReplySink, Ticket};
use crate::base::limits::GRAIN_KEY_BYTES;
use crate::base::time;
use crate::system::ActorSystem;

pub(crate) struct Entity {
    pub(crate) id: EntityId,
    actor: AnyRef,
    system: ActorSystem,
    journal: Arc<Journal>,
    options: &'static DurableOptions,
    methods: &'static MethodTable,
    /// The stored fields as the actor was created, for an entity that has no stored state.
    initial: OnceLock<Arc<Bytes>>,
    carried: Mutex<Carried>,
    /// No user code runs under this lock.
    state: StateCell,
}

#[derive(Default)]
struct State {
    /// The activation before a restart, until its writes have finished.
    previous: Option<Arc<Entity>>,
    row: Row,
    events: EventCounts,
    steps: Steps,
    open: Open,
    pipeline: Pipeline,
    outputs: Outputs,
    transactions: Transactions,
    turn: Turn,
    keys: Keys,
    inbox: Inbox,
    tasks: Tasks,
}

impl State {
    fn may_be_writing(&self) -> bool {
        self.pipeline.is_driving() || self.transactions.has_parts()
    }

    /// Adds a step's changes to the next write.
    fn end_step(&mut self, step: Open) {
        self.keys.end_step(step.counter());
        debug_assert!(self.steps.can_continue(), "no step ends after a failure");
        self.events = self.events.after(step.changes());
        self.steps.end_current();
        if step.blocks_next() {
            // A verification is a write of all pending changes, during which the actor waits.
            self.pipeline.request_verification();
        }
        self.pipeline.pending_mut().append(step.into_changes());
    }
}

impl Entity {
    pub(super) fn new(
        actor: AnyRef,
        options: &'static DurableOptions,
        methods: &'static MethodTable,
        previous: Option<Arc<dyn Gate>>,
    ) -> Result<Self, StoreError> {
        let invalid = |detail| StoreError::new(StoreErrorKind::Config, detail);
        let key = match actor.base().owner() {
            Some(owner) => owner.stored_key(),
            None => actor.path().as_str().into(),
        };
        // The path of an unnamed actor or ancestor differs on every run.
        if actor.base().owner().is_none() && (key.contains(&b'$') || key.len() > GRAIN_KEY_BYTES) {
            return Err(invalid(
                "spawn a durable actor and its ancestors with `.name(…)`, and keep its path within 1,024 bytes",
            ));
        }
        let system =
            ActorSystem::of_services(actor.services()).ok_or_else(|| invalid("no actor system"))?;
        let previous: Option<Arc<Self>> =
            previous.and_then(|gate| (gate as Arc<dyn Any + Send + Sync>).downcast().ok());
        let journal = Journal::of(&system);
        Ok(Self {
            id: EntityId::new(journal.share_kind(actor.type_name()), key),
            actor,
            journal,
            system,
            options,
            methods,
            initial: previous
                .as_ref()
                .map(|entity| entity.initial.clone())
                .unwrap_or_default(),
            carried: Mutex::default(),
            state: StateCell::new(State {
                previous,
                ..State::default()
            }),
        })
    }

    fn path(&self) -> ActorPath {
        self.actor.base().log_path()
    }

    fn time(&self, measure: Measure, start: time::Instant) {
        self.system.time(measure, self.actor.type_name(), start);
    }

    /// For an actor that runs under a lease, returns whether it is still the only activation.
    fn is_exclusive(&self) -> Option<bool> {
        #[cfg(feature = "cluster")]
        if let Some(grant) = self.actor.base().grant() {
            return Some(grant.lease.is_valid() && !self.actor.is_stopped());
        }
        None
    }

    /// Returns `true` if the actor runs under a lease.
    fn is_strict(&self) -> bool {
        #[cfg(feature = "cluster")]
        if self.actor.base().grant().is_some() {
            return true;
        }
        false
    }

    /// Counts the occasions on which the store may have stopped matching the state.
    fn contests(&self) -> u32 {
        let owner = self.actor.base().owner();
        let mut contests = owner.map_or(0, |owner| owner.contests());
        if self.is_strict() {
            contests = contests.wrapping_add(self.journal.sharing.contests());
        }
        contests.wrapping_add(self.journal.restore_detector.restores())
    }

    /// Returns `true` if the row has a committed write, even if its state was deleted since.
    #[cfg(feature = "saga")]
    pub(crate) fn has_commits(&self) -> bool {
        self.state.lock().row.sequence() != Sequence::UNWRITTEN
    }

    /// Returns the row as of the last committed write.
    #[cfg(feature = "saga")]
    pub(crate) fn committed_row(&self) -> super::restore::CommittedRow {
        let write = self.state.lock().row.empty_write(self.id.clone());
        let row = self.confirmed(Epoch::new(write.epoch), Sequence::new(write.sequence));
        super::restore::CommittedRow::new(Arc::clone(&self.journal), row)
    }

    fn confirmed(&self, epoch: Epoch, sequence: Sequence) -> Confirmed {
        Confirmed {
            entity: self.id.clone(),
            epoch: epoch.get(),
            sequence: sequence.get(),
        }
    }

    fn lost_lease(&self) -> Option<AskFault> {
        #[cfg(feature = "cluster")]
        if self
            .actor
            .base()
            .grant()
            .is_some_and(|grant| !grant.lease.is_valid())
        {
            return Some(crate::actor::grant::lease_lost());
        }
        None
    }

    /// Adds the entity's name to an error.
    fn named(&self, error: &StoreError) -> StoreError {
        error.with_detail(format!("{:?}: {}", self.path().as_str(), error.detail()))
    }

    pub(crate) fn now(&self) -> u64 {
        unix_millis(self.system.wall_time())
    }

    pub(super) fn emit(&self, event: Result<Bytes, StoreError>) {
        self.stage(event, Changes::push_event);
    }

    pub(super) fn delete_state(&self) {
        self.state.lock().open.delete_state();
    }

    /// Inserts or replaces a record in the running step. An error fails the step.
    #[cfg(feature = "saga")]
    pub(crate) fn put(&self, record: Result<Record, StoreError>) {
        self.stage(record, Changes::put);
    }

    /// Deletes one of the entity's records in the running step.
    #[cfg(feature = "saga")]
    pub(crate) fn delete(&self, name: Bytes) {
        self.stage(Ok(name), Changes::delete);
    }

    /// Makes the running step's write conflict unless the store has this record of another entity.
    #[cfg(feature = "saga")]
    pub(crate) fn depend_on(&self, record: super::store::RecordId) {
        self.stage(Ok(record), Changes::depend_on);
    }

    /// Makes the running step write, and reports the outcome.
    fn probe(self: Arc<Self>, sink: Option<Box<dyn ReplySink>>) {
        self.state.lock().open.changes_mut().force_write();
        let Some(sink) = sink else { return };
        let report = move |verdict: Verdict| match verdict {
            Ok(()) => sink.reply(&mut |_| Ok(())),
            Err(fault) => sink.fault(fault),
        };
        let step = self.step();
        self.hold(step, Output::Run(Box::new(report)));
    }

    /// Adds a change to the running step. An error fails the step when it ends.
    fn stage<T>(&self, value: Result<T, StoreError>, add: fn(&mut Changes, T)) {
        let open = &mut self.state.lock().open;
        if let Some(value) = open.accept(value) {
            add(open.changes_mut(), value);
        }
    }

    fn ticket(self: &Arc<Self>, step: StepNumber) -> Ticket {
        Ticket {
            gate: Arc::clone(self) as _,
            step,
            undone: UndoFlag::default(),
            tells: None,
        }
    }

    /// Writes the records that the reply to the call of `step` causes. They commit with the step
    /// that sends the reply, or else on their own.
    fn write_with_reply(
        self: &Arc<Self>,
        step: StepNumber,
        claim: &ClaimOutcome,
        records: impl FnOnce(&mut State) -> Vec<Record>,
    ) {
        let is_in_step = self.ticket(step).running().is_some();
        let mut state = self.state.lock();
        // The call of a deferred reply may already have failed.
        if claim.check().is_err() {
            return;
        }
        let records = records(&mut state);
        if !state.steps.has_ended(step) {
            records
                .into_iter()
                .for_each(|record| state.open.put_for_call(record));
        } else if is_in_step {
            records
                .into_iter()
                .for_each(|record| state.open.changes_mut().put(record));
        } else if !records.is_empty() {
            records
                .into_iter()
                .for_each(|record| state.pipeline.pending_mut().put(record));
            self.drive(state);
        }
    }
}
