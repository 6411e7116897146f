//! Shows an entity's state and events as JSON, and replaces its state from JSON.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use serde_json::Value;

use super::collections::StoredCollection;
use super::load::Replica;
use super::{
    DataError, DataStream, Page, Problem, Repaired, StoredEntity, Version, headers, paged, read,
    redacted,
};
use crate::base::limits::STORE_PAGE;
use crate::persistence::records::format;
use crate::persistence::snapshot::first_replayable_event;
use crate::persistence::store::{Activation, EntityId, Event, PageLimit};
use crate::wire::json::Converter;

/// The stored fields of a grain.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct StateView {
    /// `false` if the grain has neither a stored state nor events, so that this is its initial state.
    pub exists: bool,
    /// The fields, with `"<redacted>"` for those that are marked `#[redact]`. With a `problem`, this is the state before the failing event, or the snapshot as
    /// it is stored, or `None` if that is malformed.
    pub state: Option<Value>,
    /// The length of each durable map and log, by field. In `state`, they appear as `"<collection>"`;
    /// see [`StoredEntity::entries`]. It is empty with a `problem`.
    pub collections: BTreeMap<&'static str, u64>,
    /// Why the grain cannot be loaded.
    pub problem: Option<Problem>,
    /// The number of the grain's latest event, or 0.
    pub last_event: u64,
    /// The version to pass to [`StoredEntity::replace_state`].
    pub version: Version,
}

/// A stored event.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct EventView {
    /// Its number within the grain, from 1.
    pub number: u64,
    /// When it was written, by its node's clock.
    pub time: SystemTime,
    /// The event, or why it is malformed. With `durable(changes)`, it is a state, or `null` for a
    /// deletion.
    pub event: Result<Value, String>,
}

pub(super) fn to_json(converter: &Converter, stored: &[u8]) -> Result<Value, String> {
    let shown = converter.render_redacted(format::payload(stored)?);
    shown.ok_or_else(|| "malformed data".to_owned())
}

/// Returns the state that is shown: the replica's, or the snapshot if that cannot be loaded.
fn shown_state(row: &Activation, replica: &mut Replica) -> Result<Option<Bytes>, DataError> {
    Ok(match &replica.problem {
        Some(Problem { event: None, .. }) => row.snapshot.state.as_ref().map(headers::hide),
        _ => Some(headers::hide(&format::encode_state(
            replica.grain.fields(),
        )?)),
    })
}

fn state_view(
    id: &EntityId,
    row: &Activation,
    mut replica: Replica,
    converter: &Converter,
) -> Result<StateView, DataError> {
    let stored = shown_state(row, &mut replica)?;
    let collections = match replica.problem {
        None => StoredCollection::all(replica.grain.fields()),
        Some(_) => Vec::new(),
    };
    Ok(StateView {
        collections: collections.iter().map(|it| (it.name, it.len)).collect(),
        exists: row.snapshot.state.is_some() || row.last_event > row.snapshot.event,
        state: stored.and_then(|stored| to_json(converter, &stored).ok()),
        problem: replica.problem,
        last_event: row.last_event,
        version: Version::of(id, row),
    })
}

impl StoredEntity {
    pub(crate) fn state_converter(&self) -> Converter {
        let schema = self.shown_schema();
        Converter::of_struct(schema.version, &schema.types)
    }

    /// With `durable(changes)`, an event is a state.
    pub(crate) fn event_converter(&self) -> Converter {
        let event_type = self.kind.types.schema().event_type;
        event_type.map_or_else(|| self.state_converter(), Converter::of)
    }

    /// Returns the committed state. This runs the kind's factory and its event hook, and no other
    /// hook.
    ///
    /// A `Uuid` and JSON values appear as bytes. Even in the typed output of the admin API, JSON stays bytes if it
    /// might not be written back unchanged: as a map's key, or with unsorted keys, integers over 53 bits, over 32
    /// levels, or `utf8` or `hex` as its only key. An undecodable value or a removed field is redacted as it was
    /// when it was written. A byte string has no marks, so it is redacted unless the current type reads all of it.
    ///
    /// # Errors
    /// Fails if the store does, or if this node does not host the kind. A corrupt grain is no error.
    pub async fn state(&self) -> Result<StateView, DataError> {
        self.view(&self.state_converter().untyped()).await
    }

    pub(crate) async fn view(&self, converter: &Converter) -> Result<StateView, DataError> {
        let view = async {
            let (row, replica) = self.load_current().await?;
            state_view(&self.id, &row, replica, converter)
        };
        self.kind.run_user_code(view).await
    }

    /// Returns the state of an event-sourced grain after the event with this number.
    ///
    /// # Errors
    /// Also fails if there is no such event, or if it precedes the snapshot and the earlier events do
    /// not rebuild the state, because some were deleted or the state was replaced.
    pub async fn state_at(&self, event: u64) -> Result<StateView, DataError> {
        self.view_at(event, &self.state_converter().untyped()).await
    }

    pub(crate) async fn view_at(
        &self,
        event: u64,
        converter: &Converter,
    ) -> Result<StateView, DataError> {
        if !self.is_event_sourced() {
            let detail = format!("`{}` is not event sourced", self.id.kind);
            return Err(DataError::Invalid(detail));
        }
        let view = async {
            let row = self.row().await?;
            if event > row.last_event {
                let detail = format!("{} has only {} events", self.path(), row.last_event);
                return Err(DataError::NotFound(detail));
            }
            let replica = if event >= row.snapshot.event {
                self.load(&row, event).await?
            } else {
                self.rebuild(&row, event).await?
            };
            state_view(&self.id, &row, replica, converter)
        };
        self.kind.run_user_code(view).await
    }

    /// Replays the events up to `last` onto the initial state.
    async fn rebuild(&self, row: &Activation, last: u64) -> Result<Replica, DataError> {
        let impossible = |reason: String| {
            let first = row.snapshot.event;
            DataError::NotFound(format!("no state before event {first} is known: {reason}"))
        };
        let first = first_replayable_event(&row.snapshot).filter(|first| *first <= last + 1);
        let first = first.ok_or_else(|| impossible("it was replaced or deleted".to_owned()))?;
        let mut replica = self.replica()?;
        self.replay(&mut replica, first - 1, last).await?;
        match replica.problem {
            Some(problem) => Err(impossible(problem.to_string())),
            None => Ok(replica),
        }
    }

    /// Returns the stored events whose numbers exceed `after`, in order.
    pub fn events(&self, after: u64) -> DataStream<EventView> {
        let entity = self.clone();
        paged(after, move |after| {
            let entity = entity.clone();
            let converter = entity.event_converter().untyped();
            async move { entity.event_page(after, STORE_PAGE, &converter).await }
        })
    }

    /// Returns up to `count` events, or fewer if they are large.
    pub(crate) async fn event_page(
        &self,
        after: u64,
        count: usize,
        converter: &Converter,
    ) -> Result<Page<EventView, u64>, DataError> {
        let limit = PageLimit {
            count,
            ..PageLimit::DEFAULT
        };
        self.kind
            .run_user_code(self.read_event_page(after, limit, converter))
            .await
    }

    async fn read_event_page(
        &self,
        after: u64,
        limit: PageLimit,
        converter: &Converter,
    ) -> Result<Page<EventView, u64>, DataError> {
        let store = self.kind.store().await?;
        let events = read(store.event_page(&self.id, after, limit)).await?;
        // The page's size does not show whether it was cut, because decryption shrinks the events.
        let mut next = events.last().map(|last| last.number);
        if let Some(last) = next
            && read(store.events(&self.id, last, 1)).await?.is_empty()
        {
            next = None;
        }
        let reencode_event = self.kind.types.schema().reencode_event;
        let reencode = |stored: &[u8]| {
            if let Some(reencode_event) = reencode_event {
                return reencode_event(stored);
            }
            let mut replica = self.replica().ok()?;
            format::load_state(replica.grain.fields(), stored).ok()?;
            format::encode_state(replica.grain.fields()).ok()
        };
        // An event is shown as it was written, unless this release redacts one of its fields. It may
        // be older than that attribute.
        let show =
            |stored: &[u8]| match reencode(stored).map(|current| to_json(converter, &current)) {
                Some(Ok(current)) if redacted::has_placeholder(&current) => Ok(current),
                _ => to_json(converter, stored),
            };
        let view = |event: &Event| EventView {
            number: event.number,
            time: UNIX_EPOCH + Duration::from_millis(event.time),
            event: match &*event.data {
                format::DELETED => Ok(Value::Null),
                stored => show(stored),
            },
        };
        Ok(Page {
            items: events.iter().map(view).collect(),
            next,
        })
    }

    /// Gives the fields that are `"<redacted>"` in `state` their current values.
    async fn unredacted(&self, row: &Activation, mut state: Value) -> Result<Value, DataError> {
        if redacted::has_placeholder(&state) {
            let mut replica = self.load(row, row.last_event).await?;
            let current = shown_state(row, &mut replica)?.unwrap_or_default();
            let current = format::payload(&current).unwrap_or_default();
            state = redacted::restore(&self.state_converter(), &state, current)?;
        }
        Ok(state)
    }

    /// Replaces the stored fields, unless the grain's state or events have changed since it had
    /// `version`. `state` has the form that [`state`](Self::state) returns. A field that is still
    /// `"<redacted>"` keeps its value. A `Uuid` can also be a string, and a JSON value can be inline.
    ///
    /// The state counts as that after the last event, even if the shown one ended at a [`Problem`].
    ///
    /// Collections keep their entries.
    ///
    /// An event-sourced grain gets a snapshot and keeps its events. Projections do not see the
    /// change, and the snapshot is never again rebuilt from the events.
    ///
    /// # Errors
    /// Fails with [`DataError::Changed`] on another version, and with [`DataError::Invalid`] if the
    /// JSON has an unknown field, lacks a required one or has a value of the wrong type.
    pub async fn replace_state(
        &self,
        version: Version,
        state: &Value,
    ) -> Result<Repaired, DataError> {
        let invalid = |reason| DataError::Invalid(format!("invalid state: {reason}"));
        self.change(&|row, write| {
            Box::pin(self.kind.run_user_code(async move {
                if Version::of(&self.id, &row) != version {
                    return Err(DataError::Changed);
                }
                let state = self.unredacted(&row, state.clone()).await?;
                let value = self.state_converter().parse(&state);
                let value = value.map_err(invalid)?;
                let value = &format::rewrite(&[], |_, out| out.extend(value));
                let mut replica = if self.is_event_sourced() {
                    self.replica()?
                } else {
                    // This finds the fields of a later release, which must be kept.
                    self.load(&row, row.snapshot.event).await?
                };
                let value = &self.with_headers(&row, &mut replica, value)?;
                let fields = replica.grain.fields();
                format::load_state(fields, value).map_err(|error| invalid(error.to_string()))?;
                let mut state = format::encode_changed_state(fields, None)?;
                if let Some(state) = &mut state {
                    self.snapshots(&replica.carried).complete_replaced(state)?;
                }
                self.with_dropped_collections(&row, &replica, self.with_state(write, state)?)
            }))
        })
        .await
    }
}
