//! Recognizes copies of a key in two datacenters that cannot be merged without loss.
//!
//! A pruned context claims all dots below its floor, which is true only of the writers that its
//! datacenter has heard from. Merged with a copy that was written separately, it would remove that
//! copy's old entries. Copies that have been merged lately have a writer in common.

use std::time::Duration;

use crate::crdt::proto::dots::{Context, Dot, start_of};
use crate::crdt::proto::state::{Origin, State};

fn first_dot(context: &Context) -> Option<Dot> {
    context.ranges().next().map(|range| range.start)
}

/// Returns the end of the pruned range, or 0.
fn floor(context: &Context) -> Dot {
    let first = context.ranges().next();
    first
        .filter(|range| range.start == 0)
        .map_or(0, |range| range.end)
}

fn have_common_writer(a: &Context, b: &Context) -> bool {
    let writers = a.writers();
    b.writers()
        .iter()
        .any(|writer| writers.binary_search(writer).is_ok())
}

/// Returns `true` if `own` must not be merged with a copy that has this context and these origins.
pub(super) fn has_diverged(
    own: &State,
    other: &Context,
    origins: &[Origin],
    prune_after: Duration,
) -> bool {
    let claims = |a: &Context, b: &Context| first_dot(b).is_some_and(|first| first < floor(a));
    if !(claims(&own.context, other) || claims(other, &own.context))
        || have_common_writer(&own.context, other)
    {
        return false;
    }
    // The keys in a snapshot of 0.1.1 have no origins, so their absence shows nothing.
    let has_origins = !own.origins.is_empty() && !origins.is_empty();
    if has_origins && !own.origins.iter().any(|origin| origins.contains(origin)) {
        return true;
    }
    // The copies may have been one. Their common writers may all have been pruned because the key was idle,
    // or because one copy is from an old snapshot. Only long use on both sides shows a loss.
    let floor = floor(&own.context).max(floor(other));
    let was_long_in_use = |context: &Context| {
        let mut writers = context
            .writers()
            .into_iter()
            .filter(|writer| *writer >= floor);
        let ends = writers.next().zip(writers.next_back());
        ends.is_some_and(|(first, last)| {
            start_of(last) - start_of(first) > prune_after.as_secs() / 2
        })
    };
    was_long_in_use(&own.context) && was_long_in_use(other)
}

/// Returns `true` if an update may come from a diverged copy. It must then not be merged, because
/// its writer would make the copies look related.
pub(super) fn is_suspect(
    own: &State,
    update: &State,
    now: Duration,
    prune_after: Duration,
) -> bool {
    // Nothing younger than `prune_after` is pruned. The margin is for clocks that differ.
    let recent = now.saturating_sub(prune_after / 2).as_secs();
    let is_old = |context| first_dot(context).is_some_and(|first| start_of(first) < recent);
    !update.is_deleted
        && (is_old(&own.context) || is_old(&update.context))
        && !have_common_writer(&own.context, &update.context)
}
