//! Cron schedules with time zone support. Requires the `cron` feature.
//!
//! This module computes tick times from an expression and a time zone. The system's scheduler, or
//! an actor's timer, runs the schedule.

mod ambiguity;
mod local_time;
mod quartz;

use std::fmt;
use std::time::{Duration, SystemTime};

use croner::parser::{CronParser, Seconds, Year};
use jiff::Timestamp;
use jiff::tz::TimeZone;

use self::local_time::LocalTime;
use crate::actor::{Actor, Call, TimerSetup, TypedRef};
use crate::base::limits::CRON_EXPRESSION_BYTES_MAX;
use crate::system::SystemExt;
use crate::system::scheduler::{
    MissedTickPolicy, Options, Plan, ScheduleError, ScheduleKind, Scheduler, Scheduling, Timetable,
};

/// A parsed cron expression and its time zone.
///
/// ```
/// use std::time::{Duration, UNIX_EPOCH};
///
/// use akt::cron::Cron;
///
/// let noon = Cron::parse("0 0 12 * * *", "Europe/Berlin")?;
/// let first = noon.next(UNIX_EPOCH).expect("there is a noon each day");
/// assert_eq!(first, UNIX_EPOCH + Duration::from_secs(11 * 3600), "an hour ahead of UTC");
/// # Ok::<(), akt::system::ScheduleError>(())
/// ```
///
/// # Expressions
/// An expression has six fields: second, minute, hour, day of month, month and day of week. With
/// five fields, the second is 0. A seventh field is the year.
///
/// Each field is a number, a range (`1-5`), a list (`1,3`), a step (`*/5`, `2/5`) or `*`. Months
/// and weekdays also accept names (`JAN`, `MON`), and Sunday is 0 or 7. `L` is the last day, `15W`
/// the weekday nearest the 15th, and `5#2` the second Friday. If both day fields are restricted,
/// either may match, unless the weekdays start with `+`. In those fields, `?` means `*`. The aliases
/// `@hourly`, `@daily`, `@weekly`, `@monthly` and `@yearly` are supported.
///
/// Quartz numbers the weekdays differently. Use [`Cron::parse_quartz`] for its expressions.
///
/// An expression has at most 1,024 bytes. One that other schedulers would fire on other days is an
/// error: a `?` with a numeric weekday, or two restricted day fields of which one is a step of `*`.
///
/// # Daylight saving
/// An expression with a single hour, minute and second fires once per matching day. If that time is
/// skipped in spring, it fires at the first instant after the gap. If it occurs twice in the fall,
/// it fires on the first occurrence.
///
/// Any other expression follows local time: skipped times do not fire and repeated times fire
/// twice, so ticks of `*/10` minutes stay ten minutes apart.
#[derive(Clone)]
pub struct Cron {
    expression: String,
    is_quartz: bool,
    cron: croner::Cron,
    zone: TimeZone,
    zone_name: String,
}

impl Cron {
    /// Parses an expression for the IANA time zone `zone`, such as `UTC` or `Europe/Berlin`.
    ///
    /// Uses the system's time zone database, or a bundled one if that lacks the zone.
    ///
    /// # Errors
    /// Fails if the expression is invalid, ambiguous or too long, its date does not exist, or the time zone is unknown.
    pub fn parse(expression: &str, zone: &str) -> Result<Self, ScheduleError> {
        Self::read_new(expression, zone, false)
    }

    /// Parses a Quartz expression, in which Sunday is 1 and the seconds are required.
    ///
    /// `0 0 9 ? * 2-6` is nine o'clock from Monday to Friday. A range may wrap around, as in
    /// `FRI-MON`. An offset from the last day, such as `L-2`, is not supported.
    ///
    /// # Errors
    /// Fails if the expression is invalid, too long or restricts both day fields, its date does not exist, or the
    /// time zone is unknown.
    pub fn parse_quartz(expression: &str, zone: &str) -> Result<Self, ScheduleError> {
        Self::read_new(expression, zone, true)
    }

    /// Adds the checks that a stored expression skips, because it must keep its ticks.
    fn read_new(expression: &str, zone: &str, is_quartz: bool) -> Result<Self, ScheduleError> {
        if expression.len() > CRON_EXPRESSION_BYTES_MAX {
            return Err(ScheduleError::Expression {
                expression: expression.chars().take(QUOTED_CHARS).chain(['…']).collect(),
                reason: format!("it is longer than {CRON_EXPRESSION_BYTES_MAX} bytes"),
            });
        }
        let cron = Self::read(expression, zone, is_quartz)?;
        if let Some(reason) = ambiguity::find(expression, is_quartz) {
            return Err(ScheduleError::Expression {
                expression: expression.to_owned(),
                reason: reason.to_owned(),
            });
        }
        // The search does not start now, because a program must still start after its date has passed.
        if cron.next(SystemTime::UNIX_EPOCH).is_none() {
            return Err(ScheduleError::Never(expression.to_owned()));
        }
        Ok(cron)
    }

    /// Returns the expression and its dialect as one string.
    #[cfg(any(feature = "persistence", feature = "cluster"))]
    pub(crate) fn stored(&self) -> String {
        [if self.is_quartz { QUARTZ } else { "" }, &self.expression].concat()
    }

    /// Like [`next`](Self::next), in Unix milliseconds.
    #[cfg(any(feature = "cluster", feature = "persistence"))]
    pub(crate) fn next_millis(&self, after: u64) -> Option<u64> {
        let next = self.next(SystemTime::UNIX_EPOCH + Duration::from_millis(after))?;
        let since_epoch = next.duration_since(SystemTime::UNIX_EPOCH).ok()?;
        since_epoch.as_millis().try_into().ok()
    }

    /// Reverses [`stored`](Self::stored).
    #[cfg(any(feature = "persistence", feature = "cluster"))]
    pub(crate) fn from_stored(stored: &str, zone: &str) -> Result<Self, ScheduleError> {
        let quartz = stored.strip_prefix(QUARTZ);
        Self::read(quartz.unwrap_or(stored), zone, quartz.is_some())
    }

    fn read(expression: &str, zone: &str, is_quartz: bool) -> Result<Self, ScheduleError> {
        let is_alias = expression.trim_start().starts_with('@');
        let parser = CronParser::builder()
            .seconds(if is_quartz && !is_alias {
                Seconds::Required
            } else {
                Seconds::Optional
            })
            .year(Year::Optional)
            .sloppy_ranges(true)
            .alternative_weekdays(is_quartz && !is_alias)
            .build();
        let standard = if is_quartz {
            quartz::normalize(expression)
        } else {
            expression.to_owned()
        };
        let cron = parser
            .parse(&standard)
            .map_err(|error| ScheduleError::Expression {
                expression: expression.to_owned(),
                reason: error.to_string().trim_end_matches('.').to_owned(),
            })?;
        let known = crate::base::zones::with_database(|zones| zones.get(zone))
            .map_err(|_| ScheduleError::Zone(zone.to_owned()))?;
        Ok(Self {
            expression: expression.to_owned(),
            is_quartz,
            cron,
            zone: known,
            zone_name: zone.to_owned(),
        })
    }

    /// Returns the first matching time after `after`, or `None` if there is none before the year
    /// 5000.
    #[must_use]
    pub fn next(&self, after: SystemTime) -> Option<SystemTime> {
        let after = Timestamp::try_from(after).ok()?;
        let after = LocalTime(after.to_zoned_datetime(self.zone.clone()));
        let next = self.cron.find_next_occurrence(&after, false).ok()?;
        SystemTime::try_from(next.0.timestamp()).ok()
    }

    /// Returns the expression.
    #[must_use]
    pub fn expression(&self) -> &str {
        &self.expression
    }

    /// Returns the name of the time zone.
    #[must_use]
    pub fn zone(&self) -> &str {
        &self.zone_name
    }
}

/// The prefix of a stored Quartz expression.
#[cfg(any(feature = "persistence", feature = "cluster"))]
const QUARTZ: &str = "quartz:";

/// How much of an overlong expression its error quotes.
const QUOTED_CHARS: usize = 40;

impl fmt::Debug for Cron {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cron")
            .field("expression", &self.expression)
            .field("is_quartz", &self.is_quartz)
            .field("zone", &self.zone_name)
            .finish_non_exhaustive()
    }
}

impl Timetable for Cron {
    fn next(&self, after: SystemTime) -> Option<SystemTime> {
        Self::next(self, after)
    }
}

/// The timing of a cron schedule. The expression is parsed when the schedule starts.
#[derive(Debug)]
pub struct Clock {
    expression: String,
    zone: String,
    is_quartz: bool,
}

impl Scheduler {
    /// Sends the message built by `make` whenever the cron expression matches.
    ///
    /// See [`Cron`] for the syntax and daylight saving rules. The time zone is UTC unless set with
    /// [`zone`](Scheduling::zone).
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # #[actor]
    /// # struct Office {}
    /// # #[handlers]
    /// # impl Office {
    /// #     #[handler]
    /// #     pub fn report(&self) {}
    /// # }
    /// # async fn example(system: ActorSystem, office: OfficeRef) -> Result<(), Box<dyn std::error::Error>> {
    /// let nightly = system
    ///     .scheduler()
    ///     .cron("0 30 2 * * *", &office, |office| office.report())
    ///     .zone("Europe/Berlin")
    ///     .named("nightly")
    ///     .await?;
    /// assert!(nightly.next_due().is_some());
    /// # Ok(()) }
    /// ```
    ///
    /// The schedule follows the system clock, which it polls at least once a minute. If the clock
    /// jumps forward or the machine is suspended, [`MissedTickPolicy`] applies to the overdue
    /// ticks. If the clock is set back by up to an hour, ticks are not repeated. After a larger
    /// backward jump, the schedule follows the new time immediately.
    ///
    /// In all other respects this behaves like [`every`](Scheduler::every).
    pub fn cron<R, F, T, E>(&self, expression: &str, actor: &R, make: F) -> Scheduling<Clock>
    where
        R: TypedRef,
        R::Protocol: Send,
        F: for<'a> FnMut(&'a R) -> Call<'a, R::Protocol, T, E> + Send + 'static,
        T: 'static,
        E: 'static,
    {
        let when = Clock {
            expression: expression.to_owned(),
            zone: "UTC".to_owned(),
            is_quartz: false,
        };
        self.repeat(when, read, actor, make)
    }
}

impl Scheduling<Clock> {
    /// Sets the IANA time zone, such as `Europe/Berlin`. Defaults to `UTC`.
    pub fn zone(mut self, name: impl Into<String>) -> Self {
        self.when.zone = name.into();
        self
    }

    /// Reads the expression in the [Quartz dialect](Cron::parse_quartz).
    pub fn quartz(mut self) -> Self {
        self.when.is_quartz = true;
        self
    }

    /// Skips all ticks until `delay` has elapsed.
    pub fn starting_after(mut self, delay: Duration) -> Self {
        self.options.starting_after = Some(delay);
        self
    }

    /// Sets how missed ticks are handled. Defaults to [`MissedTickPolicy::Skip`].
    pub fn catch_up(mut self, catch_up: MissedTickPolicy) -> Self {
        self.options.catch_up = catch_up;
        self
    }
}

impl<A: Actor> TimerSetup<'_, A> {
    /// Delivers a message built by `call` whenever `cron` matches.
    ///
    /// The timer follows the system clock as [`Scheduler::cron`] does, and
    /// [`starting_after`](Self::starting_after) skips the ticks before its delay.
    ///
    /// A timer ends after its last matching time, and is not stored, so it does not make up for the times before it
    /// was set. If no time is left, it has therefore ended already: this logs a warning and cancels the timer with the
    /// same key, and [`has_timer`](crate::actor::Ctx::has_timer) returns `false`. The actor does not fail, so it can
    /// still start after its last date.
    ///
    /// ```
    /// use akt::cron::Cron;
    /// use akt::prelude::*;
    ///
    /// #[actor]
    /// struct Office;
    ///
    /// #[handlers]
    /// impl Office {
    ///     #[on(start)]
    ///     fn start(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
    ///         let nightly = Cron::parse("0 30 2 * * *", "Europe/Berlin")?;
    ///         ctx.timer("report").cron(&nightly, |me| me.report());
    ///         Ok(())
    ///     }
    ///
    ///     #[handler]
    ///     fn report(&self) {}
    /// }
    /// ```
    pub fn cron<F, T, E>(self, cron: &Cron, call: F)
    where
        F: for<'r> FnMut(&'r A::Ref) -> Call<'r, A::Protocol, T, E> + Send + 'static,
    {
        let plan = Plan::Calendar {
            after: self.first.unwrap_or_default(),
            table: Box::new(cron.clone()),
        };
        let scheduler = self.ctx.system().scheduler();
        if let Some(calendar) = scheduler.calendar(plan, self.catch_up) {
            return self.follow(calendar, call);
        }
        tracing::warn!(
            actor.path = ?self.ctx.path(),
            expression = cron.expression,
            "a cron timer is not set, because its last time has passed"
        );
        self.ctx.cancel_timer(&self.key);
    }
}

fn read(when: Clock, options: &Options) -> Result<(Plan, ScheduleKind), ScheduleError> {
    let parse = if when.is_quartz {
        Cron::parse_quartz
    } else {
        Cron::parse
    };
    let cron = parse(&when.expression, &when.zone)?;
    let plan = Plan::Calendar {
        after: options.starting_after.unwrap_or_default(),
        table: Box::new(cron),
    };
    let kind = ScheduleKind::Cron {
        expression: when.expression,
        zone: when.zone,
    };
    Ok((plan, kind))
}

#[cfg(test)]
mod tests;
