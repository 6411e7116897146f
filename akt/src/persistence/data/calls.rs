//! Lists the reminders, durable sends and failed calls of an entity or a kind.

use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt};
use xxhash_rust::xxh3::xxh3_64;

use super::tasks::TaskSummary;
use super::{DataError, DataStream, Page, StoredEntity, StoredKind, paged, read};
use crate::base::limits::STORE_PAGE;
use crate::base::panic::{catch, discard};
use crate::persistence::FailedCall;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::residence::Residence;
use crate::persistence::records::stored_call::{Repeat, StoredCall};
use crate::persistence::records::task::{self, StoredTask};
use crate::persistence::store::{EntityId, Record, RecordId};
use crate::wire::inspect::TEXT_BYTES;

/// Identifies a reminder, durable send or failed call within its entity. Its text is 16 hexadecimal
/// digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct CallId(u64);

impl CallId {
    pub(super) fn of(record: &Record) -> Self {
        Self(xxh3_64(&record.name))
    }
}

impl fmt::Display for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for CallId {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        u64::from_str_radix(text, 16).map(Self)
    }
}

/// A reminder or durable send that its grain has yet to handle.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct WaitingCall {
    /// Names the call in [`StoredEntity::retry_call`] and [`StoredEntity::drop_call`].
    pub id: CallId,
    /// The name of the reminder, or `None` for a durable send.
    pub reminder: Option<String>,
    /// For a durable task that has no result yet, describes its type, attempt and node.
    pub task: Option<String>,
    /// The name of the handler, if the kind has it.
    pub method: Option<&'static str>,
    /// The arguments as text, cut off after 1 KiB. Those that are marked `#[redact]` or lack `Debug`
    /// appear as `…`.
    pub arguments: Option<String>,
    /// The interval or the cron expression of a reminder that repeats.
    pub repeat: Option<String>,
    /// When the call is delivered next. It is `None` for a durable send that was never postponed.
    pub due: Option<SystemTime>,
    /// When a durable send was made. It is `None` for one that akt 0.1.1 stored.
    pub sent: Option<SystemTime>,
    /// How often the call was postponed since it was last handled.
    pub failures: u32,
    /// Why this node cannot decode the call.
    pub error: Option<String>,
    pub(crate) summary: Option<TaskSummary>,
    /// It was sent so recently that, unless it has failed, its deferred reply may still come.
    is_recent: bool,
}

impl WaitingCall {
    /// Returns `true` if the call cannot be decoded, or failed when it was last delivered. A task also
    /// counts if its node has crashed twice in a row, and so does a call that has waited five minutes for a
    /// deferred reply.
    #[must_use]
    pub fn is_failing(&self) -> bool {
        // akt 0.1.1 postponed a send without counting the failure, and a call that waits for its reply has none.
        let is_postponed_send = self.reminder.is_none() && self.due.is_some() && !self.is_recent;
        let is_suspect = self.summary.as_ref().is_some_and(|task| task.is_suspect);
        self.failures > 0 || is_suspect || self.error.is_some() || is_postponed_send
    }
}

/// How long a stored call waits for its deferred reply before it counts as failing.
const DEFERRED_REPLY_TIME: Duration = Duration::from_mins(5);

fn time(millis: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(millis)
}

impl StoredKind {
    pub(super) fn waiting_call(&self, record: &Record) -> WaitingCall {
        let reminder = RecordKind::Reminder.strip(&record.name);
        let mut waiting = WaitingCall {
            id: CallId::of(record),
            reminder: reminder.map(|name| String::from_utf8_lossy(name).into_owned()),
            task: None,
            method: None,
            arguments: None,
            repeat: None,
            due: record.due.filter(|_| !record.is_immediate()).map(time),
            sent: None,
            failures: 0,
            error: None,
            summary: None,
            is_recent: false,
        };
        waiting.error = self.describe_call(record, &mut waiting).err();
        waiting
    }

    fn describe_call(&self, record: &Record, waiting: &mut WaitingCall) -> Result<(), String> {
        let call = StoredCall::decode(&record.data)?;
        waiting.sent = call.sent.map(time);
        waiting.failures = call.failures;
        let age = call.sent.map(|sent| self.now().saturating_sub(sent));
        waiting.is_recent = age.is_some_and(|age| Duration::from_millis(age) < DEFERRED_REPLY_TIME);
        if call.method == task::METHOD {
            let task = StoredTask::from_call(&call)?;
            waiting.task = Some(task.to_string());
            waiting.summary = Some(TaskSummary::new(record, &task, self.now()));
            // Only the hosts of a kind register its task types.
            if self.types.is_hosted() && !self.task_types().contains_key(task.kind.as_str()) {
                return Err(task.not_registered());
            }
            return Ok(());
        }
        waiting.repeat = match &call.repeat {
            Repeat::Never => None,
            Repeat::Every { millis } => Some(format!("{:?}", Duration::from_millis(*millis))),
            Repeat::Cron { expression, zone } => Some(format!("{expression} {zone}")),
        };
        let methods = self.types.methods();
        let handler = methods.find(call.method);
        waiting.method = Some(handler.ok_or("the kind has no such handler")?.name);
        // Only the handler's type knows what to redact, so undecodable arguments are not shown.
        let shown = catch(|| self.system.enter(|| methods.show(call.method, &call.body)));
        let shown = shown.map_err(discard).ok().flatten();
        let mut arguments = shown.ok_or("the arguments do not fit the handler")?;
        arguments.truncate(arguments.floor_char_boundary(TEXT_BYTES));
        waiting.arguments = Some(arguments);
        Ok(())
    }

    /// Returns the position before the kind's first call.
    pub(crate) fn first_call(&self) -> RecordId {
        RecordId {
            entity: EntityId::new(self.types.name(), Bytes::new()),
            name: Bytes::new(),
        }
    }

    /// Returns the next waiting calls of all entities, with the keys of their recipients.
    pub(crate) async fn calls(
        &self,
        after: &RecordId,
    ) -> Result<Page<(Bytes, WaitingCall), RecordId>, DataError> {
        let records = read(self.store().await?.scheduled(after, STORE_PAGE)).await?;
        let last = records.last().filter(|_| records.len() >= STORE_PAGE);
        let calls = records.iter().filter(|record| is_call(record));
        let calls = calls.map(|record| (record.entity.key.clone(), self.waiting_call(record)));
        Ok(Page {
            items: calls.collect(),
            next: last.map(Record::id),
        })
    }
}

fn is_call(record: &Record) -> bool {
    !is_erased(record) && Residence::of_name(&record.name).is_none()
}

fn is_erased(record: &Record) -> bool {
    record.data.is_empty()
}

impl StoredEntity {
    /// Returns the records whose names start with a byte from `first` to `last`.
    pub(super) fn records(&self, first: u8, last: u8) -> DataStream<Record> {
        let entity = self.clone();
        paged(Bytes::from(vec![first]), move |after: Bytes| {
            let Self { kind, id } = entity.clone();
            async move {
                let store = kind.store().await?;
                let items = read(store.scan(&id, &after, &[last + 1], STORE_PAGE)).await?;
                let last = items.last().filter(|_| items.len() >= STORE_PAGE);
                let next = last.map(|last| last.name.clone());
                Ok(Page { items, next })
            }
        })
    }

    pub(super) fn waiting_records(&self) -> DataStream<Record> {
        self.records(RecordKind::Reminder.prefix(), RecordKind::Send.prefix())
    }

    pub(super) fn failure_records(&self) -> DataStream<Record> {
        self.records(RecordKind::Failure.prefix(), RecordKind::Failure.prefix())
    }

    /// Returns the grain's reminders by name, and then the durable sends to it by sender.
    pub fn calls(&self) -> DataStream<WaitingCall> {
        let kind = self.kind.clone();
        self.waiting_records()
            .try_filter(|record| std::future::ready(is_call(record)))
            .map_ok(move |record| kind.waiting_call(&record))
            .boxed()
    }

    /// Returns the reminders and durable sends for which the grain returned `Err`, oldest first.
    pub fn failed_calls(&self) -> DataStream<(CallId, FailedCall)> {
        let path = self.path();
        // A damaged record keeps its ID, so that it can be dropped.
        let decode = move |record: Record| {
            let call = FailedCall::decode(&record.data);
            let call = call.unwrap_or_else(|reason| FailedCall::damaged(&path, &reason));
            (CallId::of(&record), call)
        };
        self.failure_records()
            .try_filter(|record| std::future::ready(!is_erased(record)))
            .map_ok(decode)
            .boxed()
    }
}
