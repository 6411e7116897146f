//! Defaults and limits, with their units and rationale.
//!
//! Each configurable value names the option that overrides it.

use std::time::Duration;

use crate::base::backoff::Backoff;

/// Number of messages an actor handles before its worker moves to the next actor.
///
/// This amortizes a scheduling step (about 20 ns), while a busy actor delays others by only
/// microseconds.
pub const THROUGHPUT: u32 = 32;

/// Maximum number of handlers with their own metrics. Others share the label `<other>`.
pub const METRIC_SERIES: usize = 2048;

/// After a handler call that is shorter than this, metrics time only a sample of the calls.
pub const METRIC_FAST_HANDLER: Duration = Duration::from_micros(20);

/// Metrics time one in this many calls of a [fast](METRIC_FAST_HANDLER) handler.
pub const METRIC_SAMPLE_PERIOD: u64 = 16;

/// Replaces [`METRIC_SAMPLE_PERIOD`] while a thread calls a handler over 100,000 times per second.
pub const METRIC_BUSY_SAMPLE_PERIOD: u64 = 256;

/// Maximum number of actors that a metrics scrape scans itself. More are scanned in the background.
pub const METRIC_INLINE_SCAN: u64 = 20_000;

/// Maximum size of the formatted arguments in an OpenTelemetry span.
pub const TRACE_ARGUMENT_BYTES: usize = 1024;

/// How long a worker runs actors before yielding to tokio, which keeps I/O, timers and other tasks
/// responsive.
pub const SLICE: Duration = Duration::from_micros(50);

/// The messages that an `ErrorChain` keeps.
pub const ERROR_CHAIN_MAX: usize = 64;

/// How long pooled memory must stay unused before it is returned to the operating system.
pub const POOL_TRIM_INTERVAL: Duration = Duration::from_secs(1);

/// The unused memory that the pool keeps for each size of object.
pub const POOL_RETAINED_BYTES: usize = 1 << 20;

/// How long a handler may block a worker before other workers take over its queued actors.
///
/// Few handlers run this long, yet the delay is barely perceptible.
pub const LONG_TURN: Duration = Duration::from_millis(10);

/// How long a handler may block a worker before the watchdog reports it. Set by
/// `ActorSystemBuilder::watchdog`.
///
/// This is far longer than a handler should take, but still reports stalls promptly.
pub const BLOCKED_AFTER: Duration = Duration::from_secs(1);

/// Maximum number of workers per dispatcher, regardless of the core count.
pub const WORKERS_MAX: usize = 64;

/// Number of restarts allowed within [`RESTART_WINDOW`] before an actor is stopped. Set by
/// `Restart::limit`.
pub const RESTARTS: u32 = 5;

/// The window in which [`RESTARTS`] are counted. Set by `Restart::limit`.
pub const RESTART_WINDOW: Duration = Duration::from_secs(10);

/// Delay before the second restart in a window. The first is immediate, and later delays double.
/// Set by `Restart::backoff`.
///
/// This keeps a crash loop cheap without making a single delay noticeable.
pub const RESTART_BACKOFF_FIRST: Duration = Duration::from_millis(10);

/// Maximum delay before a restart. Set by `Restart::backoff`.
pub const RESTART_BACKOFF_LAST: Duration = Duration::from_secs(1);

/// Timeout for one run of a start hook, so that a hung hook cannot block its spawner forever. Set
/// by `Spawn::start_timeout`.
pub const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Timeout for a stop hook. Set by `Spawn::stop_timeout`. It is below [`SHUTDOWN_TIMEOUT`] so that
/// one slow hook does not force a shutdown to kill actors.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Capacity of an actor's stash, in messages. Set by `#[actor(stash = …)]` and `Spawn::stash`.
///
/// A larger stash usually means that the actor is stuck in one state.
pub const STASH: usize = 1024;

/// Maximum combined number of in-flight requests, pipes and deferred replies per actor. Set by
/// `#[actor(reentrancy = …, in_flight = …)]`.
///
/// At the limit, requests and pipes fail. Messages for deferred-reply handlers wait, and still
/// count against the mailbox's capacity.
pub const IN_FLIGHT: u32 = 1024;

/// Maximum number of unread items in a streaming reply, regardless of the handler's credit.
pub const STREAM_CREDIT: usize = 65_536;

/// Maximum number of elements queued at an async boundary, a fan-out output, a substream or a
/// stream reference.
pub const STREAM_BUFFER: usize = 512;

/// Number of keys whose substream has ended that `group_by` remembers, unless its limit is higher.
pub const STREAM_ENDED_KEYS: usize = 65_536;

/// Maximum size, count or concurrency that a stream operator accepts.
pub const STREAM_SIZE_MAX: usize = 1 << 20;

/// How long a restarted source or flow must run before its restart count and backoff are reset.
pub const STREAM_STABLE_AFTER: Duration = Duration::from_secs(30);

/// Maximum number of baggage entries. Baggage propagates with every downstream message.
pub const BAGGAGE_ENTRIES: usize = 64;

/// Maximum size in bytes of a message's baggage (keys plus values), and of its trace. This is the
/// size that W3C Baggage requires systems to propagate.
pub const BAGGAGE_BYTES: usize = 8_192;

/// Maximum number of actors that deadlock detection visits. Longer cycles go undetected.
pub const DEADLOCK_SEARCH_MAX: usize = 256;

/// Maximum depth of an actor's behavior stack.
pub const BEHAVIOR_STACK: usize = 64;

/// How often an idle actor checks whether the background futures that prevent its passivation have
/// completed. Not configurable, because passivation is not time-critical.
pub const PASSIVATION_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of messages buffered while an actor is reactivated, matching `GRAIN_WAITING`.
/// Further senders see a full mailbox.
pub const REACTIVATION_WAITING: usize = 1024;

/// Interval between eviction sweeps. Set by `Eviction::every`.
///
/// This balances memory growth between sweeps against the cost of scanning a million actors.
pub const EVICTION_EVERY: Duration = Duration::from_secs(10);

/// Minimum fraction of actors to evict when there are too many. Set by `Eviction::fraction`.
///
/// The headroom avoids evicting on every sweep.
pub const EVICTION_FRACTION: f64 = 0.1;

/// Maximum number of actors in a system snapshot, at about 200 bytes each. Set by
/// `SnapshotLimit::actors`.
pub const SNAPSHOT_ACTORS: usize = 1_000_000;

/// How long `ActorSystem::shutdown` waits for the actors to stop before it kills what is left.
/// Set by `ActorSystemBuilder::shutdown_timeout`.
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum length of an actor name, in bytes. Names appear in lookups and logs.
pub const NAME_BYTES_MAX: usize = 256;

/// Number of dead letters buffered per subscriber; further ones are only counted. Set by the
/// argument of `ActorSystem::dead_letters`.
pub const DEAD_LETTERS_QUEUED: usize = 1024;

/// Maximum number of dead letters logged per second, to avoid flooding the log. The number
/// suppressed is logged once a second. Set by `ActorSystemBuilder::dead_letter_log`.
pub const DEAD_LETTER_LOGS_PER_SECOND: u32 = 10;

/// Upper bound on the capacity passed to `Subscribe::lagging` and `Subscribe::lossless`. It limits
/// the memory held by unread events.
pub const EVENTS_KEPT_MAX: usize = 1024 * 1024;

/// Maximum number of topics and patterns per message type. Topics without subscribers or handles do
/// not count. Set by `ActorSystemBuilder::max_topics`.
pub const TOPICS: usize = 65_536;

/// Maximum number of subscribers per topic or pattern, including group members. A publisher sends
/// to them sequentially. Set by `ActorSystemBuilder::max_topic_subscribers`.
pub const TOPIC_SUBSCRIBERS: usize = 65_536;

/// Maximum number of patterns per message type. Each is matched against every topic in use. Set by
/// `ActorSystemBuilder::max_topic_patterns`.
pub const TOPIC_PATTERNS: usize = 1024;

/// Maximum length of a topic or group name, in bytes.
pub const TOPIC_NAME_BYTES_MAX: usize = 256;

/// Size of the batches and chunks that pub/sub and the replicator send, in bytes.
pub const SERVICE_BATCH_BYTES: usize = 256 << 10;

/// How long pub/sub and the replicator wait after a failed request to a member.
pub const SERVICE_RETRY: Duration = Duration::from_millis(100);

/// How long pub/sub and the replicator wait at startup for the state of the other members. The
/// replicator waits as long again for other datacenters.
pub const SERVICE_START_TIMEOUT: Duration = Duration::from_secs(30);

/// How long pub/sub and the replicator each wait at shutdown for their queues to drain.
pub const SERVICE_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// How often each node reads the control plane. Set by `DatacenterConfig::refresh_interval`.
pub const DATACENTER_REFRESH: Duration = Duration::from_secs(2);

/// How long a node waits for the control plane or for another datacenter's endpoint to reply.
pub const DATACENTER_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of datacenters in a control plane.
pub const DATACENTERS: usize = 256;

/// Maximum number of endpoints in a datacenter's record.
pub const DATACENTER_ENDPOINTS: usize = 16;

/// Maximum length of a datacenter's name, in bytes.
pub const DATACENTER_NAME_BYTES: usize = 63;

/// Maximum size of a datacenter's record, in bytes.
pub const DATACENTER_RECORD_BYTES: usize = 16 << 10;

/// Maximum number of pub/sub batches that a node has in flight to one other datacenter.
pub const DATACENTER_BATCHES: usize = 32;

/// How long `PubSub::sync` and an acknowledged publish wait. It exceeds the default time to mark a
/// member down. Set by `PubSubBuilder::timeout`.
pub const PUBSUB_TIMEOUT: Duration = Duration::from_secs(10);

/// Bytes queued for one node at which further messages to it are dropped. Set by
/// `PubSubBuilder::queue_limit`.
pub const PUBSUB_QUEUE_BYTES: usize = 32 << 20;

/// Maximum serialized size of a published message, in bytes.
pub const PUBSUB_MESSAGE_BYTES: usize = 8 << 20;

/// Maximum number of distinct topics, patterns and groups that a node tracks for other nodes.
pub const PUBSUB_INTERESTS: usize = 1 << 20;

/// Number of recent message IDs that a node remembers. Set by `PubSubBuilder::dedup_window`.
pub const PUBSUB_DEDUP_WINDOW: usize = 65_536;

/// How long a replicated read or write waits. Set by `ReplicatorBuilder::timeout`.
pub const CRDT_TIMEOUT: Duration = Duration::from_secs(5);

/// How often a replica compares digests with a random peer. Set by
/// `ReplicatorBuilder::anti_entropy_interval`.
pub const CRDT_ANTI_ENTROPY_INTERVAL: Duration = Duration::from_secs(1);

/// How often changed data is saved. Set by `ReplicatorBuilder::snapshot_interval`.
pub const CRDT_SNAPSHOT_INTERVAL: Duration = Duration::from_secs(10);

/// How long a replica that is down counts toward consistency levels. Set by
/// `ReplicatorBuilder::forget_after`.
pub const CRDT_FORGET_AFTER: Duration = Duration::from_secs(60 * 60);

/// Age at which a writer's metadata may be pruned. Updates made during a partition that lasts more
/// than half as long can be lost. Set by `ReplicatorBuilder::prune_after`.
pub const CRDT_PRUNE_AFTER: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// Number of a key's most recent writers that are never pruned.
pub const CRDT_RECENT_WRITERS: usize = 16;

/// Maximum number of keys that a replica prunes at a time.
pub const CRDT_CONCURRENT_PRUNES: usize = 64;

/// Number of keys at which a replica stops creating more, and of deleted keys that it remembers by
/// name. Set by `ReplicatorBuilder::max_keys`.
pub const CRDT_KEYS: usize = 1 << 20;

/// How long a key counts as diverged after a replica last refused to exchange it with another
/// datacenter.
pub const CRDT_DIVERGED_FOR: Duration = Duration::from_mins(5);

/// Maximum length of a replicated key's name, in bytes.
pub const CRDT_KEY_BYTES: usize = 1024;

/// Maximum size to which an update can grow a replicated value, in bytes.
pub const CRDT_VALUE_BYTES: usize = 32 << 20;

/// Maximum size of one transfer between replicas, in bytes. It exceeds [`CRDT_VALUE_BYTES`] because
/// concurrent updates add up.
pub const CRDT_TRANSFER_BYTES: usize = 1 << 30;

/// Bytes queued for one replica at which further messages are dropped and left to anti-entropy.
pub const CRDT_QUEUE_BYTES: usize = 32 << 20;

/// How long a client of the replicas keeps a key after its last use. Set by
/// `ReplicatorBuilder::cache_for`.
pub const CRDT_CACHE_FOR: Duration = Duration::from_secs(60);

/// Number of evicted keys that a client remembers having written. Beyond it, the client becomes a
/// new writer.
pub const CRDT_CLIENT_WRITTEN_KEYS: usize = 65_536;

/// Maximum number of reads and writes that wait for other replicas.
pub const CRDT_PENDING_REQUESTS: usize = 65_536;

/// Maximum number of shutdown phases, including the predefined ones.
pub const SHUTDOWN_PHASES: usize = 64;

/// Maximum number of shutdown hooks. With their deadlines, this bounds the shutdown time.
pub const SHUTDOWN_HOOKS: usize = 1024;

/// Default deadline of a shutdown phase, as a multiple of the shutdown timeout. It exceeds one so
/// that a hung hook leaves time for later hooks. Overridden by `PhaseSpec::deadline`.
pub const SHUTDOWN_PHASE_FACTOR: u32 = 3;

/// Upper bound on the retry count passed to `ShutdownHook::retry`.
pub const SHUTDOWN_RETRIES: u32 = 16;

/// Maximum delay before retrying a shutdown hook. The delay doubles with each retry.
pub const SHUTDOWN_BACKOFF_MAX: Duration = Duration::from_secs(5);

/// How long shutdown waits for killed actors. Only a handler that does not yield takes longer.
pub const SHUTDOWN_KILL_GRACE: Duration = Duration::from_secs(1);

/// Maximum number of actors that a shutdown report lists as not stopped in time.
pub const SHUTDOWN_LISTED: usize = 32;

// ---- schedules

/// Maximum number of schedules per system, including one-shot ones, at about 400 bytes each. Set by
/// `ActorSystemBuilder::max_schedules`.
pub const SCHEDULES_MAX: usize = 1_000_000;

/// Minimum schedule interval, equal to the timer resolution.
pub const SCHEDULE_INTERVAL_MIN: Duration = Duration::from_millis(1);

/// Upper bound on the missed ticks that `MissedTickPolicy::Each` delivers in one burst.
pub const SCHEDULE_CATCH_UP_MAX: u32 = 1000;

/// Maximum time between a cron schedule's wall-clock checks, which detect forward clock jumps and
/// system suspension.
pub const CRON_POLL_INTERVAL: Duration = Duration::from_secs(60);

/// Largest backward clock jump that a cron schedule waits out to avoid firing twice. After a larger
/// jump, it treats the old time as wrong and restarts from the new one.
pub const CRON_SET_BACK: Duration = Duration::from_secs(3600);

// ---- wire

/// Hard limit on the size of a serialized message, 64 MiB. rkyv offsets are 32 bits, and both sides
/// hold the whole message in memory. Stream larger data.
pub const WIRE_MESSAGE_BYTES: usize = 64 * 1024 * 1024;

/// Maximum nesting depth of boxes, lists and maps in a message, enforced by sender and receiver.
/// Validation and decoding recurse per level; this allows realistic data without risking stack
/// overflow.
pub const WIRE_DEPTH: usize = 64;

/// Maximum size of an encoded grain key, in bytes. Every call hashes and carries the key.
pub const GRAIN_KEY_BYTES: usize = 1024;

// ---- remote

/// Default size limit of a remote message, 16 MiB. The receiver buffers a whole message before
/// validating it.
pub const REMOTE_MESSAGE_BYTES: usize = 16 * 1024 * 1024;

/// Default size of a peer's send queue, 32 MiB: about 40 ms on a fast link.
pub const REMOTE_QUEUE_BYTES: usize = 32 * 1024 * 1024;

/// Default frame limit of a peer's send queue. It bounds the overhead of tiny messages.
pub const REMOTE_QUEUE_FRAMES: usize = 262_144;

/// Factor by which replies may exceed a peer's queue limits before they are dropped. Unlike a
/// request, a reply cannot be returned to its sender.
pub const REMOTE_REPLY_FACTOR: usize = 2;

/// Default limit on pending asks per peer.
pub const REMOTE_PENDING_ASKS: usize = 262_144;

/// Number of bytes batched into one write. QUIC sends at most 64 KiB of segments at once, so larger
/// batches gain nothing.
pub const REMOTE_BATCH_BYTES: usize = 64 * 1024;

/// Default number of ordered lanes per peer. Each is a QUIC stream, so a lost packet delays only
/// its lane.
pub const REMOTE_LANES: usize = 4;

/// Maximum number of lanes that a peer may open.
pub const REMOTE_PEER_LANES: usize = 16;

/// Default timeout for a remote ask.
pub const REMOTE_ASK_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of remote watches that a node holds open. Further watchers poll once a second.
pub const REMOTE_WATCHES: usize = 65_536;

/// The default for the approximate size of all peers' unhandled calls at which a node stops reading.
pub const REMOTE_BACKLOG_BYTES: usize = 1024 * 1024 * 1024;

/// The size from which a message is sent on a QUIC stream of its own.
pub const REMOTE_BULK_BYTES: usize = 256 * 1024;

/// The number of such streams that a connection has at a time, in each direction.
pub const REMOTE_BULK_STREAMS: u32 = 8;

/// The default size from which a message or batch is compressed, if compression is enabled.
pub const REMOTE_COMPRESSION_BYTES: usize = 1024;

/// The maximum size of the headers that propagate a call's context.
pub const REMOTE_CONTEXT_BYTES: usize = 64 * 1024;

/// The default limit on concurrent incoming handshakes.
pub const REMOTE_HANDSHAKES: usize = 1024;

/// The bytes of packets that may wait for one TCP connection. Further packets are dropped, which
/// makes QUIC slow down and retransmit them.
pub const REMOTE_TCP_SEND_BYTES: usize = 512 * 1024;

/// The packets from all TCP connections that may wait for QUIC. At the limit, reading pauses.
pub const REMOTE_TCP_RECEIVE_PACKETS: usize = 512;

/// The default limit on the connections of clients.
pub const REMOTE_CLIENTS: usize = 4096;

/// The number of operations, such as spawns, that one connection can have in progress.
pub const REMOTE_REQUESTS: usize = 4096;

/// The number of reliable delivery sessions that a node deduplicates at a time. Clients can use half
/// of them, and one certificate holder an eighth.
pub const REMOTE_SESSIONS: usize = 65_536;

/// The number of remote asks in the longest cycle that deadlock detection finds.
pub const REMOTE_DEADLOCK_DEPTH: usize = 16;

/// How often a node checks its certificate files for changes.
pub const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Interval between sweeps for expired asks. Timeouts of seconds need no finer resolution.
pub const REMOTE_SWEEP: Duration = Duration::from_millis(100);

/// Timeout for establishing a connection, including the handshake.
pub const REMOTE_DIAL_TIMEOUT: Duration = Duration::from_secs(3);

/// How often an unanswered dial starts a parallel attempt, so that a restarted node is reached
/// without waiting for QUIC's retransmission backoff.
pub const REMOTE_REDIAL: Duration = Duration::from_millis(250);

/// Initial delay after a failed connection attempt. It doubles with each failure.
pub const REMOTE_BACKOFF_FIRST: Duration = Duration::from_millis(100);

/// Maximum delay after a failed connection attempt.
pub const REMOTE_BACKOFF_LAST: Duration = Duration::from_secs(2);

/// How long a connection must last to be redialed immediately when lost. An earlier loss backs off
/// like a failed attempt.
pub const REMOTE_STABLE_AFTER: Duration = Duration::from_secs(5);

/// How long a peer may be silent before its connection counts as lost.
pub const REMOTE_IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// Keep-alive interval of an idle connection, a fraction of [`REMOTE_IDLE_TIMEOUT`].
pub const REMOTE_KEEP_ALIVE: Duration = Duration::from_secs(1);

/// How long a graceful close waits for queued frames to be sent.
pub const REMOTE_FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// How long shutdown waits for connections to close after a recent incomplete handshake. QUIC would
/// otherwise keep such a connection for seconds to resend its close frame.
pub const REMOTE_SILENT_CLOSE: Duration = Duration::from_millis(500);

/// Maximum number of outgoing streams per node, including unclaimed ones. Sending another fails.
pub const REMOTE_STREAMS: usize = 65_536;

/// How long a stream waits for the receiving node to claim it. The caller may have stopped waiting.
pub const REMOTE_STREAM_CLAIM: Duration = Duration::from_secs(30);

/// Target size of a batch of stream items, 1 MiB. A single item may be as large as a message.
pub const REMOTE_STREAM_BYTES: usize = 1024 * 1024;

/// Maximum length of an error message, reason or name in a frame, in bytes.
pub const REMOTE_TEXT_BYTES: usize = 4096;

/// Maximum number of protocols that a node announces in the handshake.
pub const REMOTE_PROTOCOLS: usize = 1024;

/// Maximum number of methods per actor that a lookup compares.
pub const REMOTE_METHODS: usize = 4096;

/// Maximum number of times a call is forwarded between nodes, which breaks forwarding loops.
pub const REMOTE_HOPS: u8 = 8;

/// How long a node retains the state of an inactive peer.
pub const REMOTE_FORGET: Duration = Duration::from_secs(60);

/// The number of addresses that are remembered to have refused a packet.
#[cfg(feature = "remote")]
pub(crate) const REMOTE_CLOSED_PORTS: usize = 1024;

/// How long asks to a crashed peer fail without waiting for a dial. It covers their one retry.
#[cfg(feature = "cluster")]
pub(crate) const REMOTE_FAIL_FAST: Duration = Duration::from_millis(500);

/// Number of known peers at which inbound connections from new peers are rejected. Outbound
/// connections are not limited.
pub const REMOTE_PEERS: usize = 16_384;

/// Capacity of the inbound gossip queue. Gossip is redundant, so new messages are dropped when it
/// is full.
pub const REMOTE_GOSSIP_QUEUE: usize = 1024;

/// Maximum size of a gossip message, in bytes. Cluster gossip fits in one datagram and stays below
/// this.
pub const REMOTE_GOSSIP_BYTES: usize = 64 * 1024;

// ---- cluster

/// Interval between gossip rounds. Set by `ClusterBuilder::gossip_interval`.
///
/// Three nodes converge in three rounds. A round costs a few hundred bytes per peer.
pub const GOSSIP_INTERVAL: Duration = Duration::from_millis(200);

/// How long a member may be silent before it is suspected. Set by `ClusterBuilder::suspect_after`.
///
/// This tolerates two seconds of CPU starvation.
pub const SUSPECT_AFTER: Duration = Duration::from_secs(3);

/// How long a member may be silent before it is marked down. Set by `ClusterBuilder::down_after`.
///
/// Slow nodes get up to 3 s more, so a killed process is detected within ten seconds.
pub const DOWN_AFTER: Duration = Duration::from_secs(6);

/// How long gossip retains a dead node's state, so that it is not mistaken for a new node.
pub const DEAD_NODE_GRACE: Duration = Duration::from_secs(300);

/// How long `ClusterBuilder::start` waits for a seed. Set by `ClusterBuilder::join_deadline`.
///
/// Long enough for the nodes of a deployment that start at the same time.
pub const JOIN_DEADLINE: Duration = Duration::from_secs(30);

/// How long a leaving node waits for the others to take it out of their views.
pub const LEAVE_DEADLINE: Duration = Duration::from_secs(3);

/// Maximum size of a gossiped value, in bytes. Every node stores every value.
pub const GOSSIP_VALUE_BYTES_MAX: usize = 8 * 1024;

/// Maximum decompressed size of a gossip message, in bytes. Without a limit, 64 KiB could expand to
/// gigabytes. A full exchange among a thousand nodes needs a fifth of this.
pub const GOSSIP_UNPACKED_BYTES: usize = 1024 * 1024;

/// Maximum size of the gossip digest, in bytes: about 800 nodes with short names. A larger one
/// would leave too little space for updates. Further nodes are ignored until others are removed.
pub const GOSSIP_DIGEST_BYTES: usize = 48_000;

/// Maximum total size of the gossip state on each node, in bytes. Updates beyond it are ignored.
pub const GOSSIP_STATE_BYTES: usize = 16 * 1024 * 1024;

/// Maximum length of a node name, in bytes. Every gossip digest includes it.
pub const NODE_NAME_BYTES_MAX: usize = 64;

/// Maximum length of a node's application version, in bytes.
pub const APP_VERSION_BYTES_MAX: usize = 128;

/// Number of member events buffered per subscriber. On overflow, the oldest are counted as lost.
pub const EVENT_BUFFER: usize = 1024;

/// How long a grain may be idle before it is passivated. Set by `#[grain(idle = "…")]`.
///
/// Idle grains are swept eight times per period, so passivation is at most 25% late.
pub const GRAIN_IDLE: Duration = Duration::from_secs(300);

/// The share of the available memory, in percent, at which a node starts to evict grains. Set by
/// `GrainsBuilder::memory_threshold`.
pub const GRAIN_MEMORY_PERCENT: u8 = 80;

/// How long a grain must be unused before it can be evicted. Set by
/// `GrainsBuilder::eviction_min_idle`.
pub const GRAIN_EVICTION_MIN_IDLE: Duration = Duration::from_secs(1);

/// How often a node checks its limits on active grains while it activates or evicts any.
pub const GRAIN_EVICTION_INTERVAL: Duration = Duration::from_millis(50);

/// Maximum number of grains that one check examines for each limit, which bounds its duration.
pub const GRAIN_EVICTION_BATCH: usize = 16_384;

/// Maximum number of messages buffered for a grain while its old activation terminates or its new
/// one processes the backlog. Further senders see a full mailbox.
pub const GRAIN_WAITING: usize = 1024;

/// Maximum number of consecutive activations that may terminate without handling a message. Waiting
/// messages then fail as if the grain had not started.
pub const GRAIN_ACTIVATION_ATTEMPTS: u32 = 8;

/// Maximum number of times a grain call is forwarded before it fails.
///
/// Views differ briefly during membership changes, and the next node may have a newer one.
pub const GRAIN_HOPS: u8 = 3;

/// How long a leaving node lets its grains empty their mailboxes. After that they stop, and their
/// remaining messages are forwarded.
pub const GRAIN_DRAIN: Duration = Duration::from_secs(5);

/// The number of messages that a node holds for one grain during a handoff. It matches
/// [`REMOTE_QUEUE_FRAMES`], because remote senders get no backpressure from a grain.
pub const GRAIN_HANDOFF_WAITING: usize = REMOTE_QUEUE_FRAMES;

/// The number of subscribed grains that have moved to a node and wait to be activated there. Further
/// ones stay inactive until they are called.
pub const GRAIN_MOVED_SUBSCRIBERS: usize = 1 << 20;

/// How long calls wait for a handoff before they fail with `SendFault::GrainMoving`.
pub const GRAIN_HANDOFF_TIMEOUT: Duration = Duration::from_secs(30);

/// The default number of unused grains per second that a node hands to new members.
pub const GRAIN_REBALANCE_RATE: u32 = 20_000;

/// The default number of grains per second that a node activates to keep them alive.
pub const GRAIN_REACTIVATION_RATE: u32 = 200;

/// The largest placement weight of a node.
pub const NODE_WEIGHT_MAX: u32 = 10_000;

/// The widest fixed-size key field by which grains can be grouped, in bytes.
pub const GRAIN_GROUP_FIELD_BYTES: usize = 64;

/// The number of shards of each strict grain kind.
pub const SHARDS: u64 = 1 << 14;

/// How long a node's lease lasts after it has sent a renewal. Shortened by `ClusterBuilder::lease`.
///
/// It is also the maximum, because a leader of version 0.1.1 expires every lease after this time.
pub const LEASE_TTL: Duration = Duration::from_secs(5);

/// The shortest lease. It leaves time to renew with a leader that has the default heartbeat interval.
pub const LEASE_TTL_MIN: Duration = Duration::from_secs(1);

/// The interval between renewals of the default lease. A shorter lease is renewed more often.
pub const LEASE_RENEWAL: Duration = Duration::from_secs(1);

/// How long an operation waits for the control log's leader.
pub const CONTROL_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of strict grains that a node locks individually while their shards move.
/// Calls to further ones wait for their whole shard.
pub const GRAIN_LOCKS: usize = 4096;

/// The maximum number of cluster-wide names, and of cluster-wide schedules.
pub const CONTROL_ENTRIES: usize = 16_384;

/// The maximum size of one actor's spawn arguments or one scheduled call.
pub const CONTROL_ENTRY_BYTES: usize = 64 * 1024;

/// The maximum size of all names, spawn arguments and scheduled calls together.
pub const CONTROL_BYTES: usize = 8 * 1024 * 1024;

/// The most keys on a page of a cluster's actors or active grains.
#[cfg(feature = "cluster")]
pub(crate) const LIST_PAGE: usize = 10_000;

/// The maximum size of a node's roles and metadata.
pub const NODE_METADATA_BYTES: usize = 4096;

/// The maximum number of addresses that discovery can report.
pub const DISCOVERY_ADDRESSES: usize = 4096;

// ---- patterns

/// Failure rate threshold for opening a circuit breaker. Set by `BreakerBuilder::failure_rate`.
pub const BREAKER_FAILURE_RATE: f64 = 0.5;

/// Minimum number of calls in a circuit breaker's window for its failure rate to be meaningful. Set
/// by `BreakerBuilder::min_calls`.
pub const BREAKER_CALLS_MIN: u32 = 10;

/// How long an open circuit refuses every call before it lets a probe through. Set by
/// `BreakerBuilder::open_for`.
///
/// Long enough for a process to be started again.
pub const BREAKER_OPEN: Duration = Duration::from_secs(30);

/// How long a circuit breaker remembers the outcome of a call. Set by `BreakerBuilder::window`.
pub const BREAKER_WINDOW: Duration = Duration::from_secs(60);

/// Number of buckets in a circuit breaker's window. Outcomes expire a bucket at a time. Set by
/// `BreakerBuilder::window`.
pub const BREAKER_BUCKETS: u32 = 12;

/// Maximum number of buckets in a circuit breaker's window. Each takes 16 bytes, and finer
/// resolution has no benefit.
pub const BREAKER_BUCKETS_MAX: u32 = 1024;

/// Number of concurrent probes that a half-open circuit allows. Set by
/// `BreakerBuilder::half_open_calls`.
pub const BREAKER_PROBES: u32 = 1;

/// Probes that must succeed before a half-open circuit closes. Set by
/// `BreakerBuilder::half_open_successes`.
pub const BREAKER_SUCCESSES: u32 = 1;

/// Number of attempts a retry makes, including the first. Set by `RetryPolicy::attempts`.
pub const RETRY_ATTEMPTS: u32 = 4;

/// Maximum delay after the first attempt. It doubles with each retry. Set by
/// `RetryPolicy::backoff`.
pub const RETRY_BACKOFF_FIRST: Duration = Duration::from_millis(100);

/// Maximum delay between attempts. Set by `RetryPolicy::backoff`.
pub const RETRY_BACKOFF_LAST: Duration = Duration::from_secs(10);

/// Overall timeout of a retry, including all attempts and delays. Set by `RetryPolicy::within`.
pub const RETRY_WITHIN: Duration = Duration::from_secs(60);

/// Maximum number of callers waiting on a throttle; further ones are rejected. Set by
/// `Throttle::max_waiting`.
///
/// Together with the rate, this bounds the waiting time.
pub const THROTTLE_WAITING: usize = 1024;

/// Maximum timer lateness that a throttle compensates for. It is two timer ticks, which is 2 ms, or
/// 32 ms on Windows. Compensating for a longer stall would cause a burst.
pub const THROTTLE_TIMER_SLACK: Duration = if cfg!(windows) {
    THROTTLE_TIMER_SLACK_ON_WINDOWS
} else {
    Duration::from_millis(2)
};

/// By default, the timers of Windows fire every 15.6 ms.
pub(crate) const THROTTLE_TIMER_SLACK_ON_WINDOWS: Duration = Duration::from_millis(32);

/// How long an aggregate collects replies. Set by `Aggregate::within`.
pub const AGGREGATE_WITHIN: Duration = Duration::from_secs(30);

/// Maximum number of concurrent asks in a batch or aggregate. Set by `concurrency`.
pub const BATCH_ASKS: usize = 1024;

// ---- routers

/// Maximum number of routees per router. A hash ring has [`ROUTER_VIRTUAL_NODES`] points per routee
/// and is rebuilt on every change, which takes a few milliseconds at this size.
pub const ROUTER_ROUTEES: usize = 1024;

/// Number of points per routee on a consistent-hash ring. This balances keys to within about 10%.
/// Set by `PoolBuilder::virtual_nodes` and `GroupBuilder::virtual_nodes`.
pub const ROUTER_VIRTUAL_NODES: u32 = 128;

/// Maximum number of points per routee. The ring of the largest router then takes 64 MiB.
pub(crate) const ROUTER_VIRTUAL_NODES_MAX: u32 = 4096;

/// Maximum load of a routee, as a multiple of the mean, under consistent hashing with bounded
/// loads. Set by `bounded_hash`.
pub const ROUTER_LOAD_FACTOR: f64 = 1.25;

/// Number of messages below which a routee is never considered overloaded. Under light load, a
/// bound based on the mean would redirect every other message for a key.
pub const ROUTER_LOAD_FLOOR: usize = 16;

/// Maximum number of pending asks in a router that gathers replies. Further callers find it full.
/// Set by `PoolBuilder::max_pending` and `GroupBuilder::max_pending`.
pub const ROUTER_PENDING_ASKS: usize = 65_536;

/// How often a router that gathers replies polls for abandoned asks that are remote or were never
/// awaited. Not configurable: until then, they only count against [`ROUTER_PENDING_ASKS`].
pub const ROUTER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of queued resize requests per pool. Further callers wait.
pub const ROUTER_RESIZES: usize = 16;

/// Maximum number of consecutive replacements of a routee that terminates within
/// [`ROUTER_STABLE_AFTER`] of starting. Its slot is then abandoned. Set by
/// `PoolBuilder::replacements`.
pub const ROUTER_REPLACEMENTS: u32 = 10;

/// Uptime after which a terminated routee is replaced immediately and its replacement count resets.
pub const ROUTER_STABLE_AFTER: Duration = Duration::from_secs(10);

/// Backoff between replacements of short-lived routees. Set by `PoolBuilder::replacements`.
pub const ROUTER_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(10), Duration::from_secs(1)).jitter(0.25);

// ---- reliable delivery

/// Number of unconfirmed messages that a producer or work pool allows. Set by the builder's
/// `window`. It keeps a consumer busy over a few milliseconds of latency and limits redelivery
/// after a crash.
pub const DELIVERY_WINDOW: usize = 64;

/// Maximum window size, in messages. Both sides hold the window in memory.
pub const DELIVERY_WINDOW_MAX: usize = 10_000;

/// Number of delivery attempts before a message is abandoned. Set by the builder's `attempts`.
pub const DELIVERY_ATTEMPTS: u32 = 5;

/// Backoff before redelivering a failed message. Set by the builder's `retry`.
pub const DELIVERY_RETRY: Backoff =
    Backoff::exponential(Duration::from_millis(100), Duration::from_secs(10));

/// Backoff before resending an unacknowledged message. Set by the builder's `resend`. It can far
/// exceed network latency, because gaps in the sequence are resent immediately.
pub const DELIVERY_RESEND: Backoff =
    Backoff::exponential(Duration::from_millis(500), Duration::from_secs(10));

/// Minimum chunk size, in bytes. Smaller chunks would be mostly header.
pub const DELIVERY_CHUNK_BYTES_MIN: usize = 1024;

/// Maximum chunk size, in bytes, so that a chunk fits in a remote frame.
pub const DELIVERY_CHUNK_BYTES_MAX: usize = 1024 * 1024;

/// Maximum size of a chunked message, 16 MiB. Both sides hold the whole message in memory. Set by
/// `ProducerBuilder::max_message_size`.
pub const DELIVERY_MESSAGE_BYTES: usize = 16 * 1024 * 1024;

/// Size of a consumer's reassembly buffer per producer, 64 MiB. Excess data is resent when there is
/// capacity.
pub const DELIVERY_BUFFER_BYTES: usize = 64 * 1024 * 1024;

/// Number of frames in flight to an in-process consumer before the producer gets backpressure.
pub const DELIVERY_LINK_FRAMES: usize = 256;

/// How long a consumer keeps deduplication state for a durable producer that is gone. After that,
/// messages whose confirmations were not persisted may be redelivered.
pub const DELIVERY_MEMORY: Duration = Duration::from_secs(600);

/// Number of attempts to write or load a durable queue before delivery stops.
pub const DELIVERY_QUEUE_ATTEMPTS: u32 = 3;

/// Backoff between attempts to write or load a durable queue.
pub const DELIVERY_QUEUE_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(100), Duration::from_secs(1));

/// How long a confirmation waits to be batched with another durable write. This blocks no caller,
/// but a crash in the meantime redelivers the message.
pub const DELIVERY_CONFIRM_DELAY: Duration = Duration::from_millis(10);

/// Maximum number of confirmations waiting to be written.
pub const DELIVERY_CONFIRM_BATCH: usize = 256;

/// Default number of jobs assigned to a pool worker at once: one running and one queued.
pub const DELIVERY_DEMAND: usize = 2;

/// How long a pool gives no jobs to a worker that keeps failing while another one works.
pub(crate) const DELIVERY_WORKER_PAUSE: Backoff =
    Backoff::exponential(Duration::from_millis(100), Duration::from_secs(10));

/// How long a pool expects an unreachable worker back. Meanwhile, it does not reject a job that has
/// failed only on workers that keep failing.
pub(crate) const DELIVERY_WORKER_ABSENCE: Duration = Duration::from_mins(10);

/// After this many new messages in a row have panicked, the consumer is to blame, and further panics
/// count against its restart limit.
pub(crate) const DELIVERY_PANIC_STREAK: u32 = 8;

/// Maximum number of workers per pool.
pub const DELIVERY_WORKERS_MAX: usize = 10_000;

/// Maximum stored length of a handler's failure reason, in bytes.
pub const DELIVERY_REASON_BYTES: usize = 1024;

// ---- the test kit

/// Real-time limit of a test. Set by `TestKitBuilder::limit`.
///
/// Tests in virtual time take milliseconds, so this catches infinite loops.
pub const TEST_LIMIT: Duration = Duration::from_secs(60);

/// How far virtual time may jump with nothing else happening until a test counts as stuck.
///
/// Longer than what tests wait for, and short enough for tokio's timers.
pub const TEST_HORIZON: Duration = Duration::from_secs(365 * 24 * 3600);

/// Timeout of a test expectation. Set by `TestKitBuilder::expect_timeout`, or per expectation by
/// `within`.
pub const TEST_EXPECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of actors, messages and dead letters listed in a test failure.
pub const TEST_LISTED: usize = 32;

/// Maximum number of unread messages or events in a probe, mock or test kit. Further ones are only
/// counted.
pub const TEST_KEPT: usize = 65_536;

/// Maximum serialized size of a durable actor's state.
pub const DURABLE_STATE_BYTES: usize = 4 << 20;

/// Maximum serialized size of an event, a durable send or a reminder.
pub const DURABLE_RECORD_BYTES: usize = 256 << 10;

/// Maximum size of the events, durable sends and reminders of one handler. An actor also stops
/// taking messages while this much waits for the store.
pub const DURABLE_PENDING_BYTES: usize = 4 << 20;

/// The number of held replies and messages at which a durable actor stops taking messages.
pub const DURABLE_PENDING_OUTPUTS: usize = 1024;

/// The number of held replies and messages at which a running handler's sends fail.
pub const DURABLE_OUTPUTS_MAX: usize = 65_536;

/// How long a durable actor's `send` waits for mailbox capacity before it is dropped.
pub const DURABLE_SEND_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum length of an idempotency key or a reminder's name.
pub const DURABLE_NAME_BYTES: usize = 256;

/// Default number of events between snapshots.
pub const SNAPSHOT_EVERY: u64 = 100;

/// Default number of idempotency keys that an entity remembers.
pub const IDEMPOTENCY_WINDOW: u64 = 1024;

/// Default time for which an entity remembers an idempotency key outside its window.
pub const IDEMPOTENCY_TTL: Duration = Duration::from_hours(1);

/// Default age at which an idempotency key is deleted, even if it is in the window.
#[cfg(feature = "persistence")]
pub(crate) const IDEMPOTENCY_MAX_AGE: Duration = Duration::from_hours(30 * 24);

/// How long keys stay in the store after they have left a window that has no time limit.
pub const IDEMPOTENCY_SWEEP_DELAY: Duration = Duration::from_mins(5);

/// The number of idempotency keys that a new entity can handle without asking the store for them.
pub const IDEMPOTENCY_HASHES: usize = 1024;

/// Maximum number of idempotency keys per entity in a store that cannot look them up, unless the
/// entity's window is larger.
pub const IDEMPOTENCY_UNINDEXED_KEYS: u64 = 65_536;

/// How long a reminder or durable send that returned an error is kept.
pub const FAILED_CALL_RETENTION: Duration = Duration::from_hours(7 * 24);

/// How often a node checks the store for expired idempotency keys and failed calls.
pub const EXPIRY_POLL_INTERVAL: Duration = Duration::from_secs(10);

/// How long other nodes leave expired records to the node that found them.
pub const EXPIRY_CLAIM: Duration = Duration::from_mins(5);

/// Maximum size of a reply that is stored with its idempotency key.
pub const IDEMPOTENCY_REPLY_BYTES: usize = 16 << 10;

/// How long the keys of transactions outlast the deletion of their grain, at least. It exceeds the
/// time for which a saga repeats one.
#[cfg(feature = "persistence")]
pub(crate) const RETIRED_KEY_TTL: Duration = Duration::from_hours(72);

/// How long after a change of the hosts activations look up their index entries.
#[cfg(feature = "persistence")]
pub(crate) const INDEX_CHECK_PERIOD: Duration = Duration::from_hours(1);

/// Maximum rate of those lookups, per node and index.
#[cfg(feature = "persistence")]
pub(crate) const INDEX_CHECKS_PER_SECOND: u32 = 100;

/// The memory in which a schema check looks for duplicates. It holds about a million short keys.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const INDEX_CHECK_BYTES: usize = 128 << 20;

/// How many grains with a problem a check or verification of an index names.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const INDEX_PROBLEMS: usize = 16;

/// How many rows that a transaction has only read are checked at once.
#[cfg(feature = "persistence")]
pub(crate) const TRANSACTION_READ_CHECKS: usize = 16;

/// How long a transaction locks grains one by one, before it activates the remaining ones at once.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TRANSACTION_PRELOAD_AFTER: Duration = Duration::from_millis(20);

/// How long a transaction waits for another node before it pings it, and then for the response.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TRANSACTION_PING_AFTER: Duration = Duration::from_millis(200);
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TRANSACTION_PING_WAIT: Duration = Duration::from_millis(700);

/// Default time for which calls wait for the pipes of a grain that is moving.
#[cfg(feature = "cluster")]
pub(crate) const GRAIN_PIPE_GRACE: Duration = Duration::from_millis(500);

/// Maximum number of calls in a transaction.
pub const TRANSACTION_CALLS: usize = 100;

/// How long a transaction's first grain waits for the handlers of all others, before it aborts.
pub const TRANSACTION_LOCK_WAIT: Duration = Duration::from_secs(3);

/// How long a grain waits for the outcome of a transaction, before it reads it from the store. This
/// leaves a commit two seconds after [`TRANSACTION_LOCK_WAIT`].
pub const TRANSACTION_DECISION_WAIT: Duration = Duration::from_secs(5);

/// Timeout of one store operation, and of the wait before it.
pub const STORE_TIMEOUT: Duration = Duration::from_secs(10);

/// The interval at which a named durable actor tries to reload its state during an outage, and at
/// which an entity whose row is locked tries again.
pub const STORE_RETRY: Duration = Duration::from_millis(250);

/// How often a member probes its store while nothing else uses it.
pub const STORE_PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// Timeout of such a probe.
pub const STORE_PROBE_TIMEOUT: Duration = Duration::from_millis(2500);

/// How long the store must have been silent before a member reports that it cannot reach it.
pub const STORE_SILENCE: Duration = Duration::from_secs(4);

/// How many idle durable grains per second check the store after another node may have served them.
pub const CONTEST_CHECK_RATE: usize = 2000;

/// How often the durable grains in use check that a member that is down has not served them, until
/// it returns or restarts.
pub const CONTEST_INTERVAL: Duration = Duration::from_secs(15);

/// Default number of connections to PostgreSQL that each job may use at once.
pub const POSTGRES_POOL_SIZE: usize = 4;

/// Default time after which an unused connection to PostgreSQL is closed.
pub const POSTGRES_IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long maintenance may queue for a PostgreSQL lock, and thereby block other statements.
#[cfg(feature = "postgres")]
pub(crate) const POSTGRES_LOCK_TIMEOUT: Duration = Duration::from_millis(250);

/// How often maintenance checks whether the short transactions that hold its locks have ended.
#[cfg(feature = "postgres")]
pub(crate) const POSTGRES_LOCK_POLL: Duration = Duration::from_millis(20);

/// How long maintenance waits before it reports its blocker. By default, autovacuum yields after 1 s.
#[cfg(feature = "postgres")]
pub(crate) const POSTGRES_MAINTENANCE_WAIT: Duration = Duration::from_secs(2);

/// Maximum number of entities in one transaction.
pub const STORE_BATCH: usize = 1024;

/// The size at which a transaction takes no more entities.
pub const STORE_BATCH_BYTES: usize = 8 << 20;

/// Maximum number of events or due records in one read.
pub const STORE_PAGE: usize = 256;

/// The size at which a read of one entity's events or due records ends.
#[cfg(feature = "persistence")]
pub(crate) const STORE_PAGE_BYTES: usize = 1 << 20;

/// The number of durable sends that a grain reads at once while it is behind its senders, and its
/// handlers keep up with the store.
pub const STORE_BACKLOG_PAGE: usize = 1024;

/// How long counting the rows of all kinds may take.
pub const STORE_USAGE_TIMEOUT: Duration = Duration::from_secs(50);

/// How often a node checks that the store has not gone back in time.
pub const RESTORE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How long a repair waits for each member to confirm that it has stopped the grain.
pub const REPAIR_STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of records that one write of a purge deletes.
pub const PURGE_RECORDS: usize = 16_384;

/// How often the keys of a kind with `expire_after` are read per lifetime, and idempotency keys
/// per maximum age.
pub const EXPIRY_SWEEPS: u32 = 8;

/// How long one request migrates grains, or counts or erases dropped fields, before it returns a cursor.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const UPGRADE_BATCH_TIME: Duration = Duration::from_millis(500);

/// How often a pass tries to erase dropped fields from one page of entries.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const DROPPED_FIELDS_ATTEMPTS: usize = 8;

/// How many times as long as a page has taken the pass then pauses.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const DROPPED_FIELDS_PAUSE_FACTOR: u32 = 3;

/// The number of a kind's waiting calls at which the metrics and the admin tables stop counting.
pub const BACKLOG_CALLS: u64 = 10_000;

/// Maximum number of entities that a system loads at the same time.
pub const STORE_RECOVERIES: usize = 256;

/// How long an entity waits for its turn to be loaded.
pub const STORE_RECOVERY_WAIT: Duration = Duration::from_secs(30);

/// Maximum number of loads and writes in progress before durable grains wait for admission. It
/// fills one transaction while another commits.
pub const ADMISSION_LIMIT_MAX: u32 = 2048;

/// That limit on an overloaded node, which adds 100 for each millisecond of its store's latency.
pub const ADMISSION_LIMIT_OVERLOADED: u32 = 448;

/// The lowest value to which a slow store reduces that limit.
pub const ADMISSION_LIMIT_MIN: u32 = 16;

/// How much longer than new activations other work may wait for admission before it goes first.
pub const ADMISSION_LAG: Duration = Duration::from_secs(1);

/// The number of grains waiting for admission at which `send` waits too.
pub const ADMISSION_PACE: usize = 1024;

/// The number of grains waiting for admission at which even calls without a timeout are not added.
pub const ADMISSION_WAITING: usize = 1 << 21;

/// How long a queue counts as overloaded after a call has expired in it, in timeouts of that call.
///
/// Any admission queue or durable grain's mailbox refuses an ask whose expected wait exceeds its timeout. An
/// overloaded one also refuses a new ask that would wait a quarter of its timeout, and a queued ask that has waited
/// half of it. It exempts timeouts of more than twice the one that expired. Under lasting load, the next period
/// begins once the queue holds a timeout of work. A stashed or deferred ask no longer expires. An ask through a
/// received protocol reference, from a process that does not host the kind, is judged by remoting's `ask_timeout`.
pub const OVERLOAD_PERIOD_TIMEOUTS: u32 = 10;

/// The upper bound on that time.
pub const OVERLOAD_PERIOD_MAX: Duration = Duration::from_mins(1);

/// The interval at which a node checks for other nodes' events, while a kind has recent ones.
pub const EVENT_POLL_ACTIVE_INTERVAL: Duration = Duration::from_millis(25);

/// The interval after [`EVENT_POLL_IDLE_AFTER`] without events.
pub const EVENT_POLL_IDLE_INTERVAL: Duration = Duration::from_millis(250);

/// How long after its last event a kind counts as idle.
pub const EVENT_POLL_IDLE_AFTER: Duration = Duration::from_secs(5);

/// Minimum time between checks for events. A local write triggers a check.
pub const EVENT_POLL_MIN_INTERVAL: Duration = Duration::from_millis(5);

/// Maximum number of events that a projection or query reads at once.
pub const PROJECTION_BATCH: usize = 4096;

/// The time after which a projection starts no more events of a batch, and commits it.
pub const PROJECTION_BATCH_TIME: Duration = Duration::from_secs(1);

/// After a commit was rejected, the number of consecutive events of a slice within which a
/// projection finds those that satisfy a deferred constraint only together.
pub const PROJECTION_TRACE_EVENTS: usize = 16;

/// After a commit was rejected, the number of combinations of slices that a projection tries before
/// it treats their next events as failed.
pub const PROJECTION_TRACE_COMBINATIONS: usize = 256;

/// Default timeout of a projection's handler. Set by `Projection::timeout`.
pub const PROJECTION_TIMEOUT: Duration = Duration::from_secs(30);

/// The first delay before a projection retries.
pub const PROJECTION_BACKOFF_MIN: Duration = Duration::from_millis(100);

/// Default maximum delay before a failed event is retried. Set by `Projection::backoff`.
pub const PROJECTION_BACKOFF_MAX: Duration = Duration::from_secs(10);

/// Maximum delay before a projection retries after its store or its setup failed.
pub const PROJECTION_STORE_BACKOFF_MAX: Duration = Duration::from_secs(2);

/// How often a projection checks for handoffs and for commands from other nodes.
pub const PROJECTION_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long a node must have been absent from the cluster before its slices are taken over.
pub const PROJECTION_TAKEOVER_DELAY: Duration = Duration::from_secs(2);

/// How long a slice with unread events must not have advanced before it counts as stalled.
pub const PROJECTION_STALL_TIME: Duration = Duration::from_secs(60);

/// How long shutdown waits for projections to finish their batches.
pub const PROJECTION_STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// How often a projection deletes the events that retention kept for it.
pub const PROJECTION_PURGE_INTERVAL: Duration = Duration::from_secs(5);

/// How often a projection stores an error that keeps occurring.
pub const PROJECTION_ERROR_INTERVAL: Duration = Duration::from_secs(5);

/// The length at which a projection's error message is cut off.
pub const PROJECTION_ERROR_BYTES: usize = 2048;

/// Maximum length of a projection's name.
pub const PROJECTION_NAME_BYTES: usize = 128;

/// How often a node checks the store for reminders and durable sends that other nodes wrote.
pub const REMINDER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long until a reminder or durable send that was not handled is delivered again.
pub const REMINDER_RETRY: Duration = Duration::from_secs(5);

/// How long a reminder or durable send is postponed after its handler first failed.
pub const REMINDER_FAILURE_DELAY: Duration = Duration::from_secs(30);

/// The delay doubles with each further failure, up to this.
pub const REMINDER_FAILURE_DELAY_MAX: Duration = Duration::from_mins(15);

/// How often a grain checks that its task is running, and a task that it is still wanted.
#[cfg(feature = "persistence")]
pub(crate) const TASK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How often a grain checks that a task which has yet to start is in some node's queue.
#[cfg(feature = "persistence")]
pub(crate) const TASK_WAITING_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The delays after a task's failures, by default.
#[cfg(feature = "persistence")]
pub(crate) const TASK_BACKOFF: Backoff =
    Backoff::exponential(REMINDER_FAILURE_DELAY, REMINDER_FAILURE_DELAY_MAX);

/// After this many crashes in a row, a task runs apart from other such tasks.
#[cfg(feature = "persistence")]
pub(crate) const TASK_ISOLATION_CRASHES: u32 = 2;

/// The least delays after that crash and each further one.
#[cfg(feature = "persistence")]
pub(crate) const TASK_CRASH_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_secs(10), REMINDER_FAILURE_DELAY_MAX).factor(3.0);

/// How long an isolated attempt without a timeout keeps the next one waiting.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_ISOLATION_TIME: Duration = Duration::from_mins(1);

/// How many tasks of one type a node runs at once, by default.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_LIMIT: usize = 64;

/// How many tasks of one type wait in a node's memory. Further ones wait in the store.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_QUEUE: usize = 100_000;

/// How many of them wait for that node's own capacity. Further ones may run on other hosts.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_LOCAL_QUEUE: usize = 10_000;

/// How often a grain checks a waiting task that its scheduler can find in the store.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_SCANNED_CHECK_INTERVAL: Duration = Duration::from_hours(24);

/// The longest time between two scans for waiting tasks.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_SCAN_INTERVAL_MAX: Duration = Duration::from_mins(15);

/// How many tasks of one type a node may have claimed in their first commit without having capacity.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_EARLY_CLAIMS: usize = 1024;

/// How long such a task waits for capacity before it joins the queue.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_EARLY_CLAIM_WAIT: Duration = Duration::from_millis(250);

/// How long a node holds a scheduler's request while an attempt is unchanged.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_WATCH_TIME: Duration = Duration::from_secs(3);

/// How long a task waits for its result to be handled, before it has the result stored instead.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_DELIVERY_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a task may continue on a node that is stopping, by default.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_GRACE_PERIOD: Duration = Duration::from_secs(10);

/// How much longer that node waits for the results to be committed.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_RESULT_GRACE: Duration = Duration::from_secs(5);

/// How long a task waits for its grain to take a progress call.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_PROGRESS_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a task waits for its grain to commit a report, before it sends the report again.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) const TASK_COMMIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of data keys that an encrypted store keeps in memory.
pub const KEY_CACHE: usize = 262_144;

/// How often one entity can be erased. It is part of the stored format.
pub const ERASURES_MAX: u32 = (1 << 23) - 1;

/// Maximum number of reminders and durable sends that an erasure deletes at once. Any others are
/// unreadable, and are deleted when they are due.
pub const ERASURE_RECORDS: usize = 4096;

/// Maximum number of steps of a saga, not counting compensations.
pub const SAGA_STEPS: usize = 1024;

/// The number of steps beyond which a saga stores each as a record of its own.
pub const SAGA_STEPS_INLINE: usize = 64;

/// The size of a saga's recorded steps at which it takes no more.
pub const SAGA_JOURNAL_BYTES: usize = 1 << 20;

/// Default number of failed attempts at one step after which a saga is suspended.
pub const SAGA_ATTEMPTS: u32 = 10;

/// Default time that a saga waits for one attempt at a step.
pub const SAGA_STEP_TIMEOUT: Duration = Duration::from_secs(600);

/// Maximum number of unread signals of a saga.
pub const SAGA_SIGNALS: usize = 256;

/// Maximum total size of those signals.
pub const SAGA_SIGNAL_BYTES: usize = 512 << 10;

/// How long the signals of a saga that has not been started are kept.
pub const SAGA_EARLY_SIGNAL_TTL: Duration = Duration::from_hours(7 * 24);

/// Maximum number of calls that a saga makes at once.
pub const SAGA_PARALLEL_CALLS: usize = 256;

/// The total size of their arguments.
pub const SAGA_PARALLEL_BYTES: usize = 2 << 20;

/// The length at which a saga's progress text is cut off.
pub const SAGA_PROGRESS_BYTES: usize = 1024;

/// How long a saga repeats a call to another datacenter whose outcome is unknown.
pub const SAGA_FOREIGN_CALL_TIME: Duration = Duration::from_hours(24);

/// How long after it began such a call keeps its idempotency key when an operator resumes it.
pub const SAGA_FOREIGN_KEY_TIME: Duration = Duration::from_hours(47);

/// Maximum number of callers that wait for the result of one saga. Any others poll.
pub const SAGA_WAITERS: usize = 256;

/// How long a command to many sagas waits for the reply of each.
pub const SAGA_BULK_TIMEOUT: Duration = Duration::from_secs(20);

/// The most connections that the admin server has open. Further clients wait to be accepted.
pub const ADMIN_CONNECTIONS: usize = 256;

/// How long the admin server waits for the head of a request.
pub const ADMIN_HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a request to the admin server may take, including the transfer of its response.
pub const ADMIN_REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// How long the admin API waits for a member before it reports the member as unreachable.
pub const ADMIN_QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// How long the admin server waits for a count of the waiting calls.
pub const ADMIN_BACKLOG_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum size of a request that changes stored data.
pub const ADMIN_REPAIR_BYTES: usize = 32 << 20;

/// The most rows in a page of the admin API.
pub const ADMIN_PAGE_ROWS: usize = 1000;

/// How many actors per ranking, dead letters and membership events a node keeps for the admin API.
pub const ADMIN_RECENT_ROWS: usize = 100;

/// How many samples of throughput and latency a node keeps, at one per second.
pub const ADMIN_HISTORY_SAMPLES: usize = 300;

/// Maximum size of the body of a request to the HTTP API. Set with `Api::body_limit`.
pub const HTTP_BODY_BYTES: usize = 1 << 20;

/// Maximum nesting of arrays and objects in a request to the HTTP API.
pub const HTTP_JSON_DEPTH: usize = 32;

/// Maximum length of an `Idempotency-Key` header.
pub const HTTP_IDEMPOTENCY_KEY_BYTES: usize = 255;

/// How long the HTTP API waits for a request's body, and then for the reply. Set with `Api::timeout`.
///
/// It is shorter than [`HTTP_DRAIN`], so that a shutdown does not cut a call off.
pub const HTTP_TIMEOUT: Duration = Duration::from_secs(8);

/// How long a call must have waited before it is skipped because its HTTP or WebSocket client has left.
pub(crate) const HTTP_MIN_PATIENCE: Duration = Duration::from_millis(100);

/// How often an idle event stream sends a comment, so that proxies keep it open.
pub const HTTP_KEEP_ALIVE: Duration = Duration::from_secs(15);

/// The limits of a WebSocket.
#[cfg(feature = "http")]
pub(crate) mod socket {
    use std::ops::RangeInclusive;
    use std::time::Duration;

    pub(crate) const CALLS: usize = 256;
    pub(crate) const SUBSCRIPTIONS: usize = 1024;
    /// For the open calls together, and again for the subscriptions. Their arguments stay in memory.
    pub(crate) const REQUEST_BYTES: usize = 256 << 10;
    /// Subscriptions pause while this much is unacknowledged. It is HTTP/2's initial window.
    pub(crate) const WINDOW_BYTES: usize = 64 << 10;
    /// How long a view may be behind before its client is told.
    pub(crate) const STALE_AFTER: Duration = Duration::from_secs(2);
    /// The shortest interval at which an idle socket is authenticated again.
    pub(crate) const IDLE_REAUTHENTICATION: Duration = Duration::from_secs(1);
    /// A smaller result has little to save, and comparing a larger one would block its thread.
    pub(crate) const PATCHED_RESULT_BYTES: RangeInclusive<u32> = 128..=1 << 20;
    /// The results that a process keeps in order to compute patches.
    pub(crate) const PATCH_BASE_BYTES: usize = 64 << 20;
}

/// How long a browser waits before it reopens an event stream.
pub const HTTP_RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// Maximum number of connections of `http::serve`. Another one replaces an idle one, or gets 503.
pub const HTTP_CONNECTIONS: usize = 16_384;

/// How long `http::serve` waits for the head of a connection's next request. This exceeds the usual
/// idle timeout of a load balancer, 60 seconds, so that the balancer closes first.
pub const HTTP_IDLE_TIMEOUT: Duration = Duration::from_secs(75);

/// The longest idle timeout that can be set. hyper adds it to an instant, which must not overflow.
#[cfg(feature = "http")]
pub(crate) const HTTP_IDLE_TIMEOUT_MAX: Duration = Duration::from_hours(24);

/// How long an idle connection stays open after shutdown has begun. A request that is already on its
/// way gets a response that closes the connection, instead of a reset.
pub const HTTP_IDLE_GRACE: Duration = Duration::from_millis(500);

/// How long a shutdown waits for HTTP requests, unless the shutdown timeout is shorter.
pub const HTTP_DRAIN: Duration = Duration::from_secs(9);

// Names from version 0.1.0.
#[doc(hidden)]
pub const CIRCLE_ACTORS: usize = DEADLOCK_SEARCH_MAX;
#[doc(hidden)]
pub const CRON_LOOK: Duration = CRON_POLL_INTERVAL;
#[doc(hidden)]
pub const ROUTER_LOOK: Duration = ROUTER_POLL_INTERVAL;
#[doc(hidden)]
pub const PASSIVATION_LOOK: Duration = PASSIVATION_POLL_INTERVAL;
#[doc(hidden)]
pub const REMOTE_SETTLED: Duration = REMOTE_STABLE_AFTER;
#[doc(hidden)]
pub const ROUTER_SETTLED: Duration = ROUTER_STABLE_AFTER;
#[doc(hidden)]
pub const GRAIN_FRUITLESS: u32 = GRAIN_ACTIVATION_ATTEMPTS;
#[doc(hidden)]
pub const THROTTLE_GRAIN: Duration = THROTTLE_TIMER_SLACK;
#[doc(hidden)]
pub const ROUTER_HELD: usize = ROUTER_PENDING_ASKS;
#[doc(hidden)]
pub const TEST_PATIENCE: Duration = TEST_EXPECT_TIMEOUT;
