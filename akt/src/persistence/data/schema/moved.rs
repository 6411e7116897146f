//! Records the stored grains whose move to another home was accepted, so that a further one stands out.
//!
//! Each has a record, whose name is a hash of its kind and key. The value is its row's epoch and its new home. So the
//! acceptance ends if the grain is activated on this store again, or gets yet another home. The records hold no
//! data of a grain, and are not encrypted.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128_with_seed;

use crate::actor::StoreError;
use crate::persistence::Store;
use crate::persistence::data::{StoredKind, read};
use crate::persistence::records::format::SCHEMA_KIND;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{
    EntityId, ListedEntity, LogSync, Record, RecordId, Write, WriteOutcome, bounded,
};
use crate::wire::KindId;

/// The key of the records' entity among those of the kinds. It is part of the stored format.
const KEY: &str = "akt.homes";

/// A stored grain whose home is a datacenter that does not use this store.
pub(crate) struct MovedGrain {
    pub(crate) row: ListedEntity,
    pub(crate) home: String,
}

fn entity() -> EntityId {
    EntityId::new(SCHEMA_KIND, KEY)
}

impl MovedGrain {
    fn record(&self, kind: &str) -> Record {
        let hash = xxh3_128_with_seed(&self.row.key, KindId::of(kind).0);
        let mut data = self.row.epoch.to_be_bytes().to_vec();
        data.extend_from_slice(self.home.as_bytes());
        Record {
            entity: entity(),
            name: RecordKind::MovedGrain.name(&[&hash.to_be_bytes()]),
            data: Bytes::from(data),
            due: None,
        }
    }
}

impl StoredKind {
    /// Returns those of the `grains` whose move was not accepted.
    pub(crate) async fn unaccepted_moves(
        &self,
        mut grains: Vec<MovedGrain>,
    ) -> Result<Vec<MovedGrain>, StoreError> {
        if grains.is_empty() {
            return Ok(grains);
        }
        let kind = self.types.name();
        let id = |grain: &MovedGrain| RecordId {
            entity: entity(),
            name: grain.record(kind).name,
        };
        let ids: Vec<RecordId> = grains.iter().map(id).collect();
        let store = &*self.journal.connect().await?.unencrypted;
        let accepted = read(store.find(ids)).await?;
        grains.retain(|grain| !accepted.contains(&grain.record(kind)));
        Ok(grains)
    }

    pub(crate) async fn accept_moves(&self, mut grains: Vec<MovedGrain>) -> Result<(), StoreError> {
        let store = &*self.journal.connect().await?.unencrypted;
        // A conflict means that another node has written, usually the same records.
        loop {
            grains = self.unaccepted_moves(grains).await?;
            if grains.is_empty() {
                return Ok(());
            }
            let mut write = empty_write(store).await?;
            for grain in &grains {
                write.put.push(grain.record(self.types.name()));
            }
            if bounded(store.commit(vec![write])).await? == [WriteOutcome::Committed] {
                return Ok(());
            }
        }
    }
}

/// Lists the entity's row, because reading or activating it would load all of its records.
async fn empty_write(store: &dyn Store) -> Result<Write, StoreError> {
    let listed = read(store.list(SCHEMA_KIND, KEY.as_bytes(), 1))
        .await?
        .pop();
    if let Some(row) = listed.filter(|row| row.key == KEY.as_bytes()) {
        return Ok(Write::new(entity(), row.epoch, row.sequence));
    }
    let mut created = bounded(store.activate(vec![entity()], LogSync::Awaited)).await?;
    let row = created.pop().unwrap_or_default();
    Ok(Write::new(entity(), row.epoch, row.sequence))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
    #[test]
    fn record_matches_its_golden_file() {
        let grain = MovedGrain {
            row: ListedEntity {
                key: Bytes::from_static(b"key"),
                epoch: 3,
                ..ListedEntity::default()
            },
            home: "us".to_owned(),
        };
        let record = grain.record("shop.Cart");
        let stored = [KEY.as_bytes(), &*record.name, &*record.data].concat();

        let root = env!("CARGO_MANIFEST_DIR");
        let path = format!("{root}/../tests/compat/moved-grain-1.bin");
        let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
        if may_write && !std::fs::exists(&path).unwrap() {
            std::fs::write(&path, &stored).unwrap();
        }
        assert_eq!(std::fs::read(path).unwrap(), stored);
    }
}
