//! The crate's only source of randomness.

use std::cell::RefCell;
use std::hash::{BuildHasher, Hasher, RandomState};

thread_local! {
    /// A test's seed source for random choices on this thread that are not tied to a system.
    static GIVEN: RefCell<Option<Rng>> = const { RefCell::new(None) };
}

/// Lets [`Rng::fresh`] draw from a seed on this thread, until it is dropped.
pub(crate) struct Given(Option<Rng>);

impl Given {
    pub(crate) fn seed(seed: u64) -> Self {
        Self(GIVEN.replace(Some(Rng::seeded(seed))))
    }
}

impl Drop for Given {
    fn drop(&mut self) {
        GIVEN.set(self.0.take());
    }
}

/// A small seeded generator (SplitMix64, Steele, Lea and Flood 2014): fast, and equal for equal
/// seeds.
#[derive(Debug, Clone)]
pub(crate) struct Rng {
    state: u64,
}

impl Rng {
    /// A generator whose sequence depends on `seed` alone.
    pub(crate) fn seeded(seed: u64) -> Self {
        Self { state: seed }
    }

    /// A generator seeded by the operating system.
    pub(crate) fn from_os() -> Self {
        #[cfg(all(feature = "testkit", feature = "cluster"))]
        if let Some(machine) = crate::base::sim::machine() {
            return Self::seeded(machine.random());
        }
        Self::seeded(RandomState::new().build_hasher().finish())
    }

    /// Creates a generator for choices that are not tied to a system. It is seeded by the operating
    /// system or, under the test kit, from the test's seed.
    pub(crate) fn fresh() -> Self {
        // An exiting thread may send messages after this thread-local is destroyed.
        let seed = GIVEN.try_with(|given| given.borrow_mut().as_mut().map(Self::next_u64));
        if let Ok(Some(seed)) = seed {
            return Self::seeded(seed);
        }
        Self::from_os()
    }

    /// The next 64 bits.
    pub(crate) fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }
}

#[cfg(test)]
mod tests {
    use super::Rng;

    #[test]
    fn equal_seeds_give_equal_sequences() {
        let mut a = Rng::seeded(7);
        let mut b = Rng::seeded(7);
        let mut c = Rng::seeded(8);
        let first: Vec<u64> = (0..8).map(|_| a.next_u64()).collect();
        assert_eq!(first, (0..8).map(|_| b.next_u64()).collect::<Vec<_>>());
        assert_ne!(first, (0..8).map(|_| c.next_u64()).collect::<Vec<_>>());
    }

    #[test]
    fn the_system_seeds_differ() {
        assert_ne!(Rng::from_os().next_u64(), Rng::from_os().next_u64());
    }
}
