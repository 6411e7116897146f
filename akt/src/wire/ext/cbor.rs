//! The CBOR (RFC 8949) codec for serde types: `#[message(codec = cbor)]`.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::wire::{Cbor, CodecError, MessageCodec, NamedWriter};

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Cbor {
    const NAME: &'static str = "cbor";

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Ok(ciborium::into_writer(value, out)?)
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        let mut rest = bytes;
        let value = ciborium::from_reader(&mut rest)?;
        if rest.is_empty() {
            Ok(value)
        } else {
            Err("trailing bytes after the value".into())
        }
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        super::compare::put_comparable(value, out)
    }
}
