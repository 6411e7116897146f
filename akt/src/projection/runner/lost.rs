//! Keeps the offsets from passing events, or effects of their handlers, that the store has lost.
//!
//! After a restore, new events take the lost positions, and an offset beyond those would skip them.
//! So a batch is checked before its commit.
//!
//! The store can also keep an event, but lose what its handler wrote through a grain on any node. So the
//! commit requires the timeline on which the handlers began.
//!
//! If the store has no timeline, or one that can miss a loss, the commit also requires the runner's previous
//! write: the record's version, and an offset that its last commit has moved. A backup from before that write
//! fails the condition. A later backup differs only in rows that others have written, so the events and this
//! node's latest writes to entities are checked after the commit.
//!
//! What a handler has done with a lost event cannot be undone, so it is reported. A failover first shows
//! as a broken connection, so the events of any failed commit are checked once the store responds again.

use super::Runner;
use super::batch::{Handled, HandledEvent};
use super::commit::Cut;
use crate::actor::StoreError;
use crate::persistence::journal::Journal;
use crate::persistence::store::{
    Event, ProjectionChange, SaveOutcome, SliceRange, Statement, bounded, positions, unavailable,
};
use crate::projection::BoxError;
use crate::projection::build::{Build, Generation};
use crate::projection::page::position;
use crate::projection::record::Record;
use crate::projection::rewind::{Mark, events_at};

/// What a runner knows in place of a timeline, if its store has no complete one.
#[derive(Default)]
pub(super) struct Losses {
    /// A slice whose offset this runner's last commit has moved.
    pub(super) last_advanced: Option<u16>,
    /// How often a reload has found the record behind the runner's copy.
    setbacks: u32,
    /// The number of known losses before this step ran a handler or the setup hook.
    pub(super) before_step: u32,
}

impl Losses {
    /// Within one build, only a store that has gone back lowers the version or an offset.
    pub(super) fn note_reload(&mut self, known: &Record, loaded: &Record) {
        let mut offsets = loaded.offsets.iter().zip(&known.offsets);
        let is_behind = loaded.version < known.version || offsets.any(|(new, old)| new < old);
        if is_behind && loaded.control.generation() == known.control.generation() {
            self.setbacks = self.setbacks.wrapping_add(1);
        }
    }
}

fn events_before(batch: &[Handled], cut: Cut) -> &[HandledEvent] {
    let page = batch.get(cut.page);
    page.and_then(|page| page.events.get(..cut.event))
        .unwrap_or_default()
}

/// A store that has the last event of a page also has the earlier ones.
fn last_events<'a>(batch: &'a [Handled], cuts: &[Cut]) -> Vec<&'a Event> {
    cuts.iter()
        .filter_map(|cut| Some(&events_before(batch, *cut).last()?.stored))
        .collect()
}

/// Returns `true` if the events before `cuts` can be handled again, which would repeat any SQL.
fn is_repeatable(batch: &[Handled], cuts: &[Cut]) -> bool {
    let mut events = cuts.iter().flat_map(|cut| events_before(batch, *cut));
    events.all(|event| event.statements.is_empty())
}

fn went_back() -> BoxError {
    unavailable("the store went back in time while a batch was handled").into()
}

impl Runner {
    pub(super) async fn read_timeline(&mut self) -> Result<(), StoreError> {
        let timeline = bounded(self.store.projections().timeline()).await;
        self.timeline = timeline.map_err(StoreError::unwritten)?;
        self.losses.before_step = self.known_losses();
        Ok(())
    }

    /// Returns `true` if the timeline changes with every loss, so that no other check is needed.
    fn has_complete_timeline(&self) -> bool {
        self.timeline.is_some() && !self.store.profile().timeline_can_miss_a_loss
    }

    /// Counts the signs that a store without a complete timeline has gone back.
    fn known_losses(&self) -> u32 {
        if self.has_complete_timeline() {
            return 0;
        }
        let restores = Journal::of(self.cluster.system()).restores();
        restores.wrapping_add(self.losses.setbacks)
    }

    /// Returns `true` if a store without a complete timeline turns out to have lost writes since this step began.
    async fn has_lost_writes(&self) -> Result<bool, StoreError> {
        if self.has_complete_timeline() {
            return Ok(false);
        }
        let system = self.cluster.system();
        let journal = Journal::of(system);
        Box::pin(journal.check_for_restore_now(system)).await?;
        Ok(self.known_losses() != self.losses.before_step)
    }

    /// Adds an empty range that makes the commit of `ranges` conflict if the store has lost the previous one.
    pub(super) fn require_last_commit(&self, ranges: &mut Vec<SliceRange>) {
        // If this node has given the slice away since, the record's version is the later write.
        if !self.has_complete_timeline()
            && let Some(slice) = self.losses.last_advanced
            && self.may_handle(slice)
            && ranges.iter().all(|range| range.slice != slice)
        {
            let offset = position(&self.record.offsets, slice);
            ranges.push(SliceRange {
                slice,
                after: offset,
                to: offset,
            });
        }
    }

    /// Returns `true` once after the timeline has changed, since no handler may run until the record is reloaded.
    pub(super) fn is_on_new_timeline(&mut self) -> bool {
        let last = std::mem::replace(&mut self.last_timeline, self.timeline);
        last.is_some() && last != self.timeline
    }

    /// Returns `true` if the store has gone back to before the setup hook of a build that has already run.
    pub(super) fn has_lost_setup(&self) -> bool {
        let options = &self.definition.options;
        options.root.is_none()
            && options.setup.is_some()
            && self.seen_build == Some(self.record.control.generation())
    }

    /// Gives such a build new idempotency keys. Its handlers may have run since the restore, and the hook is
    /// about to clear their effects. With the same keys, those events would then be skipped as duplicates.
    pub(super) async fn renew_generation(&mut self) -> Result<(), BoxError> {
        let generation = Generation::replacing(self.record.version);
        let mut control = self.record.control.clone();
        let reads_states = self.definition.options.reads_states;
        let build = control
            .build
            .unwrap_or(Build::new(generation, reads_states));
        control.build = Some(Build {
            generation,
            ..build
        });
        match self.replace(control, Vec::new()).await? {
            SaveOutcome::Rejected { reason, .. } => Err(reason.into()),
            SaveOutcome::Committed | SaveOutcome::Conflict => Ok(()),
        }
    }

    /// Fails if the timeline has changed since this step read it.
    pub(super) async fn save(
        &self,
        change: ProjectionChange,
        statements: Vec<Statement>,
    ) -> Result<SaveOutcome, StoreError> {
        self.record
            .save_on_timeline(&*self.store, change, statements, self.timeline)
            .await
    }

    /// Returns `true` if the store has lost one of `events`, which are in distinct slices.
    async fn has_lost(&self, events: &[&Event]) -> Result<bool, StoreError> {
        let kind = self.definition.options.kind;
        let at = positions(
            events
                .iter()
                .map(|event| (event.entity.slice().into(), event.position)),
        );
        let marks: Vec<_> = events.iter().map(|event| Mark::of(event)).collect();
        let is_replacement = |event: &Event| !marks.contains(&Mark::of(event));
        let mut found = events_at(&*self.store, kind, &at).await?;
        if found.len() < events.len() {
            // Retention also removes events, but never lowers a head.
            let heads = bounded(self.store.projections().heads(kind)).await?;
            if events
                .iter()
                .any(|event| position(&heads, event.entity.slice()) < event.position)
            {
                return Ok(true);
            }
            // New events may have filled the positions before the heads were read.
            found = events_at(&*self.store, kind, &at).await?;
        }
        Ok(found.iter().any(is_replacement))
    }

    pub(super) fn note_unconfirmed(&mut self, batch: Vec<Handled>) {
        // The first batch to fail is the one that was running when the store went back.
        if self.unconfirmed.is_empty() {
            let last = batch.into_iter().filter_map(|mut page| page.events.pop());
            self.unconfirmed = last.map(|event| event.stored).collect();
        }
    }

    /// If the store fails, the next step tries again.
    pub(super) async fn report_lost_events(&mut self) {
        let events: Vec<&Event> = self.unconfirmed.iter().collect();
        let Ok(is_lost) = self.has_lost(&events).await else {
            return;
        };
        self.unconfirmed.clear();
        if is_lost {
            let message = "the handler ran for events that the store has lost; rebuild the projection to remove their effects";
            tracing::error!(projection = %self.record.name, "{message}");
            self.note_error(message.to_owned());
        }
    }

    /// Fails if the store has lost writes while the setup hook ran.
    pub(super) async fn check_after_setup(&self) -> Result<(), BoxError> {
        if self.has_lost_writes().await? {
            return Err(went_back());
        }
        Ok(())
    }

    pub(super) async fn check_before_commit(
        &self,
        batch: &[Handled],
        cuts: &[Cut],
    ) -> Result<(), BoxError> {
        if self.known_losses() != self.losses.before_step
            || self.has_lost(&last_events(batch, cuts)).await?
        {
            return Err(went_back());
        }
        Ok(())
    }

    /// If the store has gone back, moves each committed offset to just before the first event that must
    /// be handled again, and then fails.
    pub(super) async fn check_after_commit(
        &mut self,
        batch: &[Handled],
        cuts: &[Cut],
    ) -> Result<(), BoxError> {
        if self.has_complete_timeline() {
            return Ok(());
        }
        let repeats_all = is_repeatable(batch, cuts) && self.has_lost_writes().await?;
        if !repeats_all && !self.has_lost(&last_events(batch, cuts)).await? {
            return Ok(());
        }

        let mut ranges = Vec::new();
        for cut in cuts {
            let Some(page) = batch.get(cut.page) else {
                continue;
            };
            let committed = page.range_before(cut.event);
            let mut back = SliceRange {
                after: committed.to,
                ..committed
            };
            for event in events_before(batch, *cut).iter().rev() {
                if !repeats_all && !self.has_lost(&[&event.stored]).await? {
                    break;
                }
                back.to = event.stored.position - 1;
            }
            if back.to < back.after {
                ranges.push(back);
            }
        }
        Box::pin(self.move_back(ranges)).await?;
        Err(went_back())
    }

    /// Moves back those offsets that are still where the commit has left them.
    async fn move_back(&mut self, mut ranges: Vec<SliceRange>) -> Result<(), BoxError> {
        let generation = self.record.control.generation();
        while !ranges.is_empty() && self.record.control.generation() == generation {
            let change = ProjectionChange::Advance(ranges.clone());
            if self.record.save(&*self.store, change, Vec::new()).await? != SaveOutcome::Conflict {
                break;
            }
            // Either the commit was lost too, which leaves nothing to undo, or another node has
            // changed the version.
            self.reload().await?;
            ranges.retain(|range| position(&self.record.offsets, range.slice) == range.after);
        }
        Ok(())
    }
}
