//! Schedules that a start hook has set, and that therefore belong to the actor's instance.

use std::sync::Arc;
use std::time::Duration;

use super::builder::Options;
use super::schedule::{Entry, ScheduleKind};
use super::timing::{Course, Plan};
use crate::actor::ActorPath;
use crate::actor::cell::setup::{self, Owned};
use crate::base::catch_up::MissedTickPolicy;

/// The parts of a schedule's timing that its kind does not show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Timing {
    first: Duration,
    catch_up: MissedTickPolicy,
    jitter: Duration,
}

impl Timing {
    pub(super) fn new(plan: &Plan, options: &Options) -> Self {
        let (Plan::Once { delay: first }
        | Plan::Every { first, .. }
        | Plan::Calendar { after: first, .. }) = plan;
        Self {
            first: *first,
            catch_up: options.catch_up,
            jitter: options.jitter,
        }
    }
}

/// A schedule that is about to start.
pub(super) struct Successor<'a> {
    pub(super) name: Option<&'a str>,
    pub(super) target: &'a dyn Fn() -> ActorPath,
    pub(super) kind: &'a ScheduleKind,
    pub(super) timing: Timing,
}

impl Successor<'_> {
    /// A schedule is identified by its name, and without one by its target and kind.
    fn replaces(&self, earlier: &OwnedSchedule) -> bool {
        let entry = &earlier.entry;
        entry.name() == self.name
            && (self.name.is_some()
                || (entry.kind() == self.kind && entry.target() == (self.target)()))
    }

    fn has_timing_of(&self, earlier: &OwnedSchedule) -> bool {
        earlier.entry.kind() == self.kind && earlier.timing == self.timing
    }

    /// In a start hook, ends the schedule that an earlier instance has set in the same way.
    ///
    /// If the timing is the same, `course` continues where that one was. Otherwise an actor that restarts or
    /// aborts more often than its interval would never get a tick.
    pub(super) fn take_over(&self, course: &mut Course) {
        let same = setup::take_retired(|it| self.replaces(it) && self.has_timing_of(it));
        let Some(mut earlier) = same.or_else(|| setup::take_retired(|it| self.replaces(it))) else {
            return;
        };
        earlier.end();
        if earlier.was_interrupted && self.has_timing_of(&earlier) {
            earlier.entry.hand_over(course);
        }
    }
}

pub(super) struct OwnedSchedule {
    entry: Arc<Entry>,
    timing: Timing,
    /// It was still running when its instance ended it.
    was_interrupted: bool,
}

impl OwnedSchedule {
    pub(super) fn new(entry: &Arc<Entry>, timing: Timing) -> Self {
        Self {
            entry: Arc::clone(entry),
            timing,
            was_interrupted: false,
        }
    }
}

impl Owned for OwnedSchedule {
    fn end(&mut self) {
        self.was_interrupted |= self.entry.end();
    }

    fn is_live(&self) -> bool {
        !self.entry.is_ended()
    }
}
