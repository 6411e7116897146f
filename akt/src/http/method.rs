//! What `#[handler(http)]` generates: the description of a handler, and the reader of its replies.

use std::convert::Infallible;
use std::marker::PhantomData;
use std::panic::RefUnwindSafe;

use futures_util::StreamExt;

use super::handler_error::{encode_error, read_aliased};
use super::operation::{Answer, Item, encode};
use super::problem::Problem;
use crate::actor::{AskFault, StreamError, Streaming};
use crate::wire::{Method, Schema, SerdeCode, Wire, WireType};

/// An actor with handlers that are marked `#[handler(http)]`. Implemented by `#[handlers]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` has no HTTP handlers",
    label = "nothing to serve",
    note = "write `#[handler(http)]` on each handler that the API should serve"
)]
pub trait HttpHandlers {
    #[doc(hidden)]
    fn __http_methods() -> Vec<HttpMethod>;
}

/// A type without actor references or streams, at any depth.
///
/// Only an auto trait can search recursive types. References and streams hold trait objects, so they
/// are not `RefUnwindSafe`, while plain data is.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot cross HTTP",
    label = "contains an actor reference, a stream or a cell",
    note = "pass a grain's key instead of its reference, and write `Streaming<T>` only as the whole reply",
    note = "see:  akt::docs::errors#akt0110"
)]
pub trait PlainData {}

#[diagnostic::do_not_recommend]
impl<T: RefUnwindSafe> PlainData for T {}

/// Asserts that a handler's type can cross HTTP, so that the error points at that type.
#[derive(Debug)]
pub struct RequiresPlainData<T: PlainData>(PhantomData<fn() -> T>);

/// The error type of a handler, which is `Infallible` if it has none.
#[allow(private_interfaces, reason = "only generated code names this trait")]
pub trait HttpError: Sized {
    #[doc(hidden)]
    fn wire_type() -> Option<WireType>;

    #[doc(hidden)]
    fn answer(self) -> Result<Answer, Problem>;
}

#[allow(private_interfaces, reason = "only generated code names this trait")]
impl<E: Schema> HttpError for E {
    fn wire_type() -> Option<WireType> {
        Some(WireType::of::<E>())
    }

    fn answer(self) -> Result<Answer, Problem> {
        encode_error(&self).map(Answer::Error)
    }
}

#[allow(private_interfaces, reason = "only generated code names this trait")]
impl HttpError for Infallible {
    fn wire_type() -> Option<WireType> {
        None
    }

    fn answer(self) -> Result<Answer, Problem> {
        match self {}
    }
}

/// Reads a reply with the handler's current types. One that was stored for an idempotency key, or that
/// comes from another node, may have been written with others.
pub(super) type ReadReply = fn(&[u8]) -> Result<Answer, Problem>;

/// The description of one handler.
#[derive(Debug)]
pub struct HttpMethod {
    pub(super) method: &'static Method,
    /// The other names of its route.
    pub(super) aliases: Vec<&'static str>,
    pub(super) docs: &'static str,
    pub(super) is_get: bool,
    pub(super) is_watchable: bool,
    pub(super) arguments: Vec<Argument>,
    /// The reply, or each value of a stream.
    pub(super) output: WireType,
    pub(super) is_stream: bool,
    pub(super) error: Option<WireType>,
    pub(super) read: ReadReply,
    /// The serde impls of the generic types in its signature.
    pub(super) serde_code: Vec<SerdeCode>,
}

#[derive(Debug)]
pub(super) struct Argument {
    /// The current name, then the former ones: `to|dest`.
    pub(super) names: &'static str,
    pub(super) ty: WireType,
    pub(super) has_default: bool,
    pub(super) accepts: fn(&[u8]) -> bool,
}

impl HttpMethod {
    /// Describes a handler that replies with `Result<T, E>`.
    #[must_use]
    pub fn new<T: Schema, E: HttpError>(
        method: &'static Method,
        docs: &'static str,
        is_get: bool,
    ) -> Self
    where
        Result<T, E>: Wire,
    {
        let read = |reply: &[u8]| match decode::<Result<T, E>>(reply)? {
            Ok(value) => encode(&value).map(Answer::Value),
            Err(error) => error.answer(),
        };
        let mut described = Self::with_reader::<T, E>(method, docs, is_get, read);
        if T::IS_RESULT {
            described.resolve_alias(read_aliased::<T>);
        }
        described
    }

    /// Describes a handler that replies with `Result<Streaming<T>, E>`.
    #[must_use]
    pub fn streaming<T: Schema, E: HttpError>(
        method: &'static Method,
        docs: &'static str,
        is_get: bool,
    ) -> Self
    where
        Result<Streaming<T>, E>: Wire,
    {
        let read = |reply: &[u8]| match decode::<Result<Streaming<T>, E>>(reply)? {
            Ok(values) => Ok(Answer::Stream(values.map(item).boxed())),
            Err(error) => error.answer(),
        };
        Self {
            is_stream: true,
            ..Self::with_reader::<T, E>(method, docs, is_get, read)
        }
    }

    fn with_reader<T: Schema, E: HttpError>(
        method: &'static Method,
        docs: &'static str,
        is_get: bool,
        read: ReadReply,
    ) -> Self {
        Self {
            method,
            aliases: Vec::new(),
            docs,
            is_get,
            is_watchable: false,
            arguments: Vec::new(),
            output: WireType::of::<T>(),
            is_stream: false,
            error: E::wire_type(),
            read,
            serde_code: Vec::new(),
        }
    }

    /// Lets clients watch the handler.
    #[must_use]
    pub fn watchable(mut self) -> Self {
        self.is_watchable = true;
        self
    }

    /// Adds the handler's wire name or one of its aliases.
    #[must_use]
    pub fn alias(mut self, name: &'static str) -> Self {
        self.aliases.push(name);
        self
    }

    /// Adds the serde impls of a generic type, which cannot find them by itself.
    #[must_use]
    pub fn serde_code(mut self, code: SerdeCode) -> Self {
        self.serde_code.push(code);
        self
    }

    /// Adds the next argument.
    #[must_use]
    pub fn argument<A: Schema>(mut self, has_default: bool) -> Self {
        let names = self.method.arguments.names_at(self.arguments.len());
        self.arguments.push(Argument {
            names: names.unwrap_or_default(),
            ty: WireType::of::<A>(),
            has_default,
            accepts: |encoded| A::decode_stored(encoded).is_ok(),
        });
        self
    }
}

pub(super) fn decode<R: Wire>(reply: &[u8]) -> Result<R, Problem> {
    R::decode_named(reply, None).map_err(|error| AskFault::Decode(error.to_string().into()).into())
}

fn item<T: Schema>(value: Result<T, StreamError>) -> Result<Item, Problem> {
    Ok(Item::Value {
        id: None,
        value: encode(&value?)?,
    })
}
