//! A position in an index, and its text.

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;

use super::proto::Row;
use crate::base::limits::GRAIN_KEY_BYTES;
use crate::persistence::store::INDEX_VALUE_BYTES;

/// The position after a page, for [`IndexQuery::after`](super::IndexQuery::after).
///
/// It works on any node and does not expire. Its text is safe in a URL, and reveals the key and value
/// of the page's last entry. No cursor can make a query return entries outside its range.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexCursor(pub(super) Row);

/// The text is not that of an [`IndexCursor`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid cursor; pass the one from the previous page unchanged")]
#[non_exhaustive]
pub struct ParseCursorError;

impl fmt::Display for IndexCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}-{:x}", self.0.value, self.0.key)
    }
}

impl FromStr for IndexCursor {
    type Err = ParseCursorError;

    fn from_str(text: &str) -> Result<Self, ParseCursorError> {
        let (value, key) = text.split_once('-').ok_or(ParseCursorError)?;
        Ok(Self(Row {
            value: parse_hex(value, INDEX_VALUE_BYTES).ok_or(ParseCursorError)?,
            key: parse_hex(key, GRAIN_KEY_BYTES).ok_or(ParseCursorError)?,
        }))
    }
}

fn parse_hex(text: &str, max_bytes: usize) -> Option<Bytes> {
    if text.len() > max_bytes * 2 {
        return None;
    }
    hex::decode(text).ok().map(Bytes::from)
}
