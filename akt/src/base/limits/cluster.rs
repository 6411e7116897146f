//! Membership, discovery and the control log.

use std::time::Duration;

/// Interval between gossip rounds. Set by `ClusterBuilder::gossip_interval`.
///
/// Three nodes converge in three rounds. A round costs a few hundred bytes per peer.
pub(crate) const GOSSIP_INTERVAL: Duration = Duration::from_millis(200);

/// How long a member may be silent before it is suspected. Set by `ClusterBuilder::suspect_after`.
///
/// This tolerates two seconds of CPU starvation.
pub(crate) const SUSPECT_AFTER: Duration = Duration::from_secs(3);

/// How long a member may be silent before it is marked down. Set by `ClusterBuilder::down_after`.
///
/// Slow nodes get up to 3 s more, so a killed process is detected within ten seconds.
pub(crate) const DOWN_AFTER: Duration = Duration::from_secs(6);

/// How long gossip retains a dead node's state, so that it is not mistaken for a new node.
pub(crate) const DEAD_NODE_GRACE: Duration = Duration::from_secs(300);

/// How long a starting node waits for a seed. Set by `NodeBuilder::join_timeout`.
///
/// Long enough for the nodes of a deployment that start at the same time.
pub(crate) const JOIN_DEADLINE: Duration = Duration::from_secs(30);

/// How long a leaving node waits for the others to take it out of their views.
pub(crate) const LEAVE_DEADLINE: Duration = Duration::from_secs(3);

/// Maximum size of a gossiped value, in bytes. Every node stores every value.
pub(crate) const GOSSIP_VALUE_BYTES_MAX: usize = 8 * 1024;

/// Maximum decompressed size of a gossip message, in bytes. Without a limit, 64 KiB could expand to
/// gigabytes. A full exchange among a thousand nodes needs a fifth of this.
pub(crate) const GOSSIP_UNPACKED_BYTES: usize = 1024 * 1024;

/// Maximum size of the gossip digest, in bytes: about 800 nodes with short names. A larger one
/// would leave too little space for updates. Further nodes are ignored until others are removed.
pub(crate) const GOSSIP_DIGEST_BYTES: usize = 48_000;

/// Maximum total size of the gossip state on each node, in bytes. Updates beyond it are ignored.
pub(crate) const GOSSIP_STATE_BYTES: usize = 16 * 1024 * 1024;

/// Maximum length of a node name, in bytes. Every gossip digest includes it.
pub(crate) const NODE_NAME_BYTES_MAX: usize = 64;

/// Maximum length of a node's application version, in bytes.
pub(crate) const APP_VERSION_BYTES_MAX: usize = 128;

/// Number of member events buffered per subscriber. On overflow, the oldest are counted as lost.
pub(crate) const EVENT_BUFFER: usize = 1024;

/// The number of shards of each strict grain kind.
pub(crate) const SHARDS: u64 = 1 << 14;

/// How long a node's lease lasts after it has sent a renewal. Shortened by `ClusterBuilder::lease`.
///
/// It is also the maximum.
pub(crate) const LEASE_TTL: Duration = Duration::from_secs(5);

/// The shortest lease. It leaves time to renew with a leader that has the default heartbeat interval.
pub(crate) const LEASE_TTL_MIN: Duration = Duration::from_secs(1);

/// The interval between renewals of the default lease. A shorter lease is renewed more often.
pub(crate) const LEASE_RENEWAL: Duration = Duration::from_secs(1);

/// How long an operation waits for the control log's leader.
pub(crate) const CONTROL_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of cluster-wide names, and of cluster-wide schedules.
pub(crate) const CONTROL_ENTRIES: usize = 16_384;

/// The maximum size of one actor's spawn arguments or one scheduled call.
pub(crate) const CONTROL_ENTRY_BYTES: usize = 64 * 1024;

/// The maximum size of all names, spawn arguments and scheduled calls together.
pub(crate) const CONTROL_BYTES: usize = 8 * 1024 * 1024;

/// The most keys on a page of a cluster's actors or active grains.
pub(crate) const LIST_PAGE: usize = 10_000;

/// The maximum size of a node's roles and metadata.
pub(crate) const NODE_METADATA_BYTES: usize = 4096;

/// The maximum number of addresses that discovery can report.
pub(crate) const DISCOVERY_ADDRESSES: usize = 4096;

/// How long a node answers from its durable grains after it has last reached any peer, if fast crash detection
/// could mark it down.
#[cfg(feature = "persistence")]
pub(crate) const CONTACT_VALIDITY: Duration = Duration::from_millis(750);

/// How long the grains of a member that has crashed are not loaded. Its witnesses had not heard from it for 400 ms
/// before that, so with this wait, the time in which it answers without contact has passed.
pub(crate) const CRASH_HOLD: Duration = Duration::from_millis(400);
