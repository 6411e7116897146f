//! Successive incarnations of a producer, and terminations without a notification.

use std::sync::mpsc::channel;
use std::time::Duration;

use akt::pattern::delivery::{Delivery, DeliveryFault, Producer};
use akt::prelude::*;
use akt_tests::limits::{DELIVERY_MEMORY, DELIVERY_WINDOW_MAX};
use akt_tests::support::{
    Latch, Wait, in_virtual_time, on_every_runtime, one_thread, outside, soon, thread, virtual_time,
};

use super::{DepotRef, Parcel, Plan, depot, parcel};

/// Starts an incarnation of the producer `p`.
async fn run(system: &ActorSystem, depot: &DepotRef) -> Producer<Parcel> {
    let builder = Delivery::to(depot).named("p");
    builder.start(system).await.expect("it starts")
}

#[test]
fn new_incarnation_survives_the_goodbye_of_the_old() {
    on_every_runtime(|system| async move {
        let plan = Plan::new();
        let depot = depot(&system, &plan).await;
        for round in 0..50 {
            let old = run(&system, &depot).await;
            soon(old.send_confirmed(parcel(2 * round))).await.unwrap();
            drop(old);
            let new = run(&system, &depot).await;
            soon(new.send_confirmed(parcel(2 * round + 1)))
                .await
                .unwrap();
            soon(new.stop()).await;
        }
        assert_eq!(plan.handled(), (0..100).collect::<Vec<_>>());
    });
}

#[test]
fn superseded_producer_is_notified_after_successor_stops() {
    in_virtual_time(|system| async move {
        let depot = depot(&system, &Plan::new()).await;
        let first = run(&system, &depot).await;
        first.send_confirmed(parcel(1)).await.unwrap();
        let second = run(&system, &depot).await;
        second.send_confirmed(parcel(2)).await.unwrap();
        let by = second.epoch();
        second.stop().await;
        assert_eq!(soon(first.ended()).await, DeliveryFault::Fenced { by });
    });
}

#[test]
fn a_delivery_whose_runtime_has_ended_did_not_panic() {
    let runtime = one_thread();
    let parcels = runtime.wait(async {
        let system = ActorSystem::new("gone").unwrap();
        let depot = depot(&system, &Plan::new()).await;
        run(&system, &depot).await
    });
    drop(runtime);
    outside(async move {
        let refused = soon(parcels.send(parcel(1))).await.unwrap_err();
        assert_eq!(refused.fault(), &DeliveryFault::SystemStopped);
        let fault = soon(parcels.ended()).await;
        assert_eq!(fault, DeliveryFault::SystemStopped);
    });
}

/// A task that never sleeps would keep virtual time from advancing, and this test would time out.
#[test]
fn idle_producer_never_wakes() {
    let (done, is_done) = channel();
    thread(move || {
        virtual_time().wait(async {
            let system = ActorSystem::new("idle").unwrap();
            let plan = Plan::new();
            let depot = depot(&system, &plan).await;
            let parcels = run(&system, &depot).await;
            parcels.send_confirmed(parcel(1)).await.unwrap();
            let long = tokio::time::timeout(3 * DELIVERY_MEMORY, parcels.ended());
            assert!(long.await.is_err(), "it is still there");
            soon(parcels.send_confirmed(parcel(2))).await.unwrap();
            assert_eq!(plan.handled(), [1, 2]);
            system.shutdown().await;
        });
        done.send(()).expect("somebody waits for it");
    });
    let end = is_done.recv_timeout(Duration::from_secs(60));
    end.expect("virtual time goes on");
}

/// With the largest window in the mailbox, the work per message must not be linear in the window.
#[test]
fn the_widest_window_may_be_in_flight_at_once() {
    in_virtual_time(|system| async move {
        let latch = Latch::default();
        let plan = Plan::waiting(&latch);
        let depot = depot(&system, &plan).await;
        let parcels = Delivery::to(&depot)
            .window(DELIVERY_WINDOW_MAX)
            .in_flight(DELIVERY_WINDOW_MAX)
            .start(&system)
            .await
            .unwrap();
        let count = DELIVERY_WINDOW_MAX as u64;
        for number in 1..=count {
            parcels.send(parcel(number)).await.unwrap();
        }
        latch.open(DELIVERY_WINDOW_MAX);
        soon(parcels.flush()).await.unwrap();
        assert_eq!(plan.handled(), (1..=count).collect::<Vec<_>>());
    });
}
