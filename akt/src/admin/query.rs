//! The queries that the admin services of members send to each other.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::admin::error::ApiResult;
use crate::admin::rows::Order;
use crate::admin::tree;
use crate::remote::Request;

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Query {
    Status,
    History {
        seconds: u64,
    },
    /// The first `limit` rows of the node's part of a table.
    Table {
        name: String,
        order: Order,
        limit: usize,
    },
    Actors(tree::Browse),
    Locate {
        kind: String,
        key: String,
    },
    Drain,
    /// Whether the node could take over the grains of another.
    IsStaying,
    /// The problems that the node has detected, by subject.
    Misconfigurations,
    /// Makes the node's replicator stop counting the replicas that are down.
    ForgetReplicas,
    /// The node's grains and tasks that make no progress.
    Stuck,
    /// Ends the activation of a grain, if it is stuck on the node.
    EndActivation {
        path: String,
    },
}

impl Request for Query {
    const NAME: &'static str = "akt.admin.query";
    type Response = ApiResult<Value>;

    /// Small queries use the control lane, so that a busy node is not reported as unreachable.
    fn key(&self) -> u64 {
        u64::from(!matches!(
            self,
            Self::Status | Self::Drain | Self::IsStaying
        ))
    }
}
