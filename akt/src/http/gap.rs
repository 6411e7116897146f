//! Tells the reader of a grain's events about those that were deleted before it got them.

use std::sync::Arc;

use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};

use super::operation::Item;
use super::problem::Problem;
use crate::persistence::journal::Journal;
use crate::persistence::store::EntityId;
use crate::projection::gap;
use crate::system::ActorSystem;

type Items = BoxStream<'static, Result<Item, Problem>>;

/// Adds an [`Item::Gap`] wherever the events that follow `after` skip numbers.
pub(super) fn insert_gaps(
    system: &ActorSystem,
    entity: EntityId,
    after: u64,
    events: Items,
) -> Items {
    if after == 0 {
        return gaps_between(after, events);
    }
    let deleted = last_if_all_deleted(Journal::of(system), entity, after);
    let items = deleted.map(move |last| {
        let first = after + 1;
        let gap = last.map(|last| Ok(Item::Gap { first, last }));
        stream::iter(gap).chain(gaps_between(last.unwrap_or(after), events))
    });
    items.flatten_stream().boxed()
}

fn gaps_between(mut seen: u64, events: Items) -> Items {
    let items = events.flat_map(move |event| {
        let mut gap = None;
        if let Ok(Item::Value { id: Some(id), .. }) = event {
            // A reader that does not resume asks only for the events that remain.
            if seen > 0 && id > seen + 1 {
                gap = Some(Ok(Item::Gap {
                    first: seen + 1,
                    last: id - 1,
                }));
            }
            seen = id;
        }
        stream::iter(gap.into_iter().chain([event]))
    });
    items.boxed()
}

/// Returns the number of the last event, if it follows `after` and no event remains to show the gap.
/// If the store cannot tell, the next event shows it.
async fn last_if_all_deleted(journal: Arc<Journal>, entity: EntityId, after: u64) -> Option<u64> {
    let store = &*journal.connect().await.ok()?.store;
    let last = gap::last_if_all_deleted(store, &entity, after).await;
    last.ok().flatten()
}
