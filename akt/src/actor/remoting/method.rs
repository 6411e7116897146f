//! How generated code sends and takes the calls of one handler.

use core::marker::PhantomData;

use crate::actor::remoting::codec::{
    Codec, MethodInfo, RejectedCall, RemoteNo, UnsentCall, send_call,
};
use crate::actor::remoting::transport::{InboundCall, Outbound};
use crate::actor::reply::Reply;
use crate::wire::Method;

/// A method as other nodes call it, with arguments `A` and reply `Result<T, E>`.
///
/// Its functions know the types alone and not the method, which they are told: so methods with the same types share them, of
/// whatever actor they are, and a program has fewer functions to compile.
#[derive(Debug)]
pub struct WireMethod<A, T, E> {
    /// What is known of it.
    pub method: &'static Method,
    /// Writes a call: the body, then the commitment with the asker who waits. What could not be written comes back.
    pub send: SendCall<A, T, E>,
    /// Reads a call, and prepares the way of the answer.
    pub open: OpenCall<A, T, E>,
    /// Describes it.
    pub info: fn(&'static Method) -> MethodInfo,
}

type SendCall<A, T, E> =
    fn(&mut dyn Outbound, &'static Method, A, Reply<T, E>) -> Result<(), UnsentCall<A, T, E>>;

type OpenCall<A, T, E> = fn(InboundCall, &'static Method) -> Result<(A, Reply<T, E>), RejectedCall>;

impl<A, T: Send + 'static, E: Send + 'static> WireMethod<A, T, E> {
    /// The method of an actor that is reached as `R` says.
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

/// A handler that takes more arguments than travel together, as generated code names it once for the error at the first that is too
/// many.
#[derive(Debug)]
pub struct ManyArguments<R: TakesAny>(PhantomData<fn() -> R>);

/// An actor whose handlers take any number of arguments: one that stays in its process.
#[diagnostic::on_unimplemented(
    message = "a handler that other nodes can call takes 12 arguments at most",
    label = "this is the 13th",
    note = "put those that belong together into a struct with `#[message]`, or write `#[handler(local)]` if only this process calls it",
    note = "see:  akt::docs::errors#akt0048"
)]
pub trait TakesAny {}

impl TakesAny for RemoteNo {}
