//! Gives the calls of a hand-written HTTP route idempotency keys that are derived from that of its request.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use super::kind::CallKey;
use crate::actor::reply::Handover;
use crate::actor::{AnyRef, AskFault, InboundCall, ReplySink};
use crate::wire::{AlignedBuffer, EncodeError, KindId};

/// A grain's kind and key, and a method's name. A transaction has no grain.
type Callee = (Option<(KindId, Vec<u8>)>, &'static str);

/// The keys of one request.
pub(crate) struct RequestKeys {
    key: CallKey,
    calls: Mutex<BTreeMap<Callee, Calls>>,
}

/// The calls of one method of one grain. A grain keeps the keys of its handlers apart, so a repeated request gets
/// the same keys even if it calls its grains in another order.
#[derive(Default)]
struct Calls {
    count: u32,
    /// The arguments and numbers of those that have failed. The route's own retry gets the same key again.
    failed: Vec<(Bytes, u32)>,
}

impl RequestKeys {
    pub(crate) fn new(key: CallKey) -> Self {
        Self {
            key,
            calls: Mutex::default(),
        }
    }

    #[cfg(feature = "saga")]
    pub(crate) fn request_hash(&self) -> Option<String> {
        self.key.request_hash.clone()
    }

    /// Returns the key of a transaction. Its grains and handlers are part of what is stored.
    pub(crate) fn for_transaction(&self) -> Bytes {
        self.numbered(self.next((None, "transaction"), &Bytes::new()))
            .text
    }

    /// Returns the key of `call`, and watches its reply.
    pub(crate) fn for_call(self: Arc<Self>, callee: Callee, call: &mut InboundCall) -> CallKey {
        let number = self.next(callee.clone(), &call.body);
        let key = self.numbered(number);
        if let Some(caller) = call.sink.take() {
            call.sink = Some(Box::new(NumberedSink {
                keys: self,
                callee,
                call: (call.body.clone(), number),
                caller,
            }));
        }
        key
    }

    fn next(&self, callee: Callee, arguments: &Bytes) -> u32 {
        let mut all = self.calls.lock();
        let calls = all.entry(callee).or_default();
        if let Some(index) = calls.failed.iter().position(|(it, _)| it == arguments) {
            return calls.failed.remove(index).1;
        }
        calls.count += 1;
        calls.count
    }

    fn numbered(&self, number: u32) -> CallKey {
        let text = self.key.alias.as_ref().unwrap_or(&self.key.text);
        CallKey {
            text: Bytes::from([text, format!("/call/{number}").as_bytes()].concat()),
            alias: None,
            request_hash: self.key.request_hash.clone(),
        }
    }
}

struct NumberedSink {
    keys: Arc<RequestKeys>,
    callee: Callee,
    call: (Bytes, u32),
    caller: Box<dyn ReplySink>,
}

impl ReplySink for NumberedSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        self.caller.reply(encode);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        // The route can retry as soon as it has the fault, so this comes first.
        let mut all = self.keys.calls.lock();
        all.entry(self.callee).or_default().failed.push(self.call);
        drop(all);
        self.caller.fault(fault);
    }

    fn is_abandoned(&self) -> bool {
        self.caller.is_abandoned()
    }

    fn passes(&self, handover: Handover) {
        self.caller.passes(handover);
    }

    fn is_refused(&self) -> bool {
        self.caller.is_refused()
    }

    fn located(&mut self, actor: &AnyRef) {
        self.caller.located(actor);
    }
}
