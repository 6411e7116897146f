//! Serializes message fields through their own trait impls.
//!
//! Each field type is checked once. A type that is not serializable gets placeholder impls for
//! everything that rkyv's derives require, so rustc reports one akt diagnostic instead of an error
//! for each use.

use core::marker::PhantomData;

use rkyv::rancor::Fallible;
use rkyv::with::{ArchiveWith, DeserializeWith, SerializeWith};
use rkyv::{Archive, Deserialize, Place, Serialize};

use crate::wire::{Carries, NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

/// Detects whether `T` is serializable. If the inherent constant applies, rustc prefers it to the
/// one from [`NotTravelling`].
#[derive(Debug)]
pub struct TravelProbe<T>(PhantomData<fn() -> T>);

impl<T: Schema> TravelProbe<T> {
    /// `T` is serializable.
    pub const TRAVELS: bool = true;
}

/// The fallback of [`TravelProbe`] for all other types.
pub trait NotTravelling {
    /// The type is not serializable.
    const TRAVELS: bool = false;
}

impl<T> NotTravelling for TravelProbe<T> {}

/// Delegates to the field's type if `TRAVELS` is `true`. Otherwise compilation fails elsewhere.
#[derive(Debug)]
pub struct Directly<const TRAVELS: bool>;

/// Lets rust-analyzer, which does not evaluate the probe, resolve archived field types.
#[cfg(rust_analyzer)]
impl<T: Archive, const TRAVELS: bool> ArchiveWith<T> for Directly<TRAVELS> {
    type Archived = T::Archived;
    type Resolver = T::Resolver;

    fn resolve_with(field: &T, resolver: T::Resolver, out: Place<T::Archived>) {
        field.resolve(resolver, out);
    }
}

#[cfg(not(rust_analyzer))]
impl<T: Archive> ArchiveWith<T> for Directly<true> {
    type Archived = T::Archived;
    type Resolver = T::Resolver;

    #[inline]
    fn resolve_with(field: &T, resolver: T::Resolver, out: Place<T::Archived>) {
        field.resolve(resolver, out);
    }
}

impl<T: Serialize<S>, S: Fallible + ?Sized> SerializeWith<T, S> for Directly<true> {
    #[inline]
    fn serialize_with(field: &T, out: &mut S) -> Result<T::Resolver, S::Error> {
        field.serialize(out)
    }
}

impl<T, D> DeserializeWith<T::Archived, T, D> for Directly<true>
where
    T: Archive<Archived: Deserialize<T, D>>,
    D: Fallible + ?Sized,
{
    #[inline]
    fn deserialize_with(field: &T::Archived, input: &mut D) -> Result<T, D::Error> {
        field.deserialize(input)
    }
}

impl<T: Schema> Carries<T> for Directly<true> {
    fn describe_as(schema: &mut SchemaWriter) {
        schema.visit::<T>();
    }

    fn put_as(value: &T, out: &mut NamedWriter<'_>) {
        value.put(out);
    }

    fn take_as(input: &mut NamedReader<'_>) -> Result<T, NamedError> {
        T::take(input)
    }

    fn missing_as() -> Option<T> {
        T::missing()
    }
}

#[cfg(not(rust_analyzer))]
impl<T> ArchiveWith<T> for Directly<false> {
    type Archived = ();
    type Resolver = ();

    fn resolve_with(_: &T, (): (), _: Place<()>) {}
}

impl<T, S: Fallible + ?Sized> SerializeWith<T, S> for Directly<false> {
    fn serialize_with(_: &T, _: &mut S) -> Result<(), S::Error> {
        never()
    }
}

impl<T, D: Fallible + ?Sized> DeserializeWith<(), T, D> for Directly<false> {
    fn deserialize_with((): &(), _: &mut D) -> Result<T, D::Error> {
        never()
    }
}

impl<T> Carries<T> for Directly<false> {
    fn put_as(_: &T, _: &mut NamedWriter<'_>) {}

    fn take_as(_: &mut NamedReader<'_>) -> Result<T, NamedError> {
        never()
    }
}

/// A program with such a field does not compile.
fn never() -> ! {
    unreachable!("a message field is not serializable")
}
