//! Notices when the store has lost events that a query has passed.
//!
//! After a restore, or a failover to a standby that lagged, the store assigns the lost positions
//! again. At first its heads are behind the query. Once they have caught up, the only sign is that
//! another event is at the position where the query stopped.

use std::collections::BTreeMap;

use super::page::position;
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::Store;
use crate::persistence::store::{
    EntityId, Event, Positions, SLICES, SliceRange, bounded, positions,
};

/// The identity of an event. Its data does not count, because erasure changes that.
#[derive(PartialEq)]
pub(super) struct Mark {
    entity: EntityId,
    number: u64,
    position: u64,
    time: u64,
}

impl Mark {
    pub(super) fn of(event: &Event) -> Self {
        Self {
            entity: event.entity.clone(),
            number: event.number,
            position: event.position,
            time: event.time,
        }
    }
}

/// The last event that a query has read in each slice.
pub(super) struct Marks(BTreeMap<u16, Mark>);

impl Marks {
    pub(super) fn new(events: &[Event]) -> Self {
        let slices = events.chunk_by(|a, b| a.entity.slice() == b.entity.slice());
        let last = slices.filter_map(<[Event]>::last);
        Self(
            last.map(|event| (event.entity.slice(), Mark::of(event)))
                .collect(),
        )
    }

    pub(super) fn positions(&self) -> Positions {
        positions(
            self.0
                .iter()
                .map(|(&slice, mark)| (slice.into(), mark.position)),
        )
    }

    /// Like [`advance`](Self::advance), for a page of one entity that may begin with its event number
    /// `after`, which this removes. If that event is unchanged, no further read is needed.
    pub(super) async fn advance_entity(
        &mut self,
        store: &dyn Store,
        kind: &str,
        after: u64,
        events: &mut Vec<Event>,
    ) -> Result<(), StoreError> {
        if events.first().is_some_and(|first| first.number == after) {
            let first = events.remove(0);
            if self.0.get(&first.entity.slice()) == Some(&Mark::of(&first)) {
                self.0.extend(Self::new(events).0);
                return Ok(());
            }
        }
        self.advance(store, kind, events).await
    }

    /// Checks that `events`, which were just read, continue the history that was read before.
    pub(super) async fn advance(
        &mut self,
        store: &dyn Store,
        kind: &str,
        events: &[Event],
    ) -> Result<(), StoreError> {
        let next = Self::new(events).0;
        let earlier = next
            .keys()
            .filter_map(|&slice| Some((slice.into(), self.0.get(&slice)?.position)));
        let earlier = positions(earlier);
        // Retention may have deleted a mark's event, so only another one in its place is a fault.
        for event in events_at(store, kind, &earlier).await? {
            let slice = event.entity.slice();
            if self.0.get(&slice) != Some(&Mark::of(&event)) {
                return Err(rewound(kind, slice, event.position));
            }
        }
        self.0.extend(next);
        Ok(())
    }
}

/// Reads the event at each position, if it exists.
pub(super) async fn events_at(
    store: &dyn Store,
    kind: &str,
    at: &Positions,
) -> Result<Vec<Event>, StoreError> {
    let range = |(slice, &to): (u16, &u64)| {
        let after = to.checked_sub(1)?;
        Some(SliceRange { slice, after, to })
    };
    let ranges: Vec<_> = (0..SLICES).zip(at).filter_map(range).collect();
    if ranges.is_empty() {
        return Ok(Vec::new());
    }
    bounded(store.slice_events(kind, &ranges, 1)).await
}

/// Fails if the store's heads are behind `reached`. The `polled` heads may merely be out of date.
pub(super) async fn check_heads(
    store: &dyn Store,
    kind: &str,
    reached: &Positions,
    polled: Option<&Positions>,
) -> Result<(), StoreError> {
    let behind =
        |heads| (0..SLICES).find(|&slice| position(heads, slice) < position(reached, slice));
    if polled.and_then(behind).is_none() {
        return Ok(());
    }
    let heads = bounded(store.projections().heads(kind)).await?;
    match behind(&heads) {
        Some(slice) => Err(rewound(kind, slice, position(reached, slice))),
        None => Ok(()),
    }
}

/// Fails if the entity has fewer than `reached` events, so that waiting would skip the next ones.
pub(super) async fn check_entity(
    store: &dyn Store,
    entity: &EntityId,
    reached: u64,
) -> Result<(), StoreError> {
    if reached == 0 {
        return Ok(());
    }
    let rows = bounded(store.list(&entity.kind, &entity.key, 1)).await?;
    let row = rows.first().filter(|row| row.key == entity.key);
    let last = row.map_or(0, |row| row.last_event);
    if last >= reached {
        return Ok(());
    }
    let detail = format!(
        "the query is to resume after event {reached}, but the `{}` has only {last}; read again \
         from an earlier one",
        entity.kind
    );
    Err(StoreError::new(StoreErrorKind::Rewound, detail))
}

fn rewound(kind: &str, slice: u16, position: u64) -> StoreError {
    let detail = format!(
        "it no longer has the event of `{kind}` at position {position} of slice {slice}, which this \
         query has passed; read again from an earlier offset"
    );
    StoreError::new(StoreErrorKind::Rewound, detail)
}
