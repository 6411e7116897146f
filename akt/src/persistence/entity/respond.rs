//! Responses to durable sends.
//!
//! The response is itself a durable send, committed with the step that handles the call. So the
//! sender always learns whether its call took effect, without keys or timeouts.

use std::sync::Arc;

use super::stash::ReplyTracker;
use super::{Entity, State};
use crate::actor::durable::Gate;
use crate::actor::reply::Handover;
use crate::actor::{AskFault, ReplySink, StoreError};
use crate::persistence::format;
use crate::persistence::store::Record;
use crate::persistence::stored_call::{CallFailure, Requester, Response, StoredCall};
use crate::wire::{AlignedBuffer, EncodeError, MethodId};

impl Entity {
    /// Returns the destination of the reply to the call that the running step handles.
    pub(super) fn responder(
        self: &Arc<Self>,
        to: Requester,
        method: MethodId,
    ) -> Box<dyn ReplySink> {
        Box::new(Responder {
            tracker: ReplyTracker::new(self, method),
            to,
        })
    }

    pub(super) fn response_record(
        &self,
        state: &mut State,
        to: Requester,
        response: Response,
    ) -> Record {
        let is_handled = !matches!(response, Err(CallFailure::NotHandled(_)));
        let mut send = |response| {
            let call = StoredCall::respond(to.token, response)?;
            self.send_record(state, to.sender.clone(), call)
        };
        let sent = send(response);
        let explain =
            |error: StoreError| send(Err(CallFailure::new(is_handled, error.to_string())));
        let Ok(record) = sent.or_else(explain) else {
            unreachable!("invariant: an encoding error is smaller than a record");
        };
        record
    }
}

struct Responder {
    tracker: ReplyTracker,
    to: Requester,
}

impl Responder {
    fn send(self, response: Response) {
        let Self { tracker, to } = self;
        let entity = &tracker.entity;
        entity.write_with_reply(tracker.step, &tracker.claim, |state| {
            let record = entity.response_record(state, to, response);
            if !state.steps.has_ended(tracker.step) {
                state.inbox.note_response(&record);
            }
            vec![record]
        });
    }
}

impl ReplySink for Responder {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let system = &self.tracker.entity.system;
        let reply = system.enter(|| format::encode_with(encode));
        self.send(reply.map_err(|error| CallFailure::ReplyLost(error.to_string())));
    }

    fn passes(&self, handover: Handover) {
        self.tracker.passes(handover);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        // The step that handles the stashed call responds.
        if self.tracker.is_stashed() {
            return;
        }
        let is_refusal =
            fault.not_delivered() || matches!(fault, AskFault::Decode(_) | AskFault::Refused(_));
        let is_handled = !is_refusal || self.tracker.entity.step() > self.tracker.step;
        self.send(Err(CallFailure::new(is_handled, fault.to_string())));
    }
}
