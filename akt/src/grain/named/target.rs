//! References that follow a cluster-wide name, and looking them up.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_core::future::BoxFuture;
use tokio::sync::oneshot;

use super::routing::Location;
use super::{Directory, root};
use crate::actor::call::origin::Origin;
use crate::actor::cell::message::{take, with_message, without_message};
use crate::actor::refs::address::Address;
use crate::actor::refs::target::Relocatable;
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{
    ActorPath, ActorRef, AnyRef, AskFault, InboundCall, MessageContext, RefTarget, RemoteFacet,
    ReplySink, SendFault, StopKind, Unsent, Waiting, WireName, WireProtocol,
};
use crate::base::time;
use crate::grain::handle::Grains;
use crate::grain::routing::route::warn_of_local_only;
use crate::remote::{LOCATE, Locator, NAMED, OperationError, Target, hash_of, stop_call};
use crate::wire::inspect::{Composite, describe};
use crate::wire::{AlignedBuffer, EncodeError, Encoding, MethodId};

/// What a handler has returned, as far as a caller without its types can tell.
pub(in crate::grain) enum RawReply {
    Ok,
    /// Describes the handler's error.
    Err(String),
}

struct Acknowledge(oneshot::Sender<Result<RawReply, AskFault>>);

impl ReplySink for Acknowledge {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = AlignedBuffer::new();
        let mut reply = RawReply::Ok;
        // A reply that cannot be encoded is no failure, because nobody needs its value.
        if encode(&mut buffer).is_ok()
            && let Some(result) = Composite::parse_result(buffer.as_slice())
            && result.variant == Some("Err")
        {
            reply = RawReply::Err(describe(
                result.field("0").unwrap_or_default(),
                buffer.value_type,
            ));
        }
        let _ = self.0.send(Ok(reply));
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let _ = self.0.send(Err(fault));
    }
}

/// Passes a serialized ask to `send`, and waits for its outcome without decoding the reply.
pub(in crate::grain) async fn raw_ask(
    method: MethodId,
    body: Bytes,
    send: impl FnOnce(InboundCall),
) -> Result<RawReply, AskFault> {
    let mut call = Loopback::new(Encoding::Named).into_call();
    let (sender, outcome) = oneshot::channel();
    call.method = method;
    call.body = body;
    call.sink = Some(Box::new(Acknowledge(sender)));
    send(call);
    outcome.await.unwrap_or(Err(AskFault::NoReply))
}

/// Returns `true` if the actor behind a reference to a name exists and has protocol `P`.
pub(crate) async fn check<P: WireProtocol>(actor: &ActorRef<P>) -> Result<bool, AskFault> {
    let send = |call| {
        // A lookup has no effect, so a durable handler need not hold it.
        let _ungated = crate::actor::step::ticket::Gated::enter(None);
        if let Err(unsent) = actor.deliver(P::from_inbound(Box::new(call)))
            && let Ok(call) = unsent.message.into_inbound()
        {
            call.refuse(unsent.fault.into());
        }
    };
    check_name(P::name(), &send).await
}

async fn check_name(
    protocol: WireName,
    send: &(dyn Fn(InboundCall) + Sync),
) -> Result<bool, AskFault> {
    match raw_ask(LOCATE, protocol.text.into(), send).await {
        Ok(_) => Ok(true),
        Err(AskFault::NotSent(SendFault::NoSuchActor)) => Ok(false),
        Err(fault) => Err(fault),
    }
}

impl Grains {
    /// Looks up an actor by its cluster-wide name, or one of its descendants by `name/child`.
    ///
    /// The reference follows the name: calls wait while the actor moves, and are then delivered.
    ///
    /// # Errors
    /// Returns [`OperationError::NoSuchActor`] if there is no such actor of this type.
    pub async fn lookup<A: RemoteFacet<Protocol: Send> + ?Sized>(
        &self,
        path: &str,
    ) -> Result<A::Ref, OperationError> {
        let actor: ActorRef<A::Protocol> = self
            .service
            .directory
            .reference(path.strip_prefix("/user/").unwrap_or(path).to_owned());
        if check(&actor).await? {
            Ok(A::reference(actor.linked_to(self.request.for_reference())))
        } else {
            Err(OperationError::NoSuchActor)
        }
    }
}

impl Directory {
    pub(super) fn reference<P: WireProtocol + Send>(self: &Arc<Self>, path: String) -> ActorRef<P> {
        ActorRef::from_target(Arc::new(NamedTarget {
            directory: Arc::clone(self),
            path,
        }))
    }
}

#[derive(Clone)]
struct NamedTarget {
    directory: Arc<Directory>,
    path: String,
}

impl NamedTarget {
    fn target(&self) -> Target<'_> {
        Target::Grain {
            kind: NAMED,
            key: self.path.as_bytes(),
            hops: 0,
            is_accepted: false,
        }
    }

    fn locate(&self) -> Option<Location> {
        self.directory
            .locate(root(&self.path), &self.directory.coordinator().view())
    }

    fn check<P: WireProtocol>(&self, message: &P) {
        if message.is_local_only() {
            warn_of_local_only(self.directory.router.system(), P::NAME, message.method());
        }
    }

    fn send_serialized(&self, mut call: InboundCall) {
        call.extras.get_or_insert_default().context = MessageContext::current();
        self.directory.call(self.path.as_bytes(), call);
    }
}

impl<P: WireProtocol + Send> RefTarget<P> for NamedTarget {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let message = match message.into_inbound() {
            Ok(call) => {
                self.send_serialized(*call);
                return Ok(());
            }
            Err(message) => message,
        };
        self.check(&message);
        let directory = &self.directory;
        directory.coordinator().sync();
        let view = directory.coordinator().view();
        match directory.locate(root(&self.path), &view) {
            Some(Location::At(node)) => {
                let mut message = Some(message);
                let sent = directory.router.send(node, self.target(), &mut message);
                with_message(sent, &mut message)
            }
            Some(Location::Here(hosted)) => match hosted
                .find(directory.router.system(), &self.path)
                .and_then(|actor| actor.facet())
            {
                Some(actor) => actor.deliver(message),
                None => Err(Unsent {
                    fault: SendFault::NoSuchActor,
                    message,
                }),
            },
            None if directory.is_holding_too_many(root(&self.path)) => Err(Unsent {
                fault: SendFault::Backpressure,
                message,
            }),
            None => {
                let mut loopback = Loopback::new(Encoding::Named).allow_private(true);
                directory.within(|| message.encode(&mut loopback))?;
                let mut call = loopback.into_call();
                call.origin = Origin::current();
                self.send_serialized(call);
                Ok(())
            }
        }
    }

    fn deliver_waiting(&self, mut message: P) -> Waiting<'_, P> {
        self.check(&message);
        Box::pin(async move {
            loop {
                match (self.locate(), self.directory.router.remote()) {
                    (Some(Location::Here(hosted)), _) => {
                        if let Some(actor) = hosted
                            .find(self.directory.router.system(), &self.path)
                            .and_then(|actor| actor.facet())
                        {
                            return actor.deliver_waiting(message).await;
                        }
                    }
                    (Some(Location::At(node)), Some(remote)) => {
                        let mut message = Some(message);
                        let mut send =
                            || without_message(self.deliver(take(&mut message)), &mut message);
                        let sent = remote.with_backpressure(node.addr, self.target(), &mut send);
                        return with_message(sent.await, &mut message);
                    }
                    _ => time::sleep(Duration::from_millis(5)).await,
                }
                match self.deliver(message) {
                    Err(unsent) if unsent.fault.is_full() => message = unsent.message,
                    done => return done,
                }
            }
        })
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        let node = self.directory.remote_host(&self.path)?;
        self.directory
            .router
            .remote()?
            .pace(node.addr, self.target())
    }

    fn path(&self) -> ActorPath {
        ActorPath::new(ActorPath::resolve(&self.path))
    }

    fn identity(&self) -> u64 {
        hash_of(NAMED, self.path.as_bytes())
    }

    fn address(&self) -> Option<Address> {
        Some(Address::Grain {
            kind: NAMED,
            key: self.path.clone().into(),
        })
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        self.directory.local(&self.path)
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.directory.router.system().home())
    }

    fn stop(&self, how: StopKind) {
        self.send_serialized(stop_call(how));
    }

    fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        let target = self.clone();
        Some(Arc::new(Locator {
            system: self.directory.router.system().clone(),
            path: RefTarget::<P>::path(self),
            protocol: Some(P::name().text),
            send: Box::new(move |call| target.send_serialized(call)),
        }))
    }
}
