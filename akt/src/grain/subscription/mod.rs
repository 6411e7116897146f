//! Decides how long a grain's `ctx.this()` stays in a topic or a group router.
//!
//! A subscription outlives passivation, eviction and failures. It ends when the program stops the
//! grain, or when the grain moves to another node.

pub(super) mod moved;

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::SetOnce;

use crate::actor::StopReason;
use crate::grain::directory::host::Host;
use crate::grain::directory::residents::Check;
use crate::wire::KeyBytes;

/// The grains of one kind that have subscribed on this node.
#[derive(Default)]
pub(super) struct Subscriptions(Mutex<HashMap<KeyBytes, Weak<Subscription>>>);

/// Shared by all topics and routers that hold the grain.
struct Subscription {
    host: Arc<Host>,
    key: KeyBytes,
    /// The ID of the activation that subscribed first. Later ones share it, so that subscribing again
    /// has no effect. After a stop, a new ID keeps a new subscription apart from the one that is ending.
    uid: u64,
    ended: SetOnce<StopReason>,
}

impl Subscriptions {
    fn find(&self, key: &KeyBytes) -> Option<Arc<Subscription>> {
        let found = self.0.lock().get(key)?.upgrade();
        found.filter(|subscription| !subscription.ended.initialized())
    }

    /// Returns the ID under which the grain is subscribed.
    pub(super) fn uid(&self, key: &KeyBytes) -> Option<u64> {
        Some(self.find(key)?.uid)
    }

    /// Ends the grain's subscriptions, if it has any.
    pub(super) fn end(&self, key: &KeyBytes, reason: StopReason) {
        if let Some(subscription) = self.find(key) {
            let _ = subscription.ended.set(reason);
            if subscription.host.is_durable() {
                let key = bytes::Bytes::copy_from_slice(key.as_slice());
                (subscription.host.residents).check_later(key, Check::Unsubscribed);
            }
        }
    }
}

/// Records that activation `uid` subscribes. The future completes when the subscription ends.
pub(super) fn subscribe(
    host: Arc<Host>,
    key: &KeyBytes,
    uid: u64,
) -> impl Future<Output = StopReason> + Send + use<> {
    outlast_crash(&host, key);
    let mut table = host.subscriptions.0.lock();
    // Dropping a subscription locks the table, so `known` must outlive the guard.
    let known = table.get(key).and_then(Weak::upgrade);
    let subscription = match &known {
        Some(known) if !known.ended.initialized() => Arc::clone(known),
        _ => Arc::new(Subscription {
            host: Arc::clone(&host),
            key: key.clone(),
            uid,
            ended: SetOnce::new(),
        }),
    };
    table.insert(key.clone(), Arc::downgrade(&subscription));
    drop(table);
    drop(known);
    async move { subscription.wait().await }
}

/// Arranges that the next owner activates the grain if this node is lost, or else reports that it will not.
fn outlast_crash(host: &Host, key: &KeyBytes) {
    #[cfg(feature = "persistence")]
    if host.is_durable() {
        return super::durable::residents::note_subscription(host, key.as_slice());
    }
    if host.kept().is_none()
        && !host.is_singleton(key)
        && host.router.remote().is_some()
        && (host.router.system()).is_first_warning("subscriber that is not kept", host.name())
    {
        tracing::warn!(
            kind = host.name(),
            "a subscribed grain stops listening if its node crashes; make the kind durable, or keep the grain alive"
        );
    }
}

impl Subscription {
    async fn wait(&self) -> StopReason {
        let key = self.key.as_slice();
        tokio::select! {
            biased;
            reason = self.ended.wait() => *reason,
            owner = moved::new_owner(&self.host, key) => {
                // Each topic has a waiter, and only the first of them sends the request.
                if self.ended.set(StopReason::Stopped).is_ok() {
                    moved::activate_on(owner, &self.host, key);
                }
                StopReason::Stopped
            }
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut table = self.host.subscriptions.0.lock();
        // A newer subscription may have taken the place.
        let row = table.get(&self.key);
        if row.is_some_and(|row| row.strong_count() == 0) {
            table.remove(&self.key);
        }
    }
}
