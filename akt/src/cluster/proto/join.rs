//! Decides when a joining node becomes a member.
//!
//! A node that owned grains before discovering the other members would create duplicate
//! activations. It therefore waits for a member to respond and for its view to settle. See
//! `cluster::contacts` for which node may found a cluster.

use std::time::Duration;

use super::view::View;

/// The rules and the progress of one join.
#[derive(Debug)]
pub(crate) struct Join {
    /// Whether this node may start a cluster now.
    pub(crate) founder: bool,
    /// No other node could answer, so there is nothing to wait for.
    pub(crate) alone: bool,
    /// How long a founder listens for an already running cluster.
    pub(crate) founding_wait: Duration,
    /// How long to wait for a discovered node's heartbeat before the view is considered settled.
    pub(crate) settle: Duration,
    /// When to give up.
    pub(crate) deadline: Duration,
}

/// What to do about a join.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(crate) enum Verdict {
    /// Keep listening.
    Wait,
    /// Announce this node as a member.
    Ready,
    /// No member responded before the deadline.
    GiveUp,
}

impl Join {
    /// The verdict at `now`.
    pub(crate) fn verdict(&self, now: Duration, view: &View) -> Verdict {
        if self.founder && self.alone {
            return Verdict::Ready;
        }
        if view.has_peer() && view.is_settled(now, self.settle) {
            return Verdict::Ready;
        }
        if self.founder && now >= self.founding_wait && view.is_settled(now, self.settle) {
            return Verdict::Ready;
        }
        if now >= self.deadline {
            Verdict::GiveUp
        } else {
            Verdict::Wait
        }
    }
}
