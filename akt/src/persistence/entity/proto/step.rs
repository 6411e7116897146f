//! The step that is running, and the inputs of its handler.

use std::mem::take;

use std::collections::BTreeSet;

use bytes::Bytes;
use smallvec::SmallVec;

use super::chain::Joined;
use super::changes::Changes;
use super::numbers::EventNumber;
use super::row::EventCounts;
use super::stored_calls::DueCall;
use super::{Core, Ending, Phase};
use crate::actor::step::output::{ClaimOutcome, Output};
use crate::actor::step::{Access, StepInfo, StepNumber, Undoable};
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, StoreError};
use crate::base::limits::{DURABLE_OUTPUTS_MAX, DURABLE_PENDING_BYTES};
use crate::persistence::DurableOptions;
use crate::persistence::entity::fields::indexes::IndexedValues;
use crate::persistence::entity::fields::undo::Undo;
use crate::persistence::records::format::rejected;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::store::{Record, unavailable};

#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) struct Step {
    pub(super) origin: StepOrigin,
    prospect: Prospect,
    pub(super) changes: Changes,
    /// If its handler's error may discard the step, what it then commits: the idempotency key, the
    /// deletion or next tick of its record, and its response or failure.
    call_changes: Option<Box<Changes>>,
    /// If the step deletes the state, the number of events that it had emitted by then.
    deleted_after: Option<usize>,
    /// The identities of the actors for which it holds a message.
    told: BTreeSet<u64>,
    /// No other step may run until this one is written.
    pub(super) blocks_next: bool,
    pub(super) baseline: Baseline,
    pub(super) undone: UndoFlag,
    /// Set if a reply depends on the step's claim to a unique value.
    pub(super) claim: Option<ClaimOutcome>,
}

/// What a step handles.
#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) enum StepOrigin {
    #[default]
    Plain,
    StartHook {
        /// The handler of a durable send that must not be repeated.
        send: Option<&'static str>,
    },
    /// A keyed call or a task's report.
    Opened,
    Stored(Box<DueCall>),
    Transaction(Box<Joined>),
}

/// How the step would end now.
#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
enum Prospect {
    #[default]
    Commit,
    Discard,
    /// It is rolled back, with the changes of its call.
    Fail(StoreError),
    /// A collection could not be read, so the handler is dropped and the step is rolled back.
    FailRead(StoreError),
}

/// The fields before a step, in the forms that its end needs.
#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(crate) struct Baseline {
    /// Set if the end must find out whether they have changed.
    pub(crate) encoded: Option<Bytes>,
    pub(crate) indexed: IndexedValues,
    pub(crate) undo: Option<Box<Undo>>,
}

impl Baseline {
    pub(crate) fn is_empty(&self) -> bool {
        self.encoded.is_none() && self.indexed.is_empty() && self.undo.is_none()
    }
}

/// What must be saved before a handler runs.
pub(crate) struct Beginning {
    pub(crate) undoable: Option<Undoable>,
    pub(crate) needs_undo: bool,
    pub(crate) last_event: EventNumber,
}

/// A step whose handler has returned, and whose fields have yet to be encoded.
pub(crate) struct Draft {
    pub(crate) number: StepNumber,
    pub(crate) access: Access,
    pub(crate) events: SmallVec<Bytes, 1>,
    pub(crate) deleted_after: Option<usize>,
    /// The size of its events and records.
    pub(crate) bytes: usize,
    /// As of the step before it.
    pub(crate) counts: EventCounts,
    pub(crate) baseline: Baseline,
    pub(crate) needs_undo: bool,
    pub(crate) can_be_undone: bool,
}

/// What the fields add to a [`Draft`].
#[derive(Default)]
pub(crate) struct Encoded {
    pub(crate) changes: Changes,
    pub(crate) undo: Option<Box<Undo>>,
    /// Tells the collections that their entries are committed.
    pub(crate) confirmation: Option<Output>,
    /// The event at which a snapshot was due, but could not be encoded.
    pub(crate) skipped_snapshot: Option<EventNumber>,
}

impl Encoded {
    /// Returns `true` if the fields add nothing to the step.
    pub(crate) fn is_empty(&self) -> bool {
        // There is no `..`, so that a new field cannot be forgotten.
        matches!(
            self,
            Self {
                changes,
                undo: None,
                confirmation: None,
                skipped_snapshot: None,
            } if changes.is_empty()
        )
    }
}

/// The step of a call whose reply is being sent.
pub(crate) struct ReplyStep {
    pub(crate) number: StepNumber,
    pub(crate) claim: ClaimOutcome,
    /// The running step sends the reply, and not another task.
    pub(crate) is_sent_in_step: bool,
}

impl Step {
    pub(super) fn is_empty(&self) -> bool {
        // There is no `..`, so that a new field cannot be forgotten.
        let Self {
            origin: StepOrigin::Plain,
            prospect: Prospect::Commit,
            changes,
            call_changes: None,
            deleted_after: None,
            told,
            blocks_next: false,
            baseline,
            undone,
            claim: None,
        } = self
        else {
            return false;
        };
        changes.is_empty() && told.is_empty() && baseline.is_empty() && !undone.is_settable()
    }

    pub(super) fn transaction(&self) -> Option<&Joined> {
        match &self.origin {
            StepOrigin::Transaction(joined) => Some(joined),
            _ => None,
        }
    }

    pub(super) fn ending(&self) -> Option<Ending> {
        match self.prospect {
            _ if self.transaction().is_some() => Some(Ending::Vote),
            Prospect::Discard => Some(Ending::Discard),
            _ => self.changes.has_claims().then_some(Ending::Claim),
        }
    }

    fn needs_undo(&self, access: Access) -> bool {
        let may_change = access != Access::Read
            || !self.changes.events().is_empty()
            || self.deleted_after.is_some();
        may_change && self.undone.is_settable() && self.baseline.undo.is_none()
    }
}

impl Core {
    pub(crate) fn describe_step(&self) -> StepInfo {
        let step = &self.step;
        StepInfo {
            number: self.current(),
            handles_stored_call: self.stored_call().is_some(),
            has_emitted_or_deleted: !step.changes.events().is_empty()
                || step.deleted_after.is_some(),
            can_send: self.outputs.len() < DURABLE_OUTPUTS_MAX,
            is_state_lost: self.uncommitted_status().is_some(),
            failed_read: match &step.prospect {
                Prospect::FailRead(error) => Some(error.clone()),
                _ => None,
            },
        }
    }

    pub(crate) fn changes(&self) -> &Changes {
        &self.step.changes
    }

    /// Precedes a handler or hook. Only its end shows whether it claims a value, so each that
    /// `may_claim` one is prepared for an undo.
    pub(crate) fn begin_step(&mut self, access: Access, may_claim: bool) -> Beginning {
        let step = &mut self.step;
        if access == Access::Start {
            step.origin = StepOrigin::StartHook { send: None };
        }
        let undoable = if step.transaction().is_some() {
            Some(Undoable::Transaction(step.undone.clone()))
        } else if may_claim || step.call_changes.is_some() {
            step.undone = UndoFlag::settable();
            Some(Undoable::Alone(step.undone.clone()))
        } else {
            None
        };
        Beginning {
            undoable,
            needs_undo: step.needs_undo(access),
            last_event: self.events.last,
        }
    }

    pub(crate) fn set_baseline(&mut self, baseline: Baseline) {
        self.step.baseline = baseline;
    }

    pub(crate) fn note_opened_call(&mut self) {
        self.step.origin = StepOrigin::Opened;
    }

    pub(crate) fn has_opened_call(&self) -> bool {
        matches!(
            self.step.origin,
            StepOrigin::Opened | StepOrigin::Stored(_) | StepOrigin::Transaction(_)
        )
    }

    /// Precedes the handler, so the changes so far belong to its call. Returns `false` in a transaction.
    pub(crate) fn allow_discard(&mut self) -> bool {
        if self.step.transaction().is_none() {
            self.step.call_changes = Some(Box::new(self.step.changes.clone()));
        }
        self.step.call_changes.is_some()
    }

    pub(crate) fn note_handler_error(&mut self) {
        if self.step.call_changes.is_some() && matches!(self.step.prospect, Prospect::Commit) {
            self.step.prospect = Prospect::Discard;
        }
    }

    /// Returns `true` if `step` is running, and its handler's error will discard it.
    pub(crate) fn is_discarding(&self, step: StepNumber) -> bool {
        step == self.current() && matches!(self.step.prospect, Prospect::Discard)
    }

    /// Takes a record out of the running step, also if its handler's error discards the step.
    pub(super) fn revert_call_record(&mut self, name: &Bytes) {
        self.step.changes.revert(name);
        if let Some(changes) = &mut self.step.call_changes {
            changes.revert(name);
        }
    }

    /// Returns what the reply to the running step's call must check before it is sent.
    pub(crate) fn claim_outcome(&mut self, options: &DurableOptions) -> ClaimOutcome {
        if options.has_unique_index() {
            self.step.claim.get_or_insert_with(ClaimOutcome::undecided);
        }
        self.step.claim.clone().unwrap_or_default()
    }

    pub(crate) fn delete_state(&mut self) {
        self.step.deleted_after = Some(self.step.changes.events().len());
    }

    /// Notes a durable send to a handler that is not idempotent.
    pub(crate) fn note_send(&mut self, method: &'static str) {
        if let StepOrigin::StartHook { send } = &mut self.step.origin {
            *send = Some(method);
        }
    }

    /// Fails for a start hook that makes such a send and leaves the state as it was. The next activation would
    /// find the same state, and so make the send again.
    pub(crate) fn check_start_send(&self, encoded: &Encoded) -> Result<(), StoreError> {
        let is_unchanged =
            encoded.changes.snapshot().is_none() && self.step.changes.events().is_empty();
        match self.step.origin {
            StepOrigin::StartHook { send: Some(method) } if is_unchanged => Err(rejected(format!(
                "a start hook would repeat its durable send to `{method}` at each activation; note the send in a \
                 stored field, or mark that handler `idempotent`"
            ))),
            _ => Ok(()),
        }
    }

    pub(crate) fn note_told(&mut self, actor: u64) {
        self.step.told.insert(actor);
    }

    pub(crate) fn has_told(&self, actor: u64) -> bool {
        self.step.told.contains(&actor)
    }

    pub(crate) fn force_write(&mut self) {
        self.step.changes.force_write();
    }

    /// Keeps later steps from running until this one is written.
    pub(crate) fn block_next(&mut self) {
        self.step.blocks_next = true;
    }

    /// Adds a change to the running step. An error fails the step when it ends.
    pub(crate) fn stage<T>(&mut self, value: Result<T, StoreError>, add: fn(&mut Changes, T)) {
        if let Some(value) = self.accept(value) {
            add(&mut self.step.changes, value);
        }
    }

    /// Returns the value of a change, unless it or an earlier one fails the step.
    pub(crate) fn accept<T>(&mut self, change: Result<T, StoreError>) -> Option<T> {
        let error = match change {
            _ if matches!(
                self.step.prospect,
                Prospect::Fail(_) | Prospect::FailRead(_)
            ) =>
            {
                return None;
            }
            Ok(value) if self.step.changes.bytes() <= DURABLE_PENDING_BYTES => return Some(value),
            Ok(_) => StoreError::too_large(format!(
                "one handler's events and messages exceed {DURABLE_PENDING_BYTES} bytes"
            )),
            Err(error) => error,
        };
        self.step.prospect = Prospect::Fail(error);
        None
    }

    /// Makes the cell drop the running handler, which could not read a collection.
    pub(crate) fn fail_read(&mut self, error: StoreError, is_outage: bool) {
        let error = self.failure().cloned().unwrap_or(error).unwritten();
        // The call is not at fault, so the activation ends as after a failed write. A rollback alone
        // would postpone a durable send, or tell a saga that its handler has failed.
        if is_outage && !self.may_be_writing() {
            self.written(StepNumber::NONE, Err(error.clone()));
        }
        // The handler can still return, if it has raced the read with another future.
        self.abort_transaction(AskFault::Store(error.clone()));
        self.step.prospect = Prospect::FailRead(error);
        self.effects.wake_actor = true;
    }

    /// Adds a record that a reply causes. It commits with the step that sends the reply, or else on its own.
    pub(crate) fn put_with_reply(&mut self, call: &ReplyStep, record: Record) {
        // The call of a deferred reply may already have failed.
        if call.claim.check().is_err() {
            return;
        }
        let is_own_step = call.number == self.current();
        if is_own_step && let Some(changes) = &mut self.step.call_changes {
            changes.put(record.clone());
        }
        if is_own_step || call.is_sent_in_step {
            self.step.changes.put(record);
        } else {
            self.pipeline.pending.put(record);
            self.drive();
        }
    }

    /// Deletes a record in the commit to which [`put_with_reply`](Self::put_with_reply) adds one.
    pub(crate) fn delete_with_reply(&mut self, call: &ReplyStep, name: Bytes) {
        if call.claim.check().is_err() {
            return;
        }
        if call.number == self.current() || call.is_sent_in_step {
            self.step.changes.delete(name);
        } else {
            self.pipeline.pending.delete(name);
            self.drive();
        }
    }

    /// Returns the running step as it is so far. Its baseline has only the encoded fields.
    pub(crate) fn draft(&self, access: Access) -> Draft {
        let step = &self.step;
        Draft {
            number: self.current(),
            access,
            events: step.changes.events().into(),
            deleted_after: step.deleted_after,
            bytes: step.changes.bytes(),
            counts: self.events,
            baseline: Baseline {
                encoded: step.baseline.encoded.clone(),
                ..Baseline::default()
            },
            needs_undo: step.needs_undo(access),
            can_be_undone: step.undone.is_settable(),
        }
    }

    /// Follows the handler, and returns the step unless its fields are not stored. After an error, it
    /// must be [rolled back](Self::roll_back), and otherwise [ended](Self::end_step).
    pub(crate) fn close_step(
        &mut self,
        access: Access,
        options: &DurableOptions,
    ) -> Result<Option<Draft>, StoreError> {
        self.encode_unanswered_key();
        let is_transaction = self.step.transaction().is_some();
        // A late or repeated transaction is a step too, but runs no handler.
        let interrupts_chain = !self.chain.is_idle()
            && self.can_continue()
            && !is_transaction
            && access != Access::Read;
        // Such a step has seen uncommitted changes.
        if !matches!(self.phase, Phase::Running) || interrupts_chain {
            return Err(unavailable("the grain is in a transaction"));
        }
        if is_transaction && !self.close_transaction() {
            return Ok(None);
        }
        match &self.step.prospect {
            Prospect::Fail(error) | Prospect::FailRead(error) => Err(error.clone()),
            Prospect::Discard => {
                let kept = self.step.call_changes.take().unwrap_or_default();
                let dropped = std::mem::replace(&mut self.step.changes, *kept);
                self.inbox.reread_reminders(&dropped);
                Ok(None)
            }
            Prospect::Commit => {
                let mut draft = self.draft(access);
                draft.baseline = take(&mut self.step.baseline);
                // From here on, only a transaction or a claim can undo the step.
                draft.needs_undo &= is_transaction || options.has_unique_index();
                Ok(Some(draft))
            }
        }
    }

    /// Follows the handler, and encodes the record of its key if it has given no reply.
    fn encode_unanswered_key(&mut self) {
        let Some(data) = self.keys.take_unencoded().map(KeyRecord::encode) else {
            return;
        };
        self.step.changes.complete_keys(&data);
        if let Some(changes) = &mut self.step.call_changes {
            changes.complete_keys(&data);
        }
    }

    pub(super) fn add_encoded(&mut self, encoded: Encoded) {
        self.step.changes.append(encoded.changes);
        if encoded.undo.is_some() {
            self.step.baseline.undo = encoded.undo;
        }
        if let Some(output) = encoded.confirmation {
            self.hold_in_step(output);
        }
        if let Some(event) = encoded.skipped_snapshot {
            self.events.snapshot = event;
        }
    }
}
