//! The tasks that follow membership, run rounds, and drain the grains that other nodes now own.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use super::coordinator::Hosting;
use crate::actor::StopKind;
use crate::actor::meter::Measure;
use crate::base::backoff::Backoff;
use crate::base::join::join_all;
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::grain::directory::entry::Entry;
use crate::grain::handoff::coordinator::RETRY;
use crate::grain::handoff::{Coordinator, View};
use crate::grain::proto::{Request, Response, Roster, Status};
use crate::grain::service::Service;
use crate::remote::{ControlError, NodeId};

/// The longest delay between two rounds of an unsettled view, and between renewals of the fence.
const MAX_DELAY: Duration = Duration::from_millis(200);
const ROUND_BACKOFF: Backoff = Backoff::exponential(RETRY, MAX_DELAY).factor(1.5);

/// The outcome of a probe, from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    /// The node has another layout, or did not respond.
    Differs,
    /// It has the same layout, and has flushed the calls that it routed by earlier ones.
    Agrees,
    /// It also has no grain left that the layout places elsewhere.
    Clean,
}

/// Feeds membership changes to the roster, renews the fence, and kills stale activations.
pub(in crate::grain) async fn monitor(service: Arc<Service>) {
    let coordinator = service.coordinator();
    let mut changes = coordinator.cluster.changes();
    let interval = (coordinator.cluster.max_pause() / 8).clamp(RETRY, MAX_DELAY);
    let mut generation = 0;
    loop {
        coordinator.update(|_, _| ());
        let current = coordinator.view().generation;
        if std::mem::replace(&mut generation, current) != current {
            service.entries().for_each(|entry| entry.check_fence());
        }
        let _ = time::within(interval, changes.changed()).await;
    }
}

/// Runs rounds whenever the view changes or a held call needs one.
pub(in crate::grain) async fn run_rounds(service: Arc<Service>) {
    let coordinator = service.coordinator();
    loop {
        let view = coordinator.snapshot();
        super::canceled::limit_drains(coordinator, &view, service.entries());
        coordinator
            .during(view.epoch, run_epoch(&service, &view))
            .await;
    }
}

/// Records the duration of a rebalance when it completes or a new view interrupts it.
struct Rebalance<'a>(&'a Coordinator, Instant);

impl Drop for Rebalance<'_> {
    fn drop(&mut self) {
        let system = self.0.cluster.system();
        system.time(Measure::GRAIN_REBALANCE, "", self.1);
    }
}

/// Runs the rounds of one view, and hands off the grains that it places elsewhere. It is canceled
/// when the epoch ends.
async fn run_epoch(service: &Service, view: &View) {
    let coordinator = service.coordinator();
    kill_excluded(service, view).await;
    if view.is_withdrawn {
        return std::future::pending().await;
    }
    let mut outgoing = Outgoing::default();
    if view.is_unordered {
        outgoing.begin_unordered(service, view).await;
    }
    let mut delays = ROUND_BACKOFF.delays();
    loop {
        let round = coordinator.rounds.fetch_add(1, Ordering::AcqRel) + 1;
        let outcome = probe_all(coordinator, view).await;
        if outcome >= Outcome::Agrees {
            // The outcome is the worst of all probes, so one node that is still handing off keeps
            // the view unsettled.
            coordinator.agree(view.epoch, round, outcome == Outcome::Clean);
            // The calls that other nodes routed by older views have arrived, so a drain handles them.
            outgoing.begin(service, view).await;
        }
        let was_clean = coordinator.progress.borrow().clean_epoch == view.epoch;
        let is_clean = outgoing.advance(&coordinator.hosting)
            && (was_clean || super::subscribers::have_all_left(service));
        if is_clean {
            // Other nodes stop claiming once every node reports this. It stays true for the epoch,
            // because `admit` activates only the grains that this node owns.
            debug_assert!(
                was_clean || runs_only_own_grains(service, view),
                "a clean node runs no grain that another may activate without a claim"
            );
            coordinator
                .progress
                .send_modify(|progress| progress.clean_epoch = view.epoch);
        }
        let wanted = coordinator.round_wanted.notified();
        if (is_clean && outcome == Outcome::Clean) || coordinator.has_left() {
            wanted.await;
        } else {
            let _ = time::within(delays.advance(), wanted).await;
        }
    }
}

/// Returns `false` if `view` is current, but places one of this node's running grains elsewhere.
fn runs_only_own_grains(service: &Service, view: &View) -> bool {
    let coordinator = service.coordinator();
    let is_own = |entry: &Entry| entry.owner_in(&view.layout) == Some(coordinator.me);
    let mut entries = service.entries();
    // The epoch is compared last, because a newer view can admit other grains during the scan.
    entries.all(|entry| is_own(&entry) || !entry.is_running())
        || coordinator.view().epoch != view.epoch
}

/// The grains that this node hands off in one epoch.
#[derive(Default)]
struct Outgoing<'a> {
    /// The entries that have not been removed yet, or `None` before the handoff has begun.
    entries: Option<Vec<Arc<Entry>>>,
    throttle: Throttle,
    /// When the grains that are still draining are stopped.
    drain_deadline: Option<Instant>,
    rebalance: Option<Rebalance<'a>>,
    /// Interrupts their pipes.
    pipes: Option<TaskHandle>,
}

impl<'a> Outgoing<'a> {
    /// Begins the handoff, unless it has begun.
    async fn begin(&mut self, service: &'a Service, view: &View) {
        if self.entries.is_some() {
            return;
        }
        let entries = self.throttle.begin(service, view).await;
        self.rebalance =
            (!entries.is_empty()).then(|| Rebalance(service.coordinator(), time::now()));
        self.track(service, entries);
    }

    /// Drains all grains at once, since no new owner waits for them.
    async fn begin_unordered(&mut self, service: &Service, view: &View) {
        self.track(service, move_out(service, view, StopKind::Drain).await);
    }

    fn track(&mut self, service: &Service, entries: Vec<Arc<Entry>>) {
        let hosting = &service.coordinator().hosting;
        if !entries.is_empty() {
            let limiting = task::spawn(super::pipes::limit(&entries, hosting));
            self.pipes = Some(TaskHandle::new(&limiting));
        }
        self.entries = Some(entries);
        self.restart_deadline(hosting);
    }

    fn restart_deadline(&mut self, hosting: &Hosting) {
        self.drain_deadline = Some(time::later(time::now(), hosting.drain_timeout));
    }

    /// Continues the handoff, and returns `true` once all of its entries are removed.
    fn advance(&mut self, hosting: &Hosting) -> bool {
        if self.throttle.advance(hosting.rebalance_rate) {
            self.restart_deadline(hosting);
        }
        let Some(entries) = &mut self.entries else {
            return false;
        };
        entries.retain(|entry| !entry.is_removed());
        // A drain waits for pipes and deferred replies, which may depend on a held message.
        let is_due = |deadline: &mut Instant| *deadline <= time::now();
        if self.drain_deadline.take_if(is_due).is_some() {
            for entry in entries.iter() {
                entry.move_out(StopKind::Stop);
            }
        }
        if entries.is_empty() {
            drop(self.rebalance.take());
        }
        entries.is_empty()
    }
}

/// Kills the activations that cannot finish their work here. A drain would wait for the store's
/// timeouts, and the next owner's load fences a write that is still in flight.
async fn kill_excluded(service: &Service, view: &View) {
    let exclusion = service.coordinator().cluster.snapshot().exclusion.clone();
    if exclusion.is_none() {
        return;
    }
    let durable = exclusion.without_store.unwrap_or_default();
    move_selected(service, view, |entry| {
        if view.is_withdrawn || durable.contains(&entry.kind()) {
            entry.discard();
        }
    })
    .await;
}

/// Limits the rate at which grains move to new members. One that its new owner claims moves at once.
#[derive(Default)]
struct Throttle {
    waiting: Vec<Arc<Entry>>,
    began: Option<Instant>,
    moved: u128,
}

impl Throttle {
    async fn begin(&mut self, service: &Service, view: &View) -> Vec<Arc<Entry>> {
        let is_staying = matches!(
            service.coordinator().state.lock().roster.status,
            Status::Ready(_)
        );
        self.began = Some(time::now());
        // A strict grain would keep the rest of its shard from moving.
        move_selected(service, view, |entry| {
            if is_staying && !entry.is_strict() {
                self.waiting.push(Arc::clone(entry));
            } else {
                entry.move_out(StopKind::Drain);
            }
        })
        .await
    }

    /// Moves the grains that are due. Returns `false` if none was waiting.
    fn advance(&mut self, per_second: u32) -> bool {
        let Some(began) = self.began.filter(|_| !self.waiting.is_empty()) else {
            return false;
        };
        let allowed = (began.elapsed() + MAX_DELAY).as_millis() * u128::from(per_second) / 1000;
        while self.moved < allowed
            && let Some(entry) = self.waiting.pop()
        {
            self.moved += u128::from(!entry.is_removed());
            entry.move_out(StopKind::Drain);
        }
        true
    }
}

/// Stops the activations that this node does not own in `view`, and returns their entries.
pub(super) async fn move_out(service: &Service, view: &View, how: StopKind) -> Vec<Arc<Entry>> {
    move_selected(service, view, |entry| entry.move_out(how)).await
}

async fn move_selected(
    service: &Service,
    view: &View,
    mut stop: impl FnMut(&Arc<Entry>),
) -> Vec<Arc<Entry>> {
    let mut moving = Vec::new();
    for entry in service.entries() {
        tokio::task::consume_budget().await;
        if entry.owner_in(&view.layout) != Some(service.coordinator().me) {
            stop(&entry);
            moving.push(entry);
        }
    }
    moving
}

pub(super) async fn probe_all(coordinator: &Coordinator, view: &View) -> Outcome {
    let probes = view
        .contacts
        .iter()
        .map(|node| probe(coordinator, view, *node));
    let worst = join_all(probes).await.into_iter().min();
    // A response may itself have changed the view, and the outcomes apply only to the old one.
    if coordinator.view().epoch == view.epoch {
        worst.unwrap_or(Outcome::Clean)
    } else {
        Outcome::Differs
    }
}

async fn probe(coordinator: &Coordinator, view: &View, node: NodeId) -> Outcome {
    let (request, was_down) = {
        let roster = &coordinator.state.lock().roster;
        let was_down = roster.was_down(node);
        let side = || {
            roster
                .side()
                .into_iter()
                .map(|node| (node.addr, node.incarnation))
        };
        let partition = roster.was_replaced(node).then(|| side().collect());
        let status = roster.status.clone();
        (Request::Probe { status, partition }, was_down)
    };
    let (status, outcome, discard) = match coordinator.request(node, &request).await {
        Ok(Response::Probed {
            status,
            digest,
            clean,
            discard,
        }) => {
            let outcome = match (digest == view.layout.digest, clean) {
                (false, _) => Outcome::Differs,
                (true, false) => Outcome::Agrees,
                (true, true) => Outcome::Clean,
            };
            (status, outcome, discard)
        }
        // A node that has reported a service and now has none is shutting down.
        Err(ControlError::NoService) if view.peers.contains(&node) => {
            (Status::Gone, Outcome::Differs, false)
        }
        Err(ControlError::NoService) => (Status::Absent, Outcome::Clean, false),
        Err(ControlError::Replaced) => (Status::Gone, Outcome::Differs, false),
        Ok(_) | Err(ControlError::Failed | ControlError::TooLarge) => return Outcome::Differs,
    };
    coordinator.update(|roster, now| {
        roster.handle_status(now, node, status);
        if discard {
            coordinator.discard(roster);
        }
        // If this node reported a partition, the losing side has discarded its activations by now.
        if was_down {
            roster.readmit(node);
        }
    });
    outcome
}

impl Coordinator {
    /// Invalidates all activations because another side has served their grains.
    pub(super) fn discard(&self, roster: &Roster) {
        if !roster.is_discarded {
            self.fence
                .discard("this node was declared down or was on the smaller side of a partition");
        }
    }

    fn has_left(&self) -> bool {
        self.state.lock().roster.status == Status::Gone
    }
}
