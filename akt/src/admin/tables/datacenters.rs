//! The datacenters, as the serving node sees them.

use serde_json::{Value, json};

use super::table::{Scope, Table};
use crate::admin::rows::{Column, Format, Rows};
use crate::admin::state::State;
use crate::datacenter::{DatacenterInfo, Datacenters};

pub(super) const DATACENTERS: Table = Table {
    name: "datacenters",
    title: "Datacenters",
    description: "The datacenters that the serving node knows, and whether it can call them.",
    columns: &[
        Column::new("name", "Name", Format::Text),
        Column::new("state", "State", Format::Status),
        Column::new("link", "Link", Format::Status),
        Column::new("members", "Members", Format::Count),
        Column::new("region", "Region", Format::Text),
        Column::new("zone", "Zone", Format::Text),
        Column::new("labels", "Labels", Format::Text),
        Column::new("endpoints", "Endpoints", Format::Text),
        Column::new("problem", "Problem", Format::Text),
    ],
    sort: "name",
    scope: Scope::Cluster,
    rows: |state| Box::pin(std::future::ready(Ok(rows(state)))),
};

fn rows(state: &State) -> Rows {
    let Some(table) = Datacenters::of(&state.system).map(|all| all.table()) else {
        let note = Some("This node is not part of a datacenter.".to_owned());
        return Rows {
            rows: Vec::new(),
            note,
        };
    };
    let malformed = table.malformed.iter();
    let mut notes: Vec<_> = malformed
        .map(|(name, reason)| format!("Skipped the record {name:?}: {reason}."))
        .collect();
    notes.extend(
        table
            .error
            .map(|error| format!("The table may be out of date: {error}.")),
    );
    Rows {
        rows: table.datacenters.iter().map(row).collect(),
        note: (!notes.is_empty()).then(|| notes.join(" ")),
    }
}

fn row(info: &DatacenterInfo) -> Value {
    let link = match info {
        DatacenterInfo { is_local: true, .. } => "local",
        DatacenterInfo {
            is_trusted: false, ..
        } => "untrusted",
        DatacenterInfo { problem: None, .. } => "up",
        DatacenterInfo { .. } => "unreachable",
    };
    let record = &info.record;
    let labels: Vec<_> = record
        .labels
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    json!({
        "name": record.name,
        "state": record.state,
        "link": link,
        "members": info.members,
        "region": record.region,
        "zone": record.zone,
        "labels": labels.join(", "),
        "endpoints": record.endpoints.join(", "),
        "problem": info.problem,
    })
}
