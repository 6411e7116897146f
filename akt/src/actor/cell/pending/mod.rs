//! Pending work outside the mailbox: deferred messages, replies, timers and attached streams.
//!
//! The [backlog](super::backlog) holds the deferred messages and their order. This module decides
//! whether a message must wait, and why.
//!
//! Callbacks may stash, ask and cancel, so they are removed before they run, with no queue
//! borrowed. A panic leaves the queues consistent, because no user code runs while one is being
//! modified.

pub(super) mod exclusive;
pub(crate) mod in_flight;
pub(crate) mod stream_item;
pub(crate) mod streams;
pub(crate) mod timers;

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;

use super::Parts;
use super::message::AnyMessage;
use crate::actor::cell::backlog::{Backlog, Deferred, Origin, Position, Reason, Trigger};
use crate::actor::cell::deadlock::request::Open;
use crate::actor::cell::pending::timers::Timers;
use crate::actor::cell::raw::Lent;
use crate::actor::cell::setup::Setup;
use crate::actor::cell::turn::Turn;
use crate::actor::context::Ctx;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::AskFault;
use crate::actor::options::{HandlerOptions, WrongStatePolicy};
use crate::actor::reply::refused;
use crate::base::numbered::Numbered;
use crate::base::panic::contain;
use crate::base::time;
use crate::dispatch::TimerId;
use crate::dispatch::task::TaskHandle;

/// A callback that runs in the actor with a result, or with `None` on timeout.
pub(crate) type Then = Box<dyn FnOnce(Parts<'_>, Option<Box<dyn Any + Send>>) + Send>;

/// A pending request or pipe, which does not suspend the actor.
pub(crate) struct Wait {
    pub(crate) then: Then,
    /// Whether other messages have to wait for it.
    pub(crate) exclusive: bool,
    /// It is a pipe that a moving grain need not finish.
    pub(crate) is_interruptible: bool,
    /// It is a pipe that a shutdown waits for, and counts if it cannot.
    pub(crate) is_accepted_work: bool,
    /// The callback only queues a message, so a durable actor has nothing to commit for it.
    pub(crate) only_tells: bool,
    /// The timer for the timeout.
    pub(crate) timer_id: Option<TimerId>,
    /// The task that produces the result.
    pub(crate) task: Option<TaskHandle>,
    /// Lets the replier see whether the request is still pending.
    pub(crate) open: Option<Arc<Open>>,
}

/// An actor's deferred messages, pending requests and timers.
#[derive(Default)]
pub(crate) struct Work {
    pub(super) backlog: Backlog,
    /// The states under the current one.
    pub(crate) states: Vec<u8>,
    /// The previous behavior state, until the state-change hook runs.
    pub(super) previous_state: Option<u8>,
    pub(crate) waits: Numbered<Wait>,
    /// During a transaction, the waits that its handler has canceled. They run until the commit.
    pub(super) canceled: Option<Box<Numbered<Wait>>>,
    /// Results not yet passed to their callbacks. `None` is a timeout.
    pub(crate) answers: VecDeque<(u64, Option<Box<dyn Any + Send>>)>,
    /// The number of exclusive requests in flight.
    pub(crate) exclusive: u32,
    pub(crate) timers: Timers,
    pub(super) setup: Option<Box<Setup>>,
}

impl Work {
    /// Returns `true` if pending work precedes the next mailbox message.
    fn is_urgent(&self, has_options: bool) -> bool {
        self.backlog.has(Reason::Ready)
            || !self.answers.is_empty()
            || self.can_resume()
            || (self.exclusive > 0 && !has_options)
    }

    /// Returns `true` if messages deferred by an exclusive request can now be handled.
    pub(super) fn can_resume(&self) -> bool {
        self.exclusive == 0 && self.backlog.has(Reason::BehindExclusive)
    }

    /// Takes the oldest deferred message that can be handled now.
    pub(super) fn next_ready(&mut self) -> Option<Deferred> {
        self.backlog.next(self.exclusive > 0)
    }

    /// Returns `true` if a request or pipe is outstanding.
    pub(super) fn has_outstanding(&self) -> bool {
        !(self.waits.is_empty() && self.answers.is_empty())
    }

    /// Returns `true` if pending work prevents passivation.
    pub(super) fn prevents_passivation(&self) -> bool {
        self.has_outstanding()
            || self.backlog.has_unhandled()
            || self.backlog.in_stash() > 0
            || self.timers.has_retry()
    }

    /// Removes a wait. If it was the last exclusive one, deferred messages resume at the next
    /// check.
    pub(crate) fn end_wait(&mut self, id: u64) -> Option<Wait> {
        let mut wait = self.waits.remove(id)?;
        wait.open = None;
        self.exclusive -= u32::from(wait.exclusive);
        Some(wait)
    }

    /// Cancels a wait. Returns it, unless an abort may bring it back.
    pub(crate) fn cancel_wait(&mut self, id: u64) -> Option<Wait> {
        let Some(canceled) = &mut self.canceled else {
            return self.end_wait(id);
        };
        let wait = self.waits.remove(id)?;
        self.exclusive -= u32::from(wait.exclusive);
        canceled.insert(id, wait);
        None
    }

    /// Takes the backlog, [reset](Backlog::reset) for a new state.
    pub(super) fn take_backlog(&mut self) -> Backlog {
        let mut backlog = std::mem::take(&mut self.backlog);
        for mut tick in backlog.reset() {
            tick.message.discard();
        }
        backlog
    }
}

impl<A> Ctx<A> {
    /// Returns the pending work, allocating it on first use.
    pub(crate) fn work(&mut self) -> Lent<'_, Work> {
        let (_, extras) = self.extras_of_cell();
        extras.map(|extras| &mut **extras.work.get_or_insert_default())
    }

    /// Returns an ID that is unique across restarts, so that a late result cannot match a new wait.
    pub(crate) fn next_id(&mut self) -> u64 {
        self.extras_of_cell().1.next_id()
    }

    /// Queues a message ahead of the mailbox.
    pub(crate) fn handle_next(&mut self, message: Box<dyn AnyMessage>) {
        let message = Deferred::new(message, Position::from_id(self.next_id()));
        self.work().backlog.defer(message, Reason::Ready);
        self.publish_stash();
        self.look();
    }

    /// Stashes a message with an ID from [`next_id`](Self::next_id).
    pub(crate) fn stash_message(&mut self, message: Box<dyn AnyMessage>, id: u64) {
        let message = Deferred::new(message, Position::from_id(id));
        self.work().backlog.defer(message, Reason::Stashed);
    }

    /// Makes the oldest stashed message ready. Returns `false` if there is none.
    pub(crate) fn release_oldest_stashed(&mut self) -> bool {
        self.work().backlog.unstash_oldest()
    }

    /// Makes all stashed messages ready, and returns their number.
    pub(crate) fn release_stashed(&mut self) -> usize {
        self.work().backlog.release(Reason::Stashed)
    }

    /// Returns the number of messages that count against the stash limit.
    pub(crate) fn count_stashed(&mut self) -> usize {
        self.work().backlog.in_stash()
    }

    /// Returns the capacity of the stash.
    pub(crate) fn stash_limit(&mut self) -> usize {
        let default = self.base().vtable().stash;
        let (_, extras) = self.extras_of_cell();
        let options = extras.options.as_ref();
        options.and_then(|options| options.stash).unwrap_or(default)
    }

    /// Publishes the numbers of stashed and deferred messages.
    pub(crate) fn publish_stash(&mut self) {
        let (_, extras) = self.extras_of_cell();
        let work = extras.work.as_ref();
        let (stashed, waiting) = work.map_or((0, 0), |work| {
            (work.backlog.in_stash(), work.backlog.waiting())
        });
        self.base().set_stashed(stashed);
        self.base().set_inside(waiting);
    }

    pub(crate) fn set_state_index(&mut self, state: u8) {
        let has_hook = self.base().vtable().has_state_change;
        let (mut engine, mut extras) = self.extras_of_cell();
        let before = std::mem::replace(&mut engine.state, state);
        if has_hook {
            let work = extras.work.get_or_insert_default();
            work.previous_state.get_or_insert(before);
        }
        if let Some(work) = &mut extras.work {
            work.backlog.release(Reason::WrongState);
            work.backlog.release(Reason::StoredCall);
        }
        self.base().set_state(state);
        self.publish_stash();
        self.look();
    }
}

impl Turn<'_> {
    /// Publishes the number of deferred messages.
    pub(super) fn publish_waiting(&mut self) {
        let waiting = self.work_if_any().map_or(0, |work| work.backlog.waiting());
        self.base().set_inside(waiting);
    }

    pub(super) fn work_if_any(&mut self) -> Option<&mut Work> {
        self.extras_if_any()?.work.as_deref_mut()
    }

    /// Returns `true` if pending work precedes the next mailbox message.
    pub(super) fn is_urgent(&mut self) -> bool {
        let has_options = self.vtable().has_options;
        self.work_if_any()
            .is_some_and(|work| work.is_urgent(has_options))
            || self.can_resume_in_flight()
            || (self.engine().has_locked_mailbox
                && self.locked_mailbox().is_some_and(|side| side.len() > 0))
    }

    /// Returns `true` if deferred messages or messages in a locked mailbox remain to be handled.
    pub(super) fn has_waiting_messages(&mut self) -> bool {
        self.work_if_any()
            .is_some_and(|work| work.backlog.has_unhandled())
            || self.locked_mailbox().is_some_and(|side| side.len() > 0)
    }

    /// Returns `true` if the last callback requested a stop or reported a failure.
    pub(super) fn has_ctx_request(&mut self) -> bool {
        self.claim.ctx().has_request()
    }

    /// Returns `true` if deferred replies, requests or pipes are outstanding. The actor is woken
    /// when one completes.
    pub(super) fn awaits_replies(&mut self) -> bool {
        let ctx = self.claim.ctx();
        let later = ctx.count_later() > 0 && ctx.await_later() > 0;
        later
            || self
                .work_if_any()
                .is_some_and(|work| work.has_outstanding())
    }

    /// Returns `true` if an exclusive request is in flight.
    pub(super) fn is_exclusive(&mut self) -> bool {
        self.work_if_any().is_some_and(|work| work.exclusive > 0)
    }

    /// Returns `true` if a message can be handled now.
    pub(super) fn admits(&mut self, options: HandlerOptions, position: Position) -> bool {
        if self.vtable().takes_all {
            return true;
        }
        let state = self.engine().state;
        (options.states >> state) & 1 == 1
            && (options.reentrant || !self.is_exclusive())
            && (!options.later || !self.waits_for_capacity(position))
            && (!options.blocking || self.may_block())
    }

    /// Returns `true` for a non-reentrant message that arrived after a drain began.
    pub(super) fn is_late(&mut self, options: HandlerOptions, position: Position) -> bool {
        position.is_new() && !options.reentrant && self.is_past_drain()
    }

    /// Returns `true` if a deferred-reply message must wait for in-flight capacity, or behind older
    /// ones. Those may still be queued although capacity has just been freed.
    fn waits_for_capacity(&mut self, position: Position) -> bool {
        let work = self.work_if_any();
        work.is_some_and(|work| work.backlog.has_older(Reason::InFlightLimit, position))
            || !self.has_in_flight_capacity()
    }

    /// Defers or rejects a message that cannot be handled now.
    pub(super) fn defer_message(
        &mut self,
        message: Box<dyn AnyMessage>,
        options: HandlerOptions,
        origin: Origin,
    ) {
        let state = self.engine().state;
        let fits_state = (options.states >> state) & 1 == 1;
        let mut kept = self.assign_position(message, origin);
        if self.is_late(options, origin.position) {
            return self.defer(kept, Reason::AfterDrain);
        }
        if fits_state && !options.reentrant && self.is_exclusive() {
            return self.defer(kept, Reason::BehindExclusive);
        }
        if fits_state && options.later && self.waits_for_capacity(origin.position) {
            // There may be capacity for the oldest one.
            self.engine().needs_attention = true;
            return self.defer(kept, Reason::InFlightLimit);
        }
        self.release_permit(kept.origin.permit.take());
        if fits_state {
            return self.defer_to_blocking_thread(kept);
        }
        self.before_wrong_state(&mut kept);
        let reason = match options.otherwise {
            WrongStatePolicy::Stash => {
                let limit = self.stash_limit();
                let trigger = self.trigger_of(&mut kept, options);
                let work = self.extras().work.get_or_insert_default();
                if work.backlog.in_stash() < limit {
                    work.backlog.defer_until(kept, trigger);
                    let stashed = work.backlog.in_stash();
                    self.base().set_stashed(stashed);
                    return;
                }
                DeadLetterReason::StashFull
            }
            WrongStatePolicy::Reject | WrongStatePolicy::DeadLetter => DeadLetterReason::WrongState,
        };
        let Some(kept) = self.intercept_rejection(kept) else {
            return;
        };
        let name = (self.vtable().state_name)(state);
        let message = kept.message;
        let method = message.method();
        self.tick_ends(kept.origin.timer);
        let was_asked = refused(AskFault::Rejected(name.into()), || drop(message));
        // The reply of a stream's item has no caller.
        let has_caller = was_asked && kept.origin.timer == 0;
        if !has_caller || options.otherwise != WrongStatePolicy::Reject {
            let base = self.base();
            let letter = DeadLetter::new(base.path(), base.uid, method, reason);
            base.services().dead_letter(letter);
        }
    }

    /// Returns when delivering a message from the stash would do more than stash it again.
    fn trigger_of(&mut self, kept: &mut Deferred, options: HandlerOptions) -> Trigger {
        // In any state, a delivery drops a tick whose timer was canceled. A call that is still encoded is for the
        // gate, which may by then have a reply for its key, or another stored call for its placeholder.
        if kept.origin.timer != 0 || kept.message.is_encoded() {
            return Trigger::ALWAYS;
        }
        let mut trigger = Trigger {
            states: options.states,
            expiry: None,
        };
        if let Some(context) = kept.message.take_context() {
            trigger.expiry = context.expiry();
            // It also drops a call whose client has left, and tells a shutdown that a tick caused the work.
            if context.requester().is_some() || context.is_of_tick() {
                trigger = Trigger::ALWAYS;
            }
            kept.message.set_context(context);
        }
        trigger
    }

    /// Stashes all ready messages at once if each would be stashed again, and returns `true` if it did.
    pub(super) fn stash_ready(&mut self) -> bool {
        let state = self.engine().state;
        let can_defer = self
            .work_if_any()
            .is_some_and(|work| work.backlog.can_defer_ready(state, time::now));
        if !can_defer || self.expects_refused() || self.may_refuse_any_ask() {
            return false;
        }
        let limit = self.stash_limit();
        let is_deferred = self
            .work_if_any()
            .is_some_and(|work| work.backlog.defer_ready(limit));
        self.claim.ctx().publish_stash();
        is_deferred
    }

    /// Assigns a position to a message that has none.
    pub(super) fn assign_position(
        &mut self,
        message: Box<dyn AnyMessage>,
        mut origin: Origin,
    ) -> Deferred {
        if origin.position.is_new() {
            origin.position = Position::from_id(self.extras().next_id());
        }
        Deferred { message, origin }
    }

    /// Adds a message to those that count as part of the mailbox.
    pub(super) fn defer(&mut self, kept: Deferred, reason: Reason) {
        let work = self.extras().work.get_or_insert_default();
        work.backlog.defer(kept, reason);
        self.publish_waiting();
    }

    /// Queues a message ahead of the mailbox.
    pub(super) fn queue_ready(&mut self, kept: Deferred) {
        self.engine().needs_attention = true;
        self.defer(kept, Reason::Ready);
    }

    /// Returns `true` if the next message from a locked mailbox may need to keep its permit.
    pub(super) fn may_keep_permit(&mut self) -> bool {
        self.vtable().has_options && (self.is_exclusive() || self.waits_for_capacity(Position::NEW))
    }

    /// Returns `true` below the in-flight limit. Otherwise the actor is woken when capacity is
    /// freed.
    fn has_in_flight_capacity(&mut self) -> bool {
        let waits = self.work_if_any().map_or(0, |work| work.waits.len());
        let limit = usize::try_from(self.vtable().in_flight)
            .unwrap_or(usize::MAX)
            .max(1);
        let ctx = self.claim.ctx();
        waits + ctx.count_later() < limit || waits + ctx.await_later() < limit
    }

    /// Returns `true` if a message held at the in-flight limit can now be handled.
    fn can_resume_in_flight(&mut self) -> bool {
        self.work_if_any()
            .is_some_and(|work| work.backlog.has(Reason::InFlightLimit) && work.exclusive == 0)
            && self.has_in_flight_capacity()
    }

    /// Takes the next message held at the in-flight limit, if there is capacity.
    pub(super) fn next_at_in_flight_limit(&mut self) -> Option<Deferred> {
        if !self.can_resume_in_flight() {
            return None;
        }
        self.work_if_any()
            .and_then(|work| work.backlog.next_at_in_flight_limit())
    }

    /// Releases a message's mailbox permit.
    pub(super) fn release_permit(&mut self, permit: Option<u64>) {
        let Some(sender) = permit else { return };
        match self.locked_mailbox() {
            Some(side) => side.release_permit(sender),
            None => {
                let base = self.base();
                self.engine().permits.release_one(base);
            }
        }
    }

    fn stash_limit(&mut self) -> usize {
        self.options()
            .and_then(|options| options.stash)
            .unwrap_or(self.vtable().stash)
    }

    /// Queues the result or timeout of a request or pipe.
    pub(super) fn queue_answer(&mut self, id: u64, answer: Option<Box<dyn Any + Send>>) {
        if let Some(work) = self.work_if_any()
            && (work.waits.contains(id) || work.canceled.is_some())
        {
            work.answers.push_back((id, answer));
            self.engine().needs_attention = true;
            return;
        }
        // The wait is gone. A panic in the result's destructor must not fail this actor.
        contain(|| drop(answer));
    }

    /// Queues `job` like the callback of a completed request.
    #[cfg(feature = "remote")]
    pub(super) fn run_later(&mut self, job: Box<dyn FnOnce(&mut Ctx) + Send>) {
        let id = self.extras().next_id();
        let wait = Wait {
            then: Box::new(|parts, _| job(parts.untyped().1)),
            exclusive: false,
            is_interruptible: false,
            is_accepted_work: false,
            only_tells: false,
            timer_id: None,
            task: None,
            open: None,
        };
        self.extras()
            .work
            .get_or_insert_default()
            .waits
            .insert(id, wait);
        self.queue_answer(id, None);
    }

    /// Passes the oldest result to its callback. Returns `false` if there is none.
    pub(super) fn run_next_callback(&mut self) -> bool {
        let Some((id, answer)) = self.work_if_any().and_then(|work| work.answers.pop_front())
        else {
            return false;
        };
        let Some(wait) = self.work_if_any().and_then(|work| work.end_wait(id)) else {
            // As in `answered`.
            contain(|| drop(answer));
            return true;
        };
        if let Some(timer_id) = wait.timer_id {
            self.base().services().cancel_timer_event(timer_id);
        }
        self.touch_idle();
        if wait.only_tells {
            if let Some(parts) = self.claim.parts() {
                (wait.then)(parts, answer);
            }
            return true;
        }
        self.run_callback(|parts| (wait.then)(parts, answer));
        true
    }

    /// Cancels the old state's requests and timers on restart. Deferred messages and the retired
    /// setup go to the new state.
    pub(super) fn clear_work(&mut self) {
        self.engine().state = 0;
        self.base().set_state(0);
        self.base().set_stashed(0);
        self.requeue_behind_exclusive();
        let Some(mut work) = self.extras_if_any().and_then(|extras| extras.work.take()) else {
            return;
        };
        let backlog = work.take_backlog();
        self.cancel_timers(&mut work);
        if backlog.waiting() > 0 || work.setup.is_some() {
            let fresh = Work {
                backlog,
                setup: work.setup.take(),
                ..Work::default()
            };
            self.extras().work = Some(Box::new(fresh));
            self.engine().needs_attention = true;
        }
        self.publish_waiting();
        // User destructors may panic.
        contain(|| drop(work));
    }

    /// Cancels all timers.
    pub(super) fn cancel_timers(&self, work: &mut Work) {
        let services = self.base().services();
        let late = work
            .waits
            .values_mut()
            .filter_map(|wait| wait.timer_id.take());
        for timer_id in late {
            services.cancel_timer_event(timer_id);
        }
        work.timers.cancel_events(services);
    }
}
