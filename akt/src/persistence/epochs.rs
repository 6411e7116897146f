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

use super::StoreError;
use super::batch::Batcher;
use super::store::{EntityId, StoreFuture};

tokio::task_local! {
    /// Unlike a parameter, it passes through stores that wrap others. Custom stores ignore it.
    static COMMIT: Commit;
}

/// Whether the store must sync a new epoch before it returns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Commit {
    Awaited,
    Deferred,
}

/// Returns `true` if the running `activate` or `load` need not wait for its commit.
pub(super) fn may_defer() -> bool {
    matches!(COMMIT.try_with(|commit| *commit), Ok(Commit::Deferred))
}

#[derive(Clone)]
pub(super) struct Raise {
    entity: EntityId,
    commit: Commit,
}

/// Runs `operation` for a batch, which is deferred only if all of its requests allow that.
pub(super) fn raise_all<'a, T: Send + 'a>(
    raises: Vec<Raise>,
    operation: impl FnOnce(Vec<EntityId>) -> StoreFuture<'a, Vec<T>> + Send + 'a,
) -> StoreFuture<'a, Vec<T>> {
    let commit = if raises.iter().all(|raise| raise.commit == Commit::Deferred) {
        Commit::Deferred
    } else {
        Commit::Awaited
    };
    let entities = raises.into_iter().map(|raise| raise.entity).collect();
    Box::pin(COMMIT.scope(commit, async move { operation(entities).await }))
}

/// One queue for both kinds of commit, so that neither overtakes the other.
pub(super) struct Raises<T>(pub(super) Arc<Batcher<Raise, T>>);

impl<T: Send + 'static> Raises<T> {
    /// Raises an epoch, and waits until it is durable.
    pub(super) async fn raise(&self, entity: &EntityId) -> Result<T, StoreError> {
        self.raise_with(entity, Commit::Awaited).await
    }

    pub(super) async fn raise_with(
        &self,
        entity: &EntityId,
        commit: Commit,
    ) -> Result<T, StoreError> {
        let raise = Raise {
            entity: entity.clone(),
            commit,
        };
        self.0.submit(entity.clone(), raise, 0).await
    }
}
