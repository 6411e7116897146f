//! A grain activation: an ordinary actor with a key.

use std::fmt;
use std::sync::Arc;

use crate::actor::call::message_context::uncarry;
use crate::actor::cell::services::Owner;
use crate::actor::{
    ActorRef, InboundCall, Protocol, SendFault, SpawnError, StopKind, TypedRef, Unsent,
};
use crate::grain::slot::{Activation, Refusal};
use crate::grain::spec::Grain;
use crate::system::ActorSystem;

/// A local message or a still-serialized remote call for a grain.
pub(super) enum Parcel<P> {
    /// A local message.
    Message(P),
    /// A call from another node.
    Call(InboundCall),
    /// Causes an activation, which restores migrating state. It never reaches the mailbox.
    Activate,
}

impl<P: Protocol> Parcel<P> {
    /// Wraps a message that an activation accepted but did not handle.
    pub(super) fn left(message: P) -> Self {
        match message.into_inbound() {
            Ok(call) => Self::Call(*call),
            Err(message) => Self::Message(message),
        }
    }

    /// Unwraps a [`Parcel::Message`].
    ///
    /// # Panics
    /// Panics if this is a remote call.
    pub(super) fn into_message(self) -> P {
        match self {
            Self::Message(message) => uncarry(message),
            Self::Call(_) | Self::Activate => {
                unreachable!("invariant: a local message never becomes a remote call")
            }
        }
    }
}

/// Why a message reached no activation.
#[derive(Debug)]
pub(super) enum Fault {
    /// This node may not activate the grain now, so its messages are held.
    Held,
    /// The grain waits for admission, so its messages are held.
    Queued,
    Send(SendFault),
}

impl From<Fault> for SendFault {
    fn from(fault: Fault) -> Self {
        match fault {
            Fault::Held => Self::GrainMoving,
            Fault::Queued => Self::Overloaded,
            Fault::Send(fault) => fault,
        }
    }
}

/// A running activation.
pub(super) struct Live<P: Protocol> {
    pub(super) actor: ActorRef<P>,
}

impl<P: Protocol> Live<P> {
    /// Spawns an activation. Messages wait in its mailbox until its start hook has run.
    pub(super) fn spawn<G: Grain<Protocol = P>>(
        system: &ActorSystem,
        grain: G,
        owner: Arc<dyn Owner>,
        grant: Option<Arc<crate::actor::grant::Grant>>,
    ) -> Result<Self, SendFault> {
        match system.spawn(grain).owner(owner).grant(grant).start() {
            Ok(actor) => Ok(Self {
                actor: actor.as_actor_ref().clone(),
            }),
            Err(SpawnError::Stopping) => Err(SendFault::Stopped),
            Err(error) => Err(SendFault::GrainNotStarted(error.to_string().into())),
        }
    }

    /// Asks the activation to stop.
    pub(super) fn end(&self, how: StopKind) {
        match how {
            StopKind::Stop => self.actor.stop(),
            StopKind::Drain => self.actor.drain(),
            StopKind::Kill => self.actor.kill(),
        }
    }

    /// Returns `true` if no message is being handled or queued.
    pub(super) fn is_idle(&self) -> bool {
        self.actor.is_idle()
    }
}

impl<P: Protocol> Clone for Live<P> {
    fn clone(&self) -> Self {
        Self {
            actor: self.actor.clone(),
        }
    }
}

impl<P: Protocol> Activation<Parcel<P>> for Live<P> {
    type Fault = Fault;

    fn holds(fault: &Fault) -> bool {
        matches!(fault, Fault::Held | Fault::Queued)
    }

    fn is_local(parcel: &Parcel<P>) -> bool {
        matches!(parcel, Parcel::Message(_))
    }

    fn is_forwarded(parcel: &Parcel<P>) -> bool {
        matches!(parcel, Parcel::Call(call) if call.hops > 0)
    }

    fn hand_over(&self, parcel: Parcel<P>) -> Result<(), Parcel<P>> {
        let message = match parcel {
            Parcel::Message(message) => message,
            Parcel::Call(call) => P::from_inbound(Box::new(call)),
            Parcel::Activate => return Ok(()),
        };
        self.actor.hand_over(message).map_err(Parcel::left)
    }

    fn offer(&self, parcel: Parcel<P>) -> Result<(), Refusal<Fault, Parcel<P>>> {
        let (fault, parcel) = match parcel {
            Parcel::Activate => return Ok(()),
            Parcel::Message(message) => match self.actor.deliver(message) {
                Ok(()) => return Ok(()),
                Err(Unsent { fault, message }) => (fault, Parcel::Message(message)),
            },
            Parcel::Call(call) => match self.actor.deliver_inbound(call) {
                Ok(()) => return Ok(()),
                Err((fault, call)) => (fault, Parcel::Call(call)),
            },
        };
        match fault {
            SendFault::Stopped => Err(Refusal::Ended(parcel)),
            fault => Err(Refusal::Fault(Fault::Send(fault), parcel)),
        }
    }
}

impl<P: Protocol> fmt::Debug for Live<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Live").field(&self.actor).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::Parcel;
    use crate::actor::{InboundCall, Protocol, Signal};
    use crate::wire::{Encoding, MethodId};

    struct Inbound(Box<InboundCall>);

    impl Protocol for Inbound {
        fn method(&self) -> &'static str {
            "inbound"
        }

        fn from_signal(_: Signal) -> Self {
            unreachable!("nobody is watched")
        }

        fn signal(&self) -> Option<&Signal> {
            None
        }

        fn from_inbound(call: Box<InboundCall>) -> Self {
            Self(call)
        }

        fn into_inbound(self) -> Result<Box<InboundCall>, Self> {
            Ok(self.0)
        }
    }

    #[test]
    fn returned_call_keeps_its_hop_count() {
        let call = InboundCall {
            method: MethodId::of("inbound"),
            fingerprint: 0,
            body: bytes::Bytes::new(),
            form: Encoding::Archived,
            hops: 3,
            deadline: None,
            when_full: crate::actor::WhenFull::Reject,
            outsider: crate::actor::Caller::INTERNAL,
            extras: None,
            sink: None,
        };
        let Parcel::Call(left) = Parcel::left(Inbound::from_inbound(Box::new(call))) else {
            panic!("it was a call")
        };
        assert_eq!(left.hops, 3);
    }
}
