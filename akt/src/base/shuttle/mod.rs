//! The subset of the tokio runtime that akt uses, implemented on shuttle for `--cfg akt_shuttle`.
//!
//! As in tokio, a fixed set of threads polls all tasks, and tasks can migrate. A busy task can
//! stall the task it woke last, and tasks that yielded on its thread unless they are woken. Unlike
//! in tokio, all other ready tasks share one queue. Every run drops the runtime with its remaining
//! tasks.
//!
//! The locks come from `std` and are never held across a shuttle scheduling point; shuttle's locks
//! would only lengthen runs. External code, including destructors, runs outside the locks.

#[macro_use]
pub(super) mod local;

pub(crate) mod runtime;
pub(crate) mod task;
pub(crate) mod time;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::future::Future;
use std::mem;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Wake, Waker};

use futures_util::FutureExt as _;
use shuttle::rand::Rng as _;

type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

thread_local! {
    /// The runtime whose thread this is.
    static HERE: RefCell<Option<runtime::Handle>> = const { RefCell::new(None) };
    /// The task that is polled on this thread.
    static POLLED: Cell<Option<task::Id>> = const { Cell::new(None) };
    /// The local scheduler state, if this is a runtime thread.
    static OWN: RefCell<Option<Own>> = const { RefCell::new(None) };
}

/// Tasks that other threads cannot steal.
struct Own {
    runtime: runtime::Id,
    /// The LIFO slot: the task most recently woken on this thread.
    next: Option<Arc<Task>>,
    /// Tasks that yielded here. They resume when there is no other work.
    waiting: Vec<Waker>,
}

/// Accesses the local scheduler state. Returns `None` outside runtime threads.
fn own<R>(access: impl FnOnce(&mut Own) -> R) -> Option<R> {
    let own = OWN.try_with(|own| own.borrow_mut().as_mut().map(access));
    own.ok().flatten()
}

/// Defers the waker's task until other tasks have run.
fn give_way(waker: &Waker) {
    if own(|own| own.waiting.push(waker.clone())).is_none() {
        waker.wake_by_ref();
    }
}

/// The state shared by a runtime's threads.
#[derive(Default)]
struct Shared {
    threads: usize,
    queues: Mutex<Queues>,
}

#[derive(Default)]
struct Queues {
    ready: VecDeque<Arc<Task>>,
    /// The wakers of threads that have nothing to do.
    idle: Vec<(usize, Waker)>,
    /// All unfinished tasks, so that the runtime drops them rather than a late waker.
    all: Vec<Arc<Task>>,
    closed: bool,
}

impl Shared {
    /// Registers a task. Returns `false` if the runtime is shutting down.
    fn adopt(&self, task: &Arc<Task>) -> bool {
        let mut queues = lock(&self.queues);
        if queues.closed {
            return false;
        }
        let is_over = |task: &Task| lock(&task.state).stage == Stage::Over;
        queues.all.retain(|task| !is_over(task));
        queues.all.push(Arc::clone(task));
        true
    }

    fn push(&self, task: Arc<Task>) {
        let idle = {
            let mut queues = lock(&self.queues);
            if queues.closed {
                return;
            }
            queues.ready.push_back(task);
            queues.idle.pop()
        };
        if let Some((_, waker)) = idle {
            waker.wake();
        }
    }

    /// Polls for the thread's next task. Returns `None` on shutdown.
    fn poll_next(&self, thread: usize, context: &Context<'_>) -> Poll<Option<Arc<Task>>> {
        let mut queues = lock(&self.queues);
        if queues.closed {
            return Poll::Ready(None);
        }
        let next = own(|own| own.next.take()).flatten();
        if let Some(task) = next.or_else(|| queues.ready.pop_front()) {
            return Poll::Ready(Some(task));
        }
        let waiting = own(|own| mem::take(&mut own.waiting)).unwrap_or_default();
        if !waiting.is_empty() {
            drop(queues);
            waiting.into_iter().for_each(Waker::wake);
            return self.poll_next(thread, context);
        }
        queues.idle.retain(|(idle, _)| *idle != thread);
        queues.idle.push((thread, context.waker().clone()));
        Poll::Pending
    }
}

/// A spawned task.
struct Task {
    shared: Arc<Shared>,
    id: task::Id,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Taken out while it is polled.
    work: Option<Work>,
    stage: Stage,
    aborted: bool,
}

#[derive(Default, Clone, Copy, PartialEq, Eq)]
enum Stage {
    #[default]
    Waiting,
    Queued,
    Polled,
    /// It was woken while it was polled.
    Again,
    Over,
}

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        let mut state = lock(&self.state);
        match state.stage {
            Stage::Waiting => state.stage = Stage::Queued,
            Stage::Polled => {
                state.stage = Stage::Again;
                return;
            }
            Stage::Queued | Stage::Again | Stage::Over => return,
        }
        drop(state);
        // Choose at random, since tokio uses its LIFO slot for only some wake-ups.
        let here = runtime::id(&self.shared);
        let stays = shuttle::rand::thread_rng().gen_bool(0.5);
        let mut task = Some(self);
        own(|own| {
            if own.runtime == here && stays {
                mem::swap(&mut own.next, &mut task);
            }
        });
        if let Some(task) = task {
            Arc::clone(&task.shared).push(task);
        }
    }
}

impl Task {
    /// Polls it once, on the thread that calls.
    fn run(self: Arc<Self>) {
        let (work, aborted) = {
            let mut state = lock(&self.state);
            state.stage = Stage::Polled;
            (state.work.take(), state.aborted)
        };
        let Some(mut work) = work else { return };
        let before = POLLED.replace(Some(self.id));
        let waker = Waker::from(Arc::clone(&self));
        let is_over = aborted
            || work
                .as_mut()
                .poll(&mut Context::from_waker(&waker))
                .is_ready();
        if is_over {
            drop(work);
            lock(&self.state).stage = Stage::Over;
        } else {
            let mut state = lock(&self.state);
            state.work = Some(work);
            if mem::replace(&mut state.stage, Stage::Waiting) == Stage::Again || state.aborted {
                state.stage = Stage::Queued;
                drop(state);
                self.shared.push(Arc::clone(&self));
            }
        }
        POLLED.set(before);
    }

    /// Drops the task's future after runtime shutdown.
    fn cancel(&self) {
        let work = {
            let mut state = lock(&self.state);
            state.stage = Stage::Over;
            state.work.take()
        };
        drop(work);
    }
}

/// A task's output and the waker of its join handle.
struct Answer<T>(Mutex<(Option<Result<T, task::JoinError>>, Option<Waker>)>);

impl<T> Answer<T> {
    fn give(&self, result: Result<T, task::JoinError>) {
        let waker = {
            let mut answer = lock(&self.0);
            answer.0 = Some(result);
            answer.1.take()
        };
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

/// Reports cancellation if the task is dropped before it completes.
struct Answering<T>(Option<Arc<Answer<T>>>);

impl<T> Drop for Answering<T> {
    fn drop(&mut self) {
        if let Some(answer) = self.0.take() {
            answer.give(Err(task::JoinError(None)));
        }
    }
}

/// A task that is in no queue yet.
fn prepare<F>(shared: &Arc<Shared>, future: F) -> task::JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let answer = Arc::new(Answer(Mutex::new((None, None))));
    let mut answering = Answering(Some(Arc::clone(&answer)));
    let work = async move {
        let result = AssertUnwindSafe(future).catch_unwind().await;
        if let Some(answer) = answering.0.take() {
            answer.give(result.map_err(|payload| task::JoinError(Some(payload))));
        }
    };
    let task = Arc::new_cyclic(|me: &Weak<Task>| Task {
        shared: Arc::clone(shared),
        id: task::Id(me.as_ptr().addr()),
        state: Mutex::new(State {
            work: Some(Box::pin(work)),
            stage: Stage::Queued,
            aborted: false,
        }),
    });
    task::JoinHandle { answer, task }
}

pub(crate) fn spawn<F>(future: F) -> task::JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    runtime::Handle::current().spawn(future)
}
