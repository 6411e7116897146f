//! The keys that a client holds.
//!
//! A client is a member that is not a replica. It runs the read and write exchanges on a store with
//! only the keys that it uses. It never counts toward a level, and takes no part in anti-entropy.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::crdt::proto::dots::{Context, Dot};
use crate::crdt::proto::message::{Message, Purpose};
use crate::crdt::proto::state::EMPTY;
use crate::crdt::proto::store::{DISCARDED, Store};

#[derive(Default)]
pub(super) struct Usage {
    /// The number of operations and subscriptions that need the key.
    users: usize,
    idle_since: Option<Duration>,
    /// The request that repeats the writes that no replica acknowledged in time.
    pub(super) retry: Option<u64>,
    /// Whether a replica has reported that it cannot create the key.
    pub(super) is_refused: bool,
}

pub(crate) struct Cache {
    keep_for: Duration,
    pub(super) keys: BTreeMap<Box<str>, Usage>,
    /// The current writer's next dot in each evicted key that it has written.
    pub(super) written: BTreeMap<Box<str>, Dot>,
}

impl Cache {
    pub(super) fn new(keep_for: Duration) -> Self {
        Self {
            keep_for,
            keys: BTreeMap::new(),
            written: BTreeMap::new(),
        }
    }

    /// Keeps a key until it is [released](Self::release).
    pub(crate) fn retain(&mut self, name: &str) {
        let usage = self.keys.entry(name.into()).or_default();
        usage.users += 1;
        usage.idle_since = None;
    }

    pub(crate) fn release(&mut self, name: &str, store: &Store) {
        if let Some(usage) = self.keys.get_mut(name) {
            usage.users -= 1;
            if usage.users == 0 && *store.get(name) == EMPTY {
                self.keys.remove(name);
            }
        }
    }

    /// Returns `true` for the messages that a client handles.
    pub(super) fn admits(&self, message: &Message<'_>) -> bool {
        match message {
            Message::Delta { name, purpose, .. } => {
                let is_used = *name == DISCARDED || self.keys.contains_key(*name);
                is_used && !matches!(purpose, Purpose::Write(_))
            }
            Message::Pull { purpose, .. } => matches!(purpose, Purpose::Write(_)),
            Message::Ack(_) | Message::Barrier { .. } | Message::Full(_) | Message::Replicas(_) => {
                true
            }
            Message::Offer { .. } | Message::Digests { .. } | Message::Discarded(_) => false,
        }
    }

    /// Returns `true` if a key was loaded again without some of the writer's own updates. The
    /// writer would then reuse their dots.
    pub(super) fn lacks_own_writes(&self, name: &str, writer: Dot, context: &Context) -> bool {
        let next = self.written.get(name);
        next.is_some_and(|next| !context.covers(writer + 1..*next))
    }

    /// Removes the idle keys whose writes a replica has acknowledged.
    pub(super) fn evict(
        &mut self,
        store: &mut Store,
        writer: Dot,
        now: Duration,
        is_pending: impl Fn(u64) -> bool,
    ) {
        let expired = self.keys.extract_if(.., |_, usage| {
            usage.users == 0
                && !usage.retry.is_some_and(&is_pending)
                && now.saturating_sub(*usage.idle_since.get_or_insert(now)) >= self.keep_for
        });
        for (name, _) in expired {
            let next = store.remove(&name).context.next(writer);
            if next > writer + 1 {
                let known = self.written.entry(name).or_default();
                *known = next.max(*known);
            }
        }
    }
}
