//! Random IDs, hashes and signatures, as hexadecimal text. This file does not use akt.

use std::num::NonZeroU32;

use ring::rand::SystemRandom;
use ring::{digest, hmac, pbkdf2};

const PASSWORD_ROUNDS: NonZeroU32 = NonZeroU32::new(210_000).unwrap();

pub fn random_id() -> String {
    let random = ring::rand::generate::<[u8; 16]>(&SystemRandom::new());
    hex::encode(random.expect("the system has random numbers").expose())
}

/// Returns the first 128 bits of the SHA-256 hash.
pub fn hash(text: &str) -> String {
    let mut hash = hex::encode(digest::digest(&digest::SHA256, text.as_bytes()));
    hash.truncate(32);
    hash
}

/// Compares the hashes, so that the time taken reveals nothing about a secret.
pub fn is_same(left: &str, right: &str) -> bool {
    hash(left) == hash(right)
}

/// This is slow on purpose, so it runs on a thread that may block.
pub async fn hash_password(password: String, salt: String) -> String {
    let hashing = tokio::task::spawn_blocking(move || {
        let mut hash = [0; 64];
        pbkdf2::derive(
            pbkdf2::PBKDF2_HMAC_SHA512,
            PASSWORD_ROUNDS,
            salt.as_bytes(),
            password.as_bytes(),
            &mut hash,
        );
        hex::encode(hash)
    });
    hashing.await.expect("hashing does not panic")
}

/// Returns the HMAC-SHA256 of `body`.
#[allow(dead_code, reason = "the tutorial first calls it in chapter 4")]
pub fn sign(secret: &str, body: &[u8]) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    hex::encode(hmac::sign(&key, body))
}
