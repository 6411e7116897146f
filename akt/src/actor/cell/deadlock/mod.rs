//! Actors that wait for each other: an ask that could never be answered is found when it begins to wait.
//!
//! While the handler of an actor waits for the answer to an ask, the actor handles nothing else. So an ask can never be
//! answered when the actor that it is for waits, over any number of others, for the asker. Each actor keeps the asks that
//! its handler waits for (*edges*); an ask that begins to wait adds its own edge and then follows the edges from its
//! target. Of all asks that close a circle, the last one to add its edge sees the whole circle; if two come at the same
//! moment, both do.
//!
//! An edge counts as long as the actor is at the message in whose handler it began: one that was polled once and left
//! lying does not. That of an *exclusive request* counts until its answer is sent, or is not waited for any more: the actor
//! handles other messages then, but only those of `reentrant` handlers. So a way that comes to an actor by such a message
//! does not go on over its exclusive requests.
//!
//! And an edge counts only while the actor that was asked has the reply: in a message that waits there, or in a handler that
//! runs. A handler may keep its reply, or give it to somebody else; when it is through, nobody knows who will answer, and
//! the actor may be asked for something without harm. Of two actors that wait for each other by a reply that one of them
//! keeps in its state, nobody is told.

pub(super) mod refused;
pub(crate) mod request;
pub(crate) mod waiter;

use std::fmt::Write;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Weak};

use smallvec::{SmallVec, smallvec};

use crate::actor::cell::deadlock::waiter::Waiter;
use crate::actor::cell::{SystemMessage, current};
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

/// An answer that an actor waits for.
#[derive(Clone)]
pub(crate) struct Waits {
    id: u64,
    /// The number of the message in whose handler it began to wait; `None` for an exclusive request.
    message: Option<u64>,
    target: Callee,
    /// The ask to fail in order to break a cycle, if this edge is an ask.
    ask: Weak<Waiter>,
    /// Whether the target handles what it was sent also while it waits for an exclusive request.
    reentrant: bool,
    /// Who has the reply.
    holder: Holder,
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
        }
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

/// Why an answer could never come.
pub(crate) struct Cycle {
    /// The way around, for people.
    pub(crate) told: Arc<str>,
    /// Who was asked.
    asked: AnyRef,
}

impl Cycle {
    /// Has the one that was asked drop the message, by whose reply it sees that the ask is
    /// [refused](crate::actor::reply::Receiver::refuse). An actor that asks whenever it is asked would handle it by asking again, and
    /// so go round for ever with nobody waiting.
    pub(crate) fn drop_message(&self) {
        self.asked.send_system(SystemMessage::Refused);
    }

    /// Whether the actor with this incarnation is the one that was asked.
    pub(crate) fn asks(&self, uid: u64) -> bool {
        self.asked.uid() == uid
    }
}

/// Takes the edge of an ask back when the ask is over. One of several is enough for that.
#[derive(Clone)]
pub(crate) struct Edge {
    caller: AnyRef,
    id: u64,
}

impl Edge {
    /// The reply changes hands.
    pub(crate) fn passes(&self, handover: Handover) {
        let mut asks = self.caller.base().asks().lock();
        if let Some(waits) = asks.iter_mut().find(|waits| waits.id == self.id) {
            waits.holder = waits.holder.after(handover);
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

/// Notes that the actor that runs on this thread waits for an answer of `target`. `None` outside of actors. What it has
/// sent is `reentrant` if the target handles it also while it waits for an exclusive request; its reply has the `holder`.
///
/// # Errors
/// The circle, if the answer could never come.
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

/// Notes that `caller` handles no other messages before the answer of `target`, but those of `reentrant` handlers. What it
/// sends is `reentrant` in the sense of [`wait_for`], and its reply has the `holder`.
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

/// An actor that is waited for, at the end of a way of edges.
#[derive(Clone)]
struct Reached {
    actor: AnyRef,
    /// Whether the last message of the way is one that the actor handles while it waits for an exclusive request.
    reentrant: bool,
    /// Who has the reply of that message.
    holder: Holder,
    /// The place of the one before it, so that the way can be told.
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

    /// The actors that this one waits for, after the place `here`; `None` if it has the reply no more, so that the way does
    /// not come here.
    fn waits_for(&self, here: usize, caller: u64) -> Option<Vec<Self>> {
        // Under the lock, both: an edge that is seen here was added before, by the thread that handled its message, so that
        // what is read now is at least as new as the edge. Read before, the number could be the one of an earlier message,
        // and an edge that counts would be taken for one that was left lying.
        let asks = self.actor.base().asks_if_any().map(Mutex::lock);
        // One that is idle handles nothing: what its handlers asked was left lying.
        let message = (!self.actor.is_idle()).then(|| self.actor.processed());
        if !self.holder.is(self.actor.uid(), message) {
            return None;
        }
        let all = asks.iter().flat_map(|asks| asks.iter());
        let now = all.filter(|waits| match waits.message {
            Some(began) => message == Some(began),
            None => !self.reentrant,
        });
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

    /// Whether the way to `other` leads no further than this one.
    fn covers(&self, other: &Self) -> bool {
        self.actor.uid() == other.actor.uid()
            && (!self.reentrant || other.reentrant)
            && (self.holder == Holder::MESSAGE || self.holder == other.holder)
    }
}

/// The way over `first` to `caller`, if there is one. An asker that waits `exclusive` handles what is reentrant.
fn cycle(caller: &AnyRef, exclusive: bool, first: Reached) -> Option<Vec<Reached>> {
    let mut seen: SmallVec<[Reached; 4]> = smallvec![first];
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

fn describe(caller: &AnyRef, path: &[Reached], asked: &Reached) -> Cycle {
    let name = |actor: &AnyRef| {
        actor
            .base()
            .owner()
            .map_or_else(|| actor.path(), |owner| owner.path())
    };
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
    use crate::actor::cell::tests::loom::Model;

    /// The handler of `caller` waits for an answer of `target`.
    fn ask(caller: &AnyRef, target: &AnyRef) -> Result<Edge, Cycle> {
        let (message, target) = (Some(caller.processed()), Callee::Actor(target.clone()));
        add(
            caller.clone(),
            &Waits::new(message, target, false, Holder::MESSAGE),
        )
    }

    #[test]
    fn loom_of_two_actors_that_ask_each_other_at_once_one_is_told() {
        let mut builder = loom::model::Builder::new();
        builder.preemption_bound.get_or_insert(3);
        builder.check(|| {
            let [one, two] = [1, 2].map(Model::scheduled);
            let other = {
                let (one, two) = (one.clone(), two.clone());
                thread::spawn(move || ask(&two, &one))
            };
            let asked = [ask(&one, &two), other.join().unwrap()];
            assert!(asked.iter().any(Result::is_err), "both wait for ever");
        });
    }
}
