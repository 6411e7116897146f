//! Spawns all of the crate's tokio tasks and threads, so that each has a name.
//!
//! Futures and closures are boxed, because tokio compiles its task machinery up to four times for
//! each type that it is given. So are the results of blocking work, which have many types.

use std::future::Future;
use std::io;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};
#[cfg(not(akt_shuttle))]
use std::thread::{Builder, JoinHandle as ThreadHandle};

use futures_core::future::BoxFuture;
#[cfg(akt_shuttle)]
use shuttle::thread::{Builder, JoinHandle as ThreadHandle};
use tokio::runtime::RuntimeFlavor;

use crate::base::erased::{Erased, erase, restore};
#[cfg(akt_shuttle)]
use crate::base::shuttle as tokio;

pub(crate) use tokio::runtime::Handle;
pub(crate) use tokio::task::{AbortHandle, JoinError, JoinHandle, yield_now};

pub(super) use tokio::task::Id as TaskId;

type BoxedBody<T> = Box<dyn FnOnce() -> T + Send>;

/// The task that is polled on this thread; `None` outside of tasks.
pub(super) fn current() -> Option<TaskId> {
    tokio::task::try_id()
}

/// The identity of a tokio runtime.
#[derive(Debug, Clone, Copy)]
pub(super) struct Runtime {
    id: tokio::runtime::Id,
    /// Whether it has threads of its own, which never belong to another one.
    pub(super) has_threads: bool,
}

impl Runtime {
    /// The one that is current on this thread.
    ///
    /// # Panics
    /// As [`spawn`].
    pub(super) fn current() -> Self {
        let handle = Handle::current();
        Self {
            id: handle.id(),
            has_threads: handle.runtime_flavor() != RuntimeFlavor::CurrentThread,
        }
    }

    /// Whether it is current on this thread.
    pub(super) fn is_current(&self) -> bool {
        Handle::try_current().is_ok_and(|here| here.id() == self.id)
    }
}

/// Returns `true` if `runtime` has more than one thread to run tasks on.
pub(super) fn has_other_threads(runtime: &Handle) -> bool {
    runtime.metrics().num_workers() > 1
}

/// A handle that aborts its task on drop.
#[derive(Debug)]
pub(crate) struct TaskHandle(Option<AbortHandle>);

impl TaskHandle {
    /// Takes charge of a task.
    pub(crate) fn new<T>(task: &JoinHandle<T>) -> Self {
        Self(Some(task.abort_handle()))
    }

    /// Returns `true` if the task has finished.
    pub(crate) fn is_over(&self) -> bool {
        self.0.as_ref().is_none_or(AbortHandle::is_finished)
    }

    /// Returns a second handle. Dropping either aborts the task.
    pub(crate) fn share(&self) -> Self {
        Self(self.0.clone())
    }

    pub(crate) fn abort(&self) {
        if let Some(task) = &self.0 {
            task.abort();
        }
    }

    /// Lets the task keep running without the handle.
    pub(crate) fn detach(mut self) {
        self.0 = None;
    }
}

impl Drop for TaskHandle {
    fn drop(&mut self) {
        self.abort();
    }
}

/// Starts a tokio task on the current runtime.
///
/// # Panics
/// When there is no current tokio runtime; callers check that once, when a system starts.
#[allow(
    clippy::disallowed_methods,
    reason = "this is the one place that starts tasks"
)]
pub(crate) fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    tokio::spawn(ordered_if_simulated(Box::pin(future)))
}

/// Starts a tokio task on a runtime that need not be the current one.
#[allow(
    clippy::disallowed_methods,
    reason = "this is the one place that starts tasks"
)]
pub(crate) fn spawn_on<F>(runtime: &Handle, future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    runtime.spawn(ordered_if_simulated(Box::pin(future)))
}

fn ordered_if_simulated<T: 'static>(future: BoxFuture<'static, T>) -> BoxFuture<'static, T> {
    #[cfg(all(feature = "testkit", feature = "cluster"))]
    if crate::base::is_simulated() {
        return Box::pin(crate::base::sim::Ordered::new(future));
    }
    future
}

/// The result of work on a thread that may block. Dropping it does not stop the work.
pub(crate) struct Blocking<T>(JoinHandle<Erased>, PhantomData<fn() -> T>);

impl<T: 'static> Future for Blocking<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(cx).map_ok(restore)
    }
}

/// Runs `body` on a thread of the current runtime that may block.
///
/// # Panics
/// As [`spawn`].
pub(crate) fn spawn_blocking<T: Send + 'static>(
    body: impl FnOnce() -> T + Send + 'static,
) -> Blocking<T> {
    Blocking(spawn_abortable_blocking(|| erase(body())), PhantomData)
}

/// Like [`spawn_blocking`], but returns tokio's handle, which can cancel work that has not started.
pub(crate) fn spawn_abortable_blocking<T: Send + 'static>(
    body: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    tokio::task::spawn_blocking(Box::new(body) as BoxedBody<T>)
}

/// Runs `body` on a thread that may block, of a runtime that need not be the current one.
pub(crate) fn spawn_blocking_on<T: Send + 'static>(
    runtime: &Handle,
    body: impl FnOnce() -> T + Send + 'static,
) -> Blocking<T> {
    let body: BoxedBody<Erased> = Box::new(|| erase(body()));
    Blocking(runtime.spawn_blocking(body), PhantomData)
}

/// Starts a thread that can run whatever fits on the rest of this thread's stack.
#[cfg(feature = "saga")]
pub(crate) fn spawn_thread_with_same_stack<T: Send + 'static>(
    name: &str,
    body: impl FnOnce() -> T + Send + 'static,
) -> io::Result<ThreadHandle<T>> {
    /// Covers the new thread's own frames and thread-local variables. It is the default size, so
    /// no thread gets less than that.
    const MARGIN: usize = 2 << 20;
    /// For platforms that do not report the size. Only the pages that are used take memory.
    const FALLBACK: usize = 64 << 20;

    let size = super::inline::stack::known_left().map_or(FALLBACK, |left| left + MARGIN);
    Builder::new()
        .name(name.to_owned())
        .stack_size(size)
        .spawn(Box::new(body) as BoxedBody<T>)
}

/// Starts an operating-system thread.
pub(crate) fn spawn_thread<T: Send + 'static>(
    name: &str,
    body: impl FnOnce() -> T + Send + 'static,
) -> io::Result<ThreadHandle<T>> {
    Builder::new()
        .name(name.to_owned())
        .spawn(Box::new(body) as BoxedBody<T>)
}
