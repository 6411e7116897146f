//! The placement of every grain kind, derived from the lists of its hosts.
//!
//! A host announces its weight, how it groups a kind, and placement [by slice](super::slices) as
//! *markers*: additional kinds that no grain has. So they reach every member and client together with
//! the kinds, and cannot change during an incarnation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::base::limits::GRAIN_GROUP_FIELD_BYTES;
use crate::cluster::placement::{Placement, placement_key, strict_kind, weigh};
use crate::remote::{NodeId, hash_of};
use crate::wire::{KeyField, KindId};

/// A weight's marker is this plus the weight.
const WEIGHT_BASE: u64 = 0xA7C3_5E19_D46B_0000;
const WEIGHT_MARKERS: std::ops::RangeInclusive<KindId> =
    KindId(WEIGHT_BASE)..=KindId(WEIGHT_BASE + 0xFFFF);

/// Seeds the hash of a group in place of the kind, so that it is the same for all kinds.
const GROUP_SEED: u64 = 0x61C8_8646_80B5_83EB;

const SLICE_SEED: u64 = 0xD1B5_4A32_D192_ED03;

/// The hosts of each kind and marker.
pub(crate) type Hosts = BTreeMap<KindId, Vec<NodeId>>;

pub(crate) fn weight_marker(weight: u32) -> KindId {
    KindId(WEIGHT_BASE + u64::from(weight))
}

pub(crate) fn group_marker(kind: KindId, field: KeyField) -> KindId {
    let code = match field {
        KeyField::Sized => 0,
        KeyField::Fixed(bytes) => bytes as u64,
    };
    KindId(weigh(kind.0, GROUP_SEED ^ code))
}

pub(crate) fn slice_marker(kind: KindId) -> KindId {
    KindId(weigh(kind.0, SLICE_SEED))
}

#[derive(Debug, Default)]
pub(crate) struct Placements {
    by_kind: BTreeMap<KindId, Arc<Placement>>,
    /// The kinds that are placed by the first field of their keys.
    groups: BTreeMap<KindId, KeyField>,
    by_slice: BTreeSet<KindId>,
}

impl Placements {
    pub(crate) fn new(hosts: &Hosts) -> Self {
        let mut weights = BTreeMap::new();
        for (marker, nodes) in hosts.range(WEIGHT_MARKERS) {
            let weight = u32::try_from(marker.0 - WEIGHT_BASE).unwrap_or(1);
            weights.extend(nodes.iter().map(|node| (*node, weight)));
        }
        let weight_of = |node| weights.get(&node).copied().unwrap_or(1);
        let mut shared = BTreeMap::new();
        let by_kind = hosts.iter().filter_map(|(kind, nodes)| {
            let first = *nodes.first()?;
            let new = || Arc::new(Placement::weighted(nodes.clone(), first, weight_of));
            Some((*kind, Arc::clone(shared.entry(nodes).or_insert_with(new))))
        });
        let groups: BTreeMap<_, _> = hosts
            .keys()
            .filter_map(|kind| Some((*kind, agreed_group(hosts, *kind)?)))
            .collect();
        let by_slice = hosts
            .keys()
            .filter(|kind| {
                !groups.contains_key(kind) && all_announce(hosts, **kind, slice_marker(**kind))
            })
            .copied()
            .collect();
        Self {
            by_kind: by_kind.collect(),
            groups,
            by_slice,
        }
    }

    pub(crate) fn is_by_slice(&self, kind: KindId) -> bool {
        self.by_slice.contains(&kind)
    }

    /// Returns `true` if any node hosts the kind as strict.
    pub(crate) fn is_strict(&self, kind: KindId) -> bool {
        self.by_kind.contains_key(&strict_kind(kind))
    }

    pub(crate) fn is_grouped(&self, kind: KindId) -> bool {
        self.groups.contains_key(&kind)
    }

    /// Returns `true` if weights, groups or slices affect the kind.
    pub(super) fn is_customized(&self, kind: KindId) -> bool {
        self.is_grouped(kind)
            || self.is_by_slice(kind)
            || self.of(kind).is_some_and(Placement::is_weighted)
    }

    pub(crate) fn hosts(&self) -> Hosts {
        let all = self.by_kind.iter();
        all.map(|(kind, placement)| (*kind, placement.nodes().collect()))
            .collect()
    }

    pub(crate) fn of(&self, kind: KindId) -> Option<&Placement> {
        let strict = self.by_kind.get(&strict_kind(kind));
        Some(&**strict.or(self.by_kind.get(&kind))?)
    }

    /// Returns the hash that stands for a grain: its group's, or else `hash`, which is its own.
    pub(crate) fn group_hash<K: AsRef<[u8]>>(
        &self,
        kind: KindId,
        hash: u64,
        key: impl FnOnce() -> K,
    ) -> u64 {
        match self.groups.get(&kind) {
            Some(field) => xxh3_64_with_seed(field.value(key().as_ref()), GROUP_SEED),
            None => hash,
        }
    }

    /// Returns the candidates for a [`group_hash`](Self::group_hash), and the hash to score them by.
    pub(crate) fn candidates(&self, kind: KindId, hash: u64) -> Option<(&Placement, u64)> {
        let (kind, hash) = placement_key(kind, hash, |kind| self.by_kind.contains_key(&kind));
        Some((&**self.by_kind.get(&kind)?, hash))
    }

    pub(crate) fn owner(&self, kind: KindId, key: &[u8]) -> Option<NodeId> {
        self.owner_of_group(kind, self.group_hash(kind, hash_of(kind, key), || key))
    }

    /// Returns the owner of a [`group_hash`](Self::group_hash) or of a shard.
    pub(crate) fn owner_of_group(&self, kind: KindId, hash: u64) -> Option<NodeId> {
        if self.is_by_slice(kind) {
            return Some(self.of(kind)?.slice_owner(hash));
        }
        let (placement, hash) = self.candidates(kind, hash)?;
        Some(placement.owner(hash))
    }
}

/// Returns the field by which all hosts of a kind group it.
fn agreed_group(hosts: &Hosts, kind: KindId) -> Option<KeyField> {
    // The lock of a strict grain is on the shard of its whole key.
    if hosts.contains_key(&strict_kind(kind)) {
        return None;
    }
    let fixed = (1..=GRAIN_GROUP_FIELD_BYTES).map(KeyField::Fixed);
    let mut fields = fixed.chain([KeyField::Sized]);
    fields.find(|field| all_announce(hosts, kind, group_marker(kind, *field)))
}

/// Returns `true` if every host of `kind` announces `marker`.
fn all_announce(hosts: &Hosts, kind: KindId, marker: KindId) -> bool {
    let both = hosts.get(&kind).zip(hosts.get(&marker));
    both.is_some_and(|(nodes, marked)| nodes.iter().all(|node| marked.contains(node)))
}
