//! The `sagas` command.

use clap::{Subcommand, ValueEnum};
use serde_json::{Value, json};

use crate::client::Client;
use crate::data::print_pages;
use crate::error::{Error, Result};
use crate::output::{self, Output, field, list};

#[derive(Subcommand)]
pub(crate) enum SagaCommand {
    /// List the sagas of a kind. With --json, print one object per saga.
    List {
        /// The saga's kind.
        kind: String,
        /// List only the sagas with this status.
        #[arg(long, default_value = "all")]
        status: Status,
    },
    /// Show a saga's status.
    Status(Target),
    /// Show a saga's steps, with their failed attempts and results. Needs a data token.
    History(Target),
    /// Send a signal to a saga. Needs the data token for changes.
    Signal {
        #[command(flatten)]
        saga: Target,
        /// The signal's name. The kind must list its type in `SIGNALS`.
        name: String,
        /// The signal, as JSON.
        #[arg(default_value = "{}", allow_negative_numbers = true, value_parser = parse_json)]
        value: Value,
    },
    /// Make a suspended saga try again.
    Resume(Target),
    /// Resume all suspended sagas of a kind.
    ResumeAll {
        /// The saga's kind.
        kind: String,
    },
    /// Resume a saga, and ignore the changed arguments, unknown fields or expired key that suspended it.
    Accept(Target),
    /// Make a saga take no more steps, and run its compensations.
    Cancel(Target),
    /// Cancel the sagas of a kind that have a status.
    CancelAll {
        /// The saga's kind.
        kind: String,
        /// Their status.
        #[arg(long)]
        status: Status,
    },
    /// End a saga without running its compensations, even if its journal is damaged.
    Abandon(Target),
}

impl SagaCommand {
    pub(crate) fn needs_data_token(&self) -> bool {
        matches!(self, Self::History(_) | Self::Signal { .. })
    }
}

#[derive(Clone, Copy, ValueEnum, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Status {
    All,
    Running,
    Compensating,
    Suspended,
    Completed,
    Compensated,
    Abandoned,
}

#[derive(clap::Args)]
pub(crate) struct Target {
    /// The saga's kind, as `akt sagas` prints it.
    kind: String,
    /// The saga's ID.
    #[arg(allow_negative_numbers = true)]
    id: String,
}

fn parse_json(text: &str) -> serde_json::Result<Value> {
    akt::__private::read_json(text.as_bytes())
}

pub(crate) async fn run(client: &Client, command: Option<SagaCommand>, output: Output) -> Result {
    let Some(command) = command else {
        return suspended(client, output).await;
    };
    let (action, Target { kind, id }) = match command {
        SagaCommand::List { kind, status } => {
            let status = json!(status);
            let params = [("kind", Some(&*kind)), ("status", status.as_str())];
            return print_pages(client, "sagas/list", &params, None, output, output::table).await;
        }
        SagaCommand::History(saga) => return history(client, &saga, output).await,
        SagaCommand::Signal { saga, name, value } => {
            let request = json!({ "kind": saga.kind, "id": saga.id, "name": name, "value": value });
            let result = client.post("data/signal", &request).await?;
            return output.print(&result, || vec![format!("sent {name}")]);
        }
        SagaCommand::ResumeAll { kind } => {
            return bulk(client, "resume", &kind, Status::Suspended, output).await;
        }
        SagaCommand::CancelAll { kind, status } => {
            return bulk(client, "cancel", &kind, status, output).await;
        }
        SagaCommand::Status(target) => ("status", target),
        SagaCommand::Resume(target) => ("resume", target),
        SagaCommand::Accept(target) => ("accept", target),
        SagaCommand::Cancel(target) => ("cancel", target),
        SagaCommand::Abandon(target) => ("abandon", target),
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

async fn history(client: &Client, saga: &Target, output: Output) -> Result {
    let params = [("kind", Some(&*saga.kind)), ("id", Some(&*saga.id))];
    let history = client.get("data/saga", &params).await?;
    output.print(&history, || {
        let mut lines = table(std::slice::from_ref(&history));
        lines.push(String::new());
        for (key, label) in [
            ("input", "Input"),
            ("progress", "Progress"),
            ("result", "Result"),
        ] {
            if history.get(key).is_some_and(Value::is_string) {
                lines.push(format!("{label}: {}", field(&history, key)));
            }
        }
        let rows = [list(&history, "rows"), list(&history, "unread")].concat();
        lines.extend(output::table(
            &json!({ "columns": history.get("columns"), "rows": rows }),
        ));
        lines
    })
}

async fn bulk(client: &Client, action: &str, kind: &str, status: Status, output: Output) -> Result {
    let mut applied = 0;
    let mut failed = 0;
    let mut skipped = 0;
    let mut next = Some(String::new());
    while let Some(cursor) = next {
        let request = json!({ "action": action, "kind": kind, "status": status, "cursor": cursor });
        let page = client.post("sagas/bulk", &request).await?;
        let count = |key| page.get(key).and_then(Value::as_u64).unwrap_or(0);
        applied += count("applied");
        failed += count("failed");
        skipped += count("skipped");
        next = page.get("next").and_then(Value::as_str).map(str::to_owned);
    }
    let outcome = json!({ "applied": applied, "failed": failed, "skipped": skipped });
    output.print(&outcome, || vec![format!("{action}: {applied} sagas")])?;
    if failed > 0 {
        let reason = format!("{failed} sagas did not take the command; the node's log names them");
        return Err(Error::Degraded(reason));
    }
    if skipped > 0 {
        let reason = format!("{skipped} sagas may repeat a step; check and resume each by itself");
        return Err(Error::Degraded(reason));
    }
    Ok(())
}

fn table(rows: &[Value]) -> Vec<String> {
    let columns = ["kind", "id", "status", "reason"].map(|key| json!({ "key": key, "label": key }));
    output::table(&json!({ "columns": columns, "rows": rows }))
}
