//! Connects to any one of a service's servers.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use crate::base::rng::Rng;
use crate::base::time;
use crate::cluster::discovery::DiscoveryError;
use crate::integration::provider::Result;

/// How long one server may take to accept a client. It is below the timeouts of the callers, which
/// would otherwise hide the errors of the other servers.
#[cfg(any(feature = "etcd", feature = "nats"))]
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The time between the starts of two attempts. A healthy server usually gets the only connection.
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the first attempt that succeeds, or else an error that has the cause of each failure.
///
/// The attempts overlap, so a silent server delays no other. Their order is random, so a
/// client does not keep returning to a server that accepts connections but cannot serve them.
pub(crate) async fn connect_to_any<C>(
    mut attempts: Vec<impl Future<Output = Result<C>>>,
) -> Result<C> {
    let mut rng = Rng::fresh();
    attempts.sort_by_cached_key(|_| rng.next_u64());

    let mut running = FuturesUnordered::new();
    for (turn, attempt) in (0..).zip(attempts) {
        running.push(async move {
            if turn > 0 {
                time::sleep(ATTEMPT_INTERVAL * turn).await;
            }
            attempt.await
        });
    }

    let mut errors = Vec::new();
    while let Some(result) = running.next().await {
        match result {
            Ok(connection) => return Ok(connection),
            Err(error) => errors.push(error),
        }
    }
    Err(combine(errors))
}

/// A server that is down says nothing about the settings or the credentials, so another one's
/// refusal decides the variant.
fn combine(errors: Vec<DiscoveryError>) -> DiscoveryError {
    let mut variant: fn(String) -> DiscoveryError = DiscoveryError::unavailable;
    let mut causes = Vec::new();
    for error in errors {
        match error {
            DiscoveryError::Config(_) => variant = DiscoveryError::config,
            DiscoveryError::Denied(_) => variant = DiscoveryError::denied,
            DiscoveryError::Unavailable(_) => {}
        }
        causes.push(cause(error).to_string());
    }
    causes.sort();
    variant(causes.join("; "))
}

/// Returns the cause alone, for a client that is not a discovery provider.
pub(crate) fn cause(error: DiscoveryError) -> Box<dyn std::error::Error + Send + Sync> {
    let (DiscoveryError::Config(cause)
    | DiscoveryError::Denied(cause)
    | DiscoveryError::Unavailable(cause)) = error;
    cause
}
