//! Queries to the members of the cluster, including this node.

use std::sync::Arc;

use serde_json::{Value, json};

use crate::actor::{AskFault, SendFault};
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::query::Query;
use crate::admin::state::State;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::{Member, MemberStatus};

/// Why a member has no result.
pub(super) enum Missing {
    Unreachable(String),
    /// It runs no admin service.
    Disabled,
    Failed(ApiError),
}

impl Missing {
    pub(super) fn reason(&self) -> &'static str {
        match self {
            Self::Unreachable(_) => "unreachable",
            Self::Disabled => "disabled",
            Self::Failed(_) => "failed",
        }
    }

    pub(super) fn detail(&self) -> String {
        match self {
            Self::Unreachable(why) => format!("unreachable: {why}"),
            Self::Disabled => "admin is not enabled on this node".into(),
            Self::Failed(error) => error.message.clone(),
        }
    }

    pub(super) fn into_error(self, member: &Member) -> ApiError {
        match self {
            Self::Failed(error) => error,
            other => ApiError::unavailable(format!("{}: {}", member.name, other.detail())),
        }
    }
}

pub(super) async fn ask(
    state: &Arc<State>,
    member: &Member,
    query: &Query,
) -> Result<Value, Missing> {
    let cluster = state.cluster().map_err(Missing::Failed)?;
    let remote = cluster
        .remote()
        .filter(|_| member.node != cluster.local_node());
    let Some(remote) = remote else {
        return (state.handle_query)(Arc::clone(state), query.clone())
            .await
            .map_err(Missing::Failed);
    };
    // A suspected member has probably crashed, and would delay every page.
    let timeout = match member.status {
        MemberStatus::Up => limits::ADMIN_QUERY_TIMEOUT,
        _ => limits::ADMIN_QUERY_TIMEOUT / 8,
    };
    match time::within(timeout, remote.request(member.node.addr, query)).await {
        Some(Ok(response)) => response.map_err(Missing::Failed),
        Some(Err(AskFault::NotSent(SendFault::NoSuchActor))) => Err(Missing::Disabled),
        Some(Err(fault)) => Err(Missing::Unreachable(fault.to_string())),
        None => Err(Missing::Unreachable(format!(
            "no response within {timeout:?}"
        ))),
    }
}

/// Asks `members` concurrently. Returns the results, and an entry for each member without one.
pub(super) async fn gather<'a>(
    state: &Arc<State>,
    members: &'a [Member],
    query: &Query,
) -> (Vec<(&'a Member, Value)>, Vec<Value>) {
    let responses = join_all(members.iter().map(|member| ask(state, member, query))).await;
    let mut results = Vec::new();
    let mut missing = Vec::new();
    for (member, response) in members.iter().zip(responses) {
        match response {
            Ok(result) => results.push((member, result)),
            Err(why) => {
                let entry = json!({ "reason": why.reason(), "detail": why.detail() });
                missing.push(of_member(member, entry));
            }
        }
    }
    (results, missing)
}

/// Adds the member's name and address to a JSON object.
pub(super) fn of_member(member: &Member, mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("node".into(), json!(*member.name));
        fields.insert("address".into(), json!(member.node.addr));
    }
    object
}

/// Returns the members sorted by name.
pub(super) fn members(state: &State) -> ApiResult<Vec<Member>> {
    let mut members = state.cluster()?.members().to_vec();
    members.sort_by(|left, right| left.name.cmp(&right.name));
    Ok(members)
}

/// Finds a member by its address or its name.
pub(super) fn find(state: &State, node: &str) -> ApiResult<Member> {
    let members = state.current_cluster()?.members();
    if let Some(member) = members
        .iter()
        .find(|member| node.parse() == Ok(member.node.addr))
    {
        return Ok(member.clone());
    }
    let mut named = members.iter().filter(|member| *member.name == *node);
    match (named.next(), named.next()) {
        (Some(member), None) => Ok(member.clone()),
        (Some(_), Some(_)) => Err(ApiError::conflict(format!(
            "several members are named {node:?}; use an address"
        ))),
        (None, _) => Err(ApiError::not_found(format!(
            "no member has the name or address {node:?}"
        ))),
    }
}
