//! A control plane for datacenters that run in one process.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_core::future::BoxFuture;
use parking_lot::Mutex;

use crate::base::time::{self, Instant};
use crate::datacenter::{ControlPlane, ControlPlaneError, Entry};

/// A control plane in this process, for tests and examples. Clones share their records.
#[derive(Debug, Clone)]
pub struct InMemory {
    ttl: Duration,
    stored: Arc<Mutex<Stored>>,
}

#[derive(Debug, Default)]
struct Stored {
    version: u64,
    /// Each with the time of its last write.
    entries: BTreeMap<String, (Entry, Instant)>,
}

impl InMemory {
    /// Creates an empty control plane whose records expire after `ttl`.
    pub fn new(ttl: Duration) -> Self {
        Self {
            ttl,
            stored: Arc::default(),
        }
    }

    fn with<R>(&self, access: impl FnOnce(&mut Stored) -> R) -> Result<R, ControlPlaneError> {
        let mut stored = self.stored.lock();
        stored
            .entries
            .retain(|_, (_, written)| written.elapsed() < self.ttl);
        Ok(access(&mut stored))
    }
}

impl ControlPlane for InMemory {
    fn ttl(&self) -> Duration {
        self.ttl
    }

    fn list(&self) -> BoxFuture<'_, Result<Vec<Entry>, ControlPlaneError>> {
        Box::pin(async {
            self.with(|stored| {
                stored
                    .entries
                    .values()
                    .map(|(entry, _)| entry.clone())
                    .collect()
            })
        })
    }

    fn put<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        expected: Option<u64>,
    ) -> BoxFuture<'a, Result<bool, ControlPlaneError>> {
        Box::pin(async move {
            self.with(|stored| {
                let is_expected =
                    stored.entries.get(name).map(|(entry, _)| entry.version) == expected;
                if is_expected {
                    stored.version += 1;
                    let entry = Entry::new(name, stored.version, value);
                    stored.entries.insert(name.to_owned(), (entry, time::now()));
                }
                is_expected
            })
        })
    }
}
