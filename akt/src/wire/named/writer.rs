//! The serializer for the named encoding.

use core::fmt;
use core::time::Duration;
use std::collections::BTreeSet;

use rkyv::ser::{Positional, Writer};

use crate::base::limits::{CBOR_CODEC_DEPTH, WIRE_DEPTH, WIRE_ELEMENT_BYTES};
use crate::wire::contents::comparable;
use crate::wire::named::marks::{MARK, Marking, equal_but_for_marks};
use crate::wire::named::names::{compared, present};
use crate::wire::named::{Arguments, Part, Tag};
use crate::wire::schema_std::RESULT;
use crate::wire::{
    AlignedBuffer, Causes, EncodeError, NamedError, Purpose, ReadBack, Schema, WireFailure,
};

/// The serializer for the named encoding. Used by code that `#[message]` generates.
pub struct NamedWriter<'a> {
    out: &'a mut AlignedBuffer,
    /// The argument names for the outermost tuple.
    arguments: Option<&'static Arguments>,
    depth: usize,
    depth_limit: usize,
    /// The memory that a reader will charge to its budget.
    claimed: usize,
    /// The names of the fields to leave out, at any depth.
    omitted: Option<&'a BTreeSet<String>>,
    marking: Marking,
    fault: Option<EncodeError>,
    /// A codec has written a value, and may have left out a part of it.
    pub(crate) has_coded_value: bool,
    /// Why the store would refuse the value, if the purpose is a snapshot.
    pub(crate) refusals: String,
    /// The encodings of the fields with `skip_serializing`, if the purpose is an inspection.
    pub(in crate::wire) secret_fields: Vec<Vec<u8>>,
}

impl fmt::Debug for NamedWriter<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NamedWriter")
            .field("bytes", &self.out.len())
            .finish_non_exhaustive()
    }
}

impl<'a> NamedWriter<'a> {
    pub(crate) fn new(out: &'a mut AlignedBuffer, arguments: Option<&'static Arguments>) -> Self {
        Self {
            marking: Marking::of(out, arguments),
            out,
            arguments,
            depth: 0,
            depth_limit: WIRE_DEPTH,
            has_coded_value: false,
            refusals: String::new(),
            secret_fields: Vec::new(),
            claimed: 0,
            omitted: None,
            fault: None,
        }
    }

    /// Leaves out all fields with these names.
    #[cfg(feature = "persistence")]
    pub(crate) fn omit(&mut self, names: &'a BTreeSet<String>) {
        self.omitted = Some(names);
    }

    /// Returns the recorded error, if any. The buffer reports size errors separately.
    pub(crate) fn finish(self) -> Result<(), EncodeError> {
        self.fault.map_or(Ok(()), Err)
    }

    /// Records an error, unless there already is one.
    pub(crate) fn fail(&mut self, fault: EncodeError) {
        self.fault.get_or_insert(fault);
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.fault.is_some()
    }

    /// Adds a field's name to the refusal of a check inside it. A position would mean nothing to the sender.
    #[cold]
    pub(crate) fn locate_refusal(&mut self, name: &str) {
        let name = present(name);
        if self.out.purpose() != Purpose::Check || name.parse::<usize>().is_ok() {
            return;
        }
        if let Some(EncodeError::Failed(reason)) = &self.fault {
            self.fault = Some(EncodeError::Located(NamedError::new(reason)));
        }
        if let Some(EncodeError::Located(refusal)) = &mut self.fault {
            refusal.add_field(name);
        }
    }

    pub(crate) fn purpose(&self) -> Purpose {
        self.out.purpose()
    }

    pub(in crate::wire) fn read_back(&self) -> ReadBack {
        self.out.read_back
    }

    /// Records that the output depends on the order inside a value with a codec.
    pub(crate) fn mark_coded_order(&mut self) {
        self.out.has_coded_order = true;
    }

    /// Records that a codec has written a hidden field, which the description of the type may not reveal.
    pub(in crate::wire) fn mark_secret_bytes(&mut self) {
        self.out.value_type = None;
    }

    /// Records that the output contains an internal cause.
    pub(crate) fn mark_cause(&mut self) {
        self.out.causes = Causes::Exposed;
    }

    /// Follows a variant with a status: a `failure`, or else a refusal, whatever it contains.
    #[doc(hidden)]
    pub fn mark_status(&mut self, failure: Option<crate::wire::Failure>) {
        if failure.is_some() {
            self.mark_cause();
        }
        crate::wire::failure::note_variant(failure);
    }

    /// Counts `count` heap-allocated values of type `T`, as a reader will.
    pub(crate) fn claim<T>(&mut self, count: usize) {
        let bytes = size_of::<T>().saturating_mul(count);
        self.claimed = self.claimed.saturating_add(bytes);
    }

    /// Fails if the value is to be read, and exceeds a reader's memory budget.
    pub(crate) fn check_budget(&mut self) {
        // A value that exceeds the buffer's limit is reported as too large instead.
        if self.claimed > WIRE_ELEMENT_BYTES
            && self.out.pos() == self.out.len()
            && matches!(self.purpose(), Purpose::Transfer | Purpose::Storage)
        {
            self.fail(EncodeError::TooLargeInMemory {
                bytes: self.claimed,
                limit: WIRE_ELEMENT_BYTES,
            });
        }
    }

    /// Exempts the next level from the depth limit, if it is the outermost. A list of arguments, a reply's
    /// `Result` and a state thus hold any value that can be sent alone.
    pub(crate) fn open_envelope(&mut self) {
        if self.depth == 0 && self.depth_limit == WIRE_DEPTH {
            self.depth_limit += 1;
        }
    }

    /// Checks or compares the parts of a value with a codec, whose levels count apart from those around
    /// it. Each of them can take a field and a `Some` here.
    pub(crate) fn inside_codec(&mut self, write: impl FnOnce(&mut Self)) {
        let limit = core::mem::replace(&mut self.depth_limit, WIRE_DEPTH + 2 * CBOR_CODEC_DEPTH);
        write(self);
        self.depth_limit = limit;
    }

    /// Takes the names for the current tuple, if it is an argument list.
    pub(crate) fn take_arguments(&mut self) -> Option<&'static Arguments> {
        self.arguments.take()
    }

    #[inline]
    pub(crate) fn raw(&mut self, bytes: &[u8]) {
        // Excess bytes are counted and reported at the end.
        let _ = Writer::<WireFailure>::write(self.out, bytes);
    }

    /// Like [`raw`](Self::raw), but a known length needs no call to copy the bytes.
    #[inline]
    fn array<const N: usize>(&mut self, bytes: [u8; N]) {
        let _ = Writer::<WireFailure>::write(self.out, &bytes);
    }

    #[inline]
    fn tag(&mut self, tag: Tag) {
        self.array([tag as u8]);
    }

    /// Writes a tag, and the version or the count that follows it.
    #[inline]
    fn head(&mut self, tag: Tag, number: u32) {
        let [a, b, c, d] = number.to_le_bytes();
        self.array([tag as u8, a, b, c, d]);
    }

    /// Writes a tag and a count. If that saturates, the value is too large and is rejected at the end.
    fn counted(&mut self, tag: Tag, count: usize) {
        self.head(tag, u32::try_from(count).unwrap_or(u32::MAX));
    }

    #[inline]
    fn name(&mut self, name: &str) {
        self.array(u16::try_from(name.len()).unwrap_or(u16::MAX).to_le_bytes());
        self.raw(name.as_bytes());
    }

    pub(crate) fn nothing(&mut self) {
        self.tag(Tag::Nothing);
    }

    pub(crate) fn truth(&mut self, value: bool) {
        self.tag(if value { Tag::True } else { Tag::False });
    }

    pub(crate) fn unsigned(&mut self, number: u128) {
        self.unsigned_as(Tag::Unsigned, number);
    }

    /// Writes an integer under `tag`, so that a value with a unit is not read as a plain integer.
    fn unsigned_as(&mut self, tag: Tag, number: u128) {
        let bits = u128::BITS - number.leading_zeros();
        self.whole(tag, number.to_le_bytes(), bits.div_ceil(8));
    }

    pub(crate) fn character(&mut self, value: char) {
        self.unsigned_as(Tag::Character, u32::from(value).into());
    }

    pub(crate) fn duration(&mut self, value: Duration) {
        self.unsigned_as(Tag::Duration, value.as_nanos());
    }

    /// Writes a timestamp as the time since the Unix epoch.
    pub(crate) fn moment(&mut self, since: Duration) {
        self.unsigned_as(Tag::Moment, since.as_nanos());
    }

    pub(crate) fn signed(&mut self, number: i128) {
        let same = number.leading_ones().max(number.leading_zeros());
        // One more, for the sign.
        let bits = i128::BITS - same + 1;
        self.whole(Tag::Signed, number.to_le_bytes(), bits.div_ceil(8));
    }

    #[inline]
    fn whole(&mut self, tag: Tag, digits: [u8; 16], length: u32) {
        let length = u8::try_from(length.min(16)).unwrap_or_default();
        let mut bytes = [0; 18];
        let [first, second, rest @ ..] = &mut bytes;
        *first = tag as u8;
        *second = length;
        *rest = digits;
        self.raw(bytes.get(..2 + usize::from(length)).unwrap_or(&bytes));
    }

    pub(crate) fn float(&mut self, number: f64) {
        self.tag(Tag::Float);
        self.array(number.to_le_bytes());
    }

    pub(crate) fn text(&mut self, text: &str) {
        self.counted(Tag::Text, text.len());
        self.raw(text.as_bytes());
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) {
        self.counted(Tag::Bytes, bytes.len());
        self.raw(bytes);
    }

    /// Writes a byte string that holds the value which `write` writes.
    #[cfg(feature = "persistence")]
    pub(crate) fn bytes_of(&mut self, write: impl FnOnce(&mut Self)) {
        self.tag(Tag::Bytes);
        let length = self.leave();
        let start = self.out.pos();
        write(self);
        self.fill(length, self.out.pos() - start);
    }

    pub(crate) fn none(&mut self) {
        self.tag(Tag::None);
    }

    pub(crate) fn some<T: Schema>(&mut self, value: &T) {
        self.some_as(|out| value.put(out));
    }

    pub(crate) fn some_as(&mut self, write: impl FnOnce(&mut Self)) {
        self.tag(Tag::Some);
        self.inside(write);
    }

    pub(crate) fn list<'v, T: Schema>(&mut self, items: impl ExactSizeIterator<Item = &'v T>) {
        self.claim::<T>(items.len());
        self.open_list(items.len());
        items.for_each(|item| self.value(item));
    }

    /// Writes a list whose order has no meaning.
    pub(crate) fn set<'v, T: Schema>(&mut self, items: impl ExactSizeIterator<Item = &'v T>) {
        self.claim::<T>(items.len());
        self.open_list(items.len());
        self.unordered(items, |item, out| out.value(item));
    }

    /// Writes the elements of a map or set, and sorts them if they are to be compared.
    pub(crate) fn unordered<T>(
        &mut self,
        items: impl Iterator<Item = T>,
        write: impl Fn(T, &mut Self),
    ) {
        let mut starts = Vec::new();
        for item in items {
            if self.out.sorts_maps || matches!(self.purpose(), Purpose::Comparison(_)) {
                starts.push(self.out.pos());
            }
            write(item, self);
        }
        self.sort(&starts);
    }

    /// Sorts the elements at the end of the buffer by their bytes.
    fn sort(&mut self, starts: &[usize]) {
        let Some(&first) = starts.first() else {
            return;
        };
        let ends = starts.iter().copied().skip(1).chain([self.out.pos()]);
        let ranges = starts.iter().copied().zip(ends);
        let elements = ranges.map(|(start, end)| self.out.as_slice().get(start..end));
        // Elements are missing only if the value is too large, which is reported at the end.
        let Some(mut elements) = elements.collect::<Option<Vec<_>>>() else {
            return;
        };
        elements.sort_unstable();
        let sorted = elements.concat();
        self.out.rewind(first);
        self.raw(&sorted);
    }

    /// Opens a list whose values follow.
    pub(crate) fn open_list(&mut self, count: usize) {
        self.counted(Tag::List, count);
    }

    pub(crate) fn map<'v, K: Schema, V: Schema>(
        &mut self,
        entries: impl ExactSizeIterator<Item = (&'v K, &'v V)>,
    ) {
        self.claim::<(K, V)>(entries.len());
        self.open_map(entries.len());
        self.unordered(entries, |(key, value), out| {
            out.value(key);
            out.value(value);
        });
    }

    /// Opens a map whose keys and values follow.
    pub(crate) fn open_map(&mut self, count: usize) {
        self.counted(Tag::Map, count);
    }

    /// Writes a nested value.
    pub(crate) fn value<T: Schema>(&mut self, value: &T) {
        self.inside(|this| value.put(this));
    }

    pub(crate) fn inside(&mut self, write: impl FnOnce(&mut Self)) {
        if self.depth >= self.depth_limit {
            // The rest of the value is skipped too, so that the refusal is quick.
            self.depth_limit = 0;
            return self.fail(EncodeError::TooDeep { limit: WIRE_DEPTH });
        }
        self.depth += 1;
        write(self);
        self.depth -= 1;
    }

    /// Writes a struct with its version and fields.
    pub fn structure(&mut self, version: u32, parts: impl FnOnce(&mut PartWriter<'_, 'a>)) {
        self.head(Tag::Structure, version);
        self.parts(parts);
    }

    /// Writes an enum with its version, variant name and fields.
    pub fn variant(
        &mut self,
        version: u32,
        name: &str,
        parts: impl FnOnce(&mut PartWriter<'_, 'a>),
    ) {
        if version == RESULT {
            self.open_envelope();
        }
        self.head(Tag::Variant, version);
        self.name(name);
        self.parts(parts);
    }

    pub(super) fn parts(&mut self, write: impl FnOnce(&mut PartWriter<'_, 'a>)) {
        let count = self.leave();
        let mut parts = PartWriter {
            out: self,
            count: 0,
        };
        write(&mut parts);
        let written = parts.count;
        self.fill(count, written);
    }

    /// Reserves space for a count and returns its offset.
    #[inline]
    fn leave(&mut self) -> usize {
        let place = self.out.pos();
        self.array([0; size_of::<u32>()]);
        place
    }

    /// Fills in a reserved count, unless it is past the buffer's limit.
    #[inline]
    fn fill(&mut self, place: usize, number: usize) {
        let number = u32::try_from(number).unwrap_or(u32::MAX);
        if let Some(place) = self.out.as_mut_slice().get_mut(place..place + 4) {
            place.copy_from_slice(&number.to_le_bytes());
        }
    }
}

/// Writes the fields of a struct or variant.
#[derive(Debug)]
pub struct PartWriter<'w, 'a> {
    out: &'w mut NamedWriter<'a>,
    count: usize,
}

impl PartWriter<'_, '_> {
    /// Writes the next field. Tuple fields are named `0`, `1` and so on.
    pub fn part<T>(&mut self, name: &str, value: &T, part: Part<T>) {
        self.write(name, |out| (part.put)(value, out));
    }

    /// Records the value of a field with `skip_serializing`, which a codec around it would lose.
    #[doc(hidden)]
    pub fn note_secret<T>(&mut self, value: &T, part: Part<T>) {
        if self.purpose() == Purpose::Inspection {
            let encoded = comparable(|out| (part.put)(value, out));
            self.out.secret_fields.push(encoded);
        }
    }

    /// Writes the next field of a message, and marks it if it is set.
    #[doc(hidden)]
    pub fn field<T>(&mut self, name: &str, value: &T, default: Option<fn() -> T>, part: Part<T>) {
        let start = self.value_offset(name);
        self.write(name, |out| (part.put)(value, out));
        match default {
            _ if self.out.marking == Marking::Off => {}
            Some(default) => self.mark_optional(start, &|out| (part.put)(&default(), out)),
            None => self.mark_without_default(start),
        }
    }

    /// Like [`field`](Self::field), for a field that no HTTP response contains.
    #[doc(hidden)]
    pub fn unserved_field<T>(
        &mut self,
        name: &str,
        value: &T,
        default: Option<fn() -> T>,
        part: Part<T>,
    ) {
        let earlier = self.out.out.causes;
        self.field(name, value, default, part);
        let causes = &mut self.out.out.causes;
        *causes = earlier.max((*causes).min(Causes::Skipped));
    }

    /// Writes a field that is already encoded, with its mark.
    #[cfg(feature = "persistence")]
    pub(super) fn copy(&mut self, field: &super::value::Field<'_>) {
        let start = self.value_offset(field.names);
        self.write(field.names, |out| out.raw(field.value));
        if field.is_set {
            self.mark(start);
        }
    }

    pub(super) fn purpose(&self) -> Purpose {
        self.out.purpose()
    }

    /// Returns the offset at which the value of the next field will begin, if it has this name.
    pub(super) fn value_offset(&self, name: &str) -> usize {
        self.out.out.pos() + size_of::<u16>() + name.len() + size_of::<u32>()
    }

    fn mark_optional(&mut self, start: usize, write_default: &dyn Fn(&mut NamedWriter<'_>)) {
        if self.differs_from(start, write_default) {
            self.mark(start);
        }
    }

    /// An option and a unit value need no declared default.
    #[inline]
    fn mark_without_default(&mut self, start: usize) {
        let tag = self.out.out.as_slice().get(start).copied();
        let is_set = match tag.and_then(Tag::from_byte) {
            Some(Tag::None | Tag::Nothing) => false,
            Some(Tag::Some) => true,
            _ => self.out.marking == Marking::All,
        };
        if is_set {
            self.mark(start);
        }
    }

    /// Marks the field whose value begins at `start`, right after its length.
    #[inline]
    fn mark(&mut self, start: usize) {
        if let Some(last) = self.out.out.as_mut_slice().get_mut(start - 1) {
            *last |= MARK;
        }
    }

    /// Returns `true` unless the last value, which begins at `start`, equals a default.
    ///
    /// It compares encodings, because a type need not implement `PartialEq`. The default is written behind
    /// the value and removed again, which needs no allocation. The value is not encoded again, which would
    /// take a stream a second time.
    pub(super) fn differs_from(
        &mut self,
        start: usize,
        write_default: &dyn Fn(&mut NamedWriter<'_>),
    ) -> bool {
        let buffer = &mut *self.out.out;
        let end = buffer.pos();
        // Rewinding would hide that the value exceeds the buffer's limit.
        if end > buffer.len() {
            return true;
        }
        let causes = buffer.causes;
        let mut writer = NamedWriter::new(buffer, None);
        writer.marking = Marking::Off;
        write_default(&mut writer);

        let is_whole = writer.finish().is_ok() && buffer.pos() == buffer.len();
        let written = buffer.as_slice().get(start..).unwrap_or_default();
        let is_default = written
            .split_at_checked(end.saturating_sub(start))
            .is_some_and(|(value, default)| is_whole && equal_but_for_marks(value, default));
        buffer.rewind(end);
        buffer.causes = causes;
        !is_default
    }

    pub(crate) fn write(&mut self, name: &str, write: impl FnOnce(&mut NamedWriter<'_>)) {
        if let Some(field) = self.open_field(name) {
            self.out.inside(write);
            self.close_field(name, field);
        }
    }

    /// Writes what precedes a field's value, unless the field is omitted. This is not compiled for each field.
    fn open_field(&mut self, name: &str) -> Option<OpenField> {
        let omitted = self.out.omitted;
        if omitted.is_some_and(|names| names.contains(present(name))) {
            return None;
        }
        self.count += 1;
        let is_comparison = matches!(self.purpose(), Purpose::Comparison(_));
        self.out
            .name(if is_comparison { compared(name) } else { name });
        Some(OpenField {
            length_at: self.out.leave(),
            had_failed: self.out.has_failed(),
        })
    }

    fn close_field(&mut self, name: &str, field: OpenField) {
        if self.out.has_failed() && !field.had_failed {
            self.out.locate_refusal(name);
        }
        let start = field.length_at + size_of::<u32>();
        self.out.fill(field.length_at, self.out.out.pos() - start);
    }
}

/// A field whose value is being written.
#[derive(Clone, Copy)]
struct OpenField {
    length_at: usize,
    /// The writer had an error before this field.
    had_failed: bool,
}
