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
use super::journal::{Entry, State};
use super::payload::Payload;
use super::replay::Kind;
use super::signal::Buffered;
use super::status::Command;
use super::step::{AttemptError, Outcome};
use super::step_records::StepRecords;
use super::{Saga, SagaHistory, SagaStatus, SignalError, index};
use crate::actor::call::message_context::Scope;
use crate::actor::durable::Gate;
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::meter::Measure;
use crate::actor::{Ctx, PipeError, Reply, StartError};
use crate::base::limits::SAGA_WAITERS;
use crate::persistence::entity::Entity;
use crate::persistence::stored_call::{CallFailure, StoredFailure};
use crate::system::{ActorSystem, SystemExt};

const REMINDER: &str = "wake";
const EXPIRY_REMINDER: &str = "expire";

impl Measure {
    pub(crate) const SAGA: Self = Self::new("saga");
}

/// Each kind is renamed to its [`Saga::NAME`].
#[grain(key = String, name = "akt.Saga", idle = "10s", durable)]
pub struct Host<S: Saga> {
    state: State,
    /// The steps of a saga that has ended, if its kind has a [`Saga::RETENTION`].
    #[default]
    timeline: Vec<Entry>,
    #[transient]
    steps: StepRecords,
    /// The due time of the reminder, if this activation has set it and it has not fired.
    #[transient]
    wake: Option<u64>,
    /// Transient on purpose: a task ends with its activation, and the next one must restart it.
    #[transient]
    task_token: Option<u64>,
    #[transient]
    waiters: Mutex<Vec<Reply<State>>>,
    #[transient]
    kind: PhantomData<fn() -> S>,
}

impl<S: Saga> Default for Host<S> {
    fn default() -> Self {
        Self {
            state: State::NotStarted,
            timeline: Vec::new(),
            steps: StepRecords::default(),
            wake: None,
            task_token: None,
            waiters: Mutex::default(),
            kind: PhantomData,
        }
    }
}

#[handlers]
impl<S: Saga> Host<S> {
    #[on(start)]
    async fn load_steps(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        let entity = ctx.entity();
        self.steps = StepRecords::load(&ctx.system(), &entity.id, &self.state).await?;
        self.wake = None;
        Ok(())
    }

    #[handler]
    pub fn start(&mut self, input: Payload, ctx: &mut Ctx<Self>) -> bool {
        if self.state.status() != SagaStatus::NotStarted {
            return false;
        }
        if let Some(input) = stored(input, ctx) {
            self.update(ctx, |engine, state| _ = engine.start(state, input));
        }
        true
    }

    #[handler]
    pub fn signal(
        &mut self,
        name: String,
        value: Payload,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), SignalError> {
        let Some(value) = stored(value, ctx) else {
            return Ok(());
        };
        let now = ctx.entity().now();
        let buffered = self
            .state
            .buffer(Buffered::new(name, value), S::SIGNAL_CAPACITY, now);
        self.update(ctx, |_, _| {});
        buffered
    }

    /// Receives the response to a durable send, or the outcome of a task.
    #[handler]
    pub fn respond(
        &mut self,
        token: u64,
        response: Result<Bytes, StoredFailure>,
        ctx: &mut Ctx<Self>,
    ) {
        let response = response.map_err(CallFailure::from_stored);
        self.record(token, response.map_err(AttemptError::from), ctx);
    }

    /// Receives a task's final error, which a [`CallFailure`] cannot express.
    #[handler]
    pub fn fail(&mut self, token: u64, reason: String, ctx: &mut Ctx<Self>) {
        self.record(token, Err(AttemptError::Final(reason)), ctx);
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
    pub fn expire(&mut self, ctx: &mut Ctx<Self>) {
        if self.state.is_final() {
            ctx.delete_state();
        }
    }

    #[handler]
    pub fn history(&self, ctx: &Ctx<Self>) -> SagaHistory {
        SagaHistory {
            kind: S::NAME.to_owned(),
            id: ctx.key::<String>().clone(),
            state: self.steps.complete(&self.state),
            timeline: self.timeline.clone(),
        }
    }

    #[handler]
    pub fn wake(&mut self, ctx: &mut Ctx<Self>) {
        self.wake = None;
        self.update(ctx, |_, _| {});
    }

    #[handler]
    pub fn control(&mut self, command: Command, ctx: &mut Ctx<Self>) -> SagaStatus {
        self.update(ctx, |engine, state| engine.apply_command(state, command));
        self.state.status()
    }

    #[handler]
    pub fn status(&self) -> SagaStatus {
        self.state.status()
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
}

impl<S: Saga> Host<S> {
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
        let before = self.state.status();
        let was_final = self.state.is_final();
        let mut engine = Engine {
            kind: Kind::of::<S>(),
            system: &system,
            id: ctx.key::<String>(),
            entity: &entity.id,
            now: entity.now(),
            task_token: self.task_token,
            failed: None,
            effects: Effects::default(),
        };
        self.steps.attach(&mut self.state);
        change(&mut engine, &mut self.state);
        engine.advance(&mut self.state);
        self.steps.detach(&system, &entity, &mut self.state);
        match engine.effects.ended.take() {
            Some(journal) if S::RETENTION.is_some() => self.timeline = journal.into_timeline(),
            _ if !self.state.is_final() => self.timeline = Vec::new(),
            _ => {}
        }
        self.state.mark_for_storage();
        announce(&entity, &system, engine.id, before, &self.state);
        let effects = engine.effects;
        self.apply(ctx, &entity, effects);
        if let Some(retention) = S::RETENTION.filter(|_| !was_final && self.state.is_final()) {
            ctx.reminder(EXPIRY_REMINDER)
                .once(retention, |me| me.expire());
        }
    }

    fn apply(&mut self, ctx: &mut Ctx<Self>, entity: &Entity, effects: Effects) {
        for send in effects.sends {
            entity.send(send);
        }
        match (effects.wake, self.wake) {
            // Keeping the reminder of the previous step saves a write.
            (Some(time), Some(set)) if effects.may_wake_early && set <= time => {}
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
        if let Some(task) = effects.task {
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
        pipe.tell(move |me, outcome| match outcome.unwrap_or_else(failed) {
            Err(AttemptError::Final(reason)) => me.fail(token, reason),
            Err(AttemptError::Unknown(reason)) => me.give_up(token, reason),
            outcome => {
                let response = outcome.map_err(CallFailure::from);
                me.respond(token, response.map_err(CallFailure::into_stored))
            }
        });
    }
}

/// Returns the stored form of a payload, or fails the running handler.
fn stored<S: Saga>(payload: Payload, ctx: &mut Ctx<Host<S>>) -> Option<Bytes> {
    let stored = payload.into_stored();
    stored.map_err(|error| ctx.entity().put(Err(error))).ok()
}

/// Reports a change of status to the list of suspended sagas, the log and the metrics.
fn announce(entity: &Arc<Entity>, system: &ActorSystem, id: &str, before: SagaStatus, now: &State) {
    let after = now.status();
    let kind = Arc::clone(&entity.id.kind);
    if before.name() == after.name() {
        return;
    }
    let is_suspended = |status: &SagaStatus| matches!(status, SagaStatus::Suspended(_));
    if is_suspended(&before) || is_suspended(&after) {
        for record in index::update(&kind, id, is_suspended(&after)) {
            entity.put(Ok(record));
        }
    }
    let system = system.clone();
    let id = id.to_owned();
    // The log and the metrics wait for the commit, because a failed write undoes the change.
    let report = move |verdict: Verdict| {
        if verdict.is_err() {
            return;
        }
        if before == SagaStatus::NotStarted {
            system.count(Measure::SAGA, "started", 1);
        }
        match &after {
            SagaStatus::NotStarted | SagaStatus::Running(_) | SagaStatus::Compensating(_) => return,
            SagaStatus::Suspended(reason) => {
                tracing::error!(saga = %kind, ?id, %reason, "saga suspended");
            }
            _ => {}
        }
        system.count(Measure::SAGA, after.name(), 1);
    };
    Arc::clone(entity).hold(entity.step(), Output::Run(Box::new(report)));
}

/// The stored fields of a [`Host`], for readers that have no type of saga.
#[message(part, name = "akt.saga.Stored")]
#[derive(Debug)]
pub struct Stored {
    pub(super) state: State,
    #[default]
    pub(super) timeline: Vec<Entry>,
}
