//! Work pulling: job assignment, and the jobs of a lost worker.

use akt::pattern::delivery::{DeliveryFault, MemoryQueue, WorkPool};
use akt::prelude::*;
use akt_tests::support::{Latch, in_virtual_time, on_every_runtime, settle, soon};
use tokio::sync::mpsc;

use super::{Plan, RETRY, depot, parcel};

#[test]
fn every_job_is_done_once_by_some_worker() {
    on_every_runtime(|system| async move {
        let plan = Plan::new();
        let jobs = WorkPool::named("jobs").start(&system).await.unwrap();
        for _ in 0..4 {
            let hand = depot(&system, &plan).await;
            jobs.add(&hand).await.unwrap();
        }
        for number in 1..=300 {
            jobs.send(parcel(number)).await.unwrap();
        }
        soon(jobs.flush()).await.unwrap();
        let mut handled = plan.handled();
        handled.sort_unstable();
        assert_eq!(handled, (1..=300).collect::<Vec<_>>());
    });
}

#[test]
fn killed_worker_jobs_are_reassigned() {
    on_every_runtime(|system| async move {
        let latch = Latch::default();
        let stuck = Plan::waiting(&latch);
        let free = Plan::new();
        let victim = depot(&system, &stuck).await;
        let other = depot(&system, &free).await;
        let jobs = WorkPool::named("jobs")
            .retry(RETRY)
            .start(&system)
            .await
            .unwrap();
        jobs.add_with(&victim, 3).await.unwrap();
        for number in 1..=10 {
            jobs.send(parcel(number)).await.unwrap();
        }
        latch.reached().await;
        jobs.add(&other).await.unwrap();
        victim.kill();
        soon(jobs.flush()).await.unwrap();
        let mut handled = free.handled();
        handled.sort_unstable();
        assert_eq!(handled, (1..=10).collect::<Vec<_>>());
        assert_eq!(stuck.handled(), [] as [u64; 0]);
        // The jobs in its mailbox were certainly not handled. The current one may have been.
        assert_eq!(free.log.count("try 1.2"), 1);
        assert_eq!(free.log.count("try 2.1"), 1);
    });
}

#[test]
fn jobs_wait_for_the_first_worker() {
    in_virtual_time(|system| async move {
        let plan = Plan::new();
        let jobs = WorkPool::named("jobs").start(&system).await.unwrap();
        let receipt = jobs.send(parcel(1)).await.unwrap();
        settle().await;
        assert_eq!(jobs.unconfirmed(), 1);
        let hand = depot(&system, &plan).await;
        jobs.add(&hand).await.unwrap();
        receipt.confirmed().await.unwrap();
    });
}

#[test]
fn removed_worker_finishes_assigned_work_only() {
    in_virtual_time(|system| async move {
        let latch = Latch::default();
        let slow = Plan::waiting(&latch);
        let quick = Plan::new();
        let leaving = depot(&system, &slow).await;
        let jobs = WorkPool::named("jobs").start(&system).await.unwrap();
        jobs.add_with(&leaving, 1).await.unwrap();
        for number in 1..=3 {
            jobs.send(parcel(number)).await.unwrap();
        }
        latch.reached().await;
        jobs.remove(&leaving).await;
        let hand = depot(&system, &quick).await;
        jobs.add(&hand).await.unwrap();
        settle().await;
        assert_eq!((quick.handled(), jobs.unconfirmed()), (vec![2, 3], 1));
        latch.open(1);
        soon(jobs.flush()).await.unwrap();
        assert_eq!(slow.handled(), [1]);
    });
}

#[test]
fn a_busy_worker_that_is_added_again_gets_no_more_jobs() {
    in_virtual_time(|system| async move {
        let latch = Latch::default();
        let slow = Plan::waiting(&latch);
        let quick = Plan::new();
        let busy = depot(&system, &slow).await;
        let jobs = WorkPool::named("jobs").start(&system).await.unwrap();
        jobs.add_with(&busy, 2).await.unwrap();
        for number in 1..=20 {
            jobs.send(parcel(number)).await.unwrap();
        }
        latch.reached().await;
        for demand in [2, 1, 3, 2] {
            jobs.add_with(&busy, demand).await.unwrap();
            settle().await;
            jobs.remove(&busy).await;
            jobs.add_with(&busy, demand).await.unwrap();
            settle().await;
        }
        let hand = depot(&system, &quick).await;
        jobs.add(&hand).await.unwrap();
        settle().await;
        // The slow worker never gets more than three jobs at once.
        assert_eq!((quick.handled().len(), jobs.unconfirmed()), (17, 3));
        latch.open(20);
        soon(jobs.flush()).await.unwrap();
        assert_eq!(slow.handled(), [1, 2, 3]);
    });
}

#[test]
fn failing_job_is_abandoned_after_trying_all_workers() {
    in_virtual_time(|system| async move {
        let plans = [
            Plan::failing(1, usize::MAX, false),
            Plan::failing(1, usize::MAX, true),
        ];
        let (hook, mut given_up) = mpsc::unbounded_channel();
        let jobs = WorkPool::named("jobs")
            .attempts(4)
            .retry(RETRY)
            .on_rejected(move |rejected| hook.send(rejected).unwrap())
            .start(&system)
            .await
            .unwrap();
        for plan in &plans {
            let hand = depot(&system, plan).await;
            jobs.add(&hand).await.unwrap();
        }
        let receipt = jobs.send(parcel(1)).await.unwrap();
        let fault = receipt.confirmed().await.unwrap_err();
        assert!(matches!(fault, DeliveryFault::Rejected { attempts: 4, .. }));
        assert_eq!(given_up.recv().await.unwrap().attempts, 4);
        for plan in &plans {
            assert_eq!(plan.log.all().len(), 2, "they take turns");
        }
        soon(jobs.send(parcel(2)).await.unwrap().confirmed())
            .await
            .unwrap();
    });
}

#[test]
fn unfinished_jobs_pass_to_next_pool() {
    in_virtual_time(|system| async move {
        let queue = MemoryQueue::new();
        let start = || {
            WorkPool::named("jobs")
                .durable(queue.clone())
                .start(&system)
        };
        let first = start().await.unwrap();
        for number in 1..=5 {
            first.send(parcel(number)).await.unwrap();
        }
        let second = start().await.unwrap();
        let refused = first.send(parcel(6)).await.unwrap_err();
        assert!(matches!(refused.fault(), DeliveryFault::Fenced { .. }));
        let plan = Plan::new();
        let hand = depot(&system, &plan).await;
        second.add(&hand).await.unwrap();
        soon(second.flush()).await.unwrap();
        second.stop().await;
        assert_eq!(plan.handled(), [1, 2, 3, 4, 5]);
        assert!(queue.is_empty());
    });
}

#[test]
fn a_pool_without_workers_ends_with_its_system() {
    in_virtual_time(|system| async move {
        let jobs = WorkPool::named("jobs").start(&system).await.unwrap();
        let receipt = jobs.send(parcel(1)).await.unwrap();
        soon(system.shutdown()).await;
        let fault = soon(receipt.confirmed()).await.unwrap_err();
        assert_eq!(fault, DeliveryFault::SystemStopped);
        let hand = never(&system).await;
        let worker = jobs.add(&hand).await;
        assert_eq!(worker, Err(DeliveryFault::SystemStopped));
    });
}

/// A reference to an actor of a system that has ended.
async fn never(system: &ActorSystem) -> super::DepotRef {
    let plan = Plan::new();
    let spawned = system.spawn(super::Depot { plan: plan.clone() }).await;
    assert!(spawned.is_err(), "the system has ended");
    let other = ActorSystem::new("other").unwrap();
    depot(&other, &plan).await
}
