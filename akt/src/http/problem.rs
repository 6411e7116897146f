//! Error responses, as RFC 9457 problem details. The status tells a client whether it may retry.

use std::borrow::Cow;
use std::fmt;
use std::sync::{Arc, LazyLock};

use axum::body::Body;
use axum::http::header::{ALLOW, CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::Value;

use super::cause::Cause;
use crate::actor::{AskFault, RejectedCall, SendFault, StoreErrorKind, StreamError};
use crate::base::text::Sanitized;
use crate::wire::NamedError;
use crate::wire::json::{InputError, Rendered, Shape, Shapes, Variant};

pub(super) const PROBLEM_JSON: &str = "application/problem+json";

/// A kind of problem. Clients depend on the names, so they never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Class {
    pub(super) status: StatusCode,
    name: &'static str,
    pub(super) title: &'static str,
}

macro_rules! classes {
    ($($constant:ident $status:ident $name:literal $title:literal)*) => {
        impl Class {
            $(pub(super) const $constant: Self = Self {
                status: StatusCode::$status,
                name: $name,
                title: $title,
            };)*
        }
    };
}

classes! {
    INVALID_INPUT BAD_REQUEST "invalid-input" "The request is invalid"
    UNAUTHENTICATED UNAUTHORIZED "unauthenticated" "The request has no valid credentials"
    FORBIDDEN FORBIDDEN "forbidden" "The caller may not make this call"
    NOT_FOUND NOT_FOUND "not-found" "There is no such route"
    NO_SUCH_RESOURCE NOT_FOUND "not-found" "There is no such resource"
    WRONG_METHOD METHOD_NOT_ALLOWED "wrong-method" "The route does not have this method"
    SLOW_BODY REQUEST_TIMEOUT "slow-body" "The body did not arrive in time"
    KEY_REUSED CONFLICT "key-reused" "The idempotency key was first used with other arguments"
    TAKEN CONFLICT "taken" "A unique value is taken, and the handler's changes were discarded"
    WRONG_STATE CONFLICT "wrong-state" "The target's state does not allow the call"
    OUTDATED CONFLICT "outdated" "The client was generated for another version of a message"
    REPLY_NOT_KEPT GONE "reply-not-kept" "The call is done, but the reply was not kept"
    TOO_LARGE PAYLOAD_TOO_LARGE "too-large" "The request is too large"
    NOT_JSON UNSUPPORTED_MEDIA_TYPE "not-json" "The content type must be application/json"
    UNSUPPORTED_ENCODING UNSUPPORTED_MEDIA_TYPE "unsupported-encoding" "The body must be sent without a Content-Encoding"
    TOO_LARGE_TO_STORE PAYLOAD_TOO_LARGE "too-large-to-store" "The handler's changes exceed a size limit, and were discarded"
    HANDLER_ERROR UNPROCESSABLE_ENTITY "handler-error" "The handler returned an error"
    INTERNAL INTERNAL_SERVER_ERROR "internal" "The call failed, and the server has logged why"
    NOT_DELIVERED SERVICE_UNAVAILABLE "not-delivered" "The call had no effect, and is safe to retry"
    NOT_STORED SERVICE_UNAVAILABLE "not-stored" "The handler may have run, but its changes and messages were discarded"
    UNAVAILABLE SERVICE_UNAVAILABLE "unavailable" "The handler cannot complete the call now, and asks for a retry"
    OVERLOADED SERVICE_UNAVAILABLE "overloaded" "The call was refused under load, and is safe to retry"
    OUTCOME_UNKNOWN GATEWAY_TIMEOUT "outcome-unknown" "The call may have taken effect; retry only with the same idempotency key"
    INTERRUPTED SERVICE_UNAVAILABLE "interrupted" "The stream was interrupted; open it again"
}

impl Class {
    /// Returns the class of a handler's error that has this variant.
    pub(super) fn of_variant(variant: &Variant) -> Self {
        let status = variant
            .status
            .and_then(|code| StatusCode::from_u16(code).ok());
        Self {
            status: status.unwrap_or(Self::HANDLER_ERROR.status),
            ..Self::HANDLER_ERROR
        }
    }
}

/// An error response, as RFC 9457 problem details.
///
/// Return it from a hand-written route to respond as the generated routes do. The `?` operator
/// converts the errors that akt returns while a node runs, such as those of asks, transactions, sagas
/// and queries. The cause of an internal error is logged, and not sent.
// It is boxed, because it is in the result of every step of a request.
#[derive(Debug, Clone)]
pub struct Problem(Box<Details>);

#[derive(Debug, Clone)]
struct Details {
    class: Class,
    detail: Option<Cow<'static, str>>,
    field: Option<String>,
    error: Option<Rendered>,
    allow: Option<&'static str>,
    is_incompatible: bool,
    cause: Option<Arc<Cause>>,
}

impl From<Class> for Problem {
    fn from(class: Class) -> Self {
        Self(Box::new(Details {
            class,
            detail: None,
            field: None,
            error: None,
            allow: None,
            is_incompatible: false,
            cause: None,
        }))
    }
}

impl Problem {
    pub(super) fn new(class: Class, detail: impl Into<Cow<'static, str>>) -> Self {
        let mut problem = Self::from(class);
        problem.0.detail = Some(detail.into());
        problem
    }

    /// Creates a 401 response.
    #[must_use]
    pub fn unauthenticated() -> Self {
        Class::UNAUTHENTICATED.into()
    }

    /// Creates a 503 response, which tells the client that the request had no effect and is safe to retry.
    #[must_use]
    pub fn unavailable() -> Self {
        Class::NOT_DELIVERED.into()
    }

    /// Creates a 403 response.
    #[must_use]
    pub fn forbidden() -> Self {
        Class::FORBIDDEN.into()
    }

    /// Creates a 404 response.
    #[must_use]
    pub fn not_found() -> Self {
        Class::NO_SUCH_RESOURCE.into()
    }

    /// Creates a 400 response. Pass an empty `field` if the input is invalid as a whole.
    #[must_use]
    pub fn invalid(field: &str, reason: impl fmt::Display) -> Self {
        if field.is_empty() {
            return Self::new(Class::INVALID_INPUT, reason.to_string());
        }
        let mut problem = Self::new(Class::INVALID_INPUT, format!("`{field}`: {reason}"));
        problem.0.field = Some(field.to_owned());
        problem
    }

    /// Reports that a handler's arguments cannot be decoded.
    pub(super) fn bad_arguments(rejected: RejectedCall) -> Self {
        if let Some(error) = &rejected.invalid_value {
            return Self::unreadable(error);
        }
        match rejected.into_fault() {
            AskFault::Decode(reason) => Self::invalid("", reason),
            fault => Self::invalid("", fault),
        }
    }

    /// Reports what the type's own reader or check has refused.
    pub(super) fn unreadable(error: &NamedError) -> Self {
        Self::invalid(&Vec::from_iter(error.path()).join("."), error.reason())
    }

    pub(super) fn invalid_key() -> Self {
        Self::invalid("key", "it is too long, or not a key of this kind")
    }

    pub(super) fn missing_body() -> Self {
        Self::invalid("", "the body is missing")
    }

    pub(super) fn wrong_method(allow: &'static str) -> Self {
        let mut problem = Self::from(Class::WRONG_METHOD);
        problem.0.allow = Some(allow);
        problem
    }

    /// Reports a handler's `Err`, with the status that its variant declares.
    pub(super) fn handler_error(shapes: &Shapes, shape: &Shape, encoded: &[u8]) -> Self {
        let Some(error) = shapes.render(shape, encoded) else {
            return Self::internal("the handler's error has no JSON form");
        };
        let variant = shapes.variant_of(shape, encoded);
        let mut problem = Self::from(variant.map_or(Class::HANDLER_ERROR, Class::of_variant));
        problem.0.detail = error.string().map(Cow::Owned);
        problem.0.error = Some(error);
        problem
    }

    /// Logs the cause, which can name hosts and tables, instead of sending it.
    pub(super) fn internal(error: impl fmt::Display) -> Self {
        Self::with_cause(Class::INTERNAL, &error)
    }

    fn with_cause(class: Class, error: &dyn fmt::Display) -> Self {
        let mut problem = Self::from(class);
        problem.0.cause = Some(Arc::new(Cause::new(error, problem.is_transient())));
        problem
    }

    /// Returns what the log must say, if the server is at fault.
    pub(super) fn cause(&self) -> Option<&Cause> {
        self.0.cause.as_deref()
    }

    /// Replaces the status, if an error's variant declares one.
    pub(super) fn with_status(mut self, status: Option<u16>) -> Self {
        if let Some(status) = status.and_then(|code| StatusCode::from_u16(code).ok()) {
            self.0.class.status = status;
        }
        self
    }

    /// Tells the client that two nodes have different handlers or types, which ends with their deploy.
    pub(super) fn mark_incompatible(mut self) -> Self {
        self.0.is_incompatible = true;
        self
    }

    /// Returns the HTTP status.
    #[must_use]
    pub fn status(&self) -> StatusCode {
        self.0.class.status
    }

    /// Returns `true` if the same request may succeed later.
    pub(super) fn is_transient(&self) -> bool {
        matches!(
            self.0.class.status,
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT
        )
    }

    fn into_body(self) -> Body {
        // An overloaded node sends this more often than any reply.
        static OVERLOADED: LazyLock<String> =
            LazyLock::new(|| Problem::from(Class::OVERLOADED).into_json());

        if self.0.class == Class::OVERLOADED && self.0.detail.is_none() {
            return OVERLOADED.as_str().into();
        }
        self.into_json().into()
    }

    pub(super) fn into_json(self) -> String {
        let Details {
            class,
            detail,
            field,
            error,
            is_incompatible,
            ..
        } = *self.0;
        let plain = |value: Option<Value>| value.map(Rendered::Value);
        let members = [
            (
                "type",
                plain(Some(format!("urn:akt:{}", class.name).into())),
            ),
            ("title", plain(Some(class.title.into()))),
            ("status", plain(Some(class.status.as_u16().into()))),
            ("detail", plain(detail.map(Value::from))),
            ("field", plain(field.map(Value::from))),
            ("error", error),
            (
                "incompatible",
                plain(is_incompatible.then_some(true.into())),
            ),
        ];
        let members = members.into_iter();
        let members = members.filter_map(|(name, value)| Some((name, value?)));
        Rendered::object(members.collect()).to_string()
    }
}

impl IntoResponse for Problem {
    fn into_response(mut self) -> Response {
        let cause = self.0.cause.take();
        let status = self.0.class.status;
        let extra = match status {
            StatusCode::UNAUTHORIZED => Some((WWW_AUTHENTICATE, "Bearer")),
            StatusCode::SERVICE_UNAVAILABLE => Some((RETRY_AFTER, "1")),
            _ => self.0.allow.map(|allow| (ALLOW, allow)),
        };
        let mut response = Response::new(self.into_body());
        *response.status_mut() = status;
        if let Some(cause) = cause {
            response.extensions_mut().insert(cause);
        }
        let headers = [(CONTENT_TYPE, PROBLEM_JSON), (CACHE_CONTROL, "no-store")];
        for (name, value) in headers.into_iter().chain(extra) {
            response
                .headers_mut()
                .insert(name, HeaderValue::from_static(value));
        }
        response
    }
}

impl From<InputError> for Problem {
    fn from(error: InputError) -> Self {
        Self::invalid(&error.field, error.reason)
    }
}

impl From<StreamError> for Problem {
    fn from(error: StreamError) -> Self {
        match error {
            StreamError::Transfer(_) => Self::internal(error),
            StreamError::Unfinished | StreamError::Disconnected(_) => Class::INTERRUPTED.into(),
        }
    }
}

impl Problem {
    /// Reports why a transaction was aborted. Nothing was committed, even after a timeout, but
    /// other handlers of the transaction may have run.
    pub(super) fn from_abort(fault: AskFault) -> Self {
        let problem = Self::from_fault(fault);
        if problem.is_transient() {
            return Class::NOT_STORED.into();
        }
        problem
    }

    pub(super) fn from_fault(fault: AskFault) -> Self {
        let class = match &fault {
            AskFault::NotSent(SendFault::Unauthorized) => Class::FORBIDDEN,
            AskFault::NotSent(SendFault::GrainDeleted) => {
                return Self::new(Class::NOT_FOUND, "the grain was deleted");
            }
            AskFault::NotSent(SendFault::TooLarge { .. }) => Class::TOO_LARGE,
            AskFault::NotSent(SendFault::GrainKey(_)) => return Self::invalid_key(),
            AskFault::NotSent(SendFault::Store(error)) | AskFault::Store(error)
                if error.is_invalid_idempotency_key() =>
            {
                return Self::invalid("", error.detail());
            }
            AskFault::Unavailable(_) => Class::UNAVAILABLE,
            AskFault::Rejected(_) => return Self::new(Class::WRONG_STATE, fault.to_string()),
            AskFault::MailboxFull
            | AskFault::NotSent(SendFault::Overloaded | SendFault::Backpressure) => {
                Class::OVERLOADED
            }
            // The kind's only host may be restarting.
            AskFault::NotSent(SendFault::NoSuchGrainKind | SendFault::NoGrains) => {
                Class::NOT_DELIVERED
            }
            AskFault::Store(error) if let Some(index) = error.taken_index() => {
                let mut problem = Self::new(Class::TAKEN, format!("this `{index}` is taken"));
                problem.0.field = Some(index.to_owned());
                return problem;
            }
            AskFault::Store(error) if error.is_too_large() => {
                return Self::new(Class::TOO_LARGE_TO_STORE, error.detail().to_string());
            }
            AskFault::Store(error) => match error.kind() {
                StoreErrorKind::KeyReused => Class::KEY_REUSED,
                StoreErrorKind::ReplyNotKept => Class::REPLY_NOT_KEPT,
                StoreErrorKind::Unavailable
                | StoreErrorKind::Superseded
                | StoreErrorKind::IndexIncomplete => Class::NOT_STORED,
                StoreErrorKind::OutcomeUnknown => Class::OUTCOME_UNKNOWN,
                _ => return Self::internal(fault),
            },
            AskFault::Incompatible { .. } | AskFault::Decode(_) | AskFault::Refused(_) => {
                return Self::internal(fault).mark_incompatible();
            }
            AskFault::Panicked => return Self::internal(fault),
            _ if !fault.is_transient() => return Self::internal(fault),
            _ if fault.not_delivered() => Class::NOT_DELIVERED,
            _ => Class::OUTCOME_UNKNOWN,
        };
        // A kind logs its own overload, and a handler that asks for a retry has not failed.
        if matches!(
            class,
            Class::NOT_DELIVERED | Class::NOT_STORED | Class::OUTCOME_UNKNOWN
        ) {
            return Self::with_cause(class, &fault);
        }
        tracing::debug!(fault = %Sanitized(&fault), status = class.status.as_u16(), "HTTP call failed");
        class.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::actor::StoreError;
    use crate::grain::TransactionError;
    use crate::persistence::records::format::check_idempotency_key;

    #[test]
    fn idempotency_key_of_the_wrong_length_is_invalid_input() {
        for key in [String::new(), "k".repeat(1 << 16)] {
            let error = check_idempotency_key(key.as_bytes()).unwrap_err();
            let invalid = TransactionError::<String>::InvalidKey(error.detail().clone());
            assert_eq!(Problem::from(invalid).status(), StatusCode::BAD_REQUEST);
            let problem = Problem::from_fault(SendFault::Store(error).into());
            assert_eq!(problem.status(), StatusCode::BAD_REQUEST);
        }
    }

    #[test]
    fn taken_value_is_a_conflict_that_names_its_index() {
        let error = StoreError::new(StoreErrorKind::Taken, "slug");
        let problem = Problem::from(AskFault::Store(error));
        assert_eq!(problem.0.class.status.as_u16(), 409);
        assert_eq!(problem.0.field.as_deref(), Some("slug"));
    }

    #[test]
    fn only_calls_without_effect_are_unavailable() {
        let store = |kind| AskFault::Store(StoreError::new(kind, "db.internal:5432"));
        let cases = [
            (AskFault::Stopped, 503),
            (AskFault::Unreachable("10.0.0.1".into()), 503),
            (SendFault::Overloaded.into(), 503),
            (SendFault::GrainMoving.into(), 503),
            (store(StoreErrorKind::Unavailable), 503),
            (store(StoreErrorKind::IndexIncomplete), 503),
            (store(StoreErrorKind::OutcomeUnknown), 504),
            (AskFault::Timeout, 504),
            (AskFault::NoReply, 504),
            (AskFault::Lost("10.0.0.1".into()), 504),
            (AskFault::Stopped.after_forward(), 504),
            (AskFault::from(SendFault::Unauthorized).after_forward(), 500),
            (AskFault::Panicked, 500),
            (store(StoreErrorKind::Corrupt), 500),
        ];
        for (fault, status) in cases {
            let problem = Problem::from(fault.clone());
            assert_eq!(problem.0.class.status.as_u16(), status, "{fault:?}");
            assert!(problem.0.detail.is_none(), "{fault:?} is disclosed");
        }
    }
}
