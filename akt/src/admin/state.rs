//! The state that a node's admin tasks and requests share.

use std::collections::VecDeque;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};

use futures_core::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::Value;

use crate::admin::dead_letters::RecentDeadLetters;
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::query::Query;
use crate::admin::rankings::Rankings;
use crate::admin::samples::Samples;
use crate::admin::token::{DataTokens, Token};
use crate::base::thread_safe::thread_safe;
use crate::cluster::{Cluster, MemberEvent};
use crate::dispatch::task;
use crate::grain::{Grains, NotReady};
use crate::system::ActorSystem;
use crate::telemetry::Metrics;

/// Extracts the state in a route.
pub(super) type Shared = axum::extract::State<Arc<State>>;

/// Events and their Unix times in milliseconds, the newest first.
pub(super) type MemberLog = VecDeque<(u64, MemberEvent)>;

pub(super) type QueryHandler = fn(Arc<State>, Query) -> BoxFuture<'static, ApiResult<Value>>;

pub(super) struct State {
    pub(super) system: ActorSystem,
    pub(super) token: Token,
    pub(super) data_tokens: DataTokens,
    pub(super) metrics: Metrics,
    /// Set once the node has joined.
    pub(super) cluster: OnceLock<Cluster>,
    /// Set once the node has started.
    pub(super) grains: OnceLock<Grains>,
    pub(super) samples: Mutex<Samples>,
    pub(super) member_log: Mutex<MemberLog>,
    pub(super) dead_letters: RecentDeadLetters,
    pub(super) rankings: Rankings,
    /// The requests to drain this node that are being checked or were accepted.
    pub(super) drains: AtomicUsize,
    /// Handles the queries that this node sends to itself. It is a field because the handler reads
    /// the tables, which send queries.
    pub(super) handle_query: QueryHandler,
}

thread_safe! {
    State {
        system, token, data_tokens, metrics, cluster, grains, samples, member_log, dead_letters,
        rankings, drains, handle_query,
    }
}

pub(super) struct Unready {
    /// As the members table shows it.
    pub(super) status: &'static str,
    pub(super) explanation: String,
    pub(super) is_draining: bool,
}

impl State {
    pub(super) fn new(
        system: &ActorSystem,
        token: Token,
        data_tokens: DataTokens,
        handle_query: QueryHandler,
    ) -> Self {
        Self {
            system: system.clone(),
            token,
            data_tokens,
            metrics: Metrics::of(system),
            cluster: OnceLock::new(),
            grains: OnceLock::new(),
            samples: Mutex::default(),
            member_log: Mutex::default(),
            dead_letters: RecentDeadLetters::new(system),
            rankings: Rankings::default(),
            drains: AtomicUsize::new(0),
            handle_query,
        }
    }

    pub(super) fn cluster(&self) -> ApiResult<&Cluster> {
        let joining = || ApiError::unavailable("the node has not joined its cluster yet");
        self.cluster.get().ok_or_else(joining)
    }

    /// Like [`cluster`](Self::cluster), but fails once this node has left and its view is outdated.
    pub(super) fn current_cluster(&self) -> ApiResult<&Cluster> {
        let cluster = self.cluster()?;
        if cluster
            .members()
            .iter()
            .any(|member| member.node == cluster.local_node())
        {
            Ok(cluster)
        } else {
            Err(ApiError::unavailable(
                "this node has left the cluster; use a member's admin server",
            ))
        }
    }

    /// Returns why the node should get no traffic, or `None` if it is ready.
    pub(super) fn unready(&self) -> Option<Unready> {
        let reason = match self.grains.get() {
            Some(grains) => grains.readiness().err()?,
            None if self.system.is_shutting_down()
                || self.cluster.get().is_some_and(Cluster::is_leaving) =>
            {
                NotReady::Draining
            }
            None => {
                return Some(Unready {
                    status: "starting",
                    explanation: "starting".to_owned(),
                    is_draining: false,
                });
            }
        };
        Some(Unready {
            status: reason.label(),
            explanation: reason.to_string(),
            is_draining: matches!(reason, NotReady::Draining),
        })
    }

    /// Runs `work` on the blocking pool, so that it does not occupy a thread that runs actors.
    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> ApiResult<T> {
        let work = task::spawn_blocking_on(self.system.runtime(), work);
        work.await.map_err(ApiError::internal)
    }
}
