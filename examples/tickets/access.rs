//! Decides who a caller is, and which routes it may use.

use akt::Node;
use akt::actor::{CallInfo, Caller};
use akt::http::{Api, Problem};
use axum::Router;
use axum::http::request::Parts;

use crate::crypto;
use crate::user::User;

/// The IDs of users are hexadecimal, so none of them has this one.
const STAFF: &str = "staff";

pub fn protect(api: Api, node: Node, staff_token: String) -> Router {
    api.authorize_async(
        move |request| authenticate(node.clone(), bearer_token(request), staff_token.clone()),
        policy,
    )
}

fn bearer_token(request: &Parts) -> Option<String> {
    let header = request.headers.get("authorization")?.to_str().ok()?;
    header.strip_prefix("Bearer ").map(str::to_owned)
}

async fn authenticate(
    node: Node,
    token: Option<String>,
    staff_token: String,
) -> Result<Caller, Problem> {
    let Some(token) = token else {
        return Ok(Caller::anonymous());
    };
    if crypto::is_same(&token, &staff_token) {
        return Ok(Caller::new(STAFF));
    }
    let (id, session) = token.split_once('.').ok_or_else(Problem::unauthenticated)?;
    let user = node.grain::<User>(id.to_owned());
    if !user.has_session(session.to_owned()).await? {
        return Err(Problem::unauthenticated());
    }
    Ok(Caller::new(id))
}

/// Lists what is allowed, so that a new route is closed until it is added here.
fn policy(call: &CallInfo) -> bool {
    let user = call.caller().user();
    match (call.kind(), call.method()) {
        ("Show", "free_seats") => true,
        ("Show", "open") => user == Some(STAFF),
        ("Order", "details") => user.is_some(),
        ("akt.route", "POST /orders" | "GET /orders") => user.is_some(),
        ("akt.route", "GET /sales") => user == Some(STAFF),
        ("akt.route", "DELETE /me") => user.is_some(),
        _ => false,
    }
}
