//! Tells a backup, which has none of the program's code, about the tables of projections.
//!
//! The manifests are rows of a table that is created with the first of them. It is written along with
//! a projection's own SQL, so on PostgreSQL it is on the search path of users' SQL.

use super::{Statement, Value};

pub(crate) const TABLE: &str = "akt_projection_tables";

/// Each row has either a table's name or a statement of the setup.
pub(crate) const CREATE: &str = "
    CREATE TABLE IF NOT EXISTS akt_projection_tables (
        projection TEXT, ordinal BIGINT, table_name TEXT, setup TEXT, PRIMARY KEY (projection, ordinal)
    )";
/// Has a row if PostgreSQL has the table where [`CREATE`] puts it. One in a later schema of the search
/// path belongs to another store.
#[allow(dead_code, reason = "projections and PostgreSQL are optional")]
pub(crate) const FIND_IN_POSTGRES: &str = "
    SELECT 1 FROM pg_tables WHERE schemaname = current_schema() AND tablename = 'akt_projection_tables'";
const DELETE: &str = "DELETE FROM akt_projection_tables WHERE projection = $1";
pub(crate) const SELECT: &str = "
    SELECT projection, ordinal, table_name, setup FROM akt_projection_tables ORDER BY 1, 2";

/// The tables of one projection, and the statements that create them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Manifest {
    pub(crate) projection: String,
    pub(crate) tables: Vec<String>,
    pub(crate) setup: Vec<String>,
}

impl Manifest {
    pub(crate) fn empty(projection: &str) -> Self {
        Self {
            projection: projection.to_owned(),
            ..Self::default()
        }
    }

    /// Groups the result of [`SELECT`].
    pub(crate) fn from_rows(rows: &[Vec<Value>]) -> Vec<Self> {
        let texts = |rows: &[Vec<Value>], column: usize| -> Vec<String> {
            let texts = rows.iter().filter_map(|row| row.get(column)?.as_str());
            texts.map(str::to_owned).collect()
        };
        let manifest = |rows: &[Vec<Value>]| Self {
            projection: texts(rows, 0).pop().unwrap_or_default(),
            tables: texts(rows, 2),
            setup: texts(rows, 3),
        };
        let groups = rows.chunk_by(|a, b| a.first() == b.first());
        groups.map(manifest).collect()
    }

    pub(crate) fn rows(&self) -> Vec<Vec<Value>> {
        let tables = self
            .tables
            .iter()
            .map(|name| [Value::from(name), Value::Null]);
        let setup = self.setup.iter().map(|sql| [Value::Null, Value::from(sql)]);
        let row = |(ordinal, [table, sql]): (usize, [Value; 2])| {
            vec![Value::from(&self.projection), ordinal.into(), table, sql]
        };
        tables.chain(setup).enumerate().map(row).collect()
    }

    /// Returns the statements that replace the projection's stored manifest with this one.
    pub(crate) fn statements(&self) -> Vec<Statement> {
        const INSERT: &str = "INSERT INTO akt_projection_tables VALUES ($1, $2, $3, $4)";
        let mut statements = vec![Statement::new(DELETE, (&self.projection,))];
        statements.extend(
            self.rows()
                .into_iter()
                .map(|row| Statement::new(INSERT, row)),
        );
        statements
    }
}

/// Divides a write into the user's statements and the update of a manifest, which follows them and begins with
/// [`CREATE`] or with [`Manifest::statements`].
#[cfg(feature = "postgres")]
pub(crate) fn split_off_update(statements: &[Statement]) -> (&[Statement], &[Statement]) {
    let first = statements
        .iter()
        .position(|it| it.sql == CREATE || it.sql == DELETE);
    statements.split_at(first.unwrap_or(statements.len()))
}

pub(crate) fn quote(identifier: &str) -> String {
    format!("\"{}\"", identifier.replace('"', "\"\""))
}

/// Quotes `table` or `schema.table`.
pub(crate) fn quote_table(name: &str) -> String {
    name.splitn(2, '.').map(quote).collect::<Vec<_>>().join(".")
}

/// Removes the schema, which SQLite's catalog does not take as part of a name.
pub(crate) fn unqualified(name: &str) -> &str {
    name.split_once('.').map_or(name, |(_, table)| table)
}
