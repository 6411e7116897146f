//! Tells writers about the secondary indexes of their kind.
//!
//! Each slice has a copy of the indexes' states, so that a commit reads them on its own shard. One
//! transaction changes all copies, and the [guards](crate::guards) stop commits with older snapshots.

use std::collections::BTreeMap;

use akt::persistence::StoreError;
use akt::persistence::store::{EntityId, IndexId, IndexState, SLICES};
use mongodb::bson::doc;
use mongodb::options::WriteModel;

use crate::backend::Backend;
use crate::error::corrupt;
use crate::layout;
use crate::query::Documents;

pub(crate) fn state_name(state: IndexState) -> &'static str {
    match state {
        IndexState::Stale => "stale",
        IndexState::Building => "building",
        IndexState::Complete => "complete",
    }
}

pub(crate) fn parse_state(name: &str) -> IndexState {
    match name {
        "building" => IndexState::Building,
        "complete" => IndexState::Complete,
        _ => IndexState::Stale,
    }
}

/// Returns the state of each index of `entity`, by name.
pub(crate) fn states(
    found: &Documents,
    entity: &EntityId,
) -> Result<BTreeMap<String, IndexState>, StoreError> {
    let mut states = BTreeMap::new();
    let Some(catalog) = found.get(&layout::catalog_id(&entity.kind, entity.slice())) else {
        return Ok(states);
    };
    for (name, state) in catalog
        .get_document("states")
        .map_err(|_| corrupt("states"))?
    {
        let name = hex::decode(name)
            .ok()
            .and_then(|name| String::from_utf8(name).ok());
        states.insert(
            name.ok_or_else(|| corrupt("states"))?,
            parse_state(state.as_str().unwrap_or("")),
        );
    }
    Ok(states)
}

fn state_path(index: &IndexId) -> String {
    format!("states.{}", hex::encode(index.name.as_bytes()))
}

impl Backend {
    /// Returns the changes that set the state of an index, and of its copies.
    pub(crate) fn set_state(&self, index: &IndexId, state: IndexState) -> Vec<WriteModel> {
        let update = doc! { "$set": { "state": state_name(state) } };
        let mut changes = vec![self.update_model(doc! { "_id": layout::index_id(index) }, update)];
        let mut fields = doc! { "type": layout::CATALOG };
        fields.insert(state_path(index), state_name(state));
        for slice in 0..SLICES {
            changes.push(self.upsert_model(
                layout::catalog_id(&index.kind, slice),
                doc! { "$set": fields.clone() },
            ));
        }
        changes
    }

    /// Returns the changes that make an index stale, and stop writers from maintaining it.
    pub(crate) fn unlist(&self, index: &IndexId) -> Vec<WriteModel> {
        let update = doc! { "$set": { "state": state_name(IndexState::Stale) } };
        let mut changes = vec![self.update_model(doc! { "_id": layout::index_id(index) }, update)];
        let mut fields = doc! {};
        fields.insert(state_path(index), true);
        for slice in 0..SLICES {
            let filter = doc! { "_id": layout::catalog_id(&index.kind, slice) };
            changes.push(self.update_model(filter, doc! { "$unset": fields.clone() }));
        }
        changes
    }
}
