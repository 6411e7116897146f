//! Gives the calls of a hand-written HTTP route idempotency keys that are derived from that of its request.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use super::ask_log::Fate;
use super::kind::CallKey;
use crate::wire::KindId;

/// A grain's kind and key, and a method's name. A transaction has no grain.
type Callee = (Option<(KindId, Vec<u8>)>, &'static str);

/// The keys of one request.
pub(crate) struct RequestKeys {
    key: CallKey,
    calls: Mutex<BTreeMap<Callee, Calls>>,
    /// The ask that is being sent, until its caller [takes](take_attempt) it.
    latest: Mutex<Option<Numbered>>,
}

struct Numbered {
    callee: Callee,
    arguments: Bytes,
    number: u32,
}

/// The calls of one method of one grain. A grain keeps the keys of its handlers apart, so a repeated request gets
/// the same keys even if it calls its grains in another order.
#[derive(Default)]
struct Calls {
    count: u32,
    /// The arguments and numbers of those whose [attempts](Attempt) have ended without a reply.
    failed: Vec<(Bytes, u32)>,
}

impl RequestKeys {
    pub(crate) fn new(key: CallKey) -> Self {
        Self {
            key,
            calls: Mutex::default(),
            latest: Mutex::default(),
        }
    }

    #[cfg(feature = "saga")]
    pub(crate) fn request_hash(&self) -> Option<String> {
        self.key.request_hash.clone()
    }

    /// Returns the key of a transaction whose calls have the digest `calls`.
    pub(crate) fn for_transaction(&self, calls: u64) -> Bytes {
        let calls = Bytes::copy_from_slice(&calls.to_le_bytes());
        self.for_ask((None, "transaction"), calls).text
    }

    /// The caller must [take](take_attempt) the attempt before it makes another call.
    pub(crate) fn for_ask(&self, callee: Callee, arguments: Bytes) -> CallKey {
        let number = self.next(callee.clone(), &arguments);
        *self.latest.lock() = Some(Numbered {
            callee,
            arguments,
            number,
        });
        self.numbered(number)
    }

    pub(crate) fn for_tell(&self, callee: Callee, arguments: &Bytes) -> CallKey {
        self.numbered(self.next(callee, arguments))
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

/// A call with a key. Unless the route gets its reply, the route's own retry gets the same key again.
pub(crate) struct Attempt {
    keys: Arc<RequestKeys>,
    /// `None` once the route has the reply.
    call: Option<Numbered>,
}

/// Returns the call that the running route has just made, if that has got a key.
pub(crate) fn take_attempt() -> Option<Attempt> {
    let keys = super::message_context::request_keys()?;
    let call = Some(keys.latest.lock().take()?);
    Some(Attempt { keys, call })
}

impl Attempt {
    pub(crate) fn end(mut self, fate: Fate) {
        if matches!(fate, Fate::Handled | Fate::Refused) {
            self.call = None;
        }
    }
}

impl Drop for Attempt {
    fn drop(&mut self) {
        if let Some(call) = self.call.take() {
            let mut all = self.keys.calls.lock();
            let failed = &mut all.entry(call.callee).or_default().failed;
            failed.push((call.arguments, call.number));
        }
    }
}
