//! Chooses the statements of a stored setup that an import runs.
//!
//! Version 0.1 stored setups with statements that are now [refused](sql_guard), and a setup may have been written for
//! the other database. An import needs only the tables, because it replaces their rows. So it skips a statement that
//! cannot change which tables result, and runs the others if they stay in its transaction. That includes those that
//! change the connection: the import has its own, and restores a PostgreSQL session after each setup.

use crate::persistence::store::sql_guard::{self, Dialect};

/// The pragmas that decide what a schema statement does, or which rows a table accepts.
const SCHEMA_PRAGMAS: &[&str] = &[
    "case_sensitive_like",
    "ignore_check_constraints",
    "legacy_alter_table",
    "writable_schema",
];

/// The commands that change a PostgreSQL session, and mean nothing to SQLite.
const SESSION_COMMANDS: &[&str] = &[
    "deallocate",
    "discard",
    "listen",
    "load",
    "reset",
    "set",
    "unlisten",
];

/// The commands that read or write only rows.
const ROW_COMMANDS: &[&str] = &["delete", "insert", "replace", "select", "update", "with"];

enum Action {
    Run,
    Skip,
    /// Runs the text unless it is refused in a projection.
    Check,
}

/// Returns the statements to run, or the reason why the setup cannot be part of an import.
pub(super) fn statements(setup: &[String], dialect: Dialect) -> Result<Vec<&str>, String> {
    let mut statements = Vec::new();
    let mut attached = Vec::new();
    for sql in setup {
        let lowercase = sql.to_ascii_lowercase();
        let tokens = sql_guard::tokens(&lowercase, dialect);
        let commands = tokens.split(|token| *token == ";");
        let commands: Vec<_> = commands.filter(|it| !it.is_empty()).collect();
        let action = match commands.as_slice() {
            // An import must not depend on another database, or change one.
            [["attach", .., name]] => {
                attached.push(unquoted(name).to_owned());
                Action::Skip
            }
            [command] if needs_attached(command, &attached) => Action::Skip,
            [command] => choose(command, dialect),
            _ => Action::Check,
        };
        match action {
            Action::Run => {}
            Action::Skip => continue,
            Action::Check => sql_guard::check(sql, dialect)?,
        }
        statements.push(sql.as_str());
    }
    Ok(statements)
}

fn choose(command: &[&str], dialect: Dialect) -> Action {
    let is_sqlite = dialect == Dialect::Sqlite;
    match command {
        ["savepoint" | "release", ..]
        | ["rollback", "to", ..]
        | ["rollback", "transaction" | "work", "to", ..] => Action::Run,
        // These discard the earlier statements, or leave their outcome to another transaction.
        ["abort" | "rollback", ..]
        | ["commit", "prepared", ..]
        | ["prepare", "transaction", ..] => Action::Check,
        [
            "begin" | "commit" | "detach" | "end" | "start" | "vacuum",
            ..,
        ]
        | ["set", "transaction", ..]
        | ["deallocate" | "discard", .., "all"] => Action::Skip,
        ["pragma", _, ".", name, ..] | ["pragma", name, ..]
            if is_sqlite && SCHEMA_PRAGMAS.contains(&unquoted(name)) =>
        {
            Action::Run
        }
        ["pragma", ..] => Action::Skip,
        [first, ..] if is_sqlite && SESSION_COMMANDS.contains(first) => Action::Skip,
        _ if is_sqlite => Action::Check,
        _ => Action::Run,
    }
}

/// Returns `true` if the command defines an object of an attached database, or moves rows from or to one.
fn needs_attached(command: &[&str], attached: &[String]) -> bool {
    let moves_rows = command.first().is_some_and(|it| ROW_COMMANDS.contains(it));
    // In a definition, the object's name precedes each of these.
    let mut ends = command.split(|token| !moves_rows && matches!(*token, "(" | "as" | "on"));
    let names = ends.next().unwrap_or_default();
    names.windows(2).any(|pair| match pair {
        [schema, "."] => attached.iter().any(|name| name == unquoted(schema)),
        _ => false,
    })
}

fn unquoted(name: &str) -> &str {
    name.trim_matches(['"', '\'', '`', '[', ']'])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The statements of a setup, and whether an import into SQLite and into PostgreSQL runs each.
    const SETUP: &[(&str, bool, bool)] = &[
        ("BEGIN IMMEDIATE", false, false),
        ("SET TRANSACTION READ WRITE", false, false),
        ("CREATE TABLE other (\"commit\" INT)", true, true),
        ("SAVEPOINT a", true, true),
        ("ROLLBACK TO a", true, true),
        ("ROLLBACK TRANSACTION TO SAVEPOINT a", true, true),
        ("RELEASE a", true, true),
        ("/* a */ COMMIT;", false, false),
        ("VACUUM", false, false),
        ("SET search_path = a", false, true),
        ("SET LOCAL work_mem = '1MB'", false, true),
        ("DEALLOCATE a", false, true),
        ("DEALLOCATE ALL", false, false),
        ("PRAGMA synchronous = OFF", false, false),
        ("PRAGMA legacy_alter_table = ON", true, false),
        ("PRAGMA main.legacy_alter_table = ON", true, false),
        ("INSERT INTO a SELECT other.id FROM other", true, true),
        ("ATTACH 'a.db' AS \"Other\"", false, false),
        ("CREATE TABLE other.a (id INT)", false, false),
        ("INSERT INTO a (id) SELECT id FROM other.a", false, false),
        ("INSERT INTO main.a VALUES ('other.a')", true, true),
        ("CREATE VIEW b AS SELECT other.id FROM other", true, true),
        ("CREATE TRIGGER a BEGIN SELECT 1; END", true, true),
        ("DETACH other", false, false),
    ];

    #[test]
    fn import_runs_the_statements_that_shape_the_tables() {
        let setup: Vec<_> = SETUP.iter().map(|case| case.0.to_owned()).collect();
        let on_sqlite = SETUP.iter().filter(|case| case.1).map(|case| case.0);
        let on_postgres = SETUP.iter().filter(|case| case.2).map(|case| case.0);
        assert_eq!(statements(&setup, Dialect::Sqlite), Ok(on_sqlite.collect()));
        assert_eq!(
            statements(&setup, Dialect::Postgres),
            Ok(on_postgres.collect())
        );
    }

    #[test]
    fn setup_that_would_end_the_import_is_refused() {
        for sql in [
            "ROLLBACK",
            "ABORT",
            "PREPARE TRANSACTION 'a'",
            "COMMIT PREPARED 'a'",
            "BEGIN; CREATE TABLE a (id INT)",
        ] {
            for dialect in [Dialect::Sqlite, Dialect::Postgres] {
                let reason = statements(&[sql.to_owned()], dialect).unwrap_err();
                assert!(reason.contains(sql), "{reason}");
            }
        }
    }
}
