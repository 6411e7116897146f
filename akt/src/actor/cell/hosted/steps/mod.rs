//! Runs a durable actor's handlers as steps, and reloads its state when a step is lost.

mod abort;
mod admission;
mod chain;
mod claim;
mod outage;
mod requests;
mod session;
#[cfg(feature = "cluster")]
mod subscribers;
mod trace;
mod vtable;

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use self::requests::{attempt_note, has_own_key, with_incoming};
pub(in crate::actor::cell) use self::session::Session;
use self::session::SessionExtras;
use self::trace::CommitTrace;
pub(in crate::actor::cell) use self::vtable::DurableVTable;
use crate::actor::call::kind::CallKind;
use crate::actor::cell::authorize::Authorization;
use crate::actor::cell::backlog::{Deferred, Origin, Position, Reason};
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::observation::Running;
use crate::actor::cell::raw::Outcome;
use crate::actor::cell::turn::{Next, Turn};
use crate::actor::cell::{Activity, HookSlot, Parts, Phase, Step, log};
use crate::actor::context::Ctx;
use crate::actor::error::{AskFault, SendFault};
use crate::actor::options::HandlerOptions;
use crate::actor::refs::target::StopKind;
use crate::actor::remoting::codec::decode_into;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::reply::refused;
use crate::actor::step::ticket::{Gated, Ticket};
use crate::actor::step::undo_check::UndoCheck;
use crate::actor::step::{Access, AttemptVerdict, Fact, Gate, Status, StoredState, Until};
use crate::actor::store_error::{StoreError, StoreErrorKind};
use crate::actor::{DeadLetter, DeadLetterReason};
use crate::base::limits::{STORE_PAGE, STORE_RETRY};
use crate::base::time;
use crate::supervision::Failure;

impl<A> Ctx<A> {
    pub(crate) fn gate(&mut self) -> Option<Arc<dyn Gate>> {
        Some(Arc::clone(&self.session_of_cell()?.as_ref()?.gate))
    }

    /// Returns what to stash for `message`. A reminder or durable send is deleted when its step
    /// ends, so a message that continues it must be stored too.
    pub(crate) fn store_stashed<P: crate::actor::WireProtocol + Send>(&mut self, message: P) -> P {
        use crate::actor::remoting::loopback::Loopback;

        let Some(gate) = self.gate().filter(|gate| gate.step().handles_stored_call) else {
            return message;
        };
        let mut loopback = Loopback::named(crate::wire::Purpose::Storage);
        let placeholder = match message.encode(&mut loopback) {
            Ok(()) => gate.stash(loopback.into_call()),
            // A reply either keeps the stored call parked, or tells its own caller if the stash is lost.
            Err(unsent) if unsent.message.is_ask() => return unsent.message,
            // The stash outlasts the rollback, so it gets a call without an effect.
            Err(unsent) => {
                gate.note(Fact::UnstoredStash(unsent.message.method()));
                InboundCall::bare(CallKind::Wake { now: 0 })
            }
        };
        let mut slot = None::<P>;
        slot.set_inbound(Box::new(placeholder));
        crate::actor::cell::message::take(&mut slot)
    }
}

/// Starts loading the state, as a hook that precedes the start hook.
pub(super) fn recover<'a>(
    durability: &'static DurableVTable,
    parts: Parts<'a>,
    slot: HookSlot<'a>,
) -> Step<'a> {
    if let Some(Err(field)) = durability.undo_check.as_ref().map(UndoCheck::at_start) {
        return slot.done(Err(StoreError::from(field).into()));
    }
    let (actor, ctx) = parts.untyped();
    let me = ctx.to_any_ref();
    let Some(mut session) = ctx.session_of_cell() else {
        unreachable!("invariant: only durable actors recover");
    };
    // The new gate must wait for the writes of the previous one.
    let previous = session.take().map(|previous| previous.gate);
    let gate = match (durability.open)(me.clone(), &durability.methods, previous) {
        Ok(gate) => gate,
        Err(error) => return slot.done(Err(error.into())),
    };
    let recovery = Arc::clone(&gate).load((durability.stored)(actor));
    me.base().set_grain_gate(Some(&gate));
    *session = Some(Session::new(gate, me.base()));
    slot.run_on_any_thread(async move { Ok(recovery.await?) })
}

/// Returns why the handler of a serialized call must not run.
fn refusal_of(
    call: &InboundCall,
    authorization: Authorization,
    durability: &DurableVTable,
) -> Option<AskFault> {
    if authorization == Authorization::Postponed {
        return Some(SendFault::Unauthorized.into());
    }
    if !call.kind().is_transaction() {
        return None;
    }
    let checked = durability.undo_check.as_ref()?.in_transaction();
    checked.err().map(AskFault::Store)
}

/// Calls `inspect` if `message` is a call for the gate.
fn with_gated_call<T>(
    message: &mut dyn AnyMessage,
    inspect: impl FnOnce(&InboundCall) -> T,
) -> Option<T> {
    message.without_context(|message| {
        let call = message.take_inbound()?;
        let result = call.kind().needs_gate().then(|| inspect(&call));
        message.set_inbound(call);
        result
    })
}

impl Turn<'_> {
    #[inline]
    pub(super) fn session(&mut self) -> Option<&mut Session> {
        self.claim.session()?.as_mut()
    }

    #[inline]
    fn session_extras(&mut self) -> Option<&mut SessionExtras> {
        self.session()?.extras_if_any()
    }

    /// Frees the extras of a grain that has nothing to do, because they are larger than its cell.
    fn go_idle_if_done(&mut self) {
        if self.base().owner().is_some()
            && self.claim.is_queue_empty()
            && !self.has_waiting_messages()
            && let Some(session) = self.session().filter(|session| session.access.is_none())
        {
            session.go_idle();
            self.free_unused_extras();
        }
    }

    pub(super) fn take_was_idle(&mut self) -> bool {
        self.session()
            .is_some_and(|session| std::mem::take(&mut session.was_idle))
    }

    pub(super) fn gate(&mut self) -> Option<Arc<dyn Gate>> {
        Some(Arc::clone(&self.session()?.gate))
    }

    /// Borrows the stored fields. No future may be parked.
    fn stored(&mut self) -> Option<&mut dyn StoredState> {
        let stored = self.vtable().durable.as_ref()?.stored;
        Some(stored(self.claim.parts()?.untyped().0))
    }

    fn ticket(&mut self) -> Option<Ticket> {
        self.session()?.ticket()
    }

    /// Holds this thread's messages for the running step until the guard is dropped.
    pub(super) fn enter_step(&mut self) -> Gated {
        Gated::enter(self.ticket())
    }

    fn begin_step(&mut self, access: Access) {
        if let Some(session) = self.session() {
            session.begin_step(access);
        }
    }

    /// Gives the commit of the running step a span, if its handler has one.
    pub(super) fn trace_step(&mut self, running: Option<&Running>) {
        if let Some(span) = running.and_then(Running::traced_span)
            && let Some(session) = self.session()
            && session.access == Some(Access::Write)
            && let Some(step) = session.open_step()
        {
            let trace = CommitTrace::new(span, &*session.gate, step);
            session.extras().trace = Some(Box::new(trace));
        }
    }

    /// Defers a call that the gate cannot open before it has read the store, and returns `true`
    /// if it did. The messages behind it are dequeued too, so that one read serves all of them.
    pub(super) fn defer_for_gate(&mut self, message: &mut dyn AnyMessage, origin: Origin) -> bool {
        let base = self.base();
        let Some(session) = self.session().filter(|session| session.outage().is_none()) else {
            return false;
        };
        if with_incoming(message, base, |it| session.gate.poll(Until::Known(it))) != Some(false) {
            return false;
        }
        let gate = Arc::clone(&session.gate);
        self.put_back(message, origin);
        self.dequeue_ahead(STORE_PAGE);
        gate.look_up(&mut |visit| {
            if let Some(work) = self.work_if_any() {
                for message in work.backlog.ready_mut().take(STORE_PAGE) {
                    with_incoming(&mut **message, base, visit);
                }
            }
        });
        true
    }

    /// Keeps a reminder or durable send outside the stash until the behavior state changes.
    pub(super) fn defer_stored_call(&mut self, call: Deferred) {
        let Some(gate) = self.gate() else {
            return;
        };
        let backlog = &mut self.extras().work.get_or_insert_default().backlog;
        backlog.defer(call, Reason::StoredCall);
        // Each reminder that is canceled or replaced while it waits leaves an empty placeholder.
        if backlog.count(Reason::StoredCall).is_multiple_of(STORE_PAGE) {
            for mut kept in backlog.take(Reason::StoredCall) {
                let call = with_gated_call(&mut *kept.message, |call| gate.peek(call));
                if call.flatten().is_some() {
                    backlog.defer(kept, Reason::StoredCall);
                }
            }
        }
    }

    /// Keeps the message for the next activation if this one is superseded, and returns `true` if it
    /// did.
    ///
    /// The check before the dequeue is not enough: in between, a repair can complete and its caller
    /// can send a read, which no write would fence.
    pub(super) fn leave_to_successor(
        &mut self,
        message: &mut dyn AnyMessage,
        origin: Origin,
    ) -> bool {
        if !self.base().is_superseded() {
            return false;
        }
        self.put_back(message, origin);
        self.request_stop(StopKind::Kill);
        true
    }

    /// Defers the message until the state is checked against the store, and returns `true` if it did.
    /// If the state is stale, the next activation gets the message.
    pub(super) fn defer_for_verification(
        &mut self,
        message: &mut dyn AnyMessage,
        mut origin: Origin,
    ) -> bool {
        let Some(session) = self.session().filter(|session| session.outage().is_none()) else {
            return false;
        };
        if origin.is_verified || !session.gate.must_verify_message() {
            return false;
        }
        let gate = Arc::clone(&session.gate);
        origin.is_verified = true;
        self.put_back(message, origin);
        // One check serves all messages that have arrived before it starts.
        self.dequeue_ahead(STORE_PAGE);
        if let Some(work) = self.work_if_any() {
            work.backlog.mark_ready_as_verified();
        }
        gate.verify();
        true
    }

    /// Moves messages from the mailbox to the deferred ones that precede it, until there are `limit`
    /// of those. They keep their order and their permits.
    fn dequeue_ahead(&mut self, limit: usize) {
        // A drain ends at a position in the queue, and a locked mailbox decides its order late.
        if self.lifecycle().stop().is_some() || self.engine().has_locked_mailbox {
            return;
        }
        for _ in self
            .work_if_any()
            .map_or(0, |work| work.backlog.count(Reason::Ready))..limit
        {
            let Some(message) = self.claim.pop() else {
                return;
            };
            let permit = match message.signal() {
                Some(_) => None,
                None => self.engine().permits.of_dequeued(),
            };
            let mut origin = Origin::mailbox(permit);
            origin.position = Position::READ_AHEAD;
            self.queue_ready(Deferred { message, origin });
        }
    }

    /// Makes a dequeued message the next one again.
    pub(super) fn put_back(&mut self, message: &mut dyn AnyMessage, mut origin: Origin) {
        if origin.position.is_new() {
            origin.position = Position::PUT_BACK;
        }
        let kept = self.assign_position(message.boxed(), origin);
        self.queue_ready(kept);
    }

    /// Runs a message's handler as a step.
    pub(super) fn dispatch_step(
        &mut self,
        message: &mut dyn AnyMessage,
        authorization: Authorization,
    ) {
        if !self.admit(message, authorization) {
            return self.begin_message();
        }
        let _gated = self.enter_step();
        self.run_handler(message);
        if !self.claim.is_parked() {
            drop(self.end_step(Ok(())));
        }
    }

    /// Begins and enters the step of a callback or a hook, which the caller must end.
    pub(super) fn open_step(&mut self, access: Access) -> Gated {
        self.begin_step(access);
        self.prepare_step(access, access == Access::Write);
        self.enter_step()
    }

    /// Begins the step for a message, and decodes it. Returns `false` if no handler must run.
    fn admit(&mut self, message: &mut dyn AnyMessage, authorization: Authorization) -> bool {
        if let Some(error) = self.session().and_then(|session| session.outage().cloned()) {
            self.reject(message, error);
            return false;
        }
        self.begin_step(Access::Read);
        let (Some(ticket), Some(durability)) = (self.ticket(), &self.vtable().durable) else {
            return false;
        };
        let Some(runs_once) = self.open_message(message, authorization, durability) else {
            drop(self.end_step(Ok(())));
            return false;
        };
        let is_read_only = (durability.admit)(message, Some(&ticket));
        // The state of any other handler that writes decides what it repeats.
        if (runs_once || !is_read_only)
            && let Some(context) = self.extras_if_any().and_then(|it| it.context.as_mut())
        {
            context.leave_request();
        }
        if (durability.may_fail)(message) {
            ticket.gate.note(Fact::HandlerMayFail);
        }
        let access = if message.signal().is_some() {
            Access::Hook
        } else if is_read_only {
            Access::Read
        } else {
            Access::Write
        };
        self.prepare_step(access, true);
        true
    }

    /// Leaves a decoded message in place, and returns whether a retry of its caller cannot run its handler again.
    /// Returns `None` if no handler must run.
    fn open_message(
        &mut self,
        message: &mut dyn AnyMessage,
        authorization: Authorization,
        durability: &DurableVTable,
    ) -> Option<bool> {
        let base = self.base();
        let context = self.extras_if_any().and_then(|it| it.context.as_ref());
        if context.is_none() && !message.is_special() {
            return Some(false);
        }
        let note = attempt_note(message, context, base);
        let gate = if note.is_some() { self.gate() } else { None };
        let judged = gate.zip(note).map(|(gate, note)| {
            let verdict = gate.judge_attempt(&note);
            (gate, note, verdict)
        });
        let repeat = match &judged {
            Some((_, _, AttemptVerdict::Refused(error))) => Some(error.clone()),
            _ => None,
        };

        let mut is_decoded = false;
        let mut is_refused = false;
        let mut has_key = false;
        if let Some(mut call) = message.take_inbound() {
            has_key = matches!(call.kind(), CallKind::Keyed(_));
            self.share_context(&mut call);
            let refusal = refusal_of(&call, authorization, durability);
            let refusal = refusal.or(repeat.map(AskFault::Store));
            self.open_call(*call, &mut |call| {
                is_refused = refusal.is_some();
                match refusal.clone() {
                    Some(fault) => call.refuse(fault),
                    None => is_decoded = decode_into(message, call, base),
                }
                is_decoded
            });
        } else if let Some(error) = repeat {
            is_refused = true;
            self.reject(message, error);
        } else {
            is_decoded = true;
        }

        if let Some((gate, note, verdict)) = &judged {
            let applies = match verdict {
                AttemptVerdict::Refused(_) => is_refused,
                AttemptVerdict::New | AttemptVerdict::Known => is_decoded,
            };
            gate.apply_attempt(note, applies.then_some(verdict));
        }
        is_decoded.then_some(has_key || judged.is_some())
    }

    fn open_call(&mut self, call: InboundCall, decode: &mut dyn FnMut(InboundCall) -> bool) {
        let Some(gate) = call.kind().needs_gate().then(|| self.gate()).flatten() else {
            decode(call);
            return;
        };
        let saves_state = gate.saves_state(&call);
        gate.open(call, decode);
        if saves_state {
            self.prepare_step(Access::Write, false);
        }
    }

    /// Lets the other grains of a transaction see the same caller, and the same request unless a key makes that unnecessary.
    fn share_context(&mut self, call: &mut InboundCall) {
        if call.kind().is_transaction()
            && let Some(context) = &mut self.extras().context
        {
            if has_own_key(call, Some(context)) {
                context.leave_request();
            }
            call.extras.get_or_insert_default().context = Some(context.clone());
        }
    }

    /// Offers a call for the gate to the `#[on(call)]` hook.
    pub(super) fn authorize_before_gate(
        &mut self,
        message: &mut dyn AnyMessage,
        call: Box<InboundCall>,
    ) -> Authorization {
        let method_name = self.vtable().method_name;
        let name_of = |method| method_name?(method);
        let method = match call.kind() {
            CallKind::AuthorizeEvents => Some("events"),
            kind if kind.names_handler() => name_of(call.method),
            _ => None,
        };
        let authorization = match method {
            Some(method) if self.ask_hook(method) => Authorization::Granted,
            Some(_) => Authorization::Refused,
            None if call.kind().names_handler() => Authorization::Refused,
            // Only members wake a grain or deliver its stored calls.
            None if !self.caller().is_internal() => Authorization::Refused,
            None => {
                let stored = self.gate().and_then(|gate| gate.peek(&call));
                match stored.and_then(|stored| name_of(stored.method)) {
                    Some(method) if !self.ask_hook(method) => Authorization::Postponed,
                    _ => Authorization::Granted,
                }
            }
        };

        if authorization != Authorization::Refused {
            message.set_inbound(call);
        } else if call.sink.is_none() {
            self.note_refused(method.unwrap_or("<remote>"));
        } else if method.is_none() && call.kind().names_handler() {
            let fault = AskFault::unknown_handler(call.method);
            call.refuse(fault);
        } else {
            call.refuse(SendFault::Unauthorized.into());
        }
        authorization
    }

    fn reject(&self, message: &mut dyn AnyMessage, error: StoreError) {
        let base = self.base();
        let method = message.method();
        let fault = AskFault::Store(error);
        let was_asked = match message.take_inbound() {
            Some(call) => {
                let was_asked = call.sink.is_some();
                call.refuse(fault);
                was_asked
            }
            None => refused(fault, || message.clear()),
        };
        if !was_asked {
            let reason = DeadLetterReason::Undeliverable;
            base.services()
                .dead_letter(DeadLetter::new(base.path(), base.uid, method, reason));
        }
    }

    /// Returns the handler options of a call for the gate. The gate does not open the call while it
    /// is deferred, so that duplicates are detected when the handler is about to run.
    pub(super) fn options_before_gate(&mut self, call: &InboundCall) -> HandlerOptions {
        let call = self.gate().and_then(|gate| gate.peek(call));
        call.zip(self.vtable().durable.as_ref())
            .and_then(|(call, durability)| (durability.options)(call))
            .unwrap_or(HandlerOptions::PLAIN)
    }

    /// Commits the running step, unless it failed. No future may be parked.
    pub(super) fn end_step(&mut self, outcome: Outcome) -> Outcome {
        let Some(session) = self.session() else {
            return outcome;
        };
        let Some(access) = session.access else {
            return outcome;
        };
        let gate = Arc::clone(&session.gate);
        if outcome.is_err() || self.has_failure() {
            self.roll_back(Some(AskFault::NoReply));
            return outcome;
        }
        if let Some(trace) = self.session_extras().and_then(|extras| extras.trace.take()) {
            trace.start();
        }
        if self.has_runtime_state() || self.base().child_count() > 0 {
            gate.note(Fact::HasMemory);
        }
        #[cfg(feature = "cluster")]
        if self.would_recreate(&*gate, access) {
            self.refuse_recreation();
            return Ok(());
        }
        // Only a write lets a grain find the outcome if the coordinator fails.
        if self.has_changed_since_savepoint() {
            gate.note(Fact::ChangedCell);
        }
        let committed = self.commit_step(&*gate, access);
        if let Err(error) = &committed {
            log::error(
                &self.base().log_path(),
                Some(error),
                "durable change rejected",
            );
            self.roll_back(Some(AskFault::Store(error.clone())));
        } else if let Some(session) = self.session() {
            session.access = None;
            #[cfg(feature = "cluster")]
            self.after_step();
        }
        if self.has_claim_savepoint() && !self.is_state_lost() {
            self.release_savepoint();
        }
        Ok(committed?)
    }

    fn commit_step(&mut self, gate: &dyn Gate, access: Access) -> Result<(), StoreError> {
        #[cfg(feature = "cluster")]
        {
            self.before_commit(gate, access)?;
            self.report_change_at_stop(gate, access);
        }
        self.stored()
            .map_or(Ok(()), |state| gate.commit(state, access))
    }

    /// Drops the parked future and rolls its step back, if it has failed to read a collection.
    pub(super) fn cancel_after_failed_read(&mut self) -> Poll<Outcome> {
        let Some(error) = self
            .session()
            .and_then(|session| session.gate.step().failed_read)
        else {
            return Poll::Pending;
        };
        if !error.is_transient() {
            let path = self.base().log_path();
            log::error(&path, Some(&error), "failed to read a durable collection");
        }
        let fault = AskFault::Store(error.clone());
        refused(fault.clone(), || self.claim.drop_parked());
        self.roll_back(Some(fault));
        Poll::Ready(Err(error.into()))
    }

    /// Rolls back the running step, if there is one.
    pub(super) fn roll_back(&mut self, failure: Option<AskFault>) {
        if let Some(session) = self.session()
            && session.access.take().is_some()
        {
            if let Some(extras) = session.extras_if_any() {
                extras.trace = None;
            }
            session.gate.roll_back(failure);
        }
    }

    fn has_failure(&mut self) -> bool {
        self.claim
            .parts()
            .is_some_and(|parts| parts.untyped().1.has_failure())
    }

    /// Continues startup after the state was loaded, or failed to load.
    pub(super) fn recovered(&mut self, outcome: Outcome) {
        let Err(error) = outcome else {
            let recovered = self
                .gate()
                .map(|gate| gate.take_recovered())
                .unwrap_or_default();
            if recovered.is_deleted && self.drop_outdated_wakeups() {
                return self.end_before_start();
            }
            #[cfg(feature = "cluster")]
            if recovered.may_have_expired {
                self.stay_deleted_for_earlier_subscribers();
            }
            self.queue_overdue(recovered.overdue);
            if let Some(outcome) = self.hook(Activity::StartHook) {
                self.start_hook_ended(outcome);
            }
            return;
        };
        let is_grain = self.base().owner().is_some();
        let is_first = self.lifecycle().is_first_start();
        let Some(cause) = error.inner().downcast_ref::<StoreError>().cloned() else {
            return self.start_hook_ended(Err(error));
        };
        if is_first && !is_grain {
            return self.start_hook_ended(Err(error));
        }
        if is_grain || !cause.is_transient() {
            return self.stop_for(cause);
        }
        if let Some(session) = self.session() {
            session.extras().outage = Some(cause);
        }
        self.lifecycle().enter(Phase::Running);
        self.wake_at(time::later(time::now(), STORE_RETRY));
    }

    /// Stops a grain without running any hook. The next activation gets its mailbox.
    fn end_before_start(&mut self) {
        if let Some(owner) = self.base().owner() {
            owner.mark_stale();
        }
        self.lifecycle().enter(Phase::Running);
        self.request_stop(StopKind::Kill);
    }

    /// Returns `true` if a grain was activated only for calls that have been deleted with it. Its start
    /// hook could set a reminder, and so bring it back.
    fn drop_outdated_wakeups(&mut self) -> bool {
        if self.base().owner().is_none() || !self.lifecycle().is_first_start() {
            return false;
        }
        self.dequeue_ahead(STORE_PAGE);
        #[cfg(feature = "cluster")]
        self.stay_deleted_unless_called();
        let Some(work) = self
            .work_if_any()
            .filter(|work| work.backlog.has(Reason::Ready))
        else {
            return false;
        };
        let is_wakeup = |call: &InboundCall| call.kind().is_for_stored_work();
        let are_outdated = work
            .backlog
            .ready_mut()
            .all(|message| with_gated_call(&mut **message, is_wakeup) == Some(true));
        if are_outdated {
            drop(work.backlog.take(Reason::Ready));
            self.publish_waiting();
        }
        are_outdated
    }

    /// Puts the stored calls that a restart has interrupted ahead of the mailbox. At its end, they
    /// would starve as long as it holds a message that fails.
    fn queue_overdue(&mut self, overdue: Vec<InboundCall>) {
        let new_message = self.vtable().new_message;
        for call in overdue {
            let mut call = Some(Box::new(call));
            new_message(None, &mut |message| {
                if let Some(call) = call.take() {
                    message.set_inbound(call);
                    let kept = self.assign_position(message.boxed(), Origin::default());
                    self.queue_ready(kept);
                }
            });
        }
    }

    fn stop_for(&mut self, error: StoreError) {
        // The journal logs outages, which affect every entity alike.
        if error.kind() != StoreErrorKind::Unavailable {
            log::error(
                &self.base().log_path(),
                Some(&error),
                "durable actor stopped",
            );
        }
        self.attach();
        if let Some(handoff) = &mut self.extras().handoff {
            handoff.not_loaded(&error);
        }
        self.stop_as_failed(&Failure::Start(Arc::new(error)).into());
    }

    /// Checks that the state is valid and the store is keeping up, before the next message.
    pub(super) fn check_gate(&mut self) -> Next {
        // Supervision decides first, and a kill does not wait for the store.
        if self.lifecycle().is_suspended() || self.has_failure() || self.lifecycle().is_killed() {
            if let Some(session) = self.session() {
                session.gate.note(Fact::LeftQueue);
                // The next message has waited for this actor, not for the node.
                session.was_idle = false;
            }
            return Next::Message;
        }
        let is_stopping = self.lifecycle().stop().is_some();
        #[cfg(feature = "cluster")]
        let is_stopping = is_stopping || self.is_departing();
        let Some(session) = self.session() else {
            return Next::Message;
        };
        if session.outage().is_some() {
            if !self.poll_wakeup() {
                return Next::Message;
            }
            self.lifecycle().enter(Phase::New);
            return Next::Phase;
        }
        let searched_at = session.extras_if_any().and_then(|it| it.searched_at.take());
        match session.gate.poll_ready() {
            Status::Ready | Status::Queued if session.savepoint().is_some() => {
                self.release_savepoint()
            }
            Status::Aborted => self.undo_transaction(),
            Status::Ready => {
                if let Some(extras) = session.extras_if_any() {
                    extras.has_continued = false;
                }
                self.go_idle_if_done();
                return Next::Message;
            }
            // A handoff waits for a grain that is stopping.
            Status::Queued if is_stopping => {
                session.gate.note(Fact::LeftQueue);
                return Next::Message;
            }
            Status::Busy | Status::InTransaction
                if !is_stopping && session.gate.outage().is_some() =>
            {
                return Next::Exit(self.refuse_waiting_asks(searched_at));
            }
            Status::InTransaction if !is_stopping => return self.continue_in_transaction(),
            Status::Busy | Status::InTransaction | Status::Queued => {
                return Next::Exit(self.wait());
            }
            Status::RolledBack => self.restart_after(Duration::ZERO),
            Status::Failed(error) => match self.base().owner() {
                // The directory passes the mailbox to the next activation, on whichever node.
                Some(owner) => {
                    owner.mark_stale();
                    self.request_stop(StopKind::Kill);
                }
                None if error.kind() == StoreErrorKind::Superseded => self.stop_for(error),
                None => self.restart_after(STORE_RETRY),
            },
        }
        Next::Phase
    }

    /// Returns `true` if the state contains changes that may never be committed.
    pub(super) fn is_state_lost(&mut self) -> bool {
        self.gate().is_some_and(|gate| gate.step().is_state_lost)
    }

    /// Returns `true` if a transaction has locked the actor. It is woken when that ends.
    pub(super) fn is_in_transaction(&mut self) -> bool {
        self.gate().is_some_and(|gate| !gate.poll(Until::Unlocked))
    }

    /// Returns `true` if termination must wait for writes or held outputs.
    pub(super) fn awaits_flush(&mut self) -> bool {
        !self.lifecycle().is_killed() && self.gate().is_some_and(|gate| !gate.poll(Until::Flushed))
    }
}
