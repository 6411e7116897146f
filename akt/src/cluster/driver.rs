//! The membership task, which feeds gossip into the view and publishes the resulting changes.
//!
//! All decisions are made in `cluster::proto`.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tracing::{debug, info, warn};

use crate::base::text::Sanitized;
use crate::base::{limits, time};
use crate::cluster::MemberEvent;
use crate::cluster::call_policy::PolicyCheck;
use crate::cluster::contacts::Contacts;
use crate::cluster::error::JoinError;
use crate::cluster::gossip::{Agent, Notice, Wire};
use crate::cluster::lag::LagMeter;
use crate::cluster::membership::Membership;
use crate::cluster::proto::{Crashes, Duplicate, Health, Join, Monitor, Phase, Verdict, View};

const DATA_DIRECTORY: &str = "The data directory";

fn log_event(event: &MemberEvent) {
    let change = match event {
        MemberEvent::Up(_) => "is up",
        MemberEvent::Suspected(_) => "is suspected, because its heartbeat is overdue",
        MemberEvent::Recovered(_) => "responds again",
        MemberEvent::Left(_) => "has left the cluster",
        MemberEvent::Down(_) => "is down",
    };
    let member = event.member();
    info!(
        event = %event.label(),
        address = %member.node.addr,
        incarnation = member.node.incarnation,
        "member {} {change}",
        Sanitized(&member.name)
    );
}

fn list<'a>(addresses: impl IntoIterator<Item = &'a SocketAddr>) -> String {
    let texts: Vec<_> = addresses.into_iter().map(ToString::to_string).collect();
    texts.join(", ")
}

/// A command from a handle. The driver stops when all handles are dropped.
#[derive(Debug)]
pub(super) enum Command {
    /// Notifies the members, removes this node from its view, then replies.
    Leave(oneshot::Sender<()>),
}

/// The driver of one node's membership.
pub(super) struct Driver {
    pub(super) agent: Agent,
    pub(super) wire: Wire,
    pub(super) view: View,
    pub(super) monitor: Monitor,
    pub(super) crashes: Crashes,
    /// Fast crash detection is turned off on this node.
    pub(super) ignores_refusals: bool,
    pub(super) lag: LagMeter,
    pub(super) membership: Arc<Membership>,
    pub(super) commands: mpsc::Receiver<Command>,
    pub(super) notices: mpsc::Receiver<Notice>,
    /// How often gossip is polled.
    pub(super) tick: Duration,
    pub(super) began: time::Instant,
    pub(super) contacts: Contacts,
    pub(super) policy_check: PolicyCheck,
}

/// A graceful leave in progress.
struct Goodbye {
    unheard: BTreeSet<SocketAddr>,
    deadline: Duration,
    done: Vec<oneshot::Sender<()>>,
}

impl Driver {
    /// Runs until the handles are gone or this node has left. The outcome of the join goes to
    /// `joined`.
    pub(super) async fn run(mut self, join: Join, joined: oneshot::Sender<Result<(), JoinError>>) {
        let mut joining = Some((join, joined));
        let mut goodbye: Option<Goodbye> = None;
        let mut tick = pin!(time::sleep(Duration::ZERO));
        loop {
            tokio::select! {
                biased;
                () = &mut tick => {
                    tick.as_mut().reset(time::later(time::now(), self.tick));
                    self.look().await;
                    self.repeat(goodbye.as_ref());
                }
                Some(notice) = self.notices.recv() => self.heed(notice, goodbye.as_mut()),
                command = self.commands.recv() => match command {
                    Some(Command::Leave(done)) => self.begin_to_leave(&mut goodbye, done).await,
                    None => break,
                },
            }
            if let Some((mut join, joined)) = joining.take() {
                // This can change while seed names are being resolved.
                let may_found = self.contacts.may_found(&*self.wire.carrier);
                self.agent.set_may_found(may_found).await;
                let now = self.now();
                self.contacts
                    .update(&mut join, now, &self.view, &*self.wire.carrier);
                match self.join_verdict(&join, now) {
                    Verdict::Wait if joined.is_closed() => break,
                    Verdict::Wait => joining = Some((join, joined)),
                    Verdict::Ready => {
                        // First, so that no member ever sees a withdrawn joiner as a host.
                        self.announce_health().await;
                        self.agent.set_phase(Phase::Up).await;
                        self.view.announce_up();
                        self.publish();
                        self.say_up();
                        // If the handle was dropped, the command channel reports it next.
                        let _ = joined.send(Ok(()));
                    }
                    Verdict::GiveUp => {
                        let _ = joined.send(Err(self.join_error(now)));
                        break;
                    }
                }
            }
            self.publish();
            if let Some(goodbye) = &mut goodbye {
                // Nodes often leave together, so do not wait for former members.
                goodbye
                    .unheard
                    .retain(|addr| self.view.peers().any(|node| node.addr == *addr));
            }
            if goodbye
                .as_ref()
                .is_some_and(|goodbye| goodbye.is_over(self.now()))
            {
                self.finish_leaving(goodbye.take());
                break;
            }
        }
        self.agent.stop();
        self.membership.close();
    }

    fn now(&self) -> Duration {
        time::now().saturating_duration_since(self.began)
    }

    fn join_error(&self, now: Duration) -> JoinError {
        match self.copied_directory(now) {
            Some(reason) => JoinError::DataDir { reason },
            None => self.contacts.failure(now, &self.view, &*self.wire.carrier),
        }
    }

    /// Describes the problem if another running node has this node's voter ID.
    fn copied_directory(&self, now: Duration) -> Option<String> {
        let Duplicate::Running(other) = self.view.duplicate(now)? else {
            return None;
        };
        let me = self.membership.local_node().addr;
        Some(format!(
            "{me} and {other} run on copies of one data directory; start the newer node with an empty one"
        ))
    }

    fn join_verdict(&mut self, join: &Join, now: Duration) -> Verdict {
        let verdict = join.verdict(now, &self.view);
        if verdict != Verdict::Ready {
            return verdict;
        }
        let neighbors = self.view.neighbors(now);
        let joiners = self.view.fellow_joiners(now, join.settle);
        let is_out_of_time = now >= join.deadline;
        if self
            .monitor
            .prove_links(now, &neighbors, &joiners, is_out_of_time)
        {
            return Verdict::Ready;
        }
        joiners
            .iter()
            .for_each(|joiner| self.wire.ping(joiner.addr));
        Verdict::Wait
    }

    fn check_crashes(&mut self, now: Duration) {
        if self.ignores_refusals {
            return;
        }
        let members = self.view.neighbors(now);
        let mut reported = self.crashes.refused();
        reported.extend(members.iter().flat_map(|member| &member.health.refused));
        // These are never reported, so no member finds unanimity about them.
        let exempt: Vec<_> = members
            .iter()
            .filter(|member| member.health.ignores_refusals)
            .map(|member| member.node)
            .collect();
        for node in self.view.peers() {
            if !exempt.contains(&node)
                && let Some(evidence) = self.wire.carrier.take_evidence(node)
            {
                self.crashes.handle_evidence(now, node, evidence);
            }
            // The ping is either refused too, or its reply refutes the report.
            if reported.contains(&node) {
                self.wire.ping(node.addr);
            }
        }
        let crashed = self.crashes.handle_tick(now, &members);
        let suspect = self.crashes.suspect();
        let published = &self.membership.crash_suspect;
        published.send_if_modified(|old| std::mem::replace(old, suspect) != suspect);
        if let Some(node) = crashed {
            warn!(%node, "a member has crashed: its host refuses the packets of all members");
            self.view.handle_crash(node);
            *self.membership.crashed.lock() = Some(node);
            // First, so that the callers that fail next retry at the new owners.
            self.publish();
            self.wire.carrier.crashed(node);
        }
    }

    /// Updates this node's health, and tests the links that have been quiet.
    async fn check_health(&mut self, now: Duration) {
        let neighbors = self.view.neighbors(now);
        let heard = self.wire.take_heard();
        let mut workload = self.membership.workload();
        workload.lag = self.lag.measure(now, self.tick);
        self.monitor.handle_tick(now, &neighbors, &heard, &workload);
        self.membership
            .is_starved
            .store(self.monitor.is_starved(), Ordering::Relaxed);
        self.monitor
            .quiet_links(now)
            .for_each(|addr| self.wire.ping(addr));

        let me = self.membership.local_node().addr;
        let own = &self.monitor.health().unreachable;
        let broken = neighbors.iter().filter(|neighbor| {
            own.contains(&neighbor.node.addr) || neighbor.health.unreachable.contains(&me)
        });
        let broken: Vec<_> = broken.map(|neighbor| neighbor.node.addr).collect();
        if std::mem::replace(&mut *self.membership.unreachable.lock(), broken.clone()) != broken {
            if broken.is_empty() {
                info!("this node reaches all members again");
            } else {
                warn!(members = %list(&broken), "no direct link to members that are alive");
            }
        }
        self.announce_health().await;
    }

    /// The local snapshot changes first, so that this node stops serving before others take over.
    async fn announce_health(&mut self) {
        let health = Health {
            refused: self.crashes.refused(),
            ignores_refusals: self.ignores_refusals,
            origins: self.view.origins().clone(),
            ..self.monitor.health().clone()
        };
        let before = self.membership.snapshot().exclusion.clone();
        self.view.set_exclusion(&health.exclusion);
        self.publish();
        let after = self.membership.snapshot().exclusion.clone();
        if after.is_withdrawn && !before.is_withdrawn {
            if let Some(stop_serving) = self.membership.on_withdrawal.get() {
                stop_serving();
            }
            if self.monitor.is_starved() {
                warn!("this node is starved of CPU, and withdraws from hosting until it recovers");
            } else {
                warn!("this node withdraws from hosting until its links work again");
            }
        } else if after.without_store.is_some() && before.without_store.is_none() {
            warn!(
                "this node cannot reach the store or its key store; other nodes take its durable grains and projections"
            );
        } else if after.is_none() && !before.is_none() {
            info!("this node hosts again");
        }
        self.agent.set_health(&health).await;
    }

    /// Applies the current gossip state to the view.
    async fn look(&mut self) {
        let observations = self.agent.observe().await;
        let now = self.now();
        self.view.handle_observations(now, &observations);
        self.view.handle_tick(now);
        let reported = self.crashes.refused();
        self.check_crashes(now);
        self.check_health(now).await;
        // Every member needs a new report or a retraction at once, and then recent heartbeats.
        let is_news = |node| reported.contains(&node) != self.crashes.refused().contains(&node);
        if self.view.peers().any(is_news) || self.crashes.suspect().is_some() {
            for node in self.view.peers() {
                self.agent.gossip_with(node.addr);
            }
        }
        // A copy can have joined while the original was paused or cut off.
        let misconfigurations = &self.membership.misconfigurations;
        match self.copied_directory(now) {
            Some(problem) => misconfigurations.report(DATA_DIRECTORY, &problem),
            None => misconfigurations.clear(DATA_DIRECTORY),
        }
        let known = self.membership.size.load(Ordering::Relaxed);
        if let Some(size) = self.contacts.shrink(now, &self.view, known) {
            info!(size, "no longer counting absent members");
            self.membership.set_size(size);
        }
        *self.membership.seeds.lock() = self.contacts.seeds();
        let is_quiet = self.view.is_quiet(now);
        self.agent.set_quiet(is_quiet);
        let carrier = &*self.wire.carrier;
        for addr in self.contacts.next(&self.view, is_quiet, carrier) {
            self.agent.gossip_with(addr);
        }
    }

    fn publish(&mut self) {
        self.membership
            .origins
            .lock()
            .clone_from(&self.view.origins().0);
        if !self.view.take_changed() {
            return;
        }
        let mut events = Vec::new();
        while let Some(event) = self.view.poll_event() {
            log_event(&event);
            self.contacts.observe(&event);
            events.push(event);
        }
        let members = self.view.members();
        self.policy_check.observe(&members);
        self.membership.publish(members, events);
    }

    fn heed(&mut self, notice: Notice, goodbye: Option<&mut Goodbye>) {
        match notice {
            Notice::Up(node) => self.view.handle_up(self.now(), node),
            Notice::Leaving(node) => {
                self.view.handle_leaving(node);
                self.publish();
                // Acknowledge last: the leaving node relies on having been removed from this view.
                self.wire.say_leaving_seen(node.addr, node.incarnation);
            }
            Notice::LeavingSeen { by, incarnation } => {
                if let Some(goodbye) = goodbye
                    && incarnation == self.membership.local_node().incarnation
                {
                    goodbye.unheard.remove(&by);
                }
            }
        }
    }

    async fn begin_to_leave(&mut self, goodbye: &mut Option<Goodbye>, done: oneshot::Sender<()>) {
        if let Some(goodbye) = goodbye {
            goodbye.done.push(done);
            return;
        }
        self.agent.set_phase(Phase::Leaving).await;
        *goodbye = Some(Goodbye {
            unheard: self.view.peers().map(|node| node.addr).collect(),
            deadline: self.now() + limits::LEAVE_DEADLINE,
            done: vec![done],
        });
        self.repeat(goodbye.as_ref());
        for node in self.view.peers() {
            self.agent.gossip_with(node.addr);
        }
    }

    /// Resends the leave notice to members that have not acknowledged it.
    fn repeat(&self, goodbye: Option<&Goodbye>) {
        if let Some(goodbye) = goodbye {
            for &to in &goodbye.unheard {
                self.wire
                    .say_leaving(to, self.membership.local_node().incarnation);
            }
        }
    }

    /// Removes this node from its own view, after the other members have removed it from theirs.
    fn finish_leaving(&mut self, goodbye: Option<Goodbye>) {
        self.view.announce_left();
        self.publish();
        let Some(goodbye) = goodbye else { return };
        if goodbye.unheard.is_empty() {
            debug!("all members acknowledged the leave notice");
        } else {
            warn!(unheard = %list(&goodbye.unheard), "left the cluster without acknowledgment from some members");
        }
        for done in goodbye.done {
            let _ = done.send(());
        }
    }

    /// Announces this node without waiting for a gossip round, because views disagree until the
    /// others know of it.
    fn say_up(&self) {
        for node in self.view.peers() {
            // The notice could overtake the news that this node is withdrawn.
            if !self.monitor.health().exclusion.is_withdrawn {
                self.wire
                    .say_up(node.addr, self.membership.local_node().incarnation);
            }
            self.agent.gossip_with(node.addr);
        }
    }
}

impl Goodbye {
    fn is_over(&self, now: Duration) -> bool {
        self.unheard.is_empty() || now >= self.deadline
    }
}
