//! The limit and lifetime of pending asks in routers that gather replies.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use akt::actor::{DeadLetterReason, SendFault};
use akt::pattern::router::{PoolBuilder, Router};
use akt::prelude::*;
use akt_tests::limits::ROUTER_POLL_INTERVAL;
use akt_tests::support::{in_virtual_time, on_every_runtime, pass, settle, soon, task};
use tokio::time::Instant;

use super::Answer::{Never, Ok as Answers};
use super::{Shop, Worker, hold_all};

const MS: Duration = Duration::from_millis(1);
const HOUR: Duration = Duration::from_secs(3600);

/// The maximum number of pending asks per router.
const HELD: usize = 100;

/// Returns builders for scatter-gather and tail-chopping pools.
fn gathering(system: &ActorSystem, size: usize, within: Duration) -> [PoolBuilder<Worker>; 2] {
    let pool = || Router::<Worker>::pool(system).size(size).max_pending(HELD);
    [
        pool().scatter_gather(within),
        pool().tail_chopping(MS * 10, within),
    ]
}

#[test]
fn completed_ask_holds_no_slot_or_copy() {
    in_virtual_time(|system| async move {
        for builder in gathering(&system, 2, HOUR) {
            let workers = builder.spawn_with(Shop::default().factory()).await.unwrap();
            let load = Arc::new(());
            assert!(workers.weigh(Arc::clone(&load)).await.is_ok());
            settle().await;
            assert_eq!(Arc::strong_count(&load), 1);
            let start = Instant::now();
            for _ in 0..=HELD {
                workers.count().await.unwrap();
            }
            assert_eq!(start.elapsed(), Duration::ZERO, "none waited for a place");
        }
    });
}

#[test]
fn abandoned_ask_frees_its_slot() {
    in_virtual_time(|system| async move {
        let shop = Shop {
            answers: vec![Never],
            ..Shop::default()
        };
        let builder = Router::<Worker>::pool(&system)
            .scatter_gather(HOUR)
            .max_pending(HELD);
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let asks: Vec<_> = (0..HELD)
            .map(|_| workers.question().into_future())
            .collect();
        let full = workers.question().tell();
        assert!(full.is_ok(), "what is told needs no place");
        let start = Instant::now();
        let waiting = workers.question().into_future();
        let waiting = task(async move {
            let mut waiting = waiting;
            let held = tokio::time::timeout(ROUTER_POLL_INTERVAL * 2, waiting.sent()).await;
            (held.is_ok(), start.elapsed())
        });
        settle().await;
        drop(asks);
        let (sent, took) = waiting.await;
        assert!(sent && took <= ROUTER_POLL_INTERVAL + MS, "{took:?}");
    });
}

#[test]
fn canceled_ask_frees_its_slot_immediately() {
    in_virtual_time(|system| async move {
        for builder in gathering(&system, 1, HOUR) {
            let shop = Shop {
                answers: vec![Never],
                ..Shop::default()
            };
            let workers = builder.spawn_with(shop.factory()).await.unwrap();
            let mut asks: Vec<_> = (0..HELD)
                .map(|_| workers.question().into_future())
                .collect();
            poll_fn(|cx| {
                let mut asks = asks.iter_mut();
                let waits = asks.all(|ask| Pin::new(ask).poll(cx).is_pending());
                assert!(waits);
                Poll::Ready(())
            })
            .await;
            settle().await;
            let start = Instant::now();
            drop(asks);
            let mut next = workers.question().into_future();
            soon(next.sent()).await;
            assert_eq!(start.elapsed(), Duration::ZERO);
        }
    });
}

#[test]
fn waiting_asks_get_slots_in_turn() {
    on_every_runtime(|system| async move {
        for builder in gathering(&system, 1, HOUR) {
            let shop = Shop {
                answers: vec![Answers(1)],
                ..Shop::default()
            };
            let builder = builder.max_pending(1);
            let workers = builder.spawn_with(shop.factory()).await.unwrap();
            let asks: Vec<_> = (0..5)
                .map(|_| {
                    let workers = workers.clone();
                    task(async move { workers.question().await })
                })
                .collect();
            for asked in asks {
                assert_eq!(soon(asked).await, Ok(0));
            }
        }
    });
}

#[test]
fn ask_rerouted_while_waiting_needs_no_second_slot() {
    in_virtual_time(|system| async move {
        let shop = Shop {
            answers: vec![Answers(0); 2],
            ..Shop::default()
        };
        let group = Router::<Worker, _>::group(&system).tail_chopping(MS * 10, HOUR);
        let group = group.max_pending(1).build();
        for _ in 0..2 {
            let worker = system.spawn(shop.worker());
            let worker = worker.mailbox(MailboxKind::bounded(1)).await.unwrap();
            group.add(&worker).unwrap();
        }
        hold_all(&group, &shop).await;
        let routees = group.routees();
        for routee in &routees {
            routee.count().tell().unwrap();
        }
        let start = Instant::now();
        let asked = task(async move { group.question().await });
        settle().await;
        routees[0].kill();
        routees[0].stopped().await;
        shop.latch.open(1);
        assert_eq!(soon(asked).await, Ok(1));
        assert!(start.elapsed() < MS * 10, "{:?}", start.elapsed());
    });
}

#[test]
fn ask_timeout_includes_wait_for_slot() {
    in_virtual_time(|system| async move {
        let shop = Shop {
            answers: vec![Never],
            ..Shop::default()
        };
        let builder = Router::<Worker>::pool(&system)
            .scatter_gather(MS * 100)
            .max_pending(HELD);
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let asks: Vec<_> = (0..HELD)
            .map(|_| workers.question().into_future())
            .collect();
        settle().await;
        pass(MS * 50).await;
        let start = Instant::now();
        assert_eq!(workers.question().await, Err(AskError::Timeout));
        let took = start.elapsed();
        assert!((MS * 100..=MS * 103).contains(&took), "{took:?}");
        drop(asks);
    });
}

#[test]
fn ask_timeout_includes_wait_for_capacity() {
    in_virtual_time(|system| async move {
        for builder in gathering(&system, 2, MS * 100) {
            let shop = Shop {
                answers: vec![Answers(0); 2],
                ..Shop::default()
            };
            let builder = builder.routees(|spawn| spawn.mailbox(MailboxKind::bounded(1)));
            let workers = builder.spawn_with(shop.factory()).await.unwrap();
            hold_all(&workers, &shop).await;
            for routee in workers.routees() {
                routee.count().tell().unwrap();
            }
            let start = Instant::now();
            assert_eq!(workers.question().await, Err(AskError::Timeout));
            let took = start.elapsed();
            assert!((MS * 100..=MS * 103).contains(&took), "{took:?}");
            shop.latch.open(2);
            shop.has_done(2).await;
            assert!(workers.question().await.is_ok());
        }
    });
}

#[test]
fn unreachable_routee_misses_copy_and_is_reported() {
    in_virtual_time(|system| async move {
        let empty = Router::<Worker, _>::group(&system).name("empty").build();
        let clerk = system.spawn(Shop::default().worker()).await.unwrap();
        let group = Router::<Worker, _>::group(&system).broadcast().build();
        group.add(&clerk).unwrap();
        group.add(&empty.reference()).unwrap();
        let letters = system.dead_letters(4);
        assert_eq!(group.count().await, Ok(0));
        let letter = soon(letters.recv()).await.unwrap();
        assert_eq!(letter.reason, DeadLetterReason::Undeliverable);
        assert_eq!(letter.path.as_str(), "/router/empty");
        let fault = empty.count().tell().unwrap_err();
        assert!(matches!(fault.fault(), SendFault::NotRouted(_)));
    });
}
