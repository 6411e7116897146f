//! Calls to handlers without `pub`, which only the members of a cluster may make.
//!
//! These handlers are not part of an actor's fingerprint or schema lock. Their calls therefore always
//! use the named encoding between nodes, and are never stored for later delivery.
//!
//! The node that hosts the actor refuses such a call if it comes from outside the cluster. A client
//! also refuses to send one, because its certificate may be a member's.

use std::marker::PhantomData;

use crate::actor::remoting::codec::{MethodInfo, RemoteYes, local_only, send_call};
use crate::actor::remoting::method::{OpenCall, SendCall};
use crate::actor::remoting::transport::InboundCall;
use crate::wire::{Method, Wire};

/// Describes a method. It is `None` if the method's calls cannot be serialized.
type Describe = Option<fn(&Method) -> MethodInfo>;

/// A handler that is neither `pub` nor `local`.
#[derive(Debug)]
pub struct PrivateMethod {
    /// The method's metadata.
    pub method: &'static Method,
    /// See [`PrivateCodec::info`].
    pub info: Describe,
}

/// Serializes the calls of a private handler with arguments `A` and reply `Result<T, E>`.
#[derive(Debug)]
pub struct PrivateCodec<A, T, E> {
    /// Serializes a call and commits it with its pending reply. Returns both on failure.
    pub send: SendCall<A, T, E>,
    /// Deserializes a call and creates its reply.
    pub open: OpenCall<A, T, E>,
    /// Describes the method. If it is `None`, the other two functions always fail.
    pub info: Describe,
}

/// Selects the codec of a private handler, whose types need not be serializable. If the inherent
/// constant applies, rustc prefers it to the one from [`NotSerializable`].
#[derive(Debug)]
pub struct PrivateProbe<R, A, T, E>(PhantomData<(R, A, T, E)>);

impl<A: Wire, T: Send + 'static, E: Send + 'static> PrivateProbe<RemoteYes, A, T, E>
where
    Result<T, E>: Wire,
{
    /// The codec for serializable types.
    pub const CODEC: PrivateCodec<A, T, E> = PrivateCodec {
        send: send_call::<RemoteYes, A, T, E>,
        open: InboundCall::open::<RemoteYes, A, T, E>,
        info: Some(MethodInfo::new::<RemoteYes, A, T, E>),
    };
}

/// The fallback of [`PrivateProbe`] for other types, and for actors that are not remote.
pub trait NotSerializable<A, T, E> {
    /// The codec that refuses every call.
    const CODEC: PrivateCodec<A, T, E> = PrivateCodec {
        send: |_, _, arguments, reply| Err(local_only((arguments, reply))),
        open: |call, _| Err(call.unknown_method()),
        info: None,
    };
}

impl<R, A, T, E> NotSerializable<A, T, E> for PrivateProbe<R, A, T, E> {}

#[cfg(feature = "remote")]
impl InboundCall {
    /// Returns `true` if this call is for one of these handlers.
    pub(crate) fn is_for(&self, handlers: &[PrivateMethod]) -> bool {
        handlers
            .iter()
            .any(|handler| handler.method.id == self.method)
    }
}
