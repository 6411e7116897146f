//! Zero-copy views of archived values.
//!
//! The sender serializes the value once, and it stays serialized in the mailbox, the frame and the
//! handler. A message embeds it as whole 16-byte chunks, which preserves its alignment.
//!
//! # Soundness
//!
//! The bytes of a `View<T>` have been validated as an archived `T`. This includes bytes written by
//! this process, because safe code can implement the serialization traits incorrectly. The
//! validation is rkyv's, whose traits are `unsafe` to implement. While a view exists, its bytes do
//! not change or move. They are aligned to [`WIRE_ALIGN`], which is sufficient for an archived `T`.

use core::marker::PhantomData;
use core::ops::Deref;
use core::{fmt, slice};

use bytes::Bytes;
use rkyv::api::{access_with_context, deserialize_using};
use rkyv::bytecheck::CheckBytes;
use rkyv::de::Pool;
use rkyv::munge::munge;
use rkyv::rancor::{Fallible, Source};
use rkyv::rend::{u32_le, u128_le};
use rkyv::ser::{Allocator, Writer, WriterExt};
use rkyv::vec::{ArchivedVec, VecResolver};
use rkyv::{Archive, Deserialize, Place, Portable, Serialize, access_unchecked};

use crate::wire::codec::{EMPTY, check, check_depth, invalid, validator, write};
use crate::wire::{
    AlignedBuffer, DecodeError, EncodeError, NamedError, NamedReader, NamedWriter, Schema,
    SchemaWriter, WIRE_ALIGN, WireDecoder, WireEncoder, WireFailure, body,
};

/// The zero-copy form of a message `T`, which a handler can borrow: `rows: &Archived<Rows>`.
///
/// It has the same field names as `T`, with archived types such as
/// [`ArchivedString`](rkyv::string::ArchivedString) for `String`.
pub type Archived<T> = <T as ReadInPlace>::Archived;

/// A type with a zero-copy form. Implemented for all serializable types.
#[doc(hidden)]
pub trait ReadInPlace {
    /// As [`Archive::Archived`].
    type Archived;
}

impl<T: Schema> ReadInPlace for T {
    type Archived = <T as Archive>::Archived;
}

/// An archived `T` that owns its buffer. A handler can store it or pass it to a task without
/// deserializing it.
///
/// It dereferences to [`Archived<T>`](Archived). Clones are cheap and share the buffer. Forwarding
/// a view copies the bytes without serializing them again.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use akt::prelude::*;
///
/// #[message]
/// pub struct Rows { pub names: Vec<String> }
///
/// let view = View::new(&Rows { names: vec!["Ada".into(), "Grace".into()] })?;
/// assert_eq!(view.names.len(), 2);
/// assert_eq!(view.names[1], "Grace");
/// assert_eq!(view.to_value()?.names, ["Ada", "Grace"]);
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct View<T> {
    /// The value, padded to whole chunks.
    chunks: Bytes,
    /// The length without padding.
    length: usize,
    /// Invariant, because a supertype can have another archived type than the one that was validated.
    value: PhantomData<fn(T) -> T>,
}

impl<T: Schema> View<T> {
    /// Serializes `value` into a view.
    ///
    /// # Errors
    ///
    /// Returns [`EncodeError::TooLarge`] if the value exceeds
    /// 64 MiB, [`EncodeError::TooDeep`] if
    /// it is nested more than 192 levels deep, and [`EncodeError::Failed`] if a
    /// custom serializer fails or produces an invalid `T`. Actor references can be serialized and
    /// deserialized only in an actor whose system has a `Remote`.
    pub fn new(value: &T) -> Result<Self, EncodeError> {
        check_depth::<T>(&|writer| value.put(writer))?;
        let mut out = AlignedBuffer::new();
        write(value, &mut out, 0)?;
        let length = out.len();
        out.align();
        let view = Self::of(out.into_bytes(), length);
        check::<T>(view.as_bytes())?;
        Ok(view)
    }

    /// The caller must validate the bytes before the view is read.
    fn of(chunks: Bytes, length: usize) -> Self {
        const {
            assert!(
                align_of::<T::Archived>() <= WIRE_ALIGN,
                "the archived form of this type exceeds the maximum message alignment of 16 bytes"
            );
        }
        Self {
            // An empty buffer could otherwise be misaligned.
            chunks: if length == 0 {
                Bytes::from_static(EMPTY.as_slice())
            } else {
                chunks
            },
            length,
            value: PhantomData,
        }
    }

    /// Deserializes the value.
    ///
    /// # Errors
    ///
    /// Fails if a custom deserializer does.
    pub fn to_value(&self) -> Result<T, DecodeError> {
        deserialize_using::<T, Pool, WireFailure>(&**self, &mut Pool::new()).map_err(invalid::<T>)
    }

    fn as_bytes(&self) -> &[u8] {
        self.chunks.get(..self.length).unwrap_or_default()
    }

    /// Returns the size of the serialized value in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.length
    }

    /// Validates `block` as a `T`, and copies or shares its bytes with `keep`.
    fn read(block: &ArchivedBlock, keep: fn(&[u8]) -> Bytes) -> Result<Self, WireFailure> {
        let length = usize::try_from(block.length.to_native()).unwrap_or(usize::MAX);
        let chunks = block.as_bytes();
        let Some(value) = chunks.get(..length) else {
            return Err(WireFailure::new(BlockTooShort));
        };
        let value = if length == 0 { EMPTY.as_slice() } else { value };
        access_with_context::<T::Archived, _, WireFailure>(value, &mut validator(value))?;
        Ok(Self::of(keep(chunks), length))
    }
}

#[derive(Debug, thiserror::Error)]
#[error("view length exceeds its buffer")]
struct BlockTooShort;

impl<T: Schema> Deref for View<T> {
    type Target = Archived<T>;

    #[allow(unsafe_code)]
    fn deref(&self) -> &Archived<T> {
        // SAFETY: the bytes are a validated, aligned archive of `T`; see the module docs.
        unsafe { access_unchecked::<Archived<T>>(self.as_bytes()) }
    }
}

impl<T: Schema> View<T> {
    /// Borrows the archived value for the handler. Called by generated code.
    #[doc(hidden)]
    #[inline]
    pub fn lend(&self) -> &Archived<T> {
        self
    }
}

/// The fallback for [`View::lend`] when `T` is not a message. It avoids follow-up errors after the
/// one at the handler's argument.
#[doc(hidden)]
pub trait NotRead {
    /// Never called, because compilation fails.
    fn lend<A: ?Sized>(&self) -> &A {
        unreachable!("a view always holds a message type")
    }
}

impl<T> NotRead for View<T> {}

impl<T> Clone for View<T> {
    fn clone(&self) -> Self {
        Self {
            chunks: self.chunks.clone(),
            length: self.length,
            value: PhantomData,
        }
    }
}

impl<T> fmt::Debug for View<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "View({} bytes)", self.length)
    }
}

/// A view in a message.
#[doc(hidden)]
#[derive(Portable, CheckBytes)]
#[bytecheck(crate = rkyv::bytecheck)]
#[rkyv(crate = rkyv)]
#[repr(C)]
pub struct ArchivedBlock {
    chunks: ArchivedVec<u128_le>,
    length: u32_le,
}

impl fmt::Debug for ArchivedBlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ArchivedBlock({} bytes)", self.length)
    }
}

impl ArchivedBlock {
    #[allow(unsafe_code)]
    fn as_bytes(&self) -> &[u8] {
        let chunks = self.chunks.as_slice();
        // SAFETY: a `u128_le` is 16 initialized bytes, and `u8` has no alignment requirement.
        unsafe { slice::from_raw_parts(chunks.as_ptr().cast(), size_of_val(chunks)) }
    }
}

impl<T: Schema> Archive for View<T> {
    type Archived = ArchivedBlock;
    type Resolver = VecResolver;

    fn resolve(&self, resolver: VecResolver, out: Place<ArchivedBlock>) {
        munge!(let ArchivedBlock { chunks, length } = out);
        ArchivedVec::resolve_from_len(self.chunks.len() / WIRE_ALIGN, resolver, chunks);
        // A view is no longer than a message.
        let bytes = u32::try_from(self.length).unwrap_or_default();
        bytes.resolve((), length);
    }
}

impl<T: Schema, S> Serialize<S> for View<T>
where
    S: Fallible<Error: Source> + Writer + Allocator + ?Sized,
{
    fn serialize(&self, out: &mut S) -> Result<VecResolver, S::Error> {
        // Align as for chunks, then write all bytes at once.
        out.align_for::<u128_le>()?;
        ArchivedVec::<u8>::serialize_from_slice(&self.chunks, out)
    }
}

/// Copies the bytes, so that a stored view does not keep its whole receive batch alive.
impl<T: Schema, D: Fallible<Error: Source> + ?Sized> Deserialize<View<T>, D> for ArchivedBlock {
    fn deserialize(&self, _: &mut D) -> Result<View<T>, D::Error> {
        View::read(self, body::copy).map_err(D::Error::new)
    }
}

impl<T: Schema> Schema for View<T> {
    const IS_RESULT: bool = T::IS_RESULT;

    fn describe(schema: &mut SchemaWriter) {
        schema.generic("view");
        schema.visit::<T>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        // The value was measured when the view was made, and decoding it could have side effects.
        if out.purpose() == super::Purpose::Depth {
            return;
        }
        match self.to_value() {
            Ok(value) => value.put(out),
            Err(error) => out.fail(EncodeError::Failed(error.to_string().into())),
        }
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        Self::new(&T::take(input)?).map_err(NamedError::new)
    }
}

/// Storage for an argument that the handler borrows as `&Archived<T>`.
///
/// Methods on actor references create it from a `&T` or a [`View<T>`]. A serialization error is
/// reported when the message is sent.
pub struct Offered<T>(Result<View<T>, EncodeError>);

impl<T> Offered<T> {
    /// Returns the view for the handler.
    ///
    /// # Errors
    ///
    /// Fails if the value could not be serialized.
    pub fn open(self) -> Result<View<T>, EncodeError> {
        self.0
    }
}

impl<T: Schema> From<&T> for Offered<T> {
    fn from(value: &T) -> Self {
        Self(View::new(value))
    }
}

impl<T> From<View<T>> for Offered<T> {
    fn from(view: View<T>) -> Self {
        Self(Ok(view))
    }
}

/// A value that can be passed for an `&Archived<T>` argument: a `&T` or a [`View<T>`].
#[diagnostic::on_unimplemented(
    message = "the handler borrows this argument: expected `&{T}`, found `{Self}`",
    label = "expected `&{T}`",
    note = "pass a reference (`&rows` instead of `rows`) or a `View<{T}>`"
)]
pub trait Offers<T> {
    /// Converts the value to the form stored in the message.
    fn offer(self) -> Offered<T>;
}

#[diagnostic::do_not_recommend]
impl<T, V: Into<Offered<T>>> Offers<T> for V {
    #[inline]
    fn offer(self) -> Offered<T> {
        self.into()
    }
}

impl<T> Clone for Offered<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> fmt::Debug for Offered<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<T: Schema> Archive for Offered<T> {
    type Archived = ArchivedBlock;
    type Resolver = VecResolver;

    fn resolve(&self, resolver: VecResolver, out: Place<ArchivedBlock>) {
        if let Ok(view) = &self.0 {
            view.resolve(resolver, out);
        }
    }
}

impl<'a, T: Schema> Serialize<WireEncoder<'a>> for Offered<T> {
    fn serialize(&self, out: &mut WireEncoder<'a>) -> Result<VecResolver, WireFailure> {
        match &self.0 {
            Ok(view) => view.serialize(out),
            Err(error) => Err(WireFailure::new(error.clone())),
        }
    }
}

/// Shares the bytes: the borrow lasts for one message, which keeps its frame alive anyway.
impl<T: Schema> Deserialize<Offered<T>, WireDecoder> for ArchivedBlock {
    fn deserialize(&self, _: &mut WireDecoder) -> Result<Offered<T>, WireFailure> {
        View::read(self, body::share).map(Into::into)
    }
}

impl<T: Schema> Schema for Offered<T> {
    const LENDS: bool = true;
    const IS_FLAT: bool = true;

    fn describe(schema: &mut SchemaWriter) {
        View::<T>::describe(schema);
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        match &self.0 {
            Ok(view) => view.put(out),
            Err(error) => out.fail(error.clone()),
        }
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        View::take(input).map(Into::into)
    }
}
