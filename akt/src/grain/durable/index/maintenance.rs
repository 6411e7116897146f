//! Decides when a host creates, builds and drops indexes.
//!
//! The store itself marks an index that misses a write, so no result of a query depends on these
//! decisions. A host therefore does not poll. It reads the state of an index when it starts, when the
//! hosts change, after a restore, and when a query or a claim finds the index incomplete.
//!
//! Hosts announce their indexes as markers, which route queries and decide when to rebuild or drop an index.

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::build::{Build, Step};
use super::proto::marker;
use super::{HostedIndex, IndexProblem, route, verify};
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::limits::STORE_RETRY;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::dispatch::task::{self, JoinHandle};
use crate::grain::handoff::{Coordinator, ViewEpoch};
use crate::grain::kind::Registration;
use crate::grain::service::Service;
use crate::persistence::jobs::{self, Job, JobProgress};
use crate::persistence::journal::Journal;
use crate::persistence::store::{IndexId, IndexState, bounded};
use crate::system::ActorSystem;

/// How long a start waits for its indexes.
const START_TIMEOUT: Duration = Duration::from_secs(3);

/// How long another node's build may make no progress before this node continues it.
const TAKEOVER_DELAY: Duration = Duration::from_secs(2);

/// The least time between two checks of an index that cannot be completed yet.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How often a blocked build is tried again without a query.
const BLOCKED_RETRY: Duration = Duration::from_mins(5);

/// How long after a change of the hosts unused indexes are dropped. A restart takes less.
const DROP_DELAY: Duration = Duration::from_mins(5);

/// How many values one statement deletes.
const DROP_PAGE: usize = 1000;

/// Beginning a build briefly blocks writers, and one outside the cluster may keep making the index stale.
const REBUILD_BACKOFF: Backoff = Backoff::exponential(STORE_RETRY, Duration::from_mins(1));

/// Creates the indexes and builds the small ones. What is left continues after the start.
pub(in crate::grain) async fn build_before_start(
    system: &ActorSystem,
    kinds: &[Arc<Registration>],
) -> Result<(), StoreError> {
    let indexes = HostedIndex::all(system, kinds);
    if indexes.is_empty() {
        return Ok(());
    }
    let attempt = Box::pin(async {
        let mut unfinished = VecDeque::new();
        for index in &indexes {
            if !index.create().await? {
                continue;
            }
            match index.stored().await?.map(|stored| stored.state) {
                Some(IndexState::Complete) => continue,
                Some(IndexState::Building) => {}
                Some(IndexState::Stale) | None => index.begin_build().await?,
            }
            unfinished.push_back(index);
        }
        // The builds take turns, so that a large kind does not delay a small one.
        while let Some(index) = unfinished.pop_front() {
            let stored = index.stored().await?;
            let Some(stored) = stored.filter(|it| it.state == IndexState::Building) else {
                continue;
            };
            let step = Box::pin(Build::resume(index, stored).advance(None)).await;
            if matches!(step, Ok(Step::Advanced)) {
                unfinished.push_back(index);
            }
            task::yield_now().await;
        }
        Ok::<_, StoreError>(())
    });
    let result = time::within(START_TIMEOUT, attempt).await;
    match result {
        Some(Err(error)) if !error.is_transient() => Err(error),
        _ => Ok(()),
    }
}

/// Waits until all indexes exist. A store refuses all claims before then.
///
/// No grain is served meanwhile, so an index that waits for a lock is left to its [`Maintainer`].
pub(in crate::grain) async fn created(service: &Service) -> Result<(), StoreError> {
    for index in &service.indexes {
        while let Err(error) = index.create().await {
            if error.is_locked() {
                break;
            }
            if !error.is_transient() {
                return Err(error);
            }
            time::sleep(STORE_RETRY).await;
        }
    }
    Ok(())
}

/// Serves queries, and starts the background tasks.
pub(in crate::grain) fn start(service: &Arc<Service>) -> Vec<JoinHandle<()>> {
    let cluster = &service.coordinator().cluster;
    let runtime = cluster.system().runtime();
    if let Some(remote) = cluster.remote() {
        route::serve(remote, Arc::downgrade(service));
    }
    let mut tasks = Vec::new();
    for index in &service.indexes {
        let maintainer = Maintainer {
            service: Arc::clone(service),
            index: Arc::clone(index),
            epoch: ViewEpoch::default(),
            builds: 0,
            next_build: time::now(),
            last_cursor: Bytes::new(),
            logged: Vec::new(),
            // An optional index runs no user code.
            needs_sample: !index.spec.is_optional,
        };
        tasks.push(task::spawn_on(runtime, maintainer.run()));
        if !index.spec.is_optional {
            let passes = verify::run(Arc::clone(service), Arc::clone(index));
            tasks.push(task::spawn_on(runtime, passes));
            let early = verify::run_after_mismatch(Arc::clone(service), Arc::clone(index));
            tasks.push(task::spawn_on(runtime, early));
        }
    }
    if service.hosts.values().any(|host| host.is_durable()) {
        tasks.push(task::spawn_on(
            runtime,
            drop_after_changes(Arc::clone(service)),
        ));
    }
    tasks
}

/// Keeps one index complete.
struct Maintainer {
    service: Arc<Service>,
    index: Arc<HostedIndex>,
    epoch: ViewEpoch,
    /// The number of builds that this node has begun in that epoch.
    builds: u32,
    next_build: Instant,
    last_cursor: Bytes,
    logged: Vec<IndexProblem>,
    needs_sample: bool,
}

impl Job for Maintainer {
    async fn step(&mut self, progress: &JobProgress) -> Result<(), StoreError> {
        if !self.index.create().await? {
            // The store has no indexes.
            progress.idle(pending::<()>()).await;
        }
        self.check(progress).await
    }
}

impl Maintainer {
    async fn run(self) {
        if self.index.verified().await.is_ok() {
            let subject = format!("{}.{}", self.index.id.kind, self.index.spec.name);
            let journal = Journal::of(&self.index.kind.system);
            jobs::run(self, journal.jobs.start("index-build", &subject)).await;
        }
    }

    /// Acts on the stored state of the index, and returns when that should be read again.
    async fn check(&mut self, progress: &JobProgress) -> Result<(), StoreError> {
        let index = Arc::clone(&self.index);
        let epoch = self.service.coordinator().view().epoch;
        if std::mem::replace(&mut self.epoch, epoch) != epoch {
            self.builds = 0;
            self.next_build = time::now();
        }
        let restores = index.kind.restores();
        let Some(stored) = index.stored().await? else {
            return self.begin_build().await;
        };
        match stored.state {
            IndexState::Complete => {
                self.logged.clear();
                index.completed.notify_waiters();
                if self.needs_sample {
                    return Box::pin(self.check_sample()).await;
                }
                progress.idle(self.triggered(restores)).await;
            }
            IndexState::Stale if index.is_maintained(self.service.coordinator()) => {
                self.begin_build().await?;
            }
            IndexState::Stale => {
                self.pause().await;
                progress.idle(self.triggered(restores)).await;
            }
            IndexState::Building => {
                let has_moved = self.last_cursor != stored.cursor;
                self.last_cursor = stored.cursor.clone();
                let build = Build::resume(&index, stored);
                if has_moved && build.is_run_elsewhere() {
                    progress.idle(time::sleep(TAKEOVER_DELAY)).await;
                } else if let Step::Blocked(problems) =
                    Box::pin(build.advance(Some(progress))).await?
                {
                    self.log(problems);
                    self.pause().await;
                    progress
                        .idle(time::within(BLOCKED_RETRY, self.triggered(restores)))
                        .await;
                }
            }
        }
        Ok(())
    }

    /// Runs once per start, so hosts with different code do not keep rebuilding the index.
    async fn check_sample(&mut self) -> Result<(), StoreError> {
        self.index.verify_sample().await?;
        self.needs_sample = false;
        Ok(())
    }

    async fn begin_build(&mut self) -> Result<(), StoreError> {
        let delay = self.next_build.saturating_duration_since(time::now());
        if !delay.is_zero() {
            // Another host may begin meanwhile, so the state is read again.
            time::within(delay, self.service.coordinator().changed(self.epoch)).await;
            return Ok(());
        }
        self.index.begin_build().await?;
        let delay = REBUILD_BACKOFF.delay(self.builds, self.index.builder);
        self.next_build = time::later(time::now(), delay);
        self.builds = self.builds.saturating_add(1);
        Ok(())
    }

    /// Keeps failing queries from causing one check each.
    async fn pause(&self) {
        time::within(
            CHECK_INTERVAL,
            self.service.coordinator().changed(self.epoch),
        )
        .await;
    }

    /// Waits for a change of the hosts, a restore, or a query or claim that finds the index incomplete.
    async fn triggered(&self, restores: u32) {
        tokio::select! {
            biased;
            () = self.service.coordinator().changed(self.epoch) => {}
            () = self.index.wanted.notified() => {}
            () = self.index.kind.restored(restores) => {}
        }
    }

    fn log(&mut self, problems: Vec<IndexProblem>) {
        let index = &self.index;
        for problem in problems.iter().filter(|it| !self.logged.contains(it)) {
            tracing::error!(kind = &*index.id.kind, index = index.spec.name, problem = %Sanitized(problem), "a grain blocks the build of an index; clear its value, or repair or purge it");
        }
        self.logged = problems;
    }
}

async fn drop_after_changes(service: Arc<Service>) {
    let coordinator = service.coordinator();
    loop {
        time::sleep(DROP_DELAY).await;
        let epoch = coordinator.view().epoch;
        match Box::pin(drop_unused(&service)).await {
            Ok(()) => {}
            Err(error) if error.is_transient() => continue,
            Err(error) => tracing::warn!(%error, "failed to drop unused indexes"),
        }
        coordinator.changed(epoch).await;
    }
}

/// A node that is cut off does not know which indexes the others use.
fn is_unused(coordinator: &Coordinator, index: &IndexId) -> bool {
    let is_cut_off = coordinator.view().is_withdrawn || coordinator.cluster.is_minority();
    !is_cut_off
        && coordinator
            .announcers(marker(&index.kind, &index.name))
            .is_empty()
}

/// Drops the indexes that no host declares, for the kinds of which this node is the first host.
async fn drop_unused(service: &Service) -> Result<(), StoreError> {
    let coordinator = service.coordinator();
    let journal = Journal::of(coordinator.cluster.system());
    let store = &*journal.connect().await?.store;
    for (kind, host) in &service.hosts {
        if !host.is_durable() || coordinator.announcers(*kind).first() != Some(&coordinator.me) {
            continue;
        }
        let indexes = match bounded(store.indexes(host.name())).await {
            Err(error) if error.unsupported_feature().is_some() => return Ok(()),
            indexes => indexes?,
        };
        for stored in indexes {
            let index = IndexId::new(host.name(), stored.name);
            while is_unused(coordinator, &index) {
                if bounded(store.drop_index(index.clone(), DROP_PAGE)).await? {
                    tracing::info!(
                        kind = host.name(),
                        index = &*index.name,
                        "unused index dropped"
                    );
                    break;
                }
                task::yield_now().await;
            }
        }
    }
    Ok(())
}
