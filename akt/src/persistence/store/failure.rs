//! Turns a store that hangs or panics into an error.

use std::panic::AssertUnwindSafe;

use futures_util::FutureExt;

use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::STORE_TIMEOUT;
use crate::base::time;

/// Runs a store operation, turning a timeout or a panic into an error.
pub(crate) async fn bounded<T>(
    operation: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let detail = match time::within(STORE_TIMEOUT, AssertUnwindSafe(operation).catch_unwind()).await
    {
        Some(Ok(result)) => return result,
        Some(Err(_)) => "the store panicked".to_owned(),
        None => format!("no response within {STORE_TIMEOUT:?}"),
    };
    Err(StoreError::new(StoreErrorKind::OutcomeUnknown, detail))
}

pub(crate) fn unavailable(detail: impl std::fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Unavailable, detail)
}
