//! Decides whether a durable grain may answer from memory, or must first check the store.
//!
//! Each node lists itself in the store, and reads the list periodically (`grain::durable::hosts`). A grain trusts its
//! state only if a read of the list is still [valid](Pace::validity), and no listed node can have taken it over:
//!
//! - A strict grain has a lease, which excludes the members of its own cluster. So no other cluster may be listed.
//! - Any other grain needs a *promise* from each listed host of this node's kinds.
//!
//! Otherwise, it checks the store for each message. If another node may have used the time without such evidence, which
//! is a *contest*, each grain checks once more afterward.
//!
//! A node that lists itself beside one that it is not in contact with waits longer than that node's reads are valid
//! before it takes over a grain. By then, the other node checks each message. The wait also follows a crash, because a
//! paused node leaves the same record as a dead one. Neither the address nor the data directory tells them apart, since
//! two machines can have the same of each.
//!
//! A host's *lease* makes its read valid for longer, so that its grains still answer during an outage of the store. A
//! node of another cluster waits for that lease (`grain::durable::hosts::lease`), but a new member of the host's own
//! cluster rarely does. So the lease ends as soon as a member is lost, which a new member could join unnoticed. It also
//! ends if no other host is left, because only a broken promise shows such a loss in time.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::RwLock;
use tokio::sync::Notify;

use crate::base::limits::STORE_TIMEOUT;
use crate::base::time::{self, Instant};
use crate::persistence::StoreError;
use crate::persistence::store::unavailable;

/// How long after [`ListRead::kept_from`] a node may load a grain. After longer, the others may have removed its record.
const LISTING_VALIDITY: Duration = Duration::from_secs(15);

const WRITE_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How often a node reads the list. It keeps one pace for its whole life, and its record says which.
#[derive(Clone, Copy)]
pub(crate) enum Pace {
    /// For a node that starts alone. It shortens the wait of the process that replaces it after a crash.
    Fast,
    /// For a node that starts beside other members, because the cost of the reads grows with the square of their number.
    Slow,
}

impl Pace {
    pub(crate) const fn read_interval(self) -> Duration {
        match self {
            Self::Fast => Duration::from_millis(250),
            Self::Slow => Duration::from_secs(1),
        }
    }

    /// Returns how long a node relies on a read. At either pace, the next read may be equally late.
    pub(crate) fn validity(self) -> Duration {
        self.read_interval() + Duration::from_millis(1500)
    }

    fn write_delay(self) -> Duration {
        with_drift(self.validity())
    }
}

/// Returns how long to wait until `duration` has passed on another node, if each of the two clocks drifts by 1 %.
pub(crate) fn with_drift(duration: Duration) -> Duration {
    duration.mul_f64(1.03)
}

/// A read of the list that included this node.
pub(crate) struct ListRead {
    pub(crate) began: Instant,
    /// When the read began, or when the renewal of this node's record was due, if that is earlier.
    pub(crate) kept_from: Instant,
    pub(crate) own_pace: Pace,
    /// The slowest pace of the listed hosts that could activate one of this node's grains.
    pub(crate) rival_pace: Pace,
    /// The end of the lease that this read has renewed.
    pub(crate) own_lease_end: Option<Instant>,
    /// The end of the last lease under which another cluster may answer without knowing of this node.
    pub(crate) rival_lease_end: Option<Instant>,
    /// The kinds that another cluster may be hosting.
    pub(crate) shared: Vec<&'static str>,
}

pub(crate) struct Sharing {
    state: RwLock<State>,
    promises: RwLock<Promises>,
    origin: Instant,
    /// The earlier of the ends of the list's validity and of the promises, in nanoseconds after `origin`.
    assured_until: AtomicU64,
    contests: AtomicU32,
    general_contests: AtomicU32,
    takeovers: AtomicU32,
    contested: Notify,
    /// Counts the reads of the list that have failed.
    failures: AtomicU32,
}

/// What this node has from the other hosts of its kinds.
#[derive(Default, Clone, Copy)]
pub(crate) struct Promises {
    /// When the first promise ends. `None` if none is needed.
    pub(crate) until: Option<Instant>,
    /// One of them takes no part in this node's handoffs.
    pub(crate) has_stranger: bool,
    /// A member is down, and may still be running.
    pub(crate) has_lost_peer: bool,
}

impl Default for Sharing {
    fn default() -> Self {
        Self {
            state: RwLock::default(),
            promises: RwLock::default(),
            origin: time::now(),
            assured_until: AtomicU64::new(u64::MAX),
            contests: AtomicU32::new(0),
            general_contests: AtomicU32::new(0),
            takeovers: AtomicU32::new(0),
            contested: Notify::new(),
            failures: AtomicU32::new(0),
        }
    }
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
    kept_from: Instant,
    validity: Duration,
    /// The end of the validity, or of this node's lease.
    valid_until: Instant,
    writable_from: Instant,
    /// When this node's record was first found, plus the [`Pace::write_delay`] of the other hosts.
    known_from: Instant,
    rival_lease_end: Option<Instant>,
    /// The kinds that another cluster may be hosting.
    shared: Vec<&'static str>,
}

impl Listed {
    fn awaits_lease(&self, now: Instant) -> bool {
        self.rival_lease_end.is_some_and(|end| now < end)
    }

    /// Returns `true` if this node is still listed, and no other cluster holds a lease from before that.
    fn is_noticed(&self, now: Instant) -> bool {
        now < self.kept_from + LISTING_VALIDITY && !self.awaits_lease(now)
    }
}

impl Sharing {
    pub(crate) fn set_unlisted(&self) {
        self.change(|state| *state = State::Unlisted);
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state.write();
        change(&mut state);
        let until = match &mut *state {
            State::Off => None,
            State::Unlisted => Some(self.origin),
            State::Listed(listed) => {
                let promises = *self.promises.read();
                if promises.has_lost_peer || promises.until.is_none() {
                    listed.valid_until = listed.read + listed.validity;
                }
                let valid_until = listed.valid_until;
                Some(valid_until.min(promises.until.unwrap_or(valid_until)))
            }
        };
        let until = until.map_or(u64::MAX, |until| self.nanos(until));
        self.assured_until.store(until, Ordering::Release);
    }

    fn nanos(&self, time: Instant) -> u64 {
        let elapsed = time.saturating_duration_since(self.origin);
        u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX)
    }

    /// Must precede the read of the list that has shown a new host, and follow any contest.
    pub(crate) fn set_promises(&self, promises: Promises) {
        self.change(|_| *self.promises.write() = promises);
    }

    pub(crate) fn has_lost_peer(&self) -> bool {
        self.promises.read().has_lost_peer
    }

    /// Returns `true` if no other node can have taken over a grain that is not strict since the last contest.
    #[inline]
    pub(crate) fn is_assured(&self) -> bool {
        self.nanos(time::now()) < self.assured_until.load(Ordering::Acquire)
    }

    pub(crate) fn set_listed(&self, read: ListRead) {
        self.change(|state| *state = State::Listed(self.next_listed(state, read)));
    }

    fn next_listed(&self, state: &State, read: ListRead) -> Listed {
        let now = time::now();
        let validity = read.own_pace.validity();
        let noticed = now + read.rival_pace.write_delay();
        let valid_until = read.began + validity;
        let shared = read.shared;
        let last = match state {
            State::Listed(last) => Some(last),
            State::Off | State::Unlisted => None,
        };
        let writable_from = match last {
            // A node that starts together with this one may be listed before it is a member.
            _ if shared.is_empty() => now,
            Some(last) => last.writable_from,
            None => noticed,
        };
        // Between two reads that are far apart, another cluster may have come, written and left.
        let is_recent = last.is_some_and(|last| now < last.read + validity);
        if !is_recent {
            // Under a lease, only a member can have taken over a grain, and its promise shows that.
            if last.is_some_and(|last| now < last.valid_until) {
                self.check_all();
            } else {
                self.contest_all();
            }
        }
        if !is_recent || last.is_some_and(|last| last.shared != shared) {
            self.contests.fetch_add(1, Ordering::AcqRel);
        }
        Listed {
            read: read.began,
            kept_from: read.kept_from,
            validity,
            valid_until: valid_until.max(read.own_lease_end.unwrap_or(valid_until)),
            writable_from,
            known_from: last.map_or(noticed, |last| last.known_from),
            rival_lease_end: read.rival_lease_end,
            shared,
        }
    }

    /// Counts the last read as one that began at `time`, because the store reports any change before then.
    pub(crate) fn assume_read_at(&self, time: Instant) {
        self.change(|state| {
            if let State::Listed(listed) = state {
                debug_assert!(listed.shared.is_empty(), "no other cluster is listed");
                listed.read = time;
                listed.kept_from = time;
                listed.valid_until = time + listed.validity;
            }
        });
    }

    pub(crate) fn note_failed_read(&self) {
        self.failures.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts the occasions on which each strict grain must check the store once.
    pub(in crate::persistence) fn contests(&self) -> u32 {
        self.contests.load(Ordering::Acquire)
    }

    /// Records that another node may have taken over any grain, whether or not it is active here.
    pub(crate) fn contest_all(&self) {
        self.takeovers.fetch_add(1, Ordering::AcqRel);
        self.check_all();
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn takeovers(&self) -> u32 {
        self.takeovers.load(Ordering::Acquire)
    }

    /// Makes each active grain that is not strict check the store before its next message.
    pub(crate) fn check_all(&self) {
        self.general_contests.fetch_add(1, Ordering::AcqRel);
        self.contested.notify_one();
    }

    /// Waits for the next such contest. Only one task may call this.
    #[cfg(feature = "cluster")]
    pub(crate) async fn next_contest(&self) {
        self.contested.notified().await;
    }

    pub(crate) fn general_contests(&self) -> u32 {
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
                let now = time::now();
                now >= listed.writable_from && listed.is_noticed(now)
            }
        }
    }

    /// Returns when every other host has had time to read of this node, or `None` unless this node is listed.
    #[cfg(feature = "cluster")]
    pub(crate) fn known_from(&self) -> Option<Instant> {
        match &*self.state.read() {
            State::Listed(listed) => Some(listed.known_from),
            State::Off | State::Unlisted => None,
        }
    }

    /// Returns `true` if each node that could run one of this node's grains asks for its promise.
    fn is_known(&self) -> bool {
        let now = time::now();
        let state = self.state.read();
        let has_stranger = self.promises.read().has_stranger;
        match &*state {
            State::Off => true,
            State::Unlisted => false,
            State::Listed(listed) => {
                (!has_stranger || now >= listed.known_from) && listed.is_noticed(now)
            }
        }
    }

    /// Waits until no other node would miss that this one raises a grain's epoch.
    pub(in crate::persistence) async fn until_free_to_take(
        &self,
        is_promised_to_peer: impl Fn() -> bool,
    ) -> Result<(), StoreError> {
        let failures = self.failures.load(Ordering::Relaxed);
        let deadline = time::now() + STORE_TIMEOUT;
        while is_promised_to_peer() || !self.is_known() {
            if self.failures.load(Ordering::Relaxed) != failures || time::now() >= deadline {
                return Err(self.obstacle());
            }
            time::sleep(WRITE_POLL_INTERVAL).await;
        }
        Ok(())
    }

    pub(in crate::persistence) async fn until_writable(&self) -> Result<(), StoreError> {
        let writable = async {
            while !self.is_writable() {
                time::sleep(WRITE_POLL_INTERVAL).await;
            }
        };
        time::within(STORE_TIMEOUT, writable)
            .await
            .ok_or_else(|| self.obstacle())
    }

    /// Returns the error of an operation that has waited in vain.
    fn obstacle(&self) -> StoreError {
        match &*self.state.read() {
            State::Listed(listed) if listed.awaits_lease(time::now()) => unavailable(
                "waiting for the lease of an earlier cluster on this store, which ends within about a minute",
            ),
            _ => unavailable("this node cannot update the store's list of hosts"),
        }
    }
}
