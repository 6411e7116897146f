//! The grain that runs a saga: it passes messages to the engine, and applies the effects.
//!
//! Each handler commits the journal, the durable send and the reminder in one fenced write, and a
//! task starts only after that write. So every attempt that has an effect is in the journal, and
//! every saga that waits for a time or a task has a reminder to reactivate it after a crash.

use std::marker::PhantomData;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use akt_macros::{grain, handlers, message};
use bytes::Bytes;
use parking_lot::Mutex;

use super::child::{ParentId, Request};
use super::engine::{Effects, Engine, StartedTask};
use super::function::Function;
use super::input::FirstInput;
use super::journal::{Entry, Journal, Remains, State};
use super::lost_attempt::KeyRecordSlot;
use super::payload::{CheckInput, Payload};
use super::replay::Kind;
use super::report::{announce, report_late_signal, report_start_of_ended, report_unread};
use super::signal::{Buffered, Capacity};
use super::signal_pages::{self, Page};
use super::status::Command;
use super::step::{AttemptError, Outcome};
use super::step_records::StepRecords;
use super::{Saga, SagaFilter, SagaHistory, SagaStatus, SignalError, status_index};
use crate::actor::call::message_context::Scope;
use crate::actor::step::OutputGate;
use crate::actor::{AskFault, StoreError, StoreErrorKind};
use crate::actor::{Ctx, PipeError, Reply, StartError};
use crate::base::limits::SAGA_WAITERS;
use crate::base::rng::Rng;
use crate::grain::GrainExt;
use crate::persistence::entity::{AwaitedResponse, Entity};
use crate::persistence::index::IndexSpec;
use crate::persistence::records::format::{self, rejected};
use crate::persistence::records::stored_call::{CallFailure, StoredCall, StoredFailure};
use crate::persistence::store::Record;
use crate::system::{ActorSystem, SystemExt};
use crate::wire::MethodId;
use crate::wire::inspect::Composite;

const REMINDER: &str = "wake";
const EXPIRY_REMINDER: &str = "expire";

/// Each kind is renamed to its [`Saga::NAME`].
// The host's keys last as long as the saga does.
#[grain(key = String, name = "akt.Saga", idle = "10s", durable(idempotency_max_age = "forever"))]
pub struct Host<S: Saga> {
    state: State,
    /// The steps of a saga that has ended, if its kind has a [`Saga::RETENTION`].
    #[default]
    timeline: Vec<Entry>,
    remains: Option<Remains>,
    first_input: Option<FirstInput>,
    #[transient(keep)]
    steps: StepRecords,
    /// The mutex only makes the grain `Sync`.
    #[transient(keep)]
    function: Mutex<Function>,
    /// The due time of the reminder, if this activation has set it and it has not fired.
    #[transient(keep)]
    wake: Option<u64>,
    /// The page of signals to load when that reminder fires.
    #[transient(keep)]
    awaited_page: Option<Page>,
    /// Transient on purpose: a task ends with its activation, and the next one must restart it.
    #[transient(keep)]
    task_token: Option<u64>,
    #[transient(keep)]
    key_record: Option<KeyRecordSlot>,
    #[transient(keep)]
    awaited_response: Option<AwaitedResponse>,
    #[transient(keep)]
    waiters: Mutex<Vec<Reply<State>>>,
    /// The deletions that wait behind durable sends, with their tokens.
    #[transient(keep)]
    deletions: Mutex<Vec<(u64, Reply<SagaStatus>)>>,
    #[transient(keep)]
    kind: PhantomData<fn() -> S>,
}

impl<S: Saga> Default for Host<S> {
    fn default() -> Self {
        Self {
            state: State::NotStarted,
            timeline: Vec::new(),
            remains: None,
            first_input: None,
            steps: StepRecords::default(),
            function: Mutex::default(),
            wake: None,
            awaited_page: None,
            task_token: None,
            key_record: None,
            awaited_response: None,
            waiters: Mutex::default(),
            deletions: Mutex::default(),
            kind: PhantomData,
        }
    }
}

#[handlers]
impl<S: Saga> Host<S> {
    #[on(start)]
    async fn load_steps(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        self.function.get_mut().stop();
        let entity = ctx.entity();
        entity.note_derived_memory();
        self.steps = StepRecords::load(&ctx.system(), &entity.id, &self.state).await?;
        self.wake = None;
        self.awaited_page = None;
        self.awaited_response = None;
        Ok(())
    }

    /// `request` is the hash of the HTTP request from which the input was made.
    #[handler(idempotent)]
    pub fn start(
        &mut self,
        input: Payload,
        request: Option<String>,
        reply: Reply<bool>,
        ctx: &mut Ctx<Self>,
    ) {
        let Some(input) = stored(input, Some(Payload::check::<S>), ctx) else {
            return reply.ok(false);
        };
        let system = ctx.system();
        let given = FirstInput::of::<S>(&system, &input).map(|it| it.with_request(request));
        if !self.is_started() {
            self.first_input = given;
            self.update(ctx, |engine, state| _ = engine.start(state, input));
            return reply.ok(true);
        }

        self.note_first_input(&system, None);
        let both = self.first_input.as_ref().zip(given.as_ref());
        if both.is_some_and(|(first, given)| first.differs(given)) {
            let detail = "a saga with this ID was started with another input; use a new ID";
            let error = StoreError::new(StoreErrorKind::KeyReused, detail);
            return reply.complete(Err(AskFault::Store(error)));
        }
        // akt 0.1 kept nothing of an ended saga's input, so a repeat looks the same as new work.
        if self.first_input.is_none() && ctx.entity().step().handles_stored_call {
            report_start_of_ended(&system, S::NAME, ctx.key::<String>());
        }
        reply.ok(false);
    }

    // The journal is committed along with a refusal, because handling any message can advance the saga.
    #[handler(commit_on_error)]
    pub fn signal(
        &mut self,
        name: String,
        value: Payload,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), SignalError> {
        // An early signal creates a journal, so the signals that follow it do not get here.
        if matches!(self.state, State::NotStarted) && ctx.entity().has_commits() {
            report_late_signal(&ctx.system(), S::NAME, ctx.key::<String>());
        }
        self.accept_signal(name, value, ctx)
    }

    #[handler(commit_on_error)]
    pub async fn signal_existing(
        &mut self,
        name: String,
        value: Payload,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), SignalError> {
        if self.is_started() || is_start_waiting(&ctx.entity()).await {
            return self.accept_signal(name, value, ctx);
        }
        ctx.entity().discard_key();
        self.update(ctx, |_, _| {});
        Err(SignalError::NotFound)
    }

    /// Receives the response to a durable send, or the outcome of a task.
    #[handler]
    pub fn respond(
        &mut self,
        token: u64,
        response: Result<Bytes, StoredFailure>,
        ctx: &mut Ctx<Self>,
    ) {
        if response.is_err()
            && let Some(index) = ctx.entity().reported_taken_index()
        {
            return self.fail_taken(token, index, ctx);
        }
        let response = response.map_err(CallFailure::from_stored);
        self.record(token, response.map_err(AttemptError::from), ctx);
    }

    /// Receives a task's final error, which a [`CallFailure`] cannot express.
    #[handler]
    pub fn fail(&mut self, token: u64, reason: String, ctx: &mut Ctx<Self>) {
        self.record(token, Err(AttemptError::Final(reason)), ctx);
    }

    /// Learns that an attempt was undone, because its value of this unique index is taken.
    #[handler]
    pub fn fail_taken(&mut self, token: u64, index: String, ctx: &mut Ctx<Self>) {
        self.record(token, Err(AttemptError::Taken { index }), ctx);
    }

    /// Learns that a call to another datacenter has no definite outcome.
    #[handler]
    pub fn give_up(&mut self, token: u64, reason: String, ctx: &mut Ctx<Self>) {
        self.record(token, Err(AttemptError::Unknown(reason)), ctx);
    }

    /// Receives a request from the saga's parent.
    #[handler]
    pub fn request(&mut self, parent: ParentId, token: u64, request: Request, ctx: &mut Ctx<Self>) {
        self.update(ctx, |engine, state| {
            engine.handle_request(state, &parent, token, request);
        });
    }

    /// Deletes the result after [`Saga::RETENTION`].
    #[handler]
    pub async fn expire(&mut self, ctx: &mut Ctx<Self>) {
        if self.state.is_final() {
            self.apply_command(Command::Delete, ctx);
            self.forget_if_deleted(ctx).await;
        }
    }

    /// Makes a deletion that has waited for earlier durable sends.
    #[handler]
    pub async fn finish_deletion(&mut self, token: u64, ctx: &mut Ctx<Self>) {
        let deletions = self.deletions.get_mut();
        if let Some(index) = deletions.iter().position(|(waiting, _)| *waiting == token) {
            let (_, reply) = deletions.swap_remove(index);
            return self.delete(reply, ctx).await;
        }
        // An earlier activation had the reply. A retry waits behind this call, so its caller has not reused the ID.
        self.expire(ctx).await;
    }

    #[handler]
    pub fn history(&self, ctx: &Ctx<Self>) -> SagaHistory {
        SagaHistory {
            kind: S::NAME.to_owned(),
            id: ctx.key::<String>().clone(),
            state: self.steps.complete(&self.state),
            timeline: self.timeline.clone(),
            remains: self.remains.clone(),
        }
    }

    #[handler]
    pub async fn wake(&mut self, ctx: &mut Ctx<Self>) {
        self.wake = None;
        let entity = ctx.entity();
        if let Some(page) = self.awaited_page.take()
            && let Some(journal) = self.state.journal_mut()
        {
            let system = ctx.system();
            if let Err(error) = Box::pin(page.load(&system, &entity, journal)).await {
                entity.put(Err(error.unwritten()));
                return;
            }
        }
        let due = entity.stored_call_time();
        self.update(ctx, |engine, _| {
            engine.delivered_to = due.unwrap_or(engine.now)
        });
        self.forget_if_deleted(ctx).await;
    }

    #[handler]
    pub async fn control(
        &mut self,
        command: Command,
        reply: Reply<SagaStatus>,
        ctx: &mut Ctx<Self>,
    ) {
        let entity = ctx.entity();
        if command == Command::Delete {
            // The sends that are already committed are for this saga, and must not reach the next one with its ID.
            if self.state.is_final() && has_overtaken(&entity, Record::is_immediate).await {
                return self.queue_deletion(reply, ctx);
            }
            return self.delete(reply, ctx).await;
        }
        if command == Command::Cancel
            && !self.is_started()
            && is_start_waiting(&entity).await
            && let Some(journal) = self.state.early_journal(entity.now())
        {
            journal.is_canceled = true;
        }
        self.apply_command(command, ctx);
        reply.ok(self.state.reported_status());
    }

    #[handler]
    pub fn status(&self) -> SagaStatus {
        self.state.reported_status()
    }

    /// Replies when the saga has ended or is suspended.
    #[handler]
    pub fn result(&self, reply: Reply<State>) {
        if let Some(report) = self.state.report() {
            return reply.ok(report);
        }
        let mut waiters = self.waiters.lock();
        // The oldest caller has probably left. Otherwise it asks again.
        if waiters.len() >= SAGA_WAITERS {
            waiters.remove(0);
        }
        waiters.push(reply);
    }

    #[handler(idempotent)]
    pub async fn result_existing(&self, reply: Reply<State>, ctx: &mut Ctx<Self>) {
        if self.is_started() || is_start_waiting(&ctx.entity()).await {
            self.result(reply);
        } else {
            reply.ok(State::NotStarted);
        }
    }
}

fn is_start(record: &Record) -> bool {
    let Ok(call) = StoredCall::decode(&record.data) else {
        return false;
    };
    let request = || Composite::parse(Composite::parse(&call.body)?.field("request")?)?.variant;
    call.method == MethodId::of("start")
        || (call.method == MethodId::of("request") && request() == Some("Start"))
}

/// Returns `true` if the running call has overtaken a start that a grain has committed.
async fn is_start_waiting(entity: &Entity) -> bool {
    has_overtaken(entity, is_start).await
}

/// Returns `true` if the running call has overtaken such a stored call.
async fn has_overtaken(entity: &Entity, matches: fn(&Record) -> bool) -> bool {
    // Stored calls are handled in the order of their commits.
    if entity.step().handles_stored_call {
        return false;
    }
    let is_waiting = entity.has_waiting_call(matches).await;
    is_waiting.unwrap_or_else(|error| {
        entity.put(Err(error.unwritten()));
        false
    })
}

impl<S: Saga> Host<S> {
    /// This constant and the next method are what `#[index]` generates, which cannot depend on `S`.
    pub(crate) const __AKT_COMPUTED_INDEXES: &'static [IndexSpec] = if S::INDEX_STATUS {
        &[status_index::BY_STATUS]
    } else {
        &[]
    };

    pub(crate) fn __akt_computed_value(&self, _index: &str) -> Option<Vec<u8>> {
        status_index::value(SagaFilter::of(&self.state.reported_status())?)
    }

    fn is_started(&self) -> bool {
        self.state.status() != SagaStatus::NotStarted
    }

    fn accept_signal(
        &mut self,
        name: String,
        value: Payload,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), SignalError> {
        let listed = S::SIGNALS.iter().find(|signal| signal.name == name);
        let check = listed.map(|signal| signal.check_input);
        let Some(value) = stored(value, check, ctx) else {
            return Ok(());
        };
        let entity = ctx.entity();
        let now = entity.now();
        let sent = entity.stored_call_time();
        let capacity = match sent {
            None => Capacity::Direct(S::SIGNAL_CAPACITY),
            Some(_) => Capacity::Paged,
        };
        let signal = Buffered::new(name, value, sent.unwrap_or(now).min(now));
        let buffered = self.state.buffer(signal, capacity, now);
        match (buffered, capacity) {
            (Err(SignalError::Full), Capacity::Direct(_)) => entity.discard_key(),
            // Failing the step postpones the send, whereas an error would end it.
            (Err(full @ SignalError::Full), _) => entity.put(Err(rejected(full))),
            _ => self.update(ctx, |_, _| {}),
        }
        buffered
    }

    fn apply_command(&mut self, command: Command, ctx: &mut Ctx<Self>) {
        self.update(ctx, |engine, state| engine.apply_command(state, command));
    }

    /// Makes the deletion a durable send, which is handled after all that were committed before it.
    fn queue_deletion(&mut self, reply: Reply<SagaStatus>, ctx: &mut Ctx<Self>) {
        let token = Rng::fresh().next_u64();
        self.deletions.get_mut().push((token, reply));
        let me = ctx.grain::<Self>(ctx.key::<String>().clone());
        ctx.send_durable(me.finish_deletion(token));
    }

    async fn delete(&mut self, reply: Reply<SagaStatus>, ctx: &mut Ctx<Self>) {
        self.apply_command(Command::Delete, ctx);
        // This puts the deletion's own key in the running step, so that it stays to recognize a retry.
        reply.ok(self.state.reported_status());
        self.forget_if_deleted(ctx).await;
    }

    /// The next saga with this ID must not get the stored replies of the last.
    async fn forget_if_deleted(&mut self, ctx: &mut Ctx<Self>) {
        if matches!(self.state, State::NotStarted) {
            ctx.cancel_reminder(EXPIRY_REMINDER);
            let entity = ctx.entity();
            if let Err(error) = Box::pin(entity.delete_keys()).await {
                entity.put(Err(error.unwritten()));
            }
        }
    }

    /// Hashes the input of a child, or of a saga that akt 0.1 has started, while it is still stored.
    fn note_first_input(&mut self, system: &ActorSystem, ended: Option<&Journal>) {
        if self.first_input.is_some() {
            return;
        }
        // A saga that has continued no longer has its first input.
        let journal = ended.or(self.state.journal());
        if let Some(journal) = journal.filter(|it| it.run == 0 && !it.awaits_start) {
            self.first_input = FirstInput::of::<S>(system, &journal.input);
        }
    }

    fn record(&mut self, token: u64, outcome: Outcome, ctx: &mut Ctx<Self>) {
        self.update(ctx, |engine, state| {
            if let Some(journal) = state.journal_mut() {
                engine.respond(journal, token, outcome);
            }
        });
    }

    fn update(&mut self, ctx: &mut Ctx<Self>, change: impl FnOnce(&mut Engine<'_>, &mut State)) {
        let mut change = Some(change);
        self.update_erased(ctx, &mut |engine, state| {
            if let Some(change) = change.take() {
                change(engine, state);
            }
        });
    }

    /// Compiled once for each kind, instead of once for each of its handlers.
    fn update_erased(
        &mut self,
        ctx: &mut Ctx<Self>,
        change: &mut dyn FnMut(&mut Engine<'_>, &mut State),
    ) {
        let entity = ctx.entity();
        let system = ctx.system();
        self.note_first_input(&system, None);
        let before = self.state.status();
        let was_final = self.state.is_final();
        let attempt = self.state.keyed_attempt();
        let mut engine = Engine {
            kind: Kind::of::<S>(),
            function: self.function.get_mut(),
            system: &system,
            id: ctx.key::<String>(),
            entity: &entity.id,
            activation: Arc::downgrade(&entity),
            now: entity.now(),
            delivered_to: 0,
            task_token: self.task_token,
            failed: None,
            effects: Effects::default(),
        };
        self.steps.attach(&mut self.state);
        change(&mut engine, &mut self.state);
        engine.advance(&mut self.state);
        self.steps.detach(&entity, &mut self.state);
        if let Some(ended) = attempt.filter(|_| attempt != self.state.keyed_attempt()) {
            entity.delete(ended.record_name());
            if let Some(record) = self.key_record.take().and_then(|slot| slot.get().cloned()) {
                entity.depend_on(record);
            }
        }
        report_unread(&entity, &system, engine.id, &engine.effects.unread);
        signal_pages::delete(&entity, &engine.effects.unread);
        if let Some(journal) = self.state.journal_mut() {
            signal_pages::write_excess(&entity, journal);
        }
        let ended = engine.effects.ended.take();
        if let Some(journal) = &ended {
            report_unread(&entity, &system, engine.id, &journal.signals);
            signal_pages::delete(&entity, &journal.signals);
            let remains = Remains::of(journal);
            if S::RETENTION.is_some() {
                self.remains = Some(remains);
            } else {
                self.remains = remains.without_data();
            }
        }
        announce(&entity, &system, engine.id, before, &self.state);
        let effects = engine.effects;
        self.note_first_input(&system, ended.as_ref());
        if let Some(journal) = ended
            && S::RETENTION.is_some()
        {
            self.timeline = journal.into_timeline();
        }
        self.apply(ctx, &entity, effects);
        if matches!(self.state, State::NotStarted) {
            entity.delete_state();
        }
        if let Some(retention) = S::RETENTION.filter(|_| !was_final && self.state.is_final()) {
            ctx.reminder(EXPIRY_REMINDER)
                .once(retention, |me| me.expire());
        }
    }

    fn apply(&mut self, ctx: &mut Ctx<Self>, entity: &Entity, effects: Effects) {
        for send in effects.sends {
            entity.send(send);
        }
        if let Some(id) = effects.attempt_record {
            entity.put(format::encode(&()).map(|data| Record {
                entity: id.entity,
                name: id.name,
                data,
                due: None,
            }));
        }
        if !self
            .state
            .journal()
            .is_some_and(Journal::awaits_one_response)
        {
            self.awaited_response = None;
        } else if self.awaited_response.is_none() {
            self.awaited_response = Some(AwaitedResponse::new(&ctx.entity()));
        }
        if self.awaited_page != effects.awaited_page {
            self.awaited_page = effects.awaited_page;
            // Only a new reminder is certain to fire after the page is committed.
            self.wake = None;
        }
        match (effects.wake, self.wake) {
            // Keeping the reminder of the previous step saves a write.
            (Some(time), Some(set)) if set == time || (effects.may_wake_early && set < time) => {}
            (Some(time), _) => {
                let due = UNIX_EPOCH + Duration::from_millis(time);
                ctx.reminder(REMINDER).at(due, |me| me.wake());
                self.wake = Some(time);
            }
            (None, _) => {
                ctx.cancel_reminder(REMINDER);
                self.wake = None;
            }
        }
        let can_advance =
            |journal: &Journal| journal.is_in_progress() && journal.suspension.is_none();
        if !self.state.journal().is_some_and(can_advance) {
            self.function.get_mut().stop();
        }
        if let Some(task) = effects.task {
            self.key_record = effects.key_record;
            self.run_task(task, ctx);
        }
        if let Some(report) = self.state.report() {
            for waiter in self.waiters.get_mut().drain(..) {
                waiter.ok(report.clone());
            }
        }
    }

    fn run_task(&mut self, task: StartedTask, ctx: &mut Ctx<Self>) {
        let token = task.token;
        self.task_token = Some(token);
        // The task must not inherit the deadline of the call that started the saga.
        let _detached = Scope::enter(None);
        // An interruption would count as a failure, although the attempt may have taken effect.
        let mut pipe = ctx.pipe(task.future).uninterrupted();
        if let Some(timeout) = task.timeout {
            pipe = pipe.timeout(timeout);
        }
        let failed = |error: PipeError| Err(AttemptError::Failed(error.to_string()));
        let pipe = pipe.tell(move |me, outcome| match outcome.unwrap_or_else(failed) {
            Err(AttemptError::Final(reason)) => me.fail(token, reason),
            Err(AttemptError::Taken { index }) => me.fail_taken(token, index),
            Err(AttemptError::Unknown(reason)) => me.give_up(token, reason),
            outcome => {
                let response = outcome.map_err(CallFailure::from);
                me.respond(token, response.map_err(CallFailure::into_stored))
            }
        });
        // The handler's write, which also begins the next attempt, is then the only one for this step.
        ctx.tell_without_step(pipe);
    }
}

/// Returns the stored form of a payload, or fails the running handler.
fn stored<S: Saga>(
    payload: Payload,
    check: Option<CheckInput>,
    ctx: &mut Ctx<Host<S>>,
) -> Option<Bytes> {
    if let Some(check) = check
        && ctx.unchecked_caller().credentials().is_some()
        && let Err(refusal) = check(&payload, &ctx.system())
    {
        ctx.entity().put(Err(rejected(refusal)));
        return None;
    }
    let stored = payload.into_stored();
    stored.map_err(|error| ctx.entity().put(Err(error))).ok()
}

/// The stored fields of a [`Host`], for readers that have no type of saga.
#[message(part, name = "akt.saga.Stored")]
#[derive(Debug)]
pub struct Stored {
    pub(super) state: State,
    #[default]
    pub(super) timeline: Vec<Entry>,
    pub(super) remains: Option<Remains>,
    pub(super) first_input: Option<FirstInput>,
}

#[cfg(test)]
#[cfg(any(feature = "sqlite", feature = "postgres"))]
mod tests {
    use super::*;
    use crate::persistence::rename::saga_state::StoredJournal;
    use crate::saga::SagaCtx;
    use crate::saga::journal::Cause;

    #[message]
    struct Nothing;

    impl Saga for Nothing {
        const NAME: &'static str = "test.Nothing";
        type Output = ();
        type Error = ();

        async fn run(self, _: &mut SagaCtx) -> Result<(), ()> {
            Ok(())
        }
    }

    #[test]
    fn rename_finds_the_journal_in_exactly_the_states_that_have_one() {
        for (separate_steps, stored) in [(0, StoredJournal::Whole), (3, StoredJournal::Partial)] {
            let journal = Journal {
                separate_steps,
                ..Journal::default()
            };
            for state in [
                State::NotStarted,
                State::Active(journal.clone()),
                State::Extended(journal),
                State::Completed(Bytes::new()),
                State::Compensated(Cause::Failed(Bytes::new())),
                State::Abandoned,
            ] {
                // There is no `_`, so that a new state cannot be forgotten.
                let expected = match state {
                    State::Active(_) | State::Extended(_) => Some(stored),
                    State::NotStarted
                    | State::Completed(_)
                    | State::Compensated(_)
                    | State::Abandoned => None,
                };
                let host = Host::<Nothing> {
                    state,
                    ..Host::default()
                };
                let encoded = format::encode_state(&host).unwrap();
                let found = StoredJournal::in_state(&encoded);
                assert_eq!(found, expected, "{:?}", host.state);
            }
        }
    }

    #[message]
    enum Refund {
        Active(Amounts),
    }

    #[message]
    struct Amounts {
        compensated: u64,
    }

    #[message]
    struct Order {
        state: Refund,
    }

    #[test]
    fn rename_finds_no_journal_in_a_grain_with_similar_names() {
        let state = Refund::Active(Amounts { compensated: 1 });
        let encoded = format::encode(&Order { state }).unwrap();
        assert_eq!(StoredJournal::in_state(&encoded), None);
    }
}
