//! The association with one peer: send queues, pending asks and link state.
//!
//! Queued frames survive the loss of a connection; frames already handed to it do not. The reply
//! handle is generic so that tests need no actors.

use std::{collections::VecDeque, sync::Arc, time::Instant};

use crate::{
    base::limits,
    remote::{
        NodeId,
        proto::{
            handshake::{Refusal, RefusalReason},
            lane::{Lane, Outgoing, Transmit},
            link::{Accepted, DialOutcome, Link, Opened, Ticket},
            pending::{Ask, Pending},
        },
    },
};

/// The lane of everything that is not a message.
pub(crate) const CONTROL_LANE: usize = 0;

/// The control lane backlog at which gossip is dropped.
const GOSSIP_BACKLOG: u64 = 16;

const CRASHED: &str = "the node has crashed";

/// Bounds of one association.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bounds {
    /// Ordered lanes for messages, beside the control lane.
    pub(crate) lanes: usize,
    pub(crate) queue_bytes: usize,
    pub(crate) queue_frames: u64,
    pub(crate) pending: usize,
}

impl Bounds {
    pub(crate) fn lane_of(&self, target: u64) -> usize {
        let lanes = self.lanes.max(1) as u64;
        1 + usize::try_from((target.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) % lanes)
            .unwrap_or_default()
    }
}

/// The reason a peer is unreachable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Why {
    pub(crate) text: Arc<str>,
    /// Set when the connection was refused by one of the nodes, and not just failed.
    pub(crate) reason: Option<RefusalReason>,
}

impl From<&str> for Why {
    fn from(text: &str) -> Self {
        Self {
            text: text.into(),
            reason: None,
        }
    }
}

impl From<Refusal> for Why {
    fn from(refusal: Refusal) -> Self {
        Self {
            text: refusal.text.into(),
            reason: Some(refusal.reason),
        }
    }
}

/// The reason an ask failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AskFailure {
    Timeout,
    /// The peer was not reached; `sent` says whether the request may have arrived.
    Unreachable {
        why: Why,
        sent: bool,
    },
}

/// An action for the driver.
#[derive(Debug)]
pub(crate) enum Event<R> {
    /// Dial the peer.
    Dial(Ticket),
    /// Close this connection, or cancel this dial.
    Close(Ticket, &'static str),
    /// Fail this ask.
    Fail(R, AskFailure),
    /// The number of messages lost because the peer was unreachable.
    Lost(u64),
}

/// The reason a frame was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NotQueued {
    /// The queue is full.
    Full,
    /// The association is closed.
    Closed,
}

/// The association with one peer.
#[derive(Debug)]
pub(crate) struct Association<R> {
    bounds: Bounds,
    link: Link,
    lanes: Vec<Lane>,
    pending: Pending<R>,
    queued_bytes: usize,
    queued_frames: u64,
    next_sweep: Option<Instant>,
    /// The peer has crashed, so until this time, asks do not wait for a connection.
    fail_fast_until: Option<Instant>,
    events: VecDeque<Event<R>>,
}

impl<R> Association<R> {
    pub(crate) fn new(us: NodeId, bounds: Bounds) -> Self {
        Self {
            bounds,
            link: Link::new(us),
            lanes: (0..=bounds.lanes).map(|_| Lane::default()).collect(),
            pending: Pending::default(),
            queued_bytes: 0,
            queued_frames: 0,
            next_sweep: None,
            fail_fast_until: None,
            events: VecDeque::new(),
        }
    }

    pub(crate) fn open(&self) -> Option<Ticket> {
        self.link.open()
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn connected_peer(&self) -> Option<NodeId> {
        self.link.connected_peer()
    }

    /// Whether requests are refused for now.
    pub(crate) fn is_full(&self) -> bool {
        self.over(1) || self.pending.len() >= self.bounds.pending
    }

    /// Returns `true` if there are no queued frames or pending asks.
    pub(crate) fn is_idle(&self) -> bool {
        self.queued_frames == 0 && self.pending.is_empty()
    }

    /// Returns the number of asks that wait for their replies.
    pub(crate) fn pending_asks(&self) -> usize {
        self.pending.len()
    }

    pub(crate) fn queued_frames(&self) -> usize {
        usize::try_from(self.queued_frames).unwrap_or(usize::MAX)
    }

    /// Returns `true` if there is no current or scheduled activity.
    pub(crate) fn is_dormant(&self) -> bool {
        self.is_idle() && self.events.is_empty() && self.link.is_dormant()
    }

    /// Returns the lane for a target. Using one lane per target preserves message order.
    pub(crate) fn lane_of(&self, target: u64) -> usize {
        self.bounds.lane_of(target)
    }

    pub(crate) fn reset_backoff(&mut self) {
        self.link.reset_backoff();
    }

    // ---- commands

    /// Assigns a correlation ID to the ask that is queued next on `lane`.
    pub(crate) fn ask(&mut self, now: Instant, lane: usize, reply: R, deadline: Instant) -> u64 {
        let sequence = self.lanes.get(lane).map_or(0, Lane::next_sequence);
        self.next_sweep.get_or_insert(now + limits::REMOTE_SWEEP);
        self.pending.insert(Ask {
            reply,
            deadline,
            lane,
            sequence,
        })
    }

    /// Queues a frame and returns `true` if the lane's writer must be woken. To enforce the queue
    /// limit, the caller must check [`is_full`](Self::is_full) first.
    pub(crate) fn send(&mut self, lane: usize, frame: Outgoing<'_>) -> Result<bool, NotQueued> {
        if self.link.is_closed() {
            return Err(NotQueued::Closed);
        }
        let wake = self.push(lane, frame);
        self.demand();
        Ok(wake)
    }

    /// Like [`send`](Self::send), but never dials.
    pub(crate) fn push(&mut self, lane: usize, frame: Outgoing<'_>) -> bool {
        self.queued_bytes += frame.len();
        self.queued_frames += 1;
        self.lanes
            .get_mut(lane)
            .is_some_and(|lane| lane.push(frame))
    }

    /// Queues a reply, unless even the capacity reserved for replies is exhausted.
    pub(crate) fn answer(&mut self, lane: usize, frame: Outgoing<'_>) -> Result<bool, NotQueued> {
        if self.over(limits::REMOTE_REPLY_FACTOR) {
            Err(NotQueued::Full)
        } else {
            self.send(lane, frame)
        }
    }

    /// Queues an error or a pong. These have further capacity, so that callers learn of dropped replies.
    pub(crate) fn report(&mut self, lane: usize, frame: Outgoing<'_>) -> Result<bool, NotQueued> {
        if self.over(2 * limits::REMOTE_REPLY_FACTOR) {
            Err(NotQueued::Full)
        } else {
            self.send(lane, frame)
        }
    }

    /// Stops transmitting a lane after the frames that are queued now.
    pub(crate) fn hold(&mut self, lane: usize) {
        if let Some(lane) = self.lanes.get_mut(lane) {
            lane.hold();
        }
    }

    /// Resumes a lane. Returns `true` if it was held.
    pub(crate) fn release(&mut self, lane: usize) -> bool {
        self.lanes.get_mut(lane).is_some_and(Lane::release)
    }

    /// Connects although nothing is to be sent.
    pub(crate) fn demand(&mut self) {
        if let Some(ticket) = self.link.demand() {
            self.events.push_back(Event::Dial(ticket));
        }
    }

    /// Queues gossip on the control lane unless there is a backlog. Later rounds replace dropped
    /// gossip.
    pub(crate) fn gossip(&mut self, frame: Vec<u8>) -> bool {
        let room = self
            .lanes
            .get(CONTROL_LANE)
            .is_some_and(|lane| lane.backlog() < GOSSIP_BACKLOG);
        room && self
            .send(CONTROL_LANE, Outgoing::Large(frame.into()))
            .unwrap_or_default()
    }

    /// Removes the pending ask with this correlation ID.
    pub(crate) fn answered(&mut self, correlation: u64) -> Option<R> {
        self.pending.remove(correlation).map(|ask| ask.reply)
    }

    /// Returns the pending asks with their correlation IDs.
    pub(crate) fn pending(&mut self) -> impl Iterator<Item = (u64, &mut R)> {
        self.pending.iter_mut()
    }

    /// Returns a ticket for a connection that was dialed at another address, if one is needed.
    pub(crate) fn adopt(&mut self) -> Option<Ticket> {
        self.link.demand()
    }

    /// Closes the association, rejecting new frames and failing pending asks.
    pub(crate) fn close(&mut self, why: &Why) {
        for ticket in self.link.close() {
            self.events
                .push_back(Event::Close(ticket, "the node is shutting down"));
        }
        self.fail_all(why);
    }

    // ---- inputs

    pub(crate) fn forget_incarnation(&mut self) {
        self.link.forget_incarnation();
    }

    pub(crate) fn handle_hello(&mut self, now: Instant, from: NodeId) -> Result<Ticket, Refusal> {
        let Accepted { ticket, abandoned } = self.link.hello(now, from)?;
        if let Some(abandoned) = abandoned {
            self.events.push_back(Event::Close(
                abandoned,
                "superseded by the peer's connection",
            ));
        }
        Ok(ticket)
    }

    /// The peer confirmed; false when the connection is not wanted any more.
    pub(crate) fn handle_confirm(&mut self, now: Instant, ticket: Ticket) -> bool {
        let opened = self.link.confirm(now, ticket);
        self.opened(opened)
    }

    /// The peer welcomed us; false when the connection is not wanted any more.
    pub(crate) fn handle_welcome(&mut self, now: Instant, ticket: Ticket, peer: NodeId) -> bool {
        let opened = self.link.welcome(now, ticket, peer);
        self.opened(opened)
    }

    /// Handles a failed dial. Returns `true` if the peer is now unreachable and all its requests
    /// have failed.
    pub(crate) fn handle_dial_failed(
        &mut self,
        now: Instant,
        ticket: Ticket,
        why: &Why,
        jitter: u64,
    ) -> bool {
        let failed = match self.link.dial_failed(now, ticket, why.reason, jitter) {
            DialOutcome::Stale | DialOutcome::Superseded => false,
            DialOutcome::Failed => true,
        };
        if failed {
            self.fail_all(why);
        }
        failed
    }

    /// Handles a lost connection. Frames handed to it may or may not have arrived; the rest use the
    /// next connection.
    pub(crate) fn handle_lost(&mut self, now: Instant, ticket: Ticket, why: &Why, jitter: u64) {
        if self.link.lost(now, ticket, jitter) {
            self.fail_sent(why);
        }
        if self.wants_link() {
            self.demand();
        }
    }

    /// Fails everything that waits for `node`, unless another incarnation has connected.
    #[cfg(feature = "cluster")]
    pub(crate) fn handle_crash(&mut self, now: Instant, node: NodeId) {
        if let Some(ticket) = self.open()
            && self.connected_peer() == Some(node)
        {
            self.link.lost(now, ticket, 0);
            self.events.push_back(Event::Close(ticket, CRASHED));
            self.fail_all(&CRASHED.into());
            self.fail_fast_until = Some(now + limits::REMOTE_FAIL_FAST);
        }
    }

    pub(crate) fn handle_timeout(&mut self, now: Instant) {
        if self.open().is_none() && self.fail_fast_until.is_some_and(|until| now < until) {
            self.fail_all(&CRASHED.into());
        }
        if self.next_sweep.is_some_and(|sweep| sweep <= now) {
            for ask in self.pending.take_if(|ask| ask.deadline <= now) {
                self.events
                    .push_back(Event::Fail(ask.reply, AskFailure::Timeout));
            }
            self.next_sweep = (!self.pending.is_empty()).then(|| now + limits::REMOTE_SWEEP);
        }
        let wanted = self.wants_link();
        if let Some(ticket) = self.link.timeout(now, wanted) {
            self.events.push_back(Event::Dial(ticket));
        }
    }

    // ---- outputs

    /// Returns a lane's next batch, or `None` if the connection is not current or the lane is
    /// empty. The next [`send`](Self::send) on an empty lane requests a wakeup.
    pub(crate) fn poll_transmit(&mut self, ticket: Ticket, lane: usize) -> Option<Transmit> {
        if self.open() != Some(ticket) {
            return None;
        }
        let transmit = self.lanes.get_mut(lane)?.take()?;
        self.queued_bytes = self.queued_bytes.saturating_sub(transmit.bytes);
        self.queued_frames = self.queued_frames.saturating_sub(transmit.frames);
        Some(transmit)
    }

    pub(crate) fn poll_event(&mut self) -> Option<Event<R>> {
        self.events.pop_front()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        [self.next_sweep, self.link.poll_timeout()]
            .into_iter()
            .flatten()
            .min()
    }

    // ---- helpers

    fn over(&self, factor: usize) -> bool {
        self.queued_bytes >= self.bounds.queue_bytes.saturating_mul(factor)
            || self.queued_frames >= self.bounds.queue_frames.saturating_mul(factor as u64)
    }

    fn wants_link(&self) -> bool {
        self.queued_frames > 0
    }

    fn opened(&mut self, opened: Option<Opened>) -> bool {
        let Some(Opened {
            replaced,
            restarted,
        }) = opened
        else {
            return false;
        };
        if let Some(replaced) = replaced {
            self.events
                .push_back(Event::Close(replaced, "the peer reconnected"));
        }
        if replaced.is_some() || restarted {
            self.fail_sent(&Why::from(
                "the connection was lost before the reply arrived",
            ));
        }
        true
    }

    /// Fails the asks whose requests were handed to a connection.
    fn fail_sent(&mut self, why: &Why) {
        let lanes = &self.lanes;
        let sent = self.pending.take_if(|ask| {
            lanes
                .get(ask.lane)
                .is_some_and(|lane| lane.was_taken(ask.sequence))
        });
        for ask in sent {
            self.events.push_back(Event::Fail(
                ask.reply,
                AskFailure::Unreachable {
                    why: why.clone(),
                    sent: true,
                },
            ));
        }
    }

    /// Fails every ask and throws every queued frame away.
    fn fail_all(&mut self, why: &Why) {
        self.fail_sent(why);
        let unsent = self.pending.take_if(|_| true);
        for ask in unsent {
            self.events.push_back(Event::Fail(
                ask.reply,
                AskFailure::Unreachable {
                    why: why.clone(),
                    sent: false,
                },
            ));
        }
        let tells: u64 = self.lanes.iter_mut().map(Lane::clear).sum();
        self.queued_bytes = 0;
        self.queued_frames = 0;
        if tells > 0 {
            self.events.push_back(Event::Lost(tells));
        }
    }
}
