//! How generated code finds the collections among an actor's fields.
//!
//! It asks about every field, because a type's name does not show whether it is a collection.
//! [`CollectionProbe`] has inherent items for collections, which take precedence over those of
//! [`NotCollection`]. It finds the fields that an undo can clone, and those of simple types, in the same way.

#![allow(
    missing_docs,
    clippy::missing_errors_doc,
    reason = "only generated code uses these items"
)]

use std::any::Any;
use std::fmt::Debug;
use std::marker::PhantomData;

use super::raw::RawCollection;
use super::values::decode_key;
use crate::actor::StoredState;
use crate::actor::step::plain_fields::{Plain, PlainFields};
use crate::actor::step::saved_fields::FieldClone;
use crate::actor::step::{ReadEvent, Reencode};
use crate::persistence::OrderedKey;
use crate::persistence::records::format;
use crate::wire::{
    NamedError, NamedReader, Part, Schema, SchemaWriter, UnknownFields, Wire, WireType,
};

/// A stored field that is a collection.
pub(crate) struct CollectionField {
    pub(crate) name: &'static str,
    pub(crate) is_redacted: bool,
    pub(crate) types: EntryTypes,
    pub(crate) raw: RawCollection,
}

/// The types of a collection's entries, for the schema check and for operators.
#[derive(Clone, Copy)]
pub(crate) struct EntryTypes {
    pub(crate) is_log: bool,
    pub(crate) value_type: WireType,
    pub(crate) read: ReadEvent,
    pub(crate) reencode: Reencode,
    pub(crate) key_text: fn(&[u8]) -> Option<String>,
}

impl EntryTypes {
    pub(super) fn of<K: OrderedKey + Debug, V: Schema>(is_log: bool) -> Self {
        Self {
            is_log,
            value_type: WireType::of::<V>(),
            read: <V as Wire>::check_named,
            reencode: |stored| format::encode_record(&format::decode::<V>(stored).ok()?, None).ok(),
            key_text: |key| decode_key::<K>(key).map(|key| format!("{key:?}")),
        }
    }
}

pub(crate) fn fields_of(state: &dyn StoredState) -> Vec<CollectionField> {
    let mut found = Vec::<CollectionField>::new();
    state.list_collections(&mut found);
    found
}

pub(super) fn describe<K: OrderedKey, V: Schema>(name: &str, schema: &mut SchemaWriter) {
    schema.generic(name);
    schema.primitive(&K::ordered_format());
    schema.visit::<V>();
    schema.end();
}

pub(super) trait Collection {
    fn raw(&self) -> &RawCollection;

    fn types() -> EntryTypes;
}

#[derive(Debug)]
pub struct CollectionProbe<T>(PhantomData<T>);

#[allow(private_bounds, reason = "only akt has collections")]
impl<T: Collection> CollectionProbe<T> {
    pub const IS_COLLECTION: bool = true;
    pub const KIND: DurableCollection = DurableCollection;

    /// Implements [`StoredState::list_collections`] for one field.
    pub fn list(field: &T, name: &'static str, is_redacted: bool, found: &mut dyn Any) {
        if let Some(found) = found.downcast_mut::<Vec<CollectionField>>() {
            found.push(CollectionField {
                name,
                is_redacted,
                types: T::types(),
                raw: field.raw().clone(),
            });
        }
    }

    /// Loads `field` from a state of an earlier version. Its type `B` is a message, which cannot
    /// hold a collection.
    pub fn carry_over<B: Schema>(
        field: &mut T,
        stored: &NamedReader<'_>,
        names: &str,
        part: Part<T>,
    ) -> Result<(), NamedError> {
        let is_filled = field.raw().len() > 0;
        if let Some(found) = stored.field_if(names, &super::is_header, &part)? {
            if !is_filled {
                *field = found;
            } else if found.raw().len() > 0 || found.raw().next_position() > 0 {
                return Err(NamedError::new(format_args!(
                    "the conversion fills `{names}`, which is already in use; leave it empty, or fill a new field"
                )));
            }
            return Ok(());
        }
        // `From` decides what becomes of a plain collection that it has seen.
        let before = WireType::of::<B>();
        if is_filled || before.has_field(names) {
            return Ok(());
        }
        let version = stored.version()?;
        if version < B::VERSION {
            let state = stored.fork().encoded_value()?;
            // This repeats an earlier read, so it gets a report of its own.
            let (unread, _) = crate::wire::differences::observe(|| {
                UnknownFields::read(state, &mut |input| <B as Schema>::take(input).map(drop))
            });
            if !unread?.is_some_and(|unread| unread.contains(names)) {
                return require_entries_field(before, names, version);
            }
        }
        if let Some(found) = stored.field_if(names, &|_| true, &part)? {
            *field = found;
        }
        Ok(())
    }
}

impl<T: Clone + Send + 'static> CollectionProbe<T> {
    pub const IS_CLONE: bool = true;

    #[allow(
        clippy::unnecessary_wraps,
        reason = "the function of the other fields has the same form"
    )]
    pub fn clone_field(field: &T) -> FieldClone {
        Some(Box::new(field.clone()))
    }

    pub fn put_back(field: &mut T, clone: FieldClone) {
        if let Some(Ok(clone)) = clone.map(<Box<dyn Any + Send>>::downcast::<T>) {
            *field = *clone;
        }
    }
}

#[allow(private_bounds, reason = "only akt declares types as plain")]
impl<T: Plain> CollectionProbe<T> {
    #[inline]
    pub fn copy_plain(field: &T, copy: &mut PlainFields) -> bool {
        field.copy_to(copy)
    }
}

/// The release of a skipped version may have filled the collection in its conversion. Only a field of
/// the `from` type can pass those entries on, or show that there are none.
fn require_entries_field(before: WireType, names: &str, version: u32) -> Result<(), NamedError> {
    let name = names.split('|').next().unwrap_or(names);
    if before.has_field(&format!("{name}_entries")) {
        return Ok(());
    }
    Err(NamedError::new(format_args!(
        "converting version {version} may lose entries of `{name}`; add `#[default] {name}_entries` \
         to the `from` type, and collect it into `{name}`"
    )))
}

pub trait NotCollection<T> {
    const IS_COLLECTION: bool = false;
    const KIND: PlainField = PlainField;
    const IS_CLONE: bool = false;

    fn clone_field(_field: &T) -> FieldClone {
        None
    }

    fn put_back(_field: &mut T, _clone: FieldClone) {}

    fn copy_plain(_field: &T, _copy: &mut PlainFields) -> bool {
        false
    }

    fn list(_field: &T, _name: &'static str, _is_redacted: bool, _found: &mut dyn Any) {}

    fn carry_over<B>(
        _field: &mut T,
        _stored: &NamedReader<'_>,
        _names: &str,
        _part: Part<T>,
    ) -> Result<(), NamedError> {
        Ok(())
    }

    fn with_migration(part: Part<T>) -> Part<T> {
        part
    }
}

impl<T> NotCollection<T> for CollectionProbe<T> {}

#[derive(Debug)]
pub struct DurableCollection;

#[derive(Debug)]
pub struct PlainField;

#[diagnostic::on_unimplemented(
    message = "a durable collection cannot be `#[transient]`",
    label = "its entries would never be stored",
    note = "remove `#[transient]`, or use a `Vec` or a `BTreeMap`",
    note = "see:  akt::docs::errors#akt0100"
)]
pub trait MayBeTransient {}

#[diagnostic::do_not_recommend]
impl MayBeTransient for PlainField {}

pub const fn check_transient_field<K: MayBeTransient>(_kind: &K) {}

#[diagnostic::on_unimplemented(
    message = "a durable collection cannot be used with `events` or `changes`",
    label = "its entries are not part of a snapshot or a change",
    note = "use plain `durable`, or move the collection to a grain of its own",
    note = "see:  akt::docs::errors#akt0100"
)]
pub trait MayBeRecorded {}

#[diagnostic::do_not_recommend]
impl MayBeRecorded for PlainField {}

pub const fn check_recorded_field<K: MayBeRecorded>(_kind: &K) {}
