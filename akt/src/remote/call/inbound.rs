//! Handles incoming frames. This code must not panic or block on any input.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;

use crate::actor::call::timeouts::Told;
use crate::actor::{
    AnyRef, AskFault, DeadLetterReason, InboundCall, ReplySink, SendFault, StopKind,
};
use crate::base::time::now;
use crate::remote::NodeId;
use crate::remote::call::control::GRAIN_SERVICE;
use crate::remote::call::error_code::{fault_frame, fault_of};
use crate::remote::call::outbound::PeerSink;
use crate::remote::compat::method_map::form_of;
use crate::remote::compat::registry::wire_methods;
use crate::remote::core::Core;
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::{Frame, Header, Kind, frame};
use crate::remote::proto::handshake::{GRAIN_CONTROL, REPLY_FAULTS};
use crate::remote::proto::protocols::{self, Found};
use crate::remote::streams::Readers;
use crate::wire::{AlignedBuffer, MethodId, stable_id};

/// The size of the per-stream actor cache. Misses use the node's export table.
const REMEMBERED_ACTORS: usize = 1024;

/// Handles the frames of one stream.
pub(crate) struct Inbound {
    core: Arc<Core>,
    peer: Arc<Peer>,
    from: NodeId,
    actors: HashMap<u64, AnyRef>,
    /// The most recent target, since messages tend to arrive in bursts.
    last: Option<(u64, AnyRef)>,
    /// Streams of this node whose readers pull over this lane.
    readers: Readers,
}

impl Inbound {
    pub(crate) fn new(core: Arc<Core>, peer: Arc<Peer>, from: NodeId) -> Self {
        Self {
            core,
            peer,
            from,
            actors: HashMap::new(),
            last: None,
            readers: Readers::default(),
        }
    }

    /// Handles a frame. An error describes a protocol violation, which is fatal to the connection.
    pub(crate) fn frame(&mut self, frame: Frame) -> Result<(), String> {
        match frame.header.kind {
            Kind::Call => self.call(frame),
            Kind::GrainCall => self.grain_call(frame),
            Kind::Reply | Kind::Fault | Kind::Found | Kind::Pong => self.answer(frame),
            Kind::Lookup => self.lookup(&frame),
            Kind::Stop => self.stop(&frame.header),
            Kind::Pull => self.pull(&frame.header),
            Kind::Ping => self.control(&frame.header, Kind::Pong, 0, &[]),
            Kind::Gossip => self
                .core
                .gossip_arrived(self.from.addr, Bytes::copy_from_slice(frame.body())),
            Kind::Goodbye => {
                tracing::debug!(peer = %self.from, why = %frame.text(), "peer is closing the connection")
            }
            Kind::Protocols => match protocols::decode(frame.body()) {
                Some(list) => self.core.heard(&self.peer, |theirs| theirs.announced(list)),
                None => return Err("malformed protocol list".to_owned()),
            },
            Kind::Hello | Kind::Welcome | Kind::Refuse | Kind::Confirm => {
                return Err(format!(
                    "unexpected {:?} frame after the handshake",
                    frame.header.kind
                ));
            }
        }
        Ok(())
    }

    /// Handles a frame that exceeds the size limit.
    pub(crate) fn oversized(&self, header: &Header) {
        let fault = SendFault::TooLarge {
            bytes: header.body_bytes(),
            limit: self.core.options.message_bytes,
        };
        if header.kind == Kind::Reply {
            if header.incarnation == self.core.id.incarnation
                && let Some(Waiting::Reply(reply)) = self.peer.answered(header.correlation)
            {
                reply.complete(Err(AskFault::reply_not_sent(fault)));
            }
        } else if let Some(sink) = self.sink(header, header.target) {
            sink.fault(fault.into());
        } else {
            self.core
                .messages_lost(self.from.addr, 1, DeadLetterReason::Refused);
        }
    }

    fn sink(&self, header: &Header, lane_key: u64) -> Option<Box<dyn ReplySink>> {
        if header.correlation == 0 {
            return None;
        }
        let peer = Arc::clone(&self.peer);
        Some(Box::new(PeerSink {
            peer,
            from: self.from,
            correlation: header.correlation,
            lane_key,
        }))
    }

    fn inbound_call(&self, frame: Frame) -> InboundCall {
        let header = frame.header;
        let asked = header.correlation != 0 && header.timeout_ms != 0;
        let waits = Duration::from_millis(u64::from(header.timeout_ms));
        InboundCall {
            method: MethodId(header.method),
            fingerprint: header.fingerprint,
            body: frame.into_body(),
            form: form_of(header.code),
            hops: header.hops,
            sink: self.sink(&header, header.target),
            deadline: asked.then(|| now() + waits),
        }
    }

    fn call(&mut self, frame: Frame) {
        let header = frame.header;
        let call = self.inbound_call(frame);
        if header.target == GRAIN_SERVICE && header.incarnation == self.core.id.incarnation {
            return match self.core.grain_handler() {
                Some(grains) => grains.control(self.from, call),
                None => self.undelivered(call, SendFault::NoGrains),
            };
        }
        if call.method == super::watch::WATCH {
            let actor = self.actor(&header).cloned();
            return self
                .core
                .watches
                .serve(Arc::clone(&self.peer), actor.as_ref(), call);
        }
        let Some(actor) = self.actor(&header) else {
            return self.undelivered(call, SendFault::NoSuchActor);
        };
        if let Err((fault, call)) = actor.deliver_inbound(call) {
            if fault == SendFault::Stopped {
                self.last = None;
                self.actors.remove(&header.target);
                self.core.forget_export(header.target);
            }
            self.undelivered(call, fault);
        }
    }

    /// Returns the frame's target if this incarnation exported it and it is still running.
    fn actor(&mut self, header: &Header) -> Option<&AnyRef> {
        if header.incarnation != self.core.id.incarnation {
            return None;
        }
        if self
            .last
            .as_ref()
            .is_none_or(|(uid, _)| *uid != header.target)
        {
            let known = self.actors.get(&header.target).cloned();
            let actor = known.or_else(|| self.remember(header.target))?;
            self.last = Some((header.target, actor));
        }
        self.last.as_ref().map(|(_, actor)| actor)
    }

    fn remember(&mut self, uid: u64) -> Option<AnyRef> {
        let actor = self.core.export(uid)?;
        if self.actors.len() >= REMEMBERED_ACTORS {
            self.actors.clear();
        }
        self.actors.insert(uid, actor.clone());
        Some(actor)
    }

    fn undelivered(&self, call: InboundCall, fault: SendFault) {
        if call.sink.is_some() {
            call.refuse(fault.into());
        } else {
            self.core
                .messages_lost(self.from.addr, 1, DeadLetterReason::Refused);
        }
    }

    fn grain_call(&self, frame: Frame) {
        let header = frame.header;
        let Some(grains) = self.core.grain_handler() else {
            // A caller that tracks hosts is out of date, as just after a restart at the same address.
            let tracks_hosts = self.peer.features.load(Ordering::Relaxed) & GRAIN_CONTROL != 0;
            let fault = if tracks_hosts {
                SendFault::GrainMoving
            } else {
                SendFault::NoGrains
            };
            return self.undelivered(self.inbound_call(frame), fault);
        };
        let key = frame.clone();
        grains.call(
            self.from,
            header.target,
            key.key(),
            self.inbound_call(frame),
        );
    }

    fn stop(&mut self, header: &Header) {
        let how = StopKind::from_code(header.code);
        // Peers cannot stop an actor that is exposed only through a protocol.
        if let Some(actor) = self
            .actor(header)
            .filter(|actor| actor.remote_name().is_some())
        {
            actor.stop(how);
        }
    }

    fn pull(&mut self, header: &Header) {
        let sink = self.sink(header, header.target);
        if header.incarnation == self.core.id.incarnation {
            self.readers.order(&self.core.streams, header, sink);
        } else if let Some(sink) = sink {
            sink.fault(SendFault::NoSuchActor.into());
        }
    }

    fn answer(&self, frame: Frame) {
        let header = &frame.header;
        // Ignore replies to an earlier incarnation of this node.
        if header.incarnation != self.core.id.incarnation {
            return;
        }
        match self.peer.answered(header.correlation) {
            Some(Waiting::Reply(reply)) => {
                // Deserialization may run user code.
                let completed = catch_unwind(AssertUnwindSafe(|| match header.kind {
                    Kind::Reply => self.peer.within(|| reply.complete(Ok(frame.body()))),
                    _ => reply.complete(Err(self.fault_of(&frame))),
                }));
                if completed.is_err() {
                    tracing::error!(peer = %self.from, "panic while deserializing a reply");
                }
            }
            // The caller may have canceled.
            Some(Waiting::Control(sender)) => drop(sender.send(Ok((self.from, frame)))),
            None => {}
        }
    }

    fn fault_of(&self, frame: &Frame) -> AskFault {
        let is_exact = self.peer.features.load(Ordering::Relaxed) & REPLY_FAULTS != 0;
        match fault_of(frame) {
            AskFault::NotSent(fault @ SendFault::TooLarge { .. }) if !is_exact => {
                AskFault::Refused(fault.to_string().into())
            }
            fault => fault,
        }
    }

    fn lookup(&self, frame: &Frame) {
        let header = &frame.header;
        let name = String::from_utf8_lossy(frame.key());
        let Some(actor) = self.core.find(&name) else {
            return self.fault(header, SendFault::NoSuchActor.into());
        };
        // `target` is the requested protocol. On a mismatch, the reply names the actual one.
        let mut protocols = actor.remote_protocols().into_iter();
        let wanted = protocols.find(|protocol| stable_id(protocol.name) == header.target);
        let (protocol, methods, timeouts) = match (wanted, actor.remote_name()) {
            (Some(protocol), _) => {
                let timeouts = (protocol.timeouts)().told();
                (protocol.name, (protocol.methods)(), timeouts)
            }
            // A caller with the actor's type already knows the timeouts.
            (None, Some(name)) => (name, actor.methods(), Told::default()),
            (None, None) => return self.fault(header, SendFault::NotRemote.into()),
        };
        // Already announced, unless the system had a different node when the actor was named.
        self.core.serve_actor(&actor);
        let uid = actor.uid();
        let found = Found {
            protocol: protocol.to_owned(),
            methods: wire_methods(&methods).collect(),
            timeouts: timeouts.0,
            path: actor.path().to_string(),
        };
        self.core.add_export(actor);
        self.control(header, Kind::Found, uid, &found.encode());
    }

    fn fault(&self, request: &Header, fault: AskFault) {
        self.send(&fault_frame(
            self.reply_header(request, Kind::Fault),
            &fault,
        ));
    }

    fn control(&self, request: &Header, kind: Kind, target: u64, body: &[u8]) {
        let header = Header {
            target,
            ..self.reply_header(request, kind)
        };
        self.send(&frame(header, &[], body));
    }

    fn reply_header(&self, request: &Header, kind: Kind) -> Header {
        Header {
            correlation: request.correlation,
            incarnation: self.from.incarnation,
            ..Header::new(kind)
        }
    }

    fn send(&self, frame: &[u8]) {
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(frame);
        self.peer.answer(None, &mut buffer);
    }
}
