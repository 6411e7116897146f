//! Repeats the steps of a background job, and waits after those that fail.

use std::time::Duration;

use super::progress::JobProgress;
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::limits::{STORE_RETRY, STORE_TIMEOUT};
use crate::base::time;
use crate::dispatch::task;

/// Work on a store that any host can continue, because its cursor is in that store.
pub(crate) trait Job: Send {
    /// Handles the next page, or [waits](JobProgress::idle) until there may be one.
    ///
    /// A step must be safe to repeat, and to drop at any `await`.
    fn step(
        &mut self,
        progress: &JobProgress,
    ) -> impl Future<Output = Result<(), StoreError>> + Send;

    /// Returns the longest wait after a failed step.
    fn max_retry_delay(&self) -> Duration {
        STORE_TIMEOUT
    }
}

/// Runs `job` until the future is dropped.
pub(crate) async fn run(mut job: impl Job, progress: JobProgress) {
    let backoff = Backoff::exponential(STORE_RETRY, job.max_retry_delay().max(STORE_RETRY));
    let mut delays = backoff.delays();
    loop {
        match Box::pin(job.step(&progress)).await {
            Ok(()) => {
                progress.succeed();
                delays.reset();
                task::yield_now().await;
            }
            Err(error) => {
                progress.fail(&error);
                time::sleep(delays.advance()).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;
    use crate::persistence::jobs::progress::{JobState, Jobs};
    use crate::persistence::store::unavailable;

    struct Flaky {
        failures: u32,
        pages: u32,
    }

    impl Job for Flaky {
        async fn step(&mut self, progress: &JobProgress) -> Result<(), StoreError> {
            if self.failures > 0 {
                self.failures -= 1;
                return Err(unavailable("a test's outage"));
            }
            if self.pages == 0 {
                progress.idle(pending::<()>()).await;
            }
            self.pages -= 1;
            progress.add(10);
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_failed_steps_are_delayed() {
        let jobs = Jobs::default();
        let state = |subject: &str| {
            let mut reports = jobs.reports().into_iter();
            let report = reports.find(|report| report.subject == subject).unwrap();
            (report.state, report.items)
        };
        let start = |subject, failures| {
            let job = Flaky { failures, pages: 3 };
            task::spawn(run(job, jobs.start("test", subject)))
        };
        let tasks = [start("healthy", 0), start("flaky", 3)];

        time::sleep(Duration::from_millis(1)).await;
        assert_eq!(state("healthy"), (JobState::Idle, 30));
        assert_eq!(state("flaky"), (JobState::Failing, 0));

        time::sleep(STORE_TIMEOUT).await;
        assert_eq!(state("flaky"), (JobState::Idle, 30));

        for task in tasks {
            task.abort();
            task.await.unwrap_err();
        }
        assert_eq!(state("healthy"), (JobState::Stopped, 30));
    }
}
