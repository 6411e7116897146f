//! Erases a grain from an encrypted store and from memory.

use crate::actor::{AskFault, SendFault, StoreErrorKind};
use crate::grain::spec::kind_of;
use crate::grain::{Grain, Grains};
use crate::persistence::Durable;
use crate::persistence::format::Envelope;
use crate::persistence::journal::{Journal, bounded};
use crate::persistence::store::EntityId;
use crate::wire::{KeyBytes, KindId};

impl Grains {
    /// Destroys a grain's key, which makes every copy of its stored data unreadable, and deletes its
    /// state, events, idempotency keys, reminders and the durable sends that are addressed to it.
    ///
    /// When this returns, the grain's activation has ended, and none of its writes can be committed.
    /// The next call starts it from its initial state.
    ///
    /// # Errors
    /// Fails if the store is not encrypted, or if a store or the grain cannot be reached. The erasure
    /// may then be incomplete, so repeat it.
    pub async fn erase<G: Grain + Durable>(&self, key: &G::Key) -> Result<(), AskFault> {
        let key = KeyBytes::of(key).map_err(SendFault::GrainKey)?;
        let entity = EntityId::new(kind_of::<G>().text, key.as_slice().to_vec());
        let journal = Journal::of(self.cluster().system());
        let erased = bounded(async { journal.connect().await?.store.erase(&entity).await });
        erased.await.map_err(AskFault::Store)?;
        let probe = Envelope::Probe.into_call(None);
        let probed = self.ask_encoded(KindId::of(&entity.kind), &entity.key, probe);
        match probed.await {
            Err(AskFault::Store(error)) if error.kind() == StoreErrorKind::Superseded => Ok(()),
            result => result.map(drop),
        }
    }
}
