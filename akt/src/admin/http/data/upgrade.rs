//! The routes that migrate the grains of a kind, and count or erase their dropped fields, a batch at a time.

use axum::Json;
use axum::extract::rejection::JsonRejection;
use serde::Deserialize;
use serde_json::json;

use super::read::{Params, Reply};
use crate::admin::http::lookup::{cursor_bytes, find_kind};
use crate::admin::state::Shared;
use crate::grain::durable::upgrade::{Command, Cursor, Pass};

/// Ends the cursors that follow a skipped grain, since the node keeps nothing between batches.
const SKIPPED: &str = "-skipped";

type Body = Result<Json<Request>, JsonRejection>;

#[derive(Deserialize)]
pub(super) struct Request {
    kind: String,
    #[serde(default)]
    cursor: String,
    #[serde(default)]
    force: bool,
}

pub(super) async fn dropped(state: Shared, query: Params<Request>) -> Reply {
    run_batch(state, query?.0, Command::CountDropped).await
}

pub(super) async fn migrate(state: Shared, body: Body) -> Reply {
    run_batch(state, body?.0, Command::Migrate).await
}

pub(super) async fn erase_dropped(state: Shared, body: Body) -> Reply {
    let request = body?.0;
    let is_forced = request.force;
    run_batch(state, request, Command::EraseDropped { is_forced }).await
}

async fn run_batch(state: Shared, request: Request, command: Command) -> Reply {
    let kind = find_kind(&state, &request.kind)?;
    let position = request.cursor.trim_end_matches(SKIPPED);
    let (key, entry) = position.split_once('-').unwrap_or((position, ""));
    let cursor = Cursor {
        key: cursor_bytes(key)?,
        entry: cursor_bytes(entry)?,
    };
    let mut pass = Pass::new(&kind, command)?;
    pass.follows_failure = request.cursor.ends_with(SKIPPED);
    let next = Box::pin(pass.run_batch(cursor)).await?;
    let suffix = if pass.has_skipped_a_grain() {
        SKIPPED
    } else {
        ""
    };

    let report = pass.report;
    let rows = report
        .dropped
        .iter()
        .map(|it| json!({ "field": it.name, "values": it.values, "unmigrated": it.unmigrated }));
    Ok(Json(json!({
        "rows": rows.collect::<Vec<_>>(),
        "grains": report.grains,
        "failures": report.failures,
        "first_failure": report.first_failure,
        "next": next.map(|it| format!("{}-{}{suffix}", hex::encode(&it.key), hex::encode(&it.entry))),
    })))
}
