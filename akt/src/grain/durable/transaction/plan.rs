//! Serializes and checks the calls of a transaction, and reads the coordinator's response.

use std::fmt;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::TransactionError;
use super::calls::{Calls, ReadError, Reader};
use super::proto::{GrainCall, Identity, Outcome, Response, Role, StoredDigest};
use crate::actor::call::kind::{CallKind, TransactionPart};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::refs::address::Address;
use crate::actor::remoting::loopback::Loopback;
use crate::actor::step::methods::MethodTable;
use crate::actor::{ActorPath, ActorRef, AskFault, InboundCall, SendFault, WireProtocol};
use crate::base::limits::TRANSACTION_CALLS;
use crate::persistence::keys::renamed_keys;
use crate::persistence::records::digest::Digest;
#[cfg(feature = "saga")]
use crate::persistence::store::{EntityId, RecordId};
use crate::remote::{QUALIFIED, cbor, decode_fault};
use crate::system::ActorSystem;
use crate::wire::{Encoding, MethodId};

const SEALED: &str =
    "the stored replies are encrypted, and the first grain's node has not decrypted them";

/// A reference to a grain of any kind.
pub(super) trait Target: Send + Sync {
    fn path(&self) -> ActorPath;

    /// Delivers a call, and waits for capacity if necessary.
    fn send(
        &self,
        call: InboundCall,
        budget: Option<TimeBudget>,
    ) -> BoxFuture<'_, Result<(), SendFault>>;
}

impl<P: WireProtocol + Send> Target for ActorRef<P> {
    fn path(&self) -> ActorPath {
        self.path()
    }

    fn send(
        &self,
        call: InboundCall,
        budget: Option<TimeBudget>,
    ) -> BoxFuture<'_, Result<(), SendFault>> {
        Box::pin(async move {
            let message = P::from_inbound(Box::new(call));
            let sent = match TimeBudget::scope(budget, || self.deliver(message)) {
                Err(unsent) if unsent.fault.is_full() => {
                    Box::pin(self.deliver_waiting(unsent.message)).await
                }
                sent => sent,
            };
            sent.map_err(|unsent| unsent.fault)
        })
    }
}

struct ListedCall {
    /// Its place in the order that the caller gave.
    index: usize,
    target: Box<dyn Target>,
    /// `None` on a client.
    #[cfg(feature = "saga")]
    kind: Option<&'static str>,
    handler: &'static str,
    methods: MethodTable,
    call: GrainCall,
}

/// Why a call cannot be part of a transaction.
enum Refusal {
    Unsupported(String),
    NotSent(usize, SendFault),
}

/// The calls of a transaction, as they are added.
pub struct CallList {
    /// A client has no store, so all grains look foreign to it.
    is_client: bool,
    count: usize,
    calls: Vec<ListedCall>,
    refusal: Option<Refusal>,
}

impl CallList {
    /// Adds a call, and returns its index.
    pub(super) fn push<P: WireProtocol + Send>(
        &mut self,
        target: &ActorRef<P>,
        message: P,
    ) -> usize {
        let index = self.count;
        self.count += 1;
        if self.refusal.is_none() {
            match self.encode(index, target, message) {
                Ok(call) => self.calls.push(call),
                Err(refusal) => self.refusal = Some(refusal),
            }
        }
        index
    }

    /// Puts the calls in lock order. Fails if a grain is called twice.
    fn sort(&mut self) -> Result<(), std::sync::Arc<str>> {
        let calls = &mut self.calls;
        calls.sort_by(|a, b| a.call.lock_order().cmp(&b.call.lock_order()));
        let mut neighbors = calls.iter().zip(calls.iter().skip(1));
        if let Some((twice, _)) =
            neighbors.find(|(a, b)| a.call.lock_order() == b.call.lock_order())
        {
            let reason = format!("{} is called twice", twice.target.path());
            return Err(reason.into());
        }
        Ok(())
    }

    fn identity(&self, system: &ActorSystem) -> Identity {
        let mut identity = Identity::default();
        for ListedCall { methods, call, .. } in &self.calls {
            let Some(handler) = methods.find(MethodId(call.method)) else {
                identity.digests.push(StoredDigest::default());
                continue;
            };
            // The first alias is the name that the handler had before it was renamed.
            let method = handler.aliases.first().unwrap_or(&handler.id);
            let seed = identity.calls ^ call.kind.0 ^ u64::from(method.0);
            identity.calls = xxh3_64_with_seed(&call.key, seed);
            identity.types = xxh3_64_with_seed(&handler.fingerprint.to_be_bytes(), identity.types);
            let mut digest = StoredDigest::default();
            if let Some(canonical) = system.enter(|| methods.canonical(handler.id, &call.body)) {
                identity.arguments = xxh3_64_with_seed(&canonical.unordered, identity.arguments);
                digest = StoredDigest::of(&Digest::new(handler.fingerprint, &canonical));
            }
            identity.digests.push(digest);
        }
        identity
    }

    fn encode<P: WireProtocol + Send>(
        &self,
        index: usize,
        target: &ActorRef<P>,
        message: P,
    ) -> Result<ListedCall, Refusal> {
        let unsupported = |what| Refusal::Unsupported(format!("{} {what}", target.path()));
        if index >= TRANSACTION_CALLS {
            let reason = format!("a transaction can have at most {TRANSACTION_CALLS} calls");
            return Err(Refusal::Unsupported(reason));
        }
        let is_foreign = target.is_foreign_durable();
        let is_durable = is_foreign || target.durable_kind().is_some();
        let Some(Address::Grain { kind, key }) = target.address().filter(|_| is_durable) else {
            return Err(unsupported("is not a durable grain with a valid key"));
        };
        if kind == QUALIFIED || (is_foreign && !self.is_client) {
            return Err(unsupported(
                "is in another datacenter, or is a protocol reference that was received or stored",
            ));
        }
        let handler = message.method();
        let mut loopback = Loopback::new(Encoding::Named).allow_private(!is_foreign);
        let encoded = message.encode(&mut loopback);
        encoded.map_err(|unsent| Refusal::NotSent(index, unsent.fault))?;
        let call = loopback.into_call();
        Ok(ListedCall {
            index,
            target: Box::new(target.clone()),
            #[cfg(feature = "saga")]
            kind: target.durable_kind(),
            handler,
            methods: MethodTable::of::<P>(),
            call: GrainCall {
                kind,
                key: key.into(),
                method: call.method.0,
                body: call.body.clone(),
            },
        })
    }
}

impl fmt::Debug for CallList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let calls = self.calls.iter();
        let calls = calls.map(|call| format!("{}.{}", call.target.path(), call.handler));
        f.write_str(&calls.collect::<Vec<_>>().join(", "))
    }
}

/// A valid transaction that has not been sent.
pub(crate) struct EncodedTransaction<T, E> {
    system: ActorSystem,
    /// In lock order.
    list: CallList,
    reader: Reader<T, E>,
    /// Set if a stored response may come back.
    identity: Identity,
}

/// The call to the coordinator.
pub(crate) struct Begin {
    first: GrainCall,
    #[cfg(feature = "saga")]
    kind: Option<&'static str>,
    role: Role,
}

impl Begin {
    pub(crate) fn call(&self, key: Option<Bytes>) -> InboundCall {
        let plan = cbor::encode(&self.role).into();
        let kind = CallKind::Transaction(Box::new(TransactionPart { key, plan }));
        InboundCall::new(kind, MethodId(self.first.method), self.first.body.clone())
    }

    /// Returns the grain that keeps the idempotency key.
    #[cfg(feature = "saga")]
    pub(crate) fn coordinator(&self) -> Option<EntityId> {
        Some(EntityId::new(self.kind?, self.first.key.clone()))
    }

    /// Makes the commit conditional on `record`, which is in the store with this ID.
    #[cfg(feature = "saga")]
    pub(crate) fn depend_on(&mut self, store: u64, record: RecordId) {
        let Role::Coordinate { dependency, .. } = &mut self.role else {
            unreachable!("invariant: the first grain coordinates");
        };
        *dependency = Some(super::proto::Dependency {
            store,
            record: record.into(),
        });
    }

    /// Returns the response in the stored format, or else the fault of an abort that was not stored.
    /// The outer error is that of the call to the coordinator. `key_record` is set if the
    /// [response](Response::key_record) has one.
    #[cfg(feature = "saga")]
    pub(crate) async fn ask(
        &self,
        grains: &crate::grain::Grains,
        key: Bytes,
        key_record: &std::sync::OnceLock<RecordId>,
    ) -> Result<Result<Bytes, AskFault>, AskFault> {
        let GrainCall { kind, .. } = self.first;
        let call = self.call(Some(key));
        let mut stored = grains.ask_encoded(kind, &self.first.key, call).await?;
        let response =
            crate::persistence::records::format::payload(&stored).and_then(Response::decode);
        let mut response = response.map_err(AskFault::reply_not_sent)?;
        if let Some(record) = response.key_record.take() {
            key_record.get_or_init(|| record.into());
            let payload = response.encode().map_err(AskFault::reply_not_sent)?;
            stored = crate::persistence::records::format::from_payload(&payload);
        }
        match response.outcome {
            Outcome::Aborted { fault, .. } => Ok(Err(decode_fault(fault))),
            Outcome::Sealed { .. } => Err(AskFault::reply_not_sent(SEALED)),
            Outcome::Committed { .. } | Outcome::HandlerError { .. } => Ok(Ok(stored)),
        }
    }
}

impl<T, E> EncodedTransaction<T, E> {
    pub(crate) fn new(
        system: &ActorSystem,
        calls: impl Calls<Output = T, Error = E>,
    ) -> Result<Self, TransactionError<E>> {
        let mut list = CallList {
            is_client: system
                .extension::<crate::grain::client::Gateway>()
                .is_some(),
            count: 0,
            calls: Vec::new(),
            refusal: None,
        };
        let reader = system.enter(|| calls.add_to(&mut list));
        match list.refusal.take() {
            Some(Refusal::Unsupported(reason)) => {
                return Err(TransactionError::Unsupported(reason.into()));
            }
            Some(Refusal::NotSent(index, fault)) => {
                return Err(TransactionError::aborted(Some(index), fault.into()));
            }
            None => {}
        }
        list.sort().map_err(TransactionError::Unsupported)?;
        Ok(Self {
            system: system.clone(),
            list,
            reader,
            identity: Identity::default(),
        })
    }

    /// Prepares for an idempotency key, and returns a hash of the grains and their handlers.
    pub(crate) fn identify(&mut self) -> u64 {
        self.identity = self.list.identity(&self.system);
        self.identity.calls
    }

    /// Returns a hash of the arguments. It must follow [`identify`](Self::identify).
    pub(super) fn arguments_hash(&self) -> u64 {
        self.identity.arguments
    }

    /// Returns `None` if there are no calls.
    pub(crate) fn begin(&self) -> Option<Begin> {
        let (first, others) = self.list.calls.split_first()?;
        debug_assert!(
            others
                .first()
                .is_none_or(|next| first.call.lock_order() < next.call.lock_order()),
            "the first grain in lock order coordinates"
        );
        let role = Role::Coordinate {
            identity: self.identity.clone(),
            others: others.iter().map(|other| other.call.clone()).collect(),
            dependency: None,
        };
        Some(Begin {
            first: first.call.clone(),
            #[cfg(feature = "saga")]
            kind: first.kind,
            role,
        })
    }

    pub(super) fn coordinator(&self) -> Option<&dyn Target> {
        Some(&*self.list.calls.first()?.target)
    }

    pub(super) fn failed(&self, fault: AskFault) -> TransactionError<E> {
        TransactionError::of_coordinator(self.index_of(0).unwrap_or_default(), fault)
    }

    fn index_of(&self, position: usize) -> Option<usize> {
        Some(self.list.calls.get(position)?.index)
    }

    /// Returns the result of a transaction without calls.
    pub(crate) fn read_empty(self) -> Result<T, TransactionError<E>> {
        self.read_replies(&[], None)
    }

    /// Decodes the coordinator's response. `check` is `false` if other arguments are no error.
    pub(crate) fn read(self, response: &[u8], check: bool) -> Result<T, TransactionError<E>> {
        let Response {
            identity, outcome, ..
        } = Response::decode(response).map_err(unreadable)?;
        let has_stable_order = |position| {
            self.list.calls.get(position).is_some_and(
                |ListedCall { methods, call, .. }: &ListedCall| {
                    self.system
                        .enter(|| methods.has_stable_order(MethodId(call.method), &call.body))
                },
            )
        };
        // `KeyReused` would advise a new key, with which the transaction would run again.
        if check && identity.calls != self.identity.calls && renamed_keys::is_marked(response) {
            return Err(TransactionError::OutcomeUnknown(super::renamed::fault()));
        }
        if check && identity.differs(&self.identity, has_stable_order) {
            return Err(TransactionError::KeyReused);
        }
        let is_aborted = matches!(outcome, Outcome::HandlerError { .. });
        let (first, received) = match outcome {
            Outcome::Committed { replies } => (0, replies),
            Outcome::HandlerError { position, reply } => (position, vec![reply]),
            Outcome::Sealed { .. } => return Err(unreadable(SEALED)),
            Outcome::Aborted { position, fault } => {
                let index = self.index_of(position);
                return Err(TransactionError::aborted(index, decode_fault(fault)));
            }
        };
        let mut replies = vec![None; self.list.calls.len()];
        for (call, reply) in self.list.calls.iter().skip(first).zip(received) {
            if let Some(slot) = replies.get_mut(call.index) {
                *slot = Some(reply);
            }
        }
        let index = self.index_of(first).unwrap_or_default();
        self.read_replies(&replies, is_aborted.then_some(index))
    }

    /// `failed` is the index of the call that aborted the transaction, if one did.
    fn read_replies(
        self,
        replies: &[Option<Bytes>],
        failed: Option<usize>,
    ) -> Result<T, TransactionError<E>> {
        let index = failed.unwrap_or_default();
        match self.system.enter(|| self.reader.read(replies)) {
            // The grain sees `Err` in the encoded reply, but the caller's type has no error.
            Ok(_) if failed.is_some() => {
                let reason = format!(
                    "call {index} aborted the transaction with an `Err` that the caller cannot \
                     receive; write its handler's return type as `Result<T, E>`, without an alias"
                );
                Err(TransactionError::Unsupported(reason.into()))
            }
            Ok(Some(output)) => Ok(output),
            Ok(None) => Err(unreadable("a reply is missing")),
            Err(ReadError::Handler(error)) => Err(TransactionError::Handler { index, error }),
            Err(ReadError::Decode(error)) => Err(unreadable(error)),
        }
    }
}

fn unreadable<E>(reason: impl fmt::Display) -> TransactionError<E> {
    TransactionError::OutcomeUnknown(AskFault::Decode(reason.to_string().into()))
}

/// Lists the calls.
impl<T, E> fmt::Debug for EncodedTransaction<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.list.fmt(f)
    }
}
