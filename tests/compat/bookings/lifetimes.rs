//! Durable grains that are kept alive, or that have left their first behavior state.

use akt::Node;
use akt::prelude::*;

use super::super::workload::{retry, wait_for};
use super::{Booking, OFFICE, assert_log, wait_for_log, waiting_calls};

const KEPT: u32 = 1;

/// This booking was kept, and then released.
const RELEASED: u32 = 2;

/// This booking was in the state `Paid` when its node stopped. 0.2.0 did not store that.
const PAID: u32 = 3;

pub(super) async fn start(node: &Node) {
    for (key, is_kept) in [(KEPT, true), (RELEASED, true), (RELEASED, false)] {
        let booking = node.grain::<Booking>(key);
        retry(|| booking.keep(is_kept)).await;
    }
    pay(node, "first").await;
}

/// The booking is `Open` again after a restart, so the ticket waits for its state.
pub(super) async fn send_ticket(node: &Node) {
    let office = node.grain::<Booking>(OFFICE);
    retry(|| office.send_ticket(PAID).idempotency_key("ticket")).await;
}

pub(super) async fn finish(node: &Node) {
    check_kept_grains(node).await;
    finish_payment(node).await;
}

/// No call has reached either booking since the node has started.
async fn check_kept_grains(node: &Node) {
    let is_active = |key| async move { Ok(node.is_active::<Booking>(&key).await.ok()) };
    wait_for("the kept booking", &Some(true), || is_active(KEPT)).await;
    wait_for("the released booking", &Some(false), || is_active(RELEASED)).await;
}

/// The booking must start in its first state, with its stored fields.
async fn finish_payment(node: &Node) {
    let booking = node.grain::<Booking>(PAID);
    assert!(!retry(|| booking.is_paid()).await, "the booking is paid");
    assert_log(node, PAID, &["paid"]).await;
    let calls = waiting_calls(node, PAID).await;
    let calls = Vec::from_iter(calls.iter().map(|call| (call.method, call.failures)));
    assert_eq!(calls, [(Some("issue_ticket"), 0)]);

    pay(node, "second").await;
    wait_for_log(node, PAID, &["paid", "paid", "ticket"]).await;
    let rejected = AskError::Rejected("Paid".into());
    assert_eq!(booking.pay().await, Err(rejected));
}

async fn pay(node: &Node, key: &str) {
    let booking = node.grain::<Booking>(PAID);
    retry(|| booking.pay().idempotency_key(key)).await;
    assert!(retry(|| booking.is_paid()).await, "the booking is not paid");
}
