//! Group commit: requests that arrive during one transaction share the next. The [`schedule`]
//! decides when that one starts.
//!
//! A store may give up on a batch because a row is locked. Such a batch is set aside, so that later
//! ones proceed. One more task halves it until the locked entities are alone, and retries those.
//!
//! A store may also fail a batch [only for](StoreError::only_for) some entities, whose shard is down.
//! Those are not set aside, because they would keep their load permits and their transactions' locks.

mod schedule;

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

pub(in crate::persistence) use self::schedule::Concurrency;
use self::schedule::{Running, Schedule};
use super::Journal;
use crate::actor::admission::{Admission, Stall};
use crate::base::limits::{STORE_BATCH, STORE_BATCH_BYTES, STORE_RETRY, STORE_TIMEOUT};
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant, Pulse};
use crate::dispatch::{Handle, Linger, LingerLimit, task};
use crate::persistence::store::{
    DueBy, EntityId, RecordId, Store, StoreFuture, Write, bounded, lock_wait, unavailable,
};
use crate::persistence::{StoreError, StoreErrorKind};

/// From this size on, the fixed cost of a statement is a small part of its batch's.
const LINGER: LingerLimit = LingerLimit {
    items: 64,
    time_per_caller: Duration::from_millis(1),
    time: Duration::from_millis(20),
};

/// Fewer callers do not wait, and more do not wait longer.
const LINGER_CALLERS: RangeInclusive<usize> = 3..=20;

type Run<I, O> = fn(&dyn Store, Vec<I>) -> StoreFuture<'_, Vec<O>>;
type Caller<O> = oneshot::Sender<Result<O, StoreError>>;

/// What a request passes to the store.
pub(in crate::persistence) trait Input: Clone + Send + 'static {
    /// Whether a batch may hold only one request of each entity.
    const IS_EXCLUSIVE: bool = true;

    fn writes(&self) -> &[Write] {
        &[]
    }

    /// Returns `true` if this writes or looks up one of `entities`.
    fn involves(&self, entities: &HashSet<EntityId>) -> bool {
        let mut writes = self.writes().iter();
        writes.any(|write| entities.contains(&write.entity))
    }

    /// Returns a bit for each slice that this appends events to, in any kind.
    fn slices(&self) -> u64 {
        let appends = self.writes().iter().filter(|it| !it.events.is_empty());
        appends.fold(0, |slices, write| slices | (1 << write.entity.slice()))
    }
}

impl Input for super::epochs::Raise {}
impl Input for EntityId {}
impl Input for DueBy {}
impl Input for RecordId {}

impl Input for Vec<RecordId> {
    // Each attempt of a grain's tasks reads its own record.
    const IS_EXCLUSIVE: bool = false;

    fn involves(&self, entities: &HashSet<EntityId>) -> bool {
        self.iter().any(|record| entities.contains(&record.entity))
    }
}

impl Input for Write {
    fn writes(&self) -> &[Write] {
        std::slice::from_ref(self)
    }
}

impl Input for Vec<Write> {
    fn writes(&self) -> &[Write] {
        self
    }
}

/// Each activation, and each attempt of a task, has at most one request here, which bounds the queue.
pub(in crate::persistence) struct Batcher<I, O> {
    store: Arc<dyn Store>,
    pulse: Arc<Pulse>,
    admission: Arc<Admission>,
    dispatcher: Handle,
    run: Run<I, O>,
    state: Mutex<State<I, O>>,
}

struct State<I, O> {
    queue: VecDeque<Request<I, O>>,
    workers: usize,
    /// A worker is about to take from the queue, so no other is needed yet.
    is_claimed: bool,
    /// A worker waits for the queue to grow, and no other may take from it.
    is_lingering: bool,
    /// The size of the latest batch, or a decaying share of a larger one before it.
    recent_size: usize,
    /// A task will check the queue once its first request has waited long enough.
    has_timer: bool,
    is_failing: bool,
    schedule: Schedule,
    held: Held<I, O>,
    aside: Aside<I, O>,
}

/// The requests that return to the front of the queue when a batch ends.
struct Held<I, O> {
    requests: Vec<Request<I, O>>,
    entities: HashSet<EntityId>,
    has_events: bool,
}

struct Batch<I, O> {
    requests: Vec<Request<I, O>>,
    running: Arc<Running>,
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
    slices: u64,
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

impl<I, O> State<I, O> {
    /// Holds the queued requests that need an entity or a slice of a running batch.
    ///
    /// If one write waits for a slice, all writes with events do. Otherwise, busy slices would split
    /// into many small batches, which cost more CPU time and wait longer for other nodes' locks.
    fn hold_conflicts(&mut self) {
        let schedule = &self.schedule;
        let held = &mut self.held;
        let mut slices = self.queue.iter().map(|request| request.slices);
        held.has_events |= slices.any(|slices| schedule.is_appending(slices));
        for request in std::mem::take(&mut self.queue) {
            if (held.has_events && request.slices != 0)
                || schedule.is_running(&request.entity)
                || held.entities.contains(&request.entity)
            {
                held.entities.insert(request.entity.clone());
                held.requests.push(request);
            } else {
                self.queue.push_back(request);
            }
        }
    }

    /// Estimates the number of callers, or returns `None` if the worker must not wait for them.
    fn begin_linger(&mut self) -> Option<usize> {
        let callers = self.queue.len().max(self.recent_size);
        let is_overdue = time::now() >= self.queue.front()?.since + LINGER.time;
        if self.is_lingering || is_overdue || callers < *LINGER_CALLERS.start() {
            return None;
        }
        self.is_lingering = true;
        Some(callers)
    }

    fn release_held(&mut self) {
        while let Some(request) = self.held.requests.pop() {
            self.queue.push_front(request);
        }
        self.held.entities.clear();
        self.held.has_events = false;
    }

    /// Returns the time until the next batch may start, or `None` if time alone starts none.
    fn next_start(&mut self, now: Instant) -> Option<Duration> {
        if self.is_lingering || self.schedule.is_full() {
            return None;
        }
        if self.schedule.is_pacing() {
            self.hold_conflicts();
        }
        let waited = now.saturating_duration_since(self.queue.front()?.since);
        Some(self.schedule.delay(self.queue.len(), waited))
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
                drop(request.caller.send(Err(StoreError::locked())));
            }
        }
        self.batches.retain(|batch| !batch.is_empty());
        self.has_worker = !self.batches.is_empty();
        self.batches.pop_front()
    }
}

impl<I: Input, O: Send + 'static> Batcher<I, O> {
    pub(in crate::persistence) fn new(
        store: &Arc<dyn Store>,
        pulse: &Arc<Pulse>,
        journal: &Journal,
        concurrency: Concurrency,
        run: Run<I, O>,
    ) -> Arc<Self> {
        let state = Mutex::new(State {
            queue: VecDeque::new(),
            workers: 0,
            is_claimed: false,
            is_lingering: false,
            recent_size: 0,
            has_timer: false,
            is_failing: false,
            schedule: Schedule::new(concurrency, store.concurrent_commits(), time::now()),
            held: Held {
                requests: Vec::new(),
                entities: HashSet::new(),
                has_events: false,
            },
            aside: Aside {
                batches: VecDeque::new(),
                later: HashMap::new(),
                has_worker: false,
            },
        });
        Arc::new(Self {
            store: Arc::clone(store),
            pulse: Arc::clone(pulse),
            admission: Arc::clone(&journal.admission),
            dispatcher: journal.dispatcher.clone(),
            run,
            state,
        })
    }

    /// Queues a request at once, so that the future need not keep the input.
    pub(in crate::persistence) fn submit(
        self: &Arc<Self>,
        entity: EntityId,
        input: I,
        bytes: usize,
    ) -> impl Future<Output = Result<O, StoreError>> + use<I, O> {
        let (caller, result) = oneshot::channel();
        let slices = input.slices();
        let mut state = self.state.lock();
        state.queue.push_back(Request {
            entity,
            input,
            bytes,
            slices,
            since: time::now(),
            caller,
            stall: None,
        });
        self.add_worker_if_needed(state);
        let lost = |_| StoreError::new(StoreErrorKind::OutcomeUnknown, "the store gave no result");
        result.map(move |result| result.map_err(lost)?)
    }

    fn add_worker_if_needed(self: &Arc<Self>, mut state: MutexGuard<'_, State<I, O>>) {
        let schedule = &state.schedule;
        let queued = state.queue.len();
        let has_taker = state.is_claimed || state.is_lingering;
        if !has_taker && schedule.needs_worker(state.workers, queued, state.has_timer) {
            state.workers += 1;
            state.is_claimed = true;
            drop(state);
            task::spawn(Arc::clone(self).work());
        }
    }

    async fn check_queue_after(self: Arc<Self>, delay: Duration) {
        time::sleep(delay).await;
        let mut state = self.state.lock();
        state.has_timer = false;
        self.add_worker_if_needed(state);
    }

    async fn work(self: Arc<Self>) {
        let mut linger = Linger::new(&self.dispatcher, LINGER);
        while let Some(Batch { requests, running }) = self.next_batch(&mut linger).await {
            let is_shared = requests.len() > 1;
            let groups = self.split_by_commit_group(requests).into_iter();
            let results = join_all(groups.map(|group| self.attempt(group))).await;
            // This comes before `finish`, so that no held request overtakes one that has met a lock.
            for requests in results.into_iter().filter_map(Result::err) {
                self.set_aside(requests);
            }
            self.finish(&running);
            // Lets the entities queue their next writes, which makes the next batch larger.
            if is_shared {
                task::yield_now().await;
            }
        }
    }

    /// Lets the queue grow while the node is busy, and then [takes](Self::take) a batch.
    async fn next_batch(self: &Arc<Self>, linger: &mut Linger) -> Option<Batch<I, O>> {
        let callers = linger
            .is_enabled()
            .then(|| self.state.lock().begin_linger());
        let Some(callers) = callers.flatten() else {
            return self.take();
        };
        linger.wait(callers, || self.state.lock().queue.len()).await;
        self.state.lock().is_lingering = false;
        let batch = self.take()?;
        // The other workers may have retired meanwhile, and one batch may not hold the whole queue.
        self.add_worker_if_needed(self.state.lock());
        Some(batch)
    }

    fn finish(&self, running: &Arc<Running>) {
        let store_limit = self.store.concurrent_commits();
        let now = time::now();
        let mut state = self.state.lock();
        state.schedule.finish(running, store_limit, now);
        state.release_held();
    }

    fn split_by_commit_group(&self, batch: Vec<Request<I, O>>) -> Vec<Vec<Request<I, O>>> {
        let group_of = |request: &Request<I, O>| match request.input.writes() {
            [] => 0,
            writes => self.store.commit_group(writes),
        };
        if batch.iter().all(|request| group_of(request) == 0) {
            return vec![batch];
        }
        let mut groups = BTreeMap::<u64, Vec<_>>::new();
        for request in batch {
            groups.entry(group_of(&request)).or_default().push(request);
        }
        groups.into_values().collect()
    }

    /// Runs a batch and replies to its callers, or returns those that remain if it has met a lock.
    async fn attempt(&self, mut batch: Vec<Request<I, O>>) -> Result<(), Vec<Request<I, O>>> {
        let result = loop {
            let inputs: Vec<_> = batch.iter().map(|request| request.input.clone()).collect();
            let operation = async { (self.run)(&*self.store, inputs).await };
            let result = bounded(lock_wait::as_batch(operation)).await;
            let Some(partial) = result.as_ref().err().and_then(StoreError::as_partial) else {
                break result;
            };
            let is_affected = |request: &mut Request<I, O>| {
                partial.entities.contains(&request.entity)
                    || request.input.involves(&partial.entities)
            };
            let size = batch.len();
            for request in batch.extract_if(.., is_affected) {
                drop(request.caller.send(Err(partial.source.clone())));
            }
            if batch.is_empty() {
                return Ok(());
            }
            if batch.len() == size {
                break result;
            }
        };
        if result.as_ref().is_err_and(StoreError::is_locked) {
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
            let mut ended: BTreeSet<_> =
                batch.iter().map(|request| request.entity.clone()).collect();
            let result = self.attempt(batch).await;
            for request in result.as_ref().err().into_iter().flatten() {
                ended.remove(&request.entity);
            }
            for entity in &ended {
                self.state.lock().aside.advance(entity);
            }
            match result {
                Ok(()) => {}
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
    /// Retires the worker if none may start.
    fn take(self: &Arc<Self>) -> Option<Batch<I, O>> {
        let now = time::now();
        let mut state = self.state.lock();
        state.is_claimed = false;
        let delay = state.next_start(now);
        if delay == Some(Duration::ZERO)
            && let Some(mut batch) = self.start_batch(&mut state, now)
        {
            drop(state);
            batch
                .requests
                .sort_unstable_by(|a, b| a.entity.cmp(&b.entity));
            return Some(batch);
        }
        state.workers -= 1;
        debug_assert!(
            state.workers > 0 || (state.queue.is_empty() && state.held.requests.is_empty()),
            "a request is left without a worker"
        );
        if let Some(delay) = delay
            && !delay.is_zero()
            && !state.has_timer
        {
            state.has_timer = true;
            drop(state);
            task::spawn(Arc::clone(self).check_queue_after(delay));
        }
        None
    }

    fn start_batch(&self, state: &mut State<I, O>, now: Instant) -> Option<Batch<I, O>> {
        let size = state.queue.len().min(STORE_BATCH);
        let mut requests = Vec::with_capacity(size);
        let mut running = Running::new(now);
        running.entities.reserve(size);
        while requests.len() < STORE_BATCH
            && running.bytes < STORE_BATCH_BYTES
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
            } else if running.entities.insert(request.entity.clone()) || !I::IS_EXCLUSIVE {
                running.bytes += request.bytes;
                running.slices |= request.slices;
                requests.push(request);
            } else {
                state.queue.push_front(request);
                break;
            }
        }
        if requests.is_empty() {
            return None;
        }
        let callers = requests.len().min(*LINGER_CALLERS.end());
        state.recent_size = callers.max(state.recent_size * 3 / 4);
        let running = state.schedule.start(running);
        Some(Batch { requests, running })
    }
}
