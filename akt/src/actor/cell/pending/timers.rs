//! Keyed per-actor timers. They end with the actor, and a canceled timer is never delivered.
//!
//! When a timer fires, a signal with its ID is queued in the mailbox. The signal is ignored if the
//! timer has since been canceled or replaced. An interval is rearmed only when its signal is
//! handled, so at most one is queued however slow the actor is. Deferred ticks also carry the ID,
//! and the missed-tick policy limits their number.
//!
//! The [attached streams](super::streams) are in the same table.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::time::Duration;

use super::streams::Attachment;
use crate::actor::cell::Parts;
use crate::actor::cell::backlog::Origin;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::progress::TickMode;
use crate::actor::cell::services::{Services, TimerEvent};
use crate::actor::cell::turn::Turn;
use crate::base::catch_up::MissedTickPolicy;
use crate::base::limits::SCHEDULE_CATCH_UP_MAX;
use crate::base::numbered::Numbered;
use crate::base::panic::catch;
use crate::base::time::{self, Instant};
use crate::dispatch::TimerId;

/// Runs in the actor.
type Callback = Box<dyn FnMut(Parts<'_>) + Send>;

/// What a timer does in its actor.
pub(crate) enum Action {
    /// Delivers this message.
    Message(Box<dyn AnyMessage>),
    /// Delivers the message that the closure returns.
    Make(Box<dyn FnMut() -> Box<dyn AnyMessage> + Send>),
    /// Runs a callback.
    Run(Callback),
    /// The action was taken out, or the timer is a stream.
    Nothing,
}

/// What a repeating timer does when it fires.
pub(crate) struct Ticks {
    /// The number of ticks to deliver now.
    pub(crate) times: u32,
    /// When it fires again, or `None` if no tick remains.
    pub(crate) next: Option<Instant>,
}

/// The times of day at which a timer ticks. It can also fire in between, to read the clock.
pub(crate) trait Calendar: Send {
    /// Returns when the timer must fire.
    fn alarm(&self) -> Instant;

    /// Moves past the ticks that are due.
    fn advance(&mut self) -> Ticks;
}

/// When a timer fires.
pub(crate) enum Trigger {
    Once(Instant),
    Every {
        due: Instant,
        interval: Duration,
    },
    Calendar(Box<dyn Calendar>),
    /// Whenever an attached stream may have an item.
    Stream(Box<Attachment>),
}

impl Trigger {
    fn is_once(&self) -> bool {
        matches!(self, Self::Once(_))
    }
}

/// A timer that is set, or a stream that is attached.
pub(crate) struct Timer {
    pub(crate) action: Action,
    pub(crate) trigger: Trigger,
    pub(crate) catch_up: MissedTickPolicy,
    /// A stream has one only for a retry.
    pub(crate) timer_id: Option<TimerId>,
    /// The number of its ticks that are deferred.
    pub(crate) waiting: u32,
}

impl Timer {
    pub(crate) fn of_stream(stream: Box<Attachment>) -> Self {
        Self {
            action: Action::Nothing,
            trigger: Trigger::Stream(stream),
            catch_up: MissedTickPolicy::Skip,
            timer_id: None,
            waiting: 0,
        }
    }

    fn needs_retry(&self) -> bool {
        matches!(&self.trigger, Trigger::Stream(stream) if stream.needs_retry())
    }

    pub(crate) fn cancel_event(&self, services: &dyn Services) {
        if let Some(timer_id) = self.timer_id {
            services.cancel_timer_event(timer_id);
        }
    }
}

/// The key of a timer or of a stream. All streams are ordered after all timers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key<'a> {
    Timer(Cow<'a, str>),
    Stream(Cow<'a, str>),
}

impl Key<'_> {
    const FIRST_STREAM: Key<'static> = Key::Stream(Cow::Borrowed(""));

    fn is_stream(&self) -> bool {
        matches!(self, Self::Stream(_))
    }
}

/// A timer and its key.
type Entry = (Key<'static>, Timer);

/// The timers of one actor.
#[derive(Default)]
pub(crate) struct Timers {
    by_key: BTreeMap<Key<'static>, u64>,
    by_number: Numbered<Entry>,
    /// During a transaction, the timers that its handler has canceled or replaced. They stay armed.
    displaced: Option<Box<Numbered<Entry>>>,
    /// A grain's start hooks have set the timers up to this number.
    #[cfg(feature = "cluster")]
    pub(in crate::actor::cell) last_of_start: u64,
}

impl Timers {
    pub(in crate::actor::cell) fn has_displaced(&self) -> bool {
        self.displaced
            .as_ref()
            .is_some_and(|displaced| !displaced.is_empty())
    }

    pub(in crate::actor::cell) fn keep_displaced(&mut self) {
        self.displaced = Some(Box::default());
    }

    /// Returns the displaced timers, which the caller must cancel.
    pub(in crate::actor::cell) fn release_displaced(&mut self) -> Vec<Timer> {
        let displaced = self.displaced.take().unwrap_or_default();
        displaced.into_values().map(|(_, timer)| timer).collect()
    }

    /// Goes back to the timers that were set up to `last_id`. Returns the others, which the caller
    /// must cancel.
    pub(in crate::actor::cell) fn restore_displaced(&mut self, last_id: u64) -> Vec<Timer> {
        let mut added = Vec::new();
        for number in self.by_number.numbers_after(last_id) {
            if let Some((key, timer)) = self.by_number.remove(number) {
                self.by_key.remove(&key);
                added.push(timer);
            }
        }
        let mut displaced = self.displaced.take().unwrap_or_default();
        for number in displaced.numbers_after(0) {
            added.extend(match displaced.remove(number) {
                Some((key, timer)) if number <= last_id => self.insert(number, key, timer),
                later => later.map(|(_, timer)| timer),
            });
        }
        added
    }
}

impl Timers {
    /// Returns `true` if there is neither a timer nor a stream.
    pub(in crate::actor::cell) fn is_empty(&self) -> bool {
        self.by_number.is_empty()
    }

    /// Returns the number of timers, without the streams.
    pub(crate) fn count_timers(&self) -> usize {
        self.by_key.len() - self.by_key.range(Key::FIRST_STREAM..).count()
    }

    fn number_of(&self, key: &Key<'_>) -> Option<u64> {
        let by_key: &BTreeMap<Key<'_>, u64> = &self.by_key;
        by_key.get(key).copied()
    }

    pub(crate) fn contains(&self, key: &Key<'_>) -> bool {
        self.number_of(key).is_some()
    }

    pub(crate) fn stream_mut(&mut self, number: u64) -> Option<&mut Attachment> {
        match &mut self.by_number.get_mut(number)?.1.trigger {
            Trigger::Stream(stream) => Some(stream),
            _ => None,
        }
    }

    fn streams(&self) -> impl Iterator<Item = &Timer> {
        let streams = self.by_key.range(Key::FIRST_STREAM..);
        streams.filter_map(|(_, number)| Some(&self.by_number.get(*number)?.1))
    }

    /// Returns `true` if an item of a stream waits for a retry.
    pub(in crate::actor::cell) fn has_retry(&self) -> bool {
        self.streams().any(Timer::needs_retry)
    }

    /// Returns the number of items that were taken from streams, and wait for their handler or a retry.
    pub(in crate::actor::cell) fn count_unfinished_items(&self) -> usize {
        let is_unfinished = |timer: &&Timer| timer.waiting > 0 || timer.needs_retry();
        self.streams().filter(is_unfinished).count()
    }

    fn is_stream(&self, number: u64) -> bool {
        let entry = self.by_number.get(number);
        entry.is_some_and(|(key, _)| key.is_stream())
    }

    /// Returns `true` if a timer that does not repeat has yet to be handled.
    pub(in crate::actor::cell) fn has_one_shot(&self) -> bool {
        let mut timers = self.by_number.values();
        timers.any(|(key, timer)| matches!(key, Key::Timer(_)) && timer.trigger.is_once())
    }

    /// Returns the timers with their keys, and whether a start hook has set them. It leaves out streams.
    #[cfg(feature = "cluster")]
    pub(in crate::actor::cell) fn iter_mut(
        &mut self,
    ) -> impl Iterator<Item = (&str, &mut Timer, bool)> {
        let by_key = &self.by_key;
        let last_of_start = self.last_of_start;
        self.by_number.values_mut().filter_map(move |(key, timer)| {
            let is_from_start = by_key
                .get(&*key)
                .is_some_and(|number| *number <= last_of_start);
            match key {
                Key::Timer(key) => Some((&**key, timer, is_from_start)),
                Key::Stream(_) => None,
            }
        })
    }

    /// Inserts a timer and returns the one it replaces.
    pub(crate) fn insert(&mut self, number: u64, key: Key<'static>, timer: Timer) -> Option<Timer> {
        let before = self.by_key.insert(key.clone(), number);
        self.by_number.insert(number, (key, timer));
        self.displace(before?)
    }

    /// Removes a timer. Returns it, unless an abort may bring it back.
    fn displace(&mut self, number: u64) -> Option<Timer> {
        let removed = self.by_number.remove(number)?;
        let Some(displaced) = &mut self.displaced else {
            return Some(removed.1);
        };
        displaced.insert(number, removed);
        None
    }

    pub(crate) fn remove(&mut self, key: &Key<'_>) -> Option<Timer> {
        let number = self.number_of(key)?;
        let (key, _) = self.by_number.get(number)?;
        self.by_key.remove(key);
        self.displace(number)
    }

    /// Records that a tick was handled or rejected, which removes a one-shot timer. ID 0 is
    /// ignored.
    fn ticked(&mut self, number: u64) {
        let Some((_, timer)) = self.by_number.get_mut(number) else {
            return;
        };
        timer.waiting = timer.waiting.saturating_sub(1);
        if let Trigger::Stream(stream) = &timer.trigger {
            stream.request_poll();
        }
        if timer.trigger.is_once()
            && let Some((key, _)) = self.by_number.remove(number)
        {
            self.by_key.remove(&key);
        }
    }

    /// Removes all timers, but no stream.
    pub(crate) fn take_all(&mut self) -> Vec<Timer> {
        let streams = self.by_key.split_off(&Key::FIRST_STREAM);
        let numbers = std::mem::replace(&mut self.by_key, streams).into_values();
        numbers.filter_map(|number| self.displace(number)).collect()
    }

    /// Cancels all timers.
    pub(in crate::actor::cell) fn cancel_events(&self, services: &dyn Services) {
        let displaced = self
            .displaced
            .iter()
            .flat_map(|displaced| displaced.values());
        for (_, timer) in self.by_number.values().chain(displaced) {
            timer.cancel_event(services);
        }
    }
}

/// Returns an interval's next deadline and the number of ticks to deliver now.
fn next(
    due: Instant,
    interval: Duration,
    now: Instant,
    catch_up: MissedTickPolicy,
) -> (Instant, u32) {
    let late = now.saturating_duration_since(due);
    let missed = late.as_nanos() / interval.as_nanos().max(1);
    let missed = u32::try_from(missed).unwrap_or(u32::MAX);
    let after = time::later(due, interval.saturating_mul(missed.saturating_add(1)));
    match catch_up {
        MissedTickPolicy::Skip => (after, 1),
        MissedTickPolicy::Each { .. } => (after, missed.saturating_add(1).min(most(catch_up))),
    }
}

/// How many messages of one interval may wait at once.
fn most(catch_up: MissedTickPolicy) -> u32 {
    match catch_up {
        MissedTickPolicy::Skip => 1,
        MissedTickPolicy::Each { max } => max.clamp(1, SCHEDULE_CATCH_UP_MAX),
    }
}

impl Turn<'_> {
    /// Handles the signal of a timer or a stream.
    pub(in crate::actor::cell) fn timer_fired(&mut self, number: u64) {
        let Some((key, mut timer)) = self
            .work_if_any()
            .and_then(|work| work.timers.by_number.remove(number))
        else {
            return;
        };
        let ticks = match &mut timer.trigger {
            Trigger::Once(_) => return self.fire_once(number, key, timer),
            Trigger::Stream(_) => return self.poll_stream(number, key, timer),
            Trigger::Calendar(calendar) => calendar.advance(),
            Trigger::Every { due, interval } => {
                let (next_due, times) = next(*due, *interval, time::now(), timer.catch_up);
                *due = next_due;
                Ticks {
                    times,
                    next: Some(next_due),
                }
            }
        };
        let Some(next_due) = ticks.next else {
            timer.trigger = Trigger::Once(time::now());
            if ticks.times == 0 {
                timer.action = Action::Nothing;
            }
            return self.fire_once(number, key, timer);
        };

        let actor = self.claim.to_any_ref();
        let event = TimerEvent::Timer { actor, number };
        timer.timer_id = Some(self.base().services().set_timer_event(next_due, event));

        let base = self.base();
        let mode = base.services().tick_mode().for_recipient(base);
        if mode != TickMode::Normal {
            base.note_tick();
        }
        if mode == TickMode::Skipped {
            return self.keep_timer(number, key, timer);
        }
        let _marked = mode.enter();
        self.fire_repeating(number, key, timer, ticks.times);
    }

    fn fire_once(&mut self, number: u64, key: Key<'static>, mut timer: Timer) {
        let message = match std::mem::replace(&mut timer.action, Action::Nothing) {
            Action::Message(message) => message,
            Action::Make(mut make) => make(),
            Action::Run(mut run) => {
                self.forget_key(&key);
                return self.run_callback(&mut run);
            }
            // A stream can be woken after its end, while the message for that is deferred.
            Action::Nothing if timer.waiting > 0 => return self.keep_timer(number, key, timer),
            Action::Nothing => return self.forget_key(&key),
        };
        // It can be canceled until its message is handled.
        timer.waiting = 1;
        self.keep_timer(number, key, timer);
        self.queue_tick(message, number);
    }

    fn forget_key(&mut self, key: &Key<'static>) {
        if let Some(work) = self.work_if_any() {
            work.timers.by_key.remove(key);
        }
    }

    fn fire_repeating(&mut self, number: u64, key: Key<'static>, mut timer: Timer, times: u32) {
        let most = most(timer.catch_up).saturating_sub(timer.waiting);
        // Taken out while it runs, since it may cancel itself, or set another one with its key.
        let mut action = std::mem::replace(&mut timer.action, Action::Nothing);
        self.keep_timer(number, key, timer);
        let outcome = catch(|| match &mut action {
            Action::Message(_) | Action::Nothing => {}
            // Unhandled ticks count against the catch-up limit.
            Action::Make(make) => (0..times.min(most)).for_each(|_| {
                let message = make();
                self.tick_waits(number);
                self.queue_tick(message, number);
            }),
            Action::Run(run) => {
                for left in (0..times).rev() {
                    self.run_callback(&mut *run);
                    if left > 0 && self.step_awaits_outcome() {
                        return self.fire_again(number, left);
                    }
                    if left == 0 || self.has_ctx_request() || !self.is_timer_set(number) {
                        return;
                    }
                }
            }
        });
        if let Some(timer) = self.restorable_timer(number) {
            timer.action = action;
        }
        // The panic fails the actor. The action was restored first, so the timer survives a resume.
        if let Err(payload) = outcome {
            resume_unwind(payload);
        }
    }

    /// Also finds a timer that a step has canceled or replaced, if that may still be undone.
    fn restorable_timer(&mut self, number: u64) -> Option<&mut Timer> {
        let timers = &mut self.work_if_any()?.timers;
        let displaced = timers.displaced.as_mut();
        let displaced = displaced.and_then(|displaced| displaced.get_mut(number));
        let (_, timer) = timers.by_number.get_mut(number).or(displaced)?;
        Some(timer)
    }

    /// Leaves `missed` ticks of an interval to another signal, which waits for the outcome of a claim.
    fn fire_again(&mut self, number: u64, missed: u32) {
        let actor = self.claim.to_any_ref();
        let services = self.base().services();
        if let Some(timer) = self.restorable_timer(number)
            && let Trigger::Every { due, interval } = &mut timer.trigger
        {
            *due -= *interval * missed;
            let timer_id = services.set_timer_event(*due, TimerEvent::Timer { actor, number });
            timer.cancel_event(services);
            timer.timer_id = Some(timer_id);
        }
    }

    /// Counts a deferred tick.
    fn tick_waits(&mut self, number: u64) {
        let timers = self.work_if_any().map(|work| &mut work.timers.by_number);
        if let Some((_, timer)) = timers.and_then(|timers| timers.get_mut(number)) {
            timer.waiting += 1;
        }
    }

    /// Queues a tick ahead of the mailbox.
    pub(super) fn queue_tick(&mut self, message: Box<dyn AnyMessage>, timer: u64) {
        let origin = Origin {
            timer,
            ..Origin::default()
        };
        let kept = self.assign_position(message, origin);
        self.queue_ready(kept);
    }

    /// Whether the timer was not canceled.
    pub(in crate::actor::cell) fn is_timer_set(&mut self, number: u64) -> bool {
        self.work_if_any()
            .is_some_and(|work| work.timers.by_number.contains(number))
    }

    /// A message of a timer is about to be handled.
    pub(in crate::actor::cell) fn tick_begins(&mut self, number: u64) {
        let work = self.work_if_any();
        if work.is_some_and(|work| work.timers.is_stream(number)) {
            // An item counts as a use of the actor. A grain's slot has not seen it.
            #[cfg(feature = "cluster")]
            if let Some(owner) = self.base().owner() {
                owner.touch();
            }
        } else if let Some(idle) = self.idle() {
            idle.tick();
        }
        self.tick_ends(number);
    }

    /// Records that a tick was handled or rejected, which removes a one-shot timer. ID 0 is
    /// ignored.
    pub(in crate::actor::cell) fn tick_ends(&mut self, number: u64) {
        if number != 0
            && let Some(work) = self.work_if_any()
        {
            work.timers.ticked(number);
        }
    }

    /// Whether the timer runs a callback in the actor.
    pub(in crate::actor::cell) fn runs_callback(&mut self, number: u64) -> bool {
        let timers = self.work_if_any().map(|work| &work.timers.by_number);
        let timer = timers.and_then(|timers| timers.get(number));
        timer.is_some_and(|(_, timer)| matches!(timer.action, Action::Run(_)))
    }

    pub(super) fn keep_timer(&mut self, number: u64, key: Key<'static>, timer: Timer) {
        let work = self.extras().work.get_or_insert_default();
        work.timers.by_number.insert(number, (key, timer));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{MissedTickPolicy, next};
    use crate::base::time::now;

    #[test]
    fn interval_keeps_rate_after_missed_ticks() {
        let start = now();
        let second = Duration::from_secs(1);
        let at = |millis: u64| start + Duration::from_millis(millis);
        let all = MissedTickPolicy::Each { max: 3 };
        for (late, due, skip, each) in [
            (0, 1000, 1, 1),
            (999, 1000, 1, 1),
            (1000, 2000, 1, 2),
            (2500, 3000, 1, 3),
            (9999, 10_000, 1, 3),
        ] {
            assert_eq!(
                next(start, second, at(late), MissedTickPolicy::Skip),
                (at(due), skip)
            );
            assert_eq!(next(start, second, at(late), all), (at(due), each));
        }
    }

    #[test]
    fn overflowing_interval_never_fires() {
        let start = now();
        let (due, times) = next(start, Duration::MAX, start, MissedTickPolicy::Skip);
        assert!(due > start + Duration::from_secs(1_000_000));
        assert_eq!(times, 1);
    }

    #[test]
    fn zero_interval_does_not_divide_by_zero() {
        let start = now();
        let (due, times) = next(start, Duration::ZERO, start, MissedTickPolicy::Skip);
        assert_eq!((due, times), (start, 1));
    }
}
