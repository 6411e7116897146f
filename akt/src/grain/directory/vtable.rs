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
use crate::base::limits::GRAIN_IDLE;
use crate::grain::routing::protocol::HostedProtocols;
use crate::grain::routing::route::Route;
use crate::grain::routing::target::GrainTarget;
use crate::grain::spec::{Grain, grain_path, kind_of};
use crate::remote::unread_path;
use crate::wire::{GrainKey, KeyBytes, KeyError, MethodId};

pub(in crate::grain) type BoxedKey = Box<dyn AnyKey>;

/// The types with which a program calls a kind: those of the grain, or of a protocol that names it.
pub(in crate::grain) trait Callee: 'static {
    type Key: GrainKey;
    type Messages: WireProtocol + Send;
    const IS_DURABLE: bool;

    fn kind() -> WireName;

    fn vtable() -> &'static KindVTable;
}

impl<G: Grain> Callee for G {
    type Key = <G as Grain>::Key;
    type Messages = G::Protocol;
    const IS_DURABLE: bool = G::DURABILITY.is_some();

    fn kind() -> WireName {
        kind_of::<G>()
    }

    fn vtable() -> &'static KindVTable {
        KindVTable::of::<G>()
    }
}

/// What a node must know of a kind to call it. A host also has its
/// [`Registration`](crate::grain::kind::Registration).
pub(in crate::grain) struct KindVTable {
    pub(in crate::grain) type_id: TypeId,
    pub(in crate::grain) name: fn() -> WireName,
    pub(in crate::grain) is_durable: bool,
    pub(in crate::grain) has_call_hook: bool,
    pub(in crate::grain) has_start_hook: bool,
    pub(in crate::grain) checks_caller: bool,
    pub(in crate::grain) idle_timeout: Duration,
    pub(in crate::grain) methods: fn() -> Vec<MethodInfo>,
    pub(in crate::grain) method_name: fn(MethodId) -> Option<&'static str>,
    pub(in crate::grain) private: &'static [PrivateMethod],
    pub(in crate::grain) decode_key: fn(&[u8]) -> Result<BoxedKey, KeyError>,
    /// Refuses a key from outside that its type refuses or would normalize.
    pub(in crate::grain) check_key: fn(&[u8]) -> Result<(), String>,
    pub(in crate::grain) parse_key: fn(&str) -> Option<BoxedKey>,
    /// `None` if the grain implements no protocol.
    pub(in crate::grain) protocols: Option<HostedProtocols>,
}

impl KindVTable {
    pub(in crate::grain) fn of<G: Grain>() -> &'static Self {
        &const {
            Self {
                has_call_hook: G::HAS_CALL,
                has_start_hook: G::HAS_START || G::HAS_STARTED,
                idle_timeout: G::IDLE_TIMEOUT,
                protocols: HostedProtocols::of::<G>(),
                ..Self::of_callee::<G>()
            }
        }
    }

    /// Leaves the constants that only a host reads at their defaults.
    pub(in crate::grain) const fn of_callee<C: Callee>() -> Self {
        Self {
            type_id: TypeId::of::<C>(),
            name: C::kind,
            is_durable: C::IS_DURABLE,
            has_call_hook: false,
            has_start_hook: false,
            checks_caller: <C::Messages as crate::actor::Protocol>::CHECKS_CALLER,
            idle_timeout: GRAIN_IDLE,
            methods: <C::Messages as WireProtocol>::methods,
            method_name: method_name::<C::Messages>,
            private: C::Messages::PRIVATE,
            decode_key: KeyOf::<C>::decode,
            check_key: KeyOf::<C>::check,
            parse_key: KeyOf::<C>::parse,
            protocols: None,
        }
    }

    /// Validates a key from another node, and returns the encoding that the directory uses.
    pub(in crate::grain) fn canonical_key(&self, key: &[u8]) -> Option<KeyBytes> {
        (self.decode_key)(key).ok()?.encode().ok()
    }

    /// Returns the display path for a key that may be invalid.
    pub(in crate::grain) fn path(&self, key: &[u8]) -> ActorPath {
        match (self.decode_key)(key) {
            Ok(key) => key.path(),
            Err(_) => unread_path(&(self.name)().text, key),
        }
    }
}

/// The key of a grain of any kind.
pub(in crate::grain) trait AnyKey: fmt::Display + Send + Sync {
    fn kind(&self) -> WireName;

    /// Returns the user's key.
    fn value(&self) -> &(dyn Any + Send + Sync);

    fn encode(&self) -> Result<KeyBytes, KeyError>;

    fn to_boxed(&self) -> BoxedKey;

    /// Returns an `ActorRef` of the kind's protocol.
    fn reference(&self, route: Route) -> Box<dyn Any>;
}

impl dyn AnyKey + '_ {
    pub(in crate::grain) fn path(&self) -> ActorPath {
        grain_path(self.kind(), self)
    }
}

pub(in crate::grain) struct KeyOf<G: Callee>(pub(in crate::grain) G::Key);

impl<G: Callee> KeyOf<G> {
    fn decode(bytes: &[u8]) -> Result<BoxedKey, KeyError> {
        Ok(Box::new(Self(KeyBytes::decode(bytes)?)))
    }

    fn check(bytes: &[u8]) -> Result<(), String> {
        // Bytes that are no key at all are refused where the grain is looked up.
        let Ok(sent) = KeyBytes::decode::<G::Key>(bytes) else {
            return Ok(());
        };
        let mut admitted = sent.clone();
        admitted.admit_key()?;
        if admitted != sent {
            return Err(crate::wire::NOT_NORMAL.to_owned());
        }
        Ok(())
    }

    fn parse(text: &str) -> Option<BoxedKey> {
        Some(Box::new(Self(G::Key::parse_key(text)?)))
    }
}

impl<G: Callee> AnyKey for KeyOf<G> {
    fn kind(&self) -> WireName {
        G::kind()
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

impl<G: Callee> fmt::Display for KeyOf<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt_key(f)
    }
}
