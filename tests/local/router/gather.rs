//! Strategies that send copies: broadcast, scatter-gather-first, tail-chopping.

use std::time::Duration;

use akt::actor::{DeadLetterReason, NotRouted, SendFault};
use akt::pattern::router::Router;
use akt::prelude::*;
use akt_tests::support::{in_virtual_time, pass, settle, soon, task};
use tokio::time::Instant;

use super::Answer::{Fail, Never, Ok as Answers};
use super::{Answer, Parcel, Shop, Worker, hold_all, pool, routed};

const MS: Duration = Duration::from_millis(1);

fn shop(answers: &[Answer]) -> Shop {
    Shop {
        answers: answers.to_vec(),
        ..Shop::default()
    }
}

/// Asks a scatter-gather router. Returns the result and the elapsed milliseconds.
async fn scattered(
    system: &ActorSystem,
    answers: &[Answer],
) -> (Result<usize, AskError<String>>, u128) {
    let builder = Router::<Worker>::pool(system).size(answers.len());
    let builder = builder.scatter_gather(MS * 100);
    let workers = builder.spawn_with(shop(answers).factory()).await.unwrap();
    let start = Instant::now();
    let answer = workers.question().await;
    let took = start.elapsed().as_millis();
    workers.kill();
    workers.stopped().await;
    (answer, took)
}

#[test]
fn first_reply_wins() {
    in_virtual_time(|system| async move {
        let (answer, took) = scattered(&system, &[Answers(50), Answers(20), Answers(80)]).await;
        assert_eq!(answer, Ok(1));
        assert!((20..=22).contains(&took), "{took}");
    });
}

#[test]
fn failure_is_reported_only_when_all_fail() {
    in_virtual_time(|system| async move {
        let (answer, took) = scattered(&system, &[Fail(5), Answers(30), Fail(10), Never]).await;
        assert_eq!(answer, Ok(1));
        assert!((30..=32).contains(&took), "{took}");
        let (answer, took) = scattered(&system, &[Fail(5), Fail(30), Fail(10)]).await;
        assert_eq!(
            answer,
            Err(AskError::Handler("1 failed".to_owned())),
            "the last one"
        );
        assert!((30..=32).contains(&took), "{took}");
    });
}

#[test]
fn ask_times_out_without_reply() {
    in_virtual_time(|system| async move {
        let (answer, took) = scattered(&system, &[Fail(5), Never, Answers(300)]).await;
        assert_eq!(answer, Err(AskError::Timeout));
        assert!((100..=102).contains(&took), "{took}");
        let (answer, took) = scattered(&system, &[Never]).await;
        assert_eq!(answer, Err(AskError::Timeout));
        assert!((100..=102).contains(&took), "{took}");
    });
}

#[test]
fn routee_terminating_during_ask_counts_as_failed() {
    in_virtual_time(|system| async move {
        let workers = pool(&system, 2).scatter_gather(MS * 100);
        let shop = shop(&[Never, Answers(30)]);
        let workers = workers.spawn_with(shop.factory()).await.unwrap();
        let asking = task({
            let workers = workers.reference();
            async move { workers.question().await }
        });
        settle().await;
        workers.routees()[0].kill();
        assert_eq!(soon(asking).await, Ok(1));
    });
}

#[test]
fn uncloneable_message_is_returned_for_any_routee_count() {
    in_virtual_time(|system| async move {
        for size in [1, 2] {
            let pool = || Router::<Worker>::pool(&system).size(size);
            let builders = [
                pool().broadcast(),
                pool().scatter_gather(MS),
                pool().tail_chopping(MS, MS),
            ];
            for builder in builders {
                let workers = builder.spawn_with(Shop::default().factory()).await.unwrap();
                let back = workers.carry(Parcel(7)).tell().unwrap_err();
                let fault = SendFault::NotRouted(NotRouted::NotCloneable);
                assert_eq!(back.fault(), &fault);
                assert!(!fault.is_transient());
                let error = workers.carry(Parcel(7)).await.unwrap_err();
                assert_eq!(error, AskError::NotSent(fault));
                assert_eq!(routed(&workers.stats()), vec![0; size]);
            }
        }
    });
}

#[test]
fn broadcast_reaches_all_and_returns_one_reply() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 3).broadcast();
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        for number in 0..10 {
            workers.work(number).tell().unwrap();
        }
        shop.has_done(30).await;
        for me in 0..3 {
            let own = shop.log.all().into_iter();
            let own = own.filter(|entry| entry.starts_with(&format!("{me}:")));
            let order: Vec<String> = (0..10).map(|number| format!("{me}:{number}")).collect();
            assert_eq!(own.collect::<Vec<_>>(), order);
        }
        assert!(workers.work(10).await.unwrap() < 3);
        shop.has_done(33).await;
        assert_eq!(routed(&workers.stats()), [11, 11, 11]);
    });
}

#[test]
fn full_routee_misses_broadcast_and_is_reported() {
    in_virtual_time(|system| async move {
        let shop = Shop::default();
        let builder = pool(&system, 2).broadcast();
        let builder = builder.routees(|spawn| spawn.mailbox(MailboxKind::bounded(1)));
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let letters = system.dead_letters(8);
        hold_all(&workers, &shop).await;
        let full = workers.routees()[0].clone();
        full.work(100).tell().unwrap();
        workers.work(0).tell().unwrap();
        let letter = soon(letters.recv()).await.unwrap();
        assert_eq!(letter.reason, DeadLetterReason::MailboxFull);
        assert_eq!(letter.path, full.path());
        assert_eq!(workers.stats().missed, 1);
        // Every mailbox is now full, so the message is returned.
        let back = workers.work(1).tell().unwrap_err();
        assert_eq!(back.fault(), &SendFault::MailboxFull);
        let waiting = task({
            let workers = workers.reference();
            async move { workers.work(2).send().await }
        });
        settle().await;
        assert_eq!(workers.stats().missed, 1);
        shop.latch.open(2);
        soon(waiting).await.unwrap();
        shop.has_done(4).await;
        assert_eq!((shop.log.count("0:2"), shop.log.count("1:2")), (1, 1));
    });
}

#[test]
fn tail_chopping_asks_next_routee_after_each_interval() {
    in_virtual_time(|system| async move {
        let builder = pool(&system, 4).tail_chopping(MS * 10, MS * 100);
        let shop = shop(&[Never, Never, Answers(5), Answers(0)]);
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        let start = Instant::now();
        assert_eq!(workers.question().await, Ok(2));
        let took = start.elapsed().as_millis();
        assert!((25..=28).contains(&took), "{took}");
        assert_eq!(shop.log.all(), ["asked 0", "asked 1", "asked 2"]);
        pass(MS * 200).await;
        assert_eq!(shop.log.all().len(), 3, "nobody is asked after the answer");
        assert_eq!(workers.question().await, Ok(2), "0 and 1 are busy for ever");
        assert_eq!(routed(&workers.stats()), [1, 2, 2, 0]);
    });
}

#[test]
fn fast_reply_sends_no_backup_request() {
    in_virtual_time(|system| async move {
        let builder = pool(&system, 3).tail_chopping(MS * 10, MS * 100);
        let shop = shop(&[Answers(1); 3]);
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        for me in [0, 1, 2, 0] {
            assert_eq!(workers.question().await, Ok(me));
        }
        pass(MS * 200).await;
        assert_eq!(shop.log.all().len(), 4);
    });
}

#[test]
fn tail_chopping_times_out_or_fails_early_when_all_fail() {
    in_virtual_time(|system| async move {
        let builder = pool(&system, 2).tail_chopping(MS * 10, MS * 100);
        let silent = shop(&[Never, Fail(1)]);
        let workers = builder.spawn_with(silent.factory()).await.unwrap();
        let start = Instant::now();
        assert_eq!(workers.question().await, Err(AskError::Timeout));
        let took = start.elapsed().as_millis();
        assert!((100..=102).contains(&took), "{took}");

        let builder = Router::<Worker>::pool(&system).size(2);
        let builder = builder.tail_chopping(MS * 10, MS * 100);
        let failing = shop(&[Fail(2), Fail(2)]);
        let workers = builder.spawn_with(failing.factory()).await.unwrap();
        let start = Instant::now();
        let failure = workers.question().await.unwrap_err();
        assert_eq!(failure, AskError::Handler("1 failed".to_owned()));
        let took = start.elapsed().as_millis();
        assert!((12..=15).contains(&took), "{took}");
    });
}

#[test]
fn tail_chopping_tells_one_routee_and_stops_on_cancel() {
    in_virtual_time(|system| async move {
        let builder = pool(&system, 3).tail_chopping(MS * 10, MS * 100);
        let shop = shop(&[Never; 3]);
        let workers = builder.spawn_with(shop.factory()).await.unwrap();
        workers.work(7).tell().unwrap();
        pass(MS * 200).await;
        assert_eq!(shop.done(), 1);
        let given_up = workers.question().timeout(MS * 15).await;
        assert_eq!(given_up, Err(AskError::Timeout));
        pass(MS * 200).await;
        assert_eq!(shop.log.all(), ["0:7", "asked 1", "asked 2"]);
    });
}
