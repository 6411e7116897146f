//! Detects datacenters whose `home` functions disagree.
//!
//! Functions can only be compared by their results, so a node asks the other datacenters whether they
//! have activated any of the grains that it activated last. It sends hashes, because a key may be
//! personal data that must stay in its home. It keeps asking about a disputed grain until they agree.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::Links;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::Misconfigurations;
use crate::remote::{Permissions, Request};
use crate::wire::KindId;

/// The number of recent keys that are compared for each kind.
const SAMPLE_KEYS: usize = 1024;

#[derive(Default)]
pub(super) struct Samples(Mutex<BTreeMap<KindId, Sample>>);

#[derive(Clone)]
struct Sample {
    kind_name: &'static str,
    keys: VecDeque<Bytes>,
}

#[derive(Serialize, Deserialize)]
struct FindShared {
    kind: KindId,
    hashes: BTreeSet<u64>,
}

impl Request for FindShared {
    const NAME: &'static str = "akt.datacenter.homes";
    const REQUIRES: Permissions = Permissions::CALL;
    /// The hash of a grain whose home the member takes to be its own datacenter.
    type Response = Option<u64>;

    /// Keeps the hashes off the control lane.
    fn key(&self) -> u64 {
        1
    }
}

impl Links {
    pub(in crate::grain) fn sample_home(&self, kind: KindId, kind_name: &'static str, key: &[u8]) {
        if !self.homes.contains_key(&kind) {
            return;
        }
        let key = Bytes::copy_from_slice(key);
        let mut samples = self.samples.0.lock();
        let sample = samples.entry(kind).or_insert_with(|| Sample {
            kind_name,
            keys: VecDeque::new(),
        });
        sample.keys.truncate(SAMPLE_KEYS - 1);
        sample.keys.push_front(key);
    }

    pub(in crate::grain) fn serve_homes(self: &Arc<Self>, hosted: Vec<KindId>) {
        let weak = Arc::downgrade(self);
        self.remote.handle(move |_, FindShared { kind, hashes }| {
            ready(weak.upgrade().and_then(|links| {
                if links.homes.contains_key(&kind) {
                    return links.find_shared(kind, &hashes);
                }
                // A host without a `home` function activates every key.
                hashes.first().copied().filter(|_| hosted.contains(&kind))
            }))
        });
    }

    fn find_shared(&self, kind: KindId, hashes: &BTreeSet<u64>) -> Option<u64> {
        let Sample { kind_name, keys } = self.samples.0.lock().get(&kind)?.clone();
        let is_local = |key: &[u8]| {
            self.home(kind, key)
                .is_some_and(|home| *home == *self.local)
        };
        let key = keys
            .iter()
            .find(|key| hashes.contains(&xxh3_64(key)) && is_local(key))?;
        // It must still be in the sample when the other side asks again.
        self.sample_home(kind, kind_name, key);
        Some(xxh3_64(key))
    }

    /// Keeps comparing homes with the datacenters that may call this one's grains.
    pub(crate) async fn compare_homes(&self, interval: Duration, reports: &Misconfigurations) {
        let Some(boundary) = self.remote.boundary() else {
            return;
        };
        let mut comparisons = Vec::new();
        for trust in &boundary.trusted {
            if trust.permissions.contains(Permissions::CALL) {
                comparisons.push(self.compare_with(&trust.datacenter, interval, reports));
            }
        }
        join_all(comparisons).await;
    }

    async fn compare_with(
        &self,
        datacenter: &str,
        interval: Duration,
        reports: &Misconfigurations,
    ) {
        loop {
            time::sleep(interval).await;
            let samples = self.samples.0.lock().clone();
            for (kind, sample) in samples {
                let subject = format!("{} in {datacenter}", sample.kind_name);
                match self.is_disputed(datacenter, kind, &sample).await {
                    Some(true) => {
                        let problem = format!(
                            "datacenters disagree on a grain's home: both `{}` and `{datacenter}` \
                             activate it; use the same `home` function everywhere",
                            self.local
                        );
                        reports.report(&subject, &problem);
                    }
                    Some(false) => reports.clear(&subject),
                    None => {}
                }
            }
        }
    }

    /// Returns `None` if the datacenter is unreachable or does not serve the request.
    async fn is_disputed(&self, datacenter: &str, kind: KindId, sample: &Sample) -> Option<bool> {
        let other = self.others.get(datacenter)?;
        let mut by_host = BTreeMap::<_, BTreeSet<u64>>::new();
        for key in &sample.keys {
            by_host
                .entry(other.route(kind, key)?)
                .or_default()
                .insert(xxh3_64(key));
        }
        for (host, hashes) in by_host {
            let request = FindShared { kind, hashes };
            let response = self.remote.request(host, &request);
            let shared = time::within(limits::DATACENTER_TIMEOUT, response)
                .await?
                .ok()?;
            if shared.is_some_and(|hash| self.find_shared(kind, &[hash].into()).is_some()) {
                return Some(true);
            }
        }
        Some(false)
    }
}
