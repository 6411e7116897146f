//! Decides how long a grain's `ctx.this()` stays in a topic or a group router.
//!
//! A subscription outlives passivation, eviction and failures. It ends when the program stops the
//! grain, or when the grain moves to another node.
//!
//! After a move or a crash, the next owner activates the grain, so that its start hook can subscribe there. It knows of a
//! durable grain from a record in the store, and of any other from its [copy](copies) of the subscribers' keys.

pub(super) mod copies;
pub(super) mod moved;

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::SetOnce;

use self::copies::Copies;
use crate::actor::StopReason;
use crate::actor::cell::setup;
use crate::grain::directory::host::Host;
use crate::grain::directory::residents::Check;
use crate::wire::KeyBytes;

/// What a kind has declared about the subscriptions of `ctx.this()`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Subscribing {
    /// Only a start hook subscribes, so the next activation does so too.
    InStartHook,
    /// Any code subscribes, and a start hook makes those subscriptions again.
    AgainOnStart,
    /// They end with the activation.
    Transient,
}

/// The grains of one kind that have subscribed on this node.
#[derive(Default)]
pub(super) struct Subscriptions {
    table: Mutex<HashMap<KeyBytes, Weak<Subscription>>>,
    copies: Copies,
}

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
        let found = self.table.lock().get(key)?.upgrade();
        found.filter(|subscription| !subscription.ended.initialized())
    }

    /// Returns the ID under which the grain is subscribed.
    pub(super) fn uid(&self, key: &KeyBytes) -> Option<u64> {
        Some(self.find(key)?.uid)
    }

    pub(super) fn contains(&self, key: &[u8]) -> bool {
        self.find(&KeyBytes::unchecked(key)).is_some()
    }

    /// Ends the grain's subscriptions, if it has any.
    pub(super) fn end(&self, key: &KeyBytes, reason: StopReason) {
        if let Some(subscription) = self.find(key) {
            let _ = subscription.ended.set(reason);
            forget(&subscription.host, key.as_slice());
        }
    }
}

/// Records that activation `uid` subscribes. The future completes when the subscription ends.
pub(super) fn subscribe(
    host: Arc<Host>,
    key: &KeyBytes,
    uid: u64,
) -> impl Future<Output = StopReason> + Send + use<> {
    let is_new = !host.subscriptions.contains(key.as_slice());
    let mut table = host.subscriptions.table.lock();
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
    outlast_crash(&host, key.as_slice(), is_new);
    async move { subscription.wait().await }
}

/// Returns `true` if a crash would end a subscription that is made now for activation `uid`, and nothing is known to
/// make it again.
pub(super) fn cannot_subscribe_again(host: &Host, uid: u64) -> bool {
    // Without a cluster or a store, the grain itself ends with the process.
    if !host.is_durable() && host.router.remote().is_none() {
        return false;
    }
    match host.kind.as_ref().map(|kind| kind.subscribing) {
        Some(Subscribing::InStartHook) => !setup::is_actor_starting(uid),
        Some(Subscribing::AgainOnStart) => !host.vtable.has_start_hook,
        Some(Subscribing::Transient) | None => false,
    }
}

/// Arranges that the next owner activates the grain if this node is lost.
fn outlast_crash(host: &Host, key: &[u8], is_new: bool) {
    if !host.vtable.has_start_hook {
        return;
    }
    #[cfg(feature = "persistence")]
    if host.is_durable() && super::durable::residents::note_subscription(host, key) {
        return;
    }
    let copies = &host.subscriptions.copies;
    if host.router.remote().is_some() && (is_new || !copies.contains(key)) {
        copies.add(key);
    }
}

/// Undoes [`outlast_crash`] for a subscription that has ended.
fn forget(host: &Host, key: &[u8]) {
    let router = &host.router;
    // A grain that stops with its node listens again on its next one.
    if router.coordinator.cluster.is_leaving() || router.system().is_shutting_down() {
        return;
    }
    let copies = &host.subscriptions.copies;
    if copies.contains(key) && is_own(host, key) {
        copies.remove(key);
    }
    if host.is_durable() {
        (host.residents).check_later(Bytes::copy_from_slice(key), Check::Unsubscribed);
    }
}

fn is_own(host: &Host, key: &[u8]) -> bool {
    let router = &host.router;
    router.owner(host.kind_id(), key) == Some(router.coordinator.me)
}

/// Follows the start of a grain that was subscribed on another node. Reports it if it is not subscribed here.
pub(super) fn confirm(host: &Host, key: &[u8]) {
    if host.subscriptions.contains(key) {
        return;
    }
    forget(host, key);
    let grain = host.vtable.path(key);
    let system = host.router.system();
    if let Some(line) = system.line_for_failure("lost subscription", host.name(), grain.as_str()) {
        tracing::error!(
            ?grain,
            omitted = line.omitted,
            "a subscribed grain did not subscribe again after a move or a crash; subscribe in its start hook, or \
             register its kind with `transient_subscriptions`"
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
        let mut table = self.host.subscriptions.table.lock();
        // A newer subscription may have taken the place.
        let row = table.get(&self.key);
        if row.is_none_or(|row| row.strong_count() > 0) {
            return;
        }
        table.remove(&self.key);
        drop(table);
        // A start hook that a full topic refuses must be tried again.
        if !self.ended.initialized() && !setup::is_starting() {
            forget(&self.host, self.key.as_slice());
            // The grain may have subscribed again on another thread.
            if self.host.subscriptions.contains(self.key.as_slice()) {
                outlast_crash(&self.host, self.key.as_slice(), true);
            }
        }
    }
}
