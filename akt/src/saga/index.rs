//! The list of suspended sagas, which each saga updates in the transaction that changes its state.
//!
//! There is one [`listing`] per kind. A saga cannot delete another entity's record, so it clears its
//! entry, and an expiry task deletes it later.

use bytes::Bytes;

use crate::actor::StoreError;
use crate::base::limits::STORE_PAGE;
use crate::persistence::data::Page;
use crate::persistence::jobs::expiry;
use crate::persistence::journal::Journal;
use crate::persistence::listing;
use crate::persistence::records::format::SUSPENDED_SAGAS_KIND;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{EntityId, Record, RecordId, bounded};
use crate::system::ActorSystem;

fn owner(kind: &str) -> EntityId {
    EntityId::new(SUSPENDED_SAGAS_KIND, kind.as_bytes().to_vec())
}

/// Returns the records that add a saga to the list, or remove it.
pub(super) fn update(kind: &str, id: &str, is_suspended: bool) -> Vec<Record> {
    let name = RecordKind::SuspendedSaga.name(&[id.as_bytes()]);
    if is_suspended {
        return vec![listing::entry(owner(kind), name)];
    }
    let cleared = Record {
        entity: owner(kind),
        name,
        data: Bytes::from_static(expiry::CLEARED),
        due: None,
    };
    vec![cleared, expiry::suspended_sagas_task(kind, id)]
}

/// Returns the first `limit` IDs, in order.
pub(crate) async fn suspended(
    system: &ActorSystem,
    kind: &str,
    limit: usize,
) -> Result<Vec<String>, StoreError> {
    let journal = Journal::of(system);
    let owner = owner(kind);
    let read =
        bounded(async { listing::first(&*journal.connect().await?.store, &owner, limit).await });
    let entries = read.await.map_err(StoreError::unwritten)?;
    Ok(ids(&entries))
}

/// Returns the IDs that follow the entry named `after`, which is empty at first.
pub(super) async fn page(
    system: &ActorSystem,
    kind: &str,
    after: Bytes,
) -> Result<Page<String, Bytes>, StoreError> {
    let journal = Journal::of(system);
    let store = &*journal.connect().await?.store;
    let after = RecordId {
        entity: owner(kind),
        name: after,
    };
    let read = bounded(store.scheduled(&after, STORE_PAGE));
    let mut entries = read.await.map_err(StoreError::unwritten)?;
    entries.retain(|entry| entry.entity == after.entity);
    let last = entries.last().filter(|_| entries.len() >= STORE_PAGE);
    Ok(Page {
        items: ids(&entries),
        next: last.map(|last| last.name.clone()),
    })
}

fn ids(entries: &[Record]) -> Vec<String> {
    let names = entries.iter().map(|entry| &entry.name);
    let ids = names.filter_map(|name| RecordKind::SuspendedSaga.strip(name));
    ids.map(|id| String::from_utf8_lossy(id).into()).collect()
}
