//! Serialization of [`Delivery`], for consumers on other nodes.

use std::sync::Arc;

use rkyv::rancor::{Fallible, Source};
use rkyv::ser::{Allocator, Writer};
use rkyv::{Archive, Place, Serialize};

use crate::base::panic::Contained;
use crate::pattern::delivery::{Delivery, DeliveryId};
use crate::wire::{
    AlignedBuffer, ArchivedCoded, CodecError, Coded, CodedResolver, Marking, MessageCodec,
    NamedError, NamedReader, NamedWriter, Purpose, Schema, SchemaWriter, Wire, put_coded,
    put_comparable_bytes, resolve_coded, serialize_coded, take_coded,
};

/// The producer, log, sequence number, attempt and message.
type Parts = (String, u64, u64, u32, Vec<u8>);

/// The codec of [`Delivery`]. It encodes the message by field name, so that it can evolve.
#[derive(Debug)]
pub struct DeliveryCodec;

impl DeliveryCodec {
    fn write<M: Schema + Sync>(
        delivery: &Delivery<M>,
        marking: Marking,
        out: &mut Vec<u8>,
    ) -> Result<(), CodecError> {
        let mut buffer = AlignedBuffer::new();
        buffer.marking = Some(marking);
        let id = delivery.id();
        M::encode_named(delivery, None, &mut buffer)?;
        let parts: Parts = (
            id.producer.to_string(),
            id.log,
            id.seq,
            delivery.attempt(),
            buffer.as_slice().to_vec(),
        );
        buffer.clear();
        parts.encode(&mut buffer)?;
        out.extend_from_slice(buffer.as_slice());
        Ok(())
    }
}

impl<M: Schema + Sync> MessageCodec<Delivery<M>> for DeliveryCodec {
    const NAME: &'static str = "delivery";

    fn encode(delivery: &Delivery<M>, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Self::write(delivery, Marking::All, out)
    }

    /// Stored idempotency keys have hashes of messages without marks.
    fn put_comparable(delivery: &Delivery<M>, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        let mut encoded = Vec::new();
        Self::write(delivery, Marking::Off, &mut encoded)?;
        put_comparable_bytes(encoded, out);
        Ok(())
    }

    fn decode(bytes: &[u8]) -> Result<Delivery<M>, CodecError> {
        let (producer, log, seq, attempt, message) = Parts::decode(bytes)?;
        let message = Contained::new(Arc::new(M::decode_named(&message, None)?));
        Ok(Delivery::new(
            message,
            DeliveryId {
                producer: producer.into(),
                log,
                seq,
            },
            attempt,
        ))
    }
}

impl<M: Schema + Sync> Coded for Delivery<M> {
    const NAME: &'static str = "delivery";
    type Codec = DeliveryCodec;
}

impl<M: Schema + Sync> Archive for Delivery<M> {
    type Archived = ArchivedCoded;
    type Resolver = CodedResolver;

    fn resolve(&self, resolver: CodedResolver, out: Place<ArchivedCoded>) {
        resolve_coded(resolver, out);
    }
}

impl<M: Schema + Sync, S: Fallible<Error: Source> + Writer + Allocator + ?Sized> Serialize<S>
    for Delivery<M>
{
    fn serialize(&self, out: &mut S) -> Result<CodedResolver, S::Error> {
        serialize_coded(self, out)
    }
}

impl<M: Schema + Sync> Schema for Delivery<M> {
    fn describe(schema: &mut SchemaWriter) {
        schema.generic("delivery");
        schema.visit::<M>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        // The codec would hide the message from its checks.
        if out.purpose() == Purpose::Check {
            return M::put(self, out);
        }
        put_coded(self, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        take_coded(input)
    }
}
