//! Reactivation of named actors after passivation.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::actor::{DeadLetterReason, Passivation, SpawnError};
use akt::prelude::*;
use akt::system::Eviction;
use akt_tests::support::{
    Latch, Log, Wait, in_virtual_time, on_every_runtime, pass, quiet_planned_panics, settle, soon,
    task, thread, threads, until, virtual_time,
};

const LIMIT: Duration = Duration::from_secs(1);
const BIT: Duration = Duration::from_millis(100);
const IDLE: Passivation = Passivation::Idle(LIMIT);

/// State shared by all activations of a cart.
#[derive(Clone, Default)]
struct World {
    log: Log,
    /// If set, the stop hook waits for this latch.
    latch: Option<Latch>,
    alive: Arc<AtomicUsize>,
    made: Arc<AtomicUsize>,
}

impl World {
    fn cart(&self) -> Cart {
        assert_eq!(
            self.alive.fetch_add(1, Ordering::AcqRel),
            0,
            "two activations at once"
        );
        self.made.fetch_add(1, Ordering::AcqRel);
        Cart {
            world: self.clone(),
            items: 0,
        }
    }

    fn made(&self) -> usize {
        self.made.load(Ordering::Acquire)
    }
}

#[actor]
struct Cart {
    world: World,
    items: u32,
}

impl Drop for Cart {
    fn drop(&mut self) {
        self.world.alive.fetch_sub(1, Ordering::AcqRel);
    }
}

#[handlers]
impl Cart {
    #[on(stop)]
    async fn stop(&mut self) {
        if let Some(latch) = &self.world.latch {
            latch.wait().await;
        }
        self.world.log.add("left");
    }

    #[handler]
    pub fn add(&mut self, items: u32) -> u32 {
        self.world.log.add(format!("add {items}"));
        self.items += items;
        self.items
    }

    #[handler]
    pub fn given(&self, ctx: &mut Ctx) -> Option<u32> {
        ctx.dependency::<u32>().map(|given| *given)
    }

    #[handler]
    pub fn panic(&mut self) {
        panic!("planned: panic");
    }
}

async fn cart(system: &ActorSystem, world: &World) -> CartRef {
    let of = world.clone();
    let spawn = system
        .spawn_with(move || of.cart())
        .name("cart")
        .with(7_u32);
    spawn.passivate(IDLE).reactivate().await.unwrap()
}

/// Runs all ready work, then advances virtual time.
async fn later(duration: Duration) {
    settle().await;
    pass(duration).await;
    settle().await;
}

#[test]
fn message_reactivates_actor_with_fresh_state_and_same_options() {
    in_virtual_time(|system| async move {
        let world = World::default();
        let cart = cart(&system, &world).await;
        assert_eq!(cart.add(2).await, Ok(2));
        assert_eq!(cart.add(2).await, Ok(4));
        assert!(system.find_any("cart").is_some());
        later(LIMIT + BIT).await;
        assert_eq!(world.log.all(), ["add 2", "add 2", "left"]);
        assert_eq!(system.stats().alive, 0);
        assert!(system.find_any("cart").is_none(), "there is no activation");
        let found = system.find::<Cart>("cart").expect("it comes back");
        assert!(found.as_actor_ref() == cart.as_actor_ref());
        let taken = system
            .spawn_with(World::default().into_cart())
            .name("cart")
            .await;
        assert!(matches!(taken, Err(SpawnError::NameTaken(_))));
        assert_eq!(found.add(3).await, Ok(3), "fresh state");
        assert_eq!(cart.given().await, Ok(Some(7)));
        assert!(system.find_any("cart").is_some());
        assert_eq!(world.made(), 2);
        later(LIMIT + BIT).await;
        assert_eq!(cart.add(1).await, Ok(1));
        assert_eq!((world.made(), system.stats().passivated), (3, 2));
    });
}

impl World {
    fn into_cart(self) -> impl Fn() -> Cart + Send + Sync {
        move || self.cart()
    }
}

#[test]
fn messages_during_passivation_reach_next_activation_in_order() {
    in_virtual_time(|system| async move {
        let letters = system.dead_letter_count();
        let latch = Latch::default();
        let world = World {
            latch: Some(latch.clone()),
            ..World::default()
        };
        let cart = cart(&system, &world).await;
        later(LIMIT + BIT).await;
        latch.reached().await;
        for items in 1..=100 {
            cart.add(items).tell().unwrap();
        }
        let asked = task(cart.add(1000).into_future());
        settle().await;
        assert!(world.log.all().is_empty(), "it ends");
        latch.open(1);
        assert_eq!(asked.await, Ok(6050), "all are handled by one activation");
        let expected = ["left".to_owned()].into_iter();
        let expected = expected.chain((1..=100).map(|items| format!("add {items}")));
        let expected: Vec<_> = expected.chain(["add 1000".to_owned()]).collect();
        assert_eq!(world.log.all(), expected);
        assert_eq!((system.dead_letter_count(), world.made()), (letters, 2));
        latch.open(1);
    });
}

#[test]
fn reactivation_backlog_is_bounded_with_backpressure() {
    for set in [None, Some(3)] {
        bound_holds(set);
    }
}

/// Fills the queue of an actor under construction. Its capacity is `set` or the default.
fn bound_holds(set: Option<usize>) {
    let bound = set.unwrap_or(akt_tests::limits::REACTIVATION_WAITING);
    threads(2).wait(async {
        let system = ActorSystem::new("test").unwrap();
        let world = World::default();
        let (open, gate) = std::sync::mpsc::channel::<()>();
        let of = world.clone();
        let gate = Mutex::new(gate);
        let building = Arc::new(AtomicBool::new(false));
        let builds = Arc::clone(&building);
        let make = move || {
            if of.made() > 0 {
                builds.store(true, Ordering::Release);
                gate.lock().unwrap().recv().unwrap_err();
            }
            of.cart()
        };
        let spawn = system.spawn_with(make).name("cart");
        let after = Passivation::Messages(1);
        let mut spawn = spawn.passivate(after).reactivate();
        if let Some(messages) = set {
            spawn = spawn.max_waiting(messages);
        }
        let cart = spawn.await.unwrap();
        cart.add(1).await.unwrap();
        until("it has left", || system.stats().passivated == 1).await;
        until("it is gone", || system.find_any("cart").is_none()).await;
        // The factory blocks, but the sender does not.
        cart.add(1).tell().unwrap();
        until("it is being built", || building.load(Ordering::Acquire)).await;
        for _ in 1..bound {
            cart.add(1).tell().unwrap();
        }
        assert!(cart.add(1).tell().is_err(), "the place is full");
        let waits = {
            let cart = cart.clone();
            task(async move { cart.add(1).send().await.is_ok() })
        };
        // The actor is built again each time that it catches up with its backlog, so the gate must stay open.
        drop(open);
        assert!(soon(waits).await);
        until("all are handled", || world.log.count("add 1") > bound + 1).await;
        soon(system.shutdown()).await;
    });
}

#[test]
fn stopped_killed_or_failed_actor_is_not_reactivated() {
    on_every_runtime(|system| async move {
        quiet_planned_panics();
        let mut letters = 0;
        for end in ["stop", "kill", "fail"] {
            let world = World::default();
            let of = world.clone();
            let none = akt::supervision::Restart::never();
            let spawn = system
                .spawn_with(move || of.cart())
                .name("cart")
                .restart(none);
            let cart = spawn.passivate(IDLE).reactivate().await.unwrap();
            cart.add(1).await.unwrap();
            match end {
                "stop" => cart.stop(),
                "kill" => cart.kill(),
                _ => drop(cart.panic().await),
            }
            until("its name is free", || system.find::<Cart>("cart").is_none()).await;
            assert!(cart.add(1).tell().is_err(), "{end}");
            assert_eq!(cart.add(1).await, Err(AskError::Stopped));
            letters += 1;
            assert_eq!(system.dead_letter_count(), letters, "{end}");
            assert_eq!(world.made(), 1);
        }
    });
}

#[test]
fn passivated_or_passivating_actor_can_be_stopped() {
    in_virtual_time(|system| async move {
        let world = World::default();
        let dormant = cart(&system, &world).await;
        later(LIMIT + BIT).await;
        dormant.stop();
        assert!(system.find::<Cart>("cart").is_none());
        assert!(dormant.add(1).tell().is_err());

        let latch = Latch::default();
        let world = World {
            latch: Some(latch.clone()),
            ..World::default()
        };
        let leaving = cart(&system, &world).await;
        later(LIMIT + BIT).await;
        latch.reached().await;
        let letters = system.dead_letters(4);
        leaving.add(1).tell().unwrap();
        leaving.stop();
        latch.open(1);
        let letter = soon(letters.recv()).await.unwrap();
        assert_eq!(letter.reason, DeadLetterReason::LeftInMailbox);
        settle().await;
        assert!(system.find::<Cart>("cart").is_none());
        assert_eq!(world.made(), 1);
    });
}

#[test]
fn drain_lets_next_activation_handle_backlog() {
    in_virtual_time(|system| async move {
        let latch = Latch::default();
        let world = World {
            latch: Some(latch.clone()),
            ..World::default()
        };
        let cart = cart(&system, &world).await;
        later(LIMIT + BIT).await;
        latch.reached().await;
        cart.add(1).tell().unwrap();
        cart.add(2).tell().unwrap();
        cart.drain();
        latch.open(2);
        settle().await;
        assert_eq!(world.log.all(), ["left", "add 1", "add 2", "left"]);
        assert!(system.find::<Cart>("cart").is_none());
    });
}

#[test]
fn drain_does_not_override_earlier_stop() {
    in_virtual_time(|system| async move {
        let latch = Latch::default();
        let world = World {
            latch: Some(latch.clone()),
            ..World::default()
        };
        let cart = cart(&system, &world).await;
        later(LIMIT + BIT).await;
        latch.reached().await;
        cart.add(1).tell().unwrap();
        cart.stop();
        cart.drain();
        latch.open(2);
        settle().await;
        assert_eq!(world.log.all(), ["left"]);
        assert_eq!(world.made(), 1);
        assert!(system.find::<Cart>("cart").is_none());
    });
}

/// Fails to start.
#[actor]
struct Broken;

#[handlers]
impl Broken {
    #[on(start)]
    fn start(&mut self) -> Result<(), std::fmt::Error> {
        Err(std::fmt::Error)
    }
}

#[test]
fn reactivation_requires_name_and_first_start() {
    on_every_runtime(|system| async move {
        let nameless = system
            .spawn_with(|| Broken)
            .passivate(IDLE)
            .reactivate()
            .await;
        assert!(matches!(nameless, Err(SpawnError::NameInvalid(_))));
        let broken = system
            .spawn_with(|| Broken)
            .name("broken")
            .reactivate()
            .await;
        assert!(matches!(broken, Err(SpawnError::Start(_))), "{broken:?}");
        until("its name is free", || {
            system.find::<Broken>("broken").is_none()
        })
        .await;
        system
            .spawn_with(World::default().into_cart())
            .name("broken")
            .await
            .unwrap();
    });
}

#[test]
fn evicted_actor_is_reactivated() {
    virtual_time().wait(async {
        let eviction = Eviction::lru(0).fraction(1.0).every(LIMIT);
        let system = ActorSystem::builder("test")
            .eviction(eviction)
            .start()
            .unwrap();
        let world = World::default();
        let of = world.clone();
        let spawn = system
            .spawn_with(move || of.cart())
            .name("cart")
            .evictable();
        let cart = spawn.reactivate().await.unwrap();
        for round in 1..4 {
            assert_eq!(cart.add(5).await, Ok(5));
            assert_eq!(world.made(), round);
            later(LIMIT + BIT).await;
            assert_eq!(system.stats().alive, 0);
        }
        soon(system.shutdown()).await;
    });
}

#[test]
fn shutdown_releases_reactivatable_actors() {
    virtual_time().wait(async {
        let system = ActorSystem::new("test").unwrap();
        let world = World::default();
        let held = Arc::clone(&world.made);
        let cart = cart(&system, &world).await;
        later(LIMIT + BIT).await;
        soon(system.shutdown()).await;
        assert!(system.find::<Cart>("cart").is_none());
        let letters = system.dead_letter_count();
        drop(cart.add(1).tell());
        assert_eq!((system.dead_letter_count(), world.made()), (letters + 1, 1));
        drop((world, cart));
        settle().await;
        assert_eq!(Arc::strong_count(&held), 1, "the factory is dropped");
    });
}

/// Tracks each sender's sequence numbers across activations.
#[actor]
struct Counter {
    next: Arc<Vec<AtomicUsize>>,
    world: World,
}

impl Drop for Counter {
    fn drop(&mut self) {
        self.world.alive.fetch_sub(1, Ordering::AcqRel);
    }
}

#[handlers]
impl Counter {
    #[handler]
    pub fn count(&mut self, sender: usize, number: usize) {
        let before = self.next[sender].swap(number + 1, Ordering::AcqRel);
        assert_eq!(before, number, "order of sender {sender}");
    }
}

#[test]
fn sends_racing_passivation_keep_order_without_loss() {
    const SENDERS: usize = 4;
    const ROUNDS: usize = if cfg!(akt_sanitize) { 500 } else { 5_000 };
    threads(3).wait(async {
        let system = ActorSystem::new("test").unwrap();
        let next: Arc<Vec<AtomicUsize>> =
            Arc::new((0..SENDERS).map(|_| AtomicUsize::new(0)).collect());
        let world = World::default();
        let of = world.clone();
        let seen = Arc::clone(&next);
        let make = move || {
            assert_eq!(
                of.alive.fetch_add(1, Ordering::AcqRel),
                0,
                "two activations at once"
            );
            of.made.fetch_add(1, Ordering::AcqRel);
            Counter {
                next: Arc::clone(&seen),
                world: of.clone(),
            }
        };
        let spawn = system.spawn_with(make).name("counter");
        // Passivate whenever the mailbox is empty.
        let at_once = Passivation::Messages(1);
        let counter = spawn.passivate(at_once).reactivate().await.unwrap();
        let senders: Vec<_> = (0..SENDERS)
            .map(|sender| {
                let counter = counter.clone();
                let next = Arc::clone(&next);
                thread(move || {
                    let start = std::time::Instant::now();
                    for number in 0..ROUNDS {
                        while counter.count(sender, number).tell().is_err() {
                            std::thread::yield_now();
                        }
                        // Periodically let the actor go idle, so that the next message races with
                        // passivation.
                        let handled = || next[sender].load(Ordering::Acquire) > number;
                        while number % 5 == 0 && !handled() {
                            assert!(
                                start.elapsed() < Duration::from_secs(60),
                                "a message is lost"
                            );
                            std::thread::yield_now();
                        }
                    }
                })
            })
            .collect();
        let all = || {
            next.iter()
                .all(|next| next.load(Ordering::Relaxed) == ROUNDS)
        };
        until("everything is handled", all).await;
        for sender in senders {
            sender.join().unwrap();
        }
        let counted = || system.processed() == (SENDERS * ROUNDS) as u64;
        until("everything is counted", counted).await;
        until("it has left", || world.alive.load(Ordering::Acquire) == 0).await;
        let before = world.made();
        counter.count(0, ROUNDS).await.unwrap();
        assert_eq!(world.made(), before + 1);
        soon(system.shutdown()).await;
    });
}
