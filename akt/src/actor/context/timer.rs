//! Timers of an actor: messages to itself, or callbacks, at a later time.

use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

use crate::actor::call::ask::Call;
use crate::actor::call::message_context::{MessageContext, Scope, carry, is_set};
use crate::actor::call::trace::periodic_context;
#[cfg(feature = "cron")]
use crate::actor::cell::pending::timers::Calendar;
use crate::actor::cell::pending::timers::{Key, Trigger};
use crate::actor::cell::services::TimerEvent;
use crate::actor::cell::{Action, Parts, Timer};
use crate::actor::context::Ctx;
use crate::actor::context::behavior::IntoMessage;
use crate::actor::traits::Actor;
use crate::base::catch_up::MissedTickPolicy;
use crate::base::limits::SCHEDULE_INTERVAL_MIN;
use crate::base::time::{self, Instant};

impl<A: Actor> Ctx<A> {
    /// Returns a builder for the timer `key`. Scheduling it replaces any timer with the same key.
    ///
    /// Timers need no task and are canceled on termination or restart, but a grain takes its
    /// one-shot messages along when it moves, and is not passivated while it has one. They fire through the
    /// mailbox, and never early. A canceled or replaced timer is never delivered, even if it had
    /// already fired. A timer inherits the current [`MessageContext`], except for its deadline.
    ///
    /// ```
    /// # #[cfg(feature = "macros")] mod example {
    /// use std::time::Duration;
    /// use akt::prelude::*;
    ///
    /// #[actor]
    /// struct Session { beats: u32 }
    ///
    /// #[handlers]
    /// impl Session {
    ///     #[on(start)]
    ///     fn start(&mut self, ctx: &mut Ctx<Self>) {
    ///         ctx.timer("expire").after(Duration::from_secs(60), |me| me.expire());
    ///         ctx.timer("beat").every(Duration::from_secs(1), |me| me.beat());
    ///     }
    ///
    ///     #[handler]
    ///     fn beat(&mut self) {
    ///         self.beats += 1;
    ///     }
    ///
    ///     #[handler]
    ///     fn expire(&mut self, ctx: &mut Ctx<Self>) {
    ///         ctx.cancel_timer("beat");
    ///         ctx.stop();
    ///     }
    /// }
    /// # }
    /// ```
    #[must_use = "a timer does nothing until it is scheduled"]
    pub fn timer(&mut self, key: impl Into<Cow<'static, str>>) -> TimerSetup<'_, A> {
        TimerSetup {
            ctx: self,
            key: key.into(),
            first: None,
            catch_up: MissedTickPolicy::Skip,
        }
    }

    /// Cancels the timer `key`. Returns `false` if there is none.
    pub fn cancel_timer(&mut self, key: &str) -> bool {
        self.remove_timer(&Key::Timer(key.into()))
    }

    /// Cancels all timers of this actor.
    pub fn cancel_timers(&mut self) {
        for timer in self.work().timers.take_all() {
            timer.cancel_event(self.base().services());
        }
    }

    /// Returns `true` if the timer `key` is set.
    #[must_use]
    pub fn has_timer(&mut self, key: &str) -> bool {
        self.work().timers.contains(&Key::Timer(key.into()))
    }

    /// Returns the number of active timers.
    #[must_use]
    pub fn timers(&mut self) -> usize {
        self.work().timers.count_timers()
    }

    /// Adds a timer or a stream, and cancels the one that it replaces.
    pub(super) fn insert_timer(&mut self, number: u64, key: Key<'static>, timer: Timer) {
        if let Some(before) = self.work().timers.insert(number, key, timer) {
            before.cancel_event(self.base().services());
        }
    }

    /// Cancels a timer or a stream. Returns `false` if there is none.
    pub(super) fn remove_timer(&mut self, key: &Key<'_>) -> bool {
        let was_set = self.work().timers.contains(key);
        if let Some(timer) = self.work().timers.remove(key) {
            timer.cancel_event(self.base().services());
        }
        was_set
    }
}

/// A timer to be set; made by [`Ctx::timer`].
#[must_use = "a timer does nothing until it is scheduled"]
pub struct TimerSetup<'a, A: Actor> {
    pub(crate) ctx: &'a mut Ctx<A>,
    pub(crate) key: Cow<'static, str>,
    pub(crate) first: Option<Duration>,
    pub(crate) catch_up: MissedTickPolicy,
}

impl<A: Actor> TimerSetup<'_, A> {
    /// Sets the delay before the first tick. Defaults to one interval.
    pub fn starting_after(mut self, delay: Duration) -> Self {
        self.first = Some(delay);
        self
    }

    /// Sets the policy for missed ticks. Defaults to [`MissedTickPolicy::Skip`].
    pub fn catch_up(mut self, catch_up: MissedTickPolicy) -> Self {
        self.catch_up = catch_up;
        self
    }

    /// Delivers the message built by `call` after `delay`.
    pub fn after<F, T, E>(self, delay: Duration, call: F)
    where
        F: for<'r> FnOnce(&'r A::Ref) -> Call<'r, A::Protocol, T, E>,
    {
        let message = call(&self.ctx.this()).into_message();
        self.send_once(delay, message);
    }

    /// Like [`after`](Self::after), for an existing call to this actor or another of the same type.
    pub fn once(self, delay: Duration, call: impl IntoMessage<A::Protocol>) {
        let other = call.receiver().uid() != self.ctx.uid();
        let target = other.then(|| call.receiver().clone());
        let message = call.into_message();
        match target {
            None => self.send_once(delay, message),
            Some(target) => self.run_once(delay, move |_, _| drop(target.deliver_or_note(message))),
        }
    }

    /// Delivers a message built by `call` every `interval` (at least one millisecond).
    ///
    /// The rate is fixed and does not drift with handler time. [`catch_up`](Self::catch_up)
    /// controls missed ticks.
    pub fn every<F, T, E>(self, interval: Duration, call: F)
    where
        F: for<'r> FnMut(&'r A::Ref) -> Call<'r, A::Protocol, T, E> + Send + 'static,
    {
        let action = self.make_each_time(call);
        self.repeat(interval, action);
    }

    /// Delivers a message built by `call` at each tick of `calendar`.
    #[cfg(feature = "cron")]
    pub(crate) fn follow<F, T, E>(self, calendar: Box<dyn Calendar>, call: F)
    where
        F: for<'r> FnMut(&'r A::Ref) -> Call<'r, A::Protocol, T, E> + Send + 'static,
    {
        let action = self.make_each_time(call);
        self.set(calendar.alarm(), Trigger::Calendar(calendar), action);
    }

    fn make_each_time<F, T, E>(&self, mut call: F) -> Action
    where
        F: for<'r> FnMut(&'r A::Ref) -> Call<'r, A::Protocol, T, E> + Send + 'static,
    {
        let me = self.ctx.this();
        let context = periodic_context();
        let make = move || {
            let _scope = Scope::enter_for_tick(context.clone());
            Box::new(Some(carry(call(&me).into_message()))) as _
        };
        Action::Make(Box::new(make))
    }

    /// Calls `run` in the actor after `delay`.
    pub fn run_once(self, delay: Duration, run: impl FnOnce(&mut A, &mut Ctx<A>) + Send + 'static) {
        let mut run = Some(run);
        let context = MessageContext::for_timer();
        let run = move |parts: Parts<'_>| {
            let (actor, ctx) = parts.typed();
            if let Some(run) = run.take() {
                let _scope = Scope::enter(context.clone());
                run(actor, ctx);
            }
        };
        self.set_once(delay, Action::Run(Box::new(run)));
    }

    /// Calls `run` in the actor every `interval`, on the same schedule as [`every`](Self::every).
    pub fn run_every(
        self,
        interval: Duration,
        mut run: impl FnMut(&mut A, &mut Ctx<A>) + Send + 'static,
    ) {
        let context = periodic_context();
        let run = move |parts: Parts<'_>| {
            let (actor, ctx) = parts.typed();
            let _scope = Scope::enter_for_tick(context.clone());
            run(actor, ctx);
        };
        self.repeat(interval, Action::Run(Box::new(run)));
    }

    fn send_once(self, delay: Duration, message: A::Protocol) {
        let scope = is_set().then(|| Scope::enter(MessageContext::for_timer()));
        let message = Box::new(Some(carry(message)));
        drop(scope);
        self.set_once(delay, Action::Message(message));
    }

    fn set_once(self, delay: Duration, action: Action) {
        let due = time::later(time::now(), delay);
        self.set(due, Trigger::Once(due), action);
    }

    fn repeat(self, interval: Duration, action: Action) {
        let interval = interval.max(SCHEDULE_INTERVAL_MIN);
        let due = time::later(time::now(), self.first.unwrap_or(interval));
        self.set(due, Trigger::Every { due, interval }, action);
    }

    fn set(self, due: Instant, trigger: Trigger, action: Action) {
        let Self {
            ctx, key, catch_up, ..
        } = self;
        let number = ctx.next_id();
        let actor = ctx.to_any_ref();
        let services = ctx.base().services();
        let timer_id = services.set_timer_event(due, TimerEvent::Timer { actor, number });
        let timer = Timer {
            action,
            trigger,
            catch_up,
            timer_id: Some(timer_id),
            waiting: 0,
        };
        ctx.insert_timer(number, Key::Timer(key), timer);
    }
}

impl<A: Actor> fmt::Debug for TimerSetup<'_, A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimerSetup")
            .field("key", &self.key)
            .finish_non_exhaustive()
    }
}
