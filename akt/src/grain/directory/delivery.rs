//! Delivers messages to a grain's entry on this node, which may activate the grain or hold them.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::message::AnyMessage;
use crate::actor::{SendFault, exceeds_capacity, unless_exceeding};
use crate::base::limits;
use crate::grain::directory::activation::{Fault, Parcel};
use crate::grain::directory::admission::{Entrance, attach};
use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;
use crate::grain::directory::slot::Taken;
use crate::grain::handoff::resolve;

/// Why an entry did not accept a message.
pub(in crate::grain) enum Rejection {
    /// The entry has left the directory: look the grain up again.
    Removed,
    Fault(SendFault),
}

/// A message that was not accepted.
pub(in crate::grain) struct Returned {
    pub(in crate::grain) rejection: Rejection,
    pub(in crate::grain) parcel: Parcel,
}

impl Host {
    /// Delivers or holds a local message with the thread's context, or leaves it as it was.
    #[inline]
    pub(in crate::grain) fn offer_message(
        &self,
        entry: &Arc<Entry>,
        message: &mut dyn AnyMessage,
    ) -> Result<(), Rejection> {
        message.inherit_context(self.vtable.checks_caller);
        self.offer_with_context(entry, message)
            .inspect_err(|_| drop(message.take_context()))
    }

    #[inline]
    fn offer_with_context(
        &self,
        entry: &Arc<Entry>,
        message: &mut dyn AnyMessage,
    ) -> Result<(), Rejection> {
        self.touch(entry);
        let entrance = self
            .admit_message(entry, message)
            .map_err(Rejection::Fault)?;
        match entry
            .slot
            .deliver_if_active(|live| live.actor.offer(message))
        {
            // The slot may have to keep the message, so it moves to the heap. Nothing has been
            // accepted yet, so it does not matter if the slot changes before it is locked again.
            None | Some(Err(SendFault::Stopped)) => {}
            Some(sent) => return sent.map_err(Rejection::Fault),
        }
        self.offer(entry, Parcel::Message(message.boxed()), entrance)
            .map_err(|returned| {
                returned.parcel.put_back(message);
                returned.rejection
            })
    }

    /// Activates a grain without calling it.
    pub(in crate::grain) fn offer_activation(&self, entry: &Arc<Entry>) -> Result<(), Rejection> {
        self.touch(entry);
        self.offer(entry, Parcel::Activate, Entrance::WAKEUP)
            .map_err(|returned| returned.rejection)
    }

    /// Delivers or holds a message that admission control has let through.
    pub(in crate::grain) fn offer(
        &self,
        entry: &Arc<Entry>,
        parcel: Parcel,
        entrance: Entrance,
    ) -> Result<(), Returned> {
        // Remote calls cannot be returned to their senders, so they need the larger buffer.
        let may_wait = !entry.is_moving.load(Ordering::Relaxed) && !exceeds_capacity();
        let capacity = match parcel {
            Parcel::Message(_) if may_wait => limits::GRAIN_WAITING,
            _ => limits::GRAIN_HANDOFF_WAITING,
        };
        let mut is_queued = false;
        let activate = || {
            let activated = self.activate(entry, None, entrance);
            is_queued = matches!(activated, Err(Fault::Queued));
            activated
        };
        let returned = |rejection, parcel| Err(Returned { rejection, parcel });
        match entry.slot.deliver(parcel, capacity, activate) {
            Taken::Delivered => Ok(()),
            Taken::Waiting => {
                self.admit_if_busy(entry);
                Ok(())
            }
            Taken::Held if is_queued => Ok(()),
            Taken::Held => {
                resolve(&self.router.coordinator, Arc::clone(entry));
                Ok(())
            }
            Taken::Removed(parcel) => returned(Rejection::Removed, parcel),
            Taken::Refused(fault, parcel) => {
                if entry.is_removed() {
                    self.changed(entry.hash).notify_waiters();
                }
                returned(Rejection::Fault(fault.into()), parcel)
            }
            Taken::Full(parcel) => returned(Rejection::Fault(SendFault::MailboxFull), parcel),
        }
    }

    /// Waits for capacity. After [`SendFault::GrainMoving`], the message must be routed again.
    pub(in crate::grain) async fn wait(
        &self,
        entry: &Entry,
        message: &mut dyn AnyMessage,
    ) -> Result<(), SendFault> {
        let mut changed = pin!(self.changed(entry.hash).notified());
        changed.as_mut().enable();
        if let Some(live) = entry.slot.active() {
            // The budget is in scope while an ask is polled.
            if let Some(budget) = TimeBudget::current() {
                message.inherit_context(self.vtable.checks_caller);
                attach(message, budget);
            }
            return live.actor.send(message).await.map_err(|fault| {
                drop(message.take_context());
                match fault {
                    SendFault::Stopped => SendFault::GrainMoving,
                    other => other,
                }
            });
        }
        if !entry.slot.has_capacity(limits::GRAIN_WAITING) {
            unless_exceeding(changed).await;
        }
        Err(SendFault::GrainMoving)
    }
}
