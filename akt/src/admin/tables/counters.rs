//! The tables of counters by kind and method.

use serde_json::json;

use super::table::{Scope, Table};
use crate::admin::rows::{Column, Format, NODE, Rows};

const KIND: Column = Column::new("kind", "Kind", Format::Text);

pub(super) const GRAINS: Table = Table {
    name: "grains",
    title: "Grains",
    description: "Active grains by kind and node.",
    columns: &[KIND, NODE, Column::new("active", "Active", Format::Count)],
    sort: "kind",
    scope: Scope::EachMember,
    rows: |state| {
        let counts = state
            .grains
            .get()
            .into_iter()
            .flat_map(|grains| grains.count_by_kind());
        Rows::ready(
            counts
                .map(|(kind, active)| json!({ "kind": kind, "active": active }))
                .collect(),
        )
    },
};

pub(super) const HANDLERS: Table = Table {
    name: "handlers",
    title: "Handlers",
    description: "Throughput, errors and handler time by method, over the last five samples.",
    columns: &[
        KIND,
        Column::new("method", "Method", Format::Text),
        NODE,
        Column::new("rate", "Msg/s", Format::Rate),
        Column::new("error_rate", "Errors/s", Format::Rate),
        Column::new("p50", "p50", Format::Seconds),
        Column::new("p99", "p99", Format::Seconds),
        Column::new("messages", "Total", Format::Count),
        Column::new("errors", "Errors", Format::Count),
    ],
    sort: "rate",
    scope: Scope::EachMember,
    rows: |state| Rows::ready(state.samples.lock().handlers()),
};

pub(super) const KINDS: Table = Table {
    name: "kinds",
    title: "Actors by kind",
    description: "Live actors, counted by a background scan on large nodes, and all restarts.",
    columns: &[
        KIND,
        NODE,
        Column::new("actors", "Actors", Format::Count),
        Column::new("restarts", "Restarts", Format::Count),
    ],
    sort: "actors",
    scope: Scope::EachMember,
    rows: |state| Rows::ready(state.samples.lock().kinds()),
};

pub(super) const HTTP_REQUESTS: Table = Table {
    name: "http-requests",
    title: "Requests",
    description: "Requests to generated routes and calls on sockets, over the last five samples.",
    columns: &[
        KIND,
        Column::new("status", "Status", Format::Status),
        NODE,
        Column::new("rate", "Req/s", Format::Rate),
        Column::new("p50", "p50", Format::Seconds),
        Column::new("p99", "p99", Format::Seconds),
        Column::new("messages", "Total", Format::Count),
    ],
    sort: "rate",
    scope: Scope::EachMember,
    rows: |state| Rows::ready(state.samples.lock().requests()),
};

pub(super) const HTTP_CONNECTIONS: Table = Table {
    name: "http-connections",
    title: "Connections and subscriptions",
    description: "HTTP connections, event streams, WebSockets and their subscriptions.",
    columns: &[
        Column::new("type", "Type", Format::Text),
        NODE,
        Column::new("open", "Open", Format::Count),
        Column::new("opened_total", "Total", Format::Count),
        Column::new("items_total", "Items sent", Format::Count),
    ],
    sort: "open",
    scope: Scope::EachMember,
    rows: |state| Rows::ready(state.samples.lock().connections()),
};
