//! Raises epochs, with or without waiting for the commit.
//!
//! A *deferred* raise is visible to all nodes at once, so it fences like any other. But the store
//! returns before its log is synced. The entity's first write follows it in that log, so one sync
//! covers both. Creating the row in the write itself would not fence: a former owner's delayed write
//! could create it after the next owner has found none.
//!
//! # If the database loses a deferred raise
//!
//! A crash or a failover before the next sync can undo the raise. The write then conflicts, since the
//! row lacks its epoch, and nothing has been acknowledged.
//!
//! Another activation may get the same epoch. The sequence still lets only one of the two commit, so
//! the history does not fork, and record names stay unique. If the earlier one wins, the result is that
//! of a former owner that loads late. These cannot accept that, and wait for the commit:
//!
//! - A strict grain, whose former owner must never write after the next load.
//! - A transaction, which relies on a higher epoch to prevent a late commit.
//! - A named actor, which stops when it is superseded.
//! - A repair, which must fence the activation that it finds.
//!
//! The load of a stored entity is never deferred. It can read a write that the standby lacks, and after
//! a failover, another activation could reach the same epoch and sequence with a different state.

use std::sync::Arc;

use super::batch::Batcher;
use crate::persistence::StoreError;
use crate::persistence::store::{Activation, EntityId, LogSync, Store, StoreFuture};

#[derive(Clone)]
pub(in crate::persistence) struct Raise {
    entity: EntityId,
    sync: LogSync,
}

/// Activates a batch, which is deferred only if all of its requests allow that.
pub(in crate::persistence) fn raise_all(
    store: &dyn Store,
    raises: Vec<Raise>,
) -> StoreFuture<'_, Vec<Activation>> {
    let sync = if raises.iter().all(|raise| raise.sync == LogSync::Deferred) {
        LogSync::Deferred
    } else {
        LogSync::Awaited
    };
    let entities = raises.into_iter().map(|raise| raise.entity).collect();
    store.activate(entities, sync)
}

/// One queue for both kinds of commit, so that neither overtakes the other.
pub(in crate::persistence) struct Raises<T>(pub(in crate::persistence) Arc<Batcher<Raise, T>>);

impl<T: Send + 'static> Raises<T> {
    /// Raises an epoch, and waits until it is durable.
    pub(in crate::persistence) async fn raise(&self, entity: &EntityId) -> Result<T, StoreError> {
        self.raise_with(entity, LogSync::Awaited).await
    }

    pub(in crate::persistence) async fn raise_with(
        &self,
        entity: &EntityId,
        sync: LogSync,
    ) -> Result<T, StoreError> {
        let raise = Raise {
            entity: entity.clone(),
            sync,
        };
        self.0.submit(entity.clone(), raise, 0).await
    }
}
