//! The [`Router`] handle, which creates, modifies and stops a router.

use std::fmt;
use std::hash::Hash;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::{mpsc, oneshot};

use crate::actor::{Actor, ActorRef, StopKind, TypedRef};
use crate::base::limits::ROUTER_ROUTEES;
use crate::dispatch::task;
use crate::pattern::router::builder::{GroupBuilder, PoolBuilder};
use crate::pattern::router::event::{RouteeStats, RouterError, RouterEvent, RouterStats};
use crate::pattern::router::pool::Resize;
use crate::pattern::router::strategy::{Load, Routing};
use crate::pattern::router::table::{Routee, key};
use crate::pattern::router::target::{Core, Target};
use crate::system::ActorSystem;

/// Marks a router that owns its routees. See [`Router::pool`].
#[derive(Debug, Clone)]
pub struct Pool {
    pub(super) resizes: mpsc::Sender<Resize>,
}

/// Marks a router over externally owned actors. See [`Router::group`].
#[derive(Debug, Clone)]
pub struct Group(pub(super) ());

/// A router that distributes messages over actors of type `A`. It is cheap to clone, and dropping
/// it does not stop the routees.
///
/// It dereferences to `A`'s typed reference, so handlers can be called on it directly. If a handler
/// has the same name as a router method, call it through `router.reference()`. See [the
/// module](super) for guarantees.
///
/// ```
/// use akt::pattern::router::Router;
/// use akt::prelude::*;
///
/// # #[cfg(feature = "macros")] mod example {
/// # use akt::prelude::*;
/// #[actor]
/// pub struct Worker {
///     done: u64,
/// }
///
/// #[handlers]
/// impl Worker {
///     #[handler]
///     pub fn work(&mut self) -> u64 {
///         self.done += 1;
///         self.done
///     }
/// }
/// # impl Worker { pub fn new() -> Self { Self { done: 0 } } }
/// # }
/// # #[cfg(feature = "macros")] use example::*;
/// # #[cfg(feature = "macros")]
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// let system = ActorSystem::new("factory")?;
/// let workers = Router::<Worker>::pool(&system)
///     .name("workers")
///     .size(3)
///     .round_robin()
///     .spawn_with(|| Worker::new())
///     .await?;
/// for round in 1..=2 {
///     for _ in 0..3 {
///         assert_eq!(workers.work().await?, round);
///     }
/// }
/// workers.resize(5).await?;
/// assert_eq!(workers.stats().routees.len(), 5);
/// let reference: WorkerRef = workers.reference();
/// reference.work().tell()?;
/// system.shutdown().await;
/// # Ok(()) }) }
/// # #[cfg(not(feature = "macros"))] fn main() {}
/// ```
pub struct Router<A: Actor, K = Pool> {
    reference: A::Ref,
    pub(super) core: Arc<Core<A::Protocol>>,
    kind: K,
}

impl<A: Actor> Router<A, Pool> {
    /// Returns a builder for a router that spawns its own routees.
    pub fn pool(system: &ActorSystem) -> PoolBuilder<A> {
        PoolBuilder::new(system)
    }

    /// Resizes the pool, waiting until new routees have started or surplus routees have begun to
    /// drain. Concurrent resizes are applied one at a time, in unspecified order.
    ///
    /// The newest routees are removed first. They handle queued and concurrently sent messages,
    /// then stop. Messages waiting for mailbox capacity are rerouted. Names are not reused.
    ///
    /// # Errors
    ///
    /// Fails if `size` exceeds 1024, the router has stopped, or a routee fails to start. Routees
    /// that did start stay in the pool.
    ///
    /// # Cancellation
    ///
    /// The resize still happens unless the future is dropped before its first poll or while the
    /// queue of 16 resize requests is full.
    pub async fn resize(&self, size: usize) -> Result<(), RouterError> {
        let (answer, answered) = oneshot::channel();
        let sent = self.kind.resizes.send(Resize { size, answer }).await;
        sent.map_err(|_| RouterError::Stopped)?;
        answered.await.map_err(|_| RouterError::Stopped)?
    }
}

impl<A: Actor> Router<A, Group> {
    /// Returns a builder for a router over separately spawned actors.
    pub fn group(system: &ActorSystem) -> GroupBuilder<A> {
        GroupBuilder::new(system)
    }

    /// Adds a routee. Returns `false` if it is already in the group.
    ///
    /// A routee is removed when it terminates, and a remote one is skipped while its node is
    /// unreachable. A router can be a routee, but must not contain itself, directly or
    /// indirectly.
    ///
    /// # Errors
    ///
    /// Fails if the group already has 1024 routees or has stopped, or if a grain's `ctx.this()` is added
    /// [outside its start hook](RouterError::OutsideStartHook).
    pub fn add(&self, routee: &A::Ref) -> Result<bool, RouterError> {
        let actor = routee.as_actor_ref();
        if self.core.tables.load().closed {
            return Err(RouterError::Stopped);
        }
        let seed = self.core.place_of(actor);
        let new = Arc::new(Routee::new(actor.unlinked(), seed));
        let key = new.key();
        let would_be_lost = actor.cannot_subscribe_again();
        let (added, retired) = self.core.tables.change(|routees| {
            if routees.iter().any(|routee| routee.key() == key) {
                return Ok(false);
            }
            if would_be_lost {
                return Err(RouterError::OutsideStartHook(new.path().to_string()));
            }
            if routees.len() >= ROUTER_ROUTEES {
                return Err(RouterError::TooMany(ROUTER_ROUTEES));
            }
            routees.push(Arc::clone(&new));
            Ok(true)
        });
        drop(retired);
        if added? {
            self.core.events.publish(RouterEvent::Added {
                router: self.core.path.clone(),
                routee: new.path(),
                uid: key.1,
            });
            self.watch(&new);
            return Ok(true);
        }
        Ok(false)
    }

    /// Removes a routee without stopping it. Returns `false` if it was not in the group.
    ///
    /// Messages sent concurrently may still reach it.
    pub fn remove(&self, routee: &A::Ref) -> bool {
        let key = key(routee.as_actor_ref());
        let Some(gone) = self.core.take_out(key) else {
            return false;
        };
        self.core.events.publish(RouterEvent::Removed {
            router: self.core.path.clone(),
            routee: gone.path(),
            uid: key.1,
        });
        true
    }

    /// Removes a routee when it terminates, and skips it while its node is unreachable.
    fn watch(&self, routee: &Arc<Routee<A::Protocol>>) {
        let actor = routee.actor.clone();
        let core = Arc::downgrade(&self.core);
        let is_down = Arc::clone(&routee.is_down);
        let key = routee.key();
        let set_down = move |down| is_down.store(down, Ordering::Relaxed);
        let Some(ended) = actor.subscribe_grain().or_else(|| actor.ended(set_down)) else {
            return;
        };
        let watch = async move {
            let reason = ended.await;
            let Some(core) = core.upgrade() else { return };
            if core.take_out(key).is_some() {
                core.events.publish(RouterEvent::Ended {
                    router: core.path.clone(),
                    routee: actor.path(),
                    uid: key.1,
                    reason,
                });
            }
        };
        let runtime = self.core.system.runtime();
        routee.watched_by(task::spawn_on(runtime, watch).abort_handle());
    }
}

impl<A: Actor, K> Router<A, K> {
    pub(super) fn new(core: Arc<Core<A::Protocol>>, kind: K) -> Self {
        Self {
            reference: reference::<A>(&core, None),
            core,
            kind,
        }
    }

    /// Returns a reference to the router, usable wherever a reference to `A` is expected. Its
    /// clones compare equal.
    #[must_use]
    pub fn reference(&self) -> A::Ref {
        self.reference.clone()
    }

    /// Returns a reference that routes all messages by `key`.
    ///
    /// With consistent hashing, they go to the same routee, in order, while the set of routees is
    /// unchanged. Bounded hashing may divert and reorder them under load. Other strategies ignore
    /// the key.
    ///
    /// ```
    /// # use akt::pattern::router::Router;
    /// # use akt::prelude::*;
    /// # fn example<A: Actor>(router: &Router<A>) {
    /// let (by_name, by_number) = (router.keyed("customer-7"), router.keyed(&7_u64));
    /// assert_eq!(*by_name.as_actor_ref(), *router.keyed("customer-7").as_actor_ref());
    /// assert_ne!(*by_name.as_actor_ref(), *by_number.as_actor_ref());
    /// # }
    /// ```
    #[must_use]
    pub fn keyed<Q: Hash + ?Sized>(&self, key: &Q) -> A::Ref {
        reference::<A>(&self.core, Some(self.core.tables.hashing.position(key)))
    }

    /// Returns the routing strategy.
    #[must_use]
    pub fn routing(&self) -> Routing {
        self.core.tables.routing()
    }

    /// Returns a snapshot of the router's statistics.
    #[must_use]
    pub fn stats(&self) -> RouterStats {
        let routees = self.core.tables.load().routees.clone();
        let stats = routees.iter().map(|routee| RouteeStats {
            path: routee.path(),
            uid: routee.actor.uid(),
            routed: routee.routed(),
            load: routee.load().map(Load::messages),
        });
        RouterStats {
            routees: stats.collect(),
            missed: self.core.missed.load(Ordering::Relaxed),
        }
    }

    /// Returns the current routees.
    #[must_use]
    pub fn routees(&self) -> Vec<A::Ref> {
        let table = self.core.tables.load();
        let actors = table.routees.iter().map(|routee| routee.actor.clone());
        let linked = actors.map(|actor| actor.linked_to(self.core.system.request_link()));
        linked.map(A::Ref::from_actor_ref).collect()
    }

    /// Stops the router, after which sends fail with [`Stopped`](crate::actor::SendFault::Stopped).
    ///
    /// A pool's routees stop after their current message. A group's routees keep running.
    pub fn stop(&self) {
        self.core.end(StopKind::Stop);
    }

    /// Like [`stop`](Self::stop), but a pool's routees first handle their queued messages.
    pub fn drain(&self) {
        self.core.end(StopKind::Drain);
    }

    /// Like [`stop`](Self::stop), but kills a pool's routees.
    pub fn kill(&self) {
        self.core.end(StopKind::Kill);
    }

    /// Waits until the router and, for a pool, its routees have terminated.
    pub async fn stopped(&self) {
        // This cannot fail, because `self.core` keeps the sender alive.
        drop(self.core.ended.subscribe().wait_for(|ended| *ended).await);
    }
}

fn reference<A: Actor>(core: &Arc<Core<A::Protocol>>, hash: Option<u64>) -> A::Ref {
    let request = core.system.request_link();
    let core = Arc::clone(core);
    let actor = ActorRef::<A::Protocol>::from_target(Arc::new(Target { core, hash }));
    A::Ref::from_actor_ref(actor.linked_to(request))
}

impl<A: Actor, K> Deref for Router<A, K> {
    type Target = A::Ref;

    fn deref(&self) -> &A::Ref {
        &self.reference
    }
}

impl<A: Actor, K: Clone> Clone for Router<A, K> {
    fn clone(&self) -> Self {
        Self {
            reference: self.reference.clone(),
            core: Arc::clone(&self.core),
            kind: self.kind.clone(),
        }
    }
}

impl<A: Actor, K> fmt::Debug for Router<A, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.core, f)
    }
}
