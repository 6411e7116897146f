//! Coordinates the parts of a projection that reads several kinds.
//!
//! A record has the offsets of one kind. So each further feed is a *part* with its own record and
//! runners, named `projection/part`. The record of the first feed is the *root*, and only its runner
//! runs the setup. The store cannot change several records at once, so these rules keep a part from
//! writing to an output that the setup is about to clear:
//!
//! 1. A part has the generation of its root. Whoever sees another one [rewinds](align) the part, which
//!    also fences its commits, and gives it the root's [start time](super::seek).
//! 2. The setup [waits](are_idle) until every part has the root's generation and no owner.
//! 3. A part takes slices only while its root [is ready](is_root_ready).

use super::build::store_id;
use super::handle::rebuilt_as;
use super::handler::Options;
use super::record::{Mode, Record};
use super::{Projections, State, Status};
use crate::actor::StoreError;
use crate::persistence::Store;
use crate::persistence::store::ProjectionChange;

/// Joins the names of a projection and of its part. It is part of the stored format.
pub(super) const SEPARATOR: char = '/';

/// Returns the name of the projection that a record belongs to.
pub(super) fn root_name(name: &str) -> &str {
    name.split_once(SEPARATOR).map_or(name, |(root, _)| root)
}

/// Rewinds `part` if it belongs to another build than its root. Returns the root, if it exists.
///
/// The root is read after the part, and the write requires the part's version. So a slow node cannot
/// move a part back to an earlier build.
pub(super) async fn align(
    store: &dyn Store,
    part: &mut Record,
) -> Result<Option<Record>, StoreError> {
    loop {
        let Some(root) = Record::load(store, Some(root_name(&part.name)))
            .await?
            .pop()
        else {
            return Ok(None);
        };
        let generation = root.control.generation();
        if part.control.generation() == generation {
            return Ok(Some(root));
        }
        let change = ProjectionChange::Update {
            data: rebuilt_as(part, generation, root.control.start_time()).encode()?,
            rewinds: true,
        };
        // Whether the write commits or loses to another node's, the next load shows the result.
        part.save(store, change, Vec::new()).await?;
        match Record::load(store, Some(&part.name)).await?.pop() {
            Some(current) => *part = current,
            None => return Ok(None),
        }
    }
}

/// Returns the parts of the projection `root`, after [aligning](align) each.
pub(super) async fn align_all(store: &dyn Store, root: &str) -> Result<Vec<Record>, StoreError> {
    let mut parts = Record::load_parts(store, root).await?;
    for part in &mut parts {
        align(store, part).await?;
    }
    Ok(parts)
}

/// Returns `true` once no part of the projection `root` can write to the output of an earlier build.
pub(super) async fn are_idle(
    store: &dyn Store,
    projections: &Projections,
    root: &str,
) -> Result<bool, StoreError> {
    let parts = align_all(store, root).await?;
    Ok(parts.iter().all(|part| projections.owners(part).is_empty()))
}

/// Returns `true` if the output exists, so that the part with these options may write to it.
pub(super) fn is_root_ready(store: &dyn Store, options: &Options, root: &Record) -> bool {
    let control = &root.control;
    // After an import, the root has another store's ID until it has checked its tables.
    let has_tables = !options.uses_sql || control.store_id() == Some(store_id(store));
    control.mode == Mode::Running && control.is_set_up && has_tables
}

/// Adds the status of a part to that of its projection.
pub(super) fn add_status(total: &mut Status, part: Status) {
    if urgency(part.state) > urgency(total.state) {
        total.state = part.state;
    }
    total.lag += part.lag;
    total.delay = total.delay.zip(part.delay).map(|(a, b)| a.max(b));
    total.failing_slices += part.failing_slices;
    total.is_incomplete |= part.is_incomplete;
    let errors = total.last_error.take().into_iter().chain(part.last_error);
    total.last_error = errors.max_by_key(|error| error.time);
    for (node, slices) in part.nodes {
        *total.nodes.entry(node).or_default() += slices;
    }
}

/// Orders the states by how much they need an operator's attention.
fn urgency(state: State) -> u8 {
    match state {
        State::Running => 0,
        State::Backfilling => 1,
        State::Starting => 2,
        State::Paused => 3,
        State::Pausing => 4,
        State::Stalled => 5,
        State::Retrying => 6,
        State::Stopped => 7,
        State::Halted => 8,
    }
}
