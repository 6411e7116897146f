//! Reads a database into an export.
//!
//! All reads of the store are `find` commands at one cluster time. A transaction would end after a minute.

use std::path::Path;

use akt::persistence::StoreError;
use akt::persistence::backup::{BackupError, ExportRow, ExportScope, ExportWriter, Totals};
use akt::persistence::store::SLICES;
use akt::persistence::store::STORE_TIMEOUT;
use mongodb::bson::{Bson, Document, doc};
use mongodb::error::Error;
use mongodb::options::{FindOptions, Hint};
use mongodb::{ClientSession, Database};

use super::deletions::Deletions;
use super::{Progress, require_complete};
use crate::error::{code, corrupt, invalid, read_error};
use crate::keys;
use crate::layout::{self, number, text};
use crate::query::current;
use crate::setup::Deployment;

/// The layout that release 0.1 has left.
const UNMIGRATED_LAYOUT: u64 = 1;

const SNAPSHOT_TOO_OLD: i32 = 239;
const STALE_CHUNK_HISTORY: i32 = 250;

pub(super) async fn run(
    url: &str,
    path: &Path,
    progress: Progress<'_>,
) -> Result<Totals, BackupError> {
    let deployment = Box::pin(Deployment::connect(url)).await?;
    let store_meta = deployment.meta().await?;
    let keys_meta = keys::meta(&deployment).await?;
    let scope = ExportScope {
        has_store: store_meta.is_some(),
        has_keys: keys_meta.is_some(),
    };
    let version = store_meta
        .map(|meta| number(&meta, "version"))
        .transpose()?;
    let is_migrated = version.is_some_and(|version| version > UNMIGRATED_LAYOUT);
    let mut export = Export {
        database: &deployment.database,
        writer: ExportWriter::create_of(path, scope, is_migrated)?,
        deletions: Deletions::default(),
        progress,
    };
    if scope.has_store {
        let mut session = snapshot(&deployment, layout::DATA).await?;
        export.deletions = Box::pin(Deletions::read(export.database, &mut session)).await?;
        for scan in store_scans() {
            Box::pin(export.copy(&mut session, scan)).await?;
        }
    }
    // A key is saved before the values that need it, but through another client, so its cluster time
    // can be later than theirs. A second snapshot has them all.
    if scope.has_keys {
        let mut session = snapshot(&deployment, keys::KEYS).await?;
        Box::pin(export.copy(&mut session, Scan::all(keys::KEYS, key))).await?;
    }
    let totals = export.writer.finish().await?;
    (export.progress)(&totals);
    Ok(totals)
}

/// Returns a session whose snapshot has all acknowledged writes to `collection`, and no partial import.
async fn snapshot(
    deployment: &Deployment,
    collection: &str,
) -> Result<Box<ClientSession>, StoreError> {
    // A router picks the latest time that it or the client has seen. A sorted read waits for the reply
    // of every shard, and each reply advances that time. The read is linearizable, because a deposed or
    // newly elected primary would offer a snapshot from before some acknowledged writes.
    let collection = deployment.database.collection::<Document>(collection);
    let first = collection.find_one(doc! {}).sort(doc! { "_id": 1 });
    first
        .read_concern(current())
        .max_time(STORE_TIMEOUT)
        .await
        .map_err(read_error)?;

    let start = deployment.client.start_session().snapshot(true);
    let mut session = Box::new(start.await.map_err(read_error)?);
    let meta = deployment.database.collection::<Document>(layout::META);
    let mut cursor = meta
        .find(doc! {})
        .session(&mut *session)
        .await
        .map_err(failed)?;
    while let Some(next) = cursor.next(&mut session).await {
        require_complete(&next.map_err(failed)?)?;
    }
    Ok(session)
}

pub(super) fn failed(error: Error) -> StoreError {
    if matches!(code(&error), Some(SNAPSHOT_TOO_OLD | STALE_CHUNK_HISTORY)) {
        return invalid(
            "the servers have discarded the export's snapshot; raise `minSnapshotHistoryWindowInSeconds` \
             on each of them above the time that the export needs",
        );
    }
    read_error(error)
}

struct Export<'a, 'p> {
    database: &'a Database,
    writer: ExportWriter,
    deletions: Deletions,
    progress: Progress<'p>,
}

impl Export<'_, '_> {
    async fn copy(&mut self, session: &mut ClientSession, scan: Scan) -> Result<(), BackupError> {
        let mut options = FindOptions::default();
        options.hint = scan.index.map(|name| Hint::Name(name.to_owned()));
        options.sort = scan.order;
        let collection = self.database.collection::<Document>(scan.collection);
        let find = collection.find(scan.filter).with_options(options);
        let mut cursor = find.session(&mut *session).await.map_err(failed)?;
        while let Some(next) = cursor.next(session).await {
            let document = next.map_err(failed)?;
            let reported = self.writer.totals().bytes;
            for row in (scan.convert)(&document)? {
                if let Some(row) = self.deletions.apply(row) {
                    self.writer.write(row).await?;
                }
            }
            if self.writer.totals().bytes != reported {
                (self.progress)(self.writer.totals());
            }
        }
        Ok(())
    }
}

type Converted = Result<Vec<ExportRow>, StoreError>;

/// A query, and the conversion of its documents.
struct Scan {
    collection: &'static str,
    filter: Document,
    index: Option<&'static str>,
    order: Option<Document>,
    convert: fn(&Document) -> Converted,
}

impl Scan {
    fn all(collection: &'static str, convert: fn(&Document) -> Converted) -> Self {
        Self {
            collection,
            filter: Document::new(),
            index: None,
            order: None,
            convert,
        }
    }

    fn data(
        filter: Document,
        index: Option<&'static str>,
        convert: fn(&Document) -> Converted,
    ) -> Self {
        Self {
            filter,
            index,
            ..Self::all(layout::DATA, convert)
        }
    }
}

fn store_scans() -> Vec<Scan> {
    let unscheduled = doc! { "type": layout::RECORD, "due": { "$exists": false } };
    let scheduled = doc! { "due": { "$exists": true } };
    // The order of the rows becomes the order of delivery.
    let by_insertion = doc! { "kind": 1, "key": 1, "due": 1, "inserted": 1, "ordinal": 1 };
    vec![
        Scan::data(
            doc! { "type": layout::ENTITY },
            Some(layout::BY_KEY),
            entity,
        ),
        Scan::data(doc! { "type": layout::HEAD }, None, head),
        Scan::data(doc! { "type": layout::EVENT }, None, event),
        Scan::data(unscheduled, None, record),
        Scan {
            order: Some(by_insertion),
            ..Scan::data(scheduled, Some(layout::BY_DUE), record)
        },
        Scan::all(layout::PROJECTIONS, projection),
        Scan::all(layout::PROJECTIONS, offsets),
    ]
}

fn entity(document: &Document) -> Converted {
    let row = layout::activation(document)?;
    Ok(vec![ExportRow::Entity {
        entity: layout::entity(document)?,
        epoch: row.epoch,
        sequence: row.sequence,
        last_event: row.last_event,
        snapshot: row.snapshot,
        summary: layout::optional_bytes(document, "summary")?,
    }])
}

fn head(document: &Document) -> Converted {
    Ok(vec![ExportRow::Head {
        kind: text(document, "kind")?.to_owned(),
        slice: u16::try_from(number(document, "slice")?).map_err(|_| corrupt("slice"))?,
        position: number(document, "position")?,
    }])
}

fn event(document: &Document) -> Converted {
    Ok(vec![ExportRow::Event {
        event: layout::event(document)?,
        is_expired: layout::flag(document, "is_expired"),
    }])
}

fn record(document: &Document) -> Converted {
    Ok(vec![ExportRow::Record {
        record: layout::record(document)?,
        wake: layout::optional_number(document, "wake")?,
    }])
}

fn projection(document: &Document) -> Converted {
    Ok(vec![ExportRow::Projection {
        name: text(document, "_id")?.to_owned(),
        kind: text(document, "kind")?.to_owned(),
        version: number(document, "version")?,
        data: layout::bytes(document, "data")?,
    }])
}

fn offsets(document: &Document) -> Converted {
    let positions = document
        .get_array("offsets")
        .map_err(|_| corrupt("offsets"))?;
    let mut rows = Vec::new();
    for slice in 0..SLICES {
        let position = positions.get(usize::from(slice)).and_then(Bson::as_i64);
        rows.push(ExportRow::Offset {
            kind: text(document, "kind")?.to_owned(),
            slice,
            projection: text(document, "_id")?.to_owned(),
            position: position.ok_or_else(|| corrupt("offsets"))?.cast_unsigned(),
        });
    }
    Ok(rows)
}

fn key(document: &Document) -> Converted {
    Ok(vec![ExportRow::Key {
        entity: keys::entity(document)?,
        revision: number(document, "revision")?,
        wrapped: layout::bytes(document, "wrapped")?,
    }])
}
