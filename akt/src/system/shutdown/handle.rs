//! The shutdown methods of `ActorSystem`.

use std::borrow::Cow;
use std::future::{Future, ready};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use crate::system::ActorSystem;
use crate::system::shutdown::hook::ShutdownHook;
use crate::system::shutdown::phase::{Phase, PhaseError, PhaseSpec};
use crate::system::shutdown::report::ShutdownReport;
use crate::system::shutdown::run;
use crate::system::shutdown::signals::{self, SignalShutdown};

/// A hook that runs once, and cannot fail.
fn once<F>(
    name: impl Into<Cow<'static, str>>,
    hook: impl FnOnce() -> F + Send + 'static,
) -> ShutdownHook
where
    F: Future<Output = ()> + Send + 'static,
{
    let mut hook = Some(hook);
    ShutdownHook::new(name, move || -> Pin<Box<dyn Future<Output = ()> + Send>> {
        match hook.take() {
            Some(hook) => Box::pin(hook()),
            None => Box::pin(ready(())),
        }
    })
}

impl ActorSystem {
    /// Registers `hook` to run once in the given shutdown phase.
    ///
    /// This is shorthand for [`add_shutdown_hook`](Self::add_shutdown_hook) with an infallible
    /// hook. A panic in the hook is only reported.
    ///
    /// # Errors
    /// As [`add_shutdown_hook`](Self::add_shutdown_hook).
    pub fn on_shutdown<F>(
        &self,
        phase: Phase,
        name: impl Into<Cow<'static, str>>,
        hook: impl FnOnce() -> F + Send + 'static,
    ) -> Result<(), PhaseError>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.add_shutdown_hook(phase, once(name, hook))
    }

    /// Like [`on_shutdown`](Self::on_shutdown), for akt's per-system services. The hook limit does
    /// not apply, so an error means that the phase has already begun.
    pub(crate) fn on_shutdown_of_part<F>(
        &self,
        phase: Phase,
        name: &'static str,
        hook: impl FnOnce() -> F + Send + 'static,
    ) -> Result<(), PhaseError>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let mut hook = once(name, hook);
        hook.is_own = true;
        if phase == Phase::LEAVE {
            // Leaving has its own timeouts, so only the deadline of the phase applies.
            hook.deadline = Some(Duration::MAX);
        }
        self.add_shutdown_hook(phase, hook)
    }

    #[cfg(any(feature = "remote", feature = "persistence"))]
    pub(crate) fn is_shutting_down(&self) -> bool {
        self.core.shutdown.has_begun()
    }

    /// Returns `true` from just before a shutdown stops the first actor.
    pub(crate) fn is_stopping_actors(&self) -> bool {
        self.core.roots.is_closed()
    }

    /// Returns how long actors may take to stop before they are killed.
    #[cfg(feature = "cluster")]
    pub(crate) fn shutdown_timeout(&self) -> Duration {
        self.core.shutdown_timeout
    }

    /// Adds a hook to a shutdown phase that has not begun.
    ///
    /// Hooks run sequentially in reverse order of registration, unless the phase is
    /// [concurrent](PhaseSpec::concurrent).
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// use akt::prelude::*;
    /// use akt::system::{OnFailure, Phase, ShutdownHook};
    ///
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// let system = ActorSystem::new("shop")?;
    /// let deregister = ShutdownHook::new("deregister", || async { Err(std::io::Error::other("refused")) })
    ///     .retry(2, Duration::from_millis(1))
    ///     .on_failure(OnFailure::Skip);
    /// system.add_shutdown_hook(Phase::BEFORE_STOP, deregister)?;
    /// let report = system.shutdown().await;
    /// let hook = &report.phases[0].hooks[0];
    /// assert_eq!((hook.outcome.to_string().as_str(), hook.attempts), ("failed: refused", 3));
    /// # Ok(()) }) }
    /// ```
    ///
    /// # Errors
    /// Fails if the phase does not exist, has begun or accepts no hooks, or if there are already
    /// 1024 hooks.
    pub fn add_shutdown_hook(&self, phase: Phase, hook: ShutdownHook) -> Result<(), PhaseError> {
        self.core.shutdown.add_hook(phase, hook)
    }

    /// Adds a shutdown phase. For phases that refer to each other, use
    /// [`ActorSystemBuilder::shutdown_phase`](crate::system::ActorSystemBuilder::shutdown_phase).
    ///
    /// # Errors
    /// Fails if the name is taken, a referenced phase does not exist, the ordering has a cycle,
    /// there are already 64 phases, or shutdown has begun.
    pub fn add_shutdown_phase(&self, spec: PhaseSpec) -> Result<(), PhaseError> {
        self.core.shutdown.add_phase(spec)
    }

    /// Shuts the system down gracefully, one [phase](Phase) at a time.
    ///
    /// Services leave the cluster while messaging still works, then accepted work is finished, then
    /// actors stop (children before parents, siblings concurrently), then connections close. Work
    /// that is left after the shutdown timeout is [counted](ShutdownReport::dropped), and actors
    /// that take as long again to stop are killed. Every hook and phase has a deadline, so shutdown
    /// always completes.
    ///
    /// Later calls wait for the same report. Spawning a top-level actor fails once actors begin to
    /// stop. An actor that awaits the shutdown delays it until that actor is killed. Afterwards,
    /// event subscriptions yield their buffered events and end.
    ///
    /// # Cancellation
    /// Shutdown continues if the future is dropped.
    pub async fn shutdown(&self) -> ShutdownReport {
        run::begin(&self.core);
        self.core.shutdown.over().await
    }

    /// Shuts the system down immediately, cutting short any graceful shutdown in progress.
    ///
    /// Running hooks are canceled, the rest are skipped, and all actors are killed. Waits at most a
    /// second for handlers that do not yield.
    ///
    /// # Cancellation
    /// Shutdown continues if the future is dropped.
    pub async fn shutdown_now(&self) -> ShutdownReport {
        self.core.shutdown.hurry();
        self.shutdown().await
    }

    /// Returns a future that completes when shutdown begins, before any hook has run.
    ///
    /// Use it to end long-lived work, such as an event stream, that would delay the shutdown.
    pub fn shutting_down(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut begun = self.core.shutdown.subscribe();
        // An error means that the system is gone.
        async move { drop(begun.wait_for(|has_begun| *has_begun).await) }
    }

    /// Waits until the system has shut down, without initiating shutdown.
    ///
    /// # Cancellation
    /// Dropping the future has no effect on the system.
    pub async fn terminated(&self) -> ShutdownReport {
        self.core.shutdown.over().await
    }

    /// Shuts the system down when the process receives a termination signal.
    ///
    /// The signals are SIGTERM and SIGINT on Unix, and Ctrl-C, Ctrl-Break, console close and system
    /// shutdown on Windows. A second signal [forces](Self::shutdown_now) the shutdown.
    ///
    /// The handlers are installed before this returns and stay installed even if the future is
    /// dropped. The signals then no longer terminate the process; return from `main` to exit. The
    /// future completes when the system has shut down for any reason. This method is idempotent.
    ///
    /// ```no_run
    /// use akt::prelude::*;
    ///
    /// # async fn run() -> Result<(), Box<dyn std::error::Error>> {
    /// let system = ActorSystem::new("shop")?;
    /// let down = system.shutdown_on_signals()?;
    /// println!("{}", down.await);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails if a signal handler cannot be installed or the tokio runtime has no I/O driver (see
    /// `enable_all`).
    pub fn shutdown_on_signals(&self) -> io::Result<SignalShutdown> {
        signals::wire(Arc::clone(&self.core))
    }
}
