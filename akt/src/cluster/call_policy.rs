//! Keeps a member without `authorize_call` from serving clients while other members have a policy.
//!
//! The member that lacks a policy refuses the calls and reports it, because it is the one to change.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::cluster::member::{Member, Metadata};
use crate::remote::Remote;

/// The metadata key of a member that has a policy.
const HAS_CALL_POLICY: &str = "akt.call_policy";

pub(super) fn announce(remote: &Remote, metadata: &mut Metadata) {
    if remote.has_call_policy() {
        Arc::make_mut(metadata).insert(HAS_CALL_POLICY.to_owned(), String::new());
    }
}

/// Tells remoting whether another member has a policy that this node lacks.
#[derive(Debug, Clone, Default)]
pub(super) struct PolicyCheck {
    /// `None` if this node serves calls whatever the other members have.
    lacks_policy: Option<Arc<AtomicBool>>,
}

impl PolicyCheck {
    pub(super) fn new(remote: &Remote) -> Self {
        Self {
            lacks_policy: remote.missing_policy_flag(),
        }
    }

    pub(super) fn observe(&self, members: &[Member]) {
        let Some(lacks_policy) = &self.lacks_policy else {
            return;
        };
        let has_policy = |member: &&Member| member.metadata(HAS_CALL_POLICY).is_some();
        let other = members.iter().find(has_policy);
        let lacked_policy = lacks_policy.swap(other.is_some(), Ordering::Relaxed);
        if !lacked_policy && let Some(member) = other {
            tracing::warn!(
                member = %member.node.addr,
                "another member sets `authorize_call`, but this node does not, so it refuses the calls \
                 of clients and other datacenters; set it on every member, or use \
                 `allow_unchecked_calls` during a rolling deploy"
            );
        }
    }
}
