//! The rows of projections' own tables, whose columns are known only at run time.

use std::collections::BTreeSet;

use super::tables::Row;
use super::{BackupError, setup};
use crate::persistence::store::manifest::{Manifest, quote, quote_table};
use crate::persistence::store::sql_guard::Dialect;
use crate::persistence::{StoreError, StoreErrorKind};

#[derive(Clone)]
pub(in crate::persistence) struct OutputTable {
    pub(in crate::persistence) name: String,
    /// All but the generated columns.
    pub(in crate::persistence) columns: Vec<String>,
}

impl OutputTable {
    pub(in crate::persistence) fn column_list(&self) -> String {
        let names: Vec<_> = self.columns.iter().map(|name| quote(name)).collect();
        names.join(", ")
    }

    /// Returns the table and its columns, as `INSERT` and `COPY` take them.
    pub(in crate::persistence) fn target(&self) -> String {
        format!("{} ({})", quote_table(&self.name), self.column_list())
    }
}

/// Returns the manifests in `rows`, except those that removed projections have left behind.
pub(in crate::persistence) fn current(rows: &[Row], projections: &[String]) -> Vec<Manifest> {
    let mut manifests = Manifest::from_rows(rows);
    manifests.retain(|manifest| projections.contains(&manifest.projection));
    manifests
}

/// Returns each table once, since projections may share one.
pub(in crate::persistence) fn table_names(manifests: &[Manifest]) -> BTreeSet<String> {
    let names = manifests.iter().flat_map(|manifest| &manifest.tables);
    names.cloned().collect()
}

pub(in crate::persistence) fn not_empty(table: &str) -> BackupError {
    let detail = format!("the target is not empty: `{table}` has rows; use a new database");
    StoreError::new(StoreErrorKind::Config, detail).into()
}

/// Adds the remedy for a setup that does not fit the target or the rows.
pub(in crate::persistence) fn not_restored(error: &StoreError) -> BackupError {
    let detail = format!(
        "cannot restore the tables of projections: {}; if `setup_sql` cannot create them as they \
         were, create them in the target first",
        error.detail()
    );
    error.with_detail(detail).into()
}

/// Returns the statements that create the tables. Fails if the setup would end the transaction of the import.
pub(in crate::persistence) fn setup_statements(
    manifest: &Manifest,
    dialect: Dialect,
) -> Result<Vec<&str>, BackupError> {
    let chosen = setup::statements(&manifest.setup, dialect);
    chosen.map_err(|reason| not_restored(&StoreError::new(StoreErrorKind::Rejected, reason)))
}
