//! One activation of a durable actor: its uncommitted changes and its held outputs.
//!
//! ```text
//! handler ──▶ open ── step ends ──▶ pending ── driver ──▶ store ──▶ outputs are released
//! ```
//!
//! At most one write is in flight. The steps that end meanwhile are merged into the next. After a
//! failed write, the activation is never used again.

mod changes;
mod driver;
mod inbox;
mod keys;
mod recovery;
mod respond;
mod snapshot;

use std::any::Any;
use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::Notify;

use self::changes::Changes;
use self::inbox::Inbox;
use self::keys::Window;
use self::snapshot::Carried;
use super::format::{self, Envelope, named_call, rejected};
use super::journal::{Journal, unix_millis};
use super::store::{EntityId, Record, Snapshot};
use super::{DurableOptions, StoreError, StoreErrorKind};
use crate::actor::durable::methods::MethodTable;
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::durable::{Access, Gate, Status};
use crate::actor::meter::Measure;
use crate::actor::{ActorPath, AnyRef, AskFault, InboundCall, ReplySink, StoredState};
use crate::base::limits::{
    DURABLE_OUTPUTS_MAX, DURABLE_PENDING_BYTES, DURABLE_PENDING_OUTPUTS, GRAIN_KEY_BYTES,
};
use crate::base::time;
use crate::system::ActorSystem;

pub(crate) struct Entity {
    pub(crate) id: EntityId,
    actor: AnyRef,
    system: ActorSystem,
    journal: Arc<Journal>,
    options: DurableOptions,
    methods: MethodTable,
    /// The stored fields as the actor was created, for an entity that has no stored state.
    initial: OnceLock<Bytes>,
    carried: Mutex<Carried>,
    /// No user code runs under this lock.
    state: Mutex<State>,
    driver_done: Notify,
}

#[derive(Default)]
struct State {
    /// The activation before a restart, until its writes have finished.
    previous: Option<Arc<Entity>>,
    /// The epoch at which the state was loaded, and the one that writes must match.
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
    window: Window,
    inbox: Inbox,
}

/// The effects of the running step.
#[derive(Default)]
struct Open {
    changes: Changes,
    deletes_state: bool,
    error: Option<StoreError>,
    before: Option<Bytes>,
    /// The due record that the step handles.
    record: Option<Record>,
}

impl State {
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
        options: DurableOptions,
        methods: MethodTable,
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
        Ok(Self {
            id: EntityId::new(actor.type_name(), key),
            actor,
            journal: Journal::of(&system),
            system,
            options,
            methods,
            initial: previous
                .as_ref()
                .map(|entity| entity.initial.clone())
                .unwrap_or_default(),
            carried: Mutex::default(),
            state: Mutex::new(State {
                previous,
                ..State::default()
            }),
            driver_done: Notify::new(),
        })
    }

    fn path(&self) -> ActorPath {
        self.actor
            .base()
            .owner()
            .map_or_else(|| self.actor.path(), |owner| owner.path())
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

    /// Adds the entity's name to an error.
    fn named(&self, error: &StoreError) -> StoreError {
        StoreError::new(
            error.kind(),
            format!("{:?}: {}", self.path().as_str(), error.detail()),
        )
    }

    pub(crate) fn now(&self) -> u64 {
        unix_millis(self.system.wall_time())
    }

    pub(super) fn emit(&self, event: Result<Bytes, StoreError>) {
        self.stage(event, Changes::push_event);
    }

    pub(super) fn delete_state(&self) {
        self.state.lock().open.deletes_state = true;
    }

    /// Inserts or replaces a record in the running step. An error fails the step.
    #[cfg(feature = "saga")]
    pub(crate) fn put(&self, record: Result<Record, StoreError>) {
        self.stage(record, Changes::put);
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
        match value {
            _ if open.error.is_some() => {}
            Ok(_) if open.changes.bytes > DURABLE_PENDING_BYTES => {
                let detail = format!(
                    "one handler's events and messages exceed {DURABLE_PENDING_BYTES} bytes"
                );
                open.error = Some(rejected(detail));
            }
            Ok(value) => add(&mut open.changes, value),
            Err(error) => open.error = Some(error),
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
        let (events, mut before) = (state.open.changes.events.clone(), state.open.before.take());
        let event = state.last_event + events.len() as u64;
        let saves = if self.options.has_events {
            !events.is_empty() && event - state.snapshot_event >= self.options.snapshot_every
        } else {
            access != Access::Read
        };
        let deletes = state.open.deletes_state;
        drop(state);
        if let Some(before) = before.take_if(|_| self.options.has_events)
            && before != format::encode_state(fields)?
        {
            return Err(rejected(
                "a hook or callback changed a stored field without an event; use `ctx.emit`, or mark the field `#[transient]`",
            ));
        }
        // Applying the serialized form shows that recovery can replay it.
        for event in events {
            format::apply_event(fields, &event).map_err(rejected)?;
        }
        if deletes {
            self.reset(fields)?;
            return Ok(Some(Snapshot { state: None, event }));
        }
        if !saves {
            return Ok(None);
        }
        let state = format::encode_changed_state(fields, before.as_ref())?;
        Ok(state.is_some().then_some(Snapshot { state, event }))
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
            self.time(Measure::StoreLoad, start);
            loaded.map_err(|error| {
                self.system.count(Measure::StoreError, "load", 1);
                let error = self.named(&error).unwritten();
                self.state.lock().failure = Some((error.clone(), 0));
                error
            })
        })
    }

    fn status(&self) -> Status {
        let mut state = self.state.lock();
        if let Some((error, _)) = &state.failure {
            Status::Failed(error.clone().unwritten())
        } else if state.rolled_back.is_some() {
            Status::RolledBack
        } else if state.outputs.len() >= DURABLE_PENDING_OUTPUTS
            || state.pending.bytes >= DURABLE_PENDING_BYTES
        {
            state.is_awaited = true;
            Status::Full
        } else {
            Status::Ready
        }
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
        if self.options.has_events || access == Access::Hook {
            let before = format::encode_state(fields).ok();
            self.state.lock().open.before = before;
        }
    }

    fn peek(&self, envelope: &InboundCall) -> Option<InboundCall> {
        match Envelope::decode(envelope)? {
            Envelope::Keyed { method, key, body } => {
                (!self.has_key(method, &key)).then(|| named_call(method, body, None))
            }
            Envelope::Due { epoch, token } => self.peek_due(epoch, token),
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
            None => return envelope.refuse(AskFault::Decode("malformed durable envelope".into())),
            Some(Envelope::Keyed { method, key, body }) => {
                self.admit_keyed(&key, named_call(method, body, envelope.sink.take()), decode);
            }
            Some(Envelope::Due { epoch, token }) => self.admit_due(epoch, token, decode),
            Some(Envelope::Wake { now }) => self.state.lock().inbox.wake(now),
            Some(Envelope::Probe) => return self.probe(envelope.sink.take()),
        }
        if let Some(sink) = envelope.sink.take() {
            sink.reply(&mut |_| Ok(()));
        }
    }

    fn commit(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
        access: Access,
    ) -> Result<(), StoreError> {
        let snapshot = self
            .fold(fields, access)
            .and_then(|snapshot| self.complete_snapshot(snapshot))
            .and_then(|snapshot| self.record_change(snapshot))
            .map_err(|error| self.named(&error))?;
        let mut state = self.state.lock();
        let mut changes = std::mem::take(&mut state.open).changes;
        if state.rolled_back.is_some() || state.failure.is_some() {
            return Ok(());
        }
        if let Some(snapshot) = &snapshot {
            let kept = snapshot
                .state
                .as_ref()
                .map_or(0, |_| self.options.keep_events);
            let kept = if self.options.records_changes {
                1
            } else {
                kept
            };
            changes.delete_events_to = snapshot.event.saturating_sub(kept);
            state.snapshot_event = snapshot.event;
        }
        changes.snapshot = snapshot;
        state.last_event += changes.events.len() as u64;
        state.ended += 1;
        state.pending.append(changes);
        self.drive_here(state);
        Ok(())
    }

    fn roll_back(self: Arc<Self>, failure: Option<AskFault>) {
        let mut state = self.state.lock();
        let open = std::mem::take(&mut state.open);
        if let (Some(record), Some(fault)) = (open.record, &failure) {
            self.not_handled(&mut state, record, fault);
        }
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
