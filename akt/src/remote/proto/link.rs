//! Selects the connection between two nodes, given that either can dial or disconnect at any time.
//!
//! ```text
//!            demand                welcome
//!   Idle ─────────────▶ Dialing ─────────────▶ Open
//!    ▲                   │  ▲                   │ ▲
//!    │ backoff over,     │  │ backoff over,     │ │ confirm (the peer dialed)
//!    │ nothing to send   ▼  │ something to send │ │
//!    └──────────────── Backoff                  │ Accepting (beside any state)
//!    └──────────────────────────────────────────┘ lost, via Backoff if short-lived
//! ```
//!
//! Each attempt has a ticket. A connection is used once the dialer confirms it, which it does only
//! while its ticket is current. In a simultaneous dial, the smaller node wins: it refuses the
//! other's hello as a duplicate, and the greater node abandons its dial on receiving the smaller
//! node's hello. At most one connection is therefore confirmed, and queued frames do not depend on
//! which.
//!
//! A short-lived connection counts as a failed dial, so backoff also applies to a peer that accepts
//! and then disconnects.

use std::time::Instant;

use crate::base::backoff::Backoff;
use crate::{
    base::limits,
    remote::{
        NodeId,
        proto::handshake::{Refusal, RefusalReason},
    },
};

/// Identifies a connection attempt and the resulting connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Ticket(u64);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Idle,
    Dialing { ticket: Ticket },
    Backoff { until: Instant },
    Open { ticket: Ticket, since: Instant },
    Closed,
}

#[derive(Debug, Clone, Copy)]
struct Accepting {
    ticket: Ticket,
    from: NodeId,
    until: Instant,
}

/// A hello that may be welcomed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Accepted {
    pub(crate) ticket: Ticket,
    /// The local dial to cancel.
    pub(crate) abandoned: Option<Ticket>,
}

/// A newly established connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Opened {
    /// The connection that it replaces.
    pub(crate) replaced: Option<Ticket>,
    /// Whether the peer's incarnation changed.
    pub(crate) restarted: bool,
}

/// The outcome of a failed dial.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DialOutcome {
    /// The dial was no longer current.
    Stale,
    /// The peer dialed at the same time and its connection is awaited.
    Superseded,
    /// The peer cannot be reached now.
    Failed,
}

/// The link to one peer.
#[derive(Debug)]
pub(crate) struct Link {
    us: NodeId,
    peer: Option<NodeId>,
    state: State,
    /// A peer that knows this node by several addresses dials each, and confirms at most one.
    accepting: Vec<Accepting>,
    failures: u32,
    tickets: u64,
}

impl Link {
    pub(crate) fn new(us: NodeId) -> Self {
        Self {
            us,
            peer: None,
            state: State::Idle,
            accepting: Vec::new(),
            failures: 0,
            tickets: 0,
        }
    }

    /// The connection in use.
    pub(crate) fn open(&self) -> Option<Ticket> {
        match self.state {
            State::Open { ticket, .. } => Some(ticket),
            State::Idle | State::Dialing { .. } | State::Backoff { .. } | State::Closed => None,
        }
    }

    /// The incarnation at the other end of the connection in use.
    pub(crate) fn connected_peer(&self) -> Option<NodeId> {
        self.open().and(self.peer)
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.state == State::Closed
    }

    /// Whether there is no connection and none is being made.
    pub(crate) fn is_dormant(&self) -> bool {
        let away = match self.state {
            State::Idle | State::Backoff { .. } | State::Closed => true,
            State::Dialing { .. } | State::Open { .. } => false,
        };
        away && self.accepting.is_empty()
    }

    /// Starts a dial unless a connection is open or pending.
    pub(crate) fn demand(&mut self) -> Option<Ticket> {
        if self.state != State::Idle || !self.accepting.is_empty() {
            return None;
        }
        let ticket = self.ticket();
        self.state = State::Dialing { ticket };
        Some(ticket)
    }

    /// Makes the next hello count as a restart, whatever its incarnation.
    pub(crate) fn forget_incarnation(&mut self) {
        if let Some(known) = &mut self.peer {
            known.incarnation = 0;
        }
    }

    /// The peer said hello on a connection that it dialed.
    pub(crate) fn hello(&mut self, now: Instant, from: NodeId) -> Result<Accepted, Refusal> {
        if self.is_closed() {
            return Err(Refusal::new(
                RefusalReason::ShuttingDown,
                "the node is shutting down; dial it again later",
            ));
        }
        // Once the known incarnation is gone, an earlier start time means that a clock was set back.
        if let Some(known) = self.connected_peer()
            && from.incarnation < known.incarnation
        {
            let text = format!(
                "{from} has an earlier start time than the known incarnation {known}; stop the older process, or if \
                 it is the newer one, check its clock"
            );
            return Err(Refusal::new(RefusalReason::OldIncarnation, text));
        }
        let mut abandoned = None;
        if let State::Dialing { ticket } = self.state {
            if self.us < from {
                return Err(Refusal::new(
                    RefusalReason::Duplicate,
                    "duplicate connection: both nodes dialed at the same time",
                ));
            }
            self.state = State::Idle;
            abandoned = Some(ticket);
        }
        let ticket = self.ticket();
        self.accepting.retain(|earlier| earlier.from == from);
        self.accepting.push(Accepting {
            ticket,
            from,
            until: now + limits::REMOTE_DIAL_TIMEOUT,
        });
        Ok(Accepted { ticket, abandoned })
    }

    /// The peer confirmed the connection that it dialed.
    pub(crate) fn confirm(&mut self, now: Instant, ticket: Ticket) -> Option<Opened> {
        let accepting = *self
            .accepting
            .iter()
            .find(|accepting| accepting.ticket == ticket && !self.is_closed())?;
        self.accepting.clear();
        Some(self.opened(now, ticket, accepting.from))
    }

    /// Handles a welcome. Returns `Some` if the connection may be confirmed and used.
    pub(crate) fn welcome(&mut self, now: Instant, ticket: Ticket, peer: NodeId) -> Option<Opened> {
        if self.state != (State::Dialing { ticket }) {
            return None;
        }
        self.accepting.clear();
        Some(self.opened(now, ticket, peer))
    }

    /// Handles a failed dial.
    pub(crate) fn dial_failed(
        &mut self,
        now: Instant,
        ticket: Ticket,
        reason: Option<RefusalReason>,
        jitter: u64,
    ) -> DialOutcome {
        if self.state != (State::Dialing { ticket }) {
            return DialOutcome::Stale;
        }
        if reason == Some(RefusalReason::Duplicate) {
            self.state = State::Backoff {
                until: now + limits::REMOTE_REDIAL,
            };
            return DialOutcome::Superseded;
        }
        self.back_off(now, jitter);
        DialOutcome::Failed
    }

    /// Handles a lost connection and returns `true` if it was the current one. A stable connection
    /// is reopened on demand; a short-lived one triggers backoff.
    pub(crate) fn lost(&mut self, now: Instant, ticket: Ticket, jitter: u64) -> bool {
        self.accepting
            .retain(|accepting| accepting.ticket != ticket);
        let State::Open {
            ticket: used,
            since,
        } = self.state
        else {
            return false;
        };
        if used != ticket {
            return false;
        }
        if now.saturating_duration_since(since) >= limits::REMOTE_STABLE_AFTER {
            self.failures = 0;
            self.state = State::Idle;
        } else {
            self.back_off(now, jitter);
        }
        true
    }

    /// Processes timeouts. `wanted` indicates that frames are queued.
    pub(crate) fn timeout(&mut self, now: Instant, wanted: bool) -> Option<Ticket> {
        self.accepting.retain(|accepting| accepting.until > now);
        if let State::Backoff { until } = self.state
            && until <= now
        {
            self.state = State::Idle;
        }
        if wanted { self.demand() } else { None }
    }

    /// When [`timeout`](Self::timeout) has something to do.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let accepting = self.accepting.first().map(|accepting| accepting.until);
        let backoff = match self.state {
            State::Backoff { until } => Some(until),
            State::Idle | State::Dialing { .. } | State::Open { .. } | State::Closed => None,
        };
        [accepting, backoff].into_iter().flatten().min()
    }

    /// Closes the link permanently and returns the connections and dials to close.
    pub(crate) fn close(&mut self) -> Vec<Ticket> {
        let current = match self.state {
            State::Dialing { ticket } | State::Open { ticket, .. } => Some(ticket),
            State::Idle | State::Backoff { .. } | State::Closed => None,
        };
        self.state = State::Closed;
        current
            .into_iter()
            .chain(self.accepting.drain(..).map(|accepting| accepting.ticket))
            .collect()
    }

    /// Makes the next backoff the shortest one.
    pub(crate) fn reset_backoff(&mut self) {
        self.failures = 0;
    }

    fn back_off(&mut self, now: Instant, jitter: u64) {
        self.failures = self.failures.saturating_add(1);
        self.state = State::Backoff {
            until: now + REDIAL.delay(self.failures.saturating_sub(1), jitter),
        };
    }

    fn opened(&mut self, now: Instant, ticket: Ticket, peer: NodeId) -> Opened {
        let replaced = self.open();
        let restarted = self
            .peer
            .is_some_and(|known| known.incarnation != peer.incarnation);
        self.state = State::Open { ticket, since: now };
        self.peer = Some(peer);
        if restarted {
            self.reset_backoff();
        }
        Opened {
            replaced,
            restarted,
        }
    }

    fn ticket(&mut self) -> Ticket {
        self.tickets += 1;
        Ticket(self.tickets)
    }
}

/// The jitter keeps nodes from dialing in lockstep.
const REDIAL: Backoff =
    Backoff::exponential(limits::REMOTE_BACKOFF_FIRST, limits::REMOTE_BACKOFF_LAST).jitter(0.5);
