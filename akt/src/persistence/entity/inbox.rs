//! Reminders and durable sends: stored calls that are addressed to an entity.
//!
//! The sender inserts a record in its own transaction. The recipient reads it when woken, and
//! deletes or reschedules it in the transaction of the step that handles it. Both writes are
//! fenced, so the call takes effect exactly once however often the recipient is woken.
//!
//! Each record that is read puts one envelope in the mailbox. A mailbox may drop or reorder them, so
//! an envelope gets its record only when it leaves: the oldest if it is dequeued, and the newest if
//! it is dropped. A dropped record is read again, and no later one can have overtaken it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::changes::Changes;
use super::numbers::Epoch;
use super::reminders::{CLOCK_SKEW_MILLIS, next_due};
use super::shared_commit::{Offer, Offers};
use super::{Entity, State};
use crate::actor::{InboundCall, StoreError};
use crate::base::limits::{
    DURABLE_PENDING_BYTES, STORE_BACKLOG_PAGE, STORE_PAGE, STORE_PAGE_BYTES,
};
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::format::{Envelope, OnDone, named_call};
use crate::persistence::record_kind::RecordKind;
use crate::persistence::store::{DueBy, DuePage, EntityId, PageLimit, Record, Write};
use crate::persistence::stored_call::{ReplyTo, StoredCall};
use crate::wire::stable_id;

/// A random number that tells an activation's envelopes from those of earlier ones.
#[derive(Default, Clone, Copy)]
pub(super) struct ActivationId(u64);

#[derive(Default)]
pub(super) struct Inbox {
    /// The load has found neither a state nor a record that could become due.
    is_deleted: bool,
    activation: ActivationId,
    /// The tokens of the envelopes that have no record yet.
    unassigned: BTreeSet<u64>,
    /// Those of them whose envelopes the actor has yet to take.
    overdue: Vec<u64>,
    /// One record for each of `unassigned`, oldest first. A canceled one is `None`.
    waiting: VecDeque<Option<Record>>,
    /// The records whose envelopes the actor has dequeued but not opened, by token.
    queued: BTreeMap<u64, Queued>,
    /// Numbers tokens, durable sends and failed calls.
    counter: u64,
    is_woken: bool,
    /// The last read left due records behind.
    has_more: bool,
    /// The last read ended at its size limit.
    is_cut: bool,
    /// The size of the last page, if it was full of small records.
    full_page: Option<usize>,
    offers: Offers,
}

struct Queued {
    record: Record,
    kept: Kept,
}

/// Where the envelope of a record is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kept {
    /// It was dequeued, but its handler cannot run in the actor's current state.
    Deferred,
    /// A handler has stashed it.
    Stashed,
}

/// What remains of an inbox that has no records and no wakeup.
#[derive(Clone, Copy)]
pub(super) struct InboxCounters {
    activation: ActivationId,
    counter: u64,
}

impl From<InboxCounters> for Inbox {
    fn from(counters: InboxCounters) -> Self {
        Self {
            activation: counters.activation,
            counter: counters.counter,
            ..Self::default()
        }
    }
}

impl Inbox {
    /// Gives a loaded activation its ID, so that it ignores the envelopes of earlier ones.
    pub(super) fn begin_activation(&mut self, random: u64) {
        self.activation = ActivationId(random);
    }

    pub(super) fn activation(&self) -> ActivationId {
        self.activation
    }

    /// Notes that the load has found neither a state nor a record that could become due.
    pub(super) fn note_deleted(&mut self) {
        self.is_deleted = true;
    }

    /// Returns `true` once after [`note_deleted`](Self::note_deleted).
    pub(super) fn take_is_deleted(&mut self) -> bool {
        std::mem::take(&mut self.is_deleted)
    }

    /// Notes a response that was sent in the step of its call, so that its write can offer it.
    pub(super) fn note_response(&mut self, response: &Record) {
        self.offers.note_response(response);
    }

    /// Takes the name of that response.
    pub(super) fn take_own_response(&mut self) -> Option<Bytes> {
        self.offers.take_own_response()
    }

    /// Keeps an offer, and requests the read that accepts or declines it.
    pub(super) fn receive_offer(&mut self, offer: Offer) {
        self.offers.receive(offer);
        self.request_read();
    }

    /// Takes the accepted offer, if `write` handles its response.
    pub(super) fn take_offer_handled_by(&mut self, write: &Write) -> Option<Box<Offer>> {
        self.offers.take_handled_by(write)
    }

    pub(super) fn counters_if_empty(&self) -> Option<InboxCounters> {
        let Self {
            activation,
            unassigned: _,
            overdue: _,
            is_deleted: _,
            waiting: _,
            queued: _,
            counter,
            is_woken: false,
            has_more: false,
            is_cut: _,
            full_page: _,
            offers,
        } = self
        else {
            return None;
        };
        (self.is_empty() && offers.is_empty()).then_some(InboxCounters {
            activation: *activation,
            counter: *counter,
        })
    }

    fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.queued.is_empty()
    }

    pub(super) fn request_read(&mut self) {
        self.is_woken = true;
    }

    pub(super) fn is_woken(&self) -> bool {
        self.is_woken
    }

    pub(super) fn begin_read(&mut self) {
        self.is_woken = false;
    }

    /// Returns how many records to read next.
    ///
    /// A page takes at least one commit, so a fixed size would let many senders outrun one recipient
    /// however fast its handlers are. Records that are still queued mean that the handlers are the
    /// limit, and then a larger page would only delay other calls.
    fn page_size(&self) -> usize {
        match self.full_page {
            Some(last) if self.is_empty() => (2 * last).min(STORE_BACKLOG_PAGE),
            // Stashed records are read again, and must not hide the call that unstashes them.
            _ => STORE_PAGE + self.count(Kept::Stashed),
        }
    }

    fn page_limit(&self) -> PageLimit {
        // Deferred and stashed records are read again, and must leave capacity for new ones.
        let kept = self.queued.values().map(|queued| queued.record.data.len());
        PageLimit {
            count: self.page_size(),
            bytes: STORE_PAGE_BYTES.max(kept.sum::<usize>() + STORE_PAGE_BYTES / 2),
        }
    }

    /// Requests the next read and returns `true`, if the actor has dequeued all of a page that was cut.
    /// A write would do so, but deferred calls write nothing.
    pub(super) fn wake_after_cut_page(&mut self) -> bool {
        let is_needed = self.is_cut && self.waiting.is_empty();
        self.is_woken |= is_needed;
        is_needed
    }

    fn count(&self, kept: Kept) -> usize {
        let queued = self.queued.values();
        queued.filter(|queued| queued.kept == kept).count()
    }

    /// Adds a record that was read, and returns the token of one more envelope.
    fn push(&mut self, record: Record) -> u64 {
        let token = self.next();
        self.unassigned.insert(token);
        self.waiting.push_back(Some(record));
        token
    }

    /// Adds a record that a handler has stashed, and returns the token of its envelope.
    pub(super) fn stash(&mut self, record: Record) -> u64 {
        let token = self.next();
        let kept = Kept::Stashed;
        self.queued.insert(token, Queued { record, kept });
        token
    }

    /// Gives a dequeued envelope the oldest record, unless it was dequeued before.
    fn assign(&mut self, token: u64) {
        if self.unassigned.remove(&token)
            && let Some(record) = self.waiting.pop_front().flatten()
        {
            let kept = Kept::Deferred;
            self.queued.insert(token, Queued { record, kept });
        }
    }

    /// Handles the drop of an envelope. If it was not opened, a record must be read again.
    fn release(&mut self, token: u64) {
        self.has_more |= if self.unassigned.remove(&token) {
            self.waiting.pop_back().flatten().is_some()
        } else {
            self.queued.remove(&token).is_some()
        };
    }

    pub(super) fn written(&mut self) {
        if std::mem::take(&mut self.has_more) {
            self.is_woken = true;
        }
    }

    pub(super) fn next(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    fn records(&self) -> impl Iterator<Item = &Record> {
        let queued = self.queued.values().map(|queued| &queued.record);
        queued.chain(self.waiting.iter().flatten())
    }

    pub(super) fn queued_record(&self, name: &Bytes) -> Option<&Record> {
        self.records().find(|record| record.name == name)
    }

    /// Replaces the queued record with the same name, if there is one.
    pub(super) fn update(&mut self, record: &Record) {
        let queued = self.queued.values_mut().map(|queued| &mut queued.record);
        let mut records = queued.chain(self.waiting.iter_mut().flatten());
        if let Some(old) = records.find(|old| old.name == record.name) {
            *old = record.clone();
        }
    }

    /// Makes the envelope of a record do nothing.
    pub(super) fn forget(&mut self, name: &Bytes) {
        self.queued.retain(|_, queued| queued.record.name != name);
        for waiting in &mut self.waiting {
            waiting.take_if(|record| record.name == name);
        }
    }
}

/// One read of an entity's due records, in the order in which they must be handled.
struct Page {
    records: Vec<Record>,
    /// The number of records that are known to precede all unread ones.
    in_order: usize,
    has_more: bool,
}

impl Page {
    /// Merges the durable sends, which keep their order, with the records that have a due time.
    fn merge(read: DuePage, limit: usize) -> Self {
        let (sends, mut timed): (Vec<_>, Vec<_>) =
            read.records.into_iter().partition(Record::is_immediate);
        timed.sort_by_key(|record| record.due);
        let has_more_sends = read.are_sends_cut || sends.len() >= limit;
        let has_more_timed = read.are_timed_cut || timed.len() >= limit;
        let has_more = has_more_sends || has_more_timed || sends.len() + timed.len() >= limit;

        let mut records = Vec::with_capacity(sends.len() + timed.len());
        let mut in_order = usize::MAX;
        let mut timed = timed.into_iter().peekable();
        for send in sends {
            if timed.peek().is_some() {
                let call = StoredCall::decode(&send.data).ok();
                let sent = call.and_then(|call| call.sent).unwrap_or(u64::MAX);
                while let Some(earlier) = timed.next_if(|record| record.due <= Some(sent)) {
                    records.push(earlier);
                }
            }
            if has_more_timed && timed.peek().is_none() {
                in_order = in_order.min(records.len());
            }
            records.push(send);
        }
        if has_more_sends {
            in_order = in_order.min(records.len());
        }
        records.extend(timed);
        Self {
            records,
            in_order,
            has_more,
        }
    }
}

impl State {
    /// Queues the records that are neither queued nor changed by an unwritten step, and returns
    /// their tokens.
    fn queue_due(&mut self, mut page: Page) -> Vec<u64> {
        self.inbox.has_more = page.has_more;
        let queued = self.inbox.records();
        // A full page of deferred calls may be waiting for one that is not in order yet.
        let is_stalled = self.inbox.count(Kept::Deferred) >= STORE_PAGE;
        let names: BTreeSet<_> = queued.map(|record| record.name.clone()).collect();
        if !is_stalled {
            page.records.truncate(page.in_order);
        }
        let mut tokens = Vec::new();
        for record in page.records {
            if !names.contains(&record.name)
                && let Some(record) = self.still_due(record)
            {
                tokens.push(self.inbox.push(record));
            }
        }
        tokens
    }
}

impl Entity {
    /// Handles a wakeup from a node whose clock showed `theirs`. Only this node's clock decides what is
    /// due, so if that is a little behind, the entity reads again once it has caught up.
    pub(super) fn wake(self: &Arc<Self>, theirs: u64) {
        self.state.lock().inbox.request_read();
        let behind = theirs.saturating_sub(self.now());
        if (1..=CLOCK_SKEW_MILLIS).contains(&behind) {
            let actor = self.actor.clone();
            task::spawn_on(self.system.runtime(), async move {
                time::sleep(Duration::from_millis(behind)).await;
                // If the activation has ended, the next scan finds the record again.
                let _ = actor.deliver_inbound(Envelope::Wake { now: 0 }.into_call(None));
            });
        }
    }

    /// If the running step handles a stored call, returns when that was sent or due.
    #[cfg(feature = "saga")]
    pub(crate) fn stored_call_time(&self) -> Option<u64> {
        let record = self.state.lock().open.record().cloned()?;
        let sent = StoredCall::decode(&record.data).ok()?.sent;
        sent.or(record.due)
    }

    /// Returns `true` if the store has such a call for this entity, even a postponed one.
    #[cfg(feature = "saga")]
    pub(crate) async fn has_waiting_send(
        &self,
        matches: fn(&StoredCall) -> bool,
    ) -> Result<bool, StoreError> {
        let mut limit = STORE_PAGE;
        loop {
            let records = self.waiting_records(limit).await?;
            let mut calls = records
                .iter()
                .flat_map(|record| StoredCall::decode(&record.data));
            let is_found = calls.any(|call| matches(&call));
            if is_found || records.len() < limit {
                return Ok(is_found);
            }
            limit *= 2;
        }
    }

    /// Reads the first reminders and durable sends, whenever they are due.
    pub(super) async fn waiting_records(&self, limit: usize) -> Result<Vec<Record>, StoreError> {
        let store = &self.journal.connect().await?.store;
        crate::persistence::journal::bounded(store.due(&self.id, i64::MAX.cast_unsigned(), limit))
            .await
    }

    /// Adds a durable send to the running step.
    pub(crate) fn send(&self, call: Result<(EntityId, StoredCall), StoreError>) {
        let record = call.and_then(|(to, call)| self.send_record(&mut self.state.lock(), to, call));
        self.stage(record, Changes::put);
    }

    pub(super) fn send_record(
        &self,
        state: &mut State,
        to: EntityId,
        mut call: StoredCall,
    ) -> Result<Record, StoreError> {
        call.sent = Some(self.now());
        // The names of one sender sort in the order of its sends, and a write inserts its records
        // in the order of their names.
        let first = match state.row.loaded_epoch() {
            // An entity whose row was removed has had such an activation before.
            Epoch::NO_ROW => state.inbox.activation.0 / 2,
            _ => 0,
        };
        let numbers = [
            stable_id(&self.id.kind),
            state.row.loaded_epoch().get(),
            first + state.inbox.next(),
        ]
        .map(u64::to_be_bytes);
        let name = RecordKind::Send.name(&[numbers.as_flattened(), &self.id.key]);
        Ok(Record {
            entity: to,
            name,
            data: call.encode()?,
            due: Record::IMMEDIATE,
        })
    }

    /// Puts the due records in the mailbox. No write is in flight, so the store is up to date
    /// except for the pending and open changes. After an error, the next wakeup retries.
    pub(super) async fn read_due(self: &Arc<Self>) {
        let tokens = self.read_page().await;
        let activation = self.state.lock().inbox.activation;
        let mut is_full = false;
        for token in tokens {
            let envelope = self.due_envelope(activation, token);
            // An envelope that is not delivered is dropped here, which releases a record.
            is_full = is_full || self.actor.deliver_inbound(envelope).is_err();
        }
    }

    /// Reads the due records before the first step. The actor then takes their envelopes itself.
    pub(super) async fn read_overdue(&self) {
        let tokens = self.read_page().await;
        self.state.lock().inbox.overdue = tokens;
    }

    pub(super) fn overdue_envelopes(self: &Arc<Self>) -> Vec<InboundCall> {
        let mut state = self.state.lock();
        let activation = state.inbox.activation;
        let tokens = std::mem::take(&mut state.inbox.overdue);
        drop(state);
        tokens
            .into_iter()
            .map(|token| self.due_envelope(activation, token))
            .collect()
    }

    /// Queues a page of due records, and returns the tokens of their envelopes.
    async fn read_page(&self) -> Vec<u64> {
        // Taken first, so that the read finds every record that was committed before the offer.
        let offer = self.state.lock().inbox.offers.take_received();
        let query = DueBy {
            entity: self.id.clone(),
            now: self.now(),
        };
        let limit = self.state.lock().inbox.page_limit();
        let read = async { self.journal.connect().await?.due(query, limit).await };
        let Ok(read) = read.await else {
            self.state.lock().inbox.full_page = None;
            return Vec::new();
        };
        let bytes: usize = read.records.iter().map(|record| record.data.len()).sum();
        let is_cut = read.are_sends_cut || read.are_timed_cut;
        let mut page = Page::merge(read, limit.count);
        let mut state = self.state.lock();
        // In a bounded mailbox, a larger page would take the place of other calls.
        let can_grow =
            page.has_more && 2 * bytes <= DURABLE_PENDING_BYTES && self.actor.has_default_mailbox();
        state.inbox.full_page = (can_grow && !is_cut).then_some(limit.count);
        state.inbox.is_cut = is_cut;
        if let Some(offer) =
            offer.filter(|_| page.records.is_empty() && state.pipeline.pending().is_empty())
        {
            page.records.extend(state.inbox.offers.accept(offer));
        }
        state.queue_due(page)
    }

    /// Returns the envelope with a token. If it is dropped unopened, a record is read again.
    pub(super) fn due_envelope(
        self: &Arc<Self>,
        activation: ActivationId,
        token: u64,
    ) -> InboundCall {
        let entity = Arc::downgrade(self);
        let forget = OnDone(move || {
            if let Some(entity) = entity.upgrade() {
                entity.state.lock().inbox.release(token);
            }
        });
        let ActivationId(activation) = activation;
        Envelope::Due { activation, token }.into_call(Some(Box::new(forget)))
    }

    pub(super) fn peek_due(&self, activation: u64, token: u64) -> Option<InboundCall> {
        let inbox = &mut self.state.lock().inbox;
        if inbox.activation.0 != activation {
            return None;
        }
        inbox.assign(token);
        let queued = inbox.queued.get_mut(&token)?;
        // Unless the call is deferred, it is admitted next.
        queued.kept = Kept::Deferred;
        let call = StoredCall::decode(&queued.record.data).ok()?;
        Some(named_call(call.method, call.body, None))
    }

    pub(super) fn admit_due(
        self: &Arc<Self>,
        activation: u64,
        token: u64,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        let mut state = self.state.lock();
        if state.inbox.activation.0 != activation {
            // An earlier activation read the record. The next wakeup delivers it again; reading it
            // now would retry a failing store without a pause.
            return;
        }
        state.inbox.assign(token);
        let Some(Queued { record, .. }) = state.inbox.queued.remove(&token) else {
            return;
        };
        // Later calls would otherwise fail if the responder's write does.
        if state.inbox.offers.is_accepted(&record.name) {
            state.open.block_next();
        }
        state.open.changes_mut().require_call(&record.name);
        state.open.changes_mut().delete(record.name.clone());
        // The call was sent before this entity was erased.
        if record.data.is_empty() {
            drop(state);
            if crate::persistence::stored_call::is_lost_by_erasure(&record) {
                crate::persistence::stored_call::report_erased_sends(&self.id.kind, 1);
            }
            return;
        }
        state.open.set_record(record.clone());
        drop(state);
        let record = match self.open_due(&record, decode) {
            Ok(None) => return,
            Ok(Some(next)) => next,
            Err(reason) => self.postponed(record, &reason),
        };
        self.state.lock().open.changes_mut().put(record);
    }

    /// Passes a stored call to `decode`, and returns the record of its next tick.
    fn open_due(
        self: &Arc<Self>,
        record: &Record,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) -> Result<Option<Record>, String> {
        let mut call = StoredCall::decode(&record.data)?;
        if call.method == crate::persistence::task::METHOD {
            return self.check_task(record, &call).map(Some);
        }
        let next = self.next_tick(record, &mut call)?;
        let sink = match call.reply_to.clone() {
            ReplyTo::Requester(to) => self.responder(to, call.method),
            ReplyTo::Callback(callback) => self.error_sink(record, &call, Some(callback)),
            ReplyTo::Nobody => self.error_sink(record, &call, None),
        };
        let is_accepted = decode(named_call(call.method, call.body.clone(), Some(sink)));
        // A sender that gets a response decides itself whether to retry.
        if !is_accepted && !matches!(call.reply_to, ReplyTo::Requester(_)) {
            let refusal = self.state.lock().open.take_refusal();
            return Err(refusal.unwrap_or_else(|| "no handler accepts the call".to_owned()));
        }
        Ok(next)
    }

    /// Returns the record that follows a handled one, if its call repeats.
    pub(super) fn next_tick(
        &self,
        record: &Record,
        call: &mut StoredCall,
    ) -> Result<Option<Record>, String> {
        let moved_from = call.tick.take();
        let tick = moved_from.or(record.due).unwrap_or_default();
        let due = next_due(&call.repeat, tick, self.now())?;
        if due.is_none() {
            return Ok(None);
        }
        let mut next = Record {
            due,
            ..record.clone()
        };
        if std::mem::take(&mut call.failures) > 0 || moved_from.is_some() {
            next.data = call.clone().encode().map_err(|error| error.to_string())?;
        }
        Ok(Some(next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_grows_only_while_the_handlers_keep_up() {
        let mut inbox = Inbox::default();
        assert_eq!(inbox.page_size(), STORE_PAGE);
        inbox.full_page = Some(STORE_PAGE);
        assert_eq!(inbox.page_size(), 2 * STORE_PAGE);
        inbox.full_page = Some(STORE_BACKLOG_PAGE);
        assert_eq!(inbox.page_size(), STORE_BACKLOG_PAGE);

        let record = Record {
            entity: EntityId::new("List", Vec::new()),
            name: Bytes::new(),
            data: Bytes::new(),
            due: Record::IMMEDIATE,
        };
        inbox.push(record);
        assert_eq!(inbox.page_size(), STORE_PAGE);
    }
}
