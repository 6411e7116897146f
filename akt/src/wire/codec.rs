//! Serialization in rkyv's default format, with 16-byte aligned buffers and validated input.
//!
//! rkyv stores the root object last, so a message is exactly the range `start..end` that
//! [`Wire::encode`] appended, with no trailing padding.

use core::{any::type_name, convert::Infallible, fmt, num::NonZeroUsize};

use bytes::Bytes;
use rkyv::{
    api::{
        access_with_context, deserialize_using,
        high::{HighDeserializer, HighSerializer, HighValidator},
        serialize_using,
    },
    de::Pool,
    ser::{Positional, Serializer, Writer, allocator::ArenaHandle, sharing::Share},
    util::{Align, AlignedVec, with_arena},
    validation::{Validator, archive::ArchiveValidator, shared::SharedValidator},
};

use crate::{
    base::limits,
    wire::{
        Adapter, Arguments, DecodeError, EncodeError, NamedError, NamedReader, NamedWriter, Schema,
        SchemaWriter, WireFailure, body,
        fingerprint::is_deep,
        named::room,
        part_of,
        schema_std::{RESULT, RESULTS},
    },
};

/// The alignment of every message in bytes, which is the largest that rkyv's own types require.
pub(crate) const WIRE_ALIGN: usize = 16;

/// The rkyv serializer of messages.
pub type WireEncoder<'a> = HighSerializer<AlignedBuffer, ArenaHandle<'a>, WireFailure>;
/// The rkyv deserializer of messages.
pub type WireDecoder = HighDeserializer<WireFailure>;
/// The bytecheck context of messages.
pub type WireValidator<'a> = HighValidator<'a, WireFailure>;

/// The format in which a value is serialized.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Encoding {
    /// rkyv's zero-copy format. Used when both nodes have the same schema.
    #[default]
    Archived,
    /// A self-describing format with field names. Used when the schemas differ or might differ.
    Named,
}

/// A value that can be serialized and sent between nodes.
///
/// Implemented for every type with a [`Schema`], which `#[message]` generates, and for
/// `Result<T, Infallible>`, the reply of a handler without an error type.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be sent between nodes",
    label = "not a wire type",
    note = "add `#[message]` to the type; for a type of uuid, jiff, chrono or rust_decimal, enable akt's feature of that name",
    note = "for another crate's type, write `#[message(via(Url = text))]` on the field or `#[handler(via(Url = text))]` on the handler; the ways are `text`, `serde`, `list`, `set` and `map`, and `#[message(codec = skip)]` leaves a field out",
    note = "for another crate's error in a variant of your own, put `#[message(status = 500)]` or `503` on the variant",
    note = "types such as `usize`, `Arc` and `DateTime<Utc>` are recognized by name, so declare an alias with `via(Id = usize)`; wrap them in a `#[message]` struct if they are a type argument, or a reply in a transaction or saga"
)]
pub trait Wire: Sized + Send + 'static {
    /// Describes the type, for its fingerprint.
    #[doc(hidden)]
    fn describe_wire(schema: &mut SchemaWriter);

    /// Whether the type itself has a variant with the status 500 or 503.
    #[doc(hidden)]
    const DECLARES_FAILURE: bool = false;

    /// Describes the value if it is such a variant.
    #[doc(hidden)]
    fn declared_failure(&self) -> Option<super::Failure> {
        None
    }

    /// Pads `out` to a multiple of 16 bytes and appends the serialized value.
    ///
    /// # Errors
    ///
    /// Returns [`EncodeError::TooLarge`] if `out` would exceed its limit, and
    /// [`EncodeError::TooDeep`] if the value is nested more than 192 levels deep. On
    /// error, no part of the value remains in `out`.
    fn encode(&self, out: &mut AlignedBuffer) -> Result<(), EncodeError>;

    /// Validates and deserializes `bytes`, which must hold exactly one value.
    ///
    /// Never panics, and allocates at most a small multiple of the input size. Input that is not
    /// aligned to 16 bytes is copied first.
    ///
    /// # Errors
    ///
    /// Returns a [`DecodeError`] if the input is too large, too deeply nested or invalid.
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError>;

    /// Like [`decode`](Self::decode), but the value may share the input buffer.
    ///
    /// # Errors
    ///
    /// See [`decode`](Self::decode).
    fn decode_shared(bytes: &Bytes) -> Result<Self, DecodeError> {
        Self::decode(bytes)
    }

    /// Like [`encode`](Self::encode), but uses the named encoding, which other versions can read.
    ///
    /// If the value is a handler's argument tuple, `arguments` supplies the argument names.
    ///
    /// # Errors
    ///
    /// See [`encode`](Self::encode).
    fn encode_named(
        &self,
        arguments: Option<&'static Arguments>,
        out: &mut AlignedBuffer,
    ) -> Result<(), EncodeError>;

    /// Deserializes exactly one value in the named encoding. Like [`decode`](Self::decode), it is
    /// safe on untrusted input.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Version`] if the input cannot be read as a `Self`.
    fn decode_named(
        bytes: &[u8],
        arguments: Option<&'static Arguments>,
    ) -> Result<Self, DecodeError>;

    /// Like [`decode_named`](Self::decode_named), but the error tells whether the value is newer
    /// than the type.
    ///
    /// # Errors
    ///
    /// Fails if the input cannot be read as a `Self`.
    #[doc(hidden)]
    fn decode_stored(bytes: &[u8]) -> Result<Self, NamedError> {
        Self::decode_named(bytes, None).map_err(NamedError::new)
    }

    /// Decodes a value and discards it, so that `input` can note the fields that differ.
    ///
    /// # Errors
    ///
    /// Fails if the input cannot be read as a `Self`.
    #[doc(hidden)]
    fn check_named(input: &mut NamedReader<'_>) -> Result<(), NamedError> {
        Self::decode_stored(input.take_rest()).map(drop)
    }

    /// Returns `true` if `reply` is the `Err` of a handler that returns an alias of `Result`.
    /// The macro takes such a handler for an infallible one.
    #[doc(hidden)]
    fn is_aliased_error(_reply: &Self) -> bool {
        false
    }
}

/// Rejects input that exceeds the maximum message size.
fn check_size(bytes: &[u8]) -> Result<(), DecodeError> {
    let bytes = bytes.len();
    let limit = limits::WIRE_MESSAGE_BYTES;
    if bytes > limit {
        return Err(DecodeError::TooLarge { bytes, limit });
    }
    Ok(())
}

impl<T: Schema> Wire for T {
    const DECLARES_FAILURE: bool = T::MAY_FAIL;

    fn declared_failure(&self) -> Option<super::Failure> {
        T::failure(self)
    }

    fn describe_wire(schema: &mut SchemaWriter) {
        Self::describe(schema);
    }

    fn encode(&self, out: &mut AlignedBuffer) -> Result<(), EncodeError> {
        let is_deep = check_depth::<T>(&|writer| self.put(writer))?;
        out.align();
        let start = out.len();
        write(self, out, start)?;
        if is_deep {
            check_archive::<T>(out, start)?;
        }
        Ok(())
    }

    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut copy = None;
        decode_aligned(aligned(bytes, &mut copy)?)
    }

    fn decode_shared(bytes: &Bytes) -> Result<Self, DecodeError> {
        if Self::LENDS {
            body::within(bytes, || Self::decode(bytes))
        } else {
            Self::decode(bytes)
        }
    }

    fn encode_named(
        &self,
        arguments: Option<&'static Arguments>,
        out: &mut AlignedBuffer,
    ) -> Result<(), EncodeError> {
        out.value_type = Some(T::describe);
        write_named(out, arguments, &|writer| self.put(writer))
    }

    fn decode_named(
        bytes: &[u8],
        arguments: Option<&'static Arguments>,
    ) -> Result<Self, DecodeError> {
        check_size(bytes)?;
        NamedReader::read(bytes, arguments).map_err(|error| version(type_name::<T>(), error))
    }

    fn decode_stored(bytes: &[u8]) -> Result<Self, NamedError> {
        NamedReader::read(bytes, None)
    }

    fn check_named(input: &mut NamedReader<'_>) -> Result<(), NamedError> {
        T::take(input).map(drop)
    }
}

/// Fails if the value that `put` writes exceeds the depth limit, and otherwise returns `true` if another
/// value of its type could. This must precede rkyv's serializer, which recurses without a limit.
#[inline]
pub(super) fn check_depth<T: Schema>(
    put: &dyn Fn(&mut NamedWriter<'_>),
) -> Result<bool, EncodeError> {
    if T::IS_FLAT || !is_deep::<T>() {
        return Ok(false);
    }
    measure_depth(put).map(|()| true)
}

fn measure_depth(put: &dyn Fn(&mut NamedWriter<'_>)) -> Result<(), EncodeError> {
    let mut discarded = AlignedBuffer::with_limit(0).with_purpose(Purpose::Depth);
    let mut writer = NamedWriter::new(&mut discarded, None);
    put(&mut writer);
    writer.finish()
}

/// Removes the archive that begins at `start`, if it exceeds [`ARCHIVE_DEPTH`].
fn check_archive<T: Schema>(out: &mut AlignedBuffer, start: usize) -> Result<(), EncodeError> {
    let bytes = out.as_slice().get(start..).unwrap_or_default();
    if bytes.len() <= SHALLOW_BYTES {
        return Ok(());
    }
    let checked = check::<T>(bytes);
    out.rewind_on_error(start, checked)
}

/// Implements [`Wire::encode`] for a type that has only an adapter.
pub(crate) fn encode_adapted<T: 'static, A: Adapter<T>>(
    value: &T,
    out: &mut AlignedBuffer,
) -> Result<(), EncodeError> {
    let is_deep = check_depth::<A::Owned>(&|writer| A::put_named(value, writer))?;
    out.align();
    let start = out.len();
    let borrowed = A::borrowed(value);
    write_with(out, start, &|serializer| {
        serialize_using::<_, WireFailure>(&borrowed, serializer)
    })?;
    if is_deep {
        check_archive::<A::Owned>(out, start)?;
    }
    Ok(())
}

/// Implements [`Wire::encode_named`] for a type that has only an adapter.
pub(crate) fn encode_adapted_named<T: 'static, A: Adapter<T>>(
    value: &T,
    out: &mut AlignedBuffer,
) -> Result<(), EncodeError> {
    out.value_type = Some(<A::Owned as Schema>::describe);
    write_named(out, None, &|writer| A::put_named(value, writer))
}

/// A buffer of this size holds a small value without growing.
const SMALL_VALUE_BYTES: usize = 112;

fn write_named(
    out: &mut AlignedBuffer,
    arguments: Option<&'static Arguments>,
    put: &dyn Fn(&mut NamedWriter<'_>),
) -> Result<(), EncodeError> {
    out.align();
    // The writer appends a few bytes at a time, so an empty buffer would grow several times.
    if out.is_empty() {
        out.reserve_exact(SMALL_VALUE_BYTES);
    }
    let start = out.len();
    let mut writer = NamedWriter::new(out, arguments);
    put(&mut writer);
    writer.check_budget();
    writer.finish().inspect_err(|_| out.rewind(start))?;
    out.finish(start)
}

/// Checks the size of an input, and moves it to `copy` unless it is aligned.
#[inline]
fn aligned<'a>(
    bytes: &'a [u8],
    copy: &'a mut Option<AlignedVec<WIRE_ALIGN>>,
) -> Result<&'a [u8], DecodeError> {
    check_size(bytes)?;
    if bytes.is_empty() {
        return Ok(EMPTY.as_slice());
    }
    if bytes.as_ptr().addr().is_multiple_of(WIRE_ALIGN) {
        return Ok(bytes);
    }
    let copy = copy.insert(AlignedVec::with_capacity(bytes.len()));
    copy.extend_from_slice(bytes);
    Ok(copy)
}

/// Fails if a custom codec cannot read back its part of `value`. Types without one cost nothing.
#[cfg(feature = "persistence")]
pub(crate) fn check_codecs<T: Wire>(value: &T) -> Result<(), EncodeError> {
    if !super::fingerprint::has_codec::<T>() {
        return Ok(());
    }
    // Only the checks are needed, so the buffer keeps no bytes and its size error is ignored.
    let mut discarded = AlignedBuffer::with_limit(0).with_purpose(Purpose::Storage);
    match value.encode_named(None, &mut discarded) {
        Err(error @ EncodeError::Failed(_)) => Err(error),
        _ => Ok(()),
    }
}

#[cold]
fn version(type_name: &'static str, reason: NamedError) -> DecodeError {
    DecodeError::Version { type_name, reason }
}

/// An infallible reply is serialized as the bare value, since there is no `Err` case.
impl<T: Schema> Wire for Result<T, Infallible> {
    fn describe_wire(schema: &mut SchemaWriter) {
        schema.infallible::<T>();
    }

    fn is_aliased_error(reply: &Self) -> bool {
        reply.as_ref().is_ok_and(T::holds_error)
    }

    fn encode(&self, out: &mut AlignedBuffer) -> Result<(), EncodeError> {
        match self {
            Ok(value) => value.encode(out),
            Err(never) => match *never {},
        }
    }

    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        T::decode(bytes).map(Ok)
    }

    fn encode_named(
        &self,
        arguments: Option<&'static Arguments>,
        out: &mut AlignedBuffer,
    ) -> Result<(), EncodeError> {
        match self {
            Ok(value) => value.encode_named(arguments, out),
            Err(never) => match *never {},
        }
    }

    /// Also accepts `Ok` from a fallible version of the handler. An `Err` fails to decode, unless
    /// `T` is itself a `Result`, as when a handler returns an alias of one.
    fn decode_named(
        bytes: &[u8],
        arguments: Option<&'static Arguments>,
    ) -> Result<Self, DecodeError> {
        let read = || {
            let room = room();
            let mut reader = NamedReader::new(bytes, arguments, &room);
            let variant = reader.peek_result();
            let whole = || NamedReader::read::<T>(bytes, arguments);
            let mut inside_ok = || -> Result<T, NamedError> {
                let (_, mut parts) = reader.variant(RESULT, &RESULTS)?;
                parts.part("0", None, part_of())
            };
            match variant {
                // The whole value comes first, or `Ok(Err(_))` would be taken for `Err(_)`.
                Some("Ok") if T::IS_RESULT => whole().or_else(|_| inside_ok()),
                Some("Ok") => inside_ok(),
                Some("Err") if !T::IS_RESULT => {
                    Err(NamedError::new("expected an infallible reply, found `Err`"))
                }
                _ => whole(),
            }
        };
        check_size(bytes)?;
        read()
            .map(Ok)
            .map_err(|error| version(type_name::<T>(), error))
    }
}

/// An aligned empty buffer. An ordinary empty slice can have any address.
pub(super) static EMPTY: Align<[u8; 0]> = Align([]);

/// The nesting of pointers that a receiver follows. A level of a value has one at most, except in boxes
/// that are directly nested and in the nodes of a large ordered map.
const ARCHIVE_DEPTH: usize = 2 * limits::WIRE_DEPTH;

/// An archive up to this size cannot be too deep: each level needs a pointer of at least 4 bytes.
const SHALLOW_BYTES: usize = ARCHIVE_DEPTH * 2;

/// Appends `value` to `out`, whose length is `start`, without checking the depth.
pub(super) fn write<T: Schema>(
    value: &T,
    out: &mut AlignedBuffer,
    start: usize,
) -> Result<(), EncodeError> {
    write_with(out, start, &|serializer| {
        serialize_using::<_, WireFailure>(value, serializer)
    })
}

type RootSerializer<'a> = Serializer<AlignedBuffer, ArenaHandle<'a>, Share>;

#[inline]
fn write_with(
    out: &mut AlignedBuffer,
    start: usize,
    serialize: &dyn Fn(&mut RootSerializer<'_>) -> Result<usize, WireFailure>,
) -> Result<(), EncodeError> {
    let result = with_arena(|arena| {
        let mut serializer = Serializer::new(core::mem::take(out), arena.acquire(), Share::new());
        let result = serialize(&mut serializer);
        *out = serializer.into_writer();
        result
    });
    match result {
        Ok(_) => out.finish(start),
        Err(failure) => {
            out.finish(start)?;
            out.rewind(start);
            Err(failure.into_encode_error())
        }
    }
}

/// Part of rkyv's error message for excessive nesting. The error type cannot be named here.
const DEPTH_EXCEEDED: &str = "maximum subtree depth";

/// Validates `bytes` as the receiver will.
pub(super) fn check<T: Schema>(bytes: &[u8]) -> Result<(), EncodeError> {
    let looked = access_with_context::<T::Archived, _, WireFailure>(bytes, &mut validator(bytes));
    match looked {
        Ok(_) => Ok(()),
        Err(failure) => Err(unreadable(&failure)),
    }
}

#[cold]
fn unreadable(failure: &WireFailure) -> EncodeError {
    let text = failure.to_string();
    if text.contains(DEPTH_EXCEEDED) {
        let limit = limits::WIRE_DEPTH;
        EncodeError::TooDeep { limit }
    } else {
        EncodeError::Failed(text.into())
    }
}

pub(super) fn validator(bytes: &[u8]) -> Validator<ArchiveValidator<'_>, SharedValidator> {
    Validator::new(
        ArchiveValidator::with_max_depth(bytes, NonZeroUsize::new(ARCHIVE_DEPTH)),
        SharedValidator::new(),
    )
}

fn decode_aligned<T: Schema>(bytes: &[u8]) -> Result<T, DecodeError> {
    // Naming `take` makes the compiler reject a list of zero-sized elements.
    let _: fn(&mut NamedReader<'_>) -> Result<T, NamedError> = T::take;
    let mut validator = validator(bytes);
    access_with_context::<T::Archived, _, WireFailure>(bytes, &mut validator)
        .and_then(|archived| deserialize_using::<T, Pool, WireFailure>(archived, &mut Pool::new()))
        .map_err(invalid::<T>)
}

#[cold]
pub(super) fn invalid<T>(failure: WireFailure) -> DecodeError {
    DecodeError::Invalid {
        type_name: type_name::<T>(),
        reason: failure.to_string().into(),
    }
}

/// What an encoded value is used for. It affects only the named encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The value is read at once, so its reader reports any error.
    Transfer,
    /// The bytes stay in memory, to detect or undo a change. A value that could not be stored is written
    /// anyway, and the writer collects the reasons.
    Snapshot,
    /// The value is read long after it was acknowledged, so encoding fails unless it reads back.
    Storage,
    /// Equal values must have equal bytes, so maps and sets are sorted. The result is never read.
    Comparison(CodedOrder),
    /// The bytes are discarded, and the types run their [checks](super::check).
    Check,
    /// The bytes are discarded, and only the nesting is examined. No codec runs, so no address is exported.
    Depth,
    /// The bytes are discarded, and the writer notes the [contents](super::contents) of codecs.
    Inspection,
}

impl Purpose {
    /// Returns `true` if no bytes are needed, and the messages inside codecs are visited instead.
    pub(crate) fn is_visit(self) -> bool {
        matches!(self, Self::Check | Self::Inspection)
    }
}

/// What a codec must read back of a value that is sent or stored, or else the value is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadBack {
    Whole,
    /// No handler has seen the value yet, so a field that serde replaces on each read has nothing to lose.
    #[cfg_attr(not(feature = "http"), allow(dead_code))]
    Request,
    /// Only an HTTP client gets the value, and it must not get the fields that serde skips anyway.
    WrittenFields,
    /// The caller has no use for a refusal.
    Unchecked,
}

/// How a comparison treats the order inside a value with a codec, where a set looks like a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CodedOrder {
    /// Lists that differ only in order have equal bytes too.
    Ignored,
    /// Equal values may have different bytes if they contain a set or map that the codec cannot recognize.
    Kept,
}

/// Whether the named encoding has written a cause such as an `io::Error`, or a variant with the status 500 or 503.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Causes {
    None,
    /// Each is in a field that serde skips.
    Skipped,
    /// The value's JSON would contain one.
    Exposed,
}

/// A growable, size-limited serialization buffer aligned to 16 bytes.
///
/// Bytes past the limit are counted but not stored, so an oversized message uses no extra memory
/// and its exact size can be reported.
pub struct AlignedBuffer {
    bytes: AlignedVec<WIRE_ALIGN>,
    /// Bytes that were written beyond the limit and not stored.
    overflow: usize,
    limit: usize,
    purpose: Purpose,
    /// Whether the contents depend on the [`CodedOrder`] of a comparison.
    pub(crate) has_coded_order: bool,
    /// Sorts maps and sets for any purpose, so that equal values have equal bytes.
    pub(crate) sorts_maps: bool,
    /// Replaces the marking that follows from the purpose.
    pub(crate) marking: Option<super::Marking>,
    pub(crate) causes: Causes,
    pub(crate) read_back: ReadBack,
    /// Describes the value in the named encoding, unless only its bytes were copied here, or a codec has written
    /// a hidden field. Without it, no byte string is logged.
    #[cfg_attr(
        not(any(feature = "cluster", feature = "persistence")),
        allow(dead_code)
    )]
    pub(crate) value_type: Option<fn(&mut SchemaWriter)>,
}

impl Default for AlignedBuffer {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for AlignedBuffer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AlignedBuffer")
            .field("len", &self.len())
            .field("limit", &self.limit)
            .finish()
    }
}

impl AlignedBuffer {
    /// Creates an empty buffer limited to 64 MiB. Does not allocate.
    #[must_use]
    pub fn new() -> Self {
        Self::with_limit(limits::WIRE_MESSAGE_BYTES)
    }

    /// Creates an empty buffer limited to `limit` bytes. Does not allocate.
    #[must_use]
    pub fn with_limit(limit: usize) -> Self {
        Self {
            bytes: AlignedVec::new(),
            overflow: 0,
            limit,
            purpose: Purpose::Transfer,
            has_coded_order: false,
            sorts_maps: false,
            marking: None,
            causes: Causes::None,
            read_back: ReadBack::Whole,
            value_type: None,
        }
    }

    /// Sets what the contents are used for.
    pub(crate) fn with_purpose(mut self, purpose: Purpose) -> Self {
        self.purpose = purpose;
        self
    }

    pub(crate) fn purpose(&self) -> Purpose {
        self.purpose
    }

    /// Returns the number of bytes in the buffer.
    #[must_use]
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Returns `true` if the buffer is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Returns the number of bytes the buffer can hold without reallocating.
    #[must_use]
    pub fn capacity(&self) -> usize {
        self.bytes.capacity()
    }

    /// Returns the size limit in bytes.
    #[must_use]
    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Sets the size limit in bytes, leaving the contents unchanged.
    pub(crate) fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    /// Returns the contents.
    #[must_use]
    pub fn as_slice(&self) -> &[u8] {
        self.bytes.as_slice()
    }

    /// Returns the contents mutably, for example to fill in a length afterward.
    #[must_use]
    pub(crate) fn as_mut_slice(&mut self) -> &mut [u8] {
        self.bytes.as_mut_slice()
    }

    /// Empties the buffer and keeps its memory.
    pub fn clear(&mut self) {
        self.rewind(0);
    }

    /// Truncates the buffer to at most `len` bytes.
    pub(crate) fn rewind(&mut self, len: usize) {
        self.overflow = 0;
        if len < self.bytes.len() {
            self.bytes.resize(len, 0);
        }
    }

    /// Appends zeros up to the next multiple of 16 bytes.
    pub fn align(&mut self) {
        let len = self.bytes.len().next_multiple_of(WIRE_ALIGN);
        self.bytes.resize(len, 0);
    }

    /// Appends raw bytes, ignoring the limit.
    pub fn extend_from_slice(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Appends `count` zeros, ignoring the limit.
    pub(crate) fn extend_zeroed(&mut self, count: usize) {
        self.bytes.resize(self.bytes.len() + count, 0);
    }

    /// Reserves capacity without rounding it up to a power of two.
    pub(crate) fn reserve_exact(&mut self, additional: usize) {
        self.bytes.reserve_exact(additional);
    }

    /// Converts the buffer to `Bytes` without copying, which preserves its alignment.
    #[must_use]
    pub fn into_bytes(self) -> Bytes {
        if self.bytes.is_empty() {
            Bytes::new()
        } else {
            Bytes::from_owner(self.bytes)
        }
    }

    fn rewind_on_error(
        &mut self,
        start: usize,
        result: Result<(), EncodeError>,
    ) -> Result<(), EncodeError> {
        result.inspect_err(|_| self.rewind(start))
    }

    /// Ends an encoding that began at `start`.
    pub(crate) fn finish(&mut self, start: usize) -> Result<(), EncodeError> {
        if self.overflow == 0 {
            return Ok(());
        }
        let bytes = self.bytes.len() + self.overflow - start;
        self.rewind(start);
        Err(EncodeError::TooLarge {
            bytes,
            limit: self.limit.min(ARCHIVE_BYTES_MAX).saturating_sub(start),
        })
    }
}

/// Serialization is aborted here, because rkyv panics if an offset does not fit an `i32`.
const ARCHIVE_BYTES_MAX: usize = (2 << 30) - limits::WIRE_MESSAGE_BYTES;

impl Positional for AlignedBuffer {
    #[inline]
    fn pos(&self) -> usize {
        self.bytes.len() + self.overflow
    }
}

impl Writer<WireFailure> for AlignedBuffer {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), WireFailure> {
        if self.overflow == 0
            && bytes.len()
                <= self
                    .limit
                    .min(ARCHIVE_BYTES_MAX)
                    .saturating_sub(self.bytes.len())
        {
            self.bytes.extend_from_slice(bytes);
        } else {
            self.overflow += bytes.len();
            if self.pos() > ARCHIVE_BYTES_MAX {
                return Err(rkyv::rancor::Source::new(fmt::Error));
            }
        }
        Ok(())
    }
}
