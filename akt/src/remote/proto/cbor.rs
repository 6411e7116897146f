//! The encoding of akt's own requests. CBOR matches fields by name, so they can gain optional ones.

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut out = Vec::new();
    // Derived serializers fail only if the writer does.
    let _ = ciborium::into_writer(value, &mut out);
    out
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    ciborium::from_reader(bytes).map_err(|error| error.to_string())
}
