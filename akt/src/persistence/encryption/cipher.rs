//! AES-256-GCM, and the formats of encrypted values and wrapped keys.
//!
//! ```text
//! value        0xE1 | generation (4) | nonce (12) | ciphertext | tag (16)
//! wrapped key  0x01 | generation (4) | master key ID (8) | nonce (12) | ciphertext (32) | tag (16)
//! ```
//!
//! The first byte is the version, and numbers are big-endian. The tag also covers the header and
//! the value's place in the store, so a value cannot be moved. An entity's generation is the number
//! of times that it was erased.

use std::fmt;

use bytes::{Buf, Bytes};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::rand::SystemRandom;

use crate::persistence::records::format::ENCRYPTED;
use crate::persistence::store::{EntityId, KeyId, unavailable};
use crate::persistence::{StoreError, StoreErrorKind};

const KEY_VERSION: u8 = 1;
const KEY_HEADER: usize = 13;
const VALUE_HEADER: usize = 5;
const TAG_LEN: usize = 16;

/// A 256-bit key that wraps the data keys. Its `Debug` output shows only an ID.
#[derive(Clone)]
pub struct MasterKey {
    pub(super) id: u64,
    cipher: Box<LessSafeKey>,
}

impl MasterKey {
    /// Creates a key from 32 random bytes.
    #[must_use]
    pub fn new(bytes: [u8; 32]) -> Self {
        let hash = digest(&SHA256, &[&b"akt master key"[..], &bytes].concat());
        Self {
            id: hash.as_ref().get_u64(),
            cipher: Box::new(aes(&bytes)),
        }
    }

    /// Parses 64 hexadecimal digits, such as the output of `openssl rand -hex 32`.
    ///
    /// # Errors
    /// Fails on any other text, apart from surrounding whitespace.
    pub fn from_hex(text: &str) -> Result<Self, StoreError> {
        let mut bytes = [0; 32];
        hex::decode_to_slice(text.trim(), &mut bytes).map_err(|_| {
            StoreError::new(
                StoreErrorKind::Config,
                "a master key must have 64 hexadecimal digits; create one with `openssl rand -hex 32`",
            )
        })?;
        Ok(Self::new(bytes))
    }

    pub(super) fn wrap(&self, entity: &EntityId, key: &DataKey) -> Result<Bytes, StoreError> {
        let header = [
            &[KEY_VERSION][..],
            &key.generation.to_be_bytes(),
            &self.id.to_be_bytes(),
        ];
        let nonce = Nonces::new()?.next();
        let header = header.concat();
        let owner = owner(entity);
        Ok(seal(&self.cipher, nonce, &header, &owner, &key.bytes))
    }

    pub(super) fn unwrap_key(&self, entity: &EntityId, wrapped: &[u8]) -> Option<DataKey> {
        let bytes = open(&self.cipher, KEY_HEADER, &owner(entity), wrapped)?;
        Some(DataKey {
            generation: KeyHeader::of(wrapped).ok()?.generation,
            bytes: bytes.try_into().ok()?,
        })
    }
}

impl fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "MasterKey({:016x})", self.id)
    }
}

fn owner(entity: &EntityId) -> Vec<u8> {
    let length = (entity.kind.len() as u64).to_be_bytes();
    [&length, entity.kind.as_bytes(), &entity.key[..]].concat()
}

/// The unencrypted part of a wrapped key.
pub(super) struct KeyHeader {
    pub(super) generation: u32,
    pub(super) master: u64,
}

impl KeyHeader {
    pub(super) fn of(wrapped: &[u8]) -> Result<Self, String> {
        match wrapped.split_first() {
            Some((&KEY_VERSION, mut rest)) if wrapped.len() >= KEY_HEADER => Ok(Self {
                generation: rest.get_u32(),
                master: rest.get_u64(),
            }),
            _ => Err("its data key is damaged or has a newer format".to_owned()),
        }
    }
}

/// The key of one entity.
#[derive(Clone, Copy)]
pub(super) struct DataKey {
    pub(super) generation: u32,
    bytes: [u8; 32],
}

impl DataKey {
    pub(super) fn id(&self) -> KeyId {
        let [a, b, c, d, ..] = xxhash_rust::xxh3::xxh3_64(&self.bytes).to_le_bytes();
        KeyId(u32::from_le_bytes([a, b, c, d]))
    }

    pub(super) fn generate(generation: u32) -> Result<Self, StoreError> {
        random().map(|bytes| Self { generation, bytes })
    }

    /// Derives the key with which indexed values are hashed.
    pub(super) fn index_key(&self) -> hmac::Key {
        let own = hmac::Key::new(hmac::HMAC_SHA256, &self.bytes);
        hmac::Key::new(
            hmac::HMAC_SHA256,
            hmac::sign(&own, b"akt index key").as_ref(),
        )
    }

    /// Expands the key, which makes it about 16 times as large.
    pub(super) fn cipher(&self) -> Cipher {
        Cipher {
            generation: self.generation,
            key: aes(&self.bytes),
        }
    }
}

/// Where a value is stored within its entity.
#[derive(Clone, Copy)]
pub(in crate::persistence) enum Place<'a> {
    /// The state as of this event.
    State(u64),
    Event(u64),
    Record(&'a [u8]),
    /// The entity's reply in the stored response of a transaction.
    #[cfg(feature = "cluster")]
    Reply,
}

impl Place<'_> {
    fn to_bytes(self) -> Vec<u8> {
        match self {
            Self::State(event) => [&b"s"[..], &event.to_be_bytes()].concat(),
            Self::Event(number) => [&b"e"[..], &number.to_be_bytes()].concat(),
            #[cfg(feature = "cluster")]
            Self::Reply => b"t".to_vec(),
            Self::Record(name) => [&b"r"[..], name].concat(),
        }
    }
}

pub(super) struct Cipher {
    generation: u32,
    key: LessSafeKey,
}

impl Cipher {
    pub(super) fn encrypt(&self, nonces: &mut Nonces, place: Place<'_>, value: &[u8]) -> Bytes {
        let [a, b, c, d] = self.generation.to_be_bytes();
        let header = [ENCRYPTED, a, b, c, d];
        seal(&self.key, nonces.next(), &header, &place.to_bytes(), value)
    }

    /// Returns an empty value if it was erased. A value that is not encrypted is returned as it is.
    pub(super) fn decrypt(&self, place: Place<'_>, value: &Bytes) -> Result<Bytes, String> {
        if self.is_erased(value) {
            return Ok(Bytes::new());
        }
        if !is_encrypted(value) {
            return Ok(value.clone());
        }
        let plain = open(&self.key, VALUE_HEADER, &place.to_bytes(), value);
        plain.map(Bytes::from).ok_or_else(|| {
            "it was modified, or the key store has another key for this entity, as after a restore of an older key store".to_owned()
        })
    }

    /// Returns `true` if the value was written before its entity was last erased.
    pub(super) fn is_erased(&self, value: &[u8]) -> bool {
        match value.split_first() {
            Some((&ENCRYPTED, mut rest)) => rest.try_get_u32().is_ok_and(|n| n < self.generation),
            _ => self.generation > 0,
        }
    }
}

pub(super) fn is_encrypted(value: &[u8]) -> bool {
    value.first() == Some(&ENCRYPTED)
}

/// Consecutive nonces from a random start, so that a batch needs only one system call.
pub(super) struct Nonces(u128);

impl Nonces {
    pub(super) fn new() -> Result<Self, StoreError> {
        random().map(u128::from_be_bytes).map(Self)
    }

    fn next(&mut self) -> [u8; NONCE_LEN] {
        self.0 = self.0.wrapping_add(1);
        let [_, _, _, _, nonce @ ..] = self.0.to_be_bytes();
        nonce
    }
}

fn random<T: ring::rand::RandomlyConstructable>() -> Result<T, StoreError> {
    match ring::rand::generate(&SystemRandom::new()) {
        Ok(random) => Ok(random.expose()),
        Err(_) => Err(unavailable("the random number generator failed")),
    }
}

fn aes(bytes: &[u8; 32]) -> LessSafeKey {
    let Ok(key) = UnboundKey::new(&AES_256_GCM, bytes) else {
        unreachable!("invariant: an AES-256 key has 32 bytes");
    };
    LessSafeKey::new(key)
}

fn seal(
    key: &LessSafeKey,
    nonce: [u8; NONCE_LEN],
    header: &[u8],
    context: &[u8],
    plain: &[u8],
) -> Bytes {
    let start = header.len() + NONCE_LEN;
    let mut sealed = Vec::with_capacity(start + plain.len() + TAG_LEN);
    for part in [header, &nonce, plain] {
        sealed.extend_from_slice(part);
    }
    let aad = Aad::from([header, context].concat());
    let nonce = Nonce::assume_unique_for_key(nonce);
    let body = sealed.split_at_mut(start).1;
    let Ok(tag) = key.seal_in_place_separate_tag(nonce, aad, body) else {
        unreachable!("invariant: a value is smaller than 64 GiB");
    };
    sealed.extend_from_slice(tag.as_ref());
    sealed.into()
}

fn open(key: &LessSafeKey, header: usize, context: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    let (header, rest) = sealed.split_at_checked(header)?;
    let (nonce, body) = rest.split_first_chunk()?;
    let aad = Aad::from([header, context].concat());
    let mut plain = body.to_vec();
    let nonce = Nonce::assume_unique_for_key(*nonce);
    let length = key.open_in_place(nonce, aad, &mut plain).ok()?.len();
    plain.truncate(length);
    Some(plain)
}
