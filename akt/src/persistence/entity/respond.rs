//! Responses to durable sends.
//!
//! The response is itself a durable send, committed with the step that handles the call. So the
//! sender always learns whether its call took effect, without keys or timeouts.

use std::sync::Arc;

use super::{Entity, State};
use crate::actor::durable::Gate;
use crate::actor::{AskFault, ReplySink, StoreError, Ticket};
use crate::persistence::format::{self, Response, StoredCall};
use crate::persistence::store::{EntityId, Record};
use crate::wire::{AlignedBuffer, EncodeError};

impl Entity {
    /// Returns the destination of the reply to the call that the running step handles.
    pub(super) fn responder(self: &Arc<Self>, to: (EntityId, u64)) -> Box<dyn ReplySink> {
        Box::new(Responder {
            entity: Arc::clone(self),
            step: self.step(),
            to,
        })
    }

    /// Deals with a due record whose step was rolled back.
    pub(super) fn not_handled(&self, state: &mut State, record: Record, fault: &AskFault) {
        let call = StoredCall::decode(&record.data).ok();
        let Some(to) = call.and_then(|call| call.respond_to) else {
            return state.pending.put(self.postponed(record, fault));
        };
        let reason = match fault {
            AskFault::NoReply => "the handler panicked or failed".to_owned(),
            fault => fault.to_string(),
        };
        let response = self.response_record(state, to, Err((false, reason)));
        state.pending.delete(record.name);
        state.pending.put(response);
    }

    fn response_record(
        &self,
        state: &mut State,
        (to, token): (EntityId, u64),
        response: Response,
    ) -> Record {
        let encode = |response| StoredCall::respond(token, response)?.encode();
        let is_handled = !matches!(response, Err((false, _)));
        let explain = |error: StoreError| encode(Err((is_handled, error.to_string())));
        let Ok(data) = encode(response).or_else(explain) else {
            unreachable!("invariant: an encoding error is smaller than a record");
        };
        self.send_record(state, to, data)
    }
}

struct Responder {
    entity: Arc<Entity>,
    step: u64,
    to: (EntityId, u64),
}

impl Responder {
    fn send(self, response: Response) {
        let Self { entity, step, to } = self;
        let gate = Arc::clone(&entity) as _;
        let is_in_step = Ticket { gate, step }.running().is_some();
        let mut state = entity.state.lock();
        let record = entity.response_record(&mut state, to, response);
        if is_in_step || step > state.ended {
            state.open.changes.put(record);
        } else {
            state.pending.put(record);
            entity.drive(state);
        }
    }
}

impl ReplySink for Responder {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let reply = self.entity.system.enter(|| format::encode_with(encode));
        self.send(reply.map_err(|error| (true, error.to_string())));
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let is_refusal =
            fault.not_delivered() || matches!(fault, AskFault::Decode(_) | AskFault::Refused(_));
        let is_handled = !is_refusal || self.entity.step() > self.step;
        self.send(Err((is_handled, fault.to_string())));
    }
}
