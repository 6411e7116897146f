//! The stored form of a message.
//!
//! ```text
//! format 1 = checksum:u64 payload                              numbers are little-endian
//! format 2 = checksum:u64 fingerprint:u64 encoding:u8 payload  encoding: 0 archived, 1 or 2 named
//! ```
//!
//! All records of a queue have the same format, given by the format tag in its head. In format 1,
//! the tag is the fingerprint of the message type and every payload is archived. In format 2, the
//! tag is [`FORMAT_2`]. A release that does not know a tag treats it as the fingerprint of another
//! type, so it refuses the queue unless it is empty.
//!
//! `tests/compat` has a golden file for each format.

use xxhash_rust::xxh3::Xxh3;

use crate::wire::differences::SkippedSetField;
use crate::wire::{
    AlignedBuffer, DecodeError, EncodeError, Encoding, Marking, NamedError, Wire, fingerprint,
};

/// The format tag of a queue in format 2.
pub(super) const FORMAT_2: u64 = u64::from_le_bytes(*b"akt.dq.2");

const ARCHIVED: u8 = 0;
/// Version 0.1 wrote this, and marked no field as set.
const NAMED_WITHOUT_MARKS: u8 = 1;
const NAMED: u8 = 2;

/// A serialized message.
pub(super) struct Record<'a> {
    /// The fingerprint of the type that wrote the payload.
    pub(super) fingerprint: u64,
    encoding: Encoding,
    payload: &'a [u8],
}

impl<'a> Record<'a> {
    /// Serializes `message` into `buffer`, in the named encoding if it can be read back.
    ///
    /// A valid message can exceed the named encoding's limits on size and memory.
    /// Such a message is archived instead.
    pub(super) fn encode<M: Wire>(
        message: &M,
        buffer: &'a mut AlignedBuffer,
    ) -> Result<Self, EncodeError> {
        buffer.clear();
        buffer.marking = Some(Marking::Optional);
        let is_readable = message.encode_named(None, buffer).is_ok()
            && M::decode_named(buffer.as_slice(), None).is_ok();
        let encoding = if is_readable {
            Encoding::Named
        } else {
            buffer.clear();
            message.encode(buffer)?;
            Encoding::Archived
        };
        Ok(Self {
            fingerprint: fingerprint::<M>(),
            encoding,
            payload: buffer.as_slice(),
        })
    }

    /// Returns `true` if the program that wrote the message has verified that it can decode it.
    pub(super) fn was_readable(&self) -> bool {
        matches!(self.encoding, Encoding::Named)
    }

    /// Fails if the message sets a field that `M` lacks, since it would be delivered without that field.
    pub(super) fn decode<M: Wire>(&self) -> Result<M, DecodeError> {
        let search = SkippedSetField::search_with_codecs(crate::wire::WireType::of::<M>());
        let message = self.decode_known_fields()?;
        match search.finish() {
            Some(field) => Err(DecodeError::Version {
                type_name: std::any::type_name::<M>(),
                reason: NamedError::new(format!("it sets the unknown field `{field}`")),
            }),
            None => Ok(message),
        }
    }

    fn decode_known_fields<M: Wire>(&self) -> Result<M, DecodeError> {
        match self.encoding {
            Encoding::Named => M::decode_named(self.payload, None),
            Encoding::Archived if self.fingerprint == fingerprint::<M>() => M::decode(self.payload),
            Encoding::Archived => Err(DecodeError::Version {
                type_name: std::any::type_name::<M>(),
                reason: NamedError::new(
                    "stored without field names, so only the original type can read it",
                ),
            }),
        }
    }

    /// Verifies the checksum and parses a record of a queue with the tag `format`.
    pub(super) fn parse(
        name: &str,
        seq: u64,
        format: u64,
        stored: &'a [u8],
    ) -> Result<Self, &'static str> {
        let (checksum, body) = stored
            .split_first_chunk()
            .ok_or("record too short to contain a checksum")?;
        if u64::from_le_bytes(*checksum) != sum(name, seq, body) {
            return Err("checksum mismatch");
        }
        if format != FORMAT_2 {
            return Ok(Self {
                fingerprint: format,
                encoding: Encoding::Archived,
                payload: body,
            });
        }
        let (fingerprint, encoding, payload) = match body.split_first_chunk() {
            Some((hash, [ARCHIVED, payload @ ..])) => (hash, Encoding::Archived, payload),
            Some((hash, [NAMED | NAMED_WITHOUT_MARKS, payload @ ..])) => {
                (hash, Encoding::Named, payload)
            }
            _ => return Err("invalid record header"),
        };
        Ok(Self {
            fingerprint: u64::from_le_bytes(*fingerprint),
            encoding,
            payload,
        })
    }

    /// Returns the record in format 2.
    pub(super) fn to_bytes(&self, name: &str, seq: u64) -> Vec<u8> {
        let encoding = match self.encoding {
            Encoding::Archived => ARCHIVED,
            Encoding::Named => NAMED,
        };
        let fingerprint = self.fingerprint.to_le_bytes();
        let body = [fingerprint.as_slice(), &[encoding], self.payload].concat();
        [sum(name, seq, &body).to_le_bytes().as_slice(), &body].concat()
    }
}

/// Computes a message's checksum. It also covers the key, so that one message cannot be mistaken
/// for another.
pub(super) fn sum(name: &str, seq: u64, bytes: &[u8]) -> u64 {
    let mut hash = Xxh3::new();
    hash.update(name.as_bytes());
    hash.update(&seq.to_le_bytes());
    hash.update(bytes);
    hash.digest()
}
