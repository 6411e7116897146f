//! Inline execution, in which the caller of an ask runs an idle actor whose handler opts in.

use std::cell::Cell;
use std::future::poll_fn;
use std::hint::black_box;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Barrier};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use akt::actor::{ActorPath, ActorRef, RefTarget, StopKind, Unsent};
use akt::prelude::*;
use akt_tests::support::{Wait, outside, soon, task, threads};
use tokio::sync::oneshot;

const ASKS: u32 = 200;

thread_local! {
    /// Whether this thread is polling for a reply.
    static LOOKS: Cell<bool> = const { Cell::new(false) };
}

#[actor]
#[derive(Default)]
struct Quick {
    handled: u64,
    inside: u64,
}

#[handlers]
impl Quick {
    #[handler(inline)]
    pub fn place(&mut self) -> ThreadId {
        thread::current().id()
    }

    /// Blocks on the barrier, if there is one.
    #[handler(inline)]
    pub fn meet(&mut self, others: Option<Arc<Barrier>>) {
        if let Some(others) = others {
            others.wait();
        }
    }

    #[handler(inline)]
    pub fn signal(&mut self, done: Option<oneshot::Sender<()>>) {
        if let Some(done) = done {
            done.send(()).unwrap();
        }
    }

    #[handler(inline)]
    pub fn count(&mut self) -> u64 {
        self.handled += 1;
        self.handled
    }

    #[handler(inline)]
    pub fn raise(&mut self, flag: Arc<AtomicBool>) {
        flag.store(true, Ordering::Release);
    }

    /// Asks `other` until the flag is set, which requires this handler to yield.
    #[handler(inline)]
    pub async fn ask_until(&mut self, other: QuickRef, flag: Arc<AtomicBool>) -> u64 {
        let mut asked = 0;
        while !flag.load(Ordering::Acquire) {
            asked = other.count().await.unwrap();
        }
        asked
    }

    #[handler(inline)]
    pub async fn count_of(&mut self, other: QuickRef) -> u64 {
        other.count().await.unwrap()
    }

    /// Like [`ask_until`](Self::ask_until), through an intermediate actor.
    #[handler(inline)]
    pub async fn ask_until_by(&mut self, middle: QuickRef, other: QuickRef, flag: Arc<AtomicBool>) {
        while !flag.load(Ordering::Acquire) {
            middle.count_of(other.clone()).await.unwrap();
        }
    }

    /// Returns whether the handler is running inline.
    #[handler(inline)]
    pub fn is_inside(&mut self) -> bool {
        LOOKS.get()
    }

    /// Counts inline executions.
    #[handler(inline)]
    pub fn note_inside(&mut self) {
        self.inside += u64::from(LOOKS.get());
    }

    #[handler(inline)]
    pub fn inside(&mut self) -> u64 {
        self.inside
    }

    #[handler(inline)]
    pub fn runtime(&mut self) -> tokio::runtime::Id {
        tokio::runtime::Handle::current().id()
    }

    /// Asks from a separate runtime created in this handler.
    #[handler(inline)]
    pub fn runtime_from_within(&mut self, other: QuickRef) -> tokio::runtime::Id {
        tokio::task::block_in_place(|| outside(other.runtime())).unwrap()
    }

    #[handler(inline)]
    pub async fn place_of(&mut self, other: QuickRef) -> bool {
        other.place().await.unwrap() == thread::current().id()
    }

    /// Alternates computing and asking. Returns the most steps taken while `turns` did not change.
    #[handler(inline)]
    pub async fn steps(&mut self, other: QuickRef, turns: Arc<AtomicU64>) -> u32 {
        let mut seen = 0;
        let mut steps = 0;
        let mut most = 0;
        for _ in 0..1_000 {
            let now = turns.load(Ordering::Relaxed);
            steps = if now == seen { steps + 1 } else { 0 };
            seen = now;
            most = most.max(steps);
            let end = Instant::now() + Duration::from_micros(100);
            while Instant::now() < end {}
            other.count().await.unwrap();
        }
        most
    }

    /// Uses a quarter of a tokio thread's stack, then asks the next actor.
    #[handler(inline)]
    pub async fn deep(&mut self, mut others: Vec<QuickRef>) -> u32 {
        black_box(&std::mem::MaybeUninit::<[u8; 500_000]>::uninit());
        match others.pop() {
            Some(next) => 1 + next.deep(others).await.unwrap(),
            None => 1,
        }
    }

    /// Blocks until `other` replies.
    #[handler(inline)]
    pub fn count_blocking(&mut self, other: QuickRef) -> u64 {
        tokio::task::block_in_place(|| outside(other.count())).unwrap()
    }
}

/// Returns whether the flag is set within 30 seconds.
fn spin_until(flag: &AtomicBool) -> bool {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !flag.load(Ordering::Acquire) && Instant::now() < deadline {
        std::hint::spin_loop();
    }
    flag.load(Ordering::Acquire)
}

async fn spawn(system: &ActorSystem) -> QuickRef {
    system.spawn(Quick::default()).await.unwrap()
}

#[test]
fn a_caller_runs_an_inline_handler_of_an_idle_actor() {
    threads(2).wait(async {
        let system = ActorSystem::new("helping").unwrap();
        let actor = spawn(&system).await;
        let asks = task(async move {
            // Retry, because a worker may take the actor first.
            loop {
                let mut ask = pin!(actor.is_inside().into_future());
                let looked = poll_fn(|cx| {
                    LOOKS.set(true);
                    let polled = ask.as_mut().poll(cx);
                    LOOKS.set(false);
                    polled
                });
                if looked.await.unwrap() {
                    return;
                }
            }
        });
        soon(asks).await;
        let caller = spawn(&system).await;
        let other = spawn(&system).await;
        let asks = async { while !caller.place_of(other.clone()).await.unwrap() {} };
        soon(asks).await;
        soon(system.shutdown()).await;
    });
}

#[test]
fn concurrent_asks_run_in_parallel() {
    threads(3).wait(async {
        let system = ActorSystem::new("beside").unwrap();
        let one = spawn(&system).await;
        let two = spawn(&system).await;
        let asks = task(async move {
            for _ in 0..ASKS {
                one.meet(None).await.unwrap();
            }
            for _ in 0..20 {
                let both = Arc::new(Barrier::new(2));
                // Neither returns before the other one runs.
                let answers = tokio::join!(
                    one.meet(Some(Arc::clone(&both))).into_future(),
                    two.meet(Some(both)).into_future()
                );
                assert_eq!(answers, (Ok(()), Ok(())));
            }
        });
        soon(asks).await;
        soon(system.shutdown()).await;
    });
}

#[test]
fn unpolled_ask_does_not_delay_actor() {
    threads(2).wait(async {
        let system = ActorSystem::new("first").unwrap();
        let actor = spawn(&system).await;
        let asks = task(async move {
            for _ in 0..ASKS {
                actor.signal(None).await.unwrap();
                actor.count().await.unwrap();
            }
            for _ in 0..100 {
                let (done, signalled) = oneshot::channel();
                let ask = actor.signal(Some(done)).into_future();
                // The message is handled even though the ask has not been polled.
                signalled.await.unwrap();
                let before = actor.count().into_future();
                let after = actor.count().await.unwrap();
                assert_eq!(
                    before.await.unwrap() + 1,
                    after,
                    "in the order in which they were sent"
                );
                ask.await.unwrap();
                let left = actor.count().into_future();
                drop(left);
                assert_eq!(actor.count().await.unwrap(), after + 2, "it was sent");
            }
        });
        soon(asks).await;
        soon(system.shutdown()).await;
    });
}

#[test]
fn endless_ask_loop_yields() {
    // With one thread, an actor that never yields would starve all others.
    threads(1).wait(async {
        let system = ActorSystem::new("endless").unwrap();
        let actor = spawn(&system).await;
        let caller = spawn(&system).await;
        let third = spawn(&system).await;
        let middle = spawn(&system).await;
        let turns = Arc::new(AtomicU64::new(0));
        let seen = Arc::clone(&turns);
        let other = task(async move {
            while seen.fetch_add(1, Ordering::Relaxed) < 100 {
                tokio::task::yield_now().await;
            }
        });
        let same = actor.clone();
        let asks = task(async move {
            while turns.load(Ordering::Relaxed) < 100 {
                same.count().await.unwrap();
            }
        });
        soon(asks).await;
        soon(other).await;
        for _ in 0..10 {
            let flag = Arc::new(AtomicBool::new(false));
            let endless = caller
                .ask_until(actor.clone(), Arc::clone(&flag))
                .into_future();
            third.raise(flag).tell().unwrap();
            soon(endless).await.unwrap();
            let flag = Arc::new(AtomicBool::new(false));
            let endless = caller.ask_until_by(middle.clone(), actor.clone(), Arc::clone(&flag));
            let endless = endless.into_future();
            third.raise(flag).tell().unwrap();
            soon(endless).await.unwrap();
        }
        soon(system.shutdown()).await;
    });
}

/// The watchdog is disabled because it would mask the failure.
#[test]
fn non_yielding_sender_does_not_starve_actor() {
    threads(2).wait(async {
        let system = ActorSystem::builder("flood").watchdog(None);
        let system = system.start().unwrap();
        let actor = spawn(&system).await;
        let told = task(async move {
            let flag = Arc::new(AtomicBool::new(false));
            for _ in 0..10_000 {
                actor.raise(Arc::clone(&flag)).tell().unwrap();
            }
            assert!(spin_until(&flag), "the actor never had its turn");
        });
        soon(told).await;
        soon(system.shutdown()).await;
    });
}

#[test]
fn busy_sender_task_does_not_starve_the_recipient() {
    threads(3).wait(async {
        let system = ActorSystem::new("computes").unwrap();
        let actor = spawn(&system).await;
        for _ in 0..5 {
            let actor = actor.clone();
            let told = task(async move {
                let flag = Arc::new(AtomicBool::new(false));
                actor.raise(Arc::clone(&flag)).tell().unwrap();
                assert!(spin_until(&flag), "the actor never had its turn");
            });
            soon(told).await;
        }
        soon(system.shutdown()).await;
    });
}

#[test]
fn caller_runs_only_its_own_ask_inline() {
    threads(2).wait(async {
        let system = ActorSystem::new("own").unwrap();
        let actor = spawn(&system).await;
        let asks = task(async move {
            for _ in 0..ASKS {
                let mut ask = pin!(actor.count().into_future());
                let behind = actor.is_inside().into_future();
                let looked = poll_fn(|cx| {
                    LOOKS.set(true);
                    let polled = ask.as_mut().poll(cx);
                    LOOKS.set(false);
                    polled
                });
                looked.await.unwrap();
                assert_eq!(behind.await, Ok(false));
            }
        });
        soon(asks).await;
        soon(system.shutdown()).await;
    });
}

/// Notifies another actor before it delivers each message.
struct Audited {
    audit: QuickRef,
    inner: ActorRef<<Quick as Actor>::Protocol>,
}

impl RefTarget<<Quick as Actor>::Protocol> for Audited {
    fn deliver(
        &self,
        message: <Quick as Actor>::Protocol,
    ) -> Result<(), Unsent<<Quick as Actor>::Protocol>> {
        self.audit.note_inside().tell().unwrap();
        self.inner.deliver(message)
    }

    fn path(&self) -> ActorPath {
        self.inner.path()
    }

    fn identity(&self) -> u64 {
        7
    }

    fn stop(&self, _: StopKind) {
        self.inner.stop();
    }
}

#[test]
fn caller_does_not_run_intermediate_actors_inline() {
    threads(2).wait(async {
        let system = ActorSystem::new("audit").unwrap();
        let actor = spawn(&system).await;
        let audit = spawn(&system).await;
        let inner = actor.as_actor_ref().clone();
        let target = Audited {
            audit: audit.clone(),
            inner,
        };
        let through = QuickRef::from_actor_ref(ActorRef::from_target(Arc::new(target)));
        let asks = task(async move {
            for _ in 0..ASKS {
                let mut ask = pin!(through.count().into_future());
                let looked = poll_fn(|cx| {
                    LOOKS.set(true);
                    let polled = ask.as_mut().poll(cx);
                    LOOKS.set(false);
                    polled
                });
                looked.await.unwrap();
            }
        });
        soon(asks).await;
        assert_eq!(audit.inside().await, Ok(0));
        soon(system.shutdown()).await;
    });
}

#[test]
fn caller_that_computes_between_asks_yields() {
    threads(1).wait(async {
        let system = ActorSystem::new("steps").unwrap();
        let caller = spawn(&system).await;
        let other = spawn(&system).await;
        let turns = Arc::new(AtomicU64::new(0));
        let seen = Arc::clone(&turns);
        let foreign = task(async move {
            // Run until the caller drops its clone.
            while Arc::strong_count(&seen) > 1 {
                seen.fetch_add(1, Ordering::Relaxed);
                tokio::task::yield_now().await;
            }
        });
        let steps = soon(caller.steps(other, turns).into_future())
            .await
            .unwrap();
        // tokio's budget is 128 operations.
        assert!(steps <= 128, "{steps} steps in a row");
        soon(foreign).await;
        soon(system.shutdown()).await;
    });
}

#[test]
fn nested_inline_asks_leave_stack_space() {
    threads(1).wait(async {
        let system = ActorSystem::new("deep").unwrap();
        let mut all = Vec::new();
        for _ in 0..8 {
            all.push(spawn(&system).await);
        }
        let first = all.pop().unwrap();
        for _ in 0..50 {
            for _ in 0..20 {
                assert_eq!(first.deep(all[..1].to_vec()).await, Ok(2));
            }
            assert_eq!(first.deep(all.clone()).await, Ok(8));
        }
        soon(system.shutdown()).await;
    });
}

/// Uses a large stack frame, then asks the next actor.
#[actor]
struct Link(Option<LinkRef>);

#[handlers]
impl Link {
    #[handler(inline)]
    pub async fn sum(&mut self) -> u64 {
        let own = u64::from(black_box([1_u8; 200_000])[black_box(7)]);
        match &self.0 {
            Some(next) => own + next.sum().await.unwrap(),
            None => own,
        }
    }
}

/// Nested inline execution would overflow the stack.
#[test]
fn small_stack_disables_nested_inline_asks() {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(2).thread_stack_size(1 << 20);
    let runtime = runtime.enable_all().build().unwrap();
    runtime.wait(async {
        let system = ActorSystem::new("small").unwrap();
        let mut first = system.spawn(Link(None)).await.unwrap();
        for _ in 0..5 {
            first = system.spawn(Link(Some(first))).await.unwrap();
        }
        let asks = task(async move {
            for _ in 0..2_000 {
                assert_eq!(first.sum().await, Ok(6));
            }
        });
        soon(asks).await;
        soon(system.shutdown()).await;
    });
}

/// The watchdog is disabled because it would mask the failure.
#[test]
fn handler_blocking_on_ask_does_not_block_callee() {
    threads(2).wait(async {
        let system = ActorSystem::builder("blocks").watchdog(None);
        let system = system.start().unwrap();
        let caller = spawn(&system).await;
        let other = spawn(&system).await;
        for count in 1..=100 {
            let asked = caller.count_blocking(other.clone()).into_future();
            assert_eq!(soon(asked).await, Ok(count));
        }
        soon(system.shutdown()).await;
    });
}

#[test]
fn inline_handlers_use_runtime_of_their_system() {
    threads(2).wait(async {
        let own = tokio::runtime::Handle::current().id();
        let system = ActorSystem::new("runtime").unwrap();
        let actor = spawn(&system).await;
        let caller = spawn(&system).await;
        let asks = task(async move {
            for _ in 0..ASKS {
                assert_eq!(actor.runtime().await, Ok(own));
            }
            for _ in 0..10 {
                let there = actor.clone();
                let asked = tokio::task::block_in_place(|| outside(there.runtime()));
                assert_eq!(asked, Ok(own));
                assert_eq!(caller.runtime_from_within(actor.clone()).await, Ok(own));
            }
        });
        soon(asks).await;
        soon(system.shutdown()).await;
    });
}

#[test]
fn ask_from_another_runtime_does_not_run_inline() {
    let runtime = threads(2);
    let (system, actor) = runtime.wait(async {
        let system = ActorSystem::new("outside").unwrap();
        let actor = spawn(&system).await;
        (system, actor)
    });
    outside(async {
        for _ in 0..ASKS {
            // A handler may need the timers and sockets of its own runtime.
            assert_ne!(actor.place().await, Ok(thread::current().id()));
        }
    });
    runtime.wait(soon(system.shutdown()));
}
