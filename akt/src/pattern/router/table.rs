//! The routees of one router, as senders see them.
//!
//! Senders read one table, which never changes, without a lock. Whoever changes the routees makes a new table and puts it
//! in the place of the old one. A table tells when the last sender has let go of it: only after that is a routee that
//! was taken out drained, so that what is on its way to it at this moment is still handled.

use std::convert::Infallible;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::actor::{ActorPath, ActorRef, AnyRef, Protocol, Unsent};
use crate::dispatch::task;
use crate::pattern::router::ring::Ring;
use crate::pattern::router::strategy::{Load, Routing};

/// One routee.
pub(super) struct Routee<P> {
    pub(super) actor: ActorRef<P>,
    /// The actor itself, if it is of this process.
    local: Option<AnyRef>,
    /// What its points on the ring are made from.
    pub(super) seed: u64,
    /// Messages that it took from this router.
    routed: AtomicU64,
    /// The task that waits for its end, if it is not of a pool.
    watch: OnceLock<task::AbortHandle>,
}

impl<P: Protocol> Routee<P> {
    pub(super) fn new(actor: ActorRef<P>, seed: u64) -> Self {
        let local = actor.local();
        Self {
            actor,
            local,
            seed,
            routed: AtomicU64::new(0),
            watch: OnceLock::new(),
        }
    }

    /// What tells it from others.
    pub(super) fn key(&self) -> (bool, u64) {
        key(&self.actor)
    }

    pub(super) fn path(&self) -> ActorPath {
        self.actor.path()
    }

    pub(super) fn routed(&self) -> u64 {
        self.routed.load(Ordering::Relaxed)
    }

    /// Hands a message over.
    pub(super) fn offer(&self, message: P) -> Result<(), Unsent<P>> {
        self.actor.deliver(message)?;
        self.routed.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// [`offer`](Self::offer) that waits for room.
    pub(super) async fn offer_waiting(&self, message: P) -> Result<(), Unsent<P>>
    where
        P: Send,
    {
        self.actor.deliver_waiting(message).await?;
        self.routed.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// The incarnation of the actor itself, if it is of this process.
    pub(super) fn local_uid(&self) -> Option<u64> {
        self.local.as_ref().map(AnyRef::uid)
    }

    /// The actor `uid`, if it is this one, or is behind it and has taken the last message of this thread.
    pub(super) fn taker(&self, uid: u64) -> Option<AnyRef> {
        match &self.local {
            Some(local) => (local.uid() == uid).then(|| local.clone()),
            None => self.actor.taker().filter(|actor| actor.uid() == uid),
        }
    }

    /// What it has to do: the messages that wait, and what is in work. `None` if that is not known.
    pub(super) fn load(&self) -> Option<Load> {
        let local = self.local.as_ref()?;
        Some(Load::new(local.mailbox_len(), local.is_busy()))
    }

    /// Has `watch` ended when the router lets go of this routee.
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

/// What tells one actor from others.
pub(super) fn key<P: Protocol>(actor: &ActorRef<P>) -> (bool, u64) {
    (actor.is_local(), actor.uid())
}

/// Several routees.
pub(super) type Routees<P> = Vec<Arc<Routee<P>>>;

/// The routees at some time.
pub(super) struct Table<P> {
    pub(super) routees: Routees<P>,
    /// Empty unless the router hashes.
    pub(super) ring: Ring,
    /// The router takes nothing any more.
    pub(super) closed: bool,
    held: Arc<Held>,
}

/// Tells, when it is dropped, that no sender holds a table any more. The tables before it hold it as well: who still has
/// one of those may send to the same routees.
struct Held {
    _told: oneshot::Sender<Infallible>,
    /// That of the next table, once there is one.
    next: OnceLock<Arc<Self>>,
}

impl Drop for Held {
    fn drop(&mut self) {
        // One after the other, however many tables there were meanwhile.
        let mut next = self.next.take();
        while let Some(mut last) = next.and_then(Arc::into_inner) {
            next = last.next.take();
        }
    }
}

/// A table that is not read by new senders any more.
pub(super) struct Retired<P> {
    table: Arc<Table<P>>,
    released: oneshot::Receiver<Infallible>,
}

impl<P> Retired<P> {
    /// Waits until no sender holds it, or one before it.
    pub(super) async fn released(self) {
        drop(self.table);
        // It is never sent: the sender goes with the table.
        let _ = self.released.await;
    }
}

struct Book<P> {
    routees: Routees<P>,
    closed: bool,
    released: oneshot::Receiver<Infallible>,
}

/// The table of now, and the list that it is made from.
pub(super) struct Tables<P> {
    now: ArcSwap<Table<P>>,
    book: Mutex<Book<P>>,
    routing: Routing,
}

impl<P: Protocol> Tables<P> {
    pub(super) fn new(routing: Routing) -> Self {
        let (table, released) = table(&[], false, routing);
        Self {
            now: ArcSwap::from_pointee(table),
            book: Mutex::new(Book {
                routees: Vec::new(),
                closed: false,
                released,
            }),
            routing,
        }
    }

    pub(super) fn routing(&self) -> Routing {
        self.routing
    }

    /// The table of now. It must not be held while waiting.
    pub(super) fn load(&self) -> arc_swap::Guard<Arc<Table<P>>> {
        self.now.load()
    }

    /// Changes the list of routees, and puts the table that follows from it in place.
    pub(super) fn change<R>(&self, act: impl FnOnce(&mut Routees<P>) -> R) -> (R, Retired<P>) {
        let mut book = self.book.lock();
        let done = act(&mut book.routees);
        let (new, released) = table(&book.routees, book.closed, self.routing);
        let released = std::mem::replace(&mut book.released, released);
        let held = Arc::clone(&new.held);
        let table = self.now.swap(Arc::new(new));
        let _is_first = table.held.next.set(held);
        drop(book);
        (done, Retired { table, released })
    }

    /// Takes nothing any more; gives back the routees. `None` when it was so before.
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
    routing: Routing,
) -> (Table<P>, oneshot::Receiver<Infallible>) {
    let (told, released) = oneshot::channel();
    let ring = if routing.hashes() {
        Ring::new(routees.iter().map(|routee| routee.seed))
    } else {
        Ring::default()
    };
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

    use super::Tables;
    use crate::pattern::router::strategy::Routing;
    use crate::pattern::router::supervisor::Work;

    #[test]
    fn a_table_is_released_when_nobody_holds_an_earlier_one_either() {
        let tables = Tables::<Work>::new(Routing::RoundRobin);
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
