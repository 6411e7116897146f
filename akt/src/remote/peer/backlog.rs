//! The receiver's side of per-actor flow control: accounts for a peer's unhandled calls.
//!
//! A call that overflows a bounded mailbox is charged to its actor's account and pauses the sender.
//! Other calls are sampled, which bounds unbounded mailboxes at almost no cost per call.
//!
//! Pause and resume frames use the control lane, so a full mailbox does not block its own lane.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::actor::{InboundCall, WhenFull};
use crate::dispatch::task;
use crate::remote::peer::Peer;
use crate::remote::proto::association::CONTROL_LANE;
use crate::remote::proto::frame::{Header, Kind};
use crate::remote::proto::lane::Outgoing;

/// The limit per actor once half of the peer's or the node's limit is used.
const SCARCE_BYTES: usize = 1 << 20;
/// What each peer may use while the node is at its limit, so that others cannot block it.
const RESERVED_BYTES: usize = 4 * SCARCE_BYTES;
/// The smallest limit of a node.
pub(in crate::remote) const MIN_BYTES: usize = 16 * SCARCE_BYTES;

#[derive(Default)]
struct Account {
    bytes: usize,
    overflowed: usize,
    is_paused: bool,
}

/// The unhandled calls of all peers.
pub(in crate::remote) struct NodeBacklog {
    limit: usize,
    bytes: AtomicUsize,
    drained: Notify,
}

impl NodeBacklog {
    pub(in crate::remote) fn new(limit: usize) -> Self {
        Self {
            limit,
            bytes: AtomicUsize::new(0),
            drained: Notify::new(),
        }
    }
}

/// The unhandled calls of one peer, which may use half of the node's limit.
pub(in crate::remote) struct Backlog {
    accounts: Mutex<BTreeMap<u64, Account>>,
    bytes: AtomicUsize,
    node: Arc<NodeBacklog>,
}

impl Backlog {
    pub(super) fn new(node: Arc<NodeBacklog>) -> Self {
        Self {
            accounts: Mutex::default(),
            bytes: AtomicUsize::new(0),
            node,
        }
    }

    /// Returns the bytes of this peer and of the node.
    fn used(&self) -> (usize, usize) {
        (
            self.bytes.load(Ordering::SeqCst),
            self.node.bytes.load(Ordering::SeqCst),
        )
    }

    pub(in crate::remote) fn is_full(&self) -> bool {
        let (own, total) = self.used();
        let limit = self.node.limit;
        own >= limit / 2 || (total >= limit && own >= RESERVED_BYTES)
    }

    /// Returns the limit per actor. Lowering it early keeps a few stalled actors from using up the
    /// peer's limit, which blocks its lanes.
    fn actor_limit(&self) -> usize {
        let (own, total) = self.used();
        let limit = self.node.limit;
        if own > limit / 4 || total > limit / 2 {
            SCARCE_BYTES
        } else {
            limit / 16
        }
    }

    pub(in crate::remote) async fn drained(&self) {
        loop {
            let drained = self.node.drained.notified();
            if !self.is_full() {
                return;
            }
            drained.await;
        }
    }
}

struct Charge {
    peer: Arc<Peer>,
    key: u64,
    bytes: usize,
    overflowed: usize,
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.peer.update_account(self.key, |account| {
            account.bytes -= self.bytes;
            account.overflowed -= self.overflowed;
        });
        let Backlog { bytes, node, .. } = &self.peer.backlog;
        let own = bytes.fetch_sub(self.bytes, Ordering::SeqCst);
        let total = node.bytes.fetch_sub(self.bytes, Ordering::SeqCst);
        if own >= node.limit / 2 || total >= node.limit {
            node.drained.notify_waiters();
        }
    }
}

impl Peer {
    /// Charges `bytes` to the account of `key` until `call` is handled.
    pub(in crate::remote) fn charge(
        self: &Arc<Self>,
        call: &mut InboundCall,
        key: u64,
        bytes: usize,
    ) {
        let overflowed = usize::from(call.when_full == WhenFull::Accept);
        self.backlog.bytes.fetch_add(bytes, Ordering::SeqCst);
        self.backlog.node.bytes.fetch_add(bytes, Ordering::SeqCst);
        self.update_account(key, |account| {
            account.bytes += bytes;
            account.overflowed += overflowed;
        });
        call.extras
            .get_or_insert_default()
            .charges
            .push(Box::new(Charge {
                peer: Arc::clone(self),
                key,
                bytes,
                overflowed,
            }));
    }

    /// Pauses the origin of a call that was forwarded to this peer, for as long as `key` has no capacity here.
    pub(in crate::remote) fn relay_backpressure(
        self: &Arc<Self>,
        call: &mut InboundCall,
        key: u64,
    ) {
        let mut charges = call
            .extras
            .take()
            .map(|extras| extras.charges)
            .unwrap_or_default();
        if charges.is_empty() || self.admit_to(key).is_ok() {
            return;
        }
        for charge in charges
            .iter_mut()
            .filter_map(|charge| charge.downcast_mut::<Charge>())
        {
            charge.overflowed += 1;
            charge
                .peer
                .update_account(charge.key, |account| account.overflowed += 1);
        }
        if let Some(core) = self.core.upgrade() {
            let peer = Arc::clone(self);
            task::spawn_on(core.system().runtime(), async move {
                let _ = peer.capacity(key).await;
                drop(charges);
            });
        }
    }

    fn update_account(&self, key: u64, change: impl FnOnce(&mut Account)) {
        let mut accounts = self.backlog.accounts.lock();
        let account = accounts.entry(key).or_default();
        change(account);
        // A paused sender resumes only at half of the limit, so that the signal does not flap.
        let limit = self.backlog.actor_limit() / if account.is_paused { 2 } else { 1 };
        let is_paused = account.overflowed > 0 || account.bytes >= limit;
        if std::mem::replace(&mut account.is_paused, is_paused) != is_paused {
            self.signal_flow(key, is_paused);
        }
        if account.bytes == 0 && !is_paused {
            accounts.remove(&key);
        }
    }

    /// Resends the pauses on a new connection, since the peer forgets them with the old one.
    pub(in crate::remote) fn repeat_pauses(&self) {
        for (key, account) in &*self.backlog.accounts.lock() {
            if account.is_paused {
                self.signal_flow(*key, true);
            }
        }
    }

    /// Called under the accounts' lock, which keeps the signals in order. It must not process the
    /// association's events, because failing an ask can drop a charge.
    fn signal_flow(&self, target: u64, is_paused: bool) {
        let signal = Header {
            target,
            code: is_paused.into(),
            ..Header::new(Kind::Flow)
        }
        .encode();
        let mut association = self.association.lock();
        // While the link is down, a queued pause must still be followed by its resume.
        if (association.open().is_some() || !association.is_idle())
            && association.push(CONTROL_LANE, Outgoing::Small(&signal))
        {
            self.wake(CONTROL_LANE);
        }
    }
}
