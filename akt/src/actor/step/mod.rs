//! The interface between the engine and the persistence layer.
//!
//! A durable actor runs in *steps*: one handler, hook or callback each, numbered from 1. A step
//! either commits or rolls back as a whole. Its replies and messages are held by the activation's
//! [`Gate`] until the store has confirmed that step and all earlier ones.
//!
//! Every build has this module. Without the `persistence` feature, no actor is durable, so no step ever runs.

pub(super) mod error_watch;
mod gate;
pub(crate) mod held_send;
pub(crate) mod methods;
pub(crate) mod output;
#[cfg(feature = "persistence")]
pub(crate) mod plain_fields;
#[cfg(feature = "persistence")]
pub(crate) mod saved_fields;
pub(crate) mod ticket;
pub(crate) mod undo_check;

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use self::gate::{AttemptVerdict, Fact, Gate, Incoming, OutputGate, Undoable, Until};
#[cfg(feature = "persistence")]
pub(crate) use self::gate::{Recovered, StepInfo, Visit};
use self::methods::MethodTable;
use crate::actor::refs::any::AnyRef;
use crate::actor::store_error::StoreError;
use crate::wire::{GrainKey, KeyReader, NamedError, NamedReader, NamedWriter, Part, WireType};

/// Access to the stored fields of an actor. Implemented by the `durable` option.
pub trait StoredState: Send {
    /// Writes the stored fields.
    fn save(&self, out: &mut NamedWriter<'_>);

    /// Returns the encoded value of the indexed field or method with this name.
    fn index_value(&self, _index: &str) -> Option<Vec<u8>> {
        None
    }

    /// `#[handlers]` shadows this with an inherent method if it finds indexed methods.
    #[doc(hidden)]
    fn __akt_computed_value(&self, _index: &str) -> Option<Vec<u8>> {
        None
    }

    /// Replaces the stored fields.
    ///
    /// # Errors
    /// Fails if the input does not match the fields.
    fn load(&mut self, input: &mut NamedReader<'_>) -> Result<(), NamedError>;

    /// Clones the stored fields whose types allow that.
    #[cfg(feature = "persistence")]
    #[doc(hidden)]
    fn clone_fields(&self, clones: &mut saved_fields::FieldClones);

    /// Returns `false` unless all stored fields have simple types, and fit.
    #[cfg(feature = "persistence")]
    #[doc(hidden)]
    fn copy_plain_fields(&self, _copy: &mut plain_fields::PlainFields) -> bool {
        false
    }

    /// Sets the stored fields to what they were before a step.
    #[cfg(feature = "persistence")]
    #[doc(hidden)]
    fn restore_fields(
        &mut self,
        saved: &mut saved_fields::SavedFields<'_>,
    ) -> Result<(), NamedError>;

    /// Adds the durable collections among the fields to a list of the persistence layer.
    #[doc(hidden)]
    fn list_collections(&self, _found: &mut dyn Any) {}

    /// Decodes an event and applies it.
    ///
    /// # Errors
    /// Fails if the event cannot be decoded, or if the actor is not event sourced.
    fn replay(&mut self, _event: &[u8]) -> Result<(), NamedError> {
        Err(NamedError::new(format_args!(
            "`{}` has stored events but does not declare `events`",
            std::any::type_name::<Self>()
        )))
    }
}

/// Creates the gate of an activation. After a restart, it also receives the previous gate.
pub(crate) type Open =
    fn(AnyRef, &'static MethodTable, Option<Arc<dyn Gate>>) -> Result<Arc<dyn Gate>, StoreError>;

/// Connects a durable actor type to the persistence layer.
#[derive(Debug)]
pub struct Durability<A> {
    pub(crate) state: fn(&mut A) -> &mut dyn StoredState,
    pub(crate) open: Open,
    pub(crate) describe: fn(&mut StoredSchema),
    /// The persistence layer's `DurableOptions`.
    pub(crate) options: &'static (dyn Any + Send + Sync),
    pub(crate) has_transient_fields: bool,
    /// The transient fields without `keep`, which may be derived from the stored ones.
    pub(crate) caches: &'static [&'static str],
    pub(crate) has_unique_index: bool,
}

/// Returns `true` if code that uses these fields of an actor may change a cache. `None` stands for all fields.
#[must_use]
#[allow(clippy::indexing_slicing, reason = "a constant cannot call `get`")]
pub const fn may_change_cache<A>(
    durability: &Option<Durability<A>>,
    used: Option<&[&str]>,
) -> bool {
    let Some(Durability { caches, .. }) = durability else {
        return false;
    };
    let Some(used) = used else {
        return !caches.is_empty();
    };
    let mut pair = 0;
    while pair < caches.len() * used.len() {
        // A constant has no other way to compare two strings.
        if caches[pair % caches.len()].eq_ignore_ascii_case(used[pair / caches.len()]) {
            return true;
        }
        pair += 1;
    }
    false
}

/// The types that a durable actor stores, for its schema lock and the schema check.
#[derive(Debug, Default)]
pub struct StoredSchema {
    /// The layout of a grain's key.
    pub(crate) key: Option<String>,
    /// The names of the key's fields.
    pub(crate) key_labels: Vec<crate::wire::KeyLabel>,
    pub(crate) version: u32,
    /// The fingerprint of each stored field, by name.
    pub(crate) fields: BTreeMap<&'static str, u64>,
    /// The type of each stored field, in the order of their declaration.
    pub(crate) types: Vec<(&'static str, WireType)>,
    /// The names of each renamed field: `title|item`.
    pub(crate) renamed: Vec<&'static str>,
    /// The names in `drop_fields`.
    pub(crate) dropped: Vec<&'static str>,
    /// The fields that take a default if a stored state lacks them.
    pub(crate) optional: Vec<&'static str>,
    /// The fields that are neither collections nor `Clone`, so that an undo can only decode them.
    pub(crate) uncloned: Vec<&'static str>,
    pub(crate) default_conflicts: Vec<crate::wire::DefaultConflict>,
    /// The fingerprint of the event type.
    pub(crate) events: Option<u64>,
    pub(crate) reencode_event: Option<Reencode>,
    pub(crate) event_type: Option<WireType>,
    pub(crate) read_event: Option<ReadEvent>,
}

/// Decodes an event, and discards it.
pub(crate) type ReadEvent = fn(&mut NamedReader<'_>) -> Result<(), NamedError>;

/// Decodes a stored value, and encodes it as this release would.
pub(crate) type Reencode = fn(&[u8]) -> Option<bytes::Bytes>;

impl StoredSchema {
    /// Sets the type of the key.
    pub fn key<K: GrainKey>(&mut self) {
        self.key = Some(KeyReader::layout_of(|input| K::decode_key(input).is_ok()));
        let mut shape = crate::wire::KeyShape::default();
        K::describe_key(&mut shape);
        self.key_labels = shape.labels;
    }

    /// Sets the version of the state.
    pub fn version(&mut self, version: u32) {
        self.version = version;
    }

    /// Records the former names of a field.
    #[doc(hidden)]
    pub fn annotate_names(&mut self, names: &'static str) {
        self.renamed.push(names);
    }

    /// Records that a field has `#[default]`.
    #[doc(hidden)]
    pub fn annotate_default(&mut self, field: &'static str) {
        self.optional.push(field);
    }

    /// Records whether an undo can do more for a field than decode it.
    #[doc(hidden)]
    pub fn annotate_undo(&mut self, field: &'static str, is_clone: bool, is_collection: bool) {
        if !is_clone && !is_collection {
            self.uncloned.push(field);
        }
    }

    crate::wire::conflict_annotations!();

    fn add_conflict(&mut self, conflict: crate::wire::DefaultConflict) {
        self.default_conflicts.push(conflict);
    }

    /// Records the state's `drop_fields`.
    #[doc(hidden)]
    pub fn annotate_dropped(&mut self, fields: &[&'static str]) {
        self.dropped.extend(fields);
    }

    /// Returns the layout of each durable map's key, by field.
    pub(crate) fn map_keys(&self) -> BTreeMap<&'static str, String> {
        let types = self.types.iter();
        types
            .filter_map(|(name, ty)| Some((*name, ty.outline().key_layout?)))
            .collect()
    }

    /// Adds a stored field.
    pub fn field<T>(&mut self, name: &'static str, part: Part<T>) {
        self.fields.insert(name, part.fingerprint());
        self.types.push((name, WireType::of_part(&part)));
        if (part.missing)().is_some() {
            self.optional.push(name);
        }
    }
}

/// Counts an activation's steps, from 1.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct StepNumber(u64);

impl StepNumber {
    /// Precedes the first step.
    pub(crate) const NONE: Self = Self(0);

    pub(crate) fn next(self) -> Self {
        Self(self.0 + 1)
    }

    fn previous(self) -> Self {
        Self(self.0 - 1)
    }
}

/// How a step may use the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    /// The state is written, unless a grain knows that the store has it.
    Write,
    /// The state is written if it changed.
    Hook,
    /// The same, for the start hooks.
    Start,
}

/// The result of [`Gate::undo`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Undone {
    /// No handler or hook could change the fields.
    Unchanged,
    InPlace,
    /// The fields cannot be restored, so a new gate must load them.
    NeedsReload,
}

/// Whether an activation can run another step.
#[derive(Debug)]
pub(crate) enum Status {
    Ready,
    /// Too much is waiting for the store, or the next message is. The actor is woken when that
    /// changes.
    Busy,
    /// The state has changes of a transaction that has no outcome yet. The actor is woken afterwards.
    InTransaction,
    /// The state has changes of an aborted transaction, which must be [undone](Gate::undo).
    Aborted,
    /// The next message waits for [admission](Gate::admit). The actor is woken afterwards.
    Queued,
    /// The state contains changes of a step that was rolled back.
    RolledBack,
    Failed(StoreError),
}

/// What admission control does with a grain's next message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Decision {
    Run,
    Wait,
    Refuse,
}
