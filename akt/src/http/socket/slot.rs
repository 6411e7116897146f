//! What one socket has yet to send of a view, and whether its client's copy is stale.

use std::future::poll_fn;
use std::sync::{Arc, Weak};
use std::task::{Poll, Waker};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::dispatch::{Route, Unsent};
use super::patch::Document;
use super::protocol::Reply;
use crate::base::limits::socket::STALE_AFTER;
use crate::base::time::{self, Instant};

/// A result, which the sockets of one reader share.
pub(super) struct Update {
    pub(super) unsent: Unsent,
    pub(super) document: Option<Arc<Document>>,
}

pub(super) struct Slot {
    route: Arc<Route>,
    /// Makes the reader read, even without a notice from the grain.
    refresh: Arc<Notify>,
    state: Mutex<State>,
}

/// Counts the replies to the socket's calls to the grain. A read includes those that preceded its start.
type Writes = u64;

#[derive(Default)]
struct State {
    unsent: Option<Arc<Update>>,
    /// Since when the socket has had something to send.
    waiting_since: Option<Instant>,
    written: Writes,
    reading: Writes,
    read: Writes,
    sent: Writes,
    /// The client gets these replies without waiting for the view.
    overdue: Writes,
    is_read_late: bool,
    is_reported_stale: bool,
    /// Of the socket's task, if a reply waits for the view.
    waker: Option<Waker>,
}

impl Slot {
    pub(super) fn new(route: &Arc<Route>, refresh: &Arc<Notify>) -> Arc<Self> {
        Arc::new(Self {
            route: Arc::clone(route),
            refresh: Arc::clone(refresh),
            state: Mutex::default(),
        })
    }

    pub(super) fn begin_read(&self) {
        let mut state = self.state.lock();
        state.reading = state.written;
    }

    pub(super) fn mark_read_late(&self) {
        self.state.lock().is_read_late = true;
    }

    /// Takes `None` if the result is unchanged.
    pub(super) fn end_read(&self, update: Option<Arc<Update>>) {
        let mut state = self.state.lock();
        state.is_read_late = false;
        state.read = state.reading;
        if update.is_some() {
            state.unsent = update;
            state.waiting_since.get_or_insert_with(time::now);
        } else if state.unsent.is_none() {
            state.sent = state.read;
        }
        if let Some(waker) = state.waker.take() {
            waker.wake();
        }
    }

    pub(super) fn peek(&self) -> Option<Arc<Update>> {
        self.state.lock().unsent.clone()
    }

    pub(super) fn take(&self) -> Option<Arc<Update>> {
        let mut state = self.state.lock();
        state.sent = state.read;
        state.waiting_since = None;
        state.unsent.take()
    }

    /// Returns the message to send if the view has become stale or current.
    pub(super) fn take_status(&self, is_lagging: bool) -> Option<Reply> {
        let mut state = self.state.lock();
        let is_held_back = state.waiting_since.is_some_and(|since| {
            state.is_reported_stale || time::now().duration_since(since) >= STALE_AFTER
        });
        let is_stale =
            is_lagging || is_held_back || state.is_read_late || state.sent < state.overdue;
        let was_stale = std::mem::replace(&mut state.is_reported_stale, is_stale);
        (is_stale != was_stale).then_some(if is_stale {
            Reply::Stale
        } else {
            Reply::Current
        })
    }
}

/// The views of one socket.
#[derive(Clone, Default)]
pub(super) struct OpenViews(Arc<Mutex<Vec<Weak<Slot>>>>);

impl OpenViews {
    pub(super) fn add(&self, slot: &Arc<Slot>) {
        let mut slots = self.0.lock();
        slots.retain(|slot| slot.strong_count() > 0);
        slots.push(Arc::downgrade(slot));
    }

    /// Reads the views of a call's grain again, and waits until the socket has sent each result or has
    /// reported the view as stale. The socket's task must poll this.
    ///
    /// Waiting for the grain's notice would not do: a call that changes nothing causes none.
    pub(super) async fn catch_up(&self, route: &Route) {
        let mut behind = self.refresh(route);
        if behind.is_empty() {
            return;
        }
        let mut deadline = Box::pin(time::sleep(STALE_AFTER));
        let caught_up = poll_fn(|cx| {
            let is_overdue = deadline.as_mut().poll(cx).is_ready();
            behind.retain(|view| view.keep_waiting(is_overdue, cx.waker()));
            if behind.is_empty() {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        });
        caught_up.await;
    }

    fn refresh(&self, route: &Route) -> Vec<AwaitedView> {
        let mut behind = Vec::new();
        for slot in self.0.lock().iter().filter_map(Weak::upgrade) {
            let view = &slot.route.call;
            if view.kind() == route.call.kind() && view.key() == route.call.key() {
                let mut state = slot.state.lock();
                state.written += 1;
                slot.refresh.notify_one();
                behind.push(AwaitedView {
                    slot: Arc::downgrade(&slot),
                    writes: state.written,
                });
            }
        }
        behind
    }
}

struct AwaitedView {
    slot: Weak<Slot>,
    writes: Writes,
}

impl AwaitedView {
    fn keep_waiting(&self, is_overdue: bool, waker: &Waker) -> bool {
        let Some(slot) = self.slot.upgrade() else {
            return false;
        };
        let mut state = slot.state.lock();
        state.waker = Some(waker.clone());
        if is_overdue && state.overdue < self.writes {
            state.overdue = self.writes;
            // The task may already have asked for the status.
            waker.wake_by_ref();
        }
        state.sent < self.writes && !(is_overdue && state.is_reported_stale)
    }
}
