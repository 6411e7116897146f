//! Opens the call of a transaction, and receives the result of its handler.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use super::Request;
use crate::actor::step::StepNumber;
use crate::actor::step::output::{Output, Verdict};
use crate::actor::{AskFault, InboundCall, ReplySink};
use crate::persistence::entity::Entity;
use crate::persistence::entity::calls::keyed::repeat_transaction;
use crate::persistence::entity::calls::reply_with;
use crate::persistence::entity::proto::Key;
use crate::persistence::records::format::rejected;
use crate::wire::{AlignedBuffer, EncodeError, Purpose};

/// The call that began a part.
pub(crate) struct PartCall {
    pub(crate) request: Request,
    pub(crate) key: Option<Key>,
}

pub(crate) fn admit_transaction(
    entity: &Entity,
    plan: Bytes,
    key: Option<Key>,
    mut call: InboundCall,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    if let Some(key) = &key
        && repeat_transaction(entity, key, &mut call)
    {
        return;
    }
    let response = Arc::new(OnceLock::<Bytes>::new());
    let request = Request {
        plan,
        context: call.context(),
        origin: call.origin.clone(),
        response: Arc::clone(&response),
    };
    let mut core = entity.core();
    if let Some(caller) = call.sink.take() {
        let respond = move |verdict: Verdict| match (response.get(), verdict) {
            (None, Err(fault)) => caller.fault(fault),
            (response, _) => reply_with(caller, response.map_or(&[], |response| response)),
        };
        // Every way in which the step can end releases this, also a failure of an earlier one.
        core.hold_in_step(Output::Reply(Box::new(respond)));
    }
    core.join(Box::new(PartCall { request, key }));
    let step = core.current();
    drop(core);
    let entity = entity.to_arc();
    let sink = Box::new(HandlerSink { entity, step });
    decode(call.for_handler(Some(sink)));
}

/// Receives the result of a handler that runs in a transaction.
struct HandlerSink {
    entity: Arc<Entity>,
    step: StepNumber,
}

impl ReplySink for HandlerSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = AlignedBuffer::new().with_purpose(Purpose::Storage);
        let reply = match self.entity.system.enter(|| encode(&mut buffer)) {
            Ok(()) => Ok(Bytes::copy_from_slice(buffer.as_slice())),
            Err(error) => Err(AskFault::Store(rejected(error))),
        };
        self.entity.core().reply_in_transaction(self.step, reply);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        self.entity
            .core()
            .reply_in_transaction(self.step, Err(fault));
    }
}
