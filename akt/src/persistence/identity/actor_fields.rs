//! Refuses a durable actor whose type may have renamed a stored field without a declaration.
//!
//! Durable actors are not registered, so the first load of each type compares its fields with those that the store
//! has recorded, and then records its own. Fields that have run on the store pass, which allows a rollback.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::Mutex;

use super::actor_names::first_actor;
use super::field_names::{Evidence, FieldNames, PossibleRename};
use super::record::{begin_write, commit, stored_record};
use crate::actor::{StoreError, StoredSchema};
use crate::persistence::journal::Journal;
use crate::persistence::records::format;
use crate::system::ActorSystem;
use crate::wire::Arguments;

/// How many releases a record remembers. An older one is checked like a new one.
const RELEASES: usize = 8;

static FIELDS: Arguments = Arguments::new(&["releases", "last_started"]);

/// The types whose fields are recorded, by kind and by the address of their description.
#[derive(Default)]
pub(in crate::persistence) struct RecordedTypes(Mutex<BTreeSet<(Arc<str>, usize)>>);

/// The [`FieldNames`] of the releases that have spawned a kind. This is part of the stored format.
#[derive(Default)]
struct Releases {
    /// Newest first. A rollback does not change the order.
    all: Vec<BTreeSet<String>>,
    last_started: BTreeSet<String>,
}

impl Releases {
    /// An unreadable record counts as missing, so the next load replaces it.
    fn decode(stored: Option<Bytes>) -> Self {
        let fields = stored.and_then(|stored| format::decode_fields(&stored, &FIELDS).ok());
        let (all, last_started) = fields.unwrap_or_default();
        Self { all, last_started }
    }

    fn encode_with(mut self, current: &FieldNames) -> Result<Bytes, StoreError> {
        if !self.all.contains(&current.0) {
            self.all.insert(0, current.0.clone());
            self.all.truncate(RELEASES);
        }
        format::encode_record(&(self.all, current.0.clone()), Some(&FIELDS))
    }

    fn undeclared_rename(&self, current: &FieldNames) -> Option<PossibleRename> {
        if self.all.contains(&current.0) {
            return None;
        }
        let writers = [&self.last_started].into_iter().chain(self.all.first());
        writers
            .flat_map(|fields| FieldNames(fields.clone()).possible_renames(current))
            .find(|rename| rename.evidence == Evidence::Undeclared)
    }
}

impl Journal {
    /// Fails if the stored actors of `kind` may have a field that this type has under another name.
    pub(in crate::persistence) async fn check_actor_fields(
        &self,
        system: &ActorSystem,
        kind: &Arc<str>,
        describe: fn(&mut StoredSchema),
    ) -> Result<(), StoreError> {
        let store = &*self.connect().await?.store;
        // The lock is held throughout, or actors that start together would fence each other's records.
        let mut recorded = self.recorded_types.0.lock().await;
        let actor_type = (Arc::clone(kind), describe as usize);
        if recorded.contains(&actor_type) {
            return Ok(());
        }

        let mut schema = StoredSchema::default();
        describe(&mut schema);
        let current = FieldNames::of_state(&schema);
        // A grain's record has the bare name as its key, and a grain's type can be spawned as an actor.
        let key = format!("akt.actor {kind}");
        let releases = Releases::decode(stored_record(store, &key).await?);
        if let Some(rename) = releases.undeclared_rename(&current)
            && !super::is_accepted(system, kind)
            && first_actor(store, kind).await?.is_some()
        {
            return Err(super::mismatch(kind, &rename.describe_undeclared()));
        }

        if releases.last_started != current.0 {
            let replace = |stored| Releases::decode(stored).encode_with(&current);
            let write =
                async { commit(store, vec![begin_write(store, &key, replace).await?]).await };
            // The actor does not need the record, and the next load tries again.
            if write.await.is_err() {
                return Ok(());
            }
        }
        recorded.insert(actor_type);
        Ok(())
    }
}
