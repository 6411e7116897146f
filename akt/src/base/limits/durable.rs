//! Durable actors: their writes, idempotency keys, indexes, transactions and admission control.

use std::time::Duration;

/// Maximum serialized size of a durable actor's state.
pub(crate) const DURABLE_STATE_BYTES: usize = 4 << 20;

/// Maximum serialized size of an event, a durable send or a reminder.
pub(crate) const DURABLE_RECORD_BYTES: usize = 256 << 10;

/// Maximum size of the events, durable sends and reminders of one handler. An actor also stops
/// taking messages while this much waits for the store.
pub(crate) const DURABLE_PENDING_BYTES: usize = 4 << 20;

/// The number of held replies and messages at which a durable actor stops taking messages.
pub(crate) const DURABLE_PENDING_OUTPUTS: usize = 1024;

/// The number of held replies and messages at which a running handler's sends fail.
pub(crate) const DURABLE_OUTPUTS_MAX: usize = 65_536;

/// The delays between the attempts of an activation that waits for the store to return.
#[cfg(feature = "persistence")]
pub(crate) const OUTAGE_BACKOFF: crate::base::backoff::Backoff =
    crate::base::backoff::Backoff::exponential(Duration::from_millis(100), Duration::from_secs(2))
        .jitter(0.5);

/// How long the callers of a write that is retried wait, before they are told that its outcome is unknown.
#[cfg(feature = "persistence")]
pub(crate) const OUTAGE_REPLY_WAIT: Duration = Duration::from_secs(1);

/// How long a durable actor's message waits for mailbox capacity before it exceeds that.
pub(crate) const DURABLE_SEND_TIMEOUT: Duration = Duration::from_secs(30);

/// How many messages of one sender may exceed a mailbox's capacity after each such wait.
pub(crate) const DURABLE_SEND_EXCESS: usize = 1024;

/// Maximum length of an idempotency key or a reminder's name.
pub(crate) const DURABLE_NAME_BYTES: usize = 256;

/// Default number of events between snapshots.
pub(crate) const SNAPSHOT_EVERY: u64 = 100;

/// Default age at which an idempotency key is deleted.
pub(crate) const IDEMPOTENCY_MAX_AGE: Duration = Duration::from_hours(30 * 24);

/// The age up to which the schema check requires a key's stored reply to be readable.
pub(crate) const CHECKED_REPLY_AGE: Duration = Duration::from_hours(24);

/// How long the generated client repeats a call with a key that it has chosen itself, at most.
pub(crate) const CLIENT_RETRY_TIME: Duration = Duration::from_mins(30);

/// The number of keys for akt's own retries after which an activation schedules their deletion.
pub(crate) const RETRY_KEYS_PER_TASK: usize = 64;

/// The most idempotency keys whose hashes an activation keeps, at four bytes each. With more, it looks each key up.
pub(crate) const IDEMPOTENCY_HASHES: usize = 8192;

/// The number of lookups of new idempotency keys after which an activation reads a page of its keys' names.
pub(crate) const LOOKUPS_PER_KEY_PAGE: u8 = 8;

/// The number of a hand-written route's latest calls to one handler that each further call describes to its grain.
pub(crate) const REQUEST_HISTORY_CALLS: usize = 256;

/// How long a reminder or durable send that returned an error is kept.
pub(crate) const FAILED_CALL_RETENTION: Duration = Duration::from_hours(7 * 24);

/// Maximum size of a reply that is stored with its idempotency key.
pub(crate) const IDEMPOTENCY_REPLY_BYTES: usize = 192 << 10;

/// The size for which a batch of lookups counts each record.
pub(crate) const LOOKUP_RECORD_BYTES: usize = 16 << 10;

/// Maximum size of an error that is kept with its failed call.
pub(crate) const FAILED_CALL_ERROR_BYTES: usize = 16 << 10;

/// The delay of a stored call that only an operator may repeat.
pub(crate) const PARKED_CALL_DELAY: Duration = Duration::from_hours(100 * 365 * 24);

/// How long the keys of transactions outlast the deletion of their grain, at least. It exceeds the
/// time for which a saga repeats one.
pub(crate) const RETIRED_KEY_TTL: Duration = Duration::from_hours(72);

/// How long after a change of the hosts activations look up their index entries.
pub(crate) const INDEX_CHECK_PERIOD: Duration = Duration::from_hours(1);

/// Maximum rate of those lookups, per node and index.
pub(crate) const INDEX_CHECKS_PER_SECOND: u32 = 100;

/// The memory in which a schema check looks for duplicates. It holds about a million short keys.
pub(crate) const INDEX_CHECK_BYTES: usize = 128 << 20;

/// How many grains with a problem a check or verification of an index names.
pub(crate) const INDEX_PROBLEMS: usize = 16;

/// How many rows that a transaction has only read are checked at once.
pub(crate) const TRANSACTION_READ_CHECKS: usize = 16;

/// How long a transaction locks grains one by one, before it activates the remaining ones at once.
pub(crate) const TRANSACTION_PRELOAD_AFTER: Duration = Duration::from_millis(20);

/// How long a transaction waits for another node before it pings it, and then for the response.
pub(crate) const TRANSACTION_PING_AFTER: Duration = Duration::from_millis(200);
pub(crate) const TRANSACTION_PING_WAIT: Duration = Duration::from_millis(700);

/// Maximum number of calls in a transaction.
pub(crate) const TRANSACTION_CALLS: usize = 100;

/// How long a transaction's first grain waits for the handlers of all others, before it aborts.
pub(crate) const TRANSACTION_LOCK_WAIT: Duration = Duration::from_secs(3);

/// How long a grain waits for the outcome of a transaction, before it reads it from the store. This
/// leaves a commit two seconds after [`TRANSACTION_LOCK_WAIT`].
pub(crate) const TRANSACTION_DECISION_WAIT: Duration = Duration::from_secs(5);

/// Maximum number of loads and writes in progress before durable grains wait for admission. It
/// fills one transaction while another commits.
pub(crate) const ADMISSION_LIMIT_MAX: u32 = 2048;

/// That limit on an overloaded node, which adds 100 for each millisecond of its store's latency.
pub(crate) const ADMISSION_LIMIT_OVERLOADED: u32 = 448;

/// The lowest value to which a slow store reduces that limit.
pub(crate) const ADMISSION_LIMIT_MIN: u32 = 16;

/// How much longer than new activations other work may wait for admission before it goes first.
pub(crate) const ADMISSION_LAG: Duration = Duration::from_secs(1);

/// The number of grains waiting for admission at which `send` waits too.
pub(crate) const ADMISSION_PACE: usize = 1024;

/// The number of grains waiting for admission at which even calls without a timeout are not added.
pub(crate) const ADMISSION_WAITING: usize = 1 << 21;

/// How long a queue counts as overloaded after a call has expired in it, in timeouts of that call.
/// `docs/limits.md` has the rules for an overloaded queue.
pub(crate) const OVERLOAD_PERIOD_TIMEOUTS: u32 = 10;

/// The upper bound on that time.
pub(crate) const OVERLOAD_PERIOD_MAX: Duration = Duration::from_mins(1);
