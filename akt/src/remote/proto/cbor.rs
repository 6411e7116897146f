//! The encoding of akt's own requests. CBOR matches fields by name, so they can gain optional ones.

use serde::Serialize;
use serde::de::DeserializeOwned;
use smallvec::SmallVec;

/// Most requests are smaller.
const SMALL_BYTES: usize = 384;

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut out = Vec::with_capacity(SMALL_BYTES);
    // Derived serializers fail only if the writer does.
    let _ = ciborium::into_writer(value, &mut out);
    out
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    // ciborium would clear 4 KiB of scratch space for each request.
    let mut scratch = SmallVec::<u8, SMALL_BYTES>::new();
    scratch.resize(bytes.len().clamp(16, 4096), 0);
    ciborium::from_reader_with_buffer(bytes, &mut scratch).map_err(|error| error.to_string())
}
