//! Watchers to notify when an actor terminates.

use std::collections::BTreeMap;

use crate::actor::message::{Signal, Terminated};
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::Reply;
use crate::base::panic::contain;

/// An actor or future to notify of termination.
pub(crate) enum Watcher {
    Actor(AnyRef),
    Future(Reply<Terminated>),
}

/// The watchers of one actor. Actors are keyed so that unwatching stays fast with many watchers.
#[derive(Default)]
pub(in crate::actor::cell) struct Watchers {
    actors: BTreeMap<u64, AnyRef>,
    futures: Vec<Reply<Terminated>>,
}

impl Watchers {
    pub(in crate::actor::cell) fn add(&mut self, watcher: Watcher) {
        match watcher {
            Watcher::Actor(actor) => {
                self.actors.insert(actor.uid(), actor);
            }
            Watcher::Future(reply) => {
                self.forget_abandoned();
                self.futures.push(reply);
            }
        }
    }

    pub(in crate::actor::cell) fn forget(&mut self, uid: u64) {
        self.actors.remove(&uid);
    }

    /// Prunes abandoned futures before the list grows, so that repeated short waits do not leak
    /// memory.
    fn forget_abandoned(&mut self) {
        if self.futures.len() == self.futures.capacity() {
            self.futures.retain(|reply| !reply.is_abandoned());
            // Double the capacity to amortize the next scan.
            self.futures.reserve(self.futures.len().max(4));
        }
    }

    pub(in crate::actor::cell) fn is_empty(&self) -> bool {
        self.actors.is_empty() && self.futures.is_empty()
    }

    /// Returns `true` if an actor or a future still waits for the termination.
    pub(in crate::actor::cell) fn has_waiting(&self) -> bool {
        !self.actors.is_empty() || self.futures.iter().any(|reply| !reply.is_abandoned())
    }

    /// Notifies and forgets the actors.
    pub(in crate::actor::cell) fn notify_actors(&mut self, terminated: &Terminated) {
        for actor in std::mem::take(&mut self.actors).into_values() {
            notify(Watcher::Actor(actor), terminated.clone());
        }
    }

    /// Notifies the futures, which must come last.
    pub(in crate::actor::cell) fn notify_futures(self, terminated: &Terminated) {
        debug_assert!(self.actors.is_empty(), "the actors have been notified");
        for reply in self.futures {
            notify(Watcher::Future(reply), terminated.clone());
        }
    }
}

/// Notifies one watcher. A panic in its waker is caught so that the others are still notified.
pub(crate) fn notify(watcher: Watcher, terminated: Terminated) {
    contain(|| match watcher {
        Watcher::Actor(actor) => {
            actor.signal(Signal::Terminated(Box::new(terminated)));
        }
        Watcher::Future(reply) => reply.send(Ok(terminated)),
    });
}
