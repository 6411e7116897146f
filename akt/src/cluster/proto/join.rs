//! Decides when a joining node becomes a member.
//!
//! A node that owned grains before discovering the other members would create duplicate
//! activations. It therefore waits for a member to respond and for its view to settle. See
//! `cluster::contacts` for which node may found a cluster.

use std::time::Duration;

use super::view::{Duplicate, View};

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
    /// No member responded before the deadline, or another node has this node's voter ID.
    GiveUp,
}

impl Join {
    /// The verdict at `now`.
    pub(crate) fn verdict(&self, now: Duration, view: &View) -> Verdict {
        // As a member, this node would take the other's vote. The wait needs no deadline, since the
        // other's heartbeat either keeps advancing or stops.
        match view.duplicate(now) {
            Some(Duplicate::Running(_)) => return Verdict::GiveUp,
            Some(Duplicate::Unconfirmed) => return Verdict::Wait,
            None => {}
        }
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::cluster::launch::Settings;
    use crate::cluster::member::VOTER_ID;
    use crate::cluster::proto::{Founding, Health, Heartbeat, Observation, Phase};
    use crate::remote::NodeId;

    fn node(number: u16) -> NodeId {
        NodeId {
            addr: ([10, 0, 0, 1], number).into(),
            incarnation: number.into(),
        }
    }

    /// Returns the verdict of node 2, whose voter ID `other` has too.
    fn verdict_beside(other: u16, phase: Phase, heartbeats: u32) -> Verdict {
        let settings = Settings::default();
        let mut join = settings.join();
        join.alone = false;
        join.founder = true;
        let mut view = View::new(node(2), "2".into(), settings.detection());
        Arc::make_mut(&mut view.metadata).insert(VOTER_ID.to_owned(), "7".to_owned());
        let mut verdicts = (0..50_u32).map(|round| {
            let now = settings.gossip_interval * round;
            let observation = Observation {
                node: node(other),
                name: "other".into(),
                metadata: Arc::clone(&view.metadata),
                phase,
                heartbeat: Heartbeat {
                    generation: 1,
                    count: round.min(heartbeats).into(),
                },
                founding: Founding::Eligible,
                health: Health::default(),
            };
            view.handle_observations(now, &[observation]);
            join.verdict(now, &view)
        });
        verdicts.find(|verdict| *verdict != Verdict::Wait).unwrap()
    }

    #[test]
    fn late_heartbeats_of_a_crashed_duplicate_do_not_prevent_a_join() {
        assert_eq!(verdict_beside(1, Phase::Up, 3), Verdict::Ready);
    }

    #[test]
    fn duplicate_yields_to_a_member_or_an_older_joiner() {
        assert_eq!(verdict_beside(3, Phase::Up, 50), Verdict::GiveUp);
        assert_eq!(verdict_beside(1, Phase::Joining, 50), Verdict::GiveUp);
        assert_eq!(verdict_beside(3, Phase::Joining, 50), Verdict::Ready);
    }
}
