//! A yield that a blocked thread cannot prolong.
//!
//! tokio keeps a task that has yielded in a list of its thread, from which other threads cannot
//! steal. If the next task blocks that thread, only another wakeup resumes the first one.
//!
//! A writer yields once before it sends concurrent asks, so that they share packets.

use std::pin::{Pin, pin};

use futures_util::future::select;

use crate::base::limits::LONG_TURN;
use crate::base::time::{self, Sleep};

/// The timer that a task's yields share, because starting one for each can cost a system call.
pub(super) struct BoundedYield(Pin<Box<Sleep>>);

impl BoundedYield {
    pub(super) fn new() -> Self {
        Self(Box::pin(time::sleep(LONG_TURN)))
    }

    /// Lets the thread's other ready tasks run. If one blocks, the thread that takes over the timers
    /// resumes this task after [`LONG_TURN`].
    pub(super) async fn yield_now(&mut self) {
        let now = time::now();
        if self.0.deadline() <= now {
            self.0.as_mut().reset(now + LONG_TURN);
        }
        select(pin!(tokio::task::yield_now()), self.0.as_mut()).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use tokio::sync::oneshot;

    use super::*;
    use crate::dispatch::task;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn task_resumes_while_its_thread_is_blocked() {
        let (blocked, until_blocked) = oneshot::channel();
        let (resumed, until_resumed) = mpsc::channel();
        let yielding = task::spawn(async move {
            // A spawned task runs next on the same thread.
            let blocking = task::spawn(async move {
                blocked.send(()).unwrap();
                until_resumed.recv_timeout(Duration::from_secs(20))
            });
            BoundedYield::new().yield_now().await;
            resumed.send(()).unwrap();
            blocking.await.unwrap()
        });
        until_blocked.await.unwrap();
        // Makes the other thread drive the timers, as the watchdog does.
        task::spawn(async {});
        assert_eq!(yielding.await.unwrap(), Ok(()));
    }
}
