//! Keeps the idempotency keys of different callers apart.
//!
//! The entity does this when it opens a call, so it holds for every way in. A caller's key is stored under a
//! hash of the caller and the key. The service's key is stored as it is, and so is that of a call of unknown
//! origin, such as one from `main`. Unknown callers cannot be told apart, and a program must find its keys again
//! when it moves a call into a handler or `as_service`. A call hook runs before the call is opened.
//!
//! akt 0.1 stored every key as it is, and recorded no [`Owner`]. Such a record may belong to any caller who
//! gives its key, so the call does not run again, but it gets the reply only if the record is
//! [known to be its own](KeyScope::has_derived).

use bytes::Bytes;

use super::http_key::HTTP_KEY_PREFIX;
use super::retry_keys::RetryKeys;
use crate::actor::step::methods::Canonical;
use crate::actor::{Caller, InboundCall};
use crate::base::identity::Identity;
use crate::persistence::records::digest::Digest;
use crate::persistence::records::format::{SAGA_KEY_PREFIX, note};

const CALLER_KEY_PREFIX: &str = "akt.caller/";

/// Whose key a record holds. The service can choose any text, so the record's name does not tell.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Owner {
    Service,
    /// The caller whose hash is in the record's name.
    Caller,
}

/// A caller who has keys of its own.
pub(crate) struct KeyScope(Caller);

impl KeyScope {
    /// Returns `None` for a call that uses the service's keys.
    pub(crate) fn of(call: &InboundCall) -> Option<Self> {
        let caller = call.origin.caller();
        caller.credentials().is_some().then_some(Self(caller))
    }

    fn claims(&self) -> impl Iterator<Item = (&String, &String)> {
        let credentials = self.0.credentials().into_iter();
        credentials.flat_map(|credentials| &credentials.claims)
    }

    /// Returns the text under which the caller's `key` is stored. Its derivation must never change.
    pub(crate) fn stored_text(&self, key: &[u8]) -> Bytes {
        let mut parts = vec![key];
        if let Some(user) = self.0.user() {
            // A retry can have renewed claims, and can come through another client.
            parts.extend([b"user", user.as_bytes()]);
        } else {
            for (name, value) in self.claims() {
                parts.extend([b"claim", name.as_bytes(), value.as_bytes()]);
            }
            // The peer only passes an HTTP request on, and another one may pass on its retry.
            if !key.starts_with(HTTP_KEY_PREFIX.as_bytes()) {
                self.add_peer(&mut parts);
            }
        }
        let Identity(hash) = Identity::of(&parts);

        // The keys of akt's own retries are recognized by their prefix.
        let prefix = RetryKeys::of(key).map_or("", |keys| keys.prefix);
        format!("{prefix}{CALLER_KEY_PREFIX}{hash:032x}").into()
    }

    fn add_peer<'a>(&'a self, parts: &mut Vec<&'a [u8]>) {
        // A retry can come from any node of a datacenter, and each may have its own certificate.
        if let Some(datacenter) = self.0.datacenter() {
            return parts.extend([b"datacenter", datacenter.as_bytes()]);
        }
        let mut names = Vec::from_iter(self.0.certificate_names());
        names.sort_unstable();
        for name in names {
            parts.extend([b"name", name.as_bytes()]);
        }
    }

    /// Returns `true` if akt derives keys like `key` from the identity of such a caller: those of an HTTP
    /// request, or those of another datacenter's saga.
    pub(crate) fn has_derived(&self, key: &[u8]) -> bool {
        let is_peer = self.0.datacenter().is_some() || !self.0.certificate_names().is_empty();
        if is_peer && self.0.user().is_none() && self.claims().next().is_none() {
            return self.0.datacenter().is_some() && key.starts_with(SAGA_KEY_PREFIX.as_bytes());
        }
        key.starts_with(HTTP_KEY_PREFIX.as_bytes())
    }

    /// Returns what akt 0.1 stored in place of the arguments of this caller's transaction.
    pub(crate) fn transaction_digest(&self) -> Digest {
        let user = self.0.user().map(str::to_owned);
        let datacenter = self.0.datacenter().map(str::to_owned);
        let names = note(&(user, datacenter, self.0.certificate_names().to_vec()));
        // A user could choose a name with another's digest. So `ordered` adds a collision-resistant hash,
        // which a key that was stored before akt 0.1.4 lacks.
        let Identity(identity) = Identity::of(&[&names]);
        let canonical = Canonical {
            unordered: names,
            ordered: Some(Bytes::copy_from_slice(&identity.to_be_bytes())),
        };
        Digest::new(0, &canonical)
    }
}
