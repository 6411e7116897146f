//! Decides when a host compares a complete index with the values that the running code computes.
//!
//! The name of an index does not cover the functions that its method calls, migrations, event hooks or
//! the clock. Each host compares a sample when it starts. The first host compares all grains after the
//! hosts have changed, and daily, so a full pass always follows the last write of a deploy's old code.
//! Any host does so earlier if one of its activations finds an outdated entry.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::HostedIndex;
use crate::actor::StoreError;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::data::index_comparison::{IndexComparison, Verdict};

/// The pause after each page, which limits the load on the store.
const PAGE_PAUSE: Duration = Duration::from_millis(25);

/// How long a full pass waits, so that one covers several restarts of a deploy.
const PASS_DELAY: Duration = Duration::from_mins(5);

/// The time between full passes while the hosts do not change.
const PASS_INTERVAL: Duration = Duration::from_hours(24);

/// The time between a mismatch and its pass. If a write corrects the only outdated entry meanwhile,
/// the index needs no rebuild.
const MISMATCH_DELAY: Duration = Duration::from_secs(1);

const RETRY_DELAY: Duration = Duration::from_secs(10);

/// Runs the full passes over one index, whenever this node is its first host.
pub(super) async fn run(service: Arc<Service>, index: Arc<HostedIndex>) {
    if index.verified().await.is_err() {
        return;
    }
    let coordinator = service.coordinator();
    let mut verified_in = None;
    loop {
        time::sleep(PASS_DELAY).await;
        let epoch = coordinator.view().epoch;
        if coordinator.announcers(index.marker).first() == Some(&coordinator.me) {
            let has_new_hosts = verified_in != Some(epoch);
            match Box::pin(index.verify_all(has_new_hosts)).await {
                Ok(true) => verified_in = Some(epoch),
                Ok(false) => continue,
                Err(error) if error.is_transient() => continue,
                Err(error) => {
                    tracing::warn!(kind = &*index.id.kind, index = index.spec.name, error = %Sanitized(&error), "failed to verify an index");
                }
            }
        }
        time::within(PASS_INTERVAL, coordinator.changed(epoch)).await;
    }
}

/// Runs a full pass when an activation finds an outdated entry. It does so once for each set of hosts, so
/// that hosts with different code do not keep rebuilding the index.
pub(super) async fn run_after_mismatch(service: Arc<Service>, index: Arc<HostedIndex>) {
    let coordinator = service.coordinator();
    loop {
        let epoch = coordinator.view().epoch;
        index.entry_checks.restart();
        let pass = async {
            loop {
                index.entry_checks.mismatch().await;
                time::sleep(MISMATCH_DELAY).await;
                // The regular pass reports an error that persists.
                if matches!(Box::pin(index.verify_all(true)).await, Ok(true)) {
                    break;
                }
            }
        };
        coordinator.during(epoch, pass).await;
        coordinator.changed(epoch).await;
    }
}

impl HostedIndex {
    pub(super) async fn verify_sample(&self) -> Result<(), StoreError> {
        let mut comparison = IndexComparison::new(&self.kind, self.spec);
        if let Verdict::Outdated(key) = comparison.sample().await? {
            return self.rebuild_outdated(key).await;
        }
        Ok(())
    }

    /// Returns `false` if the index is incomplete, and so cannot be compared yet.
    async fn verify_all(&self, has_new_hosts: bool) -> Result<bool, StoreError> {
        let key = match self.compare_all().await? {
            Verdict::Outdated(key) => key,
            Verdict::Matches => return Ok(true),
            Verdict::Incomplete => return Ok(false),
        };
        if has_new_hosts {
            self.rebuild_outdated(key).await?;
        } else {
            // The code is the same, so a rebuild would interrupt queries every day without curing this.
            let entity = self.kind.entity(key).path();
            tracing::error!(
                entity,
                index = self.spec.name,
                "an indexed value has changed without a write; if its default is clock-based, write each grain to store it"
            );
        }
        Ok(true)
    }

    async fn rebuild_outdated(&self, key: Bytes) -> Result<(), StoreError> {
        let entity = self.kind.entity(key).path();
        tracing::error!(
            entity,
            index = self.spec.name,
            "an index does not match the code, and is rebuilt; set a new `version` in `#[index]`, or write each grain if a default is clock-based"
        );
        let result = self.begin_build().await;
        // A write that failed may still have taken effect.
        self.wanted.notify_one();
        result
    }

    async fn compare_all(&self) -> Result<Verdict, StoreError> {
        let mut comparison = IndexComparison::new(&self.kind, self.spec);
        let verdict = loop {
            match comparison.step().await {
                Ok(Some(verdict)) => break verdict,
                Ok(None) => {}
                // Starting over could keep the pass over a large kind from ever ending.
                Err(error) if error.is_transient() => time::sleep(RETRY_DELAY).await,
                Err(error) => return Err(error),
            }
            time::sleep(PAGE_PAUSE).await;
        };
        // The entries are right, and a rebuild would only refuse the claims of all other grains.
        for problem in &comparison.duplicates {
            tracing::error!(kind = &*self.id.kind, index = self.spec.name, problem = %Sanitized(problem), "grains share a unique value; change or clear one of them");
        }
        Ok(verdict)
    }
}
