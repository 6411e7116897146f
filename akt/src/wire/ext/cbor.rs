//! The CBOR (RFC 8949) codec for serde types: `#[message(codec = cbor)]`.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::nulls::{check_somes, visit_parts};
use crate::wire::{Cbor, CodecError, MessageCodec, NamedWriter};

/// The encoding of `null`.
const NULL: u8 = 0xf6;

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Cbor {
    const NAME: &'static str = "cbor";

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let hidden = visit_parts(value)?;
        let start = out.len();
        ciborium::into_writer(value, &mut *out)?;

        let encoded = out.get(start..).unwrap_or_default();
        if !encoded.contains(&NULL) {
            return Ok(());
        }
        check_somes::<T>(hidden, <Self as MessageCodec<T>>::decode(encoded))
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

    fn check_written_fields(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        super::compare::check_written_fields::<Self, T>(value, encoded)
    }

    fn unwritten_fields(value: &T) -> Vec<&'static str> {
        super::unwritten::unwritten_fields(value)
    }

    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        out.check_visited(|| drop(visit_parts(value)));
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        super::compare::put_comparable(value, out)
    }
}
