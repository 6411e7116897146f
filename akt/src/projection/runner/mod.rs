//! The task that runs a projection on one node.
//!
//! ```text
//! ┌─▶ update ownership ─▶ read a batch ─▶ handle its slices concurrently ─▶ commit SQL and offsets ─┐
//! └────────────────────────────────── wait, if there is nothing to read ◀───────────────────────────┘
//! ```
//!
//! Ownership changes only between batches, so a graceful handoff repeats no event. The next batch is
//! read while the current one is handled and committed. A slice whose handler is slow is [detached],
//! and joins a later batch.

mod batch;
mod commit;
mod deferred;
mod detached;
mod idle;
mod lag;
mod lost;
mod ownership;
mod retry;
mod versions;

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use self::detached::Detached;
use self::lag::Lag;
use self::lost::Losses;
use self::retry::Retry;
pub(super) use self::versions::local_executable;
use super::build::{AppVersion, Build, Generation, store_id};
use super::handler::Definition;
use super::heads::Heads;
use super::page::{self, Page, SlicePosition, position};
use super::record::{Mode, Record, StoredError};
use super::service::{Progress, Registered};
use super::stall::Backlog;
use super::{BoxError, Projections, history, parts, seek, tables};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    PROJECTION_BACKOFF_MIN, PROJECTION_BATCH, PROJECTION_ERROR_BYTES, PROJECTION_STORE_BACKOFF_MAX,
};
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::cluster::Cluster;
use crate::persistence::Store;
use crate::persistence::store::{
    Event, History, Positions, SLICES, SaveOutcome, SliceRange, unix_millis,
};

pub(super) struct Runner {
    pub(super) definition: Arc<Definition>,
    cluster: Cluster,
    store: Arc<dyn Store>,
    /// This node's ID.
    node: String,
    /// This node's entry in the record's executables.
    executable: Option<AppVersion>,
    /// May be outdated at any time. That is safe, because the store rejects a write that is based
    /// on an outdated version or offset.
    record: Record,
    reload_at: Instant,
    /// The store's timeline before this step ran a handler or the setup hook. Its writes require it.
    timeline: Option<u64>,
    /// The timeline of the last batch. A record that was loaded on another one may have been lost.
    last_timeline: Option<u64>,
    losses: Losses,
    /// The projection may have been paused since this node's last batch.
    was_suspended: bool,
    /// This runner is of a [part](parts) that may not write to the output now.
    waits_for_root: bool,
    /// The last build that this runner has seen set up. Any further setup is for a rebuild.
    seen_build: Option<Generation>,
    heads: Heads,
    /// Changes when this node has changed a projection's record, or is shutting down.
    signal: watch::Receiver<()>,
    /// Since when each node in the record has not been a member.
    absent: BTreeMap<String, Instant>,
    /// Set while the setup waits for a version pin. From this time on, an older version may be pinned.
    pin_deadline: Option<Instant>,
    retries: BTreeMap<u16, Retry>,
    /// The last error, until it is in the record.
    error: Option<StoredError>,
    /// The last handled event of each page of a batch whose commit failed. The store may have lost them.
    unconfirmed: Vec<Event>,
    prefetched: Vec<Page>,
    detached: Detached,
    lag: Lag,
    batch_size: usize,
    batches: usize,
    progress: Arc<Mutex<Progress>>,
}

fn set_up_build(record: &Record) -> Option<Generation> {
    record
        .control
        .is_set_up
        .then(|| record.control.generation())
}

impl Runner {
    pub(super) fn new(
        registered: Registered,
        heads: Heads,
        signal: watch::Receiver<()>,
        progress: Arc<Mutex<Progress>>,
    ) -> Self {
        Self {
            waits_for_root: registered.definition.options.root.is_some(),
            definition: Arc::new(registered.definition),
            node: registered.cluster.local_node().to_string(),
            executable: registered.executable,
            cluster: registered.cluster,
            store: registered.store,
            seen_build: set_up_build(&registered.record),
            record: registered.record,
            reload_at: time::now(),
            timeline: None,
            last_timeline: None,
            losses: Losses::default(),
            was_suspended: true,
            heads,
            signal,
            absent: BTreeMap::new(),
            pin_deadline: None,
            retries: BTreeMap::new(),
            error: None,
            unconfirmed: Vec::new(),
            prefetched: Vec::new(),
            detached: Detached::default(),
            lag: Lag::default(),
            batch_size: PROJECTION_BATCH,
            batches: 0,
            progress,
        }
    }

    pub(super) async fn run(mut self) {
        let backoff = Backoff::exponential(PROJECTION_BACKOFF_MIN, PROJECTION_STORE_BACKOFF_MAX);
        let mut delays = backoff.delays();
        loop {
            // The last step gives up this node's slices, so that the others need not wait until it
            // has left the cluster.
            let is_stopping = self.cluster.system().is_shutting_down() || self.cluster.is_leaving();
            if is_stopping {
                Box::pin(self.finish_detached()).await;
            }
            let result = Box::pin(self.step(is_stopping)).await;
            if is_stopping {
                return;
            }
            let Err(error) = result else {
                delays.reset();
                continue;
            };
            if delays.attempts() == 0 {
                tracing::warn!(projection = %self.record.name, error = %Sanitized(&error), "projection failed; retrying");
            }
            self.note_error(error.to_string());
            // A failed write may still have been committed, so the offsets must be read again.
            self.reload_at = time::now();
            time::within(delays.advance(), self.signal.changed()).await;
        }
    }

    async fn step(&mut self, is_stopping: bool) -> Result<(), BoxError> {
        self.timeline = None;
        self.seen_build = set_up_build(&self.record).or(self.seen_build);
        if time::now() >= self.reload_at || self.signal.has_changed().unwrap_or(false) {
            self.reload().await?;
            if !is_stopping {
                self.release_version_pin().await?;
            }
        }
        if !self.unconfirmed.is_empty() {
            Box::pin(self.report_lost_events()).await;
        }
        let updated = self.update_control(is_stopping).await;
        // A runner that cannot write the record must still show that it is stalled.
        self.report();
        self.abort_lost_slices();
        updated?;
        if !self.record.control.is_set_up
            && self.record.control.owns(&self.node, 0)
            && self.pin_deadline.is_none()
            && self.detached.is_empty()
            && self.are_parts_idle().await?
        {
            if let Some(time) = self.record.control.unreached_start_time() {
                return Box::pin(self.reach_start(time)).await;
            }
            self.read_timeline().await?;
            if self.has_lost_setup() {
                return self.renew_generation().await;
            }
            return self.set_up().await;
        }
        let offsets = self.record.offsets;
        let ranges = self.ready(&offsets);
        let mut pages = self.take_prefetched(&ranges);
        if ranges.is_empty() && !self.detached.has_finished() {
            if !is_stopping {
                self.wait().await;
            }
            return Ok(());
        }
        if pages.is_empty() {
            pages = self.read(ranges).await?;
        }
        if self.was_suspended && !pages.is_empty() {
            self.notify_resumed().await?;
        }
        self.read_timeline().await?;
        if self.is_on_new_timeline() {
            self.reload_at = time::now();
            return Ok(());
        }
        self.process(pages).await
    }

    async fn are_parts_idle(&self) -> Result<bool, BoxError> {
        let projections = Projections::of(&self.cluster);
        Ok(Box::pin(parts::are_idle(
            &*self.store,
            &projections,
            &self.record.name,
        ))
        .await?)
    }

    /// Completes a rebuild from `time` whose caller has failed.
    async fn reach_start(&mut self, time: u64) -> Result<(), BoxError> {
        let Record { name, kind, .. } = &self.record;
        let generation = self.record.control.generation();
        let offsets = seek::offsets_at(&*self.store, kind, time).await?;
        seek::reach_start(&*self.store, name, generation, &offsets).await?;
        self.reload().await
    }

    async fn notify_resumed(&mut self) -> Result<(), BoxError> {
        let options = &self.definition.options;
        if let Some(hook) = &options.on_resume {
            let call = options.guard(|| {
                hook();
                Ok(None)
            });
            call.await.map_err(|failure| failure.message)?;
        }
        self.was_suspended = false;
        Ok(())
    }

    /// Returns the prefetched pages that start where one of `ranges` does.
    ///
    /// The prefetch assumed that the last batch would be committed whole. A page that does not start
    /// at its slice's offset would omit or repeat events.
    fn take_prefetched(&mut self, ranges: &[SliceRange]) -> Vec<Page> {
        let mut pages = std::mem::take(&mut self.prefetched);
        pages.retain(|page| {
            let SliceRange { slice, after, .. } = page.range;
            ranges
                .iter()
                .any(|range| range.slice == slice && range.after == after)
        });
        pages
    }

    /// Returns the unread ranges of this node's slices, except those that wait for a retry or are detached.
    fn ready(&mut self, offsets: &Positions) -> Vec<SliceRange> {
        let mut ranges = page::unread(offsets, &self.heads.get());
        if self.awaits_resumption() {
            return Vec::new();
        }
        let now = time::now();
        // Events that were rejected at commit may succeed only together, so they share a retry.
        let is_deferred_due = self
            .retries
            .values()
            .any(|retry| retry.is_deferred && retry.at <= now);
        let is_due = |retry: &Retry| retry.at <= now || (retry.is_deferred && is_deferred_due);
        ranges.retain(|range| {
            self.may_handle(range.slice)
                && !self.detached.contains(range.slice)
                && self.retries.get(&range.slice).is_none_or(is_due)
        });
        ranges
    }

    /// Returns `true` if no batch may begin, because the hook for a resumption must run while no handler does.
    fn awaits_resumption(&self) -> bool {
        self.was_suspended
            && self.definition.options.on_resume.is_some()
            && !self.detached.is_empty()
    }

    fn may_handle(&self, slice: u16) -> bool {
        self.record.control.is_set_up && self.record.control.owns(&self.node, slice)
    }

    async fn wait(&mut self) {
        if self.can_merge_reload() {
            return self.wait_merged().await;
        }
        let now = time::now();
        let heads = *self.heads.receiver.borrow();
        let retries = self.retries.iter();
        // A retry that is due but cannot begin would make this loop spin.
        let is_blocked = self.awaits_resumption();
        let retries = retries.filter(|(slice, retry)| {
            retry.position <= position(&heads, **slice)
                && !is_blocked
                && !self.detached.contains(**slice)
        });
        let until = retries.fold(self.reload_at, |until, (_, retry)| until.min(retry.at));
        tokio::select! {
            biased;
            Ok(()) = self.signal.changed() => self.reload_at = now,
            () = self.heads.changed() => {}
            () = self.detached.next_finished() => {}
            () = time::sleep(until.saturating_duration_since(now)) => {}
        }
    }

    async fn set_up(&mut self) -> Result<(), BoxError> {
        let definition = Arc::clone(&self.definition);
        let options = &definition.options;
        // A rebuild from a given time has made its own check.
        let is_incomplete = self.record.control.is_incomplete() || self.misses_events().await?;
        let system = self.cluster.system().clone();
        let hook = options.guard(|| Ok(options.setup.as_ref().map(|hook| hook(system))));
        let failed = |reason: String| BoxError::from(format!("setup failed: {reason}"));
        hook.await.map_err(|failure| failed(failure.message))?;
        self.check_after_setup().await?;
        let mut control = self.record.control.clone();
        control.is_set_up = true;
        control.build = Some(Build {
            generation: control.generation(),
            reads_states: options.reads_states,
            needs_backfill: options.reads_states && control.needs_backfill(),
            lacks_setup: options.lacks_setup(),
            is_incomplete,
            store_id: options.uses_sql.then(|| store_id(&*self.store)),
            pin: control.pin(),
            part_keys: control.key_suffix().part,
            start: None,
        });
        if is_incomplete {
            let message = format!(
                "the output is incomplete: events of `{}` were deleted before the setup",
                options.kind
            );
            tracing::warn!(projection = options.name, "{message}");
            let time = unix_millis(self.cluster.system().wall_time());
            control.last_error = Some(StoredError { time, message });
        }
        control.reassign(&self.node);
        let mut statements = options.setup_sql.clone();
        statements.extend(tables::manifest_update(&*self.store, options).await?);
        // The statements and `is_set_up` are committed together, so the statements run once in each
        // build, and before those of any event.
        match self.replace(control, statements).await? {
            SaveOutcome::Rejected { reason, .. } => Err(failed(reason)),
            _ => Ok(()),
        }
    }

    /// Returns whether the build that is about to start needs events that were deleted.
    ///
    /// The offsets hold back retention by now. So the result stays true for the whole build, and an
    /// event that has only expired will still be read.
    async fn misses_events(&self) -> Result<bool, BoxError> {
        let options = &self.definition.options;
        let starts_at_end = self.record.offsets.iter().any(|offset| *offset > 0);
        if options.reads_states || starts_at_end {
            return Ok(false);
        }
        Ok(history::of_kind(&*self.store, options.kind).await? == History::Deleted)
    }

    fn note_error(&mut self, mut message: String) {
        message.truncate(message.floor_char_boundary(PROJECTION_ERROR_BYTES));
        let time = unix_millis(self.cluster.system().wall_time());
        self.error = Some(StoredError { time, message });
        let stats = &mut self.progress.lock().stats;
        stats.errors += 1;
        stats.last_error_millis = time;
    }

    /// Updates the values that metrics read.
    fn report(&self) {
        let record = &self.record;
        let mut progress = self.progress.lock();
        let is_assigned =
            |at: &SlicePosition| record.control.assignee(at.slice) == Some(&self.node);
        let offsets = (0..SLICES).zip(record.offsets);
        let offsets = offsets.map(|(slice, position)| SlicePosition { slice, position });
        progress.offsets = offsets.filter(is_assigned).collect();
        let failures = record.pending(&record.control.failures);
        progress.stats.failing_slices = failures.filter(is_assigned).count() as u64;
        if record.control.mode == Mode::Running && record.control.is_set_up && !self.waits_for_root
        {
            let heads = *self.heads.receiver.borrow();
            progress.backlog.update(&record.offsets, &heads);
        } else {
            progress.backlog = Backlog::default();
        }
        let runs_backfill = record.control.needs_backfill() && self.may_handle(0);
        let build = runs_backfill.then(|| record.control.generation());
        progress
            .backfill
            .send_if_modified(|assigned| std::mem::replace(assigned, build) != build);
        progress.stats.is_halted = record.control.mode == Mode::Halted;
        progress.stats.is_incomplete = record.control.is_incomplete();
    }
}
