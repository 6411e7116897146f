//! An entity's parts in transactions.
//!
//! The handler runs as an ordinary step, but the step does not end: its changes stay out of the
//! entity's own writes, and its outputs stay held. The actor handles nothing else meanwhile, which
//! is the transaction's lock.
//!
//! Once a coordinator on this node has all votes and has queued the writes, only the
//! store can abort the transaction. If the actor's next message is another transaction, the step then
//! ends uncommitted, and the next handler sees its changes. The entity's unresolved parts are its
//! *chain*. The first runs in the driver, and each later one in its own task.
//!
//! # Why no uncommitted change is observed
//!
//! 1. While the chain has parts, the actor handles only transactions, and the driver only releases the
//!    outputs of committed steps. A repeat of a key in the chain waits in the mailbox.
//! 2. A part's write is committed with or after that of the part before it, or not at all.
//! 3. A part that only reads, returns an error, stores an error or votes on another node first waits
//!    until the earlier parts are committed.
//! 4. Parts are resolved in order. If one is aborted, so is every handler that has run since, and the
//!    actor restores the fields as they were before the first of them. A step ends early only if it
//!    has left the reminders and the actor's cell unchanged, so there is nothing else to undo.
//! 5. If a part's outcome stays unknown, the activation fails, and the later steps report that too.
//!
//! A queued transaction waits only for the store and for ones that were queued before it, so these
//! waits cannot form a cycle.

use std::collections::VecDeque;
use std::mem::take;

use bytes::Bytes;

use super::changes::Changes;
use super::keys::Key;
use super::pipeline::Submission;
use super::reminders::ReminderChanges;
use super::step::{Step, StepOrigin};
use super::{Core, Counts, Outcome, Phase};
use crate::actor::step::StepNumber;
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, StoreError};
use crate::base::limits::{DURABLE_PENDING_BYTES, DURABLE_PENDING_OUTPUTS};
use crate::persistence::entity::fields::undo::Undo;
use crate::persistence::entity::transaction::join::PartCall;
use crate::persistence::journal::superseded;
use crate::persistence::store::{Activation, EntityId, Write, unavailable};
use crate::wire::inspect::Composite;

/// Also bounds the transactions of one grain that one failure aborts.
const MAX_PARTS: usize = 64;

/// Like any conflict, this is transient and restarts no grain.
pub(crate) fn dependent_abort() -> StoreError {
    superseded("an earlier transaction of one of the grains has failed")
}

/// Starts a mark. The summaries in which akt 0.1 counted an entity's keys start with 1.
const MARK_VERSION: &[u8] = &[0];

/// The fault of the outputs of an aborted step.
pub(crate) fn aborted() -> AskFault {
    AskFault::Store(unavailable("the transaction was aborted"))
}

pub(crate) fn is_error(reply: &[u8]) -> bool {
    Composite::parse_result(reply).is_some_and(|result| result.variant != Some("Ok"))
}

/// The transaction that the running step belongs to.
#[cfg_attr(test, derive(Hash))]
pub(super) struct Joined {
    call: Box<PartCall>,
    /// The handler's result, or why the step cannot take part.
    reply: Option<Result<Bytes, AskFault>>,
}

impl Joined {
    pub(super) fn fault(&self) -> Option<AskFault> {
        self.reply.as_ref()?.as_ref().err().cloned()
    }

    fn may_commit(&self) -> bool {
        matches!(&self.reply, Some(Ok(reply)) if !is_error(reply))
    }
}

/// A step that is ready to vote.
pub(crate) struct NewPart {
    pub(crate) step: StepNumber,
    /// The part whose uncommitted changes the handler has seen.
    pub(crate) earlier: Option<StepNumber>,
    pub(crate) call: Box<PartCall>,
    pub(crate) reply: Bytes,
    pub(crate) has_changes: bool,
    pub(crate) has_claims: bool,
}

/// How a part ends.
pub(crate) enum PartEnd {
    /// The transaction is committed, and has only read the entity.
    Read,
    Written(ReminderChanges),
    Aborted(AskFault),
    Failed(StoreError),
}

/// What a load shows of a write whose acknowledgment was lost.
pub(crate) enum Found {
    Committed,
    /// It can no longer be committed, and the activation continues.
    Fenced,
    /// The same, but another activation has loaded the entity.
    Superseded,
    Unknown,
}

#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) struct Chain {
    /// Oldest first. All but the last have ended their steps.
    parts: VecDeque<Unresolved>,
    /// The last step of the last merged write that was committed.
    written_to: StepNumber,
    /// The fields have changes of an ended step that was not committed.
    is_broken: bool,
    /// The actor's next message is a transaction, so it must be woken when the last part is queued.
    has_next: bool,
}

#[cfg_attr(test, derive(Hash))]
struct Unresolved {
    step: StepNumber,
    /// The record name of its idempotency key.
    key: Option<Bytes>,
    /// The record name of its note of an attempt at an HTTP request.
    note: Option<Bytes>,
    progress: Progress,
    /// The size of its write and of its copy of the fields.
    bytes: usize,
    /// The names of the reminders that it sets, which a later part may cancel.
    reminders: Vec<Bytes>,
    /// The summary that identifies the latest write with this part as its first.
    mark: Option<Bytes>,
    /// The last step in that write, if the queue has formed it.
    merged_to: StepNumber,
}

#[cfg_attr(test, derive(Hash))]
enum Progress {
    Running,
    /// The step may end.
    Queued,
    /// The step has ended, and the actor has continued.
    Ended {
        before: Counts,
        undo: Option<Box<Undo>>,
        undone: UndoFlag,
    },
}

impl Unresolved {
    /// Puts a random ID in the summary of a write that may have to be recognized later. The epoch
    /// and sequence cannot identify a write, because a repair changes them in the same way.
    fn mark(&mut self, write: &mut Write, random: u64) {
        write.summary = Some([MARK_VERSION, &random.to_be_bytes()].concat().into());
        self.mark.clone_from(&write.summary);
    }
}

impl Chain {
    pub(super) fn has_parts(&self) -> bool {
        !self.parts.is_empty()
    }

    pub(super) fn is_idle(&self) -> bool {
        !self.has_parts() && !self.is_broken
    }

    pub(super) fn needs_undo(&self) -> bool {
        !self.has_parts() && self.is_broken
    }

    pub(super) fn has_key(&self, name: &Bytes) -> bool {
        self.parts
            .iter()
            .any(|part| part.key.as_ref() == Some(name) || part.note.as_ref() == Some(name))
    }

    fn has_capacity(&self) -> bool {
        let bytes: usize = self.parts.iter().map(|part| part.bytes).sum();
        self.parts.len() < MAX_PARTS && bytes < DURABLE_PENDING_BYTES
    }

    pub(super) fn starts_with(&self, step: StepNumber) -> bool {
        self.parts.front().is_some_and(|part| part.step == step)
    }

    fn part(&mut self, step: StepNumber) -> Option<&mut Unresolved> {
        self.parts.iter_mut().rfind(|part| part.step == step)
    }

    /// Keeps what takes back the last part's step, which has just ended.
    pub(super) fn continue_after(&mut self, step: Step, before: Counts) {
        let Some(last) = self.parts.back_mut() else {
            unreachable!("invariant: only a part is queued");
        };
        let undo = step.baseline.undo;
        let undone = step.undone;
        last.bytes += undo.as_deref().map_or(0, Undo::size);
        last.progress = Progress::Ended {
            before,
            undo,
            undone,
        };
    }

    pub(super) fn note_commit(&mut self, step: StepNumber) {
        if let Some(part) = self.parts.front().filter(|part| part.step == step) {
            debug_assert!(!self.is_broken, "no part commits after an aborted one");
            self.written_to = self.written_to.max(part.merged_to);
        }
    }

    pub(super) fn pop(&mut self) {
        self.parts.pop_front();
    }
}

impl Core {
    /// Makes the running step a part of a transaction.
    pub(crate) fn join(&mut self, call: Box<PartCall>) {
        self.step.origin = StepOrigin::Transaction(Box::new(Joined { call, reply: None }));
        self.step.undone = UndoFlag::settable();
    }

    /// Takes the handler's result. A reply that was deferred finds its step aborted.
    pub(crate) fn reply_in_transaction(
        &mut self,
        step: StepNumber,
        reply: Result<Bytes, AskFault>,
    ) {
        if step == self.current()
            && let StepOrigin::Transaction(joined) = &mut self.step.origin
        {
            joined.reply.get_or_insert(reply);
        }
    }

    /// Makes the running step's transaction abort with `fault`, unless it has an earlier one.
    pub(super) fn abort_transaction(&mut self, fault: AskFault) {
        if let StepOrigin::Transaction(joined) = &mut self.step.origin
            && !matches!(joined.reply, Some(Err(_)))
        {
            joined.reply = Some(Err(fault));
        }
    }

    /// Fails and aborts the running step's transaction, if it has one.
    pub(crate) fn check_wait(&mut self) -> Result<(), AskFault> {
        if self.step.transaction().is_none() {
            return Ok(());
        }
        let reason = "a handler in a transaction cannot await an ask or another recipient, whose \
                      effects an abort could not undo; use a tell or `send_durable`";
        let fault = AskFault::Refused(reason.into());
        self.abort_transaction(fault.clone());
        Err(fault)
    }

    /// Follows the handler, and returns `true` if it lets the transaction commit.
    pub(super) fn close_transaction(&mut self) -> bool {
        if self.step.transaction().is_some_and(|it| it.reply.is_none()) {
            let reason = "a handler in a transaction must reply before it returns";
            self.abort_transaction(AskFault::Refused(reason.into()));
        }
        self.step.transaction().is_some_and(Joined::may_commit)
    }

    /// Returns `true` if the staged step need not wait for the outcomes of the earlier parts.
    pub(super) fn can_extend_chain(&self) -> bool {
        self.chain.has_parts()
            && !self.chain.is_broken
            && !self.step.changes.is_empty()
            && self.step.transaction().is_some_and(Joined::may_commit)
    }

    /// Adds the staged step to the chain, or aborts it if it cannot take part.
    pub(super) fn submit_part(&mut self) -> Option<NewPart> {
        let number = self.current();
        let dependent = self
            .chain
            .is_broken
            .then(|| AskFault::Store(dependent_abort()));
        if let Some(fault) = dependent.or_else(|| self.step.transaction()?.fault()) {
            self.settle(number, Outcome::Aborted(fault));
            return None;
        }
        let mut step = Box::new(take(&mut self.step));
        let StepOrigin::Transaction(joined) = take(&mut step.origin) else {
            unreachable!("invariant: only a transaction's step votes");
        };
        let Some(Ok(reply)) = joined.reply else {
            unreachable!("invariant: only a step with a reply or a fault is staged");
        };
        let last = self.chain.parts.back();
        debug_assert!(
            last.is_none_or(|last| matches!(last.progress, Progress::Ended { .. })),
            "one step runs at a time"
        );
        let part = NewPart {
            step: number,
            earlier: last.map(|last| last.step),
            call: joined.call,
            reply,
            has_changes: !step.changes.is_empty(),
            has_claims: step.changes.has_claims(),
        };
        self.chain.parts.push_back(Unresolved {
            step: number,
            key: part.call.key.as_ref().map(|key| key.stored().name.clone()),
            note: step.changes.attempt_note(),
            progress: Progress::Running,
            bytes: 0,
            reminders: Vec::new(),
            mark: None,
            merged_to: StepNumber::NONE,
        });
        let after = self.counts();
        self.phase = Phase::Deciding { step, after };
        Some(part)
    }

    /// Returns the last part's write, with any key that was [added](Self::add_key) since its handler.
    pub(crate) fn prepare_part(&mut self, id: &EntityId, keeps_changes: bool) -> Submission {
        let Phase::Deciding { mut step, .. } = take(&mut self.phase) else {
            unreachable!("invariant: a part locks its actor until it is queued");
        };
        if !keeps_changes {
            step.changes = Changes::default();
        }
        let with_key = take(&mut self.step);
        step.changes.append(with_key.changes);
        let after = self.counts_after(&step);
        let mut changes = take(&mut step.changes);
        self.phase = Phase::Deciding { step, after };
        // The store does not have the reminders of the earlier parts yet.
        for name in self.chain.parts.iter().flat_map(|part| &part.reminders) {
            if changes.cancels_reminders() && !changes.affects(name) {
                changes.delete(name.clone());
            }
        }
        if let Some(part) = self.chain.parts.back_mut() {
            part.reminders = changes.reminder_names();
        }
        self.submission(id, changes, after, self.current())
    }

    /// Takes the commit of a prepared write without the handler's changes. The part is aborted next.
    pub(crate) fn abort_written(&mut self) {
        if let Phase::Deciding { after, .. } = self.phase {
            self.continue_from(after);
        }
        self.settle(self.steps.last_ended(), Outcome::Committed);
    }

    /// Lets a load [recognize](Self::find_outcome) the write of a part.
    pub(crate) fn mark_part(&mut self, step: StepNumber, write: &mut Write, random: u64) {
        if let Some(part) = self.chain.part(step).filter(|part| part.mark.is_none()) {
            part.mark(write, random);
        }
    }

    /// Notes that only the store can still abort a part. With the size of its write, it may end early.
    pub(crate) fn note_queued(&mut self, step: StepNumber, bytes: Option<usize>) {
        // A voter may have stopped waiting for the outcome.
        if let Some(part) = self.chain.part(step)
            && matches!(part.progress, Progress::Running)
            && let Some(bytes) = bytes
        {
            part.progress = Progress::Queued;
            part.bytes = bytes;
        }
        self.effects.wake_actor |= take(&mut self.chain.has_next);
    }

    /// Returns `true` if the actor may run a transaction with `key` now. Otherwise, it is woken later.
    pub(crate) fn poll_chain(&mut self, key: Option<&Key>, contests: u32) -> bool {
        // An endless chain would starve the entity's other work.
        let has_other_work = !self.pipeline.pending.is_empty()
            || self.inbox.is_woken
            || self.pipeline.is_verifying()
            || self.keys.is_looking_up()
            || self.is_contested(contests);
        let is_allowed = self.can_continue()
            && !has_other_work
            && self.chain.has_parts()
            && !self.chain.is_broken
            && key.is_none_or(|key| !key.spellings().any(|key| self.chain.has_key(&key.name)))
            && self.outputs.len() < DURABLE_PENDING_OUTPUTS
            && self.chain.has_capacity();
        let last = self.chain.parts.back();
        if is_allowed && last.is_some_and(|last| matches!(last.progress, Progress::Queued)) {
            self.settle(self.current(), Outcome::Queued);
        }
        let may_run = is_allowed && matches!(self.phase, Phase::Running);
        self.chain.has_next = !may_run;
        may_run
    }

    /// Makes `write`, which has the changes of the parts from `first` to `last`, the entity's next one.
    ///
    /// It keeps its epoch, so a part that has raised the epoch since then still prevents the commit.
    pub(crate) fn sequence_parts(
        &mut self,
        first: StepNumber,
        last: StepNumber,
        write: &mut Write,
        random: u64,
    ) {
        debug_assert!(
            self.chain.parts.iter().all(|part| part.step >= first),
            "the earlier parts are resolved"
        );
        let sequence = self.row.sequence();
        if let Some(part) = self.chain.part(first) {
            write.sequence = sequence.get();
            part.mark(write, random);
            part.merged_to = last;
        }
    }

    /// Returns `true` if a part was committed in the write of an earlier one.
    pub(crate) fn is_part_written(&self, step: StepNumber) -> bool {
        step <= self.chain.written_to
    }

    /// Returns the mark of the oldest part's write.
    pub(crate) fn mark(&self) -> Option<&Bytes> {
        self.chain.parts.front()?.mark.as_ref()
    }

    /// Judges the oldest part's marked write by a load, which has raised the epoch and so fenced it.
    /// That was the last of the part's `loads`, and the others have lost their replies.
    pub(crate) fn find_outcome(
        &mut self,
        row: &Activation,
        summary: Option<&Bytes>,
        loads: u64,
    ) -> Found {
        // The activation continues only if nothing else has been written or loaded since.
        let is_only_load =
            self.row.is_within_loads(row, loads) && !self.row.is_within_loads(row, 0);
        let found = match self.row.writes_until(row) {
            Some(0) if is_only_load => Found::Fenced,
            Some(0) => return Found::Superseded,
            Some(1) if is_only_load && summary == self.mark() => Found::Committed,
            _ => return Found::Unknown,
        };
        self.row.adopt_epoch(row);
        found
    }

    /// Ends the oldest part, and returns `true` if it counts as committed.
    pub(crate) fn resolve_part(&mut self, step: StepNumber, end: PartEnd) -> bool {
        debug_assert!(self.chain.starts_with(step), "parts are resolved in order");
        let outcome = match end {
            // The failure of an earlier part has decided this one's outputs.
            _ if let Some(error) = self.failure() => Outcome::Failed(error.clone()),
            PartEnd::Read => Outcome::Merged,
            PartEnd::Written(reminders) => {
                reminders.apply(&mut self.inbox);
                Outcome::Committed
            }
            PartEnd::Aborted(fault) => Outcome::Aborted(fault),
            PartEnd::Failed(error) => Outcome::Failed(error),
        };
        let is_committed = matches!(outcome, Outcome::Merged | Outcome::Committed);
        self.settle(step, outcome);
        is_committed
    }

    /// Takes back the steps that have ended, because the oldest part is aborted.
    pub(super) fn break_chain(&mut self) {
        if let Some(Progress::Ended { undone, .. }) =
            self.chain.parts.front().map(|it| &it.progress)
        {
            undone.set();
        }
        if std::mem::replace(&mut self.chain.is_broken, true) {
            return;
        }
        for part in self.chain.parts.iter_mut().rev() {
            if let Progress::Ended { before, undo, .. } = &mut part.progress {
                self.events = before.events;
                self.undo = undo.take().or(self.undo.take());
            }
        }
    }

    /// Gives the steps after `failed` a transient fault, since its own error may not apply to them.
    pub(super) fn abort_outputs_after(&mut self, failed: StepNumber) {
        let fault = AskFault::Store(dependent_abort());
        let running = self.step.transaction().map(|_| self.current());
        let parts = self.chain.parts.iter().map(|part| part.step);
        for step in parts.chain(running).filter(|step| *step > failed) {
            self.outputs.abort(step, &fault);
        }
    }
}
