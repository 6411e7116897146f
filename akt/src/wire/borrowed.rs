//! Borrowed `&str` and `&[u8]` arguments, backed by the sender's data or by the received frame.
//!
//! # Soundness
//!
//! The bytes of a `Lent<str>` are valid UTF-8. They come from a `str` or from a string that rkyv
//! has validated, and are immutable.

use core::marker::PhantomData;
use core::ops::Deref;
use core::{fmt, str};

use bytes::Bytes;
use rkyv::rancor::{Fallible, Source};
use rkyv::ser::{Allocator, Writer};
use rkyv::string::{ArchivedString, StringResolver};
use rkyv::vec::{ArchivedVec, VecResolver};
use rkyv::{Archive, Deserialize, Place, Serialize};

use crate::wire::body;
use crate::wire::{NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

/// Storage for an argument that the handler borrows as `&str` or `&[u8]`.
///
/// Methods on actor references create it from a `String`, a `Vec<u8>`, or a reference such as
/// `&str`, `&Arc<str>`, `&[u8]` or `&Bytes`. It is serialized as a `String` or `Vec<u8>`. On the
/// receiving node, the handler reads it directly from the frame.
pub struct Lent<T: ?Sized> {
    bytes: Bytes,
    kind: PhantomData<fn() -> Box<T>>,
}

impl<T: ?Sized> Lent<T> {
    fn of(bytes: Bytes) -> Self {
        Self {
            bytes,
            kind: PhantomData,
        }
    }
}

impl<T: ?Sized> Clone for Lent<T> {
    fn clone(&self) -> Self {
        Self::of(self.bytes.clone())
    }
}

impl Deref for Lent<str> {
    type Target = str;

    #[allow(unsafe_code)]
    fn deref(&self) -> &str {
        // SAFETY: the bytes are valid UTF-8; see the module docs.
        unsafe { str::from_utf8_unchecked(&self.bytes) }
    }
}

impl Deref for Lent<[u8]> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

impl<T: fmt::Debug + ?Sized> fmt::Debug for Lent<T>
where
    Self: Deref<Target = T>,
{
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

impl<T: AsRef<str> + ?Sized> From<&T> for Lent<str> {
    fn from(text: &T) -> Self {
        Self::of(Bytes::copy_from_slice(text.as_ref().as_bytes()))
    }
}

impl From<String> for Lent<str> {
    fn from(text: String) -> Self {
        Self::of(text.into())
    }
}

impl<T: AsRef<[u8]> + ?Sized> From<&T> for Lent<[u8]> {
    fn from(bytes: &T) -> Self {
        Self::of(Bytes::copy_from_slice(bytes.as_ref()))
    }
}

impl From<Vec<u8>> for Lent<[u8]> {
    fn from(bytes: Vec<u8>) -> Self {
        Self::of(bytes.into())
    }
}

impl From<Bytes> for Lent<[u8]> {
    fn from(bytes: Bytes) -> Self {
        Self::of(bytes)
    }
}

/// A value that converts to a [`Lent`], and so can be passed for a `&str` or `&[u8]` argument.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be passed to a handler that borrows `{T}`",
    label = "cannot be borrowed as `{T}`",
    note = "for `&str`, pass a `String` or a reference to a string, such as `&name`",
    note = "for `&[u8]`, pass a `Vec<u8>`, `Bytes` or a reference to bytes, such as `&data`"
)]
pub trait Lends<T: ?Sized> {
    /// Converts the value to the form stored in the message.
    fn lend(self) -> Lent<T>;
}

#[diagnostic::do_not_recommend]
impl<T: ?Sized, V: Into<Lent<T>>> Lends<T> for V {
    #[inline]
    fn lend(self) -> Lent<T> {
        self.into()
    }
}

impl Archive for Lent<str> {
    type Archived = ArchivedString;
    type Resolver = StringResolver;

    fn resolve(&self, resolver: StringResolver, out: Place<ArchivedString>) {
        ArchivedString::resolve_from_str(self, resolver, out);
    }
}

impl<S> Serialize<S> for Lent<str>
where
    S: Fallible<Error: Source> + Writer + ?Sized,
{
    fn serialize(&self, serializer: &mut S) -> Result<StringResolver, S::Error> {
        ArchivedString::serialize_from_str(self, serializer)
    }
}

impl<D: Fallible + ?Sized> Deserialize<Lent<str>, D> for ArchivedString {
    fn deserialize(&self, _: &mut D) -> Result<Lent<str>, D::Error> {
        Ok(Lent::of(body::share(self.as_bytes())))
    }
}

impl Archive for Lent<[u8]> {
    type Archived = ArchivedVec<u8>;
    type Resolver = VecResolver;

    fn resolve(&self, resolver: VecResolver, out: Place<ArchivedVec<u8>>) {
        ArchivedVec::resolve_from_slice(self, resolver, out);
    }
}

impl<S> Serialize<S> for Lent<[u8]>
where
    S: Fallible + Allocator + Writer + ?Sized,
{
    fn serialize(&self, serializer: &mut S) -> Result<VecResolver, S::Error> {
        ArchivedVec::serialize_from_slice(self, serializer)
    }
}

impl<D: Fallible + ?Sized> Deserialize<Lent<[u8]>, D> for ArchivedVec<u8> {
    fn deserialize(&self, _: &mut D) -> Result<Lent<[u8]>, D::Error> {
        Ok(Lent::of(body::share(self.as_slice())))
    }
}

/// Serialized as a `String`, so switching a handler between `String` and `&str` is compatible.
impl Schema for Lent<str> {
    const LENDS: bool = true;
    const IS_FLAT: bool = true;

    fn describe(schema: &mut SchemaWriter) {
        String::describe(schema);
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.text(self);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.text().map(Into::into)
    }
}

/// Serialized as a `Vec<u8>`.
impl Schema for Lent<[u8]> {
    const LENDS: bool = true;
    const IS_FLAT: bool = true;

    fn describe(schema: &mut SchemaWriter) {
        Vec::<u8>::describe(schema);
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.bytes(self);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.bytes().map(Into::into)
    }
}
