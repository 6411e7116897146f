//! The connection behind a store, and its reads of events.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use akt::persistence::StoreError;
use akt::persistence::store::STORE_BATCH_BYTES;
use akt::persistence::store::{
    EntityId, Event, PageLimit, Positions, Record, SLICES, SliceRange, StoreFuture,
};
use mongodb::bson::{Document, Timestamp, doc};
use mongodb::options::{DatabaseOptions, ReadConcern};
use mongodb::{Client, Collection, Database};
use parking_lot::Mutex;

use crate::error::read_error;
use crate::guards::Rounds;
use crate::layout::{self, int};
use crate::monitor::Monitor;
use crate::operation::SingleTask;
use crate::projections::Starts;
use crate::query::Query;
use crate::routing::{Routes, ShardKey};
use crate::setup::{self, Deployment};
use crate::shard_watch::ShardWatch;

/// Its futures must run to completion. See [`operation`](crate::operation).
#[derive(Clone)]
pub(crate) struct Backend {
    pub(crate) id: u64,
    pub(crate) is_sharded: bool,
    pub(crate) client: Client,
    pub(crate) database: Database,
    /// The collection [`layout::DATA`].
    pub(crate) data: Collection<Document>,
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    pub(crate) monitor: Arc<Monitor>,
    /// A lock for each slice. The server aborts a second writer of a counter instead of queuing it.
    pub(crate) appends: Vec<tokio::sync::Mutex<()>>,
    /// The time that reads must include: that of this client's latest transaction or read. On a
    /// sharded cluster, only reads of events and of changed heads count.
    pub(crate) last_seen: Mutex<Option<Timestamp>>,
    /// The heads that were last read, by kind.
    pub(crate) heads: Mutex<BTreeMap<String, Positions>>,
    /// Asks the shards to sync their journals.
    pub(crate) flush: SingleTask,
    /// Aborts the transactions that other nodes have abandoned.
    pub(crate) abort: SingleTask,
    index_repair: SingleTask,
    /// Is held while a build is made ready.
    pub(crate) readying: tokio::sync::Mutex<()>,
    pub(crate) next_guard: AtomicU64,
    pub(crate) rounds: Rounds,
    /// By kind.
    pub(crate) starts: Mutex<BTreeMap<String, Starts>>,
    /// Whether another host took records from the last claim over all slices.
    pub(crate) is_claim_contended: AtomicBool,
    _shard_watch: Option<Arc<ShardWatch>>,
}

impl Backend {
    pub(crate) async fn connect(url: &str) -> Result<Self, StoreError> {
        let deployment = Box::pin(Deployment::connect(url)).await?;
        let meta = Box::pin(setup::prepare(&deployment)).await?;
        crate::backup::require_complete(&meta)?;
        let monitor = Box::pin(Monitor::start(&deployment, layout::DATA, ShardKey::Ranged)).await;
        let store = Self::new(deployment, monitor, layout::number(&meta, "id")?);
        store.spawn_deletions();
        Ok(store)
    }

    pub(crate) fn routes(&self) -> Arc<Routes> {
        self.shared.monitor.routes()
    }

    pub(crate) fn start_index_repair(&self) {
        let data = self.data.clone();
        self.shared.index_repair.start(async move {
            if let Err(error) = setup::repair_indexes(&data).await {
                tracing::error!(%error, "failed to create the indexes of the MongoDB store");
            }
        });
    }

    fn new(deployment: Deployment, monitor: Arc<Monitor>, id: u64) -> Self {
        let shared = Shared {
            monitor,
            appends: (0..SLICES).map(|_| tokio::sync::Mutex::new(())).collect(),
            last_seen: Mutex::new(None),
            heads: Mutex::default(),
            flush: SingleTask::default(),
            abort: SingleTask::default(),
            index_repair: SingleTask::default(),
            readying: tokio::sync::Mutex::default(),
            next_guard: AtomicU64::new(getrandom::u64().unwrap_or(0)),
            rounds: Rounds::default(),
            starts: Mutex::default(),
            is_claim_contended: AtomicBool::new(false),
            _shard_watch: deployment.shard_watch,
        };
        let mut options = DatabaseOptions::default();
        options.read_concern = Some(ReadConcern::majority());
        let database = deployment
            .client
            .database_with_options(deployment.database.name(), options);
        Self {
            id,
            is_sharded: deployment.is_sharded,
            client: deployment.client,
            data: database.collection(layout::DATA),
            database,
            shared: Arc::new(shared),
        }
    }

    pub(crate) fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        Box::pin(async move {
            let hello = self
                .database
                .run_command(doc! { "hello": 1 })
                .await
                .map_err(read_error)?;
            let time = hello.get_datetime("localTime").ok();
            Ok(time.map(|time| time.timestamp_millis().cast_unsigned()))
        })
    }

    pub(crate) fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        let heads = Query::ids(
            ranges
                .iter()
                .map(|range| layout::head_id(kind, range.slice))
                .collect(),
        );
        Box::pin(async move {
            // A slice may span shards, and reading them at different times could skip a position.
            let mut snapshot = self.snapshot_after(heads).await?;
            let mut limit = PageLimit {
                count: limit,
                bytes: STORE_BATCH_BYTES,
            };
            let mut events = Vec::new();
            for range in ranges {
                let filter = doc! {
                    "_id": layout::starts_with(&layout::entities_prefix(kind, range.slice)),
                    "type": layout::EVENT,
                    "slice": int(range.slice),
                    "kind": kind,
                    "position": { "$gt": int(range.after), "$lte": int(range.to) },
                };
                let query = Query::new(layout::BY_POSITION, filter)
                    .sort(doc! { "position": 1 })
                    .page(limit);
                for document in self.fetch_at(&mut snapshot, query).await? {
                    let event = layout::event(&document)?;
                    limit.bytes = limit.bytes.saturating_sub(event.data.len());
                    events.push(event);
                }
            }
            Ok(events)
        })
    }

    pub(crate) fn due<'a>(
        &'a self,
        entity: &'a EntityId,
        now: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        let filter = crate::records::due_filter(entity, 0..=now);
        let query = Query::new(layout::BY_NAME, filter)
            .sort(doc! { "name": 1 })
            .limit(limit);
        Box::pin(self.fetch_records(query))
    }
}
