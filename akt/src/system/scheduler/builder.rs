//! The schedule builder.

use std::fmt;
use std::future::{IntoFuture, Ready, ready};
use std::sync::Arc;
use std::time::Duration;

use super::owned::{OwnedSchedule, Successor, Timing};
use super::schedule::{Callee, Entry, Job, Parts, Schedule, ScheduleKind};
use crate::actor::ActorPath;
use crate::actor::cell::services::Services;
use crate::actor::cell::setup;
use crate::base::catch_up::MissedTickPolicy;
use crate::base::limits::SCHEDULE_INTERVAL_MIN;
use crate::base::rng::Rng;
use crate::system::core::Core;
use crate::system::scheduler::ScheduleError;
use crate::system::scheduler::timing::{Course, Plan};

/// The timing of a one-shot schedule.
#[derive(Debug)]
pub struct Delay(pub(super) Duration);

/// The timing of a fixed-rate schedule.
#[derive(Debug)]
pub struct Interval(pub(super) Duration);

/// User-configurable schedule options.
#[derive(Debug, Default)]
pub(crate) struct Options {
    pub(crate) name: Option<String>,
    pub(crate) starting_after: Option<Duration>,
    pub(crate) catch_up: MissedTickPolicy,
    pub(crate) jitter: Duration,
}

/// Validates the timing and options and converts them to a plan.
pub(crate) type Read<W> = fn(W, &Options) -> Result<(Plan, ScheduleKind), ScheduleError>;

/// The target of a schedule and the job to run on each tick.
pub(super) struct What {
    pub(super) callee: Callee,
    pub(super) job: Job,
}

/// A builder for a schedule. Await it or call [`start`](Self::start) to start the schedule.
#[must_use = "a schedule does nothing until it is awaited or started with `.start()`"]
pub struct Scheduling<W> {
    pub(crate) when: W,
    pub(crate) options: Options,
    read: Read<W>,
    core: Arc<Core>,
    what: What,
}

impl<W> Scheduling<W> {
    pub(super) fn new(core: Arc<Core>, when: W, read: Read<W>, what: What) -> Self {
        Self {
            when,
            options: Options::default(),
            read,
            core,
            what,
        }
    }

    /// Names the schedule so that it can be [looked up](super::Scheduler::find). The name must be
    /// unique among the system's active schedules. Schedules are unnamed by default.
    pub fn named(mut self, name: impl Into<String>) -> Self {
        self.options.name = Some(name.into());
        self
    }

    /// Delays each message by a random duration of up to `most`, to spread out schedules that are
    /// due together. Jitter does not accumulate across ticks. Defaults to zero.
    pub fn jitter(mut self, most: Duration) -> Self {
        self.options.jitter = most;
        self
    }

    /// Starts the schedule.
    ///
    /// # Errors
    /// Fails if the name is taken or invalid, the timing is invalid or never matches, there are too
    /// many schedules, or the system is shutting down.
    pub fn start(self) -> Result<Schedule, ScheduleError> {
        let name = self.options.name.as_deref();
        if let Some(name) = name.filter(|name| !ActorPath::is_valid_name(name)) {
            return Err(ScheduleError::NameInvalid(name.to_owned()));
        }
        let (plan, kind) = (self.read)(self.when, &self.options)?;
        let core = self.core;
        let options = self.options;
        let timing = Timing::new(&plan, &options);
        let at = core.schedules.moment();
        let jitter = options.jitter;
        let jitter = (!jitter.is_zero()).then(|| (jitter, Rng::seeded(core.random())));
        let course = Course::begin(plan, options.catch_up, jitter, at);
        let Some(mut course) = course else {
            let text = match kind {
                ScheduleKind::Cron { expression, .. } => expression,
                kind @ (ScheduleKind::Once | ScheduleKind::Every { .. }) => format!("{kind:?}"),
            };
            return Err(ScheduleError::Never(text));
        };
        let successor = Successor {
            name: options.name.as_deref(),
            target: &|| self.what.callee.path(),
            kind: &kind,
            timing,
        };
        let is_in_start_hook = setup::is_starting();
        // This comes first, because it frees the name.
        if is_in_start_hook {
            successor.take_over(&mut course);
        }
        let id = core.schedules.reserve(options.name.as_deref())?;
        let parts = Parts {
            id,
            name: options.name,
            kind,
            callee: self.what.callee,
            job: self.what.job,
            course,
        };
        let entry = Entry::new(&core, parts);
        core.schedules.insert(Arc::clone(&entry));
        entry.begin(&core);
        // Shutdown may have canceled all schedules just before this one was inserted.
        if core.schedules.is_closed() {
            entry.end();
            return Err(ScheduleError::Stopping);
        }
        if is_in_start_hook {
            setup::own(|| OwnedSchedule::new(&entry, timing));
        }
        Ok(Schedule { entry })
    }
}

impl Scheduling<Interval> {
    /// Sends the first message after `delay` instead of after one interval. Later ticks are
    /// measured from that point.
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

/// Builds the plan of a one-shot schedule.
pub(super) fn once(when: Delay, _: &Options) -> Result<(Plan, ScheduleKind), ScheduleError> {
    Ok((Plan::Once { delay: when.0 }, ScheduleKind::Once))
}

/// Builds the plan of a fixed-rate schedule.
pub(super) fn every(
    when: Interval,
    options: &Options,
) -> Result<(Plan, ScheduleKind), ScheduleError> {
    let interval = when.0;
    if interval < SCHEDULE_INTERVAL_MIN {
        return Err(ScheduleError::IntervalTooShort(interval));
    }
    let first = options.starting_after.unwrap_or(interval);
    Ok((
        Plan::Every { first, interval },
        ScheduleKind::Every { interval },
    ))
}

impl<W> IntoFuture for Scheduling<W> {
    type Output = Result<Schedule, ScheduleError>;
    type IntoFuture = Ready<Self::Output>;

    /// Starts the schedule. The future is ready immediately.
    fn into_future(self) -> Self::IntoFuture {
        ready(self.start())
    }
}

impl<W: fmt::Debug> fmt::Debug for Scheduling<W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scheduling")
            .field("when", &self.when)
            .field("options", &self.options)
            .finish_non_exhaustive()
    }
}
