//! What most actors never need, and only the owner of a turn touches: it is there from when it is first needed.

use std::time::Duration;

use super::{Idle, Observer, Work};
use crate::actor::call::message_context::MessageContext;
use crate::actor::cell::lifecycle::watchers::Watchers;
use crate::actor::cell::services::Handoff;
use crate::actor::error::SpawnError;
use crate::actor::reply::Reply;
use crate::actor::spawn::options::Options;
use crate::actor::traits::Actor;
use crate::base::time::Instant;
use crate::dispatch::AlarmId;
use crate::queue::Mark;
use crate::supervision::Budget;

/// What most actors never need, and only the owner of a turn touches.
pub(super) struct OwnedExtras<A: Actor> {
    pub(super) factory: Option<Box<dyn Fn() -> A + Send + Sync>>,
    pub(super) options: Option<Box<Options<A>>>,
    pub(super) budget: Budget,
    /// Whom to tell that the actor has started; taken by the first start that succeeds or fails for good.
    pub(super) spawner: Option<Reply<(), SpawnError>>,
    /// How often the first start was tried again.
    pub(super) start_retries: u32,
    pub(super) watchers: Watchers,
    /// Up to where a drain handles messages.
    pub(super) drain: Option<Mark>,
    /// Takes the messages that are left when the actor ends, instead of the dead letters.
    pub(super) handoff: Option<Box<dyn Handoff<A::Protocol>>>,
    /// When something is to be done that nobody else would wake the actor for: a pause or a hook is over.
    pub(super) due: Option<Due>,
    /// Whether somebody asked for fresh state.
    pub(super) restart_asked: bool,
    /// The owner, if any, is not to be asked for the factory and the handoff.
    pub(super) is_attached: bool,
    /// How long to wait before fresh state is built.
    pub(super) pause: Duration,
    /// Whether it is suspended because it failed and could not be restarted any more.
    pub(super) suspended_by_failure: bool,
    /// Children that wait for what this actor, or one above it, decides about their failures.
    pub(super) escalated: Vec<u64>,
    /// What the message carries that is handled now.
    pub(super) context: Option<MessageContext>,
    /// The last number that a wait, a timer or a message that was kept back has got.
    pub(super) last_id: u64,
    pub(super) work: Option<Box<Work<A>>>,
    /// When it leaves memory by itself.
    pub(super) idle: Option<Box<Idle>>,
    /// What observes its messages.
    pub(super) observer: Option<Box<Observer>>,
}

/// A moment at which the actor is woken.
pub(super) struct Due {
    pub(super) at: Instant,
    pub(super) alarm: AlarmId,
}

impl<A: Actor> Default for OwnedExtras<A> {
    fn default() -> Self {
        Self {
            factory: None,
            options: None,
            budget: Budget::default(),
            spawner: None,
            start_retries: 0,
            watchers: Watchers::default(),
            drain: None,
            handoff: None,
            due: None,
            restart_asked: false,
            is_attached: false,
            pause: Duration::ZERO,
            suspended_by_failure: false,
            escalated: Vec::new(),
            context: None,
            last_id: 0,
            work: None,
            idle: None,
            observer: None,
        }
    }
}

impl<A: Actor> OwnedExtras<A> {
    /// Whether an actor that is up could do without it.
    pub(super) fn is_vacant(&self) -> bool {
        let Self {
            factory,
            options,
            // Without a factory there are no restarts to be counted, and the first start is over.
            budget: _,
            start_retries: _,
            pause: _,
            is_attached: _,
            spawner,
            watchers,
            drain,
            handoff,
            due,
            restart_asked,
            suspended_by_failure,
            escalated,
            context,
            last_id,
            work,
            idle,
            observer,
        } = self;
        factory.is_none()
            && options.is_none()
            && spawner.is_none()
            && watchers.is_empty()
            && drain.is_none()
            && handoff.is_none()
            && due.is_none()
            && !restart_asked
            && !suspended_by_failure
            && escalated.is_empty()
            && context.is_none()
            && *last_id == 0
            && work.is_none()
            && idle.is_none()
            && observer.is_none()
    }

    /// A number that nothing in this actor has or had.
    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }
}
