//! The notes on an HTTP request's idempotency key: its second spelling, and a hash of the request.
//!
//! The HTTP keys `k1` and `"k1"` are the same, but akt 0.1.2 stored the second with its quotes. So a
//! quoted key stays as it is, and has the unquoted one as its alias. An entity looks up both, and stores
//! the alias. The alias is a [note](crate::wire::inspect) on the call's arguments.

use bytes::Bytes;

use super::digest::Digest;
use super::format::{check_idempotency_key, note, read_note};
use crate::actor::durable::methods::Canonical;
use crate::wire::inspect::{Composite, Field};

/// Starts the idempotency keys of HTTP requests. No others have aliases.
pub(crate) const HTTP_KEY_PREFIX: &str = "akt.http/";

const NOTE: &str = "akt.key_alias";
const REQUEST_NOTE: &str = "akt.request";

/// What an HTTP route says about the idempotency key of its call.
#[derive(Clone, Default)]
pub(crate) struct KeyNotes {
    pub(crate) alias: Option<String>,
    /// A hash of the request's JSON, which the host compares in place of the arguments. serde can make other
    /// arguments of the same JSON each time, for example with `default = "Uuid::new_v4"`.
    pub(crate) request: Option<String>,
}

/// Returns a call's arguments with the notes on its key.
pub(crate) fn attach(arguments: &Bytes, notes: &KeyNotes) -> Bytes {
    let alias = notes.alias.as_ref().map(note);
    let request = notes.request.as_ref().map(note);
    let mut fields = Vec::new();
    for (names, value) in [(NOTE, &alias), (REQUEST_NOTE, &request)] {
        fields.extend(value.as_ref().map(|value| Field::new(names, value)));
    }
    if fields.is_empty() {
        return arguments.clone();
    }
    let noted = Composite::parse(arguments).map(|list| list.with_call_notes(&fields));
    noted.map_or_else(|| arguments.clone(), Bytes::from)
}

/// Returns the digest of [`KeyNotes::request`], if the call has one. Its schema is no handler's, so it
/// never conflicts with a digest of arguments, which a node with other settings may have stored.
pub(super) fn request_digest(key: &[u8], arguments: &[u8]) -> Option<Digest> {
    if !key.starts_with(HTTP_KEY_PREFIX.as_bytes()) {
        return None;
    }
    let request: String = read_note(&Composite::parse(arguments)?, REQUEST_NOTE)?;
    let canonical = Canonical {
        unordered: Bytes::copy_from_slice(&note(&request)),
        ordered: None,
    };
    Some(Digest::new(0, &canonical))
}

pub(super) fn read(key: &[u8], arguments: &[u8]) -> Option<Bytes> {
    if !key.starts_with(HTTP_KEY_PREFIX.as_bytes()) {
        return None;
    }
    let alias: String = read_note(&Composite::parse(arguments)?, NOTE)?;
    check_idempotency_key(alias.as_bytes()).ok()?;
    Some(alias.into())
}
