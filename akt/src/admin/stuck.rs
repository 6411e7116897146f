//! Lists the grains and tasks of a member that make no progress, and ends a stuck activation.

use std::sync::Arc;

use serde_json::{Value, json};

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::peers;
use crate::admin::query::Query;
use crate::admin::state::State;
use crate::grain::Grains;
use crate::grain::status::stuck::{Finding, Trouble};

fn findings(state: &State) -> Vec<Finding> {
    state.grains.get().map(Grains::findings).unwrap_or_default()
}

/// Returns this node's rows for the table `attention`.
pub(super) fn local_rows(state: &State) -> Value {
    let mut rows = Vec::new();
    for finding in findings(state) {
        let status = match finding.trouble {
            Trouble::Stuck { .. } => "stuck",
            Trouble::Behind { .. } => "behind",
        };
        rows.push(json!({
            "topic": "grains",
            "status": status,
            "subject": finding.path.as_str(),
            "problem": finding.to_string(),
        }));
    }
    #[cfg(feature = "persistence")]
    for task in crate::grain::silent_tasks(&state.system) {
        rows.push(json!({
            "topic": "running_tasks",
            "status": "silent",
            "subject": task.owner.as_str(),
            "kind": task.owner_kind,
            "problem": task.to_string(),
        }));
    }
    rows.into()
}

/// Returns the rows of all members.
#[cfg(feature = "persistence")]
pub(super) async fn rows(state: &Arc<State>) -> Vec<Value> {
    let members = peers::members(state).unwrap_or_default();
    let (reports, _) = peers::gather(state, &members, &Query::Stuck).await;
    let mut all = Vec::new();
    for (member, report) in reports {
        let rows: Vec<Value> = serde_json::from_value(report).unwrap_or_default();
        all.extend(rows.into_iter().map(|row| peers::of_member(member, row)));
    }
    all
}

/// Returns `true` if the grain was stuck on this node.
pub(super) fn end_here(state: &State, path: &str) -> bool {
    let mut has_ended = false;
    for finding in findings(state) {
        has_ended |= finding.path.as_str() == path && finding.end_activation();
    }
    has_ended
}

/// Ends the grain's activation on whichever member it is stuck.
pub(super) async fn end(state: &Arc<State>, path: String) -> ApiResult<Value> {
    let members = peers::members(state)?;
    let query = Query::EndActivation { path: path.clone() };
    let (results, _) = peers::gather(state, &members, &query).await;
    match results.iter().find(|(_, has_ended)| *has_ended == true) {
        Some((member, _)) => Ok(peers::of_member(member, json!({ "path": path }))),
        None => Err(ApiError::conflict(format!(
            "{path} is not stuck on any member that responded"
        ))),
    }
}
