//! Handles incoming frames. This code must not panic or block on any input.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::actor::call::origin::Origin;
use crate::actor::call::timeouts::Told;
use crate::actor::{
    AnyRef, AskFault, DeadLetter, DeadLetterReason, InboundCall, SendFault, StopKind, WhenFull,
};
use crate::base::text::Sanitized;
use crate::base::time::now;
use crate::remote::authorize::Permissions;
use crate::remote::call::caller::Caller;
use crate::remote::call::control::GRAIN_SERVICE;
use crate::remote::call::error_code::{fault_frame, fault_of};
use crate::remote::call::kind;
use crate::remote::call::recent_grain::RecentGrain;
use crate::remote::compat::method_map::form_of;
use crate::remote::compat::registry::wire_methods;
use crate::remote::core::{Core, UNKNOWN_METHOD};
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::{
    COMMITTED, FROM_SERVICE, Frame, HAS_KIND, Header, Kind, NODE_SERVICE, frame,
};
use crate::remote::proto::protocols;
use crate::remote::proto::protocols::Found;
use crate::remote::refs::grain::STOP;
use crate::remote::streams::Readers;
use crate::remote::{COMMAND, NodeId};
use crate::wire::{AlignedBuffer, KindId, MethodId, stable_id};

/// The size of the per-stream actor cache. Misses use the node's export table.
const REMEMBERED_ACTORS: usize = 1024;

/// The mean distance between the calls that are charged to the backlog.
const SAMPLE_BYTES: usize = 256 * 1024;
/// The approximate memory of a queued call, without its body.
const CALL_OVERHEAD: usize = 256;

/// Handles the frames of one stream.
pub(crate) struct Inbound {
    core: Arc<Core>,
    peer: Arc<Peer>,
    from: NodeId,
    caller: Arc<Caller>,
    /// The bytes since the last sampled call, and the count at which the next one is sampled.
    unsampled: (usize, usize),
    actors: HashMap<u64, AnyRef>,
    /// The most recent target, since messages tend to arrive in bursts.
    last: Option<(u64, AnyRef)>,
    recent_grain: RecentGrain,
    /// Streams of this node whose readers pull over this lane.
    readers: Readers,
}

impl Inbound {
    pub(in crate::remote) fn new(core: Arc<Core>, caller: Arc<Caller>) -> Self {
        Self {
            core,
            peer: Arc::clone(&caller.peer),
            from: caller.node,
            caller,
            unsampled: (0, SAMPLE_BYTES),
            actors: HashMap::new(),
            last: None,
            recent_grain: RecentGrain::default(),
            readers: Readers::default(),
        }
    }

    /// Handles a frame. An error describes a protocol violation, which is fatal to the connection.
    pub(crate) fn frame(&mut self, frame: Frame, context: Option<Frame>) -> Result<(), String> {
        let header = frame.header;
        if !self.caller.permissions.contains(required(&header)) {
            self.deny(&header);
            return Ok(());
        }
        match header.kind {
            Kind::Call | Kind::GrainCall => self.receive(frame, context)?,
            Kind::Cancel => self
                .caller
                .update(header.correlation, |status| status.canceled = Some(now())),
            Kind::Flow if header.code == 0 => self.peer.flow.resume(header.target),
            Kind::Flow => self.peer.flow.pause(header.target),
            Kind::Reply | Kind::Fault | Kind::Found | Kind::Pong => self.answer(frame),
            Kind::Lookup => self.lookup(&frame),
            Kind::Stop => self.stop(&frame.header),
            Kind::Pull => self.pull(&frame.header),
            Kind::Ping => self.control(&frame.header, Kind::Pong, 0, &[]),
            Kind::Gossip => self
                .core
                .gossip_arrived(self.from.addr, Bytes::copy_from_slice(frame.body())),
            Kind::Goodbye => {
                tracing::debug!(peer = %self.from, why = %Sanitized(&frame.text()), "peer is closing the connection")
            }
            Kind::Protocols => match protocols::decode(frame.body()) {
                Some(list) => self.core.heard(&self.peer, |theirs| theirs.announced(list)),
                None => return Err("malformed protocol list".to_owned()),
            },
            Kind::Context
            | Kind::Compressed
            | Kind::Bulk
            | Kind::Hello
            | Kind::Welcome
            | Kind::Refuse
            | Kind::Confirm => {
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
                && let Some(Waiting::Reply(reply) | Waiting::Actor(reply, _)) =
                    self.peer.answered(header.correlation)
            {
                reply.complete(Err(AskFault::reply_not_sent(fault)));
            }
        } else if let Some(sink) = self.caller.sink(header.correlation, header.target) {
            sink.fault(fault.into());
        } else {
            self.core
                .messages_lost(self.from.addr, 1, DeadLetterReason::Refused);
        }
    }

    fn deny(&self, header: &Header) {
        tracing::debug!(peer = %self.from, kind = ?header.kind, "permission denied");
        self.core.stats.denied();
        if header.correlation != 0 {
            self.fault(header, SendFault::Unauthorized.into());
        }
    }

    fn receive(&mut self, frame: Frame, context: Option<Frame>) -> Result<(), String> {
        let header = frame.header;
        let key = frame.ordering_key();
        let grain_key = smallvec::SmallVec::<u8, 32>::from(frame.key());
        let size = frame.bytes.len() + context.as_ref().map_or(0, |context| context.bytes.len());
        let has_timeout = header.correlation != 0 && header.timeout_ms != 0;
        let mut call = InboundCall {
            method: MethodId(header.method),
            fingerprint: header.fingerprint,
            body: frame.into_body(),
            form: form_of(header.code & !(FROM_SERVICE | HAS_KIND | COMMITTED)),
            hops: header.hops,
            sink: self.caller.sink(header.correlation, key),
            deadline: has_timeout.then(|| now() + Duration::from_millis(header.timeout_ms.into())),
            when_full: WhenFull::Report,
            origin: self.origin(&header),
            checks_arguments: false,
            is_idempotent: false,
            is_committed: header.code & COMMITTED != 0,
            extras: None,
        };
        if header.code & HAS_KIND != 0
            && let Err(fault) = self.read_kind(&mut call)
        {
            self.undelivered(call, fault);
            return Ok(());
        }
        if let Some(context) = context {
            let Some(admitted) = self.apply_context(&context, &header, call)? else {
                return Ok(());
            };
            call = admitted;
        }
        self.unsampled.0 += size + CALL_OVERHEAD;
        if self.unsampled.0 >= self.unsampled.1 {
            self.peer.charge(&mut call, key, self.unsampled.0);
            // A fixed distance could always skip the same actor.
            self.unsampled = (
                0,
                usize::try_from(self.core.jitter()).unwrap_or(0) % (2 * SAMPLE_BYTES),
            );
        }
        loop {
            let full = if header.kind == Kind::Call {
                self.call(&header, call)
            } else {
                self.grain_call(KindId(header.target), &grain_key, call)
            };
            let Some(full) = full else { return Ok(()) };
            call = full;
            call.when_full = WhenFull::Accept;
            self.peer.charge(&mut call, key, 0);
        }
    }

    /// Moves a call's kind out of its body. Fails if the kind is malformed, or if the peer may not send it.
    #[inline(never)]
    fn read_kind(&self, call: &mut InboundCall) -> Result<(), AskFault> {
        let kind = kind::decode(&mut call.body, call.method, call.form)
            .map_err(|malformed| AskFault::Decode(malformed.to_string().into()))?;
        // A datacenter that shares the store also claims the due records of this one's grains.
        let is_trusted = self.caller.permissions == Permissions::MEMBER
            || (kind.is_wake() && self.peer.is_foreign());
        if kind.is_only_for_members() && !is_trusted {
            tracing::debug!(peer = %self.from, "call refused: only a member may send its kind");
            self.core.stats.denied();
            return Err(SendFault::Unauthorized.into());
        }
        call.set_kind(kind);
        Ok(())
    }

    /// Returns the origin of a call that names no caller.
    fn origin(&self, header: &Header) -> Origin {
        match self.caller.identity.clone().into_origin() {
            Origin::Named(peer) => Origin::Peer(peer),
            _ if header.code & FROM_SERVICE != 0 => Origin::Service,
            _ => Origin::Unknown,
        }
    }

    /// Returns the call unless its caller cannot be passed on, it is a duplicate, or its sender has been superseded.
    fn apply_context(
        &self,
        context: &Frame,
        header: &Header,
        mut call: InboundCall,
    ) -> Result<Option<InboundCall>, String> {
        let mut body = self.peer.read_context(context, &mut call)?;
        // A request to the node or a watch reaches no handler, and has the permissions of the peer.
        let is_for_node = header.kind == Kind::Call
            && (header.target == NODE_SERVICE || call.method == super::watch::WATCH);
        if !is_for_node && !body.set_origin(&mut call, self.caller.permissions) {
            tracing::debug!(peer = %self.from, "call for a user refused: the peer lacks `DELEGATE`");
            self.core.stats.denied();
            self.undelivered(call, SendFault::Unauthorized);
            return Ok(None);
        }
        // A transaction passes its context on to other calls.
        if let Some(client) = body.client
            && !call.kind().is_transaction()
        {
            self.caller
                .add_requester(header.correlation, client, &mut call);
        }
        if let Some(epoch) = body.epoch {
            if self.caller.permissions == Permissions::MEMBER {
                if !self.core.epochs.observe(epoch) {
                    self.undelivered(call, SendFault::NoQuorum);
                    return Ok(None);
                }
            } else if let Some(datacenter) = self.peer.datacenter() {
                self.core.check_foreign_epoch(&datacenter, epoch);
            }
        }
        Ok(match body.sequence {
            Some(sequence) => self.core.sessions.admit(&self.caller, sequence, call),
            None => Some(call),
        })
    }

    /// Returns the call if the actor's mailbox reported backpressure.
    fn call(&mut self, header: &Header, call: InboundCall) -> Option<InboundCall> {
        if header.target == NODE_SERVICE {
            self.core.services.serve(&self.caller, call);
        } else if header.target == GRAIN_SERVICE && header.incarnation == self.core.id.incarnation {
            match self.core.grain_handler() {
                Some(grains) => grains.control(self.from, call),
                None => self.undelivered(call, SendFault::NoGrains),
            }
        } else if call.method == super::watch::WATCH {
            let actor = self.core.export(header.target).filter(|actor| {
                header.incarnation == self.core.id.incarnation && self.caller.may_see(actor)
            });
            self.core
                .watches
                .serve(Arc::clone(&self.peer), actor.as_ref(), call);
        } else if let Some(fault) = self.refusal(header, &call) {
            self.undelivered(call, fault);
        } else if let Some(actor) = self.actor(header) {
            let (fault, call) = actor.deliver_inbound(call).err()?;
            if fault == SendFault::Backpressure {
                return Some(call);
            }
            let actor = actor.clone();
            if fault == SendFault::Stopped {
                // The export stays until the next sweep, for later dead letters and watches.
                self.last = None;
                self.actors.remove(&header.target);
            }
            self.rejected_by(&actor, call, fault);
        } else {
            self.undelivered(call, SendFault::NoSuchActor);
        }
        None
    }

    /// Applies the policy to a call to an actor, and returns the fault if it must not be delivered.
    fn refusal(&mut self, header: &Header, call: &InboundCall) -> Option<SendFault> {
        if !call.origin.is_peer() {
            return None;
        }
        let actor = self.actor(header).cloned();
        match actor {
            Some(actor) => {
                (!self.core.permits_actor(call, &actor)).then_some(SendFault::Unauthorized)
            }
            // A second lookup must not find an actor that was exported in the meantime.
            None => Some(SendFault::NoSuchActor),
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
        let actor = self
            .core
            .export(uid)
            .filter(|actor| actor.uid() == uid && self.caller.may_see(actor))?;
        if self.actors.len() >= REMEMBERED_ACTORS {
            self.actors.clear();
        }
        self.actors.insert(uid, actor.clone());
        Some(actor)
    }

    fn rejected_by(&self, actor: &AnyRef, call: InboundCall, fault: SendFault) {
        if call.sink.is_some() {
            return call.refuse(fault.into());
        }
        let reason = match fault {
            SendFault::Stopped => DeadLetterReason::Stopped,
            _ => DeadLetterReason::Refused,
        };
        let method = actor
            .interface()
            .method_name
            .and_then(|name| name(call.method));
        let method = method.unwrap_or(UNKNOWN_METHOD);
        self.core.stats.messages_lost(1);
        if reason == DeadLetterReason::Stopped {
            let dropped = self.core.system().dropped();
            dropped.add_refused(&|| actor.path().to_string());
        }
        let letter = DeadLetter::new(actor.path(), actor.uid(), method, reason);
        self.core.system().note_dead_letter(letter);
    }

    fn undelivered(&self, call: InboundCall, fault: impl Into<AskFault>) {
        if call.sink.is_some() {
            call.refuse(fault.into());
        } else {
            self.core
                .messages_lost(self.from.addr, 1, DeadLetterReason::Refused);
        }
    }

    fn grain_call(
        &mut self,
        kind: KindId,
        key: &[u8],
        mut call: InboundCall,
    ) -> Option<InboundCall> {
        // The sender has `MANAGE`. The host refuses a command that still comes from a peer.
        if call.method == COMMAND && self.caller.permissions != Permissions::MEMBER {
            call.origin = Origin::Unknown;
        }
        if let Some(grains) = self.core.grain_handler() {
            return self
                .recent_grain
                .call(&**grains, self.from, kind, key, call);
        }
        // A caller that tracks hosts is out of date, as just after a restart at the same address.
        self.undelivered(call, SendFault::GrainMoving);
        None
    }

    fn stop(&mut self, header: &Header) {
        let how = StopKind::from_code(header.code);
        // Peers cannot stop an actor that is exposed only through a protocol.
        if let Some(actor) = self
            .actor(header)
            .filter(|actor| actor.remote_name().is_some())
        {
            match actor.base().delegate() {
                Some(pool) => pool.stop(how),
                None => actor.stop(how),
            }
        }
    }

    fn pull(&mut self, header: &Header) {
        let sink = self.caller.sink(header.correlation, header.target);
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
            Some(Waiting::Reply(reply) | Waiting::Actor(reply, _)) => {
                // Deserialization may run user code.
                let completed = catch_unwind(AssertUnwindSafe(|| match header.kind {
                    Kind::Reply => self.peer.within(|| reply.complete(Ok(frame.body()))),
                    _ => reply.complete(Err(fault_of(&frame))),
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

    fn lookup(&self, frame: &Frame) {
        let header = &frame.header;
        let name = String::from_utf8_lossy(frame.key());
        let Some(actor) = self
            .core
            .find(&name)
            .filter(|actor| self.caller.may_see(actor))
        else {
            return self.fault(header, SendFault::NoSuchActor.into());
        };
        let Some(found) = self.core.describe(&actor, header.target) else {
            return self.fault(header, SendFault::NotRemote.into());
        };
        let uid = actor.uid();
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
        self.peer.answer(None, Kind::Pong, &mut buffer);
    }
}

impl Core {
    /// Describes an actor by the protocol with ID `wanted`, or else by its own, if it is remote.
    pub(in crate::remote) fn describe(&self, actor: &AnyRef, wanted: u64) -> Option<Found> {
        let mut protocols = actor.remote_protocols().into_iter();
        let wanted = protocols.find(|protocol| stable_id(protocol.name) == wanted);
        let (protocol, methods, timeouts) = match (wanted, actor.remote_name()) {
            (Some(protocol), _) => {
                let timeouts = (protocol.timeouts)().told();
                (protocol.name, (protocol.methods)(), timeouts)
            }
            // A caller with the actor's type already knows the timeouts.
            (None, Some(name)) => (name, actor.methods(), Told::default()),
            (None, None) => return None,
        };
        // Already announced, unless the system had a different node when the actor was named.
        self.serve_actor(actor);
        Some(Found {
            protocol: protocol.to_owned(),
            methods: wire_methods(&methods).collect(),
            timeouts: timeouts.0,
            path: actor.path().to_string(),
        })
    }
}

fn required(header: &Header) -> Permissions {
    match (header.kind, header.target) {
        (Kind::Gossip, _) | (Kind::Call, GRAIN_SERVICE) => Permissions::MEMBER,
        // Each request has its own requirement.
        (Kind::Call, NODE_SERVICE) => Permissions::NONE,
        (Kind::GrainCall, _) if [STOP.0, COMMAND.0].contains(&header.method) => Permissions::MANAGE,
        (Kind::Call | Kind::GrainCall | Kind::Lookup | Kind::Pull, _) => Permissions::CALL,
        (Kind::Stop, _) => Permissions::MANAGE,
        _ => Permissions::NONE,
    }
}
