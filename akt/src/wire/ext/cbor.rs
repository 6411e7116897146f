//! The CBOR (RFC 8949) codec for serde types: `#[message(codec = cbor)]`.

use ciborium::Value;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::wire::{Cbor, CodecError, CodedOrder, MessageCodec};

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

    fn normalize_encoded(encoded: Vec<u8>) -> Vec<u8> {
        sorted(encoded, CodedOrder::Ignored)
    }

    fn sort_maps(encoded: Vec<u8>) -> Vec<u8> {
        sorted(encoded, CodedOrder::Kept)
    }
}

fn sorted(encoded: Vec<u8>, arrays: CodedOrder) -> Vec<u8> {
    let Ok(mut value) = ciborium::from_reader(encoded.as_slice()) else {
        return encoded;
    };
    sort(&mut value, arrays);
    to_bytes(&value).unwrap_or(encoded)
}

fn to_bytes(value: &Value) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    ciborium::into_writer(value, &mut bytes).ok()?;
    Some(bytes)
}

/// Sorts all maps, and all arrays unless their order is kept.
fn sort(value: &mut Value, arrays: CodedOrder) {
    match value {
        Value::Array(items) => {
            for item in items.iter_mut() {
                sort(item, arrays);
            }
            if arrays == CodedOrder::Ignored {
                items.sort_by_cached_key(to_bytes);
            }
        }
        Value::Map(entries) => {
            for (key, value) in entries.iter_mut() {
                sort(key, arrays);
                sort(value, arrays);
            }
            entries.sort_by_cached_key(|(key, value)| (to_bytes(key), to_bytes(value)));
        }
        Value::Tag(_, inner) => sort(inner, arrays),
        _ => {}
    }
}
