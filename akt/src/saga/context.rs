//! The context of a saga's function, which replays the journal.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt::{self, Debug};
use std::future::pending;
use std::marker::PhantomData;
use std::time::{Duration, SystemTime};

use bytes::Bytes;

use super::child::{Child, Request};
use super::function::{HostChannel, NextStep};
use super::journal::{Ending, Entry, Journal, Patch};
use super::keys::KeyHash;
use super::obstacle::{Difference, InvalidStep, Obstacle, Remedy};
use super::replay::Kind;
use super::signal::{Buffered, wait_label};
use super::status::result_of;
use super::step::{Action, EncodedCall, Step};
use super::{Saga, SagaError, SagaSignal, StepError, StepFailure, StepPolicy, payload, shortened};
use crate::actor::{Call, WireProtocol};
use crate::base::limits::{SAGA_PARALLEL_BYTES, SAGA_PARALLEL_CALLS, SAGA_PROGRESS_BYTES};
use crate::grain::durable::transaction::EncodedTransaction;
use crate::grain::{Calls, Grain, GrainExt, TransactionError};
use crate::persistence::records::format;
use crate::persistence::store::millis;
use crate::system::ActorSystem;
use crate::wire::differences::{Differences, observe};
use crate::wire::{Schema, Wire};

/// The length at which the description of a transaction is cut off.
const LABEL_BYTES: usize = 256;

/// The steps that a saga can take, one at a time.
pub struct SagaCtx {
    system: ActorSystem,
    kind: &'static str,
    id: String,
    compares_arguments: bool,
    pub(super) checks_fields: bool,
    pub(super) key_hash: KeyHash,
    /// Not set for a saga that a release before 0.1.4 started, which the check could suspend although
    /// its code has not changed since.
    checks_results: bool,
    /// Whether no code has gone beyond the recorded steps, so that a patch can still apply there.
    can_add_patches: bool,
    /// The answer to each patch that the function has reached, by its ID.
    patches: BTreeMap<u64, bool>,
    policy: StepPolicy,
    pub(super) progress: Option<String>,
    /// The recorded steps, and how many of them the function has repeated.
    pub(super) entries: Vec<Entry>,
    pub(super) position: usize,
    now: u64,
    pub(super) deadline: Option<u64>,
    pub(super) compensations: Vec<Step>,
    /// The first step that is not recorded, or the reason why the function cannot continue.
    pub(super) next: Option<Result<Step, Obstacle>>,
    /// Set if the function has a thread. It is the last field, because dropping it reports the end.
    pub(super) host: Option<HostChannel>,
}

impl SagaCtx {
    /// Takes the journal's steps, which the caller must put back.
    pub(super) fn new(system: &ActorSystem, kind: &Kind, id: &str, journal: &mut Journal) -> Self {
        Self {
            system: system.clone(),
            kind: kind.name,
            id: id.to_owned(),
            compares_arguments: kind.compares_arguments,
            checks_fields: journal.checks_fields,
            key_hash: KeyHash::of(journal),
            checks_results: journal.key_salt != 0 || kind.checks_all_results,
            can_add_patches: journal.pending.is_none() && journal.cause.is_none(),
            patches: BTreeMap::new(),
            policy: StepPolicy::new(),
            progress: None,
            entries: std::mem::take(&mut journal.steps),
            position: 0,
            now: journal.started,
            deadline: None,
            compensations: Vec::new(),
            next: None,
            host: None,
        }
    }

    /// Returns the saga's ID.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Returns the actor system, for example to pass one of its extensions to a step.
    #[must_use]
    pub fn system(&self) -> &ActorSystem {
        &self.system
    }

    /// Returns the time at which the previous step ended, or else the saga started. It is recorded,
    /// so the function can depend on it.
    #[must_use]
    pub fn now(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_millis(self.now)
    }

    /// Calls a grain, and returns what its handler returned.
    ///
    /// The call takes effect exactly once if the grain is durable, and otherwise at least once. If
    /// the handler panics or cannot be called, the step is [retried](super::Saga::ATTEMPTS).
    ///
    /// A durable grain on the saga's node shares one commit with the saga, unless it has other output, a read of the
    /// store takes over 5 ms, or over 64 of the node's sagas wait for calls. If the grain is purged or erased first,
    /// the attempt fails, and the retry finds its initial state.
    ///
    /// A call to another datacenter or through a stored protocol reference is repeated with one idempotency key, as
    /// is a transaction. The grain keeps that key for at least two days. If the outcome is unknown after 24 hours or
    /// a permanent error, the saga is suspended.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(ctx: &mut SagaCtx) -> Outcome {
    /// let account = ctx.grain::<Account>(7);
    /// let left = ctx.call(account.withdraw(30)).await?;
    /// ctx.compensate(account.deposit(30)); // This runs if the saga fails later.
    /// # Ok(()) }
    /// ```
    pub async fn call<P, T, E>(&mut self, call: Call<'_, P, T, E>) -> StepOutput<T, E>
    where
        P: WireProtocol,
        E: Debug,
        Result<T, E>: StepReply,
    {
        let call = self.valid_step(EncodedCall::of(call)).await;
        if let Some(result) = self.repeat_unchanged::<Result<T, E>>(&call) {
            return result.into_output();
        }
        let step = Step::encoded::<P, T, E>(&self.system, call);
        self.take::<Result<T, E>>(Ok(step)).await.into_output()
    }

    /// Like [`call`](Self::call), but returns a failure to the saga.
    ///
    /// # Errors
    /// Fails if a unique value is [taken](StepFailure::taken_index), or the step has used up its attempts.
    pub async fn try_call<P, T, E>(
        &mut self,
        call: Call<'_, P, T, E>,
    ) -> Result<StepOutput<T, E>, StepFailure>
    where
        P: WireProtocol,
        E: Debug,
        Result<T, E>: StepReply,
    {
        let step = Step::call(&self.system, call).map(|mut step| {
            step.is_fallible = true;
            step
        });
        let result = self.try_take::<Result<T, E>>(step).await;
        result.map(StepReply::into_output)
    }

    /// Calls up to 256 durable grains at once, and returns what each handler returned, in order.
    ///
    /// Each call takes effect once or not at all, and is not retried. The step ends when all have an
    /// outcome, so the saga can register a compensation for each that succeeded.
    pub async fn call_all<'a, P, T, E>(
        &mut self,
        calls: impl IntoIterator<Item = Call<'a, P, T, E>>,
    ) -> Vec<Result<StepOutput<T, E>, StepFailure>>
    where
        P: WireProtocol,
        E: Debug,
        Result<T, E>: StepReply,
    {
        let steps = calls.into_iter().map(|call| Step::call(&self.system, call));
        let steps = steps.collect::<Result<Vec<_>, _>>();
        let mut steps = self
            .valid_step(steps.and_then(check_parallel))
            .await
            .into_iter();
        let mut results = Vec::new();
        while let Some(step) = steps.next() {
            if self.next_entry().is_none() {
                let calls = [step].into_iter().chain(steps);
                let calls: Vec<_> = calls.map(|step| self.configured(step)).collect();
                let descriptions: Vec<_> = calls.iter().map(Step::description).collect();
                steps = descriptions.into_iter();
                let label = format!("{} parallel calls", calls.len());
                self.begin(Step::plain(label, Action::Parallel(calls)))
                    .await;
                continue;
            }
            let result = self.try_take::<Result<T, E>>(Ok(step)).await;
            results.push(result.map(StepReply::into_output));
        }
        results
    }

    /// Runs a [transaction](crate::grain::Transaction) exactly once, and returns its replies.
    ///
    /// It is retried while its grains or the store are unavailable, and like a [`call`](Self::call)
    /// if a handler panics.
    ///
    /// # Errors
    /// Returns the error of the handler that aborted it.
    pub async fn transaction<C: Calls>(&mut self, calls: C) -> Result<C::Output, C::Error> {
        let result = self.take_transaction(calls, false).await;
        self.without_failure(result).await
    }

    /// Like [`transaction`](Self::transaction), but returns a failure to the saga. The inner error is a handler's.
    ///
    /// # Errors
    /// Fails if a unique value is [taken](StepFailure::taken_index), or the step has used up its attempts.
    pub async fn try_transaction<C: Calls>(
        &mut self,
        calls: C,
    ) -> Result<Result<C::Output, C::Error>, StepFailure> {
        self.take_transaction(calls, true).await
    }

    async fn take_transaction<C: Calls>(
        &mut self,
        calls: C,
        is_fallible: bool,
    ) -> Result<Result<C::Output, C::Error>, StepFailure> {
        let encoded = EncodedTransaction::new(&self.system, calls);
        let mut encoded = self.valid_step(encoded.map_err(describe)).await;
        let id = encoded.identify();
        let label = shortened(format!("transaction({encoded:?})"), LABEL_BYTES);
        let result = match encoded.begin() {
            Some(begin) => {
                let mut step = Step::transaction(&self.system, id, label.clone(), begin);
                step.is_fallible = is_fallible;
                let recorded = self.replay(Ok(step)).await;
                if let Some(failure) = recorded.failure {
                    return Err(failure);
                }
                let response = format::payload(&recorded.result).unwrap_or_default();
                let (result, differences) =
                    observe(|| encoded.read(response, self.compares_arguments));
                let is_decoded = matches!(result, Ok(_) | Err(TransactionError::Handler { .. }));
                if is_decoded && let Some(obstacle) = self.misread(&differences) {
                    return self.stop(Err(obstacle)).await;
                }
                result
            }
            None => encoded.read_empty(),
        };
        let obstacle = match result {
            Ok(output) => return Ok(Ok(output)),
            Err(TransactionError::Handler { error, .. }) => return Ok(Err(error)),
            Err(TransactionError::KeyReused) => {
                let place = format!("step {}", self.position);
                Obstacle::mismatch(&place, &label, "one with other arguments")
            }
            Err(error) => self.undecodable(&describe(error)),
        };
        self.stop(Err(obstacle)).await
    }

    /// Runs any async code at least once, and records its result.
    ///
    /// `run` receives an idempotency key, which is the same in every attempt at this step. An error
    /// or a panic is [retried](super::Saga::ATTEMPTS), and the saga is suspended if the step fails
    /// for good.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(ctx: &mut SagaCtx) -> Outcome {
    /// let payment = ctx.step("charge", |key| async move { Ok(charge_card(1_999, &key).await?) }).await;
    /// # Ok(()) }
    /// ```
    pub async fn step<T: Wire, F>(
        &mut self,
        name: &str,
        run: impl FnOnce(String) -> F + Send + 'static,
    ) -> T
    where
        F: Future<Output = Result<T, StepError>> + Send + 'static,
    {
        let step = Step::task(&self.system, name, run);
        self.take(Ok(step)).await
    }

    /// Like [`step`](Self::step), but returns a failure to the saga.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(ctx: &mut SagaCtx) -> Outcome {
    /// ctx.set_policy(akt::saga::StepPolicy::new().attempts(3));
    /// let charged = ctx.try_step("charge", |key| async move { Ok(charge_card(1_999, &key).await?) });
    /// // Returning an error from the saga runs its compensations.
    /// let payment = charged.await.map_err(|failure| failure.reason)?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails if `run` returns a [`FinalError`](super::FinalError), or has used up its attempts.
    pub async fn try_step<T: Wire, F>(
        &mut self,
        name: &str,
        run: impl FnOnce(String) -> F + Send + 'static,
    ) -> Result<T, StepFailure>
    where
        F: Future<Output = Result<T, StepError>> + Send + 'static,
    {
        let mut step = Step::task(&self.system, name, run);
        step.is_fallible = true;
        self.try_take(Ok(step)).await
    }

    /// Sets the attempts, backoff and timeout of the steps and compensations that follow.
    pub fn set_policy(&mut self, policy: StepPolicy) {
        self.policy = policy;
    }

    /// Publishes a text of up to 1 KiB for [`SagaHistory::progress`](super::SagaHistory::progress).
    pub fn set_progress(&mut self, text: impl Into<String>) {
        self.progress = Some(shortened(text.into(), SAGA_PROGRESS_BYTES));
    }

    /// Waits for `duration`, which a restart does not extend. The saga need not stay in memory.
    pub async fn sleep(&mut self, duration: Duration) {
        let step = Step::plain("sleep".to_owned(), Action::Sleep(duration));
        self.replay(Ok(step)).await;
    }

    /// Returns the oldest [signal](super::SagaRef::signal) of type `T` that the saga has not received,
    /// and waits if there is none. The saga need not stay in memory.
    pub async fn receive<T: SagaSignal>(&mut self) -> T {
        // Only earlier code, which had a timeout here, can have recorded none.
        let missing = || format!("the wait for `{}` timed out, but now cannot", T::NAME);
        let signal = self.receive_or_time_out(None).await;
        self.or_stop(signal.ok_or_else(missing)).await
    }

    /// Like [`receive`](Self::receive), but returns `None` after `timeout`. A signal that comes later
    /// stays in the buffer.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Approved: SagaSignal>(ctx: &mut SagaCtx) -> Outcome {
    /// let approval = ctx.receive_within::<Approved>(Duration::from_hours(72)).await;
    /// let approval = approval.ok_or("not approved in time")?;
    /// # Ok(()) }
    /// ```
    pub async fn receive_within<T: SagaSignal>(&mut self, timeout: Duration) -> Option<T> {
        self.receive_or_time_out(Some(timeout)).await
    }

    async fn receive_or_time_out<T: SagaSignal>(&mut self, timeout: Option<Duration>) -> Option<T> {
        let name = T::NAME;
        let label = wait_label(name);
        let action = Action::Receive {
            name,
            timeout,
            check: Buffered::check::<T>,
        };
        let step = Step::plain(label.clone(), action);
        let entry = self.replay(Ok(step)).await;
        if entry.result.is_empty() {
            return None;
        }
        let checked = (!entry.ignores_fields).then(|| Difference::Step(self.position - 1));
        match payload::decode(&label, &entry.result, checked) {
            Ok(signal) => Some(signal),
            Err(obstacle) => self.stop(Err(obstacle)).await,
        }
    }

    /// Returns `true`, unless earlier code has already taken this saga past this point.
    ///
    /// Branch on it to change a saga's steps while some are running. Once it has returned `true`,
    /// code without this call does not advance the saga. Further calls with the same name give the
    /// same answer, until [`continue_as`](Self::continue_as).
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(ctx: &mut SagaCtx) -> Outcome {
    /// if ctx.patched("cooling-off") {
    ///     ctx.sleep(Duration::from_hours(24)).await; // Sagas that are already past this point skip it.
    /// }
    /// # Ok(()) }
    /// ```
    pub fn patched(&mut self, name: &str) -> bool {
        self.mark(name, Patch::Active)
    }

    /// Replaces [`patched`](Self::patched) once no saga is left on its old branch. Remove it in turn
    /// when the sagas that passed `patched` have ended.
    pub fn retire_patch(&mut self, name: &str) {
        self.mark(name, Patch::Retired);
    }

    /// Starts a saga as a child of this one, and returns without waiting for its end.
    ///
    /// This also registers a compensation that cancels the child and waits for its compensations,
    /// even if it has completed. The step fails if `id` is in use.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Shipment: Saga>(ctx: &mut SagaCtx, shipment: Shipment) -> Outcome {
    /// let child = ctx.start_child(format!("{}-shipment", ctx.id()), shipment).await;
    /// let receipt = ctx.join(child).await.map_err(|_| "the shipment failed")?;
    /// # Ok(()) }
    /// ```
    pub async fn start_child<S: Saga>(&mut self, id: impl Into<String>, input: S) -> Child<S> {
        let id = id.into();
        let input = format::encode(&input).map_err(|error| error.to_string());
        let start = input.and_then(|input| Step::child(S::NAME, &id, Request::Start(input)));
        self.replay(start).await;
        self.register(Step::child(S::NAME, &id, Request::Undo));
        let kind = PhantomData;
        Child { id, kind }
    }

    /// Waits for a child to end, and returns its result.
    ///
    /// # Errors
    /// Fails if the child did not complete. It keeps waiting while the child is suspended.
    pub async fn join<S: Saga>(
        &mut self,
        child: Child<S>,
    ) -> Result<S::Output, SagaError<S::Error>> {
        let step = Step::child(S::NAME, &child.id, Request::Join);
        let ending: Ending = self.take(step).await;
        let (result, differences) = observe(|| result_of::<S>(ending.into()));
        let obstacle = match &result {
            Err(SagaError::Ask(fault)) => Some(self.undecodable(&fault.to_string())),
            _ => self.misread(&differences),
        };
        match obstacle {
            Some(obstacle) => self.stop(Err(obstacle)).await,
            None => result,
        }
    }

    /// Starts the saga over with a new input and an empty journal, and never returns.
    ///
    /// It keeps its ID and its unread signals. Its compensations and its deadline are dropped.
    ///
    /// # Errors
    /// The return type only lets the function end with this call.
    pub async fn continue_as<S: Saga>(&mut self, input: S) -> Result<S::Output, S::Error> {
        let input = match format::encode(&input) {
            _ if S::NAME != self.kind => Err(format!("it must continue as a {}", self.kind)),
            input => input.map_err(|error| error.to_string()),
        };
        let step = input.map(|input| Step::plain("continue".to_owned(), Action::Continue(input)));
        // The step is never recorded, so this reports a mismatch or ends the replay.
        self.replay(step).await;
        pending().await
    }

    /// Registers a call that undoes a step. If the saga fails, its compensations run in reverse order.
    ///
    /// A compensation whose handler returns `Err` is [retried](super::Saga::ATTEMPTS).
    pub fn compensate<P, T, E>(&mut self, call: Call<'_, P, T, E>)
    where
        P: WireProtocol,
        E: Debug,
        Result<T, E>: StepReply,
    {
        self.register(Step::call(&self.system, call));
    }

    /// Registers a compensation that runs like a [`step`](Self::step).
    pub fn compensate_with<F>(&mut self, name: &str, run: impl FnOnce(String) -> F + Send + 'static)
    where
        F: Future<Output = Result<(), StepError>> + Send + 'static,
    {
        self.register(Ok(Step::task(&self.system, name, run)));
    }

    /// Sets a deadline, `timeout` after [`now`](Self::now). When it has passed, the saga takes no
    /// more steps, and compensates. A sleep is interrupted, but an attempt that is in progress ends first.
    pub fn set_deadline(&mut self, timeout: Duration) {
        self.deadline = Some(self.now + millis(timeout));
    }

    /// Removes the deadline, for example after a step that cannot be undone.
    pub fn clear_deadline(&mut self) {
        self.deadline = None;
    }

    fn register(&mut self, compensation: Result<Step, String>) {
        match compensation {
            _ if self.next.is_some() => {}
            Ok(mut step) => {
                step.label.insert_str(0, "compensation ");
                self.compensations.push(self.configured(step));
            }
            Err(reason) => self.next = Some(Err(Obstacle::in_code(reason))),
        }
    }

    fn configured(&self, mut step: Step) -> Step {
        step.policy = self.policy;
        step.arguments.take_if(|_| !self.compares_arguments);
        step
    }

    /// Repeats or records the marker of a patch, and returns `false` if the saga has none here.
    ///
    /// The answer never changes: a saga gets no marker only if it has an entry here, or a step that
    /// becomes one, or takes no more steps.
    fn mark(&mut self, name: &str, patch: Patch) -> bool {
        let marker = Entry::marker(name, patch, self.now);
        let id = marker.id;
        // Otherwise, a saga could skip the first half of a change and take the second.
        if let Some(answer) = self.patches.get(&id) {
            return *answer;
        }
        self.skip_patches(|entry| entry.patch == Some(Patch::Retired) && entry.id != id);
        if self.position == self.entries.len() && self.can_add_patches && self.next.is_none() {
            self.entries.push(marker);
        }
        let entry = self.entries.get(self.position);
        let is_marked = entry.is_some_and(|entry| entry.id == id);
        self.position += usize::from(is_marked);
        self.patches.insert(id, is_marked);
        is_marked
    }

    fn skip_patches(&mut self, skips: impl Fn(&Entry) -> bool) {
        while self.entries.get(self.position).is_some_and(&skips) {
            self.position += 1;
        }
    }

    /// Returns the next entry that the function must repeat.
    pub(super) fn next_entry(&mut self) -> Option<&Entry> {
        self.skip_patches(|entry| entry.patch == Some(Patch::Retired));
        self.entries.get(self.position)
    }

    async fn take<T: Wire>(&mut self, step: Result<Step, String>) -> T {
        let result = self.try_take(step).await;
        self.without_failure(result).await
    }

    /// Ends the replay if earlier code has recorded a failure for a step that now cannot return one.
    async fn without_failure<T>(&mut self, result: Result<T, StepFailure>) -> T {
        let number = self.position;
        let unhandled = |failure| format!("step {number} failed, but now cannot: {failure}");
        self.or_stop(result.map_err(unhandled)).await
    }

    async fn try_take<T: Wire>(&mut self, step: Result<Step, String>) -> Result<T, StepFailure> {
        let entry = self.replay(step).await;
        if let Some(failure) = entry.failure {
            return Err(failure);
        }
        let (value, differences) = observe(|| format::decode(&entry.result));
        let obstacle = match value {
            Ok(value) => match self.misread(&differences) {
                None => return Ok(value),
                Some(obstacle) => obstacle,
            },
            Err(reason) => self.undecodable(&reason),
        };
        self.stop(Err(obstacle)).await
    }

    fn undecodable(&self, reason: &str) -> Obstacle {
        let number = self.position;
        let reason = format!("the result of step {number} cannot be decoded: {reason}");
        Obstacle::in_value(reason, Remedy::MatchingCode)
    }

    /// Returns an obstacle if a field of the last step's result seems to have been renamed. The types of
    /// results are known only here, so a starting node may not have noticed.
    fn misread(&self, differences: &Differences) -> Option<Obstacle> {
        let fields = differences.replaced().pop()?;
        let number = self.position;
        if !self.checks_results || self.entries.get(number - 1)?.ignores_fields {
            return None;
        }
        let reason =
            format!("the result of step {number}: {fields}; the saga continues under such code");
        let obstacle = Obstacle::in_value(reason, Remedy::MatchingCode);
        Some(obstacle.acceptable(Difference::Step(number - 1)))
    }

    /// Returns the recorded outcome of `step`, and never completes if there is none.
    async fn replay(&mut self, step: Result<Step, String>) -> Recorded {
        let step = self.valid_step(step).await;
        let mut step = self.configured(step);
        if self.next.is_some() || self.next_entry().is_none() {
            step = self.begin(step).await;
        }
        match self.repeat(&step) {
            Ok(recorded) => recorded,
            Err(obstacle) => self.stop(Err(obstacle)).await,
        }
    }

    /// Ends the replay at a step that is not recorded. A function that has a thread waits for the step's
    /// entries instead, and gets its description.
    async fn begin(&mut self, step: Step) -> Step {
        let Some(host) = self.host.as_mut().filter(|_| self.next.is_none()) else {
            return self.stop(Ok(step)).await;
        };
        let description = step.description();
        let markers = self.entries.get(host.recorded..).unwrap_or_default();
        let entries = host.run(NextStep {
            step,
            deadline: self.deadline,
            progress: self.progress.clone(),
            markers: markers.to_vec(),
        });
        if entries.is_empty() {
            return self.stop(Ok(description)).await;
        }
        self.entries.extend(entries);
        description
    }

    /// Moves past the next entry if that is `call`, byte for byte, and returns its result. A replay
    /// spends most of its time here, so this builds no [`Step`].
    fn repeat_unchanged<T: Wire>(
        &mut self,
        call: &EncodedCall<'_, impl WireProtocol>,
    ) -> Option<T> {
        let entry = self.entries.get(self.position)?;
        if self.next.is_some() || entry.failure.is_some() || !call.is_recorded_as(entry) {
            return None;
        }
        let (result, differences) = observe(|| format::decode(&entry.result));
        if !differences.replaced().is_empty() {
            return None;
        }
        let result = result.ok()?;
        self.position += 1;
        self.now = entry.time;
        Some(result)
    }

    /// Moves past the next entry, which must be that of `step`.
    fn repeat(&mut self, step: &Step) -> Result<Recorded, Obstacle> {
        let index = self.position;
        let Some(entry) = self.entries.get(index) else {
            unreachable!("invariant: the caller has found the entry");
        };
        if !step.matches(entry.id) {
            return Err(Obstacle::other_step(index, entry, &step.label));
        }
        let number = index + 1;
        let place = format_args!("step {number}");
        step.check_arguments(place, entry.arguments.as_ref(), Difference::Step(index))?;
        self.position += 1;
        self.now = entry.time;
        Ok(Recorded {
            result: entry.result.clone(),
            failure: entry.reported_failure(),
            ignores_fields: entry.ignores_fields,
        })
    }

    /// Returns the value, or ends the replay with an error that other code may avoid.
    async fn or_stop<T>(&mut self, result: Result<T, String>) -> T {
        match result {
            Ok(value) => value,
            Err(reason) => self.stop(Err(Obstacle::in_code(reason))).await,
        }
    }

    /// Like [`or_stop`](Self::or_stop), for a step that is about to be taken.
    async fn valid_step<T>(&mut self, step: Result<T, String>) -> T {
        let mut obstacle = match step {
            Ok(step) => return step,
            Err(reason) => Obstacle::in_code(reason),
        };
        let deadline = self.deadline;
        obstacle.invalid_step = self.next_entry().is_none().then(|| {
            Box::new(InvalidStep {
                deadline,
                markers: Vec::new(),
            })
        });
        self.stop(Err(obstacle)).await
    }

    /// Ends the replay, unless it has ended already.
    async fn stop<T>(&mut self, next: Result<Step, Obstacle>) -> T {
        self.next.get_or_insert(next);
        pending().await
    }
}

/// The outcome of a step that has ended.
struct Recorded {
    result: Bytes,
    failure: Option<StepFailure>,
    ignores_fields: bool,
}

/// Describes an error whose handler's type may have no text.
fn describe<E>(error: TransactionError<E>) -> String {
    match error {
        TransactionError::InvalidKey(reason) => reason.to_string(),
        TransactionError::Unsupported(reason) => format!("unsupported transaction: {reason}"),
        TransactionError::Aborted { fault, .. } | TransactionError::OutcomeUnknown(fault) => {
            fault.to_string()
        }
        TransactionError::Handler { .. } | TransactionError::KeyReused => {
            "the transaction failed".to_owned()
        }
    }
}

fn check_parallel(steps: Vec<Step>) -> Result<Vec<Step>, String> {
    let other = |step: &&Step| !matches!(step.action, Action::Send(..));
    let size = |step: &Step| match &step.action {
        Action::Send(_, call) => call.body.len(),
        _ => 0,
    };
    let bytes: usize = steps.iter().map(size).sum();
    match steps.iter().find(other) {
        Some(step) => Err(format!(
            "{}: `call_all` requires durable grains in this datacenter",
            step.label
        )),
        None if steps.len() > SAGA_PARALLEL_CALLS => Err(format!(
            "`call_all` has {} calls, and the limit is {SAGA_PARALLEL_CALLS}",
            steps.len()
        )),
        None if bytes > SAGA_PARALLEL_BYTES => Err(format!(
            "the calls of `call_all` have {bytes} bytes, and the limit is {SAGA_PARALLEL_BYTES}"
        )),
        None => Ok(steps),
    }
}

impl SagaCtx {
    /// Returns a reference to a grain by its protocol. See [`ActorSystem::grain_as`].
    pub fn grain_as<C: crate::actor::GrainProtocol + ?Sized>(&self, key: C::Key) -> C::Ref {
        self.system.grain_as::<C>(key)
    }
}

impl GrainExt for SagaCtx {
    fn grain<G: Grain>(&self, key: G::Key) -> G::Ref {
        self.system.grain::<G>(key)
    }
}

impl Debug for SagaCtx {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SagaCtx")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

type StepOutput<T, E> = <Result<T, E> as StepReply>::Output;

/// The reply of a handler, as a saga receives it.
pub trait StepReply: Wire {
    /// The handler's return type: a `Result` only if it can fail.
    type Output;

    #[doc(hidden)]
    fn into_output(self) -> Self::Output;
}

impl<T: Schema> StepReply for Result<T, Infallible> {
    type Output = T;

    fn into_output(self) -> T {
        let Ok(value) = self;
        value
    }
}

impl<T: Schema, E: Schema> StepReply for Result<T, E> {
    type Output = Self;

    fn into_output(self) -> Self {
        self
    }
}
