//! Describes an upsert by its columns, so that a store can write many of its rows with one statement.

use super::handler::intern;
use crate::persistence::store::{Parameters, Statement, UpsertClauses};

/// A statement that inserts a row, or updates the row that has its key. Pass it to
/// [`Transaction::upsert`](super::Transaction::upsert).
///
/// It works on SQLite and PostgreSQL. Create it once, outside of the handler. Write the names of
/// the table and its columns as you would in SQL, with quotes where they need them.
///
/// ```
/// use akt::projection::{Transaction, Upsert};
///
/// let balance = Upsert::new("balances", ["id"]).increment("amount").set("last_note");
///
/// // A handler passes the key, and then the other columns in the order above.
/// # let mut sql = Transaction::default();
/// sql.upsert(&balance, (7, 30, "rent"));
/// ```
///
/// # Batches
///
/// On PostgreSQL, consecutive calls with the same `Upsert` share statements, also across the events
/// of a commit. That is cheaper than [`execute`](super::Transaction::execute). Any other statement
/// runs after the upserts before it, and before those after it. So a handler gains nothing if it
/// alternates between statements. Behind a pooler in transaction mode, each row has its own statement.
///
/// The upserts of one key take effect one by one, in their order. Consecutive upserts of different
/// keys may change places, and a trigger may see several of them at once. If the database rejects a
/// shared statement, akt runs each upsert alone, so that only the event at fault fails.
#[derive(Debug, Clone)]
#[must_use]
pub struct Upsert {
    table: &'static str,
    /// The columns of the key come first.
    columns: Vec<&'static str>,
    assignments: Vec<String>,
    sql: &'static str,
    clauses: UpsertClauses,
}

impl Upsert {
    /// Creates an upsert for a table that has a primary key or a unique index on the columns in `key`.
    ///
    /// Without further columns, it leaves an existing row unchanged.
    pub fn new<const N: usize>(table: &'static str, key: [&'static str; N]) -> Self {
        const { assert!(N > 0, "the key of an upsert needs a column") };
        Self::build(table, key.to_vec(), Vec::new())
    }

    /// Adds a column whose value replaces that of an existing row.
    pub fn set(self, column: &'static str) -> Self {
        self.with_column(column, format!("{column} = excluded.{column}"))
    }

    /// Adds a column whose value is added to that of an existing row. If either is `NULL`, so is the sum.
    pub fn increment(self, column: &'static str) -> Self {
        let assignment = format!("{column} = existing.{column} + excluded.{column}");
        self.with_column(column, assignment)
    }

    fn with_column(mut self, column: &'static str, assignment: String) -> Self {
        self.columns.push(column);
        self.assignments.push(assignment);
        Self::build(self.table, self.columns, self.assignments)
    }

    fn build(table: &'static str, columns: Vec<&'static str>, assignments: Vec<String>) -> Self {
        let (key, _) = columns.split_at(columns.len() - assignments.len());
        let action = if assignments.is_empty() {
            "NOTHING".to_owned()
        } else {
            format!("UPDATE SET {}", assignments.join(", "))
        };
        let insert = format!("INSERT INTO {table} AS existing ({})", columns.join(", "));
        let on_conflict = format!("ON CONFLICT ({}) DO {action}", key.join(", "));
        let values: Vec<_> = (1..=columns.len()).map(|n| format!("${n}")).collect();
        let sql = format!("{insert} VALUES ({}) {on_conflict}", values.join(", "));

        let clauses = UpsertClauses {
            insert: intern(insert),
            on_conflict: intern(on_conflict),
            key_columns: key.len(),
        };
        Self {
            table,
            columns,
            assignments,
            sql: intern(sql),
            clauses,
        }
    }

    pub(super) fn statement(&self, values: impl Parameters) -> Statement {
        Statement {
            upsert: Some(self.clauses),
            ..Statement::new(self.sql, values)
        }
    }
}
