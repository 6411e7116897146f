//! Grains: activation, eviction and handoff.

use std::time::Duration;

/// Maximum size of an encoded grain key, in bytes. Every call hashes and carries the key.
pub(crate) const GRAIN_KEY_BYTES: usize = 1024;

/// How long a grain may be idle before it is passivated. Set by `#[grain(idle = "…")]`.
///
/// Idle grains are swept eight times per period, so passivation is at most 25% late.
pub const GRAIN_IDLE: Duration = Duration::from_secs(300);

/// The share of the available memory, in percent, at which a node starts to evict grains. Set by
/// `GrainsBuilder::memory_threshold`.
pub(crate) const GRAIN_MEMORY_PERCENT: u8 = 80;

/// How long a grain must be unused before it can be evicted. Set by
/// `GrainsBuilder::eviction_min_idle`.
pub(crate) const GRAIN_EVICTION_MIN_IDLE: Duration = Duration::from_secs(1);

/// How often a node checks its limits on active grains while it activates or evicts any.
pub(crate) const GRAIN_EVICTION_INTERVAL: Duration = Duration::from_millis(50);

/// Maximum number of grains that one check examines for each limit, which bounds its duration.
pub(crate) const GRAIN_EVICTION_BATCH: usize = 16_384;

/// Maximum number of messages buffered for a grain while its old activation terminates or its new
/// one processes the backlog. Further senders see a full mailbox.
pub(crate) const GRAIN_WAITING: usize = 1024;

/// Maximum number of consecutive activations that may terminate without handling a message. Waiting
/// messages then fail as if the grain had not started.
pub(crate) const GRAIN_ACTIVATION_ATTEMPTS: u32 = 8;

/// Maximum number of times a grain call is forwarded before it fails.
///
/// Views differ briefly during membership changes, and the next node may have a newer one.
pub(crate) const GRAIN_HOPS: u8 = 3;

/// How long a leaving node lets its grains empty their mailboxes. After that they stop, and their
/// remaining messages are forwarded.
pub(crate) const GRAIN_DRAIN: Duration = Duration::from_secs(5);

/// The number of messages that a node holds for one grain during a handoff. It matches
/// [`REMOTE_QUEUE_FRAMES`](super::REMOTE_QUEUE_FRAMES), because remote senders get no backpressure from a grain.
pub(crate) const GRAIN_HANDOFF_WAITING: usize = super::REMOTE_QUEUE_FRAMES;

/// How long calls wait for a handoff before they fail with `SendFault::GrainMoving`.
pub(crate) const GRAIN_HANDOFF_TIMEOUT: Duration = Duration::from_secs(30);

/// The default number of unused grains per second that a node hands to new members.
pub(crate) const GRAIN_REBALANCE_RATE: u32 = 20_000;

/// The default number of grains per second that a node activates to keep them alive.
pub(crate) const GRAIN_REACTIVATION_RATE: u32 = 200;

/// The largest placement weight of a node.
pub(crate) const NODE_WEIGHT_MAX: u32 = 10_000;

/// The widest fixed-size key field by which grains can be grouped, in bytes.
pub(crate) const GRAIN_GROUP_FIELD_BYTES: usize = 64;

/// The maximum number of strict grains that a node locks individually while their shards move.
/// Calls to further ones wait for their whole shard.
pub(crate) const GRAIN_LOCKS: usize = 4096;

/// Default time for which calls wait for the pipes of a grain that is moving.
pub(crate) const GRAIN_PIPE_GRACE: Duration = Duration::from_millis(500);
