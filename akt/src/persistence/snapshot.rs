//! Loads and saves states that another release of the program also reads and writes.
//!
//! A plain durable state is the only copy of its data, so its unknown fields are carried over to
//! each save. A snapshot of an event-sourced state is only a cache. Its unknown fields would go
//! stale as events are applied, so they are dropped, and the release that knows them replays the
//! events instead. Two metadata fields in the snapshot tell it whether it can and must do so.
//! If events may be missing, the snapshot is the only copy, so it keeps them and marks them as stale.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::mem::take;
use std::sync::LazyLock;

use bytes::Bytes;
use parking_lot::Mutex;

use crate::actor::meter::Measure;
use crate::actor::step::plain_fields::PlainFields;
use crate::actor::{AnyRef, StoreError, StoreErrorKind, StoredState};
use crate::base::limits::DURABLE_STATE_BYTES;
use crate::base::panic::{catch, discard};
use crate::base::text::Sanitized;
use crate::persistence::DurableOptions;
use crate::persistence::collections::{fields_of, is_unloaded, mark_if_in_use, prefixes_in};
use crate::persistence::journal::event_reader::EventReader;
use crate::persistence::records::format::{self, rejected};
use crate::persistence::store::{EntityId, Snapshot, Store, bounded};
use crate::system::ActorSystem;
use crate::wire::inspect::{Composite, Field};
use crate::wire::{
    Departed, FieldUsage, UnknownFields, read_metadata, read_noting_missing, write_with_metadata,
};

/// The metadata field with the snapshot's [`Origin`]: an event number, or 0 for a stored state.
const FIRST_EVENT: &str = "akt.first_event";

/// The metadata field with the `snapshot_version` option. It is omitted for version 1.
const SNAPSHOT_VERSION: &str = "akt.snapshot_version";

/// Starts the name of a metadata field which says that the field with the rest of the name has missed events.
const STALE: &str = "akt.stale.";

/// What an activation carries from the state that it loaded to those that it saves.
#[derive(Default, Clone)]
pub(super) struct Carried {
    extras: Option<Box<Extras>>,
    origin: Origin,
    /// Identifies the state that the store has once the pending writes are committed.
    stored: StateDigest,
    /// The digest of that state's [plain copy](StateDigest::of_plain), if it has one.
    stored_plain: StateDigest,
}

/// A hash of an encoded state. The default matches none.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
pub(super) struct StateDigest([u64; 2]);

impl StateDigest {
    pub(super) fn of(encoded: &[u8]) -> Self {
        let parts = encoded.split_first();
        parts.map_or_else(Self::default, |(version, payload)| {
            Self::of_payload(*version, payload)
        })
    }

    /// Returns `None` unless the state is small and simple enough to be compared without its encoding.
    #[inline]
    pub(super) fn of_plain(state: &dyn StoredState) -> Option<Self> {
        let mut copy = PlainFields::new();
        let is_plain = state.copy_plain_fields(&mut copy);
        is_plain.then(|| Self::of_payload(0, copy.as_slice()))
    }

    pub(super) fn of_payload(version: u8, payload: &[u8]) -> Self {
        // With a known seed, a user could construct a change that is not written.
        static SEED: LazyLock<u64> = LazyLock::new(|| RandomState::new().hash_one(()));
        let hash = xxhash_rust::xxh3::xxh3_128_with_seed(payload, *SEED ^ u64::from(version));
        #[allow(clippy::cast_possible_truncation, reason = "it takes both halves")]
        Self([hash as u64, (hash >> 64) as u64])
    }
}

/// What most states do not have.
#[derive(Default, Clone)]
struct Extras {
    unknown: Option<Box<UnknownFields>>,
    /// The prefixes of the collections in the latest state that was loaded or saved.
    generations: Vec<Bytes>,
    /// The indexes whose entries may differ from the loaded values.
    unsent_indexes: Vec<&'static str>,
    /// The indexes whose entries other code may have computed from the same stored fields.
    outdated_indexes: Vec<&'static str>,
    /// The first record of the page from which the next write erases dropped fields.
    erase_from: Option<Bytes>,
    /// The values that the latest save has taken out of the state.
    departed: Option<Box<Departed>>,
}

impl Carried {
    /// Returns `true` if writing the state with this digest would change nothing in the store.
    pub(super) fn is_stored(&self, state: StateDigest) -> bool {
        let has_repairs = self.extras.as_ref().is_some_and(|it| {
            !it.unsent_indexes.is_empty()
                || !it.outdated_indexes.is_empty()
                || it.erase_from.is_some()
        });
        self.stored == state && !has_repairs
    }

    pub(super) fn set_stored(&mut self, state: StateDigest) {
        self.stored = state;
        self.stored_plain = StateDigest::default();
    }

    /// Like [`is_stored`](Self::is_stored), for the digest of a plain copy.
    pub(super) fn is_stored_plain(&self, plain: StateDigest) -> bool {
        self.stored_plain == plain && self.is_stored(self.stored) && !self.has_unknown()
    }

    /// `plain` must be of the state that is [stored](Self::is_stored).
    pub(super) fn set_stored_plain(&mut self, plain: StateDigest) {
        self.stored_plain = plain;
    }

    pub(super) fn add_unsent_index(&mut self, name: &'static str) {
        self.extras
            .get_or_insert_default()
            .unsent_indexes
            .push(name);
    }

    pub(super) fn add_outdated_index(&mut self, name: &'static str) {
        let extras = self.extras.get_or_insert_default();
        extras.outdated_indexes.push(name);
    }

    pub(super) fn take_outdated_indexes(&mut self) -> Vec<&'static str> {
        let extras = self.extras.as_mut();
        extras
            .map(|it| take(&mut it.outdated_indexes))
            .unwrap_or_default()
    }

    pub(super) fn take_unsent_indexes(&mut self) -> Vec<&'static str> {
        let extras = self.extras.as_mut();
        extras
            .map(|it| take(&mut it.unsent_indexes))
            .unwrap_or_default()
    }

    pub(super) fn request_erasure(&mut self, from: Bytes) {
        self.extras.get_or_insert_default().erase_from = Some(from);
    }

    pub(super) fn take_erasure(&mut self) -> Option<Bytes> {
        self.extras.as_mut()?.erase_from.take()
    }

    pub(super) fn take_departed(&mut self) -> Departed {
        let departed = self.extras.as_mut().and_then(|it| it.departed.take());
        departed.map(|it| *it).unwrap_or_default()
    }

    pub(super) fn generations(&self) -> &[Bytes] {
        self.extras
            .as_ref()
            .map(|it| it.generations.as_slice())
            .unwrap_or_default()
    }

    pub(super) fn set_generations(&mut self, generations: Vec<Bytes>) {
        if self.extras.is_some() || !generations.is_empty() {
            self.extras.get_or_insert_default().generations = generations;
        }
    }

    pub(super) fn has_unknown(&self) -> bool {
        self.extras.as_ref().is_some_and(|it| it.unknown.is_some())
    }

    fn unknown_names(&self) -> BTreeSet<String> {
        let unknown = self.extras.as_ref().and_then(|it| it.unknown.clone());
        unknown.map(|it| it.into_names()).unwrap_or_default()
    }

    fn set_unknown(&mut self, unknown: Option<Box<UnknownFields>>) {
        if self.extras.is_some() || unknown.is_some() {
            self.extras.get_or_insert_default().unknown = unknown;
        }
    }
}

/// What an event-sourced state was built from. For a plain state, `Event` means that none is stored.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Origin {
    /// The initial state and the events from this number on. Earlier ones belong to a deleted state.
    Event(u64),
    /// A state that was stored before the kind had events, or that an operator has changed.
    StoredState,
    /// The snapshot does not say, because it is damaged, or it or the one that it was built on was
    /// written by akt 0.1.1.
    #[default]
    Unknown,
}

impl Origin {
    fn of(snapshot: &Snapshot) -> Self {
        match &snapshot.state {
            None => Self::Event(snapshot.event + 1),
            Some(_) if snapshot.event == 0 => Self::StoredState,
            Some(state) => match metadata(state, FIRST_EVENT) {
                Some(0) => Self::StoredState,
                Some(first) => Self::Event(first),
                None => Self::Unknown,
            },
        }
    }

    fn stored(self) -> Option<u64> {
        match self {
            Self::Event(first) => Some(first),
            Self::StoredState => Some(0),
            Self::Unknown => None,
        }
    }
}

/// Returns the event from which a replay onto the initial state leads to `snapshot`, if there is one.
#[cfg(all(feature = "cluster", feature = "json"))]
pub(super) fn first_replayable_event(snapshot: &Snapshot) -> Option<u64> {
    match Origin::of(snapshot) {
        Origin::Event(first) => Some(first),
        Origin::StoredState => None,
        Origin::Unknown => Some(1),
    }
}

/// Returns `true` if the state is the snapshot of an event-sourced entity.
pub(super) fn is_of_events(state: &[u8]) -> bool {
    metadata(state, FIRST_EVENT).is_some()
}

pub(super) fn metadata(state: &[u8], name: &str) -> Option<u64> {
    format::read(state, |bytes| Ok(read_metadata(bytes, name))).ok()?
}

/// Returns the fields of a stored state, unless it is too damaged to tell them apart.
fn parse(state: &[u8]) -> Option<Composite<'_>> {
    Composite::parse(format::payload(state).ok()?)
}

/// Sets the fields to a stored state, and returns those of its fields that they lack.
fn load_with_unknown(
    state: &[u8],
    fields: &mut dyn StoredState,
) -> Result<Option<Box<UnknownFields>>, StoreError> {
    let load = |bytes: &[u8]| UnknownFields::read(bytes, &mut |input| fields.load(input));
    let mut unknown = format::read(state, load).map_err(|failure| failure.of("state"))?;
    // A state that cannot be encoded is refused when it is saved.
    if let Some(unknown) = &mut unknown
        && let Ok(known) = format::encode_state(fields)
    {
        unknown.locate(format::payload(&known).map_err(rejected)?);
    }
    Ok(unknown)
}

/// Why a snapshot was not rebuilt from the events.
enum RebuildError {
    /// The store failed, so another attempt may succeed.
    Store(StoreError),
    Impossible(String),
}

impl RebuildError {
    fn impossible(reason: &str) -> Self {
        Self::Impossible(reason.to_owned())
    }
}

const EVENTS_DELETED: &str = "some of its events were deleted";

const NOT_REPRODUCED: &str = "its events do not reproduce its other fields";

const ORIGIN_UNKNOWN: &str = "its events are not known to reproduce it, and it may hold older state that akt 0.1.1 \
    stored (if this kind has always had events and has never had `keep_events`, add `complete_history` to `durable`)";

/// Where a replay starts, and how its result is checked.
struct Replay {
    first: u64,
    check: Option<Check>,
}

/// Requires a replay to reproduce the fields as they are before it.
struct Check {
    /// The fields that the snapshot lacks.
    ignored: BTreeSet<String>,
    /// The reason to report if it does not.
    failure: &'static str,
}

/// Loads and saves the snapshots of an entity, for its activation or for an operator.
pub(super) struct Snapshots<'a> {
    id: &'a EntityId,
    options: &'static DurableOptions,
    carried: &'a Mutex<Carried>,
    /// The stored fields as the actor was created. Only loading needs them.
    initial: Option<&'a Bytes>,
    /// Only an activation logs and counts what it finds.
    activation: Option<Reporter<'a>>,
}

#[derive(Clone, Copy)]
struct Reporter<'a> {
    actor: &'a AnyRef,
    system: &'a ActorSystem,
}

impl<'a> Snapshots<'a> {
    pub(super) fn new(
        id: &'a EntityId,
        options: &'static DurableOptions,
        carried: &'a Mutex<Carried>,
    ) -> Self {
        Self {
            id,
            options,
            carried,
            initial: None,
            activation: None,
        }
    }

    pub(super) fn with_initial(self, initial: Option<&'a Bytes>) -> Self {
        Self { initial, ..self }
    }

    pub(super) fn of_activation(self, actor: &'a AnyRef, system: &'a ActorSystem) -> Self {
        let activation = Some(Reporter { actor, system });
        Self { activation, ..self }
    }

    /// Returns `false` if the entity has had no snapshot or event since it was created or deleted.
    pub(super) fn has_state(&self, last_event: u64) -> bool {
        match self.carried.lock().origin {
            Origin::Event(first) => self.options.has_events && first <= last_event,
            Origin::StoredState | Origin::Unknown => true,
        }
    }

    /// Sets the fields to the state as of `snapshot.event`.
    ///
    /// Returns the event from which the distance to the next snapshot counts. It is 0 after a
    /// rebuild, so that the next event replaces the snapshot.
    pub(super) async fn load(
        &self,
        store: &dyn Store,
        snapshot: &Snapshot,
        fields: &mut dyn StoredState,
    ) -> Result<u64, StoreError> {
        let Some(state) = &snapshot.state else {
            self.carried.lock().origin = Origin::of(snapshot);
            return Ok(snapshot.event);
        };
        self.carried.lock().set_generations(prefixes_in(state));
        if !self.options.has_events {
            let mut unknown = load_with_unknown(state, fields)?;
            self.check_collections(state, fields)?;
            if unknown.is_some() {
                self.warn_of_replaced_field(state, fields);
                // Each load gives a set another order, and the unknown fields must match the last one.
                unknown = load_with_unknown(state, fields)?;
            }
            self.carried.lock().set_unknown(unknown);
            self.carried.lock().origin = Origin::StoredState;
            self.carried.lock().set_stored(StateDigest::of(state));
            return Ok(snapshot.event);
        }

        self.carried.lock().origin = Origin::of(snapshot);
        let load = |bytes: &[u8]| read_noting_missing(bytes, &mut |input| fields.load(input));
        let missing = format::read(state, load).map_err(|failure| failure.of("state"));
        self.check_collections(state, fields)?;
        let version = metadata(state, SNAPSHOT_VERSION).unwrap_or(1);
        let is_discarded = version < self.options.snapshot_version;
        let missing = missing.map(|mut names| {
            names.extend(self.keep_unknown_fields(state, fields));
            names
        });
        if !is_discarded && missing.as_ref().is_ok_and(BTreeSet::is_empty) {
            return Ok(snapshot.event);
        }

        let rebuild = self.rebuild(store, snapshot, fields, missing.as_ref().ok(), is_discarded);
        let reason = match Box::pin(rebuild).await {
            Ok(()) => {
                if let Some(entity) = self.activation {
                    if let Err(error) = missing {
                        tracing::warn!(entity = ?entity.actor.base().log_path(), error = %Sanitized(&error), "replayed the events of an undecodable snapshot");
                    }
                    entity.system.count(Measure::STATE_MISMATCH, "replayed", 1);
                }
                return Ok(0);
            }
            Err(RebuildError::Store(error)) => return Err(error),
            Err(RebuildError::Impossible(reason)) => reason,
        };
        let missing = missing.map_err(|error| {
            let detail = format!("{}; it is not replayed, because {reason}", error.detail());
            error.with_detail(detail)
        })?;
        if is_discarded {
            let detail = format!(
                "`snapshot_version` discards the snapshot, but {reason}; to keep the snapshot, set it back to {version}"
            );
            return Err(StoreError::new(StoreErrorKind::Config, detail));
        }
        if let Some(entity) = self.activation {
            tracing::warn!(
                entity = ?entity.actor.base().log_path(),
                fields = ?missing,
                "new fields start from their defaults at the last snapshot, or from their values before a rollback, because {}", Sanitized(&reason)
            );
            entity.system.count(Measure::STATE_MISMATCH, "defaulted", 1);
        }
        format::load_state(fields, state).map_err(rejected)?;
        Ok(snapshot.event)
    }

    /// Fails if the next save of the loaded `fields` would delete a collection that is not in `drop_fields`.
    fn check_collections(
        &self,
        state: &[u8],
        fields: &mut dyn StoredState,
    ) -> Result<(), StoreError> {
        if !state.starts_with(&[format::WITH_COLLECTIONS]) {
            return Ok(());
        }
        let Some(mut stored) = parse(state) else {
            return Ok(());
        };
        let collections = fields_of(fields);
        let loaded: Vec<_> = collections
            .iter()
            .filter_map(|it| it.raw.prefix())
            .collect();
        stored.fields.retain(|field| is_unloaded(field, &loaded));
        if let Some(own) = self.initial.and_then(|initial| parse(initial))
            && own.version == stored.version
            && !self.options.has_events
        {
            // The others are kept as unknown fields.
            stored
                .fields
                .retain(|field| own.fields.iter().any(|it| it.shares_name(field)));
        }
        if stored.fields.is_empty() {
            return Ok(());
        }
        let value = format::payload(state).map_err(rejected)?;
        let usage = FieldUsage::read(value, &mut |input| fields.load(input));
        let usage = usage.map_err(|error| format::DecodeFailure::from(error).of("state"))?;
        stored
            .fields
            .retain(|field| !usage.is_decoded(field) && !usage.is_dropped(field));
        let Some(name) = stored.fields.first().map(Field::name) else {
            return Ok(());
        };
        let detail = format!(
            "the collection `{name}` would be lost; put `#[rename_from = \"{name}\"]` on the field that \
             replaces it, or delete its entries with `drop_fields(\"{name}\")`"
        );
        Err(StoreError::new(StoreErrorKind::Config, detail))
    }

    /// Replaces the fields with the result of replaying the events up to `snapshot.event`.
    ///
    /// If the snapshot could be loaded, the fields hold it, and `missing` names those that it lacks.
    async fn rebuild(
        &self,
        store: &dyn Store,
        snapshot: &Snapshot,
        fields: &mut dyn StoredState,
        missing: Option<&BTreeSet<String>>,
        is_discarded: bool,
    ) -> Result<(), RebuildError> {
        let Replay { first, check } = self
            .plan_replay(store, snapshot, fields, missing, is_discarded)
            .await?;
        let comparable =
            |fields: &dyn StoredState| format::comparable_state(fields, &check.as_ref()?.ignored);
        let expected = comparable(fields);

        if let Some(initial) = self.initial {
            let reset = format::load_state(fields, initial);
            reset.map_err(|failure| RebuildError::Store(rejected(failure)))?;
        }
        self.apply_history(store, first, snapshot.event, fields)
            .await?;
        if let Some(check) = &check
            && (expected.is_none() || expected != comparable(fields))
        {
            return Err(RebuildError::impossible(check.failure));
        }
        self.carried.lock().origin = Origin::Event(first);
        Ok(())
    }

    /// Keeps the unknown fields of a snapshot that a replay may be unable to restore. Returns the fields
    /// that this code knows, but that other code has kept in this way.
    fn keep_unknown_fields(&self, state: &[u8], fields: &mut dyn StoredState) -> Vec<String> {
        let has_first_event = matches!(self.carried.lock().origin, Origin::Event(_));
        if !has_first_event || self.options.keep_events != u64::MAX {
            let unknown = load_with_unknown(state, fields).unwrap_or_default();
            self.carried.lock().set_unknown(unknown);
        }
        let unknown = self.carried.lock().unknown_names();
        let stored = parse(state).map(|it| it.fields).unwrap_or_default();
        let stale = stored.iter().filter_map(|it| it.names.strip_prefix(STALE));
        let known = stale.filter(|name| !unknown.contains(*name));
        known.map(str::to_owned).collect()
    }

    /// Warns once for each kind. The checks refuse such a change, unless it was accepted or is a rollback.
    fn warn_of_replaced_field(&self, state: &[u8], fields: &mut dyn StoredState) {
        let Some(entity) = self.activation else {
            return;
        };
        let (_, differences) =
            crate::wire::differences::observe(|| format::load_state(fields, state));
        if let Some(replaced) = differences.replaced().pop()
            && entity
                .system
                .is_first_warning("replaced field", &self.id.kind)
        {
            tracing::warn!(
                entity = ?entity.actor.base().log_path(),
                "a field may have been renamed, and starts from its default: {}", Sanitized(&replaced)
            );
        }
    }

    /// Decides how to replay. If the result has a check, the fields hold the snapshot.
    async fn plan_replay(
        &self,
        store: &dyn Store,
        snapshot: &Snapshot,
        fields: &mut dyn StoredState,
        missing: Option<&BTreeSet<String>>,
        is_discarded: bool,
    ) -> Result<Replay, RebuildError> {
        let origin = Origin::of(snapshot);
        let first = match origin {
            Origin::Event(first) => first,
            Origin::StoredState => {
                return Err(RebuildError::impossible(
                    "the state is older than its events, or was repaired",
                ));
            }
            Origin::Unknown => {
                let oldest = bounded(store.events(self.id, 0, 1)).await;
                let oldest = oldest.map_err(RebuildError::Store)?;
                let first = oldest.first().map_or(u64::MAX, |event| event.number);
                // Without `keep_events`, the events before the first belong to a deleted state.
                if first > 1 && self.options.keep_events != u64::MAX {
                    return Err(RebuildError::impossible(EVENTS_DELETED));
                }
                first
            }
        };
        if first > snapshot.event + 1 {
            return Err(RebuildError::impossible(EVENTS_DELETED));
        }

        // Adding a field must not change the others, even if `apply` has changed too.
        if let Some(missing) = missing.filter(|_| !is_discarded) {
            let check = Some(Check {
                ignored: missing.clone(),
                failure: NOT_REPRODUCED,
            });
            return Ok(Replay { first, check });
        }
        if origin != Origin::Unknown || self.options.has_complete_history {
            return Ok(Replay { first, check: None });
        }

        // The snapshot may be the only copy of a state from before the first event. That cannot be
        // told from a change to `apply`, so only a replay that reproduces it may replace it.
        let ignored = match (missing, snapshot.state.as_deref().and_then(parse)) {
            (Some(missing), _) => Some(missing.clone()),
            (None, Some(stored)) => self.load_by_name(&stored, fields),
            // Nothing can be read from it, so the events are all that is left.
            (None, None) if first == 1 => return Ok(Replay { first, check: None }),
            (None, None) => None,
        };
        let check = Some(Check {
            ignored: ignored.ok_or_else(|| RebuildError::impossible(ORIGIN_UNKNOWN))?,
            failure: ORIGIN_UNKNOWN,
        });
        Ok(Replay { first, check })
    }

    /// Loads a state regardless of its `version`, and returns the names of the fields that it lacks.
    /// Returns `None` unless each of its values fits a field of the same name.
    fn load_by_name(
        &self,
        stored: &Composite<'_>,
        fields: &mut dyn StoredState,
    ) -> Option<BTreeSet<String>> {
        let overlay = parse(self.initial?)?.overlaid_with(stored)?;
        let load = read_noting_missing(&overlay.encoded, &mut |input| fields.load(input));
        let mut missing = load.ok()?;
        missing.extend(overlay.untouched);
        Some(missing)
    }

    async fn apply_history(
        &self,
        store: &dyn Store,
        first: u64,
        last: u64,
        fields: &mut dyn StoredState,
    ) -> Result<(), RebuildError> {
        let mut events = EventReader::new(store, self.id);
        for number in first..=last {
            let Some(event) = events.read(number).await.map_err(RebuildError::Store)? else {
                return Err(RebuildError::impossible(EVENTS_DELETED));
            };
            // A program may no longer support events that its snapshots have covered for long.
            let reason = match catch(|| format::apply_event(fields, &event)) {
                Ok(Ok(())) => continue,
                Ok(Err(failure)) => format!("event {number} cannot be decoded ({failure})"),
                Err(payload) => {
                    discard(payload);
                    format!("applying event {number} panicked")
                }
            };
            return Err(RebuildError::Impossible(reason));
        }
        Ok(())
    }

    /// Adds what the activation carries to a snapshot that is about to be written.
    pub(super) fn complete(&self, mut snapshot: Snapshot) -> Result<Snapshot, StoreError> {
        match &mut snapshot.state {
            None => {
                let mut carried = self.carried.lock();
                carried.set_unknown(None);
                carried.origin = Origin::Event(snapshot.event + 1);
            }
            Some(state) if self.options.has_events => self.complete_folded(state)?,
            Some(state) => {
                self.carried.lock().origin = Origin::StoredState;
                self.complete_plain(state)?;
            }
        }
        Ok(snapshot)
    }

    /// Like [`complete`](Self::complete), for a state that the events do not lead to.
    #[cfg(feature = "cluster")]
    pub(super) fn complete_replaced(&self, state: &mut Bytes) -> Result<(), StoreError> {
        if !self.options.has_events {
            return self.complete_plain(state);
        }
        self.carried.lock().origin = Origin::StoredState;
        self.complete_folded(state)
    }

    fn complete_folded(&self, state: &mut Bytes) -> Result<(), StoreError> {
        self.add_unknown_fields(state)?;
        self.add_metadata(state);
        let unknown = self.carried.lock().unknown_names();
        for name in unknown {
            let marker = format!("{STALE}{name}");
            *state = format::rewrite(state, |value, out| {
                write_with_metadata(value, &[(&marker, 1)], out)
            });
        }
        Ok(())
    }

    pub(super) fn add_metadata(&self, state: &mut Bytes) {
        let first_event = self.carried.lock().origin.stored();
        let mut metadata = Vec::from_iter(first_event.map(|first| (FIRST_EVENT, first)));
        if self.options.snapshot_version > 1 {
            metadata.push((SNAPSHOT_VERSION, self.options.snapshot_version));
        }
        *state = format::rewrite(state, |value, out| {
            write_with_metadata(value, &metadata, out)
        });
    }

    fn complete_plain(&self, state: &mut Bytes) -> Result<(), StoreError> {
        self.add_unknown_fields(state)?;
        // An unknown field may be a collection too.
        if self.options.has_collections || self.carried.lock().has_unknown() {
            mark_if_in_use(state);
        }
        Ok(())
    }

    fn add_unknown_fields(&self, state: &mut Bytes) -> Result<(), StoreError> {
        let mut carried = self.carried.lock();
        let Some(unknown) = carried.extras.as_mut().and_then(|it| it.unknown.as_mut()) else {
            return Ok(());
        };
        // A rollback ends the activation, and an abort restores a copy, so the fields can be updated already.
        let (merged, dropped) = format::with_unknown_fields(state, unknown)?;
        *state = merged;
        if self.options.has_collections {
            carried.extras.get_or_insert_default().departed = Some(Box::new(dropped.departed));
        }
        drop(carried);
        if state.len() > DURABLE_STATE_BYTES {
            return Err(StoreError::too_large(format!(
                "state too large with the fields of another release ({} bytes, limit {DURABLE_STATE_BYTES}); \
                 list obsolete fields in `drop_fields`",
                state.len()
            )));
        }
        if dropped.count > 0
            && let Some(entity) = self.activation
        {
            tracing::warn!(
                entity = ?entity.actor.base().log_path(),
                fields = ?dropped.names,
                count = dropped.count,
                "dropping stored fields that this release does not know, because the values that held them changed"
            );
            entity
                .system
                .count(Measure::STATE_MISMATCH, "dropped", dropped.count);
        }
        Ok(())
    }
}
