//! Fake stores that wrap a memory store.

use std::sync::Arc;
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::store::{StoreFeature, StoreFuture};
use akt_tests::wrapper::{Hooks, Wrapper};

use crate::durable::fixtures::*;

/// Returns a store without transactions and secondary indexes.
pub fn minimal(store: MemoryStore) -> Wrapper {
    Wrapper::new(Arc::new(store), Minimal)
}

struct Minimal;

impl Hooks for Minimal {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        let feature = match operation {
            "commit_transactions" => StoreFeature::Transactions,
            "indexes" | "scan_index" | "begin_build" | "fill_index" | "finish_build"
            | "drop_index" => StoreFeature::SecondaryIndexes,
            _ => return Box::pin(async { Ok(()) }),
        };
        Box::pin(async move { Err(StoreError::unsupported(feature)) })
    }
}

/// Returns a store that loads and writes one entity at a time, each at a fixed cost, so that it has a
/// known capacity.
pub fn throttled(store: MemoryStore, cost: Duration) -> Wrapper {
    let busy = tokio::sync::Mutex::default();
    Wrapper::new(Arc::new(store), Throttle { cost, busy })
}

struct Throttle {
    cost: Duration,
    busy: tokio::sync::Mutex<()>,
}

impl Hooks for Throttle {
    fn before(&self, operation: &'static str, entities: usize) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            if matches!(operation, "load" | "commit") {
                let _busy = self.busy.lock().await;
                let cost = self.cost * u32::try_from(entities).unwrap();
                let _ = tokio::time::timeout(cost, std::future::pending::<()>()).await;
            }
            Ok(())
        })
    }
}

/// Returns a store that has a clock of its own, like a database server.
pub fn with_clock(clock: impl Fn() -> u64 + Send + Sync + 'static) -> Wrapper {
    Wrapper::new(Arc::new(MemoryStore::new()), Clock(clock))
}

struct Clock<F>(F);

impl<F: Fn() -> u64 + Send + Sync + 'static> Hooks for Clock<F> {
    fn server_time<'a>(&'a self, _: &'a dyn Store) -> StoreFuture<'a, Option<u64>> {
        Box::pin(async { Ok(Some(self.0())) })
    }
}
