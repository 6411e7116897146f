//! The public breaker handle, which adds a lock and a clock to the state machine.

use std::fmt;
use std::future::{Future, IntoFuture, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::actor::{AskError, SendFault, has_pipe_timed_out};
use crate::base::panic::contain;
use crate::base::text::Sanitized;
use crate::base::time::{Instant, now};
use crate::pattern::breaker::config::{BreakerBuilder, OnChange};
use crate::pattern::breaker::error::BreakerError;
use crate::pattern::breaker::state::{BreakerState, Machine, Moved, Outcome, Permit};

/// The classification of a call's result by a circuit breaker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// The call counts as a success.
    Success,
    /// The call counts as a failure.
    Failure,
    /// The call is not counted.
    Neutral,
}

impl Verdict {
    /// Classifies the result of an ask, as [`Breaker::ask`] does.
    ///
    /// Any reply is a success, including a handler error. Deadlocks, rejections by the actor's
    /// current state, and send errors caused by the message or reference itself are neutral. All
    /// other errors are failures.
    pub fn from_reply<T, E>(answer: &Result<T, AskError<E>>) -> Self {
        match answer {
            Ok(_) | Err(AskError::Handler(_)) => Self::Success,
            Err(
                AskError::Rejected(_)
                | AskError::Deadlock(_)
                | AskError::NotSent(
                    SendFault::LocalOnly
                    | SendFault::NotRemote
                    | SendFault::TooLarge { .. }
                    | SendFault::Encode(_)
                    | SendFault::GrainKey(_),
                ),
            ) => Self::Neutral,
            Err(_) => Self::Failure,
        }
    }
}

/// A state transition of a circuit breaker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct BreakerTransition {
    /// The name of the breaker.
    pub name: Arc<str>,
    /// The previous state.
    pub from: BreakerState,
    /// The new state.
    pub to: BreakerState,
    /// A sequence number that increases with each transition of this breaker.
    pub number: u64,
}

/// A snapshot of a circuit breaker's state and counters.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct BreakerMetrics {
    /// The current state. An open circuit stays open until the first call after `open_for`.
    pub state: BreakerState,
    /// Whether the circuit was forced open.
    pub held_open: bool,
    /// Successful calls in the window. Calls are recorded only while the circuit is closed, and
    /// closing it clears the window.
    pub successes: u64,
    /// Calls in the window that failed.
    pub failures: u64,
    /// The fraction of calls that failed, from 0 to 1, or 0 if there were no calls.
    pub failure_rate: f64,
    /// Failures since the last success, while the circuit is closed.
    pub consecutive_failures: u32,
    /// Probes in flight while the circuit is half-open.
    pub probes: u32,
    /// The total number of rejected calls.
    pub refused: u64,
    /// The total number of times the circuit has opened.
    pub opened: u64,
    /// The time until an open circuit admits a call, or [`Duration::MAX`] if it was forced open.
    pub retry_after: Option<Duration>,
}

/// A circuit breaker. Clones share one circuit.
///
/// Use [`ask`](Self::ask) for actor calls and [`call`](Self::call) for other futures. Calls are
/// counted on completion. A [canceled call](Self::call) releases its probe slot. A panic
/// counts as a failure and propagates to the caller.
///
/// ```
/// # let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
/// # runtime.block_on(async {
/// use akt::pattern::breaker::{Breaker, BreakerError, BreakerState};
///
/// let breaker = Breaker::builder("payments").consecutive_failures(2).build()?;
/// for _ in 0..2 {
///     let paid = breaker.call(async { Err::<(), _>("no connection") }).await;
///     assert_eq!(paid, Err(BreakerError::Failed("no connection")));
/// }
/// assert_eq!(breaker.state(), BreakerState::Open);
/// let refused = breaker.call(async { Ok::<_, &str>("is not run") }).await;
/// assert!(refused.unwrap_err().is_open());
/// # Ok::<_, akt::pattern::breaker::BreakerConfigError>(()) }).unwrap();
/// ```
#[derive(Clone)]
pub struct Breaker {
    inner: Arc<Inner>,
}

struct Inner {
    name: Arc<str>,
    machine: Mutex<Machine>,
    /// `era * 2 + closed`, so that a closed circuit admits calls without locking.
    word: AtomicU64,
    origin: Instant,
    slow: Option<Duration>,
    on_change: Option<OnChange>,
}

impl Breaker {
    /// Creates a breaker with default settings. `name` appears in logs and transitions.
    #[must_use]
    pub fn new(name: &str) -> Self {
        // The defaults need no check.
        Self::from_builder(BreakerBuilder::new(name))
    }

    /// Returns a builder for a breaker. `name` appears in logs and transitions.
    pub fn builder(name: &str) -> BreakerBuilder {
        BreakerBuilder::new(name)
    }

    pub(super) fn from_builder(builder: BreakerBuilder) -> Self {
        let BreakerBuilder {
            name,
            config,
            slow,
            on_change,
        } = builder;
        let machine = Machine::new(config);
        Self {
            inner: Arc::new(Inner {
                name,
                word: AtomicU64::new(word(&machine)),
                machine: Mutex::new(machine),
                origin: now(),
                slow,
                on_change,
            }),
        }
    }

    /// Runs a call if the circuit admits it. Every error counts as a failure.
    ///
    /// # Errors
    ///
    /// Returns `Open` if the breaker rejected the call, or `Failed` with the call's error.
    ///
    /// # Panics
    ///
    /// Panics if the call panics, which counts as a failure.
    ///
    /// # Cancellation
    ///
    /// Dropping the future drops the call. That counts as a failure if the call ran in a pipe that has
    /// [timed out](crate::actor::Pipe::timeout), or was already [slow](BreakerBuilder::slow_after).
    /// Otherwise it is not counted, so put any other timeout inside the call.
    pub async fn call<F, T, E>(&self, call: F) -> Result<T, BreakerError<E>>
    where
        F: IntoFuture<Output = Result<T, E>>,
    {
        let judge = |result: &Result<T, E>| match result {
            Ok(_) => Verdict::Success,
            Err(_) => Verdict::Failure,
        };
        self.call_with(call, judge).await
    }

    /// Asks an actor if the circuit admits the call.
    ///
    /// The message is sent only after admission. Handler errors count as successes; see
    /// [`Verdict::from_reply`].
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # use akt::pattern::breaker::{Breaker, BreakerError};
    /// # async fn example<P: Protocol + Send>(breaker: Breaker, call: akt::actor::Call<'_, P, u64>)
    /// # -> Result<u64, BreakerError<AskError>> {
    /// // `call` is what `counter.add(5)` returns.
    /// let total = breaker.ask(call).await?;
    /// # Ok(total) }
    /// ```
    ///
    /// # Errors
    ///
    /// Returns `Open` if the breaker rejected the call, or `Failed` with the ask's error.
    ///
    /// # Cancellation
    ///
    /// See [`call`](Self::call) and [`Ask`](crate::actor::Ask).
    pub async fn ask<C, T, E>(&self, call: C) -> Result<T, BreakerError<AskError<E>>>
    where
        C: IntoFuture<Output = Result<T, AskError<E>>>,
    {
        self.call_with(call, Verdict::from_reply).await
    }

    /// Runs a call if the circuit admits it, and classifies the result with `judge`.
    ///
    /// # Errors
    ///
    /// See [`call`](Self::call).
    ///
    /// # Panics
    ///
    /// See [`call`](Self::call). If `judge` panics, the call is not counted.
    ///
    /// # Cancellation
    ///
    /// See [`call`](Self::call).
    pub async fn call_with<F, T, E>(
        &self,
        call: F,
        judge: impl FnOnce(&Result<T, E>) -> Verdict,
    ) -> Result<T, BreakerError<E>>
    where
        F: IntoFuture<Output = Result<T, E>>,
    {
        let mut running = match self.inner.admit() {
            Ok(permit) => Running::new(&self.inner, permit),
            Err(retry_after) => return Err(BreakerError::Open { retry_after }),
        };
        let mut call = pin!(running.user_code(|| call.into_future()));
        let result = poll_fn(|cx| running.user_code(|| call.as_mut().poll(cx))).await;
        let verdict = judge(&result);
        running.end(verdict);
        result.map_err(BreakerError::Failed)
    }

    /// Like [`call`](Self::call), but passes any error or rejection to `fallback`. The fallback's
    /// result is not counted.
    ///
    /// # Errors
    ///
    /// Returns the fallback's error.
    ///
    /// # Cancellation
    ///
    /// Dropping the future drops the running call or fallback.
    pub async fn call_or_else<F, G, T, E, E2>(
        &self,
        call: F,
        fallback: impl FnOnce(BreakerError<E>) -> G,
    ) -> Result<T, E2>
    where
        F: IntoFuture<Output = Result<T, E>>,
        G: IntoFuture<Output = Result<T, E2>>,
    {
        match self.call(call).await {
            Ok(value) => Ok(value),
            Err(error) => fallback(error).await,
        }
    }

    /// Returns the current state. An open circuit stays open until the first call after `open_for`.
    #[must_use]
    pub fn state(&self) -> BreakerState {
        self.inner.machine.lock().state()
    }

    /// Returns the breaker's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.inner.name
    }

    /// Returns a snapshot of the state and counters.
    #[must_use]
    pub fn metrics(&self) -> BreakerMetrics {
        let snapshot = self.inner.machine.lock().snapshot(self.inner.time());
        BreakerMetrics {
            state: snapshot.state,
            held_open: snapshot.held,
            successes: snapshot.counts.successes,
            failures: snapshot.counts.failures,
            failure_rate: snapshot.counts.failure_rate(),
            consecutive_failures: snapshot.consecutive,
            probes: snapshot.probes,
            refused: snapshot.refused,
            opened: snapshot.opened,
            retry_after: snapshot.retry_after,
        }
    }

    /// Opens the circuit until [`reset`](Self::reset) is called. Calls in flight continue but are
    /// not counted.
    pub fn force_open(&self) {
        self.inner.change(Machine::hold);
    }

    /// Closes the circuit and clears the window. Calls in flight continue but are not counted.
    pub fn reset(&self) {
        self.inner.change(Machine::reset);
    }
}

impl Default for Breaker {
    /// Creates a breaker named `default` with default settings.
    fn default() -> Self {
        Self::new("default")
    }
}

impl fmt::Debug for Breaker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Breaker")
            .field("name", &self.inner.name)
            .field("state", &self.state())
            .finish_non_exhaustive()
    }
}

fn word(machine: &Machine) -> u64 {
    machine.era() * 2 + u64::from(machine.state() == BreakerState::Closed)
}

impl Inner {
    fn time(&self) -> Duration {
        now().saturating_duration_since(self.origin)
    }

    fn admit(&self) -> Result<Permit, Duration> {
        let word = self.word.load(Ordering::Acquire);
        if word & 1 == 1 {
            return Ok(Permit { era: word / 2 });
        }
        let time = self.time();
        let mut result = Err(Duration::ZERO);
        self.change(|machine| {
            let (admitted, moved) = machine.admit(time);
            result = admitted;
            moved
        });
        result
    }

    /// Updates the state machine and reports any transition after releasing the lock.
    fn change(&self, act: impl FnOnce(&mut Machine) -> Option<Moved>) {
        let moved = {
            let mut machine = self.machine.lock();
            let moved = act(&mut machine);
            self.word.store(word(&machine), Ordering::Release);
            moved
        };
        if let Some(moved) = moved {
            self.tell(moved);
        }
    }

    #[cold]
    fn tell(&self, moved: Moved) {
        let Moved { from, to, era } = moved;
        tracing::info!(breaker = %Sanitized(&self.name), %from, %to, "circuit breaker changed state");
        let Some(listener) = &self.on_change else {
            return;
        };
        let change = BreakerTransition {
            name: Arc::clone(&self.name),
            from,
            to,
            number: era,
        };
        if !contain(|| listener(&change)) {
            tracing::error!(breaker = %Sanitized(&self.name), "circuit breaker listener panicked");
        }
    }
}

/// Guard for a call in flight. If dropped early, the call is counted only if it panicked, timed out or
/// was slow.
struct Running<'a> {
    inner: &'a Inner,
    permit: Permit,
    /// Set only if slow calls count as failures.
    started: Option<Instant>,
    /// Set while user code runs. A drop while this is set means that the code panicked.
    inside: bool,
    ended: bool,
}

impl<'a> Running<'a> {
    fn new(inner: &'a Inner, permit: Permit) -> Self {
        Self {
            inner,
            permit,
            started: inner.slow.map(|_| now()),
            inside: false,
            ended: false,
        }
    }

    fn user_code<R>(&mut self, code: impl FnOnce() -> R) -> R {
        self.inside = true;
        let result = code();
        self.inside = false;
        result
    }

    fn is_slow(&self) -> bool {
        let taken = self
            .started
            .map(|started| now().saturating_duration_since(started));
        taken
            .zip(self.inner.slow)
            .is_some_and(|(taken, slow)| taken >= slow)
    }

    fn end(&mut self, verdict: Verdict) {
        self.finish(match verdict {
            Verdict::Neutral => Outcome::Neutral,
            Verdict::Success if !self.is_slow() => Outcome::Success,
            Verdict::Success | Verdict::Failure => Outcome::Failure,
        });
    }

    fn finish(&mut self, outcome: Outcome) {
        self.ended = true;
        let time = self.inner.time();
        let permit = self.permit;
        self.inner
            .change(|machine| machine.finish(time, permit, outcome));
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        if self.ended {
            return;
        }
        self.finish(if self.inside || self.is_slow() || has_pipe_timed_out() {
            Outcome::Failure
        } else {
            Outcome::Neutral
        });
    }
}
