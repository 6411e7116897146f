//! The state of the cluster that metrics report.

use std::collections::BTreeMap;

use super::Control;
use crate::cluster::member::{Member, MemberStatus};

pub(crate) struct ClusterStats {
    pub(crate) up: usize,
    pub(crate) suspected: usize,
    pub(crate) is_leader: bool,
    /// 0 unless this node is the leader.
    pub(crate) missing_voters: usize,
    pub(crate) has_disk_failed: bool,
    pub(crate) events: BTreeMap<&'static str, u64>,
    pub(crate) app_version: Option<String>,
}

impl Control {
    pub(super) fn stats(&self) -> ClusterStats {
        let members = self.members();
        let count = |status| members.iter().filter(|m| m.status == status).count();
        let me = self.membership.local_node();
        let local = members.iter().find(|member| member.node == me);
        let leader = self.leading.borrow().clone();
        ClusterStats {
            app_version: local.and_then(Member::app_version).map(str::to_owned),
            up: count(MemberStatus::Up),
            suspected: count(MemberStatus::Suspected),
            is_leader: leader.is_some(),
            missing_voters: leader.map_or(0, |leader| leader.quorum(self).missing),
            has_disk_failed: self.disk.failure().is_some(),
            events: self.membership.event_counts.lock().clone(),
        }
    }
}
