//! The members of the cluster and the recent membership events, as the serving node sees them.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use serde_json::{Value, json};

use super::table::{Scope, Table};
use crate::admin::error::ApiResult;
use crate::admin::peers;
use crate::admin::query::Query;
use crate::admin::rows::{Column, Format, NODE, Rows};
use crate::admin::state::State;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::{Member, MemberEvent, MemberEvents, MemberStatus};
use crate::grain::Grains;

/// How long a member that is down or has left stays in the list, in milliseconds.
const DEPARTED_MILLIS: u64 = 10 * 60 * 1000;

const ADDRESS: Column = Column::new("address", "Address", Format::Text);

pub(super) const MEMBERS: Table = Table {
    name: "members",
    title: "Members",
    description: "The members of the cluster, and those that departed in the last ten minutes.",
    columns: &[
        NODE,
        Column::new("status", "Status", Format::Status),
        ADDRESS,
        Column::new("roles", "Roles", Format::Text),
        Column::new("app_version", "App version", Format::Text),
        Column::new("version", "akt version", Format::Text),
        Column::new("uptime", "Uptime", Format::Seconds),
        Column::new("actors", "Actors", Format::Count),
        Column::new("grains", "Grains", Format::Count),
        Column::new("rate", "Msg/s", Format::Rate),
        Column::new("p50", "p50", Format::Seconds),
        Column::new("p99", "p99", Format::Seconds),
        Column::new("restarts", "Restarts", Format::Count),
        Column::new("dead_letters", "Dead letters", Format::Count),
    ],
    sort: "node",
    scope: Scope::Cluster,
    rows: |state| Box::pin(members(state)),
};

pub(super) const EVENTS: Table = Table {
    name: "events",
    title: "Membership events",
    description: "The latest changes that the serving node has seen.",
    columns: &[
        Column::new("time", "Time", Format::Time),
        NODE,
        Column::new("event", "Event", Format::Status),
        ADDRESS,
    ],
    sort: "time",
    scope: Scope::Cluster,
    rows: |state| {
        let describe = |(time, event): &(u64, MemberEvent)| {
            row(
                event.member(),
                json!({ "time": time, "event": event.label() }),
            )
        };
        Rows::ready(state.member_log.lock().iter().map(describe).collect())
    },
};

pub(in crate::admin) async fn record(state: Weak<State>, mut events: MemberEvents) {
    while let Some(event) = events.recv().await
        && let Some(state) = state.upgrade()
    {
        let mut log = state.member_log.lock();
        log.truncate(limits::ADMIN_RECENT_ROWS - 1);
        log.push_front((time::unix_millis(), event));
    }
}

/// Returns this node's own part of its row.
pub(in crate::admin) fn status(state: &State) -> Value {
    let stats = state.system.stats();
    let latest = state.samples.lock().latest();
    json!({
        "status": state.unready().map_or("up", |reason| reason.status),
        "version": env!("CARGO_PKG_VERSION"),
        "uptime": stats.uptime.as_secs(),
        "actors": stats.alive,
        "grains": state.grains.get().map_or(0, Grains::count),
        "rate": latest.rate,
        "p50": latest.p50,
        "p99": latest.p99,
        "restarts": stats.restarts,
        "dead_letters": stats.dead_letters,
    })
}

async fn members(state: &Arc<State>) -> ApiResult<Rows> {
    let members = peers::members(state)?;
    let mut rows = join_all(members.iter().map(|member| live_row(state, member))).await;
    // A newer incarnation at the same address replaces a departed member.
    let mut listed: BTreeSet<_> = members.iter().map(|member| member.node.addr).collect();
    let since = time::unix_millis().saturating_sub(DEPARTED_MILLIS);
    for (time, event) in state.member_log.lock().iter() {
        if let MemberEvent::Left(member) | MemberEvent::Down(member) = event
            && *time >= since
            && listed.insert(member.node.addr)
        {
            rows.push(row(
                member,
                json!({ "status": event.label(), "departed": time }),
            ));
        }
    }
    Ok(Rows { rows, note: None })
}

async fn live_row(state: &Arc<State>, member: &Member) -> Value {
    let mut fields = peers::ask(state, member, &Query::Status)
        .await
        .unwrap_or_else(|why| {
            let is_unreachable = matches!(why, peers::Missing::Unreachable(_));
            let status = if is_unreachable { "unreachable" } else { "up" };
            json!({ "status": status, "missing": why.reason(), "detail": why.detail() })
        });
    if let (MemberStatus::Suspected, Some(status)) = (member.status, fields.get_mut("status")) {
        *status = "suspected".into();
    }
    row(member, fields)
}

fn row(member: &Member, mut fields: Value) -> Value {
    if let Some(fields) = fields.as_object_mut() {
        fields.insert(
            "roles".into(),
            member.roles().collect::<Vec<_>>().join(", ").into(),
        );
        fields.insert("app_version".into(), member.app_version().into());
        fields.insert("incarnation".into(), member.node.incarnation.into());
    }
    peers::of_member(member, fields)
}
