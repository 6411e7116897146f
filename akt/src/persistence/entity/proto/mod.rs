//! The state machine of a durable activation.
//!
//! [`Core`] decides what is written, when, and what becomes of each step. Its methods are its inputs.
//! It does not lock, wait, read a clock or run user code. Instead, it returns [`Effects`] after each
//! input, and [`Job`]s when its driver polls it.
//!
//! The current step is in one [`Phase`], and every step ends in [`Core::settle`].
//!
//! # Inputs and their order
//!
//! [`Core::loaded`] precedes the first step. From then on, the inputs come from three sources, which
//! can interleave between any two inputs. Each source keeps its own order.
//!
//! **The actor** runs one step at a time:
//!
//! 1. It asks [`Core::poll_ready`] whether the step may run. A transaction can also ask
//!    [`Core::poll_chain`]. After an abort, [`Core::begin_undo`] and [`Core::finish_undo`] come first.
//! 2. It opens the message, if that needs the gate. A keyed call takes [`Core::pin_key`], a lookup if
//!    the key is unknown, [`Core::admit_key`] and [`Core::add_key`]. A reminder or a durable send takes
//!    [`Core::admit_due`], and a transaction takes [`Core::join`]. A call for an HTTP request also takes
//!    [`Core::admit_note`].
//! 3. It calls [`Core::allow_discard`] if the handler's error may discard the step, and then
//!    [`Core::begin_step`] and [`Core::set_baseline`].
//! 4. The handler adds changes and outputs in any order, for example with [`Core::stage`],
//!    [`Core::set_reminder`], [`Core::delete_state`] and [`Core::hold`].
//! 5. The actor calls [`Core::close_step`], encodes the fields, and calls [`Core::end_step`]. If the
//!    handler or the encoding fails, it calls [`Core::roll_back`] instead.
//!
//! **The driver** is started by an effect, and calls [`Core::poll`] until that returns `None`. It
//! finishes each job before it polls again, and each [`Job`] names the input that takes its result.
//!
//! **A transaction's part** begins at [`Job::Transact`], or at `end_step` if it extends the [`chain`].
//! If it writes, it calls [`Core::prepare_part`], and [`Core::note_queued`] once only the store can
//! abort it. If it loses an acknowledgment, it calls [`Core::find_outcome`]. The parts end in the order
//! of their steps, each with [`Core::resolve_part`].
//!
//! The other inputs can come at any time. They include a deferred reply ([`Core::hold`],
//! [`Core::store_reply`]), a wakeup ([`Core::start_read`]), a page of keys ([`Core::end_key_page`])
//! and a dropped placeholder ([`Core::release_due`]). Every input must be followed by
//! [`Core::take_effects`], which the entity's lock does when it is released.

mod chain;
mod changes;
mod idle;
mod inbox;
mod key_hashes;
mod key_table;
mod keys;
mod numbers;
mod outputs;
mod pipeline;
mod reminders;
mod row;
mod step;
mod steps;
mod stored_calls;
mod tasks;

use std::mem::take;

#[cfg(any(test, feature = "cluster"))]
pub(crate) use self::chain::aborted;
use self::chain::{Chain, Joined};
pub(crate) use self::chain::{Found, NewPart, PartEnd, dependent_abort, is_error};
pub(crate) use self::changes::{Changes, write_size};
pub(crate) use self::idle::IdleCore;
use self::inbox::Inbox;
pub(crate) use self::key_table::{Handled, Keys, Known};
pub(crate) use self::keys::{Key, Lookup, used_by_another_caller};
pub(crate) use self::numbers::{Epoch, EventNumber, Sequence};
pub(crate) use self::outputs::Decided;
use self::outputs::Outputs;
use self::pipeline::Pipeline;
pub(crate) use self::pipeline::{Job, Submission};
pub(crate) use self::reminders::{CLOCK_SKEW_MILLIS, ReminderChanges, next_tick};
use self::row::{EventCounts, Row};
use self::step::Step;
pub(crate) use self::step::{Baseline, Beginning, Draft, Encoded, ReplyStep};
use self::steps::Steps;
pub(crate) use self::stored_calls::{Claimant, ReplyUse};
use self::tasks::Tasks;
pub(crate) use self::tasks::{Reported, TaskRead, result_record, task_record};
use super::fields::undo::Undo;
use crate::actor::step::{Status, StepNumber};
use crate::actor::{AskFault, StoreError};
use crate::base::limits::{DURABLE_PENDING_BYTES, DURABLE_PENDING_OUTPUTS};
use crate::persistence::store::{EntityId, unavailable};

#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(crate) struct Core {
    phase: Phase,
    /// The current step. While that is being decided, this only collects its late reply.
    step: Step,
    /// The fields before the first of the steps that the actor has yet to undo.
    undo: Option<Box<Undo>>,
    row: Row,
    events: EventCounts,
    steps: Steps,
    pipeline: Pipeline,
    outputs: Outputs,
    chain: Chain,
    keys: Keys,
    inbox: Inbox,
    tasks: Tasks,
    effects: Effects,
}

/// How far the current step has come. In any phase but the first, the actor handles no message.
#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
enum Phase {
    /// Its handler runs, or is about to.
    #[default]
    Running,
    /// Its handler has returned, and it waits until all earlier steps are committed.
    Staged(Ending),
    /// It waits for the store or for its transaction.
    Deciding { step: Box<Step>, after: Counts },
    /// It has ended, but the fields still have its changes.
    Undoing,
}

/// Why a step cannot simply join the next write.
#[derive(Clone, Copy, Hash)]
enum Ending {
    /// Its handler returned an `Err` that discards it. It waits for the earlier steps, because
    /// the undo also drops the entries that collections have yet to see committed.
    Discard,
    /// It claims a unique value. The store may refuse that, so it is written alone.
    Claim,
    /// It is a part of a transaction.
    Vote,
}

/// What becomes of a step.
enum Outcome {
    /// Its changes join the next write, whose outcome follows.
    Merged,
    /// Its transaction is queued, so the next one may [build on it](chain). Its outcome follows.
    Queued,
    /// The store has it, and all earlier steps.
    Committed,
    /// Only the changes of its call join the next write, and its handler is undone.
    Discarded,
    /// Its transaction was aborted or its claim refused. It changes nothing, and its handler is undone.
    Aborted(AskFault),
    /// Its handler has failed. The earlier steps are still written, and no later one runs.
    RolledBack(AskFault),
    /// The write that ends with it has failed. That is final, because after an unknown outcome, only a
    /// new load can tell what the row holds.
    Failed(StoreError),
}

/// The numbers from which the next step continues.
#[derive(Clone, Copy, Hash)]
struct Counts {
    events: EventCounts,
}

/// What must follow an input.
#[derive(Default, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Effects {
    /// A driver must call [`Core::poll`] until that returns `None`.
    pub(crate) start_driver: bool,
    pub(crate) wake_actor: bool,
    /// The next activation must read the due records.
    pub(crate) wake_successor: bool,
    /// A record was added that the node's expiry task must delete.
    pub(crate) start_expiry: bool,
    /// A write has used up its turn in admission control.
    pub(crate) end_turn: bool,
    /// Nothing is being written or released anymore.
    pub(crate) report_flushed: bool,
}

/// The entity and the time, for the inputs that create or judge records.
pub(crate) struct Context<'a> {
    pub(crate) id: &'a EntityId,
    /// The kind's idempotency keys have a maximum age.
    pub(crate) expires_keys: bool,
    /// In Unix milliseconds.
    pub(crate) now: u64,
}

impl Core {
    pub(crate) fn has_effects(&self) -> bool {
        self.effects != Effects::default()
    }

    pub(crate) fn take_effects(&mut self) -> Effects {
        take(&mut self.effects)
    }

    /// Returns the number of the step that is running or is about to run.
    pub(crate) fn current(&self) -> StepNumber {
        self.steps.current()
    }

    pub(crate) fn failure(&self) -> Option<&StoreError> {
        self.steps.failure()
    }

    pub(crate) fn can_continue(&self) -> bool {
        self.steps.can_continue()
    }

    /// Returns the status if the fields have changes that may never be committed.
    fn uncommitted_status(&self) -> Option<Status> {
        if let Some(error) = self.failure() {
            return Some(Status::Failed(error.clone().unwritten()));
        }
        match self.phase {
            _ if self.steps.is_rolled_back() => Some(Status::RolledBack),
            Phase::Running if self.chain.is_idle() => None,
            Phase::Running if self.chain.needs_undo() => Some(Status::Aborted),
            Phase::Undoing => Some(Status::Aborted),
            Phase::Running | Phase::Staged(_) | Phase::Deciding { .. } => {
                Some(Status::InTransaction)
            }
        }
    }

    /// Returns whether the next step may run. If the actor must wait, it is woken later.
    pub(crate) fn poll_ready(&mut self, contests: u32) -> Status {
        if let Some(status) = self.uncommitted_status() {
            self.pipeline.is_awaited |= matches!(status, Status::InTransaction);
            return status;
        }
        if self.keys.is_looking_up() {
            return Status::Busy;
        }
        if self.is_contested(contests) {
            self.verify_after(contests);
        }
        let is_busy = self.pipeline.blocks_actor()
            || self.outputs.len() >= DURABLE_PENDING_OUTPUTS
            || self.pipeline.pending.bytes() >= DURABLE_PENDING_BYTES;
        self.pipeline.is_awaited |= is_busy;
        if is_busy { Status::Busy } else { Status::Ready }
    }

    /// Returns `false` while a step locks the actor, which is woken later.
    pub(crate) fn poll_unlocked(&mut self) -> bool {
        let is_locked = matches!(self.uncommitted_status(), Some(Status::InTransaction));
        self.pipeline.is_awaited |= is_locked;
        !is_locked
    }

    /// Follows [`close_step`](Self::close_step). Returns a part that must run beside the earlier ones.
    pub(crate) fn end_step(
        &mut self,
        encoded: Encoded,
        lost_lease: Option<AskFault>,
    ) -> Option<NewPart> {
        if !self.can_continue() {
            // An earlier failure has decided the step's outputs.
            self.step = Step::default();
            return None;
        }
        // The step's reply and messages were refused if the lease expired while it ran, so its
        // changes must go too. An expired lease is never valid again, so this check covers them.
        if let Some(fault) = lost_lease {
            self.settle(self.current(), Outcome::RolledBack(fault));
            return None;
        }
        self.add_encoded(encoded);
        let Some(ending) = self.step.ending() else {
            self.settle(self.current(), Outcome::Merged);
            return None;
        };
        self.phase = Phase::Staged(ending);
        if self.can_extend_chain() {
            return self.submit_part();
        }
        self.drive();
        None
    }

    /// Discards the running step and all later ones. `failure` is `None` if it was interrupted. If it
    /// has failed to handle a stored call, `instead` has what becomes of that.
    pub(crate) fn roll_back(&mut self, failure: Option<AskFault>, instead: Option<Changes>) {
        if let Some(changes) = instead {
            // The rollback also discards the placeholders of the other due records.
            self.pipeline.wakes_successor = true;
            self.pipeline.pending.append(changes);
        }
        // The caller of a transaction gets this fault, and its handler's reply knows of a panic.
        let fault = self.step.transaction().and_then(Joined::fault).or(failure);
        self.settle(
            self.current(),
            Outcome::RolledBack(fault.unwrap_or(AskFault::NoReply)),
        );
    }

    /// Takes the result of the write that ends with `last_step`, or that of a load or check with none.
    pub(crate) fn written(&mut self, last_step: StepNumber, result: Result<(), StoreError>) {
        self.settle(
            last_step,
            result.map_or_else(Outcome::Failed, |()| Outcome::Committed),
        );
    }

    /// Takes the store's refusal of a [`Job::Claim`], and what becomes of the step's stored call.
    pub(crate) fn refuse_claim(&mut self, error: StoreError, instead: Changes) {
        self.pipeline.pending.append(instead);
        self.effects.end_turn = true;
        self.settle(self.current(), Outcome::Aborted(AskFault::Store(error)));
    }

    /// Applies the outcome of a step to the whole activation. Nothing else ends or commits a step's changes.
    fn settle(&mut self, number: StepNumber, outcome: Outcome) {
        let is_current = number == self.current();
        let is_part = self.chain.starts_with(number);
        match outcome {
            Outcome::Merged => {
                debug_assert!(
                    self.can_continue() || is_part,
                    "no step ends after a failure"
                );
                let step = self.end_current(Kept::Changes);
                self.pipeline.merge(step);
            }
            Outcome::Queued => {
                let before = self.counts();
                let step = self.end_current(Kept::Changes);
                return self.chain.continue_after(step, before);
            }
            Outcome::Committed => {
                if is_current {
                    self.end_current(Kept::Changes);
                }
                // The parts of a merged write raise the sequence once.
                if !(is_part && self.is_part_written(number)) {
                    self.row.written();
                    self.inbox.written();
                    self.effects.end_turn = true;
                    self.effects.wake_successor |= self.pipeline.take_successor_wakeup();
                }
                self.steps.commit_to(number);
                self.chain.note_commit(number);
            }
            Outcome::Discarded => {
                let mut step = self.end_current(Kept::Changes);
                let fault = AskFault::Store(unavailable("the handler returned an error"));
                self.outputs.abort_undoable(number, &fault);
                self.undo_handler(&mut step);
                self.pipeline.merge(step);
            }
            Outcome::Aborted(ref fault) if is_current => {
                let mut step = self.end_current(Kept::Nothing);
                self.outputs.abort(number, fault);
                self.undo_handler(&mut step);
                if let Some(claim) = &step.claim {
                    claim.fail(fault.clone());
                }
                // A transaction changes neither of these before its commit.
                if !is_part && step.transaction().is_none() {
                    self.keys.remove_added_by(&step.changes);
                    self.inbox.reread_reminders(&step.changes);
                }
            }
            Outcome::Aborted(ref fault) => {
                self.outputs.abort(number, fault);
                self.break_chain();
            }
            Outcome::RolledBack(fault) => {
                self.step = Step::default();
                self.steps.roll_back(fault);
                return self.drive();
            }
            Outcome::Failed(ref error) => self.fail(number, error),
        }
        if is_part {
            self.chain.pop();
        }
        // After these, no write of the entity's own is in flight. This also drops a key or a deferred
        // reply that only an undone step has added.
        if matches!(
            outcome,
            Outcome::Committed | Outcome::Discarded | Outcome::Aborted(_)
        ) {
            self.forget_written_keys();
        }
        self.drive();
    }

    /// Makes the next step the current one, and returns the one that has ended.
    fn end_current(&mut self, kept: Kept) -> Step {
        let mut step = take(&mut self.step);
        let mut counts = self.counts_after(&step);
        if let Phase::Deciding {
            step: decided,
            after,
        } = take(&mut self.phase)
        {
            // Another task may have sent the step's reply meanwhile.
            if kept == Kept::Changes {
                self.pipeline.pending.append(step.changes);
            }
            step = *decided;
            counts = after;
        }
        if kept == Kept::Changes {
            self.continue_from(counts);
        }
        self.steps.end_current();
        step
    }

    fn undo_handler(&mut self, step: &mut Step) {
        debug_assert!(
            step.undone.is_settable(),
            "the step was prepared for an undo"
        );
        step.undone.set();
        self.undo = self.undo.take().or(step.baseline.undo.take());
        self.phase = Phase::Undoing;
    }

    fn fail(&mut self, number: StepNumber, error: &StoreError) {
        let mut last_step = number;
        if self.chain.starts_with(number) {
            if self.failure().is_none() && !error.may_have_written() {
                self.abort_outputs_after(number);
            }
            // Any later part may share the write.
            last_step = self.current();
        }
        if number == self.current() {
            self.phase = Phase::Running;
        }
        self.steps.fail(error.clone(), last_step);
        self.effects.wake_actor = true;
    }

    fn counts(&self) -> Counts {
        Counts {
            events: self.events,
        }
    }

    fn counts_after(&self, step: &Step) -> Counts {
        Counts {
            events: self.events.after(&step.changes),
        }
    }

    fn continue_from(&mut self, counts: Counts) {
        self.events = counts.events;
    }

    /// Follows [`Status::Aborted`], and returns what undoes all aborted steps.
    pub(crate) fn begin_undo(&mut self) -> Option<Box<Undo>> {
        debug_assert!(
            matches!(self.phase, Phase::Undoing) || self.chain.needs_undo(),
            "only an aborted step is undone"
        );
        debug_assert!(!self.chain.has_parts(), "the undo follows the last outcome");
        self.chain = Chain::default();
        self.phase = Phase::Undoing;
        self.undo.take()
    }

    /// Until this is called, the fields count as lost, so no hook can save them.
    pub(crate) fn finish_undo(&mut self) {
        self.phase = Phase::Running;
        self.effects.report_flushed = !self.may_be_writing();
    }
}

/// What later steps see of one that ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kept {
    Changes,
    Nothing,
}

#[cfg(test)]
mod tests;
