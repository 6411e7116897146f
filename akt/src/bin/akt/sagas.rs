//! The `sagas` command.

use clap::Subcommand;
use serde_json::{Value, json};

use crate::client::Client;
use crate::error::Result;
use crate::output::{self, Output, list};

#[derive(Subcommand)]
pub(crate) enum SagaCommand {
    /// Show a saga's status.
    Status(Target),
    /// Make a suspended saga try again.
    Resume(Target),
    /// Resume a saga, and ignore the changed arguments or unknown fields that suspended it.
    Accept(Target),
    /// Make a saga take no more steps, and run its compensations.
    Cancel(Target),
    /// End a saga without running its compensations.
    Abandon(Target),
}

#[derive(clap::Args)]
pub(crate) struct Target {
    /// The saga's kind, as `akt sagas` prints it.
    kind: String,
    /// The saga's ID.
    #[arg(allow_negative_numbers = true)]
    id: String,
}

pub(crate) async fn run(client: &Client, command: Option<SagaCommand>, output: Output) -> Result {
    let (action, Target { kind, id }) = match command {
        None => return suspended(client, output).await,
        Some(SagaCommand::Status(target)) => ("status", target),
        Some(SagaCommand::Resume(target)) => ("resume", target),
        Some(SagaCommand::Accept(target)) => ("accept", target),
        Some(SagaCommand::Cancel(target)) => ("cancel", target),
        Some(SagaCommand::Abandon(target)) => ("abandon", target),
    };
    let request = json!({ "kind": kind, "id": id, "action": action });
    let row = client.post("sagas", &request).await?;
    output.print(&row, || table(std::slice::from_ref(&row)))
}

async fn suspended(client: &Client, output: Output) -> Result {
    let page = client.get("sagas", &[]).await?;
    output.print(&page, || match list(&page, "rows") {
        [] => vec!["no saga is suspended".into()],
        rows if page.get("is_complete") == Some(&Value::Bool(true)) => table(rows),
        rows => [table(rows), vec!["more sagas are suspended".into()]].concat(),
    })
}

fn table(rows: &[Value]) -> Vec<String> {
    let columns = ["kind", "id", "status", "reason"].map(|key| json!({ "key": key, "label": key }));
    output::table(&json!({ "columns": columns, "rows": rows }))
}
