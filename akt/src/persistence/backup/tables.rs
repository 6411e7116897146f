//! The tables that a backup holds, in a form that both databases and the export file share.

use super::BackupError;
use super::outputs::OutputTable;
#[cfg(any(feature = "sqlite", feature = "postgres"))]
use crate::persistence::backends::schema::{Installed, Schema};
use crate::persistence::store::Value;
use crate::persistence::store::manifest::Manifest;

/// A batch ends at this number of rows or bytes.
const BATCH_ROWS: usize = 4096;
const BATCH_BYTES: usize = 1 << 20;

pub(in crate::persistence) type Row = Vec<Value>;

/// One step of a transfer: `Begin`, the rows of each table in the order of [`TABLES`], and `End`.
/// If projections have named tables, one `Manifests` and their `Output` precede `End`.
pub(in crate::persistence) enum Item {
    Begin(Contents),
    Rows(&'static Table, Vec<Row>),
    Manifests(Vec<Manifest>),
    Output(OutputTable, Vec<Row>),
    End,
}

/// Which sets of tables a source has.
#[derive(Debug, Clone, Copy)]
pub(in crate::persistence) struct Contents {
    pub(in crate::persistence) has_store: bool,
    pub(in crate::persistence) has_keys: bool,
    /// The tables of projections.
    pub(in crate::persistence) has_outputs: bool,
    /// The store may have rows that release 0.1 would misread.
    pub(in crate::persistence) is_migrated: bool,
}

impl Contents {
    pub(in crate::persistence) fn tables(self) -> impl Iterator<Item = &'static Table> {
        TABLES.iter().filter(move |table| match table.id {
            TableId::Keys => self.has_keys,
            _ => self.has_store,
        })
    }
}

/// The numbers are part of the export format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::persistence) enum TableId {
    Entities = 1,
    Slices = 2,
    Events = 3,
    Records = 4,
    Projections = 5,
    Offsets = 6,
    Keys = 7,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::persistence) enum Type {
    Integer,
    /// The integer 0 or 1.
    Flag,
    Text,
    Bytes,
}

pub(in crate::persistence) struct Table {
    pub(in crate::persistence) id: TableId,
    pub(in crate::persistence) name: &'static str,
    /// Their order is part of the export format.
    pub(in crate::persistence) columns: &'static [(&'static str, Type)],
}

const KIND: (&str, Type) = ("kind", Type::Text);
const KEY: (&str, Type) = ("key", Type::Bytes);
const SLICE: (&str, Type) = ("slice", Type::Integer);
const POSITION: (&str, Type) = ("position", Type::Integer);
const DATA: (&str, Type) = ("data", Type::Bytes);

/// The records must be read and written in the order of their insertion, which orders durable sends.
pub(super) static TABLES: [Table; 7] = [
    Table {
        id: TableId::Entities,
        name: "akt_entities",
        columns: &[
            KIND,
            KEY,
            ("epoch", Type::Integer),
            ("sequence", Type::Integer),
            ("last_event", Type::Integer),
            ("state_event", Type::Integer),
            ("summary", Type::Bytes),
            ("state", Type::Bytes),
        ],
    },
    Table {
        id: TableId::Slices,
        name: "akt_slices",
        columns: &[KIND, SLICE, POSITION],
    },
    Table {
        id: TableId::Events,
        name: "akt_events",
        columns: &[
            KIND,
            KEY,
            ("number", Type::Integer),
            SLICE,
            POSITION,
            ("time", Type::Integer),
            ("is_expired", Type::Flag),
            DATA,
        ],
    },
    Table {
        id: TableId::Records,
        name: "akt_records",
        columns: &[
            KIND,
            KEY,
            ("due", Type::Integer),
            ("wake", Type::Integer),
            ("name", Type::Bytes),
            DATA,
        ],
    },
    Table {
        id: TableId::Projections,
        name: "akt_projections",
        columns: &[("name", Type::Text), KIND, ("version", Type::Integer), DATA],
    },
    Table {
        id: TableId::Offsets,
        name: "akt_offsets",
        columns: &[KIND, SLICE, ("projection", Type::Text), POSITION],
    },
    Table {
        id: TableId::Keys,
        name: "akt_keys",
        columns: &[
            KIND,
            KEY,
            ("revision", Type::Integer),
            ("wrapped", Type::Bytes),
        ],
    },
];

impl Table {
    /// Returns an SQL condition for the rows that a node writes merely by starting. An import replaces them.
    pub(in crate::persistence) fn rows_of_a_start(&self) -> &'static str {
        match self.name {
            "akt_entities" | "akt_records" => "kind IN ('akt.hosts', 'akt.schema')",
            _ => "FALSE",
        }
    }

    pub(in crate::persistence) fn column_list(&self) -> String {
        let names: Vec<_> = self.columns.iter().map(|(name, _)| *name).collect();
        names.join(", ")
    }

    /// Returns the query for all rows of a store at this revision.
    pub(in crate::persistence) fn select(&self, revision: i64) -> String {
        let mut columns = self.column_list();
        // Both databases got this column with their first revision.
        if revision < 1 {
            columns = columns.replace("summary", "CAST(NULL AS BYTEA)");
        }
        format!("SELECT {columns} FROM {}", self.name)
    }
}

/// The version of the tables that release 0.1 has left. Version 3 has the same tables, so a backup can precede the
/// migration.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) const UNMIGRATED_VERSION: i64 = 2;

/// Fails unless this release knows all tables and columns of a source.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) fn check_schema(
    schema: &Schema,
    installed: Installed,
) -> Result<(), BackupError> {
    let latest = schema.latest();
    let remedy = if installed.version < UNMIGRATED_VERSION {
        "an earlier release; start a node on it first"
    } else if installed.version > latest.version || installed.revision > latest.revision {
        "a later release, so a copy could be incomplete; upgrade akt"
    } else {
        return Ok(());
    };
    let detail = format!("the source has the tables of {remedy}");
    Err(BackupError::Unsupported(detail))
}

/// The only version of the key store's tables.
pub(in crate::persistence) const KEYS_VERSION: i64 = 1;

pub(in crate::persistence) fn check_keys_version(version: i64) -> Result<(), BackupError> {
    if version <= KEYS_VERSION {
        return Ok(());
    }
    let detail = "the source has the key store of a later release; upgrade akt";
    Err(BackupError::Unsupported(detail.to_owned()))
}

pub(super) fn size(row: &Row) -> usize {
    let size = |value: &Value| match value {
        Value::Text(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        _ => 0,
    };
    row.iter().map(size).sum()
}

enum BatchTable {
    Own(&'static Table),
    Output(OutputTable),
}

/// Collects the rows of one table into batches.
pub(in crate::persistence) struct Batch {
    table: BatchTable,
    rows: Vec<Row>,
    bytes: usize,
}

impl Batch {
    pub(in crate::persistence) fn new(table: &'static Table) -> Self {
        Self::of(BatchTable::Own(table))
    }

    pub(in crate::persistence) fn of_output(table: OutputTable) -> Self {
        Self::of(BatchTable::Output(table))
    }

    fn of(table: BatchTable) -> Self {
        Self {
            table,
            rows: Vec::new(),
            bytes: 0,
        }
    }

    /// Adds a row, and returns the batch if it is now full.
    pub(in crate::persistence) fn push(&mut self, row: Row) -> Option<Item> {
        self.bytes += size(&row);
        self.rows.push(row);
        let is_full = self.rows.len() >= BATCH_ROWS || self.bytes >= BATCH_BYTES;
        is_full.then(|| self.take())
    }

    pub(in crate::persistence) fn take(&mut self) -> Item {
        self.bytes = 0;
        let rows = std::mem::take(&mut self.rows);
        match self.table {
            BatchTable::Own(table) => Item::Rows(table, rows),
            BatchTable::Output(ref table) => Item::Output(table.clone(), rows),
        }
    }
}
