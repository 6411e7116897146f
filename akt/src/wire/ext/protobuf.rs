//! The Protocol Buffers codec.

use crate::wire::{CodecError, MessageCodec, Protobuf};

impl<T: prost::Message + Default> MessageCodec<T> for Protobuf {
    const NAME: &'static str = "protobuf";

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Ok(value.encode(out)?)
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        Ok(T::decode(bytes)?)
    }
}
