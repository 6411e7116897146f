//! Sets and maps. A map adds a path segment per key, and a set is a map of flags.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

use crate::actor::full_wire_name;
use crate::cluster::service::framing::{Reader, put_bytes};
use crate::crdt::proto::state::{Entry, Payload};
use crate::crdt::types::{Crdt, Entries, Flag, Replicated};
use crate::wire::{AlignedBuffer, DecodeError, Wire};

fn segment(entry: &Entry, depth: usize) -> Option<&[u8]> {
    Reader(entry.path.get(depth..)?).bytes()
}

/// Groups entries by their next path segment.
fn children(Entries { all, depth }: Entries<'_>) -> impl Iterator<Item = (&[u8], Entries<'_>)> {
    let groups = all.chunk_by(move |a, b| segment(a, depth) == segment(b, depth));
    groups.filter_map(move |all| {
        let key = segment(all.first()?, depth)?;
        let depth = depth + size_of::<u32>() + key.len();
        Some((key, Entries { all, depth }))
    })
}

/// Implements [`Crdt::reencode`] for a map from `K` to `V`.
fn reencode<K: Wire, V: Crdt>(segments: &[u8], path: &mut Vec<u8>) -> Option<()> {
    let mut input = Reader(segments);
    let key = K::decode_named(input.bytes()?, None).ok()?;
    let mut encoded = AlignedBuffer::new();
    key.encode_named(None, &mut encoded).ok()?;
    put_bytes(path, encoded.as_slice());
    V::reencode(input.0, path)
}

/// Adds a set element, and returns `true` if it is new. Equal elements that another version of the
/// type wrote stay, because they may differ in fields that this version lacks.
fn insert(element: &mut Replicated<'_, Flag>) -> bool {
    let path = element.path.as_slice();
    let is_new = !element.exists(path);
    let transaction = &mut *element.transaction;
    transaction.clear_if(element.base, path, |entry| *entry.path == *path);
    transaction.insert(path, Payload::Bytes(Box::default()));
    is_new
}

/// A set that only grows. Elements are equal if this version of `T` serializes them alike.
#[derive(Debug, Clone)]
pub struct GSet<T>(PhantomData<fn() -> T>);

impl<T: Wire + Ord> Crdt for GSet<T> {
    type Value = BTreeSet<T>;

    fn type_name() -> String {
        format!("GSet<{}>", full_wire_name::<T>())
    }

    fn read(entries: Entries<'_>) -> Result<Self::Value, DecodeError> {
        ORSet::<T>::read(entries)
    }

    const HAS_SEGMENTS: bool = true;

    fn reencode(segments: &[u8], path: &mut Vec<u8>) -> Option<()> {
        reencode::<T, Flag>(segments, path)
    }
}

impl<T: Wire + Ord> Replicated<'_, GSet<T>> {
    /// Adds an element. Returns `true` if it is new to this replica.
    pub fn insert(&mut self, element: &T) -> bool {
        insert(&mut self.nested(element))
    }

    /// Returns `true` if the set contains the element.
    pub fn contains(&self, element: &T) -> bool {
        self.exists(&self.child(element))
    }
}

/// An observed-remove set: an insertion wins over a concurrent removal. Elements are equal if
/// this version of `T` serializes them alike.
#[derive(Debug, Clone)]
pub struct ORSet<T>(PhantomData<fn() -> T>);

impl<T: Wire + Ord> Crdt for ORSet<T> {
    type Value = BTreeSet<T>;

    fn type_name() -> String {
        format!("ORSet<{}>", full_wire_name::<T>())
    }

    fn read(entries: Entries<'_>) -> Result<Self::Value, DecodeError> {
        children(entries)
            .map(|(element, _)| T::decode_named(element, None))
            .collect()
    }

    const HAS_SEGMENTS: bool = true;

    fn reencode(segments: &[u8], path: &mut Vec<u8>) -> Option<()> {
        reencode::<T, Flag>(segments, path)
    }
}

impl<T: Wire + Ord> Replicated<'_, ORSet<T>> {
    /// Adds an element. Returns `true` if it is new to this replica.
    pub fn insert(&mut self, element: &T) -> bool {
        insert(&mut self.nested(element))
    }

    /// Removes an element. Returns `true` if this replica had it.
    pub fn remove(&mut self, element: &T) -> bool {
        self.nested::<Flag>(element).reset()
    }

    /// Removes all elements that this replica has seen.
    pub fn clear(&mut self) {
        self.reset();
    }

    /// Returns `true` if the set contains the element.
    pub fn contains(&self, element: &T) -> bool {
        self.exists(&self.child(element))
    }
}

/// An observed-remove map whose values are CRDTs. Keys are equal if this version of `K` serializes
/// them alike.
///
/// Removing a key undoes the updates that the replica has seen, and concurrent updates survive. A
/// counter that survives may also keep the earlier updates of the node that changed it
/// concurrently. A key whose value is an empty collection or a disabled flag is absent.
#[derive(Debug, Clone)]
pub struct ORMap<K, V>(PhantomData<fn() -> (K, V)>);

impl<K: Wire + Ord, V: Crdt> Crdt for ORMap<K, V> {
    type Value = BTreeMap<K, V::Value>;

    fn type_name() -> String {
        format!("ORMap<{}, {}>", full_wire_name::<K>(), V::type_name())
    }

    fn read(entries: Entries<'_>) -> Result<Self::Value, DecodeError> {
        children(entries)
            .map(|(key, value)| Ok((K::decode_named(key, None)?, V::read(value)?)))
            .collect()
    }

    const HAS_SEGMENTS: bool = true;

    fn reencode(segments: &[u8], path: &mut Vec<u8>) -> Option<()> {
        reencode::<K, V>(segments, path)
    }
}

impl<K: Wire + Ord, V: Crdt> Replicated<'_, ORMap<K, V>> {
    /// Returns access to the value of a key. Changing the value adds the key.
    pub fn entry(&mut self, key: &K) -> Replicated<'_, V> {
        self.nested(key)
    }

    /// Returns the value of a key, without deserializing the rest of the map.
    pub fn get(&self, key: &K) -> Option<V::Value> {
        let path = self.child(key);
        self.exists(&path).then(|| self.value_at::<V>(&path))
    }

    /// Removes a key. Returns `true` if this replica had it.
    pub fn remove(&mut self, key: &K) -> bool {
        self.entry(key).reset()
    }

    /// Removes all keys that this replica has seen.
    pub fn clear(&mut self) {
        self.reset();
    }
}
