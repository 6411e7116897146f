//! Scheduled messages: one-shot, fixed-rate and cron.
//!
//! ```text
//!  Scheduler ── once, every, cron ─▶ Scheduling ── start ─▶ Schedule ── timer ─▶ timing ─▶ tell
//!                                     options                  ▲                    │
//!                                                              └──── next timer ────┘
//! ```
//!
//! A schedule belongs to the system, not to an actor, and keeps running when its handle is dropped.
//! It ends when it is canceled, its target stops, or shutdown begins stopping actors. Schedules are
//! not persisted, so pending messages are lost when the process exits. A schedule that a start hook
//! sets also ends with that instance of the actor, as `owned` describes.

mod after;
mod builder;
#[cfg(feature = "cron")]
mod calendar;
mod error;
mod owned;
mod registry;
mod schedule;
mod timing;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::call::message_context::is_reading;
use crate::actor::call::origin::Origin;
use crate::actor::call::reading::Reading;
use crate::actor::cell::current::{self, Sender};
use crate::actor::cell::services::Services;
use crate::actor::dead_letter::DeadLetterReason;
use crate::actor::step::ticket::{Gated, Ticket};
use crate::actor::{ActorRef, Call, DeadLetter, MessageContext, Protocol, SendFault, TypedRef};
use crate::system::core::Core;
use crate::system::scheduler::builder::What;
use crate::system::scheduler::schedule::{Callee, Fired, Watched};

pub use crate::base::catch_up::MissedTickPolicy;
pub use builder::{Delay, Interval, Scheduling};
#[cfg_attr(
    not(feature = "cron"),
    allow(unused_imports, reason = "only cron schedules use the wall clock")
)]
pub(crate) use builder::{Options, Read};
pub use error::ScheduleError;
pub(in crate::system) use registry::Schedules;
pub use schedule::{Schedule, ScheduleInfo, ScheduleKind};
#[cfg_attr(
    not(feature = "cron"),
    allow(unused_imports, reason = "only cron schedules use the wall clock")
)]
pub(crate) use timing::{Plan, Timetable};

/// Sends delayed and periodic messages. Returned by
/// [`ActorSystem::scheduler`](crate::system::ActorSystem::scheduler). Cheap to clone.
///
/// ```
/// use std::time::Duration;
///
/// use akt::prelude::*;
///
/// #[actor]
/// struct Account(u64);
///
/// #[handlers]
/// impl Account {
///     #[handler]
///     pub fn deposit(&mut self, amount: u64) -> u64 {
///         self.0 += amount;
///         self.0
///     }
/// }
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build()?.block_on(async {
/// let system = ActorSystem::new("bank")?;
/// let account: AccountRef = system.spawn(Account(0)).await?;
/// let scheduler = system.scheduler();
///
/// scheduler.once(Duration::from_secs(1), account.deposit(5)).await?;
/// let interest = scheduler
///     .every(Duration::from_secs(10), &account, |account| account.deposit(1))
///     .named("interest")
///     .await?;
///
/// tokio::time::sleep(Duration::from_secs(25)).await;
/// assert_eq!(account.deposit(0).await?, 7);
/// assert_eq!(interest.fired(), 2);
///
/// interest.cancel();
/// assert!(scheduler.list().is_empty(), "what was sent once is gone as well");
/// # system.shutdown().await;
/// # Ok(()) }) }
/// ```
///
/// # Timing
/// A message is never sent early. It is sent about two milliseconds late, plus however long the
/// timer task waits for a runtime thread.
///
/// # Delivery
/// Messages are sent as tells, without waiting for a reply or for mailbox capacity. If the mailbox
/// is full or the actor is unreachable, the message becomes a dead letter, the tick counts as
/// missed, and the schedule continues.
///
/// # In a start hook
/// A schedule that a start hook sets belongs to that instance of the actor, whatever its target. When the hook
/// runs again, after a restart or an abort, its schedule replaces the earlier one with the same name, or else
/// with the same target and kind. If the timing is unchanged, it keeps the time of the next tick. The schedule
/// ends if the hook does not set it again, and when the actor stops or is passivated. To set a schedule that
/// outlives the actor, use a handler.
///
/// # Runtime
/// The system's tokio runtime must have timers enabled, as it does with `#[akt::main]` and
/// `#[tokio::main]`.
///
/// # Shutdown
/// Schedules are canceled before actors are stopped. Pending one-shot messages are dropped.
#[derive(Clone)]
pub struct Scheduler {
    core: Arc<Core>,
}

impl Scheduler {
    pub(super) fn new(core: Arc<Core>) -> Self {
        Self { core }
    }

    /// Sends the message of `call` after `delay`, unless the schedule is canceled first. The
    /// schedule is then removed.
    ///
    /// If the actor has stopped by then, the message becomes a dead letter. The message carries the
    /// caller's current [`MessageContext`], without its deadline. [`Call::after`] is a shorthand for
    /// this method.
    pub fn once<P, T, E>(&self, delay: Duration, call: Call<'_, P, T, E>) -> Scheduling<Delay>
    where
        P: Protocol + Send,
    {
        let (target, message) = call.into_parts();
        let callee = callee(target);
        let target = target.clone();
        let sender = Creator::current();
        let mut parts = Some((message, MessageContext::for_timer()));
        let job = move || match parts.take() {
            Some((message, None)) => send(&target, message, &sender),
            Some((message, Some(context))) => context.enter(|| send(&target, message, &sender)),
            None => Fired::Missed(None),
        };
        let what = What {
            callee,
            job: Box::new(job),
        };
        Scheduling::new(Arc::clone(&self.core), Delay(delay), builder::once, what)
    }

    /// Sends the message built by `make` every `interval`, starting after one interval.
    ///
    /// The rate is fixed: ticks fall on multiples of the interval, however long the actor takes to
    /// handle a message. For a fixed delay between runs, set a timer at the end of the handler
    /// instead. [`MissedTickPolicy`] controls how missed ticks are handled.
    ///
    /// If the actor is local and has stopped, the schedule ends on its next tick or lookup. A
    /// restart of that actor does not end it, unless its [start hook](Self#in-a-start-hook) has set it.
    ///
    /// `make` runs on the system's timer task and must not block. If it panics, the tick counts as
    /// missed.
    pub fn every<R, F, T, E>(&self, interval: Duration, actor: &R, make: F) -> Scheduling<Interval>
    where
        R: TypedRef,
        R::Protocol: Send,
        F: for<'a> FnMut(&'a R) -> Call<'a, R::Protocol, T, E> + Send + 'static,
        T: 'static,
        E: 'static,
    {
        self.repeat(Interval(interval), builder::every, actor, make)
    }

    /// Creates a repeating schedule whose plan `read` builds from `when`.
    pub(crate) fn repeat<W, R, F, T, E>(
        &self,
        when: W,
        read: Read<W>,
        actor: &R,
        mut make: F,
    ) -> Scheduling<W>
    where
        R: TypedRef,
        R::Protocol: Send,
        F: for<'a> FnMut(&'a R) -> Call<'a, R::Protocol, T, E> + Send + 'static,
        T: 'static,
        E: 'static,
    {
        let mut callee = callee(actor.as_actor_ref());
        if let Callee::Local(target) = &callee {
            target.note_schedule();
        } else if let Some(ended) = actor.as_actor_ref().ended(|_| {}) {
            let watch = self.core.spawn_task(Box::pin(async { _ = ended.await }));
            callee = Callee::Watched(Box::new(Watched {
                path: actor.as_actor_ref().path(),
                watch: Some(watch).into(),
            }));
        }
        let actor = actor.clone();
        let sender = Creator::current();
        let job = move || {
            let (target, message) = make(&actor).into_parts();
            send(target, message, &sender)
        };
        let what = What {
            callee,
            job: Box::new(job),
        };
        Scheduling::new(Arc::clone(&self.core), when, read, what)
    }

    /// Returns the active schedule with this name.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<Schedule> {
        let entry = self.core.schedules.find(name)?;
        (!entry.end_if_stopped()).then_some(Schedule { entry })
    }

    /// Returns all active schedules in the order they were started.
    #[must_use]
    pub fn list(&self) -> Vec<ScheduleInfo> {
        let all = self.core.schedules.every().into_iter();
        all.filter(|entry| !entry.end_if_stopped())
            .map(|entry| entry.info())
            .collect()
    }

    /// Cancels all schedules and returns how many were canceled.
    pub fn cancel_all(&self) -> usize {
        let all = self.core.schedules.every();
        all.iter().filter(|entry| entry.end()).count()
    }
}

impl fmt::Debug for Scheduler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scheduler")
            .field("system", &self.core.name)
            .finish_non_exhaustive()
    }
}

fn callee<P: Protocol>(target: &ActorRef<P>) -> Callee {
    match target.local() {
        Some(actor) => Callee::Local(actor),
        None => Callee::Elsewhere(target.path()),
    }
}

/// The actor and the durable step that created a schedule.
struct Creator {
    actor: Option<Sender>,
    step: Option<Ticket>,
    origin: Origin,
    /// An `http(get)` handler has created the schedule.
    is_reading: bool,
}

impl Creator {
    fn current() -> Self {
        Self {
            actor: current::sender(),
            step: Ticket::current(),
            origin: Origin::current(),
            is_reading: is_reading(),
        }
    }
}

/// Sends on behalf of the actor that created the schedule, if any.
fn send<P: Protocol>(target: &ActorRef<P>, message: P, sender: &Creator) -> Fired {
    let _acting = sender.actor.clone().map(Sender::act);
    let _origin = sender.origin.clone().enter();
    let _reading = sender.is_reading.then(Reading::enter);
    let _gated = Gated::enter(sender.step.clone().and_then(Ticket::unless_released));
    let Err(error) = target.deliver_or_note(message) else {
        return Fired::Sent;
    };
    let reason = match error.fault() {
        // The tell has already recorded the dead letter.
        SendFault::Stopped if target.is_local() => return Fired::Missed(None),
        SendFault::Stopped => DeadLetterReason::Stopped,
        fault if fault.is_full() => DeadLetterReason::NoRoom,
        _ => DeadLetterReason::Undeliverable,
    };
    let uid = if target.is_local() { target.uid() } else { 0 };
    let method = error.into_message().method();
    let letter = DeadLetter::new(target.path(), uid, method, reason);
    Fired::Missed(Some(letter.sent_here()))
}
