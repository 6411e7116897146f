//! Stored calls and sagas that have failed in the outage.

use std::time::{Duration, UNIX_EPOCH};

use akt::Node;
use akt::saga::SagaStatus;
use futures_util::TryStreamExt;
use tokio::time::timeout;

use super::super::workload::{DEADLINE, retry, wait_for};
use super::{
    Booking, Health, Manifest, OFFICE, Supplier, Trip, assert_log, payee_of, wait_for_log,
    waiting_calls,
};

/// The bookings whose charge waits for an operator, because it has failed after an ask.
const PARKED_SEND: u32 = 10;
const PARKED_REMINDER: u32 = 11;

/// The booking of the trip that is suspended because its step has failed after an ask.
const CHARGED_TRIP: u32 = 12;

/// The booking of the trip that is suspended because its step has used up its attempts.
const CONFIRMED_TRIP: u32 = 13;

/// Each trip, with a part of the reason for its suspension.
const TRIPS: [(u32, &str); 2] = [
    (CHARGED_TRIP, "its ask `note` may have taken effect"),
    (CONFIRMED_TRIP, "failed 2 times"),
];

/// The manifest that has a postponed send, and a later send of the same sender.
const MANIFEST: u32 = 14;

/// The clocks of the samples start in January 1970, so no call that akt retries by itself is due this late.
const PARKED_DUE_MIN: Duration = Duration::from_hours(365 * 24);

pub(super) async fn start(node: &Node) {
    Supplier::of(node.system()).set(Health::Down);
    let office = node.grain::<Booking>(OFFICE);
    retry(|| office.send_charge(PARKED_SEND).idempotency_key("charge")).await;
    let booking = node.grain::<Booking>(PARKED_REMINDER);
    let remind = || booking.remind_to_charge(payee_of(PARKED_REMINDER));
    retry(|| remind().idempotency_key("charge")).await;

    for (booking, _) in TRIPS {
        let saga = node.saga::<Trip>(booking.to_string());
        let trip = || Trip {
            booking,
            is_charged: booking == CHARGED_TRIP,
        };
        retry(|| saga.start(trip())).await;
        let status = || async { Ok(saga.status().await?.name()) };
        wait_for("the status of a trip", &"suspended", status).await;
    }
    for key in [PARKED_SEND, PARKED_REMINDER] {
        wait_for_failures(node, key, &[1]).await;
    }
    check_waiting_for_operator(node).await;

    // This comes last, because the node must stop before the send is retried.
    send_entry(node, 1).await;
    wait_for_entries(node, &[(1, 1)]).await;
}

pub(super) async fn send_later_entry(node: &Node) {
    send_entry(node, 2).await;
}

pub(super) async fn finish(node: &Node) {
    wait_for_entries(node, &[(1, 1), (2, 0)]).await;
    Supplier::of(node.system()).set(Health::Up);
    wait_for_entries(node, &[]).await;
    let manifest = node.grain::<Manifest>(MANIFEST);
    let mut numbers = retry(|| manifest.numbers()).await;
    // A later send may overtake a postponed one.
    numbers.sort_unstable();
    assert_eq!(numbers, [1, 2], "the entries of the manifest");

    // The node has delivered what was due, and the end of the outage must have changed nothing else.
    check_waiting_for_operator(node).await;
    repair_parked_calls(node).await;
    resume_trips(node).await;
}

async fn send_entry(node: &Node, number: u32) {
    let office = node.grain::<Booking>(OFFICE);
    let key = &format!("entry-{number}");
    retry(|| office.send_entry(MANIFEST, number).idempotency_key(key)).await;
}

/// Waits until the store holds exactly these sends to the manifest, each given by its number and its failures.
async fn wait_for_entries(node: &Node, expected: &[(u32, u32)]) {
    let stored = node.stored::<Manifest>().entity(&MANIFEST);
    let stored = stored.expect("the key is short");
    let entries = || async {
        let calls = stored.calls().map_ok(|it| (it.arguments, it.failures));
        let entries = calls.try_collect::<Vec<_>>().await;
        Ok(entries.expect("the store lists the calls"))
    };
    let expected = expected
        .iter()
        .map(|(number, failures)| (Some(format!("number: {number}")), *failures));
    wait_for(
        "the sends to the manifest",
        &Vec::from_iter(expected),
        entries,
    )
    .await;
}

/// Waits until the calls that the store holds for a booking have these numbers of failures.
async fn wait_for_failures(node: &Node, key: u32, expected: &[u32]) {
    let failures = || async {
        let calls = waiting_calls(node, key).await;
        Ok(Vec::from_iter(calls.iter().map(|call| call.failures)))
    };
    let what = format!("the failures of the calls of booking {key}");
    wait_for(&what, &expected.to_vec(), failures).await;
}

/// Checks that the calls are parked and the trips suspended, and that each ask has taken effect once.
async fn check_waiting_for_operator(node: &Node) {
    for (key, reminder) in [(PARKED_SEND, None), (PARKED_REMINDER, Some("charge"))] {
        let calls = waiting_calls(node, key).await;
        assert_eq!(calls.len(), 1, "booking {key}: {calls:?}");
        for call in calls {
            assert_eq!(call.reminder.as_deref(), reminder);
            assert_eq!(call.method, Some("charge"));
            assert_eq!(call.arguments, Some(format!("payee: {}", payee_of(key))));
            assert_eq!(call.failures, 1);
            assert!(call.is_failing(), "{call:?}");
            assert!(call.due > Some(UNIX_EPOCH + PARKED_DUE_MIN), "{call:?}");
        }
        assert_log(node, key, &[]).await;
        assert_log(node, payee_of(key), &["credited"]).await;
    }

    for (key, cause) in TRIPS {
        let saga = node.saga::<Trip>(key.to_string());
        let status = retry(|| saga.status()).await;
        assert!(
            matches!(&status, SagaStatus::Suspended(reason) if reason.contains(cause)),
            "trip {key} is {status}"
        );
        assert_log(node, key, &["reserved"]).await;
    }
    assert_log(node, payee_of(CHARGED_TRIP), &["credited"]).await;
}

/// Retries the send, which repeats its ask because that had no key, and drops the reminder.
async fn repair_parked_calls(node: &Node) {
    for key in [PARKED_SEND, PARKED_REMINDER] {
        let stored = node.stored::<Booking>().entity(&key);
        let stored = stored.expect("the key is short");
        for call in waiting_calls(node, key).await {
            let repaired = if key == PARKED_SEND {
                stored.retry_call(call.id).await
            } else {
                stored.drop_call(call.id).await
            };
            repaired.expect("an operator can repair the call");
        }
        wait_for_failures(node, key, &[]).await;
    }

    wait_for_log(node, PARKED_SEND, &["charged"]).await;
    assert_log(node, payee_of(PARKED_SEND), &["credited", "credited"]).await;
    assert_log(node, PARKED_REMINDER, &[]).await;
    assert_log(node, payee_of(PARKED_REMINDER), &["credited"]).await;
}

/// Each trip repeats only the step that has failed, with its ask.
async fn resume_trips(node: &Node) {
    for (key, _) in TRIPS {
        let saga = node.saga::<Trip>(key.to_string());
        retry(|| saga.resume()).await;
        let result = timeout(DEADLINE, saga.result()).await;
        assert_eq!(result, Ok(Ok(())), "trip {key}");
    }

    assert_log(node, CHARGED_TRIP, &["reserved", "charged"]).await;
    assert_log(node, payee_of(CHARGED_TRIP), &["credited", "credited"]).await;
    assert_log(node, CONFIRMED_TRIP, &["reserved", "confirmed"]).await;
}
