//! Converts the driver's errors, and decides whether a failed operation may have committed.

use std::error::Error as _;
use std::fmt::Display;

use akt::persistence::{StoreError, StoreErrorKind};
use mongodb::error::{Error, ErrorKind, WriteFailure};

pub(crate) const DUPLICATE_KEY: i32 = 11000;
pub(crate) const UNAUTHORIZED: i32 = 13;
pub(crate) const TIME_EXPIRED: i32 = 50;
pub(crate) const NAMESPACE_NOT_FOUND: i32 = 26;
const BAD_VALUE: i32 = 2;
const MECHANISM_UNAVAILABLE: i32 = 334;
/// Atlas refuses a wrong password with this code.
const ATLAS_ERROR: i32 = 8000;
const AUTHENTICATION_FAILED: i32 = 18;
const INVALID_NAMESPACE: i32 = 73;
const TRANSACTION_TOO_LARGE: i32 = 388;
const DOCUMENT_TOO_LARGE: i32 = 10334;
const UPDATED_DOCUMENT_TOO_LARGE: i32 = 17419;

pub(crate) const ONE_SHARD: &str = "the URL names one shard, which has only a part of the data; list the cluster's routers instead";

pub(crate) fn invalid(detail: impl Display) -> StoreError {
    StoreError::new(StoreErrorKind::Config, detail)
}

pub(crate) fn unavailable(detail: impl Display) -> StoreError {
    StoreError::new(StoreErrorKind::Unavailable, detail)
}

pub(crate) fn corrupt(field: &str) -> StoreError {
    let detail = format!("the field `{field}` of a MongoDB document is missing or invalid");
    StoreError::new(StoreErrorKind::Corrupt, detail)
}

/// Returns the server's error code.
pub(crate) fn code(error: &Error) -> Option<i32> {
    match &*error.kind {
        ErrorKind::Command(error) => Some(error.code),
        ErrorKind::Write(WriteFailure::WriteError(error)) => Some(error.code),
        ErrorKind::BulkWrite(error) => error.write_errors.values().next().map(|error| error.code),
        ErrorKind::InsertMany(error) => Some(error.write_errors.as_ref()?.first()?.code),
        _ => None,
    }
}

/// Returns `true` if a command has exceeded its `maxTimeMS`.
pub(crate) fn is_expired(error: &Error) -> bool {
    code(error) == Some(TIME_EXPIRED)
}

/// Returns `true` if a query's hint names no index. The server has no separate code for that.
pub(crate) fn is_missing_index(error: &Error) -> bool {
    matches!(&*error.kind, ErrorKind::Command(error) if error.code == BAD_VALUE && error.message.contains("hint"))
}

/// The driver reports any error of the server during a SASL exchange as failed authentication.
fn is_interrupted_authentication(error: &Error) -> bool {
    const REFUSALS: [i32; 5] = [
        AUTHENTICATION_FAILED,
        UNAUTHORIZED,
        BAD_VALUE,
        MECHANISM_UNAVAILABLE,
        ATLAS_ERROR,
    ];
    let reply = error
        .source()
        .and_then(|source| source.downcast_ref::<Box<Error>>());
    reply
        .and_then(|reply| code(reply))
        .is_some_and(|code| !REFUSALS.contains(&code))
}

/// Returns the driver's error that `error` was converted from.
pub(crate) fn cause(error: &StoreError) -> Option<&Error> {
    error.source()?.downcast_ref()
}

/// Converts the error of a read, or of an operation in a transaction that will not commit.
pub(crate) fn read_error(error: Error) -> StoreError {
    convert(
        refusal(&error).unwrap_or(StoreErrorKind::Unavailable),
        error,
    )
}

/// Converts the error of a write outside a transaction, or of a commit.
///
/// The driver retries such a write once, so even a refusal may follow an attempt that was applied.
pub(crate) fn write_error(error: Error) -> StoreError {
    convert(StoreErrorKind::OutcomeUnknown, error)
}

/// Returns the kind of an error that a retry would repeat.
fn refusal(error: &Error) -> Option<StoreErrorKind> {
    match &*error.kind {
        ErrorKind::Authentication { .. } if is_interrupted_authentication(error) => None,
        ErrorKind::Authentication { .. }
        | ErrorKind::InvalidArgument { .. }
        | ErrorKind::InvalidTlsConfig { .. }
        | ErrorKind::IncompatibleServer { .. }
        | ErrorKind::Shutdown => Some(StoreErrorKind::Config),
        _ => match code(error)? {
            UNAUTHORIZED | AUTHENTICATION_FAILED | INVALID_NAMESPACE => {
                Some(StoreErrorKind::Config)
            }
            TRANSACTION_TOO_LARGE | DOCUMENT_TOO_LARGE | UPDATED_DOCUMENT_TOO_LARGE => {
                Some(StoreErrorKind::Rejected)
            }
            _ => None,
        },
    }
}

fn convert(kind: StoreErrorKind, error: Error) -> StoreError {
    // Only `ShardWatch` shuts a client down.
    if matches!(*error.kind, ErrorKind::Shutdown) {
        return StoreError::new(kind, ONE_SHARD).with_source(error);
    }
    // The error's own text includes the server's whole reply.
    StoreError::new(kind, &error.kind).with_source(error)
}
