//! The hash function of a host's directory. Clients choose the keys, so it must resist flooding.

use std::hash::{BuildHasher, DefaultHasher, Hasher, RandomState};

/// The standard library's keyed hash, for keys that are a single byte string.
#[derive(Clone, Default)]
pub(in crate::grain) struct KeyHashing(RandomState);

pub(in crate::grain) struct KeyHasher(DefaultHasher);

impl BuildHasher for KeyHashing {
    type Hasher = KeyHasher;

    #[inline]
    fn build_hasher(&self) -> KeyHasher {
        KeyHasher(self.0.build_hasher())
    }
}

impl Hasher for KeyHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0.write(bytes);
    }

    /// Skips the length prefix, which only serves to separate the parts of a compound key.
    #[inline]
    fn write_usize(&mut self, _: usize) {}

    #[inline]
    fn finish(&self) -> u64 {
        self.0.finish()
    }
}
