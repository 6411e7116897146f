//! Finds due reminders and overdue durable sends, and wakes their grains.
//!
//! Every host of a kind scans it. A claim only keeps the other hosts from repeating the wakeup for
//! a while, so no record depends on one node staying alive.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::select;
use tokio::sync::mpsc;

use super::{DurableService, now, wake};
use crate::actor::StoreError;
use crate::base::join::join_all;
use crate::base::limits::{REMINDER_POLL_INTERVAL, REMINDER_RETRY, STORE_PAGE};
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::format::OnDone;
use crate::persistence::journal::{DurableGrains, Journal, bounded, millis};
use crate::persistence::poll_timer::{PollTimer, SKIP_LIMIT};
use crate::persistence::polling;

/// Bounds the query rate, for example while another node has the due records locked.
const MIN_INTERVAL: Duration = Duration::from_millis(5);

pub(super) async fn run(service: Arc<Service>, durable: Arc<DurableService>) {
    let cluster = &service.coordinator().cluster;
    let journal = Journal::of(cluster.system());
    let mut timer = PollTimer::default();
    while durable.verified().await.is_ok() {
        durable.next_scan.store(u64::MAX, Ordering::Release);
        // A withdrawn node's claim would hide a record from an owner that it cannot wake.
        let is_withdrawn = cluster.snapshot().exclusion.is_withdrawn;
        let mut is_complete = !is_withdrawn;
        for kind in durable.kinds.iter().filter(|_| !is_withdrawn) {
            match scan(&service, &journal, kind).await {
                Ok(next) => drop(durable.next_scan.fetch_min(next, Ordering::AcqRel)),
                Err(error) => {
                    tracing::debug!(%error, "failed to scan for due reminders");
                    is_complete = false;
                }
            }
        }
        if !journal.poll_slack().is_zero() {
            let due = Box::pin(until_due(&service, &durable));
            select(due, Box::pin(poll_wake_times(&journal, &durable))).await;
            continue;
        }
        let due = async {
            loop {
                let left = durable
                    .next_scan
                    .load(Ordering::Acquire)
                    .saturating_sub(now(&service));
                let left = Duration::from_millis(left).clamp(MIN_INTERVAL, SKIP_LIMIT);
                if time::within(left, durable.rescheduled.notified())
                    .await
                    .is_none()
                {
                    break;
                }
            }
        };
        let idle_time = if is_complete {
            SKIP_LIMIT
        } else {
            Duration::ZERO
        };
        let next_poll = timer.wait(&journal, REMINDER_POLL_INTERVAL, idle_time);
        select(pin!(due), pin!(next_poll)).await;
    }
}

/// Waits for the time of the next scan. The wall clock may jump, so this reads it periodically.
async fn until_due(service: &Service, durable: &DurableService) {
    let left = || {
        let next = durable.next_scan.load(Ordering::Acquire);
        Duration::from_millis(next.saturating_sub(now(service)))
    };
    time::sleep(MIN_INTERVAL).await;
    while !left().is_zero() {
        time::within(
            left().min(REMINDER_POLL_INTERVAL),
            durable.rescheduled.notified(),
        )
        .await;
    }
}

/// Schedules scans for the records that other nodes write, with reads that the store can merge.
async fn poll_wake_times(journal: &Journal, durable: &DurableService) {
    let slack = journal.poll_slack();
    while durable.verified().await.is_ok() {
        time::sleep(REMINDER_POLL_INTERVAL - slack).await;
        let mut reads = Vec::new();
        for kind in &durable.kinds {
            reads.push(next_wake_time(journal, kind));
        }
        let times = polling::merged(slack, join_all(reads)).await;
        if let Some(next) = times.into_iter().flatten().min() {
            durable.next_scan.fetch_min(next, Ordering::AcqRel);
            durable.rescheduled.notify_one();
        }
    }
}

async fn next_wake_time(journal: &Journal, kind: &str) -> Option<u64> {
    // With a limit of 0, this claims nothing.
    let read = async { bounded(journal.connect().await?.store.claim(kind, 0, 0, 0)).await };
    match read.await {
        Ok(claimed) => claimed.next,
        Err(error) => {
            tracing::debug!(%error, "failed to poll for due reminders");
            None
        }
    }
}

/// Wakes one page of grains, and returns when the kind must be scanned again.
async fn scan(service: &Service, journal: &Journal, kind: &str) -> Result<u64, StoreError> {
    let store = &journal.connect().await?.store;
    let now = now(service);
    let mut claimed =
        bounded(store.claim(kind, now, now + millis(REMINDER_RETRY), STORE_PAGE)).await?;
    let has_backlog = claimed.keys.len() >= STORE_PAGE;
    claimed.keys.sort();
    claimed.keys.dedup();
    let (waking, mut woken) = mpsc::channel::<()>(1);
    for key in claimed.keys {
        let waking = waking.clone();
        wake(
            service,
            kind,
            &key,
            Some(Box::new(OnDone(move || drop(waking)))),
        );
    }
    drop(waking);
    if has_backlog {
        // Works off a backlog at the rate at which grains can be activated.
        time::within(REMINDER_POLL_INTERVAL, woken.recv()).await;
    }
    Ok(claimed.next.unwrap_or(u64::MAX))
}
