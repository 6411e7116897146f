//! Keeps strict grains linearizable if another cluster hosts them on the same store.
//!
//! A lease excludes only the members of one cluster. So each node lists itself in the store, and
//! reads the list periodically (`grain::durable::hosts`).
//!
//! 1. A strict grain trusts its state only if a read of the list began less than [`VALIDITY`] ago
//!    and showed no other cluster with its kind. Otherwise, it checks the store for each message.
//! 2. A node that finds another cluster when it lists itself waits longer than that before a strict
//!    grain writes. By then, the other cluster checks each message.
//! 3. When the checks end, each strict grain checks once more.
//!
//! A node that knows of no other cluster and cannot read the list assumes that it is unchanged.
//! Otherwise, an outage of the store would fail the strict reads of a correctly configured cluster.
//!
//! Other grains do not wait for any of this. They can be told to [check once](Sharing::contest_all)
//! after each read of the list, which limits how long they serve a stale state.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::RwLock;

use crate::base::limits::STORE_TIMEOUT;
use crate::base::time::{self, Instant};
use crate::persistence::StoreError;
use crate::persistence::store::unavailable;

const VALIDITY: Duration = Duration::from_millis(2500);

/// [`VALIDITY`], plus a margin for clock drift.
const WRITE_DELAY: Duration = Duration::from_secs(3);

const WRITE_POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Default)]
pub(crate) struct Sharing {
    state: RwLock<State>,
    contests: AtomicU32,
    general_contests: AtomicU32,
}

#[derive(Default)]
enum State {
    /// The system hosts no durable grains.
    #[default]
    Off,
    Unlisted,
    Listed(Listed),
}

struct Listed {
    /// When the last successful read began.
    read: Instant,
    valid_until: Instant,
    writable_from: Instant,
    /// The kinds that another cluster may be hosting.
    shared: Vec<&'static str>,
}

impl Sharing {
    pub(crate) fn set_unlisted(&self) {
        *self.state.write() = State::Unlisted;
    }

    /// Records a read of the list that `began` then, and that included this node.
    pub(crate) fn set_listed(&self, began: Instant, shared: Vec<&'static str>) {
        let now = time::now();
        let mut state = self.state.write();
        let writable_from = match &*state {
            // A node that starts together with this one may be listed before it is a member.
            _ if shared.is_empty() => now,
            State::Listed(last) => last.writable_from,
            _ => now + WRITE_DELAY,
        };
        // Between two reads that are far apart, another cluster may have come, written and left.
        let is_unchanged = matches!(
            &*state,
            State::Listed(last) if last.shared == shared && now < last.read + VALIDITY
        );
        if !is_unchanged {
            self.contests.fetch_add(1, Ordering::AcqRel);
        }
        *state = State::Listed(Listed {
            read: began,
            valid_until: began + VALIDITY,
            writable_from,
            shared,
        });
    }

    /// Counts the last read as one that began at `time`, because the store reports any change before then.
    pub(crate) fn assume_read_at(&self, time: Instant) {
        if let State::Listed(listed) = &mut *self.state.write() {
            debug_assert!(listed.shared.is_empty(), "no other cluster is listed");
            listed.read = time;
            listed.valid_until = time + VALIDITY;
        }
    }

    /// Records that a read of the list has failed or is overdue.
    pub(crate) fn note_unreadable(&self) {
        if let State::Listed(listed) = &mut *self.state.write()
            && listed.shared.is_empty()
        {
            listed.valid_until = time::now() + VALIDITY;
        }
    }

    /// Counts the occasions on which each strict grain must check the store once.
    pub(in crate::persistence) fn contests(&self) -> u32 {
        self.contests.load(Ordering::Acquire)
    }

    /// Makes each active grain check the store before its next message.
    pub(crate) fn contest_all(&self) {
        self.general_contests.fetch_add(1, Ordering::AcqRel);
    }

    /// Counts the occasions on which each grain must check the store once, strict or not.
    pub(in crate::persistence) fn general_contests(&self) -> u32 {
        self.general_contests.load(Ordering::Acquire)
    }

    /// Returns `true` if another cluster may be writing to the strict grains of `kind`.
    pub(in crate::persistence) fn may_be_shared(&self, kind: &str) -> bool {
        match &*self.state.read() {
            State::Off => false,
            State::Unlisted => true,
            State::Listed(listed) => {
                time::now() >= listed.valid_until || listed.shared.contains(&kind)
            }
        }
    }

    /// Returns `true` if no other cluster would miss a strict grain's write.
    pub(in crate::persistence) fn is_writable(&self) -> bool {
        match &*self.state.read() {
            State::Off => true,
            State::Unlisted => false,
            State::Listed(listed) => {
                (listed.writable_from..listed.valid_until).contains(&time::now())
            }
        }
    }

    pub(in crate::persistence) async fn until_writable(&self) -> Result<(), StoreError> {
        let writable = async {
            while !self.is_writable() {
                time::sleep(WRITE_POLL_INTERVAL).await;
            }
        };
        time::within(STORE_TIMEOUT, writable)
            .await
            .ok_or_else(|| unavailable("this node cannot update the store's list of hosts"))
    }
}
