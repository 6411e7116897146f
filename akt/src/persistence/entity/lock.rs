//! The lock around an entity's state machine.
//!
//! The state is expanded when it is [`Locked`], and [compacted](IdleCore) when the driver ends. The
//! [`Effects`](super::proto::Effects) of an input are carried out when the lock is released, so no caller can forget one.

use std::collections::{BTreeMap, VecDeque};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::MutexGuard;
use tokio::sync::oneshot;

use super::admission::Turn;
use super::driver::shared_commit::Offers;
use super::proto::{Core, IdleCore};
use super::unchanged::IdleEntity;
use super::{Entity, driver};
use crate::actor::step::{Recovered, StepNumber};

pub(super) enum Form {
    Idle(IdleEntity),
    Expanded(Box<Expanded>),
}

#[derive(Default)]
pub(super) struct Expanded {
    core: Core,
    waits: Waits,
}

/// The permits and channels of an activation. They share its lock, so that no wakeup is lost.
#[derive(Default)]
pub(super) struct Waits {
    /// The activation before a restart, until its writes have finished.
    pub(super) previous: Option<Arc<Entity>>,
    /// What the load has found, until the cell takes it.
    pub(super) recovered: Option<Box<Recovered>>,
    pub(super) turn: Turn,
    pub(super) offers: Offers,
    /// The names of the records that wait for deferred replies, by the step that has handled their call.
    pub(super) deferred: BTreeMap<StepNumber, Bytes>,
    /// For each part that has a successor, oldest first. A commit is sent, and any other outcome drops it.
    pub(super) next_parts: VecDeque<oneshot::Sender<()>>,
    /// Dropped when nothing is being written anymore.
    flushes: Vec<oneshot::Sender<()>>,
}

impl Form {
    pub(super) fn after(previous: Option<Arc<Entity>>) -> Self {
        let mut expanded = Box::<Expanded>::default();
        expanded.waits.previous = previous;
        Self::Expanded(expanded)
    }

    #[inline(never)]
    fn expanded(idle: &mut IdleEntity) -> Self {
        let mut expanded = Box::<Expanded>::default();
        idle.expand(&mut expanded.core, &mut expanded.waits);
        Self::Expanded(expanded)
    }
}

/// The state in the form that it had.
pub(super) enum Lock<'a> {
    Idle(LockedIdle<'a>),
    Expanded(Locked<'a>),
}

impl<'a> Lock<'a> {
    #[inline]
    pub(super) fn new(entity: &'a Entity) -> Self {
        let form = entity.state.lock();
        match *form {
            Form::Idle(_) => Self::Idle(LockedIdle { entity, form }),
            Form::Expanded(_) => Self::Expanded(Locked::new(entity, form)),
        }
    }

    #[inline]
    pub(super) fn expand(self) -> Locked<'a> {
        match self {
            Self::Idle(idle) => Locked::new(idle.entity, idle.form),
            Self::Expanded(core) => core,
        }
    }
}

pub(super) struct LockedIdle<'a> {
    entity: &'a Entity,
    form: MutexGuard<'a, Form>,
}

impl Deref for LockedIdle<'_> {
    type Target = IdleEntity;

    #[inline]
    fn deref(&self) -> &IdleEntity {
        match &*self.form {
            Form::Idle(idle) => idle,
            Form::Expanded(_) => unreachable!("invariant: expanding consumes this guard"),
        }
    }
}

impl DerefMut for LockedIdle<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut IdleEntity {
        match &mut *self.form {
            Form::Idle(idle) => idle,
            Form::Expanded(_) => unreachable!("invariant: expanding consumes this guard"),
        }
    }
}

pub(super) struct Locked<'a> {
    entity: &'a Entity,
    /// It is expanded, and `None` only once it is unlocked.
    form: Option<MutexGuard<'a, Form>>,
}

impl<'a> Locked<'a> {
    #[inline]
    pub(super) fn new(entity: &'a Entity, mut form: MutexGuard<'a, Form>) -> Self {
        if let Form::Idle(idle) = &mut *form {
            *form = Form::expanded(idle);
        }
        Self {
            entity,
            form: Some(form),
        }
    }

    fn expanded(&mut self) -> &mut Expanded {
        match self.form.as_deref_mut() {
            Some(Form::Expanded(expanded)) => expanded,
            _ => unreachable!("invariant: locking expands the state"),
        }
    }

    pub(super) fn waits(&mut self) -> &mut Waits {
        &mut self.expanded().waits
    }

    /// Returns a channel that is closed once the driver has nothing left to do.
    pub(super) fn flushed(mut self) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        if self.may_be_writing() {
            let flushes = &mut self.waits().flushes;
            flushes.retain(|waiter| !waiter.is_closed());
            flushes.push(sender);
        }
        receiver
    }

    /// Unlocks, and starts any driver on this thread. A step that wrote nothing then needs no task.
    pub(super) fn drive_here(mut self) {
        self.unlock(driver::start_here);
    }

    #[inline(never)]
    fn unlock(&mut self, start_driver: fn(&Entity)) {
        let Some(mut form) = self.form.take() else {
            return;
        };
        let Form::Expanded(expanded) = &mut *form else {
            return;
        };
        let Expanded { core, waits } = &mut **expanded;
        let effects = core.take_effects();
        if effects.end_turn {
            waits.turn.end();
        }
        if effects.report_flushed {
            waits.flushes.clear();
            let is_loaded = waits.previous.is_none() && waits.recovered.is_none();
            if is_loaded
                && waits.turn.is_idle()
                && waits.offers.is_empty()
                && waits.deferred.is_empty()
                && let Some(idle) = IdleCore::of(core)
            {
                *form = Form::Idle(IdleEntity::new(idle));
            }
        }
        drop(form);

        let entity = self.entity;
        if effects.start_expiry {
            entity.journal.start_expiry(&entity.system);
        }
        if effects.wake_successor
            && let Some(grains) = entity.journal.grains.get()
        {
            Arc::clone(grains).wake_successor(&entity.id);
        }
        if effects.wake_actor {
            entity.actor.wake();
        }
        if effects.start_driver {
            start_driver(entity);
        }
    }
}

impl Drop for Locked<'_> {
    fn drop(&mut self) {
        if self.form.is_some() && self.has_effects() {
            self.unlock(driver::spawn);
        }
    }
}

impl Deref for Locked<'_> {
    type Target = Core;

    fn deref(&self) -> &Core {
        match self.form.as_deref() {
            Some(Form::Expanded(expanded)) => &expanded.core,
            _ => unreachable!("invariant: locking expands the state"),
        }
    }
}

impl DerefMut for Locked<'_> {
    fn deref_mut(&mut self) -> &mut Core {
        &mut self.expanded().core
    }
}
