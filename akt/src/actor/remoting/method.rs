//! Per-method serialization functions for generated code.

use core::marker::PhantomData;

use crate::actor::remoting::codec::{
    Codec, MethodInfo, RejectedCall, RemoteNo, UnsentCall, send_call,
};
use crate::actor::remoting::transport::{InboundCall, Outbound};
use crate::actor::reply::Reply;
use crate::wire::Method;

/// A remote method with arguments `A` and reply `Result<T, E>`.
///
/// Its functions take the method as an argument, so all methods with the same types share one
/// instantiation, which reduces compile time.
#[derive(Debug)]
pub struct WireMethod<A, T, E> {
    /// The method's metadata.
    pub method: &'static Method,
    /// Serializes a call and commits it with its pending reply. Returns both on failure.
    pub send: SendCall<A, T, E>,
    /// Deserializes a call and creates its reply.
    pub open: OpenCall<A, T, E>,
    /// Describes it.
    pub info: fn(&'static Method) -> MethodInfo,
}

pub(super) type SendCall<A, T, E> =
    fn(&mut dyn Outbound, &'static Method, A, Reply<T, E>) -> Result<(), UnsentCall<A, T, E>>;

pub(super) type OpenCall<A, T, E> =
    fn(InboundCall, &'static Method) -> Result<(A, Reply<T, E>), RejectedCall>;

impl<A, T: Send + 'static, E: Send + 'static> WireMethod<A, T, E> {
    /// Creates the method for remoting mode `R`.
    #[must_use]
    pub const fn new<R>(method: &'static Method) -> Self
    where
        R: Codec<A> + Codec<Result<T, E>>,
    {
        Self {
            method,
            send: send_call::<R, A, T, E>,
            open: InboundCall::open::<R, A, T, E>,
            info: MethodInfo::new::<R, A, T, E>,
        }
    }
}

/// Reports a remote handler with too many arguments, at the first excess one.
#[derive(Debug)]
pub struct ManyArguments<R: TakesAny>(PhantomData<fn() -> R>);

/// Implemented for local actors, whose handlers have no argument limit.
#[diagnostic::on_unimplemented(
    message = "a remote handler can take at most 12 arguments",
    label = "this is the 13th",
    note = "group related arguments in a `#[message]` struct, or use `#[handler(local)]` if only \
            this process calls it",
    note = "see:  akt::docs::errors#akt0048"
)]
pub trait TakesAny {}

impl TakesAny for RemoteNo {}
