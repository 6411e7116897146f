//! The handlers of a durable actor, for matching stored calls with new ones.

use bytes::Bytes;

use crate::actor::protocol::facet::remote_protocols;
use crate::actor::remoting::codec::{MethodInfo, WireProtocol};
use crate::actor::remoting::loopback::Way;
use crate::actor::remoting::transport::InboundCall;
use crate::wire::{Encoding, MethodId, Purpose};

/// The handlers that can receive a serialized call, with the actor's type erased.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MethodTable {
    /// The actor's own methods, and then those of its remote protocols.
    methods: fn() -> Vec<MethodInfo>,
    /// Decodes a call with the current types and encodes it again. Returns `false` on failure.
    reencode: fn(InboundCall, &mut Way) -> bool,
}

/// The name and the IDs of one handler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Handler {
    pub(crate) name: &'static str,
    /// The ID that current code uses for the method.
    pub(crate) id: MethodId,
    /// The other IDs that reach the handler: its aliases, and its IDs in the actor's protocols.
    pub(crate) aliases: Vec<MethodId>,
}

impl MethodTable {
    pub(crate) const fn of<P: WireProtocol>() -> Self {
        Self {
            methods: all_methods::<P>,
            reencode: |call, way| P::decode(call).is_ok_and(|message| message.encode(way).is_ok()),
        }
    }

    /// Returns the handler that `id` reaches, whether it is a current ID or an alias.
    pub(crate) fn find(&self, id: MethodId) -> Option<Handler> {
        let methods = (self.methods)();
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
        })
    }

    /// Returns `true` if two argument lists in the named encoding have different values.
    ///
    /// Both are decoded with the handler's current types, so schema evolution and the order of maps
    /// and sets are no difference. Arguments that cannot be decoded are not known to differ.
    ///
    /// This runs the user's codecs and conversions, and resolves references in the current system.
    pub(crate) fn arguments_differ(&self, method: MethodId, first: &Bytes, second: &Bytes) -> bool {
        if first == second {
            return false;
        }
        match (
            self.canonical(method, first),
            self.canonical(method, second),
        ) {
            (Some(first), Some(second)) => first != second,
            _ => false,
        }
    }

    /// Encodes arguments so that equal values have equal bytes. The bytes differ between releases
    /// of a program, so they must not be stored.
    fn canonical(&self, method: MethodId, body: &Bytes) -> Option<Bytes> {
        let mut call = Way::new(Encoding::Named).into_call();
        call.method = method;
        call.body = body.clone();
        let mut way = Way::named(Purpose::Comparison);
        (self.reencode)(call, &mut way).then(|| way.into_call().body.clone())
    }
}

fn all_methods<P: WireProtocol>() -> Vec<MethodInfo> {
    let mut methods = P::methods();
    for protocol in remote_protocols::<P>() {
        methods.extend((protocol.methods)());
    }
    methods
}
