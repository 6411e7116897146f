//! The changes that wait for the next write, and the order of the driver's jobs.
//!
//! The driver does one job at a time, so at most one write is in flight. The steps that end meanwhile
//! are merged into the next.

use std::collections::BTreeMap;
use std::mem::take;

use bytes::Bytes;

use super::chain::NewPart;
use super::changes::Changes;
use super::outputs::Decided;
use super::reminders::KeepsTick;
use super::step::Step;
use super::{Core, Counts, Ending, Outcome, Phase};
use crate::actor::step::StepNumber;
use crate::persistence::store::{EntityId, IndexChange, Write};

#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) struct Pipeline {
    /// The changes of the steps that have ended since the last write began.
    pub(super) pending: Changes,
    is_driving: bool,
    /// The driver has written since its last read. The two alternate, so that neither starves.
    pub(super) has_written: bool,
    /// The actor must be woken when the driver has made progress.
    pub(super) is_awaited: bool,
    /// A due record was rolled back, so the next activation must read the others.
    pub(super) wakes_successor: bool,
    /// The owner's count of contests when the state was last known to be current.
    pub(super) contests: u32,
    verification: Verification,
    /// The verification is for a step that no other may follow until it is written.
    is_exclusive: bool,
    /// The driver's job waits for the store to return.
    is_stalled: bool,
}

/// A check that no other activation has used the entity since this one loaded it.
#[derive(Default, Clone, Copy, PartialEq, Eq, Hash)]
enum Verification {
    #[default]
    Done,
    Wanted,
    Running,
}

/// What the driver must do before it polls again.
pub(crate) enum Job {
    Release(Decided),
    /// Ends with [`Core::written`].
    Write(Submission),
    /// The same, or with [`Core::refuse_claim`].
    Claim(Submission),
    /// Ends with [`Core::resolve_part`].
    Transact(NewPart),
    /// Ends with [`Core::queue_due`].
    ReadDue,
    /// Verifies an entity that has no row, without creating one. A failure goes to [`Core::written`].
    CheckAbsent,
}

/// A write, and what it needs before it goes to the store.
pub(crate) struct Submission {
    /// Boxed, because each future that it is passed through would otherwise have space for it.
    pub(crate) write: Box<Write>,
    pub(crate) last_step: StepNumber,
    /// The changed values, by the name of the index.
    pub(crate) indexes: BTreeMap<&'static str, IndexChange>,
    /// The reminders that must still be compared with the stored ones.
    pub(crate) unsettled: BTreeMap<Bytes, KeepsTick>,
    /// The write must also delete the stored reminders that it does not set.
    pub(crate) cancels_reminders: bool,
}

impl Pipeline {
    pub(super) fn is_idle(&self) -> bool {
        // There is no `..`, so that a new field cannot be forgotten.
        let Self {
            pending,
            is_driving: false,
            is_awaited: false,
            has_written: _,
            wakes_successor: false,
            contests: _,
            verification: Verification::Done,
            is_exclusive: false,
            is_stalled: false,
        } = self
        else {
            return false;
        };
        pending.is_empty()
    }

    pub(super) fn merge(&mut self, step: Step) {
        if step.blocks_next {
            // A verification is a write of all pending changes, during which the actor waits.
            self.verification = Verification::Wanted;
            self.is_exclusive = true;
        }
        self.pending.append(step.changes);
    }

    pub(super) fn is_verifying(&self) -> bool {
        self.verification != Verification::Done
    }

    /// During an outage, the actor refuses asks and runs its other work, whose outputs wait for the verification.
    pub(super) fn blocks_actor(&self) -> bool {
        self.is_verifying() && (self.is_exclusive || !self.is_stalled)
    }

    /// The failed record must be postponed in the store first, or it would be read again.
    pub(super) fn take_successor_wakeup(&mut self) -> bool {
        self.pending.is_empty() && take(&mut self.wakes_successor)
    }
}

impl Core {
    pub(super) fn drive(&mut self) {
        if !self.pipeline.is_driving {
            self.pipeline.is_driving = true;
            self.pipeline.has_written = false;
            self.effects.start_driver = true;
        }
    }

    /// Notes whether the driver's job waits for the store to return.
    pub(crate) fn set_stalled(&mut self, is_stalled: bool) {
        self.pipeline.is_stalled = is_stalled;
        self.effects.wake_actor |= is_stalled && take(&mut self.pipeline.is_awaited);
    }

    pub(crate) fn may_be_writing(&self) -> bool {
        self.pipeline.is_driving || self.chain.has_parts()
    }

    /// Returns `true` if no write or output is pending. Otherwise, the actor is woken later.
    pub(crate) fn poll_flushed(&mut self) -> bool {
        let is_writing = self.may_be_writing();
        // A shutdown also asks, and must not cancel the wakeup for which the actor waits.
        self.pipeline.is_awaited |= is_writing;
        !is_writing
    }

    /// Returns `true` if the store may have stopped matching the state since that was last checked.
    pub(crate) fn is_contested(&self, contests: u32) -> bool {
        self.pipeline.contests != contests
    }

    /// Precedes a load or a check, so that a contest during it is not missed.
    pub(crate) fn note_contests(&mut self, contests: u32) {
        self.pipeline.contests = contests;
    }

    pub(crate) fn verify_after(&mut self, contests: u32) {
        self.note_contests(contests);
        self.verify();
    }

    /// Checks the state against the store. The actor waits for that, and fails if the state is stale.
    pub(crate) fn verify(&mut self) {
        self.pipeline.verification = Verification::Wanted;
        self.drive();
    }

    /// Returns the driver's next job. The driver must end if there is none.
    pub(crate) fn poll(&mut self, id: &EntityId) -> Option<Job> {
        debug_assert!(self.pipeline.is_driving, "there is one driver");
        // If the verification has failed, so has the activation.
        if self.pipeline.verification == Verification::Running {
            self.pipeline.verification = Verification::Done;
            self.pipeline.is_exclusive = false;
        }
        // Later changes build on a failed write, so they must never reach the store. A transaction's
        // parts run in their own tasks, and each starts the driver when it is resolved.
        let is_blocked = self.failure().is_some() || self.chain.has_parts();
        let is_clean = self.pipeline.pending.is_empty();
        // No write is in flight here, so steps without changes depend only on confirmed ones.
        if is_clean && !is_blocked && !self.pipeline.is_verifying() {
            self.steps.commit_to(self.steps.last_ended());
        }
        if let Some(decided) = self.outputs.next_decided(&self.steps) {
            return Some(Job::Release(decided));
        }
        self.effects.wake_actor |= take(&mut self.pipeline.is_awaited);

        let is_live = !self.steps.is_rolled_back();
        match self.phase {
            _ if is_blocked => {}
            _ if self.pipeline.verification == Verification::Wanted => {
                self.pipeline.verification = Verification::Running;
                if is_clean && !self.row.exists() {
                    return Some(Job::CheckAbsent);
                }
                // Any write verifies the activation, because a load by another one has raised the epoch.
                return Some(self.submit_pending(id));
            }
            Phase::Staged(ending) if is_live && is_clean => {
                // A step that ends without I/O may leave other work.
                return self.submit_staged(ending, id).or_else(|| self.poll(id));
            }
            _ if is_live && (is_clean || self.pipeline.has_written) && self.inbox.is_woken => {
                self.inbox.is_woken = false;
                self.pipeline.has_written = false;
                return Some(Job::ReadDue);
            }
            _ if !is_clean => return Some(self.submit_pending(id)),
            _ => {}
        }
        self.pipeline.is_driving = false;
        self.effects.report_flushed = !self.may_be_writing();
        None
    }

    fn submit_pending(&mut self, id: &EntityId) -> Job {
        self.pipeline.has_written = true;
        let changes = take(&mut self.pipeline.pending);
        Job::Write(self.next_write(id, changes))
    }

    fn submit_staged(&mut self, ending: Ending, id: &EntityId) -> Option<Job> {
        debug_assert!(
            self.steps.settled().is_some(),
            "the earlier steps are committed"
        );
        let job = match ending {
            Ending::Discard => {
                self.settle(self.current(), Outcome::Discarded);
                return None;
            }
            Ending::Vote => Job::Transact(self.submit_part()?),
            Ending::Claim => {
                let step = Box::new(take(&mut self.step));
                let after = self.counts_after(&step);
                let changes = step.changes.clone();
                self.phase = Phase::Deciding { step, after };
                Job::Claim(self.submission(id, changes, after, self.current()))
            }
        };
        self.pipeline.has_written = true;
        Some(job)
    }

    /// Returns the write of changes that no running step has made. No other may be in flight.
    pub(crate) fn next_write(&self, id: &EntityId, changes: Changes) -> Submission {
        self.submission(id, changes, self.counts(), self.steps.last_ended())
    }

    /// `after` must include `changes`.
    pub(super) fn submission(
        &self,
        id: &EntityId,
        changes: Changes,
        after: Counts,
        last_step: StepNumber,
    ) -> Submission {
        let mut write = Box::new(self.row.empty_write(id.clone()));
        write.last_event = after.events.last.get();
        changes.into_submission(write, last_step)
    }
}
