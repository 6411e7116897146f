//! The public throttle handle, which adds a lock, a clock and a wait queue to the token bucket.

use std::fmt;
use std::future::IntoFuture;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::actor::{AskError, Call, Protocol, TellError};
use crate::base::limits::{THROTTLE_TIMER_SLACK, THROTTLE_WAITING};
use crate::base::time::{Instant, now, sleep};
use crate::pattern::throttle::bucket::Bucket;

/// An invalid throttle setting.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ThrottleConfigError {
    /// The rate is zero.
    #[error("throttle rate is 0; it must be at least 1")]
    Rate,
    /// The period is zero.
    #[error("throttle period is zero; set a positive duration")]
    Period,
    /// The burst size is zero.
    #[error("throttle burst is 0; it must be at least 1")]
    Burst,
}

/// The error returned when no token is available and the throttle is enforcing or its wait queue is
/// full.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("rate limit exceeded; retry in {retry_after:?}")]
#[non_exhaustive]
pub struct Rejected {
    /// The time until the next token, which another caller may take first.
    pub retry_after: Duration,
}

/// The error returned by a call through a throttle.
#[derive(Clone, PartialEq, Eq)]
pub enum ThrottleError<E, C> {
    /// The throttle rejected the call without running it.
    Rejected {
        /// The time until the next token, which another caller may take first.
        retry_after: Duration,
        /// The unsent call.
        call: C,
    },
    /// The call was made and failed.
    Failed(E),
}

impl<E, C> ThrottleError<E, C> {
    /// Returns `true` if the throttle rejected the call.
    #[must_use]
    pub fn is_rejected(&self) -> bool {
        matches!(self, Self::Rejected { .. })
    }

    /// Returns the underlying error, or `None` if the call was rejected.
    #[must_use]
    pub fn into_failed(self) -> Option<E> {
        match self {
            Self::Failed(error) => Some(error),
            Self::Rejected { .. } => None,
        }
    }
}

impl<E: fmt::Debug, C> fmt::Debug for ThrottleError<E, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rejected { retry_after, .. } => f
                .debug_struct("Rejected")
                .field("retry_after", retry_after)
                .finish_non_exhaustive(),
            Self::Failed(error) => f.debug_tuple("Failed").field(error).finish(),
        }
    }
}

impl<E: fmt::Display, C> fmt::Display for ThrottleError<E, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rejected { retry_after, .. } => Rejected {
                retry_after: *retry_after,
            }
            .fmt(f),
            Self::Failed(error) => error.fmt(f),
        }
    }
}

impl<E: fmt::Debug + fmt::Display, C> std::error::Error for ThrottleError<E, C> {}

/// A token-bucket rate limiter. Clones share one bucket.
///
/// ```
/// # let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
/// # runtime.block_on(async {
/// use std::time::Duration;
/// use akt::pattern::throttle::Throttle;
///
/// // Two at once, and then a hundred a second.
/// let throttle = Throttle::new(100, Duration::from_secs(1), 2)?;
/// assert!(throttle.try_acquire().is_ok() && throttle.try_acquire().is_ok());
/// let rejected = throttle.try_acquire().unwrap_err();
/// assert!(rejected.retry_after <= Duration::from_millis(10));
/// throttle.acquire().await?; // waits for the next token
/// # Ok::<_, Box<dyn std::error::Error>>(()) }).unwrap();
/// ```
#[derive(Clone)]
pub struct Throttle {
    inner: Arc<Inner>,
    enforcing: bool,
    max_waiting: usize,
}

struct Inner {
    state: Mutex<State>,
    /// A FIFO semaphore with one permit, held by the first waiter.
    line: Semaphore,
    origin: Instant,
    /// How late a timer may fire without lowering the rate.
    slack: Duration,
}

#[derive(Debug)]
struct State {
    bucket: Bucket,
    waiting: usize,
}

impl Throttle {
    /// Creates a throttle that admits `rate` calls every `per`, evenly spaced, with bursts of up to
    /// `burst`.
    ///
    /// The bucket starts full. Callers wait for a token unless they use
    /// [`enforcing`](Self::enforcing).
    ///
    /// Timers have a resolution of 1 ms, or 15.6 ms on Windows. To sustain its rate, the throttle
    /// may exceed the burst by the tokens that accrue in 2 ms (32 ms on Windows).
    ///
    /// # Errors
    ///
    /// Fails if any argument is zero.
    pub fn new(rate: u32, per: Duration, burst: u32) -> Result<Self, ThrottleConfigError> {
        if rate == 0 {
            return Err(ThrottleConfigError::Rate);
        }
        if per.is_zero() {
            return Err(ThrottleConfigError::Period);
        }
        if burst == 0 {
            return Err(ThrottleConfigError::Burst);
        }
        let state = State {
            bucket: Bucket::new(rate, per, burst),
            waiting: 0,
        };
        Ok(Self {
            inner: Arc::new(Inner {
                state: Mutex::new(state),
                line: Semaphore::new(1),
                origin: now(),
                slack: THROTTLE_TIMER_SLACK,
            }),
            enforcing: false,
            max_waiting: THROTTLE_WAITING,
        })
    }

    /// Returns a handle to the same bucket that rejects calls when no token is available.
    #[must_use]
    pub fn enforcing(&self) -> Self {
        Self {
            enforcing: true,
            ..self.clone()
        }
    }

    /// Returns a handle to the same bucket that waits for tokens.
    #[must_use]
    pub fn shaping(&self) -> Self {
        Self {
            enforcing: false,
            ..self.clone()
        }
    }

    /// Returns a handle to the same bucket that rejects calls when `callers` are already waiting.
    ///
    /// The default is 1024, and 0 disables waiting. All handles share one wait queue.
    #[must_use]
    pub fn max_waiting(&self, callers: usize) -> Self {
        Self {
            max_waiting: callers,
            ..self.clone()
        }
    }

    /// Takes a token without waiting.
    ///
    /// # Errors
    ///
    /// Fails if no token is available or other callers are waiting.
    pub fn try_acquire(&self) -> Result<(), Rejected> {
        let now = self.inner.time();
        let mut state = self.inner.state.lock();
        let due = state.bucket.due(now);
        if due <= now && state.waiting == 0 {
            state.bucket.take(now);
            return Ok(());
        }
        Err(Rejected {
            retry_after: due.saturating_sub(now),
        })
    }

    /// Takes a token, waiting for one unless the throttle is enforcing.
    ///
    /// # Errors
    ///
    /// Fails if no token is available and the throttle is enforcing or its wait queue is full.
    ///
    /// # Ordering
    ///
    /// Callers receive tokens in the order they were first polled.
    ///
    /// # Cancellation
    ///
    /// Dropping the future leaves the queue without consuming a token or delaying other callers.
    ///
    /// # Panics
    ///
    /// Panics if it must wait outside a tokio runtime.
    pub async fn acquire(&self) -> Result<(), Rejected> {
        if self.enforcing {
            return self.try_acquire();
        }
        let Some(waiting) = self.inner.line_up(self.max_waiting)? else {
            return Ok(());
        };
        waiting.wait().await;
        Ok(())
    }

    /// Acquires a token, then asks an actor.
    ///
    /// # Errors
    ///
    /// Returns `Rejected` with the call if no token was acquired, or `Failed` with the ask's error.
    ///
    /// # Cancellation
    ///
    /// Behaves like [`acquire`](Self::acquire) until the message is sent, then like
    /// [`Ask`](crate::actor::Ask).
    pub async fn ask<C, T, E>(&self, call: C) -> Result<T, ThrottleError<AskError<E>, C>>
    where
        C: IntoFuture<Output = Result<T, AskError<E>>>,
    {
        match self.acquire().await {
            Ok(()) => call.await.map_err(ThrottleError::Failed),
            Err(Rejected { retry_after }) => Err(ThrottleError::Rejected { retry_after, call }),
        }
    }

    /// Acquires a token, then sends the call as a tell.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # use akt::pattern::throttle::Throttle;
    /// # async fn example<P: Protocol + Send>(throttle: Throttle, call: akt::actor::Call<'_, P, u64>) {
    /// // `call` is what `counter.add(5)` returns.
    /// if let Err(error) = throttle.tell(call).await {
    ///     println!("not sent: {error}"); // The error contains the call or message.
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// Returns `Rejected` with the call if no token was acquired, or `Failed` with the tell's
    /// error, which contains the message.
    ///
    /// # Cancellation
    ///
    /// Nothing is sent if the future is dropped before it completes.
    pub async fn tell<'a, P, T, E>(
        &self,
        call: Call<'a, P, T, E>,
    ) -> Result<(), ThrottleError<TellError<P>, Call<'a, P, T, E>>>
    where
        P: Protocol + Send,
        T: Send + 'static,
        E: Send + 'static,
    {
        match self.acquire().await {
            Ok(()) => call.tell().map_err(ThrottleError::Failed),
            Err(Rejected { retry_after }) => Err(ThrottleError::Rejected { retry_after, call }),
        }
    }

    /// Returns the number of waiting callers.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.inner.state.lock().waiting
    }
}

impl fmt::Debug for Throttle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Throttle")
            .field("enforcing", &self.enforcing)
            .field("waiting_max", &self.max_waiting)
            .field("waiting", &self.waiting())
            .finish_non_exhaustive()
    }
}

impl Inner {
    fn time(&self) -> Duration {
        now().saturating_duration_since(self.origin)
    }

    /// Takes a token or joins the wait queue.
    fn line_up(&self, max_waiting: usize) -> Result<Option<Waiting<'_>>, Rejected> {
        let now = self.time();
        let mut state = self.state.lock();
        let since = state.bucket.arrival(now, self.slack);
        let due = state.bucket.due(since);
        if due <= now && state.waiting == 0 {
            state.bucket.take(due);
            return Ok(None);
        }
        if state.waiting >= max_waiting {
            let retry_after = due.saturating_sub(now);
            return Err(Rejected { retry_after });
        }
        state.waiting += 1;
        Ok(Some(Waiting { inner: self, since }))
    }
}

/// A waiting caller, which leaves the queue on drop.
struct Waiting<'a> {
    inner: &'a Inner,
    since: Duration,
}

impl Waiting<'_> {
    async fn wait(self) {
        let first = self.inner.line.acquire().await;
        debug_assert!(first.is_ok(), "the semaphore is never closed");
        while let Some(rest) = self.take() {
            sleep(rest).await;
        }
    }

    /// Takes a token for the first waiter, or returns the time until the next one.
    fn take(&self) -> Option<Duration> {
        let now = self.inner.time();
        let mut state = self.inner.state.lock();
        // Backdate the request to compensate for a late timer.
        let since = self.since.max(now.saturating_sub(self.inner.slack));
        let due = state.bucket.due(since);
        if due > now {
            return Some(due - now);
        }
        state.bucket.take(due);
        None
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut state = self.inner.state.lock();
        state.waiting = state.waiting.saturating_sub(1);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;
    use crate::base::limits::THROTTLE_TIMER_SLACK_ON_WINDOWS;

    /// Counts the tokens that one caller gets in a second, if timers fire 64 times in that second.
    async fn tokens_with_coarse_timers(rate: u32, slack: Duration) -> u32 {
        let second = Duration::from_secs(1);
        let mut throttle = Throttle::new(rate, second, 1).unwrap();
        Arc::get_mut(&mut throttle.inner).unwrap().slack = slack;
        throttle.try_acquire().unwrap();

        let mut tokens = 0;
        let mut next = pin!(throttle.acquire());
        for _ in 0..=64 {
            while let Some(result) = next.as_mut().now_or_never() {
                result.unwrap();
                tokens += 1;
                next.set(throttle.acquire());
            }
            tokio::time::advance(second / 64).await;
        }
        tokens
    }

    #[tokio::test(start_paused = true)]
    async fn rate_is_kept_with_the_timer_tick_of_windows() {
        for rate in [50, 100, 1000] {
            let tokens = tokens_with_coarse_timers(rate, THROTTLE_TIMER_SLACK_ON_WINDOWS).await;
            assert!((rate - 1..=rate).contains(&tokens), "{tokens} of {rate}");
            // The slack of the other systems is not enough.
            let tokens = tokens_with_coarse_timers(rate, Duration::from_millis(2)).await;
            assert!(tokens < rate * 2 / 3, "{tokens} of {rate}");
        }
    }
}
