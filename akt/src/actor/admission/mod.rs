//! Admission control for durable grains.
//!
//! Each load and write holds a [`Permit`]. While there are fewer than the [limit](limit), nothing
//! waits. Beyond it, a grain waits in a [`Lane`] before it is activated or starts a handler that may
//! write. Nothing has been spent on its calls at that point, so they can still be
//! [refused](overload). Within a lane, kinds take turns, and so do asks and tells.
//!
//! No permit is held while user code runs, so the lanes always drain and cannot cause a deadlock.
//! Heartbeats, leases, probes and projections take no permits.
//!
//! The lock is a leaf: waiters are called, and permits dropped, only after it is released.

#![cfg_attr(
    not(all(feature = "cluster", feature = "persistence")),
    allow(dead_code, unused_imports)
)]

mod lane;
mod limit;
pub(crate) mod overload;
mod queue;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use self::lane::{Class, LaneQueues};
pub(crate) use self::limit::Operation;
use self::limit::{Limit, Sample};
use self::overload::would_wait_too_long;
use self::queue::Queued;
use crate::actor::SendFault;
use crate::actor::call::time_budget::TimeBudget;
use crate::base::limits::{ADMISSION_LAG, ADMISSION_PACE, STORE_TIMEOUT};
use crate::base::time::{self, Instant};
use crate::dispatch::task::{self, Handle};

/// How often waiting calls are checked for expiry while no operation ends.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// While the other lanes are behind, one in this many admissions may still be an activation. So a
/// backlog of wakeups does not lock out all new callers, and still shrinks.
const ACTIVATION_SHARE: u32 = 64;

/// The reason for which a grain waits. The lanes are served in turn, so none can starve another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lane {
    /// A call needs a new activation.
    Activation,
    /// A due reminder or durable send needs a new activation.
    Wakeup,
    /// An active grain has a message that may write.
    Write,
}

impl Lane {
    const ALL: [Self; 3] = [Self::Activation, Self::Wakeup, Self::Write];

    fn next(self) -> Self {
        match self {
            Self::Activation => Self::Wakeup,
            Self::Wakeup => Self::Write,
            Self::Write => Self::Activation,
        }
    }
}

/// A grain that waits in a lane. Exactly one of these methods ends its wait.
pub(crate) trait Waiter: Send + Sync {
    fn admit(self: Arc<Self>, permit: Permit, since: Instant);

    /// Refuses the calls that have waited too long.
    fn shed(self: Arc<Self>) -> Remaining;

    /// The store has not responded for as long as a call may wait.
    fn time_out(self: Arc<Self>);
}

/// The calls that a waiter has after [`Waiter::shed`].
pub(crate) enum Remaining {
    None,
    /// It keeps its place. This is the budget of the first call.
    Calls(Option<TimeBudget>),
}

/// The admission control of one system.
pub(crate) struct Admission {
    runtime: Handle,
    state: Mutex<State>,
    /// A copy of [`State::is_saturated`] for the path of each message.
    is_saturated: AtomicBool,
    /// Whether [`State::scheduling`] is set.
    is_behind: AtomicBool,
    released: Notify,
}

struct State {
    limit: Limit,
    permits: u32,
    /// Operations that wait for a locked row. They put no load on the store.
    stalled: u32,
    activations: LaneQueues,
    wakeups: LaneQueues,
    writes: LaneQueues,
    next_lane: Lane,
    /// The admissions since the last one in the lane for activations.
    since_activation: u32,
    /// The task that serves the lanes is running. It exists while any waiter does.
    is_serving: bool,
    last_success: Instant,
    /// The last long wait of a call to an idle grain, or of an unread HTTP request. It shows that the
    /// node's threads are behind.
    scheduling: Option<SchedulingDelay>,
}

#[derive(Clone, Copy)]
struct SchedulingDelay {
    delay: Duration,
    observed: Instant,
}

/// The next action of the task that serves the lanes.
enum Action {
    Admit(Queued, Permit),
    Shed(Lane, Queued),
    TimeOut(Queued),
    Wait,
    Finish,
}

impl State {
    fn lane(&mut self, lane: Lane) -> &mut LaneQueues {
        match lane {
            Lane::Activation => &mut self.activations,
            Lane::Wakeup => &mut self.wakeups,
            Lane::Write => &mut self.writes,
        }
    }

    fn has_waiters(&self) -> bool {
        self.activations.has_waiters() || self.wakeups.has_waiters() || self.writes.has_waiters()
    }

    fn is_overloaded(&self, now: Instant) -> bool {
        self.activations.is_overloaded(now) || self.writes.is_overloaded(now)
    }

    fn has_capacity(&self) -> bool {
        let running = self.permits.saturating_sub(self.stalled);
        self.limit.allows_more_than(running)
    }

    /// Returns `true` if new work must wait, which includes waiting for earlier work.
    fn is_saturated(&self) -> bool {
        self.has_waiters() || !self.has_capacity()
    }

    /// Records that a call has expired after it was admitted.
    fn note_late(&mut self, budget: TimeBudget, now: Instant) {
        for lane in Lane::ALL {
            self.lane(lane).note_late(budget, now);
        }
        // A call waits for a thread several times, so it can be late although no single wait exceeds its timeout.
        let has_waited_for_threads = self.scheduling.is_some_and(|last| {
            now <= last.observed + budget.used(now) && would_wait_too_long(budget, last.delay)
        });
        if has_waited_for_threads {
            self.writes.overload.note_expired(budget, now);
        }
    }

    fn admit_next(&mut self, now: Instant) -> Option<Queued> {
        // An activation can lead to any amount of work in the other lanes, as a saga does. That work
        // cannot be refused, so new activations must wait until it has caught up.
        let longest = self.wakeups.oldest(now).max(self.writes.oldest(now));
        let is_behind = longest > self.activations.oldest(now) + ADMISSION_LAG;
        let may_activate = !is_behind || self.since_activation >= ACTIVATION_SHARE;
        for _ in Lane::ALL {
            let lane = self.next_lane;
            self.next_lane = lane.next();
            if lane == Lane::Activation && !may_activate {
                continue;
            }
            if let Some(queued) = self.lane(lane).admit(now) {
                self.since_activation = match lane {
                    Lane::Activation => 0,
                    Lane::Wakeup | Lane::Write => self.since_activation.saturating_add(1),
                };
                return Some(queued);
            }
        }
        None
    }
}

impl Admission {
    pub(crate) fn new(runtime: Handle) -> Self {
        let now = time::now();
        Self {
            runtime,
            state: Mutex::new(State {
                limit: Limit::default(),
                permits: 0,
                stalled: 0,
                activations: LaneQueues::default(),
                wakeups: LaneQueues::default(),
                writes: LaneQueues::default(),
                next_lane: Lane::Activation,
                since_activation: 0,
                is_serving: false,
                last_success: now,
                scheduling: None,
            }),
            is_saturated: AtomicBool::new(false),
            is_behind: AtomicBool::new(false),
            released: Notify::new(),
        }
    }

    pub(crate) fn is_saturated(&self) -> bool {
        self.is_saturated.load(Ordering::Relaxed)
    }

    /// Returns `false` while the node keeps up. It takes no lock.
    pub(crate) fn may_refuse(&self) -> bool {
        self.is_saturated() || self.is_behind.load(Ordering::Relaxed)
    }

    /// Changes the state, and then starts or wakes the task that serves the lanes if it has work.
    fn update<R>(self: &Arc<Self>, change: impl FnOnce(&mut State) -> R) -> R {
        let mut state = self.state.lock();
        let had_capacity = state.has_capacity();
        let result = change(&mut state);
        if self.is_saturated() != state.is_saturated() {
            self.is_saturated
                .store(state.is_saturated(), Ordering::Relaxed);
        }
        if state.is_serving {
            if !had_capacity && state.has_capacity() {
                self.released.notify_one();
            }
        } else if state.has_waiters() {
            state.is_serving = true;
            drop(state);
            task::spawn_on(&self.runtime, Arc::clone(self).serve());
        }
        result
    }

    fn permit(self: &Arc<Self>, state: &mut State, budget: Option<TimeBudget>) -> Permit {
        state.permits += 1;
        Permit {
            admission: Arc::clone(self),
            since: time::now(),
            concurrency: state.permits,
            budget,
            succeeded: None,
        }
    }

    /// Returns a permit regardless of the limit, for work that cannot wait or be refused.
    pub(crate) fn force(self: &Arc<Self>, budget: Option<TimeBudget>) -> Permit {
        self.update(|state| self.permit(state, budget))
    }

    /// Returns a permit if nothing has to wait, and otherwise queues the waiter.
    ///
    /// # Errors
    /// Fails if the call would miss its deadline, or if the lane is full and the message can be
    /// returned.
    pub(crate) fn enter(
        self: &Arc<Self>,
        kind: &'static str,
        request: Request,
        waiter: impl FnOnce() -> Arc<dyn Waiter>,
    ) -> Result<Option<Permit>, SendFault> {
        self.update(|state| {
            if !state.is_saturated() {
                return Ok(Some(self.permit(state, request.budget)));
            }
            let now = time::now();
            let class = Class {
                is_ask: request.is_ask,
                kind,
            };
            let lane = state.lane(request.lane);
            let is_full = lane.queue(class).is_full(now);
            match request.budget {
                Some(budget) if is_full || lane.refuses(class, budget, now) => {
                    return Err(SendFault::Overloaded);
                }
                None if request.is_returnable && is_full => return Err(SendFault::MailboxFull),
                _ => lane.push(class, waiter(), request.budget, now),
            }
            Ok(None)
        })
    }

    /// Returns a future if a sender should wait before it adds a tell to `lane`. The sender waits in
    /// the lane itself, so it gets its turn however many others keep arriving. A sender that was
    /// refused because its queue is full gets a future too, so that it does not spin.
    pub(crate) fn pace(
        self: &Arc<Self>,
        lane: Lane,
        kind: &'static str,
    ) -> Option<impl Future<Output = ()> + use<>> {
        if !self.is_saturated() {
            return None;
        }
        self.update(|state| {
            let lane = state.lane(lane);
            let now = time::now();
            let is_ask_refused = lane.queue(Class::asks(kind)).is_full(now);
            let class = Class {
                is_ask: is_ask_refused,
                kind,
            };
            let queue = lane.queue(class);
            (queue.len() >= ADMISSION_PACE || queue.is_full(now)).then(|| Marker::push(lane, class))
        })
    }

    /// Stops counting one operation toward the limit, until the guard is dropped.
    pub(crate) fn stall(self: &Arc<Self>) -> Stall {
        self.update(|state| state.stalled += 1);
        Stall(Arc::clone(self))
    }

    /// Judges a call that has waited only for the node, because it has just been read, or has reached a
    /// grain with nothing else to do. Returns `true` if it must be refused.
    pub(crate) fn sheds(&self, budget: TimeBudget, now: Instant) -> bool {
        let delay = budget.used(now);
        if !would_wait_too_long(budget, delay) {
            return false;
        }
        let state = &mut *self.state.lock();
        state.scheduling = Some(SchedulingDelay {
            delay,
            observed: now,
        });
        self.is_behind.store(true, Ordering::Relaxed);
        state.writes.overload.sheds(budget, now)
    }

    /// Returns `true` if a new call to an active grain would be refused later, at a higher cost.
    pub(crate) fn refuses(&self, kind: &'static str, budget: TimeBudget, may_write: bool) -> bool {
        if !self.may_refuse() {
            return false;
        }
        let now = time::now();
        let state = &mut *self.state.lock();
        let is_old = |last: &mut SchedulingDelay| now > last.observed + POLL_INTERVAL;
        if state.scheduling.take_if(is_old).is_some() {
            self.is_behind.store(false, Ordering::Relaxed);
        }
        let delay = state.scheduling.map_or(Duration::ZERO, |last| last.delay);
        (state.writes.overload.applies_to(budget, now) && would_wait_too_long(budget, delay))
            || (may_write && state.writes.refuses(Class::asks(kind), budget, now))
    }

    pub(crate) fn refuses_activation(&self, kind: &'static str, budget: TimeBudget) -> bool {
        if !self.is_saturated() {
            return false;
        }
        let activations = &mut self.state.lock().activations;
        activations.refuses(Class::asks(kind), budget, time::now())
    }

    async fn serve(self: Arc<Self>) {
        loop {
            tokio::task::consume_budget().await;
            match self.update(|state| self.next_action(state)) {
                Action::Admit(queued, permit) => queued.waiter.admit(permit, queued.since),
                Action::Shed(lane, mut queued) => {
                    if let Remaining::Calls(budget) = Arc::clone(&queued.waiter).shed() {
                        queued.budget = budget;
                        self.update(|state| state.lane(lane).push_front(queued));
                    }
                }
                Action::TimeOut(queued) => queued.waiter.time_out(),
                Action::Wait => drop(time::within(POLL_INTERVAL, self.released.notified()).await),
                Action::Finish => return,
            }
        }
    }

    fn next_action(self: &Arc<Self>, state: &mut State) -> Action {
        let now = time::now();
        // A long wait alone is no reason to fail a call that was accepted.
        let is_silent = now.saturating_duration_since(state.last_success) >= STORE_TIMEOUT;
        for lane in Lane::ALL {
            let queues = state.lane(lane);
            if let Some(queued) = queues.shed(now) {
                return Action::Shed(lane, queued);
            }
            if is_silent && let Some(queued) = queues.take_overdue(now) {
                return Action::TimeOut(queued);
            }
        }
        if !state.has_capacity() && state.has_waiters() {
            return Action::Wait;
        }
        let Some(queued) = state.admit_next(now) else {
            state.is_serving = false;
            Lane::ALL
                .into_iter()
                .for_each(|lane| state.lane(lane).shrink());
            return Action::Finish;
        };
        let permit = self.permit(state, queued.budget);
        Action::Admit(queued, permit)
    }
}

/// What a grain asks of [`Admission::enter`].
#[derive(Clone, Copy)]
pub(crate) struct Request {
    pub(crate) lane: Lane,
    pub(crate) budget: Option<TimeBudget>,
    pub(crate) is_ask: bool,
    /// The message can be returned to its sender, which has not been told yet that it was sent.
    pub(crate) is_returnable: bool,
}

/// Counts one store operation toward the limit until it is dropped.
pub(crate) struct Permit {
    admission: Arc<Admission>,
    since: Instant,
    concurrency: u32,
    budget: Option<TimeBudget>,
    succeeded: Option<Operation>,
}

impl Permit {
    /// Releases the permit, and lets the operation's duration adjust the limit.
    pub(crate) fn succeed(mut self, operation: Operation) {
        self.succeeded = Some(operation);
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let now = time::now();
        self.admission.update(|state| {
            state.permits -= 1;
            if let Some(operation) = self.succeeded {
                let sample = Sample {
                    operation,
                    duration: now.saturating_duration_since(self.since),
                    concurrency: self.concurrency,
                    budget: self.budget.map(TimeBudget::for_concurrency),
                    is_overloaded: state.is_overloaded(now),
                };
                state.limit.update(&sample, now);
                state.last_success = now;
                if let Some(budget) = self.budget.filter(|budget| budget.is_spent(now)) {
                    state.note_late(budget, now);
                }
            }
        });
    }
}

/// See [`Admission::stall`].
pub(crate) struct Stall(Arc<Admission>);

impl Drop for Stall {
    fn drop(&mut self) {
        self.0.update(|state| state.stalled -= 1);
    }
}

/// A waiter that only reports, by being dropped, that it has reached the front of its lane.
struct Marker {
    _reached: oneshot::Sender<()>,
}

impl Marker {
    fn push(lane: &mut LaneQueues, class: Class) -> impl Future<Output = ()> + use<> {
        let (sender, reached) = oneshot::channel();
        lane.push(
            class,
            Arc::new(Self { _reached: sender }),
            None,
            time::now(),
        );
        async { drop(reached.await) }
    }
}

impl Waiter for Marker {
    fn admit(self: Arc<Self>, _: Permit, _: Instant) {}

    fn shed(self: Arc<Self>) -> Remaining {
        Remaining::None
    }

    fn time_out(self: Arc<Self>) {}
}
