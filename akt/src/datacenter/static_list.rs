//! A control plane that needs no server.

use std::future::ready;
use std::time::Duration;

use futures_core::future::BoxFuture;

use crate::datacenter::{ControlPlane, ControlPlaneError, Entry, Record};

/// A fixed list of datacenters. It ignores writes, and its records never expire.
///
/// The table shows the states in the list, but a datacenter that is not active still refuses
/// placements.
#[derive(Debug, Clone)]
pub struct StaticList(Vec<Record>);

impl StaticList {
    /// Creates the list. Each record needs endpoints. It can include the local datacenter.
    pub fn new(records: impl IntoIterator<Item = Record>) -> Self {
        Self(records.into_iter().collect())
    }
}

impl ControlPlane for StaticList {
    fn ttl(&self) -> Duration {
        Duration::MAX
    }

    fn list(&self) -> BoxFuture<'_, Result<Vec<Entry>, ControlPlaneError>> {
        let entries = self.0.iter().map(|record| {
            record.check().map_err(ControlPlaneError::Config)?;
            Ok(Entry::new(&record.name, 1, record.encode()))
        });
        Box::pin(ready(entries.collect()))
    }

    fn put<'a>(
        &'a self,
        _: &'a str,
        _: &'a [u8],
        _: Option<u64>,
    ) -> BoxFuture<'a, Result<bool, ControlPlaneError>> {
        Box::pin(ready(Ok(true)))
    }
}
