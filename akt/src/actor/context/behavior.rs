//! Behavior states and the stash.

use std::fmt;

use crate::actor::call::ask::Call;
use crate::actor::cell::vtable::state_at;
use crate::actor::context::Ctx;
use crate::actor::error::TellError;
use crate::actor::options::BehaviorState;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::{Handover, Reply};
use crate::actor::traits::{Actor, Protocol};
use crate::base::limits::BEHAVIOR_STACK;

impl<A: Actor> Ctx<A> {
    /// Returns the current state. After a start or restart, it is the first in
    /// `#[actor(states(…))]`.
    #[must_use]
    pub fn state(&self) -> A::State {
        state_at(self.state_index())
    }

    /// Switches to `state` for the next message and clears the state stack.
    ///
    /// Messages deferred by the previous state are retried in order, ahead of newer ones.
    pub fn become_(&mut self, state: A::State) {
        self.work().states.clear();
        self.set_state_index(state.index());
    }

    /// Switches to `state` and saves the current state for [`unbecome`](Self::unbecome).
    ///
    /// # Errors
    /// Returns [`StackFull`] if 64 states are already saved.
    pub fn become_stacked(&mut self, state: A::State) -> Result<(), StackFull> {
        let before = self.state_index();
        let states = &mut self.work().states;
        if states.len() >= BEHAVIOR_STACK {
            return Err(StackFull);
        }
        states.push(before);
        self.set_state_index(state.index());
        Ok(())
    }

    /// Restores the state saved by [`become_stacked`](Self::become_stacked). Returns `false` and
    /// does nothing if there is none.
    pub fn unbecome(&mut self) -> bool {
        let Some(before) = self.work().states.pop() else {
            return false;
        };
        self.set_state_index(before);
        true
    }

    /// Stashes a message until [`unstash`](Self::unstash) or [`unstash_all`](Self::unstash_all) is
    /// called.
    ///
    /// The message is a call, optionally with [a reply attached](Call::reply_to). This actor
    /// handles it regardless of the reference that created it. It keeps the [caller](Self::caller) of
    /// the current message.
    ///
    /// A restart returns stashed messages to the mailbox. On termination they become dead letters,
    /// and asks fail with `Stopped`. But a call that the handler of a reminder or durable send stashes
    /// is stored, and is delivered to the next activation. If it can be neither stored nor replied to, that
    /// handler is rolled back.
    ///
    /// # Errors
    /// Returns the message if the stash is full. The default capacity is 1024.
    pub fn stash(
        &mut self,
        call: impl IntoMessage<A::Protocol>,
    ) -> Result<(), StashFull<A::Protocol>> {
        let limit = self.stash_limit();
        let message = call.into_message();
        let id = self.next_id();
        let caller = self.unchecked_caller();
        if self.stashed() >= limit {
            return Err(StashFull(Box::new(message)));
        }
        let message = match A::DURABILITY {
            Some(_) => self.store_stashed(message),
            None => message,
        };
        // Otherwise, an external caller's call would return from the stash as the actor's own.
        let checks_caller = self.base().vtable().checks_caller;
        let message = match caller.into_origin().attach(None, checks_caller) {
            Some(context) => message.carry(Box::new(context)),
            None => message,
        };
        self.stash_message(Box::new(Some(message)), id);
        self.publish_stash();
        Ok(())
    }

    /// Requeues the oldest stashed message ahead of newer ones. Returns `false` if there is none.
    pub fn unstash(&mut self) -> bool {
        self.look();
        let is_back = self.release_oldest_stashed();
        self.publish_stash();
        is_back
    }

    /// Requeues all stashed messages in order, ahead of newer ones, and returns their count.
    pub fn unstash_all(&mut self) -> usize {
        self.look();
        let count = self.release_stashed();
        self.publish_stash();
        count
    }

    /// Returns the number of messages deferred by [`stash`](Self::stash) or by the current state.
    #[must_use]
    pub fn stashed(&mut self) -> usize {
        self.count_stashed()
    }
}

/// A message that can be deferred: a [`Call`] or the result of [`Call::reply_to`].
pub trait IntoMessage<P> {
    /// Returns the recipient.
    fn receiver(&self) -> &ActorRef<P>;

    /// The message itself.
    fn into_message(self) -> P;
}

impl<P, T, E> IntoMessage<P> for Call<'_, P, T, E> {
    fn receiver(&self) -> &ActorRef<P> {
        self.target()
    }

    fn into_message(self) -> P {
        self.into_parts().1
    }
}

/// A call that replies to an existing caller, created by [`Call::reply_to`].
#[must_use = "nothing is forwarded until `.tell()` is called; dropping this fails the ask"]
pub struct Forward<'a, P> {
    pub(in crate::actor) target: &'a ActorRef<P>,
    pub(in crate::actor) message: P,
}

impl<P: Protocol> Forward<'_, P> {
    /// Sends the message. The reply goes to the original caller.
    ///
    /// # Errors
    /// See [`Call::tell`]. The returned message holds the reply, so dropping it fails the ask.
    pub fn tell(self) -> Result<(), TellError<P>> {
        self.target.deliver_or_note(self.message)
    }
}

impl<P> IntoMessage<P> for Forward<'_, P> {
    fn receiver(&self) -> &ActorRef<P> {
        self.target
    }

    fn into_message(self) -> P {
        self.message
    }
}

impl<P: Protocol> fmt::Debug for Forward<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Forward")
            .field("target", self.target)
            .field("method", &self.message.method())
            .finish()
    }
}

impl<'a, P: Protocol, T, E> Call<'a, P, T, E> {
    /// Directs the result of this call to `reply`, which forwards an ask to another actor.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # fn example<P: Protocol + Send>(call: akt::actor::Call<'_, P, u64>, reply: Reply<u64>) -> Result<(), TellError<P>> {
    /// // In a handler with an argument `reply: Reply<u64>`; `call` is what `other.balance()` returns.
    /// call.reply_to(reply).tell()
    /// # }
    /// ```
    pub fn reply_to(self, reply: Reply<T, E>) -> Forward<'a, P> {
        reply.passes(Handover::into_message(self.target().uid()));
        let (target, message) = self.into_parts_with(reply);
        Forward { target, message }
    }
}

/// The stash of the actor is full; holds the message.
pub struct StashFull<P>(Box<P>);

impl<P> StashFull<P> {
    /// Returns the rejected message.
    #[must_use]
    pub fn into_message(self) -> P {
        *self.0
    }
}

impl<P> fmt::Debug for StashFull<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StashFull")
    }
}

impl<P> fmt::Display for StashFull<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the stash is full; reject the message, or increase the capacity with `#[actor(stash = n)]`")
    }
}

impl<P> std::error::Error for StashFull<P> {}

/// Too many states are stacked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the state stack is full; pop a state with `unbecome`, or reset it with `become_`")]
#[non_exhaustive]
pub struct StackFull;
