//! The step that is running.

use bytes::Bytes;

use super::changes::Changes;
use super::indexes::IndexedValues;
use super::keys::Counter;
use super::stash::ReplyUse;
use super::transaction::Joined;
use crate::actor::durable::output::ClaimOutcome;
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, StoreError};
use crate::base::limits::DURABLE_PENDING_BYTES;
use crate::persistence::store::Record;

/// The effects of the running step.
#[derive(Default)]
pub(super) struct Open {
    changes: Changes,
    /// If the step deletes the state, the number of events that it had emitted by then.
    deleted_after: Option<usize>,
    is_start_hook: bool,
    /// The start hooks run again after an abort, only for the transient fields.
    is_rebuild: bool,
    /// No other step may run until this one is written.
    blocks_next: bool,
    error: Option<StoreError>,
    /// `error` is that of a read, so the handler cannot continue.
    has_failed_read: bool,
    before: Option<Bytes>,
    /// The indexed values before the step.
    indexed: IndexedValues,
    /// Set if the step can be undone outside of a transaction.
    undone: Option<UndoFlag>,
    /// Set if a reply depends on the step's claim to a unique value.
    claim_outcome: Option<ClaimOutcome>,
    /// The due record that the step handles.
    record: Option<Box<Record>>,
    /// Why no handler took that record.
    refusal: Option<String>,
    reply: ReplyUse,
    /// The entity's counter, if the step adds an idempotency key.
    counter: Option<Counter>,
    transaction: Option<Box<Joined>>,
    /// What the step commits if its handler's error [discards](super::discard) the rest.
    call_changes: Option<Box<Changes>>,
    has_handler_error: bool,
    /// Only set for a kind whose steps can be discarded.
    is_from_envelope: bool,
}

impl Open {
    pub(super) fn is_empty(&self) -> bool {
        // There is no `..`, so that a new field cannot be forgotten.
        let Self {
            changes,
            deleted_after: None,
            is_start_hook: false,
            is_rebuild: false,
            blocks_next: false,
            error: None,
            has_failed_read: false,
            before: None,
            indexed,
            undone: None,
            claim_outcome: None,
            record: None,
            refusal: None,
            reply: ReplyUse::Held,
            counter: None,
            transaction: None,
            call_changes: None,
            has_handler_error: false,
            is_from_envelope: false,
        } = self
        else {
            return false;
        };
        changes.is_empty() && indexed.is_empty()
    }

    pub(super) fn changes(&self) -> &Changes {
        &self.changes
    }

    pub(super) fn changes_mut(&mut self) -> &mut Changes {
        &mut self.changes
    }

    pub(super) fn into_changes(self) -> Changes {
        self.changes
    }

    pub(super) fn delete_state(&mut self) {
        self.deleted_after = Some(self.changes.events().len());
    }

    pub(super) fn deleted_after(&self) -> Option<usize> {
        self.deleted_after
    }

    pub(super) fn note_start_hook(&mut self) {
        self.is_start_hook = true;
    }

    pub(super) fn is_start_hook(&self) -> bool {
        self.is_start_hook
    }

    pub(super) fn set_rebuild(&mut self, is_rebuild: bool) {
        self.is_rebuild = is_rebuild;
    }

    pub(super) fn is_rebuild(&self) -> bool {
        self.is_rebuild
    }

    pub(super) fn block_next(&mut self) {
        self.blocks_next = true;
    }

    pub(super) fn blocks_next(&self) -> bool {
        self.blocks_next
    }

    /// Fails the step when it ends. An earlier error takes precedence.
    pub(super) fn fail(&mut self, error: StoreError) {
        self.error.get_or_insert(error);
    }

    pub(super) fn fail_read(&mut self, error: StoreError) {
        self.error = Some(error);
        self.has_failed_read = true;
    }

    pub(super) fn failed_read(&self) -> Option<StoreError> {
        self.error.clone().filter(|_| self.has_failed_read)
    }

    pub(super) fn take_error(&mut self) -> Option<StoreError> {
        self.error.take()
    }

    pub(super) fn set_before(&mut self, encoded: Option<Bytes>) {
        self.before = encoded;
    }

    /// Returns the encoded fields before the step, if its end must compare them.
    pub(super) fn before(&self) -> Option<Bytes> {
        self.before.clone()
    }

    pub(super) fn take_before(&mut self) -> Option<Bytes> {
        self.before.take()
    }

    pub(super) fn set_indexed(&mut self, values: IndexedValues) {
        self.indexed = values;
    }

    pub(super) fn take_indexed(&mut self) -> IndexedValues {
        std::mem::take(&mut self.indexed)
    }

    pub(super) fn set_record(&mut self, record: Record) {
        self.record = Some(Box::new(record));
    }

    pub(super) fn record(&self) -> Option<&Record> {
        self.record.as_deref()
    }

    pub(super) fn set_refusal(&mut self, reason: String) {
        self.refusal = Some(reason);
    }

    pub(super) fn take_refusal(&mut self) -> Option<String> {
        self.refusal.take()
    }

    pub(super) fn set_reply_use(&mut self, reply: ReplyUse) {
        self.reply = reply;
    }

    pub(super) fn reply_use(&self) -> ReplyUse {
        self.reply
    }

    pub(super) fn set_counter(&mut self, counter: Option<Counter>) {
        self.counter = counter;
    }

    pub(super) fn counter(&self) -> Option<Counter> {
        self.counter
    }

    pub(super) fn join(&mut self, transaction: Joined) {
        self.transaction = Some(Box::new(transaction));
    }

    pub(super) fn transaction(&self) -> Option<&Joined> {
        self.transaction.as_deref()
    }

    pub(super) fn transaction_mut(&mut self) -> Option<&mut Joined> {
        self.transaction.as_deref_mut()
    }

    pub(super) fn take_transaction(&mut self) -> Option<Joined> {
        self.transaction.take().map(|joined| *joined)
    }

    /// Lets the step be undone outside of a transaction.
    pub(super) fn allow_undo(&mut self) -> UndoFlag {
        self.undone.insert(UndoFlag::settable()).clone()
    }

    pub(super) fn undo_flag(&self) -> Option<&UndoFlag> {
        self.undone.as_ref()
    }

    pub(super) fn claim_outcome(&mut self) -> ClaimOutcome {
        self.claim_outcome
            .get_or_insert_with(ClaimOutcome::undecided)
            .clone()
    }

    /// Returns `true` if a reply or a failed call would report that the step's claim was refused.
    pub(super) fn has_caller(&self) -> bool {
        self.claim_outcome.is_some() || self.record.is_some()
    }

    /// Fails the reply that depends on the step's claim.
    pub(super) fn fail_claim(&self, fault: AskFault) {
        if let Some(outcome) = &self.claim_outcome {
            outcome.fail(fault);
        }
    }

    pub(super) fn note_envelope(&mut self) {
        self.is_from_envelope = true;
    }

    pub(super) fn is_from_envelope(&self) -> bool {
        self.is_from_envelope
    }

    /// Precedes the handler, so the changes so far belong to its call. Returns `false` in a transaction.
    pub(super) fn allow_discard(&mut self) -> bool {
        if self.transaction.is_none() {
            self.call_changes = Some(Box::new(self.changes.clone()));
        }
        self.may_be_discarded()
    }

    pub(super) fn may_be_discarded(&self) -> bool {
        self.call_changes.is_some()
    }

    /// Adds a record that is committed even if the step is discarded.
    pub(super) fn put_for_call(&mut self, record: Record) {
        if let Some(changes) = &mut self.call_changes {
            changes.put(record.clone());
        }
        self.changes.put(record);
    }

    pub(super) fn note_handler_error(&mut self) {
        self.has_handler_error = self.may_be_discarded();
    }

    /// A step that has failed is rolled back instead, with the changes of its call.
    pub(super) fn is_discarded(&self) -> bool {
        self.has_handler_error && self.error.is_none()
    }

    /// Keeps only the changes of the call, and returns those that the step had.
    pub(super) fn discard_changes(&mut self) -> Changes {
        let kept = self.call_changes.take().unwrap_or_default();
        std::mem::replace(&mut self.changes, *kept)
    }

    pub(super) fn can_be_undone(&self) -> bool {
        self.transaction.is_some() || self.undone.is_some()
    }

    /// Returns the value of a change, unless it or an earlier one fails the step.
    pub(super) fn accept<T>(&mut self, change: Result<T, StoreError>) -> Option<T> {
        match change {
            _ if self.error.is_some() => {}
            Ok(_) if self.changes.bytes() > DURABLE_PENDING_BYTES => {
                let detail = format!(
                    "one handler's events and messages exceed {DURABLE_PENDING_BYTES} bytes"
                );
                self.error = Some(StoreError::too_large(detail));
            }
            Ok(value) => return Some(value),
            Err(error) => self.error = Some(error),
        }
        None
    }
}
