//! The target of a router reference. Routing runs on the sender's thread and enqueues directly in a
//! routee's mailbox, with no intermediate actor.

use std::any::Any;
use std::cell::Cell;
use std::fmt;
use std::num::NonZeroU64;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use smallvec::SmallVec;
use tokio::sync::{Semaphore, watch};

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::cell::message::{AnyMessage, take};
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::{
    ActorPath, ActorRef, AnyRef, NotRouted, Protocol, RefTarget, SendFault, StopKind, StopReason,
    Terminated, Unsent, Waiting, WireProtocol, inspect_message, is_insistent,
};
use crate::base::panic::contain;
use crate::base::time::{self, Instant};
use crate::pattern::router::event::RouterEvent;
use crate::pattern::router::fan_out::{AskPermit, late};
use crate::pattern::router::ring::hash_of;
use crate::pattern::router::strategy::{Load, Routing, Turns, least, total};
use crate::pattern::router::table::{Routee, Table, Tables};
use crate::system::{ActorSystem, Publisher};

/// State shared by all references and handles of a router.
pub(super) struct Core<P> {
    pub(super) system: ActorSystem,
    pub(super) path: ActorPath,
    pub(super) identity: u64,
    pub(super) tables: Tables<P>,
    pub(super) turns: Turns,
    /// The round-robin counter for messages that wait for capacity.
    waits: Turns,
    /// The number of fan-out copies that routees rejected.
    pub(super) missed: AtomicU64,
    /// Permits for pending asks.
    pub(super) held: Arc<Semaphore>,
    pub(super) events: Publisher<RouterEvent>,
    /// The requested kind of stop.
    pub(super) ending: watch::Sender<Option<StopKind>>,
    /// Whether it has ended.
    pub(super) ended: watch::Sender<bool>,
    /// Whether the router owns its routees, in which case the pool task stops it.
    is_pool: bool,
    /// The parent of a pool's routees.
    pub(super) supervisor: OnceLock<AnyRef>,
    /// How many routees without a name have been added.
    unnamed: AtomicU64,
    /// Lets the key function read a message. Only the router's creator knows that the protocol allows it.
    erase: fn(&mut Option<P>) -> &mut dyn AnyMessage,
}

impl<P: Protocol> Core<P> {
    /// `held` is the maximum number of pending asks.
    pub(super) fn new(
        system: &ActorSystem,
        path: ActorPath,
        identity: u64,
        (tables, held): (Tables<P>, usize),
        is_pool: bool,
    ) -> Self
    where
        P: WireProtocol + Send,
    {
        Self {
            path,
            identity,
            tables,
            turns: Turns::new(system.random()),
            waits: Turns::new(0),
            missed: AtomicU64::new(0),
            held: Arc::new(Semaphore::new(held)),
            events: system
                .events()
                .linked_to(RequestLink::default())
                .publisher(),
            ending: watch::Sender::new(None),
            ended: watch::Sender::new(false),
            is_pool,
            supervisor: OnceLock::new(),
            unnamed: AtomicU64::new(0),
            erase: |message| message,
            system: system.clone(),
        }
    }

    /// Returns a routee's hash ring seed.
    ///
    /// A named actor uses its path, so it keeps its keys across respawns and routers. An unnamed
    /// actor uses a per-router counter, which is independent of other spawns in the process.
    pub(super) fn place_of(&self, actor: &ActorRef<P>) -> u64 {
        let path = actor.path();
        if path.name().starts_with('$') {
            return hash_of(&self.unnamed.fetch_add(1, Ordering::Relaxed));
        }
        let place = hash_of(path.as_str());
        // Actors on different nodes can have the same path.
        let is_taken = self.tables.load().routees.iter().any(|routee| {
            routee.seed == place && (routee.actor.is_remote_actor() || actor.is_remote_actor())
        });
        if is_taken {
            hash_of(&actor.uid())
        } else {
            place
        }
    }

    /// Requests a stop. Later requests can only escalate, from drain to stop to kill.
    pub(super) fn end(&self, how: StopKind) {
        if !self.is_pool {
            self.close();
            return;
        }
        let rank = |how: StopKind| match how {
            StopKind::Drain => 1,
            StopKind::Stop => 2,
            StopKind::Kill => 3,
        };
        self.ending.send_if_modified(|now| {
            let harder = now.is_none_or(|now| rank(now) < rank(how));
            if harder {
                *now = Some(how);
            }
            harder
        });
    }

    /// Closes the table and announces that the router has stopped.
    pub(super) fn close(&self) {
        drop(self.tables.close());
        if !self.ended.send_replace(true) {
            let router = self.path.clone();
            self.events.publish(RouterEvent::Stopped { router });
        }
    }

    /// Removes a routee from the table.
    pub(super) fn take_out(&self, key: (bool, u64)) -> Option<Arc<Routee<P>>> {
        let (gone, retired) = self.tables.change(|routees| {
            let place = routees.iter().position(|routee| routee.key() == key)?;
            Some(routees.remove(place))
        });
        drop(retired);
        gone
    }

    /// Records a rejected fan-out copy as a dead letter.
    #[cold]
    pub(super) fn missed(&self, routee: &Routee<P>, method: &'static str, fault: &SendFault) {
        // Copies for terminated routees are not counted.
        let reason = match fault {
            SendFault::Stopped | SendFault::NoSuchActor => return,
            SendFault::MailboxFull => DeadLetterReason::MailboxFull,
            _ => DeadLetterReason::Undeliverable,
        };
        self.missed.fetch_add(1, Ordering::Relaxed);
        let letter = DeadLetter::new(routee.path(), routee.actor.uid(), method, reason);
        self.system.note_dead_letter(letter.sent_here());
    }
}

impl<P> fmt::Debug for Core<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Router({})", self.path)
    }
}

thread_local! {
    /// The incarnation of the actor that accepted this thread's last routed message, or 0 if it did
    /// not go to exactly one local actor.
    static TAKER: Cell<u64> = const { Cell::new(0) };
}

/// A message that no routee took.
pub(super) struct Refused<P> {
    pub(super) unsent: Unsent<P>,
    /// The first routee that was full.
    pub(super) full: Option<Arc<Routee<P>>>,
}

/// Reduces the faults of several routees to one. A full mailbox has the highest priority, since the
/// sender can wait for it, and a stopped routee the lowest.
pub(super) struct Reasons<P> {
    fault: SendFault,
    full: Option<Arc<Routee<P>>>,
}

impl<P> Reasons<P> {
    pub(super) fn new() -> Self {
        Self {
            fault: NotRouted::NoRoutees.into(),
            full: None,
        }
    }

    pub(super) fn add(&mut self, routee: &Arc<Routee<P>>, fault: SendFault) {
        if fault.is_full() {
            if self.full.is_none() {
                self.full = Some(Arc::clone(routee));
                self.fault = fault;
            }
        } else if self.full.is_none() && fault != SendFault::Stopped {
            self.fault = fault;
        }
    }

    pub(super) fn refuse(self, message: P) -> Refused<P> {
        let Self { fault, full } = self;
        Refused {
            unsent: Unsent { fault, message },
            full,
        }
    }
}

/// Returns each routee's load, if known.
fn loads<P: Protocol>(
    routees: &[Arc<Routee<P>>],
    count: fn(Load) -> usize,
) -> SmallVec<Option<usize>, 16> {
    let routees = routees.iter();
    routees.map(|routee| routee.load().map(count)).collect()
}

/// A router and the optional key hash of one reference to it.
pub(super) struct Target<P> {
    pub(super) core: Arc<Core<P>>,
    pub(super) hash: Option<u64>,
}

impl<P: Protocol + Send> Target<P> {
    /// Returns the message, and the target for its key if the router computes one.
    pub(super) fn by_key(&self, message: P) -> (P, Option<Self>) {
        let core = &self.core;
        let hashing = &core.tables.hashing;
        let Some(key_of) = &hashing.key_of else {
            return (message, None);
        };
        if self.hash.is_some() || !core.tables.routing().hashes() {
            return (message, None);
        }
        let mut message = Some(message);
        let mut hash = None;
        inspect_message((core.erase)(&mut message), core.system.services(), |info| {
            contain(|| hash = key_of(hashing, info))
        });
        let target = hash.map(|hash| Self {
            core: Arc::clone(core),
            hash: Some(hash),
        });
        (take(&mut message), target)
    }

    /// Sends a message to the selected routee, or to the next one that accepts it.
    pub(super) fn one(&self, table: &Table<P>, message: P) -> Result<(), Refused<P>> {
        let routees = &table.routees;
        let count = routees.len();
        if count == 0 {
            return Err(Reasons::new().refuse(message));
        }
        let turns = &self.core.turns;
        let start = match (self.core.tables.routing(), self.hash) {
            (Routing::ConsistentHash, Some(hash)) => {
                return self.along(routees, table.ring.walk(hash), message);
            }
            (Routing::BoundedHash { factor }, Some(hash)) => {
                return self.bounded(table, factor, hash, message);
            }
            (Routing::ConsistentHash | Routing::BoundedHash { .. }, None) => {
                let fault = NotRouted::NoKey.into();
                let unsent = Unsent { fault, message };
                return Err(Refused { unsent, full: None });
            }
            (Routing::Random, _) => turns.random_index(count),
            (Routing::LeastMailbox, _) => {
                let loads = loads(routees, Load::halves);
                least(&loads, turns.in_turn(count))
            }
            _ => turns.in_turn(count),
        };
        self.along(routees, (start..count).chain(0..start), message)
    }

    fn bounded(
        &self,
        table: &Table<P>,
        factor: f64,
        hash: u64,
        message: P,
    ) -> Result<(), Refused<P>> {
        let routees = &table.routees;
        let loads = loads(routees, Load::messages);
        let bound = super::ring::capacity(total(loads.iter().copied()), routees.len(), factor);
        let has_capacity = |&place: &usize| {
            let load = loads.get(place).copied().flatten();
            load.is_none_or(|load| load < bound)
        };
        // At least one routee is below the bound. Overloaded routees are a last resort.
        let below = table.ring.walk(hash).filter(has_capacity);
        let above = table.ring.walk(hash).filter(|place| !has_capacity(place));
        self.along(routees, below.chain(above), message)
    }

    /// Tries these routees one after the other.
    fn along(
        &self,
        routees: &[Arc<Routee<P>>],
        places: impl Iterator<Item = usize>,
        mut message: P,
    ) -> Result<(), Refused<P>> {
        let passes_over_full = self.core.tables.routing().passes_over_full() || self.hash.is_none();
        let mut reasons = Reasons::new();
        // Whether the message can be sent to non-local routees.
        let mut is_sendable = true;
        for routee in places.filter_map(|place| routees.get(place)) {
            if !is_sendable && !routee.is_local() {
                continue;
            }
            let unsent = match routee.offer(message) {
                Ok(()) => {
                    // A nested router has already set `TAKER`.
                    if let Some(uid) = routee.local_uid() {
                        TAKER.set(uid);
                    }
                    return Ok(());
                }
                Err(unsent) => unsent,
            };
            let stays = unsent.fault.is_full() && !passes_over_full;
            is_sendable &= unsent.fault.is_transient();
            message = unsent.message;
            reasons.add(routee, unsent.fault);
            if stays {
                break;
            }
        }
        Err(reasons.refuse(message))
    }

    /// Routes a message with the router's strategy.
    ///
    /// For fan-out asks, `deadline` defaults to the strategy's timeout from now, and `permit` is a
    /// permit that the caller has already acquired.
    fn route(
        &self,
        message: P,
        deadline: Option<Instant>,
        permit: Option<AskPermit>,
    ) -> Result<(), Refused<P>> {
        let table = self.core.tables.load();
        if table.closed {
            let fault = SendFault::Stopped;
            let unsent = Unsent { fault, message };
            return Err(Refused { unsent, full: None });
        }
        let by = |within| deadline.unwrap_or_else(|| time::later(time::now(), within));
        match self.core.tables.routing() {
            Routing::Broadcast => self.broadcast(&table, message),
            Routing::ScatterGather { within } => self.scatter(&table, message, by(within), permit),
            Routing::TailChopping { interval, within } => {
                self.chop(&table, message, interval, by(within), permit)
            }
            _ => self.one(&table, message),
        }
    }

    /// Selects the routee at which to wait for capacity, unless the key determines it. A separate
    /// counter keeps failed send attempts from skewing the distribution.
    fn waiting_place(&self) -> Option<Arc<Routee<P>>> {
        if self.hash.is_some() && self.core.tables.routing().hashes() {
            return None;
        }
        let table = self.core.tables.load();
        let (before, after) = match table.routees.len() {
            0 => return None,
            count => table.routees.split_at(self.core.waits.in_turn(count)),
        };
        let mut in_turn = after.iter().chain(before);
        in_turn.find(|routee| !routee.actor.is_stopped()).cloned()
    }

    async fn wait(&self, mut message: P) -> Result<(), Unsent<P>> {
        let is_broadcast = matches!(self.core.tables.routing(), Routing::Broadcast);
        if is_broadcast && is_insistent() && message.duplicate().is_some() {
            return self.wait_for_all(message).await;
        }

        let within = self.core.tables.routing().within();
        let deadline = within.map(|within| time::later(time::now(), within));
        let mut permit = None;
        loop {
            let Refused { unsent, full } = match self.route(message, deadline, permit.take()) {
                Ok(()) => return Ok(()),
                Err(refused) => refused,
            };
            if !unsent.fault.is_full() {
                return Err(unsent);
            }
            message = unsent.message;
            let Some(routee) = full else {
                // The router has reached its limit of pending asks.
                let deadline = deadline.unwrap_or_else(time::now);
                permit = self.permit_by(deadline).await;
                if permit.is_none() {
                    return late(message);
                }
                continue;
            };
            let routee = self.waiting_place().unwrap_or(routee);
            let to_one = |message| routee.offer_waiting(message);
            let waited = match (self.core.tables.routing(), deadline) {
                (Routing::Broadcast, _) => return self.wait_for_all(message).await,
                (Routing::ScatterGather { .. }, Some(deadline)) => {
                    let to_all = |message| self.wait_for_all(message);
                    return self.wait_until(deadline, message, to_all).await;
                }
                (_, Some(deadline)) => self.wait_until(deadline, message, to_one).await,
                (_, None) => to_one(message).await,
            };
            match waited {
                Err(Unsent {
                    fault: SendFault::Stopped | SendFault::NoSuchActor,
                    message: back,
                }) => {
                    message = back;
                }
                done => return done,
            }
        }
    }
}

impl<P: Protocol + Send> RefTarget<P> for Target<P> {
    fn keeps_order(&self) -> bool {
        false
    }

    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let (message, keyed) = self.by_key(message);
        TAKER.set(0);
        let routed = keyed.as_ref().unwrap_or(self).route(message, None, None);
        if self.core.tables.routing().copies() {
            // Nested routers may have set it.
            TAKER.set(0);
        }
        routed.map_err(|refused| refused.unsent)
    }

    fn deliver_waiting(&self, message: P) -> Waiting<'_, P> {
        let (message, keyed) = self.by_key(message);
        Box::pin(async move { keyed.as_ref().unwrap_or(self).wait(message).await })
    }

    fn path(&self) -> ActorPath {
        self.core.path.clone()
    }

    fn identity(&self) -> u64 {
        self.core.identity ^ self.hash.unwrap_or_default()
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.core.system.home())
    }

    fn stop(&self, how: StopKind) {
        self.core.end(how);
    }

    fn is_stopped(&self) -> bool {
        *self.core.ended.borrow()
    }

    fn representative(&self) -> Option<AnyRef> {
        // An address has no place for the key.
        self.core
            .supervisor
            .get()
            .filter(|_| self.hash.is_none())
            .cloned()
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        let core = Arc::clone(&self.core);
        let uid = self.identity();
        Some(Box::pin(async move {
            // This cannot fail, because `core` keeps the sender alive.
            drop(core.ended.subscribe().wait_for(|ended| *ended).await);
            if let Some(supervisor) = core.supervisor.get()
                && let Ok(end) = supervisor.terminated().await
            {
                return Terminated { uid, ..end };
            }
            Terminated::new(core.path.clone(), uid, StopReason::Stopped, None)
        }))
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        let uid = NonZeroU64::new(TAKER.get())?;
        let table = self.core.tables.load();
        let mut routees = table.routees.iter();
        routees.find_map(|routee| routee.local_recipient(uid.get()))
    }

    fn dead_letter(&self, method: &'static str) {
        let reason = DeadLetterReason::Stopped;
        let letter = DeadLetter::new(self.path(), self.core.identity, method, reason);
        self.core.system.note_dead_letter(letter.sent_here());
    }
}
