//! One activation of a durable actor: its uncommitted changes and its held outputs.
//!
//! | Module | Job |
//! |---|---|
//! | [`proto`] | Decides, as a state machine without I/O |
//! | [`lock`] | Guards that state machine, and carries out its effects |
//! | [`unchanged`] | Spares an idle entity that state machine, in a step that changes nothing |
//! | [`fields`] | Encodes, restores and indexes the stored fields. It runs user code, and cannot see the state machine |
//! | [`driver`], [`transaction`] | Call the store, and report the results |
//! | [`gate`], [`calls`], [`handler`] | Pass on the inputs of the cell, of serialized calls and of handlers |
//!
//! # Why a stale owner cannot commit
//!
//! This does not depend on the cluster: two nodes may run the same entity. Its row in the store has
//! an *epoch* and a *sequence*.
//!
//! 1. A load raises the epoch, and then reads the row ([`driver::load`]).
//! 2. A write names the epoch and the sequence that its activation last saw. The store applies it
//!    only if both still match, and increments the sequence ([`driver`]).
//! 3. A step's replies and messages are held until its write and all earlier ones are confirmed.
//!
//! So an earlier activation's write either precedes the next load, which then reads it, or conflicts.
//! After a conflict, the held outputs fail and the state is discarded.
//!
//! The store does not know which node is the rightful owner: it fences all but the latest load. If a
//! previous owner loads late, the new owner's write conflicts instead, and no commit is lost.
//!
//! Three cases raise the epoch after the load, and none overwrites a commit that it has not read:
//!
//! - The first write of an entity that had no row (`create_row`), and a lease holder that takes the
//!   epoch back (`write_as_owner`). Both continue only if the sequence is unchanged.
//! - A transaction whose outcome is unknown (`find_outcome`). It continues only if the row holds its
//!   own write, identified by a random ID, nothing else has written it since, and its own loads
//!   can account for the epoch.
//!
//! A step that writes nothing does not reach the store. So unless the node can
//! [rule out a second owner](super::journal::sharing), a grain checks its epoch before it handles a message.

mod admission;
mod calls;
mod driver;
mod env;
mod fields;
mod gate;
mod handler;
mod lock;
mod proto;
#[cfg(feature = "cluster")]
mod residence;
#[cfg(feature = "saga")]
mod saga_host;
pub(crate) mod transaction;
mod unchanged;

use std::any::Any;
use std::ops::Deref;
use std::sync::atomic::AtomicU32;
use std::sync::{Arc, OnceLock, Weak};

use bytes::Bytes;
use parking_lot::Mutex;

use self::driver::outage::Patience;
#[cfg(feature = "saga")]
pub(crate) use self::driver::shared_commit::AwaitedResponse;
use self::env::Env;
use self::fields::FieldCodec;
#[cfg(feature = "cluster")]
pub(crate) use self::handler::NewReminder;
use self::lock::{Form, Lock, Locked};
use crate::actor::step::methods::MethodTable;
use crate::actor::step::{Gate, StepNumber};
use crate::actor::undo::UndoFlag;
use crate::actor::{AnyRef, StoreError, Ticket};
use crate::base::thread_safe::thread_safe;
use crate::persistence::DurableOptions;
use crate::persistence::snapshot::Carried;

pub(crate) struct Entity {
    env: Env,
    /// The stored fields as the actor was created, for an entity that has no stored state.
    initial: OnceLock<Arc<Bytes>>,
    carried: Mutex<Carried>,
    patience: Patience,
    /// The count of contests when the cell last asked whether a step may run.
    polled_contests: AtomicU32,
    #[cfg(feature = "cluster")]
    kept: residence::KeptState,
    /// No user code runs under this lock.
    state: Mutex<Form>,
    this: Weak<Self>,
}

thread_safe! {
    Entity {
        env, initial, carried, patience, polled_contests, #[cfg(feature = "cluster")] kept, state,
        this,
    }
}

impl Deref for Entity {
    type Target = Env;

    fn deref(&self) -> &Env {
        &self.env
    }
}

impl Entity {
    pub(super) fn new(
        actor: AnyRef,
        options: &'static DurableOptions,
        methods: &'static MethodTable,
        previous: Option<Arc<dyn Gate>>,
    ) -> Result<Arc<Self>, StoreError> {
        let env = Env::new(actor, options, methods)?;
        let previous: Option<Arc<Self>> =
            previous.and_then(|gate| (gate as Arc<dyn Any + Send + Sync>).downcast().ok());
        let initial = previous.as_ref().map(|entity| entity.initial.clone());
        Ok(Arc::new_cyclic(|this| Self {
            patience: Patience::of(&env),
            env,
            initial: initial.unwrap_or_default(),
            carried: Mutex::default(),
            polled_contests: AtomicU32::new(0),
            #[cfg(feature = "cluster")]
            kept: residence::KeptState::default(),
            state: Mutex::new(Form::after(previous)),
            this: Weak::clone(this),
        }))
    }

    /// Locks the state machine. Its effects follow when the guard is dropped.
    fn core(&self) -> Locked<'_> {
        Locked::new(self, self.state.lock())
    }

    /// Like [`core`](Self::core), but leaves an idle entity compact.
    #[inline]
    fn lock(&self) -> Lock<'_> {
        Lock::new(self)
    }

    fn codec(&self) -> FieldCodec<'_> {
        FieldCodec {
            env: &self.env,
            initial: &self.initial,
            carried: &self.carried,
        }
    }

    fn to_arc(&self) -> Arc<Self> {
        let Some(this) = self.this.upgrade() else {
            unreachable!("invariant: an entity is only used through its `Arc`");
        };
        this
    }

    fn ticket(&self, step: StepNumber) -> Ticket {
        Ticket {
            gate: self.to_arc(),
            step,
            undone: UndoFlag::default(),
        }
    }
}
