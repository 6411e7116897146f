//! The state of an idle entity, in a few words.
//!
//! Most active grains are idle, and most of a [`Core`] describes work in progress. Compaction loses
//! nothing that affects behavior, so it is safe at any time.

use std::mem::take;

use smallvec::SmallVec;

use super::inbox::InboxNumbers;
use super::key_table::IdleKeys;
use super::row::{EventCounts, Row};
use super::steps::Steps;
use super::{Baseline, Beginning, Core, Draft, Phase};
use crate::actor::step::{Access, StepInfo, StepNumber};

pub(crate) struct IdleCore {
    row: Row,
    events: EventCounts,
    /// Both the last step that ended and the last that is committed.
    step: StepNumber,
    contests: u32,
    keys: IdleKeys,
    inbox: InboxNumbers,
}

impl IdleCore {
    /// Takes the lasting fields of `core`, unless it has work in progress. Its effects must have been taken.
    pub(crate) fn of(core: &mut Core) -> Option<Self> {
        // There is no `..`, so that a new field cannot be forgotten.
        let Core {
            phase: Phase::Running,
            step,
            undo: None,
            row,
            events,
            steps,
            pipeline,
            outputs,
            chain,
            keys,
            inbox,
            tasks,
            effects: _,
        } = core
        else {
            return None;
        };
        let is_idle = step.is_empty()
            && pipeline.is_idle()
            && outputs.is_idle()
            && chain.is_idle()
            && inbox.is_idle()
            && tasks.is_empty()
            // A compact entity counts as ready, so the actor would not wait for the lookup.
            && !keys.is_looking_up();
        Some(Self {
            step: steps.settled().filter(|_| is_idle)?,
            row: *row,
            events: *events,
            contests: pipeline.contests,
            keys: take(keys).into(),
            inbox: inbox.numbers,
        })
    }

    pub(crate) fn is_ready(&self, contests: u32) -> bool {
        self.contests == contests
    }

    pub(crate) fn last_committed(&self) -> StepNumber {
        self.step
    }

    /// Returns the number of the step that is running or is about to run.
    pub(crate) fn current(&self) -> StepNumber {
        self.step.next()
    }

    /// Returns what [`Core::describe_step`] would.
    pub(crate) fn describe_step(&self) -> StepInfo {
        StepInfo {
            number: self.current(),
            handles_stored_call: false,
            has_emitted_or_deleted: false,
            can_send: true,
            is_state_lost: false,
            failed_read: None,
        }
    }

    /// Returns what [`Core::begin_step`] would, for a step that is no start hook and claims no value.
    pub(crate) fn beginning(&self) -> Beginning {
        Beginning {
            undoable: None,
            needs_undo: false,
            last_event: self.events.last,
        }
    }

    /// Returns what [`Core::close_step`] would, for such a step.
    pub(crate) fn draft(&self, access: Access, baseline: Baseline) -> Draft {
        Draft {
            number: self.current(),
            access,
            events: SmallVec::new(),
            deleted_after: None,
            bytes: 0,
            counts: self.events,
            baseline,
            needs_undo: false,
            can_be_undone: false,
        }
    }

    /// Ends and commits a step that has changed nothing, and whose outputs are released.
    pub(crate) fn end_step(&mut self) {
        self.step = self.current();
    }

    /// Moves the fields into a new `core`.
    pub(crate) fn expand(&mut self, core: &mut Core) {
        core.row = self.row;
        core.events = self.events;
        core.steps = Steps::settled_at(self.step);
        core.pipeline.contests = self.contests;
        core.keys = take(&mut self.keys).into();
        core.inbox.numbers = self.inbox;
    }
}
