//! Converts akt's values and errors to responses, for hand-written routes.

use std::convert::Infallible;

use axum::http::StatusCode;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse, Response};

use super::operation::encode;
use super::problem::{Class, Problem};
use crate::actor::{AskError, AskFault, SendFault, StoreError, TellError};
use crate::grain::index::IndexError;
use crate::grain::{CallError, TransactionError};
use crate::persistence::format::INVALID_KEY_LENGTH;
use crate::wire::json::{Shape, Shapes};
use crate::wire::{AlignedBuffer, Schema, WireType};

/// A response with the same JSON as that of a generated route. `T` needs no serde derive.
///
/// The status is 200, or 204 for `()`. It is 500 if the value has no JSON form, such as an actor
/// reference.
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
    shapes: Shapes,
    shape: Shape,
    bytes: AlignedBuffer,
}

impl Encoded {
    fn of<T: Schema>(value: &T) -> Result<Self, Problem> {
        let mut shapes = Shapes::default();
        // This comes first, because encoding a reference would export its actor.
        let shape = shapes.add(WireType::of::<T>()).map_err(not_plain_data)?;
        let bytes = encode(value)?;
        Ok(Self {
            shapes,
            shape,
            bytes,
        })
    }

    fn into_reply(self) -> Response {
        if matches!(self.shape, Shape::Unit) {
            return StatusCode::NO_CONTENT.into_response();
        }
        match self.shapes.render(&self.shape, self.bytes.as_slice()) {
            Some(value) => ([(CACHE_CONTROL, "no-store")], axum::Json(value)).into_response(),
            None => Problem::internal("the reply has no JSON form").into_response(),
        }
    }
}

fn not_plain_data(part: &str) -> Problem {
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
        match Encoded::of(&self) {
            Ok(error) => {
                Problem::handler_error(&error.shapes, &error.shape, error.bytes.as_slice())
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
    /// the variant has a `#[message(status = …)]`.
    #[must_use]
    pub fn from_error(error: impl HandlerError) -> Self {
        error.__into_problem()
    }
}

impl<E: HandlerError> From<AskError<E>> for Problem {
    fn from(error: AskError<E>) -> Self {
        error
            .into_handler()
            .map_or_else(Self::from_fault, Self::from_error)
    }
}

impl From<SendFault> for Problem {
    fn from(fault: SendFault) -> Self {
        Self::from_fault(fault.into())
    }
}

impl<P> From<TellError<P>> for Problem {
    fn from(error: TellError<P>) -> Self {
        error.fault().clone().into()
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        Self::from_fault(AskFault::Store(error))
    }
}

impl<E: HandlerError> From<TransactionError<E>> for Problem {
    fn from(error: TransactionError<E>) -> Self {
        match error {
            TransactionError::Handler { error, .. } => Self::from_error(error),
            TransactionError::Aborted { fault, .. } => Self::from_abort(fault),
            TransactionError::OutcomeUnknown(_) => Class::OUTCOME_UNKNOWN.into(),
            TransactionError::KeyReused => Class::KEY_REUSED.into(),
            // Programs match on this variant for an invalid key, and it holds only a text.
            TransactionError::Unsupported(reason) if reason.starts_with(INVALID_KEY_LENGTH) => {
                Self::invalid("", reason)
            }
            TransactionError::Unsupported(reason) => Self::internal(reason),
        }
    }
}

impl From<IndexError> for Problem {
    fn from(error: IndexError) -> Self {
        match error {
            IndexError::Unauthorized => Self::forbidden(),
            // A query has no effect, so it is safe to retry even after a timeout.
            error if error.is_transient() => Class::NOT_DELIVERED.into(),
            error => Self::internal(error),
        }
    }
}
