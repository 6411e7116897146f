//! The registry of wire names, which ensures that each name identifies one type.

use std::collections::BTreeMap;

use parking_lot::RwLock;

use crate::actor::Declared;

/// Keyed by wire ID, so that ID collisions between names are also detected. Grows by one entry per
/// type and never shrinks.
#[derive(Default)]
pub(super) struct WireNames(RwLock<BTreeMap<u64, Declared>>);

impl WireNames {
    /// Registers a wire name for a type. Idempotent.
    ///
    /// # Errors
    /// Returns the name of the conflicting type.
    pub(super) fn declare(&self, newcomer: Declared) -> Result<(), &'static str> {
        let id = newcomer.name.id;
        let known = self.0.read().get(&id).copied();
        let holder = known.unwrap_or_else(|| *self.0.write().entry(id).or_insert(newcomer));
        if holder.messages == newcomer.messages {
            Ok(())
        } else {
            Err(holder.ty)
        }
    }
}
