//! The table of indexes.

use serde_json::{Value, json};

use super::table::{Scope, Table};
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::rows::{Column, Format, Rows};
use crate::admin::state::State;
use crate::base::{limits, time};
use crate::grain::durable::index::{IndexProblem, IndexReport, IndexStatus};

pub(super) const INDEXES: Table = Table {
    name: "indexes",
    title: "Indexes",
    description: "The indexes of the kinds that this node hosts, and their builds.",
    columns: &[
        Column::new("kind", "Kind", Format::Text),
        Column::new("name", "Name", Format::Text),
        Column::new("state", "State", Format::Status),
        Column::new("grains", "Grains read", Format::Count),
        Column::new("problem", "Problem", Format::Text),
    ],
    sort: "kind",
    scope: Scope::Cluster,
    rows: |state| {
        Box::pin(async move {
            let rows = reports(state).await?.iter().map(row).collect();
            Ok(Rows { rows, note: None })
        })
    },
};

pub(super) async fn reports(state: &State) -> ApiResult<Vec<IndexReport>> {
    let Some(grains) = state.grains.get() else {
        return Ok(Vec::new());
    };
    let reports = time::within(limits::ADMIN_QUERY_TIMEOUT, grains.index_reports()).await;
    let reports =
        reports.ok_or_else(|| ApiError::unavailable("the store did not respond in time"))?;
    reports.map_err(ApiError::unavailable)
}

pub(super) fn state_name(status: &IndexStatus) -> &'static str {
    match status {
        IndexStatus::Ready => "ready",
        IndexStatus::Waiting => "waiting",
        IndexStatus::Building { .. } => "building",
        IndexStatus::Blocked(_) => "blocked",
    }
}

/// Describes what keeps an index from being built.
pub(super) fn problem(status: &IndexStatus) -> Option<String> {
    let describe = |problem: &IndexProblem| match problem {
        IndexProblem::Duplicate { .. } => problem.to_string(),
        // The reason can quote stored data, which the admin token must not reveal.
        IndexProblem::Invalid { grain, .. } => format!("{grain} cannot be indexed (see the log)"),
    };
    match status {
        IndexStatus::Ready | IndexStatus::Building { .. } => None,
        IndexStatus::Waiting => Some("A host runs code without this index".to_owned()),
        IndexStatus::Blocked(problems) => {
            Some(Vec::from_iter(problems.iter().map(describe)).join("; "))
        }
    }
}

fn row(report: &IndexReport) -> Value {
    let grains = match report.status {
        IndexStatus::Building { grains } => Some(grains),
        _ => None,
    };
    json!({
        "kind": report.kind,
        "name": report.name,
        "state": state_name(&report.status),
        "grains": grains,
        "problem": problem(&report.status),
    })
}
