//! Gives a projection of state changes the states that were saved without `durable(changes)`.
//!
//! The runner of slice 0 visits each entity of the kind, and [appends](crate::persistence::backfill) the
//! missing events. They then reach the handler like any others. A visit is safe to repeat, and the
//! [progress](backfills) is stored after each page, so any node continues after a crash.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{self, StreamExt, TryStreamExt};
use tokio::sync::watch;

use super::build::Generation;
use super::handler::Definition;
use super::record::Record;
use crate::actor::StoreError;
use crate::base::limits::{PROJECTION_ERROR_BYTES, STORE_PAGE};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::grain::durable::hosts::backfills;
use crate::persistence::Store;
use crate::persistence::backfill::omitters::Query;
use crate::persistence::backfill::passes::Backfill;
use crate::persistence::backfill::{self, LatestEvent};
use crate::persistence::jobs::{self, Job, JobProgress};
use crate::persistence::journal::Journal;
use crate::persistence::records::format::rejected;
use crate::persistence::store::{EntityId, Event, bounded};
use crate::system::ActorSystem;

/// How often an idle backfill looks whether a release without `changes` has started or stopped.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// How many entities are visited at once. Their writes share transactions.
const CONCURRENT_VISITS: usize = 16;

/// How often an entity is read again because its row changed before the write.
const ATTEMPTS: usize = 8;

/// Whether a projection's feed has all stored states.
pub(super) enum Coverage {
    Complete,
    Pending,
    /// The backfill has skipped states, which the message describes.
    Partial(String),
}

pub(super) async fn coverage(
    system: &ActorSystem,
    record: &Record,
) -> Result<Coverage, StoreError> {
    if !record.control.needs_backfill() {
        return Ok(Coverage::Complete);
    }
    let journal = Journal::of(system);
    let current = bounded(backfills::current(&journal, Duration::ZERO, &record.kind)).await;
    Ok(match current.map_err(StoreError::unwritten)? {
        None | Some(Backfill { next: Some(_), .. }) => Coverage::Pending,
        Some(Backfill {
            skipped,
            first_skipped: Some(first),
            ..
        }) => Coverage::Partial(format!(
            "the output is incomplete: {skipped} stored states have no event; the first is {first}"
        )),
        Some(_) => Coverage::Complete,
    })
}

/// Runs the backfills of one projection on one node.
pub(super) struct Backfiller {
    definition: Arc<Definition>,
    system: ActorSystem,
    /// The build whose slice 0 this node runs.
    assigned: watch::Receiver<Option<Generation>>,
    /// The build for which this node has last worked on a pass.
    attempted: Option<Generation>,
    has_reported_wait: bool,
    /// Set while this node waits for the processes with named actors to reply.
    query: Option<Query>,
}

impl Job for Backfiller {
    async fn step(&mut self, progress: &JobProgress) -> Result<(), StoreError> {
        let assigned = *self.assigned.borrow_and_update();
        match assigned {
            Some(build) if self.advance(build, progress).await? => {}
            Some(_) => {
                progress
                    .idle(time::within(POLL_INTERVAL, self.reassigned()))
                    .await;
            }
            None => progress.idle(self.reassigned()).await,
        }
        Ok(())
    }
}

impl Backfiller {
    /// Works whenever `assigned` has a build, until the future is dropped.
    pub(super) async fn run(
        definition: Arc<Definition>,
        system: ActorSystem,
        assigned: watch::Receiver<Option<Generation>>,
    ) {
        let progress = Journal::of(&system)
            .jobs
            .start("backfill", definition.options.name);
        let backfiller = Self {
            definition,
            system,
            assigned,
            attempted: None,
            has_reported_wait: false,
            query: None,
        };
        jobs::run(backfiller, progress).await;
    }

    async fn reassigned(&mut self) {
        if self.assigned.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Begins a pass, or handles its next page. Returns `false` if there is nothing to do for now.
    async fn advance(
        &mut self,
        build: Generation,
        progress: &JobProgress,
    ) -> Result<bool, StoreError> {
        // A failure of the store may also block the replies, so their time then begins again.
        let mut query = self.query.take();
        let projection = self.definition.options.name;
        let kind = self.definition.options.kind;
        let journal = Journal::of(&self.system);
        let connection = journal.connect().await?;
        let list = &*connection.unencrypted;
        let is_new_build = self.attempted != Some(build);

        let is_idle = !is_new_build && !self.has_reported_wait;
        let slack = if is_idle {
            journal.poll_slack()
        } else {
            Duration::ZERO
        };
        let current = bounded(backfills::current(&journal, slack, kind)).await?;
        match current {
            Some(from) if from.next.is_some() => {
                self.attempted = Some(build);
                let to = self
                    .visit_page(&*connection.store, from.clone(), progress)
                    .await?;
                bounded(backfills::advance(list, kind, &from, &to)).await?;
                if to.next.is_none() {
                    tracing::info!(projection, kind, skipped = to.skipped, "backfill ended");
                }
                Ok(true)
            }
            // The skipped states may have been repaired, so each start and each rebuild tries once more.
            Some(ended) if ended.skipped == 0 || !is_new_build => {
                self.attempted = Some(build);
                Ok(false)
            }
            replaced => {
                let host =
                    bounded(backfills::begin(list, kind, replaced.as_ref(), &mut query)).await?;
                self.query = query;
                let has_reported = std::mem::replace(&mut self.has_reported_wait, host.is_some());
                if let Some(host) = &host
                    && !has_reported
                {
                    tracing::warn!(
                        projection,
                        kind,
                        host = %Sanitized(host),
                        "a host may save states without `changes`, so the projection is not caught up until it stops"
                    );
                }
                Ok(host.is_none())
            }
        }
    }

    async fn visit_page(
        &self,
        store: &dyn Store,
        mut pass: Backfill,
        progress: &JobProgress,
    ) -> Result<Backfill, StoreError> {
        let options = &self.definition.options;
        let from = pass.next.take().unwrap_or_default();
        let rows = bounded(store.list(options.kind, &from, STORE_PAGE)).await?;
        progress.add(rows.len());
        if let Some(last) = rows.last()
            && rows.len() >= STORE_PAGE
        {
            // Appending a zero gives the smallest key after it.
            pass.next = Some([&*last.key, &[0]].concat().into());
        }

        let written = rows
            .into_iter()
            .filter(|row| row.exists() || row.last_event > 0);
        let ids: Vec<_> = written
            .map(|row| EntityId::new(options.kind, row.key))
            .collect();
        let visits = stream::iter(ids).map(|id| async move {
            match self.visit(store, &id).await {
                Ok(()) => Ok(None),
                Err(error) if error.is_transient() => Err(error),
                // One entity must not hold up the others.
                Err(error) => {
                    let entity = self.definition.handler.describe_entity(&id);
                    Ok(Some(format!("{entity}: {}", error.detail())))
                }
            }
        });
        let problems: Vec<_> = visits.buffered(CONCURRENT_VISITS).try_collect().await?;
        for mut problem in problems.into_iter().flatten() {
            pass.skipped += 1;
            if pass.first_skipped.is_none() {
                problem.truncate(problem.floor_char_boundary(PROJECTION_ERROR_BYTES));
                tracing::warn!(projection = options.name, problem = %Sanitized(&problem), "backfill skips a stored state");
                pass.first_skipped = Some(problem);
            }
        }
        Ok(pass)
    }

    async fn visit(&self, store: &dyn Store, id: &EntityId) -> Result<(), StoreError> {
        let Definition { options, handler } = &*self.definition;
        for _ in 0..ATTEMPTS {
            let Some(row) = bounded(store.read(id)).await? else {
                return Ok(());
            };
            let data = match backfill::compare(store, id, &row).await? {
                LatestEvent::Matches | LatestEvent::IsNewer => return Ok(()),
                LatestEvent::Unrecordable(error) => return Err(error),
                LatestEvent::Lacks(data) => data,
            };
            // An event that does not decode would stop its slice, in every projection of the kind.
            let event = Event {
                entity: id.clone(),
                number: row.last_event + 1,
                position: 0,
                time: 0,
                data,
            };
            let decoded = options.guard(|| handler.check(&self.system, &event)).await;
            decoded.map_err(|failure| rejected(failure.message))?;
            if backfill::append(&self.system, options.durable, id, &row, event.data).await? {
                return Ok(());
            }
        }
        Err(rejected("each attempt to write its event conflicts"))
    }
}
