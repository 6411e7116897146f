//! Converts values and the errors of handlers to responses, for hand-written routes.

use std::convert::Infallible;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};

use super::handler_error::encode_error;
use super::operation::encode;
use super::problem::Problem;
use super::route::json_response;
use super::serde_checks::RouteShape;
use crate::grain::CallError;
use crate::wire::json::{Direction, Shape};
use crate::wire::{AlignedBuffer, Schema, WireType};

/// A request's body or a response, in the JSON of a generated route. `T` needs no serde derive.
///
/// A type that implements serde's traits is converted by them, unless it has `#[message(serde = false)]`.
///
/// As an extractor, it refuses the same input as a generated route, with the same [`Problem`]. It has the limits
/// of its [`Api`](super::Api), or their defaults in a route outside of one.
///
/// The status of a response is 200, or 204 for `()`. It is 500 if the value has no JSON form, such as an actor
/// reference, or if it contains an internal error.
///
/// ```
/// use akt::http::Json;
///
/// async fn sum(Json(numbers): Json<Vec<u32>>) -> Json<u64> {
///     Json(numbers.into_iter().map(u64::from).sum())
/// }
/// ```
#[derive(Debug, Clone, Copy)]
#[must_use]
pub struct Json<T>(pub T);

impl<T: Schema> IntoResponse for Json<T> {
    fn into_response(self) -> Response {
        Encoded::of(&self.0).map_or_else(Problem::into_response, Encoded::into_reply)
    }
}

/// A value whose Rust type is erased.
struct Encoded {
    shape: RouteShape,
    bytes: AlignedBuffer,
}

impl Encoded {
    fn of<T: Schema>(value: &T) -> Result<Self, Problem> {
        Self::with(value, encode)
    }

    fn with<T: Schema>(
        value: &T,
        encode: fn(&T) -> Result<AlignedBuffer, Problem>,
    ) -> Result<Self, Problem> {
        // This comes first, because encoding a reference would export its actor.
        let shape = RouteShape::of(WireType::of::<T>(), Direction::Output)?;
        let bytes = encode(value)?;
        Ok(Self { shape, bytes })
    }

    fn into_reply(self) -> Response {
        let RouteShape { shapes, root } = &self.shape;
        if matches!(root, Shape::Unit) {
            return StatusCode::NO_CONTENT.into_response();
        }
        match shapes.render(root, self.bytes.as_slice()) {
            Some(value) => json_response(&value),
            None => Problem::internal("the reply has no JSON form").into_response(),
        }
    }
}

pub(super) fn not_plain_data(part: &str) -> Problem {
    Problem::internal(format_args!(
        "`{part}` cannot cross HTTP; see akt::docs::errors#akt0110"
    ))
}

/// An error that a [`Problem`] can contain: any wire type, or a [`CallError`] of such errors.
pub trait HandlerError {
    #[doc(hidden)]
    fn __into_problem(self) -> Problem;
}

impl<E: Schema> HandlerError for E {
    fn __into_problem(self) -> Problem {
        #[cfg(feature = "saga")]
        if super::saga::is_not_found(&self) {
            return super::saga::not_found();
        }
        match Encoded::with(&self, encode_error) {
            Ok(error) => {
                let RouteShape { shapes, root } = &error.shape;
                Problem::handler_error(shapes, root, error.bytes.as_slice())
            }
            Err(problem) => problem,
        }
    }
}

impl HandlerError for Infallible {
    fn __into_problem(self) -> Problem {
        match self {}
    }
}

impl<A: HandlerError, B: HandlerError, C: HandlerError, D: HandlerError> HandlerError
    for CallError<A, B, C, D>
{
    fn __into_problem(self) -> Problem {
        match self {
            Self::First(error) => Problem::from_error(error),
            Self::Second(error) => Problem::from_error(error),
            Self::Third(error) => Problem::from_error(error),
            Self::Fourth(error) => Problem::from_error(error),
        }
    }
}

impl Problem {
    /// Creates the response of a handler that has returned `Err(error)`. Its status is 422, unless
    /// the variant has a `#[message(status = …)]`. An error that contains a cause such as an
    /// `io::Error` is logged instead of being sent, and its default status is 500.
    #[must_use]
    pub fn from_error(error: impl HandlerError) -> Self {
        error.__into_problem()
    }
}
