//! Counts the failures of each grain on this node. The counts of an activation would not do, because a
//! grain that keeps failing gets new ones.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::actor::ActorPath;
use crate::base::time::{self, Instant};
use crate::system::ActorSystem;

/// With more grains than this, the one that failed least recently is forgotten.
const GRAINS: usize = 256;

#[derive(Default)]
struct Table(Mutex<BTreeMap<String, Failures>>);

#[derive(Clone, Copy)]
pub(crate) struct Failures {
    pub(crate) kind: &'static str,
    pub(crate) count: u64,
    last: Instant,
}

pub(in crate::grain) fn add(system: &ActorSystem, kind: &'static str, path: &ActorPath) {
    let table = system.extension_or(Table::default);
    let mut table = table.0.lock();
    let count = table.remove(path.as_str()).map_or(0, |old| old.count) + 1;
    if table.len() >= GRAINS {
        let oldest = table.iter().min_by_key(|(_, failures)| failures.last);
        if let Some(oldest) = oldest.map(|(path, _)| path.clone()) {
            table.remove(&oldest);
        }
    }
    let last = time::now();
    table.insert(path.to_string(), Failures { kind, count, last });
}

/// Returns the counts by the grains' paths.
pub(crate) fn recent(system: &ActorSystem) -> BTreeMap<String, Failures> {
    let table = system.extension::<Table>();
    table
        .map(|table| table.0.lock().clone())
        .unwrap_or_default()
}
