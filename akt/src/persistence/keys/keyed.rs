//! The caller's side of idempotency keys.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::actor::call::caller_scope::{NotACall, NotSentUseScope};
use crate::actor::call::kind::CallKey;
use crate::actor::refs::target::{Activations, DefaultTimeout, OptionsSource};
use crate::actor::{
    ActorPath, ActorRef, AnyRef, Ask, AskError, Call, RefTarget, Reply, SendFault, StopKind,
    TellError, TimedAsk, Unsent, Waiting, WireProtocol,
};
use crate::persistence::records::format::check_idempotency_key;
use crate::system::keyed_call::serialize;

impl<P: WireProtocol + Send, T, E> Call<'_, P, T, E> {
    /// Makes the call safe to retry: a durable actor runs the handler once per key, and a repeated
    /// call gets the stored reply.
    ///
    /// Keys have 1 to 256 bytes and are scoped to the entity, the handler and the [caller](crate::actor::Caller). By default, an entity
    /// remembers each key for 30 days. The call is serialized, so the target must be a grain or a `remote` actor.
    ///
    /// Reusing a key with other arguments fails with
    /// [`StoreErrorKind::KeyReused`](crate::persistence::StoreErrorKind::KeyReused). Arguments are compared by value. The order
    /// of a list matters, unless it is behind a codec together with a hash map. That of a map or set does not. If a
    /// deploy changed the types, or the fields of a `json` or `cbor` struct, akt compares the first eight integer,
    /// boolean and string fields that both calls have. A `protobuf` value differs if a field with a non-default
    /// value was added or changed.
    ///
    /// Keys are deleted at 1 to about 1.2 times their maximum age.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(account: impl AccountRef) -> Outcome {
    /// let first = account.deposit(30).idempotency_key("request-81").await?;
    /// let repeat = account.deposit(30).idempotency_key("request-81").await?;
    /// assert_eq!(first, repeat); // The handler ran once.
    /// # Ok(()) }
    /// ```
    pub fn idempotency_key(self, key: impl AsRef<[u8]>) -> KeyedCall<P, T, E> {
        self.with_key(CallKey::new(Bytes::copy_from_slice(key.as_ref())))
    }

    pub(crate) fn with_key(self, key: CallKey) -> KeyedCall<P, T, E> {
        let (actor, message, reply) = self.into_all();
        let target = Keyed {
            actor: actor.clone(),
            key,
        };
        KeyedCall {
            target,
            message,
            reply,
        }
    }
}

/// A call with an idempotency key. Await it for the reply.
#[must_use = "a call does nothing until it is awaited or sent with `tell`"]
pub struct KeyedCall<P, T, E = std::convert::Infallible> {
    target: Keyed<P>,
    message: P,
    reply: fn(&mut P) -> Option<&mut Reply<T, E>>,
}

impl<P: WireProtocol + Send, T: Send + 'static, E: Send + 'static> KeyedCall<P, T, E> {
    /// Sends the message without waiting for a reply.
    ///
    /// # Errors
    /// See [`Call::tell`].
    pub fn tell(self) -> Result<(), TellError<P>> {
        self.target.into_ref().deliver_or_note(self.message)
    }

    /// Sends the call and waits at most `limit` for the reply.
    ///
    /// Unlike [`Call::timeout`], this sends at once. To give the call a caller, make it inside
    /// [`scope(async { … })`](crate::actor::MessageContext::scope).
    pub fn timeout(self, limit: Duration) -> TimedAsk<T, E> {
        Call::new(&self.target.into_ref(), self.message, self.reply)
            .timeout(limit)
            .into_future()
    }
}

impl<P: WireProtocol + Send, T: Send + 'static, E: Send + 'static> IntoFuture
    for KeyedCall<P, T, E>
{
    type Output = Result<T, AskError<E>>;
    type IntoFuture = Ask<T, E>;

    fn into_future(self) -> Ask<T, E> {
        Call::new(&self.target.into_ref(), self.message, self.reply).into_future()
    }
}

impl<P, T, E> NotACall<NotSentUseScope> for KeyedCall<P, T, E> {}

impl<P: WireProtocol, T, E> fmt::Debug for KeyedCall<P, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyedCall")
            .field("target", &self.target.actor)
            .field("method", &self.message.method())
            .finish()
    }
}

/// Serializes a message, adds the key, and passes it on.
struct Keyed<P> {
    actor: ActorRef<P>,
    key: CallKey,
}

impl<P: WireProtocol + Send> Keyed<P> {
    fn into_ref(self) -> ActorRef<P> {
        ActorRef::from_target(Arc::new(self))
    }
}

impl<P: WireProtocol> Keyed<P> {
    fn serialize(&self, message: P) -> Result<P, Unsent<P>> {
        if let Err(error) = check_idempotency_key(&self.key.text) {
            let fault = SendFault::Store(error);
            return Err(Unsent { fault, message });
        }
        serialize(message, self.actor.home(), |_| self.key.clone())
    }
}

impl<P: WireProtocol + Send> RefTarget<P> for Keyed<P> {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        self.actor.deliver(self.serialize(message)?)
    }

    fn deliver_waiting(&self, message: P) -> Waiting<'_, P> {
        Box::pin(async move { self.actor.deliver_waiting(self.serialize(message)?).await })
    }

    fn path(&self) -> ActorPath {
        self.actor.path()
    }

    fn identity(&self) -> u64 {
        self.actor.uid()
    }

    fn stop(&self, how: StopKind) {
        self.actor.end(how);
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        self.actor.local_recipient()
    }

    fn default_timeout(&self) -> Option<DefaultTimeout> {
        self.actor.default_timeout()
    }

    fn has_key(&self) -> bool {
        true
    }

    fn has_admission_control(&self) -> bool {
        self.actor.has_admission_control()
    }

    fn activations(&self) -> Option<Arc<dyn Activations>> {
        self.actor.activations()
    }

    fn options_source(&self) -> OptionsSource<'_, P> {
        self.actor.options_source()
    }
}
