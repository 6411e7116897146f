//! What both ends of a request know of it while it is not over: whether an answer is waited for, and who waits for whom.
//!
//! An edge is there as long as the answer is not sent, as that of an ask. Whom a router has chosen is known when the message
//! is sent, so the edge may come after the reply has changed hands, or after the answer.

use crate::actor::cell::deadlock::{self, Cycle, Edge};
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::{Handover, Holder};
use crate::base::sync::Mutex;

/// A request that is not over. The actor that waits has it, and whoever answers finds it as long as that is so.
#[derive(Default)]
pub(crate) struct Open(Mutex<Waited>);

struct Waited {
    /// Who waits for whom, if other messages have to wait, until the answer is sent.
    edge: Option<Edge>,
    /// Who has the reply.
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
    /// Notes that `actor` handles nothing else before the answer of `asked`, unless that has been given.
    ///
    /// # Errors
    /// As for [`deadlock::wait_exclusively`].
    pub(in crate::actor) fn waits_for(
        &self,
        actor: AnyRef,
        asked: deadlock::Callee,
        reentrant: bool,
    ) -> Result<(), Cycle> {
        // Held all the time: an answer that comes meanwhile waits for it, and so do the next asks of whoever gives it.
        let mut waited = self.0.lock();
        if !waited.is_answered {
            let edge = deadlock::wait_exclusively(actor, asked, reentrant, waited.holder)?;
            waited.edge = Some(edge);
        }
        Ok(())
    }

    /// The reply changes hands.
    pub(in crate::actor) fn passes(&self, handover: Handover) {
        let mut waited = self.0.lock();
        waited.holder = waited.holder.after(handover);
        if let Some(edge) = &waited.edge {
            edge.passes(handover);
        }
    }

    /// The actor will handle other messages, though it has not seen the answer yet.
    pub(in crate::actor) fn answered(&self) {
        let edge = {
            let mut waited = self.0.lock();
            waited.is_answered = true;
            waited.edge.take()
        };
        drop(edge);
    }
}
