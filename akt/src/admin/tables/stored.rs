//! The tables of waiting calls and tasks, and of everything in the store that needs an operator.
//!
//! The admin token may read them, so they hold counts and no stored values.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use super::indexes;
use super::table::{Scope, Table};
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::query::Query;
use crate::admin::rows::{Column, Format, Rows};
use crate::admin::state::State;
use crate::admin::{peers, stuck};
use crate::base::limits::{ADMIN_BACKLOG_TIMEOUT, ADMIN_QUERY_TIMEOUT, BACKLOG_CALLS};
use crate::base::time;
use crate::cluster::Cluster;
use crate::grain::durable::{clock, hosts};
use crate::persistence::journal::Journal;
use crate::persistence::store::unix_millis;
use crate::projection::{self, Projections};
use crate::telemetry::backlog::{self, Backlog};

/// The age from which waiting calls need attention.
const OVERDUE: Duration = Duration::from_mins(1);

pub(super) const BACKLOG: Table = Table {
    name: "backlog",
    title: "Reminders and sends",
    description: "Waiting reminders and durable sends, for the kinds that this node hosts.",
    columns: &[
        Column::new("kind", "Kind", Format::Text),
        Column::new("reminders", "Reminders", Format::Count),
        Column::new("sends", "Sends", Format::Count),
        Column::new("failing", "Failing", Format::Count),
        Column::new("age", "Longest wait", Format::Seconds),
        Column::new("suspended", "Suspended sagas", Format::Count),
    ],
    sort: "kind",
    scope: Scope::Cluster,
    rows: |state| {
        Box::pin(async move {
            let backlogs = backlogs(state).await?;
            Ok(Rows {
                rows: backlogs.iter().map(backlog_row).collect(),
                note: lag_note(&backlogs),
            })
        })
    },
};

pub(super) const TASKS: Table = Table {
    name: "tasks",
    title: "Tasks",
    description: "Unfinished durable tasks by type, for the kinds that this node hosts.",
    columns: &[
        Column::new("kind", "Kind", Format::Text),
        Column::new("task", "Task", Format::Text),
        Column::new("delayed", "Delayed", Format::Count),
        Column::new("waiting", "Waiting", Format::Count),
        Column::new("running", "Running", Format::Count),
        Column::new("failing", "Failing", Format::Count),
        Column::new("age", "Longest wait", Format::Seconds),
    ],
    sort: "kind",
    scope: Scope::Cluster,
    rows: |state| {
        Box::pin(async move {
            let backlogs = backlogs(state).await?;
            Ok(Rows {
                rows: backlogs.iter().flat_map(task_rows).collect(),
                note: lag_note(&backlogs),
            })
        })
    },
};

pub(super) const ATTENTION: Table = Table {
    name: "attention",
    title: "Needs attention",
    description: "A failing or shared store, wrong settings or clocks, failing calls or tasks, suspended sagas and stuck grains, projections or indexes.",
    columns: &[
        Column::new("status", "Status", Format::Status),
        Column::new("subject", "Subject", Format::Text),
        Column::new("problem", "Problem", Format::Text),
    ],
    sort: "status",
    scope: Scope::Cluster,
    rows: |state| {
        Box::pin(async move {
            let (found, misconfigured, stuck) = tokio::join!(
                problems(state),
                misconfigurations(state),
                stuck::rows(state)
            );
            let mut rows = match found {
                Ok(rows) => rows,
                Err(error) => vec![problem("store", "failing", "The store", &error.message)],
            };
            rows.extend(misconfigured);
            rows.extend(stuck);
            Ok(Rows { rows, note: None })
        })
    },
};

async fn backlogs(state: &State) -> ApiResult<Arc<[Backlog]>> {
    match time::within(ADMIN_BACKLOG_TIMEOUT, backlog::current(&state.system)).await {
        Some(Ok(backlogs)) => Ok(backlogs),
        Some(Err(error)) => Err(ApiError::unavailable(error)),
        None => Err(ApiError::unavailable("the store did not respond in time")),
    }
}

fn lag_note(backlogs: &[Backlog]) -> Option<String> {
    backlogs.iter().any(|backlog| backlog.is_partial).then(|| {
        format!("each refresh counts {BACKLOG_CALLS} calls of a kind, so the numbers of a larger one lag")
    })
}

fn task_rows(backlog: &Backlog) -> impl Iterator<Item = Value> {
    backlog.tasks.iter().map(|(name, counts)| {
        json!({
            "kind": backlog.kind,
            "task": name,
            "delayed": counts.delayed,
            "waiting": counts.waiting,
            "running": counts.running,
            "failing": counts.failing,
            "age": counts.age.as_secs_f64(),
        })
    })
}

fn task_problems(backlog: &Backlog) -> Vec<Value> {
    let mut rows = Vec::new();
    for (name, counts) in &backlog.tasks {
        if counts.isolated > 0 {
            let text = format!(
                "{name} tasks whose nodes keep crashing: {}",
                counts.isolated
            );
            rows.push(problem("tasks", "crashing", backlog.kind, &text));
        }
        if let count @ 1.. = counts.failing.saturating_sub(counts.isolated) {
            let text = format!("{name} tasks that are failing: {count}");
            rows.push(problem("tasks", "failing", backlog.kind, &text));
        }
    }
    rows
}

fn backlog_row(backlog: &Backlog) -> Value {
    json!({
        "kind": backlog.kind,
        "reminders": backlog.reminders,
        "sends": backlog.sends,
        "failing": backlog.failing,
        "age": backlog.age.as_secs_f64(),
        "suspended": backlog.suspended,
    })
}

/// `topic` tells a client where to look next.
fn problem(topic: &str, status: &str, subject: &str, problem: &str) -> Value {
    json!({ "topic": topic, "status": status, "subject": subject, "problem": problem })
}

async fn misconfigurations(state: &Arc<State>) -> Vec<Value> {
    let members = peers::members(state).unwrap_or_default();
    let (reports, _) = peers::gather(state, &members, &Query::Misconfigurations).await;
    // Several members can report the same subject.
    let mut merged = BTreeMap::<String, String>::new();
    for (_, report) in reports {
        merged.append(&mut serde_json::from_value(report).unwrap_or_default());
    }
    merged
        .iter()
        .map(|(subject, text)| problem("settings", "misconfigured", subject, text))
        .collect()
}

async fn wrong_clocks(cluster: &Cluster) -> Vec<Value> {
    let members = cluster.members();
    let nodes: Vec<_> = members.iter().map(|member| member.node.addr).collect();
    let votes = clock::read_all(cluster, &nodes).await;
    let now = clock::majority(&votes).unwrap_or_else(|| unix_millis(cluster.system().wall_time()));
    let rows = members.iter().zip(votes).filter_map(|(member, vote)| {
        let own = vote.reading()?.own;
        let skew = Some(own.abs_diff(now)).filter(|skew| *skew > clock::TOLERANCE)?;
        let skew = humantime::format_duration(Duration::from_secs(skew.saturating_add(500) / 1000));
        let direction = if own > now { "ahead of" } else { "behind" };
        let text = format!("Its clock is {skew} {direction} the cluster's");
        Some(problem("clocks", "skewed", &member.name, &text))
    });
    rows.collect()
}

async fn problems(state: &State) -> ApiResult<Vec<Value>> {
    let mut rows = wrong_clocks(state.cluster()?).await;
    // A store that answers this node's reads may still refuse writes, or be cut off from others.
    for member in state.cluster()?.members().iter() {
        if member.exclusion.without_store.is_some() {
            let text = format!("It does not accept the writes of {}", member.name);
            rows.push(problem("store", "failing", "The store", &text));
        }
    }
    if let Some(journal) = state.system.extension::<Journal>() {
        for warning in journal.warnings() {
            rows.push(problem("store", "failing", "The store", &warning));
        }
    }
    for conflict in hosts::conflicts(&state.system) {
        let text = format!(
            "Another cluster hosts it on the same store: {}",
            conflict.host
        );
        rows.push(problem("store", "failing", conflict.kind, &text));
    }
    for backlog in backlogs(state).await?.iter() {
        let failing_tasks: u64 = backlog.tasks.values().map(|counts| counts.failing).sum();
        if let count @ 1.. = backlog.failing.saturating_sub(failing_tasks) {
            let text = format!("Reminders or sends that keep failing: {count}");
            rows.push(problem("calls", "failing", backlog.kind, &text));
        } else if backlog.age >= OVERDUE {
            let age = humantime::format_duration(Duration::from_secs(backlog.age.as_secs()));
            let text = format!("A reminder or send has waited for {age}");
            rows.push(problem("calls", "overdue", backlog.kind, &text));
        }
        rows.extend(task_problems(backlog));
        if let Some(count @ 1..) = backlog.suspended {
            let text = format!("Suspended sagas: {count}");
            rows.push(problem("sagas", "suspended", backlog.kind, &text));
        }
    }
    for index in indexes::reports(state).await? {
        if let Some(text) = indexes::problem(&index.status) {
            let subject = format!("{} by {}", index.kind, index.name);
            let status = indexes::state_name(&index.status);
            rows.push(problem("indexes", status, &subject, &text));
        }
    }
    let projections = Projections::of(state.cluster()?);
    if !projections.has_store() {
        return Ok(rows);
    }
    let all = time::within(ADMIN_QUERY_TIMEOUT, projections.list()).await;
    let all = all.ok_or_else(|| ApiError::unavailable("the store did not respond in time"))?;
    for status in all.map_err(ApiError::unavailable)? {
        use projection::State::{Halted, Retrying, Stalled, Stopped};
        let is_left_behind = status.state == Stopped && status.lag > 0;
        if is_left_behind || matches!(status.state, Halted | Retrying | Stalled) {
            let text = match &status.last_error {
                _ if is_left_behind => format!(
                    "No member runs the projection, and the store keeps its {} unread events; run it or remove it",
                    status.lag
                ),
                Some(error) if status.state != Stalled => error.message.clone(),
                _ => format!("The projection has {} unread events", status.lag),
            };
            let state = status.state.to_string();
            rows.push(problem("projections", &state, &status.name, &text));
        }
    }
    Ok(rows)
}
