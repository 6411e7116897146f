//! Sagas.

use std::time::Duration;

/// Maximum number of steps of a saga, not counting compensations.
pub(crate) const SAGA_STEPS: usize = 1024;

/// The number of steps and compensations beyond which a saga stores each as a record of its own.
pub(crate) const SAGA_STEPS_INLINE: usize = 64;

/// The size of a saga's recorded steps at which it takes no more.
pub(crate) const SAGA_JOURNAL_BYTES: usize = 1 << 20;

/// Default number of failed attempts at one step after which a saga is suspended.
pub(crate) const SAGA_ATTEMPTS: u32 = 10;

/// Default time that a saga waits for one attempt at a step.
pub(crate) const SAGA_STEP_TIMEOUT: Duration = Duration::from_secs(600);

/// Maximum number of unread signals of a saga.
pub(crate) const SAGA_SIGNALS: usize = 256;

/// Maximum total size of those signals.
pub(crate) const SAGA_SIGNAL_BYTES: usize = 512 << 10;

/// How long the signals of a saga that has not been started are kept.
pub(crate) const SAGA_EARLY_SIGNAL_TTL: Duration = Duration::from_hours(7 * 24);

/// Maximum number of calls that a saga makes at once.
pub(crate) const SAGA_PARALLEL_CALLS: usize = 256;

/// The total size of their arguments.
pub(crate) const SAGA_PARALLEL_BYTES: usize = 2 << 20;

/// The length at which a saga's progress text is cut off.
pub(crate) const SAGA_PROGRESS_BYTES: usize = 1024;

/// How long a saga repeats a call to another datacenter whose outcome is unknown.
pub(crate) const SAGA_FOREIGN_CALL_TIME: Duration = Duration::from_hours(24);

/// How long after it began such a call keeps its idempotency key when an operator resumes it.
pub(crate) const SAGA_FOREIGN_KEY_TIME: Duration = Duration::from_hours(47);

/// Maximum number of callers that wait for the result of one saga. Any others poll.
pub(crate) const SAGA_WAITERS: usize = 256;

/// How long a command to many sagas waits for the reply of each.
pub(crate) const SAGA_BULK_TIMEOUT: Duration = Duration::from_secs(20);
