//! What each background job of a node has done, for the admin server's table `jobs`.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::actor::StoreError;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum JobState {
    Running,
    Idle,
    /// The latest step has failed.
    Failing,
    Stopped,
}

#[derive(Clone)]
pub(crate) struct JobReport {
    pub(crate) job: &'static str,
    /// The kind, index or projection. It is empty if the job covers the whole store.
    pub(crate) subject: String,
    pub(crate) state: JobState,
    /// The grains or cleanup tasks that this node has visited.
    pub(crate) items: u64,
    /// When this node last visited any.
    pub(crate) last_work: Option<Instant>,
    /// Whether the failures since the last success have been logged.
    is_logged: bool,
}

type SharedReport = Arc<Mutex<JobReport>>;

/// The jobs of one system. Its code declares them, which bounds their number.
#[derive(Default)]
pub(crate) struct Jobs(Mutex<BTreeMap<(&'static str, String), SharedReport>>);

impl Jobs {
    /// Lists a job as running. One that has run before keeps its count.
    pub(crate) fn start(&self, job: &'static str, subject: &str) -> JobProgress {
        let new = || {
            Arc::new(Mutex::new(JobReport {
                job,
                subject: subject.to_owned(),
                state: JobState::Running,
                items: 0,
                last_work: None,
                is_logged: false,
            }))
        };
        let mut jobs = self.0.lock();
        let report = jobs.entry((job, subject.to_owned())).or_insert_with(new);
        report.lock().state = JobState::Running;
        JobProgress(Arc::clone(report))
    }

    pub(crate) fn reports(&self) -> Vec<JobReport> {
        let jobs = self.0.lock();
        jobs.values().map(|report| report.lock().clone()).collect()
    }
}

/// A job's row. Dropping it marks the job as stopped, unless it has failed.
pub(crate) struct JobProgress(SharedReport);

impl JobProgress {
    /// Counts visited grains or cleanup tasks.
    pub(crate) fn add(&self, items: usize) {
        if items > 0 {
            let mut report = self.0.lock();
            report.items += items as u64;
            report.last_work = Some(time::now());
        }
    }

    /// Shows the job as idle during `wait`. A step calls this after its work, so it ends a series of failures.
    pub(crate) async fn idle<T>(&self, wait: impl Future<Output = T>) -> T {
        self.recover(JobState::Idle);
        let output = wait.await;
        self.recover(JobState::Running);
        output
    }

    pub(super) fn succeed(&self) {
        self.recover(JobState::Running);
    }

    pub(crate) fn fail(&self, error: &StoreError) {
        let mut report = self.0.lock();
        report.state = JobState::Failing;
        // An outage is reported elsewhere.
        if !error.is_transient() && !std::mem::replace(&mut report.is_logged, true) {
            let JobReport { job, subject, .. } = report.clone();
            drop(report);
            tracing::warn!(job, subject, error = %Sanitized(error), "a background job failed");
        }
    }

    fn recover(&self, state: JobState) {
        let mut report = self.0.lock();
        report.state = state;
        report.is_logged = false;
    }
}

impl Drop for JobProgress {
    fn drop(&mut self) {
        let mut report = self.0.lock();
        if report.state != JobState::Failing {
            report.state = JobState::Stopped;
        }
    }
}
