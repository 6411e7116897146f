//! All keys of a replica, with a hash tree over their content.
//!
//! The tree has a root, 64 branches and 4,096 leaves, numbered breadth first. A key belongs to a
//! leaf by the hash of its name, and a node's digest is the XOR of the digests of its keys.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::base::limits::CRDT_KEY_BYTES;
use crate::cluster::service::bridge::has_prefix;
use crate::crdt::error::CrdtError;
use crate::crdt::proto::dots::Dot;
use crate::crdt::proto::state::{EMPTY, Origin, State};

/// The key whose context holds the discarded origins. No user can choose this name.
pub(crate) const DISCARDED: &str = "";

/// Starts the range of that context whose length is the [horizon](super::discard). Every version
/// merges such ranges to the longest. It lies above all origins.
const HORIZON_START: Dot = 0b11 << 126;

/// Returns the delta of [`DISCARDED`] that raises the horizon.
pub(super) fn horizon_delta(horizon: u64) -> State {
    let mut delta = State::default();
    delta
        .context
        .insert(HORIZON_START..HORIZON_START + Dot::from(horizon));
    delta
}

const FANOUT: usize = 64;
pub(crate) const LEAVES: Range<usize> = 1 + FANOUT..1 + FANOUT + FANOUT * FANOUT;

pub(crate) fn children(node: usize) -> Range<usize> {
    node * FANOUT + 1..(node + 1) * FANOUT + 1
}

pub(crate) fn leaf_of(name: &str) -> usize {
    let index = xxh3_64(name.as_bytes()) % LEAVES.len() as u64;
    LEAVES.start + usize::try_from(index).unwrap_or_default()
}

fn toggle(tree: &mut BTreeMap<usize, u64>, leaf: usize, change: u64) {
    for node in [leaf, (leaf - 1) / FANOUT, 0] {
        *tree.entry(node).or_default() ^= change;
    }
}

fn key_digest(name: &str, state: &State) -> u64 {
    xxh3_64_with_seed(name.as_bytes(), state.digest())
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Store {
    leaves: BTreeMap<usize, BTreeMap<Box<str>, State>>,
    digests: BTreeMap<usize, u64>,
    /// The prefixes of the keys that cross datacenters, and a second tree over only those keys.
    shared: Vec<String>,
    shared_digests: BTreeMap<usize, u64>,
    /// The number of users' keys, including tombstones.
    pub(crate) keys: usize,
    pub(crate) tombstones: usize,
    /// The number of tombstones that have an origin.
    pub(crate) discardable: usize,
}

impl Store {
    pub(crate) fn get(&self, name: &str) -> &State {
        let leaf = self.leaves.get(&leaf_of(name));
        leaf.and_then(|leaf| leaf.get(name)).unwrap_or(&EMPTY)
    }

    /// Returns the state of a key, if it can be used with this type.
    pub(crate) fn typed(&self, name: &str, type_name: &Arc<str>) -> Result<&State, CrdtError> {
        if name.is_empty() || name.len() > CRDT_KEY_BYTES {
            return Err(CrdtError::InvalidKey);
        }
        let state = self.get(name);
        match state.types.first() {
            _ if state.is_deleted => Err(CrdtError::Deleted),
            Some(found) if !state.types.contains(type_name) => Err(CrdtError::WrongType {
                expected: type_name.to_string(),
                found: found.to_string(),
            }),
            _ => Ok(state),
        }
    }

    /// Merges a delta into a key. Returns `true` if the key changed.
    pub(crate) fn merge(&mut self, name: &str, delta: &State) -> bool {
        if *delta == EMPTY {
            return false;
        }
        let leaf = leaf_of(name);
        let state = self
            .leaves
            .entry(leaf)
            .or_default()
            .entry(name.into())
            .or_default();
        let is_new = *state == EMPTY;
        let before = if is_new { 0 } else { key_digest(name, state) };
        self.keys += usize::from(is_new && name != DISCARDED);
        self.tombstones += usize::from(delta.is_deleted && !state.is_deleted);
        self.discardable -= usize::from(state.is_discardable());
        state.merge(delta);
        self.discardable += usize::from(state.is_discardable());
        let change = before ^ key_digest(name, state);
        self.update_digests(name, leaf, change);
        change != 0
    }

    /// Evicts a key, without leaving a tombstone.
    pub(crate) fn remove(&mut self, name: &str) -> State {
        let leaf = leaf_of(name);
        let Some(state) = self
            .leaves
            .get_mut(&leaf)
            .and_then(|keys| keys.remove(name))
        else {
            return State::default();
        };
        // An empty map keeps its node, which has room for several states.
        if self.leaves.get(&leaf).is_some_and(BTreeMap::is_empty) {
            self.leaves.remove(&leaf);
        }
        self.keys -= usize::from(name != DISCARDED);
        self.discardable -= usize::from(state.is_discardable());
        self.tombstones -= usize::from(state.is_deleted);
        self.update_digests(name, leaf, key_digest(name, &state));
        state
    }

    fn update_digests(&mut self, name: &str, leaf: usize, change: u64) {
        toggle(&mut self.digests, leaf, change);
        if self.is_shared(name) {
            toggle(&mut self.shared_digests, leaf, change);
        }
    }

    /// Selects the keys that cross datacenters.
    pub(crate) fn share(&mut self, prefixes: Vec<String>) {
        self.shared = prefixes;
        let mut digests = BTreeMap::new();
        for (name, state) in self.all().filter(|(name, _)| self.is_shared(name)) {
            toggle(&mut digests, leaf_of(name), key_digest(name, state));
        }
        self.shared_digests = digests;
    }

    pub(crate) fn is_shared(&self, name: &str) -> bool {
        name != DISCARDED && has_prefix(&self.shared, name)
    }

    /// Returns `true` if a key with these origins was deleted, and its tombstone discarded.
    pub(crate) fn is_discarded(&self, origins: &[Origin]) -> bool {
        let discarded = &self.get(DISCARDED).context;
        origins.iter().any(|origin| discarded.contains(origin.0))
    }

    /// Returns a tombstone for those of `origins` that are discarded. Any other may belong to a new
    /// key of the same name.
    pub(crate) fn discarded_tombstone(&self, origins: &[Origin]) -> State {
        let mut discarded = origins.to_vec();
        discarded.retain(|origin| self.is_discarded(&[*origin]));
        let mut tombstone = State::tombstone_of(&discarded);
        tombstone.add_horizon(self.horizon());
        tombstone
    }

    /// Returns the latest time of deletion among the discarded tombstones, or 0.
    pub(super) fn horizon(&self) -> u64 {
        let range = self.get(DISCARDED).context.last_from(HORIZON_START);
        let length = range.map_or(0, |range| range.end.saturating_sub(HORIZON_START));
        u64::try_from(length).unwrap_or(0)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (&str, &State)> {
        let keys = self.leaves.values().flatten();
        keys.map(|(name, state)| (&**name, state))
    }

    pub(crate) fn shared_digest(&self, node: usize) -> u64 {
        self.shared_digests.get(&node).copied().unwrap_or_default()
    }

    pub(crate) fn digest(&self, node: usize) -> u64 {
        self.digests.get(&node).copied().unwrap_or_default()
    }

    pub(crate) fn leaf(&self, node: usize) -> impl Iterator<Item = (&str, &State)> {
        let keys = self.leaves.get(&node).into_iter().flatten();
        keys.map(|(name, state)| (&**name, state))
    }
}
