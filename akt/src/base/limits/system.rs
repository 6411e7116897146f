//! The actor system: names, dead letters, topics, schedules and shutdown.

use std::time::Duration;

/// Maximum number of actors in a system snapshot, at about 200 bytes each. Set by
/// `SnapshotLimit::actors`.
pub(crate) const SNAPSHOT_ACTORS: usize = 1_000_000;

/// How long `ActorSystem::shutdown` waits for accepted work, and then for the actors to stop before
/// it kills what is left. Set by `ActorSystemBuilder::shutdown_timeout`.
pub(crate) const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum length of an actor name, in bytes. Names appear in lookups and logs.
pub(crate) const NAME_BYTES_MAX: usize = 256;

/// Maximum number of dead letters logged per second, to avoid flooding the log. The number
/// suppressed is logged once a second. Set by `ActorSystemBuilder::dead_letter_log`.
pub(crate) const DEAD_LETTER_LOGS_PER_SECOND: u32 = 10;

/// Upper bound on the capacity passed to `Subscribe::lagging` and `Subscribe::lossless`. It limits
/// the memory held by unread events.
pub(crate) const EVENTS_KEPT_MAX: usize = 1024 * 1024;

/// Maximum number of topics and patterns per message type. Topics without subscribers or handles do
/// not count. Set by `ActorSystemBuilder::max_topics`.
pub(crate) const TOPICS: usize = 65_536;

/// Maximum number of subscribers per topic or pattern, including group members. A publisher sends
/// to them sequentially. Set by `ActorSystemBuilder::max_topic_subscribers`.
pub(crate) const TOPIC_SUBSCRIBERS: usize = 65_536;

/// Maximum number of patterns per message type. Each is matched against a topic whose routes are
/// rebuilt. Set by `ActorSystemBuilder::max_topic_patterns`.
pub(crate) const TOPIC_PATTERNS: usize = 1024;

/// Maximum length of a topic or group name, in bytes.
pub(crate) const TOPIC_NAME_BYTES_MAX: usize = 256;

/// Maximum number of shutdown phases, including the predefined ones.
pub(crate) const SHUTDOWN_PHASES: usize = 64;

/// Maximum number of shutdown hooks. With their deadlines, this bounds the shutdown time.
pub(crate) const SHUTDOWN_HOOKS: usize = 1024;

/// Default deadline of a shutdown phase, as a multiple of the shutdown timeout. It exceeds one so
/// that a hung hook leaves time for later hooks. Overridden by `PhaseSpec::deadline`.
pub(crate) const SHUTDOWN_PHASE_FACTOR: u32 = 3;

/// Upper bound on the retry count passed to `ShutdownHook::retry`.
pub(crate) const SHUTDOWN_RETRIES: u32 = 16;

/// Maximum delay before retrying a shutdown hook. The delay doubles with each retry.
pub(crate) const SHUTDOWN_BACKOFF_MAX: Duration = Duration::from_secs(5);

/// How long shutdown waits for killed actors. Only a handler that does not yield takes longer.
pub(crate) const SHUTDOWN_KILL_GRACE: Duration = Duration::from_secs(1);

/// Maximum number of actors that a shutdown report lists as unfinished, or as not stopped in time.
pub(crate) const SHUTDOWN_LISTED: usize = 32;

/// Maximum number of schedules per system, including one-shot ones, at about 400 bytes each. Set by
/// `ActorSystemBuilder::max_schedules`.
pub(crate) const SCHEDULES_MAX: usize = 1_000_000;

/// Maximum length of a cron expression, in bytes. It admits a list of every value in each field but the year.
#[cfg(feature = "cron")]
pub(crate) const CRON_EXPRESSION_BYTES_MAX: usize = 1024;

/// Minimum schedule interval, equal to the timer resolution.
pub(crate) const SCHEDULE_INTERVAL_MIN: Duration = Duration::from_millis(1);

/// Upper bound on the missed ticks that `MissedTickPolicy::Each` delivers in one burst.
pub(crate) const SCHEDULE_CATCH_UP_MAX: u32 = 1000;

/// Maximum time between a cron schedule's wall-clock checks, which detect forward clock jumps and
/// system suspension.
pub(crate) const CRON_POLL_INTERVAL: Duration = Duration::from_secs(60);

/// Largest backward clock jump that a cron schedule waits out to avoid firing twice. After a larger
/// jump, it treats the old time as wrong and restarts from the new one.
pub(crate) const CRON_SET_BACK: Duration = Duration::from_secs(3600);
