//! Actor system configuration and startup.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use crate::actor::cell::Observation;
use crate::actor::{MetricsLevel, RootFailurePolicy};
use crate::base::limits::{BLOCKED_AFTER, SHUTDOWN_TIMEOUT};
use crate::dispatch::{Fairness, Order, task};
use crate::supervision::Supervision;
use crate::system::bounds::Bounds;
use crate::system::core::Core;
use crate::system::dead_letters::DeadLetterLog;
use crate::system::eviction::{Eviction, Sweeper};
use crate::system::shutdown::{Monitor, Phase, PhaseError, PhaseSpec, Phases};
use crate::system::{ActorSystem, DispatcherConfig};

/// An error returned when an actor system fails to start.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SystemError {
    /// The system was started outside a tokio runtime.
    #[error(
        "no tokio runtime; start inside `#[akt::main]`, `#[tokio::main]` or `Runtime::block_on`"
    )]
    NoRuntime,
    /// The name is empty, too long, or contains `/`, `$` or a control character.
    #[error(
        "invalid system name `{0}`: must be 1 to 256 bytes without `/`, `$` or control characters"
    )]
    NameInvalid(String),
    /// The operating system failed to spawn a thread.
    #[error("failed to spawn a thread: {0}; raise the thread limit or use fewer threads")]
    Threads(String),
    /// The shutdown phase configuration is invalid.
    #[error("invalid shutdown phases: {0}")]
    Phases(#[from] PhaseError),
}

/// Installs one extension in a system.
type Extend = Arc<dyn Fn(&ActorSystem) + Send + Sync>;

/// Configures and starts an actor system. Created by [`ActorSystem::builder`].
#[derive(Clone)]
#[must_use = "the system does not start until `.start()` is called"]
pub struct ActorSystemBuilder {
    name: String,
    workers: Option<usize>,
    settings: Settings,
    phases: Vec<PhaseSpec>,
    deadlines: Vec<(Phase, Duration)>,
    extensions: Vec<Extend>,
    eviction: Option<Eviction>,
}

/// The settings that the builder passes to `Core`.
#[derive(Debug, Clone)]
pub(super) struct Settings {
    pub(super) shutdown_timeout: Duration,
    pub(super) phases: Phases,
    pub(super) dead_letter_log: DeadLetterLog,
    pub(super) supervision: Supervision,
    pub(super) top_failure: RootFailurePolicy,
    /// Per-message metrics and tracing settings.
    pub(super) observation: Observation,
    pub(super) fairness: Fairness,
    pub(super) bounds: Bounds,
    /// How long a handler may block a worker before it is reported.
    pub(super) watchdog: Option<Duration>,
    pub(super) dispatchers: Vec<(String, DispatcherConfig)>,
    /// The wall-clock time at startup. `None` uses the system clock.
    pub(super) wall_start: Option<SystemTime>,
    /// The seed for all random choices. `None` uses operating system entropy.
    pub(super) seed: Option<u64>,
    /// Whether actors run only when a test steps them.
    manual_stepping: bool,
    /// Whether messages to `remote` actors are serialized even within the process.
    pub(super) always_serialize: bool,
}

impl Settings {
    /// Returns the seeded scheduling order, if a seed is set.
    pub(super) fn order(&self) -> Option<Arc<Order>> {
        self.seed.map(|seed| Order::new(seed, self.manual_stepping))
    }
}

impl ActorSystemBuilder {
    pub(super) fn new(name: String) -> Self {
        Self {
            name,
            workers: None,
            settings: Settings {
                shutdown_timeout: SHUTDOWN_TIMEOUT,
                phases: Phases::predefined(),
                dead_letter_log: DeadLetterLog::default(),
                supervision: Supervision::new(),
                top_failure: RootFailurePolicy::default(),
                observation: Observation::default(),
                fairness: Fairness::DEFAULT,
                bounds: Bounds::default(),
                watchdog: Some(BLOCKED_AFTER),
                dispatchers: Vec::new(),
                wall_start: None,
                seed: None,
                manual_stepping: false,
                always_serialize: false,
            },
            phases: Vec::new(),
            deadlines: Vec::new(),
            extensions: Vec::new(),
            eviction: None,
        }
    }

    /// Sets the number of workers that run actors, from 1 to 64. Defaults to one per worker thread
    /// of the tokio runtime.
    pub fn workers(mut self, workers: usize) -> Self {
        self.workers = Some(workers);
        self
    }

    /// Sets how long shutdown waits for accepted work, and then how long it waits for actors to stop
    /// before killing them. Defaults to 10 seconds.
    ///
    /// Accepted work is what the mailboxes, pipes and deferred replies of all actors hold, and the
    /// messages of reliable deliveries. This is also the default timeout of each shutdown hook.
    pub fn shutdown_timeout(mut self, timeout: Duration) -> Self {
        self.settings.shutdown_timeout = timeout;
        self
    }

    /// Sets the default supervision, used by actors that do not configure their own.
    pub fn supervision(mut self, supervision: Supervision) -> Self {
        self.settings.supervision = supervision;
        self
    }

    /// Sets what happens when a top-level actor escalates a failure. By default the actor is
    /// stopped.
    pub fn on_top_failure(mut self, what: RootFailurePolicy) -> Self {
        self.settings.top_failure = what;
        self
    }

    /// Enables eviction, which passivates idle actors when too many are in memory. Disabled by
    /// default. See [`Eviction`] for the actors and grains that it applies to.
    pub fn eviction(mut self, eviction: Eviction) -> Self {
        self.eviction = Some(eviction);
        self
    }

    /// Sets which metrics actors record in addition to their counters. Defaults to none. Spawn
    /// options can override this per actor.
    pub fn metrics(mut self, metrics: MetricsLevel) -> Self {
        self.settings.observation.metrics = metrics;
        self
    }

    /// Runs each handler in a `tracing` span. Disabled by default, in which case it has no cost.
    ///
    /// The span is named `akt.message`, has level `info`, and has the fields `actor.path`, `method`
    /// and `uid`. Its field `arguments` has the arguments that are marked `#[traced]`. It is entered on every
    /// poll of the handler and closed when the handler completes.
    ///
    /// With OpenTelemetry, messages in a trace have spans regardless of this setting, and it makes
    /// every other message start a trace. Without OpenTelemetry, the span has no parent.
    pub fn message_spans(mut self, on: bool) -> Self {
        self.settings.observation.inspects = on;
        self
    }

    /// Sets the maximum number of messages an actor handles per turn. Defaults to 32; the minimum
    /// is 1.
    ///
    /// Higher values improve throughput at the expense of fairness.
    pub fn throughput(mut self, messages: u32) -> Self {
        self.settings.fairness.throughput = messages.max(1);
        self
    }

    /// Sets how long a worker runs actors before yielding to tokio. Defaults to 50 µs.
    ///
    /// I/O, timers and tasks on the same thread are delayed for that long. An actor with slow
    /// handlers also yields after this time, regardless of [`throughput`](Self::throughput). A
    /// running handler is never preempted.
    pub fn slice(mut self, time: Duration) -> Self {
        self.settings.fairness.slice = time;
        self
    }

    /// Sets the maximum number of topics per message type. Further topics are rejected. Defaults to
    /// 65536; the minimum is 1.
    pub fn max_topics(mut self, topics: usize) -> Self {
        self.settings.bounds.topics = topics.max(1);
        self
    }

    /// Sets the maximum number of subscribers per topic or pattern. Further subscribers are
    /// rejected. Defaults to 65536; the minimum is 1.
    pub fn max_topic_subscribers(mut self, subscribers: usize) -> Self {
        self.settings.bounds.topic_subscribers = subscribers.max(1);
        self
    }

    /// Sets the maximum number of subscribed topic patterns per message type. Further patterns are
    /// rejected. Defaults to 1024; the minimum is 1.
    ///
    /// Each new topic is matched against every pattern.
    pub fn max_topic_patterns(mut self, patterns: usize) -> Self {
        self.settings.bounds.topic_patterns = patterns.max(1);
        self
    }

    /// Sets the maximum number of active schedules. Further schedules are rejected. Defaults to one
    /// million; the minimum is 1.
    pub fn max_schedules(mut self, schedules: usize) -> Self {
        self.settings.bounds.schedules = schedules.max(1);
        self
    }

    /// Adds a named dispatcher with dedicated threads for the actors
    /// [spawned](crate::actor::Spawn::dispatcher) on it. Replaces any earlier dispatcher with the
    /// same name.
    pub fn dispatcher(mut self, name: impl Into<String>, threads: DispatcherConfig) -> Self {
        self.settings.dispatchers.push((name.into(), threads));
        self
    }

    /// Sets how long a handler may block a worker before the watchdog reports it. Defaults to one
    /// second. `None` disables the watchdog.
    ///
    /// The watchdog logs a warning and publishes a [`WorkerBlocked`](crate::system::WorkerBlocked)
    /// event.
    ///
    /// With multiple workers, it also moves actors queued behind a blocked handler to other workers
    /// after about 10 ms. If all workers are blocked, it starts up to 64 backup workers on blocking
    /// threads, at increasing intervals. This only mitigates accidental blocking: if handlers block
    /// every thread of the tokio runtime, its timers and I/O stall regardless. If one thread is
    /// free, they resume after the same delay.
    ///
    /// The watchdog thread wakes every 10 ms while actors are running, and twice per `limit`
    /// otherwise. It also returns unused memory to the operating system after a burst.
    pub fn watchdog(mut self, limit: impl Into<Option<Duration>>) -> Self {
        self.settings.watchdog = limit
            .into()
            .map(|limit| limit.max(Duration::from_millis(10)));
        self
    }

    /// Starts the system's wall clock at `start` and advances it with tokio's clock. Intended for
    /// tests that pause and advance time.
    ///
    /// By default the wall clock is the system clock, and also advances with a paused tokio clock.
    pub fn wall_clock_from(mut self, start: SystemTime) -> Self {
        self.settings.wall_start = Some(start);
        self
    }

    /// Seeds the system's random choices and scheduling order, for tests and reproducible runs.
    /// Seeded scheduling is slower, so do not use it in production.
    ///
    /// The seed determines backoff jitter, random routing, which actor runs next, and how many
    /// messages it handles in each turn. On a single-threaded runtime the same seed produces the
    /// same order, provided the program has no other source of nondeterminism, such as tokio's
    /// `select!` without `biased`, the standard library's hash maps, the system clock, or threads.
    ///
    /// Seeded scheduling requires a single worker, which is the default when a seed is set. With
    /// multiple [`workers`](Self::workers), the seed determines only the random choices. It does
    /// not affect scheduling on dispatchers with dedicated threads.
    pub fn seed(mut self, seed: u64) -> Self {
        self.settings.seed = Some(seed);
        self
    }

    /// Serializes and deserializes every message to a `remote` actor, and its reply.
    #[cfg(feature = "testkit")]
    pub(crate) fn always_serialize(mut self) -> Self {
        self.settings.always_serialize = true;
        self
    }

    /// Runs actors only when a test steps them. Requires a seed and a single worker.
    #[cfg(feature = "testkit")]
    pub(crate) fn manual_stepping(mut self) -> Self {
        self.settings.manual_stepping = true;
        self
    }

    /// Adds a shutdown phase. Phases may refer to each other regardless of the order in which they
    /// are added.
    ///
    /// ```
    /// use akt::system::{ActorSystem, Phase, PhaseSpec};
    ///
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// const CACHE: Phase = Phase::named("write-back-cache");
    /// let system = ActorSystem::builder("shop")
    ///     .shutdown_phase(PhaseSpec::new(CACHE).after(Phase::DRAIN).before(Phase::ACTORS))
    ///     .start()?;
    /// system.on_shutdown(CACHE, "pages", || async { /* actors still reply */ })?;
    /// let report = system.shutdown().await;
    /// let order: Vec<_> = report.phases.iter().map(|phase| phase.phase.name()).collect();
    /// assert_eq!(order[2..5], ["drain", "write-back-cache", "actors"]);
    /// # Ok(()) }) }
    /// ```
    pub fn shutdown_phase(mut self, spec: PhaseSpec) -> Self {
        self.phases.push(spec);
        self
    }

    /// Sets the total timeout for the hooks of a shutdown phase. Defaults to three times the
    /// shutdown timeout.
    ///
    /// For [`Phase::ACTORS`], this is how long accepted work may take, and then how long actors may
    /// take to stop. It defaults to the shutdown timeout.
    pub fn phase_deadline(mut self, phase: Phase, deadline: Duration) -> Self {
        self.deadlines.push((phase, deadline));
        self
    }

    /// Configures dead letter logging. By default, up to 10 per second are logged at `warn`.
    pub fn dead_letter_log(mut self, log: DeadLetterLog) -> Self {
        self.settings.dead_letter_log = log;
        self
    }

    /// Adds an extension: a system-wide value that is looked up by type. Replaces any earlier value
    /// of the same type.
    ///
    /// The value is available before the first actor starts. Systems started from clones of this
    /// builder share it.
    ///
    /// ```
    /// use akt::system::ActorSystem;
    ///
    /// struct Currency(&'static str);
    ///
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// let system = ActorSystem::builder("bank").extension(Currency("EUR")).start()?;
    /// // In an actor: `ctx.extension::<Currency>()`.
    /// assert_eq!(system.extension::<Currency>().map(|currency| currency.0), Some("EUR"));
    /// # Ok(()) }) }
    /// ```
    pub fn extension<T: Send + Sync + 'static>(mut self, value: T) -> Self {
        let value = Arc::new(value);
        self.extensions.push(Arc::new(move |system| {
            system.insert_extension(Arc::clone(&value));
        }));
        self
    }

    /// Like [`extension`](Self::extension), but builds the value from the system.
    ///
    /// `make` is called at startup and can use the extensions added before it. It may add shutdown
    /// hooks and subscribe to events. If it panics, [`start`](Self::start) panics.
    pub fn extension_with<T: Send + Sync + 'static>(
        mut self,
        make: impl Fn(&ActorSystem) -> T + Send + Sync + 'static,
    ) -> Self {
        self.extensions.push(Arc::new(move |system| {
            system.insert_extension(Arc::new(make(system)));
        }));
        self
    }

    /// Starts the system on the current tokio runtime.
    ///
    /// # Errors
    /// Fails if there is no runtime, the name or the shutdown phases are invalid, or a watchdog or
    /// dispatcher thread cannot be spawned.
    pub fn start(self) -> Result<ActorSystem, SystemError> {
        if !crate::actor::ActorPath::is_valid_name(&self.name) {
            return Err(SystemError::NameInvalid(self.name));
        }
        let mut settings = self.settings;
        settings.phases.add(self.phases)?;
        for (phase, deadline) in &self.deadlines {
            settings.phases.set_deadline(phase, *deadline)?;
        }
        let runtime = task::Handle::try_current().map_err(|_| SystemError::NoRuntime)?;
        let workers = self.workers.unwrap_or_else(|| match settings.seed {
            Some(_) => 1,
            None => runtime.metrics().num_workers(),
        });
        let watchdog = settings.watchdog;
        let dispatchers = settings.dispatchers.clone();
        let core = Core::start(self.name, runtime, workers, settings);
        core.start_dispatchers(watchdog, dispatchers)
            .map_err(|error| SystemError::Threads(error.to_string()))?;
        Monitor::attach(&core);
        if let Some(eviction) = self.eviction {
            Sweeper::start(eviction, &core);
        }
        let system = ActorSystem::from_core(core);
        #[cfg(feature = "cluster")]
        if let Some(eviction) = self.eviction {
            system.insert_extension(Arc::new(super::eviction::Configured(eviction)));
        }
        for extend in self.extensions {
            extend(&system);
        }
        Ok(system)
    }
}

impl fmt::Debug for ActorSystemBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ActorSystemBuilder")
            .field("name", &self.name)
            .field("workers", &self.workers)
            .field("settings", &self.settings)
            .field("phases", &self.phases)
            .field("extensions", &self.extensions.len())
            .finish_non_exhaustive()
    }
}
