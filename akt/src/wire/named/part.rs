//! Serialization functions for a message field.

use core::fmt;

use xxhash_rust::const_xxh3::xxh3_64;

use crate::wire::{Carries, NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

/// The functions that describe, write and read a field.
///
/// Generated code gets them through [`part_of`] only, so rustc reports a non-serializable type
/// once.
pub struct Part<T> {
    pub(crate) visit: fn(&mut SchemaWriter),
    pub(crate) put: fn(&T, &mut NamedWriter<'_>),
    pub(crate) take: fn(&mut NamedReader<'_>) -> Result<T, NamedError>,
    pub(crate) missing: fn() -> Option<T>,
}

impl<T> fmt::Debug for Part<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Part<{}>", core::any::type_name::<T>())
    }
}

impl<T> Part<T> {
    /// Returns the fingerprint of the field's type.
    pub(crate) fn fingerprint(&self) -> u64 {
        let mut schema = SchemaWriter::default();
        (self.visit)(&mut schema);
        xxh3_64(&schema.into_description())
    }
}

/// Returns the functions for a field of type `T`.
#[must_use]
pub const fn part_of<T: Schema>() -> Part<T> {
    Part {
        visit: SchemaWriter::visit::<T>,
        put: T::put,
        take: T::take,
        missing: T::missing,
    }
}

/// The bound on a stored field of a durable actor. Unlike `Schema`, it includes durable collections.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be stored",
    label = "a durable actor stores this field",
    note = "mark a client, connection or cache `#[transient]`; each activation then creates it anew",
    note = "to store the value, add `#[message]` to its type; for another crate's type, write `#[message(via(Url = text))]` on the field, or `serde`, `list`, `set` or `map` in place of `text`"
)]
pub trait Storable: Sized {
    /// The functions for such a field.
    const PART: Part<Self>;
}

#[diagnostic::do_not_recommend]
impl<T: Schema> Storable for T {
    const PART: Part<Self> = part_of();
}

/// Like [`part_of`], for a stored field of a durable actor.
#[must_use]
pub const fn stored_part_of<T: Storable>() -> Part<T> {
    T::PART
}

/// Returns the functions for a field that is serialized through `W`.
#[must_use]
pub const fn part_by<W: Carries<T>, T>() -> Part<T> {
    Part {
        visit: W::describe_as,
        put: W::put_as,
        take: W::take_as,
        missing: W::missing_as,
    }
}
