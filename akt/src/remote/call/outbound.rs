//! Outgoing messages, which are serialized into a thread-local buffer and queued as frames.
//!
//! Serialization happens outside the peer's lock because it can be slow and runs user code.

use std::any::Any;
use std::cell::Cell;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;

use crate::actor::Terminated;
use crate::actor::call::timeouts::Timeouts;
use crate::actor::refs::address::Address;
use crate::actor::refs::target::OptionsSource;
use crate::actor::remoting::transport::Encode;
use crate::actor::{
    ActorPath, AskFault, InboundCall, Outbound, PendingReply, RefTarget, ReplySink, SendFault,
    StopKind, Unsent, WireProtocol,
};
use crate::base::limits;
use crate::remote::NodeId;
use crate::remote::call::error_code::fault_frame;
use crate::remote::call::retry::RetryOnce;
use crate::remote::compat::method_map::{MethodMap, form_code};
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::{HEADER_BYTES, Header, Kind, frame};
use crate::wire::{AlignedBuffer, EncodeError, Encoding, Method, MethodId, stable_id};

/// The shortest timeout that a header can encode.
const SHORTEST_TIMEOUT: Duration = Duration::from_millis(1);

/// Buffers larger than this are given back to the allocator.
const KEPT_BUFFER_BYTES: usize = 64 * 1024;

thread_local! {
    static BUFFER: Cell<Option<AlignedBuffer>> = const { Cell::new(None) };
}

/// Takes an empty thread-local buffer.
fn take_buffer() -> AlignedBuffer {
    BUFFER.take().unwrap_or_default()
}

fn give_buffer(mut buffer: AlignedBuffer) {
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
    Grain { kind: u64, key: &'a [u8], hops: u8 },
}

impl Target<'_> {
    fn header(&self) -> Header {
        match *self {
            Self::Actor { uid, incarnation } => Header {
                target: uid,
                incarnation,
                ..Header::new(Kind::Call)
            },
            Self::Grain { kind, key, hops } => Header {
                target: kind,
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
    fn lane_key(&self) -> u64 {
        match self {
            Self::Actor { uid, .. } => *uid,
            Self::Grain { kind, key, .. } => grain_lane(*kind, key),
        }
    }
}

/// Returns the value that selects the lane of a grain's calls.
pub(super) fn grain_lane(kind: u64, key: &[u8]) -> u64 {
    kind ^ xxhash_rust::const_xxh3::xxh3_64(key)
}

/// A message being serialized.
struct OutboundCall<'a> {
    peer: &'a Arc<Peer>,
    target: Target<'a>,
    method_map: &'a MethodMap,
    /// Whether to retry the ask if its reply is lost.
    repeats: bool,
    /// The remaining timeout. The receiver skips the ask once it expires.
    timeout: Duration,
    buffer: AlignedBuffer,
}

impl<'a> OutboundCall<'a> {
    fn new(peer: &'a Arc<Peer>, target: Target<'a>, method_map: &'a MethodMap) -> Self {
        Self {
            peer,
            target,
            method_map,
            repeats: false,
            timeout: peer.options.ask_timeout,
            buffer: take_buffer(),
        }
    }

    fn write(
        &mut self,
        method: MethodId,
        fingerprint: u32,
        form: Encoding,
        encode: Encode<'_>,
    ) -> Result<(), SendFault> {
        self.peer.admit()?;
        let key = self.target.key();
        if key.len() > limits::GRAIN_KEY_BYTES {
            return Err(SendFault::TooLarge {
                bytes: key.len(),
                limit: limits::GRAIN_KEY_BYTES,
            });
        }
        let timeout_ms = u32::try_from(self.timeout.as_millis()).unwrap_or(u32::MAX);
        let header = Header {
            method: method.0,
            fingerprint,
            timeout_ms,
            code: form_code(form),
            ..self.target.header()
        };
        let limit = self.peer.options.message_bytes;
        let (buffer, peer) = (&mut self.buffer, self.peer);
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
        let (id, form) = self.method_map.of(method.id);
        self.write(id, fingerprint, form, encode)
    }

    fn commit(&mut self, pending: Option<Box<dyn PendingReply>>) {
        let told = pending.is_none();
        let lane_key = self.target.lane_key();
        let pending = match pending {
            Some(pending) if self.repeats => Some(RetryOnce::around(
                pending,
                self.peer,
                lane_key,
                &self.buffer,
            )),
            pending => pending,
        };
        let queued = self.peer.request(
            Some(lane_key),
            &mut self.buffer,
            pending.map(Waiting::Reply),
        );
        if told && !queued {
            // The node shut down after the check in `body`. The message is already serialized and
            // cannot be returned.
            self.peer.undelivered(1);
        }
    }
}

/// Writes a whole frame whose body is encoded in place.
fn write_frame(
    buffer: &mut AlignedBuffer,
    mut header: Header,
    key: &[u8],
    message_limit: usize,
    encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<(), EncodeError> {
    buffer.clear();
    buffer.extend_zeroed(HEADER_BYTES);
    buffer.extend_from_slice(key);
    buffer.align();
    let start = buffer.len();
    buffer.set_limit(start + message_limit);
    encode(buffer)?;
    header.body_len = u32::try_from(buffer.len() - start).unwrap_or(u32::MAX);
    buffer.align();
    if let Some(place) = buffer.as_mut_slice().first_chunk_mut::<HEADER_BYTES>() {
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
) -> Result<(), Unsent<P>> {
    match message.into_inbound() {
        // A call with an idempotency key is already serialized.
        Ok(call) => match forward(peer, target, *call) {
            Ok(()) => Ok(()),
            Err((fault, call)) => Err(Unsent {
                fault,
                message: P::from_inbound(Box::new(call)),
            }),
        },
        Err(message) => message.encode(&mut OutboundCall::new(peer, target, method_map)),
    }
}

/// Forwards a call unchanged with its remaining timeout, and relays the reply.
///
/// # Errors
/// Returns the call and the reason it could not be forwarded.
pub(crate) fn forward(
    peer: &Arc<Peer>,
    target: Target<'_>,
    mut call: InboundCall,
) -> Result<(), (SendFault, InboundCall)> {
    let mut outbound = OutboundCall::new(peer, target, &MethodMap::ALIKE);
    if let Some(left) = call.time_left() {
        // Less than a millisecond is too short for a round trip, and 0 would mean no timeout.
        if left < SHORTEST_TIMEOUT {
            call.drop_late();
            return Ok(());
        }
        outbound.timeout = outbound.timeout.min(left);
    }
    let body = call.body.clone();
    let (method, fingerprint, form) = (call.method, call.fingerprint, call.form);
    let written = outbound.write(method, fingerprint, form, &mut |buffer, _| {
        buffer.align();
        buffer.extend_from_slice(&body);
        Ok(())
    });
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

/// Sends the reply to a peer's call.
pub(crate) struct PeerSink {
    pub(crate) peer: Arc<Peer>,
    pub(crate) from: NodeId,
    pub(crate) correlation: u64,
    pub(crate) lane_key: u64,
}

impl PeerSink {
    fn header(&self, kind: Kind) -> Header {
        Header {
            correlation: self.correlation,
            incarnation: self.from.incarnation,
            ..Header::new(kind)
        }
    }

    fn send(&self, frame: &mut AlignedBuffer) {
        self.peer.answer(Some(self.lane_key), frame);
    }
}

impl ReplySink for PeerSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = take_buffer();
        let limit = self.peer.options.message_bytes;
        let header = self.header(Kind::Reply);
        let written = (self.peer).within(|| write_frame(&mut buffer, header, &[], limit, encode));
        match written {
            Ok(()) => self.send(&mut buffer),
            Err(error) => self.fault(AskFault::reply_not_sent(error)),
        }
        give_buffer(buffer);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(&fault_frame(self.header(Kind::Fault), &fault));
        self.send(&mut buffer);
    }

    fn late(self: Box<Self>) {
        self.peer.ask_was_late();
        self.fault(AskFault::Timeout);
    }
}

/// An actor on another node.
pub(crate) struct RemoteActor<P> {
    pub(crate) peer: Arc<Peer>,
    pub(crate) node: NodeId,
    pub(crate) uid: u64,
    pub(crate) path: ActorPath,
    pub(crate) method_map: MethodMap,
    /// Default timeouts, for an actor known only through a protocol.
    pub(crate) timeouts: Timeouts,
    pub(crate) protocol: PhantomData<fn(P)>,
}

impl<P> fmt::Debug for RemoteActor<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "RemoteActor({}#{} on {})",
            self.path, self.uid, self.node
        )
    }
}

impl<P: WireProtocol> RefTarget<P> for RemoteActor<P> {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let target = Target::Actor {
            uid: self.uid,
            incarnation: self.node.incarnation,
        };
        send(&self.peer, target, &self.method_map, message)
    }

    fn deliver_waiting(&self, message: P) -> crate::actor::Waiting<'_, P>
    where
        P: Send,
    {
        Box::pin(
            self.peer
                .when_room(message, |message| self.deliver(message)),
        )
    }

    fn path(&self) -> ActorPath {
        self.path.clone()
    }

    fn identity(&self) -> u64 {
        stable_id(&format!("{}/{}", self.node, self.uid))
    }

    fn address(&self) -> Option<Address> {
        Some(Address::Actor {
            node: self.node.addr,
            run: self.node.incarnation,
            uid: self.uid,
            path: self.path.to_string(),
        })
    }

    fn manners(&self) -> OptionsSource<'_, P> {
        OptionsSource::Within(&self.timeouts)
    }

    fn timeouts(&self) -> Timeouts {
        self.timeouts.clone()
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        Some(super::watch::watch(
            Arc::clone(&self.peer),
            self.node,
            self.uid,
            (self.path(), self.identity()),
        ))
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        self.peer.home()
    }

    fn stop(&self, how: StopKind) {
        let code = how.code();
        let header = Header {
            target: self.uid,
            incarnation: self.node.incarnation,
            code,
            ..Header::new(Kind::Stop)
        };
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(&frame(header, &[], &[]));
        // The request is dropped if this node has shut down.
        let _ = self.peer.request(Some(self.uid), &mut buffer, None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::proto::association::Why;
    use crate::remote::tests::node;

    #[tokio::test]
    async fn a_tell_is_a_dead_letter_when_the_node_shuts_down_while_it_is_written() {
        let (a, b) = (node().await, node().await);
        let peer = a.core.peer(b.local_addr());
        let target = Target::Actor {
            uid: 1,
            incarnation: 1,
        };
        let mut call = OutboundCall::new(&peer, target, &MethodMap::ALIKE);
        call.write(MethodId::of("say"), 0, Encoding::Archived, &mut |_, _| {
            Ok(())
        })
        .expect("it is open");
        peer.close(&Why::from("a test"));
        call.commit(None);
        assert_eq!(a.stats().messages_lost, 1);
    }
}
