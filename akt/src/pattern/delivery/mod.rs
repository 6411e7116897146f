//! Reliable delivery, which retains messages until a handler confirms them.
//!
//! Tells and asks are delivered at most once. A [`Producer`] instead retransmits lost messages,
//! retries failed ones and reports those that exhaust their attempts. The consumer is any actor
//! with a `#[handler(message)]` for [`Delivery<M>`](Delivery). Its reply is the confirmation, so it
//! needs no protocol code. A [`WorkPool`] distributes messages over several consumers.
//!
//! # Guarantees
//!
//! | Event | Without a durable queue | With a durable queue |
//! |---|---|---|
//! | No crash | Each message is confirmed exactly once, in order | Same |
//! | Handler error, panic or restart | The message is retried before later ones | Same |
//! | Consumer terminates | [`DeliveryFault::ConsumerStopped`]; unconfirmed messages are lost | They stay queued for the next producer |
//! | Producer stops or crashes | Unconfirmed messages are lost | The next producer delivers them at least once, in order |
//! | System shuts down | It waits for the accepted messages, and counts those left at its timeout | The queue keeps them for the next producer |
//! | Consumer's process crashes | Unconfirmed messages are redelivered | Same |
//! | Two instances of a producer | The older gets [`DeliveryFault::Fenced`] | Same, and it cannot write to the queue |
//!
//! Delivery is *exactly once* while neither side crashes. A confirmed message is not redelivered
//! when the consumer actor restarts, nor when a durable producer restarts while the consumer still
//! has its deduplication state (for 10 minutes after the producer is gone).
//!
//! After a crash, delivery is *at least once*: a message whose confirmation was not stored is
//! redelivered. To deduplicate, store [`Delivery::id`] with the handler's effects. A message is
//! also retried if its handler changes state and then panics.
//!
//! - *Acceptance*: [`Producer::send`] returns once the message is in the window and stored in the
//!   durable queue, if any.
//! - *Ordering*: messages are handled in acceptance order. With
//!   [`in_flight`](ProducerBuilder::in_flight) above 1, a failed message is retried after those
//!   already in the mailbox. Pools are unordered.
//! - *Rejection*: when a message exhausts its [`attempts`](ProducerBuilder::attempts), its sender
//!   gets [`DeliveryFault::Rejected`], and delivery continues. Unless
//!   [`on_rejected`](ProducerBuilder::on_rejected) takes the message, [`Producer::flush`] reports it
//!   and the durable queue, if any, [keeps it](Producer::rejected).
//! - *Clocks*: a queue's epochs always increase. With a new queue or none, the epoch comes from the
//!   wall clock. If the clock is set back across a restart, a consumer in another process may
//!   reject the new producer.
//!
//! # Attempts
//!
//! Only a failure that the message may have caused counts against its attempts. After any other, the
//! message is retried with backoff until the consumer recovers. Attempts are counted in memory, so a
//! crash resets them.
//!
//! | Failure | Counts |
//! |---|---|
//! | The handler returns an error, panics, deadlocks or drops its reply, or the ask times out | Yes |
//! | The message is too large or not authorized, or cannot be encoded, decoded or sent to this kind of consumer | Yes |
//! | The store refuses the new state, because it is too large or a unique value is taken | Yes |
//! | The store is down, or the consumer's state cannot be loaded | No |
//! | The connection is lost, or the outcome of a write is unknown; the message may be handled twice | No |
//! | The consumer is overloaded, moving, in another state, not hosted or of an incompatible version | No |
//! | A worker of a [`WorkPool`] fails repeatedly, and another may succeed | No |
//!
//! # Across nodes
//!
//! A consumer or worker can be a remote actor if `M` is serializable. Its node deduplicates and
//! orders resent messages, so a lost connection changes nothing above. A producer waits for an
//! unreachable node, and a pool gives its jobs to other workers. Each message must fit the
//! remoting size limit. Producers on different nodes are fenced only by their durable queue, and
//! delivery is at least once to a grain and after the producer's process restarts.
//!
//! # Backpressure
//!
//! `send` waits while [`window`](ProducerBuilder::window) messages are unconfirmed, so a slow
//! consumer slows its producers. The consumer side buffers the same number, sharing their memory
//! when both are in one process. A hung handler stalls delivery, unless it declares a timeout.
//! The builders' methods state the defaults, and `docs/limits.md` in the repository lists the limits.
//!
//! # Implementation
//!
//! ```text
//!   send ─▶ front ─▶ proto::Producer ══ frames ══▶ proto::Consumer ─▶ ask ─▶ actor
//!             │                        ◀═ reports ═                 ◀─ reply ──┘
//!             └─▶ DurableQueue: one write for many messages
//! ```
//!
//! Both ends are sans-I/O state machines. Their frames are plain data, carried by a channel but
//! independent of the transport. Credit is granted in advance, so the pipeline does not stall for
//! round trips.

mod asks;
mod blame;
mod conformance;
mod endpoint;
mod error;
mod front;
mod group_commit;
mod handle;
mod hub;
mod message;
mod options;
mod pool;
mod pool_task;
mod producer;
mod producer_task;
mod proto;
mod queue;
mod session;
mod timer;
mod wire;
mod worker;

pub use conformance::check_queue;
pub use error::{DeliveryFault, DeliveryStartError, QueueError, SendError};
pub use handle::Receipt;
pub use message::{Delivery, DeliveryId, Rejected};
pub use pool::{WorkPool, WorkPoolBuilder};
pub use producer::{Producer, ProducerBuilder};
pub use proto::Rejection;
pub use queue::{Batch, DurableQueue, Loaded, MemoryQueue};
