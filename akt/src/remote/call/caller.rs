//! The other end of a connection, as the origin of calls and the destination of their replies.

use std::collections::HashMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};

use crate::actor::call::requester::{Arrival, Client, Requester};
use crate::actor::reply::{Handover, Holder};
use crate::actor::{AnyRef, AskFault, InboundCall, ReplySink};
use crate::base::limits;
use crate::base::time::{self, Instant};
use crate::remote::NodeId;
use crate::remote::authorize::Permissions;
use crate::remote::call::error_code::fault_frame;
use crate::remote::call::outbound::{give_buffer, take_buffer, write_frame};
use crate::remote::peer::Peer;
use crate::remote::proto::frame::{Header, Kind};
use crate::remote::quic::renewal::Renewal;
use crate::wire::{AlignedBuffer, EncodeError};

/// What is known about an incoming ask. Most asks never get an entry.
#[derive(Clone, Copy)]
pub(super) struct Status {
    pub(super) holder: Holder,
    pub(super) canceled: Option<Instant>,
    /// The ask closes a deadlock, so its handler must not run.
    pub(super) is_withdrawn: bool,
}

const UNTOUCHED: Status = Status {
    holder: Holder::MESSAGE,
    canceled: None,
    is_withdrawn: false,
};

pub(in crate::remote) struct Caller {
    pub(in crate::remote) peer: Arc<Peer>,
    pub(in crate::remote) node: NodeId,
    pub(in crate::remote) permissions: Permissions,
    /// What its certificate says about it. It is internal for a member.
    pub(in crate::remote) identity: crate::actor::Caller,
    /// The latest certificate that it has presented since the handshake, not verified yet.
    pub(in crate::remote) renewal: watch::Sender<Option<Renewal>>,
    pub(super) requests: Arc<Semaphore>,
    /// By correlation ID.
    asks: Mutex<HashMap<u64, Status>>,
    has_asks: AtomicBool,
    /// The number of its asks whose replies are not queued yet.
    unanswered: AtomicUsize,
    is_closed: AtomicBool,
}

impl Caller {
    pub(in crate::remote) fn new(
        peer: Arc<Peer>,
        node: NodeId,
        permissions: Permissions,
        identity: crate::actor::Caller,
    ) -> Self {
        Self {
            peer,
            node,
            permissions,
            identity,
            renewal: watch::Sender::default(),
            requests: Arc::new(Semaphore::new(limits::REMOTE_REQUESTS)),
            asks: Mutex::default(),
            has_asks: AtomicBool::new(false),
            unanswered: AtomicUsize::new(0),
            is_closed: AtomicBool::new(false),
        }
    }

    /// Returns `false` for akt's own actors, unless the caller is a member.
    pub(in crate::remote) fn may_see(&self, actor: &AnyRef) -> bool {
        self.permissions == Permissions::MEMBER || !actor.path().as_str().starts_with("/user/akt-")
    }

    /// Marks all asks as abandoned, since their callers fail when the connection closes.
    pub(in crate::remote) fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }

    pub(super) fn status(&self, correlation: u64) -> Status {
        if !self.has_asks.load(Ordering::Acquire) {
            return UNTOUCHED;
        }
        self.asks
            .lock()
            .get(&correlation)
            .copied()
            .unwrap_or(UNTOUCHED)
    }

    pub(super) fn update(&self, correlation: u64, change: impl FnOnce(&mut Status)) {
        let mut asks = self.asks.lock();
        if asks.len() >= limits::REMOTE_PENDING_ASKS && asks.len() == asks.capacity() {
            // A cancellation that crosses its reply leaves an entry behind.
            asks.retain(|_, status| status.holder != Holder::MESSAGE);
        }
        change(asks.entry(correlation).or_insert(UNTOUCHED));
        self.has_asks.store(true, Ordering::Release);
    }

    /// Returns the destination of the reply, or `None` for a tell. The key 0 selects the control lane.
    pub(super) fn sink(self: &Arc<Self>, correlation: u64, key: u64) -> Option<Box<dyn ReplySink>> {
        (correlation != 0).then(|| {
            self.unanswered.fetch_add(1, Ordering::Relaxed);
            Box::new(PeerSink {
                caller: Arc::clone(self),
                correlation,
                key,
            }) as _
        })
    }

    pub(in crate::remote) fn unanswered_asks(&self) -> usize {
        self.unanswered.load(Ordering::Relaxed)
    }

    fn has_abandoned(&self, correlation: u64) -> bool {
        self.is_closed.load(Ordering::Relaxed) || self.status(correlation).canceled.is_some()
    }

    /// Lets an ask be skipped once the peer has canceled it.
    pub(super) fn add_requester(
        self: &Arc<Self>,
        correlation: u64,
        client: Client,
        call: &mut InboundCall,
    ) {
        let Some(deadline) = call.deadline else {
            return;
        };
        let requester = Arc::new(PeerRequester {
            caller: AssertUnwindSafe(Arc::clone(self)),
            correlation,
            arrival: Arrival::now(client),
            deadline,
        });
        let context = &mut call.extras.get_or_insert_default().context;
        *context = Some(context.take().unwrap_or_default().with_requester(requester));
    }
}

/// An HTTP client of the peer.
struct PeerRequester {
    caller: AssertUnwindSafe<Arc<Caller>>,
    correlation: u64,
    arrival: Arrival,
    deadline: Instant,
}

impl Requester for PeerRequester {
    fn arrival(&self) -> &Arrival {
        &self.arrival
    }

    fn left(&self) -> Option<Instant> {
        // A lost connection says nothing about the client's patience.
        if self.caller.is_closed.load(Ordering::Relaxed) {
            return Some(self.arrival.time);
        }
        let timed_out = (time::now() >= self.deadline).then_some(self.deadline);
        self.caller.status(self.correlation).canceled.or(timed_out)
    }
}

struct PeerSink {
    caller: Arc<Caller>,
    correlation: u64,
    key: u64,
}

impl PeerSink {
    fn header(&self, kind: Kind) -> Header {
        Header {
            target: self.key,
            correlation: self.correlation,
            incarnation: self.caller.node.incarnation,
            ..Header::new(kind)
        }
    }

    fn send(&self, kind: Kind, frame: &mut AlignedBuffer) -> bool {
        let caller = &self.caller;

        if caller.has_asks.load(Ordering::Acquire) {
            let mut asks = caller.asks.lock();
            asks.remove(&self.correlation);
            caller.has_asks.store(!asks.is_empty(), Ordering::Release);
        }
        caller
            .peer
            .answer(Some(self.key).filter(|key| *key != 0), kind, frame)
    }
}

impl Drop for PeerSink {
    fn drop(&mut self) {
        self.caller.unanswered.fetch_sub(1, Ordering::Relaxed);
    }
}

impl ReplySink for PeerSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = take_buffer();
        let peer = &self.caller.peer;
        let header = self.header(Kind::Reply);
        match peer.within(|| write_frame(&mut buffer, header, &[], peer.message_limit(), encode)) {
            Ok(()) if self.send(Kind::Reply, &mut buffer) => {}
            Ok(()) => self.fault(AskFault::reply_not_sent(
                "the queue to the caller's node is full",
            )),
            Err(error) => self.fault(AskFault::reply_not_sent(error)),
        }
        give_buffer(buffer);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(&fault_frame(self.header(Kind::Fault), &fault));
        self.send(Kind::Fault, &mut buffer);
    }

    fn late(self: Box<Self>) {
        self.caller.peer.ask_was_late();
        self.fault(AskFault::Timeout);
    }

    fn is_abandoned(&self) -> bool {
        self.caller.has_abandoned(self.correlation)
    }

    fn is_refused(&self) -> bool {
        self.caller.status(self.correlation).is_withdrawn
    }

    fn passes(&self, handover: Handover) {
        self.caller.update(self.correlation, |status| {
            status.holder = status.holder.after(handover)
        });
    }
}
