//! The commands that talk to a cluster.

use std::io::{self, IsTerminal};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{MissedTickBehavior, interval};

use crate::args::{ClusterCommand, QuorumCommand};
use crate::client::{Client, escape};
use crate::error::{Error, Result};
use crate::output::{self, Output, field, list};

const WATCH_INTERVAL: Duration = Duration::from_secs(2);
const DRAIN_POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(crate) async fn run(client: &Client, command: ClusterCommand, output: Output) -> Result {
    match command {
        ClusterCommand::Members => show(&fetch(client, "members", None, None).await?, output),
        ClusterCommand::Grains { node } => show(
            &fetch(client, "grains", node.as_deref(), None).await?,
            output,
        ),
        ClusterCommand::Get {
            table: Some(table),
            node,
            sort,
        } => show(
            &fetch(client, &table, node.as_deref(), sort.as_deref()).await?,
            output,
        ),
        ClusterCommand::Get { table: None, .. } => list_tables(client, output).await,
        ClusterCommand::Top {
            limit,
            watch: false,
        } => top(client, limit, "", output).await,
        ClusterCommand::Top { limit, watch: true } => {
            let is_screen = io::stdout().is_terminal() && !output.is_json;
            let clear = if is_screen { "\x1b[H\x1b[2J" } else { "" };
            let mut ticks = interval(WATCH_INTERVAL);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            loop {
                ticks.tick().await;
                if let Err(error) = top(client, limit, clear, output).await
                    && !matches!(error, Error::Degraded(_))
                {
                    return Err(error);
                }
            }
        }
        ClusterCommand::Explain { kind, key } => explain(client, &kind, &key, output).await,
        ClusterCommand::EndActivation { path } => end_activation(client, &path, output).await,
        ClusterCommand::Drain { node, timeout } => drain(client, &node, timeout, output).await,
        ClusterCommand::Sagas { command } => crate::sagas::run(client, command, output).await,
        ClusterCommand::Projection {
            action,
            name,
            force,
        } => {
            let body = json!({ "name": name, "action": action, "force": force });
            let result = client.post("projections", &body).await?;
            output.print(&result, || {
                vec![format!("{name} is {}", field(&result, "state"))]
            })
        }
        ClusterCommand::ForgetReplicas {
            down_replicas_are_stopped,
        } => forget_replicas(client, down_replicas_are_stopped, output).await,
        ClusterCommand::Quorum { command: None } => quorum(client, output).await,
        ClusterCommand::Quorum {
            command:
                Some(QuorumCommand::Recover {
                    missing_voters_are_stopped,
                }),
        } => {
            let body = json!({ "missing_voters_are_stopped": missing_voters_are_stopped });
            let result = client.post("quorum/recover", &body).await?;
            output.print(&result, || {
                vec!["the control log was replaced; check `akt quorum`".into()]
            })
        }
    }
}

async fn end_activation(client: &Client, path: &str, output: Output) -> Result {
    let result = client
        .post("activations/end", &json!({ "path": path }))
        .await?;
    output.print(&result, || {
        let node = field(&result, "node");
        vec![format!("ended the activation of {path} on {node}")]
    })
}

async fn forget_replicas(client: &Client, are_stopped: bool, output: Output) -> Result {
    let body = json!({ "down_replicas_are_stopped": are_stopped });
    let result = client.post("replicas/forget", &body).await?;
    output.print(&result, || {
        let line = |row| {
            let count = list(row, "forgotten").len();
            format!("{} forgot {count} replica(s)", field(row, "node"))
        };
        list(&result, "rows").iter().map(line).collect()
    })?;
    match list(&result, "missing").first() {
        Some(member) => Err(Error::Failed(format!(
            "{} may still count them: {}",
            field(member, "node"),
            field(member, "detail")
        ))),
        None => Ok(()),
    }
}

async fn list_tables(client: &Client, output: Output) -> Result {
    let node = client.get("node", &[]).await?;
    let tables = list(&node, "tables");
    let line = |table| {
        format!(
            "{:<14}{}",
            field(table, "name"),
            field(table, "description")
        )
    };
    output.print(&json!({ "tables": tables }), || {
        tables.iter().map(line).collect()
    })
}

/// Returns the pages of a table joined into one.
async fn fetch(
    client: &Client,
    table: &str,
    node: Option<&str>,
    sort: Option<&str>,
) -> Result<Value> {
    let path = format!("tables/{}", escape(table));
    let mut rows = Vec::new();
    let mut cursor = None::<String>;
    loop {
        let params = [
            ("node", node),
            ("sort", sort),
            ("cursor", cursor.as_deref()),
            ("limit", Some("1000")),
        ];
        let mut page = client.get(&path, &params).await?;
        rows.extend_from_slice(list(&page, "rows"));
        cursor = page.get("next").and_then(Value::as_str).map(str::to_owned);
        if cursor.is_none() {
            if let Some(all) = page.get_mut("rows") {
                *all = rows.into();
            }
            return Ok(page);
        }
    }
}

fn show(page: &Value, output: Output) -> Result {
    output.print(page, || output::table(page))?;
    check(page)
}

/// Fails if a member that should have responded did not.
fn check(page: &Value) -> Result {
    let is_one_of =
        |entry: &Value, key, words: [&str; 2]| words.contains(&field(entry, key).as_str());
    let missing = list(page, "missing")
        .iter()
        .filter(|entry| is_one_of(entry, "reason", ["unreachable", "failed"]));
    let faulty = list(page, "rows")
        .iter()
        .filter(|row| is_one_of(row, "status", ["unreachable", "suspected"]));
    let nodes: Vec<_> = missing
        .chain(faulty)
        .map(|entry| field(entry, "node"))
        .collect();
    if nodes.is_empty() {
        return Ok(());
    }
    Err(Error::Degraded(format!(
        "no response from {}",
        nodes.join(", ")
    )))
}

async fn top(client: &Client, limit: u16, prefix: &str, output: Output) -> Result {
    let limit = limit.to_string();
    let params = [("limit", Some(limit.as_str()))];
    let (handlers, grains, mailboxes) = tokio::try_join!(
        client.get("tables/handlers", &params),
        client.get("tables/busiest", &params),
        client.get("tables/mailboxes", &params)
    )?;
    output::write(prefix)?;
    output.print(
        &json!({ "handlers": handlers, "grains": grains, "mailboxes": mailboxes }),
        || {
            [
                output::table(&handlers),
                vec![String::new()],
                output::table(&grains),
                vec![String::new()],
                output::table(&mailboxes),
            ]
            .concat()
        },
    )?;
    check(&handlers).and(check(&grains)).and(check(&mailboxes))
}

fn names(nodes: &[Value]) -> String {
    let names: Vec<_> = nodes.iter().map(|node| field(node, "node")).collect();
    if names.is_empty() {
        "-".into()
    } else {
        names.join(", ")
    }
}

fn member(object: &Value, key: &str) -> String {
    match &object[key] {
        Value::Null => "-".into(),
        node => format!("{} ({})", field(node, "node"), field(node, "address")),
    }
}

async fn explain(client: &Client, kind: &str, key: &str, output: Output) -> Result {
    let found = client
        .get("explain", &[("kind", Some(kind)), ("key", Some(key))])
        .await?;
    output.print(&found, || {
        let mut lines = vec![
            format!("Grain:      {}", field(&found, "path")),
            format!("Owner:      {}", member(&found, "owner")),
            format!("Active on:  {}", names(list(&found, "activations"))),
            format!("Hosts:      {}", names(list(&found, "hosts"))),
            format!("Reason:     {}", field(&found, "reason")),
        ];
        if found.get("is_agreed") == Some(&Value::Bool(false)) {
            lines.push("The members disagree about the owner, so the grain may be moving.".into());
        }
        lines
    })?;
    check(&found)
}

async fn drain(client: &Client, node: &str, timeout: Duration, output: Output) -> Result {
    let target = client.post("drain", &json!({ "node": node })).await?;
    let departure = async {
        let mut ticks = interval(DRAIN_POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            // The member list would lose the outcome if the node restarted at once.
            let events = fetch(client, "events", None, None).await?;
            let is_target = |event: &&Value| {
                ["address", "incarnation"]
                    .iter()
                    .all(|key| event.get(key) == target.get(key))
            };
            match list(&events, "rows")
                .iter()
                .find(is_target)
                .map(|event| field(event, "event"))
                .as_deref()
            {
                Some("left") => return Ok(()),
                Some("down") => {
                    return Err(Error::Failed(format!("{node} went down while draining")));
                }
                _ => {}
            }
        }
    };
    let late = |_| {
        Error::Failed(format!(
            "{node} is still draining after {}",
            humantime::format_duration(timeout)
        ))
    };
    tokio::time::timeout(timeout, departure)
        .await
        .map_err(late)??;
    let result =
        json!({ "node": target.get("node"), "address": target.get("address"), "status": "left" });
    output.print(&result, || {
        vec![format!(
            "{node} has left the cluster; stop or restart its process"
        )]
    })
}

async fn quorum(client: &Client, output: Output) -> Result {
    let quorum = client.get("quorum", &[]).await?;
    let status = field(&quorum, "status");
    output.print(&quorum, || match status.as_str() {
        "ok" => vec![
            format!("Leader:   {}", member(&quorum, "leader")),
            format!("Voters:   {}", names(list(&quorum, "voters"))),
            format!("Missing:  {}", field(&quorum, "missing_voters")),
        ],
        "unused" => vec!["no feature has started the control log".into()],
        _ => Vec::new(),
    })?;
    if status == "no_leader" {
        return Err(Error::Degraded(
            "the control log has no reachable leader".into(),
        ));
    }
    Ok(())
}
