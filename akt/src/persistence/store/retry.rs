//! Waits for a database server that is full, restarting or unreachable when a node starts.

use std::time::Duration;

use crate::base::backoff::Backoff;
use crate::base::time;

/// Long enough for other nodes to close the connections that they no longer need.
const RETRY_TIME: Duration = Duration::from_secs(30);

const BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(100), Duration::from_secs(2)).jitter(0.5);

/// Repeats `attempt` while `should_retry` accepts its error, for up to [`RETRY_TIME`].
pub(crate) async fn retry_at_start<T, E, F>(
    should_retry: impl Fn(&E) -> bool,
    attempt: impl Fn() -> F,
) -> Result<T, E>
where
    E: std::fmt::Display,
    F: Future<Output = Result<T, E>>,
{
    let deadline = time::now() + RETRY_TIME;
    let mut delays = None;
    loop {
        match Box::pin(attempt()).await {
            Err(error) if should_retry(&error) && time::now() < deadline => {
                if delays.is_none() {
                    tracing::warn!(%error, "cannot use the database yet; retrying for {RETRY_TIME:?}");
                }
            }
            result => return result,
        }
        time::sleep(delays.get_or_insert_with(|| BACKOFF.delays()).advance()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_accepted_errors_are_retried_until_the_deadline() {
        let began = time::now();
        let fail = || async { Err::<(), u8>(1) };
        assert_eq!(retry_at_start(|_: &u8| false, fail).await, Err(1));
        assert_eq!(time::now(), began);
        assert_eq!(retry_at_start(|_: &u8| true, fail).await, Err(1));
        assert!((RETRY_TIME..RETRY_TIME * 2).contains(&(time::now() - began)));
    }
}
