//! The state and handle of a running schedule.
//!
//! Its timer holds a weak reference and a generation number, so a timer that fires after
//! cancellation does nothing. The state lock is never held while user code runs. The job lock is,
//! but only the timer task waits for it.

use std::fmt;
use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;

use crate::actor::cell::progress::TickMode;
use crate::actor::cell::services::{Services, TimerEvent};
use crate::actor::{ActorPath, AnyRef, DeadLetter};
use crate::base::panic::{catch, contain, discard};
use crate::base::time::Instant;
use crate::dispatch::TimerId;
use crate::dispatch::task::TaskHandle;
use crate::system::core::Core;
use crate::system::scheduler::timing::Course;

/// The outcome of one send.
pub(super) enum Fired {
    Sent,
    /// The message was rejected. Holds the dead letter if it has yet to be recorded.
    Missed(Option<DeadLetter>),
}

/// Sends the message of a schedule.
pub(super) type Job = Box<dyn FnMut() -> Fired + Send>;

/// The target of a schedule.
pub(super) enum Callee {
    Local(AnyRef),
    Elsewhere(ActorPath),
    Watched(Box<Watched>),
}

/// A target that is not one local actor, but can stop.
pub(super) struct Watched {
    pub(super) path: ActorPath,
    /// Ends when the target has stopped. It is dropped when the schedule ends.
    pub(super) watch: Mutex<Option<TaskHandle>>,
}

impl Callee {
    pub(super) fn path(&self) -> ActorPath {
        match self {
            Self::Local(actor) => actor.path(),
            Self::Elsewhere(path) => path.clone(),
            Self::Watched(target) => target.path.clone(),
        }
    }

    fn is_stopped(&self) -> bool {
        match self {
            Self::Local(actor) => actor.is_stopped(),
            Self::Elsewhere(_) => false,
            Self::Watched(target) => target
                .watch
                .lock()
                .as_ref()
                .is_some_and(TaskHandle::is_over),
        }
    }
}

/// The kind of a schedule.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ScheduleKind {
    /// Sends one message.
    Once,
    /// Sends messages at a fixed rate.
    Every {
        /// The interval.
        interval: Duration,
    },
    /// Sends a message whenever a cron expression matches.
    Cron {
        /// The expression.
        expression: String,
        /// The time zone in which the expression is evaluated.
        zone: String,
    },
}

/// A snapshot of a schedule, returned by [`Scheduler::list`](super::Scheduler::list).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScheduleInfo {
    /// The schedule's name, if any.
    pub name: Option<String>,
    /// The path of the target actor.
    pub target: ActorPath,
    /// The kind of schedule.
    pub kind: ScheduleKind,
    /// The time of the next tick, or `None` while paused.
    pub next: Option<SystemTime>,
    /// The number of messages sent.
    pub fired: u64,
    /// The number of ticks that were skipped or whose message was rejected.
    pub missed: u64,
    /// Whether the schedule is paused.
    pub paused: bool,
}

struct State {
    course: Course,
    alarm: Option<TimerId>,
    /// The timer generation, used to ignore stale timers.
    armed: u64,
    fired: u64,
    missed: u64,
    paused: bool,
    ended: bool,
}

/// The state shared by all handles of a schedule.
pub(in crate::system) struct Entry {
    pub(super) id: u64,
    name: Option<Box<str>>,
    /// `None` for [`ScheduleKind::Once`], to save memory: there may be a million of those.
    repeating: Option<Box<ScheduleKind>>,
    callee: Callee,
    core: Weak<Core>,
    state: Mutex<State>,
    /// None when the schedule has ended.
    job: Mutex<Option<Job>>,
}

/// The arguments of `Entry::new`.
pub(super) struct Parts {
    pub(super) id: u64,
    pub(super) name: Option<String>,
    pub(super) kind: ScheduleKind,
    pub(super) callee: Callee,
    pub(super) job: Job,
    pub(super) course: Course,
}

impl Entry {
    pub(super) fn new(core: &Arc<Core>, parts: Parts) -> Arc<Self> {
        Arc::new(Self {
            id: parts.id,
            name: parts.name.map(String::into_boxed_str),
            repeating: (parts.kind != ScheduleKind::Once).then(|| Box::new(parts.kind)),
            callee: parts.callee,
            core: Arc::downgrade(core),
            state: Mutex::new(State {
                course: parts.course,
                alarm: None,
                armed: 0,
                fired: 0,
                missed: 0,
                paused: false,
                ended: false,
            }),
            job: Mutex::new(Some(parts.job)),
        })
    }

    /// Sets the first timer.
    pub(super) fn begin(self: &Arc<Self>, core: &Core) {
        let mut state = self.state.lock();
        if !state.ended {
            let at = state.course.alarm(core.schedules.moment());
            self.arm(core, &mut state, at);
        }
    }

    /// Sets the next timer. The state lock is held, so the callback cannot proceed before the timer
    /// ID is stored.
    fn arm(self: &Arc<Self>, core: &Core, state: &mut State, at: Instant) {
        state.armed += 1;
        let me = Arc::downgrade(self);
        let armed = state.armed;
        let fire = move || {
            if let Some(me) = me.upgrade()
                && !contain(|| me.fire(armed))
            {
                me.end();
            }
        };
        state.alarm = Some(core.set_timer_event(at, TimerEvent::Job(Box::new(fire))));
    }

    fn disarm(&self, core: &Core, state: &mut State) {
        state.armed += 1;
        if let Some(alarm) = state.alarm.take() {
            core.cancel_timer_event(alarm);
        }
    }

    fn fire(self: &Arc<Self>, armed: u64) {
        let Some(core) = self.core.upgrade() else {
            return;
        };
        let (times, is_last) = {
            let mut state = self.state.lock();
            if state.ended || state.paused || state.armed != armed {
                return;
            }
            let turn = state.course.turn(core.schedules.moment());
            state.missed = state.missed.saturating_add(turn.missed);
            state.alarm = None;
            if let Some(next) = turn.next {
                self.arm(&core, &mut state, next);
            }
            (turn.times, turn.next.is_none())
        };
        if self.end_if_stopped() {
            return;
        }
        let mode = self.tick_mode(&core);
        if times > 0 && mode != TickMode::Skipped {
            let _marked = mode.enter();
            self.send(&core, times);
        }
        if is_last {
            self.end();
        }
    }

    fn tick_mode(&self, core: &Core) -> TickMode {
        match &self.callee {
            _ if self.repeating.is_none() => TickMode::Normal,
            Callee::Local(actor) => core.tick_mode().for_recipient(actor.base()),
            Callee::Elsewhere(_) | Callee::Watched(_) => core.tick_mode(),
        }
    }

    /// Sends the message `times` times, which is more than once when catching up.
    fn send(&self, core: &Core, times: u32) {
        let mut fired = 0;
        let mut missed = 0;
        {
            let mut job = self.job.lock();
            let Some(job) = job.as_mut() else {
                return;
            };
            for _ in 0..times {
                match catch(&mut *job) {
                    Ok(Fired::Sent) => fired += 1,
                    Ok(Fired::Missed(letter)) => {
                        missed += 1;
                        letter
                            .into_iter()
                            .for_each(|letter| core.dead_letter(letter));
                    }
                    Err(payload) => {
                        missed += 1;
                        discard(payload);
                        tracing::error!(
                            schedule = self.name.as_deref().unwrap_or_default(),
                            actor.path = ?self.callee.path(),
                            "schedule closure panicked; skipping this tick"
                        );
                    }
                }
            }
        }
        let ended = {
            let mut state = self.state.lock();
            state.fired = state.fired.saturating_add(fired);
            state.missed = state.missed.saturating_add(missed);
            state.ended
        };
        if ended {
            // The schedule ended while the job was locked, so `end` could not drop it.
            self.drop_job();
        }
    }

    /// Ends a repeating schedule whose target has stopped, and returns `true` if so. A one-shot
    /// schedule continues, so that its message becomes a dead letter instead of being lost
    /// silently.
    pub(super) fn end_if_stopped(&self) -> bool {
        let stopped = self.repeating.is_some() && self.callee.is_stopped();
        if stopped {
            self.end();
        }
        stopped
    }

    /// Ends the schedule. A send in progress still completes. Returns `false` if it had already
    /// ended.
    pub(in crate::system) fn end(&self) -> bool {
        let core = self.core.upgrade();
        {
            let mut state = self.state.lock();
            if std::mem::replace(&mut state.ended, true) {
                return false;
            }
            if let Some(core) = &core {
                self.disarm(core, &mut state);
            }
        }
        self.drop_job();
        if let Callee::Watched(target) = &self.callee {
            *target.watch.lock() = None;
        }
        if let Some(core) = core {
            core.schedules.remove(self.id, self.name.as_deref());
        }
        true
    }

    /// Drops the job unless it is running, in which case `send` drops it afterward.
    fn drop_job(&self) {
        let job = self.job.try_lock().and_then(|mut job| job.take());
        contain(|| drop(job));
    }

    /// Gives the timing state of this schedule, which has ended, to the one that replaces it.
    pub(super) fn hand_over(&self, course: &mut Course) {
        let mut state = self.state.lock();
        debug_assert!(state.ended, "both schedules would send the next tick");
        // The next tick of a paused schedule may be long overdue.
        if !state.paused {
            std::mem::swap(&mut state.course, course);
        }
    }

    pub(super) fn is_ended(&self) -> bool {
        self.state.lock().ended
    }

    pub(super) fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    pub(super) fn target(&self) -> ActorPath {
        self.callee.path()
    }

    pub(super) fn kind(&self) -> &ScheduleKind {
        self.repeating.as_deref().unwrap_or(&ScheduleKind::Once)
    }

    pub(super) fn info(&self) -> ScheduleInfo {
        let next = self.next_due();
        let state = self.state.lock();
        ScheduleInfo {
            name: self.name.as_deref().map(str::to_owned),
            target: self.callee.path(),
            kind: self.kind().clone(),
            next,
            fired: state.fired,
            missed: state.missed,
            paused: state.paused,
        }
    }

    fn next_due(&self) -> Option<SystemTime> {
        let core = self.core.upgrade()?;
        let state = self.state.lock();
        if state.ended || state.paused {
            return None;
        }
        state.course.due(core.schedules.moment())
    }
}

/// A handle to a started schedule. Cheap to clone; dropping it does not cancel the schedule.
#[derive(Clone)]
pub struct Schedule {
    pub(super) entry: Arc<Entry>,
}

impl Schedule {
    /// Returns the schedule's name, if any.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.entry.name()
    }

    /// Returns the path of the target actor.
    #[must_use]
    pub fn target(&self) -> ActorPath {
        self.entry.target()
    }

    /// Pauses the schedule until [`resume`](Self::resume) is called. Returns `false` if it is
    /// already paused or has ended.
    ///
    /// A send in progress still completes.
    pub fn pause(&self) -> bool {
        let Some(core) = self.entry.core.upgrade() else {
            return false;
        };
        let mut state = self.entry.state.lock();
        let pauses = !state.ended && !state.paused;
        if pauses {
            state.paused = true;
            self.entry.disarm(&core, &mut state);
        }
        pauses
    }

    /// Resumes the schedule after a [`pause`](Self::pause). Returns `false` if it is not paused or
    /// has ended.
    ///
    /// Ticks during the pause are skipped and do not count as missed. Later ticks keep their
    /// original times. An overdue [`once`](super::Scheduler::once) schedule fires immediately.
    pub fn resume(&self) -> bool {
        let Some(core) = self.entry.core.upgrade() else {
            return false;
        };
        let is_over = {
            let mut state = self.entry.state.lock();
            if state.ended || !state.paused {
                return false;
            }
            state.paused = false;
            let next = state.course.resume(core.schedules.moment());
            if let Some(next) = next {
                self.entry.arm(&core, &mut state, next);
            }
            next.is_none()
        };
        if is_over {
            self.entry.end();
        }
        true
    }

    /// Cancels the schedule. Returns `false` if it has already ended.
    ///
    /// A send in progress still completes.
    pub fn cancel(&self) -> bool {
        self.entry.end()
    }

    /// Returns the wall-clock time of the next tick, or `None` if the schedule is paused or has
    /// ended.
    #[must_use]
    pub fn next_due(&self) -> Option<SystemTime> {
        self.entry.next_due()
    }

    /// Returns the number of messages sent.
    #[must_use]
    pub fn fired(&self) -> u64 {
        self.entry.state.lock().fired
    }

    /// Returns the number of ticks that were skipped as overdue or whose message was rejected.
    ///
    /// A cron schedule counts at most 1000 overdue ticks at a time.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.entry.state.lock().missed
    }

    /// Returns `true` if the schedule is paused.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.entry.state.lock().paused
    }

    /// Returns `true` if the schedule has ended: it was canceled, it sent its only message, its
    /// target stopped, the instance whose start hook set it ended, or the system shut down.
    #[must_use]
    pub fn is_ended(&self) -> bool {
        self.entry.is_ended()
    }
}

impl fmt::Debug for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Schedule")
            .field("name", &self.name())
            .field("target", &self.target())
            .field("kind", self.entry.kind())
            .finish_non_exhaustive()
    }
}
