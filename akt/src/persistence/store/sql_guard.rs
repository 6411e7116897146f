//! Refuses users' SQL that would control its transaction, or change the connection beyond it.
//!
//! A statement shares its transaction with a projection's offsets, and its connection with other work.
//! The database reports a commit only once it has happened, and SQLite applies a `PRAGMA` while it
//! prepares it. So the text is checked first.
//!
//! The first words of a statement decide what it does. The databases refuse the rest themselves: a
//! text with several statements, and a procedure or a `DO` block that ends the transaction.
//!
//! The PostgreSQL store also restores the session after each transaction, since a function can change it unseen.
//! There, the check tells users that such a change would not last, which they would otherwise not notice.

#![allow(dead_code, reason = "projections and both databases are optional")]

use std::collections::BTreeSet;

use super::{SaveOutcome, Statement};

/// The rules by which a database finds comments and quoted text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Sqlite,
    Postgres,
}

const CONTROLS_TRANSACTION: &str = "akt begins and ends the transaction; remove the statement";
const CHANGES_CONNECTION: &str = "it would change a connection that other work shares";
const SETS_SESSION: &str = "a setting cannot outlast the transaction; use `SET LOCAL`";
const LOCKS_SESSION: &str = "a lock cannot outlast the transaction; use `pg_advisory_xact_lock`";

const TRANSACTION_COMMANDS: &[&str] = &[
    "abort",
    "begin",
    "commit",
    "end",
    "release",
    "rollback",
    "savepoint",
    "start",
];

const CONNECTION_COMMANDS: &[&str] = &[
    "attach",
    "deallocate",
    "detach",
    "discard",
    "listen",
    "load",
    "prepare",
    "reset",
    "unlisten",
];

const SESSION_LOCKS: &[&str] = &[
    "pg_advisory_lock",
    "pg_advisory_lock_shared",
    "pg_try_advisory_lock",
    "pg_try_advisory_lock_shared",
];

/// The pragmas that may have an argument. They only read, or their effect is part of the transaction.
/// SQLite ignores `foreign_keys` in a transaction.
const HARMLESS_PRAGMAS: &[&str] = &[
    "application_id",
    "defer_foreign_keys",
    "foreign_key_check",
    "foreign_key_list",
    "foreign_keys",
    "index_info",
    "index_list",
    "index_xinfo",
    "integrity_check",
    "optimize",
    "quick_check",
    "table_info",
    "table_list",
    "table_xinfo",
    "user_version",
];

/// Returns the rejection of the first statement that must not run. A batch repeats a few texts, and
/// each is read only once.
pub(crate) fn find_refused(statements: &[Statement], dialect: Dialect) -> Option<SaveOutcome> {
    let mut checked = BTreeSet::new();
    for (statement, Statement { sql, .. }) in statements.iter().enumerate() {
        if checked.insert((sql.as_ptr(), sql.len()))
            && let Err(reason) = check(sql, dialect)
        {
            return Some(SaveOutcome::Rejected { statement, reason });
        }
    }
    None
}

/// Fails if `sql` must not run on any database.
pub(crate) fn check_for_any_dialect(sql: &str) -> Result<(), String> {
    check(sql, Dialect::Sqlite).or_else(|_| check(sql, Dialect::Postgres))
}

/// Fails with the reason if `sql` must not run.
pub(crate) fn check(sql: &str, dialect: Dialect) -> Result<(), String> {
    let lowercase = sql.to_ascii_lowercase();
    let tokens = tokens(&lowercase, dialect);
    let commands = tokens.split(|token| *token == ";");
    for (index, command) in commands.filter(|it| !it.is_empty()).enumerate() {
        // This closes the body of a trigger or a function. As a second statement, it would not run.
        if index > 0 && command == ["end"] {
            continue;
        }
        if let Some(reason) = command_fault(command).or_else(|| call_fault(command)) {
            return Err(format!("`{}` is not allowed: {reason}", sql.trim()));
        }
    }
    Ok(())
}

fn command_fault(command: &[&str]) -> Option<&'static str> {
    match command {
        ["explain", "query", "plan", rest @ ..] | ["explain", rest @ ..] => match rest {
            ["pragma", pragma @ ..] => pragma_fault(pragma),
            _ => None,
        },
        ["pragma", pragma @ ..] => pragma_fault(pragma),
        ["prepare" | "set", "transaction", ..] => Some(CONTROLS_TRANSACTION),
        // `SET local.name` sets a custom parameter for the session.
        ["set", "local" | "constraints", next, ..] if *next != "." => None,
        ["set", ..] => Some(SETS_SESSION),
        ["declare", rest @ ..] => {
            let mut options = rest.windows(2).take_while(|it| it.first() != Some(&"for"));
            let outlasts = options.any(|pair| pair == ["with", "hold"]);
            outlasts.then_some(CHANGES_CONNECTION)
        }
        [first, ..] if TRANSACTION_COMMANDS.contains(first) => Some(CONTROLS_TRANSACTION),
        [first, ..] if CONNECTION_COMMANDS.contains(first) => Some(CHANGES_CONNECTION),
        _ => None,
    }
}

fn pragma_fault(pragma: &[&str]) -> Option<&'static str> {
    let ([_, ".", unqualified @ ..] | unqualified) = pragma;
    let is_harmless = match unqualified {
        [name] => !name.contains("wal_checkpoint"),
        [name, ..] => HARMLESS_PRAGMAS.contains(name),
        [] => true,
    };
    (!is_harmless).then_some(CHANGES_CONNECTION)
}

/// Finds a call of one of PostgreSQL's functions that change the session.
fn call_fault(mut tokens: &[&str]) -> Option<&'static str> {
    while let [name, rest @ ..] = tokens {
        if let ["(", arguments @ ..] = rest {
            if SESSION_LOCKS.contains(name) {
                return Some(LOCKS_SESSION);
            }
            if *name == "set_config" && last_of_arguments(arguments) == Some("false") {
                return Some(SETS_SESSION);
            }
        }
        tokens = rest;
    }
    None
}

/// Returns the token before the parenthesis that closes a call.
fn last_of_arguments<'a>(arguments: &[&'a str]) -> Option<&'a str> {
    let mut depth = 0_usize;
    let mut last = None;
    for &token in arguments {
        match token {
            ")" if depth == 0 => break,
            ")" => depth -= 1,
            "(" => depth += 1,
            _ => {}
        }
        last = Some(token);
    }
    last
}

/// Returns the words, the quoted texts with their quotes, and the other characters of `sql`.
pub(crate) fn tokens(mut sql: &str, dialect: Dialect) -> Vec<&str> {
    let mut tokens = Vec::new();
    loop {
        // SQLite takes a byte order mark for a space.
        sql = sql.trim_start_matches([' ', '\t', '\n', '\x0b', '\x0c', '\r', '\u{feff}']);
        if sql.is_empty() {
            return tokens;
        }
        if let Some(rest) = skip_comment(sql, dialect) {
            sql = rest;
            continue;
        }
        let rest = skip_token(sql, dialect);
        tokens.extend(sql.get(..sql.len() - rest.len()));
        sql = rest;
    }
}

/// Returns `None` unless `sql` starts with a comment.
fn skip_comment(sql: &str, dialect: Dialect) -> Option<&str> {
    let is_postgres = dialect == Dialect::Postgres;
    if sql.starts_with("--") {
        let ends_line = |char| char == '\n' || (is_postgres && char == '\r');
        return Some(sql.split_once(ends_line).map_or("", |(_, rest)| rest));
    }

    let mut rest = sql.strip_prefix("/*")?;
    let mut depth = 1_usize;
    while depth > 0 && !rest.is_empty() {
        if let Some(after) = rest.strip_prefix("*/") {
            depth -= 1;
            rest = after;
        } else if is_postgres && let Some(after) = rest.strip_prefix("/*") {
            depth += 1;
            rest = after;
        } else {
            rest = skip_char(rest);
        }
    }
    Some(rest)
}

/// Skips at least one character. A doubled quote ends one token and starts the next.
fn skip_token(sql: &str, dialect: Dialect) -> &str {
    let rest = skip_char(sql);
    match (sql.chars().next(), dialect) {
        (Some('\''), _) => skip_past(rest, "'"),
        (Some('"'), _) => skip_past(rest, "\""),
        (Some('`'), Dialect::Sqlite) => skip_past(rest, "`"),
        (Some('['), Dialect::Sqlite) => skip_past(rest, "]"),
        (Some('e'), Dialect::Postgres) if rest.starts_with('\'') => skip_escaped(skip_char(rest)),
        (Some('$'), Dialect::Postgres) => {
            let after_tag = rest.trim_start_matches(|char| char != '$' && is_in_word(char));
            let Some(body) = after_tag.strip_prefix('$') else {
                return after_tag;
            };
            skip_past(body, sql.strip_suffix(body).unwrap_or(sql))
        }
        (Some(first), _) if is_in_word(first) => rest.trim_start_matches(is_in_word),
        _ => rest,
    }
}

/// Skips the rest of a string in which a backslash escapes the next character.
fn skip_escaped(text: &str) -> &str {
    let mut chars = text.chars();
    while let Some(char) = chars.next() {
        if char == '\\' || (char == '\'' && chars.as_str().starts_with('\'')) {
            chars.next();
        } else if char == '\'' {
            break;
        }
    }
    chars.as_str()
}

fn is_in_word(char: char) -> bool {
    char.is_ascii_alphanumeric() || matches!(char, '_' | '$') || !char.is_ascii()
}

fn skip_char(text: &str) -> &str {
    let mut chars = text.chars();
    chars.next();
    chars.as_str()
}

fn skip_past<'a>(text: &'a str, end: &str) -> &'a str {
    text.split_once(end).map_or("", |(_, rest)| rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each text, and whether SQLite and PostgreSQL may get it.
    const CASES: &[(&str, bool, bool)] = &[
        ("COMMIT", false, false),
        (" ; -- a\n/* b */\u{feff}\x0cRollBack;", false, false),
        ("END", false, false),
        ("ABORT", false, false),
        ("BEGIN", false, false),
        ("START TRANSACTION", false, false),
        ("COMMIT AND CHAIN", false, false),
        ("PREPARE TRANSACTION 'a'", false, false),
        ("SAVEPOINT a", false, false),
        ("RELEASE\"a\"", false, false),
        ("SELECT 1; COMMIT", false, false),
        ("SET TRANSACTION READ ONLY", false, false),
        ("SET search_path = a", false, false),
        ("SET SESSION ROLE a", false, false),
        ("SET local.a = 1", false, false),
        ("RESET ALL", false, false),
        ("DEALLOCATE ALL", false, false),
        ("LISTEN a", false, false),
        ("DECLARE a CURSOR WITH HOLD FOR SELECT 1", false, false),
        ("SELECT set_config('a', f(1), FALSE)", false, false),
        ("SELECT pg_catalog.pg_advisory_lock (1)", false, false),
        ("ATTACH 'a' AS a", false, false),
        ("PRAGMA main.synchronous(0)", false, false),
        ("PRAGMA \"query_only\" = 0", false, false),
        ("PRAGMA wal_checkpoint", false, false),
        ("EXPLAIN QUERY PLAN PRAGMA query_only = 0", false, false),
        ("SELECT 1; PRAGMA query_only = 0", false, false),
        ("/* /* */ COMMIT -- */ SELECT 1", false, true),
        ("/* /* */ SELECT 1 -- */ COMMIT", true, false),
        ("-- a\rCOMMIT", true, false),
        ("SELECT [a;commit], `a;commit`", true, false),
        ("SELECT E'a''\\';commit'", false, true),
        ("DO $a$ BEGIN NULL; BEGIN $$; END; END $a$", false, true),
        ("", true, true),
        ("SET LOCAL work_mem = '1MB'", true, true),
        ("SET CONSTRAINTS ALL DEFERRED", true, true),
        ("UPDATE a\nSET commit = $1, release = $2;", true, true),
        ("SELECT 'é'';commit', \";end\" -- ;commit", true, true),
        ("SELECT set_config('a', f(false), true)", true, true),
        ("SELECT pg_advisory_xact_lock(1)", true, true),
        ("DECLARE a CURSOR FOR WITH hold AS (TABLE b)", true, true),
        ("CREATE TRIGGER a BEGIN SELECT 1; END;", true, true),
        ("INSERT OR ROLLBACK INTO a VALUES (1)", true, true),
        ("PRAGMA defer_foreign_keys = ON", true, true),
        ("PRAGMA main.table_info(a)", true, true),
        ("PRAGMA journal_mode;", true, true),
    ];

    #[test]
    fn only_statements_that_leave_the_transaction_are_refused() {
        for &(sql, on_sqlite, on_postgres) in CASES {
            assert_eq!(check(sql, Dialect::Sqlite).is_ok(), on_sqlite, "{sql}");
            assert_eq!(check(sql, Dialect::Postgres).is_ok(), on_postgres, "{sql}");
            let on_either = on_sqlite || on_postgres;
            assert_eq!(check_for_any_dialect(sql).is_ok(), on_either, "{sql}");
        }
    }
}
