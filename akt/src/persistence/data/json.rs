//! Shows an entity's state and events as JSON, and replaces its state from JSON.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;

use super::load::Replica;
use super::{DataError, DataStream, Page, Problem, Repaired, StoredEntity, Version, paged, read};
use crate::base::limits::STORE_PAGE;
use crate::persistence::entity::first_replayable_event;
use crate::persistence::format;
use crate::persistence::store::{Activation, EntityId, Event};
use crate::wire::json;

/// The stored fields of a grain.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct StateView {
    /// `false` if the grain has neither a stored state nor events, so that this is its initial state.
    pub exists: bool,
    /// The fields. With a `problem`, this is the state before the failing event, or the snapshot as
    /// it is stored, or `None` if that is malformed.
    pub state: Option<Value>,
    /// Why the grain cannot be loaded.
    pub problem: Option<Problem>,
    /// The number of the grain's latest event, or 0.
    pub last_event: u64,
    /// The version to pass to [`StoredEntity::replace_state`].
    pub version: Version,
}

/// A stored event, as it was written.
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

fn to_json(stored: &[u8]) -> Result<Value, String> {
    json::render(format::payload(stored)?).ok_or_else(|| "malformed data".to_owned())
}

fn event_view(event: &Event) -> EventView {
    EventView {
        number: event.number,
        time: UNIX_EPOCH + Duration::from_millis(event.time),
        event: match &*event.data {
            format::DELETED => Ok(Value::Null),
            data => to_json(data),
        },
    }
}

fn state_view(
    id: &EntityId,
    row: &Activation,
    mut replica: Replica,
) -> Result<StateView, DataError> {
    let stored = match &replica.problem {
        Some(Problem { event: None, .. }) => row.snapshot.state.clone(),
        _ => Some(format::encode_state(replica.grain.fields())?),
    };
    Ok(StateView {
        exists: row.snapshot.state.is_some() || row.last_event > row.snapshot.event,
        state: stored.and_then(|stored| to_json(&stored).ok()),
        problem: replica.problem,
        last_event: row.last_event,
        version: Version::of(id, row),
    })
}

impl StoredEntity {
    /// Returns the committed state. This runs the kind's factory and its event hook, and no other
    /// hook.
    ///
    /// # Errors
    /// Fails if the store does, or if this node does not host the kind. A corrupt grain is no error.
    pub async fn state(&self) -> Result<StateView, DataError> {
        let view = async {
            let (row, replica) = self.load_current().await?;
            state_view(&self.id, &row, replica)
        };
        self.kind.run_user_code(view).await
    }

    /// Returns the state of an event-sourced grain after the event with this number.
    ///
    /// # Errors
    /// Also fails if there is no such event, or if it precedes the snapshot and the earlier events do
    /// not rebuild the state, because some were deleted or the state was replaced.
    pub async fn state_at(&self, event: u64) -> Result<StateView, DataError> {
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
            state_view(&self.id, &row, replica)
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
    #[must_use]
    pub fn events(&self, after: u64) -> DataStream<EventView> {
        let entity = self.clone();
        paged(after, move |after| {
            let Self { kind, id } = entity.clone();
            async move {
                let events = read(kind.store().await?.events(&id, after, STORE_PAGE)).await?;
                let last = events.last().filter(|_| events.len() >= STORE_PAGE);
                Ok(Page {
                    items: events.iter().map(event_view).collect(),
                    next: last.map(|last| last.number),
                })
            }
        })
    }

    /// Replaces the stored fields, unless the grain's state or events have changed since it had
    /// `version`. `state` has the form that [`state`](Self::state) returns.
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
        let schema = self.kind.types.schema();
        let value = json::parse_struct(schema.version, &schema.types, state).map_err(invalid)?;
        let value = &format::rewrite(&[], |_, out| out.extend(value));
        self.change(&|row, write| {
            Box::pin(self.kind.run_user_code(async move {
                if Version::of(&self.id, &row) != version {
                    return Err(DataError::Changed);
                }
                let mut replica = if self.is_event_sourced() {
                    self.replica()?
                } else {
                    // This finds the fields of a later release, which must be kept.
                    self.load(&row, row.snapshot.event).await?
                };
                let fields = replica.grain.fields();
                format::load_state(fields, value).map_err(|error| invalid(error.to_string()))?;
                let mut state = format::encode_changed_state(fields, None)?;
                if let Some(state) = &mut state {
                    self.snapshots(&replica.carried).complete_replaced(state)?;
                }
                Ok(self.with_state(write, state)?)
            }))
        })
        .await
    }
}
