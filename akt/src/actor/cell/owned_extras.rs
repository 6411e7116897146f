//! Rarely used cell fields, allocated on first use and accessed only by the owning turn.

use std::time::Duration;

use super::{Idle, Observer, Work};
use crate::actor::call::message_context::MessageContext;
use crate::actor::cell::lifecycle::watchers::Watchers;
use crate::actor::cell::services::{AnyFactory, Handoff};
use crate::actor::error::SpawnError;
use crate::actor::reply::Reply;
use crate::actor::spawn::options::Options;
use crate::base::time::Instant;
use crate::dispatch::TimerId;
use crate::queue::Mark;
use crate::supervision::Budget;

/// Rarely used cell fields, allocated on first use and accessed only by the owning turn.
#[derive(Default)]
pub(super) struct OwnedExtras {
    pub(super) factory: Option<AnyFactory>,
    pub(super) options: Option<Box<Options>>,
    pub(super) budget: Budget,
    /// The spawner's reply, taken when the first start succeeds or fails permanently.
    pub(super) spawner: Option<Reply<(), SpawnError>>,
    /// How often the first start was tried again.
    pub(super) start_retries: u32,
    pub(super) watchers: Watchers,
    /// The queue position at which a drain ends.
    pub(super) drain: Option<Mark>,
    #[cfg(feature = "cluster")]
    pub(super) departure: Option<super::hosted::departure::Departure>,
    /// Takes the messages that are left when the actor ends, instead of the dead letters.
    pub(super) handoff: Option<Box<dyn Handoff>>,
    /// The wakeup for a restart backoff or hook timeout.
    pub(super) due: Option<Due>,
    /// Whether a restart was requested.
    pub(super) restart_asked: bool,
    /// The owner, if any, is not to be asked for the factory and the handoff.
    pub(super) is_attached: bool,
    /// How long to wait before fresh state is built.
    pub(super) pause: Duration,
    /// Whether it is suspended because it failed and could not be restarted any more.
    pub(super) suspended_by_failure: bool,
    /// Children that wait for what this actor, or one above it, decides about their failures.
    pub(super) escalated: Vec<u64>,
    /// The context of the current message.
    pub(super) context: Option<MessageContext>,
    /// The last ID assigned to a wait, timer or deferred message.
    pub(super) last_id: u64,
    pub(super) work: Option<Box<Work>>,
    /// The actor's passivation policy and state.
    pub(super) idle: Option<Box<Idle>>,
    /// Per-message instrumentation.
    pub(super) observer: Option<Box<Observer>>,
}

/// A scheduled wakeup.
pub(super) struct Due {
    pub(super) at: Instant,
    pub(super) timer_id: TimerId,
}

impl OwnedExtras {
    /// Returns `true` if a started actor does not need these extras.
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
            #[cfg(feature = "cluster")]
            departure,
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
        #[cfg(feature = "cluster")]
        if departure.is_some() {
            return false;
        }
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

    /// Returns an ID that this actor has never used.
    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }
}
