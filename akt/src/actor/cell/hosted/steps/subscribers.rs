//! Keeps subscribers from storing a deleted grain again.
//!
//! Loads and reads store no data, but an activation's hooks, timers and pipes can. So a deleted grain
//! that was activated for subscribers may store nothing until someone else calls it. The decision
//! follows the load, so a deletion is either seen or fences the activation's writes.
//!
//! The store does not tell a purge from `Ctx::delete_state`. Refusing every subscription would
//! therefore keep users from watching a grain that has only emptied itself.
//!
//! Once expiry has removed the empty row, the store does not tell the grain from a new one either. A
//! first subscription may create it then, but a subscriber that knew the grain before may not.

use std::sync::atomic::Ordering;

use crate::actor::cell::backlog::{Deferred, Origin, Position, Reason};
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::turn::Turn;
use crate::actor::error::SendFault;
use crate::actor::mailbox::locked::LockedMailbox;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::step::{Access, Gate};
use crate::base::limits::STORE_PAGE;

/// Returns `true` if `message` is an undecoded call for which `test` holds.
fn is_call(message: &mut dyn AnyMessage, test: impl Fn(&InboundCall) -> bool) -> bool {
    message.without_context(|message| {
        message.take_inbound().is_some_and(|call| {
            let holds = test(&call);
            message.set_inbound(call);
            holds
        })
    })
}

fn is_from_subscriber(call: &InboundCall) -> bool {
    call.kind().is_from_subscriber()
}

/// Returns `true` if the call comes from a subscriber, or runs no handler.
fn is_passive(call: &InboundCall) -> bool {
    is_from_subscriber(call) || call.kind().is_wake() || call.is_late()
}

/// Stored calls and task reports that precede the load were deleted with the grain.
fn is_passive_or_outdated(call: &InboundCall) -> bool {
    is_passive(call) || call.kind().is_for_stored_work()
}

impl Turn<'_> {
    fn stays_deleted(&self) -> bool {
        let owner = self.base().owner();
        owner.is_some_and(|owner| owner.stays_deleted().load(Ordering::Relaxed))
    }

    fn set_stays_deleted(&self, value: bool) {
        if let Some(owner) = self.base().owner() {
            owner.stays_deleted().store(value, Ordering::Relaxed);
        }
    }

    /// Does for a locked mailbox what [`dequeue_ahead`](Self::dequeue_ahead) does for the others,
    /// unless it holds an ordinary call. The mailbox must still be able to reorder or drop that call.
    fn dequeue_passive_calls(&mut self) {
        let has_no_call =
            |side: &LockedMailbox| side.all(|message| is_call(message, is_passive_or_outdated));
        if self.lifecycle().stop().is_some() || !self.locked_mailbox().is_some_and(has_no_call) {
            return;
        }
        let origin = Origin {
            position: Position::READ_AHEAD,
            ..Origin::default()
        };
        for _ in 0..STORE_PAGE {
            // With permits, these messages could make a drop-oldest mailbox drop the newest.
            let Some((message, _)) = self.locked_mailbox().and_then(|side| side.pop(false)) else {
                return;
            };
            self.queue_ready(Deferred { message, origin });
        }
    }

    /// Follows the load of a deleted grain and [`dequeue_ahead`](Self::dequeue_ahead). Unless the
    /// grain was called, its first messages are dequeued afterward, whatever its mailbox.
    pub(super) fn stay_deleted_unless_called(&mut self) {
        self.dequeue_passive_calls();
        let Some(work) = self.work_if_any() else {
            return;
        };
        let mut has_subscriber = false;
        for message in work.backlog.ready_mut() {
            if !is_call(&mut **message, is_passive_or_outdated) {
                return;
            }
            has_subscriber |= is_call(&mut **message, is_from_subscriber);
        }
        self.set_stays_deleted(has_subscriber);
    }

    /// Follows the load of a grain that may have lost its row. It counts as deleted if it was activated
    /// only for subscribers that have reached it before.
    pub(super) fn stay_deleted_for_earlier_subscribers(&mut self) {
        let Some(owner) = self.base().owner().cloned() else {
            return;
        };
        if !self.lifecycle().is_first_start() {
            return;
        }
        self.dequeue_ahead(STORE_PAGE);
        self.dequeue_passive_calls();
        let Some(work) = self
            .work_if_any()
            .filter(|work| work.backlog.has(Reason::Ready))
        else {
            return;
        };
        let are_all_earlier = work.backlog.ready_mut().all(|message| {
            is_call(&mut **message, |call| {
                owner.is_from_earlier_subscriber(call)
            })
        });
        self.set_stays_deleted(are_all_earlier);
    }

    /// Records whether anyone but subscribers uses the activation. Decoding loses that information.
    pub(in crate::actor::cell::hosted) fn note_sender(
        &mut self,
        message: &mut dyn AnyMessage,
        origin: Origin,
    ) {
        let is_watched = self.stays_deleted() || self.has_subscribers();
        if is_watched && origin.timer == 0 && !is_call(message, is_passive) {
            self.set_stays_deleted(false);
            self.note_ordinary_call();
        }
        if is_watched {
            self.set_view_read(is_call(message, is_from_subscriber));
        }
    }

    pub(in crate::actor::cell::hosted) fn would_store_state(
        &mut self,
        gate: &dyn Gate,
        access: Access,
    ) -> bool {
        self.stored()
            .is_some_and(|state| gate.would_store(state, access, false))
    }

    /// A message to the grain itself counts, because it would pass for an ordinary call.
    pub(super) fn would_recreate(&mut self, gate: &dyn Gate, access: Access) -> bool {
        self.stays_deleted()
            && (gate.has_told(self.base().uid)
                || self
                    .stored()
                    .is_some_and(|state| gate.would_store(state, access, true)))
    }

    /// Discards the running step, and ends the activation and its subscriptions. The next activation
    /// gets the other messages.
    pub(super) fn refuse_recreation(&mut self) {
        self.roll_back(Some(SendFault::GrainDeleted.into()));
        if let Some(owner) = self.base().owner() {
            owner.mark_stale();
            if let Some(subscribers) = owner.subscribers() {
                subscribers.end_as_deleted();
            }
        }
        self.refuse_waiting_subscribers();
        // An activation that ends without a message would count as a failed start.
        let activity = self.engine().activity;
        self.begin_message();
        self.engine().activity = activity;
    }

    fn refuse_waiting_subscribers(&mut self) {
        let Some(work) = self.work_if_any() else {
            return;
        };
        for mut kept in work.backlog.take(Reason::Ready) {
            if !is_call(&mut *kept.message, is_from_subscriber) {
                work.backlog.defer(kept, Reason::Ready);
                continue;
            }
            drop(kept.message.take_context());
            if let Some(call) = kept.message.take_inbound() {
                call.refuse(SendFault::GrainDeleted.into());
            }
        }
        self.publish_waiting();
    }
}
