//! Retries with [`Backoff`], an attempt limit and an overall timeout.
//!
//! Resending a message that may have been handled risks handling it twice. By default, an ask is
//! therefore retried only if it was definitely not handled ([`AskError::not_delivered`]).

use std::error::Error;
use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::actor::cell::current;
use crate::actor::{AskError, TellError};
use crate::base::backoff::{Backoff, Delays};
use crate::base::limits::{RETRY_ATTEMPTS, RETRY_BACKOFF_FIRST, RETRY_BACKOFF_LAST, RETRY_WITHIN};
use crate::base::rng::Rng;
use crate::base::time::{Instant, Sleep, now, sleep};
use crate::pattern::breaker::BreakerError;
use crate::pattern::throttle::ThrottleError;

/// An error that reports whether a retry is safe and may succeed.
pub trait Retryable {
    /// Returns `true` if the operation definitely had no effect, so a retry is safe.
    fn not_delivered(&self) -> bool;

    /// Returns `true` if a retry may succeed.
    fn is_transient(&self) -> bool;

    /// Returns the minimum delay before a retry, if known. Defaults to `None`.
    fn retry_after(&self) -> Option<Duration> {
        None
    }
}

impl<E> Retryable for AskError<E> {
    fn not_delivered(&self) -> bool {
        // With a retryable error, the handler declares that it has had no effect.
        Self::not_delivered(self) || matches!(self, Self::Unavailable(_))
    }

    fn is_transient(&self) -> bool {
        Self::is_transient(self)
    }
}

/// A rejected message is never handled.
impl<P> Retryable for TellError<P> {
    fn not_delivered(&self) -> bool {
        true
    }

    fn is_transient(&self) -> bool {
        self.fault().is_transient()
    }
}

/// A call rejected by the breaker never ran.
impl<E: Retryable> Retryable for BreakerError<E> {
    fn not_delivered(&self) -> bool {
        match self {
            Self::Open { .. } => true,
            Self::Failed(error) => error.not_delivered(),
        }
    }

    fn is_transient(&self) -> bool {
        match self {
            Self::Open { .. } => true,
            Self::Failed(error) => error.is_transient(),
        }
    }

    fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Open { retry_after } => Some(*retry_after),
            Self::Failed(error) => error.retry_after(),
        }
    }
}

/// A call rejected by the throttle never ran.
impl<E: Retryable, C> Retryable for ThrottleError<E, C> {
    fn not_delivered(&self) -> bool {
        match self {
            Self::Rejected { .. } => true,
            Self::Failed(error) => error.not_delivered(),
        }
    }

    fn is_transient(&self) -> bool {
        match self {
            Self::Rejected { .. } => true,
            Self::Failed(error) => error.is_transient(),
        }
    }

    fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Rejected { retry_after, .. } => Some(*retry_after),
            Self::Failed(error) => error.retry_after(),
        }
    }
}

/// The attempt limit, backoff and timeout of a retry.
///
/// The default is 4 attempts within 60 seconds, with delays that double from 100 ms to 10 seconds
/// and full jitter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use = "a policy does nothing by itself"]
pub struct RetryPolicy {
    attempts: u32,
    backoff: Backoff,
    within: Duration,
    seed: Option<u64>,
}

impl RetryPolicy {
    /// Creates the default policy.
    pub const fn new() -> Self {
        Self {
            attempts: RETRY_ATTEMPTS,
            backoff: Backoff::exponential(RETRY_BACKOFF_FIRST, RETRY_BACKOFF_LAST).jitter(1.0),
            within: RETRY_WITHIN,
            seed: None,
        }
    }

    /// Sets the maximum number of attempts, including the first. 0 is treated as 1.
    pub const fn attempts(mut self, attempts: u32) -> Self {
        self.attempts = if attempts == 0 { 1 } else { attempts };
        self
    }

    /// Sets the backoff between attempts.
    pub const fn backoff(mut self, backoff: Backoff) -> Self {
        self.backoff = backoff;
        self
    }

    /// Sets the overall timeout, measured from the first poll. [`Duration::MAX`] disables it.
    ///
    /// An attempt still running at the deadline is dropped. The retry fails early if the next delay
    /// would reach the deadline.
    pub const fn within(mut self, limit: Duration) -> Self {
        self.within = limit;
        self
    }

    /// Seeds the backoff jitter to make delays reproducible.
    ///
    /// By default, a retry inside a handler uses the system's random number generator, which may
    /// have a [seed](crate::system::ActorSystemBuilder::seed). Elsewhere the seed comes from the
    /// operating system or the test kit.
    pub const fn seed(mut self, seed: u64) -> Self {
        self.seed = Some(seed);
        self
    }
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self::new()
    }
}

/// The reason a retry stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum RetryStopReason {
    /// The attempt limit was reached.
    Attempts,
    /// The deadline expired, or would have expired during the next delay.
    Deadline,
    /// The last error is not retryable.
    Refused,
}

/// The error returned when no attempt succeeded.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RetryError<E> {
    /// The number of attempts started.
    pub attempts: u32,
    /// The error of the last completed attempt, or `None` if the deadline expired during the first.
    pub last: Option<E>,
    /// The reason the retry stopped.
    pub why: RetryStopReason,
}

impl<E> fmt::Display for RetryError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let attempts = self.attempts;
        match self.why {
            RetryStopReason::Attempts => write!(f, "none of {attempts} attempts succeeded"),
            RetryStopReason::Deadline => write!(
                f,
                "retry timed out at attempt {attempts}; consider increasing `within`"
            ),
            RetryStopReason::Refused => {
                write!(f, "attempt {attempts} failed with a non-retryable error")
            }
        }
    }
}

impl<E: Error + 'static> Error for RetryError<E> {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.last
            .as_ref()
            .map(|error| error as &(dyn Error + 'static))
    }
}

/// Calls `attempt` until it succeeds or `policy` is exhausted.
///
/// By default, retries only after a [`Retryable`] error that [was not
/// delivered](Retryable::not_delivered) and [is transient](Retryable::is_transient). Use
/// [`only_if`](Retry::only_if) for other errors.
///
/// ```
/// # let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
/// # runtime.block_on(async {
/// use akt::base::backoff::Backoff;
/// use akt::pattern::retry::{RetryPolicy, retry};
///
/// let policy = RetryPolicy::new().attempts(3).backoff(Backoff::none());
/// let mut tries = 0;
/// let attempts = retry(policy, || {
///     tries += 1;
///     let works = tries == 3;
///     async move { if works { Ok("pong") } else { Err("no line") } }
/// });
/// assert_eq!(attempts.only_if(|error| *error == "no line").await, Ok("pong"));
/// # });
/// ```
///
/// ```
/// # use akt::prelude::*;
/// # use akt::pattern::retry::{RetryError, RetryPolicy, retry};
/// # struct Account<P>(ActorRef<P>, fn(&ActorRef<P>) -> akt::actor::Call<'_, P, u64>);
/// # impl<P: Protocol + Send> Account<P> { fn deposit(&self, _: u64) -> akt::actor::Call<'_, P, u64> { (self.1)(&self.0) } }
/// # async fn example<P: Protocol + Send>(account: Account<P>) -> Result<(), RetryError<AskError>> {
/// // Retries only if the deposit was definitely not handled.
/// let balance = retry(RetryPolicy::new(), || account.deposit(5)).await?;
/// # let _ = balance; Ok(()) }
/// ```
///
/// # Cancellation
///
/// Dropping the future drops the running attempt. Nothing continues in the background.
///
/// # Panics
///
/// Panics if an attempt panics, without retrying, or if it must wait outside a tokio runtime.
pub fn retry<A, F>(policy: RetryPolicy, attempt: A) -> Retry<A, F::IntoFuture, WhenSafe>
where
    A: FnMut() -> F,
    F: IntoFuture,
{
    Retry {
        policy,
        attempt,
        decide: WhenSafe(()),
        step: Step::New,
        running: None,
        last: None,
        delays: None,
        attempts: 0,
        begun: None,
        deadline: None,
    }
}

/// The default [`Retry`] condition: retries transient failures that definitely had no effect.
#[derive(Debug)]
pub struct WhenSafe(());

/// Retries all transient failures. Selected by [`Retry::even_if_delivered`].
#[derive(Debug)]
pub struct WhenTransient(());

/// Retries errors that match a predicate. Selected by [`Retry::only_if`].
pub struct OnlyIf<P>(P);

impl<P> fmt::Debug for OnlyIf<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OnlyIf")
    }
}

/// A condition that selects the errors a [`Retry`] retries. This trait is sealed.
pub trait Decide<E>: sealed::Sealed {
    /// Returns the minimum delay before a retry, or `None` if the error is not retryable.
    #[doc(hidden)]
    fn again(&mut self, error: &E) -> Option<Duration>;
}

mod sealed {
    pub trait Sealed {}
    impl Sealed for super::WhenSafe {}
    impl Sealed for super::WhenTransient {}
    impl<P> Sealed for super::OnlyIf<P> {}
}

impl<E: Retryable> Decide<E> for WhenSafe {
    fn again(&mut self, error: &E) -> Option<Duration> {
        let again = error.not_delivered() && error.is_transient();
        again.then(|| error.retry_after().unwrap_or_default())
    }
}

impl<E: Retryable> Decide<E> for WhenTransient {
    fn again(&mut self, error: &E) -> Option<Duration> {
        let again = error.is_transient();
        again.then(|| error.retry_after().unwrap_or_default())
    }
}

impl<E, P: FnMut(&E) -> bool> Decide<E> for OnlyIf<P> {
    fn again(&mut self, error: &E) -> Option<Duration> {
        (self.0)(error).then_some(Duration::ZERO)
    }
}

/// The future returned by [`retry()`]. No attempt starts until it is polled.
#[must_use = "a retry does nothing until it is awaited"]
pub struct Retry<A, F: Future, D> {
    policy: RetryPolicy,
    attempt: A,
    decide: D,
    step: Step,
    /// One allocation, used by all attempts.
    running: Option<Pin<Box<Option<F>>>>,
    last: Option<F::Output>,
    /// Made when the first attempt has failed.
    delays: Option<Delays>,
    attempts: u32,
    begun: Option<Instant>,
    /// Started when an attempt first returns `Pending`.
    deadline: Option<Pin<Box<Sleep>>>,
}

enum Step {
    New,
    Running,
    Waiting(Pin<Box<Sleep>>),
}

impl<A, F: Future, D> Retry<A, F, D> {
    /// Retries even if the message may have been handled, as after a
    /// [`Timeout`](AskError::Timeout). Use this only for idempotent operations.
    pub fn even_if_delivered(self) -> Retry<A, F, WhenTransient> {
        self.deciding(WhenTransient(()))
    }

    /// Retries only if `again` returns `true`. Works with any error type.
    pub fn only_if<T, E, P>(self, again: P) -> Retry<A, F, OnlyIf<P>>
    where
        F: Future<Output = Result<T, E>>,
        P: FnMut(&E) -> bool,
    {
        self.deciding(OnlyIf(again))
    }

    fn deciding<D2>(self, decide: D2) -> Retry<A, F, D2> {
        Retry {
            policy: self.policy,
            attempt: self.attempt,
            decide,
            step: self.step,
            running: self.running,
            last: self.last,
            delays: self.delays,
            attempts: self.attempts,
            begun: self.begun,
            deadline: self.deadline,
        }
    }
}

/// All pinned state is boxed.
impl<A, F: Future, D> Unpin for Retry<A, F, D> {}

impl<A, F, I, D, T, E> Retry<A, F, D>
where
    A: FnMut() -> I,
    I: IntoFuture<Output = Result<T, E>, IntoFuture = F>,
    F: Future<Output = Result<T, E>>,
    D: Decide<E>,
{
    fn begin(&mut self) {
        self.attempts = self.attempts.saturating_add(1);
        let future = (self.attempt)().into_future();
        match &mut self.running {
            Some(place) => place.as_mut().set(Some(future)),
            None => self.running = Some(Box::pin(Some(future))),
        }
        self.step = Step::Running;
    }

    fn give_up(&mut self, why: RetryStopReason) -> Poll<Result<T, RetryError<E>>> {
        Poll::Ready(Err(RetryError {
            attempts: self.attempts,
            last: self.last.take().and_then(Result::err),
            why,
        }))
    }

    /// The time that is left.
    fn left(&self) -> Duration {
        let taken = self
            .begun
            .map(|begun| now().saturating_duration_since(begun));
        self.policy.within.saturating_sub(taken.unwrap_or_default())
    }

    /// How long to wait after this error, or why not to try again.
    fn wait_after(&mut self, error: &E) -> Result<Duration, RetryStopReason> {
        let Some(at_least) = self.decide.again(error) else {
            return Err(RetryStopReason::Refused);
        };
        if self.attempts >= self.policy.attempts {
            return Err(RetryStopReason::Attempts);
        }
        let RetryPolicy { backoff, seed, .. } = self.policy;
        let delays = self.delays.get_or_insert_with(|| {
            let seed = seed.or_else(current::random);
            backoff.delays_from(seed.unwrap_or_else(|| Rng::fresh().next_u64()))
        });
        let wait = delays.advance().max(at_least);
        if wait >= self.left() {
            return Err(RetryStopReason::Deadline);
        }
        Ok(wait)
    }

    fn poll_deadline(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if self.deadline.is_none() {
            self.deadline = Some(Box::pin(sleep(self.left())));
        }
        match &mut self.deadline {
            Some(deadline) => deadline.as_mut().poll(cx),
            None => Poll::Pending,
        }
    }
}

impl<A, F, I, D, T, E> Future for Retry<A, F, D>
where
    A: FnMut() -> I,
    I: IntoFuture<Output = Result<T, E>, IntoFuture = F>,
    F: Future<Output = Result<T, E>>,
    D: Decide<E>,
{
    type Output = Result<T, RetryError<E>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        loop {
            match &mut this.step {
                Step::New => {
                    this.begun.get_or_insert_with(now);
                    this.begin();
                }
                Step::Waiting(wait) => {
                    ready!(wait.as_mut().poll(cx));
                    this.begin();
                }
                Step::Running => {
                    let running = this
                        .running
                        .as_mut()
                        .and_then(|place| place.as_mut().as_pin_mut());
                    let running = running.expect("invariant: an attempt runs");
                    let Poll::Ready(result) = running.poll(cx) else {
                        ready!(this.poll_deadline(cx));
                        this.running = None;
                        return this.give_up(RetryStopReason::Deadline);
                    };
                    if let Some(place) = &mut this.running {
                        place.as_mut().set(None);
                    }
                    let error = match result {
                        Ok(value) => return Poll::Ready(Ok(value)),
                        Err(error) => error,
                    };
                    let wait = this.wait_after(&error);
                    this.last = Some(Err(error));
                    match wait {
                        Ok(wait) => this.step = Step::Waiting(Box::pin(sleep(wait))),
                        Err(why) => return this.give_up(why),
                    }
                }
            }
        }
    }
}

impl<A, F: Future, D> fmt::Debug for Retry<A, F, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Retry")
            .field("policy", &self.policy)
            .field("attempts", &self.attempts)
            .finish_non_exhaustive()
    }
}
