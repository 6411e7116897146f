//! Shutdown hooks, with their retries, timeouts and failure policy.

use std::any::Any;
use std::borrow::Cow;
use std::error::Error;
use std::fmt;
use std::future::Future;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::actor::call::origin::Origin;
use crate::actor::{HookResult, StartError};
use crate::base::backoff::Backoff;
use crate::base::limits::{SHUTDOWN_BACKOFF_MAX, SHUTDOWN_RETRIES};
use crate::base::panic::{catch, contain, discard};
use crate::base::time;
use crate::dispatch::task;
use crate::system::shutdown::report::HookOutcome;

/// The policy for a shutdown hook that times out, or fails or panics on its last attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum OnFailure {
    /// Continue with the next hook. The failure is logged and included in the report.
    #[default]
    Skip,
    /// Skip the remaining hooks in custom phases, `before-stop` and `drain`. The other phases still
    /// run: the node leaves its cluster, actors stop and connections close.
    Fail,
}

type Running = Pin<Box<dyn Future<Output = Result<(), StartError>> + Send>>;

/// The closure of a hook. Catches any panic from dropping its captured values.
struct Act(Option<Box<dyn FnMut() -> Running + Send>>);

impl Drop for Act {
    fn drop(&mut self) {
        let act = self.0.take();
        contain(|| drop(act));
    }
}

/// The closure of a [`ShutdownHook`]. `F` is inferred, and keeps the impls from overlapping.
#[diagnostic::on_unimplemented(
    message = "this closure cannot be a shutdown hook",
    label = "it must return a `Send` future of `()` or `Result<(), E>`",
    note = "`E` may be an error, a boxed error or a string; convert another type, such as \
            `anyhow::Error`, with `.map_err(StartError::new)`"
)]
pub trait ShutdownFn<F> {
    /// Starts an attempt.
    fn attempt(&mut self) -> Running;
}

impl<C: FnMut() -> F, F: Future<Output: HookResult> + Send + 'static> ShutdownFn<F> for C {
    fn attempt(&mut self) -> Running {
        let running = self();
        Box::pin(async move { running.await.into_result() })
    }
}

/// Error types that do not implement `Error`. They might one day, so `HookResult` cannot cover them.
pub trait UntypedError: Into<Box<dyn Error + Send + Sync>> {}

impl UntypedError for String {}
impl UntypedError for &str {}
impl UntypedError for Box<dyn Error + Send + Sync> {}

/// Selects the impl of [`ShutdownFn`] for a future that fails with an [`UntypedError`].
#[derive(Debug)]
pub struct Untyped<F>(PhantomData<F>);

impl<C: FnMut() -> F, F, E: UntypedError> ShutdownFn<Untyped<F>> for C
where
    F: Future<Output = Result<(), E>> + Send + 'static,
{
    fn attempt(&mut self) -> Running {
        let running = self();
        Box::pin(async move { running.await.map_err(StartError::new) })
    }
}

/// An action that runs during system shutdown. Register it with
/// [`ActorSystem::add_shutdown_hook`](crate::system::ActorSystem::add_shutdown_hook).
///
/// Each hook runs in its own task, which isolates panics. On timeout it is canceled at its current
/// await point.
#[must_use = "pass it to `ActorSystem::add_shutdown_hook`"]
pub struct ShutdownHook {
    pub(super) name: Cow<'static, str>,
    pub(super) on_failure: OnFailure,
    pub(super) deadline: Option<Duration>,
    retries: u32,
    backoff: Duration,
    act: Act,
    /// Whether this is one of akt's few built-in hooks, which do not count toward the hook limit.
    pub(super) is_own: bool,
}

impl ShutdownHook {
    /// Creates a hook that calls the `FnMut` closure `act` and awaits its future, whose output is `()` or a
    /// `Result<(), E>`. `E` may be any error type, a boxed error or a string.
    ///
    /// By default the hook is attempted once, is limited by the shutdown timeout, and is
    /// [skipped](OnFailure::Skip) on failure.
    pub fn new<F>(
        name: impl Into<Cow<'static, str>>,
        mut act: impl ShutdownFn<F> + Send + 'static,
    ) -> Self {
        Self {
            name: name.into(),
            on_failure: OnFailure::default(),
            deadline: None,
            retries: 0,
            backoff: Duration::ZERO,
            act: Act(Some(Box::new(move || act.attempt()))),
            is_own: false,
        }
    }

    /// Sets what happens if the hook fails.
    pub fn on_failure(mut self, on_failure: OnFailure) -> Self {
        self.on_failure = on_failure;
        self
    }

    /// Retries the hook up to `times` times (at most 16) if it fails or panics. The delay starts at
    /// `backoff` and doubles up to 5 seconds.
    pub fn retry(mut self, times: u32, backoff: Duration) -> Self {
        self.retries = times.min(SHUTDOWN_RETRIES);
        self.backoff = backoff;
        self
    }

    /// Sets the hook's timeout, including retries and backoff. Defaults to the shutdown timeout.
    pub fn deadline(mut self, deadline: Duration) -> Self {
        self.deadline = Some(deadline);
        self
    }

    /// Runs the hook with retries, incrementing `attempts` as each one starts.
    pub(super) async fn run(self, attempts: &mut u32) -> HookOutcome {
        let act = Arc::new(Mutex::new(self.act));
        let mut delays = Backoff::exponential(self.backoff, SHUTDOWN_BACKOFF_MAX).delays();
        loop {
            *attempts += 1;
            let outcome = attempt(Arc::clone(&act)).await;
            if outcome == HookOutcome::Done || *attempts > self.retries {
                return outcome;
            }
            time::sleep(delays.advance()).await;
        }
    }
}

impl fmt::Debug for ShutdownHook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShutdownHook")
            .field("name", &self.name)
            .field("on_failure", &self.on_failure)
            .field("retries", &self.retries)
            .finish_non_exhaustive()
    }
}

/// Aborts its task when it is dropped.
struct Aborting<T>(task::JoinHandle<T>);

impl<T> Drop for Aborting<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

async fn attempt(act: Arc<Mutex<Act>>) -> HookOutcome {
    // A separate task isolates panics and blocking calls in the hook.
    let run = Box::pin(async move {
        // The lock covers only the call. It is uncontended, because attempts are sequential.
        let running = act.lock().0.as_mut().map(|act| act());
        let Some(running) = running else {
            return HookOutcome::Done;
        };
        running.await.map_or_else(failed, |()| HookOutcome::Done)
    });
    let mut task = Aborting(task::spawn(Origin::Service.around(run)));
    match (&mut task.0).await {
        Ok(outcome) => outcome,
        Err(error) => match error.try_into_panic() {
            Ok(payload) => HookOutcome::Panicked(text(payload)),
            Err(_) => HookOutcome::Abandoned,
        },
    }
}

/// Converts an error to an outcome. Its `Display` and `Drop` are user code and may panic.
fn failed(error: StartError) -> HookOutcome {
    let outcome = match catch(|| error.to_string()) {
        Ok(text) => HookOutcome::Failed(text),
        Err(payload) => HookOutcome::Panicked(text(payload)),
    };
    contain(|| drop(error));
    outcome
}

/// Extracts the message from a panic payload.
fn text(payload: Box<dyn Any + Send>) -> String {
    let text = payload
        .downcast_ref::<&'static str>()
        .map(|text| (*text).to_owned())
        .or_else(|| payload.downcast_ref::<String>().cloned());
    discard(payload);
    text.unwrap_or_else(|| "non-string panic payload".to_owned())
}
