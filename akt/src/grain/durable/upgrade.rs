//! The commands that visit every stored grain of a kind after its types have changed: they migrate the
//! grains, or count or [erase](crate::persistence::data::dropped) their dropped fields.
//!
//! A deploy starts none of them, since only the operator knows when a rollback is ruled out. They store
//! no progress: the caller holds the [`Cursor`], so nothing continues once the caller has stopped.
//!
//! Older code may need the dropped fields, and writes them again. So each host announces its
//! `drop_fields` as a marker, and an erasure proceeds only while all hosts have the same.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::actor::InboundCall;
use crate::actor::call::kind::{CallKind, NO_HANDLER};
use crate::base::limits::{STORE_TIMEOUT, UPGRADE_BATCH_TIME};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::grain::service::Service;
use crate::grain::status::activity::is_active_anywhere;
use crate::persistence::data::dropped::{Activations, StoredFields, dropped_fields};
use crate::persistence::data::schema::RunningSchema;
use crate::persistence::data::schema::removal::DeclaredFields;
use crate::persistence::data::{DataError, KindTypes, StoredEntity, StoredKind};
use crate::persistence::jobs::JobProgress;
use crate::persistence::journal::Journal;
use crate::persistence::store::{EntityId, ListedEntity, unavailable};
use crate::wire::KindId;

/// A field in `drop_fields` that is still stored, from
/// [`StoredGrains::dropped_fields`](super::StoredGrains::dropped_fields).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DroppedField {
    /// The field's name, without that of its type.
    pub name: String,
    /// The number of states and collection entries that have the field.
    pub values: u64,
    /// How many of those lack one of the current fields, which may be this field's replacement.
    pub unmigrated: u64,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Command {
    Migrate,
    CountDropped,
    EraseDropped { is_forced: bool },
}

impl Command {
    fn name(self) -> &'static str {
        match self {
            Self::Migrate => "migrate",
            Self::CountDropped => "count-dropped",
            Self::EraseDropped { .. } => "erase-dropped",
        }
    }
}

/// Where a command continues.
#[derive(Default)]
pub(crate) struct Cursor {
    pub(crate) key: Bytes,
    /// The next entry of the grain with that key. It is empty before the grain's first page.
    pub(crate) entry: Bytes,
}

/// What a command has done so far.
#[derive(Default)]
pub(crate) struct Report {
    pub(crate) grains: u64,
    /// Sorted by name.
    pub(crate) dropped: Vec<DroppedField>,
    pub(crate) failures: u64,
    pub(crate) first_failure: Option<String>,
}

/// Returns `None` if the kind has nothing to erase. Events, and so recorded changes, are immutable.
pub(in crate::grain) fn marker(types: &dyn KindTypes) -> Option<KindId> {
    if types.options().has_events || types.options().records_changes {
        return None;
    }
    let names = dropped_fields(&types.schema());
    let text = format!("akt.erase_dropped\0{}\0{}", types.name(), names.join("\0"));
    (!names.is_empty()).then(|| KindId::of(&text))
}

/// Runs a command on all grains. A grain that fails does not keep the others from being visited.
///
/// Boxed, because an `async fn` would be compiled in the crate that awaits it.
#[inline(never)]
pub(super) fn run(kind: &StoredKind, command: Command) -> BoxFuture<'_, Result<Report, DataError>> {
    Box::pin(async move {
        let mut pass = Pass::new(kind, command)?;
        let mut next = Some(Cursor::default());
        while let Some(cursor) = next {
            next = pass.run_batch(cursor).await?;
        }
        let report = pass.report;
        match &report.first_failure {
            None => Ok(report),
            Some(first) => Err(DataError::Invalid(format!(
                "{first} (failures: {}, grains: {})",
                report.failures, report.grains
            ))),
        }
    })
}

/// A running command.
pub(crate) struct Pass<'a> {
    service: Arc<Service>,
    kind: &'a StoredKind,
    command: Command,
    /// A value that lacks one of these fields counts as unmigrated.
    expected: DeclaredFields,
    marker: Option<KindId>,
    /// The caller runs the steps, since it holds the cursor.
    progress: JobProgress,
    pub(crate) report: Report,
    /// An earlier batch of the command, which had another `Pass`, has skipped a grain.
    pub(crate) follows_failure: bool,
}

impl<'a> Pass<'a> {
    pub(crate) fn new(kind: &'a StoredKind, command: Command) -> Result<Self, DataError> {
        let name = kind.types.name();
        let service = match Service::of(&kind.system) {
            Some(service) if kind.types.is_hosted() => service,
            _ => return Err(DataError::NotHosted(name)),
        };
        let options = kind.types.options();
        let is_supported = match command {
            Command::Migrate => true,
            Command::CountDropped => !options.has_events,
            Command::EraseDropped { .. } => !options.has_events && !options.records_changes,
        };
        if !is_supported {
            return Err(DataError::Invalid(format!(
                "`{name}` has `events` or `changes`, so only its own writes remove dropped fields"
            )));
        }
        let expected = match command {
            Command::EraseDropped { is_forced: true } => DeclaredFields::default(),
            _ => DeclaredFields::of(kind),
        };
        Ok(Self {
            service,
            kind,
            command,
            expected,
            marker: marker(&*kind.types),
            progress: Journal::of(&kind.system).jobs.start(command.name(), name),
            report: Report::default(),
            follows_failure: false,
        })
    }

    /// Continues for a short time, and returns `None` after the last grain.
    pub(crate) async fn run_batch(&mut self, cursor: Cursor) -> Result<Option<Cursor>, DataError> {
        let result = self.visit_batch(cursor).await;
        if let Err(DataError::Store(error)) = &result {
            self.progress.fail(error);
        }
        result
    }

    async fn visit_batch(&mut self, cursor: Cursor) -> Result<Option<Cursor>, DataError> {
        self.check_hosts()?;
        if matches!(self.command, Command::EraseDropped { is_forced: false })
            && let Some(field) = self.kind.dropped_field_in_use().await?
        {
            return Err(DataError::Invalid(format!(
                "a later release has used `{field}` again; force the erasure to give up its values"
            )));
        }
        if cursor.key.is_empty() && cursor.entry.is_empty() {
            tracing::info!(kind = self.kind.types.name(), command = ?self.command, "visiting all stored grains");
        }

        let page = self.kind.rows(&cursor.key).await?;
        // The deadline is set by the first visit, so that every batch makes progress.
        let mut deadline = None;
        for row in page.items.into_iter().filter(ListedEntity::exists) {
            let entity = self.kind.entity(row.key.clone());
            // A key of another type belongs to no grain of this kind.
            if self.service.is_foreign(&entity.id) || self.kind.types.format_key(&row.key).is_none()
            {
                continue;
            }
            let mut next = Some(if row.key == cursor.key {
                cursor.entry.clone()
            } else {
                Bytes::new()
            });
            while let Some(entry) = next {
                let now = time::now();
                if now >= *deadline.get_or_insert(time::later(now, UPGRADE_BATCH_TIME)) {
                    return Ok(Some(Cursor {
                        key: row.key,
                        entry,
                    }));
                }
                self.check_hosts()?;
                next = match Box::pin(self.visit(&entity, &entry)).await {
                    Ok(next) => next,
                    Err(DataError::Store(error)) if error.is_transient() => {
                        return Err(error.into());
                    }
                    Err(error) => {
                        self.add_failure(&entity, &error);
                        None
                    }
                };
                task::yield_now().await;
            }
            self.report.grains += 1;
            self.progress.add(1);
        }
        if page.next.is_none() {
            self.finish().await?;
        }
        Ok(page.next.map(|key| Cursor {
            key,
            entry: Bytes::new(),
        }))
    }

    pub(crate) fn has_skipped_a_grain(&self) -> bool {
        self.follows_failure || self.report.failures > 0
    }

    /// Records a migration that has left no value behind, so that the next release may drop a field.
    async fn finish(&self) -> Result<(), DataError> {
        if !matches!(self.command, Command::Migrate) || self.has_skipped_a_grain() {
            return Ok(());
        }
        // A host with older code keeps the new fields, but does not update them.
        let own = self.kind.schema_fingerprint().map(RunningSchema::Known);
        let hosts = super::hosts::others(&self.kind.system, self.kind.types.name()).await?;
        if hosts.into_iter().all(|host| Some(host) == own) {
            self.kind.record_migration().await?;
        }
        Ok(())
    }

    /// Fails an erasure while a host may run code that has the fields.
    fn check_hosts(&self) -> Result<(), DataError> {
        if !matches!(self.command, Command::EraseDropped { .. }) {
            return Ok(());
        }
        let name = self.kind.types.name();
        let Some(marker) = self.marker else {
            return Err(DataError::Invalid(format!(
                "`{name}` has no `drop_fields` on this node"
            )));
        };
        let coordinator = self.service.coordinator();
        let is_cut_off = coordinator.view().is_withdrawn || coordinator.cluster.is_minority();
        let conflicts = super::hosts::conflicts(&self.kind.system);
        let reason = if is_cut_off {
            "this node is cut off from its cluster; erase through another node"
        } else if coordinator.announcers(KindId::of(name)) != coordinator.announcers(marker) {
            "not all hosts of the kind have the same `drop_fields`; finish the deploy before you erase"
        } else if conflicts.iter().any(|it| it.kind == name) {
            "another cluster hosts the kind on this store, and may need the dropped fields"
        } else {
            return Ok(());
        };
        Err(unavailable(reason).into())
    }

    /// Handles a grain's page of entries at `from`, and returns the position of the next page.
    async fn visit(
        &mut self,
        entity: &StoredEntity,
        from: &Bytes,
    ) -> Result<Option<Bytes>, DataError> {
        let page = match self.command {
            Command::Migrate => return self.migrate(entity).await.map(|()| None),
            Command::EraseDropped { .. } => {
                entity
                    .erase_dropped(&*self.service, from, &self.expected)
                    .await?
            }
            Command::CountDropped => {
                let page = entity.read_dropped(from).await?;
                // Every page comes with the state.
                if from.is_empty() {
                    self.count(&page.state);
                }
                for entry in &page.entries {
                    self.count(entry);
                }
                page
            }
        };
        if let Some(error) = page.error {
            self.add_failure(entity, &error.into());
        }
        Ok(page.next)
    }

    async fn migrate(&self, entity: &StoredEntity) -> Result<(), DataError> {
        if let Some(field) = stored_state(entity).await?.dropped.first() {
            return Err(DataError::Invalid(format!(
                "saving it would erase `{field}`; migrate with a release that does not drop the field, or erase it first"
            )));
        }

        let kind = KindId::of(self.kind.types.name());
        let save = self
            .service
            .ask_encoded(kind, entity.key(), InboundCall::bare(CallKind::Save));
        let saved = time::within(STORE_TIMEOUT, save).await;
        let saved =
            saved.ok_or_else(|| DataError::Invalid("it did not reply in time".to_owned()))?;
        saved.map_err(|fault| DataError::Invalid(fault.to_string()))?;

        // A host with older code saves the grain too, but without the new fields.
        match stored_state(entity).await?.first_missing(&self.expected) {
            None => Ok(()),
            Some(field) => Err(DataError::Invalid(format!(
                "its host saved it without `{field}`; finish the deploy before you migrate"
            ))),
        }
    }

    fn count(&mut self, value: &StoredFields) {
        let unmigrated = u64::from(value.first_missing(&self.expected).is_some());
        let fields = &mut self.report.dropped;
        for name in &value.dropped {
            if let Some(field) = fields.iter_mut().find(|it| it.name == *name) {
                field.values += 1;
                field.unmigrated += unmigrated;
            } else {
                let position = fields.partition_point(|it| it.name < *name);
                let name = name.clone();
                fields.insert(
                    position,
                    DroppedField {
                        name,
                        values: 1,
                        unmigrated,
                    },
                );
            }
        }
    }

    fn add_failure(&mut self, entity: &StoredEntity, error: &DataError) {
        self.report.failures += 1;
        if self.report.first_failure.is_none() {
            let path = entity.path();
            tracing::warn!(entity = path, command = ?self.command, error = %Sanitized(error), "skipping a stored grain");
            self.report.first_failure = Some(format!("{path}: {error}"));
        }
    }
}

/// Finds nothing in an event-sourced grain, whose snapshot a migration does not replace.
async fn stored_state(entity: &StoredEntity) -> Result<StoredFields, DataError> {
    if entity.is_event_sourced() {
        return Ok(StoredFields::default());
    }
    Ok(entity.read_dropped(&Bytes::new()).await?.state)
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
                let call = InboundCall::new(CallKind::EraseDropped, NO_HANDLER, from);
                drop(self.ask_encoded(kind, &entity.key, call).await);
            }
            is_active.unwrap_or(true)
        };
        Box::pin(async { time::within(STORE_TIMEOUT, ask).await.unwrap_or(true) })
    }
}
