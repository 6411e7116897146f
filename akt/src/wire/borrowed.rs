//! What is lent to a handler that takes `&str` or `&[u8]`: the sender's text or bytes, or a part of the frame that they came
//! in.
//!
//! # Soundness
//! The bytes of a `Lent<str>` are UTF-8: they are those of a `str`, or of one that rkyv has checked, and never change.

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

/// An argument that its handler borrows, `&str` or `&[u8]`, on its way there.
///
/// Made by the methods of references, which take a `String` or a `Vec<u8>`, and a loan of whatever holds a text or bytes: `&str`,
/// `&Arc<str>`, `&[u8]`, `&Bytes`. On the wire it is a `String` or a `Vec<u8>`; where it comes in, the handler reads it in the
/// frame.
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
        // SAFETY: see the head of the file.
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

/// What can be given for an argument that its handler borrows as `&str` or `&[u8]`: whatever a [`Lent`] is made of.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be lent to a handler that borrows `{T}`",
    label = "cannot be lent as `{T}`",
    note = "a handler that borrows a text takes a `String`, or a loan of what holds one: `&name`",
    note = "a handler that borrows bytes takes a `Vec<u8>` or `Bytes`, or a loan of what holds some: `&data`"
)]
pub trait Lends<T: ?Sized> {
    /// As it goes to the handler.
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

/// On the wire it is a `String`, so that a handler may come to borrow what it took, and the other way round.
impl Schema for Lent<str> {
    const LENDS: bool = true;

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

/// On the wire it is a `Vec<u8>`.
impl Schema for Lent<[u8]> {
    const LENDS: bool = true;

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
