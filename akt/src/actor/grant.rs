//! The right of a strict grain or cluster-wide actor to have effects.
//!
//! An activation keeps the grant that it started with. Each message, reply, send and background
//! task checks that grant's lease, never the node's current one.

use std::cell::RefCell;
use std::ops::Add;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::sync::SetOnce;

use crate::actor::call::message_context;
use crate::actor::cell::current;
use crate::actor::context::Ctx;
use crate::actor::error::AskFault;
use crate::base::time;

/// One generation of a node's lease. Once it has expired, it is never valid again.
#[derive(Debug)]
pub(crate) struct Lease {
    until: AtomicU64,
}

impl Lease {
    pub(crate) fn new(until: u64) -> Self {
        Self {
            until: AtomicU64::new(until),
        }
    }

    pub(crate) fn remaining(&self) -> Duration {
        let left = self
            .until
            .load(Ordering::Acquire)
            .saturating_sub(time::boot_micros());
        if left == 0 {
            self.revoke();
        }
        Duration::from_micros(left)
    }

    pub(crate) fn is_valid(&self) -> bool {
        !self.remaining().is_zero()
    }

    pub(crate) fn extend(&self, until: u64) {
        let _ = self
            .until
            .try_update(Ordering::AcqRel, Ordering::Acquire, |old| {
                (old > time::boot_micros()).then_some(until)
            });
    }

    pub(crate) fn revoke(&self) {
        self.until.store(0, Ordering::Release);
    }
}

/// Orders the changes of the control log. A grant has the epoch of the change that made it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Epoch(pub(crate) u64);

impl Add<u64> for Epoch {
    type Output = Self;

    fn add(self, changes: u64) -> Self {
        Self(self.0 + changes)
    }
}

/// The ownership that an actor's messages carry. Epochs are comparable only within a scope.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stamp {
    pub(crate) scope: u64,
    pub(crate) epoch: Epoch,
}

#[derive(Debug)]
pub(crate) struct Grant {
    pub(crate) lease: Arc<Lease>,
    /// Identifies the shard, the grain or the name.
    pub(crate) scope: u64,
    /// Increases with each grant of the scope.
    pub(crate) epoch: Epoch,
    /// For a single grain, the stamp of its shard once the node holds that too.
    pub(crate) widened: OnceLock<Stamp>,
    /// For a name, set once the application has told its actor to stop.
    pub(crate) stop_request: SetOnce<()>,
}

impl Grant {
    pub(crate) fn stamp(&self) -> Stamp {
        let own = Stamp {
            scope: self.scope,
            epoch: self.epoch,
        };
        self.widened.get().copied().unwrap_or(own)
    }
}

thread_local! {
    /// The grant of the actor whose task or held message is being polled.
    static INHERITED: RefCell<Option<Arc<Grant>>> = const { RefCell::new(None) };
}

/// Returns the grant of the actor that this thread is working for.
pub(crate) fn current() -> Option<Arc<Grant>> {
    match message_context::is_fenced().then(current::actor)? {
        Some(actor) => actor.base().grant().cloned(),
        None => INHERITED.with_borrow(Clone::clone),
    }
}

/// Makes this thread's sends check a grant and carry its epoch, until it is dropped.
pub(crate) struct Inherited {
    before: Option<Arc<Grant>>,
    _fenced: Fenced,
}

impl Inherited {
    pub(crate) fn enter(grant: Arc<Grant>) -> Self {
        Self {
            before: INHERITED.replace(Some(grant)),
            _fenced: Fenced::enter(),
        }
    }
}

impl Drop for Inherited {
    fn drop(&mut self) {
        INHERITED.set(self.before.take());
    }
}

/// Makes the sends of `work` check the current grant and carry its epoch.
pub(crate) fn inherit<T: 'static>(mut work: BoxFuture<'static, T>) -> BoxFuture<'static, T> {
    let Some(grant) = current() else { return work };
    Box::pin(std::future::poll_fn(move |cx| {
        let _inherited = Inherited::enter(Arc::clone(&grant));
        work.as_mut().poll(cx)
    }))
}

/// Returns `true` if the running actor must have no more effects.
#[inline]
pub(crate) fn is_revoked() -> bool {
    message_context::is_fenced() && has_expired()
}

fn has_expired() -> bool {
    current().is_some_and(|grant| !grant.lease.is_valid())
}

pub(crate) fn lease_lost() -> AskFault {
    AskFault::Lost("the actor's node lost its lease".into())
}

/// Stops polling a task of the running actor when its lease expires.
pub(crate) fn while_valid(mut task: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
    let Some(grant) = current() else { return task };
    task = inherit(task);
    Box::pin(std::future::poll_fn(move |cx| {
        if grant.lease.is_valid() {
            task.as_mut().poll(cx)
        } else {
            Poll::Ready(())
        }
    }))
}

/// Enables the checks on this thread for one turn.
pub(super) struct Fenced(bool);

impl Fenced {
    pub(super) fn enter() -> Self {
        let before = message_context::is_fenced();
        message_context::set_fenced(true);
        Self(before)
    }
}

impl Drop for Fenced {
    fn drop(&mut self) {
        message_context::set_fenced(self.0);
    }
}

impl<A> Ctx<A> {
    /// Returns the fencing token of a strict grain, singleton or actor with a cluster-wide name.
    /// Their descendants have the same token.
    ///
    /// The token increases whenever ownership moves or a lease is lost. An external system that
    /// rejects tokens below the highest it has seen for this actor is safe from a previous owner.
    pub fn fencing_token(&self) -> Option<u64> {
        self.base().grant().map(|grant| grant.epoch.0)
    }
}
