//! Streams of the stored events of an entity or a kind.

use std::sync::Arc;

use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt, future};

use super::build::KeySuffix;
use super::gap;
use super::heads::Heads;
use super::page::{self, position, set_position};
use super::rewind::{self, Marks};
use super::wakeups::Wakeups;
use super::{Event, Feed};
use crate::actor::StoreError;
use crate::base::limits::{DURABLE_RECORD_BYTES, PROJECTION_BATCH, STORE_RETRY};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::persistence::Store;
use crate::persistence::journal::Journal;
use crate::persistence::store::{self, EntityId, PageLimit, Positions, bounded};
use crate::system::ActorSystem;
use crate::wire::GrainKey;

/// The result of a query. It reads from the store only when it is polled.
///
/// An event that cannot be decoded yields [`Corrupt`] or [`NewerRelease`], and the stream
/// continues, as it does after [`EventsDeleted`]. Any other error ends it. A live query retries
/// transient errors instead, and ends when its system begins to shut down.
///
/// A query of one entity yields [`EventsDeleted`] in place of the events that `keep_events`, a deletion or an
/// erasure has removed before it has read them. A live query does so when it finds the next event. A query after
/// event 0 begins with the first event that remains.
///
/// A query of a kind begins with the events that remain. A live one yields [`EventsDeleted`] if an event that is written
/// after its first poll is deleted before it has read that event. A query of state changes skips the outdated ones
/// without an error.
///
/// If the store loses events that the query has passed, new ones take their positions. Rather than
/// skip those, the stream ends with [`Rewound`]. So does one whose [`Offset`] is past the last event,
/// and a live query of an entity that has fewer events than it is to skip.
///
/// A query misses such a loss if it resumes from an offset that new events have reached, or whose event was deleted.
/// The live queries of a kind's entities share one read, unless a poll finds over 256 events in a slice or 8 MiB in
/// all.
///
/// [`Corrupt`]: crate::persistence::StoreErrorKind::Corrupt
/// [`EventsDeleted`]: crate::persistence::StoreErrorKind::EventsDeleted
/// [`NewerRelease`]: crate::persistence::StoreErrorKind::NewerRelease
/// [`Rewound`]: crate::persistence::StoreErrorKind::Rewound
pub type EventStream<K, T> = BoxStream<'static, Result<Event<K, T>, StoreError>>;

/// How far a query has read each slice of a kind. Store its numbers to resume the query later.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Offset(pub Positions);

impl Offset {
    /// The offset before all events.
    pub const START: Self = Self([0; _]);

    /// Moves the offset past `event`.
    pub fn advance<K, T>(&mut self, event: &Event<K, T>) {
        set_position(&mut self.0, event.slice, event.position);
    }
}

impl<K: GrainKey, T: Send + 'static> Feed<K, T> {
    /// Streams the events of one entity whose number exceeds `after`, in order, and ends after the
    /// last one.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: AccountWithEvents>(node: Node) -> Outcome {
    /// use futures_util::TryStreamExt;
    ///
    /// let mut events = akt::projection::Feed::events::<Account>().entity_history(node.system(), &7, 0);
    /// while let Some(event) = events.try_next().await? {
    ///     println!("{}: {:?}", event.number, event.value);
    /// }
    /// # Ok(()) }
    /// ```
    pub fn entity_history(self, system: &ActorSystem, key: &K, after: u64) -> EventStream<K, T> {
        let cursor = self.entity(key).map(|id| Cursor::Entity(id, after));
        self.stream(system, cursor, false, self.gaps())
    }

    /// Like [`entity_history`](Self::entity_history), but then waits for new events.
    pub fn entity_live(self, system: &ActorSystem, key: &K, after: u64) -> EventStream<K, T> {
        let cursor = self.entity(key).map(|id| Cursor::Entity(id, after));
        self.stream(system, cursor, true, self.gaps())
    }

    /// Streams the events of one entity, for a caller that reports the deleted ones itself.
    #[cfg(feature = "http")]
    pub(crate) fn remaining_events(
        self,
        system: &ActorSystem,
        key: &K,
        after: u64,
        is_live: bool,
    ) -> EventStream<K, T> {
        let cursor = self.entity(key).map(|id| Cursor::Entity(id, after));
        self.stream(system, cursor, is_live, Gaps::Skipped)
    }

    fn gaps(self) -> Gaps {
        // A state change replaces the earlier ones, so a reader that misses those loses nothing.
        if self.reads_states {
            Gaps::Skipped
        } else {
            Gaps::Reported
        }
    }

    /// Streams the events of all entities after `offset`, in order per entity. Ends after those that
    /// existed at the first poll.
    pub fn history(self, system: &ActorSystem, offset: Offset) -> EventStream<K, T> {
        self.stream(
            system,
            Ok(Cursor::Kind(offset.0.into())),
            false,
            Gaps::Skipped,
        )
    }

    /// Like [`history`](Self::history), but then waits for new events.
    pub fn live(self, system: &ActorSystem, offset: Offset) -> EventStream<K, T> {
        self.stream(system, Ok(Cursor::Kind(offset.0.into())), true, self.gaps())
    }

    fn stream(
        self,
        system: &ActorSystem,
        cursor: Result<Cursor, StoreError>,
        is_live: bool,
        gaps: Gaps,
    ) -> EventStream<K, T> {
        let stored = match cursor {
            Ok(cursor) => Reader::stream(system, self.kind, cursor, is_live, gaps),
            Err(error) => return stream::iter([Err(error)]).boxed(),
        };
        let system = system.clone();
        let decode = move |event| {
            future::ready(
                self.decode(&system, &event, KeySuffix::NONE)
                    .map_err(|failure| failure.of(self.describe(&event))),
            )
        };
        stored.try_filter_map(decode).boxed()
    }
}

/// What a query does about the events that were deleted before it has read them.
#[derive(Clone, Copy)]
enum Gaps {
    Reported,
    Skipped,
}

enum Cursor {
    /// An entity, and the number of the last event that was read.
    Entity(EntityId, u64),
    Kind(Box<Positions>),
}

impl Cursor {
    /// Reads the events after which a query resumes.
    async fn marks(&self, store: &dyn Store, kind: &str) -> Result<Marks, StoreError> {
        let events = match self {
            Self::Entity(_, 0) => Vec::new(),
            Self::Entity(id, after) => bounded(store.events(id, after - 1, 1)).await?,
            Self::Kind(offsets) => rewind::events_at(store, kind, offsets).await?,
        };
        Ok(Marks::new(&events))
    }
}

struct Reader {
    journal: Arc<Journal>,
    kind: &'static str,
    cursor: Cursor,
    gaps: Gaps,
    /// The subscription of a live query.
    live: Option<Heads>,
    /// The further subscription of a live query of one entity.
    wakeups: Option<Wakeups>,
    /// The heads when the last read began.
    heads: Option<Positions>,
    /// The heads at the first read of a kind whose gaps are reported.
    start: Option<Positions>,
    /// The number of events after `start` that were deleted, and are not reported yet.
    missed: u64,
    /// `None` until the first read.
    marks: Option<Marks>,
    reads: usize,
}

impl Reader {
    fn stream(
        system: &ActorSystem,
        kind: &'static str,
        cursor: Cursor,
        is_live: bool,
        gaps: Gaps,
    ) -> BoxStream<'static, Result<store::Event, StoreError>> {
        let wakeups = match &cursor {
            Cursor::Entity(id, _) if is_live => Some(Wakeups::subscribe(system, kind, id.clone())),
            _ => None,
        };
        let reader = Box::new(Self {
            journal: Journal::of(system),
            kind,
            cursor,
            gaps,
            live: is_live.then(|| Heads::subscribe(system, kind)),
            wakeups,
            heads: None,
            start: None,
            missed: 0,
            marks: None,
            reads: 0,
        });
        let pages = stream::try_unfold(reader, |mut reader| async move {
            let items = reader.next_items().await?;
            Ok::<_, StoreError>(items.map(|items| (stream::iter(items), reader)))
        });
        let events = pages.try_flatten();
        if is_live {
            events.take_until(system.shutting_down()).boxed()
        } else {
            events.boxed()
        }
    }

    /// Returns the next events, with an error for each gap that is to be reported.
    async fn next_items(
        &mut self,
    ) -> Result<Option<Vec<Result<store::Event, StoreError>>>, StoreError> {
        let (&Cursor::Entity(_, seen), Gaps::Reported) = (&self.cursor, self.gaps) else {
            let Some(events) = self.next().await? else {
                return Ok(None);
            };
            let missed = std::mem::take(&mut self.missed);
            let error = (missed > 0).then(|| Err(gap::missed(self.kind, missed)));
            return Ok(Some(
                error
                    .into_iter()
                    .chain(events.into_iter().map(Ok))
                    .collect(),
            ));
        };
        if let Some(events) = self.next().await? {
            return Ok(Some(gap::insert_errors(seen, events)));
        }
        let error = self.pass_final_gap().await.map_err(StoreError::unwritten)?;
        Ok(error.map(|error| vec![Err(error)]))
    }

    /// Moves past the deleted events at the end of an entity's history, and returns their error.
    async fn pass_final_gap(&mut self) -> Result<Option<StoreError>, StoreError> {
        let Cursor::Entity(id, after) = &mut self.cursor else {
            return Ok(None);
        };
        let seen = *after;
        if seen == 0 {
            return Ok(None);
        }
        let store = &*self.journal.connect().await?.store;
        let Some(last) = gap::last_if_all_deleted(store, id, seen).await? else {
            return Ok(None);
        };
        *after = last;
        Ok(Some(gap::deleted(id, seen, last)))
    }

    async fn next(&mut self) -> Result<Option<Vec<store::Event>>, StoreError> {
        let is_live = self.live.is_some();
        let mut was_woken = false;
        loop {
            match self.read(was_woken).await {
                Err(error) if is_live && error.is_transient() => {
                    tracing::debug!(error = %Sanitized(&error), kind = self.kind, "live query failed; retrying");
                    time::sleep(STORE_RETRY).await;
                }
                Ok(None) if is_live => {
                    self.wait().await;
                    was_woken = true;
                }
                result => return result.map_err(StoreError::unwritten),
            }
        }
    }

    /// Waits until a live query may have more to read.
    async fn wait(&mut self) {
        let Some(live) = &mut self.live else { return };
        let (Cursor::Entity(id, _), Some(wakeups), Some(heads), Some(marks)) =
            (&self.cursor, &mut self.wakeups, &self.heads, &self.marks)
        else {
            return live.changed().await;
        };
        let slice = id.slice();
        let head = position(heads, slice);
        if position(&marks.positions(), slice) <= head {
            return wakeups.wait().await;
        }
        // No poll has seen the last event that was read, so losing it would cause no wakeup.
        while position(&live.get(), slice) == head {
            live.changed().await;
        }
    }

    /// Returns `None` if there is nothing to read at the moment.
    async fn read(&mut self, was_woken: bool) -> Result<Option<Vec<store::Event>>, StoreError> {
        let store = &*self.journal.connect().await?.store;
        if let Some(wakeups) = &mut self.wakeups {
            wakeups.clear();
        }
        self.heads = self.live.as_mut().map(Heads::get).or(self.heads);
        let marks = match &mut self.marks {
            Some(marks) => marks,
            empty => {
                if let (Cursor::Entity(id, after), Some(_)) = (&self.cursor, &self.live) {
                    rewind::check_entity(store, id, *after).await?;
                }
                empty.insert(self.cursor.marks(store, self.kind).await?)
            }
        };
        // The cursor moves only after all checks, because a read that fails may be repeated.
        match &mut self.cursor {
            Cursor::Entity(id, after) => {
                // Reading the last event again saves the separate read that checks it. It cannot fill
                // a page by itself.
                const { assert!(2 * DURABLE_RECORD_BYTES < PageLimit::DEFAULT.bytes) };
                let from = (*after).saturating_sub(u64::from(was_woken));
                let mut events = bounded(store.event_page(id, from, PageLimit::DEFAULT)).await?;
                rewind::check_heads(store, self.kind, &marks.positions(), self.heads.as_ref())
                    .await?;
                marks
                    .advance_entity(store, self.kind, *after, &mut events)
                    .await?;
                *after = events.last().map_or(*after, |last| last.number);
                Ok((!events.is_empty()).then_some(events))
            }
            Cursor::Kind(offsets) => {
                // The polled heads may be out of date, or unknown.
                if matches!(self.gaps, Gaps::Reported) && self.start.is_none() {
                    self.start = Some(bounded(store.projections().heads(self.kind)).await?);
                }
                let heads = match self.heads {
                    Some(heads) => heads,
                    None => *self
                        .heads
                        .insert(bounded(store.projections().heads(self.kind)).await?),
                };
                rewind::check_heads(store, self.kind, offsets, Some(&heads)).await?;
                let ranges = page::unread(offsets, &heads);
                self.reads = self.reads.wrapping_add(1);
                let pages = page::read(store, self.kind, ranges, PROJECTION_BATCH, self.reads);
                let pages = pages.await?;
                let start = self.start.as_ref();
                let missed = start.map_or(0, |start| gap::count_missing(&pages, start));
                let mut reached = offsets.clone();
                let mut events = None::<Vec<_>>;
                for page in pages {
                    set_position(&mut reached, page.range.slice, page.range.to);
                    events.get_or_insert_default().extend(page.events);
                }
                marks
                    .advance(store, self.kind, events.as_deref().unwrap_or_default())
                    .await?;
                *offsets = reached;
                self.missed += missed;
                Ok(events)
            }
        }
    }
}
