//! Waiting in a queue that a worker notifies, such as that for mailbox capacity.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};

use crate::base::panic::contain;

/// A waker that catches panics of the waker it wraps, and tells the worker about the wake-up.
struct Calm(Waker);

impl Wake for Calm {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        super::worker::woke_sender();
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

#[cfg(all(test, not(akt_shuttle)))]
mod tests {
    use std::pin::pin;
    use std::sync::Arc;
    use std::task::{Context, Poll, Wake, Waker};

    use tokio::sync::Semaphore;

    use super::in_line;

    #[test]
    fn panicking_waker_does_not_block_later_waiters() {
        #[derive(Default)]
        struct Counted(bool, std::sync::atomic::AtomicU32);
        impl Wake for Counted {
            fn wake(self: Arc<Self>) {
                self.1.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
                assert!(!self.0, "planned: waker");
            }
        }
        let room = Semaphore::new(0);
        let bad = Arc::new(Counted(true, 0.into()));
        let good = Arc::new(Counted::default());
        let one = Waker::from(Arc::clone(&bad));
        let other = Waker::from(Arc::clone(&good));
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
