//! The routes that list, show and check stored grains.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::Query;
use axum::extract::rejection::QueryRejection;
use futures_util::{StreamExt, TryStreamExt};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::admin::error::ApiResult;
use crate::admin::http::lookup::{cursor_bytes, find_entity, find_kind, grains};
use crate::admin::rows::{Column, Format};
use crate::admin::state::Shared;
use crate::base::limits::{ADMIN_PAGE_ROWS, ADMIN_RECENT_ROWS};
use crate::base::time;
use crate::persistence::FailedCall;
use crate::persistence::data::tasks::TaskState;
use crate::persistence::data::{CallId, StoredEntity, WaitingCall};
use crate::persistence::store::{EntityId, RecordId, unix_millis};
use crate::wire::json::Converter;

/// A request that filters or checks rows returns a cursor after this long.
const SCAN_TIME: Duration = Duration::from_millis(500);

pub(super) type Reply = ApiResult<Json<Value>>;
pub(super) type Params<T> = Result<Query<T>, QueryRejection>;

const KEY: Column = Column::new("key", "Key", Format::Text);

const KIND_COLUMNS: &[Column] = &[
    Column::new("kind", "Kind", Format::Text),
    Column::new("entities", "Entities", Format::Count),
    Column::new("events", "Events", Format::Count),
    Column::new("records", "Records", Format::Count),
    Column::new("bytes", "Bytes", Format::Count),
];

const KEY_COLUMNS: &[Column] = &[
    KEY,
    Column::new("last_event", "Last event", Format::Count),
    Column::new("writes", "Writes", Format::Count),
    Column::new("state_bytes", "State bytes", Format::Count),
];

const CALL_COLUMNS: &[Column] = &[
    KEY,
    Column::new("id", "ID", Format::Text),
    Column::new("status", "Status", Format::Status),
    Column::new("reminder", "Reminder", Format::Text),
    Column::new("call", "Call", Format::Text),
    Column::new("sent", "Sent", Format::Time),
    Column::new("due", "Due", Format::Time),
    Column::new("failures", "Failures", Format::Count),
    Column::new("error", "Error", Format::Text),
];

const TASK_COLUMNS: &[Column] = &[
    KEY,
    Column::new("id", "ID", Format::Text),
    Column::new("task", "Task", Format::Text),
    Column::new("name", "Name", Format::Text),
    Column::new("status", "Status", Format::Status),
    Column::new("start", "Start", Format::Time),
    Column::new("node", "Node", Format::Text),
    Column::new("attempts", "Attempts", Format::Count),
    Column::new("failures", "Failures", Format::Count),
    Column::new("error", "Last error", Format::Text),
];

const FAILED_CALL_COLUMNS: &[Column] = &[
    Column::new("id", "ID", Format::Text),
    Column::new("time", "Time", Format::Time),
    Column::new("reminder", "Reminder", Format::Text),
    Column::new("call", "Call", Format::Text),
    Column::new("error", "Error", Format::Text),
];

const PROBLEM_COLUMNS: &[Column] = &[KEY, Column::new("problem", "Problem", Format::Text)];

#[derive(Deserialize)]
pub(super) struct KindQuery {
    kind: String,
    #[serde(default)]
    prefix: String,
    #[serde(default)]
    failing: bool,
    #[serde(default)]
    cursor: String,
    limit: Option<usize>,
}

#[derive(Deserialize)]
pub(super) struct EntityQuery {
    kind: String,
    key: Option<String>,
    key_hex: Option<String>,
    at: Option<u64>,
    #[serde(default)]
    typed: bool,
    cursor: Option<u64>,
    limit: Option<usize>,
}

impl EntityQuery {
    /// Programs rely on the untyped form, so it is the default.
    fn converter(&self, typed: Converter) -> Converter {
        if self.typed { typed } else { typed.untyped() }
    }

    fn find(&self, state: &Shared) -> ApiResult<StoredEntity> {
        let key_hex = self.key_hex.as_deref();
        find_entity(state, &self.kind, self.key.as_deref(), key_hex)
    }
}

pub(super) fn page_rows(limit: Option<usize>) -> usize {
    limit.unwrap_or(ADMIN_RECENT_ROWS).clamp(1, ADMIN_PAGE_ROWS)
}

/// Adds an entity's key to a row, in both forms that requests accept.
fn with_key(entity: &StoredEntity, mut row: Value) -> Value {
    if let Some(fields) = row.as_object_mut() {
        fields.insert("key".into(), entity.key_text().into());
        fields.insert("key_hex".into(), hex::encode(entity.key()).into());
    }
    row
}

pub(super) async fn kinds(state: Shared) -> Reply {
    let grains = grains(&state)?;
    let hosted = grains.hosted_stored_kinds();
    let is_hosted = |name: &str| hosted.iter().any(|kind| kind.types.name() == name);
    let usage = grains.stored_kinds().await;
    // The other routes work even if the store is too large to count.
    let notes = usage.as_ref().err();
    let notes = notes.map(|error| json!({ "text": format!("cannot count the rows: {error}") }));
    let zero = usage.is_ok().then_some(0);
    let mut rows = BTreeMap::new();
    for name in hosted.iter().map(|kind| kind.types.name()) {
        let row = json!({
            "kind": name, "is_hosted": true,
            "entities": zero, "events": zero, "records": zero, "bytes": zero,
        });
        rows.insert(name.to_owned(), row);
    }
    for usage in usage.unwrap_or_default() {
        let row = json!({
            "kind": usage.kind, "is_hosted": is_hosted(&usage.kind),
            "entities": usage.entities, "events": usage.events,
            "records": usage.records, "bytes": usage.bytes,
        });
        rows.insert(usage.kind, row);
    }
    Ok(Json(json!({
        "columns": KIND_COLUMNS,
        "rows": Vec::from_iter(rows.into_values()),
        "notes": Vec::from_iter(notes),
        "next": null,
    })))
}

pub(super) async fn keys(state: Shared, query: Params<KindQuery>) -> Reply {
    let query = query?.0;
    let kind = find_kind(&state, &query.kind)?;
    let limit = page_rows(query.limit);
    let deadline = time::now() + SCAN_TIME;
    let mut next = Some(cursor_bytes(&query.cursor)?);
    let mut found = Vec::new();
    // One more row than the limit tells whether there is a next page.
    while let Some(from) = next.take_if(|_| found.len() <= limit && time::now() < deadline) {
        let page = kind.list(&query.prefix, &from).await?;
        found.extend(page.items);
        next = page.next;
    }
    let next = found.get(limit).map(|row| &row.key).or(next.as_ref());
    let rows = found.iter().take(limit).map(|row| {
        let fields = json!({
            "last_event": row.last_event, "writes": row.sequence, "state_bytes": row.state_bytes,
        });
        with_key(&kind.entity(row.key.clone()), fields)
    });
    Ok(Json(json!({
        "columns": KEY_COLUMNS,
        "rows": Vec::from_iter(rows),
        "next": next.map(hex::encode),
    })))
}

fn status(call: &WaitingCall) -> &'static str {
    match call.summary.as_ref().map(|task| task.state) {
        _ if call.is_failing() => "failing",
        Some(TaskState::Running) => "running",
        Some(TaskState::Delayed) => "delayed",
        Some(TaskState::Waiting) | None => "waiting",
    }
}

fn last_error(call: &WaitingCall) -> Option<&str> {
    call.error
        .as_deref()
        .or_else(|| call.summary.as_ref()?.error.as_deref())
}

fn task_row(call: &WaitingCall) -> Option<Value> {
    let task = call.summary.as_ref()?;
    Some(json!({
        "id": call.id.to_string(),
        "task": task.kind,
        "name": task.name,
        "status": if task.is_suspect { "crashing" } else { status(call) },
        "start": task.since,
        "node": task.node,
        "attempts": task.attempt,
        "failures": call.failures,
        "error": last_error(call),
    }))
}

fn call_row(call: &WaitingCall) -> Value {
    let arguments = call.arguments.as_deref().unwrap_or("…");
    let text = call.method.map(|method| format!("{method}({arguments})"));
    json!({
        "id": call.id.to_string(),
        "status": status(call),
        "reminder": call.reminder,
        "method": call.method,
        "arguments": call.arguments,
        "call": text.or_else(|| call.task.clone()),
        "repeat": call.repeat,
        "sent": call.sent.map(unix_millis),
        "due": call.due.map(unix_millis),
        "failures": call.failures,
        "error": last_error(call),
    })
}

fn failed_call_row((id, call): &(CallId, FailedCall)) -> Value {
    json!({
        "id": id.to_string(),
        "time": unix_millis(call.time()),
        "reminder": call.reminder(),
        "method": call.method(),
        "arguments": call.arguments(),
        "call": format!("{}({})", call.method(), call.arguments()),
        "error": call.error_text(),
    })
}

/// Formats the first `limit` items, and notes if there are more.
fn first_rows<T>(columns: &[Column], items: &[T], limit: usize, row: fn(&T) -> Value) -> Value {
    let note = (items.len() > limit).then(|| format!("only the first {limit} are shown"));
    json!({
        "columns": columns,
        "rows": Vec::from_iter(items.iter().take(limit).map(row)),
        "notes": Vec::from_iter(note.map(|text| json!({ "text": text }))),
    })
}

pub(super) async fn entity(state: Shared, query: Params<EntityQuery>) -> Reply {
    let query = query?.0;
    let entity = query.find(&state)?;
    let converter = query.converter(entity.state_converter());
    let view = match query.at {
        Some(event) => entity.view_at(event, &converter).await?,
        None => entity.view(&converter).await?,
    };
    let limit = page_rows(query.limit);
    let calls: Vec<_> = entity.calls().take(limit + 1).try_collect().await?;
    let failed: Vec<_> = entity.failed_calls().take(limit + 1).try_collect().await?;
    let call_columns = CALL_COLUMNS.get(1..).unwrap_or_default();
    let fields = json!({
        "kind": query.kind,
        "exists": view.exists,
        "version": view.version.to_string(),
        "last_event": view.last_event,
        "is_event_sourced": entity.is_event_sourced(),
        "at": query.at,
        "state": view.state,
        "collections": view.collections,
        "problem": view.problem.as_ref().map(ToString::to_string),
        "problem_event": view.problem.and_then(|problem| problem.event),
        "calls": first_rows(call_columns, &calls, limit, call_row),
        "failed_calls": first_rows(FAILED_CALL_COLUMNS, &failed, limit, failed_call_row),
    });
    Ok(Json(with_key(&entity, fields)))
}

pub(super) async fn events(state: Shared, query: Params<EntityQuery>) -> Reply {
    let query = query?.0;
    let limit = page_rows(query.limit);
    let entity = query.find(&state)?;
    let converter = query.converter(entity.event_converter());
    let after = query.cursor.unwrap_or(0);
    let page = entity.event_page(after, limit, &converter).await?;
    let rows = page.items.iter().map(|event| {
        json!({
            "number": event.number,
            "time": unix_millis(event.time),
            "event": event.event.as_ref().ok(),
            "error": event.event.as_ref().err(),
        })
    });
    let columns = [
        Column::new("number", "Number", Format::Count),
        Column::new("time", "Time", Format::Time),
        Column::new("event", "Event", Format::Text),
        Column::new("error", "Error", Format::Text),
    ];
    Ok(Json(json!({
        "columns": columns,
        "rows": Vec::from_iter(rows),
        "next": page.next.map(|last| last.to_string()),
    })))
}

pub(super) async fn calls(state: Shared, query: Params<KindQuery>) -> Reply {
    call_page(state, query?.0, CALL_COLUMNS, |call| Some(call_row(call))).await
}

pub(super) async fn tasks(state: Shared, query: Params<KindQuery>) -> Reply {
    call_page(state, query?.0, TASK_COLUMNS, task_row).await
}

/// A page has all matching calls of the records that it read, so it can exceed the limit.
async fn call_page(
    state: Shared,
    query: KindQuery,
    columns: &'static [Column],
    row: fn(&WaitingCall) -> Option<Value>,
) -> Reply {
    let kind = find_kind(&state, &query.kind)?;
    let (key, name) = query.cursor.split_once('.').unwrap_or((&query.cursor, ""));
    let mut next = Some(RecordId {
        entity: EntityId::new(kind.types.name(), cursor_bytes(key)?),
        name: cursor_bytes(name)?,
    });
    let limit = page_rows(query.limit);
    let deadline = time::now() + SCAN_TIME;
    let mut rows = Vec::new();
    while let Some(after) = next.take_if(|_| rows.len() < limit && time::now() < deadline) {
        let page = kind.calls(&after).await?;
        for (key, call) in page.items {
            if call.is_failing() || !query.failing {
                rows.extend(row(&call).map(|row| with_key(&kind.entity(key), row)));
            }
        }
        next = page.next;
    }
    let next = next.map(|last| {
        format!(
            "{}.{}",
            hex::encode(&last.entity.key),
            hex::encode(&last.name)
        )
    });
    Ok(Json(
        json!({ "columns": columns, "rows": rows, "next": next }),
    ))
}

pub(super) async fn check(state: Shared, query: Params<KindQuery>) -> Reply {
    let query = query?.0;
    let kind = find_kind(&state, &query.kind)?;
    let deadline = time::now() + SCAN_TIME;
    let mut next = Some(cursor_bytes(&query.cursor)?);
    let mut checked = 0;
    let mut rows = Vec::new();
    while let Some(from) = next.take_if(|_| time::now() < deadline) {
        let page = kind.check(&from).await?;
        checked += page.items.len();
        for item in page.items {
            if let Some(problem) = item.problem {
                let fields = json!({ "problem": problem.to_string(), "event": problem.event });
                rows.push(with_key(&item.entity, fields));
            }
        }
        next = page.next;
    }
    Ok(Json(json!({
        "columns": PROBLEM_COLUMNS,
        "rows": rows,
        "checked": checked,
        "next": next.map(hex::encode),
    })))
}
