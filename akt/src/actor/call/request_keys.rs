//! Gives the calls of a hand-written HTTP route idempotency keys that are derived from that of its request.
//!
//! The route's own calls to grains are numbered, and a repeat gets the stored reply. Its [attempt](super::request_attempt)
//! protects all other calls, and those that a retry numbers differently.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::{self, ThreadId};

use bytes::Bytes;
use parking_lot::Mutex;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::ask_log::{AskLog, Fate};
use super::kind::CallKey;
use super::request_attempt::RequestAttempt;
use crate::actor::error::SendFault;
use crate::actor::store_error::{StoreError, StoreErrorKind};
use crate::wire::KindId;

/// Precedes the number of a route's own call in its key. Stores hold these keys, so it must never change.
const NUMBERED: &str = "/call/";

/// Takes the place of a handler's name for a transaction.
pub(crate) const TRANSACTION: &str = "transaction";

/// What the calls in a context have to do with a request to a hand-written route.
pub(crate) enum RequestScope {
    /// The route itself makes them. It has `keys` if the request has one.
    Route {
        log: Arc<AskLog>,
        keys: Option<Arc<RequestKeys>>,
    },
    /// Other code makes them, which a retry of the request runs again.
    Relayed(RequestAttempt),
    /// They need no protection, because a route makes them for a safe method such as `GET`, or they publish a message
    /// that has an ID. They belong to no other request that a handle is linked to.
    Safe,
}

impl RequestScope {
    pub(crate) fn attempt(&self) -> Option<&RequestAttempt> {
        match self {
            Self::Route { keys, .. } => Some(&keys.as_ref()?.attempt),
            Self::Relayed(attempt) => Some(attempt),
            Self::Safe => None,
        }
    }
}

/// Refuses a route's tell. Its recipient would refuse all such tells of a retry, and could not report that to the route.
#[cold]
pub(crate) fn cannot_have_key(method: &str) -> SendFault {
    let detail = format!(
        "`{method}` is `local`, returns a stream or is not a grain's, so it cannot use the HTTP request's idempotency \
         key, and a retry could lose this tell; await the call, or mark the handler `idempotent`"
    );
    SendFault::Store(StoreError::new(StoreErrorKind::Rejected, detail))
}

/// A grain's kind and key, and a method's name. A transaction has no grain.
type Callee = (Option<(KindId, Vec<u8>)>, &'static str);

/// The keys of one request.
pub(crate) struct RequestKeys {
    attempt: RequestAttempt,
    request_hash: Option<String>,
    calls: Mutex<BTreeMap<Callee, Calls>>,
    /// The ask that each thread is sending, until its caller [takes](take_attempt) it.
    latest: Mutex<Vec<(ThreadId, Numbered)>>,
}

struct Numbered {
    callee: Callee,
    arguments: Bytes,
    number: usize,
}

/// The calls of one method of one grain. A grain keeps the keys of its handlers apart, so a repeated request gets
/// the same keys even if it calls its grains in another order.
#[derive(Default)]
struct Calls {
    /// See [`History`](super::request_attempt::History).
    digests: Vec<u64>,
    /// The arguments and numbers of those whose [attempts](Attempt) have ended without a reply.
    failed: Vec<(Bytes, usize)>,
}

impl RequestKeys {
    pub(crate) fn new(key: CallKey) -> Self {
        let text = key.alias.unwrap_or(key.text);
        Self {
            attempt: RequestAttempt::new(&String::from_utf8_lossy(&text)),
            request_hash: key.request_hash,
            calls: Mutex::default(),
            latest: Mutex::default(),
        }
    }

    pub(crate) fn attempt(&self) -> &RequestAttempt {
        &self.attempt
    }

    #[cfg(feature = "saga")]
    pub(crate) fn request_hash(&self) -> Option<String> {
        self.request_hash.clone()
    }

    /// Like [`for_ask`](Self::for_ask), for a transaction with these digests. After a failure, one with the same `calls`
    /// counts as its retry even with other `arguments`.
    pub(crate) fn for_transaction(&self, calls: u64, arguments: u64) -> CallKey {
        let calls = Bytes::copy_from_slice(&calls.to_le_bytes());
        let compared = [&calls[..], &arguments.to_le_bytes()].concat();
        self.for_awaited((None, TRANSACTION), calls, &compared)
    }

    /// The caller must [take](take_attempt) the attempt before it makes another call.
    pub(crate) fn for_ask(&self, callee: Callee, arguments: &Bytes) -> CallKey {
        self.for_awaited(callee, arguments.clone(), arguments)
    }

    pub(crate) fn for_tell(&self, callee: Callee, arguments: &Bytes) -> CallKey {
        self.next(callee, arguments, arguments).1
    }

    fn for_awaited(&self, callee: Callee, arguments: Bytes, compared: &[u8]) -> CallKey {
        let (number, key) = self.next(callee.clone(), &arguments, compared);
        let call = Numbered {
            callee,
            arguments,
            number,
        };
        self.take_latest();
        self.latest.lock().push((thread::current().id(), call));
        key
    }

    fn take_latest(&self) -> Option<Numbered> {
        let own = thread::current().id();
        let mut latest = self.latest.lock();
        let index = latest.iter().position(|(thread, _)| *thread == own)?;
        Some(latest.swap_remove(index).1)
    }

    /// `arguments` tell whether the call is the retry of a failed one, and `compared` goes into its digest.
    fn next(&self, callee: Callee, arguments: &Bytes, compared: &[u8]) -> (usize, CallKey) {
        let mut all = self.calls.lock();
        let Calls { digests, failed } = all.entry(callee).or_default();
        let number = if let Some(index) = failed.iter().position(|(it, _)| it == arguments) {
            failed.remove(index).1
        } else {
            let earlier = digests.last().copied().unwrap_or_default();
            digests.push(xxh3_64_with_seed(compared, earlier));
            digests.len()
        };

        let history = digests.get(..number).unwrap_or_default();
        let key = CallKey {
            text: format!("{}{NUMBERED}{number}", self.attempt.key()).into(),
            alias: None,
            request_hash: self.request_hash.clone(),
            attempt: Some(self.attempt.after(history)),
        };
        (number, key)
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
    let call = Some(keys.take_latest()?);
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
