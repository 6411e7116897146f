//! A grain activation: an ordinary actor with a key.

use crate::actor::cell::message::AnyMessage;
use crate::actor::{AnyRef, InboundCall, SendFault, StopKind};
use crate::grain::directory::slot::{Activation, Refusal};

/// A local message or a still-serialized remote call for a grain.
pub(in crate::grain) enum Parcel {
    /// A local message. One for a running activation bypasses this type, and is not boxed.
    Message(Box<dyn AnyMessage>),
    /// A call from another node.
    Call(InboundCall),
    /// Causes an activation, which restores migrating state. It never reaches the mailbox.
    Activate,
}

impl Parcel {
    /// Wraps a message that an activation accepted but did not handle.
    pub(in crate::grain) fn left(message: &mut dyn AnyMessage) -> Self {
        match message.take_inbound() {
            Some(call) => Self::Call(*call),
            None => Self::Message(message.boxed()),
        }
    }

    /// Moves a [`Parcel::Message`] back to its sender.
    pub(in crate::grain) fn put_back(self, message: &mut dyn AnyMessage) {
        let Self::Message(mut boxed) = self else {
            unreachable!("invariant: a local message never becomes a remote call")
        };
        message.put_back(&mut *boxed);
    }
}

/// Why a message reached no activation.
#[derive(Debug)]
pub(in crate::grain) enum Fault {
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
#[derive(Debug, Clone)]
pub(in crate::grain) struct Live {
    pub(in crate::grain) actor: AnyRef,
}

impl Live {
    /// Asks the activation to stop.
    pub(in crate::grain) fn end(&self, how: StopKind) {
        self.actor.stop(how);
    }

    /// Returns `true` if no message is being handled or queued.
    pub(in crate::grain) fn is_idle(&self) -> bool {
        self.actor.is_idle()
    }
}

impl Activation<Parcel> for Live {
    type Fault = Fault;

    fn holds(fault: &Fault) -> bool {
        matches!(fault, Fault::Held | Fault::Queued)
    }

    fn is_local(parcel: &Parcel) -> bool {
        matches!(parcel, Parcel::Message(_))
    }

    fn is_forwarded(parcel: &Parcel) -> bool {
        matches!(parcel, Parcel::Call(call) if call.hops > 0)
    }

    fn hand_over(&self, parcel: Parcel) -> Result<(), Parcel> {
        match parcel {
            Parcel::Message(mut message) => self
                .actor
                .hand_over(&mut *message)
                .map_err(|_| Parcel::left(&mut *message)),
            Parcel::Call(call) => self.actor.hand_over_inbound(call).map_err(Parcel::Call),
            Parcel::Activate => Ok(()),
        }
    }

    fn offer(&self, parcel: Parcel) -> Result<(), Refusal<Fault, Parcel>> {
        let (fault, parcel) = match parcel {
            Parcel::Activate => return Ok(()),
            Parcel::Message(mut message) => match self.actor.offer(&mut *message) {
                Ok(()) => return Ok(()),
                Err(fault) => (fault, Parcel::Message(message)),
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

#[cfg(test)]
mod tests {
    use super::Parcel;
    use crate::actor::{
        InboundCall, MethodInfo, Outbound, Protocol, RejectedCall, RemoteYes, Signal, Unsent,
        WireProtocol, local_only,
    };
    use crate::wire::MethodId;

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

    impl WireProtocol for Inbound {
        type Remoting = RemoteYes;
        const NAME: &'static str = "Inbound";

        fn methods() -> Vec<MethodInfo> {
            Vec::new()
        }

        fn encode(self, _: &mut dyn Outbound) -> Result<(), Unsent<Self>> {
            Err(local_only(self))
        }

        fn decode(call: InboundCall) -> Result<Self, RejectedCall> {
            Err(call.unknown_method())
        }
    }

    #[test]
    fn returned_call_keeps_its_hop_count() {
        let mut call = InboundCall::plain(MethodId::of("inbound"), bytes::Bytes::new());
        call.hops = 3;
        let Parcel::Call(left) = Parcel::left(&mut Some(Inbound(Box::new(call)))) else {
            panic!("it was a call")
        };
        assert_eq!(left.hops, 3);
    }
}
