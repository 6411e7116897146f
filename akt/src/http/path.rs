//! Splits a request's path into a key and an operation.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

use super::operation::Kind;
use super::problem::Problem;

/// The path `/kind/key/operation`, without the prefix of a nesting router.
pub(super) struct RoutePath<'a> {
    pub(super) operation: Cow<'a, str>,
    /// In canonical form.
    pub(super) key: Result<String, Problem>,
}

impl<'a> RoutePath<'a> {
    pub(super) fn parse(kind: &Kind, path: &'a str) -> Option<Self> {
        let rest = path.splitn(3, '/').nth(2)?;
        let first = Self::split_at(kind, rest, rest.find('/')?)?;
        // A proxy may decode the `%2F` in a compound key. No other key can span segments, so that a
        // mistyped route does not call another grain.
        if first.key.is_ok() || kind.operations.contains_key(&*first.operation) {
            return Some(first);
        }
        Self::split_at(kind, rest, rest.rfind('/')?)
    }

    fn split_at(kind: &Kind, text: &'a str, slash: usize) -> Option<Self> {
        Some(Self {
            operation: decode(text.get(slash + 1..)?)?,
            key: parse_key(kind, text.get(..slash)?),
        })
    }
}

fn parse_key(kind: &Kind, text: &str) -> Result<String, Problem> {
    if text.split('/').any(str::is_empty) {
        return Err(Problem::invalid("key", "the path has an empty segment"));
    }
    let key = decode(text).and_then(|key| (kind.canonical_key)(&key));
    key.ok_or_else(Problem::invalid_key)
}

fn decode(text: &str) -> Option<Cow<'_, str>> {
    percent_decode_str(text).decode_utf8().ok()
}
