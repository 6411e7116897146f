//! Records each kind's schema in the store, and checks a new schema against the stored data.
//!
//! The record only tells what has changed. Whether a change is safe is decided by
//! [observing](crate::wire::differences) the code that normally reads each value, so the rules of schema
//! evolution have one implementation. A schema that has run on the store before is not checked again,
//! which allows rollbacks and restarts during an upgrade.
//!
//! A value that the check does not see, because it is not in the sample or not written yet, usually fails
//! with an error when it is read. A field that was renamed without a declaration would take its default
//! instead, so that change is refused unless all values were seen, and no running host writes the old field.

mod added;
mod calls;
mod entries;
pub(crate) mod home_settings;
mod migration;
pub(crate) mod moved;
mod orphans;
pub(crate) mod programs;
mod record;
pub(crate) mod removal;
mod tasks;
mod values;

use bytes::Bytes;

use self::added::AddedFields;
use self::programs::{Category, Program};
use self::record::SchemaRecord;
pub(crate) use self::tasks::TaskType;
pub(crate) use self::values::{Embedded, Finding, ValueCheck};
use super::index_checksums::KindChecksums;
use super::{DataError, StoredEntity, StoredKind, read};
use crate::actor::{ActorPath, StoreError};
use crate::base::limits::STORE_PAGE;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::persistence::Store;
use crate::persistence::identity::mismatch;
use crate::persistence::identity::record::{begin_write, commit, stored_record};
use crate::persistence::store::{EntityId, ListedEntity, RecordId};
use crate::wire::UNKNOWN_KEY_FIELDS;

/// How many grains of a kind are checked even after the deadline.
const MIN_CHECKED: usize = 16;

/// The prefix of the kinds that akt stores for its own use.
const INTERNAL: &str = "akt.";

/// How much a check reads.
#[derive(Clone, Copy)]
pub(crate) enum Extent {
    /// The kinds whose schema has changed, until the deadline.
    Changes {
        deadline: Instant,
    },
    Everything,
}

impl Extent {
    fn is_late(self) -> bool {
        matches!(self, Self::Changes { deadline } if time::now() >= deadline)
    }

    /// Only a check that reads all grains compares the whole of each index.
    fn index_checksums(self, kind: &StoredKind) -> KindChecksums {
        match self {
            Self::Changes { .. } => KindChecksums::default(),
            Self::Everything => KindChecksums::of(kind),
        }
    }

    /// Leaves half of the remaining time for a later part of the check.
    fn first_half(self) -> Self {
        let Self::Changes { deadline } = self else {
            return self;
        };
        let now = time::now();
        let deadline = time::later(now, deadline.saturating_duration_since(now) / 2);
        Self::Changes { deadline }
    }
}

/// The result of reading the values of a kind.
enum Scan {
    /// All of them fit.
    Complete,
    /// Those that were read fit.
    Partial,
    Found(String),
}

/// The schema with which another node hosts a kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RunningSchema {
    /// Its [fingerprint](StoredKind::schema_fingerprint).
    Known(u64),
    /// The list of hosts names none, as in an entry that akt 0.1.4 or earlier left. It may be the newest one.
    Unknown,
}

/// A kind that has grains in the store, but that the program does not register.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnregisteredKind {
    /// Its name in the store.
    pub name: String,
    /// The registered kinds with the same key and field names. It may have been renamed to one.
    pub same_schema: Vec<&'static str>,
}

/// An unreadable record counts as missing, so the next start replaces it.
async fn recorded(store: &dyn Store, kind: &str) -> Result<Option<SchemaRecord>, StoreError> {
    let stored = stored_record(store, kind).await?;
    Ok(stored.as_deref().and_then(SchemaRecord::decode))
}

/// Returns `true` if a grain of the kind has a state, events or a waiting call.
async fn has_data(store: &dyn Store, kind: &str) -> Result<bool, StoreError> {
    if !first_keys(store, kind).await?.is_empty() {
        return Ok(true);
    }
    let first_call = RecordId {
        entity: EntityId::new(kind, Bytes::new()),
        name: Bytes::new(),
    };
    let calls = read(store.scheduled(&first_call, 1)).await?;
    Ok(!calls.is_empty())
}

/// Returns the keys of the first grains that have data.
async fn first_keys(store: &dyn Store, kind: &str) -> Result<Vec<Bytes>, StoreError> {
    let mut from = Vec::new();
    loop {
        let mut page = read(store.list(kind, &from, STORE_PAGE)).await?;
        let Some(last) = page.last() else {
            return Ok(Vec::new());
        };
        from = [&*last.key, &[0]].concat();
        // A durable actor has its path as its key.
        page.retain(|row| row.exists() && !row.key.starts_with(ActorPath::USER.as_bytes()));
        if !page.is_empty() {
            return Ok(page.into_iter().map(|row| row.key).collect());
        }
    }
}

impl StoredKind {
    /// Identifies the schema of the running code among those in the kind's record.
    pub(crate) fn schema_fingerprint(&self) -> Option<u64> {
        SchemaRecord::of(self).fingerprint()
    }

    /// Fails with a configuration error if the running code would misread stored data.
    /// `other_hosts` is awaited only if the schema is new.
    pub(crate) async fn check_schema(
        &self,
        extent: Extent,
        other_hosts: impl Future<Output = Result<Vec<RunningSchema>, StoreError>>,
    ) -> Result<(), StoreError> {
        let kind = self.types.name();
        let current = SchemaRecord::of(self);
        let earlier = recorded(self.store().await?, kind).await?;
        if let Some(conflict) = earlier.as_ref().and_then(|it| it.key_conflict(&current))
            && has_data(self.store().await?, kind).await?
        {
            return Err(mismatch(
                kind,
                &format!("{conflict}; keep the key as it was, or use a new `name`"),
            ));
        }
        // Without a record, nothing shows that the program has changed.
        let mut change = earlier.as_ref().and_then(|it| it.change_to(&current));
        let reads_all = matches!(extent, Extent::Everything);
        if change.is_none() && !reads_all {
            return self.check_removals(earlier.as_ref(), extent).await;
        }
        if let (Some(earlier), Some(change)) = (&earlier, &mut change) {
            // The hosts are read first, since one could write a value and stop during the scan.
            earlier.compare_releases(&current, &other_hosts.await?, change);
            // An event-sourced grain replays its history if its snapshot lacks a field.
            if !self.types.options().has_events {
                change.renames.extend(earlier.unmigrated_pairs(&current));
            }
        }
        let suspects_all = change.is_none();
        let change = change.unwrap_or_default();
        let reads_states = reads_all || change.affects_state;
        let mut checksums = extent.index_checksums(self);
        let mut problem = self.key_problem(earlier.as_ref(), &current).await?;
        if problem.is_none() {
            let added = earlier
                .as_ref()
                .map(|it| AddedFields::of(self, it, &current));
            let check = ValueCheck {
                added: added.unwrap_or_default(),
                reads_states,
                schema: self.types.schema(),
                renames: change.renames,
                suspects_all,
                reads_all_entries: reads_all,
            };
            problem = match self.scan(&check, extent, &mut checksums).await? {
                Scan::Found(problem) => Some(problem),
                Scan::Complete => change.undeclared_in_use,
                Scan::Partial => change.undeclared_in_use.or(change.undeclared),
            };
        }
        if problem.is_none()
            && change.moved_map_key.is_some()
            && !first_keys(self.store().await?, kind).await?.is_empty()
        {
            problem = change.moved_map_key;
        }
        if problem.is_none() && reads_states {
            problem = self.index_problem(extent, checksums).await?;
        }
        let Some(problem) = problem else {
            return self.check_removals(earlier.as_ref(), extent).await;
        };
        Err(mismatch(kind, &problem))
    }

    async fn key_problem(
        &self,
        earlier: Option<&SchemaRecord>,
        current: &SchemaRecord,
    ) -> Result<Option<String>, StoreError> {
        if earlier.is_some_and(|earlier| earlier.key == current.key) {
            return Ok(None);
        }
        let store = self.store().await?;
        let mut keys = first_keys(store, self.types.name()).await?;
        let calls = read(store.scheduled(&self.first_call(), 1)).await?;
        keys.extend(calls.into_iter().map(|call| call.entity.key));
        if keys.is_empty() {
            return Ok(None);
        }
        let new = &current.key;
        let decodes = keys.iter().any(|key| self.types.format_key(key).is_some());
        let Some(earlier) = earlier else {
            return Ok((!decodes).then(|| format!("the stored keys are not of type `{new}`")));
        };
        let old = &earlier.key;
        // A `u64` also decodes as an `i64`, so decoding decides only where the layouts cannot.
        let may_fit = earlier.state.has_accepted(&current.state)
            || old.contains(UNKNOWN_KEY_FIELDS)
            || new.contains(UNKNOWN_KEY_FIELDS);
        if may_fit && decodes {
            return Ok(None);
        }
        Ok(Some(format!(
            "the key changed from `{old}` to `{new}`; keep the key type, or use a new `name`"
        )))
    }

    async fn scan(
        &self,
        check: &ValueCheck,
        extent: Extent,
        checksums: &mut KindChecksums,
    ) -> Result<Scan, StoreError> {
        let calls = self.scan_calls(check, extent.first_half()).await?;
        if matches!(calls, Scan::Found(_)) {
            return Ok(calls);
        }
        Ok(match self.scan_grains(check, extent, checksums).await? {
            Scan::Complete => calls,
            grains => grains,
        })
    }

    async fn scan_grains(
        &self,
        check: &ValueCheck,
        extent: Extent,
        checksums: &mut KindChecksums,
    ) -> Result<Scan, StoreError> {
        let samples_entries =
            self.types.options().has_collections && check.reads_states && !check.reads_all_entries;
        let mut scan = Scan::Complete;
        let mut checked = 0_usize;
        let mut has_warned = false;
        let mut next = Some(Bytes::new());
        while let Some(from) = next {
            let mut page = self.rows(&from).await?;
            page.items.retain(|row| row.exists() || row.has_records);
            next = page.next;
            for row in page.items {
                if extent.is_late() && checked >= MIN_CHECKED {
                    tracing::warn!(
                        kind = self.types.name(),
                        checked,
                        "checked a new schema against only some grains; `NodeBuilder::check_schema` reads all"
                    );
                    return Ok(Scan::Partial);
                }
                checked += 1;
                let entity = self.entity(row.key.clone());
                let found = self
                    .run_user_code(check_grain(check, &entity, &row, extent, checksums))
                    .await;
                if found.is_err() {
                    checksums.mark_unknown(&row.key);
                }
                let is_sampled = row.has_records && (samples_entries || extent.is_late());
                if is_sampled || found.is_err() {
                    scan = Scan::Partial;
                }
                match found {
                    Ok(Some(problem)) => {
                        return Ok(Scan::Found(format!("{}: {problem}", entity.path())));
                    }
                    Err(DataError::Store(error)) if error.is_transient() => return Err(error),
                    Err(error @ DataError::Invalid(_))
                        if !std::mem::replace(&mut has_warned, true) =>
                    {
                        tracing::warn!(entity = entity.path(), error = %Sanitized(&error), "cannot check the schema of grains whose factory fails");
                    }
                    // A key that was given up is no change of the schema.
                    Ok(None) | Err(_) => {}
                }
            }
        }
        Ok(scan)
    }

    /// Returns a field that this code drops, but that the newest schema has, as after a rollback.
    pub(crate) async fn dropped_field_in_use(&self) -> Result<Option<String>, StoreError> {
        let current = SchemaRecord::of(self);
        let newest = recorded(self.store().await?, self.types.name()).await?;
        Ok(newest.and_then(|it| it.all.fields.first_dropped_by(&current.all.fields)))
    }

    async fn needs_record(&self, store: &dyn Store) -> Result<bool, StoreError> {
        let kind = self.types.name();
        let current = SchemaRecord::of(self);
        if let Some(earlier) = recorded(store, kind).await? {
            return Ok(!earlier.has_started_last(&current));
        }
        // A record of the wrong key would refuse the release that corrects it.
        let problem = self.key_problem(None, &current).await?;
        if let Some(problem) = &problem {
            tracing::warn!(kind, problem = %Sanitized(&problem), "stored grains cannot be reached; was the key changed?");
        }
        Ok(problem.is_none())
    }
}

/// Reads the grain's row once, for all parts of the check.
async fn check_grain(
    check: &ValueCheck,
    entity: &StoredEntity,
    listed: &ListedEntity,
    extent: Extent,
    checksums: &mut KindChecksums,
) -> Finding {
    let embedded = entity.kind.types.embedded();
    let mut problem = None;
    if listed.exists() && (check.reads_states || embedded.is_some()) {
        let row = entity.row().await?;
        if check.reads_states {
            problem = check.run(entity, &row).await?;
        }
        if problem.is_none()
            && let Some(embedded) = embedded
            && let Some(state) = &row.snapshot.state
        {
            problem = (embedded.check)(check, entity, state.clone()).await?;
        }
        if problem.is_none() {
            checksums.add_grain(entity, &row).await;
        }
    }
    if problem.is_none() && listed.has_records {
        problem = check.replies(entity, extent).await?;
    }
    Ok(problem)
}

/// Records the program, and those of its schemas that the store does not know yet, in one commit.
pub(crate) async fn save(
    store: &dyn Store,
    program: &Program,
    kinds: &[StoredKind],
) -> Result<(), StoreError> {
    let mut writes = Vec::new();
    for kind in kinds {
        if !kind.needs_record(store).await? {
            continue;
        }
        let write = begin_write(store, kind.types.name(), |stored| {
            let mut record = SchemaRecord::of(kind);
            if let Some(earlier) = stored.as_deref().and_then(SchemaRecord::decode) {
                record.inherit(earlier);
            }
            record.encode()
        });
        writes.push(write.await?);
    }
    writes.extend(program.write(store, Category::Kinds).await?);
    commit(store, writes).await
}

/// Returns the stored kinds that are not among `kinds`.
pub(crate) async fn unregistered(
    store: &dyn Store,
    kinds: &[StoredKind],
) -> Result<Vec<UnregisteredKind>, StoreError> {
    let mut found = Vec::new();
    for name in read(store.kinds()).await? {
        let is_known = name.starts_with(INTERNAL) || kinds.iter().any(|it| it.types.name() == name);
        if is_known || first_keys(store, &name).await?.is_empty() {
            continue;
        }
        let mut same_schema = Vec::new();
        if let Some(stored) = recorded(store, &name).await? {
            for kind in kinds {
                let current = SchemaRecord::of(kind);
                if current.key == stored.key && current.state.fields == stored.state.fields {
                    same_schema.push(kind.types.name());
                }
            }
        }
        found.push(UnregisteredKind { name, same_schema });
    }
    Ok(found)
}

/// Fails if connecting would mark the store as encrypted, which locks the running release out.
#[cfg(feature = "encryption")]
pub(crate) async fn refuse_first_encryption(
    system: &crate::system::ActorSystem,
) -> Result<(), StoreError> {
    use crate::actor::StoreErrorKind;
    use crate::persistence::encryption::Encryption;
    use crate::persistence::records::format::ENCRYPTION_KIND;
    use crate::persistence::{StoreSource, listing};

    if system.extension::<Encryption>().is_none() {
        return Ok(());
    }
    let source = system.extension::<StoreSource>();
    let source = source.unwrap_or_else(|| StoreSource::default_for(system).into());
    let store = read(source.open()).await?;
    let marker = EntityId::new(ENCRYPTION_KIND, Bytes::new());
    if read(listing::first(&*store, &marker, 1)).await?.is_empty() {
        let detail = "the store is not encrypted yet; check it without `encryption`";
        return Err(StoreError::new(StoreErrorKind::Config, detail));
    }
    Ok(())
}
