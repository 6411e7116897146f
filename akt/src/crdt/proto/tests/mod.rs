//! Tests of the data types and the protocol. `AKT_SEED` sets the first seed, and `AKT_RUNS` the
//! number of seeds.

mod datacenters;
mod deletion;
mod laws;
mod protocol;
mod sim;

use crate::base::rng::Rng;

/// Returns `count` generators, and prints each seed before it is used.
fn seeds(count: u64) -> impl Iterator<Item = Rng> {
    let var = |name| std::env::var(name).ok().map(|text| text.parse().unwrap());
    let first: u64 = var("AKT_SEED").unwrap_or(0);
    (first..first + var("AKT_RUNS").unwrap_or(count)).map(|seed| {
        println!("AKT_SEED={seed}");
        Rng::seeded(seed)
    })
}

fn below(rng: &mut Rng, bound: usize) -> usize {
    usize::try_from(rng.next_u64() % bound as u64).unwrap()
}
