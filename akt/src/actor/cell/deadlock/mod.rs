//! Deadlock detection for asks between actors and grains, including hooks and lifecycle waits.
//!
//! An actor handles nothing else while a handler or hook awaits an ask. Each pending ask adds an
//! edge to a wait-for graph and then searches from its target. An ask that closes a cycle fails
//! with `AskError::Deadlock`. The last ask to add its edge sees the whole cycle; two concurrent
//! asks may both see it. An edge to a grain leads to its current local activation. An ask to an idle actor's
//! synchronous handler adds its edge only if the callee's next turn does not reply.
//!
//! The graph also covers waiting for an actor to start or terminate, and a parent waiting for its
//! children. These waits cannot fail, so if one closes a cycle, an ask in the cycle fails instead.
//!
//! An edge counts only while the actor is handling the message that created it, which excludes an
//! ask that was polled once and then stored. The edge of an *exclusive request* counts until the
//! reply is sent or abandoned. The actor still runs `reentrant` handlers meanwhile, so a path that
//! reaches it through a reentrant message does not follow its exclusive requests.
//!
//! The callee must also still hold the reply, in a queued message or a running handler. If a
//! handler forwards the reply, or stores it and returns, the eventual replier is unknown. A
//! deadlock through a reply stored in an actor's state is therefore not detected.

pub(super) mod refused;
#[cfg(feature = "remote")]
pub(crate) mod remote;
pub(crate) mod request;
pub(crate) mod waiter;

use std::fmt::Write;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Weak};

use smallvec::SmallVec;

use crate::actor::cell::deadlock::waiter::Waiter;
use crate::actor::cell::{SystemMessage, current};
use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::reply::{Handover, Holder};
use crate::base::limits::DEADLOCK_SEARCH_MAX;
use crate::base::sync::{Mutex, Ordering, fence};

/// What an actor waits for.
#[derive(Clone)]
pub(crate) enum Callee {
    Actor(AnyRef),
    /// Whichever activation serves this slot when the graph is searched.
    Slot(Arc<dyn Activations>),
}

/// An outgoing edge of the wait-for graph.
#[derive(Clone)]
pub(crate) struct Waits {
    id: u64,
    /// The sequence number of the message whose handler is waiting, or `None` for an exclusive
    /// request.
    message: Option<u64>,
    target: Callee,
    /// The ask to fail in order to break a cycle, if this edge is an ask.
    ask: Weak<Waiter>,
    /// Whether the callee handles the message even during an exclusive request.
    reentrant: bool,
    /// The current holder of the reply.
    holder: Holder,
    #[cfg(feature = "remote")]
    remote: Option<remote::RemoteAsk>,
}

impl Waits {
    fn new(message: Option<u64>, target: Callee, reentrant: bool, holder: Holder) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let id = NEXT.fetch_add(1, Ordering::Relaxed);
        Self {
            id,
            message,
            target,
            ask: Weak::new(),
            reentrant,
            holder,
            #[cfg(feature = "remote")]
            remote: None,
        }
    }

    /// Returns `true` if this edge delays another message, while the actor handles `message`.
    fn blocks(&self, message: Option<u64>, is_reentrant: bool) -> bool {
        self.message
            .map_or(!is_reentrant, |began| message == Some(began))
    }

    fn follow(&self, before: usize) -> Option<Reached> {
        let actor = match &self.target {
            Callee::Actor(actor) => actor.clone(),
            Callee::Slot(slot) => slot.current().lock().clone()?,
        };
        Some(Reached {
            actor,
            reentrant: self.reentrant,
            holder: self.holder,
            ask: self.ask.clone(),
            before,
        })
    }
}

/// A detected deadlock.
pub(crate) struct Cycle {
    /// The cycle, formatted for the error message.
    pub(crate) told: Arc<str>,
    /// The callee of the failed ask.
    asked: AnyRef,
}

impl Cycle {
    /// Makes the callee drop the message whose reply is
    /// [refused](crate::actor::reply::Receiver::refuse). Handling it could trigger another ask and
    /// loop forever with no caller waiting.
    pub(crate) fn drop_message(&self) {
        self.asked.send_system(SystemMessage::Refused);
    }

    /// Returns `true` if `uid` is the callee's incarnation.
    pub(crate) fn asks(&self, uid: u64) -> bool {
        self.asked.uid() == uid
    }
}

/// A guard that removes an edge as soon as any clone is dropped.
#[derive(Clone)]
pub(crate) struct Edge {
    caller: AnyRef,
    id: u64,
}

impl Edge {
    /// Records a handover of the reply.
    pub(crate) fn passes(&self, handover: Handover) {
        let mut asks = self.caller.base().asks().lock();
        if let Some(waits) = asks.iter_mut().find(|waits| waits.id == self.id) {
            waits.holder = waits.holder.after(handover);
            #[cfg(feature = "remote")]
            if matches!(handover, Handover::Remote) {
                waits.attach_remote();
            }
        }
    }
}

impl Drop for Edge {
    fn drop(&mut self) {
        let asks = self.caller.base().asks();
        let waits = {
            let mut asks = asks.lock();
            let place = asks.iter().position(|waits| waits.id == self.id);
            place.map(|place| asks.swap_remove(place))
        };
        // Outside the lock: it may be the last reference.
        drop(waits);
    }
}

/// Adds an edge from the current actor to `target`, or returns `None` outside an actor. `reentrant`
/// means that the target handles the message even during an exclusive request.
///
/// # Errors
/// Returns the cycle if the edge closes one.
fn wait_for(
    target: Callee,
    reentrant: bool,
    holder: Holder,
    ask: Weak<Waiter>,
) -> Result<Option<Edge>, Cycle> {
    let Some(caller) = current::actor() else {
        return Ok(None);
    };
    let message = Some(caller.processed());
    add(
        caller,
        &Waits {
            ask,
            ..Waits::new(message, target, reentrant, holder)
        },
    )
    .map(Some)
}

/// Like [`wait_for`], for an exclusive request, during which `caller` runs only reentrant handlers.
///
/// # Errors
/// As for [`wait_for`].
pub(crate) fn wait_exclusively(
    caller: AnyRef,
    target: Callee,
    reentrant: bool,
    holder: Holder,
) -> Result<Edge, Cycle> {
    add(caller, &Waits::new(None, target, reentrant, holder))
}

fn add(caller: AnyRef, waits: &Waits) -> Result<Edge, Cycle> {
    let edge = insert(caller, waits.clone());
    let found = waits.follow(usize::MAX).and_then(|first| {
        let path = cycle(&edge.caller, waits.message.is_none(), first)?;
        Some(describe(&edge.caller, &path, path.first()?))
    });
    found.map_or(Ok(edge), Err)
}

fn insert(caller: AnyRef, waits: Waits) -> Edge {
    let id = waits.id;
    caller.base().asks().lock().push(waits);
    order_search();
    Edge { caller, id }
}

/// Of two actors that each add an edge and then search, at least one sees the other's edge, even if
/// that actor has never asked before and has no lock yet.
fn order_search() {
    fence(Ordering::SeqCst);
}

fn wait_for_lifecycle(caller: AnyRef, target: AnyRef) -> Edge {
    let message = Some(caller.processed());
    insert(
        caller,
        Waits::new(message, Callee::Actor(target), true, Holder::MESSAGE),
    )
}

/// Fails the asks that keep the children of a stopping or restarting `parent` waiting for it.
pub(super) fn wait_for_children(parent: &AnyRef) {
    order_search();
    for child in parent.base().awaited_children(0, usize::MAX) {
        break_cycles(parent, &child, &|| true);
    }
}

/// Fails the last ask on each path from `target` back to `caller`, while `caller` is waiting.
fn break_cycles(caller: &AnyRef, target: &AnyRef, is_waiting: &dyn Fn() -> bool) {
    while let Some(path) = cycle(
        caller,
        false,
        Reached::lifecycle(target.clone(), usize::MAX),
    ) && let Some((ask, asked)) = path
        .iter()
        .rev()
        .find_map(|step| Some((step.ask.upgrade()?, step)))
    {
        if !is_waiting() || !ask.fail(describe(caller, &path, asked)) {
            return;
        }
    }
}

/// An actor reached by the graph search.
#[derive(Clone)]
struct Reached {
    actor: AnyRef,
    /// Whether the callee handles the message even during an exclusive request.
    reentrant: bool,
    /// The current holder of the reply.
    holder: Holder,
    /// The index of the predecessor, used to reconstruct the path.
    before: usize,
    ask: Weak<Waiter>,
}

impl Reached {
    /// An actor whose start or termination is awaited.
    fn lifecycle(actor: AnyRef, before: usize) -> Self {
        Self {
            actor,
            reentrant: true,
            holder: Holder::MESSAGE,
            ask: Weak::new(),
            before,
        }
    }

    /// Returns the successors of this node, whose index is `here`, or `None` if the actor no longer
    /// holds the reply.
    fn waits_for(&self, here: usize, caller: u64) -> Option<Vec<Self>> {
        // Read the message number under the lock, so that it is at least as new as any visible
        // edge. An older number would make a live edge look stale.
        let asks = self.actor.base().asks_if_any().map(Mutex::lock);
        // An idle actor is running no handler, so the edges of its asks are stale.
        let message = (!self.actor.is_idle()).then(|| self.actor.processed());
        if !self.holder.is(self.actor.uid(), message) {
            return None;
        }
        let all = asks.iter().flat_map(|asks| asks.iter());
        let now = all.filter(|waits| waits.blocks(message, self.reentrant));
        let mut next: Vec<_> = now.filter_map(|waits| waits.follow(here)).collect();
        drop(asks);
        let children = self
            .actor
            .base()
            .awaited_children(caller, DEADLOCK_SEARCH_MAX);
        next.extend(
            children
                .into_iter()
                .map(|child| Self::lifecycle(child, here)),
        );
        Some(next)
    }

    /// Returns `true` if everything reachable from `other` is reachable from this node.
    fn covers(&self, other: &Self) -> bool {
        self.actor.uid() == other.actor.uid()
            && (!self.reentrant || other.reentrant)
            && (self.holder == Holder::MESSAGE || self.holder == other.holder)
    }
}

/// Finds a path from `first` to `caller`. If the wait is `exclusive`, a reentrant message to the
/// caller does not close a cycle.
fn cycle(caller: &AnyRef, exclusive: bool, first: Reached) -> Option<Vec<Reached>> {
    let mut seen: SmallVec<Reached, 4> = SmallVec::from([first]);
    let mut here = 0;
    while let Some(reached) = seen.get(here) {
        if let Some(next) = reached.waits_for(here, caller.uid()) {
            if reached.actor.uid() == caller.uid() && !(exclusive && reached.reentrant) {
                let back = std::iter::successors(Some(reached), |reached| seen.get(reached.before));
                let mut path: Vec<_> = back.cloned().collect();
                path.reverse();
                return Some(path);
            }
            for next in next {
                let is_known = seen.iter().any(|reached| reached.covers(&next));
                if !is_known && seen.len() < DEADLOCK_SEARCH_MAX {
                    seen.push(next);
                }
            }
        }
        here += 1;
    }
    None
}

fn name(actor: &AnyRef) -> ActorPath {
    actor
        .base()
        .owner()
        .map_or_else(|| actor.path(), |owner| owner.path())
}

fn describe(caller: &AnyRef, path: &[Reached], asked: &Reached) -> Cycle {
    let mut text = name(caller).to_string();
    for reached in path {
        // Writing to a string cannot fail.
        let _ = write!(text, " → {}", name(&reached.actor));
    }
    Cycle {
        told: text.into(),
        asked: asked.actor.clone(),
    }
}

#[cfg(all(test, akt_loom))]
mod tests {
    use loom::thread;

    use super::{AnyRef, Callee, Cycle, Edge, Holder, Waits, add};
    use crate::actor::cell::raw::tests::model::Model;

    /// Adds the edge of an ask from `caller` to `target`.
    fn ask(caller: &AnyRef, target: &AnyRef) -> Result<Edge, Cycle> {
        let message = Some(caller.processed());
        let target = Callee::Actor(target.clone());
        add(
            caller.clone(),
            &Waits::new(message, target, false, Holder::MESSAGE),
        )
    }

    #[test]
    fn loom_mutual_ask_detects_deadlock() {
        let mut builder = loom::model::Builder::new();
        builder.preemption_bound.get_or_insert(3);
        builder.check(|| {
            let [one, two] = [1, 2].map(Model::scheduled);
            let other = {
                let one = one.clone();
                let two = two.clone();
                thread::spawn(move || ask(&two, &one))
            };
            let asked = [ask(&one, &two), other.join().unwrap()];
            assert!(asked.iter().any(Result::is_err), "both wait for ever");
        });
    }
}
