//! The [`TestKit`] handle and its virtual clock.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::{Actor, Factory, Once, SpawnOf};
use crate::base::time::{self, Instant};
use crate::system::ActorSystem;
use crate::testkit::builder::TestKitBuilder;
use crate::testkit::events::Events;
use crate::testkit::idle::IdleSignal;
use crate::testkit::inbox::Inbox;
use crate::testkit::logs::Line;
use crate::testkit::watchdog::Horizon;

/// Provides a test's actor system, clock and expectations. Passed to the test by
/// [`run`](crate::testkit::run). Cheap to clone.
#[derive(Clone)]
pub struct TestKit {
    pub(super) shared: Arc<Shared>,
}

pub(super) struct Shared {
    pub(super) system: ActorSystem,
    pub(super) seed: u64,
    pub(super) manual_stepping: bool,
    pub(super) expect_timeout: Duration,
    pub(super) idle: Arc<IdleSignal>,
    /// `None` in real time, or if another kit or a simulation controls the clock.
    pub(super) horizon: Option<Horizon>,
    pub(super) origin: Instant,
    pub(super) events: Events,
    /// `None` if logs are not captured.
    pub(super) logs: Option<Arc<Inbox<Line>>>,
}

impl TestKit {
    /// Returns a builder for configuring a test.
    pub fn builder() -> TestKitBuilder {
        TestKitBuilder::new()
    }

    /// Runs a test with the default options. See [`run`](crate::testkit::run).
    ///
    /// # Panics
    /// Panics if the test panics, gets stuck or times out.
    pub fn run<R>(test: impl AsyncFnOnce(Self) -> R) -> R {
        Self::builder().run(test)
    }

    /// Returns the test's actor system, which is shut down when the test completes.
    #[must_use]
    pub fn system(&self) -> &ActorSystem {
        &self.shared.system
    }

    /// Returns a kit whose probes, mocks and event expectations use another system, such as that of
    /// a node that the test has started. It records events from now on, and has no [clock](Self::time).
    #[must_use]
    pub fn for_system(&self, system: &ActorSystem) -> Self {
        Self::attach(
            system,
            self.seed(),
            self.expect_timeout(),
            &self.shared.idle,
        )
    }

    /// `idle` belongs to the runtime of `system`, which must be the current one.
    pub(super) fn attach(
        system: &ActorSystem,
        seed: u64,
        expect_timeout: Duration,
        idle: &Arc<IdleSignal>,
    ) -> Self {
        Self {
            shared: Arc::new(Shared {
                system: system.clone(),
                seed,
                manual_stepping: false,
                expect_timeout,
                idle: Arc::clone(idle),
                horizon: None,
                origin: time::now(),
                events: Events::new(system),
                logs: None,
            }),
        }
    }

    /// Returns the seed of this run.
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.shared.seed
    }

    /// Returns the default timeout of expectations.
    #[must_use]
    pub fn expect_timeout(&self) -> Duration {
        self.shared.expect_timeout
    }

    /// Spawns an actor in the test's system. See [`ActorSystem::spawn`].
    pub fn spawn<A: Actor>(&self, actor: A) -> SpawnOf<'static, A, Once<A>> {
        self.system().spawn(actor)
    }

    /// Spawns a restartable actor in the test's system. See [`ActorSystem::spawn_with`].
    pub fn spawn_with<A: Actor, F>(&self, factory: F) -> SpawnOf<'static, A, Factory<A>>
    where
        F: Fn() -> A + Send + Sync + 'static,
    {
        self.system().spawn_with(factory)
    }

    /// Waits until no actor or task can make progress without time advancing or an external event.
    ///
    /// This is exact, because the runtime reports when it is idle. It does not wait for work on
    /// other threads, including `spawn_blocking`.
    pub async fn settle(&self) {
        self.shared.idle.settled().await;
    }

    /// Returns the current time on the test's clock.
    #[must_use]
    pub fn now(&self) -> Instant {
        time::now()
    }

    /// Returns the test's virtual clock.
    ///
    /// # Panics
    /// Panics if the test runs in real time, or if this is the kit of a node.
    #[must_use]
    #[allow(clippy::panic, reason = "this is how a test fails")]
    pub fn time(&self) -> VirtualTime<'_> {
        match &self.shared.horizon {
            Some(horizon) => VirtualTime { kit: self, horizon },
            None => panic!(
                "virtual time is unavailable in a real-time test; remove `real_time`. \
                 For the kit of a node, advance the test's own kit or simulation"
            ),
        }
    }
}

impl fmt::Debug for TestKit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestKit")
            .field("system", &self.shared.system)
            .field("seed", &self.shared.seed)
            .finish_non_exhaustive()
    }
}

/// The virtual clock of a test. Returned by [`TestKit::time`].
///
/// The clock is paused while any task is runnable. When none is, it auto-advances to the next
/// timer, so most tests do not need to advance it manually.
#[derive(Debug)]
pub struct VirtualTime<'a> {
    kit: &'a TestKit,
    horizon: &'a Horizon,
}

impl VirtualTime<'_> {
    /// Advances the clock by `duration`, firing each timer at its own deadline, including those due
    /// exactly at the end. Timers have a resolution of one millisecond.
    pub async fn advance(&self, duration: Duration) {
        let target = time::later(time::now(), duration);
        self.horizon.move_on(target);
        self.kit.settle().await;
        let whole = target.saturating_duration_since(time::now());
        let whole = whole - Duration::from_nanos(u64::from(whole.subsec_nanos() % 1_000_000));
        if !whole.is_zero() {
            time::sleep(whole).await;
        }
        let rest = target.saturating_duration_since(time::now());
        if !rest.is_zero() {
            time::put_forward(rest).await;
        }
        self.kit.settle().await;
    }

    /// Advances the clock by `duration` in one step, as if the process had stalled. Timers that
    /// were due in the meantime fire late.
    pub async fn jump(&self, duration: Duration) {
        self.horizon.move_on(time::later(time::now(), duration));
        self.kit.settle().await;
        time::put_forward(duration).await;
        self.kit.settle().await;
    }

    /// Returns the virtual time elapsed since the test started.
    #[must_use]
    pub fn elapsed(&self) -> Duration {
        time::now().saturating_duration_since(self.kit.shared.origin)
    }
}
