//! Tests for the internal APIs: grain calls, forwarding and gossip.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::proto::frame::{Frame, HAS_KIND, Header, Kind, frame};
use super::*;
use crate::actor::call::kind::{CallKey, CallKind, NO_HANDLER};
use crate::actor::{
    ActorPath, ActorRef, AskError, AskFault, Call, InboundCall, MethodInfo, Outbound, PendingReply,
    Protocol, RefTarget, RejectedCall, RemoteYes, Reply, SendFault, Signal, StopKind, Unsent,
    WireProtocol, send_call,
};
use crate::base::{limits, time};
use crate::remote::call::caller::Caller;
use crate::remote::call::inbound::Inbound;
use crate::remote::call::retry::RetryOnce;
use crate::remote::compat::method_map::{Mapping, MethodMap};
use crate::system::ActorSystem;
use crate::wire::{AlignedBuffer, Arguments, Encoding, KindId, Method, MethodId, Wire};

const SAY: &str = "say";
const METHOD: &Method = &Method::new(MethodId::of(SAY), SAY, Arguments::new(&["text"]));
const DEADLINE: Duration = Duration::from_secs(20);

enum Echo {
    Say { text: String, reply: Reply<String> },
    Signal(Signal),
    Inbound(Box<InboundCall>),
}

impl Protocol for Echo {
    fn method(&self) -> &'static str {
        SAY
    }

    fn from_signal(signal: Signal) -> Self {
        Self::Signal(signal)
    }

    fn signal(&self) -> Option<&Signal> {
        match self {
            Self::Signal(signal) => Some(signal),
            Self::Say { .. } | Self::Inbound(_) => None,
        }
    }

    fn from_inbound(call: Box<InboundCall>) -> Self {
        Self::Inbound(call)
    }

    fn into_inbound(self) -> Result<Box<InboundCall>, Self> {
        match self {
            Self::Inbound(call) => Ok(call),
            other @ (Self::Say { .. } | Self::Signal(_)) => Err(other),
        }
    }
}

impl WireProtocol for Echo {
    type Remoting = RemoteYes;
    const NAME: &'static str = "test.Echo";

    fn methods() -> Vec<MethodInfo> {
        vec![MethodInfo::new::<RemoteYes, (String,), String, Infallible>(
            METHOD,
        )]
    }

    fn encode(self, out: &mut dyn Outbound) -> Result<(), Unsent<Self>> {
        match self {
            Self::Say { text, reply } => {
                let sent = send_call::<RemoteYes, _, _, _>(out, METHOD, (text,), reply);
                sent.map_err(|Unsent { fault, message }| {
                    let ((text,), reply) = message;
                    let message = Self::Say { text, reply };
                    Unsent { fault, message }
                })
            }
            local => Err(crate::actor::local_only(local)),
        }
    }

    fn decode(call: InboundCall) -> Result<Self, RejectedCall> {
        let ((text,), reply) = call.open::<RemoteYes, (String,), String, Infallible>(METHOD)?;
        Ok(Self::Say { text, reply })
    }
}

/// Replies with the call's metadata.
struct Host;

impl InboundGrain for Host {
    fn call(&self, _: NodeId, kind: KindId, key: &[u8], call: InboundCall) -> Option<InboundCall> {
        let hops = call.hops;
        match Echo::decode(call) {
            Ok(Echo::Say { text, reply }) => {
                reply.send(Ok(format!(
                    "{text} {} {} {hops}",
                    kind.0,
                    String::from_utf8_lossy(key)
                )));
            }
            Ok(_) => {}
            Err(rejected) => rejected.reject(),
        }
        None
    }
}

/// Forwards every call.
struct Forwarder {
    remote: Remote,
    to: SocketAddr,
}

impl InboundGrain for Forwarder {
    fn call(&self, _: NodeId, kind: KindId, key: &[u8], call: InboundCall) -> Option<InboundCall> {
        if let Err((fault, call)) = self.remote.forward(self.to, kind, key, call) {
            call.refuse(fault.into());
        }
        None
    }
}

struct GrainTarget {
    remote: Remote,
    to: SocketAddr,
    key: Vec<u8>,
}

impl RefTarget<Echo> for GrainTarget {
    fn deliver(&self, message: Echo) -> Result<(), Unsent<Echo>> {
        let mut message = Some(message);
        let sent = self.remote.send(
            self.to,
            Target::Grain {
                is_accepted: false,
                kind: KindId(7),
                key: &self.key,
                hops: 0,
            },
            &mut message,
        );
        crate::actor::cell::message::with_message(sent, &mut message)
    }

    fn path(&self) -> ActorPath {
        ActorPath::new("/grain")
    }

    fn identity(&self) -> u64 {
        1
    }

    fn stop(&self, _: StopKind) {}
}

pub(super) async fn node() -> Remote {
    start(Remote::builder()).await
}

async fn start(builder: RemoteBuilder) -> Remote {
    let system = ActorSystem::new("node").unwrap();
    let identity = Identity::development("a phrase for tests").unwrap();
    builder
        .bind("127.0.0.1:0")
        .identity(identity)
        .start(&system)
        .await
        .unwrap()
}

async fn soon<F: Future>(future: F) -> F::Output {
    time::within(DEADLINE, future).await.expect("in time")
}

fn grain(from: &Remote, to: &Remote, key: &[u8]) -> ActorRef<Echo> {
    ActorRef::from_target(Arc::new(GrainTarget {
        remote: from.clone(),
        to: to.local_addr(),
        key: key.to_vec(),
    }))
}

async fn say(target: &ActorRef<Echo>, text: &str) -> Result<String, AskError> {
    let message = Echo::Say {
        text: text.to_owned(),
        reply: Reply::none(),
    };
    let call = Call::new(target, message, |message| match message {
        Echo::Say { reply, .. } => Some(reply),
        Echo::Signal(_) | Echo::Inbound(_) => None,
    });
    soon(call.into_future()).await
}

#[tokio::test]
async fn calls_reach_grains_and_are_forwarded() {
    let a = node().await;
    let b = node().await;
    let c = node().await;
    c.set_grain_handler(Arc::new(Host));
    b.set_grain_handler(Arc::new(Forwarder {
        remote: b.clone(),
        to: c.local_addr(),
    }));
    let direct = grain(&a, &c, b"LH400");
    assert_eq!(
        say(&direct, "hello").await,
        Ok("hello 7 LH400 0".to_owned())
    );
    let relayed = grain(&a, &b, b"LH401");
    assert_eq!(
        say(&relayed, "hello").await,
        Ok("hello 7 LH401 1".to_owned())
    );
    let nobody = grain(&c, &a, b"LH402");
    assert_eq!(
        say(&nobody, "hello").await,
        Err(AskError::NotSent(SendFault::GrainMoving))
    );
    let long = grain(&a, &c, &[7; limits::GRAIN_KEY_BYTES + 1]);
    assert!(matches!(
        say(&long, "hello").await,
        Err(AskError::NotSent(SendFault::TooLarge { .. }))
    ));
}

#[tokio::test]
async fn forwarding_loops_terminate() {
    let a = node().await;
    let b = node().await;
    let c = node().await;
    b.set_grain_handler(Arc::new(Forwarder {
        remote: b.clone(),
        to: c.local_addr(),
    }));
    c.set_grain_handler(Arc::new(Forwarder {
        remote: c.clone(),
        to: b.local_addr(),
    }));
    let cycle = say(&grain(&a, &b, b"LH400"), "hello").await;
    assert!(
        matches!(&cycle, Err(AskError::Unreachable(why)) if why.contains("forwarding limit")),
        "{cycle:?}"
    );
}

/// Keeps the calls for the test.
struct Keeper(flume::Sender<InboundCall>);

impl InboundGrain for Keeper {
    fn call(&self, _: NodeId, _: KindId, _: &[u8], call: InboundCall) -> Option<InboundCall> {
        self.0.send(call).unwrap();
        None
    }
}

#[tokio::test]
async fn expired_call_is_not_forwarded() {
    let hurried = Remote::builder().ask_timeout(Duration::from_millis(20));
    let a = start(hurried).await;
    let b = node().await;
    let c = node().await;
    let (sender, kept) = flume::bounded(1);
    b.set_grain_handler(Arc::new(Keeper(sender)));
    // Connect first so that dialing does not consume the ask's timeout.
    soon(async { while a.ping(b.local_addr()).await.is_err() {} }).await;
    let answer = say(&grain(&a, &b, b"LH400"), "hello").await;
    assert_eq!(answer, Err(AskError::Timeout));
    let call = soon(kept.recv_async()).await.unwrap();
    soon(async {
        while !call.is_late() {
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert!(b.forward(c.local_addr(), KindId(7), b"LH400", call).is_ok());
    assert_eq!(b.stats().asks_late, 1);
    assert_eq!(c.stats().messages_received, 0);
}

#[tokio::test]
async fn backlog_limit_applies_to_calls_on_the_control_lane() {
    let limited = Remote::builder().backlog_limit(16 << 20);
    let a = node().await;
    let b = start(limited).await;
    let (sender, calls) = flume::unbounded();
    b.set_grain_handler(Arc::new(Keeper(sender)));
    soon(a.ping(b.local_addr())).await.unwrap();
    let tell = frame(Header::new(Kind::GrainCall), b"key", &vec![0; 32 << 10]);
    let mut unhandled = Vec::new();
    // The receiver stops reading at half of its limit, which is 256 of these calls.
    for sent in 0..512 {
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(&tell);
        assert!(a.core.peer(b.local_addr()).request(None, &mut buffer, None));
        let wait = Duration::from_millis(if sent < 200 { 20_000 } else { 200 });
        match time::within(wait, calls.recv_async()).await {
            Some(call) => unhandled.push(call),
            None => break,
        }
    }
    assert!((200..300).contains(&unhandled.len()), "{}", unhandled.len());
    drop(unhandled);
    soon(calls.recv_async()).await.unwrap();
}

#[tokio::test]
async fn unforwardable_call_is_returned() {
    let a = node().await;
    let b = node().await;
    let _known = a.core.peer(b.local_addr());
    soon(a.shutdown()).await;
    let call = InboundCall::plain(MethodId::of(SAY), Bytes::new());
    let (fault, call) = a
        .forward(b.local_addr(), KindId(7), b"LH400", call)
        .expect_err("it is shut down");
    assert!(matches!(fault, SendFault::Unreachable(_)), "{fault}");
    assert_eq!(call.method, MethodId::of(SAY));
}

#[tokio::test]
async fn reply_belongs_to_incarnation_of_its_connection() {
    let a = node().await;
    let b = node().await;
    let peer = a.core.peer(b.local_addr());
    let answer = peer.control_on(peer.lane(None), &frame(Header::new(Kind::Ping), &[], &[]));
    let earlier = NodeId {
        addr: b.local_addr(),
        incarnation: 1,
    };
    // Simulate a reply that was in flight when its sender restarted.
    let header = Header {
        correlation: 1,
        incarnation: a.node().incarnation,
        ..Header::new(Kind::Pong)
    };
    let bytes = Bytes::from(frame(header, &[], &[]));
    let mut connection = Inbound::new(
        Arc::clone(&a.core),
        Arc::new(Caller::new(
            peer,
            earlier,
            Permissions::MEMBER,
            crate::actor::Caller::INTERNAL,
        )),
    );
    assert_eq!(connection.frame(Frame { header, bytes }, None), Ok(()));
    let (from, _) = soon(answer).await.unwrap().expect("the first ask");
    assert_eq!(from, earlier);
}

#[tokio::test]
async fn a_lost_relay_fails_the_ask_at_once() {
    let a = node().await;
    let b = node().await;
    let c = node().await;
    let (sender, kept) = flume::bounded(1);
    c.set_grain_handler(Arc::new(Keeper(sender)));
    b.set_grain_handler(Arc::new(Forwarder {
        remote: b.clone(),
        to: c.local_addr(),
    }));
    let target = grain(&a, &b, b"LH400");
    let asking = crate::dispatch::task::spawn(async move { say(&target, "hello").await });
    let _call = soon(kept.recv_async()).await.unwrap();
    soon(c.shutdown()).await;
    let lost = soon(asking).await.unwrap();
    assert!(matches!(lost, Err(AskError::Lost(_))), "{lost:?}");
}

struct Heard(flume::Sender<Result<Vec<u8>, AskFault>>);

impl PendingReply for Heard {
    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        let _ = self.0.send(outcome.map(<[u8]>::to_vec));
    }
}

#[tokio::test]
async fn keyed_call_keeps_the_alias_and_the_resend_of_its_handler() {
    let a = node().await;
    let b = node().await;
    let (sender, kept) = flume::unbounded();
    b.set_grain_handler(Arc::new(Keeper(sender)));
    let peer = a.core.peer(b.local_addr());
    let former = MethodId::of("tell");
    let method_map = MethodMap::Except(Arc::new([Mapping {
        ours: METHOD.id,
        theirs: former,
        form: Encoding::Archived,
    }]));
    let target = Target::Grain {
        is_accepted: false,
        kind: KindId(7),
        key: b"LH1",
        hops: 0,
    };
    let keyed = CallKind::Keyed(Box::new(CallKey::new("k".into())));
    static REPEATABLE: Method = METHOD.idempotent();

    for method in [METHOD, &REPEATABLE] {
        let mut loopback = crate::actor::remoting::loopback::Loopback::new(Encoding::Named);
        loopback.body(method, 0, &mut |_, _| Ok(())).unwrap();
        loopback.commit(Some(Box::new(Heard(flume::unbounded().0))));
        let mut call = loopback.into_call();
        call.set_kind(keyed.clone());
        let message = Echo::Inbound(Box::new(call));
        call::outbound::send(&peer, target, &method_map, message, None).unwrap();

        let received = soon(kept.recv_async()).await.unwrap();
        assert_eq!((received.method, received.kind()), (former, &keyed));
        let has_copy = peer.kept.load(std::sync::atomic::Ordering::Relaxed) > 0;
        assert_eq!(has_copy, method.idempotent);
    }
}

/// Asks a node whose grains take any call, and returns the kind that reaches them or else the fault.
async fn kind_at_grain(from: &Remote, to: &Remote, body: &[u8]) -> Result<CallKind, AskFault> {
    let (sender, kept) = flume::bounded(1);
    to.set_grain_handler(Arc::new(Keeper(sender)));
    let header = Header {
        target: 7,
        method: NO_HANDLER.0,
        code: compat::method_map::form_code(Encoding::Named) | HAS_KIND,
        ..Header::new(Kind::GrainCall)
    };
    let mut call = AlignedBuffer::new();
    call.extend_from_slice(&frame(header, b"LH1", body));
    let (sender, heard) = flume::bounded(1);
    let waiting = peer::Waiting::Reply(Box::new(Heard(sender)));
    let peer = from.core.peer(to.local_addr());
    assert!(peer.request(Some(7), &mut call, Some(waiting)));
    tokio::select! {
        call = soon(kept.recv_async()) => Ok(call.unwrap().kind().clone()),
        outcome = heard.recv_async() => Err(outcome.unwrap().unwrap_err()),
    }
}

#[tokio::test]
async fn peer_is_refused_a_malformed_kind_and_one_that_is_only_for_members() {
    let sender = node().await;
    for permissions in [Permissions::MEMBER, Permissions::CALL | Permissions::MANAGE] {
        let host = || start(Remote::builder().authorize(move |_| permissions));
        for kind in call::kind::tests::kinds() {
            let is_internal = matches!(
                kind,
                CallKind::Preload
                    | CallKind::Stored(_)
                    | CallKind::TaskReport
                    | CallKind::Wake { .. }
                    | CallKind::Save
                    | CallKind::EraseDropped
                    | CallKind::KeepAlive(_)
                    | CallKind::Unsubscribed
            );
            let body = call::kind::tests::encoded(&kind);
            let expected = match is_internal && permissions != Permissions::MEMBER {
                true => Err(SendFault::Unauthorized.into()),
                false => Ok(kind),
            };
            assert_eq!(kind_at_grain(&sender, &host().await, &body).await, expected);
        }
        let malformed = kind_at_grain(&sender, &host().await, &[0xff]).await;
        assert!(
            matches!(malformed, Err(AskFault::Decode(_))),
            "{malformed:?}"
        );
    }
}

#[tokio::test]
async fn ask_with_lost_reply_is_resent() {
    let a = node().await;
    let b = node().await;
    b.set_grain_handler(Arc::new(Host));
    let peer = a.core.peer(b.local_addr());
    let mut body = AlignedBuffer::new();
    ("hello".to_owned(),).encode(&mut body).unwrap();
    let header = Header {
        target: 7,
        method: METHOD.id.0,
        fingerprint: Echo::methods()[0].fingerprint,
        timeout_ms: 1,
        ..Header::new(Kind::GrainCall)
    };
    let mut call = AlignedBuffer::new();
    call.extend_from_slice(&frame(header, b"LH1", body.as_slice()));
    let (sender, heard) = flume::unbounded();
    let lose = || {
        let heard = Box::new(Heard(sender.clone()));
        let asked = RetryOnce::around(heard, &peer, 7, &call);
        asked.complete(Err(AskFault::Lost("it was cut".into())));
    };
    // One disconnect can lose this many at once.
    (0..10_000).for_each(|_| lose());
    for _ in 0..10_000 {
        let answer = soon(heard.recv_async()).await.unwrap().unwrap();
        let answer = <Result<String, Infallible>>::decode(&answer);
        assert_eq!(answer, Ok(Ok("hello 7 LH1 0".to_owned())));
    }
    assert_eq!(peer.kept.load(std::sync::atomic::Ordering::Relaxed), 0);
    soon(a.shutdown()).await;
    lose();
    let lost = soon(heard.recv_async()).await.unwrap();
    assert_eq!(lost, Err(AskFault::Lost("it was cut".into())));
}

#[tokio::test]
async fn gossip_of_any_size_arrives_and_the_oversized_is_dropped() {
    let a = node().await;
    let b = node().await;
    let from = a.gossip();
    let to = b.gossip();
    for size in [10, 1_000, 5_000, limits::REMOTE_GOSSIP_BYTES] {
        let payload = Bytes::from(vec![7; size]);
        from.send(b.local_addr(), &payload);
        let (sender, received) = soon(to.recv.recv_async()).await.unwrap();
        assert_eq!(
            (sender, received),
            (a.local_addr(), payload),
            "{size} bytes"
        );
    }
    from.send(
        b.local_addr(),
        &vec![7; limits::REMOTE_GOSSIP_BYTES + 1].into(),
    );
    assert_eq!(a.stats().gossip_dropped, 1);
    from.send(a.local_addr(), &Bytes::from_static(b"self"));
    assert_eq!(soon(from.recv.recv_async()).await.unwrap().1, "self");
}

/// Advances virtual time in steps, letting tasks run in between.
async fn pass(steps: u32, step: Duration) {
    for _ in 0..steps {
        tokio::time::advance(step).await;
        for _ in 0..10 {
            tokio::task::yield_now().await;
        }
    }
}

#[tokio::test]
async fn departed_peer_is_removed_unless_referenced() {
    let a = node().await;
    let b = node().await;
    soon(b.ping(a.local_addr())).await.unwrap();
    let reference = b.core.peer(a.local_addr());
    soon(a.shutdown()).await;
    soon(async {
        while b.stats().connections > 0 {
            tokio::task::yield_now().await;
        }
    })
    .await;
    tokio::time::pause();
    let quarter = limits::REMOTE_FORGET / 4;
    pass(12, quarter).await;
    assert_eq!(b.stats().peers, 1, "something refers to it");
    assert!(Arc::ptr_eq(&reference, &b.core.peer(a.local_addr())));
    drop(reference);
    pass(2, quarter).await;
    assert_eq!(b.stats().peers, 0);
    // The peer is recreated on demand and not evicted immediately.
    b.core.peer(a.local_addr());
    pass(3, quarter).await;
    assert_eq!(b.stats().peers, 1);
    pass(4, quarter).await;
    assert_eq!(b.stats().peers, 0);
}

#[tokio::test]
async fn a_peer_that_was_forgotten_is_found_again() {
    let a = node().await;
    let b = node().await;
    let target = grain(&b, &a, b"LH400");
    a.set_grain_handler(Arc::new(Host));
    assert!(say(&target, "hello").await.is_ok());
    let connected = b.core.peer(a.local_addr());
    let long = peer::now() + 2 * limits::REMOTE_FORGET;
    assert_eq!(connected.dormant(long), None, "it is connected");
    // Simulate an idle timeout.
    connected.close(&proto::association::Why::from("a test"));
    soon(async {
        while a.stats().connections + b.stats().connections > 0 {
            tokio::task::yield_now().await;
        }
    })
    .await;
    drop(connected);
    soon(async {
        while b.stats().peers > 0 {
            b.core.forget_peers(Duration::ZERO);
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert_eq!(
        say(&target, "again").await,
        Ok("again 7 LH400 0".to_owned())
    );
}

#[tokio::test]
async fn new_peers_are_rejected_when_peer_table_is_full_and_busy() {
    let a = node().await;
    let b = node().await;
    let strangers = |count: usize| {
        let addr =
            |number: usize| SocketAddr::from(([10, 9, 8, 7], u16::try_from(number).unwrap()));
        (1..=count)
            .map(|number| b.core.peer(addr(number)))
            .collect::<Vec<_>>()
    };
    let busy = strangers(limits::REMOTE_PEERS);
    assert_eq!(b.stats().peers, limits::REMOTE_PEERS);
    let refused = soon(a.ping(b.local_addr())).await.unwrap_err();
    assert!(refused.to_string().contains("too many"), "{refused}");
    // Dormant peers are evicted to free capacity.
    drop(busy);
    soon(async {
        while a.ping(b.local_addr()).await.is_err() {
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert_eq!(b.stats().peers, 1);
}

/// Reports each key, and blocks its reader on the key `first` until the channel closes.
struct Blocker(flume::Sender<Vec<u8>>, flume::Receiver<()>);

impl InboundGrain for Blocker {
    fn call(&self, _: NodeId, _: KindId, key: &[u8], _: InboundCall) -> Option<InboundCall> {
        self.0.send(key.to_vec()).unwrap();
        if key == b"first" {
            let _ = tokio::task::block_in_place(|| self.1.recv());
        }
        None
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_connection_waits_for_the_readers_of_the_old_one() {
    let a = node().await;
    let b = node().await;
    let (sender, keys) = flume::unbounded();
    let (release, blocked) = flume::bounded(0);
    b.set_grain_handler(Arc::new(Blocker(sender, blocked)));
    let first = grain(&a, &b, b"first");
    let disconnect = async {
        keys.recv_async().await.unwrap();
        a.core.peer(b.local_addr()).connections()[0].close(0_u8.into(), b"");
    };
    let (lost, ()) = tokio::join!(say(&first, ""), soon(disconnect));
    assert!(matches!(lost, Err(AskError::Lost(_))), "{lost:?}");

    let second = grain(&a, &b, b"second");
    assert_eq!(
        time::within(Duration::from_secs(1), say(&second, "")).await,
        None
    );
    assert!(keys.is_empty());
    drop(release);
    assert_eq!(soon(keys.recv_async()).await.unwrap(), b"second");
}
