//! Reads the body, the query and the headers of a request. All of them are untrusted.

use axum::http::HeaderMap;
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE, ORIGIN};
use ring::digest::{Context, SHA256};
use serde_json::Value;

use super::operation::{KeyUse, LAST_EVENT_ID, StoredKey};
use super::problem::{Class, Problem};
use super::unique_fields::UniqueFields;
use crate::actor::call::trace::is_sampled;
use crate::actor::{Caller, MessageContext};
use crate::base::limits::{HTTP_IDEMPOTENCY_KEY_BYTES, HTTP_JSON_DEPTH};
use crate::persistence::key_alias::HTTP_KEY_PREFIX;

pub(super) const IDEMPOTENCY_KEY: &str = "Idempotency-Key";
pub(super) const LAST_EVENT_ID_HEADER: &str = "Last-Event-ID";
const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Parses the body of a `POST`. Returns `None` if it is empty.
///
/// A browser sends JSON to another origin only after a CORS preflight. Requiring that content type
/// keeps other sites from making calls with the user's cookies.
pub(super) fn parse_body(headers: &HeaderMap, body: &[u8]) -> Result<Option<Value>, Problem> {
    let media_type = header(headers, CONTENT_TYPE.as_str()).and_then(|text| text.split(';').next());
    if !media_type.is_some_and(|text| text.trim().eq_ignore_ascii_case("application/json")) {
        let is_cross_origin = headers.contains_key(ORIGIN)
            && header(headers, "sec-fetch-site") != Some("same-origin");
        if is_cross_origin || !body.is_empty() {
            return Err(Class::NOT_JSON.into());
        }
    }
    let body = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body);
    let parsed = (!body.is_empty()).then(|| parse_json("", body)).transpose();
    // Some clients send plain JSON with a character set in this header, so it only explains a failure.
    let encoding = header(headers, CONTENT_ENCODING.as_str());
    if parsed.is_err() && encoding.is_some_and(|name| !name.eq_ignore_ascii_case("identity")) {
        return Err(Class::UNSUPPORTED_ENCODING.into());
    }
    parsed
}

pub(super) fn parse_json(field: &str, text: &[u8]) -> Result<Value, Problem> {
    // serde_json stops at 128 levels, which also bounds the recursion of the check below.
    let value = serde_json::from_slice(text);
    let value =
        value.map_err(|error| Problem::invalid(field, format_args!("invalid JSON: {error}")))?;
    if is_deeper(&value, HTTP_JSON_DEPTH) {
        let reason = format_args!("the JSON has more than {HTTP_JSON_DEPTH} levels");
        return Err(Problem::invalid(field, reason));
    }
    serde_json::from_slice::<UniqueFields>(text).map_err(|error| Problem::invalid(field, error))?;
    Ok(value)
}

fn is_deeper(value: &Value, levels: usize) -> bool {
    let is_too_deep = |inner| is_deeper(inner, levels - 1);
    match value {
        Value::Array(items) => levels == 0 || items.iter().any(is_too_deep),
        Value::Object(entries) => levels == 0 || entries.values().any(is_too_deep),
        _ => false,
    }
}

/// Returns the ID after which a stream resumes, and makes it the argument of that name. The header
/// wins, because a browser that reconnects repeats the first URL.
pub(super) fn resume_point(headers: &HeaderMap, arguments: &mut Value) -> Result<u64, Problem> {
    let Some(arguments) = arguments.as_object_mut() else {
        return Ok(0);
    };
    let (field, id) = match (
        headers.get(LAST_EVENT_ID_HEADER),
        arguments.get(LAST_EVENT_ID),
    ) {
        (Some(id), _) => (
            LAST_EVENT_ID_HEADER,
            id.to_str().ok().and_then(|id| id.parse().ok()),
        ),
        (None, None | Some(Value::Null)) => (LAST_EVENT_ID, Some(0)),
        (None, Some(Value::String(id))) => (LAST_EVENT_ID, id.parse().ok()),
        (None, Some(id)) => (LAST_EVENT_ID, id.as_u64()),
    };
    let id: u64 = id.ok_or_else(|| Problem::invalid(field, "expected the ID of an event"))?;
    let value = u32::try_from(id).map_or_else(|_| id.to_string().into(), Value::from);
    arguments.insert(LAST_EVENT_ID.to_owned(), value);
    Ok(id)
}

/// Returns the key to store, if the request has one.
pub(super) fn idempotency_key(
    headers: &HeaderMap,
    keys: KeyUse,
    caller: &Caller,
) -> Result<Option<StoredKey>, Problem> {
    let Some(key) = headers
        .get(IDEMPOTENCY_KEY)
        .filter(|_| keys != KeyUse::Ignored)
    else {
        return Ok(None);
    };
    if keys == KeyUse::Refused {
        let reason = "only a durable grain's handler that returns no stream can store a key";
        return Err(Problem::invalid(IDEMPOTENCY_KEY, reason));
    }
    let key = key.as_bytes();
    if !(1..=HTTP_IDEMPOTENCY_KEY_BYTES).contains(&key.len())
        || !key.iter().all(u8::is_ascii_graphic)
    {
        let reason =
            format_args!("expected 1 to {HTTP_IDEMPOTENCY_KEY_BYTES} visible ASCII characters");
        return Err(Problem::invalid(IDEMPOTENCY_KEY, reason));
    }
    let unquoted = key
        .strip_prefix(b"\"")
        .and_then(|rest| rest.strip_suffix(b"\""));
    Ok(Some(StoredKey {
        text: scoped_key(key, caller),
        alias: unquoted.map(|key| scoped_key(key, caller)),
    }))
}

/// Hashes a key with the user, so that nobody gets another's reply.
///
/// Stores hold these keys, so their derivation must never change.
fn scoped_key(key: &[u8], caller: &Caller) -> String {
    let mut digest = Context::new(&SHA256);
    digest.update(key);
    // The key contains no control character, so two different pairs never give the same input.
    if let Some(user) = caller.user() {
        digest.update(b"\0");
        digest.update(user.as_bytes());
    } else {
        // A user's claims may change between a call and its retry, but here they are the identity.
        for text in caller.claims().flat_map(|(name, value)| [name, value]) {
            digest.update(b"\x01");
            digest.update(&(text.len() as u64).to_be_bytes());
            digest.update(text.as_bytes());
        }
    }
    let digest = digest.finish();
    let first = digest.as_ref().first_chunk().copied().unwrap_or_default();
    format!("{HTTP_KEY_PREFIX}{:032x}", u128::from_be_bytes(first))
}

/// Returns the call's context. Baggage is not read, because handlers may rely on it.
pub(super) fn message_context(headers: &HeaderMap, caller: Caller) -> MessageContext {
    // A middleware may have set a context or entered a span.
    let context = match MessageContext::current() {
        Some(context) => context.with_caller(caller),
        None => MessageContext::of_caller(caller),
    };
    let Some(parent) = header(headers, "traceparent").filter(|_| context.trace().is_none()) else {
        return context;
    };
    let traced = context.clone().with_trace(parent);
    match (is_sampled(&traced), header(headers, "tracestate")) {
        (None, _) => context,
        (Some(_), None) => traced,
        (Some(_), Some(state)) => traced.with_trace_state(state),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_keys_never_change() {
        let mut headers = HeaderMap::new();
        headers.insert(IDEMPOTENCY_KEY, "abc".parse().unwrap());
        let key = |caller| {
            idempotency_key(&headers, KeyUse::Stored, &caller)
                .unwrap()
                .unwrap()
                .text
        };
        assert_eq!(
            key(Caller::anonymous()),
            "akt.http/ba7816bf8f01cfea414140de5dae2223"
        );
        assert_eq!(
            key(Caller::new("ada")),
            "akt.http/847a406522212c2f3f7e03c07bf5530d"
        );
        let tenant = |name| key(Caller::anonymous().with_claim("tenant", name));
        assert_eq!(tenant("a"), "akt.http/6be4ef252318fc771b9ffcd864c5f943");
        assert_ne!(tenant("a"), tenant("b"));
    }
}
