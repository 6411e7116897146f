//! Dependency injection, streaming replies and weak references.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};

use akt::actor::{StreamError, StreamSender, Streaming, TrySendError};
use akt::prelude::*;
use akt_tests::support::{Latch, Log, OnDrop, on_every_runtime, soon, task, until};

struct Database(&'static str);
struct Cache;

#[actor(requires(Database))]
struct Shop {
    found: Option<&'static str>,
}

#[handlers]
impl Shop {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx) {
        self.found = ctx.dependency::<Database>().map(|database| database.0);
    }

    #[handler]
    pub fn found(&self, ctx: &Ctx) -> (Option<&'static str>, bool) {
        (self.found, ctx.dependency::<Cache>().is_some())
    }

    #[handler]
    pub fn panic(&self) {
        panic!("planned: panic");
    }
}

#[test]
fn missing_dependency_fails_start() {
    on_every_runtime(|system| async move {
        let error = soon(system.spawn(Shop { found: None })).await.unwrap_err();
        assert!(
            matches!(error, SpawnError::Missing(name) if name.ends_with("Database")),
            "{error}"
        );
        let spawn = system.spawn(Shop { found: None }).name("shop").with(Cache);
        assert!(matches!(soon(spawn).await, Err(SpawnError::Missing(_))));
        let spawn = system.spawn_with(|| Shop { found: None }).name("shop");
        let shop = soon(
            spawn
                .with(Database("old"))
                .with_shared(Arc::new(Database("new"))),
        )
        .await
        .unwrap();
        assert_eq!(soon(shop.found()).await, Ok((Some("new"), false)));
        assert_eq!(soon(shop.panic()).await, Err(AskError::Panicked));
        let after = soon(shop.found()).await;
        assert_eq!(
            after,
            Ok((Some("new"), false)),
            "a restart keeps what it was given"
        );
    });
}

struct Witness(Log);

impl Wake for Witness {
    fn wake(self: Arc<Self>) {
        self.0.add("told");
    }
}

#[test]
fn dependencies_are_dropped_with_the_actor() {
    struct Guard(#[allow(dead_code, reason = "dropped with the guard")] OnDrop);
    on_every_runtime(|system| async move {
        let log = Log::default();
        let guard = Guard(OnDrop(log.clone(), "gone"));
        let spawn = system.spawn(Shop { found: None });
        let shop = soon(spawn.with(Database("db")).with(guard)).await.unwrap();
        let mut stopped = pin!(shop.stopped());
        let witness = Waker::from(Arc::new(Witness(log.clone())));
        let polled = stopped.as_mut().poll(&mut Context::from_waker(&witness));
        assert!(polled.is_pending());
        shop.stop();
        until("its end is told", || log.count("told") == 1).await;
        assert_eq!(log.all(), ["gone", "told"], "though there is a reference");
    });
}

/// Streams numbers.
#[actor]
struct Numbers {
    log: Log,
    kept: Vec<StreamSender<u32>>,
}

#[handlers]
impl Numbers {
    #[handler]
    pub fn up_to(&mut self, end: u32, credit: usize, ctx: &mut Ctx<Self>) -> Streaming<u32> {
        let (sender, stream) = Streaming::channel(credit);
        let log = self.log.clone();
        ctx.pipe(async move {
            for number in 0..end {
                if sender.send(number).await.is_err() {
                    log.add("reader gone");
                    return;
                }
                log.add(format!("sent {number}"));
            }
            sender.finish();
        })
        .then(|_: &mut Self, _, _| ());
        stream
    }

    #[handler]
    pub fn keep(&mut self) -> Streaming<u32> {
        let (sender, stream) = Streaming::channel(2);
        self.kept.push(sender);
        stream
    }

    #[handler]
    pub fn try_send(&mut self, number: u32) -> Vec<Result<(), TrySendError<u32>>> {
        self.kept
            .iter()
            .map(|sender| sender.try_send(number))
            .collect()
    }

    #[handler]
    pub fn finish(&mut self) {
        self.kept.drain(..).for_each(StreamSender::finish);
    }

    #[handler]
    pub async fn wait(&self, latch: Latch) {
        latch.wait().await;
    }
}

fn numbers(log: &Log) -> Numbers {
    Numbers {
        log: log.clone(),
        kept: Vec::new(),
    }
}

#[test]
fn a_stream_comes_in_order_and_its_sender_waits_for_credit() {
    on_every_runtime(|system| async move {
        let log = Log::default();
        let actor = system.spawn(numbers(&log)).await.unwrap();
        let all = soon(actor.up_to(100, 3)).await.unwrap();
        assert_eq!(soon(all.collect()).await, Ok((0..100).collect()));
        let mut slow = soon(actor.up_to(100, 3)).await.unwrap();
        until("its credit is used up", || log.count("sent 2") == 2).await;
        soon(actor.try_send(0)).await.unwrap();
        assert_eq!(log.count("sent 3"), 1, "that of the first stream");
        assert_eq!(soon(slow.next()).await, Some(Ok(0)));
        until("there is credit again", || log.count("sent 3") == 2).await;
        drop(slow);
        until("the sender hears that the reader has gone", || {
            log.count("reader gone") == 1
        })
        .await;
    });
}

#[test]
fn aborted_stream_is_distinguished_from_completed_one() {
    on_every_runtime(|system| async move {
        let actor = system.spawn(numbers(&Log::default())).await.unwrap();
        let mut finished = soon(actor.keep()).await.unwrap();
        assert_eq!(soon(actor.try_send(1)).await, Ok(vec![Ok(())]));
        assert_eq!(soon(actor.try_send(2)).await, Ok(vec![Ok(())]));
        assert_eq!(
            soon(actor.try_send(3)).await,
            Ok(vec![Err(TrySendError::NoCredit(3))])
        );
        soon(actor.finish()).await.unwrap();
        for expected in [Some(Ok(1)), Some(Ok(2)), None, None] {
            assert_eq!(soon(finished.next()).await, expected);
        }
        let mut broken = soon(actor.keep()).await.unwrap();
        soon(actor.try_send(7)).await.unwrap();
        actor.stop();
        soon(actor.stopped()).await;
        for expected in [Some(Ok(7)), Some(Err(StreamError::Unfinished)), None] {
            assert_eq!(soon(broken.next()).await, expected);
        }
    });
}

#[test]
fn weak_reference_upgrades_only_while_actor_is_alive() {
    on_every_runtime(|system| async move {
        let actor = system.spawn(numbers(&Log::default())).await.unwrap();
        let weak = actor.downgrade().unwrap();
        let strong = weak.upgrade().expect("it lives");
        assert_eq!(strong.uid(), actor.uid());
        drop(strong);
        actor.stop();
        soon(actor.stopped()).await;
        assert!(weak.upgrade().is_none(), "it has ended");
        drop(actor);
        assert!(weak.clone().upgrade().is_none());
    });
}

#[test]
fn weak_references_race_termination() {
    on_every_runtime(|system| async move {
        for _ in 0..200 {
            let actor = system.spawn(numbers(&Log::default())).await.unwrap();
            let weak = actor.downgrade().unwrap();
            let racing = task(async move {
                let mut found = 0;
                while let Some(strong) = weak.upgrade() {
                    found += 1;
                    drop(strong);
                    tokio::task::yield_now().await;
                }
                found
            });
            tokio::task::yield_now().await;
            actor.kill();
            drop(actor);
            soon(racing).await;
        }
    });
}
