//! Runs the [schema check](crate::persistence::data::schema) before a node hosts durable grains.
//!
//! A mismatch normally fails the start. If the store does not respond in time, the node starts, and
//! its durable grains wait for the check.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use super::DurableService;
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::limits::{STORE_RETRY, STORE_TIMEOUT};
use crate::base::time;
use crate::grain::GrainsBuilder;
use crate::grain::kind::Registration;
use crate::grain::service::Service;
use crate::persistence::data::schema::programs::{CheckedHomes, Program};
use crate::persistence::data::schema::{self, Extent};
use crate::persistence::data::{StoredKind, UnregisteredKind};
use crate::persistence::identity;
use crate::persistence::journal::{DurableGrains, Journal};
use crate::system::ActorSystem;

/// How long a node reads grains whose schema has changed.
const READ_TIME: Duration = Duration::from_secs(2);

/// How long a start waits for the check and the record.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// A system extension.
#[derive(Default)]
struct SchemaCheck {
    /// What to record about the homes of each kind.
    homes: Mutex<BTreeMap<String, CheckedHomes>>,
    /// The kinds that the program registers, but that only nodes with another role host.
    of_other_roles: Mutex<Vec<&'static str>>,
    has_passed: AtomicBool,
    is_recorded: AtomicBool,
}

impl SchemaCheck {
    fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension_or(Self::default)
    }

    fn program(&self, system: &ActorSystem, kinds: &[StoredKind]) -> Program {
        let mut names = self.of_other_roles.lock().clone();
        names.extend(kinds.iter().map(|kind| kind.types.name()));
        Program {
            name: system.name().to_owned(),
            names: names.into_iter().map(str::to_owned).collect(),
            is_partial: false,
            homes: self.homes.lock().clone(),
        }
    }

    async fn run(
        &self,
        system: &ActorSystem,
        kinds: &[StoredKind],
        extent: Extent,
    ) -> Result<(), StoreError> {
        let program = self.program(system, kinds);
        for kind in kinds {
            let name = kind.types.name();
            if identity::is_accepted(system, name) {
                tracing::warn!(kind = name, "the schema check is turned off for this kind");
            } else {
                Box::pin(kind.check_for_orphans(&program)).await?;
                let other_hosts = super::hosts::others(&kind.system, name);
                Box::pin(kind.check_schema(extent, other_hosts)).await?;
            }
        }
        Ok(())
    }
}

async fn check_once(system: &ActorSystem, kinds: &[StoredKind]) -> Result<(), StoreError> {
    let check = SchemaCheck::of(system);
    Journal::of(system).connect().await?;
    if !check.has_passed.load(Ordering::Acquire) {
        let deadline = time::later(time::now(), READ_TIME);
        check
            .run(system, kinds, Extent::Changes { deadline })
            .await?;
        check.has_passed.store(true, Ordering::Release);
    }
    Ok(())
}

async fn record_once(system: &ActorSystem, kinds: &[StoredKind]) -> Result<(), StoreError> {
    let check = SchemaCheck::of(system);
    let journal = Journal::of(system);
    let store = &*journal.connect().await?.store;
    if !check.is_recorded.load(Ordering::Acquire) {
        let program = check.program(system, kinds);
        Box::pin(schema::save(store, &program, kinds)).await?;
        check.is_recorded.store(true, Ordering::Release);
    }
    Ok(())
}

/// Waits until the check has a result.
pub(super) async fn checked(service: &Service) -> Result<(), StoreError> {
    let system = service.coordinator().cluster.system();
    let kinds = super::stored_kinds(service);
    loop {
        match check_once(system, &kinds).await {
            Err(error) if error.is_transient() => time::sleep(STORE_RETRY).await,
            result => return result,
        }
    }
}

/// Records the schemas, unless the start has.
pub(super) async fn record(service: Arc<Service>, durable: Arc<DurableService>) {
    let system = service.coordinator().cluster.system();
    let is_recorded = SchemaCheck::of(system).is_recorded.load(Ordering::Acquire);
    if is_recorded || durable.verified().await.is_err() {
        return;
    }
    let mut kinds = super::stored_kinds(&service);
    // A simulation must repeat the order of the store's operations.
    kinds.sort_by_key(|kind| kind.types.name());
    let backoff = Backoff::exponential(STORE_RETRY, STORE_TIMEOUT);
    let mut delays = backoff.jitter(1.0).delays();
    while let Err(error) = record_once(system, &kinds).await {
        if !error.is_transient() {
            return tracing::warn!(%error, "failed to record the schemas in the store");
        }
        time::sleep(delays.advance()).await;
    }
}

impl GrainsBuilder {
    /// Keeps a kind that this node does not host for the schema check.
    pub(in crate::grain) fn add_kind_of_other_role(&mut self, kind: Registration) {
        let check = SchemaCheck::of(self.system());
        if kind.vtable.is_durable {
            check.of_other_roles.lock().push(kind.name().text);
        }
        self.kinds_of_other_roles.push(Arc::new(kind));
    }

    pub(in crate::grain) fn stored_kinds(&self, kinds: &[Arc<Registration>]) -> Vec<StoredKind> {
        let types = kinds.iter().filter_map(|kind| (kind.stored_types)(kind));
        types.map(|it| StoredKind::new(self.system(), it)).collect()
    }

    pub(in crate::grain) async fn check_changed_schemas(&self) -> Result<(), StoreError> {
        let system = self.system();
        let kinds = self.stored_kinds(&self.kinds);
        if kinds.is_empty() {
            return Ok(());
        }
        // This has no time limit, because a running node would send calls to the new homes at once.
        let homes = Box::pin(self.check_changed_homes(&kinds)).await?;
        *SchemaCheck::of(system).homes.lock() = homes;

        let attempt = Box::pin(async {
            check_once(system, &kinds).await?;
            // After a failure, `record` tries again.
            drop(record_once(system, &kinds).await);
            Ok::<_, StoreError>(())
        });
        match time::within(START_TIMEOUT, attempt).await {
            Some(Err(error)) if !error.is_transient() => Err(error),
            _ => Ok(()),
        }
    }

    /// Checks every grain of every role, and records nothing. `datacenter` is the one that the node would join.
    pub(crate) async fn check_all_schemas(
        &self,
        datacenter: Option<&str>,
    ) -> Result<Vec<UnregisteredKind>, StoreError> {
        let system = self.system();
        #[cfg(feature = "encryption")]
        schema::refuse_first_encryption(system).await?;
        let mut kinds = self.stored_kinds(&self.kinds);
        kinds.extend(self.stored_kinds(&self.kinds_of_other_roles));
        let check = SchemaCheck::of(system);
        check.run(system, &kinds, Extent::Everything).await?;
        if let Some(local) = datacenter {
            Box::pin(self.check_all_homes(local, &kinds)).await?;
        }
        let journal = Journal::of(system);
        let store = &*journal.connect().await?.store;
        schema::unregistered(store, &kinds).await
    }
}
