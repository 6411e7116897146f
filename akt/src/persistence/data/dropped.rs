//! Finds and erases the fields that `drop_fields` names in the stored state and entries of a grain.
//!
//! Each page of entries is one write, fenced by the row as it was before the page was read. A write from
//! outside would fail an activation's next one, so an active grain adds the page to a write of its own.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::collections::StoredCollection;
use super::schema::removal::DeclaredFields;
use super::{DataError, StoredEntity, read};
use crate::actor::StoredSchema;
use crate::base::limits::{DROPPED_FIELDS_ATTEMPTS, DROPPED_FIELDS_PAUSE_FACTOR};
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::collections::{mark_if_in_use, prefixes_in};
use crate::persistence::index::maintains_optional;
use crate::persistence::jobs::generations::deletion_task;
use crate::persistence::records::format;
use crate::persistence::store::{
    Activation, ENTRY_PREFIX, EntityId, IndexChange, Record, RecordRange, Snapshot, Write,
};
use crate::persistence::{StoreError, unchanged};
use crate::wire::{FieldUsage, NamedError, NamedReader, WireType};

/// The activations of a kind, on any node.
pub(crate) trait Activations: Sync {
    fn datacenter(&self) -> Option<String>;

    /// Returns `true` if another datacenter, which may run another release, hosts the grain.
    fn is_foreign(&self, entity: &EntityId) -> bool;

    /// Asks the activation of `entity` to erase the page at `from`. Returns `false` if there is certainly none.
    fn erase<'a>(&'a self, entity: &'a EntityId, from: Bytes) -> BoxFuture<'a, bool>;
}

/// How the fields of a stored state or entry differ from those of its type, at any depth.
#[derive(Default)]
pub(crate) struct StoredFields {
    /// The dropped fields that it still has.
    pub(crate) dropped: BTreeSet<String>,
    /// The fields that it lacks. They include those of `from` types and of akt's own headers.
    pub(super) missing: BTreeSet<String>,
}

impl StoredFields {
    /// Returns a field that was added after the value was last saved.
    pub(crate) fn first_missing(&self, declared: &DeclaredFields) -> Option<&String> {
        self.missing
            .iter()
            .find(|name| declared.contains_name(name))
    }
}

/// What was found in a state and a page of its entries.
#[derive(Default)]
pub(crate) struct DroppedPage {
    pub(crate) state: StoredFields,
    /// The entries that have dropped fields.
    pub(crate) entries: Vec<StoredFields>,
    first_changed: Option<Bytes>,
    pub(crate) next: Option<Bytes>,
    /// An entry does not decode, and was left out.
    pub(crate) error: Option<StoreError>,
}

impl DroppedPage {
    pub(super) fn values(&self) -> impl Iterator<Item = &StoredFields> {
        [&self.state].into_iter().chain(&self.entries)
    }

    /// Fails if a dropped field may be the only source of a field that its value lacks.
    fn check_migrated(&self, declared: &DeclaredFields) -> Result<(), DataError> {
        for value in self.values() {
            if let Some(old) = value.dropped.first()
                && let Some(new) = value.first_missing(declared)
            {
                return Err(DataError::Invalid(format!(
                    "it has `{old}`, but not yet `{new}`; migrate it with a release that has both, or force the erasure"
                )));
            }
        }
        Ok(())
    }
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
    names.sort();
    names.dedup();
    names
}

/// Returns `None` if the value has no dropped fields, and describes the value in `found`.
fn without_dropped(
    stored: &[u8],
    decode: &mut dyn FnMut(&mut NamedReader<'_>) -> Result<(), NamedError>,
    found: &mut StoredFields,
) -> Result<Option<Bytes>, format::DecodeFailure> {
    let erased = format::read(stored, |value| {
        let usage = FieldUsage::read(value, decode)?;
        let erased = usage.without_dropped();
        found.missing = usage.missing;
        Ok(erased)
    })?;
    let Some(erased) = erased else {
        return Ok(None);
    };
    found.dropped = erased.fields;
    Ok(Some(format::from_payload(&erased.value)))
}

/// Leaves most of the store's time to the grains.
async fn pause_after(start: Instant) {
    time::sleep(time::now().saturating_duration_since(start) * DROPPED_FIELDS_PAUSE_FACTOR).await;
    task::yield_now().await;
}

impl StoredEntity {
    /// Reads the state and the page of entries at `from`, and changes nothing.
    pub(crate) async fn read_dropped(&self, from: &Bytes) -> Result<DroppedPage, DataError> {
        let row = self.row().await?;
        let mut unused = self.empty_write(&row);
        self.kind
            .run_user_code(self.erase_page(&row, &mut unused, from))
            .await
    }

    /// Erases from the state and the entries at `from`. The caller continues at the page's `next`.
    ///
    /// If a value has a dropped field and lacks one of `expected`, this fails and leaves the page as it is.
    pub(crate) async fn erase_dropped(
        &self,
        activations: &dyn Activations,
        from: &Bytes,
        expected: &DeclaredFields,
    ) -> Result<DroppedPage, DataError> {
        // The page is read again after each write, which shows whether the write has succeeded.
        for _ in 0..DROPPED_FIELDS_ATTEMPTS {
            let start = time::now();
            let row = self.row().await?;
            let mut write = self.empty_write(&row);
            let mut page = self
                .kind
                .run_user_code(self.erase_page(&row, &mut write, from))
                .await?;
            page.check_migrated(expected)?;

            // Only a page that begins with a change is written. A page that is limited by its size gains
            // entries as they shrink, and would otherwise use up the attempts.
            let is_written = match page.first_changed.take() {
                Some(first) if first != from => {
                    page.next = Some(first);
                    false
                }
                Some(_) => true,
                None => write.snapshot.is_some(),
            };
            // An activation that starts after this question raises the epoch, or loads the result.
            if is_written && !activations.erase(&self.id, from.clone()).await {
                self.commit_unchanged(write).await?;
            }
            pause_after(start).await;
            if !is_written {
                return Ok(page);
            }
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
    ) -> Result<DroppedPage, DataError> {
        let Some(stored) = &row.snapshot.state else {
            return Ok(DroppedPage::default());
        };
        let mut replica = self.replica()?;
        let mut found = StoredFields::default();
        let erased = without_dropped(
            stored,
            &mut |input| replica.grain.fields().load(input),
            &mut found,
        );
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
        let mut page = if collections.is_empty() {
            DroppedPage::default()
        } else {
            self.erase_entries(&collections, write, from).await?
        };
        page.state = found;
        Ok(page)
    }

    async fn erase_entries(
        &self,
        collections: &[StoredCollection],
        write: &mut Write,
        from: &Bytes,
    ) -> Result<DroppedPage, StoreError> {
        let mut range = RecordRange::with_prefix(self.id.clone(), &[ENTRY_PREFIX]);
        range.start = range.start.max(from.clone());
        let page = read(self.kind.store().await?.range(range.clone())).await?;
        let mut erased = DroppedPage {
            next: range.after(&page).map(|rest| rest.start),
            ..DroppedPage::default()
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
            let mut found = StoredFields::default();
            match without_dropped(&entry.data, &mut decode, &mut found) {
                Ok(None) => {}
                Ok(Some(data)) => {
                    erased.entries.push(found);
                    erased.first_changed.get_or_insert_with(|| name.clone());
                    write.put.push(Record { data, ..entry });
                }
                Err(failure) => erased.error = Some(failure.of("collection entry")),
            }
        }
        Ok(erased)
    }
}
