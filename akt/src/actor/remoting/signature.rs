//! The types of a handler's arguments and reply, as values.

use super::codec::Codec;
use crate::wire::{DecodeError, Encoding, Method, SchemaWriter};

#[derive(Clone, Copy)]
pub(crate) struct Signature {
    pub(crate) method: &'static Method,
    pub(crate) types: &'static MethodTypes,
}

impl Signature {
    /// Returns `None` unless the method can receive a serialized call.
    #[cfg(feature = "cluster")]
    pub(crate) fn of<P: super::codec::WireProtocol>(method: crate::wire::MethodId) -> Option<Self> {
        // No argument list is empty, and the rejection says what was expected.
        let mut call = super::loopback::Loopback::new(Encoding::Named).into_call();
        call.method = method;
        call.body = bytes::Bytes::new();
        P::decode(call).err()?.expected
    }
}

pub(crate) struct MethodTypes {
    pub(crate) describe_arguments: fn(&mut SchemaWriter),
    pub(crate) describe_reply: fn(&mut SchemaWriter),
    /// Decodes a reply in the named encoding as a caller does, and discards it.
    pub(crate) read_reply: fn(&[u8]) -> Result<(), DecodeError>,
}

impl MethodTypes {
    pub(super) const fn of<R: Codec<A> + Codec<T>, A, T>() -> Self {
        Self {
            describe_arguments: <R as Codec<A>>::DESCRIBE,
            describe_reply: <R as Codec<T>>::DESCRIBE,
            read_reply: read::<R, T>,
        }
    }
}

/// Unlike a closure, this is compiled once for all methods with the same reply.
fn read<R: Codec<T>, T>(reply: &[u8]) -> Result<(), DecodeError> {
    R::decode(reply, Encoding::Named).map(drop)
}
