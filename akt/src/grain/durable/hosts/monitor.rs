//! Keeps this node in the list of hosts, and follows the other records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::watch;

use super::exclusion::{Exclusion, Rival, Standing, StartCheck};
use super::lease;
use super::list::{self, HostRecord};
use super::promises::{HostName, Ledger};
use super::{ADVICE, Conflict, Findings, HEARTBEAT_TIMEOUT, OtherHosts};
use crate::actor::StoreError;
use crate::base::limits::STORE_RETRY;
use crate::base::time::{self, Instant};
use crate::cluster::Cluster;
use crate::persistence::journal::Journal;
use crate::persistence::journal::poll_timer::{PollTimer, SKIP_LIMIT};
use crate::persistence::journal::sharing::{ListRead, Pace, with_drift};
use crate::persistence::store::{Record, Store, bounded};
use crate::remote::NodeId;
use crate::wire::KindId;

/// How long a record outlasts its last heartbeat, unless it is a member's or its lease may be in use.
const EXPIRY: Duration = Duration::from_secs(30);

/// The time between heartbeats that only keep a record from expiring.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(10);

/// After this long past its renewal, a record could expire between a read that shows it and the next heartbeat.
const RENEWAL_GRACE: Duration = Duration::from_secs(10);

/// The least time between reads. It applies while the node's start waits for them.
const MIN_READ_INTERVAL: Duration = Duration::from_millis(100);

/// The least time between heartbeats, however frequent the reads are.
const MIN_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

pub(super) struct Monitor {
    pub(super) cluster: Cluster,
    pub(super) journal: Arc<Journal>,
    pub(super) kinds: Vec<&'static str>,
    pub(super) name: Bytes,
    pub(super) own: HostRecord,
    /// `None` if the grain service was started without a check.
    pub(super) start: Option<Arc<StartCheck>>,
    pub(super) promises: Arc<Ledger>,
    /// When the last successful write of this node's record began.
    pub(super) written: Instant,
    /// `None` until a read has shown this node's record.
    pub(super) sighting: Option<Sighting>,
    /// A read has shown this node's record since it was last missing.
    pub(super) is_listed: bool,
    /// This node has had to list itself again, so its view of the members may be out of date.
    pub(super) has_relisted: bool,
    /// By the names of their records.
    pub(super) others: BTreeMap<Bytes, Other>,
    pub(super) findings: watch::Sender<Option<Findings>>,
}

/// The last read that has shown this node's record.
#[derive(Clone, Copy)]
pub(super) struct Sighting {
    began: Instant,
    /// The heartbeat that it has shown, or a later one that was confirmed before the record could expire.
    heartbeat: u64,
}

impl Sighting {
    /// Returns `true` if `heartbeat`, which the store has by `now`, may have replaced a record that had expired.
    fn may_have_expired_before(self, heartbeat: u64, now: Instant) -> bool {
        heartbeat != self.heartbeat && now >= self.began + RENEWAL_GRACE
    }
}

/// Another process in the list. The times are this node's, so clock skew does not matter.
pub(super) struct Other {
    record: Record,
    host: HostRecord,
    last_heartbeat: Option<Instant>,
    silent_since: Instant,
    /// The latest end of a lease that it may have renewed before this node was listed.
    lease_end: Option<Instant>,
    /// A later process at its address has been a member, so it has ended.
    is_replaced: bool,
    is_member: bool,
    /// The members of two merged clusters have no origin in common.
    was_member: bool,
    /// It may know of no host on this node's side, so its lease counts even if it is in the same cluster.
    may_be_unaware: bool,
}

impl Other {
    fn new(record: Record, now: Instant) -> Self {
        Self {
            host: HostRecord::decode(&record.data),
            record,
            last_heartbeat: None,
            silent_since: now,
            lease_end: None,
            is_replaced: false,
            is_member: false,
            was_member: false,
            may_be_unaware: false,
        }
    }

    fn updated(mut self, record: Record, now: Instant) -> Self {
        if record != self.record {
            let host = HostRecord::decode(&record.data);
            // A restore of the store also changes a record, but lowers the number.
            if host.heartbeat > self.host.heartbeat {
                self.last_heartbeat = Some(now);
            }
            self.host = host;
            self.record = record;
            self.silent_since = now;
        }
        self
    }

    fn name(&self) -> HostName {
        match &self.host.node {
            Some(node) => node.clone(),
            None => String::from_utf8_lossy(&self.record.name).into_owned(),
        }
    }

    fn is_alive(&self, now: Instant) -> bool {
        self.last_heartbeat
            .is_some_and(|last| now < last + HEARTBEAT_TIMEOUT)
    }

    /// Returns its lease, if it may use that without the consent of `own`'s cluster.
    fn foreign_lease(&self, own: &HostRecord) -> Option<Duration> {
        let is_in_cluster = self.was_member || own.is_in_cluster_of(&self.host);
        if self.is_replaced || (is_in_cluster && !self.may_be_unaware) {
            return None;
        }
        self.host.lease()
    }

    /// A record must outlast its lease, or a node that starts later would not wait for that.
    fn expires(&self, own: &HostRecord) -> Instant {
        let lease = self.foreign_lease(own);
        let leased = match (self.lease_end, self.last_heartbeat) {
            // A host that had read of this node would have written a heartbeat.
            (Some(end), None) => end.saturating_duration_since(self.silent_since),
            _ => lease.map_or(Duration::ZERO, |it| with_drift(RENEWAL_INTERVAL + it)),
        };
        self.silent_since + EXPIRY.max(leased)
    }
}

impl Monitor {
    pub(super) async fn run(mut self) {
        let journal = Arc::clone(&self.journal);
        let store = loop {
            match journal.connect().await {
                Ok(connection) => break &*connection.unencrypted,
                Err(_) => time::sleep(STORE_RETRY).await,
            }
        };

        let interval = self.own.pace().read_interval();
        let mut timer = PollTimer::default();
        loop {
            let result = Box::pin(bounded(self.round(store))).await;
            // Otherwise, the next round depends on more than the store.
            let is_alone =
                result.is_ok() && self.others.is_empty() && self.cluster.remote().is_none();
            if let Err(error) = result {
                tracing::debug!(%error, "failed to update the store's list of hosts");
                journal.sharing.note_failed_read();
                // The fault may also be blocking the heartbeats of the others.
                for other in self.others.values_mut() {
                    other.silent_since = time::now();
                }
            }
            if self.is_start_waiting() {
                time::sleep(MIN_READ_INTERVAL).await;
                continue;
            }
            let pause = interval.saturating_sub(journal.poll_slack());
            time::sleep(pause.max(MIN_READ_INTERVAL)).await;
            if is_alone && timer.can_skip() {
                // Another cluster would end the wait by listing itself, well before it may write.
                journal.sharing.assume_read_at(time::now() + SKIP_LIMIT);
                timer.skip(&journal, interval, SKIP_LIMIT).await;
                journal.sharing.assume_read_at(time::now());
            } else {
                timer.skip(&journal, interval, Duration::ZERO).await;
            }
        }
    }

    fn is_start_waiting(&self) -> bool {
        let findings = self.findings.borrow();
        self.own.starting_since.is_some()
            && findings.as_ref().is_some_and(|found| found.rival.is_some())
    }

    /// Updates what this node's next heartbeat says. Returns `true` if its origins have changed since it was listed.
    fn describe_self(&mut self) -> bool {
        // A node may learn its origins only after it has joined.
        let origins = self.cluster.origins();
        let has_new_origins = self.own.heartbeat > 0 && origins != self.own.origins;
        self.own.origins = origins;
        self.own.set_seeds(self.cluster.seed_addresses());
        self.own.starting_since = self.start.as_ref().and_then(|start| start.pending_since());
        self.own.is_stopping = self.cluster.system().is_shutting_down();
        has_new_origins
    }

    async fn round(&mut self, store: &dyn Store) -> Result<(), StoreError> {
        let has_new_origins = self.describe_self();

        let mut began = time::now();
        // The node's start always waits for the first round.
        let slack = if self.own.heartbeat == 0 || self.is_start_waiting() {
            Duration::ZERO
        } else {
            self.journal.poll_slack()
        };
        let mut records = list::poll(&self.journal, slack).await?;
        let mut recorded = self.own_record(&records);
        if recorded.as_ref().is_none_or(|it| self.may_lapse(it)) {
            self.set_unlisted(store, recorded.is_none());
            self.write_heartbeat(store).await?;
            // Each node reads after it writes, so of two that start together, one sees the other.
            began = time::now();
            records = list::read(store).await?;
            recorded = self.own_record(&records);
        }
        self.sighting = recorded.as_ref().map(|it| Sighting {
            began,
            heartbeat: it.heartbeat,
        });
        // A host that this read first shows as a stranger has only begun to wait for the record's expiry.
        let kept_from = began.min(self.next_renewal().unwrap_or(began));
        self.observe(records);
        self.follow_leases();
        let findings = self.evaluate(began);
        self.own.may_await_lease = findings.lease_end.is_some_and(|end| began < end);
        self.own.lease_seconds = if findings.shared.is_empty() && self.can_use_lease() {
            lease::seconds_for(&self.cluster, &self.own, store)
        } else {
            0
        };
        // An earlier heartbeat means that the last write, which may give up the lease, could still be committed.
        let is_recorded = recorded.is_some_and(|it| {
            it.heartbeat == self.own.heartbeat
                && it.lease_seconds == self.own.lease_seconds
                && it.may_await_lease == self.own.may_await_lease
        });

        let is_renewal_due = self.next_renewal().is_some_and(|due| began >= due);
        let is_proof_due =
            !findings.shared.is_empty() && time::now() >= self.written + MIN_HEARTBEAT_INTERVAL;
        let needs_heartbeat = is_renewal_due || has_new_origins || is_proof_due || !is_recorded;
        // This node must stop using its lease before a heartbeat says so.
        self.publish_read(began, kept_from, is_recorded, findings.shared.clone());
        self.report(findings);
        if needs_heartbeat {
            self.write_heartbeat(store).await?;
        }
        let expired = self.expired(began);
        if !expired.is_empty() {
            store.remove(expired).await?;
        }
        Ok(())
    }

    fn own_record(&self, records: &[Record]) -> Option<HostRecord> {
        let own = records.iter().find(|record| record.name == self.name)?;
        Some(HostRecord::decode(&own.data))
    }

    /// Returns `true` if this node's record could expire before its next heartbeat, or could have before its last.
    fn may_lapse(&self, recorded: &HostRecord) -> bool {
        let now = time::now();
        let is_overdue = self
            .next_renewal()
            .is_some_and(|due| now >= due + RENEWAL_GRACE);
        let was_late = self
            .sighting
            .is_some_and(|last| last.may_have_expired_before(recorded.heartbeat, now));
        is_overdue || was_late
    }

    /// Prepares for a heartbeat that may create this node's record.
    fn set_unlisted(&mut self, store: &dyn Store, is_missing: bool) {
        self.has_relisted |= self.is_listed;
        self.is_listed = false;
        self.journal.sharing.set_unlisted();
        self.own.lease_seconds = 0;
        self.own.may_await_lease = self.cluster.remote().is_some() && lease::applies_to(store);
        if is_missing {
            for other in self.others.values_mut() {
                other.may_be_unaware = true;
            }
        }
    }

    /// Returns `false` if a lease would only make other nodes wait, since grains could not answer under it.
    fn can_use_lease(&self) -> bool {
        let is_known = |other: &Other| other.was_member || other.is_replaced;
        self.rival_hosts().next().is_some()
            && self.rival_hosts().all(is_known)
            && !self.journal.sharing.has_lost_peer()
    }

    /// Returns when a heartbeat must keep this node's record from expiring, if another node could remove it.
    fn next_renewal(&self) -> Option<Instant> {
        let has_stranger = self.others.values().any(|other| !other.is_member);
        has_stranger.then(|| self.written + RENEWAL_INTERVAL)
    }

    /// Tells the grains what the read that `began` has shown.
    fn publish_read(
        &self,
        began: Instant,
        kept_from: Instant,
        is_recorded: bool,
        shared: Vec<&'static str>,
    ) {
        // A new host must count before the read extends the time in which grains answer from memory.
        let own_pace = self.own.pace();
        let names = self.rival_hosts().map(Other::name).collect();
        self.promises.set_listed(began + own_pace.validity(), names);

        // The lease must end before the record can expire.
        let renewed = began.min(self.next_renewal().unwrap_or(began));
        let own_lease = if is_recorded { self.own.lease() } else { None };
        let paces = self.rival_hosts().map(|other| other.host.pace());
        let slowest = paces.max_by_key(|pace| pace.validity());
        self.journal.sharing.set_listed(ListRead {
            began,
            kept_from,
            own_pace,
            rival_pace: slowest.unwrap_or(Pace::Fast),
            own_lease_end: own_lease.map(|lease| renewed + lease),
            rival_lease_end: self.rival_lease_end(),
            shared,
        });
    }

    fn rival_lease_end(&self) -> Option<Instant> {
        self.rival_hosts().filter_map(|it| it.lease_end).max()
    }

    /// Notes the leases that the first read after this node's listing shows, and forgets those that have ended early.
    /// A host that renews its lease after that listing knows of this node.
    fn follow_leases(&mut self) {
        let now = time::now();
        let was_listed = std::mem::replace(&mut self.is_listed, true);
        let known_kinds = self.kinds_of_established_members();
        for other in self.others.values_mut() {
            if !was_listed && !other.was_member {
                other.may_be_unaware = true;
            }
            // It needs the promise of such a member, so it cannot answer from memory apart from this node's side.
            if !self.has_relisted && other.host.kinds.iter().any(|it| known_kinds.contains(it)) {
                other.may_be_unaware = false;
            }

            let lease = other.foreign_lease(&self.own);
            if !was_listed {
                other.silent_since = now;
                other.lease_end = lease.map(|lease| now + with_drift(lease));
            } else if lease.is_none() {
                other.lease_end = None;
            }
        }
    }

    /// Returns the kinds of the members whose records every holder of a lease has read.
    fn kinds_of_established_members(&self) -> BTreeSet<KindId> {
        self.others
            .values()
            .filter(|other| other.is_member && !other.host.may_await_lease)
            .flat_map(|other| other.host.kinds.iter().copied())
            .collect()
    }

    async fn write_heartbeat(&mut self, store: &dyn Store) -> Result<(), StoreError> {
        let began = time::now();
        self.own.heartbeat += 1;
        list::put(store, &self.name, &self.own).await?;
        self.written = began;
        if let Some(sighting) = &mut self.sighting
            && !sighting.may_have_expired_before(self.own.heartbeat, time::now())
        {
            sighting.heartbeat = self.own.heartbeat;
        }
        Ok(())
    }

    fn observe(&mut self, mut records: Vec<Record>) {
        let now = time::now();
        let members = self.cluster.members();
        let members: BTreeSet<NodeId> = members.iter().map(|member| member.node).collect();
        let mut known = std::mem::take(&mut self.others);
        records.retain(|record| record.name != self.name);
        for record in records {
            let mut other = match known.remove(&record.name) {
                Some(other) => other.updated(record, now),
                None => Other::new(record, now),
            };
            if let Some(node) = other.host.node_id() {
                let last_at_address = NodeId {
                    incarnation: u64::MAX,
                    ..node
                };
                let mut since = members.range(node..=last_at_address);
                other.is_member = members.contains(&node);
                other.is_replaced |= since.any(|member| *member != node);
            }
            if other.is_member {
                other.was_member = true;
                other.may_be_unaware = false;
                other.silent_since = now;
            }
            self.others.insert(other.record.name.clone(), other);
        }
    }

    fn expired(&self, now: Instant) -> Vec<Record> {
        let expired = self
            .others
            .values()
            .filter(|other| now >= other.expires(&self.own));
        expired.map(|other| other.record.clone()).collect()
    }

    /// Returns `true` if `other` is in another cluster, and can activate this node's grains of `kind`.
    fn conflicts_with(&self, other: &Other, kind: KindId) -> bool {
        !other.was_member && self.own.conflicts_with(&other.host, kind)
    }

    fn evaluate(&self, read: Instant) -> Findings {
        let now = time::now();
        let mut findings = Findings {
            read,
            shared: Vec::new(),
            conflicts: Vec::new(),
            rival: self.rival(now),
            rival_nodes: self.rival_hosts().map(|it| it.host.node_id()).collect(),
            lease_end: self.rival_lease_end(),
            with_home: self.hosts_of_kinds_with_home(),
        };
        for &kind in &self.kinds {
            let id = KindId::of(kind);
            let mut foreign = self
                .others
                .values()
                .filter(|other| self.conflicts_with(other, id))
                .peekable();
            if foreign.peek().is_some() {
                findings.shared.push(kind);
            }
            if let Some(other) = foreign.find(|other| other.is_alive(now)) {
                let host = other.host.describe();
                findings.conflicts.push(Conflict { kind, host });
            }
        }
        findings
    }

    fn hosts_of_kinds_with_home(&self) -> BTreeMap<KindId, OtherHosts> {
        let mut by_kind = BTreeMap::new();
        for &(kind, function) in &self.own.home_functions {
            let mut hosts = OtherHosts::default();
            for (name, other) in &self.others {
                if other.host.kinds.contains(&kind) {
                    hosts.names.insert(name.clone());
                    hosts.has_other_function |= self.own.shares_grains_with(&other.host, kind)
                        && !other.host.home_functions.contains(&(kind, function));
                }
            }
            by_kind.insert(kind, hosts);
        }
        by_kind
    }

    /// Returns the host with the highest standing, while this node's start may be refused.
    fn rival(&self, now: Instant) -> Option<Rival> {
        let starting_since = self.own.starting_since?;
        let is_by_default = self.start.as_ref()?.exclusion == Exclusion::ByDefault;
        let mut rivals = Vec::new();
        for &kind in &self.kinds {
            let id = KindId::of(kind);
            // Refusing one more member would not end the conflict, but stop a rolling restart.
            let is_served_by_member = self.others.values().any(|other| {
                other.is_member
                    && other.host.starting_since.is_none()
                    && other.host.kinds.contains(&id)
            });
            for other in self.others.values() {
                let is_exempt = if is_by_default {
                    is_served_by_member || self.own.is_meant_to_join(&other.host)
                } else {
                    is_served_by_member && other.host.starting_since.is_some()
                };
                if self.conflicts_with(other, id) && !is_exempt {
                    let standing = self.standing_of(other, starting_since, now);
                    let host = other.host.describe();
                    let conflict = Conflict { kind, host };
                    rivals.push(Rival { standing, conflict });
                }
            }
        }
        rivals.into_iter().max_by_key(|rival| rival.standing)
    }

    fn standing_of(&self, other: &Other, starting_since: u64, now: Instant) -> Standing {
        // The names break a tie, so that exactly one of two nodes goes first.
        let is_later = |since| (since, &other.record.name) > (starting_since, &self.name);
        if !other.is_alive(now) {
            Standing::Silent
        } else if other.host.starting_since.is_some_and(is_later) {
            Standing::StartingLater
        } else if other.host.is_stopping {
            Standing::Stopping
        } else {
            Standing::Running
        }
    }

    /// Returns the listed hosts that could activate one of this node's grains.
    fn rival_hosts(&self) -> impl Iterator<Item = &Other> {
        self.others.values().filter(|other| {
            let mut kinds = self.own.kinds.iter();
            kinds.any(|kind| self.own.shares_grains_with(&other.host, *kind))
                && !self.own.has_replaced(&other.host)
        })
    }

    fn report(&self, findings: Findings) {
        let conflicts = findings.conflicts.clone();
        let before = self.findings.send_replace(Some(findings));
        let before = before.map(|found| found.conflicts).unwrap_or_default();
        for conflict in &conflicts {
            if !before.iter().any(|known| known.kind == conflict.kind) {
                tracing::error!("{conflict}; {ADVICE}");
            }
        }
        if conflicts.is_empty() && !before.is_empty() {
            tracing::info!("no other cluster hosts this node's kinds on its store anymore");
        }
    }
}
