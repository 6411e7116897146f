//! What a store records about the types of a kind.

use std::collections::BTreeSet;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::actor::StoreError;
use crate::persistence::data::StoredKind;
use crate::persistence::format;
use crate::wire::{Arguments, stable_id};

/// How many schemas a record remembers. An older one is checked like a new one.
const HISTORY: usize = 64;

static FIELDS: Arguments = Arguments::new(&["key", "fields", "accepted"]);

/// The state of a kind's entity in [`SCHEMA_KIND`](format::SCHEMA_KIND).
pub(super) struct SchemaRecord {
    /// The layout of the key.
    pub(super) key: String,
    /// The fields of the state, the events and the tasks at any depth, as `Type::field`.
    pub(super) fields: BTreeSet<String>,
    /// The fingerprints of the schemas that have run on the store, newest first.
    accepted: Vec<u64>,
}

/// A field that a type has lost, and one that it has gained.
pub(super) struct PossibleRename {
    pub(super) old: String,
    pub(super) new: String,
}

impl SchemaRecord {
    /// Describes the running code. The fingerprint is part of the stored format.
    pub(super) fn of(kind: &StoredKind) -> Self {
        let types = &kind.types;
        let schema = types.schema();
        let key = schema.key.unwrap_or_default();
        let mut numbers = vec![
            u64::from(schema.version),
            types.options().snapshot_version,
            schema.events.unwrap_or(0),
        ];
        let mut fields = BTreeSet::new();
        for (name, fingerprint) in schema.fields {
            numbers.extend([stable_id(name), fingerprint]);
            fields.insert(format!("Self::{name}"));
        }
        let roots = schema.types.iter().map(|(_, ty)| *ty);
        for root in roots.chain(schema.event_type) {
            fields.extend(root.nested_fields());
        }
        let tasks = kind.task_types();
        for (name, task) in &tasks {
            numbers.extend([stable_id(name), task.fingerprint]);
            fields.extend(task.wire_type.nested_fields());
        }
        // A task's result can be a call of any handler.
        if !tasks.is_empty() {
            let mut methods = types.methods().all();
            methods.sort_by_key(|method| method.id.0);
            for method in methods {
                numbers.extend([method.id.0, method.fingerprint].map(u64::from));
                numbers.extend(method.aliases.iter().map(|alias| u64::from(alias.0)));
            }
        }
        let add = |seed: u64, number: u64| xxh3_64_with_seed(&number.to_le_bytes(), seed);
        let accepted = vec![numbers.into_iter().fold(stable_id(&key), add)];
        Self {
            key,
            fields,
            accepted,
        }
    }

    pub(super) fn has_accepted(&self, current: &Self) -> bool {
        let fingerprint = current.accepted.first();
        fingerprint.is_some_and(|fingerprint| self.accepted.contains(fingerprint))
    }

    /// Returns `true` if `current` needs neither a check nor a new record.
    pub(super) fn covers(&self, current: &Self) -> bool {
        self.key == current.key && self.has_accepted(current)
    }

    pub(super) fn inherit(&mut self, earlier: Self) {
        self.accepted.extend(earlier.accepted);
        self.accepted.truncate(HISTORY);
    }

    pub(super) fn possible_renames(&self, current: &Self) -> Vec<PossibleRename> {
        let mut renames = Vec::new();
        let removed = self.fields.difference(&current.fields);
        for (owner, old) in removed.filter_map(|field| field.rsplit_once("::")) {
            // The type may have been renamed together with its field.
            let prefix = format!("{owner}::");
            let is_gone = !current.fields.iter().any(|it| it.starts_with(&prefix));
            let added = current.fields.difference(&self.fields);
            for (new_owner, new) in added.filter_map(|field| field.rsplit_once("::")) {
                if new != old && (is_gone || new_owner == owner) {
                    renames.push(PossibleRename {
                        old: old.to_owned(),
                        new: new.to_owned(),
                    });
                }
            }
        }
        renames
    }

    pub(super) fn encode(self) -> Result<Bytes, StoreError> {
        format::encode_record(&(self.key, self.fields, self.accepted), Some(&FIELDS))
    }

    pub(super) fn decode(stored: &[u8]) -> Option<Self> {
        let (key, fields, accepted) = format::decode_fields(stored, &FIELDS).ok()?;
        Some(Self {
            key,
            fields,
            accepted,
        })
    }
}
