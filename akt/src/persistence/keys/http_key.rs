//! What only an HTTP request's idempotency key has: a second spelling, and a hash of the request.
//!
//! The HTTP keys `k1` and `"k1"` are the same, but akt 0.1.2 stored the second with its quotes. So a
//! quoted key stays as it is, and has the unquoted one as its alias. An entity looks up both, and stores
//! the alias.

use bytes::Bytes;

use crate::actor::call::kind::CallKey;
use crate::actor::call::request_attempt::History;
use crate::actor::step::methods::Canonical;
use crate::persistence::records::digest::Digest;
use crate::persistence::records::format::note;

/// Starts the idempotency keys of HTTP requests.
pub(crate) const HTTP_KEY_PREFIX: &str = "akt.http/";

fn is_of_request(key: &CallKey) -> bool {
    key.text.starts_with(HTTP_KEY_PREFIX.as_bytes())
}

/// Returns the digest of [`CallKey::request_hash`], if the key has one. Its schema is no handler's, so it
/// never conflicts with a digest of arguments, which a node with other settings may have stored.
pub(in crate::persistence) fn request_digest(key: &CallKey) -> Option<Digest> {
    if !is_of_request(key) {
        return None;
    }
    let canonical = Canonical {
        unordered: note(key.request_hash.as_ref()?),
        ordered: None,
    };
    Some(Digest::new(0, &canonical))
}

/// Returns the digest of a call for a hand-written route. It is that of [`CallKey::request_hash`], and the last digest
/// of its `history` takes the place of the order, which [`Digest::differs`] compares only on demand.
pub(in crate::persistence) fn route_digest(key: &CallKey, history: &History) -> Digest {
    let last = history.digest(history.count()).unwrap_or_default();
    let canonical = Canonical {
        unordered: note(&key.request_hash.clone().unwrap_or_default()),
        ordered: Some(Bytes::copy_from_slice(&last.to_be_bytes())),
    };
    Digest::new(0, &canonical)
}

pub(in crate::persistence) fn alias(key: &CallKey) -> Option<Bytes> {
    if !is_of_request(key) {
        return None;
    }
    key.alias.clone()
}
