//! Errors that concern only some entities of a batch.

use std::collections::HashSet;
use std::error::Error;

use super::EntityId;
use crate::persistence::StoreError;

/// The source of such an error. It passes unchanged through stores that wrap others.
#[derive(Debug, thiserror::Error)]
#[error("only some entities are affected")]
pub(in crate::persistence) struct PartialFailure {
    pub(in crate::persistence) entities: HashSet<EntityId>,
    pub(in crate::persistence) source: StoreError,
}

impl StoreError {
    /// Limits the error of a store or key store to some `entities` of a batch, such as those on a
    /// shard that is down. Their requests fail, and the others are repeated at once.
    ///
    /// For a commit, name the writers. This has no effect on an error that
    /// [may have written](Self::may_have_written).
    #[must_use]
    pub fn only_for(self, entities: impl IntoIterator<Item = EntityId>) -> Self {
        if self.may_have_written() {
            return self;
        }
        self.clone().with_source(PartialFailure {
            entities: entities.into_iter().collect(),
            source: self,
        })
    }

    pub(in crate::persistence) fn as_partial(&self) -> Option<&PartialFailure> {
        let source = self.source().filter(|_| !self.may_have_written());
        source?.downcast_ref()
    }
}
