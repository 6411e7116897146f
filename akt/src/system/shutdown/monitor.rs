//! Makes a process under `#[akt::main]` exit although actors block threads.
//!
//! A blocked thread cannot be stopped, and it could keep the process alive in three ways:
//!
//! - Dropping a tokio runtime waits for all of its threads. The monitor stops waiting.
//! - If all worker threads are blocked, nothing receives signals or runs timers. The monitor has a
//!   thread of its own for signals, and ends a shutdown that cannot run.
//! - `main` itself may be blocked, or wait for what is. As a last resort, the monitor exits.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Id, Runtime};

use crate::actor::ActorPath;
use crate::base::limits::{SHUTDOWN_KILL_GRACE, SHUTDOWN_LISTED};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::system::core::Core;
use crate::system::shutdown::report::{HookOutcome, ShutdownReport};
use crate::system::shutdown::run;

/// Waits are counted in these steps, so that time in which the process was suspended does not count.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// One for each call of `block_on` that is in progress.
static MONITORS: Mutex<Vec<Arc<Monitor>>> = Mutex::new(Vec::new());

pub(in crate::system) struct Monitor {
    /// The runtime of `main`.
    watched: Id,
    /// The monitor's own runtime, which runs no actors or hooks.
    pub(super) runtime: Handle,
    systems: Mutex<Vec<Weak<Core>>>,
    /// Set once a shutdown has given up on something that may still block a thread.
    abandoned: Mutex<Option<Vec<ActorPath>>>,
    has_main_returned: AtomicBool,
}

/// Owns the runtime of `main`, and shuts it down when dropped.
pub(in crate::system) struct Monitored {
    monitor: Arc<Monitor>,
    runtimes: Option<Runtimes>,
}

struct Runtimes {
    watched: Runtime,
    own: Runtime,
}

impl Monitored {
    pub(in crate::system) fn new(watched: Runtime) -> io::Result<Self> {
        let own = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("akt-monitor")
            .enable_all()
            .build()?;
        let monitor = Arc::new(Monitor {
            watched: watched.handle().id(),
            runtime: own.handle().clone(),
            systems: Mutex::default(),
            abandoned: Mutex::default(),
            has_main_returned: AtomicBool::new(false),
        });
        MONITORS.lock().push(Arc::clone(&monitor));
        Ok(Self {
            monitor,
            runtimes: Some(Runtimes { watched, own }),
        })
    }
}

impl Drop for Monitored {
    fn drop(&mut self) {
        let monitor = &self.monitor;
        monitor.has_main_returned.store(true, Ordering::Relaxed);
        MONITORS.lock().retain(|other| !Arc::ptr_eq(other, monitor));
        let Some(Runtimes { watched, own }) = self.runtimes.take() else {
            return;
        };
        let mut dropped = own.spawn_blocking(move || drop(watched));
        // Unless an actor or a hook is to blame, this waits for blocking tasks as tokio does.
        own.handle().block_on(async {
            let mut waited = Duration::ZERO;
            while time::within(CHECK_INTERVAL, &mut dropped).await.is_none() {
                waited += CHECK_INTERVAL;
                if let Some(actors) = monitor.overdue(waited) {
                    return announce("exiting although threads are still blocked", &actors);
                }
            }
        });
        own.shutdown_background();
    }
}

impl Monitor {
    /// Monitors a new system, if the current runtime is that of `#[akt::main]`.
    pub(in crate::system) fn attach(core: &Arc<Core>) {
        let current = Handle::try_current().ok().map(|runtime| runtime.id());
        let monitors = MONITORS.lock();
        if let Some(monitor) = monitors
            .iter()
            .find(|monitor| Some(monitor.watched) == current)
        {
            let mut systems = monitor.systems.lock();
            systems.retain(|system| system.strong_count() > 0);
            systems.push(Arc::downgrade(core));
            let _ = core.shutdown.monitor.set(Arc::clone(monitor));
        }
    }

    /// Follows a shutdown that has begun.
    pub(super) fn follow(self: &Arc<Self>, core: &Arc<Core>) {
        let monitor = Arc::clone(self);
        let core = Arc::clone(core);
        self.runtime.spawn(async move {
            if !completes(&core).await {
                let actors = blockers(&core);
                tracing::error!("all worker threads are blocked; abandoning the shutdown");
                monitor.abandon(&actors);
                core.shutdown.publish(ShutdownReport {
                    stuck: core.roots.count(),
                    not_stopped: actors,
                    took: stall_limit(&core),
                    ..ShutdownReport::default()
                });
            }
            // Without a signal, the program may go on after one of its systems has ended.
            if core.shutdown.over().await.stuck > 0 && core.shutdown.is_signaled() {
                time::sleep(stall_limit(&core)).await;
                if !monitor.has_main_returned.load(Ordering::Relaxed) {
                    let actors = monitor.abandoned.lock().clone().unwrap_or_default();
                    announce(
                        "exiting because `main` has not returned after the shutdown",
                        &actors,
                    );
                    std::process::exit(1);
                }
            }
        });
    }

    /// Notes what a shutdown has left running. This precedes the report, which lets `main` return.
    pub(super) fn review(&self, core: &Core, report: &ShutdownReport) {
        let mut hooks = report.phases.iter().flat_map(|phase| &phase.hooks);
        if report.stuck > 0 {
            self.abandon(&run::left(core));
        } else if hooks
            .any(|hook| matches!(hook.outcome, HookOutcome::TimedOut | HookOutcome::Abandoned))
        {
            self.abandon(&[]);
        }
    }

    fn abandon(&self, actors: &[ActorPath]) {
        let mut abandoned = self.abandoned.lock();
        let abandoned = abandoned.get_or_insert_default();
        abandoned.extend_from_slice(actors);
        abandoned.truncate(SHUTDOWN_LISTED);
    }

    /// Returns the actors to blame, if the runtime's threads should not be waited for any longer.
    fn overdue(&self, waited: Duration) -> Option<Vec<ActorPath>> {
        if let Some(actors) = &*self.abandoned.lock()
            && waited >= SHUTDOWN_KILL_GRACE
        {
            return Some(actors.clone());
        }
        let systems = self.systems.lock().clone();
        systems
            .iter()
            .filter_map(Weak::upgrade)
            .filter(|core| waited >= core.shutdown_timeout)
            .map(|core| blockers(&core))
            .find(|actors| !actors.is_empty())
    }
}

/// Returns how long a shutdown may go without a thread to run on.
fn stall_limit(core: &Core) -> Duration {
    if core.shutdown.is_hurried() {
        SHUTDOWN_KILL_GRACE
    } else {
        core.shutdown_timeout.saturating_add(SHUTDOWN_KILL_GRACE)
    }
}

/// Waits for the shutdown to end. Returns `false` if its runtime stops running tasks.
async fn completes(core: &Core) -> bool {
    let has_run = Arc::new(AtomicBool::new(false));
    let mut stalled = Duration::ZERO;
    while stalled < stall_limit(core) {
        // This also wakes an idle worker, which takes over the timers from a blocked one.
        let probe = Arc::clone(&has_run);
        task::spawn_on(&core.runtime, async move {
            probe.store(true, Ordering::Relaxed)
        });
        if time::within(CHECK_INTERVAL, core.shutdown.over())
            .await
            .is_some()
        {
            return true;
        }
        if has_run.swap(false, Ordering::Relaxed) {
            stalled = Duration::ZERO;
        } else {
            stalled += CHECK_INTERVAL;
        }
    }
    false
}

/// Lists the actors that occupy workers, or else those that a shutdown has yet to stop.
fn blockers(core: &Core) -> Vec<ActorPath> {
    let running = core.dispatcher.running_actors();
    let actors = running.into_iter().filter_map(|address| core.at(address));
    let paths: Vec<_> = actors
        .map(|actor| actor.path())
        .take(SHUTDOWN_LISTED)
        .collect();
    if paths.is_empty() && core.shutdown.has_begun() {
        return run::left(core);
    }
    paths
}

/// Logs why the process exits. Uses standard error if nothing would record the log.
fn announce(reason: &str, actors: &[ActorPath]) {
    let actors: Vec<_> = actors.iter().map(ToString::to_string).collect();
    let message = if actors.is_empty() {
        format!("{reason}; a shutdown hook or a task has not returned")
    } else {
        format!("{reason}; actors still running: {}", actors.join(", "))
    };
    if tracing::enabled!(tracing::Level::ERROR) {
        tracing::error!("{}", Sanitized(&message));
    } else {
        let _ = writeln!(io::stderr(), "akt: {message}");
    }
}
