//! Keeps the [`Routes`] of a sharded collection current.
//!
//! A router does not report a shard that has stopped replying, so slow operations make the monitor probe
//! all shards. It has its own connections, and the router enforces its time limits, so that a busy
//! client does not look like a failed shard.
//!
//! A two-phase commit with a failed shard also blocks the readers of its documents on the other shards.
//! During an outage, the monitor therefore tests the documents that slow operations need.

use std::collections::BTreeSet;
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join, join_all, join3};
use mongodb::bson::{Document, Timestamp, doc};
use mongodb::{Collection, Database};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep_until, timeout};

use crate::error::{code, is_expired};
use crate::layout::{self, int};
use crate::needs::Needs;
use crate::operation::spawn;
use crate::routing::{Routes, ShardKey, UNSHARDED, read_ranges};
use crate::setup::Deployment;

const REFRESH_INTERVAL: Duration = Duration::from_secs(10);

/// A busy cluster is probed all the time, so probes must add little load.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// The probe of a shard's majority makes it write, and so runs less often.
const MAJORITY_INTERVAL: Duration = Duration::from_secs(5);

/// If no shard replies within this time, the cause is general load, and none is marked as down.
const PROMPT_REPLY: Duration = Duration::from_millis(500);

/// Well below akt's `STORE_SILENCE`, after which a node counts as cut off from its store.
const REPLY_TIMEOUT: Duration = Duration::from_millis(1500);

/// Longer, because a large transaction delays replication.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(4);

/// A document counts as locked if it cannot be read for this long, although its shard replies quickly.
const LOCK_TIMEOUT: Duration = Duration::from_millis(250);

/// The IDs per read, in each pass of the search for locked documents. Most searches end after one read.
const LOCK_READ_SIZES: [usize; 3] = [256, 16, 1];

/// The most groups of IDs that a search reads at once.
const LOCK_READS: usize = 16;

#[derive(PartialEq, Eq)]
enum Reply {
    Prompt,
    Slow,
    Failed,
}

/// Dropping it stops its task.
pub(crate) struct Monitor {
    state: Arc<State>,
    /// A replica set needs none.
    task: Option<AbortHandle>,
}

struct State {
    database: Database,
    collection: Collection<Document>,
    routes: Mutex<Arc<Routes>>,
    slow: Notify,
    /// The IDs to test for locks.
    suspects: Mutex<BTreeSet<String>>,
    suspected: Notify,
}

impl Monitor {
    pub(crate) async fn start(
        deployment: &Deployment,
        collection: &str,
        key: ShardKey,
    ) -> Arc<Self> {
        let database = deployment
            .monitor_client
            .database(deployment.database.name());
        let state = Arc::new(State {
            collection: database.collection(collection),
            database,
            routes: Mutex::default(),
            slow: Notify::new(),
            suspects: Mutex::default(),
            suspected: Notify::new(),
        });
        let mut task = None;
        if deployment.is_sharded {
            state.update(|routes| *routes = Routes::assumed(key));
            state.refresh().await;
            task = Some(spawn(Box::pin(Arc::clone(&state).watch())).abort_handle());
        }
        Arc::new(Self { state, task })
    }

    pub(crate) fn routes(&self) -> Arc<Routes> {
        self.state.routes()
    }

    pub(crate) fn report_slow(&self, needs: &Needs) {
        self.state.slow.notify_one();
        if self.routes().has_outage() {
            self.state.suspects.lock().extend(needs.documents());
            self.state.suspected.notify_one();
        }
    }

    /// Updates [`Routes::locked`] for `ids`, if a shard is down.
    pub(crate) async fn test_locks(&self, ids: BTreeSet<String>) {
        Box::pin(self.state.test_locks(ids)).await;
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        if let Some(task) = &self.task {
            task.abort();
        }
    }
}

impl State {
    fn routes(&self) -> Arc<Routes> {
        Arc::clone(&self.routes.lock())
    }

    fn update(&self, change: impl FnOnce(&mut Routes)) {
        change(Arc::make_mut(&mut self.routes.lock()));
    }

    async fn watch(self: Arc<Self>) {
        join3(
            self.watch_ranges(),
            self.watch_shards(),
            self.watch_suspects(),
        )
        .await;
    }

    async fn watch_ranges(&self) {
        loop {
            sleep_until(Instant::now() + REFRESH_INTERVAL).await;
            self.refresh().await;
        }
    }

    async fn refresh(&self) {
        match Box::pin(read_ranges(&self.collection)).await {
            Ok(ranges) => self.update(|routes| routes.ranges = ranges),
            Err(error) => {
                tracing::debug!(error = %error.kind, "failed to read the ranges of the shards");
            }
        }
    }

    async fn watch_shards(&self) {
        let mut next_majority = Instant::now();
        loop {
            if !self.routes().has_outage() {
                self.slow.notified().await;
            }
            let needs_majority = Instant::now() >= next_majority;
            if needs_majority {
                next_majority = Instant::now() + MAJORITY_INTERVAL;
            }
            let locked = self.routes().locked.clone();
            join(self.probe_shards(needs_majority), self.test_locks(locked)).await;
            sleep_until(Instant::now() + PROBE_INTERVAL).await;
        }
    }

    async fn probe_shards(&self, needs_majority: bool) {
        let routes = self.routes();
        let samples = routes.samples();
        let mut probes = Vec::new();
        let is_strict = |shard: &str| needs_majority || routes.down.contains(shard);
        for (shard, id) in &samples {
            probes.push(self.probe(self.collection.name(), id, is_strict(shard)));
        }
        let unsharded = self.probe(layout::META, layout::META_ID, is_strict(UNSHARDED));
        let (replies, unsharded) = join(join_all(probes), unsharded).await;
        let mut down = BTreeSet::new();
        for (shard, reply) in samples.keys().zip(&replies) {
            if *reply == Reply::Failed {
                down.insert(shard.clone());
            }
        }
        if down.len() == samples.len() {
            // The cause may be the router, and there is no other work to protect.
            down.clear();
        } else if unsharded == Reply::Failed {
            down.insert(UNSHARDED.to_owned());
        }
        if !replies.contains(&Reply::Prompt) {
            down.retain(|shard| routes.down.contains(shard));
        }
        for shard in down.difference(&routes.down) {
            tracing::error!(%shard, "a MongoDB shard is not responding; operations that need it fail");
        }
        for shard in routes.down.difference(&down) {
            tracing::info!(%shard, "sending operations to a MongoDB shard again");
        }
        self.update(|routes| {
            if down.is_empty() {
                routes.locked.clear();
            }
            routes.down = down;
        });
    }

    async fn probe(&self, collection: &str, id: &str, needs_majority: bool) -> Reply {
        let fails = |level: &str, limit: Duration| {
            let database = self.database.clone();
            let find = doc! {
                "find": collection,
                "filter": { "_id": id },
                "readConcern": { "level": level },
                "maxTimeMS": int(limit.as_millis()),
            };
            async move {
                // An error without a code concerns the router.
                let result = database.run_command(find).await;
                result.is_err_and(|error| code(&error).is_some())
            }
        };
        // The short probe repeats, in case the shard stops during the long one.
        let mut majority = None;
        loop {
            let began = Instant::now();
            if fails("local", REPLY_TIMEOUT).await {
                return Reply::Failed;
            }
            let reply = if began.elapsed() < PROMPT_REPLY {
                Reply::Prompt
            } else {
                Reply::Slow
            };
            if !needs_majority {
                return reply;
            }
            let probe =
                majority.get_or_insert_with(|| spawn(fails("linearizable", MAJORITY_TIMEOUT)));
            match timeout(PROBE_INTERVAL, probe).await {
                Ok(Ok(true)) => return Reply::Failed,
                Ok(_) => return reply,
                Err(_) => {}
            }
        }
    }

    async fn watch_suspects(&self) {
        loop {
            self.suspected.notified().await;
            let suspects = take(&mut *self.suspects.lock());
            self.test_locks(&suspects - &self.routes().locked).await;
        }
    }

    async fn test_locks(&self, mut ids: BTreeSet<String>) {
        let routes = self.routes();
        // Only the store has transactions.
        if !routes.has_outage() || self.collection.name() != layout::DATA {
            return;
        }
        ids.retain(|id| routes.is_reachable(id));
        let mut locked = Vec::from_iter(ids.clone());
        for size in LOCK_READ_SIZES {
            for part in take(&mut locked).chunks(size * LOCK_READS) {
                let mut reads = Vec::new();
                for group in part.chunks(size) {
                    reads.push(self.keep_if_locked(group));
                }
                locked.extend(join_all(reads).await.concat());
            }
        }
        self.update(|routes| {
            routes.locked.retain(|id| !ids.contains(id));
            if routes.has_outage() {
                routes.locked.extend(locked);
            }
        });
    }

    /// Returns all `ids` if any is locked, and otherwise none.
    async fn keep_if_locked<'a>(&self, ids: &'a [String]) -> &'a [String] {
        let find = |concern: Document, limit: Duration| {
            let command = doc! {
                "find": layout::DATA,
                // This reads each document and returns none, because a kind is a string.
                "filter": { "_id": { "$in": ids }, "kind": false },
                "readConcern": concern,
                "maxTimeMS": int(limit.as_millis()),
            };
            self.database.run_command(command).into_future()
        };
        // Only a read with a time waits for prepared transactions.
        let time = Timestamp {
            time: 1,
            increment: 1,
        };
        let waiting = find(
            doc! { "level": "local", "afterClusterTime": time },
            LOCK_TIMEOUT,
        );
        let was_locked = ids.iter().any(|id| self.routes().locked.contains(id));
        let control = find(doc! { "level": "local" }, LOCK_TIMEOUT / 2);
        let is_locked = waiting.await.is_err_and(|error| is_expired(&error))
            && (was_locked || control.await.is_ok());
        if is_locked { ids } else { &[] }
    }
}
