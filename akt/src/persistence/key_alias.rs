//! A second spelling of an idempotency key.
//!
//! The HTTP keys `k1` and `"k1"` are the same, but version 0.1.2 stores the second with its quotes. So a
//! quoted key stays as it is, and has the unquoted one as its alias. An entity reads and writes both.
//! The alias is a [note](crate::wire::inspect) on the call's arguments, which 0.1.2 skips.

use bytes::Bytes;

use super::format::{check_idempotency_key, note, read_note};
use crate::wire::inspect::{Composite, Field};

/// Starts the idempotency keys of HTTP requests. No others have aliases.
pub(crate) const HTTP_KEY_PREFIX: &str = "akt.http/";

const NOTE: &str = "akt.key_alias";

/// Returns a call's arguments with the alias of its key.
pub(crate) fn attach(arguments: &Bytes, alias: Option<&str>) -> Bytes {
    let noted = alias.and_then(|alias| {
        let value = note(&alias.to_owned());
        let field = Field {
            names: NOTE,
            value: &value,
        };
        Some(Composite::parse(arguments)?.with_call_notes(&[field]))
    });
    noted.map_or_else(|| arguments.clone(), Bytes::from)
}

pub(super) fn read(key: &[u8], arguments: &[u8]) -> Option<Bytes> {
    if !key.starts_with(HTTP_KEY_PREFIX.as_bytes()) {
        return None;
    }
    let alias: String = read_note(&Composite::parse(arguments)?, NOTE)?;
    check_idempotency_key(alias.as_bytes()).ok()?;
    Some(alias.into())
}
