//! The table of projections.

use serde_json::{Value, json};

use super::table::{Scope, Table};
use crate::admin::error::ApiError;
use crate::admin::rows::{Column, Format, Rows};
use crate::base::{limits, time};
use crate::persistence::store::unix_millis;
use crate::projection::{Projections, Status};

pub(super) const PROJECTIONS: Table = Table {
    name: "projections",
    title: "Projections",
    description: "Projections and publishers, with their lag and last error.",
    columns: &[
        Column::new("name", "Name", Format::Text),
        Column::new("kind", "Kind", Format::Text),
        Column::new("state", "State", Format::Status),
        Column::new("lag", "Lag", Format::Count),
        Column::new("delay", "Delay", Format::Seconds),
        Column::new("nodes", "Nodes", Format::Count),
        Column::new("failing", "Failing", Format::Count),
        Column::new("output", "Output", Format::Text),
        Column::new("failed_at", "Failed at", Format::Time),
        Column::new("error", "Last error", Format::Text),
    ],
    sort: "name",
    scope: Scope::Cluster,
    rows: |state| {
        Box::pin(async move {
            let projections = Projections::of(state.cluster()?);
            let mut rows = Vec::new();
            if projections.has_store() {
                let all = time::within(limits::ADMIN_QUERY_TIMEOUT, projections.list()).await;
                let all = all.ok_or_else(|| ApiError::unavailable("the store did not respond"))?;
                rows.extend(all.map_err(ApiError::unavailable)?.iter().map(row));
            }
            Ok(Rows { rows, note: None })
        })
    },
};

fn row(status: &Status) -> Value {
    let error = status.last_error.as_ref();
    json!({
        "name": status.name,
        "kind": status.kind,
        "state": status.state.to_string(),
        "lag": status.lag,
        "delay": status.delay.map(|delay| delay.as_secs_f64()),
        "nodes": status.nodes.len(),
        "failing": status.failing_slices,
        "output": status.is_incomplete.then_some("incomplete"),
        "failed_at": error.map(|error| unix_millis(error.time)),
        "error": error.map(|error| &error.message),
    })
}
