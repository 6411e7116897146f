//! Moves the unread signals that do not fit in a saga's state to records, which are called pages.
//!
//! A page holds consecutive signals of one name. The journal keeps a placeholder at their position, with
//! their name and their earliest time, so neither a later signal nor a timeout can overtake them. A page
//! is written and deleted in the same commit as its placeholder.

use std::collections::BTreeMap;

use akt_macros::message;
use bytes::Bytes;

use super::journal::Journal;
use super::signal::{Buffered, INLINE_BYTES, wait_label};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::DURABLE_RECORD_BYTES;
use crate::persistence::entity::Entity;
use crate::persistence::journal as store;
use crate::persistence::records::format;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{Record, RecordId, bounded};
use crate::system::ActorSystem;

const PAGE_BYTES: usize = 2 * DURABLE_RECORD_BYTES;

/// A smaller page saves little more than its placeholder takes.
const MIN_PAGE_BYTES: usize = 4096;

/// Starts the value of a placeholder, and no stored value.
const MARKER: &[u8] = b"\xffpage";

#[message(part, name = "akt.saga.SignalPage")]
#[derive(Debug)]
struct Content {
    signals: Vec<Buffered>,
}

/// What a placeholder says about its page.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Page {
    number: u64,
    pub(super) count: u64,
    /// The latest time of its signals.
    pub(super) latest: u64,
}

impl Page {
    /// Returns `None` unless `signal` is a placeholder.
    pub(super) fn of(signal: &Buffered) -> Option<Self> {
        let fields = signal.value.strip_prefix(MARKER)?.as_chunks::<8>().0;
        let field = |index: usize| fields.get(index).copied().map(u64::from_be_bytes);
        Some(Self {
            number: field(0)?,
            count: field(1)?,
            latest: field(2)?,
        })
    }

    fn encode(self) -> Bytes {
        let fields = [self.number, self.count, self.latest].map(u64::to_be_bytes);
        [MARKER, fields.as_flattened()].concat().into()
    }

    fn record_name(self) -> Bytes {
        RecordKind::SagaSignals.name(&[&self.number.to_be_bytes()])
    }

    /// Replaces the placeholder with the page's signals. The page must have been committed.
    pub(super) async fn load(
        self,
        system: &ActorSystem,
        entity: &Entity,
        journal: &mut Journal,
    ) -> Result<(), StoreError> {
        let Some(index) = journal
            .signals
            .iter()
            .position(|signal| Self::of(signal) == Some(self))
        else {
            return Ok(());
        };
        let id = RecordId {
            entity: entity.id.clone(),
            name: self.record_name(),
        };
        let access = store::Journal::of(system);
        let store = &*access.connect().await?.store;
        let records = bounded(store.find(vec![id])).await?;
        let content: Content = records
            .first()
            .ok_or_else(|| "it is missing".to_owned())
            .and_then(|record| format::decode(&record.data))
            .map_err(|reason| {
                let detail = format!("page {} of unread signals: {reason}", self.number);
                StoreError::new(StoreErrorKind::Corrupt, detail)
            })?;
        journal.signals.splice(index..=index, content.signals);
        entity.delete(self.record_name());
        Ok(())
    }
}

/// Deletes the pages of signals that will never be received.
pub(super) fn delete(entity: &Entity, signals: &[Buffered]) {
    for page in signals.iter().filter_map(Page::of) {
        entity.delete(page.record_name());
    }
}

/// Writes pages until the remaining signals fit in the state.
pub(super) fn write_excess(entity: &Entity, journal: &mut Journal) {
    while journal.inline_signal_bytes() > INLINE_BYTES {
        let Some(run) = largest_run(journal) else {
            return;
        };
        let pages = journal.signals.iter().filter_map(Page::of);
        let number = pages.map(|page| page.number + 1).max().unwrap_or(0);
        let signals: Vec<_> = journal
            .signals
            .extract_if(run.first..=run.last, |signal| signal.name == run.name)
            .collect();
        let times = || signals.iter().map(|signal| signal.time);
        let page = Page {
            number,
            count: signals.len() as u64,
            latest: times().flatten().max().unwrap_or(journal.started),
        };
        // A signal without a time is in time for any wait.
        let earliest = times().min().flatten().unwrap_or(0);
        journal
            .signals
            .insert(run.first, Buffered::new(run.name, page.encode(), earliest));
        entity.put(
            format::encode_record(&Content { signals }, None).map(|data| Record {
                entity: entity.id.clone(),
                name: page.record_name(),
                data,
                due: None,
            }),
        );
    }
}

/// The signals of one name within a range of the journal's. They fit in a page, and none is a placeholder.
struct Run {
    name: String,
    first: usize,
    last: usize,
    bytes: usize,
}

fn largest_run(journal: &Journal) -> Option<Run> {
    // The saga may be suspended because of this signal, and then an operator must be able to accept it.
    let awaited = journal.pending.as_ref().and_then(|pending| {
        journal
            .signals
            .iter()
            .position(|signal| wait_label(&signal.name) == pending.label)
    });
    let mut open = BTreeMap::<&str, Run>::new();
    let mut runs = Vec::new();
    for (index, signal) in journal.signals.iter().enumerate() {
        let name = signal.name.as_str();
        let stays = Page::of(signal).is_some() || awaited == Some(index);
        let bytes = signal.stored_size();
        if stays
            || open
                .get(name)
                .is_some_and(|run| run.bytes + bytes > PAGE_BYTES)
        {
            runs.extend(open.remove(name));
        }
        if !stays {
            let run = open.entry(name).or_insert_with(|| Run {
                name: name.to_owned(),
                first: index,
                last: index,
                bytes: 0,
            });
            run.last = index;
            run.bytes += bytes;
        }
    }
    runs.extend(open.into_values());
    runs.into_iter()
        .filter(|run| run.bytes >= MIN_PAGE_BYTES)
        .max_by_key(|run| run.bytes)
}
