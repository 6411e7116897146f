//! Scheduler errors.

use std::time::Duration;

use crate::base::limits::SCHEDULE_INTERVAL_MIN;

/// An error returned when a schedule cannot be started.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ScheduleError {
    /// An active schedule already has this name.
    #[error("schedule name `{0}` is taken; cancel that schedule or choose another name")]
    NameTaken(String),
    /// The name is empty, too long, or contains `/`, `$` or a control character.
    #[error(
        "invalid schedule name `{0}`: must be 1 to 256 bytes without `/`, `$` or control characters"
    )]
    NameInvalid(String),
    /// The interval is too short.
    #[error("interval {0:?} is too short; use at least {SCHEDULE_INTERVAL_MIN:?}")]
    IntervalTooShort(Duration),
    /// The cron expression is invalid.
    #[error("invalid cron expression `{expression}`: {reason}")]
    Expression {
        /// The expression.
        expression: String,
        /// The reason it is invalid.
        reason: String,
    },
    /// The time zone is unknown.
    #[error("unknown time zone `{0}`; use an IANA name such as `Europe/Berlin` or `UTC`")]
    Zone(String),
    /// The schedule would never fire.
    #[error("schedule `{0}` would never fire; choose a date that exists")]
    Never(String),
    /// The schedule limit has been reached. See
    /// [`ActorSystemBuilder::max_schedules`](crate::system::ActorSystemBuilder::max_schedules).
    #[error("too many schedules (limit {0}); cancel some, raise `max_schedules` or use timers")]
    TooMany(usize),
    /// The system is shutting down.
    #[error("the system is shutting down; start schedules before shutdown")]
    Stopping,
}
