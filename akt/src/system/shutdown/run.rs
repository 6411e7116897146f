//! Runs the shutdown phases in order and enforces their timeouts.

use std::collections::BTreeSet;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::actor::cell::progress::TickMode;
use crate::actor::{ActorPath, AnyRef, StopKind};
use crate::base::join::join_all;
use crate::base::limits::{SHUTDOWN_KILL_GRACE, SHUTDOWN_LISTED, SHUTDOWN_PHASE_FACTOR};
use crate::base::panic::{catch, contain, discard};
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::system::core::Core;
use crate::system::shutdown::drain::{Source, busy_actors, finish_accepted_work};
use crate::system::shutdown::dropped::Dropped;
use crate::system::shutdown::hook::{OnFailure, ShutdownHook};
use crate::system::shutdown::monitor::Monitor;
use crate::system::shutdown::phase::{Phase, PhaseError, PhaseSpec};
use crate::system::shutdown::plan::{Phases, Plan};
use crate::system::shutdown::report::{HookOutcome, HookReport, PhaseReport, ShutdownReport};

/// The shutdown plan, progress and result of one system.
pub(in crate::system) struct Shutdown {
    plan: Mutex<Plan>,
    begun: watch::Sender<bool>,
    /// Whether shutdown has been forced.
    hurry: watch::Sender<bool>,
    report: watch::Sender<Option<Arc<ShutdownReport>>>,
    is_signaled: AtomicBool,
    /// A [`TickMode`].
    tick_mode: AtomicU8,
    /// One for each service that has queues to drain.
    pub(super) sources: Mutex<Vec<Source>>,
    pub(in crate::system) dropped: Arc<Dropped>,
    /// Set if the system runs under `#[akt::main]`.
    pub(super) monitor: OnceLock<Arc<Monitor>>,
}

impl Shutdown {
    pub(in crate::system) fn new(phases: Phases) -> Self {
        Self {
            plan: Mutex::new(Plan::new(phases)),
            begun: watch::Sender::new(false),
            hurry: watch::Sender::new(false),
            report: watch::Sender::new(None),
            is_signaled: AtomicBool::new(false),
            tick_mode: AtomicU8::new(TickMode::Normal as u8),
            sources: Mutex::default(),
            dropped: Arc::default(),
            monitor: OnceLock::new(),
        }
    }

    pub(super) fn add_phase(&self, spec: PhaseSpec) -> Result<(), PhaseError> {
        self.plan.lock().add_phase(spec)
    }

    pub(super) fn add_hook(&self, phase: Phase, hook: ShutdownHook) -> Result<(), PhaseError> {
        let refused = self.plan.lock().add_hook(phase, hook);
        // Drop a rejected hook outside the lock, since that runs user code.
        refused.map_err(|(error, _)| error)
    }

    /// Drops all hooks and rejects new ones, because no runtime is left to run them.
    pub(in crate::system) fn abandon(&self) {
        let hooks = self.plan.lock().abandon();
        // Drop outside the lock, since this runs user code.
        drop(hooks);
    }

    /// Forces the shutdown: stops waiting for hooks and for actors to stop gracefully.
    pub(super) fn hurry(&self) {
        self.hurry.send_replace(true);
    }

    /// Waits for shutdown to complete, without initiating it.
    pub(super) async fn over(&self) -> ShutdownReport {
        let mut report = self.report.subscribe();
        let report = report.wait_for(Option::is_some).await;
        let report = report.ok().and_then(|report| report.clone());
        report.map(Arc::unwrap_or_clone).unwrap_or_default()
    }

    pub(super) fn publish(&self, report: ShutdownReport) {
        self.report.send_replace(Some(Arc::new(report)));
    }

    pub(super) fn set_signaled(&self) {
        self.is_signaled.store(true, Ordering::Relaxed);
    }

    /// Returns `true` if the process has received a termination signal.
    pub(super) fn is_signaled(&self) -> bool {
        self.is_signaled.load(Ordering::Relaxed)
    }

    pub(super) fn has_begun(&self) -> bool {
        *self.begun.borrow()
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<bool> {
        self.begun.subscribe()
    }

    pub(in crate::system) fn tick_mode(&self) -> TickMode {
        match self.tick_mode.load(Ordering::Relaxed) {
            mode if mode == TickMode::Normal as u8 => TickMode::Normal,
            mode if mode == TickMode::Marked as u8 => TickMode::Marked,
            _ => TickMode::Skipped,
        }
    }

    pub(super) fn set_tick_mode(&self, mode: TickMode) {
        self.tick_mode.store(mode as u8, Ordering::Relaxed);
    }

    fn begin(&self) -> bool {
        self.dropped.begin();
        !self.begun.send_replace(true)
    }

    /// Returns the future's output, or `None` if shutdown is forced first.
    async fn unless_hurried<F: Future>(&self, future: F) -> Option<F::Output> {
        let mut hurry = self.hurry.subscribe();
        let mut hurried = pin!(hurry.wait_for(|hurry| *hurry));
        let mut future = pin!(future);
        poll_fn(|cx| match hurried.as_mut().poll(cx) {
            Poll::Ready(_) => Poll::Ready(None),
            Poll::Pending => future.as_mut().poll(cx).map(Some),
        })
        .await
    }

    pub(super) fn is_hurried(&self) -> bool {
        *self.hurry.borrow()
    }
}

/// Starts the shutdown, unless it has already started.
pub(in crate::system) fn begin(core: &Arc<Core>) {
    if core.shutdown.begin() {
        let finish = Finish(Arc::clone(core));
        // Use a separate task so that canceling the caller cannot interrupt the shutdown. Spawn it
        // on the system's runtime so that the caller does not need one.
        task::spawn_on(&core.runtime, async move {
            let report = phases(&finish.0).await;
            finish.with(report);
        });
        if let Some(monitor) = core.shutdown.monitor.get() {
            monitor.follow(core);
        }
    }
}

/// Publishes the report to waiters. If the runtime shuts down first, publishes an incomplete report
/// on drop.
struct Finish(Arc<Core>);

impl Finish {
    fn with(&self, report: ShutdownReport) {
        let core = &self.0;
        core.dead_letter_sink.finish();
        core.events.close();
        if let Some(monitor) = core.shutdown.monitor.get() {
            monitor.review(core, &report);
        }
        core.shutdown.publish(report);
    }
}

impl Drop for Finish {
    fn drop(&mut self) {
        if self.0.shutdown.report.borrow().is_none() {
            tracing::warn!(
                "the tokio runtime stopped before the shutdown had finished; await `terminated()` \
                 or `shutdown()` before `main` returns"
            );
            self.with(ShutdownReport::default());
        }
    }
}

async fn phases(core: &Arc<Core>) -> ShutdownReport {
    let started = time::now();
    let mut report = ShutdownReport {
        is_complete: true,
        ..ShutdownReport::default()
    };
    let mut failed = false;
    let order = core.shutdown.plan.lock().begin();
    for spec in order {
        let begun = time::now();
        let hooks = core.shutdown.plan.lock().begin_phase(&spec.phase);
        let running = async {
            if spec.phase == Phase::ACTORS {
                actors(core, &spec, &mut report).await;
                Vec::new()
            } else if failed && !spec.phase.runs_after_failure() {
                hooks.into_iter().map(not_run).collect()
            } else {
                run_hooks(core, &spec, hooks, &mut failed).await
            }
        };
        let hooks = unpanicked(running).await;
        if hooks.is_none() {
            report.is_complete = false;
        }
        report.phases.push(PhaseReport {
            phase: spec.phase,
            hooks: hooks.unwrap_or_default(),
            took: time::now() - begun,
        });
    }
    report.dropped = core.shutdown.dropped.report();
    report.took = time::now() - started;
    report
}

/// Returns the future's output, or `None` if it panics. A panic in one phase must not prevent later
/// phases from stopping actors and closing connections.
async fn unpanicked<F: Future>(future: F) -> Option<F::Output> {
    let mut future = pin!(future);
    poll_fn(|cx| match catch(|| future.as_mut().poll(cx)) {
        Ok(polled) => polled.map(Some),
        Err(payload) => {
            discard(payload);
            Poll::Ready(None)
        }
    })
    .await
}

fn not_run(hook: ShutdownHook) -> HookReport {
    HookReport {
        name: hook.name.into_owned(),
        outcome: HookOutcome::NotRun,
        attempts: 0,
        took: Duration::ZERO,
    }
}

/// Runs the hooks of a phase, concurrently or sequentially. Sets `failed` if an `OnFailure::Fail`
/// hook fails.
async fn run_hooks(
    core: &Arc<Core>,
    spec: &PhaseSpec,
    hooks: Vec<ShutdownHook>,
    failed: &mut bool,
) -> Vec<HookReport> {
    let usual = core.shutdown_timeout.saturating_mul(SHUTDOWN_PHASE_FACTOR);
    let end = time::later(time::now(), spec.deadline.unwrap_or(usual));
    let mut reports = Vec::new();
    if spec.concurrent {
        let run = |hook| task::spawn(run_hook(Arc::clone(core), hook, end));
        let running: Vec<_> = hooks.into_iter().map(run).collect();
        for hook in running {
            // This task cannot panic: the hook runs in a nested task, and panics on drop are
            // caught.
            if let Ok((report, stops)) = hook.await {
                *failed |= stops;
                reports.push(report);
            }
        }
    } else {
        for hook in hooks {
            if *failed && !spec.phase.runs_after_failure() {
                reports.push(not_run(hook));
                continue;
            }
            let (report, stops) = run_hook(Arc::clone(core), hook, end).await;
            *failed |= stops;
            reports.push(report);
        }
    }
    reports
}

/// Runs one hook. Returns its report and whether later hooks should be skipped.
async fn run_hook(core: Arc<Core>, hook: ShutdownHook, end: Instant) -> (HookReport, bool) {
    let left = end.saturating_duration_since(time::now());
    if left.is_zero() || core.shutdown.is_hurried() {
        tracing::error!(hook = %hook.name, "shutdown hook skipped: no time left");
        let fails = hook.on_failure == OnFailure::Fail;
        return (not_run(hook), fails);
    }
    let started = time::now();
    let limit = hook.deadline.unwrap_or(core.shutdown_timeout).min(left);
    let name = hook.name.clone();
    let on_failure = hook.on_failure;
    let mut attempts = 0;
    let running = time::within(limit, hook.run(&mut attempts));
    let outcome = match core.shutdown.unless_hurried(running).await {
        Some(Some(outcome)) => outcome,
        Some(None) => HookOutcome::TimedOut,
        None => HookOutcome::Abandoned,
    };
    let fails = outcome != HookOutcome::Done;
    if fails {
        tracing::error!(hook = %name, outcome = %Sanitized(&outcome), attempts, "shutdown hook failed");
    }
    let report = HookReport {
        name: name.into_owned(),
        outcome,
        attempts,
        took: time::now() - started,
    };
    (report, fails && on_failure == OnFailure::Fail)
}

/// Lets accepted work finish, stops all actors, and kills those that do not stop in time.
async fn actors(core: &Core, spec: &PhaseSpec, report: &mut ShutdownReport) {
    // Each wait gets the whole limit, so that a long backlog leaves the stop hooks their time.
    let limit = spec.deadline.unwrap_or(core.shutdown_timeout);
    let draining = time::within(limit, finish_accepted_work(core));
    if core.shutdown.unless_hurried(draining).await == Some(None) {
        report.unfinished = busy_actors(core);
        let actors: Vec<_> = report.unfinished.iter().map(ToString::to_string).collect();
        tracing::warn!(
            timeout = ?limit,
            actors = %Sanitized(&actors.join(", ")),
            "accepted work did not finish in time; stopping the actors"
        );
    }

    core.shutdown.set_tick_mode(TickMode::Skipped);
    core.shutdown.dropped.begin_stop();
    core.schedules.close();
    core.dead_letter_sink.expect();
    core.roots.close();
    stop_all(core, StopKind::Stop);
    let stopped = core
        .shutdown
        .unless_hurried(empty_within(core, limit))
        .await;
    if stopped != Some(true) {
        report.killed = core.roots.count();
        report.not_stopped = left(core);
        tracing::warn!(
            actors = report.killed,
            "actors did not stop in time; killing them"
        );
        stop_all(core, StopKind::Kill);
        empty_within(core, SHUTDOWN_KILL_GRACE).await;
    }
    report.stuck = core.roots.count();
    if report.stuck > 0 {
        let actors: Vec<_> = left(core).iter().map(ToString::to_string).collect();
        tracing::error!(
            ?actors,
            "actors did not stop when killed; they block their threads"
        );
    }
    let unsettled = core.names.forget_residents();
    if report.stuck == 0 {
        // Report messages sent to passivated actors as dead letters before shutdown completes.
        let settled = unsettled
            .iter()
            .map(|activation_slot| activation_slot.settled());
        time::within(SHUTDOWN_KILL_GRACE, join_all(settled)).await;
    }
    for activation_slot in unsettled {
        contain(|| drop(activation_slot));
    }
    core.timers.close();
}

/// Lists the actors still running. Includes named children, because a parent waits for its children
/// to stop.
pub(super) fn left(core: &Core) -> Vec<ActorPath> {
    let roots = core.roots.all();
    let named = core.names.actors();
    let alive = roots
        .iter()
        .chain(&named)
        .filter(|actor| !actor.is_stopped());
    let paths: BTreeSet<ActorPath> = alive.map(AnyRef::path).collect();
    paths.into_iter().take(SHUTDOWN_LISTED).collect()
}

fn stop_all(core: &Core, how: StopKind) {
    for actor in core.roots.all() {
        actor.stop_on_this_node(how);
    }
}

/// Waits up to `limit` for all top-level actors to terminate.
async fn empty_within(core: &Core, limit: Duration) -> bool {
    let empty = async {
        loop {
            let fired = core.empty.notified();
            tokio::pin!(fired);
            // Register before reading the count, to avoid a lost wakeup.
            fired.as_mut().enable();
            if core.roots.count() == 0 {
                return;
            }
            fired.await;
        }
    };
    time::within(limit, empty).await.is_some()
}
