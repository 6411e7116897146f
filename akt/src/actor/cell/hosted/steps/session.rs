//! The engine's side of a durable activation.
//!
//! Each durable cell has a [`Session`], so it holds only what every step needs.

use std::sync::Arc;

use super::abort::Savepoint;
use super::trace::CommitTrace;
use crate::actor::cell::Base;
use crate::actor::step::ticket::Ticket;
use crate::actor::step::{Access, Gate, StepNumber};
use crate::actor::store_error::StoreError;
use crate::actor::undo::UndoFlag;
use crate::base::time::Instant;
use crate::dispatch::Prefetch;

pub(in crate::actor::cell) struct Session {
    pub(super) gate: Arc<dyn Gate>,
    /// The number of the step that is running, or that ran last.
    step: StepNumber,
    /// Set while a step is running.
    pub(super) access: Option<Access>,
    /// A grain's mailbox was empty, and no message or step has come since.
    pub(super) was_idle: bool,
    extras: Option<Box<SessionExtras>>,
    /// The other allocations that each turn reads.
    scattered: [Prefetch; 3],
}

#[cfg(target_pointer_width = "64")]
const _: () = assert!(
    size_of::<Option<Session>>() <= 64,
    "a session adds one size class to its cell"
);

/// What most steps do not need.
#[derive(Default)]
pub(super) struct SessionExtras {
    /// Why a named actor's state could not be reloaded. It rejects messages until the next attempt.
    pub(super) outage: Option<StoreError>,
    /// Set if the running step is traced and may change the state.
    pub(super) trace: Option<Box<CommitTrace>>,
    pub(super) savepoint: Option<Box<Savepoint>>,
    /// The savepoint of a transaction was released before its outcome.
    pub(super) has_continued: bool,
    /// Set when the running step is undone.
    pub(super) undone: UndoFlag,
    /// Set while an outage keeps the next step from running: when the waiting messages were last searched for asks.
    pub(super) searched_at: Option<Instant>,
}

impl Session {
    pub(super) fn new(gate: Arc<dyn Gate>, base: &Base) -> Self {
        Self {
            gate,
            step: StepNumber::NONE,
            access: None,
            was_idle: false,
            extras: None,
            scattered: base.scattered_parts(),
        }
    }

    /// Starts to load what the turn will read. Finding these addresses would take a cache miss each.
    #[inline]
    pub(in crate::actor::cell::hosted) fn prefetch(&self) {
        Prefetch::of_shared(&self.gate).start();
        self.scattered.into_iter().for_each(Prefetch::start);
    }

    /// Returns the extras, allocating them on first use.
    pub(super) fn extras(&mut self) -> &mut SessionExtras {
        self.extras.get_or_insert_default()
    }

    #[inline]
    pub(super) fn extras_if_any(&mut self) -> Option<&mut SessionExtras> {
        self.extras.as_deref_mut()
    }

    #[inline]
    pub(super) fn outage(&self) -> Option<&StoreError> {
        self.extras.as_ref()?.outage.as_ref()
    }

    #[inline]
    pub(super) fn savepoint(&self) -> Option<&Savepoint> {
        self.extras.as_ref()?.savepoint.as_deref()
    }

    pub(super) fn begin_step(&mut self, access: Access) {
        self.was_idle = false;
        self.step = self.gate.step().number;
        self.access = Some(access);
        if let Some(extras) = self.extras_if_any() {
            extras.undone = UndoFlag::default();
        }
    }

    /// Returns the step that is running.
    pub(super) fn open_step(&self) -> Option<StepNumber> {
        self.access.map(|_| self.step)
    }

    pub(super) fn ticket(&self) -> Option<Ticket> {
        let undone = self.extras.as_ref().map(|extras| extras.undone.clone());
        Some(Ticket {
            step: self.open_step()?,
            gate: Arc::clone(&self.gate) as _,
            undone: undone.unwrap_or_default(),
        })
    }

    /// Notes that the grain has nothing to do. The gate must be ready, and no step may be running.
    pub(super) fn go_idle(&mut self) {
        debug_assert!(
            self.access.is_none() && self.savepoint().is_none() && self.outage().is_none(),
            "the extras hold nothing that outlasts a step"
        );
        self.was_idle = true;
        self.extras = None;
    }
}
