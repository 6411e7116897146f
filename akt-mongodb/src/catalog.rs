//! Tells writers about the secondary indexes of their kind.
//!
//! Each slice has a copy of the indexes' states, so that a commit reads them on its own shard. One
//! transaction changes all copies.
//!
//! A commit may have taken its snapshot before such a change. So it also writes one of many *guard*
//! documents, and [`MongoStore::wait_for_writers`] writes all of them. If the commit writes its guard
//! first, that call waits for it. Otherwise, the commit conflicts, and is repeated with the new states.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use akt::persistence::StoreError;
use akt::persistence::store::{EntityId, IndexId, IndexState, SLICES};
use mongodb::bson::{Document, doc};
use mongodb::options::WriteModel;

use crate::error::{DUPLICATE_KEY, code, corrupt, unavailable, write_error};
use crate::query::{Documents, Query};
use crate::{MongoStore, layout};

/// Enough that two running commits seldom share a guard. It is part of the stored format.
const GUARDS_PER_SLICE: u64 = 32;

/// A guard remembers this many waits. One that more have overtaken writes the guard again.
const KEPT_MARKS: i32 = 32;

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
        let name = layout::unhex(name).and_then(|name| String::from_utf8(name.to_vec()).ok());
        states.insert(
            name.ok_or_else(|| corrupt("states"))?,
            parse_state(state.as_str().unwrap_or("")),
        );
    }
    Ok(states)
}

fn state_path(index: &IndexId) -> String {
    format!("states.{}", layout::hex(index.name.as_bytes()))
}

impl MongoStore {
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

    pub(crate) fn guard_model(&self, slice: u16) -> WriteModel {
        let number = self.shared.next_guard.fetch_add(1, Ordering::Relaxed);
        self.lock_model(layout::guard_id(slice, number % GUARDS_PER_SLICE))
    }

    /// Returns once no write can commit with a snapshot from before this call.
    pub(crate) async fn wait_for_writers(&self) -> Result<(), StoreError> {
        let mark = getrandom::u64().map_err(unavailable)?.cast_signed();
        let mut unmarked = BTreeSet::new();
        for slice in 0..SLICES {
            unmarked.extend((0..GUARDS_PER_SLICE).map(|number| layout::guard_id(slice, number)));
        }
        loop {
            for guard in self.mark_guards(&unmarked, mark).await? {
                unmarked.remove(layout::text(&guard, "_id")?);
            }
            if unmarked.is_empty() {
                return Ok(());
            }
            self.create_guards(&unmarked).await?;
        }
    }

    /// Writes the guards, and returns those that have `mark`. A write of many documents skips those
    /// that do not exist, and may skip those that move to another shard.
    ///
    /// It must be one statement. One for each guard can outlast the store's timeout on a busy server.
    /// It would also enter the history of retryable writes, which a range move copies entry by entry.
    async fn mark_guards(
        &self,
        ids: &BTreeSet<String>,
        mark: i64,
    ) -> Result<Vec<Document>, StoreError> {
        let mut filter = doc! { "_id": { "$in": Vec::from_iter(ids) } };
        let update = doc! { "$push": { "marks": { "$each": [mark], "$slice": -KEPT_MARKS } } };
        // As a transaction, this would always conflict with some commit.
        let write = self.data.update_many(filter.clone(), update).into_future();
        self.unblock(write).await.map_err(write_error)?;

        filter.insert("marks", mark);
        let marked = Query::new(layout::BY_ID, filter).fields(doc! { "_id": 1 });
        self.fetch(marked).await
    }

    /// Inserts those of the guards that do not exist.
    async fn create_guards(&self, ids: &BTreeSet<String>) -> Result<(), StoreError> {
        let guards = ids.iter().map(|id| doc! { "_id": id });
        let write = self.data.insert_many(guards).ordered(false).into_future();
        match self.unblock(write).await {
            Err(error) if code(&error) != Some(DUPLICATE_KEY) => Err(write_error(error)),
            _ => Ok(()),
        }
    }
}
