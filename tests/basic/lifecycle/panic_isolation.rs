//! Panics outside handlers, in destructors and error formatting, must not kill a worker or lose
//! other system messages in the same batch.

use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Condvar, Mutex};

use akt::actor::Lifecycle;
use akt::prelude::*;
use akt::supervision::DirectiveOnce;
use akt::system::Subscribe;
use akt_tests::support::{
    Latch, Wait, on_every_runtime, quiet_planned_panics, soon, threads, until,
};

/// A reply that counts its drops and panics on drop.
#[derive(Debug)]
pub struct Shell(Arc<AtomicU32>);

impl Drop for Shell {
    fn drop(&mut self) {
        self.0.fetch_add(1, Ordering::AcqRel);
        panic!("planned: a shell went off");
    }
}

#[actor]
struct Battery {
    latch: Latch,
    dropped: Arc<AtomicU32>,
}

#[handlers]
impl Battery {
    #[handler]
    pub async fn shell(&mut self) -> Shell {
        self.latch.wait().await;
        Shell(Arc::clone(&self.dropped))
    }
}

#[actor(reentrancy = all)]
struct Requester {
    battery: BatteryRef,
    latch: Latch,
}

#[handlers]
impl Requester {
    #[handler]
    pub fn ask_and_cancel(&mut self, ctx: &mut Ctx<Self>) -> bool {
        let asked = ctx.request(self.battery.shell());
        let wait = asked.then(|_: &mut Self, _, answer| std::mem::forget(answer));
        ctx.cancel(wait.expect("room"))
    }

    #[handler]
    pub async fn wait(&mut self) {
        self.latch.wait().await;
    }

    #[handler]
    pub fn answer(&self) -> u32 {
        7
    }
}

#[test]
fn abandoned_reply_may_panic_on_drop() {
    on_every_runtime(|system| async move {
        let latch = Latch::default();
        let dropped = Arc::new(AtomicU32::new(0));
        let battery = Battery {
            latch: latch.clone(),
            dropped: Arc::clone(&dropped),
        };
        let battery = system.spawn(battery).await.unwrap();
        let caller = Requester {
            battery,
            latch: latch.clone(),
        };
        // Without a factory, any failure would terminate the actor.
        let caller = system.spawn(caller).await.unwrap();
        let other = system
            .spawn(Battery {
                latch: latch.clone(),
                dropped: Arc::clone(&dropped),
            })
            .await
            .unwrap();
        assert_eq!(soon(caller.ask_and_cancel()).await, Ok(true));
        latch.reached().await;
        latch.open(1);
        until("it went off", || dropped.load(Ordering::Acquire) == 1).await;
        assert_eq!(
            soon(caller.answer()).await,
            Ok(7),
            "the caller has not failed"
        );
        // Repeat while the actor is suspended in a handler.
        assert_eq!(soon(caller.ask_and_cancel()).await, Ok(true));
        latch.reached().await;
        let waits = caller.wait().into_future();
        latch.reached().await;
        latch.open(2);
        assert_eq!(soon(waits).await, Ok(()));
        until("it went off", || dropped.load(Ordering::Acquire) == 2).await;
        assert_eq!(soon(caller.answer()).await, Ok(7));
        other.stop();
        soon(other.stopped()).await;
    });
}

/// Blocks a thread until it is opened.
#[derive(Clone, Default)]
struct Gate(Arc<(Mutex<bool>, Condvar)>);

impl Gate {
    fn pass(&self) {
        let open = self.0.0.lock().unwrap();
        drop(self.0.1.wait_while(open, |open| !*open).unwrap());
    }

    fn open(&self) {
        *self.0.0.lock().unwrap() = true;
        self.0.1.notify_all();
    }
}

/// An error that panics when formatted, once armed.
#[derive(Debug)]
struct Fickle(Arc<AtomicBool>);

impl fmt::Display for Fickle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        assert!(!self.0.load(Ordering::Acquire), "planned: the text");
        f.write_str("planned: a failure")
    }
}

impl std::error::Error for Fickle {}

#[actor(fails = Fickle)]
struct Faulty {
    armed: Arc<AtomicBool>,
}

#[handlers]
impl Faulty {
    /// Schedules the stopper to run after this turn.
    #[handler]
    pub fn fail(&mut self, stopper: StopperRef, parent: ParentRef, ctx: &mut Ctx<Self>) {
        stopper.stop_it(parent).tell().expect("alive");
        ctx.fail(Fickle(Arc::clone(&self.armed)));
    }
}

#[actor]
struct Stopper {
    armed: Arc<AtomicBool>,
    gate: Gate,
}

#[handlers]
impl Stopper {
    #[handler]
    pub fn stop_it(&mut self, parent: ParentRef) {
        self.armed.store(true, Ordering::Release);
        parent.stop();
        self.gate.open();
    }
}

#[actor]
struct Parent {
    armed: Arc<AtomicBool>,
    blocks: Arc<AtomicBool>,
    gate: Gate,
}

#[handlers]
impl Parent {
    #[handler]
    pub async fn faulty(&mut self, ctx: &mut Ctx<Self>) -> FaultyRef {
        let armed = Arc::clone(&self.armed);
        let child = ctx.spawn(Faulty { armed });
        let child = child.decide(|_| DirectiveOnce::Escalate);
        child.await.expect("a child")
    }

    #[handler]
    pub fn block(&mut self) {
        self.blocks.store(true, Ordering::Release);
        self.gate.pass();
    }
}

#[test]
fn panic_in_failure_display_loses_no_system_message() {
    quiet_planned_panics();
    // The parent blocks one thread. On the other, the child fails and the stopper then stops the
    // parent, which therefore receives both system messages in one batch.
    threads(2).wait(soon(async {
        let system = ActorSystem::new("test").unwrap();
        let events = system.events();
        let events = events.subscribe(Subscribe::<Lifecycle>::lagging(64));
        let armed = Arc::new(AtomicBool::new(false));
        let gate = Gate::default();
        let blocks = Arc::new(AtomicBool::new(false));
        let factory = {
            let armed = armed.clone();
            let blocks = blocks.clone();
            let gate = gate.clone();
            move || Parent {
                armed: armed.clone(),
                blocks: blocks.clone(),
                gate: gate.clone(),
            }
        };
        let parent = system.spawn_with(factory).await.unwrap();
        let faulty = parent.faulty().await.unwrap();
        let stopper = system.spawn(Stopper { armed, gate }).await.unwrap();
        parent.block().tell().unwrap();
        until("the parent blocks", || blocks.load(Ordering::Acquire)).await;
        faulty.fail(stopper, parent.clone()).tell().unwrap();
        assert_eq!(parent.stopped().await.reason, StopReason::Stopped);
        drop(events);
        system.shutdown().await;
    }));
}

/// An error that panics when it is dropped.
#[derive(Debug)]
struct Bomb;

impl fmt::Display for Bomb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("planned: a bomb")
    }
}

impl std::error::Error for Bomb {}

impl Drop for Bomb {
    fn drop(&mut self) {
        panic!("planned: the error went off");
    }
}

#[actor]
struct Bomber;

#[handlers]
impl Bomber {
    #[handler]
    pub fn fail(&mut self, ctx: &mut Ctx<Self>) {
        ctx.fail(Bomb);
    }
}

#[actor]
struct Shelter {
    blocks: Arc<AtomicBool>,
    gate: Gate,
}

#[handlers]
impl Shelter {
    #[handler]
    pub async fn bombers(&mut self, ctx: &mut Ctx<Self>) -> Vec<BomberRef> {
        let mut bombers = Vec::new();
        for _ in 0..2 {
            let bomber = ctx.spawn(Bomber);
            let bomber = bomber.decide(|_| DirectiveOnce::Escalate);
            bombers.push(bomber.await.expect("a child"));
        }
        bombers
    }

    #[handler]
    pub fn leave(&mut self, ctx: &mut Ctx<Self>) {
        self.blocks.store(true, Ordering::Release);
        self.gate.pass();
        ctx.stop();
    }
}

#[test]
fn panic_in_an_error_drop_does_not_block_termination() {
    quiet_planned_panics();
    threads(2).wait(soon(async {
        let system = ActorSystem::new("test").unwrap();
        let blocks = Arc::new(AtomicBool::new(false));
        let gate = Gate::default();
        let shelter = Shelter {
            blocks: blocks.clone(),
            gate: gate.clone(),
        };
        let shelter = system.spawn(shelter).await.unwrap();
        let bombers = shelter.bombers().await.unwrap();
        shelter.leave().tell().unwrap();
        until("the parent blocks", || blocks.load(Ordering::Acquire)).await;
        // The parent stops without processing the queued failures, so it drops the last copy of
        // each error.
        for bomber in bombers {
            bomber.fail().tell().unwrap();
            until("it has failed", || bomber.is_suspended()).await;
            bomber.kill();
            bomber.stopped().await;
        }
        gate.open();
        assert_eq!(shelter.stopped().await.reason, StopReason::Stopped);
        until("the system was told as well", || {
            system.top_level_actors() == 0
        })
        .await;
        system.shutdown().await;
    }));
}
