//! The `data` commands that visit every grain of a kind after its types have changed.

use std::collections::BTreeMap;

use clap::Subcommand;
use serde_json::{Value, json};

use crate::client::Client;
use crate::error::{Error, Result};
use crate::output::{self, Output, field, list};

#[derive(Subcommand)]
pub(crate) enum UpgradeCommand {
    /// Activate each stored grain of a kind, which runs its start hook, and save its state.
    Migrate {
        /// The kind's name.
        kind: String,
    },
    /// Count the states and entries that still have a field in `drop_fields`.
    Dropped {
        /// The kind's name.
        kind: String,
    },
    /// Erase the fields in `drop_fields` from all states and entries. A rollback does not restore them.
    EraseDropped {
        /// The kind's name.
        kind: String,
        /// Also erase from unmigrated values, and fields that a later release has used again.
        #[arg(long)]
        force: bool,
    },
}

impl UpgradeCommand {
    async fn request_batch(&self, client: &Client, cursor: &str) -> Result<Value> {
        match self {
            Self::Migrate { kind } => {
                let body = json!({ "kind": kind, "cursor": cursor });
                client.post("data/migrate", &body).await
            }
            Self::Dropped { kind } => {
                let params = [("kind", Some(kind.as_str())), ("cursor", Some(cursor))];
                client.get("data/dropped", &params).await
            }
            Self::EraseDropped { kind, force } => {
                let body = json!({ "kind": kind, "cursor": cursor, "force": force });
                client.post("data/erase-dropped", &body).await
            }
        }
    }
}

#[derive(Default)]
struct FieldCounts {
    values: u64,
    unmigrated: u64,
}

pub(crate) async fn run(client: &Client, command: UpgradeCommand, output: Output) -> Result {
    let count = |value: &Value, key: &str| value.get(key).and_then(Value::as_u64).unwrap_or(0);
    let text = |value: &Value, key: &str| value.get(key).and_then(Value::as_str).map(str::to_owned);
    let mut grains = 0;
    let mut failures = 0;
    let mut first_failure = None;
    let mut fields = BTreeMap::<String, FieldCounts>::new();
    let mut next = Some(String::new());
    while let Some(cursor) = next {
        let batch = command.request_batch(client, &cursor).await?;
        grains += count(&batch, "grains");
        failures += count(&batch, "failures");
        first_failure = first_failure.or_else(|| text(&batch, "first_failure"));
        for row in list(&batch, "rows") {
            let counts = fields.entry(field(row, "field")).or_default();
            counts.values += count(row, "values");
            counts.unmigrated += count(row, "unmigrated");
        }
        next = text(&batch, "next");
    }

    let rows = fields.iter().map(
        |(name, it)| json!({ "field": name, "values": it.values, "unmigrated": it.unmigrated }),
    );
    let rows: Vec<_> = rows.collect();
    let report = json!({ "grains": grains, "failures": failures, "rows": rows });
    output.print(&report, || {
        let mut lines = Vec::new();
        if !rows.is_empty() {
            let columns =
                ["field", "values", "unmigrated"].map(|key| json!({ "key": key, "label": key }));
            lines = output::table(&json!({ "columns": columns, "rows": rows }));
        }
        lines.push(format!("visited {grains} grains"));
        lines
    })?;
    match first_failure {
        None => Ok(()),
        Some(first) => Err(Error::Degraded(format!("{first} (failures: {failures})"))),
    }
}
