//! Serialization helpers for generated code.
//!
//! `#[handlers]` cannot see whether the struct is `remote`, so it always goes through [`Codec`],
//! selected by [`ActorSpec::Remoting`]. [`RemoteNo`] has a failing codec for every type.
//! [`RemoteYes`] has codecs only for serializable types.
//!
//! [`ActorSpec::Remoting`]: crate::actor::ActorSpec::Remoting

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::actor::call::origin::Origin;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::{Base, Slot, Step};
use crate::actor::context::Ctx;
use crate::actor::error::{AskError, AskFault, SendFault, Unsent};
use crate::actor::protocol::facet::Implemented;
use crate::actor::remoting::name::WireName;
use crate::actor::remoting::private::PrivateMethod;
use crate::actor::remoting::signature::{MethodTypes, Signature};
use crate::actor::remoting::transport::{InboundCall, Outbound, PendingReply, ReplySink};
use crate::actor::remoting::unknown_argument::UnknownArgument;
use crate::actor::reply::{Handover, Reply, ReplyPort, unhandled_reason};
use crate::actor::traits::{Actor, Protocol};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::wire;
use crate::wire::differences::SkippedSetField;
use crate::wire::{
    AlignedBuffer, Arguments, DecodeError, EncodeError, Encoding, Method, MethodId, NamedError,
    ReadBack, SchemaWriter, Wire,
};

/// Whether an actor can be reached from other nodes: [`RemoteYes`] or [`RemoteNo`].
pub trait Remoting: Send + Sync + 'static {
    /// Whether the actor is remote.
    const REMOTE: bool;
}

/// The actor is declared `remote`, or is a grain.
#[derive(Debug)]
pub enum RemoteYes {}

/// The actor is reachable only within its process.
#[derive(Debug)]
pub enum RemoteNo {}

impl Remoting for RemoteYes {
    const REMOTE: bool = true;
}

impl Remoting for RemoteNo {
    const REMOTE: bool = false;
}

/// Serializes `T` for a remote actor, or fails for a local one.
#[diagnostic::on_unimplemented(
    message = "`{T}` cannot be sent between nodes",
    label = "this actor is `remote`, but `{T}` is not serializable",
    note = "add `#[message]` to the type, remove `remote` from the actor, or make the handler \
            private"
)]
pub trait Codec<T>: Remoting {
    /// Describes the type, if the actor is remote.
    #[doc(hidden)]
    const DESCRIBE: fn(&mut SchemaWriter) = |_| {};

    /// Appends the serialized value. `arguments` names the fields of a handler's argument tuple.
    ///
    /// # Errors
    /// Fails if the value is too large or the actor is not remote.
    fn encode(
        value: &T,
        form: Encoding,
        arguments: Option<&'static Arguments>,
        out: &mut AlignedBuffer,
    ) -> Result<(), EncodeError>;

    /// Validates and deserializes a reply.
    ///
    /// # Errors
    /// Fails if the bytes are not a valid `T` or the actor is not remote.
    fn decode(bytes: &[u8], form: Encoding) -> Result<T, DecodeError>;

    /// Deserializes handler arguments, which may retain slices of `body`.
    ///
    /// # Errors
    /// See [`decode`](Self::decode).
    fn open(body: &Bytes, form: Encoding, arguments: &'static Arguments) -> Result<T, DecodeError>;

    /// Runs the checks of the arguments' types.
    ///
    /// # Errors
    /// Fails if one of them refuses its value.
    #[doc(hidden)]
    fn check(_value: &T, _arguments: &'static Arguments) -> Result<(), NamedError> {
        Ok(())
    }

    /// Returns the type's schema fingerprint, or 0 if the actor is not remote.
    fn fingerprint() -> u64;

    /// Returns `true` if a part of the type has a custom codec.
    #[doc(hidden)]
    fn has_codec() -> bool;

    /// Returns `true` if `reply` is the `Err` of a handler that returns an alias of `Result`.
    #[doc(hidden)]
    fn is_aliased_error(_reply: &T) -> bool {
        false
    }
}

impl<T: Wire> Codec<T> for RemoteYes {
    const DESCRIBE: fn(&mut SchemaWriter) = T::describe_wire;

    fn encode(
        value: &T,
        form: Encoding,
        arguments: Option<&'static Arguments>,
        out: &mut AlignedBuffer,
    ) -> Result<(), EncodeError> {
        match form {
            Encoding::Archived => value.encode(out),
            Encoding::Named => value.encode_named(arguments, out),
        }
    }

    fn decode(bytes: &[u8], form: Encoding) -> Result<T, DecodeError> {
        match form {
            Encoding::Archived => T::decode(bytes),
            Encoding::Named => T::decode_named(bytes, None),
        }
    }

    fn open(body: &Bytes, form: Encoding, arguments: &'static Arguments) -> Result<T, DecodeError> {
        match form {
            Encoding::Archived => T::decode_shared(body),
            Encoding::Named => T::decode_named(body, Some(arguments)),
        }
    }

    fn check(value: &T, arguments: &'static Arguments) -> Result<(), NamedError> {
        wire::check_input(value, Some(arguments))
    }

    fn fingerprint() -> u64 {
        wire::fingerprint::<T>()
    }

    fn has_codec() -> bool {
        wire::has_codec::<T>()
    }

    fn is_aliased_error(reply: &T) -> bool {
        T::is_aliased_error(reply)
    }
}

impl<T> Codec<T> for RemoteNo {
    fn encode(
        _: &T,
        _: Encoding,
        _: Option<&'static Arguments>,
        _: &mut AlignedBuffer,
    ) -> Result<(), EncodeError> {
        Err(EncodeError::Failed("the actor is not remote".into()))
    }

    fn decode(_: &[u8], _: Encoding) -> Result<T, DecodeError> {
        Err(DecodeError::Invalid {
            type_name: std::any::type_name::<T>(),
            reason: "the actor is not remote".into(),
        })
    }

    fn open(_: &Bytes, form: Encoding, _: &'static Arguments) -> Result<T, DecodeError> {
        <Self as Codec<T>>::decode(&[], form)
    }

    fn fingerprint() -> u64 {
        0
    }

    fn has_codec() -> bool {
        false
    }
}

/// Selects the remoting mode based on whether `ALL` handler types are serializable.
///
/// If one is not, [`RequiresSerializable`] reports it at the user's type. The remaining code
/// compiles as a local actor to avoid follow-up errors.
#[derive(Debug)]
pub struct IfAllTravel<const ALL: bool>;

/// The result of [`IfAllTravel`] for an actor declared with mode `R`.
pub trait Reach<R> {
    /// `R`, or [`RemoteNo`].
    type Remoting: Remoting;
}

impl<R: Remoting> Reach<R> for IfAllTravel<true> {
    type Remoting = R;
}

impl<R: Remoting> Reach<R> for IfAllTravel<false> {
    type Remoting = RemoteNo;
}

/// Asserts that a handler's type has a codec, so that the error points at that type.
#[derive(Debug)]
pub struct RequiresSerializable<R: Codec<T>, T>(PhantomData<fn() -> (R, T)>);

/// Asserts that a handler's type is `Send`, so that the error points at that type.
#[derive(Debug)]
pub struct Sends<T: MovesBetweenThreads>(PhantomData<fn() -> T>);

/// A `Send + 'static` bound with a custom diagnostic.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be used in a message or reply: it cannot be sent between threads",
    label = "not `Send`",
    note = "replace `Rc` with `Arc`, `RefCell` with `Mutex` and `Box<dyn Error>` with `Box<dyn \
            Error + Send + Sync>`, or keep the value in the actor and send only the data needed"
)]
pub trait MovesBetweenThreads: 'static {}

#[diagnostic::do_not_recommend]
impl<T: Send + 'static> MovesBetweenThreads for T {}

/// One method of a protocol, as it is on the wire.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MethodInfo {
    /// The hash of the method's wire name.
    pub id: MethodId,
    /// Its name.
    pub name: &'static str,
    /// A hash of the argument names, argument types and reply type, or 0 if the actor is not
    /// remote.
    pub fingerprint: u32,
    /// The IDs of the method's aliases.
    pub aliases: &'static [MethodId],
}

impl MethodInfo {
    /// Describes a method with arguments `A` and reply `Result<T, E>`.
    #[must_use]
    pub fn new<R, A, T, E>(method: &Method) -> Self
    where
        R: Codec<A> + Codec<Result<T, E>>,
    {
        Self {
            id: method.id,
            name: method.name,
            fingerprint: method_fingerprint::<R, A, T, E>(method),
            aliases: method.aliases,
        }
    }
}

fn method_fingerprint<R, A, T, E>(method: &Method) -> u32
where
    R: Codec<A> + Codec<Result<T, E>>,
{
    if !R::REMOTE {
        return 0;
    }
    let arguments = <R as Codec<A>>::fingerprint() ^ method.arguments.fingerprint;
    let reply = <R as Codec<Result<T, E>>>::fingerprint();
    // Rotated, so that exchanging arguments and reply gives another number.
    wire::fold_fingerprint(arguments.rotate_left(1) ^ reply)
}

/// A protocol with serialization support. Implemented by `#[handlers]`.
pub trait WireProtocol: Protocol {
    /// Whether the actor is remote.
    type Remoting: Remoting;
    /// The stable name of the actor.
    const NAME: &'static str;
    /// The protocols that the actor implements; one that has errors is `None`.
    const PROTOCOLS: &'static [Option<Implemented<Self>>] = &[];
    /// The handlers that are neither `pub` nor `local`.
    #[doc(hidden)]
    const PRIVATE: &'static [PrivateMethod] = &[];

    /// Returns `true` if the message's handler is `local`, or has types that are not serializable.
    #[doc(hidden)]
    fn is_local_only(&self) -> bool {
        false
    }

    /// Returns the wire name, including any type arguments.
    #[must_use]
    fn name() -> WireName {
        const { WireName::new(Self::NAME) }
    }

    /// The `pub` methods that can be called from other nodes, in source order.
    fn methods() -> Vec<MethodInfo>;

    /// Serializes the message as a call.
    ///
    /// # Errors
    /// Returns the message and the reason it was not sent.
    fn encode(self, out: &mut dyn Outbound) -> Result<(), Unsent<Self>>;

    /// Deserializes a call from another node.
    ///
    /// # Errors
    /// Returns the rejected call with the fault to send.
    fn decode(call: InboundCall) -> Result<Self, RejectedCall>;
}

/// The arguments and reply of a call that could not be sent.
pub type UnsentCall<A, T, E> = Unsent<(A, Reply<T, E>)>;

/// Serializes a call and commits it with its pending reply.
///
/// # Errors
/// Returns the arguments and the reason they were not sent.
pub fn send_call<R, A, T, E>(
    out: &mut dyn Outbound,
    method: &'static Method,
    arguments: A,
    reply: Reply<T, E>,
) -> Result<(), UnsentCall<A, T, E>>
where
    R: Codec<A> + Codec<Result<T, E>>,
    T: Send + 'static,
    E: Send + 'static,
{
    let fingerprint = method_fingerprint::<R, A, T, E>(method);
    let mut form = Encoding::Archived;
    let written = out.body(method, fingerprint, &mut |buffer, chosen| {
        form = chosen;
        <R as Codec<A>>::encode(&arguments, chosen, Some(&method.arguments), buffer)
    });
    if let Err(fault) = written {
        let message = (arguments, reply);
        return Err(Unsent { fault, message });
    }
    let pending: Option<Box<dyn PendingReply>> = if reply.is_some() {
        Some(Box::new(Awaited {
            reply,
            form,
            decode: <R as Codec<Result<T, E>>>::decode,
            method,
        }))
    } else {
        None
    };
    out.commit(pending);
    Ok(())
}

/// Reports to the caller that an argument could not be serialized.
#[cold]
pub fn unwritten<T, E>(error: EncodeError, reply: Reply<T, E>) {
    if !reply.is_some() {
        tracing::warn!(error = %Sanitized(&error), "dropping a message: failed to serialize an argument");
    }
    reply.complete(Err(AskError::NotSent(SendFault::Encode(error))));
}

/// Returns the error for a message that cannot be sent between nodes.
pub fn local_only<P>(message: P) -> Unsent<P> {
    Unsent {
        fault: SendFault::LocalOnly,
        message,
    }
}

/// Decodes and handles a remote call. An undecodable ask is rejected, and an undecodable tell
/// becomes a dead letter. A call past its deadline is dropped without decoding.
///
/// Not inlined, to keep the local dispatch path small.
#[inline(never)]
pub fn dispatch_inbound<'a, A: Actor>(
    actor: &'a mut A,
    call: InboundCall,
    ctx: &'a mut Ctx<A>,
    slot: Slot<'a>,
) -> Step<'a> {
    match decode_inbound(call, ctx) {
        Some(message) => actor.dispatch(message, ctx, slot),
        None => slot.done(),
    }
}

/// Decodes a remote call. Returns `None` if it was rejected or dropped.
pub(crate) fn decode_inbound<A: Actor>(call: InboundCall, ctx: &Ctx<A>) -> Option<A::Protocol> {
    let mut message = None;
    decode_into(&mut message, call, ctx.base());
    message
}

/// Decodes a remote call for `actor` into `message`. Returns `false` if it was rejected or dropped.
pub(crate) fn decode_into(message: &mut dyn AnyMessage, call: InboundCall, actor: &Base) -> bool {
    let Some(mut call) = call.unless_obsolete() else {
        return false;
    };
    let method = call.method;
    let told = call.sink.is_none();
    call.checks_arguments = true;
    let Err(rejected) = message.decode(call) else {
        return true;
    };
    if let Some(unknown) = &rejected.unknown_argument {
        unknown.warn_once(actor);
    }
    if told {
        let known = actor.vtable().method_name.and_then(|name| name(method));
        actor.undecodable(known.unwrap_or("of another build"));
    }
    rejected.reject();
    false
}

type DecodeReply<T, E> = fn(&[u8], Encoding) -> Result<Result<T, E>, DecodeError>;

/// A local caller waiting for a remote reply.
struct Awaited<T, E> {
    reply: Reply<T, E>,
    /// The reply's encoding, which matches the call's.
    form: Encoding,
    decode: DecodeReply<T, E>,
    method: &'static Method,
}

/// Adds the method's name to a fault of a peer that lacks the method, and so cannot know its name.
#[cold]
fn with_method_name(method: &Method, mut fault: AskFault) -> AskFault {
    if let AskFault::NotSent(SendFault::UnknownHandler { id, name }) = &mut fault
        && method.answers(MethodId(*id))
    {
        *name = Some(method.name.into());
    }
    fault
}

impl<T: Send, E: Send> PendingReply for Awaited<T, E> {
    fn is_abandoned(&self) -> bool {
        self.reply.is_abandoned()
    }

    fn passes(&self, handover: Handover) {
        self.reply.passes(handover);
    }

    fn is_refused(&self) -> bool {
        self.reply.is_refused()
    }

    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        let outcome = match outcome.map(|bytes| (self.decode)(bytes, self.form)) {
            Ok(Ok(result)) => result.map_err(AskError::Handler),
            Ok(Err(error)) => Err(AskError::Decode(error.to_string().into())),
            Err(fault) => Err(with_method_name(self.method, fault).widen()),
        };
        self.reply.relay(outcome);
    }
}

/// Serializes a handler's reply and sends it to a remote caller.
struct Sink<T, E> {
    sink: Box<dyn ReplySink>,
    form: Encoding,
    encode: EncodeReply<T, E>,
    is_aliased_error: fn(&Result<T, E>) -> bool,
    /// Only an HTTP client gets the reply, also if it is stored for a key or sent to another node first.
    is_for_route: bool,
}

type EncodeReply<T, E> = fn(
    &Result<T, E>,
    Encoding,
    Option<&'static Arguments>,
    &mut AlignedBuffer,
) -> Result<(), EncodeError>;

impl<T, E> ReplyPort<T, E> for Sink<T, E> {
    fn is_abandoned(&self) -> bool {
        self.sink.is_abandoned()
    }

    fn passes(&self, handover: Handover) {
        self.sink.passes(handover);
    }

    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>) {
        let Self {
            sink,
            form,
            encode,
            is_aliased_error,
            is_for_route,
        } = *self;
        let result = match outcome {
            Ok(value) => Ok(value),
            Err(error) => match error.into_handler() {
                Ok(error) => Err(error),
                Err(fault) => return sink.fault(fault),
            },
        };
        if sink.wants_only_errors() && result.is_ok() && !is_aliased_error(&result) {
            return;
        }
        sink.reply(&mut |buffer| {
            if !is_for_route {
                return encode(&result, form, None, buffer);
            }
            // The sink may use the buffer again.
            let own = std::mem::replace(&mut buffer.read_back, ReadBack::WrittenFields);
            let encoded = encode(&result, form, None, buffer);
            buffer.read_back = own;
            encoded
        });
    }
}

impl InboundCall {
    /// The method that is called.
    #[must_use]
    pub fn method(&self) -> MethodId {
        self.method
    }

    /// Returns the time until the caller's deadline, or `None` for a tell.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        self.deadline
            .map(|deadline| deadline.saturating_duration_since(time::now()))
    }

    /// Returns `true` if the caller's deadline has passed.
    pub(crate) fn is_late(&self) -> bool {
        self.time_left().is_some_and(|left| left.is_zero())
    }

    /// Fails the call if it has expired or was withdrawn to break a deadlock.
    fn unless_obsolete(self) -> Option<Self> {
        if self.is_late() {
            self.drop_late();
        } else if self.sink.as_ref().is_some_and(|sink| sink.is_refused()) {
            self.refuse(AskFault::Deadlock("a cycle across nodes".into()));
        } else {
            return Some(self);
        }
        None
    }

    /// Drops a call whose deadline has passed.
    #[cold]
    pub(crate) fn drop_late(mut self) {
        if let Some(sink) = self.sink.take() {
            sink.late();
        }
    }

    /// Decodes the arguments and creates the reply.
    ///
    /// # Errors
    /// Fails on a schema mismatch or invalid arguments.
    pub fn open<R, A, T, E>(
        mut self,
        method: &'static Method,
    ) -> Result<(A, Reply<T, E>), RejectedCall>
    where
        R: Codec<A> + Codec<Result<T, E>>,
        T: Send + 'static,
        E: Send + 'static,
    {
        if !self.kind().is_direct() {
            return Err(self.unsupported_kind());
        }
        let is_checked = self.form == Encoding::Named && self.checks_arguments;
        if is_checked && let Some(unknown) = UnknownArgument::find(&self.body, method) {
            return Err(self.with_unknown_argument(unknown));
        }
        let ours = method_fingerprint::<R, A, T, E>(method);
        let form = self.form;
        let types = const { &MethodTypes::of::<R, A, Result<T, E>>() };
        if form == Encoding::Archived && ours != self.fingerprint {
            return Err(self.undecodable(Signature { method, types }, ours, None));
        }
        let search =
            self.search_set_fields(<R as Codec<A>>::has_codec(), <R as Codec<A>>::DESCRIBE);
        let opened = <R as Codec<A>>::open(&self.body, form, &method.arguments);
        // After a failure, the skipped fields include those that were not reached.
        if let Some(field) = search.and_then(SkippedSetField::finish)
            && opened.is_ok()
        {
            return Err(self.with_unknown_argument(UnknownArgument::field(&field, method)));
        }
        let arguments = match opened {
            Ok(arguments) => arguments,
            Err(error) => {
                return Err(self.undecodable(Signature { method, types }, ours, Some(error)));
            }
        };
        if self.is_from_outside()
            && let Err(refusal) = <R as Codec<A>>::check(&arguments, &method.arguments)
        {
            return Err(self.refused_by_check(method, refusal));
        }
        Ok((arguments, self.take_reply::<R, T, E>()))
    }

    fn search_set_fields(
        &self,
        has_codec: bool,
        arguments: fn(&mut SchemaWriter),
    ) -> Option<SkippedSetField> {
        if !self.checks_arguments {
            return None;
        }
        // A route passes on the JSON of its request, whose unknown fields are for serde to judge.
        if has_codec && !matches!(self.origin, Origin::Route(_)) {
            let arguments = wire::WireType::described_by(arguments);
            return Some(SkippedSetField::search_with_codecs(arguments));
        }
        (self.form == Encoding::Named).then(SkippedSetField::search)
    }

    #[cold]
    fn with_unknown_argument(&mut self, unknown: UnknownArgument) -> RejectedCall {
        let mut rejected = self.rejected(unknown.fault().into());
        rejected.unknown_argument = Some(Box::new(unknown));
        rejected
    }

    #[cold]
    fn refused_by_check(&mut self, method: &Method, refusal: NamedError) -> RejectedCall {
        // The reason is not logged, because it may quote the value.
        tracing::debug!(handler = method.name, "a type's check has refused a call");
        let mut rejected = self.rejected(AskFault::Decode(refusal.to_string().into()));
        rejected.invalid_value = Some(refusal);
        rejected
    }

    #[inline]
    fn take_reply<R: Codec<Result<T, E>>, T: 'static, E: 'static>(&mut self) -> Reply<T, E> {
        let Some(sink) = self.sink.take() else {
            return Reply::none();
        };
        Reply::to_port(Box::new(Sink {
            sink,
            form: self.form,
            encode: R::encode,
            is_aliased_error: R::is_aliased_error,
            is_for_route: matches!(self.origin, Origin::Route(_)),
        }))
    }

    /// Rejects a call with invalid arguments or, if there is no `error`, with another fingerprint.
    #[cold]
    fn undecodable(
        &mut self,
        expected: Signature,
        ours: u32,
        error: Option<DecodeError>,
    ) -> RejectedCall {
        let method = expected.method;
        let incompatible = |method: Arc<str>| AskFault::Incompatible {
            method,
            ours,
            theirs: self.fingerprint,
        };
        let fault = match &error {
            None => incompatible(method.name.into()),
            Some(DecodeError::Version { reason, .. }) => {
                incompatible(format!("{} ({reason})", method.name).into())
            }
            Some(error) => AskFault::Decode(error.to_string().into()),
        };
        let mut rejected = self.rejected(fault);
        rejected.expected = Some(expected);
        if let Some(DecodeError::Version { reason, .. }) = error {
            rejected.invalid_value = Some(reason);
        }
        rejected
    }

    /// Rejects a call that only a durable actor or a grain can take.
    #[cold]
    fn unsupported_kind(&mut self) -> RejectedCall {
        let reason = if self.kind().is_subscription() {
            "only a grain can be watched"
        } else {
            "an idempotency key requires a durable actor"
        };
        self.rejected(AskFault::Refused(reason.into()))
    }

    /// Rejects a call to an unknown method.
    #[must_use]
    pub fn unknown_method(mut self) -> RejectedCall {
        if !self.kind().is_direct() {
            return self.unsupported_kind();
        }
        self.rejected(AskFault::unknown_handler(self.method))
    }

    /// Rejects the call with `fault`.
    pub fn refuse(mut self, fault: AskFault) {
        self.rejected(fault).reject();
    }

    fn rejected(&mut self, fault: AskFault) -> RejectedCall {
        RejectedCall {
            sink: self.sink.take(),
            fault,
            expected: None,
            unknown_argument: None,
            invalid_value: None,
        }
    }
}

/// A remote call that cannot be handled, with the fault to send.
pub struct RejectedCall {
    sink: Option<Box<dyn ReplySink>>,
    fault: AskFault,
    /// Set if the method exists, but the arguments do not fit.
    #[allow(dead_code, reason = "only the schema check reads it")]
    pub(crate) expected: Option<Signature>,
    /// Set if the call sets an argument that the handler lacks.
    unknown_argument: Option<Box<UnknownArgument>>,
    /// Set if an argument does not fit its type, or fails its type's check.
    #[allow(dead_code, reason = "only the HTTP API reads it")]
    pub(crate) invalid_value: Option<NamedError>,
}

impl RejectedCall {
    /// Returns the fault instead of sending it.
    pub(crate) fn into_fault(self) -> AskFault {
        self.fault
    }

    /// Sends the fault to the caller. A rejected tell is logged only at debug level, because peers
    /// control how many arrive.
    pub fn reject(self) {
        match self.sink {
            Some(sink) => sink.fault(self.fault),
            None => {
                tracing::debug!(fault = %Sanitized(&self.fault), "a message from another node was refused")
            }
        }
    }
}

impl fmt::Debug for RejectedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RejectedCall")
            .field("fault", &self.fault)
            .finish_non_exhaustive()
    }
}

impl Drop for InboundCall {
    fn drop(&mut self) {
        // A call that was never opened was never handled.
        if let Some(sink) = self.sink.take() {
            // A call for the gate stays serialized while it is deferred, and is rejected like a decoded message.
            match unhandled_reason() {
                Some(reason) if self.kind().needs_gate() => sink.fault(reason),
                _ => sink.fault(AskFault::Stopped),
            }
        }
    }
}
