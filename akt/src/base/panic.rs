//! Containment of panics in user code.
//!
//! Dropping a user value can panic, and so can dropping a panic payload. A worker that unwinds
//! takes all its actors down, so all code that runs or drops user values uses this module.

use std::any::Any;
use std::fmt;
use std::future::{Future, poll_fn};
use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};

/// Runs `body` and catches any panic. Pass the payload to [`discard`].
pub(crate) fn catch<R>(body: impl FnOnce() -> R) -> Result<R, Box<dyn Any + Send>> {
    catch_unwind(AssertUnwindSafe(body))
}

/// Runs `body`; false if it panicked.
pub(crate) fn contain(body: impl FnOnce()) -> bool {
    let mut body = Some(body);
    contained(&mut || {
        if let Some(body) = body.take() {
            body();
        }
    })
}

/// Compiled once, and not for each actor.
fn contained(body: &mut dyn FnMut()) -> bool {
    match catch(body) {
        Ok(()) => true,
        Err(payload) => {
            discard(payload);
            false
        }
    }
}

/// The maximum chain of payloads that panic on drop. The next one is leaked to end the chain.
const CHAIN_MAX: u32 = 16;

/// Drops a panic payload, and the payloads of any panics that this causes.
pub(crate) fn discard(mut payload: Box<dyn Any + Send>) {
    for _ in 0..CHAIN_MAX {
        match catch(|| drop(payload)) {
            Ok(()) => return,
            Err(next) => payload = next,
        }
    }
    std::mem::forget(payload);
}

/// A waker that catches panics of the waker it wraps.
struct Calm(Waker);

impl Wake for Calm {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        contain(|| self.0.wake_by_ref());
    }
}

/// Awaits a future that shares a wait queue with others. A panic in the user's waker then affects
/// neither the notifier nor later waiters.
pub(crate) async fn in_line<F: Future>(future: F) -> F::Output {
    let mut future = pin!(future);
    let mut known: Option<(Waker, Waker)> = None;
    poll_fn(|cx| {
        let waker = cx.waker();
        if !known.as_ref().is_some_and(|(own, _)| own.will_wake(waker)) {
            known = Some((waker.clone(), Waker::from(Arc::new(Calm(waker.clone())))));
        }
        let calm = known.as_ref().map_or(waker, |(_, calm)| calm);
        future.as_mut().poll(&mut Context::from_waker(calm))
    })
    .await
}

/// Wraps a user value and catches any panic from its destructor.
///
/// A second panic during unwinding, such as from another element of a collection being dropped,
/// would abort the process.
#[derive(Clone)]
pub(crate) struct Contained<T>(Option<T>);

impl<T> Contained<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Some(value))
    }

    /// Unwraps the value. The caller becomes responsible for dropping it safely.
    pub(crate) fn into_inner(mut self) -> T {
        match self.0.take() {
            Some(value) => value,
            None => unreachable!("invariant: it is taken out only here and when it is dropped"),
        }
    }
}

impl<T> Deref for Contained<T> {
    type Target = T;

    fn deref(&self) -> &T {
        match &self.0 {
            Some(value) => value,
            None => unreachable!("invariant: it is there until it is dropped"),
        }
    }
}

impl<T> DerefMut for Contained<T> {
    fn deref_mut(&mut self) -> &mut T {
        match &mut self.0 {
            Some(value) => value,
            None => unreachable!("invariant: it is there until it is dropped"),
        }
    }
}

impl<T> Drop for Contained<T> {
    fn drop(&mut self) {
        if let Some(value) = self.0.take() {
            contain(|| drop(value));
        }
    }
}

impl<T: fmt::Debug> fmt::Debug for Contained<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::Arc;
    use std::task::{Context, Poll, Wake, Waker};

    use tokio::sync::Semaphore;

    use super::{Contained, catch, contain, in_line};

    struct Chain(u32);

    impl Drop for Chain {
        fn drop(&mut self) {
            if self.0 > 0 && !std::thread::panicking() {
                std::panic::panic_any(Self(self.0 - 1));
            }
        }
    }

    #[test]
    fn a_payload_that_panics_when_dropped_goes_no_further() {
        assert!(contain(|| ()));
        for depth in 0..4 {
            assert!(!contain(|| std::panic::panic_any(Chain(depth))));
        }
    }

    #[test]
    fn values_that_panic_when_they_are_dropped_end_no_collection_and_no_thread_that_unwinds() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("planned: drop");
            }
        }
        let bombs = || -> Vec<_> { (0..3).map(|_| Contained::new(Bomb)).collect() };
        drop(bombs());
        let caught = catch(|| {
            let _bombs = bombs();
            panic!("planned: unwinding");
        });
        assert!(caught.is_err());
        let number = Contained::new(7);
        assert_eq!((*number, number.into_inner()), (7, 7));
    }
    #[test]
    fn a_waker_that_panics_keeps_nobody_behind_it_in_line_asleep() {
        #[derive(Default)]
        struct Counted(bool, std::sync::atomic::AtomicU32);
        impl Wake for Counted {
            fn wake(self: Arc<Self>) {
                self.1.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
                assert!(!self.0, "planned: waker");
            }
        }
        let room = Semaphore::new(0);
        let (bad, good) = (
            Arc::new(Counted(true, 0.into())),
            Arc::new(Counted::default()),
        );
        let (one, other) = (
            Waker::from(Arc::clone(&bad)),
            Waker::from(Arc::clone(&good)),
        );
        let mut first = pin!(in_line(room.acquire()));
        let mut second = pin!(in_line(room.acquire()));
        for _ in 0..2 {
            assert!(
                first
                    .as_mut()
                    .poll(&mut Context::from_waker(&one))
                    .is_pending()
            );
            assert!(
                second
                    .as_mut()
                    .poll(&mut Context::from_waker(&other))
                    .is_pending()
            );
        }
        room.add_permits(2);
        let woken = [bad, good].map(|waker| waker.1.load(std::sync::atomic::Ordering::Relaxed));
        assert_eq!(woken, [1, 1]);
        assert!(matches!(
            second.poll(&mut Context::from_waker(&other)),
            Poll::Ready(Ok(_))
        ));
    }
}
