//! The kinds of sagas that a node runs, for callers that have no Rust types.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::host::Host;
use super::payload::Payload;
use super::status::Command;
use super::{Saga, SagaExt, SagaStatus, SignalError, SignalType};
use crate::actor::{Ask, WireName};
use crate::grain::{GrainKind, Grains, GrainsBuilder};
use crate::persistence::data::StoredKind;
use crate::system::ActorSystem;

/// Sends a command to the saga with this ID, or only reads its status.
type Control = fn(&ActorSystem, String, Option<Command>) -> Ask<SagaStatus>;

/// Sends a signal with this name to the saga with this ID.
type Signal = fn(&ActorSystem, String, &str, Payload) -> Ask<(), SignalError>;

/// One kind, without its types.
#[derive(Clone, Copy)]
pub(crate) struct ErasedKind {
    pub(super) name: &'static str,
    pub(super) has_status_index: bool,
    pub(crate) control: Control,
    pub(super) stored: fn(&Grains) -> StoredKind,
    signals: &'static [SignalType],
    signal: Signal,
}

impl ErasedKind {
    pub(super) fn of<S: Saga>() -> Self {
        WireName::assign::<Host<S>>(S::NAME);
        Self {
            name: S::NAME,
            has_status_index: S::INDEX_STATUS,
            control: |system, id, command| {
                let host = system.saga::<S>(id).host;
                match command {
                    Some(command) => host.control(command).into_future(),
                    None => host.status().into_future(),
                }
            },
            stored: |grains| grains.stored::<Host<S>>().kind,
            signals: S::SIGNALS,
            signal: |system, id, name, value| {
                let host = system.saga::<S>(id).host;
                host.signal(name.to_owned(), value).into_future()
            },
        }
    }

    #[cfg(feature = "admin")]
    pub(crate) fn signal_names(&self) -> Vec<&'static str> {
        self.signals.iter().map(|signal| signal.name).collect()
    }

    /// Sends a signal that is given as JSON, or returns why it is invalid.
    #[cfg(feature = "admin")]
    pub(crate) fn signal(
        &self,
        system: &ActorSystem,
        id: String,
        name: &str,
        value: &serde_json::Value,
    ) -> Result<Ask<(), SignalError>, String> {
        let Some(signal) = self.signals.iter().find(|signal| signal.name == name) else {
            let known = self.signal_names();
            return Err(format!(
                "{} has no signal {name:?}; its `SIGNALS` are {known:?}",
                self.name
            ));
        };
        let invalid = |reason: String| format!("invalid signal: {reason}");
        let converter = crate::wire::json::Converter::of((signal.wire_type)());
        let encoded = converter.parse(value).map_err(invalid)?;
        let payload = (signal.reencode)(system, &encoded);
        let payload = payload.map_err(|error| invalid(error.to_string()))?;
        Ok((self.signal)(system, id, name, payload))
    }
}

#[derive(Default)]
pub(crate) struct Registry(Mutex<BTreeMap<&'static str, ErasedKind>>);

impl Registry {
    #[cfg(feature = "metrics")]
    pub(crate) fn kinds(system: &ActorSystem) -> BTreeMap<&'static str, ErasedKind> {
        system.extension_or(Self::default).0.lock().clone()
    }
}

impl GrainsBuilder {
    /// Runs sagas of this kind on this node.
    pub fn register_saga<S: Saga>(self) -> Self {
        let registry = self.system().extension_or(Registry::default);
        registry.0.lock().insert(S::NAME, ErasedKind::of::<S>());
        // Its transient fields lose nothing: a running task keeps it busy, and waiters ask again.
        let mut kind = GrainKind::<Host<S>>::default().evictable(true);
        // A short retention must not make the hosts read all sagas without a pause.
        kind.erased.expiry.lifetime =
            S::RETENTION.map(|retention| retention.max(std::time::Duration::from_secs(8)));
        kind.erased.expiry.only_removes_rows = true;
        kind.erased.embedded = Some(super::schema::embedded::<S>());
        kind.erased.add_to_lock = super::schema::add_to_lock::<S>;
        kind.erased.deletion_records =
            Some(|key| match crate::wire::KeyBytes::decode::<String>(key) {
                Ok(id) => super::index::update(S::NAME, &id, false),
                Err(_) => Vec::new(),
            });
        self.register_kind(kind)
    }
}
