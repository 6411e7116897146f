//! Test configuration and the runtime that runs a test.

use std::any::Any;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use futures_util::future::LocalBoxFuture;
use tokio::runtime::{Builder, Runtime};

use crate::base::limits::{TEST_EXPECT_TIMEOUT, TEST_LIMIT};
use crate::base::rng::{Given, Rng};
use crate::base::time;
use crate::system::{ActorSystem, ActorSystemBuilder};
use crate::testkit::events::Events;
use crate::testkit::idle::IdleSignal;
use crate::testkit::inbox::Inbox;
use crate::testkit::kit::{Shared, TestKit};
use crate::testkit::logs::{Capture, Line};
use crate::testkit::watchdog::{Horizon, guarded};

/// A test without its type, so that the runtime's code is not compiled again for each test.
type Test<'a> = Box<dyn FnOnce(TestKit) -> LocalBoxFuture<'a, ()> + 'a>;

/// Changes the options of the test's system.
type Configure = Arc<dyn Fn(ActorSystemBuilder) -> ActorSystemBuilder>;

/// Configures and runs a test. Created by [`TestKit::builder`].
///
/// ```
/// use std::time::Duration;
///
/// use akt::testkit::TestKit;
///
/// let elapsed = TestKit::builder()
///     .seed(7)
///     .name("bank")
///     .system(|system| system.shutdown_timeout(Duration::from_secs(1)))
///     .run(async |kit| {
///         assert_eq!(kit.system().name(), "bank");
///         kit.time().advance(Duration::from_secs(3600)).await; // takes no time
///         kit.time().elapsed()
///     });
/// assert_eq!(elapsed, Duration::from_secs(3600));
/// ```
#[derive(Clone)]
#[must_use = "the test does not run until `.run(…)` is called"]
pub struct TestKitBuilder {
    name: String,
    seed: Option<u64>,
    workers: usize,
    manual_stepping: bool,
    always_serialize: bool,
    real_time: bool,
    limit: Duration,
    expect_timeout: Duration,
    capture_logs: bool,
    configure: Vec<Configure>,
    #[cfg(feature = "cluster")]
    pub(super) kinds: Vec<super::grains::Register>,
}

impl TestKitBuilder {
    pub(super) fn new() -> Self {
        Self {
            name: "test".into(),
            seed: None,
            workers: 1,
            manual_stepping: false,
            always_serialize: false,
            real_time: false,
            limit: TEST_LIMIT,
            expect_timeout: TEST_EXPECT_TIMEOUT,
            capture_logs: false,
            configure: Vec::new(),
            #[cfg(feature = "cluster")]
            kinds: Vec::new(),
        }
    }

    /// Sets the name of the system. Defaults to `test`.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.name = name.into();
        self
    }

    /// Sets the seed for random choices. Defaults to the `AKT_SEED` environment variable, or a new
    /// random seed for each run. A failing test prints its seed.
    pub fn seed(mut self, seed: u64) -> Self {
        self.seed = Some(seed);
        self
    }

    /// Sets the number of workers, which all share the test's thread. Defaults to 1.
    ///
    /// With more than one, actors are scheduled as in production instead of by the seed.
    pub fn workers(mut self, workers: usize) -> Self {
        self.workers = workers;
        self
    }

    /// Runs actors only when the test steps them, one turn at a time. Implies a single worker. See
    /// [`TestKit::step`].
    pub fn manual_stepping(mut self) -> Self {
        self.manual_stepping = true;
        self
    }

    /// Serializes and deserializes every message to a `remote` actor or grain, and its reply, as if
    /// it were sent to another node.
    ///
    /// Use this to find fields that do not survive serialization. Messages that can never leave the
    /// process, such as those to `local` handlers, are unaffected.
    pub fn always_serialize(mut self) -> Self {
        self.always_serialize = true;
        self
    }

    /// Uses the real clock instead of virtual time, for tests that wait for sockets, processes or
    /// threads. A stuck test then fails only when it reaches its time limit.
    pub fn real_time(mut self) -> Self {
        self.real_time = true;
        self
    }

    /// Sets the test's timeout in real time. Defaults to one minute.
    pub fn limit(mut self, limit: Duration) -> Self {
        self.limit = limit;
        self
    }

    /// Sets the timeout of expectations, measured on the test's clock. Defaults to
    /// 3 seconds.
    pub fn expect_timeout(mut self, expect_timeout: Duration) -> Self {
        self.expect_timeout = expect_timeout;
        self
    }

    /// Captures logs from the test's thread for [`TestKit::expect_log`]. Captured logs do not reach
    /// other subscribers.
    pub fn capture_logs(mut self) -> Self {
        self.capture_logs = true;
        self
    }

    /// Configures the test's actor system. By default it is seeded and has no watchdog.
    pub fn system(
        mut self,
        configure: impl Fn(ActorSystemBuilder) -> ActorSystemBuilder + 'static,
    ) -> Self {
        self.configure.push(Arc::new(configure));
        self
    }

    /// Runs a test to completion, then shuts down its system.
    ///
    /// # Panics
    /// Panics if the test panics, gets stuck, times out, or leaves an actor that cannot be killed.
    /// The message includes the seed.
    pub fn run<R>(&self, test: impl AsyncFnOnce(TestKit) -> R) -> R {
        let seed = self.seed.or_else(given_seed);
        self.run_seeded(seed.unwrap_or_else(|| Rng::from_os().next_u64()), test)
    }

    /// Runs a test once per seed, or only with `AKT_SEED` if that is set.
    ///
    /// # Panics
    /// Panics like [`run`](Self::run) on the first failing seed, skipping the remaining seeds.
    pub fn explore(&self, seeds: Range<u64>, test: impl AsyncFn(TestKit)) {
        let seeds = given_seed().map_or(seeds, |seed| seed..seed.saturating_add(1));
        for seed in seeds {
            self.run_seeded(seed, async |kit| test(kit).await);
        }
    }

    fn run_seeded<R>(&self, seed: u64, test: impl AsyncFnOnce(TestKit) -> R) -> R {
        let mut output = None;
        let result = &mut output;
        let test: Test<'_> = Box::new(|kit| Box::pin(async { *result = Some(test(kit).await) }));
        self.run_erased(seed, test);
        output.expect("the test has completed")
    }

    fn run_erased(&self, seed: u64, test: Test<'_>) {
        let _given = Given::seed(seed);
        let idle = Arc::new(IdleSignal::default());
        let runtime = self.runtime(&idle);
        let (capture, logs) = self.capture_logs.then(Capture::new).unzip();
        let _captured = capture.map(tracing::subscriber::set_default);
        let run = AssertUnwindSafe(|| runtime.block_on(self.run_inside(seed, idle, logs, test)));
        if let Err(payload) = catch_unwind(run) {
            // Do not let a blocked thread delay reporting the failure.
            runtime.shutdown_background();
            tell_seed(seed);
            resume_unwind(with_seed(payload, seed));
        }
    }

    #[allow(clippy::panic, reason = "this is how a test fails")]
    fn runtime(&self, idle: &Arc<IdleSignal>) -> Runtime {
        let idle = Arc::clone(idle);
        let runtime: io::Result<Runtime> = Builder::new_current_thread()
            .enable_all()
            .start_paused(!self.real_time)
            .on_thread_park(move || idle.fire())
            .build();
        match runtime {
            Ok(runtime) => runtime,
            Err(error) => panic!("failed to start the test runtime: {error}"),
        }
    }

    #[allow(clippy::panic, reason = "this is how a test fails")]
    async fn run_inside(
        &self,
        seed: u64,
        idle: Arc<IdleSignal>,
        logs: Option<Arc<Inbox<Line>>>,
        test: Test<'_>,
    ) {
        let builder = ActorSystem::builder(self.name.clone())
            .workers(self.workers)
            .watchdog(None)
            .seed(seed);
        #[cfg(feature = "persistence")]
        let builder = builder.store(crate::persistence::MemoryStore::new());
        let builder = if self.manual_stepping {
            builder.workers(1).manual_stepping()
        } else {
            builder
        };
        let builder = if self.always_serialize {
            builder.always_serialize()
        } else {
            builder
        };
        let configured = self
            .configure
            .iter()
            .fold(builder, |builder, configure| configure(builder));
        let system = match configured.start() {
            Ok(system) => system,
            Err(error) => panic!("failed to start the test system: {error}"),
        };
        let kit = TestKit {
            shared: Arc::new(Shared {
                system: system.clone(),
                seed,
                manual_stepping: self.manual_stepping,
                expect_timeout: self.expect_timeout,
                idle,
                horizon: (!self.real_time).then(Horizon::new),
                origin: time::now(),
                events: Events::new(&system),
                logs,
            }),
        };
        let through = async {
            #[cfg(feature = "cluster")]
            super::grains::start(&system, &self.kinds).await;
            test(kit.clone()).await;
            kit.resume();
            let report = system.shutdown().await;
            assert!(
                report.stuck == 0,
                "an actor could not be killed at the end of the test: {report:?}"
            );
        };
        guarded(
            through,
            &system,
            kit.shared.horizon.as_ref(),
            self.limit,
            seed,
        )
        .await;
    }
}

impl fmt::Debug for TestKitBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestKitBuilder")
            .field("name", &self.name)
            .field("seed", &self.seed)
            .field("workers", &self.workers)
            .field("real_time", &self.real_time)
            .field("limit", &self.limit)
            .finish_non_exhaustive()
    }
}

/// Reads the seed from `AKT_SEED`.
#[allow(clippy::panic, reason = "this is how a test fails")]
pub(super) fn given_seed() -> Option<u64> {
    let text = std::env::var("AKT_SEED").ok()?;
    match text.parse() {
        Ok(seed) => Some(seed),
        Err(error) => panic!("invalid AKT_SEED={text}, expected an unsigned integer: {error}"),
    }
}

#[allow(
    clippy::print_stderr,
    reason = "the harness shows it with the failure of the test"
)]
pub(super) fn tell_seed(seed: u64) {
    eprintln!("reproduce this run with AKT_SEED={seed}");
}

/// Appends the seed to a panic message.
fn with_seed(payload: Box<dyn Any + Send>, seed: u64) -> Box<dyn Any + Send> {
    let text = payload
        .downcast_ref::<&'static str>()
        .map(|text| (*text).to_owned())
        .or_else(|| payload.downcast_ref::<String>().cloned());
    match text {
        Some(text) => Box::new(format!("{text}\n  (AKT_SEED={seed})")),
        None => payload,
    }
}
