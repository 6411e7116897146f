//! Reports stored grains of a kind that no member hosts, as a rename leaves them.

use std::sync::Arc;

use crate::actor::StoreError;
use crate::base::limits::STORE_TIMEOUT;
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::data::{UnregisteredKind, schema};
use crate::persistence::journal::Journal;
use crate::wire::KindId;

/// Logs at most one warning per kind.
pub(super) async fn check(service: Arc<Service>) {
    let coordinator = service.coordinator();
    let mut kinds = loop {
        match unregistered(&service).await {
            Ok(kinds) => break kinds,
            Err(error) if error.is_transient() => time::sleep(STORE_TIMEOUT).await,
            Err(error) => return tracing::debug!(%error, "skipped the check for renamed kinds"),
        }
    };
    // In a rolling upgrade, the old name has a host until the last old node has left.
    while !kinds.is_empty() {
        let view = coordinator.barrier().await;
        if !view.is_withdrawn && !coordinator.cluster.is_leaving() {
            let placements = &view.layout.placements;
            for kind in kinds.extract_if(.., |it| placements.of(KindId::of(&it.name)).is_none()) {
                tracing::warn!(
                    unhosted = ?kind.name,
                    same_schema = ?kind.same_schema,
                    "the store has grains of a kind that no node hosts; if it was renamed, set \
                     `exact_name` to the old name, or move its data with `akt store rename`"
                );
            }
        }
        coordinator.changed(view.epoch).await;
    }
}

async fn unregistered(service: &Service) -> Result<Vec<UnregisteredKind>, StoreError> {
    let journal = Journal::of(service.coordinator().cluster.system());
    let kinds = super::stored_kinds(service);
    let store = &*journal.connect().await?.store;
    schema::unregistered(store, &kinds).await
}
