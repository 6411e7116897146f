//! Erases a grain from an encrypted store and from memory.

use crate::actor::{AskFault, SendFault, StoreErrorKind};
use crate::grain::spec::kind_of;
use crate::grain::{Grain, Grains};
use crate::persistence::Durable;
use crate::persistence::data::DataError;
use crate::persistence::encryption::Encryption;
use crate::persistence::journal::Journal;
use crate::persistence::store::{EntityId, bounded, unavailable};
use crate::wire::{KeyBytes, KindId};

impl Grains {
    /// Destroys a grain's key, which makes every copy of its stored data unreadable, and deletes its
    /// state, events, idempotency keys, reminders and the durable sends that are addressed to it.
    ///
    /// When this returns, the grain's activation has ended, and none of its writes can be committed.
    /// The next call starts it from its initial state. It is no longer [kept alive](Self::keep_alive).
    ///
    /// Events from before the store was encrypted remain until every projection has passed them. The keys of
    /// collections, and their values from that time, remain until they are deleted in the background. Index queries
    /// omit the grain, even after a restore. Senders of waiting calls are told. For a send that is committed during
    /// the erasure, the `FailedCall` names only the kind; if its callback and sender's key exceed about 700 bytes,
    /// an error is logged instead.
    ///
    /// # Errors
    /// Fails if the store is not encrypted, or if a store or the grain cannot be reached. The erasure
    /// may then be incomplete, so repeat it.
    pub async fn erase<G: Grain + Durable>(&self, key: &G::Key) -> Result<(), AskFault> {
        let key = KeyBytes::of(key).map_err(SendFault::GrainKey)?;
        let stored = self
            .stored::<G>()
            .kind
            .entity(key.as_slice().to_vec().into());
        let entity = EntityId::new(kind_of::<G>().text, stored.key().clone());
        let system = self.cluster().system();
        let mut unlisted = Ok(());
        if system.extension::<Encryption>().is_some() {
            // A missing quorum must not prevent the erasure, so it is reported afterward.
            unlisted = stored.end_keep_alive().await;
            match Box::pin(stored.prepare_erasure()).await {
                Ok(()) => {}
                // A key that this node cannot read must not prevent the erasure.
                Err(DataError::Store(error)) if error.kind() == StoreErrorKind::Config => {}
                Err(DataError::Store(error)) => return Err(AskFault::Store(error)),
                Err(error) => return Err(AskFault::Store(unavailable(error))),
            }
        }
        let journal = Journal::of(system);
        let erased = bounded(async { journal.connect().await?.store.erase(&entity).await });
        erased.await.map_err(AskFault::Store)?;
        let unconfirmed = super::discard(&self.service, &entity).await;
        unlisted.map_err(AskFault::Store)?;
        let view = self.service.coordinator().view();
        let owner = view
            .layout
            .owner(KindId::of(&entity.kind), &entity.key)
            .map(|owner| owner.addr);
        drop(view);
        if owner.is_some_and(|owner| unconfirmed.contains(&owner)) {
            let reason = "the grain's node has not confirmed the erasure";
            return Err(SendFault::Unreachable(reason.into()).into());
        }
        Ok(())
    }
}
