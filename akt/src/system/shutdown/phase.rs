//! Shutdown phases, their ordering constraints, and configuration errors.

use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

/// The name of a shutdown phase.
///
/// The predefined phases run in this order:
///
/// | Phase | Built-in action | Typical hooks |
/// |---|---|---|
/// | [`BEFORE_STOP`](Self::BEFORE_STOP) | | Notify load balancers, fail readiness checks |
/// | [`LEAVE`](Self::LEAVE) | Hands off grains, leaves the cluster | Deregister elsewhere |
/// | [`DRAIN`](Self::DRAIN) | | Stop accepting work, finish work in progress |
/// | [`ACTORS`](Self::ACTORS) | Waits for accepted work, stops all actors, kills them on timeout | Not allowed |
/// | [`CLOSE`](Self::CLOSE) | Closes connections to other nodes | Close connections and files |
/// | [`FLUSH`](Self::FLUSH) | | Flush logs, metrics and traces |
///
/// The system works normally until `ACTORS` begins, so earlier hooks may spawn actors and send
/// messages. Add custom phases with [`PhaseSpec`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Phase(Cow<'static, str>);

impl Phase {
    /// The first phase, before anything is stopped.
    pub const BEFORE_STOP: Self = Self::named("before-stop");
    /// The node leaves its cluster. Messaging still works.
    pub const LEAVE: Self = Self::named("leave");
    /// The application stops accepting work and finishes work in progress.
    pub const DRAIN: Self = Self::named("drain");
    /// The actors finish their accepted work, and stop.
    pub const ACTORS: Self = Self::named("actors");
    /// Connections close.
    pub const CLOSE: Self = Self::named("close");
    /// The last phase, for flushing buffered output.
    pub const FLUSH: Self = Self::named("flush");

    pub(super) const PREDEFINED: [Self; 6] = [
        Self::BEFORE_STOP,
        Self::LEAVE,
        Self::DRAIN,
        Self::ACTORS,
        Self::CLOSE,
        Self::FLUSH,
    ];

    /// Creates a phase name in a `const` context.
    #[must_use]
    pub const fn named(name: &'static str) -> Self {
        Self(Cow::Borrowed(name))
    }

    /// Creates a phase name.
    #[must_use]
    pub fn new(name: impl Into<Cow<'static, str>>) -> Self {
        Self(name.into())
    }

    /// Returns the name as a string.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.0
    }

    /// Returns `true` if the phase runs even after an `OnFailure::Fail` hook has failed. These
    /// phases release resources that other parts of the system depend on.
    pub(super) fn runs_after_failure(&self) -> bool {
        [Self::LEAVE, Self::ACTORS, Self::CLOSE, Self::FLUSH].contains(self)
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Phase({})", self.0)
    }
}

/// The ordering and timeout of a custom shutdown phase.
///
/// Pass it to `ActorSystemBuilder::shutdown_phase` or `ActorSystem::add_shutdown_phase`. Phases run
/// one at a time, each as early as its constraints allow, so a phase without [`after`](Self::after)
/// runs first. When several phases are ready, custom phases run in the order they were added,
/// before the predefined one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use = "pass it to the builder or to the system"]
pub struct PhaseSpec {
    pub(super) phase: Phase,
    pub(super) after: Vec<Phase>,
    pub(super) before: Vec<Phase>,
    pub(super) deadline: Option<Duration>,
    pub(super) concurrent: bool,
}

impl PhaseSpec {
    /// Creates a phase with no ordering constraints.
    pub fn new(phase: Phase) -> Self {
        Self {
            phase,
            after: Vec::new(),
            before: Vec::new(),
            deadline: None,
            concurrent: false,
        }
    }

    /// Runs this phase after `phase`.
    pub fn after(mut self, phase: Phase) -> Self {
        self.after.push(phase);
        self
    }

    /// Runs this phase before `phase`.
    pub fn before(mut self, phase: Phase) -> Self {
        self.before.push(phase);
        self
    }

    /// Sets the total timeout for the phase's hooks. Defaults to three times the shutdown timeout.
    /// On timeout, running hooks are canceled and the rest are skipped.
    pub fn deadline(mut self, deadline: Duration) -> Self {
        self.deadline = Some(deadline);
        self
    }

    /// Runs the phase's hooks concurrently. By default they run sequentially in reverse order of
    /// registration, so that the resource created last is released first.
    pub fn concurrent(mut self) -> Self {
        self.concurrent = true;
        self
    }
}

/// An error returned when a shutdown phase or hook is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PhaseError {
    /// A phase with this name already exists.
    #[error("shutdown phase `{0}` already exists; choose another name")]
    Duplicate(Phase),
    /// The phase does not exist.
    #[error("unknown shutdown phase `{0}`; add it first or check the name")]
    Unknown(Phase),
    /// The ordering constraints form a cycle.
    #[error("shutdown phases form a cycle: {}; remove an `after` or `before`", Cycle(.0))]
    Cycle(Vec<Phase>),
    /// A phase was added after shutdown began, or a hook after its phase began.
    #[error("too late to configure shutdown phase `{0}`; do so before shutdown begins")]
    TooLate(Phase),
    /// The `actors` phase does not accept hooks.
    #[error("shutdown phase `{0}` does not accept hooks; use `drain` or `close`")]
    NoHooks(Phase),
    /// The limit on phases or hooks has been reached.
    #[error("too many shutdown phases or hooks (limit {0}); combine some of them")]
    TooMany(usize),
}

struct Cycle<'a>(&'a [Phase]);

impl fmt::Display for Cycle<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for phase in self.0 {
            write!(f, "`{phase}` → ")?;
        }
        match self.0.first() {
            Some(first) => write!(f, "`{first}`"),
            None => Ok(()),
        }
    }
}
