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
//! Version 0.1.1 stores and passes on the origins of live keys, and the discarded set. It assigns
//! none and drops those of a tombstone, which is then kept for good.

use std::borrow::Cow;

use crate::crdt::proto::message::{Message, Purpose};
use crate::crdt::proto::replica::{Event, Replica};
use crate::crdt::proto::state::{EMPTY, Origin, State};
use crate::crdt::proto::store::DISCARDED;

impl Replica {
    /// Adds the key's origins to a local delta, or a new origin if the delta creates the key.
    pub(super) fn add_origins(&mut self, name: &str, delta: &mut State) {
        let base = self.store.get(name);
        if *base == EMPTY {
            delta.origins = vec![self.next_origin];
            self.next_origin = Origin(self.next_origin.0 + 1);
        } else {
            delta.origins.clone_from(&base.origins);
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
            all.sort_unstable_by_key(|state| (state.deleted_at, state.origins.first().copied()));
            all.truncate(all.len().saturating_sub(kept));
            old.append(&mut all);
        }
        let delta = origins_of(old);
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
            if !self.store.merge(DISCARDED, &origins_of(&tombstones)) {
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

/// Returns the delta that adds the origins of `states` to the discarded set.
fn origins_of<'a>(states: impl IntoIterator<Item = &'a State>) -> State {
    let mut delta = State::default();
    for Origin(dot) in states.into_iter().flat_map(|state| &state.origins) {
        delta.context.insert(*dot..dot.saturating_add(1));
    }
    delta
}
