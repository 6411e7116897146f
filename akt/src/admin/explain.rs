//! Explains a grain's placement. Queries all members, since only a kind's hosts can parse its keys.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::query::Query;
use crate::admin::state::State;
use crate::admin::{peers, tree};
use crate::grain::status::inspect::Located;
use crate::remote::NodeId;

/// One member's view of a grain.
#[derive(Serialize, Deserialize)]
enum View {
    UnknownKind,
    InvalidKey,
    Found(Found),
}

#[derive(Serialize, Deserialize)]
struct Found {
    path: String,
    owner: Option<NodeId>,
    /// In the order in which they would own the grain.
    hosts: Vec<NodeId>,
    shard: Option<u64>,
    is_stateless: bool,
    /// If this is set, only the first of `hosts` is in order.
    is_by_slice: bool,
    activation: Option<Value>,
}

impl Found {
    fn reason(&self) -> String {
        let hosts = self.hosts.len();
        match (self.owner, self.shard) {
            (None, _) => "No member accepts this kind: its hosts are leaving.".into(),
            _ if self.is_stateless => {
                "The kind is a stateless worker, so each host serves its own calls.".into()
            }
            (_, Some(shard)) if self.is_by_slice => format!(
                "The kind is strict, and the key is in shard {shard}. Among {hosts} hosts, the \
                 owner has the shard's slice of events, and needs a lease to run it."
            ),
            (_, None) if self.is_by_slice => format!(
                "Among the {hosts} hosts of this kind, the owner has the key's slice of events. If \
                 it leaves or fails, the others divide its slices."
            ),
            (_, Some(shard)) => format!(
                "The kind is strict, and the key is in shard {shard}. The owner ranks first among \
                 {hosts} hosts by the shard's rendezvous hash, and needs a lease to run it."
            ),
            (_, None) => format!(
                "The owner ranks first among the {hosts} hosts of this kind by the key's rendezvous \
                 hash. If it leaves or fails, the next host takes over."
            ),
        }
    }
}

pub(super) fn locate(state: &State, kind: &str, key: &str) -> Value {
    json!(
        match state.grains.get().map(|grains| grains.locate(kind, key)) {
            None | Some(Located::UnknownKind) => View::UnknownKind,
            Some(Located::InvalidKey) => View::InvalidKey,
            Some(Located::Found(found, activation)) => View::Found(Found {
                path: found.path.to_string(),
                owner: found.owner,
                hosts: found.hosts,
                shard: found.shard,
                is_stateless: found.is_stateless,
                is_by_slice: found.is_by_slice,
                activation: activation.as_ref().map(tree::describe),
            }),
        }
    )
}

pub(super) async fn explain(state: &Arc<State>, kind: String, key: String) -> ApiResult<Value> {
    let me = state.cluster()?.local_node();
    let mut members = peers::members(state)?;
    // The first view is reported, so prefer this node's own.
    members.sort_by_key(|member| member.node != me);
    let query = Query::Locate {
        kind: kind.clone(),
        key: key.clone(),
    };
    let (results, missing) = peers::gather(state, &members, &query).await;
    let mut views = Vec::new();
    let mut active = Vec::new();
    let mut is_hosted = false;
    for (member, result) in results {
        match serde_json::from_value(result).map_err(ApiError::internal)? {
            View::UnknownKind => {}
            View::InvalidKey => is_hosted = true,
            View::Found(mut found) => {
                active.extend(
                    found
                        .activation
                        .take()
                        .map(|row| peers::of_member(member, row)),
                );
                views.push(found);
            }
        }
    }
    let Some(view) = views.first() else {
        return Err(if is_hosted {
            ApiError::invalid(format!(
                "{key:?} is not a key of {kind}; separate fields with `/`, and implement \
                 `GrainKey::parse_key` for a custom key type"
            ))
        } else {
            ApiError::not_found(format!("no member that responded hosts the kind {kind:?}"))
        });
    };
    let named = |node: &NodeId| match members.iter().find(|member| member.node == *node) {
        Some(member) => peers::of_member(member, json!({})),
        None => json!({ "node": node.addr, "address": node.addr }),
    };
    let owner = json!(view.owner.map(|owner| owner.addr));
    let mut reason = view.reason();
    if !view.is_stateless && active.iter().any(|row| row.get("address") != Some(&owner)) {
        reason += " The grain is still active on a previous owner, which is handing it off.";
    }
    Ok(json!({
        "path": view.path,
        "owner": view.owner.as_ref().map(named),
        "reason": reason,
        "hosts": view.hosts.iter().map(named).collect::<Vec<_>>(),
        "shard": view.shard,
        "is_stateless": view.is_stateless,
        "has_stored_state": has_stored_state(state, &kind),
        "is_agreed": view.is_stateless || views.iter().all(|other| other.owner == view.owner),
        "activations": active,
        "missing": missing,
    }))
}

/// Returns whether this node's routes for stored data can show the grains of a kind.
fn has_stored_state(state: &State, kind: &str) -> bool {
    cfg_select! {
        feature = "persistence" => {
            let hosted = state.grains.get().map(|grains| grains.hosted_stored_kinds());
            hosted.is_some_and(|hosted| hosted.iter().any(|stored| stored.types.name() == kind))
        }
        _ => {
            let _ = (state, kind);
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Found, NodeId};

    #[test]
    fn reason_names_the_slice_only_if_the_kind_is_placed_by_slice() {
        let owner = NodeId {
            addr: ([127, 0, 0, 1], 1).into(),
            incarnation: 1,
        };
        let mut found = Found {
            path: "a".to_owned(),
            owner: Some(owner),
            hosts: vec![owner],
            shard: None,
            is_stateless: false,
            is_by_slice: false,
            activation: None,
        };
        assert!(found.reason().contains("rendezvous"));
        found.is_by_slice = true;
        for shard in [None, Some(7)] {
            found.shard = shard;
            assert!(found.reason().contains("slice of events"));
        }
    }
}
