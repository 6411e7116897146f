//! Encrypts a reply with the key of the grain that gave it, although another grain stores it.

use bytes::Bytes;

use super::Encryption;
use super::cipher::{Nonces, Place};
use super::store::key_of;
use crate::persistence::store::{EntityId, bounded};
use crate::persistence::{StoreError, StoreErrorKind};

fn no_key(reason: String) -> StoreError {
    StoreError::new(StoreErrorKind::Config, reason)
}

impl Encryption {
    /// Encrypts each reply that has an owner.
    pub(crate) async fn seal(
        &self,
        replies: &mut [Bytes],
        owners: &[Option<EntityId>],
    ) -> Result<(), StoreError> {
        let entities = owners.iter().flatten().cloned().collect();
        let keys = bounded(self.load_or_create(entities)).await?;
        let mut nonces = Nonces::new()?;
        for (reply, owner) in replies.iter_mut().zip(owners) {
            if let Some(owner) = owner {
                let cipher = key_of(&keys, owner).map_err(no_key)?.cipher();
                *reply = cipher.encrypt(&mut nonces, Place::Reply, reply);
            }
        }
        Ok(())
    }

    /// The inverse of [`seal`](Self::seal). The reply of an erased owner becomes empty.
    pub(crate) async fn unseal(
        &self,
        replies: &mut [Bytes],
        owners: &[Option<EntityId>],
    ) -> Result<(), StoreError> {
        let entities = owners.iter().flatten().cloned().collect();
        let keys = bounded(self.load(&entities)).await?;
        for (reply, owner) in replies.iter_mut().zip(owners) {
            if let Some(owner) = owner {
                let cipher = key_of(&keys, owner).map_err(no_key)?.cipher();
                *reply = cipher.decrypt(Place::Reply, reply).map_err(no_key)?;
            }
        }
        Ok(())
    }
}
