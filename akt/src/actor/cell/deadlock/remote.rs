//! The edges of the wait-for graph that lead to other nodes.
//!
//! Such an edge first points to an empty slot. If its ask stays pending, remoting attaches a
//! description of the ask to it, and follows it with a probe.

use std::any::Any;
use std::cell::Cell;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::{Reached, Waits, name};
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::remoting::transport::PendingReply;
use crate::actor::reply::{Handover, Holder};
use crate::base::limits::DEADLOCK_SEARCH_MAX;

/// Remoting's description of a pending ask.
pub(crate) type RemoteAsk = Weak<dyn Any + Send + Sync>;

thread_local! {
    static ATTACHING: Cell<Option<RemoteAsk>> = const { Cell::new(None) };
    static ATTACHED: Cell<Option<bool>> = const { Cell::new(None) };
}

struct Elsewhere(Mutex<Option<AnyRef>>);

impl Activations for Elsewhere {
    fn current(&self) -> &Mutex<Option<AnyRef>> {
        &self.0
    }
}

/// Returns a callee that is never a local actor.
pub(crate) fn elsewhere() -> Arc<dyn Activations> {
    Arc::new(Elsewhere(Mutex::new(None)))
}

/// Attaches `ask` to the edge that waits for `reply`. Returns whether its handler is reentrant, or
/// `None` if no actor is blocked on it.
pub(crate) fn attach(ask: RemoteAsk, reply: &dyn PendingReply) -> Option<bool> {
    ATTACHING.set(Some(ask));
    reply.passes(Handover::Remote);
    ATTACHING.take();
    ATTACHED.take()
}

impl Waits {
    pub(super) fn attach_remote(&mut self) {
        if self.holder == Holder::MESSAGE {
            self.remote = ATTACHING.take();
            ATTACHED.set(Some(self.reentrant));
        }
    }
}

/// What the running handler of an actor waits for.
#[cfg(feature = "cluster")]
pub(crate) enum Awaited {
    Local(crate::actor::ActorPath),
    Remote(RemoteAsk),
}

/// Returns one of the asks that the running handler of `actor` waits for.
#[cfg(feature = "cluster")]
pub(crate) fn awaited_by(actor: &AnyRef) -> Option<Awaited> {
    let edges = actor.base().asks_if_any()?.lock().clone();
    let message = Some(actor.processed());
    let mut current = edges.iter().filter(|waits| waits.blocks(message, true));
    current.find_map(|waits| match &waits.remote {
        Some(ask) => Some(Awaited::Remote(ask.clone())),
        None => Some(Awaited::Local(name(&waits.follow(0)?.actor))),
    })
}

/// A remote ask that blocks a local actor.
pub(crate) struct Exit {
    pub(crate) ask: RemoteAsk,
    pub(crate) is_reentrant: bool,
    /// The local actors on the way, ending with the caller.
    pub(crate) path: Vec<String>,
}

/// Finds the remote asks that keep `callee` from sending the reply that `holder` has.
pub(crate) fn exits(callee: AnyRef, reentrant: bool, holder: Holder) -> Vec<Exit> {
    let mut seen = vec![Reached {
        reentrant,
        holder,
        ..Reached::lifecycle(callee, usize::MAX)
    }];
    let mut exits = Vec::new();
    for here in 0..DEADLOCK_SEARCH_MAX {
        let Some(reached) = seen.get(here) else { break };
        let message = (!reached.actor.is_idle()).then(|| reached.actor.processed());
        let Some(next) = reached.waits_for(here, 0) else {
            continue;
        };
        let edges = reached
            .actor
            .base()
            .asks_if_any()
            .map(|asks| asks.lock().clone());
        for waits in edges
            .iter()
            .flatten()
            .filter(|waits| waits.blocks(message, reached.reentrant))
        {
            if let Some(ask) = waits.remote.clone() {
                let back = std::iter::successors(Some(reached), |reached| seen.get(reached.before));
                let mut path: Vec<_> = back
                    .map(|reached| name(&reached.actor).to_string())
                    .collect();
                path.reverse();
                exits.push(Exit {
                    ask,
                    is_reentrant: waits.reentrant,
                    path,
                });
            }
        }
        for next in next {
            if !seen.iter().any(|reached| reached.covers(&next)) {
                seen.push(next);
            }
        }
    }
    exits
}
