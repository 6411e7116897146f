//! Records which arguments a call sets, so that a host can tell whether it may skip an unknown one.
//!
//! Only the caller knows the default of a new argument, and only the host knows which arguments its
//! handler has. So the caller appends a note to the argument list, which decoding skips, and the
//! host compares the note with its own names.
//!
//! ```text
//! note = required:u16 optional:u16 unused:u8      one bit for each position in the list
//! ```
//!
//! Stored calls have the last byte, which akt 0.1.5 used as a flag. It is written as 0, and never read.

use super::names::{meet, shown};
use super::value::Record;
use super::{Arguments, NamedWriter, PartWriter, Tag, part_of};
use crate::wire::{Purpose, Schema};

/// The name of the note.
pub(super) const SET_ARGUMENTS: &str = "akt.set";

/// The tag and the length of the note's value.
const HEAD: [u8; 5] = [Tag::Bytes as u8, 5, 0, 0, 0];

/// The positions of the arguments that a call sets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Positions {
    /// Those without a default.
    required: u16,
    /// Those whose value differs from their default.
    optional: u16,
}

/// Writes an argument list, and then its note.
pub(crate) struct ArgumentWriter<'p, 'w, 'a> {
    parts: &'p mut PartWriter<'w, 'a>,
    arguments: &'static Arguments,
    position: usize,
    set: Positions,
}

impl<'p, 'w, 'a> ArgumentWriter<'p, 'w, 'a> {
    pub(crate) fn new(parts: &'p mut PartWriter<'w, 'a>, arguments: &'static Arguments) -> Self {
        Self {
            parts,
            arguments,
            position: 0,
            set: Positions::default(),
        }
    }

    /// Writes the next argument.
    pub(crate) fn write<T: Schema>(&mut self, value: &T) {
        let names = self.arguments.names.get(self.position).copied();
        let names = names.unwrap_or_default();
        let start = self.parts.value_offset(names);
        self.parts.part(names, value, part_of());

        if self.has_note() {
            match self.arguments.default_of::<T>(names) {
                Some(default) => self.note_optional(start, &|out| default.put(out)),
                None => self.note_required(),
            }
        }
        self.position += 1;
    }

    /// A comparison has no note, because its bytes must match those of the stored idempotency keys.
    fn has_note(&self) -> bool {
        let is_read = matches!(self.parts.purpose(), Purpose::Transfer | Purpose::Storage);
        self.arguments.is_of_handler && is_read
    }

    /// A new argument needs a default, so a stored call that outlives a required one has met a release
    /// that removed it. That call must not wait.
    fn note_required(&mut self) {
        if self.parts.purpose() == Purpose::Transfer {
            self.set.required |= 1 << self.position;
        }
    }

    fn note_optional(&mut self, start: usize, write_default: &dyn Fn(&mut NamedWriter<'_>)) {
        if self.parts.differs_from(start, write_default) {
            self.set.optional |= 1 << self.position;
        }
    }

    /// Appends the note, unless the call sets nothing.
    pub(crate) fn finish(self) {
        if self.set == Positions::default() {
            return;
        }
        self.parts.write(SET_ARGUMENTS, |out| {
            out.raw(&HEAD);
            out.raw(&self.set.required.to_le_bytes());
            out.raw(&self.set.optional.to_le_bytes());
            out.raw(&[0]);
        });
    }
}

/// The arguments that an encoded call sets.
pub(crate) struct SetArguments<'a> {
    list: Record<'a>,
    set: Positions,
}

impl<'a> SetArguments<'a> {
    /// Returns `None` if the call sets nothing, is malformed, or was stored before akt 0.1.5.
    pub(crate) fn read(encoded: &'a [u8]) -> Option<Self> {
        let list = Record::parse(encoded)?;
        let mut fields = list.fields.iter();
        let note = fields.rfind(|field| field.names == SET_ARGUMENTS)?.value;
        let (required, rest) = note.strip_prefix(&HEAD)?.split_first_chunk()?;
        let (optional, _unused) = rest.split_first_chunk()?;
        Some(Self {
            list,
            set: Positions {
                required: u16::from_le_bytes(*required),
                optional: u16::from_le_bytes(*optional),
            },
        })
    }

    /// Returns the name of an argument that is set, and that is not one of `known`.
    pub(crate) fn first_unknown(&self, known: &Arguments) -> Option<&'a str> {
        let mut set = self.names();
        let unknown = set.find(|names| !known.names.iter().any(|known| meet(known, names)));
        unknown.map(shown)
    }

    fn names(&self) -> impl Iterator<Item = &'a str> {
        let positions = self.set.required | self.set.optional;
        let fields = (0..u16::BITS).zip(&self.list.fields);
        let set = fields.filter(move |(position, _)| positions & (1 << position) != 0);
        set.map(|(_, field)| field.names)
    }
}
