//! The connection that the concurrent calls of a publisher share.

use std::fmt;
use std::sync::Arc;

use futures_util::future::{BoxFuture, Shared};
use futures_util::{FutureExt, TryFutureExt};
use parking_lot::Mutex;

use super::REQUEST_TIMEOUT;
use crate::base::time;
use crate::projection::{BoxError, PublishError};

type Attempt<C> = Arc<Shared<BoxFuture<'static, Result<Arc<C>, String>>>>;

/// Connects on first use, and again after each failure, so that new credentials are picked up.
pub(crate) struct Connection<C>(Mutex<Option<Attempt<C>>>);

/// Discards the connection unless the broker has responded, also when the call is canceled.
struct InUse<'a, C> {
    connection: &'a Connection<C>,
    attempt: Attempt<C>,
    has_responded: bool,
}

impl<C> Drop for InUse<'_, C> {
    fn drop(&mut self) {
        if !self.has_responded {
            let mut current = self.connection.0.lock();
            current.take_if(|current| Arc::ptr_eq(current, &self.attempt));
        }
    }
}

pub(crate) fn unavailable(error: impl Into<BoxError>) -> PublishError {
    PublishError::Unavailable(error.into())
}

/// Fails if the broker takes too long to complete `exchange`.
pub(crate) async fn in_time<F: Future>(exchange: F) -> Result<F::Output, BoxError> {
    let late = || format!("no response within {REQUEST_TIMEOUT:?}").into();
    time::within(REQUEST_TIMEOUT, exchange)
        .await
        .ok_or_else(late)
}

impl<C: Send + Sync + 'static> Connection<C> {
    pub(crate) fn new() -> Self {
        Self(Mutex::new(None))
    }

    /// Makes the next call connect again. Calls in progress keep their connection.
    #[cfg(feature = "kafka")]
    pub(crate) fn reset(&self) {
        self.0.lock().take();
    }

    pub(crate) async fn send<F: Future<Output = Result<(), PublishError>>>(
        &self,
        connect: impl FnOnce() -> BoxFuture<'static, Result<C, BoxError>>,
        send: impl FnOnce(Arc<C>) -> F,
    ) -> Result<(), PublishError> {
        let attempt = Arc::clone(self.0.lock().get_or_insert_with(|| {
            let connecting = connect()
                .map_ok(Arc::new)
                .map_err(|error| error.to_string());
            Arc::new(connecting.boxed().shared())
        }));
        let connected = Shared::clone(&attempt);
        let mut in_use = InUse {
            connection: self,
            attempt,
            has_responded: false,
        };
        let result = send(connected.await.map_err(unavailable)?).await;
        in_use.has_responded = !matches!(result, Err(PublishError::Unavailable(_)));
        result
    }
}

impl<C> fmt::Debug for Connection<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").finish_non_exhaustive()
    }
}
