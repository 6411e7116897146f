//! Schema fingerprints and nesting analysis, cached per type and thread.

use core::{
    any::TypeId,
    cell::RefCell,
    hash::{BuildHasherDefault, Hasher},
};
use std::collections::HashMap;

use xxhash_rust::const_xxh3::xxh3_64;

use crate::wire::{SchemaWriter, Wire};

/// Returns a hash of the type's schema. Nodes with equal fingerprints can read each other's
/// archived values.
///
/// The hash covers the names and order of fields and variants, and all nested types. It does not
/// depend on the platform, the compiler or the type's module path.
#[must_use]
pub fn fingerprint<T: Wire>() -> u64 {
    known::<T>().fingerprint
}

/// Returns `true` if values of the type can exceed the depth limit, as with recursive types.
pub(crate) fn is_deep<T: Wire>() -> bool {
    known::<T>().deep
}

/// Returns `true` if a part of the type has a custom codec.
pub(crate) fn has_codec<T: Wire>() -> bool {
    known::<T>().has_codec
}

/// Returns `true` if a part of the type declares a check.
pub(crate) fn has_check<T: Wire>() -> bool {
    known::<T>().has_check
}

/// Returns `true` if a part of the type is a cause, or has a variant with the status 500 or 503.
pub(crate) fn has_failure<T: Wire>() -> bool {
    known::<T>().has_failure
}

/// The cached properties of a schema.
#[derive(Clone, Copy)]
struct Known {
    fingerprint: u64,
    deep: bool,
    has_codec: bool,
    has_check: bool,
    has_failure: bool,
}

fn known<T: Wire>() -> Known {
    cached(TypeId::of::<T>(), SchemaWriter::visit::<T>)
}

#[inline]
fn cached(id: TypeId, visit: fn(&mut SchemaWriter)) -> Known {
    thread_local! {
        static KNOWN: RefCell<HashMap<TypeId, Known, BuildHasherDefault<TypeIdHasher>>> = RefCell::default();
    }
    if let Some(known) = KNOWN.with_borrow(|known| known.get(&id).copied()) {
        return known;
    }
    let computed = compute(visit);
    KNOWN.with_borrow_mut(|known| known.insert(id, computed));
    computed
}

/// Folds a fingerprint into the 32 bits that a frame carries.
#[must_use]
#[allow(clippy::cast_possible_truncation, reason = "both halves are folded in")]
pub(crate) const fn fold_fingerprint(fingerprint: u64) -> u32 {
    (fingerprint ^ (fingerprint >> 32)) as u32
}

#[cold]
fn compute(visit: fn(&mut SchemaWriter)) -> Known {
    let mut schema = SchemaWriter::default();
    visit(&mut schema);
    Known {
        deep: schema.is_deep(),
        has_codec: schema.has_codec(),
        has_check: schema.has_check,
        has_failure: schema.has_failure,
        fingerprint: xxh3_64(&schema.into_description()),
    }
}

/// A `TypeId` is a hash already.
#[derive(Default)]
struct TypeIdHasher(u64);

impl Hasher for TypeIdHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = self.0.rotate_left(8) ^ u64::from(*byte);
        }
    }

    fn write_u64(&mut self, value: u64) {
        self.0 ^= value;
    }
}
