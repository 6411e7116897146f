//! Finds the entries that another version of an element or key type has written.
//!
//! A path contains serialized set elements and map keys, so it changes when their type gains or
//! loses a field. Stored paths stay as they are, because nodes of both versions may be running.
//! Instead, each state caches an *alias* for every entry that this node would write under another
//! path. Each entry is checked once, so an update still does not depend on the size of the value.

use std::any::TypeId;
use std::sync::{Arc, Mutex, PoisonError};

use xxhash_rust::xxh3::xxh3_64;

use crate::crdt::proto::dots::Dot;
use crate::crdt::proto::state::{Entry, State};

#[derive(Debug, Clone)]
pub(crate) struct Aliases {
    /// The Rust type whose paths the aliases have.
    rust_type: TypeId,
    /// Copies of entries, with the same dots. The context has the dots that were checked.
    pub(super) entries: State,
}

/// A state's aliases. They are not part of its content.
#[derive(Debug, Default)]
pub(super) struct AliasCache(Mutex<Option<Arc<Aliases>>>);

impl AliasCache {
    pub(super) const fn new() -> Self {
        Self(Mutex::new(None))
    }

    fn get_mut(&mut self) -> &mut Option<Arc<Aliases>> {
        self.0.get_mut().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn removed(&mut self, dot: Dot) {
        if let Some(aliases) = self.get_mut() {
            Arc::make_mut(aliases).entries.remove(dot);
        }
    }

    /// Pruning replaces an entry under its own dot, which would not be checked again.
    pub(super) fn inserted(&mut self, dot: Dot) {
        self.get_mut()
            .take_if(|aliases| aliases.entries.context.contains(dot));
    }
}

impl Clone for AliasCache {
    fn clone(&self) -> Self {
        Self::new()
    }
}

impl PartialEq for AliasCache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for AliasCache {}

impl State {
    /// Returns the aliases, if there are any. `own_path` gives the path that `rust_type` would use.
    pub(crate) fn aliases(
        &self,
        rust_type: TypeId,
        own_path: &dyn Fn(&[u8]) -> Option<Vec<u8>>,
    ) -> Option<Arc<Aliases>> {
        if self.size() == 0 {
            return None;
        }
        // After a panic in a user's decoder, the same entries are checked again.
        let mut cache = self
            .alias_cache
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        cache.take_if(|aliases| aliases.rust_type != rust_type);
        let shared = cache.get_or_insert_with(|| {
            let entries = Self::default();
            Arc::new(Aliases { rust_type, entries })
        });
        let aliases = &mut Arc::make_mut(shared).entries;
        for unchecked in self.context.without(&aliases.context) {
            for entry in self.between(unchecked.clone()) {
                if let Some(mut path) = own_path(&entry.path).filter(|path| **path != *entry.path) {
                    // The suffix keeps stored paths apart, because each has its own counter totals.
                    path.extend(xxh3_64(&entry.path).to_le_bytes());
                    aliases.insert(Arc::new(Entry {
                        path: path.into(),
                        dot: entry.dot,
                        payload: entry.payload.clone(),
                    }));
                }
            }
            aliases.context.insert(unchecked);
        }
        (aliases.size() > 0).then(|| Arc::clone(shared))
    }
}
