//! Inspects and controls projections through the store, from any node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::SystemTime;

use super::backfill::{Coverage, coverage};
use super::build::{Build, Generation, Start};
use super::feed::system_time;
use super::record::{Control, Mode, Record};
use super::service::{Service, is_valid_name, purge};
use super::{LastError, Parameters, ProjectionError, State, Status, Value, page, parts, seek};
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::limits::{EVENT_POLL_MIN_INTERVAL, PROJECTION_BACKOFF_MIN};
use crate::base::time;
use crate::cluster::Cluster;
use crate::persistence::Store;
use crate::persistence::journal::Journal;
use crate::persistence::store::{
    Event, ProjectionChange, SaveOutcome, Statement, bounded, unix_millis,
};

/// The projections in a node's store, whether or not this node runs them.
#[derive(Debug, Clone)]
pub struct Projections {
    cluster: Cluster,
}

/// Refers to a projection by name.
///
/// The methods fail with [`ProjectionError::NotFound`] if it was never started, and with
/// [`ProjectionError::Store`] if the store fails. Their effects are stored, so they apply to all
/// nodes and survive restarts.
///
/// The handle of a projection with [several feeds](super::Projection::and_sql) covers all of them. That of
/// `projection/part` covers one feed, except that a rebuild always applies to the whole projection.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example(node: Node) -> Outcome {
/// let deposits = node.projection("deposits");
/// deposits.rebuild().await?;
/// deposits.caught_up().await?;
/// # Ok(()) }
/// ```
#[derive(Debug, Clone)]
pub struct ProjectionHandle {
    all: Projections,
    name: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Command {
    Pause,
    Resume,
    Skip,
    Rebuild,
    /// The admin API selects this with a flag on `Rebuild`.
    #[serde(skip)]
    ForceRebuild,
    Remove,
}

impl Projections {
    /// Returns the projections in the store of this member's system.
    #[must_use]
    pub fn of(cluster: &Cluster) -> Self {
        let cluster = cluster.clone();
        Self { cluster }
    }

    /// Refers to the projection with this name.
    pub fn get(&self, name: impl Into<String>) -> ProjectionHandle {
        self.stored_as(Service::of(self.cluster.system()).stored_name(name.into()))
    }

    /// Refers to a record, even if a renamed projection has its name in the code.
    pub(super) fn stored_as(&self, name: impl Into<String>) -> ProjectionHandle {
        ProjectionHandle {
            all: self.clone(),
            name: name.into(),
        }
    }

    /// Returns the status of each projection, ordered by name. Each [part](super::Projection::and_sql) has its
    /// own entry.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn list(&self) -> Result<Vec<Status>, StoreError> {
        let store = self.store().await?;
        let mut all = Vec::new();
        for record in Record::load(&*store, None).await? {
            all.push(self.status(&*store, record).await?);
        }
        Ok(all)
    }

    /// Runs a read-only SQL statement on the store's database, and returns all of its rows.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(node: Node) -> Outcome {
    /// let rows = node.projections().query("SELECT cents FROM deposits WHERE id = $1", (7,)).await?;
    /// let amounts: Vec<i64> = rows.iter().filter_map(|row| row[0].as_i64()).collect();
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails with [`Rejected`](crate::persistence::StoreErrorKind::Rejected) if the statement is
    /// invalid, writes, controls the transaction or changes the connection, or if PostgreSQL returns a
    /// type that [`Value`] lacks, such as `NUMERIC`.
    pub async fn query(
        &self,
        sql: &'static str,
        parameters: impl Parameters,
    ) -> Result<Vec<Vec<Value>>, StoreError> {
        let statement = Statement::new(sql, parameters);
        let store = self.store().await?;
        let rows = bounded(store.projections().query(statement)).await;
        rows.map_err(StoreError::unwritten)
    }

    /// Returns `false` if using the store would create the default file.
    #[cfg(feature = "admin")]
    pub(crate) fn has_store(&self) -> bool {
        let system = self.cluster.system();
        let source = system.extension::<crate::persistence::StoreSource>();
        source.is_some() || Journal::of(system).is_open()
    }

    async fn store(&self) -> Result<Arc<dyn Store>, StoreError> {
        let journal = Journal::of(self.cluster.system());
        Ok(Arc::clone(&journal.connect().await?.store))
    }

    /// Returns the names of a projection's live runners, by ID.
    pub(super) fn runners(&self, record: &Record) -> BTreeMap<String, String> {
        // A node without a network has the same ID after a restart.
        let is_local = Service::of(self.cluster.system()).runs(&record.name);
        let members = self.cluster.members();
        members
            .iter()
            .filter(|member| is_local || member.node != self.cluster.local_node())
            .map(|member| (member.node.to_string(), member.name.to_string()))
            .filter(|(id, _)| {
                record.control.runners.contains(id) || *id == self.cluster.local_node().to_string()
            })
            .collect()
    }

    /// Returns the number of slices that each live runner owns, by name.
    pub(super) fn owners(&self, record: &Record) -> BTreeMap<String, usize> {
        let runners = self.runners(record);
        let mut owners = BTreeMap::new();
        for id in record.control.owners.values() {
            if let Some(name) = runners.get(id) {
                *owners.entry(name.clone()).or_default() += 1;
            }
        }
        owners
    }

    async fn status(&self, store: &dyn Store, record: Record) -> Result<Status, StoreError> {
        // This precedes the heads, so that the lag includes the events of a backfill that has ended.
        let coverage = coverage(self.cluster.system(), &record).await?;
        let heads = bounded(store.projections().heads(&record.kind)).await;
        let unread = page::unread(&record.offsets, &heads.map_err(StoreError::unwritten)?);
        let next = bounded(store.slice_events(&record.kind, &unread, 1)).await;
        let now = self.cluster.system().wall_time();
        let age = |event: Event| {
            now.duration_since(system_time(event.time))
                .unwrap_or_default()
        };
        let oldest = |events: Vec<Event>| events.into_iter().map(age).max().unwrap_or_default();
        let control = &record.control;
        let nodes = self.owners(&record);
        let failing_slices = record.pending(&control.failures).count();
        let is_stalled = Service::of(self.cluster.system()).is_stalled(&record);
        let state = match control.mode {
            Mode::Halted => State::Halted,
            Mode::Paused if nodes.is_empty() => State::Paused,
            Mode::Paused => State::Pausing,
            Mode::Running if self.runners(&record).is_empty() => State::Stopped,
            Mode::Running if !control.is_set_up => State::Starting,
            Mode::Running if failing_slices > 0 => State::Retrying,
            Mode::Running if is_stalled => State::Stalled,
            Mode::Running if matches!(coverage, Coverage::Pending) => State::Backfilling,
            Mode::Running => State::Running,
        };
        let is_incomplete = control.is_incomplete() || matches!(coverage, Coverage::Partial(_));
        let mut last_error = record.control.last_error.map(|error| LastError {
            time: system_time(error.time),
            message: error.message,
        });
        // The error of an event that is failing now is more urgent.
        if let Coverage::Partial(message) = coverage
            && failing_slices == 0
        {
            last_error = Some(LastError { time: now, message });
        }
        Ok(Status {
            name: record.name,
            kind: record.kind,
            state,
            lag: unread.iter().map(|range| range.to - range.after).sum(),
            delay: next.ok().map(oldest),
            failing_slices,
            is_incomplete,
            last_error,
            nodes,
        })
    }
}

impl ProjectionHandle {
    /// Returns the projection's state, lag and last error.
    ///
    /// # Errors
    /// See [`ProjectionHandle`].
    pub async fn status(&self) -> Result<Status, ProjectionError> {
        let store = self.all.store().await?;
        let mut status = self.all.status(&*store, self.load(&*store).await?).await?;
        for part in Record::load_parts(&*store, &self.name).await? {
            parts::add_status(&mut status, self.all.status(&*store, part).await?);
        }
        Ok(status)
    }

    /// Waits until the projection has handled all events that were committed before the call.
    ///
    /// For a feed of state changes, that includes the [backfill](State::Backfilling) of the states that were
    /// saved without `durable(changes)`, and so the end of a deploy that adds the option.
    ///
    /// It keeps waiting during retries, pauses and store outages, so consider a timeout.
    ///
    /// # Errors
    /// Also fails if the projection halts first.
    pub async fn caught_up(&self) -> Result<(), ProjectionError> {
        // The root is first, because a part still has the offsets of the previous build until the setup.
        self.feed_caught_up().await?;
        let store = self.all.store().await?;
        for part in poll(|| async { Ok(Some(self.parts(&*store).await?)) }).await? {
            part.feed_caught_up().await?;
        }
        Ok(())
    }

    async fn feed_caught_up(&self) -> Result<(), ProjectionError> {
        let store = self.all.store().await?;
        let read_heads = || async {
            let record = self.load(&*store).await?;
            let coverage = coverage(self.all.cluster.system(), &record).await?;
            if !matches!(coverage, Coverage::Pending) {
                Ok(Some(
                    bounded(store.projections().heads(&record.kind)).await?,
                ))
            } else if record.control.mode == Mode::Halted {
                let error = record.control.last_error.unwrap_or_default();
                Err(ProjectionError::Halted(error.message))
            } else {
                Ok(None)
            }
        };
        let heads = poll(read_heads).await?;
        poll(|| async {
            let record = self.load(&*store).await?;
            let has_failure = record.pending(&record.control.failures).count() > 0;
            let Record {
                control, offsets, ..
            } = record;
            // A halt for lost tables leaves no event unread.
            let is_lost = control.mode == Mode::Halted && !has_failure;
            if control.is_set_up && !is_lost && page::unread(&offsets, &heads).is_empty() {
                Ok(Some(()))
            } else if control.mode == Mode::Halted {
                let error = control.last_error.unwrap_or_default();
                Err(ProjectionError::Halted(error.message))
            } else {
                Ok(None)
            }
        })
        .await
    }

    /// Pauses the projection, and waits until every node has finished its batch.
    ///
    /// # Errors
    /// See [`ProjectionHandle`].
    pub async fn pause(&self) -> Result<(), ProjectionError> {
        self.send(Command::Pause).await?;
        let store = self.all.store().await?;
        poll(|| async {
            let record = self.load(&*store).await?;
            let is_resumed = record.control.mode == Mode::Running;
            let parts = Record::load_parts(&*store, &self.name).await?;
            let mut feeds = parts.iter().chain([&record]);
            let is_idle = feeds.all(|feed| self.all.owners(feed).is_empty());
            Ok((is_resumed || is_idle).then_some(()))
        })
        .await
    }

    /// Continues after a pause or a halt. An event that failed is tried again.
    ///
    /// # Errors
    /// See [`ProjectionHandle`].
    pub async fn resume(&self) -> Result<(), ProjectionError> {
        self.send(Command::Resume).await
    }

    /// Passes the events that are failing now to the dead-letter hook, at most one per slice, and
    /// continues after them. Ends a halt, but not a pause.
    ///
    /// # Errors
    /// Also fails if no event is failing.
    pub async fn skip(&self) -> Result<(), ProjectionError> {
        self.send(Command::Skip).await
    }

    /// Runs the setup again, and then handles all stored events from the start. Ends a pause or a
    /// halt. Use [`caught_up`](Self::caught_up) to wait for the result.
    ///
    /// A build that starts during a rolling upgrade stays on the version whose oldest node started last, until
    /// both are complete. A node's version is its `app_version`, or else its executable.
    /// If that version does not run the projection within 10 s, the newest one that does is used.
    /// If all its nodes stop, the projection halts: rebuild it, or resume it to let other versions finish. An erased
    /// entity that has since written a snapshot counts as having deleted events.
    ///
    /// # Errors
    /// Also fails with [`ProjectionError::HistoryDeleted`], and changes nothing, if `keep_events` or
    /// `ctx.delete_state()` has deleted events of the kind. A feed of state changes needs no history.
    /// Fails with [`ProjectionError::NoSetup`] if the projection has no setup that clears its output.
    pub async fn rebuild(&self) -> Result<(), ProjectionError> {
        self.send(Command::Rebuild).await
    }

    /// Like [`rebuild`](Self::rebuild), even if the projection has no setup, or if events were deleted. The
    /// output then lacks those events, which [`Status::is_incomplete`] reports.
    ///
    /// # Errors
    /// See [`ProjectionHandle`].
    pub async fn force_rebuild(&self) -> Result<(), ProjectionError> {
        self.send(Command::ForceRebuild).await
    }

    /// Runs the setup again, and then handles the stored events that were written at `time` or
    /// later, by their writers' clocks. Ends a pause or a halt.
    ///
    /// Each slice starts at its first such event, and omits none after it. The call reads all
    /// earlier events to find those. If retention has deleted any events of the kind,
    /// [`Status::is_incomplete`] reports that.
    ///
    /// # Errors
    /// See [`ProjectionHandle`]. A call that fails or is canceled has either changed nothing, or begun the
    /// rebuild. It may then leave the projection paused, and [`resume`](Self::resume) continues from `time`.
    /// Fails with [`ProjectionError::NoSetup`], and changes nothing, if the projection has no setup.
    pub async fn rebuild_from(&self, time: SystemTime) -> Result<(), ProjectionError> {
        let store = self.all.store().await?;
        self.root().check_setup(&*store).await?;
        self.force_rebuild_from(time).await
    }

    /// Like [`rebuild_from`](Self::rebuild_from), even if the projection has no setup. Use it to send
    /// events to a broker again.
    ///
    /// # Errors
    /// See [`rebuild_from`](Self::rebuild_from).
    pub async fn force_rebuild_from(&self, time: SystemTime) -> Result<(), ProjectionError> {
        let store = self.all.store().await?;
        let root = self.root();
        let time = unix_millis(time);

        // The search is the slow step, so it comes before any change.
        let mut feeds = Record::load_parts(&*store, &root.name).await?;
        feeds.push(root.load(&*store).await?);
        let mut starts = Vec::new();
        for feed in feeds {
            let offsets = seek::offsets_at(&*store, &feed.kind, time).await;
            starts.push((feed.name, offsets.map_err(StoreError::unwritten)?));
        }

        let generation = root.begin_paused_build(&*store, time).await?;
        parts::align_all(&*store, &root.name).await?;
        for (name, offsets) in &starts {
            seek::reach_start(&*store, name, generation, offsets).await?;
        }
        // A pause that overlaps this call has also paused the parts.
        Box::pin(root.send(Command::Resume)).await
    }

    /// Begins a build that starts at `time`. The pause keeps the runners from repeating the caller's
    /// search, and lets the caller repeat a failed call before any event is handled.
    async fn begin_paused_build(
        &self,
        store: &dyn Store,
        time: u64,
    ) -> Result<Generation, ProjectionError> {
        loop {
            let record = self.load(store).await?;
            let generation = Generation::replacing(record.version);
            let mut control = rebuilt_as(&record, generation, Some(time));
            control.mode = Mode::Paused;
            let change = ProjectionChange::Update {
                data: control.encode()?,
                rewinds: true,
            };
            if record.save(store, change, Vec::new()).await? == SaveOutcome::Committed {
                return Ok(generation);
            }
        }
    }

    /// Deletes the offsets, and the events that retention kept only for this projection. Its tables
    /// remain.
    ///
    /// # Errors
    /// Also fails if a member runs the projection.
    pub async fn remove(&self) -> Result<(), ProjectionError> {
        self.send(Command::Remove).await
    }

    /// Stores a command's effect, without waiting for the runners.
    pub(crate) async fn send(&self, command: Command) -> Result<(), ProjectionError> {
        let store = self.all.store().await?;
        let store = &*store;
        match command {
            Command::Rebuild | Command::ForceRebuild => {
                let root = self.root();
                if command == Command::Rebuild {
                    root.check_history(store).await?;
                    root.check_setup(store).await?;
                }
                root.apply(store, command).await?;
                // The runners would do this too, but until then a part would report its old state.
                parts::align_all(store, &root.name).await?;
            }
            Command::Skip => {
                let mut has_skipped = false;
                for feed in self.parts(store).await?.iter().chain([self]) {
                    match feed.apply(store, command).await {
                        Ok(()) => has_skipped = true,
                        Err(ProjectionError::NothingToSkip(_)) => {}
                        Err(error) => return Err(error),
                    }
                }
                if !has_skipped {
                    return Err(ProjectionError::NothingToSkip(self.name.clone()));
                }
            }
            Command::Pause | Command::Resume | Command::Remove => {
                // A member that runs a part also runs its root, so a refused removal changes nothing.
                self.change(&self.load(store).await?, command)?;
                for part in self.parts(store).await? {
                    part.apply(store, command).await?;
                }
                self.apply(store, command).await?;
            }
        }
        Ok(())
    }

    /// Applies a command to the one record that has this handle's name.
    async fn apply(&self, store: &dyn Store, command: Command) -> Result<(), ProjectionError> {
        // A conflict means that the record has changed, so the command is applied to it anew.
        loop {
            let record = self.load(store).await?;
            let change = self.change(&record, command)?;
            if record.save(store, change, Vec::new()).await? == SaveOutcome::Committed {
                let service = Service::of(self.all.cluster.system());
                service.signal.send_replace(());
                if command == Command::Remove {
                    purge(store, &record.kind).await?;
                }
                return Ok(());
            }
        }
    }

    async fn check_setup(&self, store: &dyn Store) -> Result<(), ProjectionError> {
        if self.load(store).await?.control.lacks_setup() {
            return Err(ProjectionError::NoSetup(self.name.clone()));
        }
        Ok(())
    }

    /// If the first deletion falls between this check and the rewind, the setup reports it.
    async fn check_history(&self, store: &dyn Store) -> Result<(), ProjectionError> {
        let mut feeds = vec![self.load(store).await?];
        feeds.extend(Record::load_parts(store, &self.name).await?);
        for feed in feeds {
            if !feed.has_history(store).await? {
                let name = self.name.clone();
                let kind = feed.kind;
                return Err(ProjectionError::HistoryDeleted { name, kind });
            }
        }
        Ok(())
    }

    fn root(&self) -> Self {
        self.all.stored_as(parts::root_name(&self.name))
    }

    async fn parts(&self, store: &dyn Store) -> Result<Vec<Self>, StoreError> {
        let parts = Record::load_parts(store, &self.name).await?.into_iter();
        Ok(parts.map(|part| self.all.stored_as(part.name)).collect())
    }

    fn change(
        &self,
        record: &Record,
        command: Command,
    ) -> Result<ProjectionChange, ProjectionError> {
        let mut control = record.control.clone();
        match command {
            Command::Pause => control.mode = Mode::Paused,
            Command::Resume => control.mode = Mode::Running,
            Command::Skip => {
                let failing = record.pending(&record.control.failures);
                control.skips = failing.map(|at| (at.slice, at.position)).collect();
                if control.skips.is_empty() {
                    return Err(ProjectionError::NothingToSkip(self.name.clone()));
                }
                if control.mode == Mode::Halted {
                    control.mode = Mode::Running;
                }
            }
            Command::Rebuild | Command::ForceRebuild => control = rebuilt(record),
            Command::Remove if self.all.runners(record).is_empty() => {
                return Ok(ProjectionChange::Delete);
            }
            Command::Remove => return Err(ProjectionError::InUse(self.name.clone())),
        }
        Ok(ProjectionChange::Update {
            data: control.encode()?,
            rewinds: matches!(command, Command::Rebuild | Command::ForceRebuild),
        })
    }

    async fn load(&self, store: &dyn Store) -> Result<Record, ProjectionError> {
        let record = match is_valid_name(&self.name) {
            true => Record::load(store, Some(&self.name)).await?.pop(),
            false => None,
        };
        record.ok_or_else(|| ProjectionError::NotFound(self.name.clone()))
    }
}

/// Returns the data of a new build. The owners stay, so that the setup waits until they have
/// finished their batches.
pub(super) fn rebuilt(record: &Record) -> Control {
    rebuilt_as(record, Generation::replacing(record.version), None)
}

/// A build that has a `start_time` needs no backfill.
pub(super) fn rebuilt_as(
    record: &Record,
    generation: Generation,
    start_time: Option<u64>,
) -> Control {
    let control = &record.control;
    let reads_states = control.build.is_some_and(|build| build.reads_states);
    let build = Build {
        lacks_setup: control.lacks_setup(),
        part_keys: super::build::PartKeys::new(&record.name, 0),
        needs_backfill: reads_states && start_time.is_none(),
        start: start_time.map(|time| Start {
            time,
            is_reached: false,
        }),
        ..Build::new(generation, reads_states)
    };
    Control {
        build: Some(build),
        runners: control.runners.clone(),
        executables: control.executables.clone(),
        owners: control.owners.clone(),
        ..Control::default()
    }
}

/// Repeats `check` until it returns a value or an error that is not transient.
async fn poll<T, F>(check: impl Fn() -> F) -> Result<T, ProjectionError>
where
    F: Future<Output = Result<Option<T>, ProjectionError>>,
{
    let mut delays = Backoff::exponential(EVENT_POLL_MIN_INTERVAL, PROJECTION_BACKOFF_MIN).delays();
    loop {
        match check().await {
            Ok(Some(value)) => return Ok(value),
            Ok(None) => {}
            Err(ProjectionError::Store(error)) if error.is_transient() => {}
            Err(error) => return Err(error),
        }
        time::sleep(delays.advance()).await;
    }
}
