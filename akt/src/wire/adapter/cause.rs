//! Serializes errors such as `io::Error` as the messages of their source chains.
//!
//! Such a cause can name hosts, files and tables. Writing one therefore marks the buffer, and the HTTP
//! API logs a value with that mark instead of sending it.

use core::error::Error;
use core::iter::successors;
use std::io;

use rkyv::rancor::{Fallible, Source};
use rkyv::ser::{Allocator, Writer};
use rkyv::string::ArchivedString;
use rkyv::tuple::ArchivedTuple3;
use rkyv::vec::ArchivedVec;
use rkyv::{Archive, Deserialize, Place, Resolver, Serialize};

use super::{Adapter, Leaf};
use crate::base::limits::ERROR_CHAIN_MAX;
use crate::wire::{EncodeError, NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

pub(crate) type BoxError = Box<dyn Error + Send + Sync>;

/// The name in descriptions. It is part of fingerprints and must never change.
const NAME: &str = "cause";

/// Returns the messages of an error and its sources.
pub(crate) fn messages_of(error: &dyn Error) -> Vec<String> {
    let chain = successors(Some(error), |error| (*error).source());
    let messages = chain.take(ERROR_CHAIN_MAX).map(ToString::to_string);
    messages.collect()
}

/// An error that was rebuilt from its messages.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Link {
    message: String,
    source: Option<BoxError>,
}

impl Link {
    /// The inverse of [`messages_of`].
    pub(crate) fn chain(messages: Vec<String>) -> Self {
        // A peer may send more, and dropping the links recurses.
        let mut messages = messages.into_iter().take(ERROR_CHAIN_MAX);
        let message = messages.next().unwrap_or_else(|| "unknown error".into());
        let link = |source, message| Some(Self { message, source }.into());
        let source = messages.rfold(None, link);
        Self { message, source }
    }
}

/// The wire type of every cause, so one error type can replace another without a schema change.
#[derive(Debug, Default)]
pub struct Cause(CauseParts);

/// The messages, the name of an `io::ErrorKind`, and an encoded `AskFault`. The last two may be empty.
type CauseParts = (Vec<String>, String, Vec<u8>);
type ArchivedCause = ArchivedTuple3<ArchivedVec<ArchivedString>, ArchivedString, ArchivedVec<u8>>;

impl Cause {
    fn of(error: &dyn Error) -> Self {
        Self((messages_of(error), String::new(), Vec::new()))
    }

    fn of_io(error: &io::Error) -> Self {
        let kind = format!("{:?}", error.kind());
        Self((messages_of(error), kind, Vec::new()))
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn of_fault(fault: &dyn Error, encoded: Vec<u8>) -> Self {
        Self((messages_of(fault), String::new(), encoded))
    }

    fn into_error(self) -> Link {
        let (messages, _, _) = self.0;
        Link::chain(messages)
    }

    fn into_io(self) -> io::Error {
        let (messages, name, _) = self.0;
        let mut kinds = IO_KINDS.into_iter();
        let kind = kinds.find(|kind| format!("{kind:?}") == name);
        io::Error::new(kind.unwrap_or(io::ErrorKind::Other), Link::chain(messages))
    }

    /// Returns the encoded fault, or else the messages of the other error that was sent.
    #[cfg(feature = "cluster")]
    pub(crate) fn into_fault(self) -> Result<Vec<u8>, String> {
        match self.0 {
            (messages, _, encoded) if encoded.is_empty() => Err(messages.join(": ")),
            (_, _, encoded) => Ok(encoded),
        }
    }
}

/// Any other kind is read as `Other`.
const IO_KINDS: [io::ErrorKind; 25] = {
    use io::ErrorKind as Kind;
    [
        Kind::AddrInUse,
        Kind::AddrNotAvailable,
        Kind::AlreadyExists,
        Kind::BrokenPipe,
        Kind::ConnectionAborted,
        Kind::ConnectionRefused,
        Kind::ConnectionReset,
        Kind::HostUnreachable,
        Kind::Interrupted,
        Kind::InvalidData,
        Kind::InvalidInput,
        Kind::IsADirectory,
        Kind::NetworkUnreachable,
        Kind::NotADirectory,
        Kind::NotConnected,
        Kind::NotFound,
        Kind::OutOfMemory,
        Kind::PermissionDenied,
        Kind::ReadOnlyFilesystem,
        Kind::StorageFull,
        Kind::TimedOut,
        Kind::UnexpectedEof,
        Kind::Unsupported,
        Kind::WouldBlock,
        Kind::WriteZero,
    ]
};

impl Archive for Cause {
    type Archived = ArchivedCause;
    type Resolver = Resolver<CauseParts>;

    fn resolve(&self, resolver: Self::Resolver, out: Place<ArchivedCause>) {
        self.0.resolve(resolver, out);
    }
}

impl<S: Fallible<Error: Source> + Writer + Allocator + ?Sized> Serialize<S> for Cause {
    fn serialize(&self, out: &mut S) -> Result<Self::Resolver, S::Error> {
        self.0.serialize(out)
    }
}

impl<D: Fallible<Error: Source> + ?Sized> Deserialize<Cause, D> for ArchivedCause {
    fn deserialize(&self, input: &mut D) -> Result<Cause, D::Error> {
        <Self as Deserialize<CauseParts, D>>::deserialize(self, input).map(Cause)
    }
}

impl Schema for Cause {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive(NAME);
        schema.note_failure();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.mark_cause();
        // The cause of an `AskError::Handler` is empty, and that handler's error follows it.
        let (messages, _, _) = &self.0;
        if !messages.is_empty() {
            crate::wire::failure::note_cause(messages);
        }
        self.0.put(out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        CauseParts::take(input).map(Self)
    }
}

/// Implements [`Adapter`] for error types, from their conversions to and from a [`Cause`].
macro_rules! causes {
    ($($(#[$gate:meta])? $type:ty: $to_cause:expr, $from_cause:expr;)*) => {$(
        $(#[$gate])?
        impl Adapter<$type> for Leaf<true> {
            type Owned = Cause;
            type Borrowed<'a> = Cause;

            fn borrowed(value: &$type) -> Cause {
                let convert: fn(&$type) -> Cause = $to_cause;
                convert(value)
            }

            fn from_owned(owned: Cause) -> $type {
                let convert: fn(Cause) -> $type = $from_cause;
                convert(owned)
            }

            fn put_named(value: &$type, out: &mut NamedWriter<'_>) {
                <Self as Adapter<$type>>::borrowed(value).put(out);
            }
        }
    )*};
}

causes! {
    io::Error: Cause::of_io, Cause::into_io;
    BoxError: |error| Cause::of(&**error), |cause| cause.into_error().into();
    #[cfg(feature = "cluster")]
    anyhow::Error: |error| Cause::of(&**error), |cause| cause.into_error().into();
}

/// Lets an error type that has an adapter be a handler's error. Generated code converts only arguments
/// and successful replies, and sagas and transactions need the whole `Result` to be a wire type.
macro_rules! handler_errors {
    ($($(#[$gate:meta])? [$($parameter:ident)?] $type:ty => $adapter:ty;)*) => {$(
        $(#[$gate])?
        const _: () = {
            impl<$($parameter: $crate::wire::Schema)?> $crate::wire::TravelProbe<$type> {
                /// The type can be a handler's error.
                pub const TRAVELS: bool = true;
            }

            $crate::wire::wire_through_adapter!([$($parameter)?] $type => $adapter);
            $crate::wire::wire_through_adapter!(
                [T $($parameter)?] Result<T, $type> => ($crate::wire::Leaf<false>, $adapter)
            );
        };
    )*};
}

/// Implements `Wire` for a type that has no `Schema`.
macro_rules! wire_through_adapter {
    ([$($parameter:ident)*] $type:ty => $adapter:ty) => {
        #[diagnostic::do_not_recommend]
        impl<$($parameter: $crate::wire::Schema),*> $crate::wire::Wire for $type {
            fn describe_wire(schema: &mut $crate::wire::SchemaWriter) {
                <<$adapter as $crate::wire::Adapter<Self>>::Owned>::describe_wire(schema);
            }

            fn encode(
                &self,
                out: &mut $crate::wire::AlignedBuffer,
            ) -> Result<(), $crate::wire::EncodeError> {
                $crate::wire::encode_adapted::<Self, $adapter>(self, out)
            }

            fn decode(bytes: &[u8]) -> Result<Self, $crate::wire::DecodeError> {
                let owned = $crate::wire::Wire::decode(bytes);
                owned.map(<$adapter as $crate::wire::Adapter<Self>>::from_owned)
            }

            fn encode_named(
                &self,
                _: Option<&'static $crate::wire::Arguments>,
                out: &mut $crate::wire::AlignedBuffer,
            ) -> Result<(), $crate::wire::EncodeError> {
                $crate::wire::encode_adapted_named::<Self, $adapter>(self, out)
            }

            fn decode_named(
                bytes: &[u8],
                _: Option<&'static $crate::wire::Arguments>,
            ) -> Result<Self, $crate::wire::DecodeError> {
                let owned = $crate::wire::Wire::decode_named(bytes, None);
                owned.map(<$adapter as $crate::wire::Adapter<Self>>::from_owned)
            }
        }
    };
}

#[cfg(feature = "cluster")]
pub(crate) use handler_errors;
pub(crate) use wire_through_adapter;

handler_errors! {
    [] io::Error => Leaf<true>;
    [] BoxError => Leaf<true>;
    #[cfg(feature = "cluster")]
    [] anyhow::Error => Leaf<true>;
}

/// The adapter of a field that cannot be serialized, in a variant with the status 500 or 503.
///
/// A handler's reply never contains such a variant, because it becomes a [`Failure`](crate::wire::Failure).
/// Anywhere else, encoding it fails.
#[derive(Debug)]
pub struct Unserializable;

/// The wire type of [`Unserializable`].
#[derive(Debug)]
pub enum NoValue {}

#[derive(Debug, thiserror::Error)]
#[error("an error variant with the status 500 or 503 has a field that cannot be serialized")]
struct NotSerialized;

impl<T: 'static> Adapter<T> for Unserializable {
    type Owned = NoValue;
    type Borrowed<'a> = Self;

    fn borrowed(_: &T) -> Self {
        Self
    }

    fn from_owned(owned: NoValue) -> T {
        match owned {}
    }

    fn put_named(_: &T, out: &mut NamedWriter<'_>) {
        out.fail(EncodeError::Failed(NotSerialized.to_string().into()));
    }
}

macro_rules! never_archived {
    ($($type:ty),*) => {$(
        impl Archive for $type {
            type Archived = ();
            type Resolver = ();

            fn resolve(&self, (): (), _: Place<()>) {}
        }

        impl<S: Fallible<Error: Source> + ?Sized> Serialize<S> for $type {
            fn serialize(&self, _: &mut S) -> Result<(), S::Error> {
                Err(S::Error::new(NotSerialized))
            }
        }
    )*};
}

never_archived!(Unserializable, NoValue);

impl<D: Fallible<Error: Source> + ?Sized> Deserialize<NoValue, D> for () {
    fn deserialize(&self, _: &mut D) -> Result<NoValue, D::Error> {
        Err(D::Error::new(NotSerialized))
    }
}

impl Schema for NoValue {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive("unserializable");
    }

    fn put(&self, _: &mut NamedWriter<'_>) {
        match *self {}
    }

    fn take(_: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        Err(NamedError::new(NotSerialized))
    }
}
