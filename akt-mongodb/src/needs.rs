//! The parts of a cluster that an operation needs, so that it fails at once if one is unavailable.

use std::sync::Arc;

use akt::persistence::StoreError;
use akt::persistence::store::{EntityId, RecordId, Write};

use crate::activate::sweep_id;
use crate::commit::ids_to_read;
use crate::error::unavailable;
use crate::routing::{Routes, UNSHARDED};
use crate::{layout, unique};

pub(crate) enum Needs {
    Nothing,
    /// The document with this ID, whether or not it exists.
    Document(String),
    /// The collections that are not sharded.
    Unsharded,
    AllShards,
    /// The shards that were up according to these routes.
    Reachable(Arc<Routes>),
    Batch(Vec<Request>),
}

/// One entity's part of a batch.
pub(crate) struct Request {
    entity: EntityId,
    needs: Vec<Needs>,
}

fn shard_is_down() -> StoreError {
    unavailable("this operation depends on a MongoDB shard that is not responding")
}

impl Needs {
    pub(crate) fn entity(entity: &EntityId) -> Self {
        if entity.has_spread_records() {
            Self::AllShards
        } else {
            Self::Document(layout::entity_id(entity))
        }
    }

    pub(crate) fn each<'a>(
        entities: impl IntoIterator<Item = &'a EntityId>,
        needs: fn(&EntityId) -> Self,
    ) -> Self {
        let request = |entity: &EntityId| Request {
            entity: entity.clone(),
            needs: vec![needs(entity)],
        };
        Self::Batch(entities.into_iter().map(request).collect())
    }

    pub(crate) fn activations(entities: &[EntityId]) -> Self {
        let request = |entity: &EntityId| Request {
            entity: entity.clone(),
            needs: vec![Self::entity(entity), Self::Document(sweep_id(&entity.kind))],
        };
        Self::Batch(entities.iter().map(request).collect())
    }

    pub(crate) fn records(records: impl Iterator<Item = RecordId>) -> Self {
        let request = |id: RecordId| Request {
            needs: vec![Self::Document(layout::record_id(&id.entity, &id.name))],
            entity: id.entity,
        };
        Self::Batch(records.map(request).collect())
    }

    pub(crate) fn writes<'a>(writes: impl IntoIterator<Item = &'a Write>) -> Self {
        let request = |write: &Write| {
            let mut needs: Vec<_> = ids_to_read(write).into_iter().map(Self::Document).collect();
            if write.delete_events_to > 0 {
                needs.push(Self::Unsharded);
            }
            if !unique::claims(write).is_empty() {
                needs.push(Self::AllShards);
            }
            Request {
                entity: write.entity.clone(),
                needs,
            }
        };
        Self::Batch(writes.into_iter().map(request).collect())
    }

    /// Unwraps a batch that needs only one thing. akt does not limit the number of such reads.
    pub(crate) fn simplified(&self) -> &Self {
        if let Self::Batch(requests) = self
            && let [request] = requests.as_slice()
            && let [needs] = request.needs.as_slice()
        {
            return needs;
        }
        self
    }

    pub(crate) fn documents(&self) -> Vec<String> {
        match self {
            Self::Document(id) => vec![id.clone()],
            Self::Batch(requests) => {
                let needs = requests.iter().flat_map(|request| &request.needs);
                needs.flat_map(Self::documents).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The error of a batch names the entities that cannot proceed.
    pub(crate) fn check(&self, routes: &Routes) -> Result<(), StoreError> {
        if !routes.has_outage() || self.are_met(routes) {
            return Ok(());
        }
        let Self::Batch(requests) = self else {
            return Err(shard_is_down());
        };
        let failed = requests
            .iter()
            .filter(|request| !request.can_proceed(routes));
        Err(shard_is_down().only_for(failed.map(|request| request.entity.clone())))
    }

    fn are_met(&self, routes: &Routes) -> bool {
        match self {
            Self::Nothing => true,
            Self::Document(id) => routes.is_reachable(id) && !routes.locked.contains(id),
            Self::Unsharded => !routes.down.contains(UNSHARDED),
            Self::AllShards => !routes.has_outage(),
            Self::Reachable(earlier) => routes.down.is_subset(&earlier.down),
            Self::Batch(requests) => requests.iter().all(|request| request.can_proceed(routes)),
        }
    }
}

impl Request {
    fn can_proceed(&self, routes: &Routes) -> bool {
        self.needs.iter().all(|needs| needs.are_met(routes))
    }
}
