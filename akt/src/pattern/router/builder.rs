//! Builders for router pools and groups.

use std::fmt;
use std::hash::{BuildHasher, Hash};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Semaphore, mpsc};

use crate::actor::{Actor, ActorPath, Factory, MessageInfo, Spawn, TypedRef};
use crate::base::backoff::Backoff;
use crate::base::id::next_uid;
use crate::base::limits::{
    ROUTER_LOAD_FACTOR, ROUTER_PENDING_ASKS, ROUTER_RESIZES, ROUTER_VIRTUAL_NODES_MAX,
};
use crate::base::text::Sanitized;
use crate::dispatch::task;
use crate::pattern::router::delegate::PoolDelegate;
use crate::pattern::router::event::RouterError;
use crate::pattern::router::handle::{Group, Pool, Router};
use crate::pattern::router::pool::{Configure, Plan, PoolTask};
use crate::pattern::router::ring::Hashing;
use crate::pattern::router::slots::{Replacements, RouteeStopPolicy};
use crate::pattern::router::strategy::{Routing, sound_factor};
use crate::pattern::router::supervisor::PoolSupervisor;
use crate::pattern::router::table::Tables;
use crate::pattern::router::target::Core;
use crate::system::ActorSystem;

/// Generates the strategy setters shared by both builders.
macro_rules! strategies {
    () => {
        /// Sets the routing strategy. Defaults to round-robin.
        pub fn routing(mut self, routing: Routing) -> Self {
            self.routing = match routing {
                Routing::BoundedHash { factor } => Routing::BoundedHash {
                    factor: sound_factor(factor),
                },
                other => other,
            };
            self
        }

        /// Routes messages round-robin. See [`Routing::RoundRobin`].
        pub fn round_robin(self) -> Self {
            self.routing(Routing::RoundRobin)
        }

        /// Routes each message to a random routee. See [`Routing::Random`].
        pub fn random(self) -> Self {
            self.routing(Routing::Random)
        }

        /// Routes each message to the least-loaded routee. See [`Routing::LeastMailbox`].
        pub fn least_mailbox(self) -> Self {
            self.routing(Routing::LeastMailbox)
        }

        /// Routes messages by key. See [`Routing::ConsistentHash`].
        pub fn consistent_hash(self) -> Self {
            self.routing(Routing::ConsistentHash)
        }

        /// Routes messages by key, limiting each routee to 1.25 times the mean load. See
        /// [`Routing::BoundedHash`].
        pub fn bounded_hash(self) -> Self {
            let factor = ROUTER_LOAD_FACTOR;
            self.routing(Routing::BoundedHash { factor })
        }

        /// Computes the key of each message that is not sent through [`Router::keyed`], for the
        /// hashing strategies. This also covers a pool that was found by its name, on any node.
        ///
        /// `key` runs on the sender's thread, or on the thread that receives a remote call, so it must
        /// not block. If it returns `None` or panics, the message is refused. It is not told
        /// the message's sender or a backlog.
        ///
        /// ```
        /// # use akt::pattern::router::Router;
        /// # use akt::prelude::*;
        /// # fn example<A: Actor>(system: &ActorSystem) {
        /// let pool = Router::<A>::pool(system)
        ///     .name("carts")
        ///     .consistent_hash()
        ///     .key_by(|message| message.argument::<u64>("customer").copied());
        /// # }
        /// ```
        pub fn key_by<K: Hash>(
            mut self,
            key: impl Fn(&MessageInfo<'_>) -> Option<K> + Send + Sync + 'static,
        ) -> Self {
            self.hashing.key_of = Some(Box::new(
                move |hashing: &Hashing, message: &MessageInfo<'_>| {
                    key(message).map(|key| hashing.position(&key))
                },
            ));
            self
        }

        /// Sets the hash function for the keys. Defaults to XXH3.
        ///
        /// Keys with the same hash have the same routee. The hashes need not be evenly distributed.
        pub fn hasher(mut self, hasher: impl BuildHasher + Send + Sync + 'static) -> Self {
            self.hashing.set_hasher(hasher);
            self
        }

        /// Sets the number of points that each routee has on the hash ring, from 1 to 4096.
        /// Defaults to 128.
        ///
        /// More points spread keys more evenly, but make adding or removing a routee slower.
        pub fn virtual_nodes(mut self, points: u32) -> Self {
            self.hashing.virtual_nodes = points.clamp(1, ROUTER_VIRTUAL_NODES_MAX);
            self
        }

        /// Sends each message to every routee. See [`Routing::Broadcast`].
        pub fn broadcast(self) -> Self {
            self.routing(Routing::Broadcast)
        }

        /// Sends to every routee and takes the first successful reply within the timeout. See
        /// [`Routing::ScatterGather`].
        pub fn scatter_gather(self, within: Duration) -> Self {
            self.routing(Routing::ScatterGather { within })
        }

        /// Asks one more routee after each `interval` until one replies. See
        /// [`Routing::TailChopping`].
        pub fn tail_chopping(self, interval: Duration, within: Duration) -> Self {
            self.routing(Routing::TailChopping { interval, within })
        }

        /// Sets the maximum number of pending scatter-gather or tail-chopping asks (at least 1).
        /// Defaults to 65536.
        ///
        /// Further asks wait for capacity, as with a full mailbox.
        pub fn max_pending(mut self, asks: usize) -> Self {
            self.held = asks.clamp(1, Semaphore::MAX_PERMITS);
            self
        }
    };
}

/// A builder for a router pool, returned by [`Router::pool`].
#[must_use = "the pool is not created until `spawn_with` is awaited"]
pub struct PoolBuilder<A: Actor> {
    system: ActorSystem,
    name: Option<String>,
    size: usize,
    routing: Routing,
    hashing: Hashing,
    held: usize,
    configure: Option<Arc<Configure<A>>>,
    on_end: RouteeStopPolicy,
    replacements: Replacements,
}

impl<A: Actor> PoolBuilder<A> {
    strategies!();

    pub(super) fn new(system: &ActorSystem) -> Self {
        Self {
            system: system.clone(),
            name: None,
            size: system.workers(),
            routing: Routing::default(),
            hashing: Hashing::default(),
            held: ROUTER_PENDING_ASKS,
            configure: None,
            on_end: RouteeStopPolicy::default(),
            replacements: Replacements::default(),
        }
    }

    /// Sets the name by which lookups find the pool. The routees are its children `<name>-0`,
    /// `<name>-1` and so on.
    ///
    /// By default, the supervisor is unnamed and the routees are `routee-0` and so on.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.name = Some(name.into());
        self
    }

    /// Sets the initial number of routees. Defaults to the system's worker count. A size of 0 logs a
    /// warning.
    pub fn size(mut self, size: usize) -> Self {
        self.size = size;
        self
    }

    /// Configures the spawn options of every routee, such as supervision, mailbox and dispatcher.
    ///
    /// The pool overrides the name. A failure that escalates to the pool's supervisor stops the
    /// router.
    ///
    /// ```
    /// # use akt::pattern::router::Router;
    /// # use akt::prelude::*;
    /// use akt::supervision::Restart;
    ///
    /// # fn example<A: Actor>(system: &ActorSystem) {
    /// let pool = Router::<A>::pool(system).routees(|spawn| {
    ///     spawn.restart(Restart::never()).mailbox(MailboxKind::bounded(100))
    /// });
    /// # let _ = pool;
    /// # }
    /// ```
    pub fn routees<F>(mut self, configure: F) -> Self
    where
        F: for<'a> Fn(Spawn<'a, A, Factory<A>>) -> Spawn<'a, A, Factory<A>> + Send + Sync + 'static,
    {
        self.configure = Some(Arc::new(configure));
        self
    }

    /// Sets the policy for routees that terminate. By default they are replaced.
    pub fn on_end(mut self, on_end: RouteeStopPolicy) -> Self {
        self.on_end = on_end;
        self
    }

    /// Sets the limit and backoff for consecutive replacements of a routee that fails to start or
    /// terminates within 10 s.
    ///
    /// By default, a routee is replaced 10 times: first immediately, then after 10 ms to 1 s. After
    /// that, the pool shrinks by one, and stops if that leaves it empty.
    pub fn replacements(mut self, times: u32, pauses: Backoff) -> Self {
        self.replacements = Replacements {
            limit: times,
            pauses,
        };
        self
    }

    /// Spawns the routees and waits until all have started. `factory` also creates the state for
    /// restarts and later routees.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid or taken, the size exceeds the limit of 1024, or a routee fails
    /// to start. Routees that already started are stopped.
    ///
    /// # Cancellation
    ///
    /// Dropping the future may leave an unreferenced pool running until the system shuts down.
    pub async fn spawn_with<F>(self, factory: F) -> Result<Router<A, Pool>, RouterError>
    where
        F: Fn() -> A + Send + Sync + 'static,
    {
        let mut supervisor = self.system.spawn(PoolSupervisor);
        if let Some(name) = &self.name {
            supervisor = supervisor.name(name.clone());
        }
        let supervisor = supervisor.await?.as_actor_ref().unlinked();
        let path = supervisor.path();
        if self.size == 0 {
            tracing::warn!(
                router = %Sanitized(&path),
                "the pool has size 0, so it rejects messages until `resize` is called"
            );
        }
        let strategy = (Tables::new(self.routing, self.hashing), self.held);
        let core = Core::new(&self.system, path, supervisor.uid(), strategy, true);
        let core = Arc::new(core);
        PoolDelegate::<A>::install(&core, &supervisor);
        let plan = Plan {
            factory: Arc::new(factory),
            configure: self.configure,
            on_end: self.on_end,
            replacements: self.replacements,
            prefix: self.name.unwrap_or_else(|| "routee".to_owned()),
        };
        let (resizes, changes) = mpsc::channel(ROUTER_RESIZES);
        let pool = PoolTask::new(Arc::clone(&core), supervisor, plan, changes);
        task::spawn_on(self.system.runtime(), pool.run());
        let router = Router::<A, Pool>::new(core, Pool { resizes });
        if let Err(error) = router.resize(self.size).await {
            router.stop();
            router.stopped().await;
            return Err(error);
        }
        Ok(router)
    }
}

impl<A: Actor> fmt::Debug for PoolBuilder<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PoolBuilder")
            .field("name", &self.name)
            .field("size", &self.size)
            .field("routing", &self.routing)
            .finish_non_exhaustive()
    }
}

/// A builder for a router group, returned by [`Router::group`].
#[must_use = "the group is not created until `build` is called"]
pub struct GroupBuilder<A: Actor> {
    system: ActorSystem,
    name: Option<String>,
    routing: Routing,
    hashing: Hashing,
    held: usize,
    actor: PhantomData<fn() -> A>,
}

impl<A: Actor> GroupBuilder<A> {
    strategies!();

    pub(super) fn new(system: &ActorSystem) -> Self {
        Self {
            system: system.clone(),
            name: None,
            routing: Routing::default(),
            hashing: Hashing::default(),
            held: ROUTER_PENDING_ASKS,
            actor: PhantomData,
        }
    }

    /// Sets a display name. The group appears as `/router/<name>` but cannot be looked up by it.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.name = Some(name.into());
        self
    }

    /// Builds an empty group. Add routees with [`Router::add`].
    #[must_use]
    pub fn build(self) -> Router<A, Group> {
        let identity = next_uid();
        let name = self.name.unwrap_or_else(|| format!("${identity}"));
        let path = ActorPath::new(format!("/router/{name}"));
        let strategy = (Tables::new(self.routing, self.hashing), self.held);
        let core = Core::new(&self.system, path, identity, strategy, false);
        Router::<A, Group>::new(Arc::new(core), Group(()))
    }
}

impl<A: Actor> fmt::Debug for GroupBuilder<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GroupBuilder")
            .field("name", &self.name)
            .field("routing", &self.routing)
            .finish_non_exhaustive()
    }
}
