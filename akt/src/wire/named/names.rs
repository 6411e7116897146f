//! Field and variant names.
//!
//! The current name comes first, followed by former names: `title|item`. The separator cannot occur
//! in a Rust identifier. All names are serialized, so a rename works whether the sender or the
//! receiver is newer.

use xxhash_rust::const_xxh3::xxh3_64;

/// Separates the names of one field or variant.
pub(super) const OR: char = '|';

/// Follows the names of a field that is marked `#[redact]` or `#[serde(skip_serializing)]`.
pub(super) const REDACTED: &str = "|akt.redacted.";

/// The form of [`REDACTED`] for `skip_serializing`.
const REDACTED_BY_SERDE: &str = "|akt.redacted.serde.";

/// Returns the names with which values are compared. The idempotency keys and sagas that akt 0.1 has stored
/// contain hashes of values in which `skip_serializing` added no name.
pub(super) fn compared(names: &str) -> &str {
    names
        .split_once(REDACTED_BY_SERDE)
        .map_or(names, |(own, _)| own)
}

/// Returns a stable, order-sensitive hash of the current names.
#[allow(clippy::indexing_slicing, reason = "const code has no iterators")]
pub(super) const fn fingerprint(names: &[&str]) -> u64 {
    let mut all = 0_u64;
    let mut i = 0;
    while i < names.len() {
        let name = names[i].as_bytes();
        let mut end = 0;
        while end < name.len() && name[end] != OR as u8 {
            end += 1;
        }
        // Multiplying by an odd constant makes the hash depend on the order.
        all = all
            .wrapping_mul(0x9e37_79b1_85eb_ca87)
            .wrapping_add(xxh3_64(name.split_at(end).0));
        i += 1;
    }
    all
}

/// Returns the current name.
pub(super) fn present(names: &str) -> &str {
    names.split(OR).next().unwrap_or_default()
}

/// The length after which a name is cut off in an error, since a peer has chosen it.
const SHOWN_BYTES: usize = 64;

/// Returns the current name, for an error.
pub(super) fn shown(names: &str) -> &str {
    let name = present(names);
    name.split_at(name.floor_char_boundary(SHOWN_BYTES)).0
}

/// Returns `true` if the current names match.
pub(super) fn agree(one: &str, other: &str) -> bool {
    present(one) == present(other)
}

/// Returns `true` if any current or former names match. Used only if no current name matches.
pub(super) fn meet(one: &str, other: &str) -> bool {
    one.split(OR)
        .any(|name| other.split(OR).any(|other| other == name))
}
