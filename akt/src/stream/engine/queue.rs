//! The bounded queue between two tasks of a stream.
//!
//! Unlike a tokio channel, it carries the stream's outcome after its elements, can evict the oldest
//! element, and can hand over all elements with one lock operation.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::mem;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use futures_util::stream;
use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::RuntimeFlavor;

use crate::base::limits::STREAM_BUFFER;
use crate::base::time;
use crate::dispatch::task::{self, Handle};
use crate::stream::engine::operator::{Cooperative, Next};
use crate::stream::engine::stop::{Truncation, UpstreamStops};
use crate::stream::error::{Error, ErrorKind};
use crate::stream::metrics::Recorder;
use crate::stream::source::{Links, Source};

/// The time between wakeups of a sender above which waking another thread costs little.
const PARALLEL_AFTER: Duration = Duration::from_micros(200);

/// The capacity of a queue.
#[derive(Clone, Copy)]
pub(crate) enum Capacity {
    /// [`STREAM_BUFFER`] elements. The sender fills one half while the receiver reads the other.
    Batched,
    /// Exactly this many elements.
    Exact(usize),
    /// One element, and only while the receiver is waiting for it.
    OnDemand,
}

/// What happens to the elements that are left in a queue when its receiver is dropped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unread {
    Discard,
    /// They are counted as dropped.
    Count,
    /// They move to another of the [`queues`], and are counted as dropped if none is left.
    Redistribute,
}

type Shared<T> = Arc<Mutex<State<T>>>;

struct State<T> {
    elements: VecDeque<T>,
    capacity: Capacity,
    outcome: Option<Result<(), Error>>,
    /// The elements end early, because one of the streams that share their source has stopped it.
    is_cut_short: bool,
    canceled: bool,
    receiver: Option<Waker>,
    sender: Option<Waker>,
}

impl<T> State<T> {
    fn is_full(&self) -> bool {
        match self.capacity {
            Capacity::Batched => self.elements.len() >= STREAM_BUFFER / 2,
            Capacity::Exact(capacity) => self.elements.len() >= capacity,
            Capacity::OnDemand => self.receiver.is_none(),
        }
    }
}

fn unlock_and_wake<T>(waker: Option<Waker>, state: MutexGuard<'_, State<T>>) {
    drop(state);
    if let Some(waker) = waker {
        waker.wake();
    }
}

/// Creates a queue that counts its unread elements as dropped in `recorder`.
pub(crate) fn queue<T>(capacity: Capacity, recorder: Recorder) -> (Sender<T>, Receiver<T>) {
    let state = Arc::new(Mutex::new(State {
        elements: VecDeque::new(),
        capacity,
        outcome: None,
        is_cut_short: false,
        canceled: false,
        receiver: None,
        sender: None,
    }));
    (
        Sender(Arc::clone(&state)),
        Receiver {
            state,
            batch: VecDeque::new(),
            woke_sender: None,
            siblings: None,
            recorder,
        },
    )
}

/// Creates the queues for the outputs of one task.
pub(crate) fn queues<T>(
    count: usize,
    capacity: Capacity,
    unread: Unread,
    recorder: &Recorder,
) -> (Vec<Sender<T>>, Vec<Receiver<T>>) {
    let recorder = match unread {
        Unread::Discard => Recorder::default(),
        Unread::Count | Unread::Redistribute => recorder.clone(),
    };
    let (senders, mut receivers): (Vec<Sender<T>>, Vec<Receiver<T>>) = (0..count)
        .map(|_| queue(capacity, recorder.clone()))
        .unzip();
    if unread == Unread::Redistribute {
        let all: Arc<[_]> = senders.iter().map(|sender| Arc::clone(&sender.0)).collect();
        for receiver in &mut receivers {
            receiver.siblings = Some(Arc::clone(&all));
        }
    }
    (senders, receivers)
}

/// An element on its way to one of several queues. It is counted as dropped unless one takes it.
pub(crate) struct Routed<'a, T> {
    element: Option<T>,
    recorder: &'a Recorder,
}

impl<'a, T> Routed<'a, T> {
    pub(crate) fn new(element: T, recorder: &'a Recorder) -> Self {
        Self {
            element: Some(element),
            recorder,
        }
    }

    /// See [`Sender::poll_send`].
    pub(crate) fn poll_send(&mut self, output: &Sender<T>, cx: &Context<'_>) -> Poll<bool> {
        output.poll_send(&mut self.element, cx)
    }

    pub(crate) async fn send(mut self, output: &Sender<T>) {
        poll_fn(|cx| self.poll_send(output, cx)).await;
    }
}

impl<T> Drop for Routed<'_, T> {
    fn drop(&mut self) {
        if self.element.is_some() {
            self.recorder.dropped();
        }
    }
}

pub(crate) struct Sender<T>(Shared<T>);

impl<T> Sender<T> {
    /// Takes the element once there is capacity. Returns `false` if the receiver was dropped.
    #[inline]
    pub(crate) fn poll_send(&self, element: &mut Option<T>, cx: &Context<'_>) -> Poll<bool> {
        let mut state = self.0.lock();
        if state.canceled {
            return Poll::Ready(false);
        }
        if state.is_full() {
            state.sender = Some(cx.waker().clone());
            return Poll::Pending;
        }
        if let Some(element) = element.take() {
            state.elements.push_back(element);
        }
        unlock_and_wake(state.receiver.take(), state);
        Poll::Ready(true)
    }

    /// Sends an element, waiting for capacity. Returns `false` if the receiver was dropped.
    pub(crate) fn send(&self, element: T) -> impl Future<Output = bool> {
        let mut element = Some(element);
        poll_fn(move |cx| self.poll_send(&mut element, cx))
    }

    /// Waits until the receiver has read everything and wants more. Returns `false` if it was
    /// dropped. The waker stays registered after `true`, so that a later drop is noticed.
    pub(crate) fn poll_drained(&self, cx: &Context<'_>) -> Poll<bool> {
        let mut state = self.0.lock();
        if state.canceled {
            return Poll::Ready(false);
        }
        state.sender = Some(cx.waker().clone());
        if state.receiver.is_some() {
            Poll::Ready(true)
        } else {
            Poll::Pending
        }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.0.lock().is_full()
    }

    /// Removes the oldest element if the queue is full.
    pub(crate) fn evict(&self) -> Option<T> {
        let mut state = self.0.lock();
        state.is_full().then(|| state.elements.pop_front())?
    }

    /// Marks the coming end as the result of a stop of a shared source.
    pub(crate) fn cut_short(&self) {
        self.0.lock().is_cut_short = true;
    }

    /// Sets the outcome that follows the queued elements. Only the first call has an effect.
    pub(crate) fn finish(&self, outcome: &Result<(), Error>) {
        let mut state = self.0.lock();
        state.outcome.get_or_insert_with(|| outcome.clone());
        unlock_and_wake(state.receiver.take(), state);
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        self.finish(&Err(ErrorKind::Aborted.into()));
    }
}

pub(crate) struct Receiver<T> {
    state: Shared<T>,
    batch: VecDeque<T>,
    woke_sender: Option<Instant>,
    /// The queues that take over the unread elements.
    siblings: Option<Arc<[Shared<T>]>>,
    recorder: Recorder,
}

impl<T: Send + 'static> Receiver<T> {
    /// Returns a source that calls `on_empty` before it looks for more elements.
    pub(crate) fn into_source(
        mut self,
        links: Links,
        on_empty: impl Fn() + Send + 'static,
    ) -> Source<T> {
        let upstream = UpstreamStops(links.stops.clone());
        let elements = stream::poll_fn(move |cx| {
            if self.batch.is_empty() {
                on_empty();
            }
            self.poll_next(&upstream, cx)
        });
        Source::new(elements, links)
            .apply(Cooperative::default())
            .boxed()
    }

    #[inline]
    pub(crate) fn poll_next(&mut self, upstream: &UpstreamStops, cx: &Context<'_>) -> Next<T> {
        if let Some(element) = self.batch.pop_front() {
            return Poll::Ready(Some(Ok(element)));
        }
        match self.poll_shared(cx) {
            Poll::Ready(None) => Poll::Ready(self.error_at_end(upstream).map(Err)),
            next => next,
        }
    }

    /// Returns an error for an early end, unless the reading task's [`Truncation`] records it.
    #[cold]
    fn error_at_end(&self, upstream: &UpstreamStops) -> Option<Error> {
        let error = upstream.unreported_error();
        if error.is_none() && self.state.lock().is_cut_short {
            return Truncation::reach_shared_stop();
        }
        error
    }

    /// Drops the next element, if there is one, and counts it.
    pub(crate) fn skip(&mut self) {
        let element = self.batch.pop_front().or_else(|| {
            let mut state = self.state.lock();
            let element = state.elements.pop_front();
            unlock_and_wake(state.sender.take(), state);
            element
        });
        if element.is_some() {
            self.recorder.dropped();
        }
    }

    /// Refuses further elements if none is queued, and returns whether it did. The sender then
    /// keeps its element, so none is lost.
    pub(crate) fn close_if_empty(&mut self) -> bool {
        let mut state = self.state.lock();
        let is_empty = self.batch.is_empty() && state.elements.is_empty();
        if is_empty {
            state.canceled = true;
            unlock_and_wake(state.sender.take(), state);
        }
        is_empty
    }

    fn poll_shared(&mut self, cx: &Context<'_>) -> Next<T> {
        let mut state = self.state.lock();
        let next = if let Some(element) = state.elements.pop_front() {
            if matches!(state.capacity, Capacity::Batched) {
                mem::swap(&mut state.elements, &mut self.batch);
            }
            Poll::Ready(Some(Ok(element)))
        } else if let Some(outcome) = &state.outcome {
            Poll::Ready(outcome.clone().err().map(Err))
        } else {
            state.receiver = Some(cx.waker().clone());
            Poll::Pending
        };
        if state.sender.is_some() && !state.is_full() {
            unlock_and_wake(state.sender.take(), state);
            if next.is_ready() {
                self.allow_parallelism();
            }
        }
        next
    }

    /// Lets another worker run the sender that was just woken, if the stages are slow enough to
    /// gain from it.
    ///
    /// tokio keeps the last woken task in a LIFO slot that other workers cannot steal from, so the
    /// two sides would only take turns. Spawning another task moves the sender to the run queue.
    fn allow_parallelism(&mut self) {
        let now = time::cpu_now();
        if self
            .woke_sender
            .replace(now)
            .is_some_and(|last| now - last > PARALLEL_AFTER)
            && Handle::try_current()
                .is_ok_and(|runtime| runtime.runtime_flavor() != RuntimeFlavor::CurrentThread)
        {
            task::spawn(async {});
        }
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        let mut state = self.state.lock();
        state.canceled = true;
        // Destructors are user code, so they run after the lock is released.
        let mut unread = mem::take(&mut state.elements);
        unlock_and_wake(state.sender.take(), state);
        if let Some(siblings) = &self.siblings {
            redistribute(&mut unread, siblings);
        }
        for _ in 0..unread.len() + self.batch.len() {
            self.recorder.dropped();
        }
    }
}

/// Moves elements to a queue that is still read, preferably one with demand. This works after the
/// sender has finished too, because elements come before the outcome.
fn redistribute<T>(elements: &mut VecDeque<T>, queues: &[Shared<T>]) {
    for needs_demand in [true, false] {
        for queue in queues {
            if elements.is_empty() {
                return;
            }
            let mut state = queue.lock();
            if !state.canceled && (!needs_demand || state.receiver.is_some()) {
                state.elements.append(elements);
                unlock_and_wake(state.receiver.take(), state);
            }
        }
    }
}
