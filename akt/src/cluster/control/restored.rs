//! Refuses a data directory that has gone back in time.
//!
//! A voter that has forgotten a vote or an entry could vote twice in a term, or elect a leader that
//! lacks a committed entry. Its own directory cannot show that. So a voter counts these writes, and
//! sends the count with each Raft message. At its start, a node asks the members for the highest
//! count that they have seen of it.
//!
//! A count is sent only after its write is durable, so a crash never leaves a lower one. Members keep
//! the counts in memory, so a whole cluster can start from its backups.

use std::collections::VecDeque;
use std::sync::Arc;

use futures_core::future::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{Control, Served};
use crate::base::join::join_all;
use crate::cluster::disk::{DiskError, VoterId, WriteCount};
use crate::cluster::member::MemberStatus;
use crate::remote::{NodeId, Request};

/// How many voters are remembered. The one that was heard from longest ago is dropped first.
const REMEMBERED_VOTERS: usize = 64;

/// How far a voter's disk has advanced.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Progress {
    voter: VoterId,
    writes: WriteCount,
}

/// The furthest progress that each voter has reported to this node.
#[derive(Default)]
pub(super) struct SeenProgress(Mutex<VecDeque<Progress>>);

impl SeenProgress {
    pub(super) fn note(&self, mut progress: Progress) {
        let mut all = self.0.lock();
        let index = all.iter().position(|seen| seen.voter == progress.voter);
        if let Some(seen) = index.and_then(|index| all.remove(index)) {
            // Messages can overtake each other.
            progress.writes = progress.writes.max(seen.writes);
        }
        all.push_front(progress);
        all.truncate(REMEMBERED_VOTERS);
    }

    fn of(&self, voter: VoterId) -> WriteCount {
        let all = self.0.lock();
        let seen = all.iter().find(|seen| seen.voter == voter);
        seen.map(|seen| seen.writes).unwrap_or_default()
    }
}

/// Asks for the highest count that a member has seen of a voter.
#[derive(Serialize, Deserialize)]
pub(super) struct SeenWrites {
    voter: VoterId,
}

impl Request for SeenWrites {
    const NAME: &'static str = "akt.control.writes";
    type Response = WriteCount;
}

impl Served for SeenWrites {
    fn serve(self, control: Arc<Control>, _: NodeId) -> BoxFuture<'static, WriteCount> {
        Box::pin(std::future::ready(control.seen_progress.of(self.voter)))
    }
}

impl Control {
    pub(super) fn progress(&self) -> Progress {
        Progress {
            voter: self.disk.id,
            writes: self.disk.writes(),
        }
    }

    /// Must precede the start of the replica, whose new writes would hide the lost ones.
    pub(super) async fn refuse_restored_disk(self: &Arc<Self>) -> Result<(), DiskError> {
        if !self.disk.is_durable() {
            return Ok(());
        }
        let Progress { voter, writes } = self.progress();
        let me = self.membership.local_node();
        let members = self.members();
        let others = members
            .iter()
            .filter(|member| member.node != me && member.status == MemberStatus::Up);
        let requests = others.map(|member| self.call(member.node.addr, SeenWrites { voter }));
        let counts = join_all(requests).await;
        if counts.into_iter().flatten().any(|seen| seen > writes) {
            return Err(DiskError(
                "it lacks votes or entries that this node has acknowledged, as after a restore \
                 from a backup; start the node with an empty one"
                    .to_owned(),
            ));
        }
        Ok(())
    }
}
