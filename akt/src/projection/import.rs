//! Notices that a projection's offsets were imported without its tables.
//!
//! A build records the ID of the store that has its tables, and the target of an import has another
//! ID. Releases before 0.1.3 recorded none, so for their builds the only sign is that no table exists.

use std::iter::once;
use std::time::SystemTime;

use super::build::store_id;
use super::handle::rebuilt;
use super::handler::Options;
use super::record::{Mode, Record, StoredError};
use super::service::load_or_create;
use super::{ProjectionError, tables};
use crate::actor::StoreError;
use crate::persistence::Store;
use crate::persistence::store::{ProjectionChange, SaveOutcome, unix_millis};

/// Returns the projection's record, after rebuilding or halting it if its tables are lost.
///
/// This runs when a node starts and when the projection is resumed, before any event is handled.
pub(super) async fn load_checked(
    store: &dyn Store,
    options: &Options,
    now: SystemTime,
) -> Result<Record, ProjectionError> {
    loop {
        let record = load_or_create(store, options).await?;
        let control = &record.control;
        // The root checks the tables for all parts.
        let owns_tables = options.uses_sql && options.root.is_none();
        if !owns_tables || !control.is_set_up || control.mode != Mode::Running {
            return Ok(record);
        }
        if control.store_id() == Some(store_id(store))
            || check(store, options, &record, now).await?
        {
            tables::register(store, options).await?;
            return load_or_create(store, options).await;
        }
    }
}

/// Returns `false` if the record has changed meanwhile.
async fn check(
    store: &dyn Store,
    options: &Options,
    record: &Record,
    now: SystemTime,
) -> Result<bool, StoreError> {
    let mut control = record.control.clone();
    let mut problem = None;
    let parts = Record::load_parts(store, options.name).await?;
    if !is_lost(store, options, record, &parts).await? {
        control.set_store_id(Some(store_id(store)));
    } else if let Some(reason) = rebuild_risk(store, options, record, &parts).await? {
        control.mode = Mode::Halted;
        // From here on, a resume accepts any tables that exist.
        control.set_store_id(None);
        problem = Some(format!(
            "the projection's tables were not restored, and it was not rebuilt because {reason}; \
             restore the tables and resume it, or force a rebuild"
        ));
    } else {
        control = rebuilt(record);
        problem = Some("the projection's tables were not restored, so it is rebuilt".to_owned());
    }
    if let Some(message) = problem {
        tracing::warn!(projection = options.name, "{message}");
        let time = unix_millis(now);
        control.last_error = Some(StoredError { time, message });
    }
    let change = ProjectionChange::Update {
        data: control.encode()?,
        rewinds: !control.is_set_up,
    };
    Ok(record.save(store, change, Vec::new()).await? != SaveOutcome::Conflict)
}

async fn is_lost(
    store: &dyn Store,
    options: &Options,
    record: &Record,
    parts: &[Record],
) -> Result<bool, StoreError> {
    // An import writes a manifest only together with its tables.
    let manifest = tables::stored(store, options.name).await?;
    if manifest.is_some_and(|manifest| !manifest.tables.is_empty()) {
        return Ok(false);
    }
    let is_imported = record.control.store_id().is_some();
    let names = tables::of(options);
    let mut missing = 0;
    let mut empty = 0;
    for name in &names {
        if tables::exists(store, name).await? == Some(false) {
            missing += 1;
        } else if is_imported && tables::is_empty(store, name).await? {
            empty += 1;
        }
    }
    if !is_imported {
        return Ok(missing > 0 && missing == names.len());
    }
    // Tables with rows were copied by the operator. Empty ones may come from a migration tool.
    let mut offsets = once(record).chain(parts).flat_map(|feed| feed.offsets);
    let has_read = offsets.any(|offset| offset > 0);
    Ok(missing > 0 || (has_read && empty == names.len()))
}

/// Returns why a rebuild might not reproduce the tables, or might have other effects.
async fn rebuild_risk(
    store: &dyn Store,
    options: &Options,
    record: &Record,
    parts: &[Record],
) -> Result<Option<String>, StoreError> {
    let reason = if !options.is_exactly_once {
        "its handler may have other effects"
    } else if !options.has_setup() {
        "it has no setup"
    } else if options.starts_at_end {
        "it would read the events that `start_at_end` ignored"
    } else {
        for feed in once(record).chain(parts) {
            if !feed.has_history(store).await? {
                return Ok(Some(format!("events of `{}` were deleted", feed.kind)));
            }
        }
        return Ok(None);
    };
    Ok(Some(reason.to_owned()))
}
