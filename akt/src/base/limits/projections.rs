//! Projections and readers of events.

use std::time::Duration;

/// The shortest time between a node's notices of new events. If a kind's writers send none, it is the
/// interval at which a reader checks for events, while the kind has recent ones.
pub(crate) const EVENT_POLL_ACTIVE_INTERVAL: Duration = Duration::from_millis(25);

/// The interval after [`EVENT_POLL_IDLE_AFTER`] without events.
pub(crate) const EVENT_POLL_IDLE_INTERVAL: Duration = Duration::from_millis(250);

/// How long after its last event a kind counts as idle.
pub(crate) const EVENT_POLL_IDLE_AFTER: Duration = Duration::from_secs(5);

/// Minimum time between checks for events. A local write triggers a check.
pub(crate) const EVENT_POLL_MIN_INTERVAL: Duration = Duration::from_millis(5);

/// Maximum number of events that a projection or query reads at once.
pub(crate) const PROJECTION_BATCH: usize = 4096;

/// The time after which a projection starts no more events of a batch, and commits it.
pub(crate) const PROJECTION_BATCH_TIME: Duration = Duration::from_secs(1);

/// After a commit was rejected, the number of consecutive events of a slice within which a
/// projection finds those that satisfy a deferred constraint only together.
pub(crate) const PROJECTION_TRACE_EVENTS: usize = 16;

/// After a commit was rejected, the number of combinations of slices that a projection tries before
/// it treats their next events as failed.
pub(crate) const PROJECTION_TRACE_COMBINATIONS: usize = 256;

/// Default timeout of a projection's handler. Set by `Projection::timeout`.
pub(crate) const PROJECTION_TIMEOUT: Duration = Duration::from_secs(30);

/// The first delay before a projection retries.
pub(crate) const PROJECTION_BACKOFF_MIN: Duration = Duration::from_millis(100);

/// Default maximum delay before a failed event is retried. Set by `Projection::backoff`.
pub(crate) const PROJECTION_BACKOFF_MAX: Duration = Duration::from_secs(10);

/// Maximum delay before a projection retries after its store or its setup failed.
pub(crate) const PROJECTION_STORE_BACKOFF_MAX: Duration = Duration::from_secs(2);

/// How often a projection checks for handoffs and for commands from other nodes.
pub(crate) const PROJECTION_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long a node must have been absent from the cluster before its slices are taken over.
pub(crate) const PROJECTION_TAKEOVER_DELAY: Duration = Duration::from_secs(2);

/// How long a slice with unread events must not have advanced before it counts as stalled.
pub(crate) const PROJECTION_STALL_TIME: Duration = Duration::from_secs(60);

/// How long shutdown waits for projections to finish their batches.
pub(crate) const PROJECTION_STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// How often a projection deletes the events that retention kept for it.
pub(crate) const PROJECTION_PURGE_INTERVAL: Duration = Duration::from_secs(5);

/// How often a projection stores an error that keeps occurring.
pub(crate) const PROJECTION_ERROR_INTERVAL: Duration = Duration::from_secs(5);

/// The length at which a projection's error message is cut off.
pub(crate) const PROJECTION_ERROR_BYTES: usize = 2048;

/// Maximum length of a projection's name.
pub(crate) const PROJECTION_NAME_BYTES: usize = 128;
