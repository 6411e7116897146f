//! Gives an actor's cron timer the timing of a cron schedule.

use std::sync::Arc;

use super::timing::{Course, Moment, Plan};
use super::{MissedTickPolicy, Scheduler};
use crate::actor::cell::pending::timers::{Calendar, Ticks};
use crate::base::time::{Instant, WallClock};

struct WallCalendar {
    course: Course,
    wall: Arc<WallClock>,
}

impl Scheduler {
    /// Returns the calendar of a timer that follows `plan`, or `None` if it would never fire.
    pub(crate) fn calendar(
        &self,
        plan: Plan,
        catch_up: MissedTickPolicy,
    ) -> Option<Box<dyn Calendar>> {
        let wall = Arc::clone(&self.core.schedules.wall);
        let course = Course::begin(plan, catch_up, None, Moment::read(&wall))?;
        Some(Box::new(WallCalendar { course, wall }))
    }
}

impl Calendar for WallCalendar {
    fn alarm(&self) -> Instant {
        self.course.alarm(Moment::read(&self.wall))
    }

    fn advance(&mut self) -> Ticks {
        let turn = self.course.turn(Moment::read(&self.wall));
        Ticks {
            times: turn.times,
            next: turn.next,
        }
    }
}
