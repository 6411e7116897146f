//! Outgoing messages, which are serialized into a thread-local buffer and queued as frames.
//!
//! Serialization happens outside the peer's lock because it can be slow and runs user code.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::call::kind::CallKind;
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::current;
use crate::actor::cell::message::AnyMessage;
use crate::actor::remoting::transport::Encode;
use crate::actor::reply::Handover;
use crate::actor::{
    AskFault, InboundCall, MessageContext, Outbound, PendingReply, ReplySink, SendFault, Unsent,
    WireProtocol, local_only,
};
use crate::actor::{WhenFull, is_insistent};
use crate::base::{limits, time};
use crate::remote::call::deadlock::Tracked;
use crate::remote::call::failover::{Failover, Reroute};
use crate::remote::call::kind;
use crate::remote::call::retry::RetryOnce;
use crate::remote::call::throttle::CallClass;
use crate::remote::compat::method_map::{MethodMap, form_code};
use crate::remote::node_id::is_client;
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::{
    COMMITTED, FROM_SERVICE, HAS_KIND, HEADER_BYTES, Header, Kind, grain_lane,
};
use crate::wire::{AlignedBuffer, EncodeError, Encoding, KindId, Method, MethodId};

/// The shortest timeout that a header can encode.
const SHORTEST_TIMEOUT: Duration = Duration::from_millis(1);

/// Buffers larger than this are given back to the allocator.
const KEPT_BUFFER_BYTES: usize = 64 * 1024;

thread_local! {
    static BUFFER: Cell<Option<AlignedBuffer>> = const { Cell::new(None) };
}

/// Takes an empty thread-local buffer.
pub(super) fn take_buffer() -> AlignedBuffer {
    BUFFER.take().unwrap_or_default()
}

pub(super) fn give_buffer(mut buffer: AlignedBuffer) {
    if buffer.capacity() > 0 && buffer.capacity() <= KEPT_BUFFER_BYTES {
        buffer.clear();
        BUFFER.set(Some(buffer));
    }
}

/// The recipient of a message.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Target<'a> {
    /// An actor, identified by its UID and its node's incarnation.
    Actor { uid: u64, incarnation: u64 },
    /// A grain, by its kind and key.
    Grain {
        kind: KindId,
        key: &'a [u8],
        hops: u8,
        /// The message cannot be returned to its sender, so it is sent even to a paused grain.
        is_accepted: bool,
    },
}

impl Target<'_> {
    fn header(&self) -> Header {
        match *self {
            Self::Actor { uid, incarnation } => Header {
                target: uid,
                incarnation,
                ..Header::new(Kind::Call)
            },
            Self::Grain {
                kind, key, hops, ..
            } => Header {
                target: kind.0,
                hops,
                key_len: u16::try_from(key.len()).unwrap_or(u16::MAX),
                ..Header::new(Kind::GrainCall)
            },
        }
    }

    fn key(&self) -> &[u8] {
        match self {
            Self::Actor { .. } => &[],
            Self::Grain { key, .. } => key,
        }
    }

    /// Returns the key that selects the lane. It is constant for a target.
    pub(in crate::remote) fn lane_key(&self) -> u64 {
        match self {
            Self::Actor { uid, .. } => *uid,
            Self::Grain { kind, key, .. } => grain_lane(*kind, key),
        }
    }
}

/// A message being serialized.
struct OutboundCall<'a> {
    peer: &'a Arc<Peer>,
    target: Target<'a>,
    method_map: &'a MethodMap,
    /// Whether to retry the ask if its reply is lost.
    repeats: bool,
    /// The origin of the call is paused instead of the call being refused.
    may_overflow: bool,
    is_committed: bool,
    /// The remaining timeout. The receiver skips the ask once it expires.
    timeout: Duration,
    buffer: AlignedBuffer,
    context: Option<MessageContext>,
    origin: Origin,
    lane_key: u64,
    handler: MethodId,
    reroute: Option<&'a Arc<dyn Reroute>>,
}

impl<'a> OutboundCall<'a> {
    fn new(peer: &'a Arc<Peer>, target: Target<'a>, method_map: &'a MethodMap) -> Self {
        let mut timeout = peer.options.ask_timeout;
        if let Some(budget) = TimeBudget::current() {
            // Rounded up, so that the receiver does not give up before the caller.
            timeout = timeout.min(budget.left(time::now()) + SHORTEST_TIMEOUT);
        }
        Self {
            peer,
            target,
            method_map,
            repeats: false,
            may_overflow: false,
            is_committed: is_insistent(),
            timeout,
            buffer: take_buffer(),
            context: MessageContext::current(),
            origin: Origin::current(),
            lane_key: target.lane_key(),
            handler: MethodId(0),
            reroute: None,
        }
    }

    /// `flags` are set in the header's code.
    fn write(
        &mut self,
        method: MethodId,
        fingerprint: u32,
        form: Encoding,
        flags: u32,
        encode: Encode<'_>,
    ) -> Result<(), SendFault> {
        match self.peer.admit() {
            Err(SendFault::Backpressure) if self.may_overflow => {}
            admitted => admitted?,
        }
        if self.peer.flow.is_paused(self.lane_key)
            && !matches!(
                self.target,
                Target::Grain {
                    is_accepted: true,
                    ..
                }
            )
        {
            return Err(SendFault::Backpressure);
        }
        self.buffer.clear();
        let epoch = super::epochs::current();
        if self.context.is_some()
            || self.origin.credentials().is_some()
            || epoch.is_some()
            || self.peer.propagator.is_some()
        {
            self.peer.write_context(
                self.context.as_ref(),
                &self.origin,
                epoch,
                &mut self.buffer,
            )?;
        }
        let key = self.target.key();
        if key.len() > limits::GRAIN_KEY_BYTES {
            return Err(SendFault::TooLarge {
                bytes: key.len(),
                limit: limits::GRAIN_KEY_BYTES,
            });
        }
        let timeout_ms = u32::try_from(self.timeout.as_millis()).unwrap_or(u32::MAX);
        let mut code = form_code(form) | flags;
        if self.origin == Origin::Service {
            code |= FROM_SERVICE;
        }
        if self.is_committed {
            code |= COMMITTED;
        }
        let header = Header {
            method: method.0,
            fingerprint,
            timeout_ms,
            code,
            ..self.target.header()
        };
        let limit = self.peer.message_limit();
        let buffer = &mut self.buffer;
        let peer = self.peer;
        peer.within(|| {
            write_frame(buffer, header, key, limit, &mut |buffer| {
                encode(buffer, form)
            })
        })
        .map_err(|error| match error {
            EncodeError::TooLarge { bytes, limit } => SendFault::TooLarge { bytes, limit },
            other => SendFault::Encode(other),
        })
    }
}

impl Drop for OutboundCall<'_> {
    fn drop(&mut self) {
        give_buffer(core::mem::take(&mut self.buffer));
    }
}

impl Outbound for OutboundCall<'_> {
    fn body(
        &mut self,
        method: &Method,
        fingerprint: u32,
        encode: Encode<'_>,
    ) -> Result<(), SendFault> {
        self.repeats = method.idempotent;
        self.handler = method.id;
        let (id, form) = if !method.is_private {
            self.method_map.of(method.id)
        } else if is_outsider_to(self.peer) {
            return Err(SendFault::LocalOnly);
        } else {
            // The peer's announcements say nothing about its version of a private handler.
            (method.id, Encoding::Named)
        };
        self.write(id, fingerprint, form, 0, encode)
    }

    fn commit(&mut self, pending: Option<Box<dyn PendingReply>>) {
        let told = pending.is_none();
        let lane_key = self.lane_key;
        let pending = match pending {
            Some(pending) if self.repeats => Some(RetryOnce::around(
                pending,
                self.peer,
                lane_key,
                &self.buffer,
            )),
            pending => pending,
        };
        let waiting = match (pending, self.reroute, self.target) {
            (Some(pending), Some(reroute), Target::Grain { kind, key, .. }) => {
                let class = CallClass::new(kind, self.handler, self.timeout, lane_key);
                if !self.peer.throttle.admit(class) {
                    return pending.complete(Err(SendFault::Overloaded.into()));
                }
                let failover =
                    Failover::around(pending, reroute, self.peer, class, key, &self.buffer);
                Some(Waiting::Reply(failover))
            }
            (Some(pending), ..) if current::uid() != 0 => {
                Some(Waiting::Actor(pending, Box::new(Tracked::new(self.target))))
            }
            (pending, ..) => pending.map(Waiting::Reply),
        };
        let queued = self.peer.request(Some(lane_key), &mut self.buffer, waiting);
        if told && !queued {
            // The node shut down after the check in `body`. The message is already serialized and
            // cannot be returned.
            self.peer.undelivered(1);
        }
    }
}

/// Returns `true` if this node is a client, or is known to be in another datacenter than `peer`.
fn is_outsider_to(peer: &Peer) -> bool {
    let core = peer.core.upgrade();
    peer.is_foreign() || core.is_some_and(|core| is_client(core.id.addr))
}

/// Appends a frame whose body is encoded in place.
pub(super) fn write_frame(
    buffer: &mut AlignedBuffer,
    mut header: Header,
    key: &[u8],
    message_limit: usize,
    encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<(), EncodeError> {
    let at = buffer.len();
    buffer.extend_zeroed(HEADER_BYTES);
    buffer.extend_from_slice(key);
    buffer.align();
    let start = buffer.len();
    buffer.set_limit(start + message_limit);
    encode(buffer)?;
    header.body_len = u32::try_from(buffer.len() - start).unwrap_or(u32::MAX);
    buffer.align();
    if let Some(place) = buffer
        .as_mut_slice()
        .get_mut(at..)
        .and_then(<[u8]>::first_chunk_mut)
    {
        *place = header.encode();
    }
    Ok(())
}

/// Sends a message, or returns it on failure.
pub(crate) fn send<P: WireProtocol>(
    peer: &Arc<Peer>,
    target: Target<'_>,
    method_map: &MethodMap,
    message: P,
    reroute: Option<&Arc<dyn Reroute>>,
) -> Result<(), Unsent<P>> {
    match message.into_inbound() {
        Ok(call) if call.is_for(P::PRIVATE) && is_outsider_to(peer) => {
            Err(local_only(P::from_inbound(call)))
        }
        // A call with an idempotency key is already serialized.
        Ok(call) => match send_serialized(peer, target, method_map, *call, reroute) {
            Ok(()) => Ok(()),
            Err((fault, call)) => Err(Unsent {
                fault,
                message: P::from_inbound(Box::new(call)),
            }),
        },
        Err(message) => {
            let mut outbound = OutboundCall::new(peer, target, method_map);
            outbound.reroute = reroute;
            message.encode(&mut outbound)
        }
    }
}

/// Like [`send`], but compiled once for all protocols. A rejected message stays in place.
pub(crate) fn send_erased(
    peer: &Arc<Peer>,
    target: Target<'_>,
    method_map: &MethodMap,
    message: &mut dyn AnyMessage,
    reroute: Option<&Arc<dyn Reroute>>,
) -> Result<(), SendFault> {
    if let Some(call) = message.take_inbound() {
        if call.is_for(message.private_methods()) && is_outsider_to(peer) {
            message.set_inbound(call);
            return Err(SendFault::LocalOnly);
        }
        return send_serialized(peer, target, method_map, *call, reroute).map_err(
            |(fault, call)| {
                message.set_inbound(Box::new(call));
                fault
            },
        );
    }
    let mut outbound = OutboundCall::new(peer, target, method_map);
    outbound.reroute = reroute;
    message.encode(&mut outbound)
}

/// Sends a call in the encoding that it has, with its remaining timeout, and relays the reply.
///
/// # Errors
/// Returns the call and the reason it could not be forwarded.
pub(crate) fn forward(
    peer: &Arc<Peer>,
    target: Target<'_>,
    call: InboundCall,
    reroute: Option<&Arc<dyn Reroute>>,
) -> Result<(), (SendFault, InboundCall)> {
    send_serialized(peer, target, &MethodMap::ALIKE, call, reroute)
}

/// Like [`forward`], for a peer that may know the handler by another ID.
fn send_serialized(
    peer: &Arc<Peer>,
    target: Target<'_>,
    method_map: &MethodMap,
    mut call: InboundCall,
    reroute: Option<&Arc<dyn Reroute>>,
) -> Result<(), (SendFault, InboundCall)> {
    let mut outbound = OutboundCall::new(peer, target, method_map);
    outbound.reroute = reroute;
    outbound.handler = call.method;
    outbound.repeats = call.is_idempotent;
    outbound.may_overflow = call.when_full != WhenFull::Reject;
    outbound.is_committed |= call.is_committed;
    outbound.context = call.context().or(outbound.context.take());
    outbound.origin = call.origin.clone();
    if let Some(left) = call.time_left() {
        // Less than a millisecond is too short for a round trip, and 0 would mean no timeout.
        if left < SHORTEST_TIMEOUT {
            call.drop_late();
            return Ok(());
        }
        outbound.timeout = outbound.timeout.min(left);
    }
    let (method, _) = method_map.of(call.method);
    let is_plain = matches!(call.kind(), CallKind::Plain);
    let flags = if is_plain { 0 } else { HAS_KIND };
    let written = outbound.write(
        method,
        call.fingerprint,
        call.form,
        flags,
        &mut |buffer, _| {
            buffer.align();
            kind::encode(call.kind(), buffer);
            buffer.extend_from_slice(&call.body);
            Ok(())
        },
    );
    match written {
        Ok(()) => {
            let relay = call.sink.take().map(|sink| -> Box<dyn PendingReply> {
                Box::new(Relay {
                    sink,
                    _counted: matches!(target, Target::Grain { hops: 1.., .. })
                        .then(|| Arc::clone(&peer.relays)),
                })
            });
            outbound.commit(relay);
            peer.forwarded.add();
            peer.relay_backpressure(&mut call, outbound.lane_key);
            Ok(())
        }
        Err(fault) => Err((fault, call)),
    }
}

/// Relays the reply to a forwarded call to the original caller.
struct Relay {
    sink: Box<dyn ReplySink>,
    _counted: Option<Arc<()>>,
}

impl PendingReply for Relay {
    fn is_abandoned(&self) -> bool {
        self.sink.is_abandoned()
    }

    fn passes(&self, handover: Handover) {
        self.sink.passes(handover);
    }

    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        match outcome {
            Ok(bytes) => self.sink.reply(&mut |buffer| {
                buffer.align();
                buffer.extend_from_slice(bytes);
                Ok(())
            }),
            Err(fault) => self.sink.fault(fault),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::proto::association::Why;
    use crate::remote::tests::node;

    #[tokio::test]
    async fn tell_serialized_during_shutdown_is_a_dead_letter() {
        let a = node().await;
        let b = node().await;
        let peer = a.core.peer(b.local_addr());
        let target = Target::Actor {
            uid: 1,
            incarnation: 1,
        };
        let mut call = OutboundCall::new(&peer, target, &MethodMap::ALIKE);
        call.write(
            MethodId::of("say"),
            0,
            Encoding::Archived,
            0,
            &mut |_, _| Ok(()),
        )
        .expect("it is open");
        peer.close(&Why::from("a test"));
        call.commit(None);
        assert_eq!(a.stats().messages_lost, 1);
    }
}
