//! Converts the driver's errors, and decides whether a failed statement may have committed.

use std::error::Error as _;
use std::fmt::Display;

use tokio_postgres::Error;
use tokio_postgres::error::Severity;

use crate::actor::{StoreError, StoreErrorKind};

pub(super) fn invalid(detail: impl Display) -> StoreError {
    StoreError::new(StoreErrorKind::Config, detail)
}

/// Returns `true` if the server, the database or the role has reached its connection limit.
pub(super) fn is_full(error: &StoreError) -> bool {
    error.sqlstate() == Some("53300")
}

/// Returns `true` if the server reports that it is full, starting or shutting down.
pub(super) fn is_not_ready(error: &StoreError) -> bool {
    is_full(error) || matches!(error.sqlstate(), Some("57P01" | "57P02" | "57P03"))
}

/// Explains the error of a query for `ctid` and `xmax`, if one is undefined or not supported.
pub(super) fn explain_system_columns(error: StoreError) -> StoreError {
    if !matches!(error.sqlstate(), Some("42703" | "0A000")) {
        return error;
    }
    invalid(format!(
        "the database lacks the system columns `ctid` and `xmax`: {}; use PostgreSQL 13 or later",
        error.detail()
    ))
}

pub(super) fn classify(error: Error) -> StoreError {
    let Some(reported) = error.as_db_error() else {
        return caused_by(
            StoreError::new(StoreErrorKind::OutcomeUnknown, describe(&error)),
            error,
        );
    };
    let code = reported.code().code();
    let kind = match (code.get(..2), reported.parsed_severity()) {
        // Another client of a pooler has left a prepared statement behind.
        _ if code == "42P05" => StoreErrorKind::Unavailable,
        // Authorization, an unknown database or schema, missing tables or privileges.
        (Some("28" | "3D" | "3F" | "42"), _) => StoreErrorKind::Config,
        // A proxy lost its connection, or reports that the outcome is unknown.
        (Some("08" | "40"), _) => StoreErrorKind::OutcomeUnknown,
        (_, Some(Severity::Error)) => StoreErrorKind::Unavailable,
        _ => StoreErrorKind::OutcomeUnknown,
    };
    // Only the text reaches callers on other nodes.
    let detail = format!("{} (SQLSTATE {code})", reported.message());
    caused_by(StoreError::new(kind, detail), error)
}

/// Adds the driver's error and its SQLSTATE to `error`.
pub(super) fn caused_by(error: StoreError, source: Error) -> StoreError {
    let sqlstate = source.code().map(|state| state.code().into());
    error.with_cause(Box::new(source), sqlstate)
}

pub(super) fn describe(error: &Error) -> String {
    error
        .source()
        .map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}
