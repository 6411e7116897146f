//! An active grain's side of [admission control](crate::actor::admission).
//!
//! While the node is saturated, a grain needs one turn in the write lane for each write. All steps
//! that it runs before that write completes share the turn, so a busy grain still merges them.

use std::sync::Arc;
use std::time::Duration;

use super::Entity;
use super::lock::Lock;
use crate::actor::admission::overload::Overload;
use crate::actor::admission::{Lane, Permit, Remaining, Request, Waiter};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::meter::Measure;
use crate::actor::step::Decision;
use crate::base::time::{self, Instant};

#[derive(Default)]
pub(super) struct Turn {
    progress: Progress,
    /// The budget of the last call that was admitted, by which the next write is judged.
    pub(super) budget: Option<TimeBudget>,
    /// The overload of this grain's own mailbox.
    overload: Overload,
}

#[derive(Default)]
enum Progress {
    #[default]
    Needed,
    Queued,
    /// The permit is kept until the actor runs, or the lane would admit every waiter at once.
    Granted(#[expect(dead_code, reason = "it is only dropped")] Permit),
    /// The first message in the mailbox must be refused.
    Refused,
    Running,
}

impl Turn {
    pub(super) fn is_queued(&self) -> bool {
        matches!(self.progress, Progress::Queued)
    }

    /// Returns `true` if a default value would do. At worst, the grain asks for another turn.
    pub(super) fn is_idle(&self) -> bool {
        matches!(self.progress, Progress::Needed | Progress::Running) && !self.overload.is_active()
    }

    /// A new activation has already had its turn, in the lane for activations.
    pub(super) fn begin(&mut self) {
        self.progress = Progress::Running;
    }

    /// Makes the next write need a new turn.
    pub(super) fn end(&mut self) {
        if matches!(self.progress, Progress::Running) {
            self.progress = Progress::Needed;
        }
    }

    /// Releases the permit of a turn that was granted.
    pub(super) fn release(&mut self) {
        if matches!(self.progress, Progress::Granted(_)) {
            self.progress = Progress::Running;
        }
    }

    /// Also stops waiting, so that no permit arrives while the actor is suspended or runs user code.
    pub(super) fn abandon(&mut self) {
        if matches!(self.progress, Progress::Queued | Progress::Granted(_)) {
            self.progress = Progress::Running;
        }
    }
}

pub(super) fn decide_turn(entity: &Entity, budget: Option<TimeBudget>, was_idle: bool) -> Decision {
    let mut idle = match entity.lock() {
        Lock::Idle(idle) => idle,
        Lock::Expanded(mut core) => {
            return decide(entity, &mut core.waits().turn, budget, was_idle);
        }
    };
    let mut turn = Turn::default();
    let decision = decide(entity, &mut turn, budget, was_idle);
    if turn.is_idle() {
        idle.set_budget(turn.budget);
    } else {
        Lock::Idle(idle).expand().waits().turn = turn;
    }
    decision
}

fn decide(
    entity: &Entity,
    turn: &mut Turn,
    budget: Option<TimeBudget>,
    was_idle: bool,
) -> Decision {
    turn.release();
    let mut is_refused = matches!(turn.progress, Progress::Refused);
    if is_refused {
        turn.progress = Progress::Needed;
    }
    let mut delay = Duration::ZERO;
    if let Some(budget) = budget {
        let now = time::now();
        is_refused |= if was_idle {
            entity.journal.admission.sheds(budget, now)
        } else {
            turn.overload.sheds(budget, now)
        };
        if turn.overload.applies_to(budget, now) {
            delay = budget.used(now);
        }
    }
    if let Some(owner) = entity.actor.base().owner() {
        owner.set_mailbox_delay(delay);
    }
    // Only a call with a budget may be refused, whichever message the lane had in mind.
    if is_refused && budget.is_some() {
        return Decision::Refuse;
    }
    turn.budget = budget;
    if matches!(turn.progress, Progress::Needed) && entity.journal.admission.is_saturated() {
        Decision::Wait
    } else {
        Decision::Run
    }
}

pub(super) fn request_turn(entity: &Entity, budget: Option<TimeBudget>) -> Decision {
    let request = Request {
        lane: Lane::Write,
        budget,
        is_ask: budget.is_some(),
        is_returnable: false,
    };
    // Held across `enter`, so that the lane cannot end the wait before it is recorded.
    let mut core = entity.core();
    match entity
        .journal
        .admission
        .enter(entity.actor.type_name(), request, || entity.to_arc() as _)
    {
        Ok(Some(_permit)) => Decision::Run,
        Ok(None) => {
            core.waits().turn.progress = Progress::Queued;
            Decision::Wait
        }
        Err(_) => Decision::Refuse,
    }
}

fn end_wait(entity: &Entity, progress: Progress) {
    let mut core = entity.core();
    if core.waits().turn.is_queued() {
        core.waits().turn.progress = progress;
        drop(core);
        entity.actor.wake();
    }
}

impl Waiter for Entity {
    fn admit(self: Arc<Self>, permit: Permit, since: Instant) {
        self.time(Measure::ADMISSION_DELAY, since);
        end_wait(&self, Progress::Granted(permit));
    }

    fn shed(self: Arc<Self>) -> Remaining {
        end_wait(&self, Progress::Refused);
        Remaining::None
    }

    /// The write will fail with the store's own error.
    fn time_out(self: Arc<Self>) {
        end_wait(&self, Progress::Running);
    }
}
