//! Resuming suspended actors, and notifying callers when an actor never resumes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::prelude::*;
use akt::supervision::{Directive, DirectiveOnce, Exhausted, Failure, Restart, Strategy};
use akt_tests::support::{
    Log, Warnings, in_virtual_time, on_every_runtime, pass, settle, soon, task,
};

/// A counter with configurable failures.
#[actor]
struct Kid {
    bad_greetings: Arc<AtomicU32>,
    log: Log,
    count: u32,
}

fn one_less(left: &AtomicU32) -> bool {
    let less = |left: u32| left.checked_sub(1);
    left.try_update(Ordering::AcqRel, Ordering::Acquire, less)
        .is_ok()
}

#[handlers]
impl Kid {
    #[on(started)]
    fn started(&mut self) -> Result<(), StartError> {
        if one_less(&self.bad_greetings) {
            return Err(StartError::new("planned: greeting"));
        }
        self.log.add("greeted");
        Ok(())
    }

    #[handler]
    pub fn add(&mut self) -> u32 {
        self.count += 1;
        self.count
    }

    #[handler]
    pub fn boom(&mut self) {
        panic!("planned: boom");
    }

    #[handler]
    pub fn restarts(&self, ctx: &Ctx<Self>) -> u32 {
        ctx.restarts()
    }
}

#[derive(Clone, Default)]
struct Faults {
    factories: Arc<AtomicU32>,
    greetings: Arc<AtomicU32>,
    log: Log,
}

impl Faults {
    fn factory(&self) -> impl Fn() -> Kid + Send + Sync + 'static {
        let faults = self.clone();
        move || {
            assert!(!one_less(&faults.factories), "planned: factory");
            Kid {
                bad_greetings: Arc::clone(&faults.greetings),
                log: faults.log.clone(),
                count: 0,
            }
        }
    }
}

/// A parent whose children escalate every failure except handler panics.
#[actor]
struct Boss {
    faults: Faults,
}

#[handlers]
impl Boss {
    #[handler]
    pub async fn kid(&mut self, ctx: &mut Ctx<Self>) -> KidRef {
        let kid = ctx.spawn_with(self.faults.factory());
        let kid = kid.decide(|failure: &Failure<_>| match failure.to_string() {
            text if text.contains("boom") => Directive::Restart,
            _ => Directive::Escalate,
        });
        kid.await.expect("a kid")
    }

    /// Spawns a child that is never restarted.
    #[handler]
    pub async fn brittle(&mut self, ctx: &mut Ctx<Self>) -> KidRef {
        let kid = ctx.spawn_with(self.faults.factory());
        kid.restart(Restart::never()).await.expect("a kid")
    }

    /// Spawns a child that is suspended by its first failure.
    #[handler]
    pub async fn suspending(&mut self, strategy: Strategy, ctx: &mut Ctx<Self>) -> KidRef {
        ctx.strategy(strategy);
        let limit = Restart::limit(0, Duration::from_secs(1)).then(Exhausted::Suspend);
        let kid = ctx.spawn_with(self.faults.factory());
        kid.restart(limit).await.expect("a kid")
    }

    #[handler]
    pub async fn kids(&mut self, ctx: &mut Ctx<Self>) -> Vec<KidRef> {
        ctx.strategy(Strategy::OneForAll);
        let pauses = Backoff::fixed(Duration::from_secs(1));
        let limit = Restart::limit(5, Duration::from_secs(3600)).backoff(pauses);
        let mut kids = Vec::new();
        for _ in 0..3 {
            let kid = ctx.spawn_with(self.faults.factory());
            kids.push(kid.restart(limit.clone()).await.expect("a kid"));
        }
        kids
    }
}

/// Spawns a parent with three children that restart together.
async fn family(system: &ActorSystem) -> (BossRef, Vec<KidRef>) {
    let faults = Faults::default();
    let boss = system.spawn(Boss { faults }).await.unwrap();
    let kids = soon(boss.kids()).await.unwrap();
    (boss, kids)
}

/// Spawns a parent that resumes on escalation, which also resumes the child.
async fn lenient(system: &ActorSystem, faults: &Faults) -> BossRef {
    let faults = faults.clone();
    let boss = system.spawn(Boss { faults });
    boss.decide(|_| DirectiveOnce::Resume).await.unwrap()
}

#[test]
fn sibling_in_restart_backoff_is_stopped_with_others() {
    in_virtual_time(|system| async move {
        let (boss, kids) = family(&system).await;
        // The first restart in the window is immediate. The second follows a backoff.
        assert_eq!(soon(kids[1].boom()).await, Err(AskError::Panicked));
        settle().await;
        assert_eq!(soon(kids[1].boom()).await, Err(AskError::Panicked));
        settle().await;
        let brittle = soon(boss.brittle()).await.unwrap();
        assert_eq!(soon(brittle.boom()).await, Err(AskError::Panicked));
        for kid in &kids {
            assert_eq!(soon(kid.stopped()).await.reason, StopReason::Stopped);
        }
    });
}

#[test]
fn resume_after_failed_transition_restarts() {
    on_every_runtime(|system| async move {
        let faults = Faults::default();
        let boss = lenient(&system, &faults).await;
        let kid = soon(boss.kid()).await.unwrap();
        assert_eq!(soon(kid.add()).await, Ok(1));
        faults.factories.store(2, Ordering::Release);
        assert_eq!(soon(kid.boom()).await, Err(AskError::Panicked));
        assert_eq!(soon(kid.add()).await, Ok(1), "with fresh state");
        assert_eq!(soon(kid.add()).await, Ok(2));
        assert_eq!(faults.factories.load(Ordering::Acquire), 0);
        assert_eq!(faults.log.all(), ["greeted", "greeted"]);
    });
}

#[test]
fn repeated_resume_failures_restart_with_backoff() {
    in_virtual_time(|system| async move {
        let faults = Faults::default();
        let boss = lenient(&system, &faults).await;
        let kid = soon(boss.kid()).await.unwrap();
        faults.factories.store(u32::MAX, Ordering::Release);
        kid.boom().tell().unwrap();
        for _ in 0..100 {
            pass(Duration::from_millis(100)).await;
        }
        let built = u32::MAX - faults.factories.load(Ordering::Acquire);
        assert!((10..30).contains(&built), "{built} times in ten seconds");
        faults.factories.store(0, Ordering::Release);
        assert_eq!(soon(kid.add()).await, Ok(1), "it comes back at last");
    });
}

#[test]
fn resume_after_failed_hook_restarts_and_reruns_it() {
    on_every_runtime(|system| async move {
        let faults = Faults::default();
        let boss = lenient(&system, &faults).await;
        faults.greetings.store(2, Ordering::Release);
        let kid = soon(boss.kid()).await.unwrap();
        assert_eq!(soon(kid.add()).await, Ok(1));
        assert_eq!(faults.log.all(), ["greeted"], "before its first message");
        assert_eq!(soon(kid.restarts()).await, Ok(2));
    });
}

#[test]
fn reinstated_actor_keeps_state_despite_earlier_failure() {
    on_every_runtime(|system| async move {
        let kid = system
            .spawn_with(Faults::default().factory())
            .restart(Restart::never().then(Exhausted::Suspend))
            .await
            .unwrap();
        assert_eq!(soon(kid.boom()).await, Err(AskError::Panicked));
        kid.restart().unwrap();
        assert_eq!(soon(kid.add()).await, Ok(1));
        kid.suspend().unwrap();
        let waits = task(kid.add().into_future());
        settle().await;
        kid.reinstate().unwrap();
        assert_eq!(soon(waits).await, Ok(2), "its state is kept");
        assert_eq!(soon(kid.restarts()).await, Ok(1));
    });
}

/// Waits in its start hook for a child that cannot make progress.
#[actor]
struct Starter {
    faults: Faults,
}

#[handlers]
impl Starter {
    #[on(start)]
    async fn start(&mut self, ctx: &mut Ctx<Self>) -> Result<(), SpawnError> {
        let kid = ctx.spawn_with(self.faults.factory());
        let kid = kid.decide(|_| Directive::Escalate).await?;
        self.faults.log.add("starts");
        kid.boom().tell().expect("it is alive");
        std::future::pending::<()>().await;
        Ok(())
    }

    #[handler]
    pub fn nothing(&self) {}
}

#[test]
fn a_spawn_fails_when_the_start_would_be_suspended() {
    on_every_runtime(|system| async move {
        let faults = Faults::default();
        let factory = {
            let faults = faults.clone();
            move || Starter {
                faults: faults.clone(),
            }
        };
        for exhausted in [Exhausted::Suspend, Exhausted::Escalate] {
            let spawn = system
                .spawn_with(factory.clone())
                .name("it")
                .restart(Restart::never().then(exhausted));
            let error = soon(spawn).await.expect_err("it cannot start");
            assert!(matches!(error, SpawnError::Ended(_)), "{error}");
            assert!(error.to_string().contains("boom"), "{error}");
        }
        assert_eq!(faults.log.count("starts"), 2, "each was tried once");
        let next = system.spawn_with(faults.factory()).name("it");
        assert!(soon(next).await.is_ok());
    });
}

/// Waits in its start hook for a child that hangs.
#[actor]
struct Hopeful;

#[handlers]
impl Hopeful {
    #[on(start)]
    async fn start(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        let child = ctx.spawn(Hanging).await?;
        child.hang().await.map_err(StartError::from)
    }
}

#[actor]
struct Hanging;

#[handlers]
impl Hanging {
    #[handler]
    pub async fn hang(&mut self) {
        std::future::pending::<()>().await;
    }
}

#[test]
fn start_delayed_by_child_is_still_reported() {
    in_virtual_time(|system| async move {
        let limit = Duration::from_secs(1);
        for _ in 0..2 {
            let spawn = system.spawn(Hopeful).name("it").start_timeout(limit);
            let outcome = soon(spawn.stop_timeout(limit)).await;
            assert!(matches!(outcome, Err(SpawnError::TimedOut(_))));
        }
    });
}

#[test]
fn siblings_restart_together_with_failed_actor() {
    in_virtual_time(|system| async move {
        let (_, kids) = family(&system).await;
        // The first restart in the window is immediate. The second follows a backoff.
        assert_eq!(soon(kids[1].boom()).await, Err(AskError::Panicked));
        for kid in &kids {
            assert_eq!(soon(kid.restarts()).await, Ok(1));
        }
        assert_eq!(soon(kids[1].boom()).await, Err(AskError::Panicked));
        settle().await;
        let back = Log::default();
        let answers: Vec<_> = kids
            .iter()
            .map(|kid| {
                let kid = kid.clone();
                let back = back.clone();
                task(async move {
                    assert_eq!(kid.restarts().await, Ok(2));
                    back.add("back");
                })
            })
            .collect();
        pass(Duration::from_millis(990)).await;
        assert!(back.all().is_empty(), "they pause together");
        pass(Duration::from_millis(20)).await;
        for answer in answers {
            soon(answer).await;
        }
    });
}

#[test]
fn group_restarts_with_a_child_that_a_failure_suspended() {
    in_virtual_time(|system| async move {
        let resumptions: [fn(&KidRef); 2] =
            [|kid| kid.reinstate().unwrap(), |kid| kid.restart().unwrap()];
        for (strategy, expected) in [
            (Strategy::OneForOne, [0, 1, 0]),
            (Strategy::OneForAll, [1, 1, 1]),
            (Strategy::RestForOne, [0, 1, 1]),
        ] {
            for resume in resumptions {
                let boss = lenient(&system, &Faults::default()).await;
                let mut kids = Vec::new();
                for _ in 0..3 {
                    kids.push(boss.suspending(strategy).await.unwrap());
                }
                // A suspension without a failure restarts nothing.
                kids[1].suspend().unwrap();
                kids[1].reinstate().unwrap();
                assert_eq!(kids[1].boom().await, Err(AskError::Panicked));
                settle().await;
                assert!(kids[1].is_suspended());
                assert_eq!(kids[2].restarts().await, Ok(0));

                resume(&kids[1]);
                settle().await;
                for (kid, restarts) in kids.iter().zip(expected) {
                    assert_eq!(kid.restarts().await, Ok(restarts), "{strategy:?}");
                }
            }
        }
    });
}

#[test]
fn restart_without_a_factory_warns() {
    in_virtual_time(|system| async move {
        let warnings = Warnings::capture();
        let boss = lenient(&system, &Faults::default()).await;
        boss.restart().unwrap();
        settle().await;
        assert!(warnings.take().contains("spawn it with `spawn_with`"));
    });
}
