//! Change notifications. They are coalesced, so a slow subscriber needs no queue.

use std::fmt;

use tokio::sync::watch;

use crate::actor::call::origin::Origin;
use crate::actor::cell::setup;
use crate::actor::{Accepts, ActorRef, SendFault};
use crate::base::text::Sanitized;
use crate::crdt::driver::CacheGuard;
use crate::crdt::error::CrdtError;
use crate::crdt::key::Key;
use crate::crdt::proto::roster::Consistency;
use crate::crdt::proto::state::EMPTY;
use crate::crdt::replicator::Replicator;
use crate::crdt::types::Crdt;
use crate::dispatch::task::{self, TaskHandle};

/// A change of a key on this replica.
#[derive(Debug, Clone)]
pub enum Change<T: Crdt> {
    /// The key was updated. The value can equal the previous one.
    Updated {
        /// The key.
        key: Key<T>,
        /// The current value.
        value: T::Value,
    },
    /// The key was deleted. This is the last change.
    Deleted {
        /// The key.
        key: Key<T>,
    },
}

/// A subscription to one key, created by [`Replicator::subscribe`]. Dropping it unsubscribes.
///
/// A slow subscriber skips intermediate values, but always gets the latest.
pub struct Subscription<T: Crdt> {
    replicator: Replicator,
    key: Key<T>,
    /// `None` once the deletion has been reported.
    changes: Option<watch::Receiver<()>>,
    _cached: Option<CacheGuard>,
}

impl<T: Crdt> Subscription<T> {
    pub(super) fn new(replicator: &Replicator, key: &Key<T>) -> Result<Self, CrdtError> {
        let cached = replicator.driver.retain(key.name());
        let changes = replicator.driver.with(|core| {
            core.admit(Consistency::Local)?;
            let exists = match core.replica.store.typed(key.name(), &key.type_name) {
                Err(CrdtError::Deleted) => true,
                state => *state? != EMPTY,
            };
            let mut changes = core
                .watchers
                .entry(key.name().to_owned())
                .or_default()
                .subscribe();
            if exists {
                changes.mark_changed();
            }
            core.replica.refresh(key.name());
            Ok::<_, CrdtError>(changes)
        })?;
        Ok(Self {
            replicator: replicator.clone(),
            key: key.clone(),
            changes: Some(changes),
            _cached: cached,
        })
    }

    /// Waits for the next change. Returns `None` after a deletion or shutdown, and an error for a
    /// value that cannot be read as `T`.
    ///
    /// # Cancellation
    ///
    /// Dropping the future loses no change.
    pub async fn recv(&mut self) -> Option<Result<Change<T>, CrdtError>> {
        self.changes.as_mut()?.changed().await.ok()?;
        let key = self.key.clone();
        let read = self
            .replicator
            .read_local(&key, |value| (!value.is_absent()).then(|| value.value()));
        // A key that has changed and is absent was deleted, and its tombstone discarded.
        match read.and_then(|value| value.ok_or(CrdtError::Deleted)) {
            Err(CrdtError::ShutDown) => None,
            Err(CrdtError::Deleted) => {
                self.changes = None;
                Some(Ok(Change::Deleted { key }))
            }
            value => Some(value.map(|value| Change::Updated { key, value })),
        }
    }

    /// Sends the changes to an actor until it stops, waiting for mailbox capacity. Changes that
    /// cannot be read or that the mailbox rejects are logged and skipped.
    ///
    /// If a start hook calls this, the subscription also ends with the instance that the hook has started.
    pub fn forward_to<P: Accepts<Change<T>> + Send>(mut self, actor: &ActorRef<P>) {
        let runtime = self.replicator.driver.cluster.system().runtime().clone();
        let actor = actor.clone();
        // The watch begins at once, so that a subscribed grain is never evicted as unwatched.
        let terminated = actor.local().map(|local| local.terminated());
        let forwarding = task::spawn_on(&runtime, async move {
            tokio::select! {
                biased;
                Some(_) = futures_util::future::OptionFuture::from(terminated) => {}
                () = Origin::Service.around(Box::pin(self.forward(&actor))) => {}
            }
        });
        setup::own(|| TaskHandle::new(&forwarding));
    }

    async fn forward<P: Accepts<Change<T>> + Send>(&mut self, actor: &ActorRef<P>) {
        while let Some(change) = self.recv().await {
            let error = match change {
                Ok(change) => match actor.deliver_waiting(P::wrap(change)).await {
                    Ok(()) => continue,
                    Err(unsent) if unsent.fault == SendFault::Stopped => return,
                    Err(unsent) => unsent.fault.to_string(),
                },
                Err(error) => error.to_string(),
            };
            tracing::warn!(key = %Sanitized(&self.key), error, "failed to forward a change");
        }
    }
}

impl<T: Crdt> Drop for Subscription<T> {
    fn drop(&mut self) {
        self.changes = None;
        let watchers = &mut self.replicator.driver.core.lock().watchers;
        if watchers
            .get(self.key.name())
            .is_some_and(watch::Sender::is_closed)
        {
            watchers.remove(self.key.name());
        }
    }
}

impl<T: Crdt> fmt::Debug for Subscription<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Subscription").field(&self.key).finish()
    }
}
