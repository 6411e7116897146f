//! Reminders and durable sends: stored calls that are addressed to an entity.
//!
//! The sender inserts a record in its own transaction. The recipient reads it when woken, and
//! deletes or reschedules it in the transaction of the step that handles it. Both writes are
//! fenced, so the call takes effect exactly once however often the recipient is woken.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;

use bytes::Bytes;

use super::changes::Changes;
use super::{Entity, State};
use crate::actor::{InboundCall, StoreError};
use crate::base::limits::{REMINDER_FAILURE_DELAY, STORE_PAGE};
use crate::persistence::format::{Envelope, OnDone, SEND_PREFIX, StoredCall, named_call};
use crate::persistence::journal::{bounded, millis};
use crate::persistence::store::{EntityId, Record};
use crate::wire::stable_id;

#[derive(Default)]
pub(super) struct Inbox {
    /// The records that have an envelope in the mailbox, by token.
    queued: BTreeMap<u64, Record>,
    /// Numbers tokens and durable sends.
    counter: u64,
    wake: Option<u64>,
    /// The last read left due records behind.
    has_more: bool,
}

impl Inbox {
    pub(super) fn wake(&mut self, now: u64) {
        self.wake = self.wake.max(Some(now));
    }

    pub(super) fn take_wake(&mut self) -> Option<u64> {
        self.wake.take()
    }

    pub(super) fn written(&mut self) {
        if std::mem::take(&mut self.has_more) {
            self.wake(0);
        }
    }

    fn next(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }
}

impl State {
    /// Queues the records that are neither queued nor changed by an unwritten step.
    fn queue_due(&mut self, mut records: Vec<Record>) -> Vec<u64> {
        self.inbox.has_more = records.len() >= STORE_PAGE;
        let queued: BTreeSet<_> = self
            .inbox
            .queued
            .values()
            .map(|record| &record.name)
            .collect();
        records.retain(|Record { name, .. }| {
            !(queued.contains(name)
                || self.pending.records.contains_key(name)
                || self.open.changes.records.contains_key(name))
        });
        // Reminders sort first. They are always queued, since stashed sends may be waiting for one.
        let reminders = records.partition_point(|record| record.name.first() != Some(&SEND_PREFIX));
        let capacity = STORE_PAGE.saturating_sub(queued.len()).max(reminders);
        let queue = |record| {
            let token = self.inbox.next();
            self.inbox.queued.insert(token, record);
            token
        };
        records.into_iter().take(capacity).map(queue).collect()
    }
}

impl Entity {
    /// Adds a durable send to the running step.
    pub(crate) fn send(&self, call: Result<(EntityId, Bytes), StoreError>) {
        let record = call.map(|(to, data)| self.send_record(&mut self.state.lock(), to, data));
        self.stage(record, Changes::put);
    }

    pub(super) fn send_record(&self, state: &mut State, to: EntityId, data: Bytes) -> Record {
        // The names of one sender sort in the order of its sends.
        let numbers =
            [stable_id(&self.id.kind), state.epoch, state.inbox.next()].map(u64::to_be_bytes);
        let name = [&[SEND_PREFIX], numbers.as_flattened(), &self.id.key];
        Record {
            entity: to,
            name: name.concat().into(),
            data,
            due: Some(0),
        }
    }

    /// Sets or replaces a reminder in the running step.
    pub(crate) fn set_reminder(&self, name: Bytes, call: Result<(u64, Bytes), StoreError>) {
        self.cancel_reminder(name.clone());
        let entity = self.id.clone();
        self.stage(
            call.map(|(due, data)| Record {
                entity,
                name,
                data,
                due: Some(due),
            }),
            Changes::put,
        );
    }

    pub(crate) fn cancel_reminder(&self, name: Bytes) {
        self.stage(Ok(name.clone()), Changes::delete);
        self.state
            .lock()
            .inbox
            .queued
            .retain(|_, record| record.name != name);
    }

    /// Puts the due records in the mailbox. No write is in flight, so the store is up to date
    /// except for the pending and open changes. After an error, the next wakeup retries.
    pub(super) async fn read_due(self: &Arc<Self>, now: u64) {
        let read = async {
            let store = &self.journal.connect().await?.store;
            store.due(&self.id, now.max(self.now()), STORE_PAGE).await
        };
        let Ok(records) = bounded(read).await else {
            return;
        };
        let mut state = self.state.lock();
        let (epoch, tokens) = (state.epoch, state.queue_due(records));
        drop(state);
        let mut is_full = false;
        for token in tokens {
            let entity = Arc::downgrade(self);
            let forget = OnDone(move || {
                if let Some(entity) = entity.upgrade() {
                    let inbox = &mut entity.state.lock().inbox;
                    inbox.has_more |= inbox.queued.remove(&token).is_some();
                }
            });
            let envelope = Envelope::Due { epoch, token }.into_call(Some(Box::new(forget)));
            is_full = is_full || self.actor.deliver_inbound(envelope).is_err();
        }
    }

    pub(super) fn peek_due(&self, epoch: u64, token: u64) -> Option<InboundCall> {
        let state = self.state.lock();
        let record = state
            .inbox
            .queued
            .get(&token)
            .filter(|_| state.epoch == epoch)?;
        let call = StoredCall::decode(&record.data).ok()?;
        Some(named_call(call.method, call.body, None))
    }

    pub(super) fn admit_due(
        self: &Arc<Self>,
        epoch: u64,
        token: u64,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        let mut state = self.state.lock();
        if state.epoch != epoch {
            // An earlier activation read the record. The next wakeup delivers it again; reading it
            // now would retry a failing store without a pause.
            return;
        }
        let Some(record) = state.inbox.queued.remove(&token) else {
            return;
        };
        state.open.changes.delete(record.name.clone());
        // The call was sent before this entity was erased.
        if record.data.is_empty() {
            return;
        }
        state.open.record = Some(record.clone());
        drop(state);
        let next = StoredCall::decode(&record.data).and_then(|call| {
            let next = next_due(&call, record.due.unwrap_or_default(), self.now())?;
            let sink = call.respond_to.map(|to| self.responder(to));
            // A sender that gets a response decides itself whether to retry.
            let responds = sink.is_some();
            (decode(named_call(call.method, call.body, sink)) || responds)
                .then_some(next)
                .ok_or_else(|| "no handler accepts the call".to_owned())
        });
        let record = match next {
            Ok(None) => return,
            Ok(due) => Record { due, ..record },
            Err(reason) => self.postponed(record, &reason),
        };
        self.state.lock().open.changes.put(record);
    }

    /// Delays a record that cannot be handled, so that it does not block the others.
    pub(super) fn postponed(&self, record: Record, reason: &dyn Display) -> Record {
        tracing::error!(entity = %self.path(), record = ?record.name, %reason, "postponing a reminder or durable send");
        Record {
            due: Some(self.now() + millis(REMINDER_FAILURE_DELAY)),
            ..record
        }
    }
}

/// Returns a repeating reminder's first tick after `now`. Missed ticks are merged into this one.
fn next_due(call: &StoredCall, due: u64, now: u64) -> Result<Option<u64>, String> {
    let now = now.max(due);
    match &call.cron {
        None => Ok(call
            .interval_millis
            .map(|interval| now + interval - (now - due) % interval.max(1))),
        #[cfg(feature = "cron")]
        Some((expression, zone)) => {
            let cron = crate::cron::Cron::from_stored(expression, zone)
                .map_err(|error| error.to_string())?;
            let now = std::time::UNIX_EPOCH + std::time::Duration::from_millis(now);
            Ok(cron.next(now).map(crate::persistence::journal::unix_millis))
        }
        #[cfg(not(feature = "cron"))]
        Some(_) => Err("cron reminders require akt's `cron` feature".to_owned()),
    }
}
