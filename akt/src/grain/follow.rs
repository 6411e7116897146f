//! Activates a subscribed grain on its next owner, so that its start hook can subscribe there.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::grain::host::AnyHost;
use crate::grain::service::Service;
use crate::remote::{Remote, Request};
use crate::wire::KeyBytes;

/// Activates a grain without calling it. Versions up to 0.1.1 refuse it.
#[derive(Serialize, Deserialize)]
struct Activate {
    kind: u64,
    key: Bytes,
}

impl Request for Activate {
    const NAME: &'static str = "akt.grain.activate";
    type Response = ();
}

pub(super) fn serve(remote: &Remote, service: Weak<Service>) {
    remote.handle(move |_, Activate { kind, key }| {
        if let Some(host) = service.upgrade().and_then(|service| service.any_host(kind)) {
            host.start(&key);
        }
        std::future::ready(())
    });
}

/// Waits until another node owns the grain and it has no entry here. Then asks that node, at most
/// once, to activate it.
pub(super) async fn follow(host: Arc<dyn AnyHost>, key: KeyBytes) {
    let router = host.router();
    let coordinator = &router.coordinator;
    let kind = host.kind_id();
    let key = key.as_slice();
    loop {
        let epoch = coordinator.view().epoch;
        let owner = router.owner(kind, key);
        let Some(owner) = owner.filter(|owner| *owner != coordinator.me) else {
            coordinator.changed(epoch).await;
            continue;
        };
        if let Some(entry) = host.entry(key) {
            coordinator.during(epoch, entry.removed()).await;
            continue;
        }
        if let Some(remote) = router.remote() {
            let key = Bytes::copy_from_slice(key);
            drop(remote.request(owner.addr, &Activate { kind, key }));
        }
        return;
    }
}
