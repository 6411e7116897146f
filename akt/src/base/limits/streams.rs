//! Streams, in a process and between nodes.

use std::time::Duration;

/// Maximum number of unread items in a streaming reply, regardless of the handler's credit.
pub(crate) const STREAM_CREDIT: usize = 65_536;

/// Maximum number of elements queued at an async boundary, a fan-out output, a substream or a
/// stream reference.
pub(crate) const STREAM_BUFFER: usize = 512;

/// Number of keys whose substream has ended that `group_by` remembers, unless its limit is higher.
pub(crate) const STREAM_ENDED_KEYS: usize = 65_536;

/// Maximum size, count or concurrency that a stream operator accepts.
pub(crate) const STREAM_SIZE_MAX: usize = 1 << 20;

/// How long a restarted source or flow must run before its restart count and backoff are reset.
pub(crate) const STREAM_STABLE_AFTER: Duration = Duration::from_secs(30);
