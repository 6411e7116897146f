//! The membership snapshot shared within the process.
//!
//! Readers never block: the version is an atomic and the member list is swapped by pointer. Events
//! and the resulting snapshot are published under one lock, so a new subscriber sees each change
//! exactly once.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::sync::{broadcast, watch};

use crate::base::time::Pulse;
use crate::base::{limits, time};
use crate::cluster::error::TooFewMembers;
use crate::cluster::event::{MemberEvent, MemberEvents};
use crate::cluster::member::{Exclusion, Member};
use crate::cluster::misconfigurations::Misconfigurations;
use crate::cluster::placement::Placement;
use crate::cluster::proto::Workload;
use crate::remote::NodeId;

/// The members at one version.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(crate) version: u64,
    pub(crate) members: Arc<[Member]>,
    pub(crate) placement: Placement,
    /// This node's own.
    pub(crate) exclusion: Exclusion,
}

/// The published view of one node.
pub(crate) struct Membership {
    me: NodeId,
    name: Arc<str>,
    version: AtomicU64,
    /// The most members seen or expected, less those that left gracefully or that a majority has
    /// stopped counting.
    pub(super) size: AtomicUsize,
    current: ArcSwap<Snapshot>,
    events: Mutex<Option<broadcast::Sender<MemberEvent>>>,
    changes: watch::Sender<u64>,
    pub(super) event_counts: Mutex<BTreeMap<&'static str, u64>>,
    pub(super) misconfigurations: Misconfigurations,
    pub(super) workload: Mutex<Workload>,
    /// Set once this node uses a store. A key store has a pulse of its own.
    pub(super) store: OnceLock<Vec<Arc<Pulse>>>,
    /// The founders of the cluster. Empty until they are known, and without a network.
    pub(super) origins: Mutex<Arc<[u64]>>,
    /// The configured seeds and the discovered addresses, as of the last tick.
    pub(super) seeds: Mutex<Vec<SocketAddr>>,
    /// The live members with which this node has no direct link, by either's report.
    pub(super) unreachable: Mutex<Vec<SocketAddr>>,
    pub(super) is_starved: AtomicBool,
    /// The member whose host refuses the packets of all others, until it is marked down.
    pub(super) crash_suspect: watch::Sender<Option<NodeId>>,
    /// The last member that was marked down for its host's refusals, until the grain service takes it.
    pub(super) crashed: Mutex<Option<NodeId>>,
    /// Runs once the snapshot shows this node as withdrawn, before the other members are told.
    pub(super) on_withdrawal: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

impl Membership {
    /// A view without members.
    pub(crate) fn new(me: NodeId, name: Arc<str>) -> Self {
        let snapshot = Snapshot {
            version: 0,
            members: Arc::new([]),
            placement: Placement::new([], me),
            exclusion: Exclusion::default(),
        };
        Self {
            me,
            name,
            version: AtomicU64::new(0),
            size: AtomicUsize::new(0),
            current: ArcSwap::from_pointee(snapshot),
            events: Mutex::new(Some(broadcast::channel(limits::EVENT_BUFFER).0)),
            changes: watch::Sender::new(0),
            event_counts: Mutex::new(MemberEvent::LABELS.map(|label| (label, 0)).into()),
            misconfigurations: Misconfigurations::default(),
            workload: Mutex::default(),
            store: OnceLock::new(),
            origins: Mutex::default(),
            seeds: Mutex::default(),
            unreachable: Mutex::default(),
            is_starved: AtomicBool::new(false),
            crash_suspect: watch::Sender::default(),
            crashed: Mutex::default(),
            on_withdrawal: OnceLock::new(),
        }
    }

    pub(crate) fn local_node(&self) -> NodeId {
        self.me
    }

    pub(crate) fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// The version of the newest snapshot.
    pub(crate) fn version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }

    /// The newest snapshot.
    pub(crate) fn snapshot(&self) -> arc_swap::Guard<Arc<Snapshot>> {
        self.current.load()
    }

    /// Returns a receiver that is notified of new versions.
    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    pub(super) fn workload(&self) -> Workload {
        let pulses = self.store.get().into_iter().flatten();
        Workload {
            store_silence: pulses.map(|pulse| pulse.silence()).max(),
            ..self.workload.lock().clone()
        }
    }

    /// Waits until this node is withdrawn, or until it is not.
    pub(crate) async fn until_withdrawn(&self, is_withdrawn: bool) {
        let is_reached = |_: &u64| self.snapshot().exclusion.is_withdrawn == is_withdrawn;
        // `self` owns the sender, so this cannot fail.
        let _ = self.changes().wait_for(is_reached).await;
    }

    pub(super) fn set_size(&self, size: usize) {
        self.size.store(size, Ordering::Relaxed);
        self.changes.send_modify(|_| ());
    }

    /// Publishes `members` and the events that led to them.
    pub(crate) fn publish(
        &self,
        members: Vec<Member>,
        happened: impl IntoIterator<Item = MemberEvent>,
    ) {
        let events = self.events.lock();
        let happened: Vec<_> = happened.into_iter().collect();
        for event in &happened {
            *self.event_counts.lock().entry(event.label()).or_default() += 1;
        }
        let left = happened
            .iter()
            .filter(|event| matches!(event, MemberEvent::Left(member) if member.node != self.me))
            .count();
        self.size.store(
            self.size
                .load(Ordering::Relaxed)
                .saturating_sub(left)
                .max(members.len()),
            Ordering::Relaxed,
        );
        let version = self.current.load().version + 1;
        let placement = Placement::new(members.iter().map(|member| member.node), self.me);
        let me = members.iter().find(|member| member.node == self.me);
        self.current.store(Arc::new(Snapshot {
            version,
            exclusion: me.map(|me| me.exclusion.clone()).unwrap_or_default(),
            members: members.into(),
            placement,
        }));
        self.version.store(version, Ordering::Release);
        if let Some(events) = &*events {
            for event in happened {
                // There may be no subscribers.
                let _ = events.send(event);
            }
        }
        self.changes.send_replace(version);
    }

    /// Returns a subscription that starts with the current members.
    pub(crate) fn subscribe(&self) -> MemberEvents {
        let events = self.events.lock();
        let present: VecDeque<_> = self
            .current
            .load()
            .members
            .iter()
            .cloned()
            .map(MemberEvent::Up)
            .collect();
        let receiver = match &*events {
            Some(events) => events.subscribe(),
            None => broadcast::channel(1).1,
        };
        MemberEvents::new(present, receiver)
    }

    /// Ends every subscription: nothing will change any more.
    pub(crate) fn close(&self) {
        *self.events.lock() = None;
    }

    pub(crate) async fn wait_for(
        &self,
        wanted: usize,
        within: Duration,
    ) -> Result<Arc<[Member]>, TooFewMembers> {
        let mut changes = self.changes();
        let enough = async {
            loop {
                changes.borrow_and_update();
                let members = Arc::clone(&self.current.load().members);
                if members.len() >= wanted {
                    return members;
                }
                if changes.changed().await.is_err() {
                    return std::future::pending().await;
                }
            }
        };
        match time::within(within, enough).await {
            Some(members) => Ok(members),
            None => Err(TooFewMembers {
                wanted,
                found: self.current.load().members.len(),
                within,
            }),
        }
    }
}

impl std::fmt::Debug for Membership {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Membership")
            .field("me", &self.me)
            .field("version", &self.version())
            .finish_non_exhaustive()
    }
}
