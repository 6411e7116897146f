//! Decides whether a handler's error is sent to the client, and finds the errors in aliases of `Result`.

use std::convert::Infallible;
use std::error::Error;

use super::method::{HttpError, HttpMethod, ReadReply, decode};
use super::operation::{Answer, encode_with_causes, refuse_exposed_cause};
use super::problem::Problem;
use super::response::HandlerError;
use crate::actor::{AskError, AskFault};
use crate::wire::inspect::{Composite, describe};
use crate::wire::{AlignedBuffer, Causes, Schema, Wire, WireType};

/// Encodes an error for the client, or returns the problem that replaces it.
pub(super) fn encode_error<E: Schema>(error: &E) -> Result<AlignedBuffer, Problem> {
    match E::failure(error) {
        Some(failure) => Err(AskFault::from(failure).into()),
        None => without_cause(WireType::of::<E>(), encode_with_causes(error)?),
    }
}

/// Logs an error that contains a cause such as an `io::Error`, and keeps only its status.
pub(super) fn without_cause(ty: WireType, error: AlignedBuffer) -> Result<AlignedBuffer, Problem> {
    if error.causes == Causes::None {
        return Ok(error);
    }
    let variant = Composite::parse(error.as_slice()).and_then(|error| error.variant);
    let name = variant.and_then(|names| names.split('|').next());
    let status = name.and_then(|name| ty.outline().statuses.get(name).copied());
    Err(Problem::internal(describe(error.as_slice(), error.value_type)).with_status(status))
}

fn internal(error: &impl Wire) -> Problem {
    match encode_with_causes(error) {
        Ok(error) => Problem::internal(describe(error.as_slice(), error.value_type)),
        Err(problem) => problem,
    }
}

/// These errors are causes as a whole.
macro_rules! causes {
    ($([$($parameter:ident)?] $type:ty;)*) => {$(
        #[diagnostic::do_not_recommend]
        #[allow(private_interfaces, reason = "only generated code names this trait")]
        impl<$($parameter: Schema)?> HttpError for $type {
            fn wire_type() -> Option<WireType> {
                None
            }

            fn answer(self) -> Result<Answer, Problem> {
                Err(internal(&self))
            }
        }

        #[diagnostic::do_not_recommend]
        impl<$($parameter: Schema)?> HandlerError for $type {
            fn __into_problem(self) -> Problem {
                internal(&self)
            }
        }
    )*};
}

causes! {
    [] std::io::Error;
    [] Box<dyn Error + Send + Sync>;
    [] anyhow::Error;
    [] AskFault;
    [E] AskError<E>;
}

/// Reads the reply of a handler that returns `T`, which is an alias of `Result`.
pub(super) fn read_aliased<T: Schema>(reply: &[u8]) -> Result<Answer, Problem> {
    let Ok(result) = decode::<Result<T, Infallible>>(reply)?;
    split_result(WireType::of::<T>(), &encode_with_causes(&result)?)
}

fn split_result(ty: WireType, encoded: &AlignedBuffer) -> Result<Answer, Problem> {
    let result = Composite::result(encoded.as_slice());
    let mut content = AlignedBuffer::new();
    content.extend_from_slice(result.field("0").unwrap_or_default());
    content.causes = encoded.causes;
    content.value_type = encoded.value_type;
    if result.variant == Some("Ok") {
        return refuse_exposed_cause(content).map(Answer::Value);
    }
    let error = ty.outline().parts.last().copied().unwrap_or(ty);
    without_cause(error, content).map(Answer::Error)
}

impl HttpMethod {
    /// Serves the two sides of a `Result` that the macro has not recognized as a reply and an error. `read`
    /// separates them.
    pub(super) fn resolve_alias(&mut self, read: ReadReply) {
        let outline = self.output.outline();
        if let ([ok, error], None) = (outline.parts.as_slice(), self.error) {
            self.output = *ok;
            self.error = Some(*error);
            self.read = read;
        }
    }
}
