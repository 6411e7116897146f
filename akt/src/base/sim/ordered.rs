//! Makes the order in which simulated tasks wake each other repeatable.
//!
//! tokio's `watch` channel wakes its receivers in a random order, which cannot be seeded. So the
//! wakeups that a task causes are collected during its poll, and then delivered in spawn order.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker, ready};

use futures_core::future::BoxFuture;

thread_local! {
    static SPAWNED: Cell<u64> = const { Cell::new(0) };
    /// The tasks woken so far, while wakeups are being collected.
    static WOKEN: RefCell<Option<BTreeMap<u64, Waker>>> = const { RefCell::new(None) };
}

/// The future of a whole task.
pub(crate) struct Ordered<T> {
    number: u64,
    future: Option<BoxFuture<'static, T>>,
    waker: Option<Waker>,
}

impl<T> Ordered<T> {
    pub(crate) fn new(future: BoxFuture<'static, T>) -> Self {
        Self {
            number: SPAWNED.replace(SPAWNED.get() + 1),
            future: Some(future),
            waker: None,
        }
    }
}

impl<T> Future for Ordered<T> {
    type Output = T;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        let this = self.get_mut();
        let _collecting = Collecting::start();
        // A task's waker never changes.
        let wrap = || Arc::new(Numbered(this.number, cx.waker().clone())).into();
        let mut cx = Context::from_waker(this.waker.get_or_insert_with(wrap));
        let Some(future) = &mut this.future else {
            return Poll::Pending;
        };
        let output = ready!(future.as_mut().poll(&mut cx));
        this.future = None;
        Poll::Ready(output)
    }
}

impl<T> Drop for Ordered<T> {
    fn drop(&mut self) {
        let _collecting = Collecting::start();
        self.future = None;
    }
}

struct Numbered(u64, Waker);

impl Wake for Numbered {
    fn wake(self: Arc<Self>) {
        let collected = WOKEN.try_with(|woken| {
            let mut woken = woken.borrow_mut();
            woken.as_mut()?.entry(self.0).or_insert(self.1.clone());
            Some(())
        });
        if collected != Ok(Some(())) {
            self.1.wake_by_ref();
        }
    }
}

/// Delivers the collected wakeups when dropped, and restores those of an enclosing collection.
struct Collecting(Option<BTreeMap<u64, Waker>>);

impl Collecting {
    fn start() -> Self {
        let outer = WOKEN.try_with(|woken| woken.replace(Some(BTreeMap::new())));
        Self(outer.ok().flatten())
    }
}

impl Drop for Collecting {
    fn drop(&mut self) {
        if let Ok(Some(woken)) = WOKEN.try_with(|woken| woken.replace(self.0.take())) {
            woken.into_values().for_each(Waker::wake);
        }
    }
}
