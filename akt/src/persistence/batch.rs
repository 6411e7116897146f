//! Group commit: requests that arrive during one transaction share the next.
//!
//! A store may give up on a batch because a row is locked. Such a batch is set aside, so that later
//! ones proceed. One more task halves it until the locked entities are alone, and retries those.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::journal::{bounded, unavailable};
use super::store::{EntityId, Store, StoreFuture};
use super::{StoreError, StoreErrorKind};
use crate::actor::admission::{Admission, Stall};
use crate::base::limits::{STORE_BATCH, STORE_BATCH_BYTES, STORE_RETRY, STORE_TIMEOUT};
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant, Pulse};
use crate::dispatch::task;

/// The queue length, per running transaction, that justifies the cost of another.
const WORKER_THRESHOLD: usize = 32;

const LOCKED: &str = "another transaction has locked a row that this operation needs";

tokio::task_local! {
    /// Set while a batch runs. Unlike a parameter, it passes through stores that wrap others.
    static IN_BATCH: ();
}

/// Returns `true` if the caller retries an operation that fails with [`locked`].
#[cfg(feature = "postgres")]
pub(super) fn is_in_batch() -> bool {
    IN_BATCH.try_with(|()| ()).is_ok()
}

/// Makes `operation` fail with [`locked`] as it would in a batch, instead of waiting on.
#[cfg(feature = "postgres")]
pub(super) fn without_lock_retries<F: Future>(operation: F) -> impl Future<Output = F::Output> {
    IN_BATCH.scope((), operation)
}

/// The error of an operation that has stopped waiting for a lock, and can be repeated.
pub(super) fn locked() -> StoreError {
    unavailable(LOCKED)
}

fn is_locked(error: &StoreError) -> bool {
    error.kind() == StoreErrorKind::Unavailable && &**error.detail() == LOCKED
}

type Run<I, O> = fn(&dyn Store, Vec<I>) -> StoreFuture<'_, Vec<O>>;
type Caller<O> = oneshot::Sender<Result<O, StoreError>>;

/// Each activation has at most one request here, which bounds the queue.
pub(super) struct Batcher<I, O> {
    store: Arc<dyn Store>,
    pulse: Arc<Pulse>,
    admission: Arc<Admission>,
    run: Run<I, O>,
    max_workers: usize,
    state: Mutex<State<I, O>>,
}

struct State<I, O> {
    queue: VecDeque<Request<I, O>>,
    workers: usize,
    /// A worker is about to take from the queue, so no other is needed yet.
    is_claimed: bool,
    is_failing: bool,
    aside: Aside<I, O>,
}

/// The requests that have met a lock.
struct Aside<I, O> {
    /// The parts of batches that are still being halved, followed by single locked requests.
    batches: VecDeque<Vec<Request<I, O>>>,
    /// Has an entry for each entity with a request that is set aside. Its later requests wait here,
    /// so that they neither overtake that one nor block another batch.
    later: HashMap<EntityId, VecDeque<Request<I, O>>>,
    has_worker: bool,
}

struct Request<I, O> {
    entity: EntityId,
    input: I,
    bytes: usize,
    since: Instant,
    caller: Caller<O>,
    /// Set once the request has met a lock, so that it keeps no other grain from being admitted.
    stall: Option<Stall>,
}

impl<I, O> Request<I, O> {
    fn is_expired(&self, now: Instant) -> bool {
        self.caller.is_closed() || now >= self.since + STORE_TIMEOUT
    }
}

impl<I, O> Aside<I, O> {
    fn add(&mut self, requests: Vec<Request<I, O>>) {
        let mut batch = Vec::new();
        for request in requests {
            match self.later.entry(request.entity.clone()) {
                Entry::Occupied(mut later) => later.get_mut().push_back(request),
                Entry::Vacant(entry) => {
                    entry.insert(VecDeque::new());
                    batch.push(request);
                }
            }
        }
        self.batches.push_front(batch);
    }

    /// Gives the entity's next request its turn, after the previous one has ended.
    fn advance(&mut self, entity: &EntityId) {
        match self.later.get_mut(entity).and_then(VecDeque::pop_front) {
            Some(next) => self.batches.push_back(vec![next]),
            None => drop(self.later.remove(entity)),
        }
    }

    /// Fails the expired requests and takes the next batch. Retires the worker if there is none.
    fn take(&mut self) -> Option<Vec<Request<I, O>>> {
        let now = time::now();
        loop {
            let mut expired = Vec::new();
            for batch in &mut self.batches {
                expired.extend(batch.extract_if(.., |request| request.is_expired(now)));
            }
            if expired.is_empty() {
                break;
            }
            for request in expired {
                self.advance(&request.entity);
                drop(request.caller.send(Err(locked())));
            }
        }
        self.batches.retain(|batch| !batch.is_empty());
        self.has_worker = !self.batches.is_empty();
        self.batches.pop_front()
    }
}

impl<I: Clone + Send + 'static, O: Send + 'static> Batcher<I, O> {
    pub(super) fn new(
        store: &Arc<dyn Store>,
        pulse: &Arc<Pulse>,
        admission: &Arc<Admission>,
        max_workers: usize,
        run: Run<I, O>,
    ) -> Arc<Self> {
        let state = Mutex::new(State {
            queue: VecDeque::new(),
            workers: 0,
            is_claimed: false,
            is_failing: false,
            aside: Aside {
                batches: VecDeque::new(),
                later: HashMap::new(),
                has_worker: false,
            },
        });
        Arc::new(Self {
            store: Arc::clone(store),
            pulse: Arc::clone(pulse),
            admission: Arc::clone(admission),
            run,
            max_workers,
            state,
        })
    }

    /// Queues a request at once, so that the future need not keep the input.
    pub(super) fn submit(
        self: &Arc<Self>,
        entity: EntityId,
        input: I,
        bytes: usize,
    ) -> impl Future<Output = Result<O, StoreError>> + use<I, O> {
        let (caller, result) = oneshot::channel();
        let needs_worker = {
            let mut state = self.state.lock();
            state.queue.push_back(Request {
                entity,
                input,
                bytes,
                since: time::now(),
                caller,
                stall: None,
            });
            let needs_worker = !state.is_claimed
                && state.workers < self.max_workers
                && state.queue.len() > state.workers * WORKER_THRESHOLD;
            state.workers += usize::from(needs_worker);
            state.is_claimed |= needs_worker;
            needs_worker
        };
        if needs_worker {
            task::spawn(Arc::clone(self).work());
        }
        let lost = |_| StoreError::new(StoreErrorKind::OutcomeUnknown, "the store gave no result");
        result.map(move |result| result.map_err(lost)?)
    }

    async fn work(self: Arc<Self>) {
        while let Some(batch) = self.take() {
            let is_shared = batch.len() > 1;
            match self.attempt(batch).await {
                Err(batch) => self.set_aside(batch),
                // Lets the entities queue their next writes, which makes the next batch larger.
                Ok(()) if is_shared => task::yield_now().await,
                Ok(()) => {}
            }
        }
    }

    /// Runs a batch and replies to its callers, or returns it if it has met a lock.
    async fn attempt(&self, batch: Vec<Request<I, O>>) -> Result<(), Vec<Request<I, O>>> {
        let inputs: Vec<_> = batch.iter().map(|request| request.input.clone()).collect();
        let operation = async { (self.run)(&*self.store, inputs).await };
        let result = bounded(IN_BATCH.scope((), operation)).await;
        if result.as_ref().is_err_and(is_locked) {
            self.pulse.beat();
            return Err(batch);
        }
        let was_failing = std::mem::replace(&mut self.state.lock().is_failing, result.is_err());
        match result {
            Ok(outputs) => {
                self.pulse.beat();
                if was_failing {
                    tracing::info!("store recovered");
                }
                for (request, output) in batch.into_iter().zip(outputs) {
                    drop(request.caller.send(Ok(output)));
                }
            }
            Err(error) => {
                if !was_failing {
                    tracing::error!(error = %Sanitized(&error), "store operation failed");
                }
                for request in batch {
                    drop(request.caller.send(Err(error.clone())));
                }
            }
        }
        Ok(())
    }

    fn set_aside(self: &Arc<Self>, mut batch: Vec<Request<I, O>>) {
        for request in &mut batch {
            request.stall = Some(self.admission.stall());
        }
        let had_worker = {
            let aside = &mut self.state.lock().aside;
            aside.add(batch);
            std::mem::replace(&mut aside.has_worker, true)
        };
        if !had_worker {
            task::spawn(Arc::clone(self).work_aside());
        }
    }

    /// Runs one statement at a time, so that locked rows cannot occupy all connections.
    async fn work_aside(self: Arc<Self>) {
        loop {
            let Some(batch) = self.state.lock().aside.take() else {
                return;
            };
            let entities: Vec<_> = batch.iter().map(|request| request.entity.clone()).collect();
            match self.attempt(batch).await {
                Ok(()) => {
                    let aside = &mut self.state.lock().aside;
                    entities.iter().for_each(|entity| aside.advance(entity));
                }
                Err(mut batch) if batch.len() > 1 => {
                    let second_half = batch.split_off(batch.len() / 2);
                    let aside = &mut self.state.lock().aside;
                    aside.batches.push_front(second_half);
                    aside.batches.push_front(batch);
                }
                Err(single) => {
                    let is_halving = {
                        let batches = &mut self.state.lock().aside.batches;
                        batches.push_back(single);
                        batches.iter().any(|batch| batch.len() > 1)
                    };
                    // Each attempt adds an error to the server's log.
                    if !is_halving {
                        time::sleep(STORE_RETRY).await;
                    }
                }
            }
        }
    }

    /// Takes the next batch, sorted by entity so that transactions lock rows in the same order.
    /// Retires the worker if there is none.
    fn take(&self) -> Option<Vec<Request<I, O>>> {
        let mut batch = Vec::new();
        let mut entities = HashSet::new();
        let mut bytes = 0;
        let now = time::now();
        let mut state = self.state.lock();
        state.is_claimed = false;
        while batch.len() < STORE_BATCH
            && bytes < STORE_BATCH_BYTES
            && let Some(mut request) = state.queue.pop_front()
        {
            if request.is_expired(now) {
                drop(
                    request
                        .caller
                        .send(Err(unavailable("timed out in the request queue"))),
                );
            } else if let Some(later) = state.aside.later.get_mut(&request.entity) {
                request.stall = Some(self.admission.stall());
                later.push_back(request);
            } else if entities.insert(request.entity.clone()) {
                bytes += request.bytes;
                batch.push(request);
            } else {
                state.queue.push_front(request);
                break;
            }
        }
        if batch.is_empty() {
            state.workers -= 1;
            return None;
        }
        drop(state);
        batch.sort_unstable_by(|a, b| a.entity.cmp(&b.entity));
        Some(batch)
    }
}
