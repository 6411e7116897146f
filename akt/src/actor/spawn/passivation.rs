//! Spawn options and runtime controls for passivation.

use crate::actor::cell::{Leave, SystemMessage};
use crate::actor::context::{Ctx, NotLocal};
use crate::actor::options::Passivation;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::spawn::{Source, Spawn};
use crate::actor::traits::{Actor, Protocol};

impl<A: Actor, S: Source<A>> Spawn<'_, A, S> {
    /// Overrides the actor's passivation policy. By default, actors are never passivated.
    ///
    /// Passivation is a normal stop: the stop hook runs, and watchers and the parent are notified
    /// with the reason [`Passivated`](crate::actor::StopReason::Passivated). A
    /// [`Passivated`](crate::actor::Lifecycle::Passivated) lifecycle event is published at the
    /// beginning, and `Stopped` at the end.
    ///
    /// # Activity
    /// Messages, [pipe](Ctx::pipe) and [request](Ctx::request) results, and reinstatement count as
    /// activity. The actor's own timers, termination notifications and system messages do not.
    ///
    /// # Delays
    /// An actor is not passivated while it has queued or stashed messages, children, or a pending
    /// handler, pipe, request or deferred reply, or while it is suspended. An overdue passivation
    /// starts as soon as the last condition clears, or within a second after a deferred reply.
    ///
    /// # Late messages
    /// Messages that arrive after passivation begins become dead letters, and asks fail with
    /// `Stopped`.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # use akt::actor::{Passivation, StopReason};
    /// # use std::time::Duration;
    /// # #[actor]
    /// # struct Session;
    /// # #[handlers]
    /// # impl Session {}
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build()?.block_on(async {
    /// # let system = ActorSystem::new("example")?;
    /// let idle = Passivation::Idle(Duration::from_secs(300));
    /// let session = system.spawn(Session).passivate(idle).await?;
    /// assert_eq!(session.stopped().await.reason, StopReason::Passivated);
    /// # Ok(()) }) }
    /// ```
    pub fn passivate(mut self, when: Passivation) -> Self {
        self.given().passivation = Some(when);
        self
    }
}

impl<A: Actor, S: Source<A>> Spawn<'_, A, S> {
    /// Allows the actor to be evicted even if it has no passivation policy. Has no effect unless
    /// `ActorSystemBuilder::eviction` is configured.
    pub fn evictable(mut self) -> Self {
        self.given().evictable = true;
        self
    }
}

impl<A> Ctx<A> {
    /// Prevents [passivation](Spawn::passivate) and eviction until
    /// [`resume_passivation`](Self::resume_passivation) is called. Use it while waiting for
    /// something that the runtime does not track. Pauses do not nest.
    ///
    /// In a grain, this also suspends the idle timeout. It does not prevent a handoff.
    pub fn pause_passivation(&self) {
        self.tell_self(Leave::Pause);
    }

    /// Cancels [`pause_passivation`](Self::pause_passivation) and resets the idle time.
    pub fn resume_passivation(&self) {
        self.tell_self(Leave::Resume);
    }

    fn tell_self(&self, what: Leave) {
        self.to_any_ref().send_system(SystemMessage::Leave(what));
    }
}

impl AnyRef {
    /// Returns `true` if the actor can be evicted.
    pub(crate) fn is_evictable(&self) -> bool {
        self.base().evictable
    }

    /// Keeps a grain from being evicted by default, because a repeating schedule would end.
    pub(crate) fn note_schedule(&self) {
        if self.base().owner().is_some() {
            self.send_system(SystemMessage::Leave(Leave::Scheduled));
        }
    }

    /// Passivates the actor now if it is idle.
    pub(crate) fn evict(&self) {
        self.send_system(SystemMessage::Leave(Leave::Now));
    }

    /// Pauses passivation; see [`Ctx::pause_passivation`]. The actor applies the request
    /// asynchronously, before its next passivation check.
    pub fn pause_passivation(&self) {
        self.send_system(SystemMessage::Leave(Leave::Pause));
    }

    /// Resumes passivation. See [`Ctx::resume_passivation`].
    pub fn resume_passivation(&self) {
        self.send_system(SystemMessage::Leave(Leave::Resume));
    }
}

impl<P: Protocol> ActorRef<P> {
    /// Pauses passivation; see [`Ctx::pause_passivation`]. The actor applies the request
    /// asynchronously, before its next passivation check.
    ///
    /// # Errors
    /// Returns [`NotLocal`] if the actor is not local.
    pub fn pause_passivation(&self) -> Result<(), NotLocal> {
        self.local().ok_or(NotLocal)?.pause_passivation();
        Ok(())
    }

    /// Resumes passivation. See [`Ctx::resume_passivation`].
    ///
    /// # Errors
    /// Returns [`NotLocal`] if the actor is not local.
    pub fn resume_passivation(&self) -> Result<(), NotLocal> {
        self.local().ok_or(NotLocal)?.resume_passivation();
        Ok(())
    }
}
