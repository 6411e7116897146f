//! Circuit breaker configuration and validation.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::base::limits::{
    BREAKER_BUCKETS, BREAKER_BUCKETS_MAX, BREAKER_CALLS_MIN, BREAKER_FAILURE_RATE, BREAKER_OPEN,
    BREAKER_PROBES, BREAKER_SUCCESSES, BREAKER_WINDOW,
};
use crate::pattern::breaker::circuit::{Breaker, BreakerTransition};

/// An invalid circuit breaker setting.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum BreakerConfigError {
    /// The failure rate is outside the range `0 < rate <= 1`.
    #[error("invalid failure rate {0}; it must be greater than 0 and at most 1")]
    FailureRate(f64),
    /// The named setting is 0 but must be at least 1.
    #[error("`{0}` is 0; it must be at least 1")]
    Zero(&'static str),
    /// The `open_for` duration is zero.
    #[error("`open_for` is zero; set a positive duration")]
    OpenFor,
    /// The window has too many buckets, or is too short for them.
    #[error(
        "invalid window ({span:?}, {buckets} buckets); use 1 to {max} buckets of at least 1 ns",
        max = BREAKER_BUCKETS_MAX
    )]
    Window {
        /// Length of the window.
        span: Duration,
        /// Number of its buckets.
        buckets: u32,
    },
}

/// Parameters of the state machine.
#[derive(Debug, Clone)]
pub(super) struct Config {
    pub(super) failure_rate: f64,
    pub(super) min_calls: u32,
    pub(super) consecutive: Option<u32>,
    pub(super) open_for: Duration,
    pub(super) window: Duration,
    pub(super) buckets: u32,
    pub(super) half_open_calls: u32,
    pub(super) half_open_successes: u32,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            failure_rate: BREAKER_FAILURE_RATE,
            min_calls: BREAKER_CALLS_MIN,
            consecutive: None,
            open_for: BREAKER_OPEN,
            window: BREAKER_WINDOW,
            buckets: BREAKER_BUCKETS,
            half_open_calls: BREAKER_PROBES,
            half_open_successes: BREAKER_SUCCESSES,
        }
    }
}

impl Config {
    fn check(&self) -> Result<(), BreakerConfigError> {
        // Written so that NaN is refused.
        if !(self.failure_rate > 0.0 && self.failure_rate <= 1.0) {
            return Err(BreakerConfigError::FailureRate(self.failure_rate));
        }
        let numbers = [
            ("calls_min", self.min_calls),
            ("consecutive_failures", self.consecutive.unwrap_or(1)),
            ("half_open_calls", self.half_open_calls),
            ("half_open_successes", self.half_open_successes),
        ];
        if let Some((name, _)) = numbers.iter().find(|(_, number)| *number == 0) {
            return Err(BreakerConfigError::Zero(name));
        }
        if self.open_for.is_zero() {
            return Err(BreakerConfigError::OpenFor);
        }
        let fits = self.window.as_nanos() >= u128::from(self.buckets);
        if self.buckets == 0 || self.buckets > BREAKER_BUCKETS_MAX || !fits {
            return Err(BreakerConfigError::Window {
                span: self.window,
                buckets: self.buckets,
            });
        }
        Ok(())
    }
}

/// The transition listener.
pub(super) type OnChange = Box<dyn Fn(&BreakerTransition) + Send + Sync>;

/// A builder for a [`Breaker`], returned by [`Breaker::builder`].
#[must_use = "call `build` to get the breaker"]
pub struct BreakerBuilder {
    pub(super) name: Arc<str>,
    pub(super) config: Config,
    pub(super) slow: Option<Duration>,
    pub(super) on_change: Option<OnChange>,
}

impl BreakerBuilder {
    pub(super) fn new(name: &str) -> Self {
        Self {
            name: name.into(),
            config: Config::default(),
            slow: None,
            on_change: None,
        }
    }

    /// Sets the fraction of failed calls in the window at which the circuit opens. Must be greater
    /// than 0 and at most 1. Defaults to 0.5.
    pub fn failure_rate(mut self, rate: f64) -> Self {
        self.config.failure_rate = rate;
        self
    }

    /// Sets the number of calls the window must contain before the failure rate applies. Defaults
    /// to 10.
    pub fn min_calls(mut self, calls: u32) -> Self {
        self.config.min_calls = calls;
        self
    }

    /// Also opens the circuit after this many consecutive failures, regardless of `min_calls`.
    /// Disabled by default.
    pub fn consecutive_failures(mut self, failures: u32) -> Self {
        self.config.consecutive = Some(failures);
        self
    }

    /// Sets how long an open circuit rejects calls. Defaults to 30 seconds.
    pub fn open_for(mut self, duration: Duration) -> Self {
        self.config.open_for = duration;
        self
    }

    /// Sets the length of the sliding window and its number of buckets, at most 1024. Defaults to
    /// 60 seconds and 12 buckets.
    pub fn window(mut self, span: Duration, buckets: u32) -> Self {
        self.config.window = span;
        self.config.buckets = buckets;
        self
    }

    /// Sets the maximum number of concurrent probes while half-open. Defaults to 1.
    pub fn half_open_calls(mut self, calls: u32) -> Self {
        self.config.half_open_calls = calls;
        self
    }

    /// Sets the number of successful probes that close the circuit. Defaults to 1.
    pub fn half_open_successes(mut self, successes: u32) -> Self {
        self.config.half_open_successes = successes;
        self
    }

    /// Counts calls that take at least `duration` as failures, unless they are
    /// [`Neutral`](crate::pattern::breaker::Verdict::Neutral). The caller still receives the
    /// result. Disabled by default.
    pub fn slow_after(mut self, duration: Duration) -> Self {
        self.slow = Some(duration);
        self
    }

    /// Calls `listener` after each state transition.
    ///
    /// The listener runs on the task that caused the transition and should return quickly. No lock
    /// is held, so it may use the breaker. Panics are caught and logged.
    ///
    /// # Ordering
    ///
    /// Concurrent transitions may be reported out of order. Sort by [`BreakerTransition::number`].
    pub fn on_change(
        mut self,
        listener: impl Fn(&BreakerTransition) + Send + Sync + 'static,
    ) -> Self {
        self.on_change = Some(Box::new(listener));
        self
    }

    /// Builds the breaker in the closed state.
    ///
    /// # Errors
    ///
    /// Fails if a setting is invalid.
    pub fn build(self) -> Result<Breaker, BreakerConfigError> {
        self.config.check()?;
        Ok(Breaker::from_builder(self))
    }
}

impl fmt::Debug for BreakerBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BreakerBuilder")
            .field("name", &self.name)
            .field("config", &self.config)
            .field("slow", &self.slow)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{BreakerBuilder, BreakerConfigError};

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn invalid_settings_are_rejected() {
        let refused = |set: fn(BreakerBuilder) -> BreakerBuilder| {
            set(BreakerBuilder::new("x")).build().unwrap_err()
        };
        for rate in [0.0, -0.5, 1.01, f64::INFINITY] {
            let error = BreakerBuilder::new("x")
                .failure_rate(rate)
                .build()
                .unwrap_err();
            assert_eq!(error, BreakerConfigError::FailureRate(rate));
        }
        let nan = refused(|builder| builder.failure_rate(f64::NAN));
        assert_eq!(
            nan.to_string(),
            "invalid failure rate NaN; it must be greater than 0 and at most 1"
        );
        assert_eq!(
            refused(|b| b.min_calls(0)),
            BreakerConfigError::Zero("calls_min")
        );
        let zero = BreakerConfigError::Zero("consecutive_failures");
        assert_eq!(refused(|b| b.consecutive_failures(0)), zero);
        let zero = BreakerConfigError::Zero("half_open_calls");
        assert_eq!(refused(|b| b.half_open_calls(0)), zero);
        let zero = BreakerConfigError::Zero("half_open_successes");
        assert_eq!(refused(|b| b.half_open_successes(0)), zero);
        assert_eq!(
            refused(|b| b.open_for(Duration::ZERO)),
            BreakerConfigError::OpenFor
        );
        let window = |span, buckets| BreakerBuilder::new("x").window(span, buckets).build();
        for (span, buckets) in [
            (SECOND, 0),
            (SECOND, 1025),
            (Duration::ZERO, 1),
            (Duration::from_nanos(4), 5),
        ] {
            let error = window(span, buckets).unwrap_err();
            assert_eq!(error, BreakerConfigError::Window { span, buckets });
        }
        assert!(window(Duration::MAX, 1024).is_ok());
    }
}
