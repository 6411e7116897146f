//! Stores the reply to a call with an idempotency key, and holds it until the step commits.

use std::convert::identity;
use std::sync::Arc;

use bytes::Bytes;

use super::Key;
use super::memory::Handled;
use crate::actor::durable::output::{ClaimOutcome, OpenReply, Verdict};
use crate::actor::durable::ticket::uncertain;
use crate::actor::durable::{OutputGate, StepNumber};
use crate::actor::{AskFault, ReplySink};
use crate::base::limits::IDEMPOTENCY_REPLY_BYTES;
use crate::persistence::entity::Entity;
use crate::persistence::format::rejected;
use crate::wire::{AlignedBuffer, EncodeError, Purpose};

pub(super) struct KeyedSink {
    entity: Arc<Entity>,
    step: StepNumber,
    key: Key,
    caller: Option<Box<dyn ReplySink>>,
    claim: ClaimOutcome,
    _open: Option<OpenReply>,
}

impl KeyedSink {
    pub(super) fn new(
        entity: Arc<Entity>,
        step: StepNumber,
        key: Key,
        caller: Option<Box<dyn ReplySink>>,
    ) -> Self {
        Self {
            _open: caller.as_ref().and_then(|_| entity.open_reply()),
            claim: entity.claim_outcome(),
            entity,
            step,
            key,
            caller,
        }
    }

    /// Answers a repeated call.
    pub(super) fn repeat(self, earlier: Handled) {
        let outcome = earlier.record.reply.ok_or_else(|| match earlier.running {
            Some(_) => AskFault::NoReply,
            None => AskFault::ReplyNotSent(
                "this idempotency key was handled, but no reply was stored".into(),
            ),
        });
        // The original call may be committed even if this step is not.
        self.send(outcome, uncertain);
    }

    fn store(&self, reply: Option<&Bytes>) {
        let claim = &self.claim;
        self.entity.write_with_reply(self.step, claim, |state| {
            let mut records = Vec::new();
            for key in self.key.spellings() {
                let call = state.keys.handled_mut(key);
                let Some(call) = call.filter(|call| call.running == Some(self.step)) else {
                    continue;
                };
                call.running = None;
                call.record.reply = reply
                    .filter(|reply| reply.len() <= IDEMPOTENCY_REPLY_BYTES)
                    .cloned();
                if call.record.reply.is_some() {
                    records.extend(self.entity.key_records(key, &call.record));
                }
            }
            records
        });
    }

    fn send(mut self, outcome: Result<Bytes, AskFault>, on_failure: fn(AskFault) -> AskFault) {
        let Some(caller) = self.caller.take() else {
            return;
        };
        let is_result = outcome.is_ok();
        let claim = self.claim.clone();
        let decide = move |verdict: Verdict| claim.check().and(verdict.map_err(on_failure));
        let send = move |verdict: Verdict| match decide(verdict).and(outcome) {
            Ok(reply) => caller.reply(&mut |buffer| {
                buffer.align();
                buffer.extend_from_slice(&reply);
                Ok(())
            }),
            Err(fault) => caller.fault(fault),
        };
        let ticket = self.entity.ticket(self.step);
        ticket.hold_reply(is_result, Box::new(send));
    }
}

impl ReplySink for KeyedSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = AlignedBuffer::new().with_purpose(Purpose::Storage);
        if let Err(error) = self.entity.system.enter(|| encode(&mut buffer)) {
            // No retry could get this reply, so the call is rolled back while that is possible.
            if matches!(error, EncodeError::Failed(_))
                && self
                    .entity
                    .ticket(self.step)
                    .running()
                    .is_some_and(|running| running.step == self.step)
            {
                self.entity.state.lock().open.fail(rejected(&error));
            }
            return self.fault(AskFault::ReplyNotSent(error.to_string().into()));
        }
        let reply = Bytes::copy_from_slice(buffer.as_slice());
        self.store(Some(&reply));
        self.send(Ok(reply), identity);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        self.store(None);
        self.send(Err(uncertain(fault)), identity);
    }
}
