//! Server-sent events, for streaming replies and for the events of an entity.
//!
//! A stream is polled only when the connection can take more, so a slow reader holds back its source.

use std::convert::Infallible;
use std::future::ready;
use std::sync::Arc;

use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, Stream, StreamExt};
use serde_json::json;

use super::capacity::{self, Budget, Query};
use super::grain::authorize_events;
use super::measures::Open;
use super::operation::{
    Answer, Input, Invocation, Item, KeyUse, LAST_EVENT_ID, Operation, Output, Verbs, encode,
};
use super::problem::{Class, Problem};
use super::{Api, gap};
use crate::actor::{AskFault, StoreError, StoreErrorKind, TypedRef};
use crate::base::limits::{HTTP_KEEP_ALIVE, HTTP_RECONNECT_DELAY};
use crate::grain::{Grain, GrainExt, Grains};
use crate::persistence::EventSourced;
use crate::projection::Feed;
use crate::system::ActorSystem;
use crate::wire::json::{
    Field, Fields, Integer, RedactionCheck, Rendered, Shape, served_redacted_field,
};
use crate::wire::{Wire, WireType};

/// SQL stores number events with signed integers.
const LAST_EVENT: u64 = i64::MAX.unsigned_abs();

pub(super) fn operation<G: Grain + EventSourced>(api: &mut Api) -> Operation {
    // A client has no store, and would create an empty one.
    assert!(
        Grains::of(&api.system).is_some() || api.system.is_shutting_down(),
        "`Api::events` reads the store, so it requires the system of a node"
    );
    // No handler stands between the store and the client, so nothing else could remove a secret.
    let redacted = served_redacted_field(WireType::of::<G::Event>());
    assert!(
        redacted.is_none(),
        "`Api::events` would send `{}`, which has `#[redact]`; derive `Serialize` and add \
         `#[serde(skip_serializing)]` to the field, or stream the events from a handler",
        redacted.unwrap_or_default()
    );
    let check = RedactionCheck::of(WireType::of::<G::Event>()).map(Arc::new);
    let after = Field {
        has_default: true,
        ..Field::new(LAST_EVENT_ID, Shape::Integer(Integer::U64))
    };
    Operation {
        docs: "Streams the stored events, and then new ones. An event's ID is its number.",
        verbs: Verbs::Get,
        input: Input::Arguments(Fields(vec![after])),
        output: Output::Stream {
            item: api.shape(WireType::of::<G::Event>()),
            is_resumable: true,
        },
        error: None,
        keys: KeyUse::Ignored,
        timeout: None,
        early_refusal: None,
        is_skippable: false,
        invoke: Box::new(move |invocation| open::<G>(&invocation, check.clone())),
    }
}

fn open<G: Grain + EventSourced>(
    invocation: &Invocation,
    check: Option<Arc<RedactionCheck>>,
) -> BoxFuture<'static, Result<Answer, Problem>> {
    // The stream reads no event until it is polled.
    match live::<G>(invocation, check) {
        Ok(events) if G::HAS_CALL => {
            let decision = authorize_events::<G>(invocation);
            decision.map(|decision| decision.map(|_| events)).boxed()
        }
        other => ready(other).boxed(),
    }
}

fn live<G: Grain + EventSourced>(
    invocation: &Invocation,
    check: Option<Arc<RedactionCheck>>,
) -> Result<Answer, Problem> {
    let after = invocation.last_event_id.min(LAST_EVENT);
    let key = invocation.key()?;
    // This datacenter's store would show such a grain without any events.
    let grain = invocation.system.grain::<G>(G::Key::clone(&key));
    if grain.as_actor_ref().is_foreign_durable() {
        let detail = "the grain's home is another datacenter; read its events there";
        return Err(Problem::new(Class::WRONG_STATE, detail));
    }
    let feed = Feed::<G::Key, G::Event>::events::<G>();
    let entity = feed.entity(&key).map_err(query_failed)?;
    let system = invocation.system.clone();
    let budget = Budget::of(&system);
    let items = capacity::paged(budget, after, move |query, after| {
        read::<G>(&system, &key, query, after, check.clone())
    });
    let items = gap::insert_gaps(&invocation.system, entity, after, items);
    // A live query ends only at shutdown, which must not look like the end of the events.
    let interrupted = stream::once(async { Err(Class::INTERRUPTED.into()) });
    Ok(Answer::Stream(items.chain(interrupted).boxed()))
}

fn read<G: Grain + EventSourced>(
    system: &ActorSystem,
    key: &G::Key,
    query: Query,
    after: u64,
    check: Option<Arc<RedactionCheck>>,
) -> BoxStream<'static, Result<Item, Problem>> {
    let feed = Feed::<G::Key, G::Event>::events::<G>();
    let events = feed.remaining_events(system, key, after, query == Query::Live);
    let items = events.filter_map(move |event| {
        ready(match event {
            Ok(event) => Some(event_item(event.number, &event.value, check.as_deref())),
            // This ends the history, and the live query that follows retries.
            Err(error) if error.is_transient() => None,
            Err(error) => Some(Err(query_failed(error))),
        })
    });
    items.boxed()
}

fn event_item<E: Wire>(
    number: u64,
    event: &E,
    check: Option<&RedactionCheck>,
) -> Result<Item, Problem> {
    let value = encode(event)?;
    if check.is_some_and(|check| check.is_exposed_by(value.as_slice())) {
        return Err(Problem::internal(format_args!(
            "`Api::events` would send a field with `#[redact]` inside `{}`; add \
             `#[serde(skip_serializing)]` to the event's field that contains it, or stream the events \
             from a handler",
            std::any::type_name::<E>()
        )));
    }
    let id = Some(number);
    Ok(Item::Value { id, value })
}

fn query_failed(error: StoreError) -> Problem {
    match error.kind() {
        StoreErrorKind::Rewound => Problem::new(
            Class::WRONG_STATE,
            "the store does not have the last event that was read",
        ),
        _ => AskFault::Store(error).into(),
    }
}

/// Converts a value from the named encoding.
pub(super) type Render = Arc<dyn Fn(&[u8]) -> Result<Rendered, Problem> + Send + Sync>;

/// Sends `items` until they end or fail, or the system shuts down. `last_id` is `None` unless the
/// stream is resumable.
pub(super) fn respond(
    system: &ActorSystem,
    items: BoxStream<'static, Result<Item, Problem>>,
    render: Render,
    mut last_id: Option<u64>,
) -> Response {
    let open = Open::new(system, "event_stream");
    let values = items.map(move |item| {
        let (id, value) = match item? {
            Item::Value { id, value } => (id, value),
            Item::Gap { first, last } => return Ok(gap_event(first, last)),
        };
        open.iter().for_each(Open::count_item);
        let mut event = Event::default();
        if let Some(last) = &mut last_id {
            *last = id.unwrap_or(last.saturating_add(1));
            event = event.id(last.to_string());
        }
        Ok(event.data(render(value.as_slice())?.to_string()))
    });
    // Nothing follows a failure, so a client that resumes skips no value.
    let events = stream::unfold(Some(values), |values| async {
        let mut values = values?;
        Some(match values.next().await {
            Some(Ok(event)) => (event, Some(values)),
            Some(Err(problem)) => (failure(problem), None),
            None => (Event::default().event("end").data("null"), None),
        })
    });
    event_stream(events.take_until(system.shutting_down()))
}

/// Reports a transient problem inside a stream. A browser reconnects after that, but never after an
/// error status.
pub(super) fn respond_with_failure(problem: Problem) -> Response {
    let status = problem.status();
    let mut response = event_stream(stream::once(ready(failure(problem))));
    // The metrics count it as the error that it is.
    response.extensions_mut().insert(status);
    response
}

/// The event has an ID, so that a browser that reconnects is not told again.
fn gap_event(first: u64, last: u64) -> Event {
    let range = json!({ "first": first.to_string(), "last": last.to_string() });
    Event::default()
        .event("gap")
        .id(last.to_string())
        .data(range.to_string())
}

fn failure(problem: Problem) -> Event {
    Event::default().event("failure").data(problem.into_json())
}

fn event_stream(events: impl Stream<Item = Event> + Send + 'static) -> Response {
    let retry = stream::once(ready(Event::default().retry(HTTP_RECONNECT_DELAY)));
    let events = retry.chain(events).map(Ok::<_, Infallible>);
    let keep_alive = KeepAlive::new().interval(HTTP_KEEP_ALIVE);
    Sse::new(events).keep_alive(keep_alive).into_response()
}
