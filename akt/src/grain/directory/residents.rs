//! The durable grains that this node must run although nobody calls them.
//!
//! The store is the authority. Every change there is followed by a check here, so the copy ends up the same.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::wire::KeyBytes;

/// What must be found out about a grain. A later check replaces an earlier one of a lower rank.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(not(feature = "persistence"), allow(dead_code))]
pub(in crate::grain) enum Check {
    /// Whether it is kept alive.
    Kept,
    /// The same, but a stored subscription also activates it.
    Adopted,
    /// The same as `Kept`, and a stored subscription is deleted.
    Unsubscribed,
}

#[derive(Default)]
pub(in crate::grain) struct Residents {
    keys: Mutex<Keys>,
    pub(in crate::grain) check_wanted: Notify,
}

#[derive(Default)]
struct Keys {
    kept: BTreeSet<Bytes>,
    unchecked: BTreeMap<Bytes, Check>,
    /// These follow a pause, so that a grain that keeps failing or stopping is not activated in a loop.
    postponed: BTreeMap<Bytes, Check>,
}

fn add(checks: &mut BTreeMap<Bytes, Check>, key: Bytes, check: Check) {
    let known = checks.entry(key).or_insert(check);
    *known = check.max(*known);
}

#[cfg_attr(not(feature = "persistence"), allow(dead_code))]
impl Residents {
    pub(in crate::grain) fn is_kept(&self, key: &[u8]) -> bool {
        self.keys.lock().kept.contains(key)
    }

    pub(in crate::grain) fn check(&self, key: &[u8], check: Check) {
        add(
            &mut self.keys.lock().unchecked,
            Bytes::copy_from_slice(key),
            check,
        );
        self.check_wanted.notify_one();
    }

    pub(in crate::grain) fn check_later(&self, key: Bytes, check: Check) {
        add(&mut self.keys.lock().postponed, key, check);
        self.check_wanted.notify_one();
    }

    /// Follows a commit that has set or removed the grain's record.
    pub(in crate::grain) fn note_change(&self, key: &Bytes, is_kept: bool) {
        let mut keys = self.keys.lock();
        if is_kept {
            keys.kept.insert(key.clone());
        }
        // A check that is running may have read the store before the commit.
        if keys.kept.contains(key) {
            add(&mut keys.unchecked, key.clone(), Check::Kept);
            self.check_wanted.notify_one();
        }
    }

    /// Follows the end of an activation.
    pub(in crate::grain) fn note_end(&self, key: impl FnOnce() -> KeyBytes) {
        if self.keys.lock().kept.is_empty() {
            return;
        }
        let key = key();
        if self.is_kept(key.as_slice()) {
            self.check_later(Bytes::copy_from_slice(key.as_slice()), Check::Kept);
        }
    }

    /// Takes the next checks. Their grains count as kept until they are found not to be, so no change is missed.
    pub(in crate::grain) fn take_checks(&self, limit: usize) -> Vec<(Bytes, Check)> {
        let mut keys = self.keys.lock();
        let checks: Vec<_> = std::iter::from_fn(|| keys.unchecked.pop_first())
            .take(limit)
            .collect();
        keys.kept.extend(checks.iter().map(|(key, _)| key.clone()));
        checks
    }

    /// Records that the store has no record of the grain, or that it belongs to another node.
    pub(in crate::grain) fn conclude_not_kept(&self, key: &[u8]) {
        let mut keys = self.keys.lock();
        if !keys.unchecked.contains_key(key) {
            keys.kept.remove(key);
        }
    }

    pub(in crate::grain) fn has_postponed(&self) -> bool {
        !self.keys.lock().postponed.is_empty()
    }

    pub(in crate::grain) fn resume_postponed(&self) {
        let mut keys = self.keys.lock();
        for (key, check) in std::mem::take(&mut keys.postponed) {
            add(&mut keys.unchecked, key, check);
        }
    }
}
