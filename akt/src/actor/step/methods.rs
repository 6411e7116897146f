//! The handlers of a durable actor, for matching stored calls with new ones.

use bytes::Bytes;

use crate::actor::macro_support::debug_probe::shown;
use crate::actor::protocol::facet::remote_protocols;
use crate::actor::remoting::codec::{MethodInfo, RejectedCall, WireProtocol};
use crate::actor::remoting::loopback::Loopback;
use crate::actor::remoting::private::PrivateMethod;
#[cfg(feature = "cluster")]
use crate::actor::remoting::signature::Signature;
use crate::actor::remoting::transport::InboundCall;
use crate::wire::{CodedOrder, MethodId, Purpose};

/// The handlers that can receive a serialized call, with the actor's type erased.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MethodTable {
    /// The actor's own methods, and then those of its remote protocols.
    methods: fn() -> Vec<MethodInfo>,
    private: &'static [PrivateMethod],
    /// Decodes a call with the current types and encodes it again. Returns `false` on failure.
    reencode: fn(InboundCall, &mut Loopback) -> bool,
    show: fn(InboundCall) -> Option<String>,
    rejection: fn(InboundCall) -> Option<RejectedCall>,
    #[cfg(feature = "cluster")]
    signature: fn(MethodId) -> Option<Signature>,
}

/// The name and the IDs of one handler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Handler {
    pub(crate) name: &'static str,
    /// The ID that current code uses for the method.
    pub(crate) id: MethodId,
    /// The other IDs that reach the handler: its aliases, and its IDs in the actor's protocols.
    pub(crate) aliases: Vec<MethodId>,
    /// A hash of its argument and reply types.
    pub(crate) fingerprint: u32,
}

/// A call's arguments, encoded for comparison.
pub(crate) struct Canonical {
    /// Equal values have equal bytes. So do values that differ only in order inside a codec.
    pub(crate) unordered: Bytes,
    /// Also keeps that order. It is `None` if no argument uses a codec.
    pub(crate) ordered: Option<Bytes>,
}

/// How often arguments must decode to the same order before it counts as part of their value. The
/// likeliest accident, a hash set of two, repeats its order about 9 times in 16, so 1 in 10^12 passes.
const ORDER_TRIALS: usize = 48;

impl MethodTable {
    pub(crate) const fn of<P: WireProtocol>() -> Self {
        Self {
            methods: all_methods::<P>,
            private: P::PRIVATE,
            reencode: |call, loopback| {
                P::decode(call).is_ok_and(|message| message.encode(loopback).is_ok())
            },
            show: |call| Some(shown(&P::decode(call).ok()?).to_string()),
            rejection: |call| P::decode(call).err(),
            #[cfg(feature = "cluster")]
            signature: Signature::of::<P>,
        }
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn all(&self) -> Vec<MethodInfo> {
        (self.methods)()
    }

    /// Decodes arguments in the named encoding as the actor does, and returns why that fails.
    #[cfg(feature = "cluster")]
    pub(crate) fn rejection(&self, method: MethodId, body: &Bytes) -> Option<RejectedCall> {
        (self.rejection)(InboundCall::plain(method, body.clone()))
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn signature(&self, method: MethodId) -> Option<Signature> {
        (self.signature)(method)
    }

    /// Returns the handler that `id` reaches, whether it is a current ID or an alias.
    pub(crate) fn find(&self, id: MethodId) -> Option<Handler> {
        let mut methods = (self.methods)();
        let private = self.private.iter().find(|own| own.method.id == id);
        methods.extend(private.and_then(|own| Some(own.info?(own.method))));
        let found = methods
            .iter()
            .find(|method| method.id == id || method.aliases.contains(&id))?;
        // A protocol's method is implemented by the handler with the same name.
        let aliases = methods
            .iter()
            .filter(|method| method.name == found.name)
            .flat_map(|method| method.aliases.iter().copied().chain([method.id]))
            .filter(|other| *other != found.id)
            .collect();
        Some(Handler {
            name: found.name,
            id: found.id,
            aliases,
            fingerprint: found.fingerprint,
        })
    }

    /// Formats arguments in the named encoding, without the redacted ones.
    #[cfg(feature = "persistence")]
    pub(crate) fn show(&self, method: MethodId, body: &Bytes) -> Option<String> {
        let text = (self.show)(InboundCall::plain(method, body.clone()))?;
        // The release that stored the call may redact fields that this one does not.
        let is_secret = crate::wire::inspect::has_redacted_field(body);
        Some(if is_secret { "…".to_owned() } else { text })
    }

    /// Decodes arguments with the handler's current types, and encodes them for comparison. This
    /// runs the user's codecs and conversions.
    pub(crate) fn canonical(&self, method: MethodId, body: &Bytes) -> Option<Canonical> {
        let loopback = self.compared(method, body, CodedOrder::Ignored)?;
        let ordered = loopback
            .has_coded_order()
            .then(|| self.ordered(method, body));
        Some(Canonical {
            unordered: loopback.into_call().body.clone(),
            ordered: ordered.flatten(),
        })
    }

    /// Returns `true` if the order inside the arguments' codecs is part of their value.
    ///
    /// A codec writes a hash set as it writes a list. But each new hash set has a random order,
    /// while a list decodes to the same order every time.
    pub(crate) fn has_stable_order(&self, method: MethodId, body: &Bytes) -> bool {
        let first = self.ordered(method, body);
        first.is_some() && (0..ORDER_TRIALS).all(|_| self.ordered(method, body) == first)
    }

    fn ordered(&self, method: MethodId, body: &Bytes) -> Option<Bytes> {
        let loopback = self.compared(method, body, CodedOrder::Kept)?;
        Some(loopback.into_call().body.clone())
    }

    fn compared(&self, method: MethodId, body: &Bytes, order: CodedOrder) -> Option<Loopback> {
        let mut loopback = Loopback::named(Purpose::Comparison(order)).allow_private(true);
        (self.reencode)(InboundCall::plain(method, body.clone()), &mut loopback).then_some(loopback)
    }
}

impl Handler {
    /// Stands for a handler that the actor does not have.
    pub(crate) fn absent(id: MethodId) -> Self {
        Self {
            name: "",
            id,
            aliases: Vec::new(),
            fingerprint: 0,
        }
    }
}

fn all_methods<P: WireProtocol>() -> Vec<MethodInfo> {
    let mut methods = P::methods();
    for protocol in remote_protocols::<P>() {
        methods.extend((protocol.methods)());
    }
    methods
}
