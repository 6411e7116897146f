//! What a store records about the types of a kind.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::RunningSchema;
use super::migration::Migration;
use super::removal::DeclaredFields;
use crate::actor::StoreError;
use crate::persistence::data::StoredKind;
use crate::persistence::identity::field_names::{Evidence, FieldNames, PossibleRename};
use crate::persistence::records::format;
use crate::wire::{Arguments, KeyLabel, WireType, key_conflict, stable_id};

/// How many schemas a record remembers. An older one is checked like a new one.
const HISTORY: usize = 64;

/// How many schemas a record remembers with their fields. A host with an older one counts as the newest.
const RELEASES: usize = 8;

/// A record of version 0.1.3 has only the first three, one of 0.1.4 the first five, and one of 0.1.5 the first seven.
static FIELDS: Arguments = Arguments::new(&[
    "key",
    "fields",
    "accepted",
    "all_fields",
    "all_accepted",
    "last_started",
    "releases",
    "key_shapes",
    "migration",
]);

/// The state of a kind's entity in [`SCHEMA_KIND`](format::SCHEMA_KIND).
pub(super) struct SchemaRecord {
    /// The layout of the key.
    pub(super) key: String,
    /// The state, the events and the tasks.
    pub(super) state: Types,
    /// Those, the handlers and the types of a saga, with their former names. It is empty in a record
    /// of version 0.1.3.
    pub(super) all: Types,
    /// The [fields](DeclaredFields::is_required) of the release that has started last. Unlike the
    /// schemas, they follow a rollback. `None` in a record of version 0.1.4 or earlier.
    pub(super) last_started: Option<BTreeMap<String, bool>>,
    /// The latest schemas, beginning with the one that has started last. Their order follows a rollback.
    /// It is empty in a record of version 0.1.4 or earlier.
    releases: Vec<Release>,
    /// The shapes of the latest keys, in the same order. It is empty in a record of version 0.1.
    key_shapes: Vec<Vec<KeyLabel>>,
    pub(super) migration: Migration,
}

/// One of the schemas in [`SchemaRecord::all`].
struct Release {
    fingerprint: u64,
    fields: FieldNames,
}

/// The stored form of a [`Release`].
type StoredRelease = (u64, BTreeSet<String>);

#[derive(Default)]
pub(super) struct Types {
    /// Those of the schema that was recorded last.
    pub(super) fields: FieldNames,
    /// The fingerprints of the schemas that have run on the store, newest first.
    accepted: Vec<u64>,
}

impl Types {
    /// The fingerprint is part of the stored format.
    fn new(key: &str, fields: FieldNames, numbers: &[u64]) -> Self {
        let add = |seed: u64, number: &u64| xxh3_64_with_seed(&number.to_le_bytes(), seed);
        let accepted = vec![numbers.iter().fold(stable_id(key), add)];
        Self { fields, accepted }
    }

    pub(super) fn has_accepted(&self, current: &Self) -> bool {
        let fingerprint = current.accepted.first();
        fingerprint.is_some_and(|fingerprint| self.accepted.contains(fingerprint))
    }

    fn newest(&self) -> Option<Release> {
        Some(Release {
            fingerprint: *self.accepted.first()?,
            fields: FieldNames(self.fields.0.clone()),
        })
    }

    fn inherit(&mut self, mut earlier: Self) {
        earlier.accepted.retain(|it| !self.accepted.contains(it));
        self.accepted.extend(earlier.accepted);
        self.accepted.truncate(HISTORY);
    }
}

/// How the running code differs from the schemas that have run on the store.
#[derive(Default)]
pub(super) struct Change {
    /// If only handlers have changed, the states are not read again: an operator may have accepted them.
    pub(super) affects_state: bool,
    pub(super) renames: Vec<PossibleRename>,
    /// A stored value may have a field that this release has replaced without a declaration.
    pub(super) undeclared: Option<String>,
    /// A running host writes such a field, so the stored values do not settle the question.
    pub(super) undeclared_in_use: Option<String>,
    /// Such keys still decode, and a map that version 0.1.3 has written does not show its layout.
    pub(super) moved_map_key: Option<String>,
}

impl SchemaRecord {
    /// Describes the running code.
    pub(super) fn of(kind: &StoredKind) -> Self {
        let types = &kind.types;
        let schema = types.schema();
        let map_keys = schema.map_keys();
        let mut fields = FieldNames::of_state(&schema);
        let key = schema.key.unwrap_or_default();
        let mut numbers = vec![
            u64::from(schema.version),
            types.options().snapshot_version,
            schema.events.unwrap_or(0),
        ];
        for (name, fingerprint) in schema.fields {
            numbers.extend([stable_id(name), fingerprint]);
        }
        let tasks = kind.task_types();
        for (name, task) in &tasks {
            numbers.extend([stable_id(name), task.fingerprint]);
            fields.add_type(task.wire_type);
        }
        let state_fields = fields.plain();
        let handlers = add_handlers(kind, &mut fields);
        // A task's result can be a call of any handler.
        if !tasks.is_empty() {
            numbers.extend(&handlers);
        }
        let state = Types::new(&key, state_fields, &numbers);

        numbers.extend(handlers);
        for ty in types.embedded().iter().flat_map(|it| (it.types)()) {
            numbers.push(ty.fingerprint());
            fields.add_type(ty);
        }
        for (name, layout) in map_keys {
            fields.add_map_key(name, &layout);
        }
        for index in types.options().indexes() {
            if let Some((version, layout)) = index.enum_layout() {
                fields.add_index_key(index.name, version, &layout);
            }
        }
        numbers.extend(fields.0.iter().map(|names| stable_id(names)));
        let all = Types::new(&key, fields, &numbers);
        let declared = DeclaredFields::of(kind).is_required;
        let migration = Migration::complete(declared.keys().cloned().collect());
        let last_started = Some(declared);
        Self {
            key_shapes: vec![schema.key_labels],
            migration,
            key,
            state,
            releases: all.newest().into_iter().collect(),
            all,
            last_started,
        }
    }

    /// Identifies the schema that was recorded last. It is `None` in a record of version 0.1.3.
    pub(super) fn fingerprint(&self) -> Option<u64> {
        self.all.accepted.first().copied()
    }

    /// Returns `true` if recording `current` would change nothing.
    pub(super) fn has_started_last(&self, current: &Self) -> bool {
        self.covers(current)
            && self.last_started == current.last_started
            && self.key_shapes.first() == current.key_shapes.first()
            && self.releases.first().map(|it| it.fingerprint) == current.fingerprint()
    }

    /// Returns `true` if `current` has run on the store, and so needs no check.
    pub(super) fn covers(&self, current: &Self) -> bool {
        self.key == current.key && self.all.has_accepted(&current.all)
    }

    /// Describes how the key of `current` would misread the stored keys, although it has their layout.
    /// A shape that has run on the store passes, which allows a rollback.
    pub(super) fn key_conflict(&self, current: &Self) -> Option<String> {
        let shape = current.key_shapes.first()?;
        if self.key != current.key || self.key_shapes.contains(shape) {
            return None;
        }
        key_conflict(self.key_shapes.first()?, shape)
    }

    pub(super) fn inherit(&mut self, mut earlier: Self) {
        self.migration = earlier.migration_after_start_of(self);
        earlier
            .key_shapes
            .retain(|it| !self.key_shapes.contains(it));
        self.key_shapes.append(&mut earlier.key_shapes);
        self.key_shapes.truncate(RELEASES);

        if earlier.releases.is_empty() {
            earlier.releases.extend(earlier.all.newest());
        }
        let own = self.fingerprint();
        earlier.releases.retain(|it| Some(it.fingerprint) != own);
        self.releases.append(&mut earlier.releases);
        self.releases.truncate(RELEASES);

        // A rollback does not make its schema the newest one.
        if earlier.covers(self) {
            self.state = earlier.state;
            self.all = earlier.all;
            return;
        }
        self.state.inherit(earlier.state);
        self.all.inherit(earlier.all);
    }

    /// Returns `None` if nothing shows that `current` is new to the store.
    pub(super) fn change_to(&self, current: &Self) -> Option<Change> {
        let has_new_state = self.key != current.key || !self.state.has_accepted(&current.state);
        if self.all.accepted.is_empty() {
            return has_new_state.then(|| Change {
                affects_state: true,
                renames: self.state.fields.possible_renames(&current.state.fields),
                ..Change::default()
            });
        }
        if self.covers(current) {
            return None;
        }
        let mut renames = self.all.fields.possible_renames(&current.all.fields);
        // A type that is no longer stored may still be a handler's argument.
        let of_state = self.state.fields.possible_renames(&current.state.fields);
        renames.extend(
            of_state
                .into_iter()
                .filter(|it| it.evidence == Evidence::OtherOwner),
        );
        let first = |evidence| renames.iter().find(|it| it.evidence == evidence);
        Some(Change {
            affects_state: has_new_state
                || self.all.fields.map_keys().ne(current.all.fields.map_keys())
                || self
                    .all
                    .fields
                    .has_variant_alias_beyond(&current.all.fields)
                || first(Evidence::FormerName).is_some(),
            moved_map_key: self.all.fields.moved_map_key(&current.all.fields),
            undeclared: first(Evidence::Undeclared).map(|rename| {
                if self.rolled_back_to().is_some() {
                    describe_rolled_back(rename)
                } else {
                    rename.describe_undeclared()
                }
            }),
            undeclared_in_use: None,
            renames,
        })
    }

    /// Returns the release that has started last, unless it is the newest.
    fn rolled_back_to(&self) -> Option<&Release> {
        let last = self.releases.first()?;
        (Some(last.fingerprint) != self.fingerprint()).then_some(last)
    }

    /// Completes `change`, which compares `current` with the newest schema. After a rollback or during a
    /// deploy, other schemas write the values.
    pub(super) fn compare_releases(
        &self,
        current: &Self,
        hosts: &[RunningSchema],
        change: &mut Change,
    ) {
        let undeclared = |renames: &[PossibleRename]| {
            let found = renames
                .iter()
                .find(|it| it.evidence == Evidence::Undeclared);
            found.map(PossibleRename::describe_undeclared)
        };
        if let Some(last) = self.rolled_back_to() {
            let renames = last.fields.possible_renames(&current.all.fields);
            change.undeclared = undeclared(&renames).or(change.undeclared.take());
            change.renames.extend(renames);
        }

        for host in hosts {
            let fields = match *host {
                RunningSchema::Known(own) if Some(own) == current.fingerprint() => continue,
                RunningSchema::Known(fingerprint) => {
                    let found = self
                        .releases
                        .iter()
                        .find(|it| it.fingerprint == fingerprint);
                    found.map_or(&self.all.fields, |release| &release.fields)
                }
                RunningSchema::Unknown => &self.all.fields,
            };
            let renames = fields.possible_renames(&current.all.fields);
            change.undeclared_in_use = change.undeclared_in_use.take().or(undeclared(&renames));
            change.renames.extend(renames);
        }
    }

    pub(super) fn encode(self) -> Result<Bytes, StoreError> {
        let Self {
            key,
            state,
            all,
            last_started,
            releases,
            key_shapes,
            migration,
        } = self;
        let releases = releases.into_iter();
        let releases: Vec<_> = releases.map(|it| (it.fingerprint, it.fields.0)).collect();
        let fields = (
            key,
            state.fields.0,
            state.accepted,
            all.fields.0,
            all.accepted,
            last_started,
            Some(releases),
            Some(key_shapes),
            Some((migration.complete, migration.stale)),
        );
        format::encode_record(&fields, Some(&FIELDS))
    }

    pub(super) fn decode(stored: &[u8]) -> Option<Self> {
        let (
            key,
            fields,
            accepted,
            all_fields,
            all_accepted,
            last_started,
            releases,
            key_shapes,
            migration,
        ): (
            _,
            _,
            _,
            Option<_>,
            Option<_>,
            _,
            Option<Vec<StoredRelease>>,
            Option<_>,
            Option<_>,
        ) = format::decode_fields(stored, &FIELDS).ok()?;
        let state = Types {
            fields: FieldNames(fields),
            accepted,
        };
        let all = Types {
            fields: FieldNames(all_fields.unwrap_or_default()),
            accepted: all_accepted.unwrap_or_default(),
        };
        let release = |(fingerprint, fields)| Release {
            fingerprint,
            fields: FieldNames(fields),
        };
        let releases: Vec<_> = releases.into_iter().flatten().map(release).collect();
        let migration = match migration {
            Some((complete, stale)) => Migration { complete, stale },
            None => Migration::complete(common_fields(&state.fields, &releases)),
        };
        Some(Self {
            key,
            state,
            all,
            last_started,
            releases,
            key_shapes: key_shapes.unwrap_or_default(),
            migration,
        })
    }
}

/// Returns the fields that all releases have had. Version 0.1 recorded no migrations, so this is all that
/// is known about its values.
fn common_fields(newest: &FieldNames, releases: &[Release]) -> BTreeSet<String> {
    let mut common = BTreeSet::from_iter(newest.paths());
    for release in releases {
        let paths = BTreeSet::from_iter(release.fields.paths());
        common.retain(|path| paths.contains(path));
    }
    common
}

/// Adds the handlers' arguments and replies to `fields`, and returns their IDs and fingerprints.
fn add_handlers(kind: &StoredKind, fields: &mut FieldNames) -> Vec<u64> {
    let table = kind.types.methods();
    let mut methods = table.all();
    methods.sort_by_key(|method| method.id.0);
    let mut numbers = Vec::new();
    for method in methods {
        numbers.extend([method.id.0, method.fingerprint].map(u64::from));
        numbers.extend(method.aliases.iter().map(|alias| u64::from(alias.0)));
        let Some(signature) = table.signature(method.id) else {
            continue;
        };
        for names in signature.method.arguments.names {
            fields.add(&format!("{}()", method.name), names, &[]);
        }
        fields.add_type(WireType::described_by(signature.types.describe_arguments));
        fields.add_type(WireType::described_by(signature.types.describe_reply));
    }
    numbers
}

/// The field is most likely not renamed, so the advice is to rule out that it is stored.
fn describe_rolled_back(rename: &PossibleRename) -> String {
    let owner = &rename.owner;
    let old = &rename.fields.old;
    format!(
        "a release that was rolled back had `{old}` in `{owner}`, and a start cannot read all values to \
         see whether it was stored; accept the schema if `NodeBuilder::check_schema` passes"
    )
}
