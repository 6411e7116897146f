//! Reads the body, the query and the headers of a request. All of them are untrusted.

use axum::http::HeaderMap;
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE, ORIGIN};
use ring::digest::{Context, SHA256};
use serde_json::Value;

use super::cors::is_own_origin;
use super::operation::{KeyUse, LAST_EVENT_ID};
use super::problem::{Class, Problem};
use super::unique_fields::UniqueFields;
use crate::actor::call::kind::CallKey;
use crate::actor::call::request_keys::RequestKeys;
use crate::actor::call::trace::is_sampled;
use crate::actor::{Caller, MessageContext};
use crate::base::limits::HTTP_IDEMPOTENCY_KEY_BYTES;
use crate::persistence::keys::http_key::HTTP_KEY_PREFIX;
use crate::persistence::keys::retry_keys::CLIENT_KEY_PREFIX;
use crate::wire::json::{Fields, Json, Object};
use crate::wire::nested_json::read_json;

pub(super) const IDEMPOTENCY_KEY: &str = "Idempotency-Key";

/// Starts a key that the generated client has chosen for its own retries.
const CLIENT_RETRY_MARK: &[u8] = b"akt-retry-";
pub(super) const LAST_EVENT_ID_HEADER: &str = "Last-Event-ID";
const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Returns `true` for `application/json`, and for types such as `application/cloudevents+json`.
fn is_json(headers: &HeaderMap) -> bool {
    let media_type = header(headers, CONTENT_TYPE.as_str()).and_then(|text| text.split(';').next());
    let Some((kind, subtype)) = media_type.and_then(|text| text.trim().split_once('/')) else {
        return false;
    };
    // A list could start with a type that a browser sends without a CORS preflight.
    let is_single = !subtype.contains([',', '/', ' ', '\t']);
    let syntax = subtype
        .rsplit_once('+')
        .map_or(subtype, |(_, suffix)| suffix);
    is_single && kind.eq_ignore_ascii_case("application") && syntax.eq_ignore_ascii_case("json")
}

/// Returns `true` for a `POST` that another site could have made with the user's cookies.
///
/// A browser sends JSON to another origin only after a CORS preflight, so that content type rules it out.
pub(super) fn may_be_forged(headers: &HeaderMap) -> bool {
    let is_cross_origin = headers.get(ORIGIN).is_some_and(|origin| {
        // Browsers send this header only over HTTPS and to localhost.
        let site = headers.get("sec-fetch-site");
        site.map_or_else(
            || !is_own_origin(origin, headers),
            |site| site != "same-origin",
        )
    });
    is_cross_origin && !is_json(headers)
}

/// Checks the body of a `POST`. Returns `None` if it is empty.
pub(super) fn parse_body<'a>(
    headers: &HeaderMap,
    body: &'a [u8],
) -> Result<Option<Json<'a>>, Problem> {
    if !is_json(headers) && (!body.is_empty() || may_be_forged(headers)) {
        return Err(Class::NOT_JSON.into());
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

/// Validates `text` without building a tree.
pub(super) fn parse_json<'a>(field: &str, text: &'a [u8]) -> Result<Json<'a>, Problem> {
    read_json::<UniqueFields>(text).map_err(|error| {
        let prefix = if error.is_data() {
            ""
        } else {
            "invalid JSON: "
        };
        Problem::invalid(field, format_args!("{prefix}{error}"))
    })?;
    let text = str::from_utf8(text).map_err(|error| Problem::invalid(field, error))?;
    Ok(Json::new(text))
}

/// Returns [`LAST_EVENT_ID`], or the former name under which the request has that argument.
pub(super) fn resume_argument<'a>(arguments: &'a Fields, given: &Object<'_>) -> &'a str {
    let argument = arguments.0.iter().find(|own| own.name == LAST_EVENT_ID);
    let name = argument.and_then(|own| own.names.iter().find(|name| given.get(name).is_some()));
    name.unwrap_or(LAST_EVENT_ID)
}

/// Returns the ID after which a stream resumes. The header wins over the argument, because a browser
/// that reconnects repeats the first URL.
pub(super) fn resume_point(
    headers: &HeaderMap,
    argument: Option<Json<'_>>,
) -> Result<u64, Problem> {
    let (field, id) = match (
        headers.get(LAST_EVENT_ID_HEADER),
        argument.map(Json::shallow),
    ) {
        (Some(id), _) => (
            LAST_EVENT_ID_HEADER,
            id.to_str().ok().and_then(|id| id.parse().ok()),
        ),
        (None, None | Some(Value::Null)) => (LAST_EVENT_ID, Some(0)),
        (None, Some(Value::String(id))) => (LAST_EVENT_ID, id.parse().ok()),
        (None, Some(id)) => (LAST_EVENT_ID, id.as_u64()),
    };
    id.ok_or_else(|| Problem::invalid(field, "expected the ID of an event"))
}

/// Returns the JSON of the arguments, with `id` as the value of `name`.
pub(super) fn with_resume_point(arguments: Object<'_>, name: &str, id: u64) -> String {
    let id = u32::try_from(id).map_or_else(|_| format!("\"{id}\""), |id| id.to_string());
    let arguments = arguments.with(name, Json::new(&id));
    arguments.to_string()
}

/// Returns the key to store, if the request has one.
pub(super) fn idempotency_key(
    headers: &HeaderMap,
    keys: KeyUse,
    caller: &Caller,
) -> Result<Option<CallKey>, Problem> {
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
    Ok(Some(CallKey {
        text: scoped_key(key, caller).into(),
        alias: unquoted.map(|key| scoped_key(key, caller).into()),
        request_hash: None,
        attempt: None,
    }))
}

/// Hashes a request's JSON, without its white space.
pub(super) fn body_hash(body: Json<'_>) -> String {
    let digest = ring::digest::digest(&SHA256, body.to_string().as_bytes());
    hex::encode(digest)
}

/// Returns the keys for the calls of a hand-written route, if its request has a key.
pub(super) fn route_keys(
    parts: &axum::http::request::Parts,
    body: &[u8],
    caller: &Caller,
) -> Result<Option<RequestKeys>, Problem> {
    let Some(mut key) = idempotency_key(&parts.headers, KeyUse::Stored, caller)? else {
        return Ok(None);
    };
    // Another request under the same key is refused even if its route makes the same calls.
    let mut digest = Context::new(&SHA256);
    digest.update(format!("{} {}\n", parts.method, parts.uri).as_bytes());
    digest.update(body);
    key.request_hash = Some(hex::encode(digest.finish()));
    Ok(Some(RequestKeys::new(key)))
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
    let prefix = if key.starts_with(CLIENT_RETRY_MARK) {
        CLIENT_KEY_PREFIX
    } else {
        HTTP_KEY_PREFIX
    };
    format!("{prefix}{:032x}", u128::from_be_bytes(first))
}

/// Returns the call's context. Baggage is not read, because handlers may rely on it.
pub(super) fn message_context(headers: &HeaderMap, caller: Caller) -> MessageContext {
    // A middleware may have set a context or entered a span.
    let context = match MessageContext::current() {
        Some(context) => context.with_caller(caller),
        None => MessageContext::of_origin(caller.into_origin()),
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
