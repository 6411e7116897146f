//! The deserializer for the named encoding. Input is untrusted: it must not cause a panic, and
//! allocations are bounded by its size and by a fixed budget for elements.

use core::any::type_name;
use core::cell::Cell;
use core::fmt;
use core::time::Duration;

use crate::base::limits::{WIRE_DEPTH, WIRE_ELEMENT_BYTES};
use crate::wire::named::audit::{Audit, Mark, Outline, Position};
use crate::wire::named::differences::Record;
use crate::wire::named::marks::split_length;
use crate::wire::named::names::{REDACTED, agree, meet, present};
use crate::wire::named::{Arguments, Part, Tag, split_options};
use crate::wire::schema_std::{RESULT, RESULTS};
use crate::wire::{CodecError, Schema};

/// An error from reading a value in the named encoding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedError(Box<Unreadable>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Unreadable {
    reason: Box<str>,
    /// The fields around the value, from the innermost to the outermost.
    fields: Vec<Box<str>>,
    is_newer: bool,
    /// The reason may contain a part of the value.
    quotes_value: bool,
}

/// Writes the error as ``"`order`: `discount`: the reason"``.
impl fmt::Display for NamedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for field in self.path() {
            write!(f, "`{field}`: ")?;
        }
        f.write_str(self.reason())
    }
}

impl std::error::Error for NamedError {}

/// The length at which an error stops adding context, since the sender controls the nesting depth.
const TEXT_BYTES: usize = 256;

/// Returns the memory budget for the elements of one message.
pub(crate) fn room() -> Cell<usize> {
    Cell::new(WIRE_ELEMENT_BYTES)
}

impl NamedError {
    pub(crate) fn new(why: impl fmt::Display) -> Self {
        Self(Box::new(Unreadable {
            reason: why.to_string().into(),
            fields: Vec::new(),
            is_newer: false,
            quotes_value: false,
        }))
    }

    /// Returns the names of the fields that lead to the value, from the outermost one.
    pub(crate) fn path(&self) -> impl Iterator<Item = &str> {
        self.0.fields.iter().rev().map(|field| &**field)
    }

    /// Returns what is wrong with the value.
    pub(crate) fn reason(&self) -> &str {
        &self.0.reason
    }

    /// Returns `true` if the value is well formed, but has a later version or an unknown variant.
    #[cfg(feature = "persistence")]
    pub(crate) fn is_newer(&self) -> bool {
        self.0.is_newer
    }

    fn newer_if(mut self, is_newer: bool) -> Self {
        self.0.is_newer = is_newer;
        self
    }

    fn quoting_value(mut self) -> Self {
        self.0.quotes_value = true;
        self
    }

    /// Wraps a codec's error.
    #[cold]
    pub(crate) fn of_codec(error: impl fmt::Display) -> Self {
        let error = Self::new(error);
        // serde reports this only as text.
        let is_newer = error.reason().contains("unknown variant `");
        error.newer_if(is_newer).quoting_value()
    }

    /// The input is truncated or malformed.
    #[cold]
    fn broken() -> Self {
        Self::new("malformed data")
    }

    #[cold]
    fn too_deep() -> Self {
        Self::new(format_args!(
            "value nested too deeply (limit {WIRE_DEPTH} levels)"
        ))
    }

    #[cold]
    fn instead(wanted: &str, found: Tag) -> Self {
        Self::new(format_args!("expected {wanted}, found {}", found.name()))
    }

    /// The value has the right kind but is out of range.
    #[cold]
    pub(crate) fn beyond<T>(number: impl fmt::Display) -> Self {
        Self::new(format_args!("{number} does not fit `{}`", type_name::<T>())).quoting_value()
    }

    #[cold]
    fn missing(name: &str) -> Self {
        let name = present(name);
        Self::new(format_args!("`{name}` is missing and has no `#[default]`"))
    }

    /// The declared versions differ.
    #[cold]
    fn version(theirs: u32, ours: u32) -> Self {
        if theirs == RESULT {
            return Self::new("expected a message, found a `Result`");
        }
        let remedy = if theirs > ours {
            "upgrade the nodes that read it before those that write it"
        } else {
            "declare the older version with `from(…)`"
        };
        Self::new(format_args!(
            "expected version {ours}, found version {theirs}: {remedy}"
        ))
        .newer_if(theirs > ours)
    }

    /// Creates an error for an unknown enum variant.
    #[cold]
    #[must_use]
    pub fn unknown_variant(name: &str) -> Self {
        let name: String = present(name).chars().take(64).collect();
        Self::new(format_args!("unknown variant `{name}`")).newer_if(true)
    }

    #[cold]
    fn within(mut self, name: &str) -> Self {
        if self.0.quotes_value && name.contains(REDACTED) {
            self.0.reason = "the redacted value does not fit its type".into();
            self.0.fields.clear();
        }
        let path: usize = self.path().map(|field| field.len() + "``: ".len()).sum();
        if path + self.reason().len() <= TEXT_BYTES {
            self.add_field(present(name));
        }
        self
    }

    /// Adds the name of the field that contains what the error describes so far.
    pub(super) fn add_field(&mut self, name: &str) {
        self.0.fields.push(name.into());
    }
}

/// The deserializer for the named encoding. Used by code that `#[message]` generates.
#[derive(Debug)]
pub struct NamedReader<'a> {
    rest: &'a [u8],
    /// The argument names for the outermost tuple.
    arguments: Option<&'static Arguments>,
    depth: usize,
    /// The remaining memory budget; see [`room`].
    room: &'a Cell<usize>,
    /// Set while a stored state is read.
    audit: Option<&'a Audit>,
}

impl<'a> NamedReader<'a> {
    /// Marks fields inside the next value, which has a codec, as dropped on purpose.
    #[doc(hidden)]
    pub fn discard_in_codec(&self, names: &[&str]) {
        if let Some(audit) = self.audit {
            audit.names_dropped(names);
        }
    }

    pub(crate) fn take_rest(&mut self) -> &'a [u8] {
        core::mem::take(&mut self.rest)
    }

    pub(crate) fn new(
        bytes: &'a [u8],
        arguments: Option<&'static Arguments>,
        room: &'a Cell<usize>,
    ) -> Self {
        Self {
            rest: bytes,
            arguments,
            depth: 0,
            room,
            audit: None,
        }
    }

    /// Reads the whole of a stored value. It fit in memory when it was written, so the budget that
    /// protects against peers does not apply.
    #[cfg(feature = "persistence")]
    pub(crate) fn read_stored(
        bytes: &[u8],
        read: super::unknown::Read<'_>,
    ) -> Result<(), NamedError> {
        Self::read_audited(bytes, None, read)
    }

    #[cfg(any(feature = "cluster", feature = "persistence"))]
    pub(super) fn read_audited(
        bytes: &[u8],
        audit: Option<&Audit>,
        read: super::unknown::Read<'_>,
    ) -> Result<(), NamedError> {
        let room = Cell::new(usize::MAX);
        let mut reader = NamedReader::new(bytes, None, &room);
        reader.audit = audit;
        read(&mut reader)?;
        reader
            .rest
            .is_empty()
            .then_some(())
            .ok_or_else(NamedError::broken)
    }

    /// Reads `bytes`, a part of the input that holds entries. Their unknown fields are not the state's.
    #[cfg(feature = "persistence")]
    pub(crate) fn read_entries(
        &self,
        bytes: &[u8],
        read: super::unknown::Read<'_>,
    ) -> Result<(), NamedError> {
        Self::read_audited(bytes, self.audit.filter(|audit| audit.covers_entries), read)
    }

    /// Applies `drop_fields` to the next value, which an earlier version of the type has already read.
    #[doc(hidden)]
    #[cfg_attr(
        not(any(feature = "cluster", feature = "persistence")),
        allow(unused_variables)
    )]
    pub fn note_dropped(&self, names: &[&str]) {
        #[cfg(any(feature = "cluster", feature = "persistence"))]
        if let Some(record) = super::inspect::composite(self.rest) {
            for field in record.fields {
                if names.iter().any(|name| meet(field.names, name)) {
                    super::differences::note_read_later(field.value);
                    if let Some(audit) = self.audit {
                        audit.field_dropped(field.value);
                    }
                }
            }
        }
    }

    /// Reads the whole of `bytes` as one value.
    pub(crate) fn read<T: Schema>(
        bytes: &[u8],
        arguments: Option<&'static Arguments>,
    ) -> Result<T, NamedError> {
        let room = room();
        let mut reader = NamedReader::new(bytes, arguments, &room);
        let value = T::take(&mut reader)?;
        if reader.rest.is_empty() {
            Ok(value)
        } else {
            Err(NamedError::broken())
        }
    }

    pub(crate) fn take_arguments(&mut self) -> Option<&'static Arguments> {
        self.arguments.take()
    }

    /// Returns the audit, if there is one, and its state before the next value.
    fn mark(&self) -> Option<(&'a Audit, Mark)> {
        let audit = self.audit?;
        let mark = Mark {
            position: Position::of(split_options(self.rest).1),
            unread: audit.unread(),
        };
        Some((audit, mark))
    }

    /// Reads the output of a codec. `encode` is used only for a stored state, to find what the codec has ignored.
    #[cfg_attr(
        not(any(feature = "cluster", feature = "persistence")),
        allow(unused_variables)
    )]
    pub(in crate::wire) fn coded<T>(
        &mut self,
        decode: fn(&[u8]) -> Result<T, CodecError>,
        encode: fn(&T) -> Option<Vec<u8>>,
        codec: crate::wire::coded::ErasedCodec,
    ) -> Result<T, NamedError> {
        let start = self.mark();
        let stored = self.bytes()?;
        let value = decode(&stored).map_err(NamedError::of_codec)?;
        #[cfg(any(feature = "cluster", feature = "persistence"))]
        if let Some((audit, start)) = start
            && let Some(known) = encode(&value)
        {
            audit.codec_read(start, codec, &stored, known);
        }
        Ok(value)
    }

    /// Takes the next value without decoding it.
    #[cfg(feature = "persistence")]
    pub(crate) fn encoded_value(&mut self) -> Result<&'a [u8], NamedError> {
        let value = super::value::Cursor(self.rest).value();
        self.raw(value.ok_or_else(NamedError::broken)?.len())
    }

    fn raw(&mut self, length: usize) -> Result<&'a [u8], NamedError> {
        let (taken, rest) = self
            .rest
            .split_at_checked(length)
            .ok_or_else(NamedError::broken)?;
        self.rest = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], NamedError> {
        let (taken, rest) = self
            .rest
            .split_first_chunk::<N>()
            .ok_or_else(NamedError::broken)?;
        self.rest = rest;
        Ok(*taken)
    }

    fn count(&mut self) -> Result<usize, NamedError> {
        usize::try_from(u32::from_le_bytes(self.array()?)).map_err(|_| NamedError::broken())
    }

    fn name(&mut self) -> Result<&'a str, NamedError> {
        let length = u16::from_le_bytes(self.array()?);
        let name = self.raw(length.into())?;
        core::str::from_utf8(name).map_err(|_| NamedError::broken())
    }

    /// Returns the next tag without consuming it.
    fn peek(&self) -> Result<Tag, NamedError> {
        let byte = self.rest.first().copied();
        byte.and_then(Tag::from_byte).ok_or_else(NamedError::broken)
    }

    /// Consumes the next tag. Skips `Some`, so that `Some(value)` can be read as `value`.
    fn tag(&mut self) -> Result<Tag, NamedError> {
        loop {
            let tag = self.peek()?;
            self.raw(1)?;
            if tag != Tag::Some {
                return Ok(tag);
            }
        }
    }

    fn expect(&mut self, wanted: Tag) -> Result<(), NamedError> {
        match self.tag()? {
            tag if tag == wanted => Ok(()),
            other => Err(NamedError::instead(wanted.name(), other)),
        }
    }

    pub(crate) fn nothing(&mut self) -> Result<(), NamedError> {
        self.expect(Tag::Nothing)
    }

    pub(crate) fn truth(&mut self) -> Result<bool, NamedError> {
        match self.tag()? {
            Tag::True => Ok(true),
            Tag::False => Ok(false),
            other => Err(NamedError::instead(Tag::True.name(), other)),
        }
    }

    /// Reads a signed or unsigned integer.
    pub(crate) fn whole<T: TryFrom<u128> + TryFrom<i128>>(&mut self) -> Result<T, NamedError> {
        let tag = self.tag()?;
        if !matches!(tag, Tag::Unsigned | Tag::Signed) {
            return Err(NamedError::instead(Tag::Unsigned.name(), tag));
        }
        self.digits(tag)
    }

    pub(crate) fn character(&mut self) -> Result<char, NamedError> {
        self.expect(Tag::Character)?;
        let number: u32 = self.digits(Tag::Character)?;
        char::from_u32(number).ok_or_else(|| NamedError::beyond::<char>(number))
    }

    pub(crate) fn duration(&mut self) -> Result<Duration, NamedError> {
        self.expect(Tag::Duration)?;
        self.nanoseconds(Tag::Duration)
    }

    /// Reads a timestamp as the time since the Unix epoch.
    pub(crate) fn moment(&mut self) -> Result<Duration, NamedError> {
        self.expect(Tag::Moment)?;
        self.nanoseconds(Tag::Moment)
    }

    fn nanoseconds(&mut self, tag: Tag) -> Result<Duration, NamedError> {
        let nanos: u128 = self.digits(tag)?;
        let seconds = nanos / 1_000_000_000;
        let rest = nanos % 1_000_000_000;
        match (u64::try_from(seconds), u32::try_from(rest)) {
            (Ok(seconds), Ok(rest)) => Ok(Duration::new(seconds, rest)),
            _ => Err(NamedError::beyond::<Duration>(nanos)),
        }
    }

    /// Reads the integer that follows `tag`.
    fn digits<T: TryFrom<u128> + TryFrom<i128>>(&mut self, tag: Tag) -> Result<T, NamedError> {
        let [length] = self.array()?;
        let given = self.raw(length.into())?;
        let is_negative = tag == Tag::Signed && given.last().is_some_and(|last| *last >= 0x80);
        let mut bytes = if is_negative { [0xff; 16] } else { [0; 16] };
        bytes
            .get_mut(..given.len())
            .ok_or_else(NamedError::broken)?
            .copy_from_slice(given);
        if is_negative {
            let number = i128::from_le_bytes(bytes);
            T::try_from(number).map_err(|_| NamedError::beyond::<T>(number))
        } else {
            let number = u128::from_le_bytes(bytes);
            T::try_from(number).map_err(|_| NamedError::beyond::<T>(number))
        }
    }

    pub(crate) fn float(&mut self) -> Result<f64, NamedError> {
        self.expect(Tag::Float)?;
        Ok(f64::from_le_bytes(self.array()?))
    }

    pub(crate) fn text(&mut self) -> Result<&'a str, NamedError> {
        self.expect(Tag::Text)?;
        let length = self.count()?;
        let text = self.raw(length)?;
        core::str::from_utf8(text).map_err(|_| NamedError::broken())
    }

    /// Reads a byte string or a list of small integers.
    pub(crate) fn bytes(&mut self) -> Result<Vec<u8>, NamedError> {
        if self.peek()? == Tag::List {
            return self.list();
        }
        self.expect(Tag::Bytes)?;
        let length = self.count()?;
        self.raw(length).map(<[u8]>::to_vec)
    }

    /// Reads an option. A bare value is read as `Some`.
    pub(crate) fn option<T: Schema>(&mut self) -> Result<Option<T>, NamedError> {
        self.option_as(T::take)
    }

    pub(crate) fn option_as<T>(
        &mut self,
        take: impl FnOnce(&mut Self) -> Result<T, NamedError>,
    ) -> Result<Option<T>, NamedError> {
        match self.peek()? {
            Tag::None => self.raw(1).map(|_| None),
            Tag::Some => {
                self.raw(1)?;
                self.inside(take).map(Some)
            }
            _ => take(self).map(Some),
        }
    }

    pub(crate) fn list<T: Schema>(&mut self) -> Result<Vec<T>, NamedError> {
        let start = self.mark();
        let count = self.open_list()?;
        self.claim::<T>(count)?;
        // Do not preallocate: the count is untrusted.
        let mut items: Vec<T> = Vec::new();
        for _ in 0..count {
            items.push(self.value()?);
        }
        if let Some((audit, start)) = start {
            audit.collection_read(start, &|| items.iter().map(Outline::of_value).collect());
        }
        Ok(items)
    }

    /// Charges `count` heap-allocated values of type `T` to the memory budget.
    pub(crate) fn claim<T>(&self, count: usize) -> Result<(), NamedError> {
        let bytes = size_of::<T>().saturating_mul(count);
        let left = self.room.get().checked_sub(bytes).ok_or_else(|| {
            NamedError::new(format_args!(
                "value too large in memory (limit {WIRE_ELEMENT_BYTES} bytes)"
            ))
        })?;
        self.room.set(left);
        Ok(())
    }

    /// Reads a list header and returns the element count.
    pub(crate) fn open_list(&mut self) -> Result<usize, NamedError> {
        self.expect(Tag::List)?;
        self.count()
    }

    /// Reads a map header and returns the entry count.
    pub(crate) fn open_map(&mut self) -> Result<usize, NamedError> {
        self.expect(Tag::Map)?;
        self.count()
    }

    pub(crate) fn map<K: Schema, V: Schema>(&mut self) -> Result<Vec<(K, V)>, NamedError> {
        let start = self.mark();
        let mut entries: Vec<(K, V)> = Vec::new();
        let count = self.open_map()?;
        self.claim::<(K, V)>(count)?;
        for _ in 0..count {
            entries.push((self.value()?, self.value()?));
        }
        if let Some((audit, start)) = start {
            let outlines = || {
                entries
                    .iter()
                    .map(|(key, _)| Outline::of_value(key))
                    .collect()
            };
            audit.collection_read(start, &outlines);
        }
        Ok(entries)
    }

    /// Reads a nested value.
    pub(crate) fn value<T: Schema>(&mut self) -> Result<T, NamedError> {
        self.inside(T::take)
    }

    pub(crate) fn inside<T>(
        &mut self,
        take: impl FnOnce(&mut Self) -> Result<T, NamedError>,
    ) -> Result<T, NamedError> {
        // The outermost level may be an envelope, which the writer does not count.
        if self.depth > WIRE_DEPTH {
            return Err(NamedError::too_deep());
        }
        self.depth += 1;
        let value = take(self);
        self.depth -= 1;
        value
    }

    /// Returns a lookahead reader at the same position.
    fn ahead(&self) -> Self {
        Self {
            arguments: None,
            audit: None,
            ..*self
        }
    }

    /// Returns a reader that stays at the current position.
    #[doc(hidden)]
    #[must_use]
    pub fn fork(&self) -> Self {
        Self {
            audit: self.audit,
            ..self.ahead()
        }
    }

    /// Reads a field of the next struct, which another reader has already audited.
    #[cfg(feature = "persistence")]
    pub(crate) fn field_if<T>(
        &self,
        names: &str,
        is_wanted: &dyn Fn(&[u8]) -> bool,
        part: &Part<T>,
    ) -> Result<Option<T>, NamedError> {
        let Ok(mut parts) = self.ahead().structure(self.version()?) else {
            return Ok(None);
        };
        parts.audit = self.audit;
        let value = parts.find(names).filter(|value| is_wanted(value));
        if let Some(value) = value {
            super::differences::note_read_later(value);
        }
        let read = value.map(|value| parts.read(value, part.take));
        read.transpose().map_err(|error| error.within(names))
    }

    /// Returns the sender's version of the next value without consuming it.
    ///
    /// # Errors
    ///
    /// Fails if the value is not a struct or an enum.
    pub fn version(&self) -> Result<u32, NamedError> {
        let mut ahead = self.ahead();
        match ahead.tag()? {
            Tag::Structure | Tag::Variant => Ok(u32::from_le_bytes(ahead.array()?)),
            other => Err(NamedError::instead(Tag::Structure.name(), other)),
        }
    }

    /// Reads a struct of the given version and returns its fields.
    ///
    /// # Errors
    ///
    /// Fails if the value is not a struct or has a different version.
    pub fn structure(&mut self, version: u32) -> Result<NamedParts<'a>, NamedError> {
        self.expect(Tag::Structure)?;
        self.expect_version(version)?;
        self.parts()
    }

    /// Reads an enum of the given version and returns the matching entry of `known` and its fields.
    ///
    /// # Errors
    ///
    /// Fails if the value is not an enum, has a different version or is an unknown variant.
    pub fn variant<'n>(
        &mut self,
        version: u32,
        known: &[&'n str],
    ) -> Result<(&'n str, NamedParts<'a>), NamedError> {
        let variant = self.variant_name(version, known)?;
        Ok((variant, self.parts()?))
    }

    fn variant_name<'n>(&mut self, version: u32, known: &[&'n str]) -> Result<&'n str, NamedError> {
        self.expect(Tag::Variant)?;
        self.expect_version(version)?;
        let found = self.name()?;
        let known = |same: fn(&str, &str) -> bool| known.iter().find(|known| same(known, found));
        let variant = known(agree).or_else(|| known(meet));
        variant
            .copied()
            .ok_or_else(|| NamedError::unknown_variant(found))
    }

    fn expect_version(&mut self, ours: u32) -> Result<(), NamedError> {
        let theirs = u32::from_le_bytes(self.array()?);
        if theirs == ours {
            Ok(())
        } else {
            Err(NamedError::version(theirs, ours))
        }
    }

    /// Returns the variant name if the next value is a `Result`.
    pub(crate) fn peek_result(&self) -> Option<&'static str> {
        // Most replies are bare values, for which `version` would format an error.
        if self.ahead().tag().ok()? != Tag::Variant || self.version().ok()? != RESULT {
            return None;
        }
        let mut ahead = self.ahead();
        ahead.variant_name(RESULT, &RESULTS).ok()
    }

    fn parts(&mut self) -> Result<NamedParts<'a>, NamedError> {
        let count = self.count()?;
        let all = self.rest;
        let record = Record::begin();
        for _ in 0..count {
            let names = self.name()?;
            let (length, is_set) = split_length(self.array()?);
            let value = self.raw(length)?;
            if let Some(audit) = self.audit {
                audit.field_seen(names, value);
            }
            if let Some(record) = record {
                record.field_seen(names, value, is_set);
            }
        }
        let length = all.len() - self.rest.len();
        let all = all.get(..length).unwrap_or_default();
        Ok(NamedParts {
            all,
            next: all,
            record,
            depth: self.depth,
            room: self.room,
            audit: self.audit,
        })
    }
}

/// The serialized fields of a struct or variant, accessible by name.
#[derive(Debug)]
pub struct NamedParts<'a> {
    all: &'a [u8],
    /// The fields after the last match. Searched first, since most fields are read in order.
    next: &'a [u8],
    /// Set while the thread is [observed](super::differences).
    record: Option<Record>,
    depth: usize,
    room: &'a Cell<usize>,
    audit: Option<&'a Audit>,
}

impl<'a> NamedParts<'a> {
    /// Reads the field that matches `names`: `title`, or `title|item` if it was renamed from
    /// `item`.
    ///
    /// # Errors
    ///
    /// Fails if the field has an incompatible type, or if it is missing and neither `default` nor
    /// its type supplies a value.
    pub fn part<T>(
        &mut self,
        names: &str,
        default: Option<fn() -> T>,
        part: Part<T>,
    ) -> Result<T, NamedError> {
        if let Some(bytes) = self.find(names) {
            return self
                .read(bytes, part.take)
                .map_err(|error| error.within(names));
        }
        self.note_missing(names);
        default
            .map(|default| default())
            .or_else(part.missing)
            .ok_or_else(|| NamedError::missing(names))
    }

    fn note_missing(&self, names: &str) {
        if let Some(audit) = self.audit {
            audit.field_missing(names);
        }
        if let Some(record) = self.record {
            record.field_missing(names);
        }
    }

    /// Marks fields as dropped on purpose, so that a stored state does not keep them.
    #[doc(hidden)]
    pub fn discard(&mut self, names: &[&str]) {
        if let Some(audit) = self.audit {
            audit.names_dropped(names);
        }
        for name in names {
            if let Some(value) = self.find(name)
                && let Some(audit) = self.audit
            {
                audit.field_discarded(value);
                audit.field_dropped(value);
            }
        }
    }

    /// Reads a handler argument.
    pub(crate) fn argument<T: Schema>(
        &mut self,
        name: &str,
        arguments: &Arguments,
    ) -> Result<T, NamedError> {
        if let Some(part) = self.find(name) {
            return self.read(part, T::take).map_err(|error| error.within(name));
        }
        self.note_missing(name);
        arguments
            .default_of(name)
            .ok_or_else(|| NamedError::missing(name))
    }

    fn read<T>(
        &self,
        part: &'a [u8],
        take: impl FnOnce(&mut NamedReader<'_>) -> Result<T, NamedError>,
    ) -> Result<T, NamedError> {
        if let Some(audit) = self.audit {
            audit.field_decoded(part);
        }
        let mut reader = NamedReader {
            rest: part,
            arguments: None,
            depth: self.depth,
            room: self.room,
            audit: self.audit,
        };
        let value = reader.inside(take)?;
        if reader.rest.is_empty() {
            Ok(value)
        } else {
            Err(NamedError::broken())
        }
    }

    fn find(&mut self, names: &str) -> Option<&'a [u8]> {
        let find = |parts, same: fn(&str, &str) -> bool| {
            find_in(NamedReader::new(parts, None, self.room), |found| {
                same(found, names)
            })
        };
        let (part, next) = find(self.next, agree)
            .or_else(|| find(self.all, agree))
            .or_else(|| find(self.all, meet))?;
        self.next = next;
        if let Some(record) = self.record {
            record.field_known(part);
        }
        Some(part)
    }
}

/// Returns the matching field and the bytes after it. The field lengths were already validated.
fn find_in<'a>(
    mut reader: NamedReader<'a>,
    is_it: impl Fn(&str) -> bool,
) -> Option<(&'a [u8], &'a [u8])> {
    while !reader.rest.is_empty() {
        let found = reader.name().ok()?;
        let (length, _) = split_length(reader.array().ok()?);
        let part = reader.raw(length).ok()?;
        if is_it(found) {
            return Some((part, reader.rest));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::NamedError;

    #[test]
    fn error_omits_the_value_of_a_redacted_field() {
        for error in [NamedError::beyond::<u8>(4111), NamedError::of_codec(4111)] {
            let error = error.within("digits");
            assert!(error.to_string().contains("4111"));
            let text = error.within("pin|akt.redacted.pin").to_string();
            assert_eq!(text, "`pin`: the redacted value does not fit its type");
        }
    }
}
