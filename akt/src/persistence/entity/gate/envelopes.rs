//! Passes each envelope to the part of the entity that handles it.

use std::sync::Arc;

use crate::actor::durable::EnvelopeGate;
use crate::actor::{AskFault, InboundCall};
use crate::persistence::entity::Entity;
use crate::persistence::format::{self, Envelope, MALFORMED_ENVELOPE, named_call};
use crate::persistence::stored_call::StoredCall;

impl EnvelopeGate for Entity {
    fn is_ready_for(&self, envelope: &InboundCall) -> bool {
        self.is_key_known(envelope) && self.is_task_known(envelope)
    }

    fn expect(&self, envelope: &InboundCall) {
        self.want_key(envelope);
    }

    fn prepare(self: Arc<Self>) {
        self.start_lookup();
    }

    fn peek(&self, envelope: &InboundCall) -> Option<InboundCall> {
        match Envelope::decode(envelope)? {
            Envelope::Keyed {
                method, key, body, ..
            } => self
                .is_new_key(method, key, &body)
                .then(|| named_call(method, body, None)),
            Envelope::Transaction(call) => call
                .key
                .is_none_or(|key| self.is_new_key(format::TRANSACTION_METHOD, key, &[]))
                .then(|| named_call(call.method, call.body, None)),
            Envelope::Due { activation, token } => self.peek_due(activation, token),
            Envelope::Task(report) => self.peek_report(&report),
            Envelope::Wake { .. } | Envelope::Probe | Envelope::Load { .. } => None,
        }
    }

    fn admit(
        self: Arc<Self>,
        mut envelope: InboundCall,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        if self.options.discards_on_error {
            self.state.lock().open.note_envelope();
        }
        match Envelope::decode(&envelope) {
            _ if envelope.is_late() => return envelope.drop_late(),
            _ if envelope.sink.as_ref().is_some_and(|sink| sink.is_refused()) => return,
            None => return envelope.refuse(AskFault::Decode(MALFORMED_ENVELOPE.into())),
            Some(Envelope::Keyed {
                method,
                key,
                body,
                checks_arguments,
            }) => {
                let call = named_call(method, body, envelope.sink.take());
                self.admit_keyed(key, checks_arguments, call, decode);
            }
            Some(Envelope::Due { activation, token }) => self.admit_due(activation, token, decode),
            Some(Envelope::Wake { now }) => self.wake(now),
            Some(Envelope::Task(report)) => return self.admit_report(&report, envelope, decode),
            Some(Envelope::Transaction(call)) => {
                return self.admit_transaction(call, envelope, decode);
            }
            Some(Envelope::Load { .. }) => {}
            Some(Envelope::Probe) => return self.probe(envelope.sink.take()),
        }
        if let Some(sink) = envelope.sink.take() {
            sink.reply(&mut |_| Ok(()));
        }
    }

    fn stash(self: Arc<Self>, call: InboundCall) -> InboundCall {
        self.stash_stored(call)
    }

    fn note_unstored_stash(&self) {
        let record = self.state.lock().open.record().cloned();
        if let Some(Ok(call)) = record.map(|record| StoredCall::decode(&record.data)) {
            self.warn_of_unstored_work(call.method);
        }
    }

    fn note_deferred(self: Arc<Self>) {
        let mut state = self.state.lock();
        if state.inbox.wake_after_cut_page() {
            self.drive(state);
        }
    }
}
