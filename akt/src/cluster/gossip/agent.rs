//! A chitchat instance that publishes this node's state and collects the state of the others.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use chitchat::{
    Chitchat, ChitchatConfig, ChitchatHandle, ChitchatId, FailureDetectorConfig, NodeState,
    spawn_chitchat,
};
use futures_util::FutureExt;
use tracing::{debug, warn};

use super::Wire;
use crate::base::is_simulated;
use crate::base::{limits, time};
use crate::cluster::member::Metadata;
use crate::cluster::proto::{Founding, Health, Heartbeat, Observation, Phase};
use crate::remote::NodeId;

/// The prefix of metadata keys.
const KEY_METADATA: &str = "m:";
/// Key of the node's [`Phase`].
const KEY_PHASE: &str = "phase";
/// Key of the node's incarnation: chitchat's generation may grow faster when gossip had to be
/// restarted.
const KEY_INCARNATION: &str = "incarnation";
/// Key of the node's [`Founding`]: `true` or `false`, and absent while it is unknown.
const KEY_MAY_FOUND: &str = "may_found";
/// Key of the node's [`Health`].
const KEY_HEALTH: &str = "health";

/// chitchat's suspicion threshold, in mean heartbeat intervals. It affects only the choice of
/// gossip partners.
const PHI: f64 = 8.0;
/// The number of heartbeat intervals that chitchat samples.
const SAMPLES: usize = 8;
/// chitchat's initial heartbeat estimate, in gossip intervals. With [`PHI`] and [`SAMPLES`], it
/// considers a node dead after about eighteen missed intervals.
const FIRST_GAP: u32 = 5;

/// The gossip agent's configuration.
#[derive(Debug, Clone)]
pub(in crate::cluster) struct AgentConfig {
    pub(in crate::cluster) me: NodeId,
    pub(in crate::cluster) name: Arc<str>,
    pub(in crate::cluster) metadata: Metadata,
    pub(in crate::cluster) cluster_id: String,
    pub(in crate::cluster) gossip_interval: Duration,
}

/// The parsed metadata of other nodes, which never changes.
type Known = BTreeMap<ChitchatId, Metadata>;

/// A running chitchat.
pub(in crate::cluster) struct Agent {
    config: AgentConfig,
    wire: Wire,
    phase: Phase,
    health: Health,
    generation: u64,
    metadata: Known,
    handle: Option<ChitchatHandle>,
}

impl Agent {
    /// Starts to gossip as a node that is [`Phase::Joining`].
    pub(in crate::cluster) async fn start(config: AgentConfig, wire: Wire) -> Self {
        let mut agent = Self {
            config,
            wire,
            phase: Phase::Joining,
            health: Health::default(),
            generation: 0,
            metadata: Known::new(),
            handle: None,
        };
        agent.spawn().await;
        agent
    }

    /// Publishes this node's phase.
    pub(in crate::cluster) async fn set_phase(&mut self, phase: Phase) {
        self.phase = phase;
        if let Some(handle) = &self.handle {
            handle
                .with_chitchat(|chitchat| {
                    put(chitchat.self_node_state(), KEY_PHASE, phase.as_str())
                })
                .await;
        }
    }

    /// Publishes whether this node may found a cluster. Repeating a value sends nothing.
    pub(in crate::cluster) async fn set_may_found(&self, may_found: bool) {
        if let Some(handle) = &self.handle {
            let value = may_found.to_string();
            handle
                .with_chitchat(|chitchat| put(chitchat.self_node_state(), KEY_MAY_FOUND, &value))
                .await;
        }
    }

    /// Publishes this node's health, if it has changed.
    pub(in crate::cluster) async fn set_health(&mut self, health: &Health) {
        if self.health == *health {
            return;
        }
        self.health = health.clone();
        if let Some(handle) = &self.handle {
            let value = health.to_string();
            handle
                .with_chitchat(|chitchat| put(chitchat.self_node_state(), KEY_HEALTH, &value))
                .await;
        }
    }

    /// Starts a round with `addr` now instead of waiting for the next one.
    pub(in crate::cluster) fn gossip_with(&self, addr: SocketAddr) {
        if let Some(handle) = &self.handle {
            self.wire.rounds.lock().requested.push_back(addr);
            // An error means that the loop has stopped; `observe` restarts it.
            let _ = handle.gossip(addr);
        }
    }

    /// Limits each round to one partner while `is_quiet`.
    pub(in crate::cluster) fn set_quiet(&self, is_quiet: bool) {
        self.wire.rounds.lock().is_quiet = is_quiet;
    }

    /// Returns the gossiped state of the other nodes. Restarts gossip if it stopped unexpectedly.
    pub(in crate::cluster) async fn observe(&mut self) -> Vec<Observation> {
        self.revive().await;
        let Some(handle) = &self.handle else {
            return Vec::new();
        };
        let me = self.config.me.addr;
        let guard = &self.wire.guard;
        handle
            .with_chitchat(|chitchat| {
                guard.observed(chitchat.self_chitchat_id(), chitchat.node_states());
                observations(chitchat, me, &mut self.metadata)
            })
            .await
    }

    /// Ends gossip.
    pub(in crate::cluster) fn stop(&mut self) {
        if let Some(handle) = self.handle.take() {
            handle.abort();
        }
    }

    async fn spawn(&mut self) {
        let config = &self.config;
        self.wire.rounds.lock().requested.clear();
        // The generation must strictly increase, or peers ignore the restarted heartbeat counter.
        self.generation = time::unix_millis().max(self.generation + 1);
        let chitchat = ChitchatConfig {
            chitchat_id: ChitchatId::new(Arc::clone(&config.name), self.generation, config.me.addr),
            cluster_id: config.cluster_id.clone(),
            // chitchat's choice of partners cannot be seeded, so in a simulation the driver makes it.
            gossip_interval: if is_simulated() {
                limits::DEAD_NODE_GRACE
            } else {
                config.gossip_interval
            },
            listen_addr: config.me.addr,
            // The driver contacts the seeds, since they can change.
            seed_nodes: Vec::new(),
            failure_detector_config: FailureDetectorConfig {
                phi_threshold: PHI,
                sampling_window_size: SAMPLES,
                max_interval: limits::DOWN_AFTER,
                initial_interval: config.gossip_interval * FIRST_GAP,
                dead_node_grace_period: limits::DEAD_NODE_GRACE,
            },
            marked_for_deletion_grace_period: limits::DEAD_NODE_GRACE,
            catchup_callback: None,
            extra_liveness_predicate: None,
        };
        let said = vec![
            (KEY_HEALTH.to_owned(), self.health.to_string()),
            (KEY_PHASE.to_owned(), self.phase.as_str().to_owned()),
            (
                KEY_INCARNATION.to_owned(),
                config.me.incarnation.to_string(),
            ),
        ];
        self.wire
            .guard
            .observed(&chitchat.chitchat_id, &Default::default());
        // Keys arrive in the order they were set, so a node's metadata is complete before its phase.
        let metadata = config
            .metadata
            .iter()
            .map(|(key, value)| (format!("{KEY_METADATA}{key}"), value.clone()));
        match spawn_chitchat(chitchat, metadata.chain(said).collect(), &self.wire).await {
            Ok(handle) => self.handle = Some(handle),
            Err(error) => warn!(error = %error, "failed to start gossip"),
        }
        if is_simulated() {
            // Lets chitchat's first tick pass, which it would order at random with other events.
            time::sleep(Duration::from_millis(2)).await;
        }
    }

    /// Whether chitchat's loop has ended by itself.
    pub(super) fn has_ended(&self) -> bool {
        self.handle
            .as_ref()
            .is_none_or(|handle| handle.termination_watcher().now_or_never().is_some())
    }

    async fn revive(&mut self) {
        if self.has_ended() {
            warn!(node.addr = %self.config.me.addr, "gossip stopped unexpectedly; restarting");
            self.stop();
            self.spawn().await;
        }
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Sets a key in this node's state unless the value is too long. A value over 64 KiB would corrupt
/// the message, and one that fits in no message would block all later updates.
fn put(state: &mut NodeState, key: &str, value: &str) {
    if value.len() <= limits::GOSSIP_VALUE_BYTES_MAX {
        state.set(key, value);
    } else {
        warn!(key, bytes = value.len(), "value is too long for gossip");
    }
}

fn observations(chitchat: &Chitchat, me: SocketAddr, known: &mut Known) -> Vec<Observation> {
    if known.len() > chitchat.node_states().len() {
        known.clear();
    }
    let mut newest: BTreeMap<NodeId, Observation> = BTreeMap::new();
    for (id, state) in chitchat.node_states() {
        if id.gossip_advertise_addr == me {
            continue;
        }
        let Some(observation) = observation(id, state, known) else {
            debug!(node.addr = %id.gossip_advertise_addr, "node has not published its state yet");
            continue;
        };
        let known = newest
            .entry(observation.node)
            .or_insert_with(|| observation.clone());
        if observation.heartbeat > known.heartbeat {
            *known = observation;
        }
    }
    newest.into_values().collect()
}

/// Returns `None` while the state is incomplete. Gossip can deliver its keys in separate messages.
fn observation(id: &ChitchatId, state: &NodeState, known: &mut Known) -> Option<Observation> {
    let incarnation = state.get(KEY_INCARNATION)?.parse().ok()?;
    let phase = Phase::parse(state.get(KEY_PHASE)?)?;
    let health = Health::parse(state.get(KEY_HEALTH)?);
    Some(Observation {
        node: NodeId {
            addr: id.gossip_advertise_addr,
            incarnation,
        },
        name: Arc::clone(&id.node_id),
        metadata: Arc::clone(known.entry(id.clone()).or_insert_with(|| {
            let entries = state.key_values().filter_map(|(key, value)| {
                Some((key.strip_prefix(KEY_METADATA)?.to_owned(), value.to_owned()))
            });
            Arc::new(entries.collect())
        })),
        phase,
        founding: match state.get(KEY_MAY_FOUND) {
            Some("true") => Founding::Eligible,
            Some("false") => Founding::Ineligible,
            _ => Founding::Unknown,
        },
        health,
        heartbeat: Heartbeat {
            generation: id.generation_id,
            count: state.heartbeat().into(),
        },
    })
}
