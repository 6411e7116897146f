//! Runs the step of an idle entity without expanding its state machine, for as long as the step changes nothing.
//!
//! A grain that keeps a window of readings in memory spends its life in such steps. An idle entity has no write in
//! flight and no held output. So a step that stores nothing is committed when its handler returns, and only has to
//! remember its outputs until then. Any other input [expands](super::lock) the state, and [`IdleEntity::expand`]
//! replays what the step has done so far.

use std::cell::Cell;
use std::mem::take;

use smallvec::SmallVec;

use super::Entity;
use super::driver::release_now;
use super::lock::{Lock, Waits};
use super::proto::{Baseline, Core, Decided, Draft, IdleCore};
use crate::actor::call::message_context::Scope;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::step::output::Output;
use crate::actor::step::ticket::Gated;
use crate::actor::step::{Access, StepNumber};
use crate::actor::undo::UndoFlag;

/// A step with more outputs or recipients than this expands the state, which has no linear searches.
const MAX_OUTPUTS: usize = 16;

/// An entity whose earlier steps are all committed and released.
pub(super) struct IdleEntity {
    pub(super) core: IdleCore,
    running: Option<Box<RunningStep>>,
}

/// The inputs of the running step.
#[derive(Default)]
struct RunningStep {
    /// That of the last call that was admitted.
    budget: Option<TimeBudget>,
    baseline: Baseline,
    told: SmallVec<u64, 2>,
    outputs: SmallVec<Output, 2>,
}

thread_local! {
    /// Spares the next step on this thread an allocation.
    static SPARE: Cell<Option<Box<RunningStep>>> = const { Cell::new(None) };
}

impl RunningStep {
    fn recycled() -> Box<Self> {
        let spare = SPARE.try_with(Cell::take);
        spare.ok().flatten().unwrap_or_default()
    }

    fn recycle(mut self: Box<Self>) {
        // There is no `..`, so that a new field cannot be forgotten.
        let Self {
            budget,
            baseline,
            told,
            outputs,
        } = &mut *self;
        debug_assert!(
            baseline.is_empty() && outputs.is_empty(),
            "the step has ended"
        );
        *budget = None;
        told.clear();
        let _ = SPARE.try_with(|spare| spare.set(Some(self)));
    }
}

impl IdleEntity {
    pub(super) fn new(core: IdleCore) -> Self {
        Self {
            core,
            running: None,
        }
    }

    fn running(&mut self) -> &mut RunningStep {
        self.running.get_or_insert_with(RunningStep::recycled)
    }

    pub(super) fn set_budget(&mut self, budget: Option<TimeBudget>) {
        if budget.is_some() || self.running.is_some() {
            self.running().budget = budget;
        }
    }

    pub(super) fn set_baseline(&mut self, baseline: Baseline) {
        self.running().baseline = baseline;
    }

    #[inline]
    pub(super) fn clear_baseline(&mut self) {
        if let Some(step) = self
            .running
            .as_mut()
            .filter(|step| !step.baseline.is_empty())
        {
            step.baseline = Baseline::default();
        }
    }

    /// Returns `true` if the running step may take another output and another recipient.
    pub(super) fn has_capacity(&self) -> bool {
        let running = self.running.as_ref();
        running.is_none_or(|step| step.outputs.len().max(step.told.len()) < MAX_OUTPUTS)
    }

    pub(super) fn note_told(&mut self, actor: u64) {
        self.running().told.push(actor);
    }

    pub(super) fn hold(&mut self, output: Output) {
        self.running().outputs.push(output);
    }

    /// Follows the handler. Nothing can have failed the step, because that would have expanded the state.
    pub(super) fn close_step(&mut self, access: Access) -> Draft {
        let baseline = self.running.as_mut().map(|step| take(&mut step.baseline));
        self.core.draft(access, baseline.unwrap_or_default())
    }

    /// Moves everything into a new `core` and new `waits`.
    pub(super) fn expand(&mut self, core: &mut Core, waits: &mut Waits) {
        self.core.expand(core);
        let Some(running) = self.running.take() else {
            return;
        };
        // There is no `..`, so that a new field cannot be forgotten.
        let RunningStep {
            budget,
            baseline,
            told,
            outputs,
        } = *running;
        waits.turn.budget = budget;
        core.set_baseline(baseline);
        for actor in told {
            core.note_told(actor);
        }
        for output in outputs {
            core.hold_in_step(output);
        }
    }
}

/// Releases the outputs of a step that has changed nothing, and ends it. Returns `false` if the state is expanded
/// first, so that the state machine must end the step.
pub(super) fn end_step(entity: &Entity) -> bool {
    // The step ends after its outputs. Until then, another thread's output for it queues behind them, and a
    // message that must follow the step waits.
    loop {
        let Lock::Idle(mut idle) = entity.lock() else {
            return false;
        };
        let Some(mut running) = idle.running.take_if(|step| !step.outputs.is_empty()) else {
            if let Some(running) = idle.running.take() {
                running.recycle();
            }
            idle.core.end_step();
            return true;
        };
        let last_committed = idle.core.last_committed();
        drop(idle);

        release_all(entity, &mut running.outputs, last_committed);
        running.recycle();
    }
}

fn release_all(entity: &Entity, outputs: &mut SmallVec<Output, 2>, last_committed: StepNumber) {
    let _outside_the_step = (Gated::enter(None), Scope::leave());
    let mut outputs = outputs.drain(..);
    let waiting = outputs.find_map(|output| {
        let verdict = Ok(());
        release_now(entity, Decided { output, verdict })
    });

    // The rest is as decided as what was sent, so no later failure may refuse it.
    if let Some(first) = waiting {
        let mut core = entity.core();
        for output in std::iter::once(first.output).chain(outputs) {
            core.hold(last_committed, &UndoFlag::default(), output);
        }
        core.drive_here();
    }
}
