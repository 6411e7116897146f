//! Propagation of the message context, in a frame that precedes its call.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::actor::call::caller::Credentials;
use crate::actor::call::message_context::Sequence;
use crate::actor::call::origin::Origin;
use crate::actor::call::request_attempt::RequestAttempt;
use crate::actor::call::request_keys::RequestScope;
use crate::actor::call::requester::Client;
use crate::actor::{InboundCall, MessageContext, SendFault};
use crate::base::panic::contain;
use crate::base::{limits, time};
use crate::remote::authorize::Permissions;
use crate::remote::call::epochs::Epoch;
use crate::remote::peer::Peer;
use crate::remote::proto::cbor;
use crate::remote::proto::frame::{Frame, Header, Kind, frame};
use crate::wire::AlignedBuffer;

/// The headers of one remote call, up to 64 KiB.
pub type Headers = BTreeMap<String, String>;

/// Converts between a message's context and the headers that are sent with it.
///
/// Deadlines and cancellation propagate regardless of the propagator.
pub trait Propagator: Send + Sync + 'static {
    /// Writes the headers of an outgoing call. It runs where the call is sent, so it can also read
    /// task-local state. `context` is empty if the caller has none.
    fn inject(&self, context: &MessageContext, headers: &mut Headers);

    /// Creates the handler's context from the headers of an incoming call. It must not block.
    fn extract(&self, headers: &Headers) -> MessageContext;
}

/// The default propagator, which uses the W3C headers `traceparent`, `tracestate` and `baggage`.
#[derive(Debug, Clone, Copy, Default)]
pub struct W3cPropagator;

const RESERVED: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b',')
    .add(b';')
    .add(b'=')
    .add(b'%')
    .add(b'\\');

impl Propagator for W3cPropagator {
    fn inject(&self, context: &MessageContext, headers: &mut Headers) {
        let encode = |text| utf8_percent_encode(text, RESERVED);
        let entries: Vec<_> = context
            .baggage()
            .map(|(key, value)| format!("{}={}", encode(key), encode(value)))
            .collect();
        let baggage = (!entries.is_empty()).then(|| entries.join(","));
        for (name, value) in [
            ("traceparent", context.trace()),
            ("tracestate", context.trace_state()),
            ("baggage", baggage.as_deref()),
        ] {
            headers.extend(value.map(|value| (name.to_owned(), value.to_owned())));
        }
    }

    fn extract(&self, headers: &Headers) -> MessageContext {
        let mut context = MessageContext::new();
        if let Some(trace) = headers.get("traceparent") {
            context = context.with_trace(trace.as_str());
        }
        if let Some(state) = headers.get("tracestate") {
            context = context.with_trace_state(state.as_str());
        }
        let decode = |text: &str| {
            percent_decode_str(text.trim())
                .decode_utf8_lossy()
                .into_owned()
        };
        let entries = headers
            .get("baggage")
            .into_iter()
            .flat_map(|baggage| baggage.split(','));
        entries
            .filter_map(|entry| entry.split(';').next()?.split_once('='))
            .take(limits::BAGGAGE_ENTRIES)
            .fold(context, |context, (key, value)| {
                context.with(decode(key), decode(value))
            })
    }
}

/// The variant of an [`Origin`] that has credentials.
#[derive(Serialize, Deserialize)]
enum Entrance {
    Named,
    Route,
    Peer,
}

/// The body of a `Context` frame. Times are relative, so clocks need not agree.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::remote) struct Body {
    #[serde(skip_serializing_if = "Option::is_none")]
    deadline: Option<Duration>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expiry: Option<Duration>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) sequence: Option<Sequence>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) epoch: Option<Epoch>,
    /// The origin of a call that has a known caller. The header tells the service from an unknown caller.
    #[serde(skip_serializing_if = "Option::is_none")]
    caller: Option<(Entrance, Credentials)>,
    /// The HTTP client that the ask is for. Such an ask is skipped once it is canceled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) client: Option<Client>,
    /// The ask is an attempt of a reliable delivery.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_delivery: bool,
    /// The request to a hand-written route for which the call is made.
    #[serde(skip_serializing_if = "Option::is_none")]
    request: Option<bytes::Bytes>,
    headers: Headers,
}

impl Body {
    fn has_context(&self) -> bool {
        self.deadline.or(self.expiry).is_some()
            || !self.headers.is_empty()
            || self.request.is_some()
    }

    /// Gives a call from a peer with these permissions the caller that the peer has named. Returns `false` if the
    /// peer may not name that caller.
    pub(super) fn set_origin(&mut self, call: &mut InboundCall, permissions: Permissions) -> bool {
        let Some((entrance, named)) = self.caller.take() else {
            return true;
        };
        call.origin = match (&call.origin, entrance) {
            (Origin::Peer(peer), _) => match permissions.verify(peer, Some(named)) {
                Some(verified) => Origin::Peer(Arc::new(verified)),
                None => return false,
            },
            // The sender is a member, and is believed.
            (_, Entrance::Named) => Origin::Named(Arc::new(named)),
            (_, Entrance::Route) => Origin::Route(Arc::new(named)),
            (_, Entrance::Peer) => Origin::Peer(Arc::new(named)),
        };
        true
    }
}

impl Peer {
    fn propagator(&self) -> &dyn Propagator {
        self.propagator.as_deref().unwrap_or(&W3cPropagator)
    }

    pub(super) fn write_context(
        &self,
        context: Option<&MessageContext>,
        origin: &Origin,
        epoch: Option<Epoch>,
        out: &mut AlignedBuffer,
    ) -> Result<(), SendFault> {
        let context = context.cloned().unwrap_or_default();
        let left = |at: Instant| at.saturating_duration_since(time::now());
        let entrance = match origin {
            Origin::Service | Origin::Unknown => None,
            Origin::Named(_) => Some(Entrance::Named),
            Origin::Route(_) => Some(Entrance::Route),
            Origin::Peer(_) => Some(Entrance::Peer),
        };
        let mut body = Body {
            deadline: context.deadline().map(left),
            expiry: context.expiry().map(left),
            sequence: context.sequence(),
            epoch,
            caller: entrance.zip(origin.credentials().cloned()),
            client: context.requester().map(|it| it.arrival().client),
            is_delivery: context.is_delivery(),
            request: context.request_attempt().map(RequestAttempt::to_bytes),
            headers: Headers::new(),
        };
        self.propagator().inject(&context, &mut body.headers);
        let has_sender = body.caller.is_some() || body.client.is_some();
        if body.has_context() || has_sender || body.sequence.is_some() || epoch.is_some() {
            let body = cbor::encode(&body);
            let limit = limits::REMOTE_CONTEXT_BYTES;
            if body.len() > limit {
                return Err(SendFault::TooLarge {
                    bytes: body.len(),
                    limit,
                });
            }
            out.extend_from_slice(&frame(Header::new(Kind::Context), &[], &body));
        }
        Ok(())
    }

    pub(super) fn read_context(
        &self,
        frame: &Frame,
        call: &mut InboundCall,
    ) -> Result<Body, String> {
        let body: Body = cbor::decode(frame.body())?;
        if body.has_context() {
            let mut context = MessageContext::new();
            contain(|| context = self.propagator().extract(&body.headers));
            if let Some(left) = body.deadline {
                context = context.within(left);
            }
            if let Some(left) = body.expiry {
                context = context.expiring(time::later(time::now(), left));
            }
            if let Some(attempt) = body.request.as_deref().and_then(RequestAttempt::from_bytes) {
                context = context.with_request(RequestScope::Relayed(attempt));
            }
            call.extras.get_or_insert_default().context = Some(context);
        }
        if body.is_delivery {
            let context = &mut call.extras.get_or_insert_default().context;
            *context = Some(context.take().unwrap_or_default().for_delivery());
        }
        Ok(body)
    }
}
