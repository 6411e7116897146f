//! Detects that only some members have set `authorize_call`.
//!
//! The member that lacks a policy reports the mistake, because it is the one to change.

use std::sync::Arc;

use crate::cluster::member::{Member, Metadata};
use crate::remote::Remote;

/// The metadata key of a member that has a policy.
const HAS_CALL_POLICY: &str = "akt.call_policy";

pub(super) fn announce(remote: &Remote, metadata: &mut Metadata) {
    if remote.has_call_policy() {
        Arc::make_mut(metadata).insert(HAS_CALL_POLICY.to_owned(), String::new());
    }
}

/// Warns once if another member has a policy, and this node has none.
pub(super) struct PolicyCheck {
    may_warn: bool,
}

impl PolicyCheck {
    pub(super) fn new(own: &Metadata) -> Self {
        Self {
            may_warn: !own.contains_key(HAS_CALL_POLICY),
        }
    }

    pub(super) fn observe(&mut self, members: &[Member]) {
        let has_policy = |member: &&Member| member.metadata(HAS_CALL_POLICY).is_some();
        if self.may_warn
            && let Some(member) = members.iter().find(has_policy)
        {
            self.may_warn = false;
            tracing::warn!(
                member = %member.node.addr,
                "another member sets `authorize_call`, but this node does not, so no policy \
                 protects its actors and grains; set it on every member"
            );
        }
    }
}
