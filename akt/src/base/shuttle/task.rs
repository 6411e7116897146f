//! Task handles.

use std::any::Any;
use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake};
use std::{fmt, mem};

use super::{Answer, POLLED, Stage, Task, give_way, lock};
use crate::base::shuttle::runtime::Handle;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Id(pub(super) usize);

/// The payload of its panic; `None` if it was dropped.
#[derive(Debug)]
pub(crate) struct JoinError(pub(super) Option<Box<dyn Any + Send>>);

impl JoinError {
    pub(crate) fn try_into_panic(self) -> Result<Box<dyn Any + Send>, Self> {
        self.0.ok_or(Self(None))
    }
}

pub(crate) struct JoinHandle<T> {
    pub(super) answer: Arc<Answer<T>>,
    pub(super) task: Arc<Task>,
}

impl<T> JoinHandle<T> {
    pub(crate) fn abort_handle(&self) -> AbortHandle {
        AbortHandle(Arc::clone(&self.task))
    }

    pub(crate) fn abort(&self) {
        self.abort_handle().abort();
    }
}

impl<T> Future for JoinHandle<T> {
    type Output = Result<T, JoinError>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let mut answer = lock(&self.answer.0);
        match answer.0.take() {
            Some(result) => Poll::Ready(result),
            None => {
                answer.1 = Some(cx.waker().clone());
                Poll::Pending
            }
        }
    }
}

#[derive(Clone)]
pub(crate) struct AbortHandle(Arc<Task>);

impl fmt::Debug for AbortHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("AbortHandle").field(&self.0.id).finish()
    }
}

impl AbortHandle {
    pub(crate) fn abort(&self) {
        lock(&self.0.state).aborted = true;
        Arc::clone(&self.0).wake();
    }

    pub(crate) fn is_finished(&self) -> bool {
        lock(&self.0.state).stage == Stage::Over
    }
}

pub(crate) fn try_id() -> Option<Id> {
    POLLED.try_with(Cell::get).ok().flatten()
}

pub(crate) fn spawn_blocking<T: Send + 'static>(
    body: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    Handle::current().spawn_blocking(body)
}

pub(crate) async fn yield_now() {
    let mut is_back = false;
    poll_fn(|cx| {
        if mem::replace(&mut is_back, true) {
            return Poll::Ready(());
        }
        give_way(cx.waker());
        // Tell shuttle's scheduler that a task in a yield loop is waiting for others.
        shuttle::hint::spin_loop();
        Poll::Pending
    })
    .await;
}
