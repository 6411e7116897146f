//! Per-peer state: the locked association and the wakeups for its I/O tasks.
//!
//! # Lock order
//!
//! A thread that holds several of these locks takes them in this order:
//!
//! 1. A shard of the [peer table](table), or the [backlog's](backlog) `accounts`, but never both.
//! 2. `association`.
//! 3. `retries`.
//!
//! `connections`, `theirs`, `route`, `refusal`, `datacenter`, `announced_datacenter`,
//! `dial_failures`, `throttle`, `dormant_since` and the two locks of [`flow`] are leaves: no other lock of a
//! peer is taken while one of them is held. `reading` is an async lock, and is taken before all
//! others.
//!
//! Completing or dropping a [`Waiting`] can run a caller's code, which may send to this peer again
//! or release a backlog charge. It must therefore happen outside all of these locks. The association
//! returns such work as events, and [`Peer::with`] handles them after unlocking.

pub(super) mod backlog;
mod barrier;
#[cfg(feature = "cluster")]
pub(super) mod crash;
mod flow;
mod flush;
pub(super) mod table;

use std::any::Any;
use std::collections::HashMap;
use std::fmt;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, oneshot};

use crate::actor::{AskFault, DeadLetterReason, PendingReply, SendFault};
use crate::base::text::Sanitized;
use crate::base::thread_safe::thread_safe;
use crate::base::time;
use crate::remote::call::context::Propagator;
use crate::remote::call::deadlock::Tracked;
use crate::remote::call::retry::RetryOnce;
use crate::remote::call::throttle::Throttle;
use crate::remote::config::Options;
use crate::remote::core::Core;
use crate::remote::proto::association::{
    AskFailure, Association, CONTROL_LANE, Event, NotQueued, Why,
};
use crate::remote::proto::frame::{Frame, Header, Kind, frame, set_correlation};
use crate::remote::proto::handshake::{Hello, Refusal};
use crate::remote::proto::lane::{LARGE_FRAME_BYTES, Outgoing, Transmit};
use crate::remote::proto::link::Ticket;
use crate::remote::proto::protocols;
use crate::remote::proto::protocols::{Announced, Theirs};
use crate::remote::quic::dial::Route;
use crate::remote::quic::endpoint::CLOSE_CODE;
use crate::remote::refs::actor;
use crate::remote::{NodeId, RefusalReason};
use crate::wire::AlignedBuffer;

/// The number of senders woken when capacity frees up. A batch frees many slots, but waking every
/// sender would cost more than sending the batch.
const WOKEN: usize = 16;

/// A control reply and the incarnation that sent it, since the peer may restart before it is read.
pub(crate) type ControlAnswer = Result<(NodeId, Frame), AskFailure>;

/// The recipient of a peer's reply.
pub(crate) enum Waiting {
    /// A local caller, or the origin of a forwarded call.
    Reply(Box<dyn PendingReply>),
    /// A local actor, which may be part of a deadlock.
    Actor(Box<dyn PendingReply>, Box<Tracked>),
    /// This node itself.
    Control(oneshot::Sender<ControlAnswer>),
}

impl From<AskFailure> for AskFault {
    fn from(failure: AskFailure) -> Self {
        match failure {
            AskFailure::Timeout => Self::Timeout,
            AskFailure::Unreachable { why, sent: true } => Self::Lost(why.text),
            AskFailure::Unreachable { why, sent: false } => Self::Unreachable(why.text),
        }
    }
}

impl Waiting {
    fn is_abandoned(&self) -> bool {
        match self {
            Self::Reply(reply) | Self::Actor(reply, _) => reply.is_abandoned(),
            Self::Control(_) => false,
        }
    }

    fn fail(self, failure: AskFailure) {
        match self {
            Self::Reply(reply) | Self::Actor(reply, _) => reply.complete(Err(failure.into())),
            // The caller may have canceled.
            Self::Control(sender) => drop(sender.send(Err(failure))),
        }
    }
}

/// Counts the times that the peer was found unreachable or was closed. A sender that waits for
/// capacity fails when the count changes, because the queue may never drain.
#[derive(Clone, Default)]
struct DialFailures {
    count: u64,
    latest_reason: Arc<str>,
}

/// One peer.
pub(crate) struct Peer {
    pub(crate) addr: SocketAddr,
    pub(crate) options: Options,
    /// Cloned by each forwarded ask that waits for a reply from this peer.
    pub(super) relays: Arc<()>,
    pub(super) tells: flush::Tells,
    pub(super) forwarded: barrier::Forwarded,
    /// Held until all readers of a connection have finished.
    pub(super) reading: Arc<tokio::sync::Mutex<()>>,
    /// Why the last dial was refused, if it was.
    pub(super) refusal: Mutex<Option<(RefusalReason, Arc<str>)>>,
    pub(super) route: Mutex<Route>,
    /// Set if the latest handshake showed the peer to be in another datacenter.
    datacenter: Mutex<Option<Arc<str>>>,
    /// The datacenter that the peer named in the latest handshake, foreign or not.
    pub(super) announced_datacenter: Mutex<Option<String>>,
    pub(super) flow: flow::Flow,
    pub(super) throttle: Throttle,
    pub(super) backlog: backlog::Backlog,
    pub(super) propagator: Option<Arc<dyn Propagator>>,
    /// The lower of the two nodes' limits.
    message_limit: AtomicUsize,
    pub(super) core: Weak<Core>,
    association: Mutex<Association<Waiting>>,
    connections: Mutex<HashMap<Ticket, quinn::Connection>>,
    theirs: Mutex<Theirs>,
    /// One per lane: there is something to write.
    wakes: Box<[Notify]>,
    /// Whether requests are refused for now; readable without the lock.
    full: AtomicBool,
    /// Whether nothing is queued and no ask waits; readable without the lock.
    idle: AtomicBool,
    /// Wakes senders waiting for capacity, in FIFO order.
    capacity_freed: Notify,
    dial_failures: Mutex<DialFailures>,
    /// Whether the peer is closed; readable without the lock.
    closed: AtomicBool,
    /// Whether the node's timer is armed for this peer. Cleared only under the `association` lock,
    /// when no timeout or retry is pending.
    armed: AtomicBool,
    /// Asks to retry because their replies were lost.
    retries: Mutex<Vec<RetryOnce>>,
    /// Bytes retained for retries.
    pub(super) kept: AtomicUsize,
    /// The time since which every check has found the peer dormant.
    dormant_since: Mutex<Option<Instant>>,
}

thread_safe! {
    Peer {
        addr, options, relays, tells, forwarded, reading, refusal, route, datacenter,
        announced_datacenter, flow, throttle, backlog, propagator, message_limit, core, association,
        connections, theirs, wakes, full, idle, capacity_freed, dial_failures, closed, armed,
        retries, kept, dormant_since,
    }
}

impl fmt::Debug for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Peer")
            .field("addr", &self.addr)
            .finish_non_exhaustive()
    }
}

impl Peer {
    pub(crate) fn new(core: &Arc<Core>, addr: SocketAddr) -> Self {
        let options = core.options;
        Self {
            addr,
            options,
            relays: Arc::default(),
            route: Mutex::default(),
            datacenter: Mutex::default(),
            announced_datacenter: Mutex::default(),
            flow: flow::Flow::default(),
            throttle: Throttle::default(),
            backlog: backlog::Backlog::new(Arc::clone(&core.backlog)),
            propagator: core.hooks.propagator.clone(),
            message_limit: AtomicUsize::new(options.message_bytes),
            refusal: Mutex::default(),
            reading: Arc::default(),
            tells: flush::Tells::default(),
            forwarded: barrier::Forwarded::default(),
            core: Arc::downgrade(core),
            association: Mutex::new(Association::new(core.id, options.bounds())),
            connections: Mutex::new(HashMap::new()),
            theirs: Mutex::default(),
            wakes: (0..=options.lanes).map(|_| Notify::new()).collect(),
            full: AtomicBool::new(false),
            idle: AtomicBool::new(true),
            capacity_freed: Notify::new(),
            dial_failures: Mutex::default(),
            closed: AtomicBool::new(false),
            armed: AtomicBool::new(false),
            retries: Mutex::default(),
            kept: AtomicUsize::new(0),
            dormant_since: Mutex::new(None),
        }
    }

    /// Runs `work` on the association, then handles the resulting events outside the lock.
    fn with<T>(&self, work: impl FnOnce(&mut Association<Waiting>) -> T) -> T {
        let mut association = self.association.lock();
        let out = work(&mut association);
        let full = association.is_full();
        // The flags change only under the lock, so they need no atomic swap.
        let freed_capacity = self.full.load(Ordering::Relaxed) && !full;
        self.full.store(full, Ordering::Relaxed);
        let idle = association.is_idle();
        let became_idle = !self.idle.load(Ordering::Relaxed) && idle;
        self.idle.store(idle, Ordering::Relaxed);
        let timed = association.poll_timeout().is_some();
        let mut event = association.poll_event();
        drop(association);
        self.wake_waiting(freed_capacity, became_idle);
        if timed {
            self.arm_timer();
        }
        while let Some(current) = event {
            self.act(current);
            event = self.association.lock().poll_event();
        }
        out
    }

    fn arm_timer(&self) {
        // The load saves a read-modify-write operation on every ask after the first.
        if !self.armed.load(Ordering::Acquire)
            && !self.armed.swap(true, Ordering::AcqRel)
            && let Some(core) = self.core.upgrade()
        {
            core.timer.notify_one();
        }
    }

    fn act(&self, event: Event<Waiting>) {
        match event {
            Event::Dial(ticket) => match self.core.upgrade() {
                Some(core) => core.dial(self.addr, ticket),
                None => self.lost(ticket, &Why::from("the node is shut down")),
            },
            Event::Close(ticket, reason) => {
                let connection = self.connections.lock().remove(&ticket);
                if let Some(connection) = connection {
                    connection.close(CLOSE_CODE, reason.as_bytes());
                }
            }
            Event::Fail(waiting, failure) => waiting.fail(failure),
            Event::Lost(count) => {
                tracing::warn!(peer = %self.addr, count, "messages lost because the peer is unreachable");
                self.undelivered(count);
            }
        }
    }

    /// Runs `work` with this node as the serialization context.
    pub(crate) fn within<R>(&self, work: impl FnOnce() -> R) -> R {
        actor::within(&self.core, work)
    }

    // ---- sending

    /// Checks whether a request would be accepted now.
    pub(crate) fn admit(&self) -> Result<(), SendFault> {
        if self.closed.load(Ordering::Relaxed) {
            return Err(SendFault::Unreachable("this node is shut down".into()));
        }
        if self.full.load(Ordering::Relaxed) {
            Err(SendFault::Backpressure)
        } else {
            Ok(())
        }
    }

    /// Retries `send` while it returns [`SendFault::Backpressure`], waiting for capacity. All
    /// waiters fail if the peer is unreachable or this node shuts down.
    pub(crate) async fn with_backpressure(
        &self,
        key: u64,
        send: &mut (dyn FnMut() -> Result<(), SendFault> + Send),
    ) -> Result<(), SendFault> {
        let earlier_failures = self.dial_failures.lock().count;
        loop {
            if self.flow.is_paused(key) {
                // This sender may have taken a wakeup that it cannot use.
                self.capacity_freed.notify_one();
                self.flow.resumed(key).await;
            }
            let mut freed = pin!(self.capacity_freed.notified());
            // Register before the attempt to avoid a lost wakeup.
            freed.as_mut().enable();
            let failures = self.dial_failures.lock().clone();
            if failures.count != earlier_failures {
                return Err(SendFault::Unreachable(failures.latest_reason));
            }
            match send() {
                Err(SendFault::Backpressure) => {}
                done => {
                    if !self.full.load(Ordering::Relaxed) {
                        // There is capacity for the next waiter.
                        self.capacity_freed.notify_one();
                    }
                    return done;
                }
            }
            if self.full.load(Ordering::Relaxed) {
                freed.await;
            } else {
                tokio::task::consume_budget().await;
            }
        }
    }

    /// Wakes the first few waiters when there is capacity, and all of them when the peer is idle,
    /// because the first few may be futures that are not being polled.
    fn wake_waiting(&self, has_capacity: bool, is_idle: bool) {
        if is_idle {
            self.capacity_freed.notify_waiters();
        } else if has_capacity {
            for _ in 0..WOKEN {
                self.capacity_freed.notify_one();
            }
        }
    }

    /// Fails senders waiting for capacity because the peer is unreachable.
    fn fail_capacity_waiters(&self, why: &Why) {
        let mut failures = self.dial_failures.lock();
        failures.count += 1;
        failures.latest_reason = Arc::clone(&why.text);
        drop(failures);
        self.capacity_freed.notify_waiters();
    }

    /// Counts tells that were accepted but not sent.
    pub(crate) fn undelivered(&self, count: u64) {
        if let Some(core) = self.core.upgrade() {
            core.messages_lost(self.addr, count, DeadLetterReason::Undeliverable);
        }
    }

    /// Queues a request on the lane of `target`, or on the control lane. If this node has shut
    /// down, notifies the caller and returns `false`.
    pub(crate) fn request(
        &self,
        target: Option<u64>,
        frame: &mut AlignedBuffer,
        waiting: Option<Waiting>,
    ) -> bool {
        self.queue(self.lane(target), frame, waiting, self.options.ask_timeout)
    }

    /// Like [`request`](Self::request), with a shorter timeout.
    pub(crate) fn request_within(
        &self,
        target: Option<u64>,
        frame: &mut AlignedBuffer,
        waiting: Waiting,
        limit: Duration,
    ) -> bool {
        self.queue(self.lane(target), frame, Some(waiting), limit)
    }

    fn queue(
        &self,
        lane: usize,
        frame: &mut AlignedBuffer,
        waiting: Option<Waiting>,
        limit: Duration,
    ) -> bool {
        let asked = waiting.is_some().then(time::now);
        // The ask is registered and its frame queued under one lock, so neither its reply nor a
        // lost connection can come between them.
        let (sent, refused) = self.with(|association| {
            let mut correlation = 0;
            if let (Some(waiting), Some(asked)) = (waiting, asked) {
                let deadline = time::later(asked, limit).into_std();
                correlation = association.ask(asked.into_std(), lane, waiting, deadline);
                set_correlation(frame.as_mut_slice(), correlation);
            }
            match association.send(lane, outgoing(frame)) {
                Ok(wake) => (Ok(wake), None),
                Err(refused) => (Err(refused), association.answered(correlation)),
            }
        });
        if sent == Ok(true) {
            self.wake(lane);
        }
        if let Some(waiting) = refused {
            let why = Why::from("this node is shutting down");
            waiting.fail(AskFailure::Unreachable { why, sent: false });
        }
        sent.is_ok()
    }

    /// Queues a reply, or returns `false` if even the capacity reserved for replies is exhausted.
    pub(crate) fn answer(
        &self,
        target: Option<u64>,
        kind: Kind,
        frame: &mut AlignedBuffer,
    ) -> bool {
        let (lane, sent) = self.with(|association| {
            let lane = target.map_or(CONTROL_LANE, |target| association.lane_of(target));
            let queue = if kind == Kind::Reply {
                Association::answer
            } else {
                Association::report
            };
            (lane, queue(association, lane, outgoing(frame)))
        });
        match sent {
            Ok(true) => {
                self.wake(lane);
                // The writer now waits for this thread, so the worker must not start another turn.
                crate::dispatch::woke_foreign();
            }
            Ok(false) | Err(NotQueued::Closed) => {}
            Err(NotQueued::Full) => {
                if let Some(core) = self.core.upgrade() {
                    core.stats.answer_dropped();
                }
            }
        }
        sent != Err(NotQueued::Full)
    }

    /// Queues a frame if the peer is connected or connecting. Never dials.
    pub(crate) fn notice(&self, target: impl Into<Option<u64>>, frame: &[u8]) {
        let lane = self.lane(target.into());
        let wake = self.with(|association| {
            let concerns = association.open().is_some() || !association.is_idle();
            concerns && matches!(association.send(lane, Outgoing::Small(frame)), Ok(true))
        });
        if wake {
            self.wake(lane);
        }
    }

    /// Counts an incoming ask that expired before it was handled.
    pub(crate) fn ask_was_late(&self) {
        if let Some(core) = self.core.upgrade() {
            core.stats.ask_late();
        }
    }

    pub(super) fn control_on(&self, lane: usize, frame: &[u8]) -> oneshot::Receiver<ControlAnswer> {
        let (sender, receiver) = oneshot::channel();
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(frame);
        // If the request is not queued, the receiver gets the error.
        let _ = self.queue(
            lane,
            &mut buffer,
            Some(Waiting::Control(sender)),
            self.options.ask_timeout,
        );
        receiver
    }

    pub(super) fn lane_of(&self, target: u64) -> usize {
        self.options.bounds().lane_of(target)
    }

    pub(super) fn lane(&self, target: Option<u64>) -> usize {
        target.map_or(CONTROL_LANE, |target| self.lane_of(target))
    }

    /// Shortens the backoff between dials, for a node that is expected to restart.
    pub(crate) fn expect_restart(&self) {
        self.with(Association::reset_backoff);
    }

    /// Returns the connections that are open or in their handshake.
    #[cfg(test)]
    pub(super) fn connections(&self) -> Vec<quinn::Connection> {
        self.connections.lock().values().cloned().collect()
    }

    /// Sends gossip as a datagram if it fits and a connection is open. Otherwise queues it, or
    /// drops it if there is a backlog.
    pub(crate) fn gossip(&self, payload: &Bytes) {
        let open = self.association.lock().open();
        if open.is_some() && self.is_foreign() {
            return;
        }
        if let Some(ticket) = open {
            let connection = self.connections.lock().get(&ticket).cloned();
            if let Some(connection) = connection
                && connection
                    .max_datagram_size()
                    .is_some_and(|most| payload.len() <= most)
                && connection.send_datagram(payload.clone()).is_ok()
            {
                return;
            }
        }
        let wake = self
            .with(|association| association.gossip(frame(Header::new(Kind::Gossip), &[], payload)));
        if wake {
            self.wake(CONTROL_LANE);
        }
    }

    /// Returns the peer's announced protocols.
    pub(crate) fn theirs(&self) -> MutexGuard<'_, Theirs> {
        self.theirs.lock()
    }

    /// Announces the served protocols if connected. Otherwise, the next handshake does.
    pub(crate) fn announce(&self, served: &[Announced]) {
        let mut body = Vec::new();
        protocols::encode(served, &mut body);
        let announcement = frame(Header::new(Kind::Protocols), &[], &body);
        let wake = self.with(|association| {
            let open = association.open().is_some();
            open && association
                .send(CONTROL_LANE, Outgoing::Small(&announcement))
                .unwrap_or_default()
        });
        if wake {
            self.wake(CONTROL_LANE);
        }
    }

    // ---- the driver

    /// Takes a lane's next batch for a connection.
    pub(crate) fn transmit(&self, ticket: Ticket, lane: usize) -> Option<Transmit> {
        self.with(|association| association.poll_transmit(ticket, lane))
    }

    pub(crate) fn wake(&self, lane: usize) {
        if let Some(wake) = self.wakes.get(lane) {
            wake.notify_one();
        }
    }

    /// Waits until a lane has something to write. Spurious wake-ups happen.
    pub(crate) async fn woken(&self, lane: usize) {
        if let Some(wake) = self.wakes.get(lane) {
            wake.notified().await;
        }
    }

    /// Removes the pending ask with this correlation ID.
    pub(crate) fn answered(&self, correlation: u64) -> Option<Waiting> {
        self.with(|association| association.answered(correlation))
    }

    /// Applies the result of a handshake.
    pub(super) fn negotiated(&self, hello: &Hello, foreign: Option<&str>) {
        *self.datacenter.lock() = foreign.map(Arc::from);
        self.announced_datacenter
            .lock()
            .clone_from(&hello.terms.datacenter);
        let limit = hello.terms.message_limit.unwrap_or(usize::MAX);
        self.message_limit
            .store(limit.min(self.options.message_bytes), Ordering::Relaxed);
        *self.refusal.lock() = match foreign {
            Some(foreign) => Some((
                RefusalReason::Cluster,
                format!("it is in datacenter `{foreign}`; use seeds of this datacenter").into(),
            )),
            None => hello.terms.denies_join.then(|| {
                (
                    RefusalReason::Unauthorized,
                    "this node's certificate is not authorized to join".into(),
                )
            }),
        };
        let mut route = self.route.lock();
        route.alias_of = None;
        route.via = route.via.take().or_else(|| hello.terms.host.clone());
    }

    pub(super) fn datacenter(&self) -> Option<Arc<str>> {
        self.datacenter.lock().clone()
    }

    pub(super) fn is_foreign(&self) -> bool {
        self.datacenter.lock().is_some()
    }

    pub(super) fn message_limit(&self) -> usize {
        self.message_limit.load(Ordering::Relaxed)
    }

    pub(super) fn pending_asks(&self) -> usize {
        self.association.lock().pending_asks()
    }

    pub(super) fn queued_frames(&self) -> usize {
        self.association.lock().queued_frames()
    }

    /// Returns `true` if a connection is open.
    pub(super) fn is_linked(&self) -> bool {
        self.association.lock().open().is_some()
    }

    pub(super) fn adopt(&self) -> Option<Ticket> {
        self.with(Association::adopt)
    }

    /// Cancels the asks that their callers have abandoned, and checks slow ones for a deadlock.
    fn review_asks(&self) {
        let Some(core) = self.core.upgrade() else {
            return;
        };
        let mut abandoned = Vec::new();
        for (correlation, waiting) in self.association.lock().pending() {
            if waiting.is_abandoned() {
                abandoned.push(correlation);
            } else if let Waiting::Actor(reply, tracked) = waiting {
                tracked.review(&core, self.addr, correlation, &**reply);
            }
        }
        for correlation in abandoned {
            self.cancel(correlation);
        }
    }

    /// Withdraws an ask and notifies the peer, unless its reply has arrived in the meantime.
    fn cancel(&self, correlation: u64) {
        let Some(waiting) = self.answered(correlation) else {
            return;
        };
        let header = Header {
            correlation,
            ..Header::new(Kind::Cancel)
        };
        self.notice(None, &frame(header, &[], &[]));
        waiting.fail(AskFailure::Timeout);
    }

    pub(crate) fn hello(
        &self,
        from: NodeId,
        connection: &quinn::Connection,
    ) -> Result<Ticket, Refusal> {
        let ticket = self.with(|association| association.handle_hello(now(), from))?;
        self.connections.lock().insert(ticket, connection.clone());
        Ok(ticket)
    }

    pub(super) fn forget_incarnation(&self) {
        self.with(Association::forget_incarnation);
    }

    pub(crate) fn confirmed(&self, ticket: Ticket) -> bool {
        self.with(|association| association.handle_confirm(now(), ticket))
    }

    pub(crate) fn welcomed(
        &self,
        ticket: Ticket,
        peer: NodeId,
        connection: &quinn::Connection,
    ) -> bool {
        // The association can ask to close the connection at once, so it must be registered first.
        self.connections.lock().insert(ticket, connection.clone());
        let used = self.with(|association| association.handle_welcome(now(), ticket, peer));
        if !used {
            // A retained handle would keep the socket and its port open.
            self.connections.lock().remove(&ticket);
        }
        used
    }

    pub(crate) fn dial_failed(&self, ticket: Ticket, why: &Why) {
        tracing::debug!(peer = %self.addr, why = %Sanitized(&why.text), "failed to connect to peer");
        let reason = why.reason.filter(|reason| {
            !matches!(
                reason,
                RefusalReason::Duplicate | RefusalReason::ShuttingDown
            )
        });
        let before = std::mem::replace(
            &mut *self.refusal.lock(),
            reason.map(|reason| (reason, Arc::clone(&why.text))),
        );
        let is_news = before.map(|(reason, _)| reason) != reason;
        if is_news && reason.is_some_and(|reason| !reason.is_routine()) {
            tracing::warn!(peer = %self.addr, why = %Sanitized(&why.text), "connection refused");
        }
        self.connections.lock().remove(&ticket);
        let jitter = self.jitter();
        if self.with(|association| association.handle_dial_failed(now(), ticket, why, jitter)) {
            self.fail_capacity_waiters(why);
        }
    }

    /// A connection is gone.
    pub(crate) fn lost(&self, ticket: Ticket, why: &Why) {
        self.connections.lock().remove(&ticket);
        let jitter = self.jitter();
        self.with(|association| association.handle_lost(now(), ticket, why, jitter));
    }

    /// Returns this node's actor system, if it still exists.
    pub(crate) fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.core.upgrade()?.system().home())
    }

    fn jitter(&self) -> u64 {
        self.core.upgrade().map_or(0, |core| core.jitter())
    }

    /// Processes timeouts. Returns `true` if the timer is still needed.
    pub(crate) fn tick(&self) -> bool {
        if !self.armed.load(Ordering::Acquire) {
            return false;
        }
        self.with(|association| association.handle_timeout(now()));
        self.review_asks();
        let retries = std::mem::take(&mut *self.retries.lock());
        retries.into_iter().for_each(RetryOnce::send);
        // Holding the lock until the store keeps a concurrent ask or retry from arming the timer
        // in between, which the store would undo.
        let association = self.association.lock();
        let needed = association.poll_timeout().is_some() || !self.retries.lock().is_empty();
        self.armed.store(needed, Ordering::Release);
        needed
    }

    /// Schedules a retry for an ask whose reply was lost.
    pub(super) fn ask_again(&self, again: RetryOnce) {
        // This lock synchronizes with disarming the timer and with closing the peer.
        let association = self.association.lock();
        let core = self.core.upgrade();
        let Some(core) = core.filter(|_| !self.closed.load(Ordering::Relaxed)) else {
            drop(association);
            return again.give_up();
        };
        self.retries.lock().push(again);
        self.armed.store(true, Ordering::Release);
        drop(association);
        core.timer.notify_one();
    }

    /// Returns how long the peer has been observed to be dormant.
    pub(crate) fn dormant(&self, now: Instant) -> Option<Duration> {
        let dormant = self.association.lock().is_dormant();
        let mut since = self.dormant_since.lock();
        *since = dormant.then(|| since.unwrap_or(now));
        since.map(|since| now.saturating_duration_since(since))
    }

    /// Wakes all writers, so that they see that the node is closing.
    pub(crate) fn wake_all(&self) {
        self.wakes.iter().for_each(Notify::notify_one);
    }

    /// Ends the association; connections are closed by their own tasks, which flush first.
    pub(crate) fn close(&self, why: &Why) {
        // `ask_again` reads the flag under the lock that the next line takes. So it either sees the
        // flag, or has added its retry before they are collected below.
        self.closed.store(true, Ordering::Relaxed);
        self.with(|association| association.close(why));
        self.flow.resume_all();
        let retries = std::mem::take(&mut *self.retries.lock());
        retries.into_iter().for_each(RetryOnce::give_up);
        self.fail_capacity_waiters(why);
    }
}

/// Small frames are copied into the batch, large ones handed over.
fn outgoing(frame: &mut AlignedBuffer) -> Outgoing<'_> {
    if frame.len() < LARGE_FRAME_BYTES {
        Outgoing::Small(frame.as_slice())
    } else {
        Outgoing::Large(core::mem::take(frame).into_bytes())
    }
}

/// Returns the current time for the state machines.
pub(crate) fn now() -> Instant {
    time::now().into_std()
}
