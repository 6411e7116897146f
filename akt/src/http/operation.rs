//! The routes of an API with their Rust types erased, from which it is both served and documented.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::overload::Client;
use super::problem::{Class, Problem};
use super::socket::{Broadcast, Locate, View};
use super::versions::Versions;
use crate::actor::MessageContext;
use crate::actor::call::kind::CallKey;
use crate::grain::EarlyRefusal;
use crate::system::ActorSystem;
use crate::wire::inspect::describe;
use crate::wire::json::{Fields, Integer, Shape};
use crate::wire::{
    AlignedBuffer, Causes, GrainKey, KeyBytes, NamedError, ReadBack, Wire, causes_inside_codecs,
    check_input,
};

/// The argument that makes a stream resumable. The `Last-Event-ID` header replaces it.
pub(super) const LAST_EVENT_ID: &str = "last_event_id";

/// The operation that streams a grain's events.
pub(super) const EVENTS: &str = "events";

/// The characters that a path segment must escape.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// A kind of grain or saga, whose routes are `/{name}/{key}/{operation}`.
pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) key: Shape,
    pub(super) has_compound_key: bool,
    /// Checks a key, and returns the one spelling that a policy sees.
    pub(super) canonical_key: fn(&str) -> Option<String>,
    pub(super) operations: BTreeMap<Arc<str>, Operation>,
    /// The handlers' names in Rust, by their wire names and aliases.
    pub(super) aliases: BTreeMap<&'static str, &'static str>,
    /// By the method of each operation and broadcast.
    pub(super) versions: BTreeMap<Arc<str>, Versions>,
    /// The operations that a socket can also watch.
    pub(super) views: BTreeMap<Arc<str>, View>,
    /// By method, which is `broadcasts/{name}`. Only a socket serves them.
    pub(super) broadcasts: BTreeMap<Arc<str>, Broadcast>,
    /// `None` for a saga.
    pub(super) locate: Option<Locate>,
    /// `None` unless the kind serves its events and has a call hook.
    pub(super) authorize_events: Option<AuthorizeEvents>,
    pub(super) has_call_hook: bool,
}

pub(super) type AuthorizeEvents = fn(&Invocation) -> BoxFuture<'static, Result<Answer, Problem>>;

impl Kind {
    pub(super) fn new<K: GrainKey>(name: &'static str) -> Self {
        let key = match std::any::type_name::<K>() {
            "uuid::Uuid" => Shape::Uuid,
            "bool" => Shape::Bool,
            "char" => Shape::Char,
            other => Integer::named(other).map_or(Shape::Text(None), Shape::Integer),
        };
        let canonical_key = |text: &str| {
            let mut key = K::parse_key(text)?;
            key.admit_key().ok()?;
            KeyBytes::of(&key).ok()?;
            Some(fmt::from_fn(|f| key.fmt_key(f)).to_string())
        };
        Self {
            name,
            key,
            has_compound_key: K::IS_COMPOUND,
            canonical_key,
            operations: BTreeMap::new(),
            aliases: BTreeMap::new(),
            versions: BTreeMap::new(),
            views: BTreeMap::new(),
            broadcasts: BTreeMap::new(),
            locate: None,
            authorize_events: None,
            has_call_hook: false,
        }
    }

    /// Returns the method that a request names, in the one spelling that a policy sees. An alias never
    /// hides another route.
    pub(super) fn method<'a>(&self, name: &'a str) -> Option<&'a str> {
        if self.operations.contains_key(name) || self.broadcasts.contains_key(name) {
            return Some(name);
        }
        self.aliases.get(name).copied()
    }

    /// Refuses a client that has another version of one of the method's messages.
    pub(super) fn check_versions(&self, method: &str, theirs: &str) -> Result<(), Problem> {
        match self.versions.get(method) {
            Some(ours) if !ours.accepts(theirs) => Err(Class::OUTDATED.into()),
            _ => Ok(()),
        }
    }
}

pub(super) fn path_segment(name: &str) -> String {
    utf8_percent_encode(name, ESCAPED).to_string()
}

pub(super) type Invoke =
    Box<dyn Fn(Invocation) -> BoxFuture<'static, Result<Answer, Problem>> + Send + Sync>;

pub(super) struct Operation {
    pub(super) docs: &'static str,
    pub(super) verbs: Verbs,
    pub(super) input: Input,
    pub(super) output: Output,
    pub(super) error: Option<Shape>,
    pub(super) keys: KeyUse,
    /// Replaces the API's timeout.
    pub(super) timeout: Option<Duration>,
    /// Set for a durable grain's handler, unless it returns a stream.
    pub(super) early_refusal: Option<EarlyRefusal>,
    /// Whether a queued call is skipped once its client has left. It is `false` for a stream or a long
    /// poll, whose clients leave whenever they like.
    pub(super) is_skippable: bool,
    pub(super) invoke: Invoke,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verbs {
    Get,
    Post,
    Both,
}

impl Verbs {
    pub(super) fn has_get(self) -> bool {
        self != Self::Post
    }

    pub(super) fn has_post(self) -> bool {
        self != Self::Get
    }
}

pub(super) enum Input {
    /// The fields of a JSON object, or query parameters.
    Arguments(Fields),
    /// The whole body.
    #[cfg(feature = "saga")]
    Value(Shape),
}

impl Input {
    pub(super) fn shapes(&self) -> Vec<&Shape> {
        match self {
            Self::Arguments(arguments) => arguments.shapes().collect(),
            #[cfg(feature = "saga")]
            Self::Value(shape) => vec![shape],
        }
    }
}

pub(super) enum Output {
    Value(Shape),
    /// A value that may not exist yet.
    #[cfg(feature = "saga")]
    Awaited(Shape),
    Stream {
        item: Shape,
        /// The operation takes [`LAST_EVENT_ID`], and its events have IDs.
        is_resumable: bool,
    },
}

impl Output {
    pub(super) fn shape(&self) -> &Shape {
        match self {
            Self::Value(shape) | Self::Stream { item: shape, .. } => shape,
            #[cfg(feature = "saga")]
            Self::Awaited(shape) => shape,
        }
    }

    pub(super) fn is_resumable(&self) -> bool {
        matches!(
            self,
            Self::Stream {
                is_resumable: true,
                ..
            }
        )
    }
}

/// What a `POST` does with an `Idempotency-Key`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyUse {
    Stored,
    /// Repeating the operation is harmless anyway.
    Ignored,
    /// Accepting the key would promise what the target cannot keep.
    Refused,
}

/// An authorized and validated request.
#[derive(Clone)]
pub(super) struct Invocation {
    pub(super) system: ActorSystem,
    /// In canonical form.
    pub(super) key: String,
    /// In the named encoding.
    pub(super) input: Bytes,
    /// Scoped to the caller.
    pub(super) idempotency_key: Option<CallKey>,
    /// The hash of the JSON of a request that needs no key to be repeated, if serde has read it.
    pub(super) request_hash: Option<String>,
    pub(super) last_event_id: u64,
    pub(super) context: MessageContext,
    pub(super) client: Client,
    pub(super) timeout: Duration,
    /// The part of the timeout that has passed before the server read the request.
    pub(super) waited: Duration,
}

impl Invocation {
    pub(super) fn key<K: GrainKey>(&self) -> Result<K, Problem> {
        K::parse_key(&self.key).ok_or_else(Problem::invalid_key)
    }
}

/// The outcome of an operation. Its values are in the named encoding.
pub(crate) enum Answer {
    Value(AlignedBuffer),
    /// The handler's `Err`.
    Error(AlignedBuffer),
    Stream(BoxStream<'static, Result<Item, Problem>>),
    /// An [awaited](Output::Awaited) value does not exist yet.
    #[cfg(feature = "saga")]
    Pending,
}

/// One event of a stream.
pub(crate) enum Item {
    Value {
        /// Without it, the values of a resumable stream are numbered consecutively.
        id: Option<u64>,
        value: AlignedBuffer,
    },
    /// The values with these IDs were deleted before the reader got them.
    Gap { first: u64, last: u64 },
}

/// Encodes a value for a client. Every reply, event, view and broadcast passes through here.
pub(super) fn encode(value: &impl Wire) -> Result<AlignedBuffer, Problem> {
    refuse_exposed_cause(encode_with_causes(value)?)
}

/// Logs a value instead of sending it, if its JSON would contain an internal error.
pub(super) fn refuse_exposed_cause(value: AlignedBuffer) -> Result<AlignedBuffer, Problem> {
    if value.causes != Causes::Exposed {
        return Ok(value);
    }
    Err(Problem::internal(format_args!(
        "the response contains an internal error; return it as the handler's `Err`, or replace it \
         with a variant that clients may see: {}",
        describe(value.as_slice(), value.value_type)
    )))
}

/// Encodes a value that may not be sent until its causes have been examined.
pub(super) fn encode_with_causes(value: &impl Wire) -> Result<AlignedBuffer, Problem> {
    let mut out = AlignedBuffer::new();
    out.read_back = ReadBack::WrittenFields;
    value
        .encode_named(None, &mut out)
        .map_err(Problem::internal)?;
    out.causes = out.causes.max(causes_inside_codecs(value));
    Ok(out)
}

/// Decodes a request's value from the named encoding, and runs the checks of its type.
pub(super) fn decode_input<T: Wire>(encoded: &[u8]) -> Result<T, Problem> {
    let invalid = |error: NamedError| Problem::unreadable(&error);
    let value = T::decode_stored(encoded).map_err(invalid)?;
    check_input(&value, None).map_err(invalid)?;
    Ok(value)
}
