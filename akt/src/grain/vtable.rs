//! The per-kind half of the grain engine: a kind's constants, and its keys with the type erased.
//!
//! A function that is generic over the kind is compiled for each one, in the user's crate. Keep such
//! functions short, and have them call erased code.

use std::any::{Any, TypeId};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::protocol::facet::method_name;
use crate::actor::{ActorPath, ActorRef, MethodInfo, PrivateMethod, WireName, WireProtocol};
use crate::grain::route::Route;
use crate::grain::spec::{Grain, grain_path, kind_of};
use crate::grain::target::GrainTarget;
use crate::remote::unread_path;
use crate::wire::{GrainKey, KeyBytes, KeyError, MethodId};

pub(super) type BoxedKey = Box<dyn AnyKey>;

/// What a node must know of a kind to call it. A host also has its
/// [`Registration`](super::kind::Registration).
pub(super) struct KindVTable {
    pub(super) type_id: TypeId,
    pub(super) name: fn() -> WireName,
    pub(super) is_durable: bool,
    pub(super) has_call_hook: bool,
    pub(super) idle_timeout: Duration,
    pub(super) methods: fn() -> Vec<MethodInfo>,
    pub(super) method_name: fn(MethodId) -> Option<&'static str>,
    pub(super) private: &'static [PrivateMethod],
    pub(super) decode_key: fn(&[u8]) -> Result<BoxedKey, KeyError>,
    pub(super) parse_key: fn(&str) -> Option<BoxedKey>,
}

impl KindVTable {
    pub(super) fn of<G: Grain>() -> &'static Self {
        &const {
            Self {
                type_id: TypeId::of::<G>(),
                name: kind_of::<G>,
                is_durable: G::DURABILITY.is_some(),
                has_call_hook: G::HAS_CALL,
                idle_timeout: G::IDLE_TIMEOUT,
                methods: <G::Protocol as WireProtocol>::methods,
                method_name: method_name::<G::Protocol>,
                private: G::Protocol::PRIVATE,
                decode_key: KeyOf::<G>::decode,
                parse_key: KeyOf::<G>::parse,
            }
        }
    }

    /// Validates a key from another node, and returns the encoding that the directory uses.
    pub(super) fn canonical_key(&self, key: &[u8]) -> Option<KeyBytes> {
        (self.decode_key)(key).ok()?.encode().ok()
    }

    /// Returns the display path for a key that may be invalid.
    pub(super) fn path(&self, key: &[u8]) -> ActorPath {
        match (self.decode_key)(key) {
            Ok(key) => key.path(),
            Err(_) => unread_path(&(self.name)().text, key),
        }
    }
}

/// The key of a grain of any kind.
pub(super) trait AnyKey: fmt::Display + Send + Sync {
    fn kind(&self) -> WireName;

    /// Returns the user's key.
    fn value(&self) -> &(dyn Any + Send + Sync);

    fn encode(&self) -> Result<KeyBytes, KeyError>;

    fn to_boxed(&self) -> BoxedKey;

    /// Returns an `ActorRef` of the kind's protocol.
    fn reference(&self, route: Route) -> Box<dyn Any>;
}

impl dyn AnyKey + '_ {
    pub(super) fn path(&self) -> ActorPath {
        grain_path(self.kind(), self)
    }
}

pub(super) struct KeyOf<G: Grain>(pub(super) G::Key);

impl<G: Grain> KeyOf<G> {
    fn decode(bytes: &[u8]) -> Result<BoxedKey, KeyError> {
        Ok(Box::new(Self(KeyBytes::decode(bytes)?)))
    }

    fn parse(text: &str) -> Option<BoxedKey> {
        Some(Box::new(Self(G::Key::parse_key(text)?)))
    }
}

impl<G: Grain> AnyKey for KeyOf<G> {
    fn kind(&self) -> WireName {
        kind_of::<G>()
    }

    fn value(&self) -> &(dyn Any + Send + Sync) {
        &self.0
    }

    fn encode(&self) -> Result<KeyBytes, KeyError> {
        KeyBytes::of(&self.0)
    }

    fn to_boxed(&self) -> BoxedKey {
        Box::new(Self(self.0.clone()))
    }

    fn reference(&self, route: Route) -> Box<dyn Any> {
        let key = Self(self.0.clone());
        Box::new(ActorRef::from_target(Arc::new(GrainTarget { key, route })))
    }
}

impl<G: Grain> fmt::Display for KeyOf<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt_key(f)
    }
}
