//! A small marketplace that uses the durable features together, under faults that a seed chooses.
//!
//! `CONTRIBUTING.md` explains how to run it, and how to add a feature.

mod app;
mod audit;
mod coverage;
mod databases;
mod key_store;
mod operations;
mod plan;
mod runner;
mod simulated;
mod user;
mod world;

use self::plan::Feature;

/// The combinations under which akt breaks a rule. Runs leave them out unless `AKT_KNOWN` is set.
const KNOWN_TO_FAIL: &[&[Feature]] = &[
    // An erasure runs the start hook.
    &[Feature::StartHooks, Feature::Erase],
    // A deletion drops a waiting send without telling its sender.
    &[Feature::Purge, Feature::DurableSends],
    &[Feature::Erase, Feature::DurableSends],
    // Expired grains leave their rows.
    &[Feature::Cleanup],
];
