//! Finds the key and the operation in a request's URI.

use std::borrow::Cow;

use axum::http::Uri;
use percent_encoding::percent_decode_str;

use super::operation::Kind;
use super::problem::Problem;
use super::query;
use crate::wire::key_text::join_key_fields;

/// Has a hyphen, so that it is not the name of an argument.
pub(super) const KEY_PARAMETER: &str = "akt-key";
/// Replaces a key that is in the query. It has two segments, because any single one could be a key.
pub(super) const KEY_PLACEHOLDER: &str = "-/-/";

/// The path `/kind/key/operation`, without the prefix of a nesting router.
pub(super) struct RoutePath<'a> {
    pub(super) operation: Cow<'a, str>,
    /// In canonical form.
    pub(super) key: Result<String, Problem>,
}

impl<'a> RoutePath<'a> {
    pub(super) fn parse(kind: &Kind, uri: &'a Uri, has_query_keys: bool) -> Option<Self> {
        let rest = uri.path().splitn(3, '/').nth(2)?;
        if let Some(operation) = rest.strip_prefix(KEY_PLACEHOLDER)
            && let Some(key) = query_key(kind, uri, has_query_keys).transpose()
        {
            let operation = decode(operation)?;
            return Some(Self { operation, key });
        }
        let mut path = Self::split(kind, rest)?;
        if has_query_keys {
            let reason = format!(
                "write the route as `{KEY_PLACEHOLDER}{}?{KEY_PARAMETER}=KEY`",
                path.operation
            );
            path.key = Err(Problem::invalid("key", reason));
        }
        Some(path)
    }

    fn split(kind: &Kind, rest: &'a str) -> Option<Self> {
        let first = Self::split_at(kind, rest, rest.find('/')?)?;
        // No other key than a compound one can span segments, so that a mistyped route does not call another grain.
        let is_whole_key = first.key.is_ok() && !kind.has_compound_key;
        if is_whole_key || kind.method(&first.operation).is_some() {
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

/// Reads the key from the query, which proxies do not normalize.
fn query_key(kind: &Kind, uri: &Uri, has_query_keys: bool) -> Result<Option<String>, Problem> {
    let parameters = query::parameters(uri)?;
    let texts = query::values_of(&parameters, KEY_PARAMETER);
    let reason = match *texts.as_slice() {
        [] if !has_query_keys => return Ok(None),
        [] | [""] => "the key is missing",
        // Decoding turns invalid UTF-8 into U+FFFD, which would name another grain.
        [_] if uri.query().and_then(decode).is_none() => "the query is not UTF-8",
        // Other keys have one spelling, because a proxy or middleware may restrict access by path.
        [text] if has_query_keys || text.contains('/') => {
            return (kind.canonical_key)(text)
                .map(Some)
                .ok_or_else(Problem::invalid_key);
        }
        [_] => "a key without `/` belongs in the path",
        _ => "the parameter is repeated",
    };
    Err(Problem::invalid(KEY_PARAMETER, reason))
}

/// Reads a key that has a segment for each field, or whose whole text is in one segment.
fn parse_key(kind: &Kind, text: &str) -> Result<String, Problem> {
    if text.split('/').any(str::is_empty) {
        return Err(Problem::invalid("key", "the path has an empty segment"));
    }
    let segments: Option<Vec<_>> = text.split('/').map(decode).collect();
    let key = segments.and_then(|segments| match segments.as_slice() {
        [whole] => (kind.canonical_key)(whole),
        fields => (kind.canonical_key)(&join_key_fields(fields)),
    });
    key.ok_or_else(Problem::invalid_key)
}

fn decode(text: &str) -> Option<Cow<'_, str>> {
    percent_decode_str(text).decode_utf8().ok()
}
