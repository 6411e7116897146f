//! Keeps a grain active while a stream that it has created is open.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::Mutex;

use crate::actor::cell::current;
use crate::actor::cell::services::Owner;

/// Held by each end of a stream. The first to be dropped closes it.
pub(super) struct OpenStream(Arc<Mutex<Option<Arc<dyn Owner>>>>);

impl OpenStream {
    /// Returns the two ends, if a grain is running on this thread.
    pub(super) fn pair() -> Option<(Self, Self)> {
        let owner = Arc::clone(current::actor()?.base().owner()?);
        owner.open_streams().fetch_add(1, Ordering::Relaxed);
        let shared = Arc::new(Mutex::new(Some(owner)));
        Some((Self(Arc::clone(&shared)), Self(shared)))
    }
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        if let Some(owner) = self.0.lock().take() {
            owner.open_streams().fetch_sub(1, Ordering::Relaxed);
        }
    }
}
