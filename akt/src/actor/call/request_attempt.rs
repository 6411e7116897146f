//! Tells the attempts at one HTTP request apart, so that a durable actor can refuse a call that a retry may repeat.
//!
//! An attempt follows the calls that are made for it, in their [context](MessageContext). With each handler that runs
//! for it, a durable actor stores an [`AttemptNote`]. One rule then decides on every call that has no stored reply: it
//! runs only if its [`History`] [agrees](History::agrees_with) with the stored one.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};

use super::message_context::{MessageContext, Scope, request_scope};
use super::origin::is_in_own_task;
use super::request_keys::RequestScope;
use crate::base::limits::REQUEST_HISTORY_CALLS;
use crate::base::rng::Rng;

/// No key that akt derives from a header is longer.
const REQUEST_KEY_BYTES: u8 = 64;

/// One arrival of a request that has a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RequestAttempt {
    key: Arc<str>,
    history: History,
}

impl RequestAttempt {
    pub(crate) fn new(key: &str) -> Self {
        Self {
            key: key.into(),
            history: History {
                attempt: Rng::fresh().next_u64(),
                count: 0,
                digests: Vec::new(),
            },
        }
    }

    pub(crate) fn key(&self) -> &str {
        &self.key
    }

    pub(crate) fn history(&self) -> &History {
        &self.history
    }

    /// Returns the attempt for the last of the calls with these `digests`. Without any, it is for a relayed call.
    pub(crate) fn after(&self, digests: &[u64]) -> Self {
        let skipped = digests.len().saturating_sub(REQUEST_HISTORY_CALLS);
        Self {
            key: Arc::clone(&self.key),
            history: History {
                attempt: self.history.attempt,
                count: u32::try_from(digests.len()).unwrap_or(u32::MAX),
                digests: digests.get(skipped..).unwrap_or_default().to_vec(),
            },
        }
    }

    /// Returns what a call of `method` leaves in a durable actor. Stores hold the text, so it must never change.
    pub(crate) fn note(&self, method: &'static str) -> AttemptNote {
        let way = if self.history.is_numbered() {
            "numbered"
        } else {
            "relayed"
        };
        AttemptNote {
            text: format!("{}/{way}/{method}", self.key).into(),
            method,
            history: self.history.clone(),
        }
    }

    pub(crate) fn to_bytes(&self) -> Bytes {
        let length = [u8::try_from(self.key.len()).unwrap_or(u8::MAX)];
        let history = self.history.to_bytes();
        [&length[..], self.key.as_bytes(), &history].concat().into()
    }

    /// A peer can send any bytes.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first()?;
        if *length > REQUEST_KEY_BYTES {
            return None;
        }
        let (key, history) = rest.split_at_checked(usize::from(*length))?;
        Some(Self {
            key: str::from_utf8(key).ok()?.into(),
            history: History::from_bytes(history)?,
        })
    }
}

/// The calls that a route has made to one handler of one grain in one attempt, or else its transactions.
///
/// It has none if the call is *relayed*: another actor or task makes it, or its recipient is not a grain. Such calls
/// have no order that a retry would keep.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct History {
    /// A random number.
    attempt: u64,
    count: u32,
    /// The digests of the latest calls. Each covers the arguments of its call and of all earlier ones.
    digests: Vec<u64>,
}

impl History {
    pub(crate) fn is_numbered(&self) -> bool {
        self.count > 0
    }

    pub(crate) fn count(&self) -> u32 {
        self.count
    }

    /// Returns the digest of the call with this number, which counts from 1.
    pub(crate) fn digest(&self, number: u32) -> Option<u64> {
        let later_calls = self.count.checked_sub(number)?;
        self.digests.iter().rev().nth(later_calls as usize).copied()
    }

    /// Returns `true` if a number means the same call in both histories, because they belong to the same attempt or
    /// one continues the other.
    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        let shared = self.count.min(other.count);
        let digest = self.digest(shared);
        self.attempt == other.attempt || (digest.is_some() && digest == other.digest(shared))
    }

    /// Stores hold this format: the attempt, the count and the digests, all big-endian.
    pub(crate) fn to_bytes(&self) -> Bytes {
        let mut bytes = Vec::new();
        bytes.put_u64(self.attempt);
        bytes.put_u32(self.count);
        for digest in &self.digests {
            bytes.put_u64(*digest);
        }
        bytes.into()
    }

    pub(crate) fn from_bytes(mut bytes: &[u8]) -> Option<Self> {
        let attempt = bytes.try_get_u64().ok()?;
        let count = bytes.try_get_u32().ok()?;
        let (digests, rest) = bytes.as_chunks();
        let is_valid =
            rest.is_empty() && digests.len() <= REQUEST_HISTORY_CALLS.min(count as usize);
        is_valid.then(|| Self {
            attempt,
            count,
            digests: digests.iter().copied().map(u64::from_be_bytes).collect(),
        })
    }
}

/// What a durable actor stores, like an idempotency key, when a handler runs for a request. It keeps the longest history.
pub(crate) struct AttemptNote {
    pub(crate) text: Bytes,
    pub(crate) method: &'static str,
    pub(crate) history: History,
}

/// Carries an attempt into the tasks that its route spawns, which inherit no context. It is part of what a route can
/// hand to a task: its system, its references and its [scopes](super::caller::Caller::scope).
#[derive(Default)]
pub(crate) struct RequestLink(Option<Arc<Link>>);

enum Link {
    /// The state of a route. Each request extracts a clone, which is linked to it.
    ToLaterRequest,
    To(RequestAttempt),
}

impl RequestLink {
    pub(crate) fn of_route_state() -> Self {
        Self(Some(Arc::new(Link::ToLaterRequest)))
    }

    /// Returns a link to the request whose route runs on this thread, or else to nothing.
    #[inline]
    pub(crate) fn current() -> Self {
        let keys = super::message_context::request_keys();
        Self(keys.map(|keys| Arc::new(Link::To(keys.attempt().clone()))))
    }

    /// Returns `true` if the link is to a request.
    #[inline]
    pub(crate) fn is_set(&self) -> bool {
        matches!(self.0.as_deref(), Some(Link::To(_)))
    }

    /// Returns the link of a reference that is made from a system with this link.
    #[inline]
    pub(crate) fn for_reference(&self) -> Self {
        Self(Self::current().0.or_else(|| self.0.clone()))
    }

    /// Returns the link of a reference that is made from one with this link. A cache may have kept that one, so the
    /// request of a running route takes its place.
    pub(crate) fn derived(&self) -> Self {
        if !self.is_set() {
            return Self::default();
        }
        match request_scope().as_deref() {
            Some(RequestScope::Route { .. } | RequestScope::Safe) => Self::current(),
            Some(RequestScope::Relayed(_)) | None => self.clone(),
        }
    }

    /// Makes this thread's calls those of the linked request, unless they have a request or akt runs the code.
    #[inline]
    pub(crate) fn enter(&self) -> Option<Scope> {
        match self.0.as_deref()? {
            Link::To(attempt) => enter(attempt),
            Link::ToLaterRequest => None,
        }
    }

    /// Like [`enter`](Self::enter), for each poll of `future`.
    pub(crate) fn around<F: Future + Unpin>(
        &self,
        mut future: F,
    ) -> impl Future<Output = F::Output> + Unpin {
        poll_fn(move |cx| {
            let _request = self.enter();
            Pin::new(&mut future).poll(cx)
        })
    }
}

/// An actor, a schedule or a reliable delivery can keep a reference, but its later calls are not those of the request.
#[cold]
fn enter(attempt: &RequestAttempt) -> Option<Scope> {
    let context = MessageContext::current().unwrap_or_default();
    if request_scope().is_some() || context.is_delivery() || !is_in_own_task() {
        return None;
    }
    let request = RequestScope::Relayed(attempt.clone());
    Some(Scope::enter(Some(context.with_request(request))))
}

impl Clone for RequestLink {
    #[inline]
    fn clone(&self) -> Self {
        match self.0.as_deref() {
            Some(Link::ToLaterRequest) => self.for_reference(),
            _ => Self(self.0.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn histories_agree_only_as_far_as_they_reach() {
        let digests = Vec::from_iter(0..=REQUEST_HISTORY_CALLS as u64);
        let first = RequestAttempt::new("k");
        let retry = RequestAttempt::new("k");
        let long = first.after(&digests).history;
        let agrees = |attempt: &RequestAttempt, digests: &[u64]| {
            let short = attempt.after(digests).history;
            assert_eq!(short.agrees_with(&long), long.agrees_with(&short));
            short.agrees_with(&long)
        };
        assert!(agrees(&retry, &[0, 1]));
        assert!(!agrees(&retry, &[0, 2]));
        assert!(!agrees(&retry, &[]));
        // The long history no longer has the first digest.
        assert!(!agrees(&retry, &[0]));
        assert!(agrees(&first, &[0]));
    }

    #[test]
    fn malformed_attempt_is_refused() {
        let attempt = RequestAttempt::new("k").after(&[7]);
        let bytes = attempt.to_bytes();
        assert_eq!(RequestAttempt::from_bytes(&bytes), Some(attempt));

        let long_key = RequestAttempt::new(&"k".repeat(65)).to_bytes();
        let extra_digest = [&bytes[..], &[0; 8]].concat();
        for malformed in [
            &bytes[..3],
            &bytes[..bytes.len() - 1],
            &long_key,
            &extra_digest,
        ] {
            assert_eq!(RequestAttempt::from_bytes(malformed), None);
        }
    }
}
