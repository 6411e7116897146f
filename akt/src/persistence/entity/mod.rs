//! One activation of a durable actor: its uncommitted changes and its held outputs.
//!
//! ```text
//! handler ──▶ open ── step ends ──▶ pending ── driver ──▶ store ──▶ outputs are released
//! ```
//!
//! At most one write is in flight. The steps that end meanwhile are merged into the next. After a
//! failed write, the activation is never used again. A step in a [`transaction`] takes another path.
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

mod admission;
mod changes;
mod driver;
mod failures;
mod idle;
mod inbox;
mod keys;
mod recovery;
mod reminders;
mod respond;
mod snapshot;
mod stash;
pub(crate) mod transaction;

use std::any::Any;
use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use self::admission::Turn;
use self::changes::Changes;
use self::idle::StateCell;
use self::inbox::Inbox;
use self::keys::{Counter, Keys};
#[cfg(feature = "cluster")]
pub(crate) use self::reminders::NewReminder;
pub(super) use self::snapshot::Carried;
#[cfg(feature = "cluster")]
pub(super) use self::snapshot::Snapshots;
#[cfg(all(feature = "cluster", feature = "json"))]
pub(super) use self::snapshot::first_replayable_event;
use self::stash::ReplyUse;
use self::transaction::{Joined, Phase};
use super::format::{self, Envelope, MALFORMED_ENVELOPE, named_call, rejected};
use super::journal::{Journal, unix_millis};
use super::restore::Confirmed;
use super::store::{EntityId, Record, Snapshot};
use super::stored_call::StoredCall;
use super::{DurableOptions, StoreError, StoreErrorKind};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::durable::methods::MethodTable;
use crate::actor::durable::output::{OpenReply, Output, Verdict};
use crate::actor::durable::{Access, Decision, Gate, Status};
use crate::actor::meter::Measure;
use crate::actor::{ActorPath, AnyRef, AskFault, InboundCall, ReplySink, StoredState, Ticket};
use crate::base::limits::{
    DURABLE_OUTPUTS_MAX, DURABLE_PENDING_BYTES, DURABLE_PENDING_OUTPUTS, GRAIN_KEY_BYTES,
};
use crate::base::time;
use crate::system::ActorSystem;

/// Lower than any epoch in a store.
const NO_ROW: u64 = 0;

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
    /// The epoch at which the state was loaded, and the one that writes must match. Both are
    /// [`NO_ROW`] for an entity that the store does not have, the second until the first write.
    epoch: u64,
    write_epoch: u64,
    sequence: u64,
    /// The numbers of the last event and of the last snapshot's event, including pending ones.
    last_event: u64,
    snapshot_event: u64,
    /// The last step that ended, and the last that is committed.
    ended: u64,
    committed: u64,
    open: Open,
    pending: Changes,
    /// Ordered by step.
    outputs: VecDeque<(u64, Output)>,
    /// The error for the steps after `ended`.
    rolled_back: Option<AskFault>,
    /// A failed write, and the last step that it contained.
    failure: Option<(StoreError, u64)>,
    is_driving: bool,
    is_releasing: bool,
    is_awaited: bool,
    /// Dropped when the driver ends. Only the next activation waits for that.
    driver_done: Option<oneshot::Sender<()>>,
    /// A due record was rolled back, so the next activation must read the others.
    wakes_successor: bool,
    /// The owner's count of contests when the state was last known to be current.
    contests: u32,
    verification: Verification,
    phase: Phase,
    turn: Turn,
    keys: Keys,
    inbox: Inbox,
}

/// A check that no other activation has used the entity since this one loaded it.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
enum Verification {
    #[default]
    Done,
    Wanted,
    Running,
}

/// The effects of the running step.
#[derive(Default)]
struct Open {
    changes: Changes,
    /// If the step deletes the state, the number of events that it had emitted by then.
    deleted_after: Option<usize>,
    is_hook: bool,
    error: Option<StoreError>,
    before: Option<Bytes>,
    /// The due record that the step handles.
    record: Option<Box<Record>>,
    /// Why no handler took that record.
    refusal: Option<String>,
    reply: ReplyUse,
    /// The entity's counter, if the step adds an idempotency key.
    counter: Option<Counter>,
    transaction: Option<Box<Joined>>,
}

impl Open {
    fn is_empty(&self) -> bool {
        matches!(
            self,
            Self {
                changes,
                deleted_after: None,
                is_hook: false,
                error: None,
                before: None,
                record: None,
                refusal: None,
                reply: ReplyUse::Held,
                counter: None,
                transaction: None,
            } if changes.is_empty()
        )
    }

    /// Returns the value of a change, unless it or an earlier one fails the step.
    fn accept<T>(&mut self, change: Result<T, StoreError>) -> Option<T> {
        match change {
            _ if self.error.is_some() => {}
            Ok(_) if self.changes.bytes > DURABLE_PENDING_BYTES => {
                let detail = format!(
                    "one handler's events and messages exceed {DURABLE_PENDING_BYTES} bytes"
                );
                self.error = Some(rejected(detail));
            }
            Ok(value) => return Some(value),
            Err(error) => self.error = Some(error),
        }
        None
    }
}

impl State {
    /// Returns `true` during the start hook.
    fn is_starting(&self) -> bool {
        self.ended == 0 && self.open.is_hook
    }

    /// Adds a step's changes to the next write.
    fn end_step(&mut self, step: Open) {
        self.keys.counter = step.counter.or(self.keys.counter);
        if let Some(snapshot) = &step.changes.snapshot {
            self.snapshot_event = snapshot.event;
        }
        self.last_event += step.changes.events.len() as u64;
        self.ended += 1;
        self.pending.append(step.changes);
    }

    /// Returns whether the outputs of `step` are released or fail, or `None` while they must be held.
    ///
    /// A step in a failed write gets that write's error, whose outcome may be unknown. A later step
    /// was never submitted, so it is known not to be written.
    fn verdict(&self, step: u64) -> Option<Verdict> {
        match (&self.rolled_back, &self.failure) {
            _ if step <= self.committed => Some(Ok(())),
            (Some(fault), _) if step > self.ended => Some(Err(fault.clone())),
            (_, Some((error, last))) if step <= *last => Some(Err(AskFault::Store(error.clone()))),
            (_, Some((error, _))) => Some(Err(AskFault::Store(error.clone().unwritten()))),
            _ => None,
        }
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

    /// Counts the occasions on which the store may have stopped matching the state.
    fn contests(&self) -> u32 {
        let owner = self.actor.base().owner();
        let contests = owner.map_or(0, |owner| owner.contests());
        contests.wrapping_add(self.journal.restore_detector.restores())
    }

    fn confirmed(&self, epoch: u64, sequence: u64) -> Confirmed {
        Confirmed {
            entity: self.id.clone(),
            epoch,
            sequence,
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
        let open = &mut self.state.lock().open;
        open.deleted_after = Some(open.changes.events.len());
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

    /// Makes the running step write, and reports the outcome.
    fn probe(self: Arc<Self>, sink: Option<Box<dyn ReplySink>>) {
        self.stage(Ok(Bytes::new()), Changes::delete);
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
            add(&mut open.changes, value);
        }
    }

    fn ticket(self: &Arc<Self>, step: u64) -> Ticket {
        Ticket {
            gate: Arc::clone(self) as _,
            step,
        }
    }

    /// Writes the records that the reply to the call of `step` causes. They commit with the step
    /// that sends the reply, or else on their own.
    fn write_with_reply(
        self: &Arc<Self>,
        step: u64,
        records: impl FnOnce(&mut State) -> Vec<Record>,
    ) {
        let is_in_step = self.ticket(step).running().is_some();
        let mut state = self.state.lock();
        let records = records(&mut state);
        if is_in_step || step > state.ended {
            records
                .into_iter()
                .for_each(|record| state.open.changes.put(record));
        } else if !records.is_empty() {
            records
                .into_iter()
                .for_each(|record| state.pending.put(record));
            self.drive(state);
        }
    }

    /// Applies the step's events, and returns the snapshot to write, if one is due.
    fn fold(
        &self,
        fields: &mut dyn StoredState,
        access: Access,
    ) -> Result<Option<Snapshot>, StoreError> {
        let mut state = self.state.lock();
        if let Some(error) = state.open.error.take() {
            return Err(error);
        }
        let events = state.open.changes.events.clone();
        let mut before = state.open.before.take();
        let deleted_after = state.open.deleted_after;
        let event = state.last_event + events.len() as u64;
        let saves = if self.options.has_events {
            !events.is_empty() && event - state.snapshot_event >= self.options.snapshot_every
        } else {
            access != Access::Read
        };
        drop(state);
        if let Some(before) = before.take_if(|_| self.options.has_events)
            && before != format::encode_state(fields)?
        {
            return Err(rejected(
                "a handler, hook or callback changed a stored field without an event; use `ctx.emit`, or mark the field `#[transient]`",
            ));
        }
        // Applying the serialized form shows that recovery can replay it.
        let (deleted, kept) = events.split_at(deleted_after.unwrap_or(0));
        for event in deleted {
            format::apply_event(fields, event).map_err(rejected)?;
        }
        if deleted_after.is_some() {
            self.reset(fields)?;
        }
        for event in kept {
            format::apply_event(fields, event).map_err(rejected)?;
        }
        if deleted_after.is_some() {
            let event = event - kept.len() as u64;
            return Ok(Some(Snapshot { state: None, event }));
        }
        if !saves {
            return Ok(None);
        }
        match format::encode_changed_state(fields, before.as_ref()) {
            Ok(state) => Ok(state.is_some().then_some(Snapshot { state, event })),
            Err(error) if self.options.has_events => {
                self.skip_snapshot(event, &error);
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// A snapshot only shortens recovery, so the events commit without it. The next attempt is one
    /// interval later, and no event is deleted until one succeeds.
    fn skip_snapshot(&self, event: u64, error: &StoreError) {
        tracing::warn!(entity = %self.path(), event, %error, "skipping a snapshot");
        self.system.count(Measure::STORE_ERROR, "snapshot", 1);
        self.state.lock().snapshot_event = event;
    }

    /// With `durable(changes)`, also appends each saved state as an event.
    fn record_change(
        &self,
        mut snapshot: Option<Snapshot>,
    ) -> Result<Option<Snapshot>, StoreError> {
        if let Some(snapshot) = snapshot.as_mut().filter(|_| self.options.records_changes) {
            let event = format::encode_change(snapshot.state.as_ref())?;
            self.state.lock().open.changes.push_event(event);
            snapshot.event += 1;
        }
        Ok(snapshot)
    }

    /// Returns the number of the last event that `snapshot` makes unnecessary.
    fn last_outdated_event(&self, snapshot: &Snapshot) -> u64 {
        let kept = match snapshot.state {
            _ if self.options.records_changes => 1,
            Some(_) => self.options.keep_events,
            None => 0,
        };
        snapshot.event.saturating_sub(kept)
    }

    fn reset(&self, fields: &mut dyn StoredState) -> Result<(), StoreError> {
        self.initial.get().map_or(Ok(()), |initial| {
            format::load_state(fields, initial).map_err(rejected)
        })
    }
}

impl Gate for Entity {
    fn recover(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
    ) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let start = time::now();
            let loaded = self.load(fields).await;
            self.time(Measure::STORE_LOAD, start);
            loaded.map_err(|error| {
                self.system.count(Measure::STORE_ERROR, "load", 1);
                let error = self.named(&error).unwritten();
                self.state.lock().failure = Some((error.clone(), 0));
                error
            })
        })
    }

    fn status(&self) -> Status {
        let Some(mut state) = self.state.lock_unless_idle(self.contests()) else {
            return Status::Ready;
        };
        state.turn.release();
        if let Some((error, _)) = &state.failure {
            Status::Failed(error.clone().unwritten())
        } else if state.rolled_back.is_some() {
            Status::RolledBack
        } else if state.phase != Phase::None {
            state.is_awaited = true;
            Status::InTransaction
        } else if state.keys.is_looking_up {
            Status::Busy
        } else if state.contests != self.contests() {
            Status::Contested
        } else if state.verification != Verification::Done
            || state.outputs.len() >= DURABLE_PENDING_OUTPUTS
            || state.pending.bytes >= DURABLE_PENDING_BYTES
        {
            state.is_awaited = true;
            Status::Busy
        } else if state.turn.is_queued() {
            Status::Queued
        } else {
            Status::Ready
        }
    }

    fn decide(&self, budget: Option<TimeBudget>, was_idle: bool) -> Decision {
        self.decide_turn(budget, was_idle)
    }

    fn enqueue(self: Arc<Self>, budget: Option<TimeBudget>) -> Decision {
        self.request_turn(budget)
    }

    fn leave_queue(&self) {
        self.state.lock().turn.abandon();
    }

    fn verify(self: Arc<Self>) {
        let mut state = self.state.lock();
        state.contests = self.contests();
        state.verification = Verification::Wanted;
        self.drive(state);
    }

    fn open_reply(&self) -> Option<OpenReply> {
        self.actor.base().owner().map(OpenReply::new)
    }

    fn is_flushed(&self) -> bool {
        let mut state = self.state.lock();
        state.is_awaited = state.is_driving;
        !state.is_driving
    }

    fn step(&self) -> u64 {
        self.state.lock().ended + 1
    }

    fn has_capacity(&self) -> bool {
        self.state.lock().outputs.len() < DURABLE_OUTPUTS_MAX
    }

    fn before_change(&self, fields: &dyn StoredState, access: Access) {
        if access == Access::Hook {
            self.state.lock().open.is_hook = true;
        }
        if self.options.has_events || access == Access::Hook {
            let before = format::encode_state(fields).ok();
            self.state.lock().open.before = before;
        }
    }

    fn check_wait(&self) -> Result<(), AskFault> {
        let mut state = self.state.lock();
        if state.open.transaction.is_none() {
            return Ok(());
        }
        let reason = "a handler in a transaction cannot await an ask or another recipient, whose \
                      effects an abort could not undo; use a tell or `send_durable`";
        let fault = AskFault::Refused(reason.into());
        state.abort_transaction(fault.clone());
        Err(fault)
    }

    fn is_ready_for(&self, envelope: &InboundCall) -> bool {
        self.is_key_known(envelope)
    }

    fn expect(&self, envelope: &InboundCall) {
        self.want_key(envelope);
    }

    fn prepare(self: Arc<Self>) {
        self.start_lookup();
    }

    fn peek(&self, envelope: &InboundCall) -> Option<InboundCall> {
        match Envelope::decode(envelope)? {
            Envelope::Keyed {
                method, key, body, ..
            } => self
                .is_new_key(method, key)
                .then(|| named_call(method, body, None)),
            Envelope::Transaction(call) => call
                .key
                .is_none_or(|key| self.is_new_key(format::TRANSACTION_METHOD, key))
                .then(|| named_call(call.method, call.body, None)),
            Envelope::Due { activation, token } => self.peek_due(activation, token),
            Envelope::Wake { .. } | Envelope::Probe => None,
        }
    }

    fn admit(
        self: Arc<Self>,
        mut envelope: InboundCall,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        match Envelope::decode(&envelope) {
            _ if envelope.is_late() => return envelope.drop_late(),
            _ if envelope.sink.as_ref().is_some_and(|sink| sink.is_refused()) => return,
            None => return envelope.refuse(AskFault::Decode(MALFORMED_ENVELOPE.into())),
            Some(Envelope::Keyed {
                method,
                key,
                body,
                checks_arguments,
            }) => {
                let call = named_call(method, body, envelope.sink.take());
                self.admit_keyed(key, checks_arguments, call, decode);
            }
            Some(Envelope::Due { activation, token }) => self.admit_due(activation, token, decode),
            Some(Envelope::Wake { now }) => self.state.lock().inbox.wake(now),
            Some(Envelope::Transaction(call)) => {
                return self.admit_transaction(call, envelope, decode);
            }
            Some(Envelope::Probe) => return self.probe(envelope.sink.take()),
        }
        if let Some(sink) = envelope.sink.take() {
            sink.reply(&mut |_| Ok(()));
        }
    }

    fn handles_stored_call(&self) -> bool {
        self.state.lock().open.record.is_some()
    }

    fn stash(self: Arc<Self>, call: InboundCall) -> InboundCall {
        self.stash_stored(call)
    }

    fn note_unstored_stash(&self) {
        let record = self.state.lock().open.record.clone();
        if let Some(Ok(call)) = record.map(|record| StoredCall::decode(&record.data)) {
            self.warn_of_unstored_work(call.method);
        }
    }

    fn commit(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
        access: Access,
    ) -> Result<(), StoreError> {
        if let Some(fault) = self.transaction_obstacle()? {
            self.roll_back(Some(fault));
            return Ok(());
        }
        let snapshot = self
            .fold(fields, access)
            .and_then(|new| new.map(|new| self.snapshots().complete(new)).transpose())
            .and_then(|snapshot| self.record_change(snapshot))
            .map_err(|error| self.named(&error))?;
        let mut state = self.state.lock();
        let mut step = std::mem::take(&mut state.open);
        if state.rolled_back.is_some() || state.failure.is_some() {
            return Ok(());
        }
        // The step's reply and messages were refused if the lease expired while it ran, so its
        // changes must go too. An expired lease is never valid again, so this check covers them.
        if let Some(fault) = self.lost_lease() {
            state.rolled_back = Some(fault);
            self.drive(state);
            return Ok(());
        }
        if let Some(snapshot) = &snapshot {
            step.changes.delete_events_to = self.last_outdated_event(snapshot);
        }
        step.changes.snapshot = snapshot;
        if step.transaction.is_some() {
            state.open = step;
            state.phase = Phase::Staged;
        } else {
            state.end_step(step);
        }
        self.drive_here(state);
        Ok(())
    }

    fn roll_back(self: Arc<Self>, failure: Option<AskFault>) {
        let mut state = self.state.lock();
        let open = std::mem::take(&mut state.open);
        if let (Some(record), Some(fault)) = (open.record, &failure) {
            self.not_handled(&mut state, *record, fault);
        }
        // The caller of a transaction gets this fault, and its handler's reply knows of a panic.
        let failure = open
            .transaction
            .and_then(|joined| joined.fault())
            .or(failure);
        state
            .rolled_back
            .get_or_insert(failure.unwrap_or(AskFault::NoReply));
        self.drive(state);
    }

    fn hold(self: Arc<Self>, step: u64, output: Output) {
        let mut state = self.state.lock();
        let position = state
            .outputs
            .partition_point(|(earlier, _)| *earlier <= step);
        state.outputs.insert(position, (step, output));
        if state.verdict(step).is_some() {
            self.drive(state);
        }
    }

    fn is_released(&self, step: u64) -> bool {
        let state = self.state.lock();
        step <= state.committed
            && !state.is_releasing
            && state.outputs.front().is_none_or(|(next, _)| *next > step)
    }
}
