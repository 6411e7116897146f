//! Hashes that may decide whether two things are the same.
//!
//! XXH3 must not decide that: a difference in its seed can cancel one in a short input, and anyone
//! who chooses the input can construct a collision. Use it only to place or to look up, and as a
//! checksum. Where a stored format has such a hash, an [`Identity`] confirms it.

use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::LazyLock;

#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) use self::stable::Identity;

static LOCAL_KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// A hash for comparisons within this process. Its key is secret, so no input can be chosen to collide.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct LocalHash(u64);

impl LocalHash {
    pub(crate) fn of(value: &(impl Hash + ?Sized)) -> Self {
        Self(LOCAL_KEY.hash_one(value))
    }

    /// Returns a number that a peer can pass back to this process.
    #[cfg(feature = "cluster")]
    pub(crate) fn get(self) -> u64 {
        self.0
    }
}

#[cfg(any(feature = "cluster", feature = "persistence"))]
mod stable {
    use std::fmt;

    use sha2::{Digest, Sha256};

    /// The first 128 bits of the SHA-256 of a tuple. It is stored and sent, so it must never change.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
    pub(crate) struct Identity(pub(crate) u128);

    impl Identity {
        /// Hashes each part after its length, so that no two tuples give the same input.
        pub(crate) fn of(parts: &[&[u8]]) -> Self {
            let mut hasher = Sha256::new();
            for part in parts {
                hasher.update((part.len() as u64).to_be_bytes());
                hasher.update(part);
            }
            let digest = hasher.finalize();
            let first = digest.first_chunk().copied().unwrap_or_default();
            Self(u128::from_be_bytes(first))
        }

        /// Returns 64 of the bits, for a stored format that has no space for more.
        #[cfg(feature = "saga")]
        pub(crate) fn shortened(self) -> u64 {
            (self.0 >> 64) as u64
        }
    }

    impl fmt::Display for Identity {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{:032x}", self.0)
        }
    }

    #[cfg(test)]
    mod tests {
        use super::Identity;

        #[test]
        fn identity_is_stable_and_keeps_its_parts_apart() {
            let identity = Identity::of(&[b"ab", b"c"]);
            assert_eq!(identity.to_string(), "601d5476e2ccfe2c87a2bba7a3226597");
            assert_ne!(identity, Identity::of(&[b"a", b"bc"]));
            assert_ne!(identity, Identity::of(&[b"ab", b"c", b""]));
        }
    }
}
