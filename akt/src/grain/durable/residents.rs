//! Activates the durable grains that are kept alive or subscribed, on whichever node owns them.
//!
//! While the hosts of a kind stay the same, this does not use the store. A grain that moves is activated by its
//! handoff. When a host is lost, the others read the kind's [records](Residence), and each activates its share.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join, join_all};
use tokio::sync::{Notify, mpsc};

use super::{DurableService, wake};
use crate::actor::call::kind::CallKind;
use crate::actor::remoting::transport::OnDone;
use crate::actor::{InboundCall, StoreError};
use crate::base::limits::{STORE_PAGE, STORE_TIMEOUT};
use crate::base::time;
use crate::grain::directory::host::Host;
use crate::grain::directory::keep_alive::{self, is_missing};
use crate::grain::directory::residents::Check;
use crate::grain::service::Service;
use crate::grain::subscription;
use crate::persistence::data::StoredKind;
use crate::persistence::entity::Entity;
use crate::persistence::journal::{DurableGrains, Journal};
use crate::persistence::records::residence::{NEVER_DUE, Residence};
use crate::persistence::store::{Claim, EntityId, RecordId, bounded};
use crate::remote::{NodeId, OperationError};
use crate::wire::{KeyBytes, KindId};

/// The pause before a check or a scan is repeated, and so before a grain that has stopped is activated again.
const PAUSE: Duration = Duration::from_secs(1);

/// How soon a restore of the store that this node has noticed leads to a scan.
const RESTORE_POLL: Duration = Duration::from_secs(60);

/// A view counts as joined once all nodes agree on it, which does not change its epoch.
const JOIN_POLL: Duration = Duration::from_millis(100);

/// Sets whether a durable grain is kept alive: in its running step, or else in a step of its own.
pub(in crate::grain) fn set_kept(
    service: Arc<Service>,
    kind: &'static str,
    key: KeyBytes,
    is_kept: bool,
) -> BoxFuture<'static, Result<(), OperationError>> {
    let running = Entity::running_as(kind, key.as_slice());
    let is_staged = running.map(|it| it.keep_alive(is_kept)).is_some();
    Box::pin(async move {
        let kind = KindId::of(kind);
        if !is_kept {
            // The commit of the step makes the owner finish the removal.
            keep_alive::end_if_known(Arc::clone(&service), kind, key.as_slice()).await?;
        }
        if !is_staged {
            let call = InboundCall::bare(CallKind::KeepAlive(is_kept));
            let set = service.ask_encoded(kind, key.as_slice(), call).await;
            set.map_err(OperationError::Failed)?;
        }
        Ok(())
    })
}

/// Stores that a grain subscribes. Returns `false` if it cannot, because no step of the grain is running.
pub(in crate::grain) fn note_subscription(host: &Host, key: &[u8]) -> bool {
    let Some(entity) = Entity::running_as(host.name(), key) else {
        return false;
    };
    entity.put_residence(Residence::Subscribed);
    true
}

pub(super) async fn run(service: Arc<Service>, durable: Arc<DurableService>) {
    if durable.verified().await.is_err() {
        return;
    }
    let journal = Journal::of(service.coordinator().cluster.system());
    let hosts = service.hosts.values().filter(|host| host.is_durable());
    let kinds = hosts.map(|host| Kind {
        service: &service,
        journal: &journal,
        host,
        scan_wanted: Notify::new(),
    });
    let kinds: Vec<_> = kinds.collect();
    join_all(kinds.iter().map(|kind| {
        join(
            kind.follow_hosts(),
            join(kind.keep_scanning(), kind.keep_checking()),
        )
    }))
    .await;
}

struct Kind<'a> {
    service: &'a Service,
    journal: &'a Journal,
    host: &'a Arc<Host>,
    scan_wanted: Notify,
}

/// What this node's share of the grains was derived from.
#[derive(PartialEq, Eq)]
struct Share {
    hosts: BTreeSet<NodeId>,
    generation: u32,
    restores: u32,
}

impl Kind<'_> {
    /// Asks for a scan whenever this node may have gained grains that no handoff brings.
    async fn follow_hosts(&self) {
        let coordinator = self.service.coordinator();
        let mut known: Option<Share> = None;
        loop {
            let (epoch, share) = {
                let view = coordinator.view();
                let share = view.is_joined.then(|| Share {
                    hosts: view.layout.hosts_of(self.host.kind_id()).collect(),
                    generation: view.generation,
                    restores: self.journal.restores(),
                });
                (view.epoch, share)
            };
            let wait = if share.is_some() {
                RESTORE_POLL
            } else {
                JOIN_POLL
            };
            if let Some(share) = share {
                let has_only_grown = known.is_some_and(|known| {
                    known.hosts.is_subset(&share.hosts)
                        && (known.generation, known.restores) == (share.generation, share.restores)
                });
                if !has_only_grown {
                    self.scan_wanted.notify_one();
                }
                known = Some(share);
            }
            time::within(wait, coordinator.changed(epoch)).await;
        }
    }

    async fn keep_scanning(&self) {
        let mut is_repeat_due = false;
        loop {
            // A lost node's last writes can be committed after the first scan.
            let wanted = self.scan_wanted.notified();
            is_repeat_due = if is_repeat_due {
                time::within(STORE_TIMEOUT, wanted).await.is_some()
            } else {
                wanted.await;
                true
            };
            let mut after = RecordId {
                entity: EntityId::new(self.host.name(), Bytes::new()),
                name: Bytes::new(),
            };
            while let Err(error) = self.scan(&mut after).await {
                tracing::debug!(%error, kind = self.host.name(), "failed to list the grains that are kept alive");
                time::sleep(PAUSE).await;
            }
        }
    }

    async fn scan(&self, after: &mut RecordId) -> Result<(), StoreError> {
        let store = &self.journal.connect().await?.store;
        // With a limit of 0, this claims nothing. It spares a kind without such grains the reading of its reminders.
        let mut probe = Claim::new(self.host.name(), 0, 0, 0);
        probe.wake_times = NEVER_DUE..=NEVER_DUE;
        if bounded(store.claim(probe)).await?.next.is_none() {
            return Ok(());
        }
        loop {
            let page = bounded(store.scheduled(after, STORE_PAGE)).await?;
            for record in &page {
                let key = &record.entity.key;
                if Residence::of_name(&record.name).is_some()
                    && self.is_own(key)
                    && !self.host.residents.is_kept(key)
                {
                    self.host.residents.check(key, Check::Adopted);
                }
            }
            match page.last() {
                Some(last) if page.len() >= STORE_PAGE => *after = last.id(),
                _ => return Ok(()),
            }
        }
    }

    fn is_own(&self, key: &[u8]) -> bool {
        let router = &self.host.router;
        router.owner(self.host.kind_id(), key) == Some(router.coordinator.me)
    }

    async fn keep_checking(&self) {
        let residents = &self.host.residents;
        let mut resumed = time::now();
        loop {
            if resumed.elapsed() >= PAUSE {
                resumed = time::now();
                residents.resume_postponed();
            }
            let mut checks = residents.take_checks(STORE_PAGE);
            if checks.is_empty() {
                let wanted = residents.check_wanted.notified();
                if residents.has_postponed() {
                    time::within(PAUSE.saturating_sub(resumed.elapsed()), wanted).await;
                } else {
                    wanted.await;
                }
                continue;
            }
            for (key, _) in checks.extract_if(.., |(key, _)| !self.is_own(key)) {
                residents.conclude_not_kept(&key);
            }
            if let Err(error) = self.check(&checks).await {
                tracing::debug!(%error, kind = self.host.name(), "failed to check the grains that are kept alive");
                for (key, check) in checks {
                    residents.check_later(key, check);
                }
                time::sleep(PAUSE).await;
            }
        }
    }

    async fn check(&self, checks: &[(Bytes, Check)]) -> Result<(), StoreError> {
        let residents = &self.host.residents;
        let keys = checks.iter().map(|(key, _)| key);
        let found = self.journal.find_residences(self.host.name(), keys).await?;
        let mut awaited = Vec::new();
        for (key, check) in checks {
            let is_kept = found.contains(&(key.clone(), Residence::KeptAlive));
            let has_subscribed = found.contains(&(key.clone(), Residence::Subscribed))
                && !self.host.subscriptions.contains(key);
            if !is_kept {
                residents.conclude_not_kept(key);
            }
            if has_subscribed && *check == Check::Unsubscribed {
                self.delete_subscription(key).await;
            }
            let must_subscribe = has_subscribed && *check == Check::Adopted;
            if must_subscribe || (is_kept && self.host.entry(key).is_none()) {
                awaited.push((key, *check, must_subscribe));
            }
        }
        // One page at a time leaves the node's capacity for activations to its callers.
        let (waking, mut woken) = mpsc::channel::<()>(1);
        for (key, ..) in awaited
            .iter()
            .filter(|(key, ..)| is_missing(self.host, key))
        {
            let waking = waking.clone();
            let done = Box::new(OnDone(move || drop(waking)));
            wake(self.service, self.host.name(), key, done);
        }
        drop(waking);
        time::within(PAUSE, woken.recv()).await;
        for (key, check, must_subscribe) in awaited {
            // Once more, because a wakeup can be refused, or still wait, without an activation that could end.
            let entry = self.host.entry(key);
            let activation = entry.and_then(|entry| entry.activation());
            if activation.is_none_or(|it| it.processed() == 0 && !it.is_idle()) {
                residents.check_later(key.clone(), check);
            } else if must_subscribe {
                subscription::confirm(self.host, key);
            }
        }
        Ok(())
    }

    /// Deletes the record of a subscription that has ended.
    async fn delete_subscription(&self, key: &Bytes) {
        let cluster = &self.service.coordinator().cluster;
        let system = cluster.system();
        // A grain that stops with its node listens again after a restart.
        if cluster.is_leaving() || system.is_shutting_down() {
            return;
        }
        let Some(types) = self.host.stored_types() else {
            return;
        };
        let is_deleted = if let Some(entry) = self.host.entry(key) {
            // A busy activation may be stopping, and then the call would activate the grain again.
            if entry.activation().is_some_and(|it| it.is_idle()) {
                let me = self.service.coordinator().me;
                let call = InboundCall::bare(CallKind::Unsubscribed);
                drop(self.service.call(me, self.host.kind_id(), key, call));
            }
            false
        } else {
            let entity = StoredKind::new(system, types).entity(key.clone());
            let is_active = || self.host.entry(key).is_some() || !self.is_own(key);
            let deleted = entity.delete_if_inactive(Residence::Subscribed.name(), is_active);
            deleted.await.unwrap_or(false)
        };
        if !is_deleted {
            self.host
                .residents
                .check_later(key.clone(), Check::Unsubscribed);
        }
    }
}
