//! Erases the fields that `drop_fields` names from the stored states and entries of a kind.
//!
//! Each page of entries is one write, fenced by the row as it was before the page was read. A write from
//! outside would fail an activation's next one, so an active grain adds the page to a write of its own.

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::collections::StoredCollection;
use super::{DataError, StoredEntity, StoredKind, read};
use crate::actor::StoredSchema;
use crate::base::limits::{DROPPED_FIELDS_ATTEMPTS, DROPPED_FIELDS_PAUSE_FACTOR};
use crate::base::ordered::CompactSort;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::collections::{mark_if_in_use, prefixes_in};
use crate::persistence::generations::{deletion_task, entry_store};
use crate::persistence::index::maintains_optional;
use crate::persistence::store::{
    Activation, ENTRY_PREFIX, EntityId, IndexChange, Record, RecordRange, Snapshot, Write,
};
use crate::persistence::{StoreError, format, unchanged};
use crate::wire::{FieldUsage, NamedError, NamedReader, WireType};

/// The activations of a kind, on any node.
pub(crate) trait Activations: Sync {
    fn datacenter(&self) -> Option<String>;

    /// Returns `true` if another datacenter, which may run another release, hosts the grain.
    fn is_foreign(&self, entity: &EntityId) -> bool;

    /// Asks the activation of `entity` to erase the page at `from`. Returns `false` if there is certainly none.
    fn erase<'a>(&'a self, entity: &'a EntityId, from: Bytes) -> BoxFuture<'a, bool>;
}

/// The outcome of [`StoredKind::erase_dropped`].
pub(crate) enum Pass {
    Complete,
    /// It has continued an earlier pass. A rollback in between may have written the fields again.
    Resumed,
    /// Some grains may still have the fields.
    Incomplete,
}

/// What was found in a page of entries.
#[derive(Default)]
struct ErasedPage {
    first_changed: Option<Bytes>,
    next: Option<Bytes>,
    error: Option<StoreError>,
}

fn qualified(owner: &str, fields: &[&str]) -> Vec<String> {
    fields
        .iter()
        .map(|name| format!("{owner}::{name}"))
        .collect()
}

fn dropped_in(root: WireType) -> Vec<String> {
    let messages = root.messages().into_iter();
    messages
        .flat_map(|it| qualified(&it.name, &it.dropped))
        .collect()
}

/// Returns the dropped fields of a state at any depth, in order.
pub(crate) fn dropped_fields(schema: &StoredSchema) -> Vec<String> {
    let mut names = qualified("Self", &schema.dropped);
    names.extend(schema.types.iter().flat_map(|(_, ty)| dropped_in(*ty)));
    names.compact_sort();
    names.dedup();
    names
}

fn without_dropped(
    stored: &[u8],
    decode: &mut dyn FnMut(&mut NamedReader<'_>) -> Result<(), NamedError>,
) -> Result<Option<Bytes>, format::DecodeFailure> {
    let erased = format::read(stored, |value| {
        Ok(FieldUsage::read(value, decode)?.without_dropped())
    })?;
    Ok(erased.as_deref().map(format::from_payload))
}

/// Leaves most of the store's time to the grains.
async fn pause_after(start: Instant) {
    time::sleep(time::now().saturating_duration_since(start) * DROPPED_FIELDS_PAUSE_FACTOR).await;
    task::yield_now().await;
}

impl StoredKind {
    /// Visits each grain from the stored position on.
    pub(crate) async fn erase_dropped(
        &self,
        activations: &dyn Activations,
    ) -> Result<Pass, StoreError> {
        if let Some(field) = self.dropped_field_in_use().await? {
            tracing::warn!(
                kind = self.types.name(),
                field,
                "not erasing dropped fields, because a later release has used one of them"
            );
            return Ok(Pass::Incomplete);
        }
        let datacenter = activations.datacenter().map(|name| format!("/{name}"));
        // The state of this entity is the next key. It has none between passes.
        let progress = StoredEntity {
            kind: self.clone(),
            id: EntityId::new(
                format::SCHEMA_KIND,
                format!(
                    "{}/drop_fields{}",
                    self.types.name(),
                    datacenter.unwrap_or_default()
                ),
            ),
        };
        let mut row = progress.fence().await?;
        let position = row
            .snapshot
            .state
            .as_deref()
            .and_then(|it| format::decode::<Bytes>(it).ok());
        let mut pass = if position.is_some() {
            Pass::Resumed
        } else {
            Pass::Complete
        };
        let mut next = Some(position.unwrap_or_default());
        while let Some(from) = next {
            let page = self.rows(&from).await?;
            for listed in page.items {
                let entity = self.entity(listed.key);
                if activations.is_foreign(&entity.id) {
                    continue;
                }
                match Box::pin(entity.erase_dropped(activations)).await {
                    // A key of another type belongs to no grain of this kind.
                    Ok(()) | Err(DataError::Key(_)) => {}
                    Err(DataError::Store(error)) if error.is_transient() => return Err(error),
                    Err(_) if matches!(pass, Pass::Incomplete) => {}
                    Err(error) => {
                        tracing::warn!(entity = entity.path(), error = %Sanitized(&error), "failed to erase dropped fields");
                        pass = Pass::Incomplete;
                    }
                }
            }
            next = page.next;
            let mut write = progress.empty_write(&row);
            let state = next.as_ref().map(format::encode).transpose()?;
            write.snapshot = Some(Snapshot { state, event: 0 });
            if !progress.commit(write).await? {
                return Ok(Pass::Incomplete);
            }
            row.sequence += 1;
        }
        Ok(pass)
    }
}

impl StoredEntity {
    async fn erase_dropped(&self, activations: &dyn Activations) -> Result<(), DataError> {
        let mut from = Bytes::new();
        let mut attempts = 0;
        let mut error = None;
        while attempts < DROPPED_FIELDS_ATTEMPTS {
            let start = time::now();
            let row = self.row().await?;
            let mut write = self.empty_write(&row);
            let page = self
                .kind
                .run_user_code(self.erase_page(&row, &mut write, &from))
                .await?;
            error = error.or(page.error);
            let mut next = page.next;
            if write.snapshot.is_some() || page.first_changed.is_some() {
                // The page is read again, which shows whether the write has succeeded.
                let first = page.first_changed.unwrap_or_else(|| from.clone());
                // An activation that starts after this question raises the epoch, or loads the result.
                if !activations.erase(&self.id, first.clone()).await {
                    self.commit_unchanged(write).await?;
                }
                next = Some(first);
            }
            pause_after(start).await;
            let Some(next) = next else {
                return error.map_or(Ok(()), |error| Err(error.into()));
            };
            attempts = if next == from { attempts + 1 } else { 0 };
            from = next;
        }
        Err(DataError::Changed)
    }

    /// Commits a write that affects neither the indexes nor the expiry.
    async fn commit_unchanged(&self, mut write: Write) -> Result<bool, StoreError> {
        let kind = &self.kind;
        for index in kind.types.options().indexes() {
            if write.changes_state()
                && (!index.is_optional || maintains_optional(&kind.system, &self.id.kind))
            {
                write.indexes.push(index.update(IndexChange::Keep));
            }
        }
        if kind.types.expiry().lifetime.is_some() {
            unchanged::mark(&kind.journal, &mut write).await?;
        }
        self.commit(write).await
    }

    /// Adds a page to the write of an activation, which has no other in flight.
    pub(crate) async fn add_erasure(
        &self,
        write: &mut Write,
        from: &Bytes,
    ) -> Result<(), DataError> {
        let row = self.row().await?;
        if row.sequence == write.sequence {
            self.kind
                .run_user_code(self.erase_page(&row, write, from))
                .await?;
        }
        Ok(())
    }

    /// Adds the state and a page of entries to `write`, except for what that already replaces.
    async fn erase_page(
        &self,
        row: &Activation,
        write: &mut Write,
        from: &Bytes,
    ) -> Result<ErasedPage, DataError> {
        let Some(stored) = &row.snapshot.state else {
            return Ok(ErasedPage::default());
        };
        let mut replica = self.replica()?;
        let erased = without_dropped(stored, &mut |input| replica.grain.fields().load(input));
        if let Some(mut state) = erased.map_err(|failure| failure.of("state"))?
            && write.snapshot.is_none()
        {
            let kept = prefixes_in(&state);
            for prefix in prefixes_in(stored).iter().filter(|it| !kept.contains(it)) {
                write.put.push(deletion_task(&self.id, prefix));
            }
            mark_if_in_use(&mut state);
            write.snapshot = Some(Snapshot {
                state: Some(state),
                event: row.snapshot.event,
            });
        }
        let mut collections = StoredCollection::all(replica.grain.fields());
        collections.retain(|it| it.prefix.is_some() && !dropped_in(it.types.value_type).is_empty());
        if collections.is_empty() {
            return Ok(ErasedPage::default());
        }
        Ok(self.erase_entries(&collections, write, from).await?)
    }

    async fn erase_entries(
        &self,
        collections: &[StoredCollection],
        write: &mut Write,
        from: &Bytes,
    ) -> Result<ErasedPage, StoreError> {
        let mut range = RecordRange::with_prefix(self.id.clone(), &[ENTRY_PREFIX]);
        range.start = range.start.max(from.clone());
        let page = read(entry_store(self.kind.store().await?)?.range(range.clone())).await?;
        let mut erased = ErasedPage {
            next: range.after(&page).map(|rest| rest.start),
            ..ErasedPage::default()
        };
        for entry in page.records {
            let name = &entry.name;
            let is_replaced =
                write.delete.contains(name) || write.put.iter().any(|it| it.name == name);
            let owner = collections.iter().find(|it| {
                it.prefix
                    .as_ref()
                    .is_some_and(|prefix| name.starts_with(prefix))
            });
            let Some(mut decode) = owner.filter(|_| !is_replaced).map(|it| it.types.read) else {
                continue;
            };
            match without_dropped(&entry.data, &mut decode) {
                Ok(None) => {}
                Ok(Some(data)) => {
                    erased.first_changed.get_or_insert_with(|| name.clone());
                    write.put.push(Record { data, ..entry });
                }
                Err(failure) => erased.error = Some(failure.of("collection entry")),
            }
        }
        Ok(erased)
    }
}
