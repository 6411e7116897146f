//! Decides when a host [erases dropped fields](crate::persistence::data::dropped).
//!
//! Older code may need the fields, and writes them again. So each host announces its `drop_fields` as
//! a marker, and the first host makes a pass once all have the same. A rollback leaves no trace in the
//! store, so a node relies only on a pass of its own.

use std::future::pending;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::base::limits::{DROPPED_FIELDS_DELAY, DROPPED_FIELDS_RETRY, STORE_TIMEOUT};
use crate::base::time;
use crate::grain::activity::is_active_anywhere;
use crate::grain::handoff::Coordinator;
use crate::grain::service::Service;
use crate::persistence::data::dropped::{Activations, Pass, dropped_fields};
use crate::persistence::data::{KindTypes, StoredKind};
use crate::persistence::format::Envelope;
use crate::persistence::store::EntityId;
use crate::wire::KindId;

/// Returns `None` if the kind has nothing to erase. Events, and so recorded changes, are immutable.
pub(in crate::grain) fn marker(types: &dyn KindTypes) -> Option<KindId> {
    if types.options().has_events || types.options().records_changes {
        return None;
    }
    let names = dropped_fields(&types.schema());
    let text = format!("akt.drop_fields\0{}\0{}", types.name(), names.join("\0"));
    (!names.is_empty()).then(|| KindId::of(&text))
}

/// Runs until the future is dropped.
pub(super) async fn run(service: Arc<Service>, kind: StoredKind, marker: KindId) {
    let coordinator = service.coordinator();
    let is_responsible = || {
        let hosts = coordinator.announcers(KindId::of(kind.types.name()));
        let is_cut_off = coordinator.view().is_withdrawn || coordinator.cluster.is_minority();
        let has_legacy_host = coordinator.view().layout.is_legacy();
        !is_cut_off
            && !has_legacy_host
            && hosts.first() == Some(&coordinator.me)
            && hosts == coordinator.announcers(marker)
    };
    loop {
        until(coordinator, &is_responsible).await;
        tokio::select! {
            biased;
            () = until(coordinator, || !is_responsible()) => {}
            () = kind.restored(kind.restores()) => {}
            () = async { erase(&service, &kind).await; pending().await } => {}
        }
    }
}

async fn until(coordinator: &Coordinator, condition: impl Fn() -> bool) {
    loop {
        let epoch = coordinator.view().epoch;
        if condition() {
            return;
        }
        // A host that has drained can leave without a new epoch.
        time::within(DROPPED_FIELDS_DELAY, coordinator.changed(epoch)).await;
    }
}

async fn erase(service: &Service, stored: &StoredKind) {
    let kind = stored.types.name();
    loop {
        time::sleep(DROPPED_FIELDS_DELAY).await;
        // Nothing is known about the code of another cluster on this store.
        if super::hosts::conflicts(&stored.system)
            .iter()
            .any(|it| it.kind == kind)
        {
            continue;
        }
        match Box::pin(stored.erase_dropped(service)).await {
            Ok(Pass::Complete) => return tracing::info!(kind, "dropped fields erased"),
            Ok(Pass::Incomplete) => time::sleep(DROPPED_FIELDS_RETRY).await,
            Err(error) if !error.is_transient() => {
                return tracing::warn!(kind, %error, "failed to erase dropped fields");
            }
            // An outage is reported elsewhere.
            Ok(Pass::Resumed) | Err(_) => {}
        }
    }
}

impl Activations for Service {
    fn datacenter(&self) -> Option<String> {
        let boundary = self.coordinator().cluster.remote()?.boundary()?;
        Some(boundary.local.to_string())
    }

    fn is_foreign(&self, entity: &EntityId) -> bool {
        let links = self.coordinator().hosting.links.as_ref();
        let home = links.and_then(|it| it.foreign_home(KindId::of(&entity.kind), &entity.key));
        home.is_some()
    }

    fn erase<'a>(&'a self, entity: &'a EntityId, from: Bytes) -> BoxFuture<'a, bool> {
        let kind = KindId::of(&entity.kind);
        let ask = async move {
            let is_active = is_active_anywhere(self, kind, entity.key.clone()).await;
            if matches!(is_active, Ok(true)) {
                let call = Envelope::EraseDropped { from }.into_call(None);
                drop(self.ask_encoded(kind, &entity.key, call).await);
            }
            is_active.unwrap_or(true)
        };
        Box::pin(async { time::within(STORE_TIMEOUT, ask).await.unwrap_or(true) })
    }
}
