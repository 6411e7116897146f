//! Applies admission control to the next message of a durable grain.

use crate::actor::call::message_context::MessageContext;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::backlog::Origin;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::turn::Turn;
use crate::actor::remoting::codec::decode_into;
use crate::actor::step::{Decision, Fact};
use crate::base::time;

impl Turn<'_> {
    /// Refuses or defers the message if the grain or its node is overloaded, and returns `true` if
    /// it did.
    pub(in crate::actor::cell::hosted) fn withhold(
        &mut self,
        message: &mut dyn AnyMessage,
        origin: Origin,
    ) -> bool {
        let Some(gate) = self.gate().filter(|_| self.base().owner().is_some()) else {
            return false;
        };
        let budget = budget_of(message).map(|budget| self.until_hang_up(budget, message));
        let mut is_decoded = true;
        let decision = gate.admit(budget, self.take_was_idle(), &mut || {
            // It will be skipped, so it needs no turn.
            if message.requester().is_some_and(|it| it.is_gone()) {
                return false;
            }
            is_decoded = self.decode_early(message, budget);
            // A handoff waits for a grain that is stopping.
            if !is_decoded || self.lifecycle().stop().is_some() || self.is_read_only(message) {
                return false;
            }
            if let Some(owner) = self.base().owner() {
                owner.note_writer(message.without_context(|message| message.method()));
            }
            true
        });
        match decision {
            _ if !is_decoded => self.release_permit(origin.permit),
            Decision::Run => return false,
            Decision::Wait => self.put_back(message, origin),
            Decision::Refuse => {
                // A call that has timed out is only skipped, which one stall can cause.
                if !budget.is_some_and(|budget| budget.is_spent(time::now()))
                    && let Some(owner) = self.base().owner()
                {
                    owner.note_shed();
                }
                self.refuse_overloaded(message, &origin);
            }
        }
        true
    }

    /// Shortens the budget of a call whose client is expected to hang up before its timeout.
    fn until_hang_up(&self, budget: TimeBudget, message: &mut dyn AnyMessage) -> TimeBudget {
        if budget.may_hang_up()
            && let Some(requester) = message.requester()
            && let Some(owner) = self.base().owner()
            && let Some(hang_up) = owner.expected_hang_up(&*requester)
        {
            return budget.ending_by(hang_up);
        }
        budget
    }

    /// Keeps a later call from passing the write lane with the turn of a call that was refused.
    pub(in crate::actor::cell::hosted) fn return_unused_turn(&mut self) {
        if self.claim.is_queue_empty()
            && let Some(gate) = self.gate()
        {
            gate.note(Fact::RefusedLastCall);
        }
    }

    /// Gives up any permit, which a stop hook would keep from other grains.
    pub(in crate::actor::cell::hosted) fn leave_admission_queue(&mut self) {
        if let Some(gate) = self.gate() {
            gate.note(Fact::LeftQueue);
        }
    }

    /// Decodes a remote call, so that its handler is known. Returns `false` if that failed it.
    fn decode_early(&self, message: &mut dyn AnyMessage, budget: Option<TimeBudget>) -> bool {
        let Some(call) = message.take_inbound() else {
            return true;
        };
        if !call.kind().is_direct() {
            message.set_inbound(call);
            return true;
        }
        let context = call.context_with_origin(self.vtable().checks_caller);
        let context = MessageContext::with_budget(context, budget);
        let is_decoded = decode_into(message, *call, self.base());
        if let Some(context) = context.filter(|_| is_decoded) {
            message.set_context(Box::new(context));
        }
        is_decoded
    }

    fn is_read_only(&self, message: &mut dyn AnyMessage) -> bool {
        let Some(durable) = &self.vtable().durable else {
            return true;
        };
        message.without_context(|message| (durable.admit)(message, None))
    }
}

fn budget_of(message: &mut dyn AnyMessage) -> Option<TimeBudget> {
    if !message.is_special() {
        return None;
    }
    if let Some(call) = message.take_inbound() {
        let budget = call.budget();
        message.set_inbound(call);
        return budget;
    }
    let context = message.take_context()?;
    let budget = context.budget();
    message.set_context(context);
    budget
}
