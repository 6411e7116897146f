//! The bounded queue of one subscription, on the subscriber's node.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::mpsc::UnboundedSender;

use super::proto::{Ending, SubscriptionId};

pub(super) const QUEUE_VALUES: usize = 1024;
pub(super) const QUEUE_BYTES: usize = 1 << 20;
/// The capacity that an empty queue keeps.
const IDLE_CAPACITY: usize = 16;

/// A broadcast value. All of its receivers on a node share it.
pub(crate) struct Payload {
    /// In the named encoding.
    pub(crate) bytes: Bytes,
    /// Set by the first socket that sends the value.
    #[cfg(feature = "http")]
    pub(crate) json: std::sync::OnceLock<Option<Bytes>>,
}

impl Payload {
    pub(super) fn new(bytes: Bytes) -> Arc<Self> {
        Arc::new(Self {
            bytes,
            #[cfg(feature = "http")]
            json: std::sync::OnceLock::new(),
        })
    }
}

pub(crate) enum Notice {
    /// The grain's state may have changed.
    Changed,
    Broadcast(Arc<Payload>),
    /// Other notices may have been lost.
    Gap,
}

enum Phase {
    Opening,
    /// The link unsubscribes the IDs that it is sent. Each is sent once, which bounds the channel.
    Open(UnboundedSender<SubscriptionId>),
    Closed(Ending),
}

pub(super) struct Inbox(Mutex<State>);

struct State {
    phase: Phase,
    values: VecDeque<Arc<Payload>>,
    bytes: usize,
    has_changed: bool,
    has_overflowed: bool,
    /// It continues an earlier subscription without a gap.
    is_resumed: bool,
    waker: Option<Waker>,
}

impl Inbox {
    pub(super) fn new() -> Self {
        Self(Mutex::new(State {
            phase: Phase::Opening,
            values: VecDeque::new(),
            bytes: 0,
            has_changed: false,
            has_overflowed: false,
            is_resumed: false,
            waker: None,
        }))
    }

    fn update<R>(&self, change: impl FnOnce(&mut State) -> R) -> R {
        let mut state = self.0.lock();
        let result = change(&mut state);
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
        result
    }

    /// Returns `false` if the subscriber has gone.
    pub(super) fn open(&self, link: &UnboundedSender<SubscriptionId>, is_resumed: bool) -> bool {
        self.update(|state| {
            let is_awaited = matches!(state.phase, Phase::Opening);
            if is_awaited {
                state.phase = Phase::Open(link.clone());
                state.is_resumed = is_resumed;
            }
            is_awaited
        })
    }

    pub(super) fn close(&self, ending: Ending) {
        self.update(|state| state.phase = Phase::Closed(ending));
    }

    pub(super) fn ending(&self) -> Option<Ending> {
        match self.0.lock().phase {
            Phase::Closed(ending) => Some(ending),
            Phase::Opening | Phase::Open(_) => None,
        }
    }

    pub(super) fn is_resumed(&self) -> bool {
        self.0.lock().is_resumed
    }

    pub(super) fn unsubscribe(&self, id: SubscriptionId) {
        let phase = std::mem::replace(&mut self.0.lock().phase, Phase::Closed(Ending::Interrupted));
        if let Phase::Open(link) = phase {
            // If the link has ended, so has the subscription.
            let _ = link.send(id);
        }
    }

    pub(super) fn note_change(&self) {
        self.update(|state| state.has_changed = true);
    }

    pub(super) fn push(&self, value: &Arc<Payload>) {
        self.update(|state| {
            if state.values.len() >= QUEUE_VALUES || state.bytes >= QUEUE_BYTES {
                state.values.clear();
                state.bytes = 0;
                state.has_overflowed = true;
            }
            state.bytes += value.bytes.len();
            state.values.push_back(Arc::clone(value));
        });
    }

    pub(super) fn poll_opened(&self, cx: &Context<'_>) -> Poll<()> {
        let mut state = self.0.lock();
        if !matches!(state.phase, Phase::Opening) {
            return Poll::Ready(());
        }
        state.waker = Some(cx.waker().clone());
        Poll::Pending
    }

    /// Returns `None` once the subscription is closed and its values have been read.
    pub(super) fn poll_notice(&self, cx: &Context<'_>) -> Poll<Option<Notice>> {
        let mut state = self.0.lock();
        if std::mem::take(&mut state.has_overflowed) {
            return Poll::Ready(Some(Notice::Gap));
        }
        if let Some(value) = state.values.pop_front() {
            state.bytes -= value.bytes.len();
            return Poll::Ready(Some(Notice::Broadcast(value)));
        }
        if matches!(state.phase, Phase::Closed(_)) {
            return Poll::Ready(None);
        }
        if std::mem::take(&mut state.has_changed) {
            return Poll::Ready(Some(Notice::Changed));
        }
        state.values.shrink_to(IDLE_CAPACITY);
        state.waker = Some(cx.waker().clone());
        Poll::Pending
    }
}
