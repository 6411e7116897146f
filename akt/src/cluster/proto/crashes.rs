//! Detects a killed process from the refusals of its host, before its heartbeats time out.
//!
//! A paused or busy process keeps its port open, so it causes no refusal. A firewall can, so:
//!
//! - Each member gossips the incarnations whose connections were refused. All members but the
//!   suspect must report it, and there must be two. A side of a partition thus concludes nothing
//!   about two or more nodes.
//! - A member that receives a packet after a refusal retracts its report, and ignores refusals
//!   until they have ceased for `down_after`. Over TCP, the suspect dials out to deliver that packet.
//! - The reports must stand for a while, in which the witnesses' heartbeats advance and the
//!   suspect's does not.
//!
//! A member that reports nothing leaves all to the timeout. Grains could not move before it agrees
//! anyway.

use std::collections::BTreeMap;
use std::time::Duration;

use super::detector::Detection;
use super::health::Neighbor;
use crate::remote::{Evidence, NodeId};

/// Long enough for a running node to retransmit a packet, and for a retraction to arrive.
const CONFIRM_MIN: Duration = Duration::from_millis(400);

/// Keeps a report within the size of a gossiped value.
const REPORTED_MAX: usize = 8;

#[derive(Debug, Default)]
struct Refusal {
    latest: Duration,
    /// The packets received by the tick after the first refusal, which may have overtaken some.
    received: Option<u64>,
    is_refuted: bool,
    /// How long all witnesses have reported it.
    unanimous_for: Option<Duration>,
}

#[derive(Debug)]
pub(crate) struct Crashes {
    detection: Detection,
    last_tick: Duration,
    /// An entry outlasts its member, because the other members still need the report.
    refusals: BTreeMap<NodeId, Refusal>,
}

impl Crashes {
    pub(crate) fn new(detection: Detection) -> Self {
        Self {
            detection,
            last_tick: Duration::ZERO,
            refusals: BTreeMap::new(),
        }
    }

    pub(crate) fn handle_evidence(&mut self, now: Duration, node: NodeId, evidence: Evidence) {
        if let Some(refusal) = self.refusals.get_mut(&node)
            && let Some(received) = evidence.received
        {
            refusal.is_refuted |= *refusal.received.get_or_insert(received) != received;
        }
        if evidence.is_refused {
            self.refusals.entry(node).or_default().latest = now;
        }
    }

    /// Returns the member that has crashed, if any.
    pub(crate) fn handle_tick(
        &mut self,
        now: Duration,
        members: &[Neighbor<'_>],
    ) -> Option<NodeId> {
        let interval = self.detection.gossip_interval;
        let down_after = self.detection.down_after;
        let confirm = CONFIRM_MIN
            .max(down_after / 15)
            .max(interval.saturating_mul(2));
        // A pause of this process confirms nothing.
        let elapsed = (now - std::mem::replace(&mut self.last_tick, now)).min(interval);
        self.refusals.retain(|_, it| now - it.latest < down_after);
        let mut crashed = None;
        for (node, refusal) in &mut self.refusals {
            let is_suspect = |member: &Neighbor<'_>| member.node == *node;
            let mut witnesses = members.iter().filter(|it| it.node.addr != node.addr);
            let is_unanimous = !refusal.is_refuted
                && members.iter().any(is_suspect)
                && witnesses.clone().next().is_some()
                && witnesses.clone().all(|it| it.health.refused.contains(node));
            let time = refusal.unanimous_for.map(|time| time + elapsed);
            refusal.unanimous_for = is_unanimous.then(|| time.unwrap_or_default());
            let is_silent = |member: &Neighbor<'_>| member.heartbeat_age >= confirm;
            if refusal.unanimous_for >= Some(confirm)
                && !witnesses.any(is_silent)
                && members.iter().any(|it| is_suspect(it) && is_silent(it))
            {
                crashed = Some(*node);
            }
        }
        crashed
    }

    /// Returns the incarnations that this node reports.
    pub(crate) fn refused(&self) -> Vec<NodeId> {
        let standing = self.refusals.iter().filter(|(_, it)| !it.is_refuted);
        standing.map(|(node, _)| *node).take(REPORTED_MAX).collect()
    }

    /// Returns the member that all others report, although it may yet prove to be running.
    pub(crate) fn suspect(&self) -> Option<NodeId> {
        let mut refusals = self.refusals.iter();
        refusals.find_map(|(node, refusal)| refusal.unanimous_for.map(|_| *node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::proto::Health;

    const TICK: Duration = Duration::from_millis(100);
    const CONFIRMS: &str = "refused=127.0.0.1:1#a";

    #[derive(Debug, Clone, Copy, PartialEq)]
    enum Doubt {
        None,
        NoOwnRefusal,
        LaterPacket,
        LaterHeartbeat,
        SilentWitness,
    }

    fn is_down(reports: &[&str], doubt: Doubt) -> bool {
        let node = |port: u16| NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 10,
        };
        let mut crashes = Crashes::new(Detection {
            suspect_after: 30 * TICK,
            down_after: 60 * TICK,
            gossip_interval: 2 * TICK,
            pause_limit: 10 * TICK,
        });
        let reports = ["kinds=1"].iter().chain(reports);
        let reports: Vec<_> = reports.map(|text| Health::parse(text)).collect();
        (0..200).any(|tick| {
            let now = TICK * tick;
            let members = reports.iter().zip(1..).map(|(health, port)| Neighbor {
                node: node(port),
                health,
                heartbeat_age: match (port, doubt) {
                    (1, Doubt::LaterHeartbeat) => TICK,
                    (1, _) | (_, Doubt::SilentWitness) => now,
                    _ => TICK,
                },
            });
            let evidence = Evidence {
                is_refused: doubt != Doubt::NoOwnRefusal,
                received: Some((doubt == Doubt::LaterPacket && tick > 2).into()),
            };
            crashes.handle_evidence(now, node(1), evidence);
            crashes.handle_tick(now, &Vec::from_iter(members)).is_some()
        })
    }

    #[test]
    fn every_other_member_must_report_the_incarnation() {
        assert!(is_down(&[CONFIRMS], Doubt::None));
        assert!(!is_down(&[], Doubt::None));
        assert!(!is_down(&[CONFIRMS, "kinds=1"], Doubt::None));
        assert!(!is_down(&["refused=127.0.0.1:1#9"], Doubt::None));
    }

    #[test]
    fn any_doubt_leaves_the_member_to_the_timeout() {
        for doubt in [
            Doubt::NoOwnRefusal,
            Doubt::LaterPacket,
            Doubt::LaterHeartbeat,
            Doubt::SilentWitness,
        ] {
            assert!(!is_down(&[CONFIRMS], doubt), "{doubt:?}");
        }
    }
}
