//! Replicates the shared keys with other datacenters.
//!
//! A node has one session with a gateway in each. The gateway only replies: each request carries a
//! chunk, and each response the next chunk in the other direction. Nothing is queued without a
//! session, because anti-entropy repairs what was missed.

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, oneshot};

use crate::actor::meter::Measure;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::service::bridge::Bridge;
use crate::crdt::driver::Driver;
use crate::crdt::error::CrdtError;
use crate::crdt::proto::foreign::Foreign;
use crate::crdt::proto::replica::{Operation, Replica};
use crate::crdt::proto::roster::Consistency;
use crate::crdt::proto::state::{EMPTY, State};
use crate::crdt::proto::store::Store;
use crate::remote::{NodeId, Permissions, Remote, Request};
use crate::wire::stable_id;

const LANE: u64 = stable_id(Exchange::NAME);

/// How long a gateway keeps the channel of a node that sends nothing.
const CALLER_IDLE: Duration = Duration::from_secs(60);

/// How often the initial load checks whether its round has ended.
const LOAD_POLL: Duration = Duration::from_millis(5);

#[derive(Default, Serialize, Deserialize)]
struct Exchange {
    chunk: Bytes,
}

#[derive(Serialize, Deserialize)]
struct Exchanged {
    gateway: NodeId,
    chunk: Bytes,
    has_more: bool,
}

impl Request for Exchange {
    const NAME: &'static str = "akt.crdt.exchange";
    const REQUIRES: Permissions = Permissions::REPLICATE;
    type Response = Exchanged;

    fn key(&self) -> u64 {
        LANE
    }
}

/// Asks a gateway to read or write its state of a key at a level within its datacenter.
#[derive(Serialize, Deserialize)]
struct Reach {
    gateway: NodeId,
    name: String,
    is_write: bool,
    level: Consistency,
}

impl Request for Reach {
    const NAME: &'static str = "akt.crdt.reach";
    const REQUIRES: Permissions = Permissions::REPLICATE;
    type Response = bool;
}

/// The locks in here are taken after the driver's.
#[derive(Default)]
pub(super) struct Bridges {
    outgoing: Vec<Outgoing>,
    /// The nodes whose gateway this node is, and when each last called.
    callers: Mutex<BTreeMap<NodeId, (Foreign, time::Instant)>>,
}

struct Outgoing {
    bridge: Bridge,
    session: Mutex<Option<Session>>,
    ready: Notify,
    /// Set after the initial load. Periodic rounds wait for it, so that its end can be detected.
    is_loaded: AtomicBool,
}

struct Session {
    gateway: NodeId,
    foreign: Foreign,
    waiters: BTreeMap<u64, oneshot::Sender<()>>,
    is_in_flight: bool,
    /// Whether the gateway has more chunks queued.
    has_more: bool,
    /// The bytes exchanged in the current round of the initial load, once one has begun.
    round_bytes: Option<usize>,
}

impl Session {
    fn is_idle(&self) -> bool {
        self.foreign.is_empty() && !self.is_in_flight
    }

    /// Starts the next round of the initial load if one is needed. Returns `true` once it is done.
    ///
    /// The gateway only replies, and nothing can be updated yet, so an idle session has finished
    /// its round. A round that may have filled a queue has lost messages, and is repeated.
    fn load(&mut self, store: &Store) -> bool {
        if !self.is_idle() || self.has_more {
            return false;
        }
        if self
            .round_bytes
            .is_some_and(|bytes| bytes < limits::CRDT_QUEUE_BYTES)
        {
            return true;
        }
        self.round_bytes = Some(0);
        self.foreign.repair(store);
        false
    }
}

impl Outgoing {
    /// Runs `step` on the session if there is one, and then sends what it has queued.
    fn with<R>(&self, step: impl FnOnce(&mut Session) -> R) -> Option<R> {
        let result = self.session.lock().as_mut().map(step);
        self.ready.notify_one();
        result
    }

    /// Returns the next chunk, which is empty if it only asks for the gateway's.
    fn poll_chunk(&self) -> Option<Vec<u8>> {
        let mut session = self.session.lock();
        let session = session.as_mut()?;
        let chunk = session
            .foreign
            .poll_chunk()
            .or(session.has_more.then(Vec::new));
        session.is_in_flight = chunk.is_some();
        chunk
    }
}

impl Bridges {
    pub(super) fn new(bridges: Vec<Bridge>) -> Self {
        let outgoing = bridges.into_iter().map(|bridge| Outgoing {
            bridge,
            session: Mutex::default(),
            ready: Notify::new(),
            is_loaded: AtomicBool::new(false),
        });
        Self {
            outgoing: outgoing.collect(),
            ..Self::default()
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.outgoing.iter().all(|outgoing| {
            outgoing
                .session
                .lock()
                .as_ref()
                .is_none_or(Session::is_idle)
        })
    }

    /// Sends an update that was made on this node.
    pub(super) fn update(&self, replica: &Replica, name: &str, delta: &State) {
        if replica.store.is_shared(name) && *delta != EMPTY {
            for outgoing in &self.outgoing {
                outgoing.with(|session| session.foreign.update(name, delta));
            }
        }
    }

    /// The replicas take turns at random, so that a datacenter runs about one round per interval.
    pub(super) fn tick(&self, replica: &Replica, random: impl Fn() -> u64) {
        self.callers
            .lock()
            .retain(|_, (_, called)| called.elapsed() < CALLER_IDLE);
        let replicas = replica.roster.connected().len() as u64 + 1;
        for outgoing in &self.outgoing {
            outgoing.with(|session| {
                session.waiters.retain(|_, waiter| !waiter.is_closed());
                if replica.cache.is_none()
                    && outgoing.is_loaded.load(Ordering::Relaxed)
                    && !session.has_more
                    && random().is_multiple_of(replicas)
                {
                    session.foreign.repair(&replica.store);
                }
            });
        }
    }
}

impl Driver {
    /// Serves as a gateway unless this node is a client, and runs the sessions. Never completes.
    pub(super) async fn run_bridges(self: &Arc<Self>) {
        if let Some(remote) = self
            .cluster
            .remote()
            .filter(|_| !self.bridges.outgoing.is_empty())
        {
            if !self.is_client {
                let exchanging = Arc::clone(self);
                let reaching = Arc::clone(self);
                remote.handle(move |from, Exchange { chunk }| {
                    ready(exchanging.serve_exchange(from, &chunk))
                });
                remote.handle(move |_, request: Reach| Arc::clone(&reaching).serve_reach(request));
            }
            let mut sessions = Vec::new();
            for outgoing in &self.bridges.outgoing {
                sessions.push(self.run_sessions(remote, outgoing));
            }
            join_all(sessions).await;
        }
        std::future::pending().await
    }

    /// Loads the shared keys of the datacenters that are reachable and run a replicator.
    pub(super) async fn load_from_datacenters(&self) {
        let Some(remote) = self.cluster.remote().filter(|_| !self.is_client) else {
            return;
        };
        let mut loads = Vec::new();
        for outgoing in &self.bridges.outgoing {
            loads.push(async move {
                let load = self.load_from(remote, outgoing);
                if time::within(limits::SERVICE_START_TIMEOUT, load)
                    .await
                    .is_none()
                {
                    let datacenter = &*outgoing.bridge.datacenter;
                    tracing::warn!(
                        datacenter,
                        "initial replication timed out; continuing in the background"
                    );
                }
                outgoing.is_loaded.store(true, Ordering::Relaxed);
            });
        }
        join_all(loads).await;
    }

    async fn load_from(&self, remote: &Remote, outgoing: &Outgoing) {
        let probe = Exchange::default();
        loop {
            match self.with(|core| outgoing.with(|session| session.load(&core.replica.store))) {
                Some(true) => return,
                Some(false) => {}
                // No round is running, so the probe's reply cannot take a chunk from the session.
                None if !outgoing.bridge.responds(remote, &probe).await => return,
                None => {}
            }
            time::sleep(LOAD_POLL).await;
        }
    }

    fn serve_exchange(&self, from: NodeId, chunk: &[u8]) -> Exchanged {
        let system = self.cluster.system();
        system.count(Measure::CRDT_BYTES_RECEIVED, "", chunk.len());
        self.with(|core| {
            let mut callers = self.bridges.callers.lock();
            let new = || (Foreign::new(system.random()), time::now());
            let (foreign, called) = callers.entry(from).or_insert_with(new);
            *called = time::now();
            foreign.receive(&mut core.replica, chunk, self.now());
            let chunk = foreign.poll_chunk().unwrap_or_default();
            core.replica.roster.bytes_sent += chunk.len() as u64;
            Exchanged {
                gateway: self.cluster.local_node(),
                chunk: chunk.into(),
                has_more: !foreign.is_empty(),
            }
        })
    }

    async fn serve_reach(self: Arc<Self>, request: Reach) -> bool {
        let Reach {
            gateway,
            name,
            is_write,
            level,
        } = request;
        let is_admitted =
            self.with(|core| core.admit(level).is_ok() && core.replica.store.is_shared(&name));
        let operation = if is_write {
            Operation::Write(name, level)
        } else {
            Operation::Read(name, level)
        };
        is_admitted
            && gateway == self.cluster.local_node()
            && self.request(operation, self.timeout).await.is_ok()
    }

    async fn run_sessions(&self, remote: &Remote, outgoing: &Outgoing) {
        loop {
            let (_, Exchanged { gateway, .. }) =
                outgoing.bridge.connect(remote, &Exchange::default()).await;
            *outgoing.session.lock() = Some(Session {
                gateway,
                foreign: Foreign::new(self.cluster.system().random()),
                waiters: BTreeMap::new(),
                is_in_flight: false,
                has_more: false,
                round_bytes: None,
            });
            while self.exchange(remote, outgoing, gateway).await.is_some() {}
            *outgoing.session.lock() = None;
            time::sleep(limits::SERVICE_RETRY).await;
        }
    }

    /// Waits for a chunk and exchanges it. Returns `None` if the gateway is lost.
    async fn exchange(&self, remote: &Remote, outgoing: &Outgoing, gateway: NodeId) -> Option<()> {
        let chunk = loop {
            match outgoing.poll_chunk() {
                Some(chunk) => break Bytes::from(chunk),
                None => outgoing.ready.notified().await,
            }
        };
        remote.wait_for_capacity(gateway.addr, LANE).await;
        let sent = outgoing
            .bridge
            .reaches(gateway.addr)
            .then_some(chunk.len())?;
        let reply = remote.request(gateway.addr, &Exchange { chunk }).await;
        let reply = reply.ok().filter(|reply| reply.gateway == gateway)?;
        self.cluster
            .system()
            .count(Measure::CRDT_BYTES_RECEIVED, "", reply.chunk.len());
        self.with(|core| {
            core.replica.roster.bytes_sent += sent as u64;
            outgoing.with(|session| {
                session.has_more = reply.has_more;
                if let Some(bytes) = &mut session.round_bytes {
                    *bytes = bytes.saturating_add(sent + reply.chunk.len());
                }
                for request in session
                    .foreign
                    .receive(&mut core.replica, &reply.chunk, self.now())
                {
                    // The caller may have stopped waiting.
                    let _ = session
                        .waiters
                        .remove(&request)
                        .map(|waiter| waiter.send(()));
                }
            })
        })
    }

    /// Waits until the level is reached in the other datacenters, if it concerns them.
    pub(super) async fn reach_others(
        &self,
        name: &str,
        is_write: bool,
        level: Consistency,
    ) -> Result<(), CrdtError> {
        if !level.crosses_datacenters() || !self.with(|core| core.replica.store.is_shared(name)) {
            return Ok(());
        }
        let mut attempts = Vec::new();
        for outgoing in &self.bridges.outgoing {
            attempts.push(async move {
                let retry = async {
                    while self
                        .reach_one(outgoing, name, is_write, level)
                        .await
                        .is_none()
                    {
                        time::sleep(limits::SERVICE_RETRY).await;
                    }
                };
                let reached = time::within(self.timeout, retry).await;
                reached.ok_or_else(|| {
                    CrdtError::DatacenterNotReached(outgoing.bridge.datacenter.to_string())
                })
            });
        }
        join_all(attempts).await.into_iter().collect()
    }

    async fn reach_one(
        &self,
        outgoing: &Outgoing,
        name: &str,
        is_write: bool,
        level: Consistency,
    ) -> Option<()> {
        let remote = self.cluster.remote()?;
        let gateway = outgoing.with(|session| session.gateway)?;
        let transfer = async {
            let (waiter, done) = oneshot::channel();
            let id = self.cluster.system().random();
            self.with(|core| {
                outgoing.with(|session| {
                    if session.gateway == gateway {
                        session.waiters.insert(id, waiter);
                        let start = if is_write {
                            Foreign::write
                        } else {
                            Foreign::read
                        };
                        start(&mut session.foreign, &core.replica.store, name, id);
                    }
                })
            });
            done.await.ok()
        };
        let reach = async {
            // The gateway is a replica itself.
            if matches!(level, Consistency::EachAtLeast(..=1)) {
                return Some(());
            }
            let request = Reach {
                gateway,
                name: name.to_owned(),
                is_write,
                level,
            };
            let reached = remote.request(gateway.addr, &request).await;
            if !matches!(reached, Ok(true)) {
                // Only an exchange ends the session with a gateway that has crashed or restarted.
                outgoing.with(|session| session.has_more = true);
            }
            reached.ok()?.then_some(())
        };
        if is_write {
            transfer.await?;
            reach.await
        } else {
            reach.await?;
            transfer.await
        }
    }
}
