//! The handoff state of one node: its roster, the published view and the progress of rounds.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::{ArcSwap, Guard};
use parking_lot::Mutex;
use slab::Slab;
use tokio::sync::{Notify, watch};

use crate::actor::{SendFault, WireName};
use crate::base::thread_safe::thread_safe;
use crate::base::time;
use crate::cluster::control::Sessions;
use crate::cluster::{Cluster, Member, Placements, group_marker, slice_marker, weight_marker};
use crate::grain::directory::entry::Entry;
use crate::grain::handoff::Fence;
use crate::grain::handoff::resolve::Resolving;
use crate::grain::proto::{Layout, MigratedKind, Request, Response, Roster, Status};
use crate::remote::{ControlError, NodeId, NodeSender};
use crate::system::Recurring;
use crate::wire::{KeyField, KindId};

pub(in crate::grain) const NO_HOST: &str = "no node hosts this kind of grain; register its type with `NodeBuilder::grain`, or start a node that does";

/// The number of unsettled layouts that are remembered. Beyond it, every activation needs a claim.
const HISTORY_MAX: usize = 16;

/// The delay between attempts while waiting for other nodes.
pub(super) const RETRY: Duration = Duration::from_millis(5);

/// Numbers the views of one node, from 1. It increases whenever earlier rounds and claims become
/// invalid. The epochs of two nodes are unrelated, so nodes compare layouts by digest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::grain) struct ViewEpoch(pub(in crate::grain) u64);

/// A snapshot of everything that routing depends on.
#[derive(Debug, Clone, Default)]
pub(in crate::grain) struct View {
    pub(in crate::grain) epoch: ViewEpoch,
    pub(in crate::grain) generation: u32,
    pub(in crate::grain) layout: Arc<Layout>,
    /// The layout's nodes except this one, sorted. Like the layout, they change only with the epoch.
    pub(in crate::grain) other_hosts: Arc<[OtherHost]>,
    /// Until this is set, the node does not know the other hosts and holds all calls.
    pub(in crate::grain) is_joined: bool,
    /// See [`Roster::is_provisional`].
    pub(in crate::grain) is_provisional: bool,
    /// Handoffs are not coordinated, because this node has left or closed its grain service.
    pub(super) is_unordered: bool,
    /// This node hosts nothing and runs no rounds, because it has no direct link to some member.
    pub(in crate::grain) is_withdrawn: bool,
    /// The participants other than this node.
    pub(in crate::grain) peers: Arc<[NodeId]>,
    pub(super) contacts: Arc<[NodeId]>,
    /// See [`Roster::lost_kinds`].
    pub(in crate::grain) lost_kinds: Arc<BTreeSet<KindId>>,
    /// The earlier layouts back to the last settled one, or `None` if they are unknown.
    history: Option<Vec<Arc<Layout>>>,
}

/// Another node that can own grains.
#[derive(Debug)]
pub(in crate::grain) struct OtherHost {
    pub(in crate::grain) node: NodeId,
    pub(in crate::grain) sender: NodeSender,
}

/// The latest epoch or round to reach each stage.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Progress {
    pub(super) epoch: ViewEpoch,
    pub(super) agreed_round: u64,
    pub(super) agreed_epoch: ViewEpoch,
    pub(super) clean_epoch: ViewEpoch,
}

/// What a node hosts, and how.
#[derive(Default)]
pub(in crate::grain) struct Hosting {
    /// Sorted.
    pub(in crate::grain) kinds: Vec<KindId>,
    pub(in crate::grain) weight: u32,
    pub(in crate::grain) groups: Vec<Grouping>,
    pub(in crate::grain) by_slice: Vec<KindId>,
    pub(in crate::grain) storage_markers: Vec<KindId>,
    pub(in crate::grain) stateless: Vec<KindId>,
    /// The registered actor kinds that need the store.
    pub(in crate::grain) durable_actors: Vec<KindId>,
    pub(in crate::grain) migrated: Vec<MigratedKind>,
    pub(in crate::grain) has_strict: bool,
    /// The kinds that are not strict here. One is removed when it is reported as strict elsewhere.
    pub(in crate::grain) unreported_ordinary: Mutex<Vec<WireName>>,
    pub(in crate::grain) rebalance_rate: u32,
    pub(in crate::grain) drain_timeout: Duration,
    pub(in crate::grain) pipe_grace: Duration,
    pub(in crate::grain) reactivation_rate: u32,
    /// Set if the node is in a datacenter.
    pub(in crate::grain) links: Option<Arc<crate::grain::client::Links>>,
}

/// A kind that is placed by the first field of its keys.
pub(in crate::grain) struct Grouping {
    pub(in crate::grain) kind: WireName,
    pub(in crate::grain) field: KeyField,
}

impl Hosting {
    /// Returns the kinds with their markers. A node without kinds must not look like a host.
    pub(super) fn announced(&self) -> Vec<KindId> {
        let mut kinds = self.kinds.clone();
        if !kinds.is_empty() {
            kinds.push(weight_marker(self.weight));
        }
        kinds.extend(self.by_slice.iter().copied().map(slice_marker));
        kinds.extend(&self.storage_markers);
        let groups = self.groups.iter();
        kinds.extend(groups.map(|group| group_marker(group.kind.kind_id(), group.field)));
        kinds.sort();
        kinds
    }

    /// Warns once for each kind.
    fn warn_if_strict_elsewhere(&self, placements: &Placements) {
        self.unreported_ordinary.lock().retain(|kind| {
            let is_strict = placements.is_strict(kind.kind_id());
            if is_strict {
                tracing::warn!(
                    kind = kind.text,
                    "another node hosts this kind as strict or as a singleton, but this node does \
                     not; register it the same way on every node"
                );
            }
            !is_strict
        });
    }

    fn warn_if_not_grouped(&self, placements: &Placements) {
        for Grouping { kind, .. } in &self.groups {
            if !placements.is_grouped(kind.kind_id()) {
                tracing::warn!(
                    kind = kind.text,
                    "grains are not grouped until all hosts of this kind group it"
                );
            }
        }
    }
}

pub(super) struct State {
    pub(super) roster: Roster,
    pub(super) is_closed: bool,
    /// Replaced views that a sender may still be routing by.
    retired: Vec<Weak<View>>,
}

pub(in crate::grain) struct Coordinator {
    pub(in crate::grain) cluster: Cluster,
    pub(in crate::grain) me: NodeId,
    pub(in crate::grain) fence: Arc<Fence>,
    pub(in crate::grain) sessions: Sessions,
    pub(in crate::grain) hosting: Hosting,
    pub(super) state: Mutex<State>,
    pub(super) progress: watch::Sender<Progress>,
    /// Notifies only of new epochs, for the many tasks that rounds do not concern.
    epochs: watch::Sender<ViewEpoch>,
    /// The number of rounds started.
    pub(super) rounds: AtomicU64,
    pub(super) round_wanted: Notify,
    /// The entries whose calls are held.
    pub(super) resolving: Mutex<Slab<Weak<Resolving>>>,
    view: ArcSwap<View>,
    /// The membership version that the view reflects.
    members_version: AtomicU64,
}

thread_safe! {
    Coordinator {
        cluster, me, fence, sessions, hosting, state, progress, epochs, rounds, round_wanted,
        resolving, view, members_version,
    }
}

impl Coordinator {
    pub(in crate::grain) fn new(cluster: Cluster, hosting: Hosting) -> Self {
        let kinds = hosting.announced();
        let me = cluster.local_node();
        let max_pause = cluster.max_pause();
        let coordinator = Self {
            sessions: Sessions::new(cluster.control()),
            hosting,
            cluster,
            me,
            fence: Arc::new(Fence::new(max_pause)),
            state: Mutex::new(State {
                roster: Roster::new(me, kinds, max_pause),
                is_closed: false,
                retired: Vec::new(),
            }),
            progress: watch::Sender::default(),
            epochs: watch::Sender::default(),
            rounds: AtomicU64::new(0),
            round_wanted: Notify::new(),
            resolving: Mutex::default(),
            view: ArcSwap::default(),
            members_version: AtomicU64::new(0),
        };
        coordinator.update(|_, _| ());
        coordinator
    }

    /// Returns the current view. Hold the guard until a call routed by it is queued, and never
    /// across an await: see [`Coordinator::quiesce`].
    pub(in crate::grain) fn view(&self) -> Guard<Arc<View>> {
        self.view.load()
    }

    /// Returns the participants that announce a kind or a marker, including those that are draining.
    pub(in crate::grain) fn announcers(&self, kind: KindId) -> Vec<NodeId> {
        let state = self.state.lock();
        let mut nodes = state.roster.participants();
        nodes.retain(|_, status| status.kinds().unwrap_or_default().contains(&kind));
        nodes.into_keys().collect()
    }

    /// Promises a peer not to take over its durable grains for a while, unless this node counts it as down.
    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn promise(&self, node: NodeId) -> Option<crate::grain::proto::Promise> {
        // The lock orders this with the update that declares the node down.
        let mut state = self.state.lock();
        let now = self.fence.elapsed();
        state.roster.promise(now, node)
    }

    /// Returns `true` if a node is down, but may still be running.
    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn has_lost_peer(&self) -> bool {
        self.state.lock().roster.has_lost_peer()
    }

    /// Returns the other nodes that will never host a grain again.
    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn gone(&self) -> Vec<NodeId> {
        self.state.lock().roster.gone().collect()
    }

    /// Returns a copy of the view that can be held across an await.
    pub(super) fn snapshot(&self) -> View {
        View::clone(&self.view())
    }

    /// Applies a membership change that the monitor has not seen yet, so that a call is never
    /// routed by an older member list than its caller has observed.
    pub(in crate::grain) fn sync(&self) {
        if self.members_version.load(Ordering::Acquire) != self.cluster.snapshot().version {
            self.update(|_, _| ());
        }
    }

    /// Returns the generation for a new activation, or `None` if its calls must be held. `claimed`
    /// is the epoch in which the grain was claimed.
    ///
    /// The caller must hold the lock of the entry's slot until the activation exists. A handoff takes
    /// that lock after it has seen a newer view, so it finds every activation that this one admits.
    pub(in crate::grain) fn admit(&self, entry: &Entry, claimed: Option<ViewEpoch>) -> Option<u32> {
        let view = self.view();
        let owns = |layout: &Arc<Layout>| entry.owner_in(layout) == Some(self.me);
        // A claim from an earlier epoch is void: this node may have granted one itself since.
        let is_claimed = claimed == Some(view.epoch);
        // Every host runs its own activations of a stateless worker.
        let needs_no_claim = || view.is_unordered || view.layout.local.contains_key(&entry.kind());
        // A provisional view may lack a host, so its history proves nothing.
        let was_always_owned = || {
            let history = view.history.as_ref();
            !view.is_provisional && history.is_some_and(|all| all.iter().all(owns))
        };
        let is_free = is_claimed || needs_no_claim() || was_always_owned();
        // After a pause, the fence is ahead of the view until `update` has dropped the history.
        (is_free && owns(&view.layout) && view.generation == self.fence.generation())
            .then_some(view.generation)
    }

    /// Returns the fault for a call to a kind that has no host in the view.
    pub(in crate::grain) fn no_host(&self, kind: KindId) -> SendFault {
        if self.state.lock().roster.has_withdrawn_host(kind) {
            SendFault::Unreachable("the hosts of the grain have withdrawn".into())
        } else if self.cluster.is_leaving() || self.cluster.system().is_shutting_down() {
            SendFault::Unreachable("this node is leaving, and no other hosts the grain".into())
        } else {
            SendFault::NoSuchGrainKind
        }
    }

    /// Like [`no_host`](Self::no_host), but also logs a kind that the program may have left out.
    pub(in crate::grain) fn report_no_host(&self, kind: &'static str) -> SendFault {
        let fault = self.no_host(KindId::of(kind));
        let problem = Recurring {
            topic: "no host",
            subject: kind,
            lines_per_minute: 1,
        };
        if fault == SendFault::NoSuchGrainKind
            && let Some(line) = self.cluster.system().line_for(problem)
        {
            tracing::warn!(kind, omitted = line.omitted, "{NO_HOST}");
        }
        fault
    }

    /// Brings the roster up to date, applies `change`, and publishes the resulting view.
    ///
    /// The lock makes these steps atomic, so views are published in the order of their epochs.
    pub(super) fn update<R>(&self, change: impl FnOnce(&mut Roster, Duration) -> R) -> R {
        let mut state = self.state.lock();
        let old = self.snapshot();
        let now = self.fence.elapsed();
        let is_closed = state.is_closed;
        let roster = &mut state.roster;
        let membership = self.cluster.snapshot();
        self.apply_members(roster, &membership.members, &old, now);
        let mut returning = roster.contacts();
        returning.retain(|node| roster.was_down(*node));

        let result = change(roster, now);

        // Before the view that lets this node take over, so that each activation under it sees the hold.
        self.fence.hold_loads_until(roster.promised_until());
        let mut view = self.next_view(roster, &old, is_closed, now);
        let has_readmitted = returning.iter().any(|node| !roster.was_down(*node));
        view.revise_history(roster, &old, has_readmitted);
        // A new epoch voids this node's claims, and cancels its rounds and the claims it is serving.
        if view.identity() != old.identity() {
            view.epoch.0 += 1;
        }
        if view.epoch != old.epoch
            || view.is_provisional != old.is_provisional
            || view.lost_kinds != old.lost_kinds
        {
            self.publish(&mut state, view);
            self.round_wanted.notify_one();
        }
        self.members_version
            .store(membership.version, Ordering::Release);
        result
    }

    fn apply_members(&self, roster: &mut Roster, members: &[Member], old: &View, now: Duration) {
        for member in members.iter().filter(|member| member.is_foreign) {
            if roster.handle_foreign(now, member.node) {
                tracing::warn!(node = %member.node, "merging with a separately founded cluster");
            }
        }
        let nodes: Vec<_> = members.iter().map(|member| member.node).collect();
        roster.handle_members(now, &nodes);
        if let Some(node) = self.cluster.take_crashed() {
            roster.handle_crash(now, node);
        }
        let excluded = members.iter().filter(|member| !member.exclusion.is_none());
        roster.exclusions = excluded
            .map(|member| (member.node, member.exclusion.clone()))
            .collect();
        // The others take this node's grains without claiming them, as they would after a crash.
        if roster.is_withdrawn(self.me) && !old.is_withdrawn {
            self.fence
                .discard("this node has no direct link to another member");
        }
        roster.is_discarded |= self.fence.generation() != old.generation;
    }

    /// Derives the view from the roster. Its history still has to be revised.
    fn next_view(&self, roster: &Roster, old: &View, is_closed: bool, now: Duration) -> View {
        let layout = roster.changed_layout(&old.layout);
        let hosts = roster.hosts();
        let is_shared = hosts.len() > 1 && hosts.contains(&self.me);
        let peers = roster.participants().into_keys();
        let mut view = View {
            generation: self.fence.renew(is_shared && !is_closed),
            is_provisional: roster.is_provisional(now),
            is_unordered: is_closed || roster.status == Status::Gone,
            is_withdrawn: roster.is_withdrawn(self.me),
            peers: peers.filter(|node| *node != self.me).collect(),
            contacts: roster.contacts().into(),
            lost_kinds: Arc::new(roster.lost_kinds()),
            ..old.clone()
        };
        if let Some(layout) = layout {
            let layout = self.with_stateless(roster, layout);
            view.other_hosts = self.other_hosts(&layout);
            debug_assert!(
                view.other_hosts.is_sorted_by_key(|host| host.node),
                "a route finds its host by binary search"
            );
            view.layout = Arc::new(layout);
            view.remember(&old.layout);
            self.report_hosts(roster, &view.layout);
        }
        view
    }

    fn other_hosts(&self, layout: &Layout) -> Arc<[OtherHost]> {
        let Some(remote) = self.cluster.remote() else {
            return Arc::default();
        };
        let others = layout.nodes().into_iter().filter(|node| *node != self.me);
        let hosts = others.map(|node| OtherHost {
            node,
            sender: NodeSender::new(remote, node.addr),
        });
        hosts.collect()
    }

    /// Passes a new layout to the cluster.
    fn report_hosts(&self, roster: &Roster, layout: &Layout) {
        let placements = &layout.placements;
        self.cluster
            .set_hosted_kinds(hosted_kinds(roster, layout), Arc::clone(placements));
        let by_kind = placements.hosts();
        let kinds = self.hosting.kinds.iter();
        let mut own = kinds.filter_map(|kind| by_kind.get(kind));
        self.cluster.set_sole_host(own.any(|all| *all == [self.me]));
        let others = self.hosting.kinds.iter().map(|kind| {
            let hosts = by_kind.get(kind).into_iter().flatten().copied();
            hosts.filter(|node| *node != self.me).collect::<Vec<_>>()
        });
        self.cluster.set_other_hosts(others.collect());
        self.hosting.warn_if_strict_elsewhere(placements);
        if matches!(roster.status, Status::Ready(_)) && roster.hosts().contains(&self.me) {
            self.hosting.warn_if_not_grouped(placements);
        }
    }

    fn with_stateless(&self, roster: &Roster, mut layout: Layout) -> Layout {
        if matches!(roster.status, Status::Ready(_)) {
            layout
                .local
                .extend(self.hosting.stateless.iter().map(|kind| (*kind, self.me)));
        }
        layout
    }

    /// Records that all nodes agreed on `epoch` in `round`, and whether it is settled.
    pub(super) fn agree(&self, epoch: ViewEpoch, round: u64, is_settled: bool) {
        let mut state = self.state.lock();
        let mut view = self.snapshot();
        // The round says nothing about a newer view, and clearing its history would hide an owner.
        if view.epoch != epoch {
            return;
        }
        state.roster.is_discarded = false;
        view.is_joined = true;
        state.roster.commit();
        // No other node has a grain that this layout places here, so earlier owners no longer matter.
        if is_settled {
            view.history = Some(Vec::new());
        }
        self.publish(&mut state, view);
        self.progress.send_modify(|progress| {
            debug_assert!(
                progress.agreed_round < round,
                "rounds end in the order of their starts"
            );
            progress.agreed_epoch = epoch;
            progress.agreed_round = round;
        });
    }

    fn publish(&self, state: &mut State, view: View) {
        debug_assert!(
            view.can_follow(&self.view()),
            "epochs only rise, and claims and cached routes hold for a whole epoch"
        );
        let epoch = view.epoch;
        let old = self.view.swap(Arc::new(view));
        state.retired.retain(|view| view.strong_count() > 0);
        state.retired.push(Arc::downgrade(&old));
        self.progress
            .send_if_modified(|progress| std::mem::replace(&mut progress.epoch, epoch) != epoch);
        self.epochs
            .send_if_modified(|latest| std::mem::replace(latest, epoch) != epoch);
    }

    /// Stops coordinating, so that no call waits for a round after the service has shut down.
    pub(in crate::grain) fn close(&self) {
        self.state.lock().is_closed = true;
        self.update(|_, _| ());
    }

    /// Waits until every call that was routed by an earlier view is queued.
    pub(super) async fn quiesce(&self) {
        let retired = self.state.lock().retired.clone();
        time::poll_until(|| retired.iter().all(|view| view.strong_count() == 0)).await;
    }

    /// Waits for agreement in a round that starts after this call, and returns the agreed view. A
    /// withdrawn node returns its own at once.
    pub(in crate::grain) async fn barrier(&self) -> View {
        self.sync();
        // Only a later round flushes the calls that other nodes have sent up to now.
        let started = self.rounds.load(Ordering::Acquire);
        let mut changes = self.progress.subscribe();
        if !self.view().is_unordered {
            self.round_wanted.notify_one();
        }
        loop {
            let progress = *changes.borrow_and_update();
            let view = self.snapshot();
            let is_agreed = progress.agreed_round > started && progress.agreed_epoch == view.epoch;
            if is_agreed
                || view.is_unordered
                || view.is_withdrawn
                || self.cluster.remote().is_none()
            {
                return view;
            }
            // `self` owns the sender, so this cannot fail.
            let _ = changes.changed().await;
        }
    }

    pub(in crate::grain) async fn changed(&self, epoch: ViewEpoch) {
        // `self` owns the sender, so this cannot fail.
        let _ = self.epochs.subscribe().wait_for(|it| *it != epoch).await;
    }

    pub(super) async fn reached(&self, condition: impl FnMut(&Progress) -> bool) {
        // `self` owns the sender, so this cannot fail.
        let _ = self.progress.subscribe().wait_for(condition).await;
    }

    /// Runs `work`, and cancels it if `epoch` ends first.
    pub(in crate::grain) async fn during<F: Future>(
        &self,
        epoch: ViewEpoch,
        work: F,
    ) -> Option<F::Output> {
        tokio::select! {
            biased;
            () = self.reached(|progress| progress.epoch > epoch) => None,
            output = work => Some(output),
        }
    }

    pub(super) async fn request(
        &self,
        to: NodeId,
        request: &Request,
    ) -> Result<Response, ControlError> {
        let remote = self.cluster.remote().ok_or(ControlError::Failed)?;
        let reply = remote.grain_control(to, None, &request.encode()).await?;
        Response::decode(&reply).ok_or(ControlError::Failed)
    }

    /// Waits until `to` has received the calls and replies queued so far, or only the calls to one
    /// grain. Returns `false` if the node is unreachable.
    pub(super) async fn flush(&self, to: NodeId, grain: Option<(KindId, &[u8])>) -> bool {
        match self.cluster.remote() {
            Some(remote) => remote.flush(to.addr, grain).await,
            None => false,
        }
    }
}

impl View {
    pub(super) fn is_settled(&self) -> bool {
        self.history.as_ref().is_some_and(Vec::is_empty)
    }

    fn can_follow(&self, old: &Self) -> bool {
        let is_unchanged =
            self.identity() == old.identity() && Arc::ptr_eq(&self.other_hosts, &old.other_hosts);
        self.epoch > old.epoch || (self.epoch == old.epoch && is_unchanged)
    }

    /// Adds a replaced layout to the history. Until this view is settled, a grain may still be active
    /// on its owner in that layout.
    fn remember(&mut self, replaced: &Arc<Layout>) {
        // Dropping only the oldest layout would hide an owner, so the whole history becomes unknown.
        self.history.take_if(|all| all.len() == HISTORY_MAX);
        if let Some(history) = &mut self.history {
            history.push(Arc::clone(replaced));
        }
    }

    /// Decides which grains may be activated without a claim. That is safe only for a grain that
    /// this node has owned in every layout since all nodes last confirmed that they had handed off.
    fn revise_history(&mut self, roster: &mut Roster, old: &Self, has_readmitted: bool) {
        // This node was paused, declared down or withdrawn, so others may have activated its grains,
        // and it may not know all hosts.
        if self.generation != old.generation || self.is_withdrawn {
            roster.is_discarded = true;
            self.is_joined = false;
            self.history = None;
        }
        // These nodes have activated grains under layouts that this one never saw.
        if old.is_unordered || has_readmitted {
            self.history = None;
        }
        // There is no node to claim a grain from, or this node no longer makes claims.
        if (self.contacts.is_empty() && !self.is_withdrawn) || self.is_unordered {
            roster.commit();
            self.is_joined = true;
            self.history = Some(Vec::new());
        }
    }

    /// Rounds and claims are valid only while this is unchanged.
    fn identity(&self) -> (u64, u32, [bool; 2], &[NodeId]) {
        (
            self.layout.digest,
            self.generation,
            [self.is_unordered, self.is_withdrawn],
            &self.contacts,
        )
    }
}

/// Lists the kinds that each participant accepts, for [`Cluster::owner`].
fn hosted_kinds(roster: &Roster, layout: &Layout) -> Vec<(NodeId, Vec<KindId>)> {
    let hosts = layout.hosts();
    let participants = roster.participants().into_iter();
    let accepted = participants.map(|(node, status)| match status {
        Status::Ready(kinds) => {
            let is_host =
                |kind: &&KindId| hosts.get(kind).is_some_and(|hosts| hosts.contains(&node));
            (node, kinds.iter().filter(is_host).copied().collect())
        }
        _ => (node, Vec::new()),
    });
    let withdrawn = roster
        .exclusions
        .keys()
        .filter(|node| roster.is_withdrawn(**node));
    accepted
        .chain(withdrawn.map(|node| (*node, Vec::new())))
        .collect()
}
