//! The copy-on-write routing table.
//!
//! Senders read an immutable table without locking, and writers swap in a new one. A removed routee
//! is drained only after all senders have released the old table, so concurrently sent messages are
//! still handled.

use std::convert::Infallible;
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::actor::{ActorPath, ActorRef, AnyRef, Protocol, SendFault, Unsent};
use crate::dispatch::task;
use crate::pattern::router::ring::{Hashing, Ring};
use crate::pattern::router::strategy::{Load, Routing};

/// One routee.
pub(super) struct Routee<P> {
    pub(super) actor: ActorRef<P>,
    /// Set if the routee is a local actor.
    local: Option<AnyRef>,
    key: (bool, u64),
    /// The routee is a grain's `ctx.this()`, which outlives the activation that added it.
    is_grain: bool,
    /// The seed for its points on the hash ring.
    pub(super) seed: u64,
    /// The number of messages it accepted from this router.
    routed: AtomicU64,
    /// The routee's node is unreachable.
    pub(super) is_down: Arc<AtomicBool>,
    /// The task that watches a group routee for termination.
    watch: OnceLock<task::AbortHandle>,
}

impl<P: Protocol> Routee<P> {
    pub(super) fn new(actor: ActorRef<P>, seed: u64) -> Self {
        let is_grain = actor.subscriber_id().is_some();
        let local = actor.local().filter(|_| !is_grain);
        Self {
            key: key(&actor),
            is_grain,
            actor,
            local,
            seed,
            routed: AtomicU64::new(0),
            is_down: Arc::default(),
            watch: OnceLock::new(),
        }
    }

    /// Returns the routee's identity.
    pub(super) fn key(&self) -> (bool, u64) {
        self.key
    }

    pub(super) fn path(&self) -> ActorPath {
        self.actor.path()
    }

    pub(super) fn routed(&self) -> u64 {
        self.routed.load(Ordering::Relaxed)
    }

    /// Sends a message without waiting.
    pub(super) fn offer(&self, message: P) -> Result<(), Unsent<P>> {
        if self.local.is_none() && self.is_down.load(Ordering::Relaxed) {
            let fault = SendFault::Unreachable("the routee's node is down".into());
            return Err(Unsent { fault, message });
        }
        self.actor.deliver(message)?;
        self.routed.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Like [`offer`](Self::offer), but waits for capacity.
    pub(super) async fn offer_waiting(&self, message: P) -> Result<(), Unsent<P>>
    where
        P: Send,
    {
        self.actor.deliver_waiting(message).await?;
        self.routed.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Returns `true` for a local actor, and for a grain's `ctx.this()`.
    pub(super) fn is_local(&self) -> bool {
        self.local.is_some() || self.is_grain
    }

    /// Returns the incarnation if the routee is a local actor.
    pub(super) fn local_uid(&self) -> Option<u64> {
        self.local.as_ref().map(AnyRef::uid)
    }

    /// Returns actor `uid` if it is this routee, or a nested routee that accepted this thread's
    /// last message.
    pub(super) fn local_recipient(&self, uid: u64) -> Option<AnyRef> {
        match &self.local {
            Some(local) => (local.uid() == uid).then(|| local.clone()),
            None => self
                .actor
                .local_recipient()
                .filter(|actor| actor.uid() == uid),
        }
    }

    /// Returns the load of queued and running messages, if known.
    pub(super) fn load(&self) -> Option<Load> {
        let load = |actor: &AnyRef| Load::new(actor.mailbox_len(), actor.is_busy());
        if let Some(local) = &self.local {
            return Some(load(local));
        }
        if !self.is_grain {
            return None;
        }
        let activation = self.actor.local_recipient();
        Some(activation.as_ref().map_or(Load::new(0, Some(false)), load))
    }

    /// Registers a task to abort when this routee is dropped.
    pub(super) fn watched_by(&self, watch: task::AbortHandle) {
        if let Err(watch) = self.watch.set(watch) {
            watch.abort();
        }
    }
}

impl<P> Drop for Routee<P> {
    fn drop(&mut self) {
        if let Some(watch) = self.watch.get() {
            watch.abort();
        }
    }
}

/// Returns an actor's identity.
pub(super) fn key<P: Protocol>(actor: &ActorRef<P>) -> (bool, u64) {
    actor.member_key()
}

/// Several routees.
pub(super) type Routees<P> = Vec<Arc<Routee<P>>>;

/// An immutable snapshot of the routees.
pub(super) struct Table<P> {
    pub(super) routees: Routees<P>,
    /// Empty unless the router hashes.
    pub(super) ring: Ring,
    /// The router no longer accepts messages.
    pub(super) closed: bool,
    held: Arc<Held>,
}

/// Signals on drop that no sender holds a table. Earlier tables keep it alive too, since they may
/// contain the same routees.
struct Held {
    _told: oneshot::Sender<Infallible>,
    /// The guard of the next table, once it exists.
    next: OnceLock<Arc<Self>>,
}

impl Drop for Held {
    fn drop(&mut self) {
        // Drop the chain iteratively, since it can be arbitrarily long.
        let mut next = self.next.take();
        while let Some(mut last) = next.and_then(Arc::into_inner) {
            next = last.next.take();
        }
    }
}

/// A table that has been replaced.
pub(super) struct Retired<P> {
    table: Arc<Table<P>>,
    released: oneshot::Receiver<Infallible>,
}

impl<P> Retired<P> {
    /// Waits until no sender holds this table or an earlier one.
    pub(super) async fn released(self) {
        drop(self.table);
        // No value is sent. The channel closes when the table is dropped.
        let _ = self.released.await;
    }
}

struct Book<P> {
    routees: Routees<P>,
    closed: bool,
    released: oneshot::Receiver<Infallible>,
}

/// The current table and the routee list it is built from.
pub(super) struct Tables<P> {
    now: ArcSwap<Table<P>>,
    book: Mutex<Book<P>>,
    routing: Routing,
    pub(super) hashing: Hashing,
}

impl<P: Protocol> Tables<P> {
    pub(super) fn new(routing: Routing, hashing: Hashing) -> Self {
        let (table, released) = table(&[], false, Ring::default());
        Self {
            now: ArcSwap::from_pointee(table),
            book: Mutex::new(Book {
                routees: Vec::new(),
                closed: false,
                released,
            }),
            routing,
            hashing,
        }
    }

    pub(super) fn routing(&self) -> Routing {
        self.routing
    }

    /// Returns the current table. The guard must not be held across an await.
    pub(super) fn load(&self) -> arc_swap::Guard<Arc<Table<P>>> {
        self.now.load()
    }

    /// Modifies the routee list and publishes a new table.
    pub(super) fn change<R>(&self, act: impl FnOnce(&mut Routees<P>) -> R) -> (R, Retired<P>) {
        let mut book = self.book.lock();
        let done = act(&mut book.routees);
        let ring = self.ring_of(&book.routees);
        let (new, released) = table(&book.routees, book.closed, ring);
        let released = std::mem::replace(&mut book.released, released);
        let held = Arc::clone(&new.held);
        let table = self.now.swap(Arc::new(new));
        let _is_first = table.held.next.set(held);
        drop(book);
        (done, Retired { table, released })
    }

    fn ring_of(&self, routees: &[Arc<Routee<P>>]) -> Ring {
        if !self.routing.hashes() {
            return Ring::default();
        }
        let seeds = routees.iter().map(|routee| routee.seed).collect();
        let current = self.now.load();
        current.ring.with_seeds(seeds, self.hashing.virtual_nodes)
    }

    /// Closes the table and returns its routees, or `None` if it was already closed.
    pub(super) fn close(&self) -> Option<(Routees<P>, Retired<P>)> {
        let mut book = self.book.lock();
        if std::mem::replace(&mut book.closed, true) {
            return None;
        }
        drop(book);
        Some(self.change(std::mem::take))
    }
}

impl<P> fmt::Debug for Tables<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tables")
            .field("routing", &self.routing)
            .finish_non_exhaustive()
    }
}

fn table<P>(
    routees: &[Arc<Routee<P>>],
    closed: bool,
    ring: Ring,
) -> (Table<P>, oneshot::Receiver<Infallible>) {
    let (told, released) = oneshot::channel();
    let table = Table {
        routees: routees.to_vec(),
        ring,
        closed,
        held: Arc::new(Held {
            _told: told,
            next: OnceLock::new(),
        }),
    };
    (table, released)
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::{Hashing, Tables};
    use crate::pattern::router::strategy::Routing;
    use crate::pattern::router::supervisor::Work;

    #[test]
    fn table_is_released_after_all_earlier_tables() {
        let tables = Tables::<Work>::new(Routing::RoundRobin, Hashing::default());
        let first = tables.load();
        for _ in 0..100_000 {
            drop(tables.change(|_| ()));
        }
        let ((), retired) = tables.change(|_| ());
        let mut released = pin!(retired.released());
        let mut cx = Context::from_waker(Waker::noop());
        assert!(released.as_mut().poll(&mut cx).is_pending());
        drop(first);
        assert!(released.as_mut().poll(&mut cx).is_ready());
    }
}
