//! Keeps the state of an idle entity in a few words.
//!
//! Most active grains are idle, and most of a [`State`] describes work in progress. So the state is
//! expanded when it is locked, and compacted when the driver ends. Compaction loses nothing that
//! affects behavior, so it is safe at any time.

use std::ops::{Deref, DerefMut};

use parking_lot::{Mutex, MutexGuard};

use super::State;
use super::admission::Turn;
use super::inbox::{Inbox, InboxCounters};
use super::keys::{IdleKeys, Keys};
use super::pipeline::Pipeline;
use super::row::{EventCounts, Row};
use super::steps::Steps;
use crate::actor::durable::StepNumber;

pub(super) struct StateCell(Mutex<Form>);

enum Form {
    Idle(IdleState),
    Expanded(Box<State>),
}

/// The fields of a [`State`] that has no work in progress.
struct IdleState {
    row: Row,
    events: EventCounts,
    /// Both the last step that ended and the last that is committed.
    step: StepNumber,
    contests: u32,
    keys: IdleKeys,
    inbox: InboxCounters,
}

impl IdleState {
    /// Takes the lasting fields of `state`, unless it has work in progress.
    fn take(state: &mut State) -> Option<Self> {
        // There is no `..`, so that a new field cannot be forgotten.
        let State {
            previous: None,
            row,
            events,
            steps,
            open,
            pipeline,
            outputs,
            transactions,
            turn,
            keys,
            inbox,
            tasks,
        } = state
        else {
            return None;
        };
        let is_idle = open.is_empty()
            && pipeline.is_idle()
            && outputs.is_idle()
            && transactions.is_idle()
            && turn.is_idle()
            && tasks.is_empty()
            // A compact entity counts as ready, so the actor would not wait for the lookup.
            && !keys.is_looking_up();
        let inbox = inbox.counters_if_empty().filter(|_| is_idle)?;
        Some(Self {
            row: *row,
            events: *events,
            step: steps.settled()?,
            contests: pipeline.contests(),
            keys: std::mem::take(keys).into(),
            inbox,
        })
    }

    fn expand(&mut self) -> State {
        State {
            row: self.row,
            events: self.events,
            steps: Steps::settled_at(self.step),
            pipeline: Pipeline::idle_at(self.contests),
            turn: Turn::default(),
            keys: Keys::from(std::mem::take(&mut self.keys)),
            inbox: Inbox::from(self.inbox),
            ..State::default()
        }
    }
}

impl StateCell {
    pub(super) fn new(state: State) -> Self {
        Self(Mutex::new(Form::Expanded(Box::new(state))))
    }

    pub(super) fn lock(&self) -> StateGuard<'_> {
        let mut form = self.0.lock();
        if let Form::Idle(idle) = &mut *form {
            *form = Form::Expanded(Box::new(idle.expand()));
        }
        StateGuard(form)
    }

    /// Locks the state, unless it is compact and was current at `contests`.
    pub(super) fn lock_unless_idle(&self, contests: u32) -> Option<StateGuard<'_>> {
        let is_idle = matches!(&*self.0.lock(), Form::Idle(idle) if idle.contests == contests);
        (!is_idle).then(|| self.lock())
    }
}

/// A locked state, which is always expanded.
pub(super) struct StateGuard<'a>(MutexGuard<'a, Form>);

impl StateGuard<'_> {
    /// Unlocks the state, and compacts it if it has no work in progress.
    pub(super) fn compact(mut self) {
        if let Some(idle) = IdleState::take(&mut self) {
            *self.0 = Form::Idle(idle);
        }
    }
}

impl Deref for StateGuard<'_> {
    type Target = State;

    fn deref(&self) -> &State {
        match &*self.0 {
            Form::Expanded(state) => state,
            Form::Idle(_) => unreachable!("invariant: locking expands the state"),
        }
    }
}

impl DerefMut for StateGuard<'_> {
    fn deref_mut(&mut self) -> &mut State {
        match &mut *self.0 {
            Form::Expanded(state) => state,
            Form::Idle(_) => unreachable!("invariant: locking expands the state"),
        }
    }
}
