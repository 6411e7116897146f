//! Runs futures without compiling tokio's scheduler and timeouts again for each of their types.
//!
//! An instance of `Runtime::block_on` takes 17 kB of unoptimized code, and the tests have thousands of
//! futures. So the generic functions here only pass a closure on to one that is not generic.

use std::future::{Future, IntoFuture, Pending, pending, poll_fn};
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::runtime::{Handle, Runtime};
use tokio::time::{Timeout, timeout};

/// The timeout that detects hangs. Much longer than any test, even on a loaded machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

type Poller<'a> = &'a mut dyn FnMut(&mut Context<'_>) -> Poll<()>;

/// Use this instead of `block_on`.
pub trait Wait {
    fn block_on_poller(&self, poll: Poller<'_>);

    /// Runs a future to completion.
    fn wait<F: Future>(&self, future: F) -> F::Output {
        let mut future = pin!(future);
        let mut output = None;
        self.block_on_poller(&mut |cx| {
            output = Some(std::task::ready!(future.as_mut().poll(cx)));
            Poll::Ready(())
        });
        output.expect("the future has completed")
    }
}

impl Wait for Runtime {
    fn block_on_poller(&self, poll: Poller<'_>) {
        self.block_on(poll_fn(poll));
    }
}

impl Wait for Handle {
    fn block_on_poller(&self, poll: Poller<'_>) {
        self.block_on(poll_fn(poll));
    }
}

/// Starts at its first check, when there is a runtime.
struct Deadline(Option<Pin<Box<Timeout<Pending<()>>>>>);

impl Deadline {
    fn check(&mut self, cx: &mut Context<'_>) {
        let start = || Box::pin(timeout(DEADLINE, pending()));
        let timer = self.0.get_or_insert_with(start).as_mut();
        // A future that always uses up the task's budget must time out too.
        let has_passed = pin!(tokio::task::unconstrained(timer)).poll(cx).is_ready();
        assert!(
            !has_passed,
            "nothing happened for {DEADLINE:?}: a wake-up was lost"
        );
    }
}

pin_project_lite::pin_project! {
    /// The future of [`soon`].
    pub struct Soon<F> {
        #[pin]
        future: F,
        deadline: Deadline,
    }
}

impl<F: Future> Future for Soon<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        let polled = this.future.poll(cx);
        if polled.is_pending() {
            this.deadline.check(cx);
        }
        polled
    }
}

/// Awaits a future with a timeout, so that a lost wakeup fails the test instead of hanging it.
pub fn soon<F: IntoFuture>(future: F) -> Soon<F::IntoFuture> {
    Soon {
        future: future.into_future(),
        deadline: Deadline(None),
    }
}
