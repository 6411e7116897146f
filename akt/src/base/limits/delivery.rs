//! Reliable delivery.

use std::time::Duration;

use crate::base::backoff::Backoff;

/// Number of unconfirmed messages that a producer or work pool allows. Set by the builder's
/// `window`. It keeps a consumer busy over a few milliseconds of latency and limits redelivery
/// after a crash.
pub(crate) const DELIVERY_WINDOW: usize = 64;

/// Maximum window size, in messages. Both sides hold the window in memory.
pub(crate) const DELIVERY_WINDOW_MAX: usize = 10_000;

/// Number of delivery attempts before a message is abandoned. Set by the builder's `attempts`.
pub(crate) const DELIVERY_ATTEMPTS: u32 = 5;

/// Backoff before redelivering a failed message. Set by the builder's `retry`.
pub(crate) const DELIVERY_RETRY: Backoff =
    Backoff::exponential(Duration::from_millis(100), Duration::from_secs(10));

/// Backoff before resending an unacknowledged message. Set by the builder's `resend`. It can far
/// exceed network latency, because gaps in the sequence are resent immediately.
pub(crate) const DELIVERY_RESEND: Backoff =
    Backoff::exponential(Duration::from_millis(500), Duration::from_secs(10));

/// Minimum chunk size, in bytes. Smaller chunks would be mostly header.
pub(crate) const DELIVERY_CHUNK_BYTES_MIN: usize = 1024;

/// Maximum chunk size, in bytes, so that a chunk fits in a remote frame.
pub(crate) const DELIVERY_CHUNK_BYTES_MAX: usize = 1024 * 1024;

/// Maximum size of a chunked message, 16 MiB. Both sides hold the whole message in memory. Set by
/// `ProducerBuilder::max_message_size`.
pub(crate) const DELIVERY_MESSAGE_BYTES: usize = 16 * 1024 * 1024;

/// Size of a consumer's reassembly buffer per producer, 64 MiB. Excess data is resent when there is
/// capacity.
pub(crate) const DELIVERY_BUFFER_BYTES: usize = 64 * 1024 * 1024;

/// Number of frames in flight to an in-process consumer before the producer gets backpressure.
pub(crate) const DELIVERY_LINK_FRAMES: usize = 256;

/// How long a consumer keeps deduplication state for a durable producer that is gone. After that,
/// messages whose confirmations were not persisted may be redelivered.
pub(crate) const DELIVERY_MEMORY: Duration = Duration::from_secs(600);

/// Number of attempts to write or load a durable queue before delivery stops.
pub(crate) const DELIVERY_QUEUE_ATTEMPTS: u32 = 3;

/// Backoff between attempts to write or load a durable queue.
pub(crate) const DELIVERY_QUEUE_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(100), Duration::from_secs(1));

/// How long a confirmation waits to be batched with another durable write. This blocks no caller,
/// but a crash in the meantime redelivers the message.
pub(crate) const DELIVERY_CONFIRM_DELAY: Duration = Duration::from_millis(10);

/// Maximum number of confirmations waiting to be written.
pub(crate) const DELIVERY_CONFIRM_BATCH: usize = 256;

/// Default number of jobs assigned to a pool worker at once: one running and one queued.
pub(crate) const DELIVERY_DEMAND: usize = 2;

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
pub(crate) const DELIVERY_WORKERS_MAX: usize = 10_000;

/// Maximum stored length of a handler's failure reason, in bytes.
pub(crate) const DELIVERY_REASON_BYTES: usize = 1024;
