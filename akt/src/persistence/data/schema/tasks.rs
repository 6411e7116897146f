//! The task types of each kind, which are part of its schema.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::persistence::data::StoredKind;
use crate::system::ActorSystem;
use crate::wire::{NamedError, NamedReader, Wire, WireType, fingerprint};

/// The type of a task's input and checkpoints.
#[derive(Clone, Copy)]
pub(crate) struct TaskType {
    pub(super) fingerprint: u64,
    pub(super) wire_type: WireType,
    pub(super) read: fn(&mut NamedReader<'_>) -> Result<(), NamedError>,
}

/// The task types of one kind, by `NAME`.
pub(super) type TaskTypes = BTreeMap<&'static str, TaskType>;

/// A system extension with the task types of each kind.
#[derive(Default)]
struct Registered(Mutex<BTreeMap<&'static str, TaskTypes>>);

impl TaskType {
    pub(crate) fn of<T: Wire>() -> Self {
        Self {
            fingerprint: fingerprint::<T>(),
            wire_type: WireType::of::<T>(),
            read: T::check_named,
        }
    }

    /// Adds the type to the schema of the kind `owner`.
    pub(crate) fn register(self, system: &ActorSystem, owner: &'static str, name: &'static str) {
        let registered = system.extension_or(Registered::default);
        let mut kinds = registered.0.lock();
        kinds.entry(owner).or_default().insert(name, self);
    }
}

impl StoredKind {
    pub(crate) fn task_types(&self) -> TaskTypes {
        let registered = self.system.extension_or(Registered::default);
        let kinds = registered.0.lock();
        kinds.get(self.types.name()).cloned().unwrap_or_default()
    }
}
