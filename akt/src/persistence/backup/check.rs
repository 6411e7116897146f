//! Finds malformed values in a store or an export, without knowing their types.

use futures_util::future::{BoxFuture, join};
use tokio::sync::mpsc;

use super::tables::{Item, Row, Table, TableId};
use super::{BackupError, Progress, QUEUED_BATCHES, Source, Totals, bytes_of};
use crate::persistence::records::format::{self, DELETED, ENCRYPTED, is_internal_kind};
use crate::persistence::store::{ENTRY_PREFIX, EntityId};
use crate::wire::is_well_formed;

/// The number of damaged values that a report lists.
const LISTED: usize = 1000;

/// The result of [`check`](super::check).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct CheckReport {
    /// What was read.
    pub totals: Totals,
    /// The number of malformed values.
    pub damaged_count: u64,
    /// The first 1,000 of them.
    pub damaged: Vec<DamagedValue>,
}

/// A stored value that no type can decode.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DamagedValue {
    /// Its owner.
    pub entity: EntityId,
    /// `state`, `event 7`, `collection entry` or `waiting call`.
    pub place: String,
}

/// Each of these tables starts with the kind and the key, and ends with the value.
fn damage(table: &Table, row: &Row) -> Option<DamagedValue> {
    let kind = row.first()?.as_str()?;
    let value = bytes_of(row.last())?;
    let third = row.get(2)?.as_i64();
    // The fifth column of a record is its name.
    let is_entry = bytes_of(row.get(4)).is_some_and(|name| name.starts_with(&[ENTRY_PREFIX]));
    let is_checked = match table.id {
        TableId::Entities => true,
        TableId::Events => value != DELETED,
        // The third column is the due time.
        TableId::Records => (third.is_some() || is_entry) && !is_internal_kind(kind),
        _ => false,
    };
    if !is_checked
        || value.first() == Some(&ENCRYPTED)
        || format::payload(value).is_ok_and(is_well_formed)
    {
        return None;
    }
    Some(DamagedValue {
        entity: EntityId::new(kind, bytes_of(row.get(1))?.to_vec()),
        place: match table.id {
            TableId::Entities => "state".to_owned(),
            TableId::Events => format!("event {}", third?),
            _ if is_entry => "collection entry".to_owned(),
            _ => "waiting call".to_owned(),
        },
    })
}

pub(super) fn run(
    source: Source,
    progress: Progress<'_>,
) -> BoxFuture<'_, Result<CheckReport, BackupError>> {
    Box::pin(async move {
        let (out, mut items) = mpsc::channel(QUEUED_BATCHES);
        let check = async move {
            let mut report = CheckReport::default();
            while let Some(item) = items.recv().await {
                report.totals.add(&item);
                progress(&report.totals);
                let Item::Rows(table, rows) = item else {
                    continue;
                };
                for damaged in rows.iter().filter_map(|row| damage(table, row)) {
                    report.damaged_count += 1;
                    if report.damaged.len() < LISTED {
                        report.damaged.push(damaged);
                    }
                }
            }
            report
        };
        let (read, report) = join(source.read(out), check).await;
        read.map(|()| report)
    })
}
