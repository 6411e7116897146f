//! Finds new hosts for relocatable actors. Runs on the control log's leader.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;

use super::host::HostActor;
use super::{Directory, Placement};
use crate::actor::meter::Measure;
use crate::base::backoff::Backoff;
use crate::base::ordered::OrderedMap;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::dispatch::task::TaskHandle;

/// The number of actors that are started at a time.
const CONCURRENCY: usize = 64;
const FIRST_DELAY: Duration = Duration::from_millis(100);
const BACKOFF: Backoff = Backoff::exponential(FIRST_DELAY, Duration::from_secs(10));

pub(in crate::grain) async fn relocate(directory: Arc<Directory>) {
    let directory = &directory;
    let slots = &Arc::new(Semaphore::new(CONCURRENCY));
    directory
        .coordinator()
        .cluster
        .control()
        .while_leading(|mut applied| async move {
            // Each name has its own task, so one that keeps failing does not delay the others.
            let mut tasks = OrderedMap::<String, TaskHandle>::new();
            loop {
                tasks.retain(|_, task| !task.is_over());
                let watcher = applied.clone();
                {
                    let state = &applied.borrow_and_update().state;
                    for name in state
                        .catalog
                        .names
                        .keys()
                        .filter(|name| state.host(name).is_none())
                    {
                        tasks.entry(name.clone()).or_insert_with(|| {
                            let watcher = watcher.clone();
                            let name = name.clone();
                            let orphan = move || {
                                let state = &watcher.borrow().state;
                                let spec = state
                                    .catalog
                                    .names
                                    .get(&name)
                                    .filter(|_| state.host(&name).is_none())?;
                                Some(HostActor {
                                    name: name.clone(),
                                    spec: spec.clone(),
                                    is_relocation: true,
                                })
                            };
                            TaskHandle::new(&task::spawn(find_host(
                                Arc::clone(directory),
                                Arc::clone(slots),
                                orphan,
                            )))
                        });
                    }
                }
                time::sleep(FIRST_DELAY / 10).await;
                if time::within(FIRST_DELAY * 10, applied.changed())
                    .await
                    .is_some_and(|changed| changed.is_err())
                {
                    return;
                }
            }
        })
        .await;
}

async fn find_host(
    directory: Arc<Directory>,
    slots: Arc<Semaphore>,
    orphan: impl Fn() -> Option<HostActor>,
) {
    let mut delays = BACKOFF.delays();
    while let Ok(slot) = slots.acquire().await
        && let Some(request) = orphan()
    {
        let name = request.name.clone();
        let epoch = directory.coordinator().view().epoch;
        let nodes = directory
            .rank(&request.spec, &name, Placement::RoundRobin)
            .await;
        let placed = directory.place(nodes, request).await;
        let outcome = if placed.is_ok() { "ok" } else { "failed" };
        let system = directory.coordinator().cluster.system();
        system.count(Measure::RELOCATION, outcome, 1);
        let Err(error) = placed else {
            return;
        };
        drop(slot);
        if delays.attempts() > 0 {
            tracing::warn!(name, error = %Sanitized(&error), "failed to relocate an actor; retrying");
        }
        time::within(delays.advance(), directory.coordinator().changed(epoch)).await;
    }
}
