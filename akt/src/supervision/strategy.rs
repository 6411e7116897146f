//! Supervision directives, strategies, restart limits and backoff.

use std::sync::Arc;
use std::time::Duration;

use super::Failure;
use crate::base::backoff::Backoff;
use crate::base::limits::{RESTART_BACKOFF_FIRST, RESTART_BACKOFF_LAST, RESTART_WINDOW, RESTARTS};
use crate::base::time::Instant;
use crate::base::window::Window;

/// The action to take when an actor fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Directive {
    /// Keep the state and continue with the next message. The failed message is lost.
    ///
    /// An actor that failed while starting or restarting has no state to keep, so it is stopped. If
    /// that failure was escalated and an ancestor chooses to resume, the actor restarts instead:
    /// immediately at first, then with a backoff of up to one second if it keeps failing.
    Resume,
    /// Create new state from the factory and continue with the same mailbox.
    Restart,
    /// Stop the actor.
    Stop,
    /// Suspend the actor and fail its parent. The parent's supervision decides for both.
    Escalate,
}

/// The action to take when an actor without a factory fails. Such an actor cannot be restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DirectiveOnce {
    /// See [`Directive::Resume`].
    Resume,
    /// See [`Directive::Stop`].
    Stop,
    /// See [`Directive::Escalate`].
    Escalate,
}

impl From<DirectiveOnce> for Directive {
    fn from(directive: DirectiveOnce) -> Self {
        match directive {
            DirectiveOnce::Resume => Self::Resume,
            DirectiveOnce::Stop => Self::Stop,
            DirectiveOnce::Escalate => Self::Escalate,
        }
    }
}

/// Determines which siblings are restarted or stopped along with a failed child.
///
/// A parent sets it with `ctx.strategy(…)`. It does not apply to top-level actors.
///
/// Siblings restart after the same backoff as the failed child, in unspecified order, and their
/// messages stay queued until then. A sibling without a factory is stopped instead. A restart
/// caused by a sibling does not count toward an actor's own [`Restart`] limit.
///
/// While a failed child is suspended, its siblings keep running. They restart when it does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Strategy {
    /// Only the failed child is affected.
    #[default]
    OneForOne,
    /// All children of the same parent are restarted or stopped.
    OneForAll,
    /// The failed child and the siblings spawned after it are restarted or stopped.
    RestForOne,
}

/// The action to take when an actor exceeds its [`Restart`] limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Exhausted {
    /// Stop the actor.
    #[default]
    Stop,
    /// See [`Directive::Escalate`].
    Escalate,
    /// Suspend the actor until it is reinstated or stopped. It keeps its mailbox but handles no
    /// messages. Reinstating it restarts it.
    Suspend,
}

/// A restart policy: the restart limit, the backoff, and the action when the limit is exceeded.
///
/// The default allows 5 restarts within any 10 seconds. The first is immediate. Later ones in the
/// window use exponential backoff from 10 ms to 1 s, reduced by up to 25% of random jitter. A
/// further failure in the window stops the actor.
///
/// A panic in the handler of a reliable delivery counts against the message's attempts instead, and
/// the actor restarts at once unless its limit is 0.
///
/// ```
/// use std::time::Duration;
/// use akt::supervision::{Exhausted, Restart};
///
/// let patient = Restart::limit(100, Duration::from_secs(60)).then(Exhausted::Suspend);
/// assert_ne!(patient, Restart::default());
/// ```
#[derive(Debug, Clone, PartialEq)]
pub struct Restart {
    restarts: u32,
    window: Duration,
    backoff: Backoff,
    exhausted: Exhausted,
}

/// The default backoff of a [`Restart`].
const BACKOFF: Backoff =
    Backoff::exponential(RESTART_BACKOFF_FIRST, RESTART_BACKOFF_LAST).jitter(0.25);

impl Restart {
    /// Allows `restarts` restarts within any `window`. With 0, the first failure exceeds the limit.
    #[must_use]
    pub const fn limit(restarts: u32, window: Duration) -> Self {
        Self {
            restarts,
            window,
            backoff: BACKOFF,
            exhausted: Exhausted::Stop,
        }
    }

    /// Never restarts: the first failure stops the actor.
    #[must_use]
    pub const fn never() -> Self {
        Self::limit(0, RESTART_WINDOW)
    }

    pub(crate) const fn is_never(&self) -> bool {
        self.restarts == 0
    }

    /// Sets the backoff before the second and later restarts within the window. Messages stay
    /// queued during the delay.
    #[must_use]
    pub fn backoff(mut self, backoff: Backoff) -> Self {
        self.backoff = backoff;
        self
    }

    /// Sets the action to take when the restart limit is exceeded. By default the actor is stopped.
    #[must_use]
    pub fn then(mut self, exhausted: Exhausted) -> Self {
        self.exhausted = exhausted;
        self
    }
}

impl Default for Restart {
    fn default() -> Self {
        Self::limit(RESTARTS, RESTART_WINDOW)
    }
}

/// A decider for type-erased failures.
type DecideAny = Arc<dyn Fn(&Failure) -> Directive + Send + Sync>;

/// The default supervision for actors that do not configure their own. Set it on the system
/// builder.
///
/// By default, an actor with a factory is restarted according to [`Restart::default`], and an actor
/// without one is stopped.
///
/// ```
/// use akt::supervision::{Directive, Failure, Restart, Supervision};
///
/// let supervision = Supervision::new()
///     .restart(Restart::never())
///     .decide(|failure| match failure {
///         Failure::Panic(_) => Directive::Escalate,
///         _ => Directive::Restart,
///     });
/// # let _ = supervision;
/// ```
#[derive(Clone, Default)]
pub struct Supervision {
    pub(crate) restart: Restart,
    pub(crate) decide: Option<DecideAny>,
}

impl Supervision {
    /// Creates the default supervision.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the restart policy.
    #[must_use]
    pub fn restart(mut self, restart: Restart) -> Self {
        self.restart = restart;
        self
    }

    /// Sets the decider, which maps a failure to a directive.
    ///
    /// The actor is stopped if the decider panics, or returns `Restart` for an actor without a
    /// factory.
    #[must_use]
    pub fn decide(
        mut self,
        decide: impl Fn(&Failure) -> Directive + Send + Sync + 'static,
    ) -> Self {
        self.decide = Some(Arc::new(decide));
        self
    }
}

impl std::fmt::Debug for Supervision {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Supervision")
            .field("restart", &self.restart)
            .field("decides", &self.decide.is_some())
            .finish()
    }
}

/// The final action, after applying the restart limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Resume,
    /// Restart after this delay.
    Restart(Duration),
    Stop,
    Escalate,
    Suspend,
}

/// Tracks one actor's restarts against its limit.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    used: Option<Window>,
    /// Recent calls to `renew`.
    renewed: Option<Box<Window>>,
}

impl Budget {
    /// Applies the restart limit at `now` to a directive. `random` determines the backoff jitter.
    pub(crate) fn verdict(
        &mut self,
        directive: Directive,
        restart: &Restart,
        now: Instant,
        random: u64,
    ) -> Verdict {
        match directive {
            Directive::Resume => Verdict::Resume,
            Directive::Stop => Verdict::Stop,
            Directive::Escalate => Verdict::Escalate,
            Directive::Restart => {
                let used = self
                    .used
                    .get_or_insert_with(|| Window::new(restart.restarts, restart.window));
                if !used.admit(now) {
                    return match restart.exhausted {
                        Exhausted::Stop => Verdict::Stop,
                        Exhausted::Escalate => Verdict::Escalate,
                        Exhausted::Suspend => Verdict::Suspend,
                    };
                }
                Verdict::Restart(pause(used, &restart.backoff, random))
            }
        }
    }

    /// Resets the budget when the actor is reinstated, or resumed by an ancestor. Returns the delay
    /// before the restart, which prevents a busy loop if this happens after every failure.
    pub(crate) fn renew(&mut self, now: Instant, random: u64) -> Duration {
        self.used = None;
        let renewed = self
            .renewed
            .get_or_insert_with(|| Box::new(Window::new(u32::MAX, RESTART_WINDOW)));
        renewed.admit(now);
        pause(renewed, &BACKOFF, random)
    }
}

/// Returns the delay before the most recently counted restart. The first in a window is immediate,
/// because most failures are isolated.
fn pause(counted: &Window, backoff: &Backoff, random: u64) -> Duration {
    match counted.count().checked_sub(2) {
        None => Duration::ZERO,
        Some(attempt) => backoff.delay(attempt, random),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Backoff, Budget, Directive, Exhausted, Restart, Verdict};
    use crate::base::time::now;

    const AT_ONCE: Verdict = Verdict::Restart(Duration::ZERO);

    #[test]
    fn restart_budget_is_spent_and_replenished() {
        let start = now();
        let mut budget = Budget::default();
        let restart = Restart::limit(2, Duration::from_secs(1)).backoff(Backoff::none());
        let mut decide = |at| budget.verdict(Directive::Restart, &restart, at, 0);
        assert_eq!(decide(start), AT_ONCE);
        assert_eq!(decide(start), AT_ONCE);
        assert_eq!(decide(start), Verdict::Stop);
        assert_eq!(decide(start + Duration::from_secs(1)), AT_ONCE);
    }

    #[test]
    fn backoff_grows_within_window_and_resets_after_it() {
        let start = now();
        let mut budget = Budget::default();
        let millis = Duration::from_millis;
        let restart = Restart::limit(9, Duration::from_secs(10))
            .backoff(Backoff::exponential(millis(10), millis(35)));
        let mut decide = |at| budget.verdict(Directive::Restart, &restart, at, 0);
        let pauses: Vec<Verdict> = (0..5).map(|_| decide(start)).collect();
        let expected = [0, 10, 20, 35, 35].map(|pause| Verdict::Restart(millis(pause)));
        assert_eq!(pauses, expected);
        assert_eq!(decide(start + Duration::from_secs(10)), AT_ONCE);
    }

    #[test]
    fn action_after_last_restart_is_configurable() {
        for (exhausted, verdict) in [
            (Exhausted::Stop, Verdict::Stop),
            (Exhausted::Escalate, Verdict::Escalate),
            (Exhausted::Suspend, Verdict::Suspend),
        ] {
            let restart = Restart::never().then(exhausted);
            let mut budget = Budget::default();
            let decided = budget.verdict(Directive::Restart, &restart, now(), 0);
            assert_eq!(decided, verdict);
        }
    }

    #[test]
    fn renewed_restart_budget_keeps_growing_the_backoff() {
        let start = now();
        let mut budget = Budget::default();
        let restart = Restart::limit(1, Duration::from_secs(10));
        let mut pauses = Vec::new();
        for _ in 0..12 {
            assert_eq!(
                budget.verdict(Directive::Restart, &restart, start, 0),
                AT_ONCE
            );
            pauses.push(budget.renew(start, 0));
        }
        assert_eq!(pauses.first(), Some(&Duration::ZERO));
        assert!(pauses.is_sorted(), "{pauses:?}");
        assert!(pauses.last() >= Some(&Duration::from_millis(500)));
        assert_eq!(
            budget.renew(start + Duration::from_secs(10), 0),
            Duration::ZERO
        );
    }

    #[test]
    fn other_directives_use_no_restart_budget() {
        let mut budget = Budget::default();
        let restart = Restart::limit(1, Duration::from_secs(1));
        for (directive, verdict) in [
            (Directive::Resume, Verdict::Resume),
            (Directive::Stop, Verdict::Stop),
            (Directive::Escalate, Verdict::Escalate),
            (Directive::Restart, AT_ONCE),
        ] {
            assert_eq!(budget.verdict(directive, &restart, now(), 0), verdict);
        }
    }
}
