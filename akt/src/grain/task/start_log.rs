//! Stores the recent starts of a task type, so that its rates outlast its scheduler.
//!
//! The log is one entity, whose epoch fences earlier schedulers. Its records are pages of starts, and only
//! the last one is rewritten. That also lists the attempts that are starting, before their nodes hear of them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::limit::LimitKey;
use crate::actor::StoreError;
use crate::base::limits::STORE_PAGE;
use crate::persistence::format::TASK_STARTS_KIND;
use crate::persistence::journal::{bounded, millis, unavailable};
use crate::persistence::record_kind::RecordKind;
use crate::persistence::store::{EntityId, Record, Store, Write, WriteOutcome};
use crate::remote::cbor;

/// A page with this many starts is not written again.
const PAGE_STARTS: usize = 32;

/// It is stored as CBOR, so the field names must not change.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Page {
    starts: Vec<Start>,
    starting: Vec<LimitKey>,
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
    /// Takes the log over, and passes its starts to `count`. Those that were starting count as of `now`.
    pub(super) async fn open(
        store: Arc<dyn Store>,
        key: String,
        period: Duration,
        now: Duration,
        count: &(dyn Fn(Start) + Sync),
    ) -> Result<Self, StoreError> {
        let entity = EntityId::new(TASK_STARTS_KIND, key);
        let mut rows = bounded(store.activate(vec![entity.clone()])).await?;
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
        for key in std::mem::take(&mut log.last.starting) {
            log.add_start(key, now);
            count(Start {
                key,
                time: millis(now),
            });
        }
        Ok(log)
    }

    pub(super) fn hold(&mut self, key: LimitKey) {
        self.last.starting.push(key);
        self.is_changed = true;
    }

    pub(super) fn settle(&mut self, key: LimitKey) {
        let held = self
            .last
            .starting
            .extract_if(.., |other| *other == key)
            .next();
        debug_assert!(held.is_some(), "an attempt is settled once");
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

    /// Stores the changes, and deletes expired pages. After an error, the log must be opened again.
    pub(super) async fn flush(&mut self, now: Duration) -> Result<(), StoreError> {
        if !std::mem::take(&mut self.is_changed) {
            return Ok(());
        }
        let mut write = self.next_write.clone();
        self.next_write.sequence += 1;
        let new_name = || RecordKind::TaskStarts.name(&[&write.sequence.to_be_bytes()]);
        write.put.push(Record {
            entity: write.entity.clone(),
            name: self.last_name.get_or_insert_with(new_name).clone(),
            data: cbor::encode(&self.last).into(),
            due: None,
        });
        let oldest = millis(now.saturating_sub(self.period));
        while write.delete.len() < STORE_PAGE
            && let Some(page) = self.full.pop_front_if(|page| page.time < oldest)
        {
            write.delete.push(page.name);
        }
        if self.last.starts.len() >= PAGE_STARTS {
            self.close_page();
        }
        if bounded(self.store.commit(vec![write])).await? != [WriteOutcome::Committed] {
            return Err(unavailable("another node schedules the tasks"));
        }
        Ok(())
    }
}
