//! Membership startup, shared by `ClusterBuilder` and the tests.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot, watch};

use crate::base::{limits, time};
use crate::cluster::call_policy::PolicyCheck;
use crate::cluster::contacts::{Contacts, Remembered};
use crate::cluster::discovery::{Discovered, Provider, Registration};
use crate::cluster::driver::{Command, Driver};
use crate::cluster::error::JoinError;
use crate::cluster::gossip::{Agent, AgentConfig, Carrier, Wire};
use crate::cluster::lag::LagMeter;
use crate::cluster::member::Metadata;
use crate::cluster::membership::Membership;
use crate::cluster::proto::{Crashes, Detection, Join, Monitor, View};
use crate::dispatch::task;
use crate::remote::NodeId;

/// The number of gossip intervals for which a founder looks for an existing cluster, and a joining
/// node waits for a heartbeat from a discovered node.
const SETTLE_INTERVALS: u32 = 5;

/// A gap between ticks of more than this many gossip intervals means that this process was paused.
const PAUSE_INTERVALS: u32 = 5;

/// Notices waiting for the driver; more are dropped and repeated by their senders.
const NOTICES: usize = 256;

/// Commands waiting for the driver.
const COMMANDS: usize = 16;

/// The membership configuration.
#[derive(Debug, Clone)]
pub(super) struct Settings {
    pub(super) name: Option<String>,
    pub(super) gossip_interval: Duration,
    pub(super) suspect_after: Duration,
    pub(super) down_after: Duration,
    pub(super) fast_crash_detection: bool,
    pub(super) join_timeout: Duration,
    /// The port is fixed, so a running cluster may have this address as its seed.
    pub(super) may_be_seed: bool,
    pub(super) discovery: Option<Provider>,
    /// The number of seeds, for `discovery` to resolve.
    pub(super) seed_count: usize,
    pub(super) expected_size: Option<usize>,
    pub(super) metadata: Metadata,
    pub(super) policy_check: PolicyCheck,
    pub(super) remembered: Remembered,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            name: None,
            gossip_interval: limits::GOSSIP_INTERVAL,
            suspect_after: limits::SUSPECT_AFTER,
            down_after: limits::DOWN_AFTER,
            fast_crash_detection: true,
            join_timeout: limits::JOIN_DEADLINE,
            may_be_seed: false,
            discovery: None,
            seed_count: 0,
            expected_size: None,
            metadata: Arc::default(),
            policy_check: PolicyCheck::default(),
            remembered: Remembered::default(),
        }
    }
}

/// How a node reaches the others.
pub(super) struct Link {
    pub(super) me: NodeId,
    pub(super) cluster_id: String,
    pub(super) carrier: Arc<dyn Carrier>,
    pub(super) inbound: flume::Receiver<(SocketAddr, Bytes)>,
}

/// A membership whose driver runs as long as the commands' sender lives.
#[derive(Debug)]
pub(super) struct Running {
    pub(super) membership: Arc<Membership>,
    pub(super) commands: mpsc::Sender<Command>,
    pub(super) max_pause: Duration,
    /// Ends once the driver has ended and the node is deregistered.
    pub(super) discovery: Option<task::JoinHandle<()>>,
}

impl Settings {
    pub(super) fn join(&self) -> Join {
        let redial = if self.may_be_seed {
            4 * limits::REMOTE_REDIAL
        } else {
            Duration::ZERO
        };
        Join {
            founder: false,
            alone: self.discovery.is_none() && self.remembered.size <= 1 && !self.may_be_seed,
            founding_wait: self
                .gossip_interval
                .saturating_mul(SETTLE_INTERVALS)
                .max(redial)
                .min(self.join_timeout),
            settle: self.gossip_interval.saturating_mul(SETTLE_INTERVALS),
            deadline: self.join_timeout,
        }
    }

    pub(super) fn detection(&self) -> Detection {
        Detection {
            suspect_after: self.suspect_after,
            down_after: self.down_after.max(self.suspect_after),
            gossip_interval: self.gossip_interval,
            pause_limit: self.gossip_interval.saturating_mul(PAUSE_INTERVALS),
        }
    }

    fn name(&self, me: SocketAddr) -> Result<Arc<str>, JoinError> {
        let name = self.name.clone().unwrap_or_else(|| me.to_string());
        let bytes = name.len();
        let limit = limits::NODE_NAME_BYTES_MAX;
        if bytes > limit {
            Err(JoinError::NameTooLong { bytes, limit })
        } else {
            Ok(name.into())
        }
    }
}

/// Starts gossip and waits until this node is a member.
///
/// Dropping the future cancels the join.
pub(super) async fn launch(settings: Settings, link: Link) -> Result<Running, JoinError> {
    let Link {
        me,
        cluster_id,
        carrier,
        inbound,
    } = link;
    let name = settings.name(me.addr)?;
    let join = settings.join();
    let detection = settings.detection();
    let (notices, noticed) = mpsc::channel(NOTICES);
    let (commands, commanded) = mpsc::channel(COMMANDS);
    let (joined, outcome) = oneshot::channel();
    let wire = Wire::new(carrier, inbound, notices);
    let (found, discovered) = watch::channel(Discovered::default());
    let local = Registration::new(&cluster_id, me.addr);
    let discovery = settings
        .discovery
        .clone()
        .map(|provider| task::spawn(provider.run(local, found)));
    let contacts = Contacts::new(me.addr, settings.clone(), discovered);
    let agent = AgentConfig {
        metadata: Arc::clone(&settings.metadata),
        me,
        name: Arc::clone(&name),
        cluster_id,
        gossip_interval: settings.gossip_interval,
    };
    let membership = Arc::new(Membership::new(me, Arc::clone(&name)));
    membership.size.store(contacts.size(), Ordering::Relaxed);
    let mut view = View::new(me, name, detection);
    view.metadata = settings.metadata;
    let driver = Driver {
        agent: Agent::start(agent, wire.clone()).await,
        wire,
        view,
        monitor: Monitor::new(me, &detection),
        crashes: Crashes::new(detection),
        ignores_refusals: !settings.fast_crash_detection,
        lag: LagMeter::start(),
        membership: Arc::clone(&membership),
        commands: commanded,
        notices: noticed,
        tick: settings.gossip_interval / 2,
        began: time::now(),
        contacts,
        policy_check: settings.policy_check,
    };
    task::spawn(driver.run(join, joined));
    outcome.await.unwrap_or(Err(JoinError::ShutDown))?;
    Ok(Running {
        membership,
        commands,
        max_pause: detection.max_pause(),
        discovery,
    })
}
