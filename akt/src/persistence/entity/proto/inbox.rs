//! Reminders and durable sends: stored calls that are addressed to an entity.
//!
//! The sender inserts a record in its own transaction. The recipient reads it when woken, and
//! deletes or reschedules it in the transaction of the step that handles it. Both writes are
//! fenced, so the call takes effect exactly once however often the recipient is woken.
//!
//! Each record that is read puts one placeholder in the mailbox. A mailbox may drop or reorder them, so
//! a placeholder gets its record only when it leaves: the oldest if it is dequeued, and the newest if
//! it is dropped. A dropped record is read again, and no later one can have overtaken it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;

use super::Core;
use super::changes::Changes;
use crate::actor::call::kind::DueToken;
use crate::base::limits::{
    DURABLE_PENDING_BYTES, STORE_BACKLOG_PAGE, STORE_PAGE, STORE_PAGE_BYTES,
};
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::store::{DuePage, PageLimit, Record};

/// What remains of an inbox that has no records and no wakeup.
#[derive(Default, Clone, Copy, Hash)]
pub(super) struct InboxNumbers {
    /// A random number that tells an activation's placeholders from those of earlier ones.
    pub(super) activation: u64,
    /// Numbers tokens, durable sends and failed calls.
    counter: u64,
}

#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) struct Inbox {
    pub(super) numbers: InboxNumbers,
    /// The tokens of the placeholders that have no record yet.
    unassigned: BTreeSet<u64>,
    /// One record for each of `unassigned`, oldest first. A canceled one is `None`.
    waiting: VecDeque<Option<Record>>,
    /// The records whose placeholders the actor has dequeued but not opened, by token.
    queued: BTreeMap<u64, Queued>,
    /// The driver must read the due records.
    pub(super) is_woken: bool,
    /// The last read left due records behind.
    has_more: bool,
    /// A write has freed capacity for them, but too many records still wait in the mailbox.
    is_read_postponed: bool,
    /// How many records waited after the last read, less those that the mailbox has dropped.
    filled: usize,
    /// The last read ended at its size limit.
    is_cut: bool,
    /// The size of the last page, if it was full of small records.
    full_page: Option<usize>,
}

#[cfg_attr(test, derive(Hash))]
struct Queued {
    record: Record,
    kept: Kept,
}

/// Where the placeholder of a record is.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Kept {
    /// It was dequeued, but its handler cannot run in the actor's current state.
    Deferred,
    /// A handler has stashed it, or it has a task's result and is still in the mailbox.
    Stashed,
}

impl Inbox {
    pub(super) fn is_idle(&self) -> bool {
        self.is_empty() && !self.is_woken && !self.has_more
    }

    fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.queued.is_empty()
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

    fn count(&self, kept: Kept) -> usize {
        let queued = self.queued.values();
        queued.filter(|queued| queued.kept == kept).count()
    }

    fn next_token(&mut self) -> DueToken {
        DueToken {
            activation: self.numbers.activation,
            token: self.next(),
        }
    }

    /// Adds a record that was read, and returns the token of one more placeholder.
    fn push(&mut self, record: Record) -> DueToken {
        let due = self.next_token();
        self.unassigned.insert(due.token);
        self.waiting.push_back(Some(record));
        due
    }

    /// Adds a record that is not in order with those that were read, and returns the token of its placeholder.
    pub(super) fn stash(&mut self, record: Record) -> DueToken {
        let due = self.next_token();
        let kept = Kept::Stashed;
        self.queued.insert(due.token, Queued { record, kept });
        due
    }

    /// Gives a dequeued placeholder the oldest record, unless it was dequeued before, and returns its record.
    fn assign(&mut self, due: DueToken) -> Option<&mut Queued> {
        // An earlier activation read the record. The next wakeup delivers it again; reading it
        // now would retry a failing store without a pause.
        if due.activation != self.numbers.activation {
            return None;
        }
        if self.unassigned.remove(&due.token)
            && let Some(record) = self.waiting.pop_front().flatten()
        {
            let kept = Kept::Deferred;
            self.queued.insert(due.token, Queued { record, kept });
        }
        self.queued.get_mut(&due.token)
    }

    pub(super) fn take_record(&mut self, due: DueToken) -> Option<Record> {
        let is_assigned = self.assign(due).is_some();
        // The step may write nothing, for example if it stashes the call.
        self.resume_read();
        if !is_assigned {
            return None;
        }
        Some(self.queued.remove(&due.token)?.record)
    }

    pub(super) fn written(&mut self) {
        self.is_read_postponed = self.has_more;
        self.resume_read();
    }

    /// Requests a postponed read once half of the waiting records are dequeued, and returns whether it did.
    ///
    /// A read starts at the oldest record, so an earlier one would mostly return those that wait. With slow
    /// handlers, each call has a write of its own, and would then cost a whole page.
    ///
    /// The actor peeks at or admits each waiting record that is not dropped, and both call this.
    fn resume_read(&mut self) -> bool {
        debug_assert!(self.has_more || !self.is_read_postponed);
        if !self.is_read_postponed || self.waiting.len() > self.filled / 2 {
            return false;
        }
        self.is_read_postponed = false;
        self.has_more = false;
        self.is_woken = true;
        true
    }

    pub(super) fn next(&mut self) -> u64 {
        self.numbers.counter += 1;
        self.numbers.counter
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

    /// Makes the placeholder of a record do nothing.
    pub(super) fn forget(&mut self, name: &Bytes) {
        self.queued.retain(|_, queued| queued.record.name != name);
        for waiting in &mut self.waiting {
            waiting.take_if(|record| record.name == name);
        }
    }

    /// Makes the placeholders of all reminders do nothing.
    pub(super) fn forget_reminders(&mut self) {
        let is_reminder = super::reminders::is_reminder;
        self.queued.retain(|_, queued| !is_reminder(&queued.record));
        for waiting in &mut self.waiting {
            waiting.take_if(|record| is_reminder(record));
        }
    }

    pub(super) fn reread_reminders(&mut self, dropped: &Changes) {
        self.is_woken |= dropped.cancels_reminders();
        for name in dropped.record_names() {
            if RecordKind::Reminder.matches(name) {
                // The step may have changed or canceled a tick that was in the mailbox.
                self.forget(name);
                self.is_woken = true;
            }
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

impl Core {
    /// Makes the driver read the due records when it next runs.
    pub(crate) fn request_read(&mut self) {
        self.inbox.is_woken = true;
    }

    /// The same outside of a step, whose end would start the driver.
    pub(crate) fn start_read(&mut self) {
        self.request_read();
        self.drive();
    }

    /// Starts the next read if the actor has dequeued all of a page that was cut. A write would do so,
    /// but deferred calls write nothing.
    pub(crate) fn note_deferred(&mut self) {
        if self.inbox.is_cut && self.inbox.waiting.is_empty() {
            self.start_read();
        }
    }

    /// Returns how many of the records that were read are still in the mailbox.
    pub(crate) fn waiting_records(&self) -> usize {
        self.inbox.waiting.len()
    }

    pub(crate) fn has_due_records(&self) -> bool {
        !self.inbox.is_idle()
    }

    pub(crate) fn has_unwritten_steps(&self) -> bool {
        !self.pipeline.pending.is_empty()
    }

    pub(crate) fn page_limit(&self) -> PageLimit {
        // Deferred and stashed records are read again, and must leave capacity for new ones.
        let kept = self
            .inbox
            .queued
            .values()
            .map(|queued| queued.record.data.len());
        PageLimit {
            count: self.inbox.page_size(),
            bytes: STORE_PAGE_BYTES.max(kept.sum::<usize>() + STORE_PAGE_BYTES / 2),
        }
    }

    /// Takes the result of a read of `count` records, and returns the placeholders to put in the mailbox.
    /// After an error, the next wakeup retries.
    ///
    /// No write was in flight, so the store is up to date except for the pending and running steps.
    pub(crate) fn queue_due(
        &mut self,
        read: Option<DuePage>,
        count: usize,
        is_mailbox_bounded: bool,
    ) -> Vec<DueToken> {
        self.inbox.full_page = None;
        let Some(read) = read else {
            return Vec::new();
        };
        let bytes: usize = read.records.iter().map(|record| record.data.len()).sum();
        self.inbox.is_cut = read.are_sends_cut || read.are_timed_cut;
        let mut page = Page::merge(read, count);
        // In a bounded mailbox, a larger page would take the place of other calls.
        let can_grow = page.has_more && 2 * bytes <= DURABLE_PENDING_BYTES && !is_mailbox_bounded;
        self.inbox.full_page = (can_grow && !self.inbox.is_cut).then_some(count);
        self.inbox.has_more = page.has_more;
        self.inbox.is_read_postponed = false;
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
        self.inbox.filled = self.inbox.waiting.len();
        tokens
    }

    /// Returns the record of a placeholder that the actor has dequeued.
    pub(crate) fn peek_due(&mut self, due: DueToken) -> Option<&Record> {
        let queued = self.inbox.assign(due)?;
        // Unless the call is deferred, it is admitted next.
        queued.kept = Kept::Deferred;
        // If it is deferred, no step follows whose end would start the read.
        if self.inbox.resume_read() {
            self.drive();
        }
        Some(&self.inbox.queued.get(&due.token)?.record)
    }

    /// Handles the drop of a placeholder. If it was not opened, a record must be read again.
    pub(crate) fn release_due(&mut self, due: DueToken) {
        self.inbox.has_more |= if self.inbox.unassigned.remove(&due.token) {
            self.inbox.filled = self.inbox.filled.saturating_sub(1);
            self.inbox.waiting.pop_back().flatten().is_some()
        } else {
            self.inbox.queued.remove(&due.token).is_some()
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::persistence::store::EntityId;

    #[test]
    fn page_grows_only_while_the_handlers_keep_up() {
        let mut inbox = Inbox::default();
        assert_eq!(inbox.page_size(), STORE_PAGE);
        inbox.full_page = Some(STORE_PAGE);
        assert_eq!(inbox.page_size(), 2 * STORE_PAGE);
        inbox.full_page = Some(STORE_BACKLOG_PAGE);
        assert_eq!(inbox.page_size(), STORE_BACKLOG_PAGE);

        inbox.push(record());
        assert_eq!(inbox.page_size(), STORE_PAGE);
    }

    #[test]
    fn read_after_a_write_waits_until_half_of_the_page_is_dequeued() {
        type Dequeue = fn(&mut Inbox, DueToken);
        let handle: Dequeue = |inbox, due| {
            inbox.take_record(due).expect("it was read");
            inbox.written();
        };
        let stash: Dequeue = |inbox, due| {
            let record = inbox.take_record(due).expect("it was read");
            inbox.stash(record);
        };
        let defer: Dequeue = |inbox, due| {
            inbox.assign(due).expect("it was read");
            inbox.resume_read();
        };
        for dequeue in [handle, stash, defer] {
            let mut inbox = Inbox::default();
            let tokens: Vec<_> = (0..STORE_PAGE).map(|_| inbox.push(record())).collect();
            inbox.filled = STORE_PAGE;
            inbox.has_more = true;
            inbox.written();
            for due in tokens.into_iter().take(STORE_PAGE / 2) {
                assert!(!inbox.is_woken);
                dequeue(&mut inbox, due);
            }
            assert!(inbox.is_woken);
        }
    }

    fn record() -> Record {
        Record {
            entity: EntityId::new("List", Vec::new()),
            name: Bytes::new(),
            data: Bytes::new(),
            due: Record::IMMEDIATE,
        }
    }
}
