//! The sender's side of per-actor flow control.
//!
//! A peer pauses the calls to an actor whose mailbox is full, and accepts those already on their
//! way. To keep them few, `send` stays at most two windows ahead of what the peer has read. As in
//! TCP slow start, the window doubles until the actor is paused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use futures_core::future::BoxFuture;
use futures_util::FutureExt;
use futures_util::future::Shared;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::actor::{SendFault, exceeds_capacity, unless_exceeding};
use crate::base::limits;
use crate::remote::peer::Peer;
use crate::remote::proto::frame::{Header, Kind};
use crate::wire::AlignedBuffer;

const FIRST_WINDOW: usize = 32;
const MAX_WINDOW: usize = 65_536;
/// The number of actors whose windows are remembered.
const WINDOWS: usize = 4096;

type Checkpoint = Shared<BoxFuture<'static, ()>>;

#[derive(Default)]
struct Window {
    size: usize,
    sent: usize,
    previous: Option<Checkpoint>,
    latest: Option<Checkpoint>,
}

#[derive(Default)]
pub(in crate::remote) struct Flow {
    paused: Mutex<BTreeSet<u64>>,
    has_paused: AtomicBool,
    resumed: Notify,
    windows: Mutex<BTreeMap<u64, Window>>,
}

impl Flow {
    /// Returns `true` if the message that is being sent to `key` must wait.
    pub(in crate::remote) fn is_paused(&self, key: u64) -> bool {
        self.has_paused.load(Ordering::Relaxed)
            && self.paused.lock().contains(&key)
            && !exceeds_capacity()
    }

    pub(in crate::remote) fn pause(&self, key: u64) {
        self.windows.lock().remove(&key);
        let mut paused = self.paused.lock();
        if paused.len() < limits::REMOTE_QUEUE_FRAMES {
            paused.insert(key);
            self.has_paused.store(true, Ordering::Relaxed);
        }
    }

    pub(in crate::remote) fn resume(&self, key: u64) {
        self.unpause(|paused| _ = paused.remove(&key));
    }

    /// Forgets the pauses of a closed connection. The peer repeats them on the next one.
    pub(in crate::remote) fn resume_all(&self) {
        self.unpause(BTreeSet::clear);
    }

    fn unpause(&self, remove: impl FnOnce(&mut BTreeSet<u64>)) {
        let mut paused = self.paused.lock();
        remove(&mut paused);
        self.has_paused.store(!paused.is_empty(), Ordering::Relaxed);
        drop(paused);
        self.resumed.notify_waiters();
    }

    pub(super) async fn resumed(&self, key: u64) {
        loop {
            let resumed = self.resumed.notified();
            if !self.is_paused(key) {
                return;
            }
            unless_exceeding(resumed).await;
        }
    }
}

impl Peer {
    /// Checks whether a call to `key` would be accepted now.
    pub(in crate::remote) fn admit_to(&self, key: u64) -> Result<(), SendFault> {
        self.admit()?;
        if self.flow.is_paused(key) {
            Err(SendFault::Backpressure)
        } else {
            Ok(())
        }
    }

    /// Waits until a call to `key` would be accepted.
    pub(in crate::remote) async fn capacity(&self, key: u64) -> Result<(), SendFault> {
        self.with_backpressure(key, &mut || self.admit_to(key))
            .await
    }

    /// Counts a `send`, and returns what it must wait for.
    pub(in crate::remote) fn pace(&self, key: u64) -> Option<BoxFuture<'static, ()>> {
        let mut windows = self.flow.windows.lock();
        if windows.len() >= WINDOWS {
            windows.clear();
        }
        let window = windows.entry(key).or_default();
        if let Some(previous) = window
            .previous
            .take()
            .filter(|previous| previous.clone().now_or_never().is_none())
        {
            return Some(window.previous.insert(previous).clone().boxed());
        }
        window.sent += 1;
        if window.sent >= window.size.max(FIRST_WINDOW) && self.admit().is_ok() {
            window.size = (window.sent * 2).min(MAX_WINDOW);
            window.sent = 0;
            // The pong follows any pause on the control lane.
            let (sender, pong) = oneshot::channel();
            window.previous = window.latest.replace(pong.map(drop).boxed().shared());
            drop(windows);
            let mut ping = AlignedBuffer::new();
            ping.extend_from_slice(&Header::new(Kind::Ping).encode());
            let _ = self.request(Some(key), &mut ping, Some(super::Waiting::Control(sender)));
        }
        None
    }
}
