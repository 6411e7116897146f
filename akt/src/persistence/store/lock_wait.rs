//! Lets a store give up on a locked row early, if its caller has other work to do meanwhile.
//!
//! This is only a hint. A store that does not see it waits for the lock, which delays the rest of a batch.

tokio::task_local! {
    static IN_BATCH: ();
}

/// Returns `true` if the caller retries an operation that fails because a row is locked.
#[cfg(feature = "postgres")]
pub(in crate::persistence) fn is_in_batch() -> bool {
    IN_BATCH.try_with(|()| ()).is_ok()
}

/// Makes `operation` fail at a locked row, instead of waiting on.
pub(in crate::persistence) fn as_batch<F: Future>(operation: F) -> impl Future<Output = F::Output> {
    IN_BATCH.scope((), operation)
}
