//! Versions of `join_all` and `try_join_all` that are compiled once.
//!
//! Those of `futures-util` compile a queue of futures for each type of future, which takes about 25 kB in a debug
//! build. These box each future and its output, so use them where two allocations per future do not matter.

#![allow(dead_code, reason = "only some features use `try_join_all`")]

use std::future::Future;

use futures_core::future::BoxFuture;
use futures_util::{FutureExt, future};

use super::erased::{Erased, erase, restore};

/// Runs the futures concurrently, and returns their outputs in the same order.
pub(crate) fn join_all<'a, F>(futures: impl IntoIterator<Item = F>) -> BoxFuture<'a, Vec<F::Output>>
where
    F: Future<Output: Send + 'static> + Send + 'a,
{
    let mut erased = Vec::new();
    for future in futures {
        erased.push(future.map(erase).boxed());
    }
    join_erased(erased)
}

/// Like [`join_all`], but drops the other futures when it finds an error, and returns that.
pub(crate) fn try_join_all<'a, F, T, E>(
    futures: impl IntoIterator<Item = F>,
) -> BoxFuture<'a, Result<Vec<T>, E>>
where
    F: Future<Output = Result<T, E>> + Send + 'a,
    T: Send + 'static,
    E: Send + 'static,
{
    let mut erased = Vec::new();
    for future in futures {
        erased.push(future.map(erase_result).boxed());
    }
    try_join_erased(erased)
}

fn join_erased<T: 'static>(futures: Vec<BoxFuture<'_, Erased>>) -> BoxFuture<'_, Vec<T>> {
    future::join_all(futures).map(restore_all).boxed()
}

fn try_join_erased<T: 'static, E: 'static>(
    futures: Vec<BoxFuture<'_, Result<Erased, Erased>>>,
) -> BoxFuture<'_, Result<Vec<T>, E>> {
    let joined = future::try_join_all(futures);
    joined
        .map(|result| result.map(restore_all).map_err(restore))
        .boxed()
}

fn erase_result<T: Send + 'static, E: Send + 'static>(
    result: Result<T, E>,
) -> Result<Erased, Erased> {
    result.map(erase).map_err(erase)
}

fn restore_all<T: 'static>(erased: Vec<Erased>) -> Vec<T> {
    let mut outputs = Vec::with_capacity(erased.len());
    for output in erased {
        outputs.push(restore(output));
    }
    outputs
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{join_all, try_join_all};
    use crate::base::time::{now, sleep};

    #[tokio::test(start_paused = true)]
    async fn futures_run_concurrently_and_outputs_keep_their_order() {
        // `futures-util` uses another algorithm above 30 futures.
        for count in [0, 3, 100] {
            let start = now();
            let outputs = join_all((0..count).map(|number| async move {
                sleep(Duration::from_secs(count - number)).await;
                number
            }));
            assert_eq!(outputs.await, Vec::from_iter(0..count));
            assert_eq!((now() - start).as_secs(), count);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn error_does_not_wait_for_the_other_futures() {
        let below = |limit: u64| {
            try_join_all([9, 1, 5].map(|seconds| async move {
                sleep(Duration::from_secs(seconds)).await;
                (seconds < limit).then_some(seconds).ok_or(seconds)
            }))
        };
        assert_eq!(below(10).await, Ok(vec![9, 1, 5]));
        let start = now();
        assert_eq!(below(2).await, Err(5));
        assert_eq!((now() - start).as_secs(), 5);
    }
}
