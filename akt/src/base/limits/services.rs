//! The services that span a cluster: datacenters, pub/sub and replicated data.

use std::time::Duration;

/// Size of the batches and chunks that pub/sub and the replicator send, in bytes.
pub(crate) const SERVICE_BATCH_BYTES: usize = 256 << 10;

/// How long pub/sub and the replicator wait after a failed request to a member.
pub(crate) const SERVICE_RETRY: Duration = Duration::from_millis(100);

/// How long pub/sub and the replicator wait at startup for the state of the other members. The
/// replicator waits as long again for other datacenters.
pub(crate) const SERVICE_START_TIMEOUT: Duration = Duration::from_secs(30);

/// How long pub/sub and the replicator each wait at shutdown for their queues to drain.
pub(crate) const SERVICE_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// How often each node reads the control plane. Set by `DatacenterConfig::refresh_interval`.
pub(crate) const DATACENTER_REFRESH: Duration = Duration::from_secs(2);

/// How long a node waits for the control plane or for another datacenter's endpoint to reply.
pub(crate) const DATACENTER_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of datacenters in a control plane.
pub(crate) const DATACENTERS: usize = 256;

/// Maximum number of endpoints in a datacenter's record.
pub(crate) const DATACENTER_ENDPOINTS: usize = 16;

/// Maximum length of a datacenter's name, in bytes.
pub(crate) const DATACENTER_NAME_BYTES: usize = 63;

/// Maximum size of a datacenter's record, in bytes.
pub(crate) const DATACENTER_RECORD_BYTES: usize = 16 << 10;

/// Maximum number of pub/sub batches that a node has in flight to one other datacenter.
pub(crate) const DATACENTER_BATCHES: usize = 32;

/// How long `PubSub::sync` and an acknowledged publish wait. It exceeds the default time to mark a
/// member down. Set by `PubSubBuilder::timeout`.
pub(crate) const PUBSUB_TIMEOUT: Duration = Duration::from_secs(10);

/// Bytes queued for one node at which further messages to it are dropped. Set by
/// `PubSubBuilder::queue_limit`.
pub(crate) const PUBSUB_QUEUE_BYTES: usize = 32 << 20;

/// Maximum serialized size of a published message, in bytes.
pub(crate) const PUBSUB_MESSAGE_BYTES: usize = 8 << 20;

/// By how many entries the changes that wait for a member can outnumber the known topics, patterns and groups.
/// Beyond that, the member gets all subscriptions again instead.
pub(crate) const PUBSUB_ANNOUNCEMENT_BACKLOG: usize = 1 << 20;

/// Number of recent message IDs that a node remembers. Set by `PubSubBuilder::dedup_window`.
pub(crate) const PUBSUB_DEDUP_WINDOW: usize = 65_536;

/// How long a replicated read or write waits. Set by `ReplicatorBuilder::timeout`.
pub(crate) const CRDT_TIMEOUT: Duration = Duration::from_secs(5);

/// How often a replica compares digests with a random peer. Set by
/// `ReplicatorBuilder::anti_entropy_interval`.
pub(crate) const CRDT_ANTI_ENTROPY_INTERVAL: Duration = Duration::from_secs(1);

/// How often changed data is saved. Set by `ReplicatorBuilder::snapshot_interval`.
pub(crate) const CRDT_SNAPSHOT_INTERVAL: Duration = Duration::from_secs(10);

/// How long a replica that is down counts toward consistency levels. Set by
/// `ReplicatorBuilder::forget_after`.
pub(crate) const CRDT_FORGET_AFTER: Duration = Duration::from_secs(60 * 60);

/// Age at which a writer's metadata may be pruned. Updates made during a partition that lasts more
/// than half as long can be lost. Set by `ReplicatorBuilder::prune_after`.
pub(crate) const CRDT_PRUNE_AFTER: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// Number of a key's most recent writers that are never pruned.
pub(crate) const CRDT_RECENT_WRITERS: usize = 16;

/// Maximum number of keys that a replica prunes at a time.
pub(crate) const CRDT_CONCURRENT_PRUNES: usize = 64;

/// Number of keys at which a replica stops creating more, and of deleted keys that it remembers by
/// name. Set by `ReplicatorBuilder::max_keys`.
pub(crate) const CRDT_KEYS: usize = 1 << 20;

/// How long a key counts as diverged after a replica last refused to exchange it with another
/// datacenter.
pub(crate) const CRDT_DIVERGED_FOR: Duration = Duration::from_mins(5);

/// Maximum length of a replicated key's name, in bytes.
pub(crate) const CRDT_KEY_BYTES: usize = 1024;

/// Maximum size to which an update can grow a replicated value, in bytes.
pub(crate) const CRDT_VALUE_BYTES: usize = 32 << 20;

/// Maximum size of one transfer between replicas, in bytes. It exceeds [`CRDT_VALUE_BYTES`] because
/// concurrent updates add up.
pub(crate) const CRDT_TRANSFER_BYTES: usize = 1 << 30;

/// Bytes queued for one replica at which further messages are dropped and left to anti-entropy.
pub(crate) const CRDT_QUEUE_BYTES: usize = 32 << 20;

/// How long a client of the replicas keeps a key after its last use. Set by
/// `ReplicatorBuilder::cache_for`.
pub(crate) const CRDT_CACHE_FOR: Duration = Duration::from_secs(60);

/// Number of evicted keys that a client remembers having written. Beyond it, the client becomes a
/// new writer.
pub(crate) const CRDT_CLIENT_WRITTEN_KEYS: usize = 65_536;

/// Maximum number of reads and writes that wait for other replicas.
pub(crate) const CRDT_PENDING_REQUESTS: usize = 65_536;
