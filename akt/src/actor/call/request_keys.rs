//! Gives the calls of a hand-written HTTP route idempotency keys that are derived from that of its request.
//!
//! The route's own calls are numbered, and a repeat gets the stored reply. The calls that other actors make for it
//! have no order that a retry would keep, so their keys only let a grain refuse a second attempt at the request.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use super::ask_log::{AskLog, Fate};
use super::kind::CallKey;
use crate::base::rng::Rng;
use crate::wire::KindId;

/// Precedes the number of a route's own call in its key. Stores hold these keys, so no suffix may change.
const NUMBERED: &str = "/call/";
const RELAYED: &str = "/relayed";
const DIVERGED: &str = "/diverged";

/// No key that akt derives from a header is longer.
const REQUEST_KEY_BYTES: usize = 64;

/// What the calls in a context have to do with a request to a hand-written route.
pub(crate) enum RequestScope {
    /// The route itself makes them. It has `keys` if the request has one.
    Route {
        log: Arc<AskLog>,
        keys: Option<Arc<RequestKeys>>,
    },
    /// A handler makes them, whose own call had no key, and so is repeated with the request.
    Relayed(RequestAttempt),
}

impl RequestScope {
    pub(crate) fn attempt(&self) -> Option<&RequestAttempt> {
        match self {
            Self::Route { keys, .. } => Some(&keys.as_ref()?.attempt),
            Self::Relayed(attempt) => Some(attempt),
        }
    }
}

/// One arrival of a request that has a key.
#[derive(Clone)]
#[cfg_attr(feature = "remote", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct RequestAttempt {
    key: String,
    /// A random number.
    id: u64,
}

impl RequestAttempt {
    /// A peer can send any text.
    pub(crate) fn is_valid(&self) -> bool {
        self.key.len() <= REQUEST_KEY_BYTES
    }

    /// Returns the key that all relayed calls of this attempt share.
    pub(crate) fn relayed_key(&self) -> CallKey {
        CallKey {
            text: format!("{}{RELAYED}", self.key).into(),
            alias: None,
            request_hash: Some(self.id.to_string()),
        }
    }
}

/// The place of a call in a request to a hand-written route, which its key tells.
pub(crate) enum RouteCall {
    /// The route's own call of a handler of a grain. `diverged` is the key under which the grain notes that a
    /// retry has made such a call with other arguments.
    Numbered { is_first: bool, diverged: Bytes },
    /// Another actor makes it for the route. [`CallKey::request_hash`] identifies the attempt.
    Relayed,
}

impl RouteCall {
    pub(crate) fn of(key: &CallKey) -> Option<Self> {
        // A key that the application has chosen has no hash.
        key.request_hash.as_ref()?;
        let text = str::from_utf8(&key.text).ok()?;
        if text.ends_with(RELAYED) {
            return Some(Self::Relayed);
        }
        let (request, number) = text.rsplit_once(NUMBERED)?;
        Some(Self::Numbered {
            is_first: number == "1",
            diverged: format!("{request}{DIVERGED}").into(),
        })
    }
}

/// A grain's kind and key, and a method's name. A transaction has no grain.
type Callee = (Option<(KindId, Vec<u8>)>, &'static str);

/// The keys of one request.
pub(crate) struct RequestKeys {
    attempt: RequestAttempt,
    request_hash: Option<String>,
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
        let text = key.alias.unwrap_or(key.text);
        Self {
            attempt: RequestAttempt {
                key: String::from_utf8_lossy(&text).into_owned(),
                id: Rng::fresh().next_u64(),
            },
            request_hash: key.request_hash,
            calls: Mutex::default(),
            latest: Mutex::default(),
        }
    }

    #[cfg(feature = "saga")]
    pub(crate) fn request_hash(&self) -> Option<String> {
        self.request_hash.clone()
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
        CallKey {
            text: format!("{}{NUMBERED}{number}", self.attempt.key).into(),
            alias: None,
            request_hash: self.request_hash.clone(),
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
