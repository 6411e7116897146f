//! Types whose writes replace the whole value. They differ in how they read concurrent writes.

use std::marker::PhantomData;

use crate::actor::full_wire_name;
use crate::crdt::proto::state::Entry;
use crate::crdt::types::{Crdt, Entries, Replicated};
use crate::wire::{DecodeError, Wire};

/// A boolean that starts disabled. Enabling wins over concurrent disabling.
#[derive(Debug, Clone)]
pub struct Flag(());

impl Crdt for Flag {
    type Value = bool;

    fn type_name() -> String {
        "Flag".into()
    }

    fn read(entries: Entries<'_>) -> Result<bool, DecodeError> {
        Ok(!entries.all.is_empty())
    }
}

impl Replicated<'_, Flag> {
    /// Sets the flag to `true`.
    pub fn enable(&mut self) {
        self.replace(&[]);
    }

    /// Sets the flag to `false`.
    pub fn disable(&mut self) {
        self.reset();
    }
}

/// A last-writer-wins register, ordered by a hybrid logical clock.
///
/// A write wins over every write that its replica has seen, even if the node's clock is behind.
#[derive(Debug, Clone)]
pub struct LWWRegister<T>(PhantomData<fn() -> T>);

/// Splits an entry into its timestamp and value. A timestamp has 48 bits of milliseconds and a
/// 16-bit logical counter.
fn stamped(entry: &Entry) -> Option<(u64, &[u8])> {
    let (timestamp, value) = entry.bytes().split_first_chunk()?;
    Some((u64::from_le_bytes(*timestamp), value))
}

impl<T: Wire> Crdt for LWWRegister<T> {
    type Value = Option<T>;

    fn type_name() -> String {
        format!("LWWRegister<{}>", full_wire_name::<T>())
    }

    fn read(entries: Entries<'_>) -> Result<Self::Value, DecodeError> {
        let last = entries.all.iter().copied().filter_map(stamped).max();
        last.map(|(_, value)| T::decode_named(value, None))
            .transpose()
    }
}

impl<T: Wire> Replicated<'_, LWWRegister<T>> {
    /// Replaces the value.
    pub fn set(&mut self, value: &T) {
        let physical = u64::try_from(self.transaction.now.as_millis() << 16).unwrap_or(u64::MAX);
        let seen = self.entries(&self.path).into_iter().filter_map(stamped);
        let timestamp = seen.fold(physical, |next, (seen, _)| next.max(seen.saturating_add(1)));
        self.replace(&[&timestamp.to_le_bytes(), self.encode(value).as_slice()].concat());
    }
}

/// A multi-value register. A read returns all concurrent writes, in the same order on every node.
#[derive(Debug, Clone)]
pub struct MVRegister<T>(PhantomData<fn() -> T>);

impl<T: Wire> Crdt for MVRegister<T> {
    type Value = Vec<T>;

    fn type_name() -> String {
        format!("MVRegister<{}>", full_wire_name::<T>())
    }

    fn read(entries: Entries<'_>) -> Result<Self::Value, DecodeError> {
        entries
            .all
            .iter()
            .map(|entry| T::decode_named(entry.bytes(), None))
            .collect()
    }
}

impl<T: Wire> Replicated<'_, MVRegister<T>> {
    /// Replaces all values that this replica has seen.
    pub fn set(&mut self, value: &T) {
        self.replace(self.encode(value).as_slice());
    }
}

/// A state-based CRDT of your own, for use as [`Custom<T>`].
pub trait Merge: Wire + Default {
    /// Merges `other` into `self`. Must be commutative, associative and idempotent.
    fn merge(&mut self, other: Self);
}

/// A value whose concurrent writes are combined by [`Merge`].
///
/// Each update sends the whole value. Split a large one over the keys of an
/// [`ORMap`](crate::crdt::ORMap).
#[derive(Debug, Clone)]
pub struct Custom<T>(PhantomData<fn() -> T>);

impl<T: Merge> Crdt for Custom<T> {
    type Value = T;

    fn type_name() -> String {
        format!("Custom<{}>", full_wire_name::<T>())
    }

    fn read(entries: Entries<'_>) -> Result<T, DecodeError> {
        let mut values = MVRegister::<T>::read(entries)?.into_iter();
        let mut merged = values.next().unwrap_or_default();
        values.for_each(|value| merged.merge(value));
        Ok(merged)
    }
}

impl<T: Merge> Replicated<'_, Custom<T>> {
    /// Merges `value` into the current value.
    pub fn merge(&mut self, mut value: T) {
        if self.exists(&self.path) {
            value.merge(self.value());
        }
        self.replace(self.encode(&value).as_slice());
    }
}
