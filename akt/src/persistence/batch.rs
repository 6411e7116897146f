//! Group commit: requests that arrive during one transaction share the next.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::journal::{bounded, unavailable};
use super::store::{EntityId, Store, StoreFuture};
use super::{StoreError, StoreErrorKind};
use crate::base::limits::{STORE_BATCH, STORE_BATCH_BYTES, STORE_TIMEOUT};
use crate::base::time::{self, Instant, Pulse};
use crate::dispatch::task;

/// The queue length, per running transaction, that justifies the cost of another.
const WORKER_THRESHOLD: usize = 32;

type Run<I, O> = fn(&dyn Store, Vec<I>) -> StoreFuture<'_, Vec<O>>;
type Caller<O> = oneshot::Sender<Result<O, StoreError>>;

/// Each activation has at most one request here, which bounds the queue.
pub(super) struct Batcher<I, O> {
    store: Arc<dyn Store>,
    pulse: Arc<Pulse>,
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
}

struct Request<I, O> {
    entity: EntityId,
    input: I,
    bytes: usize,
    since: Instant,
    caller: Caller<O>,
}

impl<I: Send + 'static, O: Send + 'static> Batcher<I, O> {
    pub(super) fn new(
        store: &Arc<dyn Store>,
        pulse: &Arc<Pulse>,
        max_workers: usize,
        run: Run<I, O>,
    ) -> Arc<Self> {
        let state = Mutex::new(State {
            queue: VecDeque::new(),
            workers: 0,
            is_claimed: false,
            is_failing: false,
        });
        Arc::new(Self {
            store: Arc::clone(store),
            pulse: Arc::clone(pulse),
            run,
            max_workers,
            state,
        })
    }

    pub(super) async fn submit(
        self: &Arc<Self>,
        entity: EntityId,
        input: I,
        bytes: usize,
    ) -> Result<O, StoreError> {
        let (caller, result) = oneshot::channel();
        let needs_worker = {
            let mut state = self.state.lock();
            state.queue.push_back(Request {
                entity,
                input,
                bytes,
                since: time::now(),
                caller,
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
        result.await.map_err(lost)?
    }

    async fn work(self: Arc<Self>) {
        while let Some((inputs, callers)) = self.take() {
            let result = bounded(async { (self.run)(&*self.store, inputs).await }).await;
            let is_shared = callers.len() > 1;
            let was_failing = std::mem::replace(&mut self.state.lock().is_failing, result.is_err());
            match result {
                Ok(outputs) => {
                    self.pulse.beat();
                    if was_failing {
                        tracing::info!("store recovered");
                    }
                    for (caller, output) in callers.into_iter().zip(outputs) {
                        drop(caller.send(Ok(output)));
                    }
                    // Lets the entities queue their next writes, which makes the next batch larger.
                    if is_shared {
                        task::yield_now().await;
                    }
                }
                Err(error) => {
                    if !was_failing {
                        tracing::error!(%error, "store operation failed");
                    }
                    for caller in callers {
                        drop(caller.send(Err(error.clone())));
                    }
                }
            }
        }
    }

    /// Takes the next batch, sorted by entity so that transactions lock rows in the same order.
    /// Retires the worker if there is none.
    fn take(&self) -> Option<(Vec<I>, Vec<Caller<O>>)> {
        let (mut batch, mut entities, mut bytes) = (Vec::new(), HashSet::new(), 0);
        let now = time::now();
        let mut state = self.state.lock();
        state.is_claimed = false;
        while batch.len() < STORE_BATCH
            && bytes < STORE_BATCH_BYTES
            && let Some(request) = state.queue.pop_front()
        {
            if request.caller.is_closed() || now >= request.since + STORE_TIMEOUT {
                drop(
                    request
                        .caller
                        .send(Err(unavailable("timed out in the request queue"))),
                );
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
        Some(
            batch
                .into_iter()
                .map(|request| (request.input, request.caller))
                .unzip(),
        )
    }
}
