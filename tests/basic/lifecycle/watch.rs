//! Death watch. A watcher is notified exactly once, after the target's last message, or immediately
//! if the target has already stopped.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};

use akt::prelude::*;
use akt_tests::support::{Latch, Log, on_every_runtime, settle, soon, task, until};

/// Logs termination notifications.
#[actor]
struct Watcher {
    log: Log,
    latch: Latch,
}

#[handlers]
impl Watcher {
    #[handler]
    pub fn watch(&mut self, target: TargetRef, ctx: &mut Ctx) {
        ctx.watch(&target).expect("of this process");
    }

    #[handler]
    pub fn unwatch(&mut self, target: TargetRef, ctx: &mut Ctx) {
        ctx.unwatch(&target);
    }

    #[handler]
    pub fn unwatch_and_watch(&mut self, target: TargetRef, ctx: &mut Ctx) {
        ctx.unwatch(&target);
        ctx.watch(&target).expect("of this process");
    }

    #[handler]
    pub fn spawn_child(&mut self, name: String, ctx: &mut Ctx) -> TargetRef {
        ctx.spawn(target()).name(name).start().expect("a child")
    }

    #[handler]
    pub fn watch_self(&mut self, ctx: &mut Ctx<Self>) {
        let this = ctx.this();
        ctx.watch(&this).expect("of this process");
    }

    #[handler]
    pub async fn wait(&self) {
        self.latch.wait().await;
    }

    #[handler]
    pub fn hear(&mut self, number: u64) {
        self.log.add(number.to_string());
    }

    #[handler]
    pub fn burst(&self) {
        panic!("planned: burst")
    }

    #[on(terminated)]
    async fn terminated(&mut self, terminated: Terminated) {
        tokio::task::yield_now().await;
        let Terminated { path, reason, .. } = terminated;
        self.log.add(format!("{} {reason}", path.name()));
    }
}

#[actor]
struct Target {
    latch: Latch,
}

#[handlers]
impl Target {
    #[handler]
    pub async fn speak(&mut self, to: WatcherRef, words: u64, ctx: &mut Ctx) {
        for number in 0..words {
            let _ = to.hear(number).tell();
        }
        ctx.stop();
    }

    #[handler]
    pub async fn wait(&self) {
        self.latch.wait().await;
    }

    #[handler]
    pub fn burst(&self) {
        panic!("planned: burst")
    }

    #[handler]
    pub fn nothing(&self) {}
}

fn watcher() -> (Watcher, Log, Latch) {
    let log = Log::default();
    let latch = Latch::default();
    let actor = Watcher {
        log: log.clone(),
        latch: latch.clone(),
    };
    (actor, log, latch)
}

fn target() -> Target {
    Target {
        latch: Latch::default(),
    }
}

/// Runs on the terminating thread, at the moment when `stopped` can return.
struct OnStopped(WatcherRef, Log);

impl Wake for OnStopped {
    fn wake(self: Arc<Self>) {
        let Self(parent, log) = &*self;
        log.add(format!("{} children", parent.stats().unwrap().children));
        parent.hear(1).tell().unwrap();
    }
}

#[test]
fn parent_knows_of_a_termination_once_stopped_returns() {
    on_every_runtime(|system| async move {
        let (actor, log, _) = watcher();
        let parent = system.spawn(actor).await.unwrap();
        let child = parent.spawn_child("child".to_owned()).await.unwrap();
        let listed = Log::default();
        let waker = Waker::from(Arc::new(OnStopped(parent.clone(), listed.clone())));
        let mut stopped = pin!(child.stopped());
        let polled = stopped.as_mut().poll(&mut Context::from_waker(&waker));
        assert!(polled.is_pending());
        parent.watch(child.clone()).await.unwrap();
        child.stop();
        until("both are handled", || log.all().len() == 2).await;
        assert_eq!(listed.all(), ["0 children"]);
        assert_eq!(log.all(), ["child stopped", "1"]);
    });
}

#[test]
fn termination_is_reported_once_with_its_reason() {
    on_every_runtime(|system| async move {
        let (actor, log, _) = watcher();
        let watcher = system.spawn(actor).await.unwrap();
        let mut targets = Vec::new();
        for name in ["stopped", "killed", "failed", "drained"] {
            let target = system.spawn(target()).name(name).await.unwrap();
            watcher.watch(target.clone()).await.unwrap();
            watcher.watch(target.clone()).await.unwrap();
            targets.push(target);
        }
        targets[0].stop();
        targets[1].kill();
        targets[2].burst().tell().unwrap();
        targets[3].drain();
        for target in &targets {
            soon(target.stopped()).await;
        }
        watcher.hear(0).await.unwrap();
        let mut told = log.all();
        told.sort();
        assert_eq!(
            told,
            [
                "0",
                "drained stopped",
                "failed failed",
                "killed killed",
                "stopped stopped"
            ]
        );
    });
}

#[test]
fn parent_is_notified_only_of_watched_children() {
    on_every_runtime(|system| async move {
        let (actor, log, _) = watcher();
        let parent = system.spawn(actor).await.unwrap();
        let ignored = parent.spawn_child("ignored".into()).await.unwrap();
        let watched = parent.spawn_child("watched".into()).await.unwrap();
        parent.watch(watched.clone()).await.unwrap();
        for child in [ignored, watched] {
            child.stop();
            soon(child.stopped()).await;
        }
        until("it is told", || !log.all().is_empty()).await;
        parent.hear(0).await.unwrap();
        assert_eq!(log.all(), ["watched stopped", "0"]);
    });
}

/// Stops when the actor that it watches stops.
#[actor]
struct Shadow {
    of: TargetRef,
}

#[handlers]
impl Shadow {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx) {
        ctx.watch(&self.of).expect("of this process");
    }

    #[on(terminated)]
    fn terminated(&mut self, _terminated: Terminated, ctx: &mut Ctx) {
        ctx.stop();
    }
}

#[test]
fn watcher_can_terminate_with_watched_actor() {
    on_every_runtime(|system| async move {
        let of = system.spawn(target()).await.unwrap();
        let shadow = system.spawn(Shadow { of: of.clone() }).await.unwrap();
        of.burst().tell().unwrap();
        assert_eq!(soon(of.stopped()).await.reason, StopReason::Failed);
        assert_eq!(soon(shadow.stopped()).await.reason, StopReason::Stopped);
    });
}

#[test]
fn terminated_follows_last_message() {
    on_every_runtime(|system| async move {
        const WORDS: u64 = 100;
        for _ in 0..20 {
            let (actor, log, _) = watcher();
            let watcher = system.spawn(actor).await.unwrap();
            let target = system.spawn(target()).name("it").await.unwrap();
            watcher.watch(target.clone()).await.unwrap();
            target.speak(watcher.clone(), WORDS).tell().unwrap();
            until("it is told", || log.count("it stopped") == 1).await;
            let mut expected: Vec<String> = (0..WORDS).map(|number| number.to_string()).collect();
            expected.push("it stopped".into());
            assert_eq!(log.all(), expected);
        }
    });
}

#[test]
fn watching_terminated_actor_notifies_immediately() {
    on_every_runtime(|system| async move {
        let (actor, log, _) = watcher();
        let watcher = system.spawn(actor).await.unwrap();
        let target = system.spawn(target()).name("it").await.unwrap();
        target.stop();
        assert_eq!(soon(target.stopped()).await.reason, StopReason::Stopped);
        let again = soon(target.stopped()).await;
        assert_eq!(again.reason, StopReason::Stopped, "known also afterwards");
        assert_eq!(again.uid, target.uid());
        assert_eq!(again.path, target.path());
        for round in 1..3 {
            watcher.watch(target.clone()).await.unwrap();
            until("it is told", || log.count("it stopped") == round).await;
        }
        watcher.hear(0).await.unwrap();
        assert_eq!(log.all().len(), 3, "once for each watch");
    });
}

#[test]
fn unwatch_discards_queued_notification() {
    on_every_runtime(|system| async move {
        let (actor, log, latch) = watcher();
        let watcher = system.spawn(actor).await.unwrap();
        let first = system.spawn(target()).name("first").await.unwrap();
        watcher.watch(first.clone()).await.unwrap();
        watcher.unwatch(first.clone()).await.unwrap();
        first.stop();
        soon(first.stopped()).await;
        // Here the notification is already queued behind the unwatch.
        let second = system.spawn(target()).name("second").await.unwrap();
        watcher.watch(second.clone()).await.unwrap();
        let wait = task(watcher.wait().into_future());
        latch.reached().await;
        watcher.unwatch(second.clone()).tell().unwrap();
        second.stop();
        soon(second.stopped()).await;
        latch.open(1);
        wait.await.unwrap();
        watcher.hear(0).await.unwrap();
        assert_eq!(log.all(), ["0"]);
    });
}

#[test]
fn rewatch_notifies_once() {
    on_every_runtime(|system| async move {
        let (actor, log, latch) = watcher();
        let watcher = system.spawn(actor).await.unwrap();
        let target = system.spawn(target()).name("it").await.unwrap();
        watcher.watch(target.clone()).await.unwrap();
        let wait = task(watcher.wait().into_future());
        latch.reached().await;
        watcher.unwatch_and_watch(target.clone()).tell().unwrap();
        target.stop();
        soon(target.stopped()).await;
        latch.open(1);
        wait.await.unwrap();
        until("it is told", || !log.all().is_empty()).await;
        for number in 0..3 {
            watcher.hear(number).await.unwrap();
        }
        assert_eq!(log.all().len(), 4, "{:?}", log.all());
    });
}

#[test]
fn watchers_and_watches_survive_restart() {
    on_every_runtime(|system| async move {
        let log = Log::default();
        let latch = Latch::default();
        let watcher = {
            let log = log.clone();
            let latch = latch.clone();
            let build = move || Watcher {
                log: log.clone(),
                latch: latch.clone(),
            };
            system.spawn_with(build).await.unwrap()
        };
        let target = system.spawn_with(target).name("it").await.unwrap();
        watcher.watch(target.clone()).await.unwrap();
        target.burst().tell().unwrap();
        target.nothing().await.unwrap();
        watcher.hear(0).await.unwrap();
        assert_eq!(log.all(), ["0"], "a restart is no end");
        watcher.burst().tell().unwrap();
        watcher.hear(1).await.unwrap();
        target.stop();
        until("it is told", || log.count("it stopped") == 1).await;
        assert_eq!(log.all(), ["0", "1", "it stopped"]);
    });
}

#[test]
fn all_watchers_are_notified() {
    on_every_runtime(|system| async move {
        let count = if cfg!(akt_sanitize) { 50 } else { 1000 };
        let log = Log::default();
        let target = system.spawn(target()).name("it").await.unwrap();
        for _ in 0..count {
            let (mut actor, _, _) = watcher();
            actor.log = log.clone();
            let watcher = system.spawn(actor).await.unwrap();
            watcher.watch(target.clone()).await.unwrap();
        }
        let futures: Vec<_> = (0..count)
            .map(|_| {
                let target = target.clone();
                task(async move { target.stopped().await })
            })
            .collect();
        settle().await;
        target.kill();
        for future in futures {
            assert_eq!(soon(future).await.reason, StopReason::Killed);
        }
        until("all are told", || log.count("it killed") == count).await;
    });
}

#[test]
fn suspended_watcher_is_notified_on_resume() {
    on_every_runtime(|system| async move {
        let (actor, log, _) = watcher();
        let watcher = system.spawn(actor).await.unwrap();
        let target = system.spawn(target()).name("it").await.unwrap();
        watcher.watch(target.clone()).await.unwrap();
        watcher.suspend().unwrap();
        until("it is suspended", || watcher.is_suspended()).await;
        target.kill();
        soon(target.stopped()).await;
        assert!(log.all().is_empty(), "{:?}", log.all());
        watcher.reinstate().unwrap();
        until("it is told", || !log.all().is_empty()).await;
        assert_eq!(log.all(), ["it killed"]);
    });
}

#[test]
fn watching_self_is_harmless() {
    on_every_runtime(|system| async move {
        let (actor, log, _) = watcher();
        let watcher = system.spawn(actor).await.unwrap();
        watcher.watch_self().await.unwrap();
        watcher.stop();
        soon(watcher.stopped()).await;
        assert!(log.all().is_empty());
    });
}

#[test]
fn watches_racing_termination_are_notified_once() {
    on_every_runtime(|system| async move {
        let rounds = if cfg!(akt_sanitize) { 20 } else { 200 };
        for round in 0..rounds {
            let (actor, log, _) = watcher();
            let watcher = system.spawn(actor).await.unwrap();
            let target = system.spawn(target()).name("it").await.unwrap();
            let watch = task(watcher.watch(target.clone()).into_future());
            if round % 2 == 0 {
                tokio::task::yield_now().await;
            }
            target.kill();
            soon(watch).await.unwrap();
            soon(target.stopped()).await;
            until("it is told", || log.all().len() == 1).await;
            watcher.hear(0).await.unwrap();
            assert_eq!(log.all().len(), 2, "{:?}", log.all());
            watcher.kill();
        }
    });
}

#[test]
fn wait_for_termination_can_be_canceled_repeatedly() {
    on_every_runtime(|system| async move {
        let target = system.spawn(target()).await.unwrap();
        for _ in 0..1000 {
            let mut stopped = Box::pin(target.stopped());
            tokio::select! {
                biased;
                _ = &mut stopped => panic!("it lives"),
                () = tokio::task::yield_now() => {}
            }
        }
        let stopped = task({
            let target = target.clone();
            async move { target.stopped().await }
        });
        settle().await;
        target.stop();
        assert_eq!(soon(stopped).await.uid, target.uid());
    });
}
