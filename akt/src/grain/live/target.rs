//! Calls a grain of any type on behalf of a subscriber, from a member or a client.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;

use crate::actor::call::kind::CallKind;
use crate::actor::call::origin::Origin;
use crate::actor::cell::services::HomeServices;
use crate::actor::refs::address::Address;
use crate::actor::{ActorRef, AskFault, InboundCall, Protocol, ReplySink, SendFault};
use crate::base::time;
use crate::dispatch::Home;
use crate::grain::client::{Gateway, Members};
use crate::grain::routing::route::no_service;
use crate::grain::service::Service;
use crate::remote::{NodeId, Remote};
use crate::system::ActorSystem;
use crate::wire::{AlignedBuffer, EncodeError, KindId, MethodId, ReadBack};

const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Who subscribes to what.
#[derive(Clone)]
pub(crate) struct Target {
    pub(super) system: ActorSystem,
    pub(super) kind: KindId,
    pub(super) key: Arc<[u8]>,
    /// What the policy and the hook see.
    pub(super) method: Arc<str>,
    origin: Origin,
    /// The grain has accepted a subscription, so any further one is a renewal.
    pub(super) has_subscribed: bool,
}

impl Target {
    pub(crate) fn new<P: Protocol>(
        grain: &ActorRef<P>,
        method: &str,
        origin: Origin,
    ) -> Result<Self, AskFault> {
        Self::at(grain.address(), grain.home().as_deref(), method, origin)
    }

    fn at(
        address: Option<Address>,
        home: Option<&Home>,
        method: &str,
        origin: Origin,
    ) -> Result<Self, AskFault> {
        let Some(Address::Grain { kind, key }) = address else {
            return Err(AskFault::Refused(
                "only a grain with a valid key can be watched".into(),
            ));
        };
        let system =
            home.and_then(|home| ActorSystem::of_services(HomeServices::of(home).as_any()));
        Ok(Self {
            system: system.ok_or(AskFault::Stopped)?,
            kind,
            key: key.into(),
            method: method.into(),
            origin,
            has_subscribed: false,
        })
    }

    pub(super) fn with_origin(self, origin: Origin) -> Self {
        Self { origin, ..self }
    }

    pub(super) async fn ask(
        &self,
        kind: CallKind,
        method: MethodId,
        body: Bytes,
    ) -> Result<Bytes, AskFault> {
        let reply = self.send(InboundCall::new(kind, method, body))?;
        let reply = time::within(CALL_TIMEOUT, reply)
            .await
            .ok_or(AskFault::Timeout)?;
        reply.unwrap_or(Err(AskFault::NoReply))
    }

    fn send(&self, mut call: InboundCall) -> Result<oneshot::Receiver<Outcome>, SendFault> {
        let via = Via::of(&self.system)?;
        let (sender, reply) = oneshot::channel();
        let read_back = if matches!(self.origin, Origin::Route(_)) {
            ReadBack::WrittenFields
        } else {
            ReadBack::Whole
        };
        call.sink = Some(Box::new(Waiter { sender, read_back }));
        call.deadline = Some(time::later(time::now(), CALL_TIMEOUT));
        call.origin = self.origin.clone();
        match &via {
            Via::Member(service) => {
                if let Some(call) = service.call(via.node(), self.kind, &self.key, call) {
                    call.refuse(AskFault::MailboxFull);
                }
            }
            Via::Client(members) => members.forward(self.kind, &self.key, 0, call),
        }
        Ok(reply)
    }
}

/// How this process reaches grains.
pub(super) enum Via {
    Member(Arc<Service>),
    Client(Arc<Members>),
}

impl Via {
    pub(super) fn of(system: &ActorSystem) -> Result<Self, SendFault> {
        if system.is_shutting_down() {
            return Err(SendFault::Stopped);
        }
        if let Some(service) = Service::of(system) {
            return Ok(Self::Member(service));
        }
        let gateway = system.extension::<Gateway>();
        let members = gateway.and_then(|gateway| gateway.0.upgrade());
        members.map(Self::Client).ok_or_else(|| no_service(system))
    }

    pub(super) fn node(&self) -> NodeId {
        match self {
            Self::Member(service) => service.coordinator().me,
            Self::Client(members) => members.remote.node(),
        }
    }

    pub(super) fn remote(&self) -> Option<&Remote> {
        match self {
            Self::Member(service) => service.coordinator().cluster.remote(),
            Self::Client(members) => Some(&members.remote),
        }
    }
}

type Outcome = Result<Bytes, AskFault>;

struct Waiter {
    sender: oneshot::Sender<Outcome>,
    read_back: ReadBack,
}

impl ReplySink for Waiter {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = AlignedBuffer::new();
        buffer.read_back = self.read_back;
        let encoded = encode(&mut buffer).map_err(AskFault::reply_not_sent);
        drop(self.sender.send(encoded.map(|()| buffer.into_bytes())));
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        drop(self.sender.send(Err(fault)));
    }
}
