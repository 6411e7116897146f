//! Finds a projection's tables, and records them for backups.

use std::collections::BTreeSet;

use super::build::store_id;
use super::handler::{Options, intern};
use super::record::Record;
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::Store;
use crate::persistence::store::manifest::{self, Manifest, quote_table, unqualified};
use crate::persistence::store::{ProjectionChange, SaveOutcome, Statement, bounded};

/// Returns the tables that the projection names, and those that its setup creates or clears.
pub(super) fn of(options: &Options) -> BTreeSet<String> {
    let mut tables = in_setup(&options.setup_sql);
    tables.extend(options.tables.iter().map(|&name| name.to_owned()));
    tables
}

/// Recognizes only the plain forms of statements, since a wrong name would count as a lost table.
fn in_setup(statements: &[Statement]) -> BTreeSet<String> {
    const PREFIXES: [&[&str]; 5] = [
        &["create", "table", "if", "not", "exists"],
        &["create", "table"],
        &["delete", "from"],
        &["truncate", "table"],
        &["truncate"],
    ];
    let is_plain = |name: &&str| {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.".contains(&byte);
        name.bytes().all(is_allowed) && *name != "only" && !name.starts_with("sqlite_")
    };
    let mut tables = BTreeSet::<String>::new();
    for statement in statements {
        let sql = statement.sql.to_ascii_lowercase();
        let words = sql.split(|char: char| char.is_whitespace() || "(,;".contains(char));
        let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();
        if words.starts_with(&["drop", "table"]) || words.contains(&"rename") {
            tables.retain(|table| !words.contains(&table.as_str()));
        }
        // The rows of a partition are read through its parent.
        if words
            .windows(2)
            .any(|pair| matches!(pair, ["partition", "of"]))
        {
            continue;
        }
        let prefix = PREFIXES.iter().find(|prefix| words.starts_with(prefix));
        let name = prefix.and_then(|prefix| words.get(prefix.len()).copied());
        tables.extend(name.filter(is_plain).map(str::to_owned));
    }
    tables
}

/// Returns whether a query has rows, or `None` if the database rejects it.
async fn has_result(store: &dyn Store, statement: Statement) -> Result<Option<bool>, StoreError> {
    match bounded(store.projections().query(statement)).await {
        Ok(rows) => Ok(Some(!rows.is_empty())),
        Err(error) if error.kind() == StoreErrorKind::Rejected => Ok(None),
        Err(error) => Err(error.unwritten()),
    }
}

/// Returns `None` for a custom store that has the catalog of neither database.
pub(super) async fn exists(store: &dyn Store, table: &str) -> Result<Option<bool>, StoreError> {
    const POSTGRES: &str = "SELECT 1 WHERE to_regclass($1) IS NOT NULL";
    const SQLITE: &str = "SELECT 1 FROM pragma_table_info($1)";
    // PostgreSQL is first because it would log the other query as an error.
    match has_result(store, Statement::new(POSTGRES, (quote_table(table),))).await? {
        None => has_result(store, Statement::new(SQLITE, (unqualified(table),))).await,
        known => Ok(known),
    }
}

pub(super) async fn is_empty(store: &dyn Store, table: &str) -> Result<bool, StoreError> {
    Ok(has_result(store, select_one(table)).await? == Some(false))
}

fn select_one(table: &str) -> Statement {
    let sql = format!("SELECT 1 FROM {} LIMIT 1", quote_table(table));
    Statement::new(intern(sql), ())
}

/// Returns the projection's manifest, which may be empty, or `None` if the store has no table for it.
pub(super) async fn stored(store: &dyn Store, name: &str) -> Result<Option<Manifest>, StoreError> {
    if exists(store, manifest::TABLE).await? != Some(true)
        || has_result(store, Statement::new(manifest::FIND_IN_POSTGRES, ())).await? == Some(false)
    {
        return Ok(None);
    }
    let select = Statement::new(manifest::SELECT, ());
    let rows = bounded(store.projections().query(select)).await;
    let all = Manifest::from_rows(&rows.map_err(StoreError::unwritten)?);
    let own = all.into_iter().find(|own| own.projection == name);
    Ok(Some(own.unwrap_or_else(|| Manifest::empty(name))))
}

/// Returns the statements that bring the stored manifest up to date. They fail if a table is missing.
pub(super) async fn manifest_update(
    store: &dyn Store,
    options: &Options,
) -> Result<Vec<Statement>, StoreError> {
    let mut statements = Vec::new();
    if !options.uses_sql {
        return Ok(statements);
    }
    let mut wanted = Manifest::empty(options.name);
    if !options.tables.is_empty() {
        // An import runs the whole setup, so a table that is left out would be restored empty.
        wanted.tables.extend(of(options));
        wanted.setup.extend(
            options
                .setup_sql
                .iter()
                .map(|statement| statement.sql.to_owned()),
        );
    }
    match stored(store, options.name).await? {
        Some(stored) if stored == wanted => return Ok(statements),
        Some(_) => {}
        None if wanted.tables.is_empty() => return Ok(statements),
        None => statements.push(Statement::new(manifest::CREATE, ())),
    }
    // The checks come last, because a store recognizes the update by its first statement.
    statements.extend(wanted.statements());
    statements.extend(wanted.tables.iter().map(|table| select_one(table)));
    Ok(statements)
}

/// Records the tables of a projection that was set up before it named them.
pub(super) async fn register(store: &dyn Store, options: &Options) -> Result<(), StoreError> {
    let mut may_retry = true;
    while !options.tables.is_empty()
        && let Some(record) = Record::load(store, Some(options.name)).await?.pop()
        && record.control.is_set_up
        && record.control.store_id() == Some(store_id(store))
    {
        let statements = manifest_update(store, options).await?;
        if statements.is_empty() {
            break;
        }
        let change = ProjectionChange::Update {
            data: record.control.encode()?,
            rewinds: false,
        };
        match record.save(store, change, statements).await? {
            SaveOutcome::Committed => break,
            SaveOutcome::Conflict => {}
            // Another projection may have created the table of manifests at the same time.
            SaveOutcome::Rejected { .. } if may_retry => may_retry = false,
            // The node must start, because only its rebuild can create a table that is new.
            SaveOutcome::Rejected { reason, .. } => {
                tracing::warn!(projection = options.name, %reason, "cannot record the projection's tables for backups");
                break;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn setup_yields_only_the_tables_that_remain() {
        let setup = [
            "DROP TABLE IF EXISTS a",
            "CREATE TABLE A(id INT)",
            "create table if not exists\n shop.b (id INT)",
            "DELETE FROM c;",
            "TRUNCATE ONLY unknown",
            "CREATE TABLE \"Two Words\" (id INT)",
            "CREATE TABLE a1 PARTITION OF a DEFAULT",
            "CREATE TABLE scratch (id INT)",
            "DROP TABLE scratch",
        ];
        let tables = in_setup(&setup.map(|sql| Statement::new(sql, ())));
        assert_eq!(Vec::from_iter(tables), ["a", "c", "shop.b"]);
    }
}
