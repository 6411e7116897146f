//! What a seed chooses: features, operations and faults.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use akt_tests::support::Seeded;

use crate::operations::{
    CATALOG_KINDS, KINDS, Kind, LIVE_KINDS, NEIGHBOR_KINDS, REPEAT_KINDS, SIMILAR_ID_KINDS,
};

macro_rules! features {
    ($($group:ident: [$($name:ident),* $(,)?])*) => {
        /// Something that a run may use or leave out.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Feature {
            $($($name,)*)*
        }

        $(pub const $group: &[Feature] = &[$(Feature::$name),*];)*
    };
}

features! {
    USAGE: [
        Strict, Retries, Transactions, Declines, Rushes, DurableSends, Reminders, Behaviors, Timers,
        Pipes, DeferredReplies, Sagas, Signals, SignalBursts, Deadlines, Children, Cancellation,
        Projections, SecondProjection, Encryption, Eviction, Expiry, KeptGrains, StartHooks, Panics,
        Purge, Erase, Repair, Rebuild, Cleanup, Latency, Cluster,
    ]
    // A seed chooses the next two groups last, so they do not affect its other choices.
    CATALOG: [Catalog, CatalogExpiry]
    LIVE: [Tasks, Views]
    FAULTS: [
        Deploy, Crash, Outage, Pause, Partition, BrokenLink, PacketLoss, StoreCut, LostAcks, Restore,
        KeyStoreCut, ClockJump,
    ]
    // This fault runs as an operation, so that it overlaps the others.
    NEIGHBOR: [BadNeighbor]
    REPEATS: [Repeats]
}

/// Identifies an operation, and everything that it stores.
pub type OpId = u32;

#[derive(Clone, Copy)]
pub struct Operation {
    pub id: OpId,
    pub at: Duration,
    pub kind: &'static Kind,
    /// Determines its arguments, so they stay the same when other operations are dropped.
    pub seed: u64,
}

#[derive(Debug, Clone, Copy)]
pub struct PlannedFault {
    pub kind: Feature,
    /// The time since the end of the previous fault.
    pub after: Duration,
    pub length: Duration,
    pub node: usize,
    /// Selects the second form of a fault that has two.
    pub is_variant: bool,
}

#[derive(Clone)]
pub struct Plan {
    pub seed: u64,
    pub features: BTreeSet<Feature>,
    /// The number of grains of each kind that the operations share.
    pub keys: u64,
    /// In the order of their times.
    pub operations: Vec<Operation>,
    pub faults: Vec<PlannedFault>,
}

const OPERATIONS: OpId = 60;
const CATALOG_OPERATIONS: OpId = 16;
const LIVE_OPERATIONS: OpId = 12;
const SIMILAR_ID_OPERATIONS: OpId = 2;

pub fn up_to(random: &mut Seeded, limit: Duration) -> Duration {
    Duration::from_millis(random.below(limit.as_millis() as u64))
}

fn pick<T: Copy>(random: &mut Seeded, items: &[T]) -> T {
    items[random.below(items.len() as u64) as usize]
}

/// Returns each possible kind as often as its weight.
fn weighted(kinds: &'static [Kind], features: &BTreeSet<Feature>) -> Vec<&'static Kind> {
    let kinds = kinds.iter().filter(|kind| kind.is_possible(features));
    kinds.flat_map(|kind| vec![kind; kind.weight]).collect()
}

impl Plan {
    pub fn random(seed: u64) -> Self {
        // Consecutive seeds would otherwise begin with similar choices.
        let mut random = Seeded::from(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(32));
        let percent = pick(&mut random, &[40, 60, 85]);
        let mut features: BTreeSet<_> = USAGE.iter().copied().collect();
        features.retain(|_| random.below(100) < percent);
        // A fault excuses delays and lost timers, so many runs have none.
        for _ in 0..pick(&mut random, &[0, 0, 1, 2, 3]) {
            features.insert(pick(&mut random, FAULTS));
        }
        // A single node has no other clock to compare with.
        if features.contains(&Feature::ClockJump) {
            features.insert(Feature::Cluster);
        }
        let mut plan = Self::with(seed, features, Duration::from_secs(30), &mut random);
        // Only a deploy adds an index under traffic.
        if random.below(5) < 2 || plan.features.contains(&Feature::Deploy) {
            plan.add_catalog(&mut random);
            if random.below(4) == 0 {
                plan.features.insert(Feature::CatalogExpiry);
            }
        }
        // Only a deploy stops a node gracefully while its tasks run.
        if random.below(5) < 2 || plan.features.contains(&Feature::Deploy) {
            plan.add_live(&mut random);
        }
        if plan.features.contains(&Feature::Sagas) {
            plan.add_similar_ids(&mut random);
        }
        // These draws choose nothing. Without them, seeds would lose the bad neighbors that they have.
        random.below(2);
        if plan.features.contains(&Feature::Deploy) {
            random.below(3);
        }
        if random.below(4) == 0 {
            plan.features.extend(NEIGHBOR);
            let id = OPERATIONS + CATALOG_OPERATIONS + LIVE_OPERATIONS + SIMILAR_ID_OPERATIONS;
            plan.add(NEIGHBOR_KINDS, id..id + 1, &mut random);
        }
        if random.below(4) == 0 {
            plan.features.extend(REPEATS);
            let id = OPERATIONS + CATALOG_OPERATIONS + LIVE_OPERATIONS + SIMILAR_ID_OPERATIONS + 1;
            plan.add(REPEAT_KINDS, id..id + 2, &mut random);
        }
        plan
    }

    /// Adds operations on collections and indexes.
    pub fn add_catalog(&mut self, random: &mut Seeded) {
        self.features.insert(Feature::Catalog);
        self.add(
            CATALOG_KINDS,
            OPERATIONS..OPERATIONS + CATALOG_OPERATIONS,
            random,
        );
    }

    /// Adds operations with tasks and views.
    pub fn add_live(&mut self, random: &mut Seeded) {
        self.features.extend(LIVE);
        let first = OPERATIONS + CATALOG_OPERATIONS;
        self.add(LIVE_KINDS, first..first + LIVE_OPERATIONS, random);
    }

    /// Adds sagas whose IDs are short and similar.
    pub fn add_similar_ids(&mut self, random: &mut Seeded) {
        let first = OPERATIONS + CATALOG_OPERATIONS + LIVE_OPERATIONS;
        self.add(
            SIMILAR_ID_KINDS,
            first..first + SIMILAR_ID_OPERATIONS,
            random,
        );
    }

    /// Adds operations without making the plan longer.
    fn add(&mut self, kinds: &'static [Kind], ids: Range<OpId>, random: &mut Seeded) {
        let kinds = weighted(kinds, &self.features);
        let mut at = Duration::ZERO;
        for id in ids {
            // A third of them start together with the previous one.
            if random.below(3) > 0 {
                at = pick(random, &self.operations).at;
            }
            let kind = pick(random, &kinds);
            let seed = random.below(1 << 31);
            self.operations.push(Operation { id, at, kind, seed });
        }
        self.operations.sort_by_key(|operation| operation.at);
    }

    /// Spreads operations over `length`.
    pub fn with(
        seed: u64,
        features: BTreeSet<Feature>,
        length: Duration,
        random: &mut Seeded,
    ) -> Self {
        let kinds = weighted(KINDS, &features);
        let mut at = Duration::ZERO;
        let mut operations = Vec::new();
        for id in 0..OPERATIONS {
            // Half of them start together with another.
            if random.below(2) == 0 {
                at += up_to(random, 4 * length / OPERATIONS);
            }
            let kind = pick(random, &kinds);
            let seed = random.below(1 << 31);
            operations.push(Operation { id, at, kind, seed });
        }
        let mut faults = Vec::new();
        for &kind in FAULTS.iter().filter(|kind| features.contains(kind)) {
            let fault = PlannedFault {
                kind,
                after: up_to(random, length / 3),
                length: up_to(random, Duration::from_secs(12)),
                node: random.below(3) as usize,
                is_variant: random.below(2) == 0,
            };
            faults.insert(random.below(faults.len() as u64 + 1) as usize, fault);
        }
        let keys = pick(random, &[2, 3, 12]);
        Self {
            seed,
            features,
            keys,
            operations,
            faults,
        }
    }

    pub fn nodes(&self) -> usize {
        if self.features.contains(&Feature::Cluster) {
            3
        } else {
            1
        }
    }

    pub fn without(&self, feature: Feature) -> Self {
        let mut plan = self.clone();
        plan.features.remove(&feature);
        plan.operations
            .retain(|operation| operation.kind.is_possible(&plan.features));
        plan.faults.retain(|fault| fault.kind != feature);
        plan
    }

    /// Drops the features and operations without which the plan still `fails`.
    pub fn shrink(mut self, mut fails: impl FnMut(&Self) -> bool) -> Self {
        // Faults and the cluster come last in the list, and take the longest to simulate.
        for feature in self.features.clone().into_iter().rev() {
            let smaller = self.without(feature);
            if fails(&smaller) {
                self = smaller;
            }
        }
        let mut chunk = self.operations.len();
        while chunk > 1 {
            chunk = chunk.div_ceil(2);
            for start in (0..self.operations.len()).step_by(chunk).rev() {
                let mut smaller = self.clone();
                let end = self.operations.len().min(start + chunk);
                smaller.operations.drain(start..end);
                if fails(&smaller) {
                    self = smaller;
                }
            }
        }
        self
    }
}

#[test]
fn shrinking_keeps_only_what_the_failure_needs() {
    let features = USAGE.iter().chain(FAULTS).copied().collect();
    let plan = Plan::with(1, features, Duration::from_secs(30), &mut Seeded::from(1));
    let needed = plan.operations[17];
    let shrunk = plan.shrink(|plan| {
        let has_crash = plan.faults.iter().any(|fault| fault.kind == Feature::Crash);
        has_crash && plan.operations.iter().any(|one| one.id == needed.id)
    });
    assert_eq!(shrunk.operations.len(), 1);
    assert_eq!(shrunk.faults.len(), 1);
    assert_eq!(shrunk.features.len(), needed.kind.needs.len() + 1);
}

/// A seed that once found a bug must keep its operations and faults.
#[test]
fn a_seed_keeps_its_plan() {
    let plan = Plan::random(0)
        .without(Feature::Catalog)
        .without(Feature::Tasks)
        .without(Feature::Views);
    let mut operations = plan.operations.iter();
    let last = operations
        .rfind(|operation| operation.id < OPERATIONS)
        .unwrap();
    assert_eq!(last.kind.name, "transfer");
    assert_eq!(last.seed, 1_055_398_182);
    let faults: Vec<_> = plan.faults.iter().map(|fault| fault.kind).collect();
    assert_eq!(
        faults,
        [Feature::PacketLoss, Feature::Crash, Feature::StoreCut]
    );
}
