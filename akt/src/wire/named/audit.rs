//! Records how a stored value differs from the type that reads it.

use core::cell::{Cell, RefCell};
use std::collections::{BTreeSet, HashMap, HashSet};

use super::marks::Unmarked;
use super::names::present;
use super::value::Value;
use super::{METADATA_PREFIX, NamedWriter, split_options};
use crate::base::identity::LocalHash;
use crate::wire::coded::ErasedCodec;
use crate::wire::{AlignedBuffer, Schema};

/// Identifies a value in the input by the address of its first byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Position(usize);

impl Position {
    pub(super) fn of(value: &[u8]) -> Self {
        Self(value.as_ptr().addr())
    }
}

/// A hash of a value as the current code encodes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Digest(LocalHash);

impl Digest {
    pub(super) fn of(encoded: &[u8]) -> Self {
        Self(LocalHash::of(encoded))
    }

    /// Hashes a value in the named encoding, whatever its marks and the order of its maps.
    pub(super) fn of_encoded(value: &[u8]) -> Self {
        Self::of(&Unmarked::SORTED.of(value))
    }
}

/// The digests by which an element of a list is recognized.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Outline {
    pub(super) whole: Digest,
    /// One for each field of a struct, variant or tuple that has several. A newtype has those of its content.
    pub(super) fields: Vec<Digest>,
}

impl Outline {
    pub(super) fn of(value: &[u8]) -> Self {
        let value = Unmarked::SORTED.of(value);
        // Equal values in different fields or variants must have different digests.
        let mut path = Vec::new();
        let mut parts = vec![value.as_slice()];
        while let [only] = *parts.as_slice() {
            parts = match Value::parse(split_options(only).1) {
                Value::Record(record) => {
                    path.extend_from_slice(record.head);
                    record.fields.iter().map(|field| field.value).collect()
                }
                Value::List(values) => values,
                Value::Map(_) | Value::Bytes(_) | Value::Other => Vec::new(),
            };
        }
        let digest = |(index, part): (usize, &[u8])| {
            Digest::of(&[path.as_slice(), &index.to_le_bytes(), part].concat())
        };
        Self {
            whole: Digest::of(&value),
            fields: parts.into_iter().enumerate().map(digest).collect(),
        }
    }

    pub(super) fn of_value<T: Schema>(value: &T) -> Self {
        let mut out = AlignedBuffer::new();
        // A value that fails to encode cannot be saved either, so its outline is never used.
        value.put(&mut NamedWriter::new(&mut out, None));
        Self::of(out.as_slice())
    }
}

/// What a reader found. Unless it is [`detailed`](Self::detailed), it only counts unknown fields.
#[derive(Debug, Default)]
pub(super) struct Audit {
    /// The number of fields that were seen but not read.
    unread: Cell<usize>,
    /// The names of the fields that took a default.
    missing: RefCell<BTreeSet<String>>,
    details: Option<RefCell<Details>>,
    /// Whether it also covers the entries of a plain collection that becomes a durable one.
    pub(super) covers_entries: bool,
}

/// Where the unknown fields are, and how to recognize the values that contain them.
#[derive(Debug, Default)]
pub(super) struct Details {
    /// The values of the fields that were not read.
    pub(super) unread: HashSet<Position>,
    /// The values of the fields that were decoded, as opposed to dropped on purpose.
    pub(super) decoded: HashSet<Position>,
    /// The values of the fields that `drop_fields` names.
    pub(super) dropped: HashSet<Position>,
    /// The elements of each list, and the keys of each map, that contains unknown fields.
    pub(super) collections: HashMap<Position, Vec<Outline>>,
    /// The values of which a codec ignored a part.
    pub(super) coded: HashMap<Position, CodedValue>,
    /// All names in the `drop_fields` of the types that were read. They also apply inside codecs.
    pub(super) dropped_names: BTreeSet<String>,
}

/// A value of which a codec has ignored a part.
#[derive(Debug, Clone)]
pub(super) struct CodedValue {
    pub(super) codec: ErasedCodec,
    pub(super) stored: Vec<u8>,
    /// The value as the current code encodes it.
    pub(super) known: Vec<u8>,
}

impl PartialEq for CodedValue {
    fn eq(&self, other: &Self) -> bool {
        self.stored == other.stored
    }
}

impl Audit {
    pub(super) fn detailed() -> Self {
        Self {
            details: Some(RefCell::default()),
            ..Self::default()
        }
    }

    pub(super) fn unread(&self) -> usize {
        self.unread.get()
    }

    pub(super) fn take_missing(&self) -> BTreeSet<String> {
        self.missing.take()
    }

    pub(super) fn into_details(self) -> Details {
        self.details.unwrap_or_default().into_inner()
    }

    pub(super) fn field_seen(&self, names: &str, value: &[u8]) {
        if names.starts_with(METADATA_PREFIX) {
            return;
        }
        self.unread.update(|unread| unread.wrapping_add(1));
        if let Some(details) = &self.details {
            details.borrow_mut().unread.insert(Position::of(value));
        }
    }

    pub(super) fn field_decoded(&self, value: &[u8]) {
        self.field_discarded(value);
        if let Some(details) = &self.details {
            details.borrow_mut().decoded.insert(Position::of(value));
        }
    }

    pub(super) fn field_discarded(&self, value: &[u8]) {
        self.unread.update(|unread| unread.wrapping_sub(1));
        if let Some(details) = &self.details {
            details.borrow_mut().unread.remove(&Position::of(value));
        }
    }

    pub(super) fn field_dropped(&self, value: &[u8]) {
        if let Some(details) = &self.details {
            details.borrow_mut().dropped.insert(Position::of(value));
        }
    }

    pub(super) fn field_missing(&self, names: &str) {
        let mut missing = self.missing.borrow_mut();
        if !missing.contains(present(names)) {
            missing.insert(present(names).to_owned());
        }
    }

    /// Records a list or map, if it contains unknown fields. `start` was taken before reading it.
    pub(super) fn collection_read(&self, start: Mark, outlines: &dyn Fn() -> Vec<Outline>) {
        if let Some(details) = &self.details
            && self.unread() != start.unread
        {
            let outlines = outlines();
            details
                .borrow_mut()
                .collections
                .insert(start.position, outlines);
        }
    }

    pub(super) fn names_dropped(&self, names: &[&str]) {
        if let Some(details) = &self.details {
            let names = names.iter().map(|name| (*name).to_owned());
            details.borrow_mut().dropped_names.extend(names);
        }
    }

    /// Records a value if its codec, which now encodes it as `known`, has ignored a part of it.
    #[cfg(any(feature = "cluster", feature = "persistence"))]
    pub(super) fn codec_read(
        &self,
        start: Mark,
        codec: ErasedCodec,
        stored: &[u8],
        known: Vec<u8>,
    ) {
        if !super::unknown::has_ignored_part(codec.structure, stored, &known) {
            return;
        }
        self.unread.update(|unread| unread.wrapping_add(1));
        if let Some(details) = &self.details {
            let value = CodedValue {
                codec,
                stored: stored.to_vec(),
                known,
            };
            details.borrow_mut().coded.insert(start.position, value);
        }
    }
}

/// The state of an audit before a value is read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mark {
    pub(super) position: Position,
    pub(super) unread: usize,
}
