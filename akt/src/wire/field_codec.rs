//! Serializes one field with a custom codec: `#[message(codec = json)]` on the field.

use core::marker::PhantomData;

use rkyv::rancor::{Fallible, Source};
use rkyv::ser::{Allocator, Writer};
use rkyv::with::{ArchiveWith, DeserializeWith, SerializeWith};
use rkyv::{Archive, Place, Serialize};

use crate::wire::coded::{CodecKind, deserialize_by, put_by, serialize_by, take_by};
use crate::wire::{
    ArchivedCoded, Carries, CodecError, Coded, CodedResolver, MessageCodec, NamedError,
    NamedReader, NamedWriter, Schema, SchemaWriter, describe_coded, put_coded, resolve_coded,
    serialize_coded, take_coded,
};

/// Names the types that serialize a field with the codec `C`, as
/// [`StandIn`](crate::wire::StandIn) does for a foreign type.
pub trait ViaCodec<C> {
    /// The field's type in the schema.
    type Sent;
    /// The rkyv wrapper.
    type Writer<Own>;
}

impl<T, C> ViaCodec<C> for T {
    type Sent = CodedField<C, T>;
    type Writer<Own> = CodedField<C, T>;
}

/// The codec of `#[message(codec = skip)]`, which leaves a field out, so that it is read as its default.
#[derive(Debug)]
pub struct SkipCodec;

impl<T: Default> MessageCodec<T> for SkipCodec {
    // It writes JSON, so that the HTTP API and the operators' tools can show the field.
    const NAME: &'static str = "json";
    const KIND: CodecKind = CodecKind::Skip;

    fn encode(_: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        out.extend_from_slice(b"null");
        Ok(())
    }

    fn decode(_: &[u8]) -> Result<T, CodecError> {
        Ok(T::default())
    }
}

/// A field of type `T` with the codec `C`. Its schema names only the codec.
#[derive(Debug)]
pub struct CodedField<C, T>(pub(super) T, PhantomData<fn() -> C>);

impl<C: MessageCodec<T>, T> MessageCodec<Self> for CodedField<C, T> {
    const NAME: &'static str = C::NAME;
    const STRUCTURE: Option<super::document::Structure> = C::STRUCTURE;
    const KIND: CodecKind = C::KIND;

    fn encode(value: &Self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        C::encode(&value.0, out)
    }

    fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        Ok(Self(C::decode(bytes)?, PhantomData))
    }

    fn may_skip_data() -> bool {
        C::may_skip_data()
    }

    fn annotate_parts(schema: &mut SchemaWriter) {
        C::annotate_parts(schema);
    }
}

impl<C: MessageCodec<T> + 'static, T: Send + 'static> Coded for CodedField<C, T> {
    const NAME: &'static str = "akt.Field";
    type Codec = Self;
}

impl<C, T> Archive for CodedField<C, T> {
    type Archived = ArchivedCoded;
    type Resolver = CodedResolver;

    fn resolve(&self, resolver: CodedResolver, out: Place<ArchivedCoded>) {
        resolve_coded(resolver, out);
    }
}

impl<C: MessageCodec<T> + 'static, T: Send + 'static, S> Serialize<S> for CodedField<C, T>
where
    S: Fallible<Error: Source> + Writer + Allocator + ?Sized,
{
    fn serialize(&self, out: &mut S) -> Result<CodedResolver, S::Error> {
        serialize_coded(self, out)
    }
}

impl<C: MessageCodec<T> + 'static, T: Send + 'static> Schema for CodedField<C, T> {
    fn describe(schema: &mut SchemaWriter) {
        describe_coded::<Self>(schema);
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        put_coded(self, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        take_coded(input)
    }
}

impl<C, T> ArchiveWith<T> for CodedField<C, T> {
    type Archived = ArchivedCoded;
    type Resolver = CodedResolver;

    fn resolve_with(_: &T, resolver: CodedResolver, out: Place<ArchivedCoded>) {
        resolve_coded(resolver, out);
    }
}

impl<C: MessageCodec<T>, T, S> SerializeWith<T, S> for CodedField<C, T>
where
    S: Fallible<Error: Source> + Writer + Allocator + ?Sized,
{
    fn serialize_with(field: &T, out: &mut S) -> Result<CodedResolver, S::Error> {
        serialize_by::<C, T, S>(field, out)
    }
}

impl<C: MessageCodec<T>, T, D> DeserializeWith<ArchivedCoded, T, D> for CodedField<C, T>
where
    D: Fallible<Error: Source> + ?Sized,
{
    fn deserialize_with(field: &ArchivedCoded, _: &mut D) -> Result<T, D::Error> {
        deserialize_by::<C, T, D::Error>(field)
    }
}

impl<C: MessageCodec<T>, T> Carries<T> for CodedField<C, T> {
    fn put_as(value: &T, out: &mut NamedWriter<'_>) {
        put_by::<C, T>(value, out);
    }

    fn take_as(input: &mut NamedReader<'_>) -> Result<T, NamedError> {
        take_by::<C, T>(input)
    }
}
