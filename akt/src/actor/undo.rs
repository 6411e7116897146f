//! Tells what outlives a handler that it was undone, after an abort or a lost claim.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Is set when a step is undone. The default belongs to a step that cannot be undone.
#[derive(Clone, Default)]
pub(crate) struct UndoFlag(Option<Arc<AtomicBool>>);

impl UndoFlag {
    pub(crate) fn settable() -> Self {
        Self(Some(Arc::default()))
    }

    pub(crate) fn set(&self) {
        if let Some(flag) = &self.0 {
            flag.store(true, Ordering::Release);
        }
    }

    pub(crate) fn is_settable(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn is_set(&self) -> bool {
        self.0
            .as_ref()
            .is_some_and(|flag| flag.load(Ordering::Acquire))
    }
}
