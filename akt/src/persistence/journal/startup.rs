//! Opens the store of a starting system, and decides which of its errors are worth waiting out.

use super::Journal;
use crate::persistence::StoreError;
use crate::persistence::store::retry_at_start;
use crate::system::ActorSystem;

/// Returns `true` if the start of `system` should try again after `error`.
pub(crate) fn should_retry(system: &ActorSystem, error: &StoreError) -> bool {
    error.is_transient() && !system.is_shutting_down() && Journal::of(system).is_remote()
}

/// Opens the store of a starting system, and returns the store's ID.
pub(crate) async fn open(system: &ActorSystem) -> Result<u64, StoreError> {
    let journal = Journal::of(system);
    let attempt = || async { Ok(journal.connect().await?.store.id()) };
    retry_at_start(|error: &StoreError| should_retry(system, error), attempt).await
}
