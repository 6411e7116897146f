//! What an actor's cell asks of the persistence layer.

use std::any::Any;
use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::output::{HeldReply, Output};
use super::{Access, Decision, Status, StepNumber, StoredState, Undone};
use crate::actor::call::request_attempt::AttemptNote;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::error::AskFault;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::store_error::StoreError;
use crate::actor::undo::UndoFlag;

/// The persistence layer's side of one activation.
///
/// The methods are in the order in which a message meets them.
pub(crate) trait Gate: OutputGate {
    /// Supersedes earlier activations and loads the state.
    fn load(self: Arc<Self>, state: &mut dyn StoredState) -> BoxFuture<'_, Result<(), StoreError>>;

    fn take_recovered(&self) -> Recovered;

    /// Returns whether the next step may run, and starts any check of the store that it needs.
    fn poll_ready(&self) -> Status;

    /// Returns the error for new asks while an operation waits for the store to return.
    fn outage(&self) -> Option<StoreError>;

    /// Returns `true` if a message may only run after a check of the store that follows its arrival.
    fn must_verify_message(&self) -> bool;

    /// Starts such a check. The gate is [busy](Status::Busy) until it ends, and fails if the state is stale.
    fn verify(&self);

    /// Returns `true` if the condition holds. Otherwise, the actor is woken later.
    fn poll(&self, until: Until<'_>) -> bool;

    /// Applies admission control to the next message. `was_idle` tells that it did not wait for an
    /// earlier one. On a saturated node, it is [queued](Status::Queued) if it `needs_turn`.
    fn admit(
        &self,
        budget: Option<TimeBudget>,
        was_idle: bool,
        needs_turn: &mut dyn FnMut() -> bool,
    ) -> Decision;

    /// Starts one read for a call that is not [known](Until::Known), and for those that follow it.
    /// The gate is [busy](Status::Busy) until that ends.
    fn look_up(&self, for_each_call: &mut dyn FnMut(Visit<'_>));

    /// Returns the plain call that [`open`](Self::open) would pass to a handler, without its caller.
    fn peek(&self, call: &InboundCall) -> Option<InboundCall>;

    /// Returns `true` if the call's step must write the state, although it runs no handler.
    fn saves_state(&self, call: &InboundCall) -> bool;

    /// Compares the note of a [known](Until::Known) message with the stored one. It must precede [`open`](Self::open).
    fn judge_attempt(&self, note: &AttemptNote) -> AttemptVerdict;

    /// Follows [`judge_attempt`](Self::judge_attempt), and precedes the handler. `verdict` is `None` if the message has
    /// ended in another way, for example with a stored reply.
    fn apply_attempt(&self, note: &AttemptNote, verdict: Option<&AttemptVerdict>);

    /// Opens a call that [needs the gate](crate::actor::call::kind::CallKind::needs_gate). If a handler must run,
    /// passes a plain call to `decode`, which returns whether it will.
    fn open(&self, call: InboundCall, decode: &mut dyn FnMut(InboundCall) -> bool);

    /// Precedes a handler, callback or hook, and saves what its commit or undo needs of the state.
    ///
    /// Without `is_handler`, it cannot claim a unique value, because the actor does not wait for the
    /// outcome of a lifecycle hook.
    fn begin(&self, state: &dyn StoredState, access: Access, is_handler: bool) -> Option<Undoable>;

    /// Stores a call that is stashed while a stored call is handled, and returns the placeholder to stash
    /// instead. Returns `call` itself if it cannot be stored.
    fn stash(&self, call: InboundCall) -> InboundCall;

    /// Returns `true` if committing the running step would store a state, an event or, with
    /// `counts_records`, a record such as a reminder.
    #[cfg(feature = "cluster")]
    fn would_store(&self, state: &dyn StoredState, access: Access, counts_records: bool) -> bool;

    /// Ends the step and queues its changes. After an error, the step must be rolled back.
    fn commit(&self, state: &mut dyn StoredState, access: Access) -> Result<(), StoreError>;

    /// Discards this and all later steps. `failure` is `None` if the step was interrupted.
    fn roll_back(&self, failure: Option<AskFault>);

    /// Restores the stored fields after an abort.
    fn undo(&self, state: &mut dyn StoredState) -> Undone;
}

/// What the replies and messages of a step may do through its ticket. A ticket can move to any task, so
/// it cannot begin or end a step.
pub(crate) trait OutputGate: Any + Send + Sync {
    /// Describes the step that is running or is about to run.
    fn step(&self) -> StepInfo;

    fn note(&self, fact: Fact);

    /// Returns what the reply to the running step's call needs in order to be held, or `None` if the
    /// gate has opened the call, and so already holds its reply.
    fn open_reply(&self) -> Option<HeldReply>;

    /// Lets the handler's `Err` discard the running step, and returns `true` unless a transaction does that.
    /// It must precede [`begin`](Gate::begin).
    fn allow_discard(&self) -> bool;

    /// Fails if the running step is part of a transaction, and so must not wait for a recipient. That
    /// also aborts the transaction.
    fn check_wait(&self) -> Result<(), AskFault>;

    /// Returns `true` if the running step holds a message for the actor with this identity.
    fn has_told(&self, actor: u64) -> bool;

    /// Holds `output` until the outcome of `step` is known. It fails if the step is `undone`.
    fn hold(&self, step: StepNumber, undone: &UndoFlag, output: Output);

    /// Returns `true` if `step` is committed and its outputs have been released.
    fn is_released(&self, step: StepNumber) -> bool;
}

pub(crate) type Visit<'a> = &'a dyn Fn(Incoming<'_>);

/// The parts of a waiting message for which the gate may have to read the store.
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "persistence"), allow(dead_code))]
pub(crate) struct Incoming<'a> {
    /// Set if the gate must open the call.
    pub(crate) call: Option<&'a InboundCall>,
    pub(crate) note: Option<&'a AttemptNote>,
}

/// Whether a handler may run for an attempt at an HTTP request.
#[cfg_attr(not(feature = "persistence"), allow(dead_code))]
pub(crate) enum AttemptVerdict {
    /// It may, and its step stores the note.
    New,
    /// It may, and the stored note covers the call.
    Known,
    Refused(StoreError),
}

/// What a load has found besides the state.
#[derive(Default)]
pub(crate) struct Recovered {
    /// The entity was deleted, and has no reminders or durable sends.
    pub(crate) is_deleted: bool,
    /// The grain has no stored data, and its kind expires. It is new, or has lost its row after a deletion.
    pub(crate) may_have_expired: bool,
    /// The placeholders of the stored calls that a restart has interrupted.
    pub(crate) overdue: Vec<InboundCall>,
}

/// What an actor can wait for.
#[derive(Clone, Copy)]
pub(crate) enum Until<'a> {
    /// The call can be opened without a [read](Gate::look_up), which the caller must otherwise start.
    Known(Incoming<'a>),
    /// The call may be handled although the actor is [in a transaction](Status::InTransaction).
    Chained(Incoming<'a>),
    /// The actor is in no transaction.
    Unlocked,
    /// No write or output is pending.
    Flushed,
}

/// Why a step may be undone, and the flag that is then set.
pub(crate) enum Undoable {
    Transaction(UndoFlag),
    /// It may claim a unique value, or be discarded.
    Alone(UndoFlag),
}

pub(crate) struct StepInfo {
    pub(crate) number: StepNumber,
    /// It handles a reminder or a durable send.
    pub(crate) handles_stored_call: bool,
    /// It has emitted an event or deleted the state.
    pub(crate) has_emitted_or_deleted: bool,
    /// It may send another message.
    pub(crate) can_send: bool,
    /// The state contains changes that may never be committed.
    pub(crate) is_state_lost: bool,
    /// The error of a read for which its handler would wait forever.
    pub(crate) failed_read: Option<StoreError>,
}

/// What only the cell can see.
#[derive(Clone, Copy)]
pub(crate) enum Fact {
    /// A transaction's handler has changed timers or other work, so the step must write.
    ChangedCell,
    /// The cell has timers, children or the like, which would end with the activation.
    HasMemory,
    /// The handler can return an error with the status 500 or 503, which discards the step even with
    /// `commit_on_error`. This must precede [`begin`](Gate::begin).
    HandlerMayFail,
    /// The handler has returned `Err`. If that discards the step, only the outputs that are held without
    /// its flag are sent.
    HandlerError,
    /// The handler's error is one after which its call counts as not done, and so may run again.
    HandlerFailure,
    /// The step holds a message for the actor with this identity.
    Told(u64),
    /// A stored call waits for a behavior state, so later ones can overtake it.
    DeferredStoredCall,
    /// The handler of a stored call stashes a tell of this method, which cannot be serialized.
    UnstoredStash(&'static str),
    /// The actor no longer waits for admission, and gives up the permit if it has arrived.
    LeftQueue,
    /// The last queued call was refused, so any turn that the actor got for it is unused.
    RefusedLastCall,
}
