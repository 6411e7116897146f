//! What an actor's cell asks of the persistence layer, with one trait per duty.
//!
//! The cell has a single `dyn Gate`, on which it can call the methods of all of these traits.

use std::any::Any;
use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::output::{ClaimOutcome, OpenReply, Output};
use super::{Access, Decision, Status, StepNumber, StoredState, Transient, Undone};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::error::AskFault;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::store_error::StoreError;
use crate::actor::undo::UndoFlag;

/// The persistence layer's side of one activation.
///
/// Each duty is a supertrait. The gate's own methods load the state, and report what the activation
/// is doing.
pub(crate) trait Gate:
    AdmissionGate + EnvelopeGate + StepGate + OutputGate + TransactionGate + Any + Send + Sync
{
    /// Supersedes earlier activations and loads the state.
    fn recover(
        self: Arc<Self>,
        state: &mut dyn StoredState,
    ) -> BoxFuture<'_, Result<(), StoreError>>;

    /// Returns `true`, once, if the load found a deleted entity without reminders or durable sends.
    fn take_is_deleted(&self) -> bool;

    /// Takes the envelopes of the due records that were read during the recovery.
    fn take_overdue(self: Arc<Self>) -> Vec<InboundCall>;

    fn status(&self) -> Status;

    /// Returns the number of the step that is running or is about to run.
    fn step(&self) -> StepNumber;

    /// Returns `true` if the running step handles a reminder or a durable send.
    fn handles_stored_call(&self) -> bool;
}

/// Decides when the next message may run: after admission control, and after any check of the store.
pub(crate) trait AdmissionGate {
    /// Decides on the next message. [`Decision::Wait`] applies only if its handler may write, and
    /// must then be followed by [`enqueue`](Self::enqueue). `was_idle` tells that the message did
    /// not wait for an earlier one.
    fn decide(&self, budget: Option<TimeBudget>, was_idle: bool) -> Decision;

    /// Asks for admission. After [`Decision::Wait`], the gate is [queued](Status::Queued).
    fn enqueue(self: Arc<Self>, budget: Option<TimeBudget>) -> Decision;

    /// Stops waiting for admission, and gives up the permit if it has arrived.
    fn leave_queue(&self);

    /// Starts to check the state against the store. The gate is busy until then, and fails if the
    /// state is stale.
    fn verify(self: Arc<Self>);

    /// Returns `true` if a message may only run after a [check](Self::verify) that follows its arrival.
    fn must_verify_message(&self) -> bool;
}

/// Opens the envelopes of keyed calls, stored calls and transactions.
pub(crate) trait EnvelopeGate {
    /// Returns `false` if the gate must read the store before it can open `envelope`. The caller
    /// must then call [`prepare`](Self::prepare), and offer the envelope again afterwards.
    fn is_ready_for(&self, envelope: &InboundCall) -> bool;

    /// Announces an envelope that follows, so that one read serves both.
    fn expect(&self, envelope: &InboundCall);

    /// Starts the read. The gate is [busy](Status::Busy) until it ends.
    fn prepare(self: Arc<Self>);

    /// Returns a copy of the call inside an envelope, without its caller.
    fn peek(&self, envelope: &InboundCall) -> Option<InboundCall>;

    /// Opens an envelope. If its call must be handled, passes it to `decode`, which returns whether
    /// the handler will run.
    fn admit(self: Arc<Self>, envelope: InboundCall, decode: &mut dyn FnMut(InboundCall) -> bool);

    /// Stores a call that is stashed while a [stored call](Gate::handles_stored_call) is handled, and
    /// returns the envelope to stash instead. Returns `call` itself if it cannot be stored.
    fn stash(self: Arc<Self>, call: InboundCall) -> InboundCall;

    /// Reports that the handler of a stored call stashes a message that cannot be serialized.
    fn note_unstored_stash(&self);

    /// Notes that a stored call waits for a behavior state, so that later ones can overtake it.
    fn note_deferred(self: Arc<Self>);
}

/// Tracks the changes of the running step, and commits them or rolls them back.
pub(crate) trait StepGate {
    /// Records the state before a step that may change it, if the commit needs to compare them.
    fn before_change(&self, state: &dyn StoredState, access: Access);

    /// Makes the running step write, even if it changes nothing that is stored.
    fn force_write(&self);

    /// Returns the error of a read for which the running step would wait forever.
    fn failed_read(&self) -> Option<StoreError>;

    /// Ends the step and queues its changes. After an error, the step must be rolled back.
    fn commit(
        self: Arc<Self>,
        state: &mut dyn StoredState,
        access: Access,
    ) -> Result<(), StoreError>;

    /// Discards this and all later steps. `failure` is `None` if the step was interrupted.
    fn roll_back(self: Arc<Self>, failure: Option<AskFault>);

    /// Returns `true` if no write or output is pending. Otherwise the actor is woken later.
    fn is_flushed(&self) -> bool;

    /// Returns `true` if the running step has emitted an event or deleted the state.
    #[cfg(feature = "cluster")]
    fn has_emitted_or_deleted(&self) -> bool;

    /// Reports that a view's read has done so, which makes the view read again.
    #[cfg(feature = "cluster")]
    fn warn_of_changing_view(&self);

    /// Returns `true` if committing the running step would store a state or an event.
    #[cfg(feature = "cluster")]
    fn would_store_state(&self, state: &dyn StoredState, access: Access) -> bool;

    /// Returns `true` if the running step has added a record, such as a reminder.
    #[cfg(feature = "cluster")]
    fn has_added_record(&self) -> bool;
}

/// Holds a step's replies and messages until its outcome is known.
pub(crate) trait OutputGate {
    /// Returns `true` if the running step may send another message.
    fn has_capacity(&self) -> bool;

    /// Counts a reply as unsent. Returns `None` if the actor is not a grain.
    fn open_reply(&self) -> Option<OpenReply>;

    /// With `discard_on_error`, returns `true` if the running step's call has come in an envelope, so
    /// that the gate already holds its reply.
    fn holds_reply(&self) -> bool;

    /// Returns what the reply to the running step's call must check before it is sent.
    fn claim_outcome(&self) -> ClaimOutcome;

    /// Holds `output` until the outcome of `step` is known.
    fn hold(self: Arc<Self>, step: StepNumber, output: Output) {
        self.hold_unless_undone(step, &UndoFlag::default(), output);
    }

    /// Like [`hold`](Self::hold), but fails the output if its step has been `undone`.
    fn hold_unless_undone(self: Arc<Self>, step: StepNumber, undone: &UndoFlag, output: Output);

    /// Returns `true` if `step` is committed and its outputs have been released.
    fn is_released(&self, step: StepNumber) -> bool;
}

/// Handles the steps that can be undone: those of transactions, claims and `discard_on_error`.
pub(crate) trait TransactionGate {
    /// Returns the running step's flag, if it is part of a transaction.
    fn transaction(&self) -> Option<UndoFlag>;

    /// Fails if the running step is part of a transaction, and so must not wait for a recipient. That
    /// also aborts the transaction.
    fn check_wait(&self) -> Result<(), AskFault>;

    /// Returns `true` if `envelope` may be handled although the actor is
    /// [in a transaction](Status::InTransaction). Otherwise the actor is woken later.
    fn continue_with(&self, envelope: &InboundCall) -> bool;

    /// Lets the running step claim unique values, and returns its flag if it could. A step that claims
    /// one is then [in a transaction](Status::InTransaction) of its own. So is one that is
    /// [discarded](Self::allow_discard), which also gets a flag.
    fn allow_claims(&self, state: &dyn StoredState, access: Access) -> Option<UndoFlag>;

    /// With `discard_on_error`, lets an error discard the running step, and returns `true` unless a
    /// transaction does that. It must precede [`allow_claims`](Self::allow_claims).
    fn allow_discard(&self) -> bool;

    /// Discards such a step when it ends. Only the outputs that are held without its flag are sent.
    fn note_handler_error(&self);

    /// Restores the stored fields after an abort.
    fn undo(&self, state: &mut dyn StoredState, transient: Transient) -> Undone;

    /// Gives a new instance the stored fields as they were before an aborted transaction.
    fn rebuild(
        self: Arc<Self>,
        state: &mut dyn StoredState,
    ) -> BoxFuture<'_, Result<(), StoreError>>;
}
