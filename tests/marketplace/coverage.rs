//! Counts the runs that reach each pair of features and each rare branch.

use std::collections::BTreeMap;

use crate::plan::{CATALOG, FAULTS, Feature, LIVE, NEIGHBOR, REPEATS, USAGE};
use crate::world::Facts;

/// A branch that an operation recognizes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rare {
    RetriedCall,
    DeclinedTransaction,
    RetryAfterErasure,
    CompensatedSaga,
    FullSignalBuffer,
    WriteByOlderSchema,
    RefusedRelease,
    SagaNotFound,
    TakenName,
    DeclinedCatalogChange,
    DiscardedCatalogChange,
    IncompleteIndex,
    AddedIndex,
    CanceledTask,
    ResumedTask,
    BroadcastGap,
}

const RARE: &[Rare] = &[
    Rare::RetriedCall,
    Rare::DeclinedTransaction,
    Rare::RetryAfterErasure,
    Rare::CompensatedSaga,
    Rare::FullSignalBuffer,
    Rare::WriteByOlderSchema,
    Rare::RefusedRelease,
    Rare::SagaNotFound,
    Rare::TakenName,
    Rare::DeclinedCatalogChange,
    Rare::DiscardedCatalogChange,
    Rare::IncompleteIndex,
    Rare::AddedIndex,
    Rare::CanceledTask,
    Rare::ResumedTask,
    Rare::BroadcastGap,
];

/// The branches that akt logs.
const LOGGED: &[&str] = &[
    "dropping a superseded activation",
    "a handler has not returned",
    "discarding stale grain activations",
    "the store went back in time",
    "postponing a reminder or durable send",
    "a reminder or durable send returned an error",
    "the coordinator of a transaction reported no outcome",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Goal {
    Pair([Feature; 2]),
    Branch(Rare),
    Log(&'static str),
}

pub struct Coverage(BTreeMap<Goal, u32>);

impl Coverage {
    pub fn new() -> Self {
        let mut goals: Vec<_> = RARE.iter().copied().map(Goal::Branch).collect();
        goals.extend(LOGGED.iter().copied().map(Goal::Log));
        let features = [USAGE, CATALOG, LIVE, FAULTS, NEIGHBOR, REPEATS].concat();
        for (index, first) in features.iter().enumerate() {
            for second in &features[index + 1..] {
                goals.push(Goal::Pair([*first, *second]));
            }
        }
        Self(goals.into_iter().map(|goal| (goal, 0)).collect())
    }

    pub fn add(&mut self, facts: &Facts, log: &str) {
        for (goal, runs) in &mut self.0 {
            *runs += u32::from(match goal {
                Goal::Pair(pair) => pair.iter().all(|one| facts.used.contains(one)),
                Goal::Branch(rare) => facts.reached.contains(rare),
                Goal::Log(text) => log.contains(text),
            });
        }
    }

    pub fn missed(&self) -> Vec<Goal> {
        let missed = self.0.iter().filter(|(_, runs)| **runs == 0);
        missed.map(|(goal, _)| *goal).collect()
    }

    /// Prints the branches, and the pairs that were reached least often.
    pub fn print(&self) {
        let mut goals: Vec<_> = self.0.iter().collect();
        goals.sort_by_key(|(goal, runs)| (matches!(goal, Goal::Pair(_)), **runs));
        for (goal, runs) in goals.iter().take(RARE.len() + LOGGED.len() + 5) {
            println!("{runs:6} runs reached {goal:?}");
        }
    }
}
