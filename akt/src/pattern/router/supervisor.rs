//! The pool's supervisor, an actor that serves only as the parent of the routees.
//!
//! It is implemented manually because routers do not require the `macros` feature. Only an actor's
//! own context can spawn its children, so the pool sends it closures.

use std::convert::Infallible;
use std::fmt;

use crate::actor::{
    Actor, ActorRef, ActorSpec, Ctx, InboundCall, MailboxKind, MethodInfo, NoStates, Outbound,
    Protocol, RejectedCall, RemoteNo, Signal, Slot, Step, TypedRef, Unsent, WireProtocol,
    local_only,
};

/// The supervisor actor.
#[derive(Debug)]
pub(super) struct PoolSupervisor;

/// A closure to run in the supervisor's context.
pub(super) type Job = Box<dyn FnOnce(&mut Ctx) + Send>;

/// The supervisor's messages.
pub(super) enum Work {
    Do(Job),
    Signal(Signal),
    Inbound(Box<InboundCall>),
}

impl fmt::Debug for Work {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.method())
    }
}

impl Protocol for Work {
    fn method(&self) -> &'static str {
        match self {
            Self::Do(_) => "spawn",
            Self::Signal(_) => "signal",
            Self::Inbound(_) => "inbound",
        }
    }

    fn from_signal(signal: Signal) -> Self {
        Self::Signal(signal)
    }

    fn signal(&self) -> Option<&Signal> {
        match self {
            Self::Signal(signal) => Some(signal),
            _ => None,
        }
    }

    fn from_inbound(call: Box<InboundCall>) -> Self {
        Self::Inbound(call)
    }

    fn into_inbound(self) -> Result<Box<InboundCall>, Self> {
        match self {
            Self::Inbound(call) => Ok(call),
            other => Err(other),
        }
    }
}

impl WireProtocol for Work {
    type Remoting = RemoteNo;
    const NAME: &'static str = "akt.RouterPool";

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

/// The supervisor's typed reference.
#[derive(Clone, Debug)]
pub(super) struct PoolSupervisorRef(ActorRef<Work>);

impl TypedRef for PoolSupervisorRef {
    type Protocol = Work;

    fn from_actor_ref(actor_ref: ActorRef<Work>) -> Self {
        Self(actor_ref)
    }

    fn as_actor_ref(&self) -> &ActorRef<Work> {
        &self.0
    }
}

impl ActorSpec for PoolSupervisor {
    type Remoting = RemoteNo;
    type Fault = Infallible;
    type State = NoStates;
    const NAME: &'static str = "akt.RouterPool";
    const MAILBOX: MailboxKind = MailboxKind::Unbounded;
}

impl Actor for PoolSupervisor {
    type Protocol = Work;
    type Ref = PoolSupervisorRef;

    fn dispatch<'a>(
        &'a mut self,
        message: Work,
        ctx: &'a mut Ctx<Self>,
        slot: Slot<'a>,
    ) -> Step<'a> {
        if let Work::Do(job) = message {
            job(ctx.untyped_mut());
        }
        slot.done()
    }
}
