//! Loopback serialization, which round-trips local messages so that tests catch serialization bugs.
//! It applies only to remote actors in test systems.

use std::any::Any;
use std::cell::RefCell;
use std::sync::Arc;

use crate::actor::call::origin::Origin;
use crate::actor::cell::message::{AnyMessage, downcast, take};
use crate::actor::error::{AskFault, SendFault, Unsent};
use crate::actor::remoting::codec::WireProtocol;
use crate::actor::remoting::transport::{Encode, InboundCall, Outbound, PendingReply, ReplySink};
use crate::actor::reply::Handover;
use crate::actor::{WhenFull, is_insistent};
use crate::wire::{
    AlignedBuffer, EncodeError, Encoding, Method, MethodId, Purpose, ReadBack, Wire,
};

/// The result of a round trip.
pub(crate) enum RoundTripResult<P> {
    /// The message as another node would receive it. Its reply is also serialized.
    Here(P),
    /// Serialization failed.
    NotSent(Unsent<P>),
    /// Deserialization failed and the caller was notified. Holds the method name.
    Lost(&'static str),
}

/// Round-trips a message in place.
pub(crate) type RoundTrip = fn(&mut dyn AnyMessage) -> RoundTripResult<()>;

thread_local! {
    /// References in the current message, stored here instead of being serialized.
    static KEPT: RefCell<Option<Vec<Box<dyn Any + Send>>>> = const { RefCell::new(None) };
}

/// Runs `work` with loopback mode enabled on this thread.
fn around<R>(work: impl FnOnce() -> R) -> R {
    struct Before(Option<Vec<Box<dyn Any + Send>>>);
    impl Drop for Before {
        fn drop(&mut self) {
            KEPT.set(self.0.take());
        }
    }
    let _before = Before(KEPT.replace(Some(Vec::new())));
    work()
}

/// In loopback mode, stores a reference and returns its index.
pub(crate) fn keep<R: Clone + Send + 'static>(reference: &R) -> Option<usize> {
    KEPT.with_borrow_mut(|kept| {
        let kept = kept.as_mut()?;
        kept.push(Box::new(reference.clone()));
        Some(kept.len() - 1)
    })
}

/// Returns the value [stored](keep) at this index.
pub(crate) fn kept<R: Clone + 'static>(place: usize) -> Option<R> {
    KEPT.with_borrow(|kept| kept.as_ref()?.get(place)?.downcast_ref().cloned())
}

/// Serializes and deserializes a value.
pub(crate) fn value<T: Wire>(value: &T) -> Result<T, Arc<str>> {
    around(|| {
        let mut buffer = AlignedBuffer::new();
        value
            .encode(&mut buffer)
            .map_err(|error| error.to_string())?;
        T::decode(buffer.as_slice()).map_err(|error| error.to_string().into())
    })
}

/// Serializes and deserializes a message. Local-only messages are unchanged.
pub(crate) fn round_trip_erased<P: WireProtocol>(
    message: &mut dyn AnyMessage,
) -> RoundTripResult<()> {
    let slot = downcast::<P>(message);
    let (message, outcome) = match around(|| round_trip_typed(take(slot))) {
        RoundTripResult::Here(message) => (message, RoundTripResult::Here(())),
        RoundTripResult::NotSent(Unsent { fault, message }) => (
            message,
            RoundTripResult::NotSent(Unsent { fault, message: () }),
        ),
        RoundTripResult::Lost(method) => return RoundTripResult::Lost(method),
    };
    *slot = Some(message);
    outcome
}

fn round_trip_typed<P: WireProtocol>(message: P) -> RoundTripResult<P> {
    let (message, context) = match message.uncarry() {
        Ok((message, context)) => (message, Some(context)),
        Err(message) => (message, None),
    };
    let around = |message: P| match context {
        Some(context) => message.carry(context),
        None => message,
    };
    let method = message.method();
    let mut loopback = Loopback::new(Encoding::Archived).allow_private(true);
    if let Err(Unsent { fault, message }) = message.encode(&mut loopback) {
        let message = around(message);
        return match fault {
            SendFault::LocalOnly => RoundTripResult::Here(message),
            fault => RoundTripResult::NotSent(Unsent { fault, message }),
        };
    }
    match P::decode(loopback.into_call()) {
        Ok(message) => RoundTripResult::Here(around(message)),
        Err(rejected) => {
            rejected.reject();
            RoundTripResult::Lost(method)
        }
    }
}

/// Returns `message`, which has neither a reply nor a context, and a copy of it if it can be serialized.
/// Returns `None` if it was serialized, but cannot be read back.
pub(crate) fn copy<P: WireProtocol>(message: P) -> Option<(P, Option<P>)> {
    around(|| {
        let mut loopback = Loopback::new(Encoding::Archived).allow_private(true);
        if let Err(unsent) = message.encode(&mut loopback) {
            return Some((unsent.message, None));
        }
        let call = loopback.into_call();
        let again = InboundCall {
            body: call.body.clone(),
            sink: None,
            origin: Origin::Unknown,
            extras: None,
            ..call
        };
        Some((P::decode(call).ok()?, P::decode(again).ok()))
    })
}

/// The loopback transport.
pub(crate) struct Loopback {
    form: Encoding,
    allows_private: bool,
    method: MethodId,
    fingerprint: u32,
    is_idempotent: bool,
    body: AlignedBuffer,
    sink: Option<Box<dyn ReplySink>>,
}

impl Loopback {
    pub(crate) fn new(form: Encoding) -> Self {
        Self {
            form,
            allows_private: false,
            method: MethodId(0),
            fingerprint: 0,
            is_idempotent: false,
            body: AlignedBuffer::new(),
            sink: None,
        }
    }

    /// Creates a transport that uses the named encoding for `purpose`.
    pub(crate) fn named(purpose: Purpose) -> Self {
        Self {
            body: AlignedBuffer::new().with_purpose(purpose),
            ..Self::new(Encoding::Named)
        }
    }

    /// Sets what codecs must read back of the arguments and of the reply.
    #[cfg(feature = "http")]
    pub(crate) fn with_read_back(mut self, read_back: ReadBack) -> Self {
        self.body.read_back = read_back;
        self
    }

    /// Sets whether private handlers are accepted. By default they are not, as the call may be stored.
    pub(crate) fn allow_private(mut self, is_allowed: bool) -> Self {
        self.allows_private = is_allowed;
        self
    }

    /// Returns `true` if the data depends on the order inside a value with a codec.
    pub(crate) fn has_coded_order(&self) -> bool {
        self.body.has_coded_order
    }

    /// Converts the serialized data to an inbound call.
    pub(crate) fn into_call(self) -> InboundCall {
        InboundCall {
            method: self.method,
            fingerprint: self.fingerprint,
            body: self.body.into_bytes(),
            form: self.form,
            hops: 0,
            sink: self.sink,
            deadline: None,
            when_full: WhenFull::Reject,
            origin: Origin::Unknown,
            checks_arguments: false,
            is_idempotent: self.is_idempotent,
            is_committed: is_insistent(),
            extras: None,
        }
    }
}

impl Outbound for Loopback {
    fn body(
        &mut self,
        method: &Method,
        fingerprint: u32,
        encode: Encode<'_>,
    ) -> Result<(), SendFault> {
        if method.is_private && !self.allows_private {
            return Err(SendFault::LocalOnly);
        }
        self.method = method.id;
        self.fingerprint = fingerprint;
        self.is_idempotent = method.idempotent;
        encode(&mut self.body, self.form).map_err(fault)
    }

    fn commit(&mut self, pending: Option<Box<dyn PendingReply>>) {
        let read_back = self.body.read_back;
        self.sink =
            pending.map(|pending| Box::new(Back { pending, read_back }) as Box<dyn ReplySink>);
    }
}

fn fault(error: EncodeError) -> SendFault {
    match error {
        EncodeError::TooLarge { bytes, limit } => SendFault::TooLarge { bytes, limit },
        other => SendFault::Encode(other),
    }
}

/// The loopback reply sink.
struct Back {
    pending: Box<dyn PendingReply>,
    read_back: ReadBack,
}

impl ReplySink for Back {
    fn is_abandoned(&self) -> bool {
        self.pending.is_abandoned()
    }

    fn passes(&self, handover: Handover) {
        self.pending.passes(handover);
    }

    fn is_refused(&self) -> bool {
        self.pending.is_refused()
    }

    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        around(|| {
            let mut buffer = AlignedBuffer::new();
            buffer.read_back = self.read_back;
            let outcome = match encode(&mut buffer) {
                Ok(()) => Ok(buffer.as_slice()),
                Err(error) => Err(AskFault::reply_not_sent(error)),
            };
            self.pending.complete(outcome);
        });
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        self.pending.complete(Err(fault));
    }
}
