//! Connects durable grains to the cluster: wakes them for due records, and checks that their
//! hosts share a store.

mod agreement;
mod calls;
#[cfg(any(feature = "encryption", feature = "saga"))]
mod encoded;
#[cfg(feature = "encryption")]
mod erase;
mod failed;
mod health;
mod scanner;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

pub(super) use self::agreement::{check_before_start, describe_store};
pub use self::calls::ReminderSetup;
use super::service::Service;
use crate::actor::{AskFault, ReplySink, StoreError};
use crate::dispatch::task::{self, JoinHandle};
use crate::persistence::format::Envelope;
use crate::persistence::journal::{DurableGrains, Journal, unavailable, unix_millis};
use crate::persistence::store::EntityId;
use crate::wire::{AlignedBuffer, EncodeError, stable_id};

struct DurableService {
    service: Weak<Service>,
    /// The durable kinds that this node hosts.
    kinds: Vec<&'static str>,
    store_id: OnceLock<u64>,
    /// Whether this node may host them. `None` until the other hosts have been asked.
    verdict: watch::Sender<Option<Result<(), StoreError>>>,
    /// When the scanner must run next.
    next_scan: AtomicU64,
    rescheduled: Notify,
    /// The grains to wake. One commit often has many records for the same grain.
    waking: Mutex<BTreeSet<EntityId>>,
}

/// Starts the background tasks, if the node hosts a durable kind.
pub(super) fn start(service: &Arc<Service>) -> Vec<JoinHandle<()>> {
    let system = service.coordinator().cluster.system();
    let hosts = service.hosts.values().filter(|host| host.is_durable());
    let durable = Arc::new(DurableService {
        service: Arc::downgrade(service),
        kinds: hosts.map(|host| host.name()).collect(),
        store_id: OnceLock::new(),
        verdict: watch::Sender::default(),
        next_scan: AtomicU64::new(0),
        rescheduled: Notify::new(),
        waking: Mutex::default(),
    });
    Journal::of(system)
        .grains
        .get_or_init(|| Arc::clone(&durable) as _);
    let has_durable_kinds =
        !durable.kinds.is_empty() || !service.coordinator().hosting.durable_actors.is_empty();
    let probe = health::probe_store(Arc::clone(service), has_durable_kinds);
    let mut tasks = Vec::new();
    if service.coordinator().cluster.remote().is_some() {
        tasks.push(task::spawn_on(system.runtime(), probe));
    }
    if durable.kinds.is_empty() {
        return tasks;
    }
    system.insert_extension(Arc::clone(&durable));
    Journal::of(system).start_expiry(system);
    tasks.extend([
        task::spawn_on(
            system.runtime(),
            health::check_contested(Arc::clone(service)),
        ),
        task::spawn_on(
            system.runtime(),
            agreement::monitor(Arc::clone(service), Arc::clone(&durable)),
        ),
        task::spawn_on(system.runtime(), scanner::run(Arc::clone(service), durable)),
    ]);
    tasks
}

impl DurableGrains for DurableService {
    fn verified(&self) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async {
            let mut verdicts = self.verdict.subscribe();
            let verdict = verdicts
                .wait_for(Option::is_some)
                .await
                .map_err(unavailable)?;
            verdict.clone().transpose().map(drop)
        })
    }

    fn scheduled(self: Arc<Self>, entity: &EntityId, due: u64) {
        let Some(service) = self.service.upgrade() else {
            return;
        };
        if due <= now(&service) {
            let mut waking = self.waking.lock();
            let is_first = waking.insert(entity.clone()) && waking.len() == 1;
            drop(waking);
            if is_first {
                task::spawn(async move {
                    task::yield_now().await;
                    let entities = std::mem::take(&mut *self.waking.lock());
                    for entity in entities {
                        wake(&service, &entity.kind, &entity.key, None);
                    }
                });
            }
        } else if self.next_scan.fetch_min(due, Ordering::AcqRel) > due {
            self.rescheduled.notify_one();
        }
    }

    fn wake_successor(self: Arc<Self>, entity: &EntityId) {
        let Some(service) = self.service.upgrade() else {
            return;
        };
        let again = WakeAgain {
            durable: self,
            entity: entity.clone(),
        };
        wake(&service, &entity.kind, &entity.key, Some(Box::new(again)));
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
fn wake(service: &Service, kind: &str, key: &[u8], sink: Option<Box<dyn ReplySink>>) {
    let call = Envelope::Wake { now: now(service) }.into_call(sink);
    service.call(service.coordinator().me, stable_id(kind), key, call);
}
