//! The state of an idle entity, in a few words.
//!
//! Most active grains are idle, and most of a [`Core`] describes work in progress. Compaction loses
//! nothing that affects behavior, so it is safe at any time.

use std::mem::take;

use super::inbox::InboxNumbers;
use super::key_table::IdleKeys;
use super::row::{EventCounts, Row};
use super::steps::Steps;
use super::{Core, Phase};
use crate::actor::step::StepNumber;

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
