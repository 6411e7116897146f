//! Tells the other members which kinds have new events, so that their readers need not poll often.
//!
//! A notice carries no positions, and only triggers a read. One that is lost leaves the event to the next poll.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use crate::base::limits::EVENT_POLL_ACTIVE_INTERVAL;
use crate::base::time;
use crate::cluster::Cluster;
use crate::grain::service::Service;
use crate::persistence::journal::Journal;
use crate::remote::{Remote, Request};
use crate::wire::KindId;

#[derive(Serialize, Deserialize)]
struct Notice {
    kinds: BTreeSet<String>,
}

impl Request for Notice {
    const NAME: &'static str = "akt.events.notice";
    type Response = ();

    /// Notices are frequent, so they stay off the control lane.
    fn key(&self) -> u64 {
        1
    }
}

/// The kinds whose events this node has yet to announce.
#[derive(Default)]
pub(super) struct Announcer {
    kinds: Mutex<BTreeSet<String>>,
    added: Notify,
}

impl Announcer {
    pub(super) fn add(&self, kind: &str) {
        let mut kinds = self.kinds.lock();
        if !kinds.contains(kind) {
            kinds.insert(kind.to_owned());
            self.added.notify_one();
        }
    }

    /// Announces an event at once, and those that follow it in one notice for each interval.
    pub(super) async fn run(self: Arc<Self>, cluster: Cluster, remote: Remote) {
        loop {
            self.added.notified().await;
            let kinds = std::mem::take(&mut *self.kinds.lock());
            if kinds.is_empty() {
                continue;
            }
            let notice = Notice { kinds };
            for member in cluster.members().iter() {
                if member.node != cluster.local_node() && member.status.is_live() {
                    drop(remote.request(member.node.addr, &notice));
                }
            }
            time::sleep(EVENT_POLL_ACTIVE_INTERVAL).await;
        }
    }
}

pub(super) fn serve(remote: &Remote, journal: &Arc<Journal>) {
    let journal = Arc::downgrade(journal);
    remote.handle(move |_, notice: Notice| {
        if let Some(journal) = journal.upgrade() {
            notice
                .kinds
                .iter()
                .for_each(|kind| journal.wake_reader(kind));
        }
        std::future::ready(())
    });
}

/// Returns `true` if every node that can write events of `kind` announces them to this one.
pub(super) fn is_announced(service: &Service, kind: &str) -> bool {
    let coordinator = service.coordinator();
    let view = coordinator.view();
    // A client is no member, and another datacenter may write to the same store.
    if coordinator.hosting.links.is_some() || !view.is_joined || view.is_withdrawn {
        return false;
    }
    // Without a host, the writers are durable actors, or belong to another cluster.
    view.layout.hosts_of(KindId::of(kind)).next().is_some()
}
