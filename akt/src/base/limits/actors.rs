//! Actors and their workers: turns, supervision, mailboxes and passivation.

use std::time::Duration;

/// Number of messages an actor handles before its worker moves to the next actor.
///
/// This amortizes a scheduling step (about 20 ns), while a busy actor delays others by only
/// microseconds.
pub(crate) const THROUGHPUT: u32 = 32;

/// How long a worker runs actors before yielding to tokio, which keeps I/O, timers and other tasks
/// responsive.
pub(crate) const SLICE: Duration = Duration::from_micros(50);

/// The messages that an `ErrorChain` keeps.
pub(crate) const ERROR_CHAIN_MAX: usize = 64;

/// How long pooled memory must stay unused before it is returned to the operating system.
pub(crate) const POOL_TRIM_INTERVAL: Duration = Duration::from_secs(1);

/// The unused memory that the pool keeps for each size of object.
pub(crate) const POOL_RETAINED_BYTES: usize = 1 << 20;

/// How long a handler may block a worker before other workers take over its queued actors.
///
/// Few handlers run this long, yet the delay is barely perceptible.
pub(crate) const LONG_TURN: Duration = Duration::from_millis(10);

/// How long a handler may block a worker before the watchdog reports it. Set by
/// `ActorSystemBuilder::watchdog`.
///
/// This is far longer than a handler should take, but still reports stalls promptly.
pub(crate) const BLOCKED_AFTER: Duration = Duration::from_secs(1);

/// Maximum number of workers per dispatcher, regardless of the core count.
pub(crate) const WORKERS_MAX: usize = 64;

/// Number of restarts allowed within [`RESTART_WINDOW`] before an actor is stopped. Set by
/// `Restart::limit`.
pub(crate) const RESTARTS: u32 = 5;

/// The window in which [`RESTARTS`] are counted. Set by `Restart::limit`.
pub(crate) const RESTART_WINDOW: Duration = Duration::from_secs(10);

/// Delay before the second restart in a window. The first is immediate, and later delays double.
/// Set by `Restart::backoff`.
///
/// This keeps a crash loop cheap without making a single delay noticeable.
pub(crate) const RESTART_BACKOFF_FIRST: Duration = Duration::from_millis(10);

/// Maximum delay before a restart. Set by `Restart::backoff`.
pub(crate) const RESTART_BACKOFF_LAST: Duration = Duration::from_secs(1);

/// Timeout for one run of a start hook, so that a hung hook cannot block its spawner forever. Set
/// by `Spawn::start_timeout`.
pub(crate) const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Timeout for a stop hook. Set by `Spawn::stop_timeout`. It is below [`SHUTDOWN_TIMEOUT`](super::SHUTDOWN_TIMEOUT) so that
/// one slow hook does not force a shutdown to kill actors.
pub(crate) const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Capacity of an actor's stash, in messages. Set by `#[actor(stash = …)]` and `Spawn::stash`.
///
/// A larger stash usually means that the actor is stuck in one state.
pub(crate) const STASH: usize = 1024;

/// Maximum combined number of in-flight requests, pipes and deferred replies per actor. Set by
/// `#[actor(reentrancy = …, in_flight = …)]`.
///
/// At the limit, requests and pipes fail. Messages for deferred-reply handlers wait, and still
/// count against the mailbox's capacity.
pub(crate) const IN_FLIGHT: u32 = 1024;

/// Maximum number of baggage entries. Baggage propagates with every downstream message.
pub(crate) const BAGGAGE_ENTRIES: usize = 64;

/// Maximum size in bytes of a message's baggage (keys plus values), and of its trace. This is the
/// size that W3C Baggage requires systems to propagate.
pub(crate) const BAGGAGE_BYTES: usize = 8_192;

/// Maximum number of actors that deadlock detection visits. Longer cycles go undetected.
pub(crate) const DEADLOCK_SEARCH_MAX: usize = 256;

/// Maximum depth of an actor's behavior stack.
pub(crate) const BEHAVIOR_STACK: usize = 64;

/// How often an idle actor checks whether the background futures that prevent its passivation have
/// completed. Not configurable, because passivation is not time-critical.
pub(crate) const PASSIVATION_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of messages buffered while an actor is reactivated, matching `GRAIN_WAITING`.
/// Further senders see a full mailbox.
pub(crate) const REACTIVATION_WAITING: usize = 1024;

/// Interval between eviction sweeps. Set by `Eviction::every`.
///
/// This balances memory growth between sweeps against the cost of scanning a million actors.
pub(crate) const EVICTION_EVERY: Duration = Duration::from_secs(10);

/// Minimum fraction of actors to evict when there are too many. Set by `Eviction::fraction`.
///
/// The headroom avoids evicting on every sweep.
pub(crate) const EVICTION_FRACTION: f64 = 0.1;
