//! Calls a grain's handler for a request.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::oneshot;

use super::Api;
use super::cause::{Cause, FailedRoute};
use super::coded_arguments::CodedArguments;
use super::method::{HttpMethod, ReadReply};
use super::operation::{
    Answer, Input, Invocation, KeyUse, LAST_EVENT_ID, Operation, Output, Verbs,
};
use super::problem::Problem;
use crate::actor::call::kind::CallKind;
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{
    AskFault, InboundCall, Outbound, PendingReply, Protocol, ReplySink, TypedRef, WireProtocol,
};
use crate::base::time;
use crate::grain::{EarlyRefusal, Grain, GrainExt, Grains};
use crate::system::ActorSystem;
use crate::wire::json::{Field, Fields};
use crate::wire::{AlignedBuffer, Encoding, GrainKey, Method, ReadBack, WireType};

pub(super) fn operation<G: Grain>(api: &mut Api, handler: &HttpMethod) -> Operation {
    let method = handler.method;
    let read = handler.read;
    let mut timeouts = G::Protocol::TIMEOUTS.iter();
    let timeout = timeouts.find(|(name, _)| *name == method.name);
    let is_durable = G::DURABILITY.is_some();
    for code in &handler.serde_code {
        api.shapes.add_serde_code(*code);
    }
    let arguments = arguments(api, handler);
    let coded = CodedArguments::find(&api.shapes, &arguments, handler.is_stream);
    // A decoded message would be encoded again for another node, which could change or refuse what serde has read.
    let mut types = handler.arguments.iter().map(|argument| argument.ty);
    let stays_encoded =
        !coded.is_empty() || (!handler.is_stream && types.any(WireType::has_serde_codec));
    Operation {
        docs: handler.docs,
        verbs: if handler.is_get {
            Verbs::Both
        } else {
            Verbs::Post
        },
        output: output(api, handler, &arguments),
        input: Input::Arguments(arguments),
        error: handler.error.map(|error| api.shape(error)),
        keys: if is_durable && !handler.is_stream {
            KeyUse::Stored
        } else {
            KeyUse::Refused
        },
        timeout: timeout.map(|(_, millis)| Duration::from_millis((*millis).into())),
        early_refusal: (is_durable && !handler.is_stream)
            .then(|| EarlyRefusal::new::<G>(method.id)),
        is_skippable: !handler.is_stream,
        invoke: Box::new(move |invocation| {
            let outcome = wait(
                send::<G>(method, read, &coded, stays_encoded, &invocation),
                invocation.timeout,
            );
            let Invocation { system, key, .. } = invocation;
            let log = move |outcome: &Outcome| {
                if let Some(cause) = outcome.as_ref().err().and_then(Problem::cause) {
                    log_failure::<G>(cause, &system, &key, method.name);
                }
            };
            outcome.inspect(log).boxed()
        }),
    }
}

#[cold]
fn log_failure<G: Grain>(cause: &Cause, system: &ActorSystem, key: &str, method: &str) {
    let kind = G::Protocol::name().text;
    let route = format!("{kind}/{method}");
    cause.log(system, kind, || {
        let found = Grains::of(system).zip(G::Key::parse_key(key));
        let found = found.and_then(|(grains, key)| grains.explain::<G>(&key).ok());
        FailedRoute {
            route: &route,
            node: found.as_ref().and_then(|found| Some(found.owner?.addr)),
            grain: found.map(|found| found.path),
        }
    });
}

pub(super) fn arguments(api: &mut Api, handler: &HttpMethod) -> Fields {
    let fields = handler.arguments.iter().map(|argument| {
        let mut field = Field::new(argument.names, api.shape(argument.ty));
        field.accepts = argument.accepts;
        // A request that does not resume a stream gets 0.
        field.has_default =
            argument.has_default || (handler.is_stream && field.name == LAST_EVENT_ID);
        field
    });
    Fields(fields.collect())
}

fn output(api: &mut Api, handler: &HttpMethod, arguments: &Fields) -> Output {
    let shape = api.shape(handler.output);
    if !handler.is_stream {
        return Output::Value(shape);
    }
    let mut arguments = arguments.0.iter();
    Output::Stream {
        item: shape,
        is_resumable: arguments.any(|argument| argument.name == LAST_EVENT_ID),
    }
}

type Outcome = Result<Answer, Problem>;

fn send<G: Grain>(
    method: &'static Method,
    read: ReadReply,
    coded: &CodedArguments,
    stays_encoded: bool,
    invocation: &Invocation,
) -> Result<oneshot::Receiver<Outcome>, Problem> {
    let (sink, outcome) = reply_channel(read);
    // Decoding here refuses bad input before any activation, with or without a key.
    let input = &invocation.input;
    let key = invocation.idempotency_key.clone();
    // A key is stored with a serialized reply.
    let message = if key.is_none() && !stays_encoded {
        decode::<G>(method, input.clone(), sink)?
    } else {
        let kind = key.map_or(CallKind::Plain, |key| CallKind::Keyed(Box::new(key)));
        let arguments = encode_arguments::<G>(method, coded, input)?;
        let mut call = InboundCall::new(kind, method.id, arguments).with_sink(sink);
        call.is_idempotent = method.idempotent;
        serialized::<G>(call, invocation)
    };
    deliver::<G>(message, invocation)?;
    Ok(outcome)
}

/// Encodes parsed arguments as a typed call does, which also records the ones that are set.
pub(super) fn encode_arguments<G: Grain>(
    method: &Method,
    coded: &CodedArguments,
    input: &Bytes,
) -> Result<Bytes, Problem> {
    let read_back = if coded.is_empty() {
        ReadBack::Request
    } else {
        // What the JSON codec writes here is replaced by the request's own JSON.
        ReadBack::Unchecked
    };
    let mut loopback = Loopback::new(Encoding::Named).with_read_back(read_back);
    let encoded = decode::<G>(method, input.clone(), None)?.encode(&mut loopback);
    encoded.map_err(|unsent| AskFault::from(unsent.fault))?;
    Ok(coded.restore(loopback.into_call().body.clone(), input))
}

fn decode<G: Grain>(
    method: &Method,
    input: Bytes,
    sink: Option<Box<dyn ReplySink>>,
) -> Result<G::Protocol, Problem> {
    // This origin makes the checks of the arguments' types run. The decoded message does not keep it.
    static OUTSIDE: LazyLock<Origin> = LazyLock::new(|| Origin::Peer(Arc::default()));
    let call = InboundCall::plain(method.id, input).with_sink(sink);
    let call = call.with_origin(OUTSIDE.clone());
    G::Protocol::decode(call).map_err(Problem::bad_arguments)
}

/// Asks the grain's `#[on(call)]` hook whether the caller may read its events. Only a reply permits it.
pub(super) fn authorize_events<G: Grain>(invocation: &Invocation) -> BoxFuture<'static, Outcome> {
    let (sink, outcome) = reply_channel(|_| Ok(Answer::Value(AlignedBuffer::new())));
    let call = InboundCall::bare(CallKind::AuthorizeEvents).with_sink(sink);
    let sent = deliver::<G>(serialized::<G>(call, invocation), invocation);
    wait(sent.map(|()| outcome), invocation.timeout).boxed()
}

fn origin_of(invocation: &Invocation) -> Origin {
    let named = invocation.context.origin().cloned();
    named.map_or(Origin::Unknown, Origin::for_route)
}

fn serialized<G: Grain>(call: InboundCall, invocation: &Invocation) -> G::Protocol {
    G::Protocol::from_inbound(Box::new(call.with_origin(origin_of(invocation))))
}

/// Does not wait for capacity, so that requests cannot pile up behind a full mailbox.
fn deliver<G: Grain>(message: G::Protocol, invocation: &Invocation) -> Result<(), Problem> {
    let grain = invocation.system.grain::<G>(invocation.key()?);
    let budget = TimeBudget::after_waiting(invocation.waited, invocation.timeout);
    let budget = budget.in_context(Some(&invocation.context));
    let deliver = || grain.as_actor_ref().deliver(message);
    let context = invocation
        .context
        .clone()
        .with_origin(origin_of(invocation));
    let sent = context.enter(|| TimeBudget::scope(Some(budget), deliver));
    sent.map_err(|unsent| AskFault::from(unsent.fault).into())
}

async fn wait(sent: Result<oneshot::Receiver<Outcome>, Problem>, timeout: Duration) -> Outcome {
    match time::within(timeout, sent?).await {
        Some(Ok(outcome)) => outcome,
        Some(Err(_)) => Err(AskFault::NoReply.into()),
        None => Err(AskFault::Timeout.into()),
    }
}

/// The loopback transport passes a stream in the reply by reference, so it needs no remoting.
fn reply_channel(read: ReadReply) -> (Option<Box<dyn ReplySink>>, oneshot::Receiver<Outcome>) {
    let (sender, outcome) = oneshot::channel();
    let mut loopback = Loopback::new(Encoding::Named).with_read_back(ReadBack::WrittenFields);
    loopback.commit(Some(Box::new(Waiter { sender, read })));
    (loopback.into_call().sink.take(), outcome)
}

struct Waiter {
    sender: oneshot::Sender<Outcome>,
    read: ReadReply,
}

impl PendingReply for Waiter {
    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        if !self.is_abandoned() {
            drop(
                self.sender
                    .send(outcome.map_err(Problem::from).and_then(self.read)),
            );
        }
    }

    fn is_abandoned(&self) -> bool {
        self.sender.is_closed()
    }
}
