//! Gives each host of a kind the keys of the subscribed grains that no store knows of.
//!
//! A grain's owner sends each change to the other hosts, so this needs no quorum and costs nothing while no subscription
//! changes. A host activates the grains in its copy that it owns and that are not subscribed. A host that was cut off may
//! have missed the end of a subscription, and then activates a grain needlessly.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::is_own;
use super::moved::Arrivals;
use crate::base::time;
use crate::grain::directory::host::Host;
use crate::grain::proto::Layout;
use crate::grain::service::Service;
use crate::remote::{NodeId, Remote, Request};
use crate::wire::KindId;

/// The size at which a request takes no more keys.
const PAGE_BYTES: usize = 16 << 10;

/// An upper bound on what a change takes besides its key.
const CHANGE_BYTES: usize = 8;

const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// A view counts as joined once all nodes agree on it, which does not change its epoch.
const JOIN_POLL: Duration = Duration::from_millis(100);

/// Tells a host, for each key, whether the grain is subscribed.
#[derive(Serialize, Deserialize)]
struct Changes {
    kind: KindId,
    keys: Vec<(Bytes, bool)>,
}

impl Request for Changes {
    const NAME: &'static str = "akt.grain.subscribed";
    type Response = ();

    fn key(&self) -> u64 {
        1
    }
}

/// A host's copy of the keys of one kind's subscribed grains, on all nodes.
#[derive(Default)]
pub(super) struct Copies {
    state: Mutex<State>,
    changed: Notify,
}

#[derive(Default)]
struct State {
    keys: BTreeSet<Bytes>,
    /// For each other host, the keys whose state it has yet to get.
    unsent: BTreeMap<NodeId, BTreeSet<Bytes>>,
    /// The keys that have arrived since this node last looked for grains to activate.
    arrived: Vec<Bytes>,
}

impl Copies {
    pub(super) fn contains(&self, key: &[u8]) -> bool {
        self.state.lock().keys.contains(key)
    }

    pub(super) fn add(&self, key: &[u8]) {
        let key = Bytes::copy_from_slice(key);
        self.state.lock().keys.insert(key.clone());
        self.announce(&key);
    }

    pub(super) fn remove(&self, key: &[u8]) {
        self.state.lock().keys.remove(key);
        self.announce(&Bytes::copy_from_slice(key));
    }

    fn announce(&self, key: &Bytes) {
        for unsent in self.state.lock().unsent.values_mut() {
            unsent.insert(key.clone());
        }
        self.changed.notify_one();
    }

    fn send_later(&self, node: NodeId, keys: impl IntoIterator<Item = Bytes>) {
        if let Some(unsent) = self.state.lock().unsent.get_mut(&node) {
            unsent.extend(keys);
        }
    }

    /// Takes a page of changes for each host that has some, and is not `busy`.
    fn take_pages(&self, busy: &BTreeSet<NodeId>) -> Vec<(NodeId, Vec<(Bytes, bool)>)> {
        let mut state = self.state.lock();
        let State { keys, unsent, .. } = &mut *state;
        let mut pages = Vec::new();
        for (node, unsent) in unsent {
            if busy.contains(node) || unsent.is_empty() {
                continue;
            }
            let mut page = Vec::new();
            let mut bytes = 0;
            while bytes < PAGE_BYTES
                && let Some(key) = unsent.pop_first()
            {
                bytes += key.len() + CHANGE_BYTES;
                let is_subscribed = keys.contains(&key);
                page.push((key, is_subscribed));
            }
            pages.push((*node, page));
        }
        pages
    }
}

pub(super) fn serve(remote: &Remote, service: Weak<Service>) {
    remote.handle(move |from, changes: Changes| {
        if let Some(host) = service.upgrade().and_then(|it| it.any_host(changes.kind)) {
            receive(&host, from, changes.keys);
        }
        std::future::ready(())
    });
}

fn receive(host: &Host, from: NodeId, changes: Vec<(Bytes, bool)>) {
    let copies = &host.subscriptions.copies;
    for (key, is_subscribed) in changes {
        if is_subscribed {
            // A key must not keep its whole frame alive.
            let key = Bytes::copy_from_slice(&key);
            let mut state = copies.state.lock();
            if state.keys.insert(key.clone()) {
                state.arrived.push(key);
            }
        } else if host.router.owner(host.kind_id(), &key) == Some(from) {
            // An earlier owner's request can arrive after the grain has subscribed on its next one.
            copies.state.lock().keys.remove(&key);
        }
    }
    copies.changed.notify_one();
}

/// Sends this node's changes to the other hosts, and activates the grains that it gains.
pub(super) async fn run(host: &Arc<Host>, remote: &Remote, arrivals: &Arrivals) {
    let coordinator = &host.router.coordinator;
    let copies = &host.subscriptions.copies;
    let mut followed = None;
    let mut busy = BTreeSet::new();
    let mut requests = FuturesUnordered::new();
    loop {
        // A handoff waits until nobody holds the earlier view.
        let (epoch, is_joined, layout) = {
            let view = coordinator.view();
            (view.epoch, view.is_joined, Arc::clone(&view.layout))
        };
        if is_joined {
            if followed != Some(epoch) {
                follow_hosts(host, &layout, followed.is_none()).await;
                followed = Some(epoch);
            }
            let arrived = std::mem::take(&mut copies.state.lock().arrived);
            for key in arrived {
                tokio::task::consume_budget().await;
                if must_activate(host, &key) {
                    arrivals.adopt(host.kind_id(), key);
                }
            }
        }
        for (node, keys) in copies.take_pages(&busy) {
            busy.insert(node);
            requests.push(send(host, remote, node, keys));
        }
        tokio::select! {
            biased;
            Some(node) = requests.next() => {
                busy.remove(&node);
            }
            () = copies.changed.notified() => {}
            () = coordinator.changed(epoch) => {}
            () = time::sleep(JOIN_POLL), if !is_joined => {}
        }
    }
}

/// Returns `true` if the grain was subscribed on another node, and has yet to subscribe here.
pub(super) fn must_activate(host: &Host, key: &[u8]) -> bool {
    let subscriptions = &host.subscriptions;
    is_own(host, key) && subscriptions.copies.contains(key) && !subscriptions.contains(key)
}

/// Has all keys looked at again, and gives each new host those that it needs from this one.
async fn follow_hosts(host: &Host, layout: &Layout, is_first_view: bool) {
    let me = host.router.coordinator.me;
    let kind = host.kind_id();
    let copies = &host.subscriptions.copies;
    let mut hosts: BTreeSet<_> = layout.hosts_of(kind).collect();
    hosts.remove(&me);
    let mut added = Vec::new();
    let keys: Vec<_> = {
        let mut state = copies.state.lock();
        state.unsent.retain(|node, _| hosts.remove(node));
        for node in hosts {
            state.unsent.insert(node, BTreeSet::new());
            added.push(node);
        }
        state.arrived = state.keys.iter().cloned().collect();
        state.arrived.clone()
    };
    if added.is_empty() {
        return;
    }
    for key in keys {
        tokio::task::consume_budget().await;
        let owner = layout.owner(kind, &key);
        for node in &added {
            // A host that has replaced a crashed one at once learns of its own grains only in this way.
            if owner == Some(me) || (owner == Some(*node) && !is_first_view) {
                copies.send_later(*node, [key.clone()]);
            }
        }
    }
}

async fn send(host: &Host, remote: &Remote, node: NodeId, keys: Vec<(Bytes, bool)>) -> NodeId {
    let kind = host.kind_id();
    let changes = Changes { kind, keys };
    if remote.request(node.addr, &changes).await.is_err() {
        let keys = changes.keys.into_iter().map(|(key, _)| key);
        host.subscriptions.copies.send_later(node, keys);
        time::sleep(RETRY_PAUSE).await;
    }
    node
}
