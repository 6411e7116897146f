//! Runs each operation in a task, and stops waiting for it once a shard that it needs is down.
//!
//! The driver's futures must not be dropped. For example, their session would return to the pool while
//! the server still uses it, and block whichever operation gets it next. So a caller that leaves only
//! *cancels* its operation: the running command completes, but no transaction commits after that.

use std::collections::BTreeMap;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::StoreErrorKind::OutcomeUnknown;
use akt::persistence::store::StoreFuture;
use futures_util::future::{Either, join, select};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::error::unavailable;
use crate::monitor::Monitor;
use crate::needs::Needs;

/// Bounds the canceled operations that pile up while a server does not reply.
const OPERATIONS: usize = 1024;

/// Bounds the connections that a shard can occupy before it counts as down.
const SHARD_OPERATIONS: usize = 32;

/// How often an operation that has not ended asks the monitor for the reason.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

tokio::task_local! {
    static STATE: watch::Sender<State>;
}

#[derive(Clone, Copy, Default)]
struct State {
    is_canceled: bool,
    may_have_committed: bool,
}

/// Decides what a canceled operation reports.
#[derive(Clone, Copy)]
pub(crate) enum Effect {
    /// It only reads, or repeating it is harmless.
    Repeatable,
    /// It writes only in transactions.
    Commits,
    /// It may write at any time.
    Writes,
}

/// The operations that share a limit.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    Shard(String),
    Unsharded,
    AllShards,
    /// Batches and polls, of which akt runs only a few at once, and everything on a replica set.
    Other,
}

/// Cancels an operation when it is dropped.
struct Caller(watch::Sender<State>);

impl Caller {
    fn cancel(&self) -> State {
        self.0.send_modify(|state| state.is_canceled = true);
        *self.0.borrow()
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        self.cancel();
    }
}

pub(crate) struct Operations {
    monitor: Arc<Monitor>,
    limits: Mutex<BTreeMap<Class, Arc<Semaphore>>>,
}

impl Operations {
    pub(crate) fn new(monitor: Arc<Monitor>) -> Arc<Self> {
        Arc::new(Self {
            monitor,
            limits: Mutex::default(),
        })
    }

    pub(crate) async fn run<T: Send + 'static>(
        &self,
        needs: Needs,
        effect: Effect,
        work: StoreFuture<'static, T>,
    ) -> Result<T, StoreError> {
        needs.check(&self.monitor.routes())?;
        let permit = self
            .wait(&needs, self.limit(&needs).acquire_owned())
            .await?;
        let caller = Caller(watch::Sender::new(State::default()));
        let task = run_to_completion(STATE.scope(caller.0.clone(), async move {
            let _permit = permit;
            work.await
        }));
        let error = match self.wait(&needs, task).await {
            Ok(result) => return result,
            Err(error) => error,
        };
        let state = caller.cancel();
        Err(match effect {
            Effect::Repeatable => error,
            Effect::Commits if !state.may_have_committed => error,
            Effect::Commits | Effect::Writes => {
                StoreError::new(OutcomeUnknown, "a MongoDB shard stopped responding")
            }
        })
    }

    async fn wait<F: Future>(&self, needs: &Needs, future: F) -> Result<F::Output, StoreError> {
        let mut future = pin!(future);
        loop {
            if let Ok(output) = timeout(CHECK_INTERVAL, &mut future).await {
                return Ok(output);
            }
            needs.check(&self.monitor.routes())?;
            self.monitor.report_slow(needs);
        }
    }

    fn limit(&self, needs: &Needs) -> Arc<Semaphore> {
        let routes = self.monitor.routes();
        let class = match needs.simplified() {
            _ if routes.is_single_shard() => Class::Other,
            Needs::Document(id) => Class::Shard(routes.document_shard(id).to_owned()),
            Needs::Unsharded => Class::Unsharded,
            Needs::AllShards => Class::AllShards,
            Needs::Nothing | Needs::Reachable(_) | Needs::Batch(_) => Class::Other,
        };
        let size = if class == Class::Other {
            OPERATIONS
        } else {
            SHARD_OPERATIONS
        };
        let create = || Arc::new(Semaphore::new(size));
        Arc::clone(self.limits.lock().entry(class).or_insert_with(create))
    }
}

/// Fails if the current operation is canceled.
pub(crate) fn require_caller() -> Result<(), StoreError> {
    match STATE.try_with(|state| state.borrow().is_canceled) {
        Ok(true) => Err(unavailable("the operation was canceled")),
        _ => Ok(()),
    }
}

/// Must precede each commit. Either this fails, or a caller that cancels learns of the commit.
pub(crate) fn announce_commit() -> Result<(), StoreError> {
    let announce = |state: &mut State| state.may_have_committed |= !state.is_canceled;
    // Background tasks have no caller.
    let _ = STATE.try_with(|state| state.send_modify(announce));
    require_caller()
}

/// Completes `work`, and runs `cleanup` beside it if the current operation is canceled first.
pub(crate) async fn on_cancel<F: Future>(work: F, cleanup: impl Future<Output = ()>) -> F::Output {
    let canceled = async {
        match STATE.try_with(watch::Sender::subscribe) {
            Ok(mut state) => drop(state.wait_for(|state| state.is_canceled).await),
            Err(_) => pending().await,
        }
    };
    match select(pin!(work), pin!(canceled)).await {
        Either::Left((output, _)) => output,
        Either::Right(((), work)) => join(work, cleanup).await.0,
    }
}

#[allow(clippy::disallowed_methods, reason = "akt's own spawner is private")]
pub(crate) fn spawn<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    tokio::spawn(work)
}

/// Runs `work` in a task, so that it continues if the caller leaves.
pub(crate) async fn run_to_completion<T: Send + 'static>(
    work: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Result<T, StoreError> {
    let result = spawn(work).await;
    result.map_err(|error| StoreError::new(OutcomeUnknown, error))?
}

/// A background job that never overlaps itself.
#[derive(Default)]
pub(crate) struct SingleTask(Arc<tokio::sync::Mutex<()>>);

impl SingleTask {
    /// Does nothing while the job is running.
    pub(crate) fn start(&self, job: impl Future<Output = ()> + Send + 'static) {
        if let Ok(running) = Arc::clone(&self.0).try_lock_owned() {
            spawn(async move {
                job.await;
                drop(running);
            });
        }
    }
}
