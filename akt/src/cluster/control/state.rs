//! The replicated state machine: sessions, the shard table, names and schedules.
//!
//! A session is one generation of a node's lease. Closing it frees everything that it holds.
//! These types are stored and sent as CBOR, so their field and variant names are part of the format.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::LeaseLength;
use super::ids::{Grain, SessionId, Shard, TermNumber};
use crate::actor::grant::Epoch;
use crate::base::limits;
use crate::remote::NodeId;
use crate::wire::KindId;

/// More epochs than a log can have granted beyond any copy of it.
pub(super) const EPOCH_GAP: u64 = 1 << 32;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Command {
    /// The first command of a log, with the entries that a recovery has saved.
    Init { base: Epoch, catalog: Catalog },
    /// Adds the entries of a second log, and continues above its epochs.
    Import { epoch: Epoch, catalog: Catalog },
    /// Opens a session, and closes the node's earlier ones.
    Open {
        node: NodeId,
        generation: u64,
        #[serde(default, skip_serializing_if = "LeaseLength::is_default")]
        lease: LeaseLength,
    },
    /// If `term` is set, the session has expired in the view of that term's leader.
    Close {
        session: SessionId,
        term: Option<TermNumber>,
    },
    /// Applied once, however often it is retried.
    Batch {
        session: SessionId,
        number: u64,
        ops: Vec<Op>,
    },
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Init { .. } => "init",
            Self::Import { .. } => "import",
            Self::Open { .. } => "open",
            Self::Close { .. } => "close",
            Self::Batch { .. } => "batch",
        })
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Op {
    Acquire(Shard),
    Release {
        shard: Shard,
        epoch: Epoch,
    },
    /// Locks one grain of a shard that no other session holds as a whole.
    AcquireGrain(Grain),
    /// Locks one grain of a shard that this session is about to release. The session does not wait
    /// for the outcome, so only the log may reject it.
    KeepGrain(Grain),
    ReleaseGrain(Grain),
    Register {
        name: String,
        spec: NameSpec,
    },
    /// Takes over a name that has no host.
    Adopt {
        name: String,
        spec: NameSpec,
    },
    /// Gives a name up, for another node to adopt if `relocates`.
    Vacate {
        name: String,
        epoch: Epoch,
        relocates: bool,
    },
    /// Removes a name that has no host.
    Forget(String),
    Schedule {
        name: String,
        job: Job,
        next: u64,
    },
    Unschedule(String),
    /// Claims the tick that is due at `due`.
    Tick {
        name: String,
        due: u64,
        next: u64,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Rejection {
    Conflict,
    /// The shard is free, except for grains that other sessions have locked.
    Split,
    Full,
    NoSession,
}

/// On success, the epoch of the change. For [`Command::Open`], that identifies the session.
pub(crate) type Outcome = Result<Epoch, Rejection>;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct NameSpec {
    pub(crate) kind: String,
    pub(crate) args: Bytes,
    pub(crate) role: Option<String>,
    pub(crate) is_relocatable: bool,
    /// The log entries of 0.1.3 and earlier lack this field, so no outcome may depend on it.
    #[serde(default)]
    pub(crate) placement: Placement,
}

/// Selects a node among the members that have registered an actor's kind and have its role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Placement {
    /// Each member in turn.
    #[default]
    RoundRobin,
    /// A random member.
    Random,
    /// This node. A relocation treats it like [`Node`](Self::Node).
    Local,
    /// The member with the fewest actors and grain activations.
    LeastLoad,
    /// The member that the actor's name hashes to.
    NameHash,
    /// This member. A relocation prefers a member at its address, and otherwise uses round-robin.
    Node(NodeId),
}

/// A call to a grain or named actor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Job {
    pub(crate) kind: KindId,
    pub(crate) key: Bytes,
    pub(crate) method: u32,
    pub(crate) body: Bytes,
    pub(crate) timing: Timing,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Timing {
    Every { millis: u64 },
    Cron { expression: String, zone: String },
}

/// The entries that outlive sessions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Catalog {
    pub(crate) names: BTreeMap<String, NameSpec>,
    /// Each with the Unix time of its next tick, in milliseconds.
    pub(crate) schedules: BTreeMap<String, (Job, u64)>,
}

impl NameSpec {
    /// Compares the fields that all replicas have.
    fn is_same_actor(&self, other: &Self) -> bool {
        self.kind == other.kind
            && self.args == other.args
            && self.role == other.role
            && self.is_relocatable == other.is_relocatable
    }

    pub(crate) fn bytes(&self) -> usize {
        self.kind.len() + self.args.len() + self.role.as_ref().map_or(0, String::len)
    }
}

impl Job {
    pub(crate) fn bytes(&self) -> usize {
        self.key.len() + self.body.len()
    }
}

impl Op {
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Register { name, spec } | Self::Adopt { name, spec } => name.len() + spec.bytes(),
            Self::Schedule { name, job, .. } => name.len() + job.bytes(),
            _ => 0,
        }
    }
}

impl Catalog {
    fn fits(&self, op: &Op, count: usize) -> bool {
        let names = self
            .names
            .iter()
            .map(|(name, spec)| name.len() + spec.bytes());
        let schedules = self
            .schedules
            .iter()
            .map(|(name, (job, _))| name.len() + job.bytes());
        count < limits::CONTROL_ENTRIES
            && names.chain(schedules).sum::<usize>() + op.bytes() <= limits::CONTROL_BYTES
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct SessionRecord {
    node: NodeId,
    generation: u64,
    #[serde(default, skip_serializing_if = "LeaseLength::is_default")]
    pub(super) lease: LeaseLength,
    last_batch: u64,
    outcomes: Vec<Outcome>,
}

/// The session that holds a shard or a name, and the epoch of its grant.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(from = "(SessionId, Epoch)", into = "(SessionId, Epoch)")]
struct Holder {
    session: SessionId,
    epoch: Epoch,
}

impl From<(SessionId, Epoch)> for Holder {
    fn from((session, epoch): (SessionId, Epoch)) -> Self {
        Self { session, epoch }
    }
}

impl From<Holder> for (SessionId, Epoch) {
    fn from(holder: Holder) -> Self {
        (holder.session, holder.epoch)
    }
}

/// The session that has locked a grain. It has several locks if keys have the same hash.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(from = "(SessionId, u32)", into = "(SessionId, u32)")]
struct GrainLocks {
    session: SessionId,
    count: u32,
}

impl From<(SessionId, u32)> for GrainLocks {
    fn from((session, count): (SessionId, u32)) -> Self {
        Self { session, count }
    }
}

impl From<GrainLocks> for (SessionId, u32) {
    fn from(locks: GrainLocks) -> Self {
        (locks.session, locks.count)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct State {
    /// Added to log indexes to form epochs, so that they increase from one log to the next.
    pub(super) base: Option<Epoch>,
    pub(super) sessions: BTreeMap<SessionId, SessionRecord>,
    shards: BTreeMap<Shard, Holder>,
    #[serde(default)]
    grains: BTreeMap<Grain, GrainLocks>,
    hosts: BTreeMap<String, Holder>,
    pub(crate) catalog: Catalog,
}

impl State {
    /// A session from before an import must end, so that its grants are replaced by higher epochs.
    pub(super) fn is_renewable(&self, session: SessionId) -> bool {
        self.sessions.contains_key(&session) && Some(session.0) >= self.base
    }

    pub(super) fn shortest_lease(&self) -> LeaseLength {
        let leases = self.sessions.values().map(|record| record.lease);
        leases.min().unwrap_or_default()
    }

    pub(crate) fn host(&self, name: &str) -> Option<NodeId> {
        Some(self.sessions.get(&self.hosts.get(name)?.session)?.node)
    }

    /// Returns the rejection of `op` if it acquires something that another session holds.
    pub(super) fn blocked(&self, session: SessionId, op: &Op) -> Option<Rejection> {
        let (shard, hashes, rejection) = match *op {
            Op::Acquire(shard) => (shard, 0..=u64::MAX, Rejection::Split),
            Op::AcquireGrain(Grain { shard, hash }) => (shard, hash..=hash, Rejection::Conflict),
            _ => return None,
        };
        if self
            .shards
            .get(&shard)
            .is_some_and(|held| held.session != session)
        {
            return Some(Rejection::Conflict);
        }
        self.grains
            .range(shard.grain(*hashes.start())..=shard.grain(*hashes.end()))
            .any(|(_, held)| held.session != session)
            .then_some(rejection)
    }

    /// Returns one outcome per operation, or none if the command was ignored.
    pub(super) fn apply(&mut self, term: TermNumber, index: u64, command: Command) -> Vec<Outcome> {
        // The base never decreases, so each command has a higher epoch than all before it.
        let Some(epoch) = self.base.map(|base| base + index) else {
            if let Command::Init { base, catalog } = command {
                self.base = Some(base);
                self.catalog = catalog;
            }
            return Vec::new();
        };
        match command {
            Command::Open {
                node,
                generation,
                lease,
            } => vec![self.open(epoch, node, generation, lease)],
            // A leader of another term has not seen the renewals that this term's has acknowledged.
            Command::Close {
                session,
                term: decided,
            } if decided.is_none_or(|decided| decided == term) => {
                self.close(session);
                vec![Ok(epoch)]
            }
            Command::Batch {
                session,
                number,
                ops,
            } => self.run_batch(Holder { session, epoch }, number, ops),
            Command::Import { epoch, catalog } => {
                self.import(epoch, catalog);
                Vec::new()
            }
            Command::Init { .. } | Command::Close { .. } => Vec::new(),
        }
    }

    /// Returns no outcomes if the session is closed, so a previous holder can change nothing.
    fn run_batch(&mut self, holder: Holder, number: u64, ops: Vec<Op>) -> Vec<Outcome> {
        let Some(mut record) = self.sessions.remove(&holder.session) else {
            return Vec::new();
        };
        // A session waits for one batch at a time, so it can need only the last outcomes again.
        if number > record.last_batch {
            record.last_batch = number;
            record.outcomes = ops.into_iter().map(|op| self.run(holder, op)).collect();
        }
        let outcomes = record.outcomes.clone();
        self.sessions.insert(holder.session, record);
        outcomes
    }

    /// Adds the entries of a log that has reached `epoch`. This log's own entries take precedence.
    fn import(&mut self, epoch: Epoch, mut catalog: Catalog) {
        catalog.names.append(&mut self.catalog.names);
        catalog.schedules.append(&mut self.catalog.schedules);
        self.catalog = catalog;
        // Raising the base ends every session, so further copies of that log must not raise it again.
        if self.base < Some(epoch + EPOCH_GAP / 2) {
            self.base = Some(epoch + EPOCH_GAP);
        }
    }

    /// A retry returns the same session, and a delayed command cannot replace a newer one.
    fn open(&mut self, epoch: Epoch, node: NodeId, generation: u64, lease: LeaseLength) -> Outcome {
        if let Some((&existing, record)) =
            self.sessions.iter().find(|(_, record)| record.node == node)
        {
            if record.generation >= generation {
                return if record.generation == generation {
                    Ok(existing.0)
                } else {
                    Err(Rejection::Conflict)
                };
            }
            // A node revokes its lease before it opens the next generation.
            self.close(existing);
        }
        self.sessions.insert(
            SessionId(epoch),
            SessionRecord {
                node,
                generation,
                lease,
                last_batch: 0,
                outcomes: Vec::new(),
            },
        );
        Ok(epoch)
    }

    /// Frees everything that the session holds. Its holder must have stopped relying on the lease.
    fn close(&mut self, session: SessionId) {
        self.sessions.remove(&session);
        self.shards.retain(|_, holder| holder.session != session);
        self.grains.retain(|_, locks| locks.session != session);
        self.hosts.retain(|_, holder| holder.session != session);
        self.catalog
            .names
            .retain(|name, spec| spec.is_relocatable || self.hosts.contains_key(name));
    }

    fn run(&mut self, holder: Holder, op: Op) -> Outcome {
        let session = holder.session;
        // This is what gives a shard or a grain one holder at a time.
        if let Some(rejection) = self.blocked(session, &op) {
            return Err(rejection);
        }
        if !self.has_room_for(&op) {
            return Err(Rejection::Full);
        }
        let Catalog { names, schedules } = &mut self.catalog;
        match op {
            Op::Acquire(shard) => _ = self.shards.insert(shard, holder),
            Op::AcquireGrain(grain) | Op::KeepGrain(grain) => {
                self.grains
                    .entry(grain)
                    .or_insert(GrainLocks { session, count: 0 })
                    .count += 1
            }
            Op::ReleaseGrain(grain) => self.release_grain(session, grain)?,
            // The epoch keeps a late release from freeing a newer grant to the same session.
            Op::Release { shard, epoch }
                if self.shards.get(&shard) == Some(&Holder { session, epoch }) =>
            {
                _ = self.shards.remove(&shard)
            }
            Op::Register { name, spec } if !names.contains_key(&name) => {
                names.insert(name.clone(), spec);
                self.hosts.insert(name, holder);
            }
            Op::Adopt { name, spec }
                if names
                    .get(&name)
                    .is_some_and(|known| known.is_same_actor(&spec))
                    && !self.hosts.contains_key(&name) =>
            {
                _ = self.hosts.insert(name, holder)
            }
            Op::Vacate {
                name,
                epoch,
                relocates,
            } if self.hosts.get(&name) == Some(&Holder { session, epoch }) => {
                self.hosts.remove(&name);
                if !relocates {
                    names.remove(&name);
                }
            }
            Op::Forget(name) if !self.hosts.contains_key(&name) => _ = names.remove(&name),
            Op::Schedule { name, job, next } => {
                // Every node may declare the same schedule at startup without delaying it.
                let kept = schedules
                    .get(&name)
                    .filter(|(old, _)| old.timing == job.timing)
                    .map(|(_, next)| *next);
                schedules.insert(name, (job, kept.unwrap_or(next)));
            }
            Op::Unschedule(name) => _ = schedules.remove(&name).ok_or(Rejection::Conflict)?,
            Op::Tick { name, due, next } => {
                // Of two leaders that claim the same tick, only the first finds `due`.
                schedules
                    .get_mut(&name)
                    .filter(|entry| entry.1 == due)
                    .ok_or(Rejection::Conflict)?
                    .1 = next
            }
            _ => return Err(Rejection::Conflict),
        }
        Ok(holder.epoch)
    }

    fn release_grain(&mut self, session: SessionId, grain: Grain) -> Result<(), Rejection> {
        let locks = self
            .grains
            .get_mut(&grain)
            .filter(|locks| locks.session == session);
        let locks = locks.ok_or(Rejection::Conflict)?;
        locks.count -= 1;
        if locks.count == 0 {
            self.grains.remove(&grain);
        }
        Ok(())
    }

    /// Returns `false` if `op` would take the catalog beyond its limits.
    fn has_room_for(&self, op: &Op) -> bool {
        let Catalog { names, schedules } = &self.catalog;
        match op {
            Op::Register { .. } => self.catalog.fits(op, names.len()),
            Op::Schedule { name, .. } => {
                let others = schedules.len() - usize::from(schedules.contains_key(name));
                self.catalog.fits(op, others)
            }
            _ => true,
        }
    }
}
