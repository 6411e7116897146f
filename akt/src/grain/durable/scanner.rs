//! Finds due reminders and overdue durable sends, and wakes their grains.
//!
//! Every host of a kind scans it. A claim only keeps the other hosts from repeating the wakeup for
//! a while, so no record depends on one node staying alive. Each kind has its own schedule, so a busy
//! kind neither delays the others nor has them scanned.
//!
//! On a remote store, a kind is scanned only when a record is due, and a poll finds the records of other nodes.
//! Both [read only a few seconds](Claim::wake_times), because handled and canceled records stay in the
//! index for as long as an old snapshot exists. A writer delivers or schedules its own records, so an older one is left
//! only by a crash, a wrong clock or a restore. A poll of the whole past finds those.

use std::ops::RangeInclusive;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::{join, select};
use tokio::sync::{Notify, mpsc};

use super::wakeups::Wakeups;
use super::{DurableService, now, wake};
use crate::actor::StoreError;
use crate::actor::remoting::transport::OnDone;
use crate::base::join::join_all;
use crate::base::limits::{REMINDER_POLL_INTERVAL, STORE_PAGE};
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::journal::poll_timer::{PollTimer, SKIP_LIMIT};
use crate::persistence::journal::{DurableGrains, Journal};
use crate::persistence::store::{Claim, bounded, millis};

/// Bounds the query rate, for example while another node has the due records locked.
const MIN_INTERVAL: Duration = Duration::from_millis(5);

/// How long before the previous poll a poll starts. It covers commits that were in progress.
const POLL_OVERLAP: Duration = Duration::from_secs(1);

/// How far ahead a poll or a scan looks. Later polls find the other records before they are due.
const LOOKAHEAD: Duration = Duration::from_secs(5);

/// One in this many polls reads the whole past.
const POLLS_PER_FULL_POLL: u32 = 15;

const NEVER: u64 = u64::MAX;

/// When a kind must be scanned next, which is at first at once.
#[derive(Default)]
pub(super) struct NextScan {
    /// The earliest wake time that is known, in Unix milliseconds.
    time: AtomicU64,
    advanced: Notify,
}

impl NextScan {
    pub(super) fn advance_to(&self, time: u64) {
        if self.time.fetch_min(time, Ordering::AcqRel) > time {
            self.advanced.notify_one();
        }
    }

    /// Waits for that time. The wall clock may jump, so this reads it again after `recheck`.
    async fn due(&self, service: &Service, recheck: Duration) {
        let left = || {
            let next = self.time.load(Ordering::Acquire);
            Duration::from_millis(next.saturating_sub(now(service)))
        };
        time::sleep(MIN_INTERVAL).await;
        while !left().is_zero() {
            time::within(left().min(recheck), self.advanced.notified()).await;
        }
    }
}

pub(super) async fn run(service: Arc<Service>, durable: Arc<DurableService>) {
    let journal = Journal::of(service.coordinator().cluster.system());
    let mut scanners = Vec::new();
    for (kind, next_scan) in &durable.next_scans {
        scanners.push(keep_scanning(&service, &durable, &journal, kind, next_scan));
    }
    let polls = poll_wake_times(&service, &durable, &journal);
    join(join_all(scanners), Box::pin(polls)).await;
}

async fn keep_scanning(
    service: &Service,
    durable: &DurableService,
    journal: &Journal,
    kind: &str,
    next_scan: &NextScan,
) {
    let cluster = &service.coordinator().cluster;
    let mut timer = PollTimer::default();
    let mut wakeups = Wakeups::new(time::now());
    while durable.verified().await.is_ok() {
        let earliest = next_scan.time.swap(NEVER, Ordering::AcqRel);
        let mut is_complete = false;
        // A withdrawn node's claim would hide a record from an owner that it cannot wake.
        if !cluster.snapshot().exclusion.is_withdrawn {
            match scan(service, journal, kind, earliest, &mut wakeups).await {
                Ok(next) => {
                    next_scan.time.fetch_min(next, Ordering::AcqRel);
                    is_complete = true;
                }
                Err(error) => tracing::debug!(%error, kind, "failed to scan for due reminders"),
            }
        }

        if !journal.poll_slack().is_zero() {
            next_scan.due(service, REMINDER_POLL_INTERVAL).await;
            continue;
        }
        let idle_time = if is_complete {
            SKIP_LIMIT
        } else {
            Duration::ZERO
        };
        let next_poll = timer.wait(journal, REMINDER_POLL_INTERVAL, idle_time);
        select(pin!(next_scan.due(service, SKIP_LIMIT)), pin!(next_poll)).await;
    }
}

/// Schedules scans for the records that other nodes write, if the store is remote.
async fn poll_wake_times(service: &Service, durable: &DurableService, journal: &Journal) {
    while durable.verified().await.is_ok() && journal.connect().await.is_err() {
        time::sleep(REMINDER_POLL_INTERVAL).await;
    }
    let slack = journal.poll_slack();
    // The wake time at which the next poll of each kind starts.
    let mut starts = vec![0; durable.next_scans.len()];
    let mut polls = 0_u32;
    while !slack.is_zero() && durable.verified().await.is_ok() {
        time::sleep(REMINDER_POLL_INTERVAL - slack).await;
        polls = polls.wrapping_add(1);
        if polls.is_multiple_of(POLLS_PER_FULL_POLL) {
            starts.fill(0);
        }

        let began = now(service);
        let mut reads = Vec::new();
        for (kind, start) in durable.next_scans.keys().zip(&starts) {
            reads.push(next_wake_time(
                journal,
                kind,
                began.min(*start)..=began + millis(LOOKAHEAD),
            ));
        }
        let times = join_all(reads).await;

        let kinds = durable.next_scans.values().zip(&mut starts);
        for ((next_scan, start), next) in kinds.zip(times) {
            match next {
                Ok(next) => {
                    next_scan.advance_to(next);
                    // A record stays in range until it is claimed, even if its scan fails.
                    *start = next.min(began).saturating_sub(millis(POLL_OVERLAP));
                }
                Err(error) => {
                    tracing::debug!(%error, "failed to poll for due reminders");
                    // The store may come back from a backup.
                    *start = 0;
                }
            }
        }
    }
}

async fn next_wake_time(
    journal: &Journal,
    kind: &str,
    times: RangeInclusive<u64>,
) -> Result<u64, StoreError> {
    // With a limit of 0, this claims nothing.
    let mut claim = Claim::new(kind, 0, 0, 0);
    claim.wake_times = times;
    let claimed = journal.poll_claim(journal.poll_slack(), claim).await?;
    Ok(claimed.next.unwrap_or(NEVER))
}

/// Wakes one page of grains, and returns when the kind must be scanned again. A store that is polled
/// need not look for records before `earliest`.
async fn scan(
    service: &Service,
    journal: &Journal,
    kind: &str,
    earliest: u64,
    wakeups: &mut Wakeups,
) -> Result<u64, StoreError> {
    let store = &journal.connect().await?.store;
    let now = now(service);
    let hidden_until = now + millis(wakeups.begin_page(time::now()));
    let mut claim = Claim::new(kind, now, hidden_until, STORE_PAGE);
    if !journal.poll_slack().is_zero() {
        claim.wake_times = earliest.min(now)..=now + millis(LOOKAHEAD);
    }
    let mut claimed = bounded(store.claim(claim)).await?;

    if claimed.keys.len() < STORE_PAGE {
        claimed.keys.sort();
        claimed.keys.dedup();
        for key in claimed.keys {
            wake(service, kind, &key, Box::new(OnDone(|| ())));
        }
        return Ok(claimed.next.unwrap_or(NEVER));
    }

    let (waking, mut woken) = mpsc::channel::<()>(1);
    for (key, unanswered) in wakeups.add_full_page(claimed.keys) {
        let waking = waking.clone();
        let done = OnDone(move || drop((unanswered, waking)));
        wake(service, kind, &key, Box::new(done));
    }
    drop(waking);
    if wakeups.must_wait() {
        // Works off a backlog at the rate at which grains can be activated.
        time::within(REMINDER_POLL_INTERVAL, woken.recv()).await;
    }
    Ok(claimed.next.unwrap_or(NEVER))
}
