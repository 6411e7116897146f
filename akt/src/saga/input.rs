//! Tells a repeated start of a saga from one that reuses its ID with another input.

use bytes::Bytes;

use crate::actor::step::methods::Canonical;
use crate::persistence::records::digest::Digest;
use crate::persistence::records::format;
use crate::system::ActorSystem;
use crate::wire::{Wire, fingerprint, fold_fingerprint};

/// Hashes of a saga's first input, which outlast the input itself.
#[crate::message(part, name = "akt.saga.FirstInput")]
#[derive(Debug, Clone)]
pub struct FirstInput {
    #[redact]
    digest: Bytes,
    /// The hash of the HTTP request from which serde or a route has made the input.
    #[redact]
    request: Option<String>,
}

impl FirstInput {
    /// Compares by value, as the arguments of a call with an idempotency key are. Returns `None` if this release
    /// cannot read the `stored` input.
    pub(super) fn of<S: Wire>(system: &ActorSystem, stored: &[u8]) -> Option<Self> {
        let comparable = system.enter(|| {
            let input: S = format::read(stored, S::decode_stored).ok()?;
            format::comparable(&input)
        })?;
        let canonical = Canonical {
            unordered: Bytes::copy_from_slice(format::payload(&comparable).ok()?),
            ordered: None,
        };
        let schema = fold_fingerprint(fingerprint::<S>());
        Some(Self {
            digest: Digest::new(schema, &canonical).to_bytes(),
            request: None,
        })
    }

    pub(super) fn with_request(self, request: Option<String>) -> Self {
        Self { request, ..self }
    }

    pub(super) fn differs(&self, other: &Self) -> bool {
        // The same request can lead to another input each time, for example with a new ID.
        if self.request.is_some() && self.request == other.request {
            return false;
        }
        let digest = |input: &Self| Digest::from_bytes(&input.digest, None);
        let both = digest(self).zip(digest(other));
        both.is_some_and(|(first, second)| first.differs(&second, || false))
    }
}
