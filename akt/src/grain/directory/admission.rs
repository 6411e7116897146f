//! A grain directory's side of [admission control](crate::actor::admission).
//!
//! While the node is saturated, an inactive durable grain is *queued*: its slot holds its calls, as
//! in a handoff, and no actor exists yet. A held slot needs exactly one party that will activate or
//! remove it. For a queued grain, that is the task that clears the entry's `is_queued` flag.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use crate::actor::admission::overload::{has_waited_too_long, would_wait_too_long};
use crate::actor::admission::{Admission, Lane, Permit, Remaining, Request, Waiter};
use crate::actor::call::message_context::MessageContext;
use crate::actor::call::requester::{Requester, Verdict};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::message::AnyMessage;
use crate::actor::meter::Measure;
use crate::actor::reply::refused;
use crate::actor::{InboundCall, SendFault, StopKind, StoreError, StoreErrorKind};
use crate::base::time::{self, Instant};
use crate::grain::directory::activation::{Fault, Parcel};
use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;
use crate::grain::directory::slot::PORTION;
use crate::grain::handoff::{ViewEpoch, resolve};

/// An entry's part of admission control.
#[derive(Default)]
pub(in crate::grain) struct EntryAdmission {
    is_queued: AtomicBool,
    /// The grain was asked to stop while its calls were held.
    has_deferred_stop: AtomicBool,
    /// While the grain's mailbox is overloaded, how long the last call waited in it, in milliseconds.
    mailbox_delay: AtomicU32,
    /// Counts a new activation from its creation until it takes this permit for its load.
    permit: Mutex<Option<Box<Permit>>>,
}

impl EntryAdmission {
    pub(in crate::grain) fn take_permit(&self) -> Option<Permit> {
        self.permit.lock().take().map(|permit| *permit)
    }

    pub(in crate::grain) fn set_mailbox_delay(&self, delay: Duration) {
        let millis = u32::try_from(delay.as_millis()).unwrap_or(u32::MAX);
        // Load first to avoid invalidating the cache line on other cores.
        if self.mailbox_delay.load(Ordering::Relaxed) != millis {
            self.mailbox_delay.store(millis, Ordering::Relaxed);
        }
    }

    /// Takes a queued grain out of its lane. Returns `true` if the caller is now responsible for it.
    fn dequeue(&self) -> bool {
        self.is_queued.swap(false, Ordering::AcqRel)
    }
}

/// How an activation gets its permit.
pub(in crate::grain) enum Entrance {
    Ask(Request),
    Admitted(Permit),
}

impl Entrance {
    /// For messages that a slot has already accepted.
    pub(in crate::grain) const ACCEPTED: Self = Self::Ask(Request {
        lane: Lane::Activation,
        budget: None,
        is_ask: false,
        is_returnable: false,
    });

    /// For a grain that is started without a call.
    pub(in crate::grain) const WAKEUP: Self = Self::Ask(Request {
        lane: Lane::Wakeup,
        budget: None,
        is_ask: false,
        is_returnable: false,
    });
}

impl Parcel {
    fn budget(&mut self) -> Option<TimeBudget> {
        match self {
            Self::Message(message) => {
                let context = message.take_context()?;
                let budget = context.budget();
                message.set_context(context);
                budget
            }
            Self::Call(call) => call.budget(),
            Self::Activate => None,
        }
    }

    fn requester(&mut self) -> Option<Arc<dyn Requester>> {
        match self {
            Self::Message(message) => message.requester(),
            Self::Call(call) => call.requester(),
            Self::Activate => None,
        }
    }

    /// Only asks have a budget, so there is a caller to tell and no dead letter.
    fn refuse_overloaded(self) {
        let fault = SendFault::Overloaded.into();
        match self {
            Self::Message(message) => drop(refused(fault, || drop(message))),
            Self::Call(call) => call.refuse(fault),
            Self::Activate => {}
        }
    }
}

/// Attaches the caller's budget to a local message. A remote call has its own.
pub(in crate::grain) fn attach(message: &mut dyn AnyMessage, budget: TimeBudget) {
    let context = message.take_context().map(|context| *context);
    if let Some(context) = MessageContext::with_budget(context, Some(budget)) {
        message.set_context(Box::new(context));
    }
}

impl Host {
    /// Returns the admission control of a durable kind that this node hosts.
    pub(in crate::grain) fn admission(&self) -> Option<&Arc<Admission>> {
        self.admission.as_ref()
    }

    /// Refuses an ask for an inactive grain before it costs an entry.
    pub(in crate::grain) fn refuses_activation(&self) -> bool {
        let refuses = self.admission().zip(TimeBudget::current());
        let refuses = refuses.is_some_and(|(admission, budget)| {
            admission.refuses_activation(self.name.text, budget)
        });
        self.count_refused(None, usize::from(refuses));
        refuses
    }

    /// Refuses a local message that would wait too long, or describes the activation that it may need.
    #[inline]
    pub(in crate::grain) fn admit_message(
        &self,
        entry: &Entry,
        message: &mut dyn AnyMessage,
    ) -> Result<Entrance, SendFault> {
        if !self.vtable.is_durable {
            return Ok(Entrance::ACCEPTED);
        }
        let budget = TimeBudget::current();
        if let Some(budget) = budget {
            // The handler of a message with a context is not known before it is dequeued.
            let is_write = !message.is_special() && !message.is_read_only();
            if self.refuses(entry, budget, is_write) {
                return Err(SendFault::Overloaded);
            }
            attach(message, budget);
        }
        Ok(Entrance::Ask(Request {
            lane: Lane::Activation,
            budget,
            is_ask: budget.is_some() || message.is_ask(),
            is_returnable: true,
        }))
    }

    /// Like [`admit_message`](Self::admit_message), for a serialized call.
    #[inline]
    pub(in crate::grain) fn admit_call(
        &self,
        entry: &Entry,
        call: &mut InboundCall,
    ) -> Result<Entrance, SendFault> {
        if !self.vtable.is_durable {
            return Ok(Entrance::ACCEPTED);
        }
        let budget = call.start_budget();
        if budget.is_some_and(|budget| self.refuses(entry, budget, false)) {
            return Err(SendFault::Overloaded);
        }
        let is_wake = call.kind().is_wake();
        let lane = if is_wake {
            Lane::Wakeup
        } else {
            Lane::Activation
        };
        Ok(Entrance::Ask(Request {
            lane,
            budget,
            is_ask: !is_wake && call.sink.is_some(),
            is_returnable: false,
        }))
    }

    /// Gives the entry a permit for its activation, or queues it. Runs under the slot's lock.
    pub(in crate::grain) fn enter(
        &self,
        entry: &Arc<Entry>,
        claimed: Option<ViewEpoch>,
        entrance: Entrance,
    ) -> Result<(), Fault> {
        let Some(admission) = self.admission() else {
            return Ok(());
        };
        debug_assert!(
            !entry.admission.is_queued.load(Ordering::Acquire),
            "only the party that dequeues a grain activates it"
        );
        let waiter = || {
            // Set before the lane can see the waiter.
            entry.admission.is_queued.store(true, Ordering::Release);
            Arc::new(QueuedGrain {
                entry: Arc::clone(entry),
                claimed,
            }) as _
        };
        let permit = match entrance {
            Entrance::Admitted(permit) => permit,
            Entrance::Ask(request) => match admission.enter(self.name.text, request, waiter) {
                Ok(permit) => permit.ok_or(Fault::Queued)?,
                Err(fault) => {
                    self.count_refused(Some(entry), usize::from(fault == SendFault::Overloaded));
                    self.forget(entry);
                    return Err(Fault::Send(fault));
                }
            },
        };
        *entry.admission.permit.lock() = Some(Box::new(permit));
        Ok(())
    }

    /// Returns `true`, and counts the refusal, if a new call to an active grain would wait too long.
    pub(in crate::grain) fn refuses(
        &self,
        entry: &Entry,
        budget: TimeBudget,
        may_write: bool,
    ) -> bool {
        let delay = entry.admission.mailbox_delay.load(Ordering::Relaxed);
        // The delay is not updated once the mailbox is empty.
        let is_backlogged = would_wait_too_long(budget, Duration::from_millis(delay.into()))
            && entry.slot.active().is_some_and(|live| !live.is_idle());
        let by_node = |admission: &Arc<Admission>| {
            admission.refuses(self.name.text, budget, may_write) && entry.is_running()
        };
        let refuses = is_backlogged || self.admission().is_some_and(by_node);
        self.count_refused(Some(entry), usize::from(refuses));
        refuses
    }

    /// Activates a queued grain out of turn once it has a batch of messages. One load serves them
    /// all, and only its mailbox has the capacity and the policy that its senders expect.
    pub(in crate::grain) fn admit_if_busy(&self, entry: &Arc<Entry>) {
        if let Some(admission) = self.admission()
            && entry.admission.is_queued.load(Ordering::Acquire)
            && entry.slot.held() >= PORTION
            && entry.admission.dequeue()
        {
            self.resume(entry, None, Entrance::Admitted(admission.force(None)));
        }
    }

    /// Returns a future if a sender should wait before it sends to a grain on this node.
    pub(in crate::grain) fn pace(&self, entry: Option<&Entry>) -> Option<BoxFuture<'static, ()>> {
        let admission = self
            .admission()
            .filter(|admission| admission.is_saturated())?;
        let lane = match entry {
            Some(entry) if entry.is_running() => Lane::Write,
            _ => Lane::Activation,
        };
        Some(Box::pin(admission.pace(lane, self.name.text)?))
    }

    /// Refuses the held calls of a queued grain for which `is_late` holds, and removes the entry if
    /// none remains. `is_own` tells whether the lane is still responsible for the entry.
    fn shed(
        &self,
        entry: &Entry,
        is_own: impl FnOnce() -> bool,
        is_late: fn(TimeBudget, Instant) -> bool,
    ) -> Remaining {
        let now = time::now();
        let mut late = Vec::new();
        let mut remaining = Remaining::None;
        let keep = |mut parcel: Parcel| {
            let budget = parcel.budget();
            let is_unwanted = parcel
                .requester()
                .is_some_and(|requester| self.judge_before_activation(&*requester) != Verdict::Run);
            if budget.is_some_and(|budget| is_late(budget, now) || is_unwanted) {
                late.push(parcel);
                return None;
            }
            if matches!(remaining, Remaining::None) {
                remaining = Remaining::Calls(budget);
            }
            Some(parcel)
        };
        // A handoff that takes the entry after the check needs the slot's lock, so it finds the
        // slot shorter or removed. One that took it earlier may have a message to put back.
        entry.slot.retain_held(is_own, keep, || self.forget(entry));
        if entry.is_removed() {
            self.changed(entry.hash).notify_waiters();
        }
        self.count_refused(Some(entry), late.len());
        late.into_iter().for_each(Parcel::refuse_overloaded);
        remaining
    }

    pub(in crate::grain) fn count_refused(&self, entry: Option<&Entry>, calls: usize) {
        if calls > 0 {
            self.log_refused(entry, calls);
            let system = self.router.system();
            system.count(Measure::CALL_REFUSED, self.name.text, calls);
        }
    }
}

impl Entry {
    /// Stops a grain that has no activation yet. Its next activation handles the held calls and then
    /// stops, except that a kill fails those of a queued grain.
    pub(in crate::grain) fn stop_held(&self, how: StopKind) {
        if how == StopKind::Kill && self.admission.dequeue() {
            return self.reject(&SendFault::Stopped);
        }
        if self.slot.held() > 0 || self.slot.is_running() {
            let flag = &self.admission.has_deferred_stop;
            flag.store(true, Ordering::Release);
            // The activation may have started, and checked the flag, before it was set.
            if self.slot.is_running() {
                self.apply_deferred_stop();
            }
        }
    }

    pub(in crate::grain) fn apply_deferred_stop(&self) {
        let flag = &self.admission.has_deferred_stop;
        if flag.swap(false, Ordering::AcqRel)
            && let Some(live) = self.slot.close()
        {
            live.end(StopKind::Drain);
        }
    }

    /// Lets a handoff forward a queued grain's calls without waiting for its turn.
    pub(in crate::grain) fn release_queued(&self) {
        if self.admission.is_queued.load(Ordering::Acquire)
            && let Some(host) = self.host.upgrade()
            && let Some(entry) = host.find(&self.bytes())
            && entry.admission.dequeue()
        {
            resolve(&host.router.coordinator, entry);
        }
    }
}

struct QueuedGrain {
    entry: Arc<Entry>,
    /// The epoch in which the other nodes have released the grain, if they had to.
    claimed: Option<ViewEpoch>,
}

impl Waiter for QueuedGrain {
    fn admit(self: Arc<Self>, permit: Permit, since: Instant) {
        if let Some(host) = self.entry.host.upgrade()
            && self.entry.admission.dequeue()
            && let Remaining::Calls(_) = host.shed(&self.entry, || true, TimeBudget::is_spent)
        {
            let system = host.router.system();
            system.time(Measure::ADMISSION_DELAY, host.name.text, since);
            host.resume(&self.entry, self.claimed, Entrance::Admitted(permit));
        }
    }

    fn shed(self: Arc<Self>) -> Remaining {
        let is_queued = || self.entry.admission.is_queued.load(Ordering::Acquire);
        match self.entry.host.upgrade() {
            Some(host) => host.shed(&self.entry, is_queued, has_waited_too_long),
            None => Remaining::None,
        }
    }

    fn time_out(self: Arc<Self>) {
        if self.entry.admission.dequeue() {
            let error = StoreError::new(
                StoreErrorKind::Unavailable,
                "timed out waiting to be loaded",
            );
            self.entry.reject(&SendFault::Store(error));
        }
    }
}
