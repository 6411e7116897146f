//! State shared by both ends of a pending request, including its wait-for edge.
//!
//! As with an ask, the edge exists until the reply is sent. A router picks the routee during the
//! send, so the reply may be handed over or sent before the edge is added.

use crate::actor::cell::deadlock::{self, Cycle, Edge};
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::{Handover, Holder};
use crate::base::sync::Mutex;

/// A pending request. The requesting actor owns it, and the replier can reach it until it is
/// dropped.
#[derive(Default)]
pub(crate) struct Open(Mutex<Waited>);

struct Waited {
    /// The wait-for edge of an exclusive request, until the reply is sent.
    edge: Option<Edge>,
    /// The current holder of the reply.
    holder: Holder,
    is_answered: bool,
}

impl Default for Waited {
    fn default() -> Self {
        Self {
            edge: None,
            holder: Holder::MESSAGE,
            is_answered: false,
        }
    }
}

impl Open {
    /// Adds an exclusive edge from `actor` to `asked`, unless the reply was already sent.
    ///
    /// # Errors
    /// As for [`deadlock::wait_exclusively`].
    pub(in crate::actor) fn waits_for(
        &self,
        actor: AnyRef,
        asked: deadlock::Callee,
        reentrant: bool,
    ) -> Result<(), Cycle> {
        // Holding the lock delays a concurrent reply, and so the replier's next ask, until the edge
        // exists.
        let mut waited = self.0.lock();
        if !waited.is_answered {
            let edge = deadlock::wait_exclusively(actor, asked, reentrant, waited.holder)?;
            waited.edge = Some(edge);
        }
        Ok(())
    }

    /// Records a handover of the reply.
    pub(in crate::actor) fn passes(&self, handover: Handover) {
        let mut waited = self.0.lock();
        waited.holder = waited.holder.after(handover);
        if let Some(edge) = &waited.edge {
            edge.passes(handover);
        }
    }

    /// Removes the edge once the reply is sent, even though the actor has not received it yet.
    pub(in crate::actor) fn answered(&self) {
        let edge = {
            let mut waited = self.0.lock();
            waited.is_answered = true;
            waited.edge.take()
        };
        drop(edge);
    }
}
