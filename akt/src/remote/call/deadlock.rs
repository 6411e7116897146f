//! Deadlock detection across nodes, by edge chasing (Chandy, Misra and Haas, 1983).
//!
//! An actor's ask that stays pending sends a probe to its callee's node, which passes it along the
//! remote asks that block the callee. A probe follows only older asks, so only the newest ask of a
//! cycle finds itself, and fails.
//!
//! A probe's response is ordered behind the reply to the ask that it follows. If that ask is still
//! pending afterwards, its edge existed while the rest of the cycle was observed.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::actor::cell::deadlock::remote::{attach, exits};
use crate::actor::{AskFault, PendingReply};
use crate::base::{limits, time};
use crate::dispatch::task;
use crate::remote::Remote;
use crate::remote::authorize::Permissions;
use crate::remote::call::caller::Caller;
use crate::remote::call::outbound::Target;
use crate::remote::call::service::Request;
use crate::remote::core::Core;
use crate::remote::peer::Waiting;
use crate::remote::proto::frame::grain_lane;
use crate::wire::KindId;

/// The longest interval between the probes of one ask, in sweeps.
const MAX_INTERVAL: u32 = 16;

#[derive(Clone, Serialize, Deserialize)]
enum Callee {
    Actor(u64),
    Grain(KindId, Bytes),
}

/// Orders asks by the time they were sent, and then at random.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
struct Rank {
    sent_micros: u64,
    tiebreak: u64,
}

impl From<(u64, u64)> for Rank {
    fn from((sent_micros, tiebreak): (u64, u64)) -> Self {
        Self {
            sent_micros,
            tiebreak,
        }
    }
}

impl From<Rank> for (u64, u64) {
    fn from(rank: Rank) -> Self {
        (rank.sent_micros, rank.tiebreak)
    }
}

/// An actor's pending ask.
pub(crate) struct Tracked {
    callee: Callee,
    sent: u64,
    sweeps: u32,
    edge: Option<Arc<Edge>>,
}

/// Alive for as long as the ask is pending.
#[derive(Clone, Serialize, Deserialize)]
struct Edge {
    peer: SocketAddr,
    correlation: u64,
    callee: Callee,
    rank: Rank,
}

#[derive(Serialize, Deserialize)]
struct Probe {
    edge: Edge,
    is_reentrant: bool,
    /// The asks followed so far, from the one that started the search.
    visited: Vec<Rank>,
}

impl Request for Probe {
    const NAME: &'static str = "akt.deadlock.probe";
    const REQUIRES: Permissions = Permissions::CALL;
    /// The actors from the callee to the caller of the first ask.
    type Response = Option<Vec<String>>;

    fn key(&self) -> u64 {
        match &self.edge.callee {
            Callee::Actor(uid) => *uid,
            Callee::Grain(kind, key) => grain_lane(*kind, key),
        }
    }
}

/// The target of a pending ask on another node.
#[cfg(feature = "cluster")]
pub(crate) struct RemoteCallee {
    pub(crate) node: SocketAddr,
    /// The kind and the encoded key, if it is a grain.
    pub(crate) grain: Option<(KindId, Bytes)>,
}

#[cfg(feature = "cluster")]
impl RemoteCallee {
    /// Returns `None` once the ask has ended.
    pub(crate) fn of(ask: &crate::actor::cell::deadlock::remote::RemoteAsk) -> Option<Self> {
        let edge = ask.upgrade()?.downcast::<Edge>().ok()?;
        let grain = match &edge.callee {
            Callee::Actor(_) => None,
            Callee::Grain(kind, key) => Some((*kind, key.clone())),
        };
        Some(Self {
            node: edge.peer,
            grain,
        })
    }
}

impl Tracked {
    pub(super) fn new(target: Target<'_>) -> Self {
        let callee = match target {
            Target::Actor { uid, .. } => Callee::Actor(uid),
            Target::Grain { kind, key, .. } => Callee::Grain(kind, Bytes::copy_from_slice(key)),
        };
        Self {
            callee,
            sent: time::unix_micros(),
            sweeps: 0,
            edge: None,
        }
    }

    /// Called in every sweep of the pending asks.
    pub(in crate::remote) fn review(
        &mut self,
        core: &Arc<Core>,
        peer: SocketAddr,
        correlation: u64,
        reply: &dyn PendingReply,
    ) {
        self.sweeps += 1;
        if !self.sweeps.is_power_of_two() && !self.sweeps.is_multiple_of(MAX_INTERVAL) {
            return;
        }
        let edge = self.edge.get_or_insert_with(|| {
            Arc::new(Edge {
                peer,
                correlation,
                callee: self.callee.clone(),
                rank: Rank {
                    sent_micros: self.sent,
                    tiebreak: core.jitter(),
                },
            })
        });
        let Some(is_reentrant) =
            attach(Arc::downgrade(edge) as _, reply).filter(|_| self.sweeps > 1)
        else {
            return;
        };
        let probe = Probe {
            edge: Edge::clone(edge),
            is_reentrant,
            visited: vec![edge.rank],
        };
        let remote = Remote::of_core(Arc::clone(core));
        task::spawn(async move {
            if let Ok(Some(path)) = remote.request(peer, &probe).await
                && let Some(caller) = path.last()
                && let Some(Waiting::Actor(reply, _)) = remote.core.peer(peer).answered(correlation)
            {
                reply.complete(Err(AskFault::Deadlock(
                    format!("{caller} → {}", path.join(" → ")).into(),
                )));
            }
        });
    }
}

impl Remote {
    pub(in crate::remote) fn serve_probes(&self) {
        self.handle_with(follow);
    }
}

async fn follow(remote: Remote, caller: Arc<Caller>, probe: Probe) -> Option<Vec<String>> {
    let core = &remote.core;
    let correlation = probe.edge.correlation;
    let origin = *probe.visited.first()?;
    let callee = match &probe.edge.callee {
        Callee::Actor(uid) => core.export(*uid).filter(|actor| caller.may_see(actor))?,
        Callee::Grain(kind, key) => core.grain_handler()?.activation(*kind, key)?,
    };
    let search = || {
        exits(
            callee.clone(),
            probe.is_reentrant,
            caller.status(correlation).holder,
        )
    };
    for exit in search() {
        let Some(edge) = exit
            .ask
            .upgrade()
            .and_then(|ask| ask.downcast_ref::<Edge>().cloned())
        else {
            continue;
        };
        let mut path: Vec<_> = exit
            .path
            .iter()
            .map(|actor| format!("{actor} on {}", core.id.addr))
            .collect();
        if edge.rank != origin {
            if edge.rank > origin
                || probe.visited.contains(&edge.rank)
                || probe.visited.len() >= limits::REMOTE_DEADLOCK_DEPTH
            {
                continue;
            }
            let visited = [&probe.visited[..], &[edge.rank]].concat();
            let Ok(Some(rest)) = remote
                .request(
                    edge.peer,
                    &Probe {
                        edge,
                        is_reentrant: exit.is_reentrant,
                        visited,
                    },
                )
                .await
            else {
                continue;
            };
            path.extend(rest);
        }
        if exit.ask.strong_count() > 0 && search().iter().any(|again| again.ask.ptr_eq(&exit.ask)) {
            if probe.edge.rank == origin {
                caller.update(correlation, |status| {
                    status.is_withdrawn = true;
                    status.canceled = Some(time::now());
                });
            }
            return Some(path);
        }
    }
    None
}
