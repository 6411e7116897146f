//! Registers projections in the store, and starts and stops a system's runners.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::SystemTime;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join3};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::backfill::Backfiller;
use super::build::{self, AppVersion, Build, Generation, PartKeys};
use super::handler::{Definition, Options};
use super::heads::Heads;
use super::page::{SlicePosition, position};
use super::parts::SEPARATOR;
use super::record::{Control, Record};
use super::runner::{Runner, local_executable};
use super::stall::Backlog;
use super::{Added, ProjectionError, abandoned, identity, import};
use crate::actor::call::origin::Origin;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::join::join_all;
use crate::base::limits::{
    PROJECTION_BATCH, PROJECTION_NAME_BYTES, PROJECTION_PURGE_INTERVAL, PROJECTION_STOP_TIMEOUT,
};
use crate::base::rng::Rng;
use crate::base::time;
use crate::cluster::Cluster;
use crate::dispatch::task::{self, JoinHandle, TaskHandle};
use crate::persistence::Store;
use crate::persistence::journal::{Journal, startup};
use crate::persistence::store::{
    PollRead, PollResult, Positions, ProjectionChange, SLICES, SaveOutcome, Statement, bounded,
    retry_at_start, unix_millis,
};
use crate::remote::NodeId;
use crate::system::{ActorSystem, Phase};

/// The projections that a system runs.
#[derive(Default)]
pub(super) struct Service {
    running: Mutex<BTreeMap<&'static str, Running>>,
    /// The stored name of each projection and part that was renamed, by its new name.
    stored_names: Mutex<BTreeMap<&'static str, &'static str>>,
    /// Makes the runners reload their records.
    pub(super) signal: watch::Sender<()>,
}

struct Running {
    task: Option<JoinHandle<()>>,
    heads: watch::Receiver<Positions>,
    progress: Arc<Mutex<Progress>>,
}

#[derive(Default)]
pub(super) struct Progress {
    pub(super) stats: Stats,
    /// The offsets of the slices that are assigned to this node.
    pub(super) offsets: Vec<SlicePosition>,
    pub(super) backlog: Backlog,
    /// The build whose backfill is assigned to this node.
    pub(super) backfill: watch::Sender<Option<Generation>>,
}

/// The metrics of one projection on this node.
#[derive(Clone, Copy, Default)]
pub(crate) struct Stats {
    pub(crate) events: u64,
    pub(crate) skipped: u64,
    pub(crate) errors: u64,
    pub(crate) last_error_millis: u64,
    pub(crate) lag: u64,
    pub(crate) failing_slices: u64,
    pub(crate) stalled_slices: u64,
    pub(crate) is_halted: bool,
    pub(crate) is_incomplete: bool,
}

/// Computes the lag from the current heads, so that it also grows while a runner is stuck.
pub(crate) fn stats(system: &ActorSystem) -> Vec<(&'static str, Stats)> {
    let Some(service) = system.extension::<Service>() else {
        return Vec::new();
    };
    let read = |(name, running): (&&'static str, &Running)| {
        let heads = *running.heads.borrow();
        let progress = running.progress.lock();
        let lag =
            |offset: &SlicePosition| position(&heads, offset.slice).saturating_sub(offset.position);
        let mut stats = progress.stats;
        stats.lag = progress.offsets.iter().map(lag).sum();
        let offsets = progress.offsets.iter();
        stats.stalled_slices = offsets.filter(|at| progress.backlog.is_stalled(at)).count() as u64;
        (*name, stats)
    };
    service.running.lock().iter().map(read).collect()
}

impl Service {
    pub(super) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension_or(Self::default)
    }

    pub(super) fn stored_name(&self, name: String) -> String {
        let stored = self.stored_names.lock().get(name.as_str()).copied();
        stored.map_or(name, str::to_owned)
    }

    pub(super) fn runs(&self, name: &str) -> bool {
        self.running.lock().contains_key(name)
    }

    /// Returns `true` if this node's runner has seen a slice stall at its offset in `record`.
    pub(super) fn is_stalled(&self, record: &Record) -> bool {
        let running = self.running.lock();
        let Some(running) = running.get(record.name.as_str()) else {
            return false;
        };
        let progress = running.progress.lock();
        let offsets = (0..SLICES).zip(record.offsets);
        offsets
            .map(|(slice, position)| SlicePosition { slice, position })
            .any(|at| progress.backlog.is_stalled(&at))
    }

    /// Lets the runners finish their batches and hand off their slices.
    async fn stop(self: Arc<Self>) {
        self.signal.send_replace(());
        let mut tasks = Vec::new();
        for running in self.running.lock().values_mut() {
            tasks.extend(running.task.take());
        }
        let _abort_on_drop: Vec<_> = tasks.iter().map(TaskHandle::new).collect();
        time::within(PROJECTION_STOP_TIMEOUT, join_all(tasks)).await;
    }
}

/// A projection that has offsets in the store, and therefore holds back retention.
pub(crate) struct Registered {
    pub(super) definition: Definition,
    pub(super) cluster: Cluster,
    pub(super) store: Arc<dyn Store>,
    pub(super) record: Record,
    /// This node's entry in [`Control::executables`].
    pub(super) executable: Option<AppVersion>,
}

impl Definition {
    /// Registers the definitions in order, so that a part finds its root. They must have passed
    /// [`check_all`](Self::check_all).
    pub(crate) async fn register_all(
        definitions: Vec<Self>,
        cluster: &Cluster,
        added: Added,
    ) -> Result<Vec<Registered>, ProjectionError> {
        let program = identity::program(cluster.system(), &definitions, added);
        let mut all = Vec::new();
        for definition in definitions {
            let executable = local_executable(cluster).await;
            all.push(definition.register(cluster, executable).await?);
        }
        if let Some(store) = all.first().map(|it| Arc::clone(&it.store)) {
            Box::pin(identity::record(&*store, &program)).await;
        }
        Ok(all)
    }

    pub(super) fn register(
        self,
        cluster: &Cluster,
        executable: Option<AppVersion>,
    ) -> BoxFuture<'static, Result<Registered, ProjectionError>> {
        let cluster = cluster.clone();
        Box::pin(async move {
            let name = self.options.name;
            let is_part = name.contains(SEPARATOR);
            if !is_valid_name(name) || is_part != self.options.root.is_some() {
                return Err(ProjectionError::InvalidName(name.to_owned()));
            }
            let system = cluster.system();
            let should_retry = |error: &ProjectionError| matches!(error, ProjectionError::Store(error) if startup::should_retry(system, error));
            let options = &self.options;
            let record =
                retry_at_start(should_retry, || prepare(&cluster, options, executable)).await?;
            let store = Arc::clone(&Journal::of(system).connect().await?.store);
            Ok(Registered {
                record,
                definition: self,
                cluster,
                store,
                executable,
            })
        })
    }
}

/// Opens the store, and records that the projection has started. This is safe to repeat.
async fn prepare(
    cluster: &Cluster,
    options: &Options,
    executable: Option<AppVersion>,
) -> Result<Record, ProjectionError> {
    let system = cluster.system();
    let store = Arc::clone(&Journal::of(system).connect().await?.store);
    if options.uses_sql {
        require_sql(&*store, options.name).await?;
    }
    note_release(
        &*store,
        options,
        system.wall_time(),
        cluster.local_node(),
        executable,
    )
    .await?;
    let record = import::load_checked(&*store, options, system.wall_time()).await?;
    build::mark_started(&*store, options.name).await?;
    Ok(record)
}

/// Records whether the release that has started last has a setup, for the nodes that control the projection.
/// Also gives a part of version 0.1 its own keys, since no such node can handle an event that is written after `now`.
///
/// The node's executable is recorded before its start returns, because its program may request a rebuild at once.
async fn note_release(
    store: &dyn Store,
    options: &Options,
    now: SystemTime,
    node: NodeId,
    executable: Option<AppVersion>,
) -> Result<(), ProjectionError> {
    // Whether a write commits or loses to another node's, the next load shows the result.
    loop {
        let mut record = load_or_create(store, options).await?;
        let stored = record.control.clone();
        if let Some(executable) = executable {
            record
                .control
                .executables
                .insert(node.to_string(), executable);
        }
        if let Some(build) = &mut record.control.build {
            let part_keys = PartKeys::new(&record.name, unix_millis(now));
            build.lacks_setup = options.lacks_setup();
            build.part_keys = build.part_keys.or(part_keys);
        }
        if record.control == stored {
            return Ok(());
        }
        let change = ProjectionChange::Update {
            data: record.control.encode()?,
            rewinds: false,
        };
        if record.save(store, change, Vec::new()).await? == SaveOutcome::Committed {
            return Ok(());
        }
    }
}

async fn require_sql(store: &dyn Store, name: &str) -> Result<(), StoreError> {
    match bounded(store.projections().query(Statement::new("SELECT 1", ()))).await {
        // An error with an SQLSTATE comes from a store that has SQL.
        Err(error) if error.kind() == StoreErrorKind::Config && error.sqlstate().is_none() => {
            Err(error.with_detail(format!(
                "the projection `{name}` needs SQL ({}); without it, use `Projection::new` with an \
                 idempotent handler",
                error.detail()
            )))
        }
        result => result.map(drop),
    }
}

/// Returns `true` for the name of a projection or of a part.
pub(super) fn is_valid_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    let is_valid = |segment: &str| !segment.is_empty() && segment.bytes().all(is_allowed);
    name.len() <= PROJECTION_NAME_BYTES && name.splitn(2, SEPARATOR).all(is_valid)
}

/// Returns the projection's record, which has a build.
pub(super) async fn load_or_create(
    store: &dyn Store,
    options: &Options,
) -> Result<Record, ProjectionError> {
    // Whether a write commits or loses to another node's, the next load shows the result.
    loop {
        match Record::load(store, Some(options.name)).await?.pop() {
            None => create(store, options).await?,
            Some(Record { name, kind, .. }) if kind != options.kind => {
                return Err(ProjectionError::KindMismatch { name, kind });
            }
            Some(record) if record.control.build.is_none() => {
                add_build(store, options, record).await?;
            }
            Some(record) => return Ok(record),
        }
    }
}

async fn create(store: &dyn Store, options: &Options) -> Result<(), StoreError> {
    let mut record = Record {
        name: options.name.to_owned(),
        kind: options.kind.to_owned(),
        // A commit for a removed projection must not match a new one of the same name.
        version: Rng::fresh().next_u64() >> 16,
        offsets: [0; _],
        control: Control::default(),
    };
    // The version is random, so no other projection has this one's idempotency keys.
    let mut generation = Generation::replacing(record.version);
    // A new part joins the current build of its projection.
    if let Some(root) = options.root
        && let Some(root) = Record::load(store, Some(root)).await?.pop()
    {
        generation = root.control.generation();
    }
    if options.starts_at_end {
        record.control.build = Some(Build::new(generation, options.reads_states));
        record.offsets = bounded(store.projections().heads(options.kind)).await?;
    } else {
        record.control.build = Some(Build::from_start(generation, options.reads_states));
    }
    if let Some(build) = &mut record.control.build {
        build.lacks_setup = options.lacks_setup();
        build.part_keys = PartKeys::new(options.name, 0);
    }
    let change = ProjectionChange::Create {
        data: record.control.encode()?,
        offsets: Box::new(record.offsets),
    };
    record.save(store, change, Vec::new()).await.map(drop)
}

/// The marker is read after the record. If another node adds the first build and the marker in
/// between, the version has changed, and this write conflicts.
async fn add_build(
    store: &dyn Store,
    options: &Options,
    mut record: Record,
) -> Result<(), StoreError> {
    let generation = match build::was_started(store, options.name).await? {
        true => Generation::replacing(record.version),
        false => Generation::FIRST,
    };
    record.control.build = Some(Build::new(generation, options.reads_states));
    let change = ProjectionChange::Update {
        data: record.control.encode()?,
        rewinds: false,
    };
    record.save(store, change, Vec::new()).await.map(drop)
}

impl Registered {
    pub(crate) fn start(self) -> Result<(), ProjectionError> {
        let cluster = self.cluster.clone();
        let store = Arc::clone(&self.store);
        let Options { name, kind, .. } = self.definition.options;
        let system = cluster.system();
        let service = Service::of(system);
        let mut running = service.running.lock();
        if running.contains_key(name) {
            return Err(ProjectionError::Duplicate(name.to_owned()));
        }
        let stopping = Arc::clone(&service);
        let stop = move || stopping.stop();
        let add_hook = || system.on_shutdown_of_part(Phase::BEFORE_STOP, "projections", stop);
        if system.is_shutting_down() || (running.is_empty() && add_hook().is_err()) {
            return Err(ProjectionError::ShuttingDown);
        }
        if let Some(new_name) = self.definition.options.new_name {
            service.stored_names.lock().insert(new_name, name);
        }
        let heads = Heads::subscribe(system, kind);
        let receiver = heads.receiver.clone();
        let signal = service.signal.subscribe();
        let progress = Arc::<Mutex<Progress>>::default();
        let assigned = progress.lock().backfill.subscribe();
        let runner = Runner::new(self, heads, signal, Arc::clone(&progress));
        let backfills =
            Backfiller::run(Arc::clone(&runner.definition), system.clone(), assigned).boxed();
        let runner = Origin::Service.around(runner.run().boxed());
        let abandoned = abandoned::check(cluster.clone(), vec![kind]).boxed();
        let journal = Journal::of(system);
        let task = task::spawn_on(system.runtime(), async move {
            tokio::select! {
                biased;
                () = runner => {}
                _ = join3(keep_purging(&journal, &*store, kind), abandoned, backfills) => {}
            }
        });
        let entry = Running {
            task: Some(task),
            heads: receiver,
            progress,
        };
        running.insert(name, entry);
        Ok(())
    }
}

async fn keep_purging(journal: &Journal, store: &dyn Store, kind: &str) {
    loop {
        time::sleep(PROJECTION_PURGE_INTERVAL).await;
        let read = PollRead::ExpiredEvents(kind.to_owned());
        if journal.poll(journal.poll_slack(), read).await == PollResult::ExpiredEvents(false) {
            continue;
        }
        if let Err(error) = purge(store, kind).await {
            tracing::debug!(%error, kind, "failed to delete expired events");
        }
    }
}

/// Deletes the events that retention had to keep until they were read.
pub(super) async fn purge(store: &dyn Store, kind: &str) -> Result<(), StoreError> {
    while bounded(store.projections().purge(kind, &[], PROJECTION_BATCH)).await? >= PROJECTION_BATCH
    {
    }
    Ok(())
}
