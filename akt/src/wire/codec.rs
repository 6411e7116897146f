//! Values to bytes and back: rkyv in its default format, in buffers aligned to 16 bytes, checked on the way in.
//!
//! The root of rkyv bytes stands at their end, so the bytes of a message are exactly `start..end` of what
//! [`Wire::encode`] appended, without padding behind.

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
        Arguments, DecodeError, EncodeError, NamedError, NamedReader, NamedWriter, Schema,
        SchemaWriter, WireFailure, body,
        fingerprint::is_deep,
        named::room,
        part_of,
        schema_std::{RESULT, RESULTS},
    },
};

/// Alignment of every message in bytes: the largest that rkyv's own archived types ask for.
pub const WIRE_ALIGN: usize = 16;

/// The rkyv serializer of messages.
pub type WireEncoder<'a> = HighSerializer<AlignedBuffer, ArenaHandle<'a>, WireFailure>;
/// The rkyv deserializer of messages.
pub type WireDecoder = HighDeserializer<WireFailure>;
/// The bytecheck context of messages.
pub type WireValidator<'a> = HighValidator<'a, WireFailure>;

/// How a value is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Encoding {
    /// As rkyv's bytes, which are read in place: both nodes know its types alike.
    #[default]
    Archived,
    /// By the names of its parts: they know them in different versions, or it is not known whether they do.
    Named,
}

/// A value that can travel between nodes.
///
/// Implemented for every type with a [`Schema`], which `#[message]` writes, and for `Result<T, Infallible>`,
/// which is what a handler without an error type answers.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot travel between nodes",
    label = "not a wire type",
    note = "put `#[message]` on the type if it is yours; if not, send what it is made of: `String` for `Arc<str>`, `u64` for `usize`, whose width differs between machines, `akt::wire::UnixTime` for a `SystemTime` in a map, in a tuple or under another name"
)]
pub trait Wire: Sized + Send + 'static {
    /// Describes the type, for its fingerprint.
    fn describe_wire(schema: &mut SchemaWriter);

    /// Appends the bytes of the value to `out`, behind padding to a multiple of [`WIRE_ALIGN`].
    ///
    /// # Errors
    ///
    /// [`EncodeError::TooLarge`] when `out` would grow beyond its limit, [`EncodeError::TooDeep`] when a receiver would
    /// refuse it for its depth; `out` is then as it was before.
    fn encode(&self, out: &mut AlignedBuffer) -> Result<(), EncodeError>;

    /// Reads a value from exactly its bytes, after checking every one of them. Never panics, and never allocates more
    /// than a small multiple of `bytes`. Bytes that are not aligned to [`WIRE_ALIGN`] are copied first.
    ///
    /// # Errors
    ///
    /// [`DecodeError`] when the bytes are too many, too deeply nested, or not a `Self`.
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError>;

    /// [`decode`](Self::decode) for bytes of which the value may keep a part.
    ///
    /// # Errors
    ///
    /// As for [`decode`](Self::decode).
    fn decode_shared(bytes: &Bytes) -> Result<Self, DecodeError> {
        Self::decode(bytes)
    }

    /// Appends the value in the form that other versions read, behind padding as [`encode`](Self::encode) does. `arguments`
    /// says what the parts of the value are called, if it is the list of arguments of a handler.
    ///
    /// # Errors
    ///
    /// As for [`encode`](Self::encode).
    fn encode_named(
        &self,
        arguments: Option<&'static Arguments>,
        out: &mut AlignedBuffer,
    ) -> Result<(), EncodeError>;

    /// Reads a value from exactly the bytes that another version has written, as safely as [`decode`](Self::decode).
    ///
    /// # Errors
    ///
    /// [`DecodeError::Version`] when they cannot be read as a `Self`.
    fn decode_named(
        bytes: &[u8],
        arguments: Option<&'static Arguments>,
    ) -> Result<Self, DecodeError>;
}

/// Refuses bytes that are longer than any message.
fn check_size(bytes: &[u8]) -> Result<(), DecodeError> {
    let (bytes, limit) = (bytes.len(), limits::WIRE_MESSAGE_BYTES);
    if bytes > limit {
        return Err(DecodeError::TooLarge { bytes, limit });
    }
    Ok(())
}

impl<T: Schema> Wire for T {
    fn describe_wire(schema: &mut SchemaWriter) {
        Self::describe(schema);
    }

    fn encode(&self, out: &mut AlignedBuffer) -> Result<(), EncodeError> {
        out.align();
        let start = out.len();
        write(self, out, start)?;
        let bytes = out.as_slice().get(start..).unwrap_or_default();
        if bytes.len() > SHALLOW_BYTES && is_deep::<T>() {
            check::<T>(bytes).inspect_err(|_| out.rewind(start))?;
        }
        Ok(())
    }

    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        check_size(bytes)?;
        if bytes.is_empty() {
            return decode_aligned(EMPTY.as_slice());
        }
        if bytes.as_ptr().addr().is_multiple_of(WIRE_ALIGN) {
            decode_aligned(bytes)
        } else {
            let mut copy = AlignedVec::<WIRE_ALIGN>::with_capacity(bytes.len());
            copy.extend_from_slice(bytes);
            decode_aligned(&copy)
        }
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
        out.align();
        let start = out.len();
        let mut writer = NamedWriter::new(out, arguments);
        self.put(&mut writer);
        writer.finish().inspect_err(|_| out.rewind(start))?;
        out.finish(start)
    }

    fn decode_named(
        bytes: &[u8],
        arguments: Option<&'static Arguments>,
    ) -> Result<Self, DecodeError> {
        check_size(bytes)?;
        NamedReader::read(bytes, arguments).map_err(|error| version::<T>(&error))
    }
}

#[cold]
fn version<T>(error: &NamedError) -> DecodeError {
    DecodeError::Version {
        type_name: type_name::<T>(),
        reason: error.to_string().into(),
    }
}

/// A handler that cannot fail answers with the bytes of its value alone: the other arm does not exist.
impl<T: Schema> Wire for Result<T, Infallible> {
    fn describe_wire(schema: &mut SchemaWriter) {
        schema.infallible::<T>();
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

    /// A handler of another version may fail, which this one has no words for.
    fn decode_named(
        bytes: &[u8],
        arguments: Option<&'static Arguments>,
    ) -> Result<Self, DecodeError> {
        let read = || {
            let room = room(bytes);
            let mut reader = NamedReader::new(bytes, arguments, &room);
            match reader.peek_result() {
                Some("Ok") => reader
                    .variant(RESULT, &RESULTS)?
                    .1
                    .part("0", None, part_of()),
                Some("Err") => Err(NamedError::new("the handler failed there, and cannot here")),
                _ => NamedReader::read(bytes, arguments),
            }
        };
        check_size(bytes)?;
        read().map(Ok).map_err(|error| version::<T>(&error))
    }
}

/// No bytes, at an aligned address: the address of an empty slice is otherwise anything.
pub(super) static EMPTY: Align<[u8; 0]> = Align([]);

/// What is not longer is not too deep: each level is reached through a pointer of 4 bytes at least.
const SHALLOW_BYTES: usize = limits::WIRE_DEPTH * 2;

/// Appends the bytes of a value to `out`, which has `start` bytes, however deep it is.
pub(super) fn write<T: Schema>(
    value: &T,
    out: &mut AlignedBuffer,
    start: usize,
) -> Result<(), EncodeError> {
    let result = with_arena(|arena| {
        let mut serializer = Serializer::new(core::mem::take(out), arena.acquire(), Share::new());
        let result = serialize_using::<_, WireFailure>(value, &mut serializer);
        *out = serializer.into_writer();
        result
    });
    match result {
        Ok(_) => out.finish(start),
        Err(failure) => {
            out.rewind(start);
            Err(EncodeError::Failed(failure.to_string().into()))
        }
    }
}

/// What rkyv says of bytes that nest too deeply. Its type has no name here.
const DEPTH_EXCEEDED: &str = "maximum subtree depth";

/// Looks at bytes as their receiver will.
pub(super) fn check<T: Schema>(bytes: &[u8]) -> Result<(), EncodeError> {
    let looked = access_with_context::<T::Archived, _, WireFailure>(bytes, &mut validator(bytes));
    looked.map(drop).map_err(|failure| {
        let text = failure.to_string();
        if text.contains(DEPTH_EXCEEDED) {
            let limit = limits::WIRE_DEPTH;
            EncodeError::TooDeep { limit }
        } else {
            EncodeError::Failed(text.into())
        }
    })
}

pub(super) fn validator(bytes: &[u8]) -> Validator<ArchiveValidator<'_>, SharedValidator> {
    Validator::new(
        ArchiveValidator::with_max_depth(bytes, NonZeroUsize::new(limits::WIRE_DEPTH)),
        SharedValidator::new(),
    )
}

fn decode_aligned<T: Schema>(bytes: &[u8]) -> Result<T, DecodeError> {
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

/// A growing buffer aligned to [`WIRE_ALIGN`] with a limit: what messages are encoded into.
///
/// Beyond the limit nothing is stored any more, only counted, so an oversized message costs no memory and its exact
/// size is known.
pub struct AlignedBuffer {
    bytes: AlignedVec<WIRE_ALIGN>,
    /// Bytes that were written beyond the limit and not stored.
    overflow: usize,
    limit: usize,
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
    /// An empty buffer that may grow to [`limits::WIRE_MESSAGE_BYTES`]. Allocates nothing.
    #[must_use]
    pub fn new() -> Self {
        Self::with_limit(limits::WIRE_MESSAGE_BYTES)
    }

    /// An empty buffer that may grow to `limit` bytes. Allocates nothing.
    #[must_use]
    pub fn with_limit(limit: usize) -> Self {
        Self {
            bytes: AlignedVec::new(),
            overflow: 0,
            limit,
        }
    }

    /// Bytes in the buffer.
    #[must_use]
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Whether the buffer holds nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Bytes that the buffer can hold without allocating.
    #[must_use]
    pub fn capacity(&self) -> usize {
        self.bytes.capacity()
    }

    /// Most bytes that the buffer may hold.
    #[must_use]
    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Sets the most bytes that the buffer may hold. What is in it stays.
    pub fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    /// The bytes in the buffer.
    #[must_use]
    pub fn as_slice(&self) -> &[u8] {
        self.bytes.as_slice()
    }

    /// The bytes in the buffer, to patch what is known only later.
    #[must_use]
    pub fn as_mut_slice(&mut self) -> &mut [u8] {
        self.bytes.as_mut_slice()
    }

    /// Empties the buffer and keeps its memory.
    pub fn clear(&mut self) {
        self.rewind(0);
    }

    /// Cuts the buffer to `len` bytes; does nothing when it is shorter.
    pub fn rewind(&mut self, len: usize) {
        self.overflow = 0;
        if len < self.bytes.len() {
            self.bytes.resize(len, 0);
        }
    }

    /// Appends zeros up to the next multiple of [`WIRE_ALIGN`].
    pub fn align(&mut self) {
        let len = self.bytes.len().next_multiple_of(WIRE_ALIGN);
        self.bytes.resize(len, 0);
    }

    /// Appends raw bytes, whatever the limit.
    pub fn extend_from_slice(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Appends `count` zeros, whatever the limit.
    pub fn extend_zeroed(&mut self, count: usize) {
        self.bytes.resize(self.bytes.len() + count, 0);
    }

    /// The bytes as a shared buffer of the same alignment, without copying.
    #[must_use]
    pub fn into_bytes(self) -> Bytes {
        if self.bytes.is_empty() {
            Bytes::new()
        } else {
            Bytes::from_owner(self.bytes)
        }
    }

    /// Ends an encoding that began at `start`.
    fn finish(&mut self, start: usize) -> Result<(), EncodeError> {
        if self.overflow == 0 {
            return Ok(());
        }
        let bytes = self.bytes.len() + self.overflow - start;
        self.rewind(start);
        Err(EncodeError::TooLarge {
            bytes,
            limit: self.limit.saturating_sub(start),
        })
    }
}

impl Positional for AlignedBuffer {
    #[inline]
    fn pos(&self) -> usize {
        self.bytes.len() + self.overflow
    }
}

impl Writer<WireFailure> for AlignedBuffer {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), WireFailure> {
        if self.overflow == 0 && bytes.len() <= self.limit.saturating_sub(self.bytes.len()) {
            self.bytes.extend_from_slice(bytes);
        } else {
            self.overflow += bytes.len();
        }
        Ok(())
    }
}
