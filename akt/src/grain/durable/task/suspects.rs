//! Limits how many of the tasks that may be crashing their nodes run on this node at once.

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::base::limits::TASK_SUSPECT_GROUPS;

const LARGEST_GROUP: u32 = TASK_SUSPECT_GROUPS[0];

/// A suspect of a group of `n` takes one `n`th of the permits.
pub(super) struct Suspects(Semaphore);

impl Default for Suspects {
    fn default() -> Self {
        Self(Semaphore::new(LARGEST_GROUP as usize))
    }
}

impl Suspects {
    /// Returns `None` if a suspect that may run in a group of this size must wait.
    pub(super) fn try_join(&self, group: u32) -> Option<SemaphorePermit<'_>> {
        self.0.try_acquire_many(LARGEST_GROUP / group).ok()
    }

    /// Waits until such a suspect could have joined.
    pub(super) async fn vacancy(&self, group: u32) {
        drop(self.0.acquire_many(LARGEST_GROUP / group).await);
    }
}
