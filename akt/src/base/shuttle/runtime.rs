//! Runtimes and their handles.

use std::fmt;
use std::future::{Future, poll_fn};
use std::mem;
use std::sync::Arc;

use shuttle::future::block_on;
use shuttle::thread::{self, JoinHandle};

use super::{HERE, OWN, Own, Shared, lock, prepare, task};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Id(usize);

pub(super) fn id(shared: &Arc<Shared>) -> Id {
    Id(Arc::as_ptr(shared).addr())
}

#[derive(PartialEq, Eq)]
#[allow(dead_code, reason = "there is one kind")]
pub(crate) enum RuntimeFlavor {
    CurrentThread,
    MultiThread,
}

#[derive(Clone)]
pub(crate) struct Handle(pub(super) Arc<Shared>);

impl fmt::Debug for Handle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Handle").field(&self.id()).finish()
    }
}

/// Counts the threads.
pub(crate) struct Metrics(usize);

impl Metrics {
    pub(crate) fn num_workers(&self) -> usize {
        self.0
    }
}

/// There is no runtime on this thread.
#[derive(Debug)]
pub(crate) struct NoRuntime;

impl Handle {
    pub(crate) fn current() -> Self {
        Self::try_current().expect("a thread of a runtime")
    }

    pub(crate) fn try_current() -> Result<Self, NoRuntime> {
        let here = HERE.try_with(|here| here.borrow().clone());
        here.ok().flatten().ok_or(NoRuntime)
    }

    pub(crate) fn id(&self) -> Id {
        id(&self.0)
    }

    pub(crate) fn runtime_flavor(&self) -> RuntimeFlavor {
        RuntimeFlavor::MultiThread
    }

    pub(crate) fn metrics(&self) -> Metrics {
        Metrics(self.0.threads)
    }

    /// Needed only by signal listeners, which shuttle runs do not use.
    pub(crate) fn enter(&self) {}

    pub(crate) fn spawn<F>(&self, future: F) -> task::JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let handle = prepare(&self.0, future);
        if self.0.adopt(&handle.task) {
            self.0.push(Arc::clone(&handle.task));
        } else {
            handle.task.cancel();
        }
        handle
    }

    /// Runs `body` on a new thread.
    pub(crate) fn spawn_blocking<T: Send + 'static>(
        &self,
        body: impl FnOnce() -> T + Send + 'static,
    ) -> task::JoinHandle<T> {
        let handle = prepare(&self.0, async move { body() });
        let here = self.clone();
        let task = Arc::clone(&handle.task);
        thread::spawn(move || {
            HERE.replace(Some(here));
            task.run();
        });
        handle
    }

    pub(crate) fn block_on<F: Future>(&self, future: F) -> F::Output {
        let before = HERE.replace(Some(self.clone()));
        let output = block_on(future);
        HERE.replace(before);
        output
    }
}

/// A runtime. When it is dropped its threads end, and its tasks are dropped after that.
pub(crate) struct Runtime {
    handle: Handle,
    threads: Vec<JoinHandle<()>>,
}

impl Runtime {
    pub(crate) fn new(threads: usize) -> Self {
        let handle = Handle(Arc::new(Shared {
            threads,
            ..Shared::default()
        }));
        let start = |number| {
            let handle = handle.clone();
            thread::spawn(move || {
                let shared = Arc::clone(&handle.0);
                OWN.replace(Some(Own {
                    runtime: handle.id(),
                    next: None,
                    waiting: Vec::new(),
                }));
                HERE.replace(Some(handle));
                while let Some(task) = block_on(poll_fn(|cx| shared.poll_next(number, cx))) {
                    task.run();
                }
                OWN.take();
            })
        };
        Self {
            threads: (0..threads).map(start).collect(),
            handle,
        }
    }

    pub(crate) fn block_on<F: Future>(&self, future: F) -> F::Output {
        self.handle.block_on(future)
    }

    pub(crate) fn spawn<F>(&self, future: F) -> task::JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.handle.spawn(future)
    }
}

impl Drop for Runtime {
    fn drop(&mut self) {
        let idle = {
            let mut queues = lock(&self.handle.0.queues);
            queues.closed = true;
            mem::take(&mut queues.idle)
        };
        for (_, waker) in idle {
            waker.wake();
        }
        for thread in self.threads.drain(..) {
            thread.join().expect("a thread of the runtime panicked");
        }
        let (all, ready) = {
            let mut queues = lock(&self.handle.0.queues);
            (mem::take(&mut queues.all), mem::take(&mut queues.ready))
        };
        drop(ready);
        for task in all {
            task.cancel();
        }
    }
}
