//! Renews or ends the subscriptions to a grain whose stored data was changed from outside.

use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt;
use tokio::sync::Semaphore;

use super::proto::{Ending, Refresh};
use crate::actor::cell::subscribers::Subscribers;
use crate::base::time;
use crate::dispatch::task;
use crate::grain::service::Service;
use crate::persistence::data::{DataError, StoredEntity, StoredKind};
use crate::remote::Remote;
use crate::wire::{KeyBytes, KindId};

const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// By then, a node that is still unreachable has normally lost its grains.
const REQUEST_PATIENCE: Duration = Duration::from_mins(1);
const PENDING_REQUESTS: usize = 4096;

/// Refreshes the subscriptions that the grain has on this node now.
pub(in crate::grain) fn start(service: &Service, kind: KindId, key: &[u8]) {
    let Some(host) = service.any_host(kind) else {
        return;
    };
    let Some(feeds) = host.live.find(&KeyBytes::unchecked(key)) else {
        return;
    };
    let Some(types) = host.stored_types() else {
        return;
    };
    let system = host.router.system();
    let entity = StoredKind::new(system, types).entity(Bytes::copy_from_slice(key));
    let subscriptions = feeds.list();
    task::spawn_on(system.runtime(), async move {
        let ending = loop {
            match is_deleted(&entity).await {
                Ok(true) => break Ending::Deleted,
                Err(DataError::Store(error)) if error.is_transient() && !feeds.is_retired() => {}
                _ => break Ending::Interrupted,
            }
            time::sleep(RETRY_INTERVAL).await;
        };
        for listed in subscriptions {
            feeds.end(&listed.session, listed.id, ending);
        }
    });
}

/// Asks the store, because the request that discards an activation does not give a reason.
async fn is_deleted(entity: &StoredEntity) -> Result<bool, DataError> {
    if entity.exists().await? {
        return Ok(false);
    }
    let mut calls = Box::pin(entity.calls());
    Ok(calls.try_next().await?.is_none())
}

struct PendingRequests(Arc<Semaphore>);

/// Keeps asking an owner that has not confirmed a discard. Repeating the discard itself could kill a
/// newer activation.
pub(in crate::grain) fn request(remote: &Remote, owner: SocketAddr, kind: KindId, key: &[u8]) {
    let system = remote.system();
    let pending =
        system.extension_or(|| PendingRequests(Arc::new(Semaphore::new(PENDING_REQUESTS))));
    let Ok(permit) = Arc::clone(&pending.0).try_acquire_owned() else {
        return;
    };
    let request = Refresh {
        kind,
        key: Bytes::copy_from_slice(key),
    };
    let remote = remote.clone();
    let retries = async move {
        while !remote.system().is_shutting_down() && remote.request(owner, &request).await.is_err()
        {
            time::sleep(RETRY_INTERVAL).await;
        }
    };
    task::spawn_on(system.runtime(), async move {
        time::within(REQUEST_PATIENCE, retries).await;
        drop(permit);
    });
}

pub(in crate::grain) fn serve(remote: &Remote, service: Weak<Service>) {
    remote.handle(move |_, request: Refresh| {
        if let Some(service) = service.upgrade() {
            start(&service, request.kind, &request.key);
        }
        std::future::ready(())
    });
}
