//! The JSON codec for serde types: `#[message(codec = json)]`.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::finite::FiniteFloats;
use crate::wire::{CodecError, CodedOrder, Json, MessageCodec};

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Json {
    const NAME: &'static str = "json";

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Ok(serde_json::to_writer(out, value)?)
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        Ok(serde_json::from_slice(bytes)?)
    }

    fn check_encoded(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        // NaN and the infinities are written as `null`, which an `Option` would read as `None`.
        if encoded.windows(4).any(|bytes| bytes == b"null") {
            value.serialize(FiniteFloats)?;
        }
        <Self as MessageCodec<T>>::decode(encoded).map(drop)
    }

    fn normalize_encoded(encoded: Vec<u8>) -> Vec<u8> {
        sorted(encoded, CodedOrder::Ignored)
    }

    fn sort_maps(encoded: Vec<u8>) -> Vec<u8> {
        sorted(encoded, CodedOrder::Kept)
    }
}

fn sorted(encoded: Vec<u8>, arrays: CodedOrder) -> Vec<u8> {
    let Ok(mut value) = serde_json::from_slice(&encoded) else {
        return encoded;
    };
    sort(&mut value, arrays);
    value.to_string().into_bytes()
}

/// Sorts all objects, and all arrays unless their order is kept.
fn sort(value: &mut Value, arrays: CodedOrder) {
    match value {
        Value::Array(items) => {
            for item in items.iter_mut() {
                sort(item, arrays);
            }
            if arrays == CodedOrder::Ignored {
                items.sort_by_cached_key(Value::to_string);
            }
        }
        Value::Object(fields) => {
            fields.values_mut().for_each(|field| sort(field, arrays));
            fields.sort_keys();
        }
        _ => {}
    }
}
