//! Opens reminders and durable sends, and follows their replies.
//!
//! Work that a handler leaves to a deferred reply cannot be stored, so its call stays in the store until that reply.

use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;

use super::CallStep;
use super::failures::{ErrorSink, postponed};
use super::tasks::{check_task, result_exhausted};
use crate::actor::call::kind::{CallKind, DueToken};
use crate::actor::meter::Measure;
use crate::actor::remoting::transport::OnDone;
use crate::actor::reply::Handover;
use crate::actor::step::StepNumber;
use crate::actor::{AskFault, InboundCall, ReplySink, StoreErrorKind};
use crate::base::limits::STORE_PAGE;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::entity::Entity;
use crate::persistence::entity::lock::Locked;
use crate::persistence::entity::proto::{CLOCK_SKEW_MILLIS, Changes, ReplyUse, next_tick};
use crate::persistence::records::format;
use crate::persistence::records::stored_call::{
    CallFailure, ReplyTo, Requester, Response, StoredCall,
};
use crate::persistence::store::Record;
use crate::wire::{AlignedBuffer, EncodeError, MethodId};

/// A grain is far behind if a stored call has waited for this long, and [`BACKLOG`] more follow it.
const FAR_BEHIND: Duration = Duration::from_secs(30);
const BACKLOG: usize = STORE_PAGE / 4;

/// Handles a wakeup from a node whose clock showed `theirs`. Only this node's clock decides what is
/// due, so if that is a little behind, the entity reads again once it has caught up.
pub(super) fn wake_at(entity: &Entity, theirs: u64) {
    entity.core().request_read();
    let behind = theirs.saturating_sub(entity.now());
    if (1..=CLOCK_SKEW_MILLIS).contains(&behind) {
        let actor = entity.actor.clone();
        task::spawn_on(entity.system.runtime(), async move {
            time::sleep(Duration::from_millis(behind)).await;
            // If the activation has ended, the next scan finds the record again.
            let _ = actor.deliver_inbound(InboundCall::bare(CallKind::Wake { now: 0 }));
        });
    }
}

/// Returns the placeholder of a due record. If it is dropped unopened, a record is read again.
pub(crate) fn due_placeholder(entity: &Entity, due: DueToken) -> InboundCall {
    let entity = Weak::clone(&entity.this);
    let forget = OnDone(move || {
        if let Some(entity) = entity.upgrade() {
            entity.core().release_due(due);
        }
    });
    InboundCall::bare(CallKind::Stored(due)).with_sink(Some(Box::new(forget)))
}

pub(super) fn admit_due(
    entity: &Entity,
    due: DueToken,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    let mut core = entity.core();
    let Some(record) = core.admit_due(due) else {
        return;
    };
    // Later calls would otherwise fail if the responder's write does.
    if core.waits().offers.is_accepted(&record.name) {
        core.block_next();
    }
    drop(core);
    // The call was sent before this entity was erased.
    if record.data.is_empty() {
        if crate::persistence::records::stored_call::is_lost_by_erasure(&record) {
            crate::persistence::records::stored_call::report_erased_sends(&entity.id.kind, 1);
        }
        return;
    }
    let record = match open_due(entity, &record, decode) {
        Ok(None) => return,
        Ok(Some(next)) => next,
        Err(reason) => postponed(entity, record, &reason),
    };
    entity.core().stage(Ok(record), Changes::put);
}

/// Passes a stored call to `decode`, and returns the record of its next tick.
fn open_due(
    entity: &Entity,
    record: &Record,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) -> Result<Option<Record>, String> {
    let mut call = StoredCall::decode(&record.data)?;
    if call.method == crate::persistence::records::task::METHOD {
        return check_task(entity, record, &call).map(Some);
    }
    warn_if_far_behind(entity, record, &call);
    if call.result_of.is_some() {
        entity.core().forget_task(&record.name);
    }
    if let Some(instead) = result_exhausted(entity, &record.name, &call) {
        return Ok(Some(instead));
    }
    let next = next_tick(record, &mut call, entity.now())?;
    let tracker = ReplyTracker {
        step: CallStep::current(entity),
        method: call.method,
    };
    let step = tracker.step.number;
    let sink: Box<dyn ReplySink> = match call.reply_to.clone() {
        ReplyTo::Requester(to) => Box::new(Responder { tracker, to }),
        _ => {
            if let Some(due) = entity.core().due_call(step) {
                due.is_unanswered = true;
            }
            Box::new(ErrorSink::new(tracker, record, &call))
        }
    };
    let inbound = InboundCall::plain(call.method, call.body.clone()).with_sink(Some(sink));
    if decode(inbound) {
        return Ok(next);
    }
    let refusal = entity
        .core()
        .due_call(step)
        .and_then(|call| call.refusal.take());
    match (refusal, call.reply_to) {
        (Some(refusal), _) => Err(refusal),
        // A sender that has got a response decides itself whether to retry.
        (None, ReplyTo::Requester(_)) => Ok(next),
        (None, _) => Err("no handler accepts the call".to_owned()),
    }
}

/// The mailbox holds only a page of the stored calls, so its length does not show how long they wait.
fn warn_if_far_behind(entity: &Entity, record: &Record, call: &StoredCall) {
    // A few late calls are normal after downtime. Of a backlog, a sample is enough.
    let waiting = entity.core().waiting_records();
    if waiting == 0 || !waiting.is_multiple_of(BACKLOG) {
        return;
    }
    let due = if record.is_immediate() {
        call.sent
    } else {
        record.due
    };
    let Some(due) = due else { return };
    let waited = Duration::from_millis(entity.now().saturating_sub(due));
    if waited >= FAR_BEHIND && entity.line_for_failure("late stored call").is_some() {
        tracing::warn!(
            entity = ?entity.path(),
            handler = entity.method_name(call.method).as_str(),
            seconds = waited.as_secs(),
            "a grain is far behind with its reminders and durable sends"
        );
    }
}

/// Stores a call that the running step stashes, and returns the placeholder to stash instead.
pub(crate) fn stash_stored(entity: &Entity, call: InboundCall) -> InboundCall {
    if let Some(sink) = &call.sink {
        // The handover reaches this step's tracker only if the reply is that of its stored call.
        let step = entity.core().current();
        set_reply_use(entity, step, ReplyUse::Held);
        sink.passes(Handover::Away);
    }
    let stashed = entity.core().stash(&entity.context(), &call);
    let Some(due) = stashed else {
        // A reply either keeps the stored call parked, or tells its own caller if the stash is lost.
        if call.sink.is_some() {
            return call;
        }
        // The stash outlasts the rollback, so it gets a call without an effect.
        refuse_stash(entity, &entity.method_name(call.method));
        return InboundCall::bare(CallKind::Wake { now: 0 });
    };
    // This runs user destructors and the sink, so the state must be unlocked.
    call.refuse(AskFault::NoReply);
    due_placeholder(entity, due)
}

fn set_reply_use(entity: &Entity, step: StepNumber, reply: ReplyUse) {
    if let Some(call) = entity.core().due_call(step) {
        call.reply = reply;
    }
}

/// Fails the running step, which would replace its stored call with a message that is only in memory.
pub(crate) fn refuse_stash(entity: &Entity, method: &str) {
    let error = format::rejected(format!(
        "the handler of a reminder or durable send has stashed a call of `{method}` that cannot be stored; make \
         that handler `pub` and not `local`, and its arguments smaller than 256 KiB"
    ));
    entity.core().accept::<()>(Err(error));
}

/// Precedes the end of a step, and keeps its stored call if the reply is still to come.
pub(in crate::persistence::entity) fn park_if_unanswered(entity: &Entity, core: &mut Locked<'_>) {
    if core.has_unanswered_call()
        && let Some(name) = core.park_call(&entity.context())
    {
        let step = core.current();
        core.waits().deferred.insert(step, name);
    }
}

/// Follows the reply to a stored call until it is sent or dropped.
pub(super) struct ReplyTracker {
    pub(super) step: CallStep,
    pub(super) method: MethodId,
}

impl ReplyTracker {
    pub(super) fn passes(&self, handover: Handover) {
        if matches!(handover, Handover::Away) {
            set_reply_use(&self.step.entity, self.step.number, ReplyUse::Attached);
        }
    }

    fn has_outlived_step(&self) -> bool {
        self.step.entity.core().current() > self.step.number
    }

    /// Notes that the reply has come, and returns the name of the call's record if that was parked.
    pub(super) fn take_parked(&self, core: &mut Locked<'_>) -> Option<Bytes> {
        if let Some(call) = core.due_call(self.step.number) {
            call.is_unanswered = false;
        }
        core.waits().deferred.remove(&self.step.number)
    }

    /// Leaves a parked call to an operator, since `fault` takes the place of its reply. Returns `false` if the
    /// call is not parked.
    pub(super) fn abandon(&self, fault: &AskFault) -> bool {
        let entity = &self.step.entity;
        let parked = self.take_parked(&mut entity.core());
        if parked.is_none() {
            return false;
        }
        // A step that is not committed has parked nothing.
        if self.step.claim.check().is_err() || !entity.core().is_released(self.step.number) {
            return true;
        }
        if let Some(line) = entity.line_for_failure("lost deferred reply") {
            tracing::error!(
                entity = ?entity.path(),
                method = entity.method_name(self.method),
                reason = %Sanitized(fault),
                omitted = line.omitted,
                "the deferred reply to a reminder or durable send has failed, so the call waits for an operator; \
                 akt retries only work that the handler itself awaits"
            );
        }
        entity
            .system
            .count(Measure::CALL_POSTPONED, entity.actor.type_name(), 1);
        true
    }
}

/// A sink that wants only errors is dropped in place of an `Ok`.
impl Drop for ReplyTracker {
    fn drop(&mut self) {
        let entity = &self.step.entity;
        let parked = self.take_parked(&mut entity.core());
        if let Some(name) = parked {
            let step = self.step.replying();
            entity.core().delete_with_reply(&step, name);
        }
    }
}

/// Sends the reply to a durable send back as another.
struct Responder {
    tracker: ReplyTracker,
    to: Requester,
}

impl Responder {
    fn send(self, response: Response) {
        let Self { tracker, to } = self;
        let entity = &tracker.step.entity;
        let step = tracker.step.replying();
        let mut core = entity.core();
        let record = core.response_record(&entity.context(), to, response);
        if core.current() == step.number {
            core.waits().offers.own_response = Some(record.name.clone());
        }
        core.put_with_reply(&step, record);
    }
}

impl ReplySink for Responder {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let system = &self.tracker.step.entity.system;
        let reply = system.enter(|| format::encode_with(encode));
        self.send(reply.map_err(|error| CallFailure::ReplyLost(error.to_string())));
    }

    fn passes(&self, handover: Handover) {
        self.tracker.passes(handover);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let step = &self.tracker.step;
        // The call waits for an upgraded host, since a deploy can outlast the sender's retries.
        if fault.is_unknown_argument()
            && let Some(call) = step.entity.core().due_call(step.number)
            && call.reply == ReplyUse::Held
        {
            call.refusal = Some(fault.to_string());
            return;
        }
        let reply = step
            .entity
            .core()
            .due_call(step.number)
            .map(|call| call.reply);
        // The step that handles the stashed call responds.
        if reply == Some(ReplyUse::Stashed) {
            return;
        }
        let is_refusal = fault.not_delivered()
            || matches!(fault, AskFault::Decode(_) | AskFault::Refused(_))
            || matches!(&fault, AskFault::Store(error) if error.kind() == StoreErrorKind::KeyReused)
            || step.is_undone_by(&fault);
        let is_handled = !is_refusal || self.tracker.has_outlived_step();
        self.send(Err(CallFailure::new(is_handled, fault.to_string())));
    }
}
