//! Durable actors: their writes, idempotency keys, indexes, transactions and admission control.

use std::time::Duration;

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

/// Maximum number of calls in a transaction.
pub const TRANSACTION_CALLS: usize = 100;

/// How long a transaction's first grain waits for the handlers of all others, before it aborts.
pub const TRANSACTION_LOCK_WAIT: Duration = Duration::from_secs(3);

/// How long a grain waits for the outcome of a transaction, before it reads it from the store. This
/// leaves a commit two seconds after [`TRANSACTION_LOCK_WAIT`].
pub const TRANSACTION_DECISION_WAIT: Duration = Duration::from_secs(5);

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
