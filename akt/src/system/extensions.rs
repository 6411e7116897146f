//! Extensions: system-wide values that are looked up by type.

use std::any::{Any, TypeId};
use std::sync::Arc;

use dashmap::DashMap;

use crate::system::ActorSystem;

/// The extensions of one system: at most one value of each type.
#[derive(Default)]
pub(super) struct Extensions(DashMap<TypeId, Arc<dyn Any + Send + Sync>>);

impl Extensions {
    /// Stores a value and returns the previous value of that type.
    pub(super) fn insert<T: Send + Sync + 'static>(&self, value: Arc<T>) -> Option<Arc<T>> {
        self.0
            .insert(TypeId::of::<T>(), value)
            .and_then(|old| old.downcast().ok())
    }

    pub(super) fn get<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        let value = self.0.get(&TypeId::of::<T>());
        let value = value.map(|entry| Arc::clone(entry.value()))?;
        value.downcast().ok()
    }
}

impl ActorSystem {
    /// Stores a system-wide value and returns the previous value of that type.
    ///
    /// For values that actors need at startup, prefer
    /// [`ActorSystemBuilder::extension`](crate::system::ActorSystemBuilder::extension).
    pub fn insert_extension<T: Send + Sync + 'static>(&self, value: Arc<T>) -> Option<Arc<T>> {
        self.core.extensions.insert(value)
    }

    /// Returns the extension of type `T`, added by the builder or by
    /// [`ActorSystem::insert_extension`]. In an actor, use `ctx.extension::<T>()`.
    #[must_use]
    pub fn extension<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.core.extensions.get()
    }

    /// Returns the extension of type `T`, creating it if necessary. `make` runs under a lock, so it
    /// must be fast and must not call user code.
    pub(crate) fn extension_or<T: Send + Sync + 'static>(
        &self,
        make: impl FnOnce() -> T,
    ) -> Arc<T> {
        let found = {
            let place = self.core.extensions.0.entry(TypeId::of::<T>());
            let value = place.or_insert_with(|| Arc::new(make()));
            Arc::clone(value.value())
        };
        match found.downcast() {
            Ok(value) => value,
            Err(_) => unreachable!("invariant: extensions are keyed by their type"),
        }
    }
}

#[cfg(any(feature = "cluster", feature = "persistence"))]
impl ActorSystem {
    /// Returns the admission control that the grain service and the store share.
    pub(crate) fn admission(&self) -> Arc<crate::actor::admission::Admission> {
        self.extension_or(|| crate::actor::admission::Admission::new(self.runtime().clone()))
    }
}

#[cfg(feature = "cluster")]
impl ActorSystem {
    /// Returns the value through which references find the grain service. Each call by key needs
    /// it, so unlike an extension, it costs no lock or reference count. `T` must always be the same.
    #[inline]
    pub(crate) fn grain_slot<T: Default + Send + Sync + 'static>(&self) -> &T {
        let slot = self.core.grain_slot.get_or_init(|| Box::<T>::default());
        match slot.downcast_ref() {
            Some(value) => value,
            None => unreachable!("invariant: only the grain service uses this slot"),
        }
    }
}
