//! Reminders and durable sends, as they are stored.
//!
//! The record is a tuple of the method, its arguments and the schedule. Optional facts are in notes on the
//! arguments. A call whose reply goes somewhere is wrapped in a call of a reserved method.

use bytes::Bytes;

use super::format::{self, rejected};
use super::record_kind::RecordKind;
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{SendFault, WireProtocol};
use crate::base::limits::DURABLE_RECORD_BYTES;
use crate::persistence::StoreError;
use crate::persistence::store::EntityId;
use crate::wire::inspect::{Composite, Field};
use crate::wire::{AlignedBuffer, Arguments, MethodId, Purpose, Wire, equal_but_for_marks};

/// The method of a stored call that wraps another, together with the address for its response.
const REQUEST: MethodId = MethodId::of("akt.durable.request");

/// The method of a stored call that wraps another, together with its [`Callback`].
const WITH_CALLBACK: MethodId = MethodId::of("akt.durable.with_callback");

/// The method in which akt 0.1.5 wrapped some calls, to keep them from earlier releases. The wrapped call
/// may be a wrapper too. This method is only read.
const CHECKED: MethodId = MethodId::of("akt.durable.checked");

/// The body of [`CHECKED`] is an argument list. akt 0.1.4 may have added a note to it.
static CHECKED_ARGUMENTS: Arguments = Arguments::new(&["method", "body"]);

const SENT: &str = "akt.sent";
const FAILURES: &str = "akt.failures";
const TICK: &str = "akt.tick";
const CAUSE: &str = "akt.cause";
const TAKEN: &str = "akt.taken";
const ROLLBACKS: &str = "akt.rollbacks";
const RESULT_OF: &str = "akt.result_of";

/// A reminder or a durable send.
#[derive(Clone)]
pub(crate) struct StoredCall {
    pub(crate) method: MethodId,
    pub(crate) body: Bytes,
    pub(crate) repeat: Repeat,
    pub(crate) reply_to: ReplyTo,
    /// The sender's clock when it made a durable send. akt 0.1.1 did not store it.
    pub(crate) sent: Option<u64>,
    /// How often the call was postponed since it was last handled.
    pub(in crate::persistence) failures: u32,
    /// For a reminder with an interval whose due time was moved, the tick that it stands for.
    pub(in crate::persistence) tick: Option<u64>,
    /// For a [`Callback`], the encoded [`FailedCall`](crate::persistence::FailedCall) that it reports.
    pub(in crate::persistence) cause: Option<Bytes>,
    /// For the response to a call whose unique value was taken, the name of the index.
    pub(in crate::persistence) taken_index: Option<String>,
    /// For the result of a task, the `NAME` of its type.
    pub(in crate::persistence) result_of: Option<String>,
    /// For the same, how many of the `failures` were those of its handler.
    pub(in crate::persistence) rollbacks: Option<u32>,
}

/// When a reminder fires again.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Repeat {
    Never,
    Every { millis: u64 },
    Cron { expression: String, zone: String },
}

/// What becomes of the reply to a stored call.
#[derive(Clone)]
pub(crate) enum ReplyTo {
    /// An `Err` is logged and kept.
    Nobody,
    /// The same, and the sender is told of it.
    Callback(Callback),
    /// The sender is sent every [`Response`].
    Requester(Requester),
}

/// The call that a sender gets if its durable send returns an error.
#[derive(Clone)]
pub(crate) struct Callback {
    pub(crate) sender: EntityId,
    pub(crate) method: MethodId,
    pub(crate) body: Bytes,
}

#[derive(Clone)]
pub(crate) struct Requester {
    pub(crate) sender: EntityId,
    /// The number by which the sender recognizes the response.
    pub(crate) token: u64,
}

/// The encoded reply to a stored call.
pub(crate) type Response = Result<Bytes, CallFailure>;

/// Why a stored call has no reply.
pub(crate) enum CallFailure {
    /// The call had no effect.
    NotHandled(String),
    /// The handler's changes were committed.
    ReplyLost(String),
}

/// A [`CallFailure`] in the stored calls of `respond`: whether the call was handled, and the reason.
pub(crate) type StoredFailure = (bool, String);

/// Returns `true` for a durable send without a return address.
pub(in crate::persistence) fn is_lost_by_erasure(
    record: &crate::persistence::store::Record,
) -> bool {
    RecordKind::Send.matches(&record.name) && !record.name.ends_with(format::RETURN_ADDRESS_SUFFIX)
}

/// Reports the durable sends that raced with an erasure.
pub(in crate::persistence) fn report_erased_sends(kind: &str, count: usize) {
    tracing::error!(
        kind,
        count,
        "dropping durable sends that arrived during an erasure; their senders cannot be told"
    );
}

impl CallFailure {
    pub(in crate::persistence) fn new(is_handled: bool, reason: String) -> Self {
        if is_handled {
            Self::ReplyLost(reason)
        } else {
            Self::NotHandled(reason)
        }
    }

    #[cfg(feature = "saga")]
    pub(crate) fn from_stored((is_handled, reason): StoredFailure) -> Self {
        Self::new(is_handled, reason)
    }

    pub(crate) fn into_stored(self) -> StoredFailure {
        match self {
            Self::NotHandled(reason) => (false, reason),
            Self::ReplyLost(reason) => (true, reason),
        }
    }
}

impl StoredCall {
    pub(crate) fn new(method: MethodId, body: Bytes) -> Self {
        Self {
            method,
            body,
            repeat: Repeat::Never,
            reply_to: ReplyTo::Nobody,
            sent: None,
            failures: 0,
            tick: None,
            cause: None,
            taken_index: None,
            result_of: None,
            rollbacks: None,
        }
    }

    pub(crate) fn of(message: impl WireProtocol) -> Result<Self, StoreError> {
        let method = message.method();
        let mut loopback = Loopback::named(Purpose::Storage);
        message
            .encode(&mut loopback)
            .map_err(|unsent| match unsent.fault {
                SendFault::LocalOnly => rejected(format!(
                    "the handler `{method}` must be `pub` and not `local` for a reminder, durable send, task \
                     or saga to call it; declare it as `pub fn {method}`"
                )),
                fault => rejected(fault),
            })?;
        let call = loopback.into_call();
        if call.body.len() > DURABLE_RECORD_BYTES {
            return Err(StoreError::too_large(format!(
                "the call of `{method}` is too large ({} bytes, limit {DURABLE_RECORD_BYTES})",
                call.body.len()
            )));
        }
        Ok(Self::new(call.method, call.body.clone()))
    }

    /// Returns a call of the handler `respond(token: u64, response: Result<Bytes, StoredFailure>)`.
    pub(crate) fn respond(token: u64, response: Response) -> Result<Self, StoreError> {
        static ARGUMENTS: Arguments = Arguments::new(&["token", "response"]);
        let response = response.map_err(CallFailure::into_stored);
        Self::named("respond", &ARGUMENTS, &(token, response))
    }

    /// Returns a call of a handler whose actor's type is not known. `values` is a tuple.
    pub(crate) fn named(
        method: &str,
        names: &'static Arguments,
        values: &impl Wire,
    ) -> Result<Self, StoreError> {
        let mut body = AlignedBuffer::new();
        let encoded = values.encode_named(Some(names), &mut body);
        encoded.map_err(rejected)?;
        Ok(Self::new(MethodId::of(method), body.into_bytes()))
    }

    /// Must precede a change of the record's due time, which would otherwise shift all later ticks.
    pub(in crate::persistence) fn keep_phase(&mut self, due: Option<u64>) {
        if matches!(self.repeat, Repeat::Every { .. }) {
            self.tick = self.tick.or(due);
        }
    }

    /// Returns `true` if both call the same handler with the same arguments.
    pub(in crate::persistence) fn is_same_call(&self, other: &Self) -> bool {
        let arguments = |call: &Self| Composite::parse(&call.body).map(|body| body.with_notes(&[]));
        let both = arguments(self).zip(arguments(other));
        self.method == other.method
            && both.is_some_and(|(one, other)| equal_but_for_marks(&one, &other))
    }

    pub(crate) fn encode(self) -> Result<Bytes, StoreError> {
        let mut method = self.method;
        let mut body = self.body_with_notes()?;
        match self.reply_to {
            ReplyTo::Nobody => {}
            ReplyTo::Requester(Requester { sender, token }) => {
                let kind = sender.kind.to_string();
                body = format::encode_record(&(method.0, body, kind, sender.key, token), None)?;
                method = REQUEST;
            }
            ReplyTo::Callback(callback) => {
                let sender = (callback.sender.kind.to_string(), callback.sender.key);
                let wrapped = (method.0, body, sender, callback.method.0, callback.body);
                body = format::encode_record(&wrapped, None)?;
                method = WITH_CALLBACK;
            }
        }
        let record = match self.repeat {
            Repeat::Never => (method.0, body, None, None),
            Repeat::Every { millis } => (method.0, body, Some(millis), None),
            Repeat::Cron { expression, zone } => (method.0, body, None, Some((expression, zone))),
        };
        format::encode_record(&record, None)
    }

    fn body_with_notes(&self) -> Result<Bytes, StoreError> {
        let failures = (self.failures > 0).then_some(self.failures);
        let notes = [
            (SENT, self.sent.as_ref().map(format::note)),
            (FAILURES, failures.as_ref().map(format::note)),
            (TICK, self.tick.as_ref().map(format::note)),
            (CAUSE, self.cause.as_ref().map(format::note)),
            (TAKEN, self.taken_index.as_ref().map(format::note)),
            (ROLLBACKS, self.rollbacks.as_ref().map(format::note)),
            (RESULT_OF, self.result_of.as_ref().map(format::note)),
        ];
        let notes: Vec<_> = notes
            .iter()
            .filter_map(|(names, value)| Some(Field::new(names, value.as_ref()?)))
            .collect();
        let body = Composite::parse(&self.body).map(|body| body.with_call_notes(&notes));
        let body = body.ok_or_else(|| rejected("the call's arguments are malformed"))?;
        Ok(body.into())
    }

    pub(crate) fn decode(stored: &[u8]) -> Result<Self, String> {
        let (method, body, millis, cron): (_, Bytes, _, _) = format::decode(stored)?;
        let (method, body) = if MethodId(method) == CHECKED {
            <(u32, Bytes)>::decode_named(&body, Some(&CHECKED_ARGUMENTS))
                .map_err(|error| error.to_string())?
        } else {
            (method, body)
        };
        let mut call = Self::unwrap(MethodId(method), body)?;
        call.repeat = match (cron, millis) {
            (Some((expression, zone)), _) => Repeat::Cron { expression, zone },
            (None, Some(millis)) => Repeat::Every { millis },
            (None, None) => Repeat::Never,
        };
        if let Some(body) = Composite::parse(&call.body) {
            call.sent = format::read_note(&body, SENT);
            call.failures = format::read_note(&body, FAILURES).unwrap_or(0);
            call.tick = format::read_note(&body, TICK);
            call.cause = format::read_note(&body, CAUSE);
            call.taken_index = format::read_note(&body, TAKEN);
            call.rollbacks = format::read_note(&body, ROLLBACKS);
            call.result_of = format::read_note(&body, RESULT_OF);
        }
        Ok(call)
    }

    fn unwrap(method: MethodId, body: Bytes) -> Result<Self, String> {
        Ok(match method {
            REQUEST => {
                let (method, body, kind, key, token): (_, _, String, Bytes, _) =
                    format::decode(&body)?;
                let sender = EntityId::new(kind, key);
                Self {
                    reply_to: ReplyTo::Requester(Requester { sender, token }),
                    ..Self::new(MethodId(method), body)
                }
            }
            WITH_CALLBACK => {
                let (method, body, sender, callback, arguments): (_, _, (String, Bytes), _, _) =
                    format::decode(&body)?;
                let callback = Callback {
                    sender: EntityId::new(sender.0, sender.1),
                    method: MethodId(callback),
                    body: arguments,
                };
                Self {
                    reply_to: ReplyTo::Callback(callback),
                    ..Self::new(MethodId(method), body)
                }
            }
            method => Self::new(method, body),
        })
    }
}
