//! Raises epochs.
//!
//! One transaction reads an entity and raises its epoch. It conflicts with any concurrent write or
//! activation, so it either sees that one or prevents it.

use std::collections::{BTreeMap, BTreeSet};

use akt::persistence::StoreError;
use akt::persistence::store::{Activation, ENTRY_PREFIX, EntityId, Loaded};
use futures_util::future::join_all;
use mongodb::ClientSession;
use mongodb::bson::doc;

use crate::backend::Backend;
use crate::error::unavailable;
use crate::layout::{self, int};
use crate::query::Query;

/// See [`remove_rows`](akt::persistence::store::InspectableStore::remove_rows).
const SWEEP_KIND: &str = "akt.sweep";

/// The most entities in one transaction, whose query has a clause for each.
const GROUP_SIZE: usize = 256;

type Raised = BTreeMap<EntityId, Loaded>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// Creates missing entities, and reads all records but entries.
    Activate,
    /// Skips missing entities, and reads the records whose names start with a zero byte.
    Load,
}

impl Backend {
    pub(crate) async fn activate_all(
        &self,
        entities: Vec<EntityId>,
    ) -> Result<Vec<Activation>, StoreError> {
        let mut raised = self.raise_all(entities.clone(), Mode::Activate).await?;
        let take = |entity: &EntityId| match raised.remove(entity) {
            Some(loaded) => Ok(loaded.activation),
            None => Err(unavailable("an entity was activated twice in one batch")),
        };
        entities.iter().map(take).collect()
    }

    pub(crate) async fn load_all(
        &self,
        entities: Vec<EntityId>,
    ) -> Result<Vec<Option<Loaded>>, StoreError> {
        // Even a transaction that finds nothing needs a majority to commit, which a deposed primary lacks.
        let mut raised = self.raise_all(entities.clone(), Mode::Load).await?;
        if self.is_sharded && raised.len() < entities.len() {
            // A router's snapshot could predate an entity's creation. This read follows the commit.
            let mut session = self.causal_session().await?;
            let ids = entities
                .iter()
                .filter(|entity| !raised.contains_key(*entity))
                .map(layout::entity_id)
                .collect();
            let found = self
                .flush_if_slow(Box::pin(self.fetch_headers(&mut session, ids)))
                .await?;
            let created = found
                .values()
                .map(layout::entity)
                .collect::<Result<_, _>>()?;
            raised.extend(self.raise_all(created, Mode::Load).await?);
        }
        Ok(entities
            .iter()
            .map(|entity| raised.remove(entity))
            .collect())
    }

    async fn raise_all(&self, entities: Vec<EntityId>, mode: Mode) -> Result<Raised, StoreError> {
        let routes = self.routes();
        let mut by_shard = BTreeMap::<&str, Vec<EntityId>>::new();
        for entity in entities {
            by_shard
                .entry(routes.shard(&entity))
                .or_default()
                .push(entity);
        }
        let mut running = Vec::new();
        for group in by_shard
            .values()
            .flat_map(|entities| entities.chunks(GROUP_SIZE))
        {
            running.push(self.raise_group(group, mode));
        }
        let mut raised = Raised::new();
        for result in join_all(running).await {
            raised.extend(result?);
        }
        Ok(raised)
    }

    async fn raise_group(&self, entities: &[EntityId], mode: Mode) -> Result<Raised, StoreError> {
        let mut transaction = self.transaction().await?;
        loop {
            let result = self
                .raise_in(transaction.begin().await?, entities, mode)
                .await;
            if let Some(raised) = transaction.finish(result).await? {
                return Ok(raised);
            }
        }
    }

    async fn raise_in(
        &self,
        session: &mut ClientSession,
        entities: &[EntityId],
        mode: Mode,
    ) -> Result<Raised, StoreError> {
        let found = self
            .fetch_in(session, rows_and_records(entities, mode))
            .await?;
        let mut raised = Raised::new();
        let mut records = Vec::new();
        let mut changes = Vec::new();
        for document in found {
            if layout::text(&document, "type")? == layout::RECORD {
                records.push(layout::record(&document)?);
                continue;
            }
            let mut activation = layout::activation(&document)?;
            activation.epoch += 1;
            let id = layout::text(&document, "_id")?;
            changes.push(self.update_model(
                doc! { "_id": id },
                doc! { "$set": { "epoch": int(activation.epoch) } },
            ));
            let summary = layout::optional_bytes(&document, "summary")?;
            raised.insert(
                layout::entity(&document)?,
                Loaded {
                    activation,
                    summary,
                },
            );
        }
        if mode == Mode::Activate && raised.len() < entities.len() {
            let missing: Vec<_> = entities
                .iter()
                .filter(|entity| !raised.contains_key(*entity))
                .collect();
            let floors = self.epoch_floors(session, &missing).await?;
            for entity in missing {
                let mut loaded = Loaded::default();
                loaded.activation.epoch =
                    floors.get(entity.kind.as_bytes()).copied().unwrap_or(0) + 1;
                changes.push(self.insert_model(layout::entity_document(
                    entity,
                    &loaded.activation,
                    None,
                )));
                raised.insert(entity.clone(), loaded);
            }
        }
        for record in records {
            if let Some(loaded) = raised.get_mut(&record.entity) {
                loaded.activation.records.push(record);
            }
        }
        self.apply_in(session, changes).await?;
        Ok(raised)
    }

    /// Returns the highest epoch that a removed row may have had, by kind.
    ///
    /// A floor rises before a row is removed, so it covers each row that the snapshot lacks.
    async fn epoch_floors(
        &self,
        session: &mut ClientSession,
        entities: &[&EntityId],
    ) -> Result<BTreeMap<Vec<u8>, u64>, StoreError> {
        let ids: BTreeSet<_> = entities
            .iter()
            .map(|entity| sweep_id(&entity.kind))
            .collect();
        let filter = doc! { "_id": { "$in": Vec::from_iter(ids) } };
        let sweeps = self
            .find_since_snapshot(session, layout::DATA, filter)
            .await?;
        let mut floors = BTreeMap::new();
        for sweep in sweeps {
            floors.insert(
                layout::hex_bytes(&sweep, "key")?.to_vec(),
                layout::number(&sweep, "last_event")?,
            );
        }
        Ok(floors)
    }
}

/// Returns the ID of the row that has the epoch floor of `kind`.
pub(crate) fn sweep_id(kind: &str) -> String {
    layout::entity_id(&EntityId::new(SWEEP_KIND, kind.to_owned()))
}

fn rows_and_records(entities: &[EntityId], mode: Mode) -> Query {
    let end = match mode {
        Mode::Activate => [ENTRY_PREFIX],
        Mode::Load => [1],
    };
    let ids: Vec<_> = entities.iter().map(layout::entity_id).collect();
    let mut clauses = vec![doc! { "_id": { "$in": ids } }];
    for entity in entities {
        clauses.push(doc! { "_id": { "$gte": layout::record_id(entity, &[]), "$lt": layout::record_id(entity, &end) } });
    }
    Query::new(
        layout::BY_ID,
        doc! { "$or": clauses, "due": { "$exists": false } },
    )
}
