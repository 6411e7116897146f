//! The replicated data types. Each defines how to read and write the entries under a path.

mod collection;
mod counter;
mod register;

use std::any::TypeId;
use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use crate::cluster::service::framing::put_bytes;
use crate::crdt::error::CrdtError;
use crate::crdt::key::Key;
use crate::crdt::proto::state::{EMPTY, Entry, Payload, State};
use crate::crdt::proto::transaction::Transaction;
use crate::wire::{AlignedBuffer, DecodeError, Purpose, Wire, stable_id};

pub use collection::{GSet, ORMap, ORSet};
pub use counter::{GCounter, PNCounter};
pub use register::{Custom, Flag, LWWRegister, MVRegister, Merge};

/// A replicated data type. This trait is sealed; implement [`Merge`] to add your own type.
pub trait Crdt: Send + Sync + 'static {
    /// The plain value that a read returns. A key that was never written has the default value.
    type Value: Default + Send + 'static;

    /// Returns the name that identifies the type on other nodes and in snapshots.
    #[doc(hidden)]
    fn type_name() -> String;

    #[doc(hidden)]
    fn read(entries: Entries<'_>) -> Result<Self::Value, DecodeError>;

    /// Whether the paths under a value have set elements or map keys.
    #[doc(hidden)]
    const HAS_SEGMENTS: bool = false;

    /// Appends the segments as this version of their types serializes them. Returns `None` if it
    /// cannot read them.
    #[doc(hidden)]
    fn reencode(_segments: &[u8], _path: &mut Vec<u8>) -> Option<()> {
        Some(())
    }
}

/// The entries of a value, sorted by path and dot. Not exported, which seals [`Crdt`].
#[derive(Debug, Clone, Copy)]
pub struct Entries<'a> {
    all: &'a [&'a Entry],
    /// The length of the value's own path.
    depth: usize,
}

/// Access to a value of type `T` during a [read](crate::crdt::Replicator::read) or an
/// [update](crate::crdt::Replicator::update).
///
/// If a method fails, for example to serialize its argument, the read or update returns the error
/// and none of its changes apply.
pub struct Replicated<'a, T> {
    base: &'a State,
    transaction: &'a mut Transaction,
    path: Vec<u8>,
    marker: PhantomData<fn() -> T>,
}

/// Runs `access` on a key's state, and returns its result and the delta of its changes.
pub(super) fn transact<T: Crdt, R>(
    key: &Key<T>,
    base: &State,
    writer: u128,
    now: Duration,
    access: impl FnOnce(&mut Replicated<'_, T>) -> R,
) -> Result<(R, State), CrdtError> {
    let mut transaction = Transaction::new(base, writer, now);
    let root = stable_id(&key.type_name).to_le_bytes();
    if T::HAS_SEGMENTS {
        transaction.aliases = base.aliases(TypeId::of::<T>(), &|stored| {
            let mut path = root.to_vec();
            T::reencode(stored.strip_prefix(&root)?, &mut path)?;
            Some(path)
        });
    }
    let result = access(&mut Replicated {
        base,
        transaction: &mut transaction,
        path: root.into(),
        marker: PhantomData,
    });
    Ok((result, transaction.finish(base, &key.type_name)?))
}

impl<T: Crdt> Replicated<'_, T> {
    /// Returns the whole value, including the changes made so far.
    #[must_use]
    pub fn value(&self) -> T::Value {
        self.value_at::<T>(&self.path)
    }

    /// Returns `true` if this replica has no state of the key.
    pub(super) fn is_absent(&self) -> bool {
        *self.base == EMPTY
    }

    fn value_at<V: Crdt>(&self, path: &[u8]) -> V::Value {
        let all = &self.entries(path);
        let depth = path.len();
        V::read(Entries { all, depth }).unwrap_or_else(|error| {
            self.transaction.fail(error.into());
            V::Value::default()
        })
    }

    fn entries<'a>(&'a self, path: &'a [u8]) -> Vec<&'a Entry> {
        let mut entries: Vec<_> = self.transaction.under(self.base, path).collect();
        entries.sort();
        entries
    }

    fn exists(&self, path: &[u8]) -> bool {
        self.transaction.under(self.base, path).next().is_some()
    }

    /// Uses the named encoding, which other versions of the type can read. A value that does not read back
    /// is refused, because it would make its whole key unreadable.
    fn encode(&self, value: &impl Wire) -> AlignedBuffer {
        let mut out = AlignedBuffer::new().with_purpose(Purpose::Storage);
        // The bytes of an element or key are its path, which must be the same in every release.
        out.marking = Some(crate::wire::Marking::Off);
        if let Err(error) = value.encode_named(None, &mut out) {
            self.transaction.fail(error.into());
        }
        out
    }

    /// Returns the path of a set element or map key.
    fn child(&self, element: &impl Wire) -> Vec<u8> {
        let mut path = self.path.clone();
        put_bytes(&mut path, self.encode(element).as_slice());
        path
    }

    fn nested<V>(&mut self, element: &impl Wire) -> Replicated<'_, V> {
        Replicated {
            path: self.child(element),
            base: self.base,
            transaction: self.transaction,
            marker: PhantomData,
        }
    }

    /// Removes the entries that this replica has seen. Returns `true` if there were any.
    fn reset(&mut self) -> bool {
        self.transaction.clear(self.base, &self.path)
    }

    /// Like [`reset`](Self::reset), but then adds one entry.
    fn replace(&mut self, bytes: &[u8]) -> bool {
        let existed = self.reset();
        self.transaction
            .insert(&self.path, Payload::Bytes(bytes.into()));
        existed
    }
}

impl<T: Crdt> fmt::Debug for Replicated<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Replicated<{}>", T::type_name())
    }
}
