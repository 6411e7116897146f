//! The wire format and remoting.

use std::time::Duration;

/// Hard limit on the size of a serialized message, 64 MiB. rkyv offsets are 32 bits, and both sides
/// hold the whole message in memory. Stream larger data.
pub(crate) const WIRE_MESSAGE_BYTES: usize = 64 * 1024 * 1024;

/// Maximum nesting of a value in every encoding. Each field, element and `Some` is a level. Encoding and
/// decoding recurse per level. Stored values can be this deep, so it must never be lowered.
pub(crate) const WIRE_DEPTH: usize = 192;

/// Maximum memory of the elements of a message's lists, maps and boxes, 256 MiB. The size of the message
/// does not bound it, because a `None` is encoded in one byte whatever its type.
pub(crate) const WIRE_ELEMENT_BYTES: usize = 4 * WIRE_MESSAGE_BYTES;

/// Maximum nesting of the arrays and objects inside a value with the JSON codec, which `serde_json` reads.
pub(crate) const JSON_CODEC_DEPTH: usize = 127;

/// The same for the CBOR codec. ciborium reads 256 levels, and counts one for a unit variant.
pub(crate) const CBOR_CODEC_DEPTH: usize = 255;

/// Maximum nesting of a JSON text. A level of a value takes up to two, as in `{"Variant": {"field": …}}`,
/// the innermost part may have the JSON codec, and a request or response adds a few.
pub(crate) const JSON_TEXT_DEPTH: usize = 2 * WIRE_DEPTH + JSON_CODEC_DEPTH + 9;

/// Default size limit of a remote message, 16 MiB. The receiver buffers a whole message before
/// validating it.
pub(crate) const REMOTE_MESSAGE_BYTES: usize = 16 * 1024 * 1024;

/// Default size of a peer's send queue, 32 MiB: about 40 ms on a fast link.
pub(crate) const REMOTE_QUEUE_BYTES: usize = 32 * 1024 * 1024;

/// Default frame limit of a peer's send queue. It bounds the overhead of tiny messages.
pub(crate) const REMOTE_QUEUE_FRAMES: usize = 262_144;

/// Factor by which replies may exceed a peer's queue limits before they are dropped. Unlike a
/// request, a reply cannot be returned to its sender.
pub(crate) const REMOTE_REPLY_FACTOR: usize = 2;

/// Default limit on pending asks per peer.
pub(crate) const REMOTE_PENDING_ASKS: usize = 262_144;

/// Number of bytes batched into one write. QUIC sends at most 64 KiB of segments at once, so larger
/// batches gain nothing.
pub(crate) const REMOTE_BATCH_BYTES: usize = 64 * 1024;

/// Default number of ordered lanes per peer. Each is a QUIC stream, so a lost packet delays only
/// its lane.
pub(crate) const REMOTE_LANES: usize = 4;

/// Maximum number of lanes that a peer may open.
pub(crate) const REMOTE_PEER_LANES: usize = 16;

/// Default timeout for a remote ask.
pub(crate) const REMOTE_ASK_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of remote watches that a node holds open. Further watchers poll once a second.
pub(crate) const REMOTE_WATCHES: usize = 65_536;

/// The default for the approximate size of all peers' unhandled calls at which a node stops reading.
pub(crate) const REMOTE_BACKLOG_BYTES: usize = 1024 * 1024 * 1024;

/// The size from which a message is sent on a QUIC stream of its own.
pub(crate) const REMOTE_BULK_BYTES: usize = 256 * 1024;

/// The number of such streams that a connection has at a time, in each direction.
pub(crate) const REMOTE_BULK_STREAMS: u32 = 8;

/// The default size from which a message or batch is compressed, if compression is enabled.
pub(crate) const REMOTE_COMPRESSION_BYTES: usize = 1024;

/// The maximum size of the headers that propagate a call's context.
pub(crate) const REMOTE_CONTEXT_BYTES: usize = 64 * 1024;

/// The default limit on concurrent incoming handshakes.
pub(crate) const REMOTE_HANDSHAKES: usize = 1024;

/// The bytes of packets that may wait for one TCP connection. Further packets are dropped, which
/// makes QUIC slow down and retransmit them.
pub(crate) const REMOTE_TCP_SEND_BYTES: usize = 512 * 1024;

/// The packets from all TCP connections that may wait for QUIC. At the limit, reading pauses.
pub(crate) const REMOTE_TCP_RECEIVE_PACKETS: usize = 512;

/// The default limit on the connections of clients.
pub(crate) const REMOTE_CLIENTS: usize = 4096;

/// The number of operations, such as spawns, that one connection can have in progress.
pub(crate) const REMOTE_REQUESTS: usize = 4096;

/// The number of reliable delivery sessions that a node deduplicates at a time. Clients can use half
/// of them, and one certificate holder an eighth.
pub(crate) const REMOTE_SESSIONS: usize = 65_536;

/// The number of remote asks in the longest cycle that deadlock detection finds.
pub(crate) const REMOTE_DEADLOCK_DEPTH: usize = 16;

/// How often a node checks its certificate files for changes.
pub(crate) const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Interval between sweeps for expired asks. Timeouts of seconds need no finer resolution.
pub(crate) const REMOTE_SWEEP: Duration = Duration::from_millis(100);

/// Timeout for establishing a connection, including the handshake.
pub(crate) const REMOTE_DIAL_TIMEOUT: Duration = Duration::from_secs(3);

/// How often an unanswered dial starts a parallel attempt, so that a restarted node is reached
/// without waiting for QUIC's retransmission backoff.
pub(crate) const REMOTE_REDIAL: Duration = Duration::from_millis(250);

/// Initial delay after a failed connection attempt. It doubles with each failure.
pub(crate) const REMOTE_BACKOFF_FIRST: Duration = Duration::from_millis(100);

/// Maximum delay after a failed connection attempt.
pub(crate) const REMOTE_BACKOFF_LAST: Duration = Duration::from_secs(2);

/// How long a connection must last to be redialed immediately when lost. An earlier loss backs off
/// like a failed attempt.
pub(crate) const REMOTE_STABLE_AFTER: Duration = Duration::from_secs(5);

/// How long a peer may be silent before its connection counts as lost.
pub(crate) const REMOTE_IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// Keep-alive interval of an idle connection, a fraction of [`REMOTE_IDLE_TIMEOUT`].
pub(crate) const REMOTE_KEEP_ALIVE: Duration = Duration::from_secs(1);

/// How long a graceful close waits for queued frames to be sent.
pub(crate) const REMOTE_FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// How long shutdown waits for connections to close after a recent incomplete handshake. QUIC would
/// otherwise keep such a connection for seconds to resend its close frame.
pub(crate) const REMOTE_SILENT_CLOSE: Duration = Duration::from_millis(500);

/// Maximum number of outgoing streams per node, including unclaimed ones. Sending another fails.
pub(crate) const REMOTE_STREAMS: usize = 65_536;

/// How long a stream waits for the receiving node to claim it. The caller may have stopped waiting.
pub(crate) const REMOTE_STREAM_CLAIM: Duration = Duration::from_secs(30);

/// Target size of a batch of stream items, 1 MiB. A single item may be as large as a message.
pub(crate) const REMOTE_STREAM_BYTES: usize = 1024 * 1024;

/// Maximum length of an error message, reason or name in a frame, in bytes.
pub(crate) const REMOTE_TEXT_BYTES: usize = 4096;

/// Maximum number of protocols that a node announces in the handshake.
pub(crate) const REMOTE_PROTOCOLS: usize = 1024;

/// Maximum number of methods per actor that a lookup compares.
pub(crate) const REMOTE_METHODS: usize = 4096;

/// Maximum number of times a call is forwarded between nodes, which breaks forwarding loops.
pub(crate) const REMOTE_HOPS: u8 = 8;

/// How long a node retains the state of an inactive peer.
pub(crate) const REMOTE_FORGET: Duration = Duration::from_secs(60);

/// The number of addresses that are remembered to have refused a packet.
pub(crate) const REMOTE_CLOSED_PORTS: usize = 1024;

/// How long asks to a crashed peer fail without waiting for a dial. It covers their one retry.
pub(crate) const REMOTE_FAIL_FAST: Duration = Duration::from_millis(500);

/// Number of known peers at which inbound connections from new peers are rejected. Outbound
/// connections are not limited.
pub(crate) const REMOTE_PEERS: usize = 16_384;

/// Capacity of the inbound gossip queue. Gossip is redundant, so new messages are dropped when it
/// is full.
pub(crate) const REMOTE_GOSSIP_QUEUE: usize = 1024;

/// Maximum size of a gossip message, in bytes. Cluster gossip fits in one datagram and stays below
/// this.
pub(crate) const REMOTE_GOSSIP_BYTES: usize = 64 * 1024;
