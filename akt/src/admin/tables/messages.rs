//! The table that totals the messages of each kind.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::counters::HANDLERS;
use super::table::{Scope, Table};
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::peers;
use crate::admin::query::Query;
use crate::admin::rows::{Column, Format, Order, Rows};
use crate::admin::state::State;

pub(super) const MESSAGES: Table = Table {
    name: "messages",
    title: "Messages by kind",
    description: "The sum of all handlers of a kind, on all members since each of them started.",
    columns: &[
        Column::new("kind", "Kind", Format::Text),
        Column::new("rate", "Msg/s", Format::Rate),
        Column::new("error_rate", "Errors/s", Format::Rate),
        Column::new("messages", "Total", Format::Count),
        Column::new("errors", "Errors", Format::Count),
    ],
    sort: "messages",
    scope: Scope::Cluster,
    rows: |state| Box::pin(rows(state)),
};

/// A row of this table, and the same fields of a row of [`HANDLERS`].
#[derive(Default, Serialize, Deserialize)]
struct Counts {
    kind: String,
    rate: Option<f64>,
    error_rate: Option<f64>,
    messages: u64,
    errors: u64,
}

impl Counts {
    fn add(&mut self, other: Self) {
        let sum = |left: Option<f64>, right| left.into_iter().chain(right).reduce(|a, b| a + b);
        self.kind = other.kind;
        self.rate = sum(self.rate, other.rate);
        self.error_rate = sum(self.error_rate, other.error_rate);
        self.messages += other.messages;
        self.errors += other.errors;
    }
}

async fn rows(state: &Arc<State>) -> ApiResult<Rows> {
    let members = peers::members(state)?;
    let query = Query::Table {
        name: HANDLERS.name.into(),
        order: Order::default(),
        limit: usize::MAX,
    };
    let (results, missing) = peers::gather(state, &members, &query).await;

    let mut totals = BTreeMap::<String, Counts>::new();
    for (_, result) in results {
        let part: Rows = serde_json::from_value(result).map_err(ApiError::internal)?;
        for row in part.rows {
            let counts: Counts = serde_json::from_value(row).map_err(ApiError::internal)?;
            totals.entry(counts.kind.clone()).or_default().add(counts);
        }
    }

    let names: Vec<_> = missing
        .iter()
        .filter_map(|entry| entry.get("node")?.as_str())
        .collect();
    Ok(Rows {
        rows: totals.values().map(|counts| json!(counts)).collect(),
        note: (!names.is_empty()).then(|| format!("The totals lack {}.", names.join(", "))),
    })
}
