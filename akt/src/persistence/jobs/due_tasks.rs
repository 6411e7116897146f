//! The jobs whose work is stored as due records, which any node may claim.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join, select};

use super::{Job, JobProgress, expiry, generations};
use crate::actor::StoreError;
use crate::base::limits::{EXPIRY_CLAIM, EXPIRY_POLL_INTERVAL, STORE_PAGE};
use crate::dispatch::task;
use crate::persistence::journal::Journal;
use crate::persistence::journal::poll_timer::{PollTimer, time_until};
use crate::persistence::records::format::{EXPIRY_KIND, GENERATIONS_KIND};
use crate::persistence::store::{Claim, millis, unix_millis};
use crate::system::ActorSystem;

#[derive(Clone, Copy)]
enum Cleanup {
    Records,
    Entries,
}

struct DueTasks<'a> {
    cleanup: Cleanup,
    journal: &'a Journal,
    system: &'a ActorSystem,
    timer: PollTimer,
    /// The error of a task, and the end of the claim that hides it.
    failure: Option<(StoreError, u64)>,
}

impl Journal {
    /// Runs due tasks in the background until `system` terminates. Later calls do nothing.
    pub(crate) fn start_expiry(self: &Arc<Self>, system: &ActorSystem) {
        self.expiry.call_once(|| {
            let journal = Arc::clone(self);
            let runtime = system.runtime();
            let system = system.clone();
            task::spawn_on(runtime, async move {
                // A large collection takes long to delete, so it must not hold up the other tasks.
                let tasks = Box::pin(join(
                    run("expired-records", Cleanup::Records, &journal, &system),
                    run("cleared-collections", Cleanup::Entries, &journal, &system),
                ));
                select(pin!(system.terminated()), tasks).await;
            });
        });
    }
}

async fn run(name: &'static str, cleanup: Cleanup, journal: &Journal, system: &ActorSystem) {
    let mut job = DueTasks {
        cleanup,
        journal,
        system,
        timer: PollTimer::default(),
        failure: None,
    };
    let progress = journal.jobs.start(name, "");
    // A starting node has more urgent work for the store.
    progress.idle(job.wait(Duration::ZERO)).await;
    super::run(job, progress).await;
}

impl DueTasks<'_> {
    async fn wait(&mut self, next_task: Duration) {
        self.timer
            .wait(self.journal, EXPIRY_POLL_INTERVAL, next_task)
            .await;
    }
}

impl Job for DueTasks<'_> {
    /// A failed task stays in the store, and is claimed again.
    async fn step(&mut self, progress: &JobProgress) -> Result<(), StoreError> {
        let journal = self.journal;
        let now = unix_millis(self.system.wall_time());
        let connection = journal.connect().await?;
        let owners = match self.cleanup {
            Cleanup::Records => EXPIRY_KIND,
            Cleanup::Entries => GENERATIONS_KIND,
        };
        let until = now + millis(EXPIRY_CLAIM);
        let claim = Claim::new(owners, now, until, STORE_PAGE);
        let claimed = journal.poll_claim(journal.poll_slack(), claim).await?;

        let mut kinds = claimed.keys;
        kinds.sort();
        kinds.dedup();
        self.failure
            .take_if(|(_, hidden_until)| *hidden_until <= now);
        for kind in kinds {
            let result = match self.cleanup {
                Cleanup::Records => expiry::run_due(&*connection.store, kind, now, progress).await,
                // Only names matter here, and they are not encrypted.
                Cleanup::Entries => {
                    generations::run_due(&*connection.unencrypted, kind, progress).await
                }
            };
            // One kind must not hold up the others.
            if let Err(error) = result {
                self.failure = Some((error, until));
            }
        }
        if let Some((error, _)) = &self.failure {
            return Err(error.clone());
        }
        progress
            .idle(self.wait(time_until(claimed.next, now)))
            .await;
        Ok(())
    }
}
