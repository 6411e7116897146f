//! Membership events and subscriptions.

use std::collections::VecDeque;

use tokio::sync::broadcast;
use tokio::sync::broadcast::error::{RecvError, TryRecvError};

use crate::cluster::member::Member;

/// A membership change, as observed by this node.
///
/// Each node maintains its own view. Nodes observe the same change at slightly different times, and
/// their views diverge during a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum MemberEvent {
    /// A member joined, or returned after being marked down.
    Up(Member),
    /// A member's heartbeat is overdue. It still owns its grains.
    Suspected(Member),
    /// A suspected member's heartbeats resumed.
    Recovered(Member),
    /// A member left gracefully. This is final for the incarnation.
    Left(Member),
    /// A member's heartbeats timed out, its process was killed, or a newer incarnation took its address.
    Down(Member),
}

impl MemberEvent {
    pub(super) const LABELS: [&str; 5] = ["up", "suspected", "recovered", "left", "down"];

    /// Returns the value of the `event` label in metrics.
    pub(crate) fn label(&self) -> &'static str {
        match self {
            Self::Up(_) => "up",
            Self::Suspected(_) => "suspected",
            Self::Recovered(_) => "recovered",
            Self::Left(_) => "left",
            Self::Down(_) => "down",
        }
    }

    /// Returns the affected member.
    #[must_use]
    pub fn member(&self) -> &Member {
        match self {
            Self::Up(member)
            | Self::Suspected(member)
            | Self::Recovered(member)
            | Self::Left(member)
            | Self::Down(member) => member,
        }
    }
}

/// A subscription to [`MemberEvent`]s, created by
/// [`Cluster::events`](crate::cluster::Cluster::events).
///
/// It buffers the latest 1,024 events. A lagging subscriber loses the oldest ones, and
/// [`missed`](Self::missed) counts them.
#[derive(Debug)]
pub struct MemberEvents {
    present: VecDeque<MemberEvent>,
    events: broadcast::Receiver<MemberEvent>,
    missed: u64,
}

impl MemberEvents {
    /// Creates a subscription that first reports the members in `present`.
    pub(crate) fn new(
        present: VecDeque<MemberEvent>,
        events: broadcast::Receiver<MemberEvent>,
    ) -> Self {
        Self {
            present,
            events,
            missed: 0,
        }
    }

    /// Waits for the next event. Returns `None` once the cluster service has stopped.
    ///
    /// # Cancellation
    ///
    /// Dropping the future loses no event.
    pub async fn recv(&mut self) -> Option<MemberEvent> {
        if let Some(event) = self.present.pop_front() {
            return Some(event);
        }
        loop {
            match self.events.recv().await {
                Ok(event) => return Some(event),
                Err(RecvError::Lagged(missed)) => {
                    self.missed = self.missed.saturating_add(missed);
                }
                Err(RecvError::Closed) => return None,
            }
        }
    }

    /// Returns the next event if one is available, without waiting.
    pub fn try_recv(&mut self) -> Option<MemberEvent> {
        if let Some(event) = self.present.pop_front() {
            return Some(event);
        }
        loop {
            match self.events.try_recv() {
                Ok(event) => return Some(event),
                Err(TryRecvError::Lagged(missed)) => {
                    self.missed = self.missed.saturating_add(missed);
                }
                Err(TryRecvError::Empty | TryRecvError::Closed) => return None,
            }
        }
    }

    /// Returns the number of events lost because the subscriber lagged.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.missed
    }
}
