//! Stores the recent starts of a task type, so that its rates outlast its scheduler.
//!
//! The log is one entity, whose epoch fences earlier schedulers. Its records are pages of starts, and only
//! the last one is rewritten. That also lists the attempts that are starting, before their nodes hear of them.
//! The next scheduler finds out which of those have begun.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::limit::LimitKey;
use super::protocol::{Entry, Job};
use crate::actor::StoreError;
use crate::base::limits::STORE_PAGE;
use crate::persistence::records::format::TASK_STARTS_KIND;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{
    EntityId, LogSync, Record, Store, Write, WriteOutcome, bounded, millis, unavailable,
};
use crate::remote::cbor;

/// A page with this many starts is not written again.
const PAGE_STARTS: usize = 32;

/// It is stored as CBOR, so the field names must not change.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Page {
    starts: Vec<Start>,
    starting: Vec<LimitKey>,
    /// The job of each of those. A page that version 0.1.4 wrote has none.
    jobs: Vec<Job>,
}

/// An attempt that was starting when the previous scheduler last wrote the log.
pub(super) struct Unsettled {
    pub(super) key: LimitKey,
    pub(super) job: Option<Job>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Start {
    pub(super) key: LimitKey,
    /// In Unix milliseconds.
    pub(super) time: u64,
}

struct FullPage {
    name: Bytes,
    /// The time of its last start.
    time: u64,
}

pub(super) struct StartLog {
    store: Arc<dyn Store>,
    /// An empty write with the current epoch and sequence.
    next_write: Write,
    period: Duration,
    full: VecDeque<FullPage>,
    last: Page,
    last_name: Option<Bytes>,
    is_changed: bool,
}

impl StartLog {
    /// Takes the log over, and passes its starts to `count`. [`take_unsettled`](Self::take_unsettled) must follow.
    pub(super) async fn open(
        store: Arc<dyn Store>,
        key: String,
        period: Duration,
        now: Duration,
        count: &(dyn Fn(Start) + Sync),
    ) -> Result<Self, StoreError> {
        let entity = EntityId::new(TASK_STARTS_KIND, key);
        let mut rows = bounded(store.activate(vec![entity.clone()], LogSync::Awaited)).await?;
        let mut row = rows.pop().unwrap_or_default();
        row.records.sort_by(|a, b| a.name.cmp(&b.name));
        let mut log = Self {
            store,
            next_write: Write::new(entity, row.epoch, row.sequence),
            period,
            full: VecDeque::new(),
            last: Page::default(),
            last_name: None,
            is_changed: false,
        };
        for record in row.records {
            log.close_page();
            log.last_name = Some(record.name);
            log.last = cbor::decode(&record.data).unwrap_or_else(|error| {
                tracing::error!(%error, "ignoring damaged starts of tasks, which may exceed their rate once");
                Page::default()
            });
            for start in &mut log.last.starts {
                // Another node's clock may have been ahead.
                start.time = start.time.min(millis(now));
                count(*start);
            }
        }
        Ok(log)
    }

    pub(super) fn take_unsettled(&mut self) -> Vec<Unsettled> {
        let keys = std::mem::take(&mut self.last.starting);
        let mut jobs = std::mem::take(&mut self.last.jobs).into_iter();
        self.is_changed |= !keys.is_empty();
        let unsettled = |key| Unsettled {
            key,
            job: jobs.next(),
        };
        keys.into_iter().map(unsettled).collect()
    }

    pub(super) fn hold(&mut self, entry: &Entry) {
        self.last.starting.push(entry.limit_key);
        self.last.jobs.push(entry.job.clone());
        self.is_changed = true;
    }

    pub(super) fn settle(&mut self, job: &Job) {
        let index = self.last.jobs.iter().position(|held| held == job);
        debug_assert!(index.is_some(), "an attempt is settled once");
        if let Some(index) = index {
            self.last.starting.remove(index);
            self.last.jobs.remove(index);
        }
        self.is_changed = true;
    }

    pub(super) fn add_start(&mut self, key: LimitKey, now: Duration) {
        let time = millis(now);
        self.last.starts.push(Start { key, time });
        self.is_changed = true;
    }

    fn close_page(&mut self) {
        let time = self.last.starts.last().map_or(0, |start| start.time);
        self.last.starts.clear();
        self.full
            .extend(self.last_name.take().map(|name| FullPage { name, time }));
    }

    /// Adds the last page to `write`. The names of new pages sort in the order of their creation.
    fn put_last(&mut self, write: &mut Write, data: Bytes) {
        let is_second = [u8::from(!write.put.is_empty())];
        let new_name = || RecordKind::TaskStarts.name(&[&write.sequence.to_be_bytes(), &is_second]);
        let name = self.last_name.get_or_insert_with(new_name).clone();
        write.put.push(Record {
            entity: write.entity.clone(),
            name,
            data,
            due: None,
        });
    }

    /// Stores the changes, and deletes expired pages. After an error, the log must be opened again.
    pub(super) async fn flush(&mut self, now: Duration) -> Result<(), StoreError> {
        if !std::mem::take(&mut self.is_changed) {
            return Ok(());
        }
        debug_assert_eq!(
            self.last.starting.len(),
            self.last.jobs.len(),
            "the next scheduler finds the job of each attempt that is starting"
        );
        let mut write = self.next_write.clone();
        self.next_write.sequence += 1;
        // This comes first, so that the write does not delete a page that it also puts.
        let oldest = millis(now.saturating_sub(self.period));
        while write.delete.len() < STORE_PAGE
            && let Some(page) = self.full.pop_front_if(|page| page.time < oldest)
        {
            write.delete.push(page.name);
        }
        if self.last.starts.len() >= PAGE_STARTS {
            // A full page stays for a whole period, and must not keep the keys of grains for that long.
            let full = Page {
                starts: self.last.starts.clone(),
                ..Page::default()
            };
            self.put_last(&mut write, cbor::encode(&full).into());
            self.close_page();
        }
        self.put_last(&mut write, cbor::encode(&self.last).into());
        if bounded(self.store.commit(vec![write])).await? != [WriteOutcome::Committed] {
            return Err(unavailable("another node schedules the tasks"));
        }
        Ok(())
    }
}
