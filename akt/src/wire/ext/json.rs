//! The JSON codec for serde types: `#[message(codec = json)]`.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::wire::{CodecError, Json, MessageCodec};

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Json {
    const NAME: &'static str = "json";

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Ok(serde_json::to_writer(out, value)?)
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        Ok(serde_json::from_slice(bytes)?)
    }
}
