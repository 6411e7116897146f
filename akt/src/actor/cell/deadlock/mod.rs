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

use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use smallvec::{SmallVec, smallvec};

use crate::actor::cell::{SystemMessage, current};
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::{Handover, Holder};
use crate::base::limits::DEADLOCK_SEARCH_MAX;
use crate::base::sync::{Mutex, Ordering, fence};

/// An answer that an actor waits for.
pub(crate) struct Waits {
    id: u64,
    /// The number of the message in whose handler it began to wait; `None` for an exclusive request.
    message: Option<u64>,
    target: AnyRef,
    /// Whether the target handles what it was sent also while it waits for an exclusive request.
    reentrant: bool,
    /// Who has the reply.
    holder: Holder,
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
pub(crate) fn wait_for(
    target: AnyRef,
    reentrant: bool,
    holder: Holder,
) -> Result<Option<Edge>, Cycle> {
    let Some(caller) = current::actor() else {
        return Ok(None);
    };
    let message = Some(caller.processed());
    add(caller, message, Reached::first(target, reentrant, holder)).map(Some)
}

/// Notes that `caller` handles no other messages before the answer of `target`, but those of `reentrant` handlers. What it
/// sends is `reentrant` in the sense of [`wait_for`], and its reply has the `holder`.
///
/// # Errors
/// As for [`wait_for`].
pub(crate) fn wait_exclusively(
    caller: AnyRef,
    target: AnyRef,
    reentrant: bool,
    holder: Holder,
) -> Result<Edge, Cycle> {
    add(caller, None, Reached::first(target, reentrant, holder))
}

fn add(caller: AnyRef, message: Option<u64>, first: Reached) -> Result<Edge, Cycle> {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    let id = NEXT.fetch_add(1, Ordering::Relaxed);
    caller.base().asks().lock().push(Waits {
        id,
        message,
        target: first.actor.clone(),
        reentrant: first.reentrant,
        holder: first.holder,
    });
    let edge = Edge { caller, id };
    // Of two that add an edge and then look, at least one sees the edge of the other, also where that one has never asked
    // before and has no lock yet to meet at.
    fence(Ordering::SeqCst);
    match cycle(&edge.caller, message.is_none(), first) {
        None => Ok(edge),
        Some(cycle) => Err(cycle),
    }
}

/// An actor that is waited for, at the end of a way of edges.
struct Reached {
    actor: AnyRef,
    /// Whether the last message of the way is one that the actor handles while it waits for an exclusive request.
    reentrant: bool,
    /// Who has the reply of that message.
    holder: Holder,
    /// The place of the one before it, so that the way can be told.
    before: usize,
}

impl Reached {
    /// The first of a way.
    fn first(actor: AnyRef, reentrant: bool, holder: Holder) -> Self {
        Self {
            actor,
            reentrant,
            holder,
            before: usize::MAX,
        }
    }

    /// The actors that this one waits for, after the place `here`; `None` if it has the reply no more, so that the way does
    /// not come here.
    fn waits_for(&self, here: usize) -> Option<Vec<Self>> {
        // Under the lock, both: an edge that is seen here was added before, by the thread that handled its message, so that
        // what is read now is at least as new as the edge. Read before, the number could be the one of an earlier message,
        // and an edge that counts would be taken for one that was left lying.
        let asks = self.actor.base().asks_if_any().map(Mutex::lock);
        // One that is idle handles nothing: what its handlers asked was left lying.
        let message = (!self.actor.is_idle()).then(|| self.actor.processed());
        if !self.holder.is(self.actor.uid(), message) {
            return None;
        }
        let asks = asks.iter().flat_map(|asks| asks.iter());
        let now = asks.filter(|waits| match waits.message {
            Some(began) => message == Some(began),
            None => !self.reentrant,
        });
        let next = now.map(|waits| Self {
            before: here,
            ..Self::first(waits.target.clone(), waits.reentrant, waits.holder)
        });
        Some(next.collect())
    }

    /// Whether the way to `other` leads no further than this one.
    fn covers(&self, other: &Self) -> bool {
        self.actor.uid() == other.actor.uid()
            && (!self.reentrant || other.reentrant)
            && (self.holder == Holder::MESSAGE || self.holder == other.holder)
    }
}

/// The way over `first` to `caller`, if there is one. An asker that waits `exclusive` handles what is reentrant.
fn cycle(caller: &AnyRef, exclusive: bool, first: Reached) -> Option<Cycle> {
    let mut seen: SmallVec<[Reached; 4]> = smallvec![first];
    let mut here = 0;
    while let Some(reached) = seen.get(here) {
        if let Some(next) = reached.waits_for(here) {
            if reached.actor.uid() == caller.uid() && !(exclusive && reached.reentrant) {
                let told = told(caller, &seen, here);
                let asked = seen.swap_remove(0).actor;
                return Some(Cycle { told, asked });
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

fn told(caller: &AnyRef, seen: &[Reached], last: usize) -> Arc<str> {
    let mut way = Vec::new();
    let mut place = last;
    while let Some(reached) = seen.get(place) {
        way.push(reached.actor.path());
        place = reached.before;
    }
    let mut text = caller.path().to_string();
    for path in way.iter().rev() {
        // Writing into a string does not fail.
        let _ = write!(text, " → {path}");
    }
    text.into()
}

#[cfg(all(test, akt_loom))]
mod tests {
    use loom::thread;

    use super::{AnyRef, Cycle, Edge, Holder, Reached, add};
    use crate::actor::cell::tests::loom::Model;

    /// The handler of `caller` waits for an answer of `target`.
    fn ask(caller: &AnyRef, target: &AnyRef) -> Result<Edge, Cycle> {
        let first = Reached::first(target.clone(), false, Holder::MESSAGE);
        add(caller.clone(), Some(caller.processed()), first)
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
