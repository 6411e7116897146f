//! The stored list of hosts: one entity, with a record per process.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::actor::StoreError;
use crate::persistence::backfill::passes::{self, entity};
use crate::persistence::data::StoredKind;
use crate::persistence::journal::Journal;
use crate::persistence::journal::sharing::Pace;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{PollRead, PollResult, Record, RecordId, Store};
use crate::remote::{NodeId, cbor};
use crate::wire::KindId;

const HOSTS_MAX: usize = 16_384;

/// Keeps a record small if discovery finds many addresses.
const SEEDS_MAX: usize = 16;

/// What a process says about itself. It is stored as CBOR, so the field names must not change.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct HostRecord {
    pub(super) cluster: String,
    pub(super) datacenter: Option<String>,
    /// The address and incarnation, unless the node does not listen.
    pub(super) node: Option<String>,
    /// The founders of its cluster, which a partition does not change.
    pub(super) origins: Vec<u64>,
    /// The durable kinds that it hosts.
    pub(super) kinds: Vec<KindId>,
    /// The kinds whose grains each have one home datacenter.
    pub(super) with_home: Vec<KindId>,
    /// The ID of the `home` function of each durable kind that has one.
    pub(super) home_functions: Vec<(KindId, u64)>,
    /// One for each of `kinds`. A record that 0.1.4 has left has none.
    pub(super) schemas: Vec<HostedSchema>,
    pub(super) heartbeat: u64,
    /// Some of the addresses at which it looks for its cluster.
    pub(super) seeds: Vec<String>,
    /// When its start began, in milliseconds since the Unix epoch, as long as that may be refused.
    ///
    /// This and `is_stopping` are current only as of a heartbeat.
    pub(super) starting_since: Option<u64>,
    pub(super) is_stopping: bool,
    /// Its cluster had no other member when it started, which decides its [pace](Self::pace).
    pub(super) has_started_alone: bool,
    /// The length of its [lease](super::lease), or 0 if it has none.
    pub(super) lease_seconds: u32,
    /// Another host may still hold a lease from before this record was listed.
    pub(super) may_await_lease: bool,
}

/// The types with which a process hosts a kind. The field names must not change.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HostedSchema {
    pub(super) kind: KindId,
    pub(super) fingerprint: u64,
    /// The kind has `durable(changes)`.
    pub(super) records_changes: bool,
}

impl HostedSchema {
    pub(super) fn of(kind: &StoredKind) -> Option<Self> {
        Some(Self {
            kind: KindId::of(kind.types.name()),
            fingerprint: kind.schema_fingerprint()?,
            records_changes: kind.types.options().records_changes,
        })
    }
}

impl HostRecord {
    /// A damaged record has no kinds, and expires like any other.
    pub(super) fn decode(data: &[u8]) -> Self {
        cbor::decode(data).unwrap_or_default()
    }

    pub(super) fn pace(&self) -> Pace {
        if self.has_started_alone {
            Pace::Fast
        } else {
            Pace::Slow
        }
    }

    pub(super) fn lease(&self) -> Option<Duration> {
        (self.lease_seconds > 0).then(|| Duration::from_secs(self.lease_seconds.into()))
    }

    /// Returns `true` if the two are in different clusters, and can activate the same grain of `kind`.
    pub(super) fn conflicts_with(&self, other: &Self, kind: KindId) -> bool {
        !self.is_in_cluster_of(other) && self.shares_grains_with(other, kind)
    }

    pub(super) fn is_in_cluster_of(&self, other: &Self) -> bool {
        self.datacenter == other.datacenter
            && self.cluster == other.cluster
            && self.origins.iter().any(|own| other.origins.contains(own))
    }

    /// Returns `true` if `other` is a member that has ended, since this process now listens at its address.
    pub(super) fn has_replaced(&self, other: &Self) -> bool {
        self.address().is_some()
            && self.address() == other.address()
            && self.is_in_cluster_of(other)
    }

    /// Returns the address and incarnation, unless the node does not listen.
    pub(super) fn node_id(&self) -> Option<NodeId> {
        let (addr, incarnation) = self.node.as_ref()?.split_once('#')?;
        Some(NodeId {
            addr: addr.parse().ok()?,
            incarnation: u64::from_str_radix(incarnation, 16).ok()?,
        })
    }

    fn address(&self) -> Option<&str> {
        Some(self.node.as_ref()?.split_once('#')?.0)
    }

    /// Returns `true` if the two can activate the same grain of `kind`.
    pub(super) fn shares_grains_with(&self, other: &Self, kind: KindId) -> bool {
        let have_own_grains = self.datacenter != other.datacenter
            && self.with_home.contains(&kind)
            && other.with_home.contains(&kind);
        !have_own_grains && self.kinds.contains(&kind) && other.kinds.contains(&kind)
    }

    pub(super) fn set_seeds(&mut self, mut seeds: Vec<SocketAddr>) {
        // Nodes on different machines can name the same loopback address, and never meet.
        seeds.retain(|seed| !seed.ip().is_loopback());
        seeds.sort();
        let kept = seeds.iter().take(SEEDS_MAX);
        self.seeds = kept.map(SocketAddr::to_string).collect();
    }

    /// Returns `true` if the two are configured as one cluster, so only a partition keeps them apart.
    pub(super) fn is_meant_to_join(&self, other: &Self) -> bool {
        self.cluster == other.cluster
            && self.datacenter == other.datacenter
            && (self.has_as_seed(other)
                || other.has_as_seed(self)
                || self.seeds.iter().any(|seed| other.seeds.contains(seed)))
    }

    fn has_as_seed(&self, other: &Self) -> bool {
        let address = other.address();
        address.is_some_and(|address| self.seeds.iter().any(|seed| seed == address))
    }

    /// Returns `true` if the process may save states of `kind` without an event.
    pub(super) fn omits_changes(&self, kind: KindId) -> bool {
        let records = |it: &HostedSchema| it.kind == kind && it.records_changes;
        self.kinds.contains(&kind) && !self.schemas.iter().any(records)
    }

    pub(super) fn describe(&self) -> String {
        let cluster = &self.cluster;
        match (&self.node, &self.datacenter) {
            (None, _) => format!("a node of {cluster:?} without AKT_LISTEN"),
            (Some(node), None) => format!("{node} of {cluster:?}"),
            (Some(node), Some(name)) => format!("{node} of {cluster:?} in datacenter {name:?}"),
        }
    }
}

/// Returns the name of the record of the process with this random ID.
pub(super) fn name(id: u64) -> Bytes {
    RecordKind::Host.name(&[format!("{id:016x}").as_bytes()])
}

pub(super) async fn read(store: &dyn Store) -> Result<Vec<Record>, StoreError> {
    let list = entity();
    let start = [RecordKind::Host.prefix()];
    let end = RecordKind::Host.end();
    store.scan(&list, &start, &end, HOSTS_MAX).await
}

/// Like [`read`], but waits up to `slack` for the next poll.
pub(super) async fn poll(journal: &Journal, slack: Duration) -> Result<Vec<Record>, StoreError> {
    let scan = PollRead::Scan {
        entity: entity(),
        after: vec![RecordKind::Host.prefix()].into(),
        before: RecordKind::Host.end().to_vec().into(),
        limit: HOSTS_MAX,
    };
    match journal.poll(slack, scan).await {
        PollResult::Scan(records) => Ok(records),
        _ => read(&*journal.connect().await?.unencrypted).await,
    }
}

pub(super) async fn put(
    store: &dyn Store,
    name: &Bytes,
    host: &HostRecord,
) -> Result<(), StoreError> {
    let data = cbor::encode(host).into();
    passes::put_record(store, name.clone(), data, |kind| host.omits_changes(kind)).await
}

pub(super) async fn remove(store: &dyn Store, name: Bytes) -> Result<(), StoreError> {
    let id = RecordId {
        entity: entity(),
        name,
    };
    let found = store.find(vec![id]).await?;
    store.remove(found).await
}

#[cfg(test)]
mod tests {
    use super::*;

    const WITH_HOME: KindId = KindId(1);
    const WITHOUT_HOME: KindId = KindId(2);

    fn host(datacenter: &str, origin: u64) -> HostRecord {
        HostRecord {
            cluster: "shop".to_owned(),
            datacenter: Some(datacenter.to_owned()),
            node: Some("127.0.0.1:7000#1".to_owned()),
            origins: vec![origin],
            kinds: vec![WITH_HOME, WITHOUT_HOME],
            with_home: vec![WITH_HOME],
            schemas: Vec::new(),
            heartbeat: 3,
            ..HostRecord::default()
        }
    }

    #[test]
    fn loopback_seeds_do_not_relate_two_nodes() {
        for (seed, is_related) in [("10.0.0.1:7000", true), ("127.0.0.1:7000", false)] {
            let mut own = host("eu", 7);
            own.set_seeds(vec![seed.parse().unwrap()]);
            assert_eq!(own.is_meant_to_join(&own), is_related);
        }
    }

    #[test]
    fn home_separates_only_different_datacenters() {
        let own = host("eu", 7);
        assert!(!own.conflicts_with(&host("eu", 7), WITHOUT_HOME));
        assert!(own.conflicts_with(&host("eu", 8), WITH_HOME));
        assert!(own.conflicts_with(&host("us", 8), WITHOUT_HOME));
        assert!(!own.conflicts_with(&host("us", 8), WITH_HOME));
    }

    #[test]
    fn golden_files_load() {
        let with_lease = || HostRecord {
            has_started_alone: true,
            lease_seconds: 60,
            may_await_lease: true,
            ..host("eu", 7)
        };
        let current = HostRecord {
            home_functions: vec![(WITH_HOME, u64::MAX)],
            ..with_lease()
        };
        for (version, expected) in [(1, host("eu", 7)), (2, with_lease()), (3, current)] {
            let root = env!("CARGO_MANIFEST_DIR");
            let path = format!("{root}/../tests/compat/host-record-{version}.cbor");
            let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
            if may_write && !std::fs::exists(&path).unwrap() {
                std::fs::write(&path, cbor::encode(&expected)).unwrap();
            }
            assert_eq!(HostRecord::decode(&std::fs::read(path).unwrap()), expected);
        }
    }
}
