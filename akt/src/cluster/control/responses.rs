//! Tracks which voters answer a replica's requests.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::base::{limits, time};
use crate::cluster::member::Member;
use crate::remote::NodeId;

#[derive(Default)]
pub(super) struct Responses {
    /// At most one entry per member.
    unanswered: Mutex<BTreeMap<NodeId, Unanswered>>,
    /// Notified when a voter starts to refuse requests.
    pub(super) refused: Notify,
}

/// The requests to a member since its last answer.
struct Unanswered {
    since: time::Instant,
    /// The member replied that it runs no replica.
    is_refused: bool,
    /// It has been silent for too long, which has been logged.
    is_overdue: bool,
}

impl Responses {
    /// Runs before a request, because one that times out is canceled.
    pub(super) fn note_request(&self, node: NodeId, members: &[Member]) {
        let mut all = self.unanswered.lock();
        all.retain(|node, _| members.iter().any(|member| member.node == *node));
        let unanswered = all.entry(node).or_insert(Unanswered {
            since: time::now(),
            is_refused: false,
            is_overdue: false,
        });
        if !unanswered.is_overdue && unanswered.since.elapsed() >= limits::SUSPECT_AFTER {
            unanswered.is_overdue = true;
            drop(all);
            tracing::warn!(%node, "control log voter is not responding");
        }
    }

    pub(super) fn note_answer(&self, node: NodeId) {
        self.unanswered.lock().remove(&node);
    }

    pub(super) fn note_refusal(&self, node: NodeId) {
        if let Some(unanswered) = self.unanswered.lock().get_mut(&node)
            && !std::mem::replace(&mut unanswered.is_refused, true)
        {
            self.refused.notify_waiters();
        }
    }

    pub(super) fn is_missing(&self, node: NodeId) -> bool {
        let all = self.unanswered.lock();
        all.get(&node)
            .is_some_and(|unanswered| unanswered.is_refused || unanswered.is_overdue)
    }
}
