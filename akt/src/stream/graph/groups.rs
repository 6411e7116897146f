//! Substreams by key. One task routes the elements to a queue per key, and the flows read those.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::future::{poll_fn, ready};
use std::hash::Hash;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};

use futures_util::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;

use crate::base::limits::STREAM_ENDED_KEYS;
use crate::stream::engine::operator::Cooperative;
use crate::stream::engine::producer::with_output;
use crate::stream::engine::queue::{Capacity, Receiver, Routed, Sender, queue};
use crate::stream::engine::stop::UpstreamStops;
use crate::stream::engine::task::catch_panic;
use crate::stream::error::{Error, ErrorKind};
use crate::stream::source::{Elements, Links, Source};

/// The fewest queues at which those of ended substreams are removed, unless the limit is lower.
const FIRST_SWEEP: usize = 64;

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Runs the elements of each key through their own `flow`, and merges the results.
    ///
    /// A key beyond `max_keys` open substreams waits until those have read their queued elements.
    /// If none ends, the stream fails with [`ErrorKind::TooManySubstreams`]. A substream with a
    /// full queue of 512 elements holds up the others. An upstream failure reaches each substream
    /// after its elements, and ends the stream once all of them have ended.
    ///
    /// If a flow ends early, it frees its place, and the remaining elements of its key are dropped
    /// and [counted](crate::stream::StageMetrics::dropped). The latest 65,536 such keys are
    /// remembered, or `max_keys` if that is more; an older one gets a new flow. For keys that
    /// return, such as sessions, use [`group_by_reopening`](Self::group_by_reopening).
    pub fn group_by<K, U, R>(
        mut self,
        max_keys: usize,
        key: impl FnMut(&T) -> K + Send + 'static,
        mut flow: impl FnMut(K, Source<T>) -> Source<U, R> + Send + 'static,
    ) -> Source<U>
    where
        K: Clone + Eq + Hash + Send + 'static,
        U: Send + 'static,
        R: Elements<U>,
    {
        let max_keys = self.checked("substream limit", max_keys);
        let failure = InputFailure::default();
        let remembered = max_keys.max(STREAM_ENDED_KEYS);
        let groups = self.groups(max_keys, remembered, key, failure.clone());
        let links = groups.links.clone();
        let substreams = groups
            .map(move |(key, queue)| flow(key, queue.into_source(links.clone(), || ())).boxed());
        failure.follow(substreams.boxed(), max_keys)
    }

    /// Like [`group_by`](Self::group_by), but once a flow has ended, the next element of its key
    /// starts a new one. That includes the elements that were queued for the old flow and not read.
    ///
    /// A flow that ends without reading anything drops one element.
    pub fn group_by_reopening<K, U, R>(
        mut self,
        max_keys: usize,
        key: impl FnMut(&T) -> K + Send + 'static,
        flow: impl FnMut(K, Source<T>) -> Source<U, R> + Send + 'static,
    ) -> Source<U>
    where
        K: Clone + Eq + Hash + Send + 'static,
        U: Send + 'static,
        R: Elements<U>,
    {
        let max_keys = self.checked("substream limit", max_keys);
        let failure = InputFailure::default();
        let groups = self.groups(max_keys, 0, key, failure.clone());
        let links = groups.links.clone();
        let flow = Arc::new(Mutex::new(flow));
        let substreams = groups.map(move |(key, queue)| {
            let flow = Arc::clone(&flow);
            successive(queue, links.clone())
                .flat_map_concat(move |substream| (*flow.lock())(key.clone(), substream))
                .boxed()
        });
        failure.follow(substreams.boxed(), max_keys)
    }

    /// Returns a queue for each key, and drops the elements of the last `remembered` that ended.
    fn groups<K: Clone + Eq + Hash + Send + 'static>(
        self,
        max_keys: usize,
        remembered: usize,
        mut key: impl FnMut(&T) -> K + Send + 'static,
        failure: InputFailure,
    ) -> Source<(K, Receiver<T>)> {
        let keyed = self.map(move |element| (key(&element), element)).boxed();
        let groups = Groups {
            open: BTreeMap::new(),
            numbers: HashMap::new(),
            next_number: 0,
            max_keys,
            sweep_at: FIRST_SWEEP.min(max_keys),
            ended: HashSet::new(),
            ended_in_order: VecDeque::new(),
            remembered,
        };
        with_output(keyed, Capacity::Exact(1), |keyed, output| {
            groups.route(keyed, output, failure)
        })
    }
}

/// The failure of the input, which each substream gets after its elements.
#[derive(Clone, Default)]
struct InputFailure(Arc<OnceLock<Error>>);

impl InputFailure {
    /// Merges the substreams. If the input fails, each still finishes the work that it has begun, and
    /// the error follows the last. A substream's own failure before that cancels the others.
    fn follow<U: Send + 'static>(self, substreams: Source<Source<U>>, limit: usize) -> Source<U> {
        let failure = self.clone();
        let merged = substreams.flat_map_merge(limit, move |substream| {
            let failure = failure.clone();
            let is_kept =
                move |item: &Result<U, Error>| ready(item.is_ok() || failure.0.get().is_none());
            substream.transform(|items| StreamExt::take_while(items, is_kept))
        });
        let error = stream::iter(std::iter::once_with(move || self.0.get().cloned()).flatten());
        merged
            .transform(|items| items.chain(StreamExt::map(error, Err)))
            .boxed()
    }
}

struct Groups<K, T> {
    /// Numbered, so that substreams end in a reproducible order. Some may have ended.
    open: BTreeMap<u64, (K, Sender<T>)>,
    numbers: HashMap<K, u64>,
    next_number: u64,
    max_keys: usize,
    /// The size of `open` at which ended substreams are removed next. At most `max_keys`.
    sweep_at: usize,
    ended: HashSet<K>,
    ended_in_order: VecDeque<K>,
    remembered: usize,
}

impl<K: Clone + Eq + Hash + Send + 'static, T: Send + 'static> Groups<K, T> {
    async fn route(
        mut self,
        mut source: Source<(K, T)>,
        output: Arc<Sender<(K, Receiver<T>)>>,
        failure: InputFailure,
    ) -> Result<(), Error> {
        let recorder = source.links.recorder.clone();
        let outcome = catch_panic(async {
            while let Some((key, element)) = source.try_next().await? {
                let mut element = Routed::new(element, &recorder);
                if let Some(&number) = self.numbers.get(&key)
                    && let Some((_, sender)) = self.open.get(&number)
                {
                    if poll_fn(|cx| element.poll_send(sender, cx)).await {
                        continue;
                    }
                    self.end(number);
                }
                if self.ended.contains(&key) {
                    continue;
                }
                if self.open.len() >= self.sweep_at {
                    poll_fn(|cx| self.poll_place(cx)).await?;
                }
                // The element goes first, so that no flow starts on an empty queue.
                let (sender, receiver) = queue(Capacity::Batched, recorder.clone());
                element.send(&sender).await;
                self.numbers.insert(key.clone(), self.next_number);
                self.open.insert(self.next_number, (key.clone(), sender));
                self.next_number += 1;
                output.send((key, receiver)).await;
            }
            Ok(())
        })
        .await;
        // This is set first, so that no substream's copy of the error cancels the others.
        if let Err(error) = &outcome {
            failure.0.get_or_init(|| error.clone());
        }
        for (_, sender) in self.open.into_values() {
            sender.finish(&outcome);
        }
        Ok(())
    }

    /// Removes the ended substreams. At the limit, waits until one ends or all are idle: this task
    /// runs ahead of the flows, so the element that ends one may still be queued.
    fn poll_place(&mut self, cx: &Context<'_>) -> Poll<Result<(), Error>> {
        let mut is_any_busy = false;
        let mut ended = Vec::new();
        for (number, (_, sender)) in &self.open {
            match sender.poll_drained(cx) {
                Poll::Ready(true) => {}
                Poll::Ready(false) => ended.push(*number),
                Poll::Pending => is_any_busy = true,
            }
        }
        ended.into_iter().for_each(|number| self.end(number));
        if self.open.len() < self.max_keys {
            self.sweep_at = (2 * self.open.len()).max(FIRST_SWEEP).min(self.max_keys);
            Poll::Ready(Ok(()))
        } else if is_any_busy {
            Poll::Pending
        } else {
            Poll::Ready(Err(ErrorKind::TooManySubstreams(self.max_keys).into()))
        }
    }

    fn end(&mut self, number: u64) {
        let Some((key, _)) = self.open.remove(&number) else {
            return;
        };
        self.numbers.remove(&key);
        self.ended.insert(key.clone());
        self.ended_in_order.push_back(key);
        if self.ended.len() > self.remembered
            && let Some(oldest) = self.ended_in_order.pop_front()
        {
            self.ended.remove(&oldest);
        }
    }
}

/// A queue that one flow after another reads.
struct Shared<T> {
    queue: Receiver<T>,
    /// The number of the current flow. An earlier one may have a task that is not aborted yet.
    flow: u64,
    has_read: bool,
}

/// Returns a substream each time it is polled, for as long as the queue has an element.
fn successive<T: Send + 'static>(queue: Receiver<T>, links: Links) -> Source<Source<T>> {
    let shared = Arc::new(Mutex::new(Shared {
        queue,
        flow: 0,
        has_read: true,
    }));
    let substream_links = links.clone();
    let substreams = std::iter::from_fn(move || {
        let mut state = shared.lock();
        if !std::mem::take(&mut state.has_read) {
            // The next flow would not read it either.
            state.queue.skip();
        }
        state.flow += 1;
        let is_open = !state.queue.close_if_empty();
        is_open.then(|| {
            Ok(substream(
                Arc::clone(&shared),
                state.flow,
                substream_links.clone(),
            ))
        })
    });
    Source::new(stream::iter(substreams), links)
        .apply(Cooperative::default())
        .boxed()
}

fn substream<T: Send + 'static>(
    shared: Arc<Mutex<Shared<T>>>,
    flow: u64,
    links: Links,
) -> Source<T> {
    let upstream = UpstreamStops(links.stops.clone());
    let elements = stream::poll_fn(move |cx| {
        let mut state = shared.lock();
        if state.flow != flow {
            return Poll::Ready(None);
        }
        state.has_read = true;
        state.queue.poll_next(&upstream, cx)
    });
    Source::new(elements, links)
        .apply(Cooperative::default())
        .boxed()
}
