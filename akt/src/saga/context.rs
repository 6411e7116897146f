//! The context of a saga's function, which replays the journal.

use std::convert::Infallible;
use std::fmt::{self, Debug};
use std::future::pending;
use std::time::{Duration, SystemTime};

use bytes::Bytes;

use super::journal::Entry;
use super::step::Step;
use crate::actor::{Call, WireProtocol};
use crate::grain::{Grain, GrainExt};
use crate::persistence::format;
use crate::persistence::journal::millis;
use crate::system::ActorSystem;
use crate::wire::{Schema, Wire};

/// The error of an attempt at a [`SagaCtx::step`]. Any error or string converts to it with `?`.
pub type StepError = Box<dyn std::error::Error + Send + Sync>;

/// The steps that a saga can take, one at a time.
pub struct SagaCtx {
    system: ActorSystem,
    id: String,
    /// The recorded steps, and how many of them the function has repeated.
    pub(super) entries: Vec<Entry>,
    pub(super) position: usize,
    now: u64,
    pub(super) deadline: Option<u64>,
    pub(super) compensations: Vec<Step>,
    /// The first step that is not recorded, or the reason why the function cannot continue.
    pub(super) next: Option<Result<Step, String>>,
}

impl SagaCtx {
    pub(super) fn new(system: &ActorSystem, id: &str, entries: Vec<Entry>, started: u64) -> Self {
        Self {
            system: system.clone(),
            id: id.to_owned(),
            entries,
            position: 0,
            now: started,
            deadline: None,
            compensations: Vec::new(),
            next: None,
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
    pub async fn call<P, T, E>(&mut self, call: Call<'_, P, T, E>) -> StepOutput<T, E>
    where
        P: WireProtocol,
        E: Debug,
        Result<T, E>: StepReply,
    {
        let step = Step::call(&self.system, call);
        self.take::<Result<T, E>>(step).await.into_output()
    }

    /// Runs any async code at least once, and records its result.
    ///
    /// `run` receives an idempotency key, which is the same in every attempt at this step. An error
    /// or a panic is [retried](super::Saga::ATTEMPTS), so return a final refusal as part of `T`.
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

    /// Waits for `duration`, which a restart does not extend. The saga need not stay in memory.
    pub async fn sleep(&mut self, duration: Duration) {
        self.replay(Ok(Step::sleep(duration))).await;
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
                self.compensations.push(step);
            }
            Err(reason) => self.next = Some(Err(reason)),
        }
    }

    async fn take<T: Wire>(&mut self, step: Result<Step, String>) -> T {
        match format::decode(&self.replay(step).await) {
            Ok(value) => value,
            Err(reason) => {
                let number = self.position;
                let reason = format!("the result of step {number} cannot be decoded: {reason}");
                self.next = Some(Err(reason));
                pending().await
            }
        }
    }

    /// Returns the recorded result of `step`, and never completes if there is none.
    async fn replay(&mut self, step: Result<Step, String>) -> Bytes {
        match (step, self.entries.get(self.position)) {
            _ if self.next.is_some() => {}
            (Ok(step), Some(entry)) if step.matches(entry.id) => {
                self.position += 1;
                self.now = entry.time;
                return entry.result.clone();
            }
            (Ok(step), Some(entry)) => {
                let place = format!("step {}", self.position + 1);
                self.next = Some(Err(mismatch(&place, &entry.label, &step.label)));
            }
            (step, _) => self.next = Some(step),
        }
        pending().await
    }
}

pub(super) fn mismatch(place: &str, recorded: &str, actual: &str) -> String {
    format!(
        "the code does not match the journal: {place} was {recorded}, but is now {actual}; deploy \
         compatible code and resume the saga"
    )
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
