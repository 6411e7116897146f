//! Connects durable grains to the cluster: wakes them for due records, and checks that their
//! hosts share a store.

mod agreement;
mod announce;
mod calls;
pub(crate) mod clock;
pub(super) mod encoded;
#[cfg(feature = "encryption")]
mod erase;
mod failed;
mod health;
pub(crate) mod hosts;
pub mod index;
mod rehomed;
mod renamed;
pub(super) mod residents;
mod scanner;
mod schema;
mod store_clock;
mod stored;
pub(super) mod task;
pub(crate) mod transaction;
pub(crate) mod upgrade;
mod wakeups;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, Weak};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;

pub(super) use self::agreement::{check_before_start, describe_store};
use self::announce::Announcer;
pub use self::calls::ReminderSetup;
use self::rehomed::agreement::{Agreement, Agreements};
use self::scanner::NextScan;
pub use self::stored::StoredGrains;
pub(super) use self::stored::Types;
pub use self::upgrade::DroppedField;
use super::directory::host::Host;
use super::directory::keep_alive;
use super::durable::task::Runner;
use super::durable::transaction::Transactions;
use super::handoff::NO_HOST;
use super::proto::{Request, Response};
use super::service::Service;
use crate::actor::call::kind::CallKind;
use crate::actor::remoting::transport::OnDone;
use crate::actor::{AskFault, InboundCall, ReplySink, SendFault, StoreError};
use crate::base::join::join_all;
use crate::base::limits::REPAIR_STOP_TIMEOUT;
use crate::base::thread_safe::thread_safe;
use crate::base::time;
use crate::dispatch::task::{JoinHandle, spawn, spawn_on, yield_now};
use crate::persistence::data::{KindTypes, StoredKind};
use crate::persistence::entity::transaction::{Part, Resolution};
use crate::persistence::jobs::key_sweep::KeySweep;
use crate::persistence::journal::{DurableGrains, Journal};
use crate::persistence::records::format::is_internal_kind;
use crate::persistence::records::task::TaskEvent;
use crate::persistence::store::{EntityId, Write, unavailable, unix_millis};
use crate::persistence::task_failure::Policy;
use crate::remote::ControlError;
use crate::wire::{AlignedBuffer, EncodeError, KindId};

struct DurableService {
    service: Weak<Service>,
    /// The durable kinds that this node hosts.
    kinds: Vec<&'static str>,
    store_id: OnceLock<u64>,
    /// Whether this node may host them. `None` until the other hosts have been asked.
    verdict: watch::Sender<Option<Result<(), StoreError>>>,
    is_clock_checked: watch::Sender<bool>,
    /// Has an entry for each of the kinds.
    next_scans: BTreeMap<&'static str, NextScan>,
    /// Set if the node can have peers.
    announcer: Option<Arc<Announcer>>,
    /// The grains to wake. One commit often has many records for the same grain.
    waking: Mutex<BTreeSet<EntityId>>,
    transactions: Arc<Transactions>,
    homes: Agreements,
}

thread_safe! {
    DurableService {
        service, kinds, store_id, verdict, is_clock_checked, next_scans, announcer, waking,
        transactions, homes,
    }
}

impl DurableService {
    fn new(service: &Arc<Service>) -> Self {
        let hosts = service.hosts.values().filter(|host| host.is_durable());
        let kinds: Vec<_> = hosts.map(|host| host.name()).collect();
        Self {
            service: Arc::downgrade(service),
            next_scans: kinds
                .iter()
                .map(|kind| (*kind, NextScan::default()))
                .collect(),
            announcer: service
                .coordinator()
                .cluster
                .remote()
                .map(|_| Arc::default()),
            kinds,
            store_id: OnceLock::new(),
            verdict: watch::Sender::default(),
            is_clock_checked: watch::Sender::new(false),
            waking: Mutex::default(),
            transactions: Transactions::start(service),
            homes: Agreements::new(service),
        }
    }
}

/// Starts the background tasks, if the node hosts a durable kind.
pub(super) fn start(service: &Arc<Service>) -> Vec<JoinHandle<()>> {
    let cluster = &service.coordinator().cluster;
    let system = cluster.system();
    clock::serve(cluster);
    let durable = Arc::new(DurableService::new(service));
    Journal::of(system)
        .grains
        .get_or_init(|| Arc::clone(&durable) as _);
    let has_durable_kinds =
        !durable.kinds.is_empty() || !service.coordinator().hosting.durable_actors.is_empty();
    let probe = health::probe_store(Arc::clone(service), has_durable_kinds);
    let mut tasks = Vec::new();
    if has_durable_kinds {
        let monitor = clock::monitor(cluster.clone(), durable.is_clock_checked.clone());
        tasks.push(spawn_on(system.runtime(), monitor));
    }
    if let (Some(remote), Some(announcer)) = (cluster.remote(), &durable.announcer) {
        tasks.push(spawn_on(system.runtime(), probe));
        announce::serve(remote, &Journal::of(system));
        let notices = Arc::clone(announcer).run(cluster.clone(), remote.clone());
        tasks.push(spawn_on(system.runtime(), notices));
    }
    if has_durable_kinds {
        let watch = health::watch_for_restores(system.clone());
        tasks.push(spawn_on(system.runtime(), watch));
    }
    if durable.kinds.is_empty() {
        return tasks;
    }
    log_dropped_fields(service);
    for job in maintenance(service) {
        let durable = Arc::clone(&durable);
        tasks.push(spawn_on(system.runtime(), async move {
            if durable.verified().await.is_ok() {
                job.await;
            }
        }));
    }
    tasks.extend(Runner::of(Arc::clone(service)).start());
    tasks.extend(hosts::exchange_promises(service, &durable.kinds));
    let schemas = schema::record(Arc::clone(service), Arc::clone(&durable));
    tasks.push(spawn_on(system.runtime(), schemas));
    let renames = renamed::check(Arc::clone(service));
    tasks.push(spawn_on(system.runtime(), renames));
    tasks.extend(check_homes(service, &durable));
    system.insert_extension(Arc::clone(&durable));
    Journal::of(system).start_expiry(system);
    tasks.extend([
        spawn_on(system.runtime(), health::check_awaited(Arc::clone(service))),
        spawn_on(
            system.runtime(),
            agreement::monitor(Arc::clone(service), Arc::clone(&durable)),
        ),
        spawn_on(
            system.runtime(),
            residents::run(Arc::clone(service), Arc::clone(&durable)),
        ),
        spawn_on(system.runtime(), scanner::run(Arc::clone(service), durable)),
    ]);
    tasks
}

/// Returns `None` unless the node is in a datacenter.
fn check_homes(service: &Arc<Service>, durable: &Arc<DurableService>) -> Option<JoinHandle<()>> {
    let coordinator = service.coordinator();
    let links = coordinator.hosting.links.clone()?;
    rehomed::agreement::serve(coordinator.cluster.remote()?, durable);
    let check = rehomed::check(Arc::clone(service), Arc::clone(durable), links);
    Some(spawn_on(coordinator.cluster.system().runtime(), check))
}

fn log_dropped_fields(service: &Arc<Service>) {
    for kind in stored_kinds(service) {
        if upgrade::marker(&*kind.types).is_some() {
            tracing::info!(
                kind = kind.types.name(),
                "idle grains keep their dropped fields until `akt data erase-dropped`"
            );
        }
    }
}

/// Returns the jobs that schedule tasks and delete stored data in the background.
fn maintenance(service: &Arc<Service>) -> Vec<BoxFuture<'static, ()>> {
    let mut jobs = Runner::of(Arc::clone(service)).background_jobs();
    for kind in stored_kinds(service) {
        if let Some(sweep) = KeySweep::of(&kind.system, kind.types.name(), kind.types.options()) {
            jobs.push(Box::pin(sweep.run()));
        }
        if let Some(lifetime) = kind.types.expiry().lifetime {
            jobs.push(Box::pin(kind.expire(lifetime)));
        }
    }
    jobs
}

impl Host {
    /// Returns `None` unless the kind is durable.
    pub(in crate::grain) fn stored_types(&self) -> Option<Arc<dyn KindTypes>> {
        let kind = self.kind.as_ref()?;
        (kind.stored_types)(kind)
    }
}

fn stored_kinds(service: &Service) -> Vec<StoredKind> {
    let system = service.coordinator().cluster.system();
    let hosts = service.hosts.values();
    let types = hosts.filter_map(|host| host.stored_types());
    types.map(|types| StoredKind::new(system, types)).collect()
}

/// Asks every member, because the grain may be moving or active twice.
async fn discard(service: &Service, entity: &EntityId) -> Vec<SocketAddr> {
    let kind = KindId::of(&entity.kind);
    service.discard(kind, &entity.key);
    let cluster = &service.coordinator().cluster;
    let Some(remote) = cluster.remote() else {
        return Vec::new();
    };
    let request = Request::Discard {
        kind,
        key: entity.key.to_vec(),
    };
    let request = request.encode();
    let mut replies = Vec::new();
    for node in cluster.members().iter().map(|member| member.node) {
        if node == cluster.local_node() {
            continue;
        }
        let reply = remote.grain_control(node, None, &request);
        replies.push(async move {
            let is_confirmed = match time::within(REPAIR_STOP_TIMEOUT, reply).await {
                Some(Ok(reply)) => Response::decode(&reply) == Some(Response::Done),
                None | Some(Err(ControlError::Failed)) => false,
                // The process that was this member has no durable grains.
                Some(Err(_)) => true,
            };
            (!is_confirmed).then_some(node.addr)
        });
    }
    let unconfirmed: Vec<_> = join_all(replies).await.into_iter().flatten().collect();
    let owner = service
        .coordinator()
        .view()
        .layout
        .owner(kind, &entity.key)
        .map(|owner| owner.addr);
    if let Some(owner) = owner.filter(|owner| unconfirmed.contains(owner)) {
        super::live::refresh::request(remote, owner, kind, &entity.key);
    }
    unconfirmed
}

impl DurableGrains for DurableService {
    fn verified(&self) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async {
            let mut clock = self.is_clock_checked.subscribe();
            clock
                .wait_for(|is_checked| *is_checked)
                .await
                .map_err(unavailable)?;
            let mut verdicts = self.verdict.subscribe();
            let verdict = verdicts
                .wait_for(Option::is_some)
                .await
                .map_err(unavailable)?;
            verdict.clone().transpose().map(drop)
        })
    }

    fn confirm_new<'a>(
        &self,
        entity: &'a EntityId,
    ) -> Option<BoxFuture<'a, Result<(), StoreError>>> {
        if self.homes.is_agreed(&entity.kind) {
            return None;
        }
        let agreement = Agreement::of(self, KindId::of(&entity.kind));
        Some(Box::pin(async move {
            let agreement = agreement.ok_or_else(|| unavailable("the node has stopped"))?;
            agreement.confirm_new(&entity.key).await
        }))
    }

    fn scheduled(self: Arc<Self>, entity: &EntityId, due: u64) {
        let Some(service) = self.service.upgrade() else {
            return;
        };
        // Waking an entity that is no grain would only cause a dead letter.
        if is_internal_kind(&entity.kind) {
            return;
        }
        if due <= now(&service) {
            let mut waking = self.waking.lock();
            let is_first = waking.insert(entity.clone()) && waking.len() == 1;
            drop(waking);
            if is_first {
                spawn(async move {
                    yield_now().await;
                    let entities = std::mem::take(&mut *self.waking.lock());
                    for entity in entities {
                        wake(&service, &entity.kind, &entity.key, Box::new(OnDone(|| ())));
                    }
                });
            }
        } else if let Some(next_scan) = self.next_scans.get(&*entity.kind) {
            next_scan.advance_to(due);
        }
    }

    fn announce_events(&self, kind: &str) {
        if let Some(announcer) = &self.announcer {
            announcer.add(kind);
        }
    }

    fn are_events_announced(&self, kind: &str) -> bool {
        let service = self.service.upgrade();
        service.is_some_and(|service| announce::is_announced(&service, kind))
    }

    fn wake_successor(self: Arc<Self>, entity: &EntityId) {
        let Some(service) = self.service.upgrade() else {
            return;
        };
        let again = WakeAgain {
            durable: self,
            entity: entity.clone(),
        };
        wake(&service, &entity.kind, &entity.key, Box::new(again));
    }

    fn task_changed(&self, entity: &EntityId, name: &[u8], event: TaskEvent) {
        if let Some(service) = self.service.upgrade() {
            Runner::of(service).changed(entity, name, event);
        }
    }

    fn task_policy(&self, owner: &str, kind: &str) -> Option<Policy> {
        Runner::of(self.service.upgrade()?).policy(owner, kind)
    }

    fn transact<'a>(&'a self, part: &'a mut Part) -> BoxFuture<'a, Resolution> {
        Box::pin(self.transactions.run(part))
    }

    fn unsealing(&self, caller: Box<dyn ReplySink>) -> Box<dyn ReplySink> {
        #[cfg(feature = "encryption")]
        if let Some(service) = self.service.upgrade() {
            return transaction::sealed::unsealing(service.coordinator().cluster.system(), caller);
        }
        caller
    }

    #[cfg_attr(not(feature = "encryption"), allow(unused_variables))]
    fn outlasts_erasure(&self, response: &[u8]) -> bool {
        #[cfg(feature = "encryption")]
        if let Some(service) = self.service.upgrade() {
            return transaction::sealed::outlasts_erasure(
                service.coordinator().cluster.system(),
                response,
            );
        }
        false
    }

    fn end_keep_alive<'a>(&'a self, entity: &'a EntityId) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let Some(service) = self.service.upgrade() else {
                return Ok(());
            };
            let ended = keep_alive::end(service, KindId::of(&entity.kind), &entity.key);
            ended.await.map_err(|error| {
                unavailable(format!(
                    "the grain may be kept alive, and turning that off failed: {error}"
                ))
            })
        })
    }

    fn end_keep_alive_soon<'a>(&'a self, entity: &'a EntityId) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if let Some(service) = self.service.upgrade() {
                let kind = KindId::of(&entity.kind);
                drop(keep_alive::end_if_known(service, kind, &entity.key).await);
            }
            // This does nothing if the grain is known to be off the list by now.
            self.unlist_kept(entity);
        })
    }

    fn kept_changed(&self, entity: &EntityId, is_kept: bool) {
        if let Some(service) = self.service.upgrade()
            && let Some(host) = service.hosts.get(&KindId::of(&entity.kind))
        {
            host.residents.note_change(&entity.key, is_kept);
        }
    }

    fn is_subscribed(&self, entity: &EntityId) -> bool {
        self.service.upgrade().is_none_or(|service| {
            let host = service.hosts.get(&KindId::of(&entity.kind));
            host.is_none_or(|host| host.subscriptions.contains(&entity.key))
        })
    }

    fn unlist_kept(&self, entity: &EntityId) {
        if let Some(service) = self.service.upgrade()
            && let Some(host) = service.hosts.get(&KindId::of(&entity.kind))
            && let Some(listed) = host.kept()
        {
            listed.remove_later(&entity.key);
        }
    }

    fn erase_dropped<'a>(&'a self, write: &'a mut Write, from: Bytes) -> BoxFuture<'a, ()> {
        let kinds = self.service.upgrade().map(|service| stored_kinds(&service));
        let kind = kinds
            .into_iter()
            .flatten()
            .find(|kind| kind.types.name() == &*write.entity.kind);
        Box::pin(async move {
            if let Some(kind) = kind {
                let entity = kind.entity(write.entity.key.clone());
                drop(entity.add_erasure(write, &from).await);
            }
        })
    }

    fn discard<'a>(&'a self, entity: &'a EntityId) -> BoxFuture<'a, Vec<SocketAddr>> {
        Box::pin(async move {
            match self.service.upgrade() {
                Some(service) => discard(&service, entity).await,
                None => Vec::new(),
            }
        })
    }
}

/// Repeats a wakeup once if it is lost. A grain that exceeds its restart limit drops its mailbox.
struct WakeAgain {
    durable: Arc<DurableService>,
    entity: EntityId,
}

impl ReplySink for WakeAgain {
    fn reply(self: Box<Self>, _: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>) {}

    fn fault(self: Box<Self>, _: AskFault) {
        self.durable.scheduled(&self.entity, 0);
    }
}

fn now(service: &Service) -> u64 {
    unix_millis(service.coordinator().cluster.system().wall_time())
}

/// Activates a grain on whichever node owns it, and tells it to read its due records.
///
/// A wakeup is an ask. A tell that is lost would count as a dead letter, although the store keeps the records.
fn wake(service: &Service, kind: &str, key: &[u8], sink: Box<dyn ReplySink>) {
    // The records stay in the store until a host's scan finds them, so this is no dead letter.
    if has_no_host(service, KindId::of(kind), key) {
        let system = service.coordinator().cluster.system();
        if system.is_first_warning("no host for a stored call", kind) {
            tracing::warn!(kind, "a durable send waits, because {NO_HOST}");
        }
        return;
    }
    let call = InboundCall::bare(CallKind::Wake { now: now(service) }).with_sink(Some(sink));
    service.call(service.coordinator().me, KindId::of(kind), key, call);
}

fn has_no_host(service: &Service, kind: KindId, key: &[u8]) -> bool {
    if service.hosts.contains_key(&kind) {
        return false;
    }
    let coordinator = service.coordinator();
    coordinator.sync();
    let view = coordinator.view();
    view.is_joined
        && !view.is_provisional
        && view.layout.owner(kind, key).is_none()
        && coordinator.no_host(kind) == SendFault::NoSuchGrainKind
        && !service.is_in_other_datacenter(kind, key)
}
