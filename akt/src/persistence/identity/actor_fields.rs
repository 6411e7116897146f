//! Refuses a durable actor whose type may have renamed a stored field without a declaration.
//!
//! Durable actors are not registered, so the first load of each type compares its fields with those that the store
//! has recorded, and then records its own. Fields that have run on the store pass, which allows a rollback.
//!
//! akt 0.1 recorded no fields, so each load also looks for a replaced field that no recorded release has had.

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
use crate::wire::differences::Replaced;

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

    /// Records the old fields as those of the oldest release, so that the other actors that have them load too.
    fn encode_with_accepted(mut self, replaced: &[Replaced]) -> Result<Bytes, StoreError> {
        let fields = replaced.iter().map(|pair| accepted_entry(&pair.old));
        self.all.push(fields.collect());
        format::encode_record(&(self.all, self.last_started), Some(&FIELDS))
    }

    fn has_had(&self, name: &str) -> bool {
        let mut entries = self.all.iter().flatten();
        entries.any(|entry| {
            let (_, names) = entry.rsplit_once("::").unwrap_or_default();
            names.split('|').any(|it| it == name)
        })
    }

    fn undeclared_rename(&self, current: &FieldNames) -> Option<PossibleRename> {
        if self.all.contains(&current.0) {
            return None;
        }
        let writers = [&self.last_started].into_iter().chain(self.all.first());
        writers
            .flat_map(|fields| FieldNames(fields.clone()).possible_renames(current))
            .filter(|rename| rename.evidence == Evidence::Undeclared)
            // An accepted field returns in a rollback to a release that akt 0.1 has run.
            .find(|rename| {
                let accepted = accepted_entry(&rename.fields.new);
                !self.all.iter().any(|fields| fields.contains(&accepted))
            })
    }
}

/// The entry of a field that is known only from a stored value, which does not name its owner.
fn accepted_entry(name: &str) -> String {
    format!("::{name}")
}

/// A grain's record has the bare name as its key, and a grain's type can be spawned as an actor.
fn record_key(kind: &str) -> String {
    format!("akt.actor {kind}")
}

impl Journal {
    /// Fails if an actor of `kind` has loaded a value with a `replaced` field that no recorded release has had.
    pub(in crate::persistence) async fn check_unrecorded_fields(
        &self,
        system: &ActorSystem,
        kind: &str,
        mut replaced: Vec<Replaced>,
    ) -> Result<(), StoreError> {
        let store = &*self.connect().await?.store;
        // This orders the writes of the record, as in `check_actor_fields`.
        let _recorded = self.recorded_types.0.lock().await;
        let key = record_key(kind);
        let releases = Releases::decode(stored_record(store, &key).await?);
        replaced.retain(|pair| !releases.has_had(&pair.old));
        let Some(first) = replaced.first() else {
            return Ok(());
        };
        if !super::is_accepted(system, kind) {
            return Err(super::mismatch(kind, &first.to_string()));
        }

        let accept = |stored| Releases::decode(stored).encode_with_accepted(&replaced);
        commit(store, vec![begin_write(store, &key, accept).await?]).await
    }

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
        let key = record_key(kind);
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
