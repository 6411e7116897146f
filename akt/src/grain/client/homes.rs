//! Detects datacenters whose `home` functions disagree.
//!
//! Functions can only be compared by their results, so a node asks the other datacenters about the
//! keys that it activated last. It keeps asking about a disputed key until they agree.

use std::collections::{BTreeMap, VecDeque};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::Links;
use crate::base::{limits, time};
use crate::cluster::Misconfigurations;
use crate::remote::{Permissions, Request};
use crate::wire::KindId;

/// The number of recent keys that are compared for each kind.
const SAMPLE_KEYS: usize = 64;

#[derive(Default)]
pub(super) struct Samples(Mutex<BTreeMap<KindId, Sample>>);

#[derive(Clone)]
struct Sample {
    kind_name: &'static str,
    keys: VecDeque<Bytes>,
}

#[derive(Serialize, Deserialize)]
struct FindHomes {
    kind: KindId,
    keys: Vec<Bytes>,
}

impl Request for FindHomes {
    const NAME: &'static str = "akt.datacenter.homes";
    const REQUIRES: Permissions = Permissions::CALL;
    /// The home of each key, or `None` if the member does not know it.
    type Response = Vec<Option<String>>;

    /// Keeps the keys off the control lane.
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
        self.remote.handle(move |_, FindHomes { kind, keys }| {
            let home = |key: &Bytes| {
                let links = weak.upgrade()?;
                if links.homes.contains_key(&kind) {
                    links.home(kind, key)
                } else {
                    // A host without a `home` function activates every key.
                    hosted.contains(&kind).then(|| links.local.to_string())
                }
            };
            // A disputed key precedes the sample.
            let homes: Vec<_> = keys.iter().take(SAMPLE_KEYS + 1).map(home).collect();
            ready(homes)
        });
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
        let mut disputed = BTreeMap::<KindId, Bytes>::new();
        loop {
            time::sleep(interval).await;
            let samples = self.samples.0.lock().clone();
            for (kind, sample) in samples {
                let keys = disputed
                    .get(&kind)
                    .into_iter()
                    .chain(&sample.keys)
                    .cloned()
                    .collect();
                let request = FindHomes { kind, keys };
                let Some(homes) = self.find_homes(datacenter, &request).await else {
                    continue;
                };
                let subject = format!("{} in {datacenter}", sample.kind_name);
                disputed.remove(&kind);
                for (key, theirs) in request.keys.into_iter().zip(homes) {
                    if let Some(theirs) = theirs
                        && let Some(ours) = self.home(kind, &key)
                        && ours != theirs
                    {
                        let problem = format!(
                            "datacenters disagree on a grain's home: `{}` says {ours:?}, and \
                             `{datacenter}` says {theirs:?}; use the same `home` function everywhere",
                            self.local
                        );
                        reports.report(&subject, &problem);
                        disputed.insert(kind, key);
                        break;
                    }
                }
                if !disputed.contains_key(&kind) {
                    reports.clear(&subject);
                }
            }
        }
    }

    /// Returns `None` if the datacenter is unreachable or does not serve the request.
    async fn find_homes(
        &self,
        datacenter: &str,
        request: &FindHomes,
    ) -> Option<Vec<Option<String>>> {
        let host = self
            .others
            .get(datacenter)?
            .route(request.kind, request.keys.first()?)?;
        let response = self.remote.request(host, request);
        time::within(limits::DATACENTER_TIMEOUT, response)
            .await?
            .ok()
    }
}
