//! Discards old tombstones, without letting an absent replica revive their keys.
//!
//! The node that creates a key gives it an [`Origin`], which every delta of the key carries. To
//! discard a tombstone, a replica adds its origins to the context of the key [`DISCARDED`], which
//! is replicated like any other. A replica drops each state that has a discarded origin, and
//! refuses each such delta.
//!
//! A node numbers its origins consecutively, so the context has one range per process that has
//! created keys, plus at most one per key that is still stored. The set is exact and only grows, so
//! it needs no agreement, and holds however long a replica is absent.
//!
//! The name of a discarded key can be used again. A replica that still has the old tombstone or an
//! old copy must not add the new key's origin to the set, so it drops only its own state and then
//! pulls the new key.
//!
//! The new key can meet the old tombstone before the set arrives, and must not be deleted like a
//! concurrent creation. So the set includes its *horizon*, the latest time of deletion that it covers,
//! and a key carries the horizon of its creator. A replica discards a tombstone up to that time
//! instead of applying it. A deletion is stamped above the horizons that its node knows, whatever
//! its clock shows.
//!
//! In a snapshot of version 0.1.3 or earlier, a key may have no horizon. In one of 0.1.1, it may have no
//! origins either, and its tombstone is then kept for good.

use std::borrow::Cow;

use crate::crdt::proto::message::{Message, Purpose};
use crate::crdt::proto::replica::{Event, Replica};
use crate::crdt::proto::state::{EMPTY, Origin, State};
use crate::crdt::proto::store::{DISCARDED, horizon_delta};
use crate::remote::NodeId;

impl Replica {
    /// Adds the key's origins and horizon to a local delta, or new ones if the delta creates the key.
    pub(super) fn stamp(&mut self, name: &str, delta: &mut State) {
        let base = self.store.get(name);
        let horizon = if *base == EMPTY {
            delta.origins = vec![self.next_origin];
            self.next_origin = Origin(self.next_origin.0 + 1);
            self.store.horizon()
        } else {
            delta.origins.clone_from(&base.origins);
            base.horizon()
        };
        if !delta.is_deleted {
            delta.add_horizon(horizon);
        } else if base.is_deleted {
            // A later time would move an old tombstone above the horizon of a new key.
            delta.clone_from(base);
        } else {
            let earliest = horizon.max(self.store.horizon()).saturating_add(1);
            delta.deleted_at = delta.deleted_at.max(earliest);
        }
    }

    /// Discards the stored or the received tombstone, if the other state is a new key of its name.
    pub(super) fn discard_superseded(&mut self, name: &str, delta: &State) {
        let own = self.store.get(name);
        let tombstone = if own.is_superseded_by(delta) {
            own
        } else if delta.is_superseded_by(own) {
            delta
        } else {
            return;
        };
        if !self.store.is_discarded(&delta.origins) {
            self.broadcast(DISCARDED, &discarding([tombstone]));
        }
    }

    /// Precedes the reply to a client's read of a key that it may create. Clients do not get the
    /// discarded set.
    pub(super) fn report_horizon(&mut self, to: NodeId, name: &str) {
        let may_create = self.roster.clients.contains_key(&to) && *self.store.get(name) == EMPTY;
        if may_create && self.store.horizon() > 0 {
            let message = Message::Delta {
                name: DISCARDED,
                purpose: Purpose::Replicate,
                delta: Cow::Owned(horizon_delta(self.store.horizon())),
            };
            self.roster.send(&[to], &message);
        }
    }

    /// Keeps the latest `max_keys` tombstones. Each pass visits all keys, so it waits for a quarter
    /// more.
    pub(super) fn discard_tombstones(&mut self) {
        // A replica that returns in time gets the tombstones, which also override a creation that
        // only it has seen.
        if self.roster.connected().len() < self.roster.nodes().len() {
            return;
        }
        let elsewhere = std::mem::take(&mut self.discarded_elsewhere);
        let mut old: Vec<_> = elsewhere.iter().map(|name| self.store.get(name)).collect();
        old.retain(|state| state.is_discardable());
        let kept = self.config.max_keys;
        if self.store.discardable > kept.saturating_add(kept / 4) {
            let states = self.store.all().map(|(_, state)| state);
            let mut all: Vec<_> = states.filter(|state| state.is_discardable()).collect();
            all.sort_by_key(|state| (state.deleted_at, state.origins.first().copied()));
            all.truncate(all.len().saturating_sub(kept));
            old.append(&mut all);
        }
        let delta = discarding(old);
        self.broadcast(DISCARDED, &delta);
    }

    /// Drops the keys that have a discarded origin.
    pub(super) fn drop_discarded(&mut self) {
        loop {
            let all = self.store.all();
            let names: Vec<_> = all
                .filter(|(_, state)| self.store.is_discarded(&state.origins))
                .map(|(name, _)| name.to_owned())
                .collect();
            let mut tombstones = Vec::new();
            for name in names {
                let state = self.store.remove(&name);
                if state.is_deleted {
                    tombstones.push(state);
                } else {
                    self.events.push(Event::Changed(name));
                }
            }
            // A key that several nodes created concurrently may have more origins here than on the
            // replica that discarded it. The deletion covers those too. The other origins of a
            // live copy are spared, because it may have been merged with a new key of its name.
            if !self.store.merge(DISCARDED, &discarding(&tombstones)) {
                return;
            }
        }
    }

    /// Returns the reply to a live state of a discarded key. Its sender may be a client or in
    /// another datacenter, and then does not get the discarded set.
    pub(super) fn deletion_for<'a>(&self, name: &'a str, delta: &State) -> Option<Message<'a>> {
        let is_outdated = !delta.is_deleted && self.store.is_discarded(&delta.origins);
        is_outdated.then(|| Message::Delta {
            name,
            purpose: Purpose::Replicate,
            delta: Cow::Owned(self.store.discarded_tombstone(&delta.origins)),
        })
    }
}

/// Returns the delta that adds `tombstones` to the discarded set.
fn discarding<'a>(tombstones: impl IntoIterator<Item = &'a State>) -> State {
    let mut delta = State::default();
    let mut horizon = 0;
    for tombstone in tombstones {
        horizon = tombstone.deleted_at.max(tombstone.horizon()).max(horizon);
        for Origin(dot) in &tombstone.origins {
            delta.context.insert(*dot..dot.saturating_add(1));
        }
    }
    delta.merge(&horizon_delta(horizon));
    delta
}
