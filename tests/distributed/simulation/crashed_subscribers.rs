//! A crash does not silently end a grain's subscription.

use akt::Node;
use akt::grain::GrainKind;
use akt::pattern::topic::{Topic, TopicError};
use akt::persistence::store::{EntityId, InspectableStore, RecordId};
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::support::{Log, Warnings};
use bytes::Bytes;

use crate::simulation::{SECOND, seed};

const KEYS: u64 = 30;

fn news(system: &ActorSystem) -> Topic<u64> {
    system.topic("news").unwrap()
}

fn note(system: &ActorSystem, entry: String) {
    system.extension::<Log>().unwrap().add(entry);
}

#[grain(key = u64, idle = "2s")]
#[derive(Default)]
struct Listener;

#[handlers]
impl Listener {
    #[on(start)]
    fn start(&self, ctx: &Ctx<Self>) {
        note(&ctx.system(), "start".to_owned());
        news(&ctx.system())
            .subscribe(ctx.this().as_actor_ref())
            .unwrap();
    }

    #[handler(message)]
    pub fn on_news(&self, number: u64, ctx: &Ctx<Self>) {
        note(&ctx.system(), number.to_string());
    }

    #[handler]
    pub fn ping(&self) {}

    #[handler]
    pub fn is_refused(&self, topic: String, ctx: &Ctx<Self>) -> bool {
        let topic = ctx.system().topic::<u64>(&topic).unwrap();
        let subscribed = topic.subscribe(ctx.this().as_actor_ref());
        matches!(subscribed, Err(TopicError::OutsideStartHook(_)))
    }

    #[handler]
    pub fn unsubscribe(&self, ctx: &Ctx<Self>) {
        assert!(news(&ctx.system()).unsubscribe(ctx.this().as_actor_ref()));
    }
}

/// Subscribes in a handler, and again in its start hook if it has stored that.
#[grain(key = u64, name = "crashed.Follower", durable, idle = "2s")]
#[derive(Default)]
struct Follower {
    follows: bool,
}

#[handlers]
impl Follower {
    #[on(start)]
    fn start(&self, ctx: &Ctx<Self>) {
        if self.follows {
            news(&ctx.system())
                .subscribe(ctx.this().as_actor_ref())
                .unwrap();
        }
    }

    #[handler(message)]
    pub fn on_news(&self, number: u64, ctx: &Ctx<Self>) {
        note(&ctx.system(), number.to_string());
    }

    #[handler]
    pub fn follow(&mut self, remembers: bool, ctx: &Ctx<Self>) {
        self.follows = remembers;
        news(&ctx.system())
            .subscribe(ctx.this().as_actor_ref())
            .unwrap();
    }

    #[handler]
    pub fn unfollow(&mut self, ctx: &Ctx<Self>) {
        self.follows = false;
        assert!(news(&ctx.system()).unsubscribe(ctx.this().as_actor_ref()));
    }
}

#[grain(key = u64, idle = "2s")]
#[derive(Default)]
struct Hookless;

#[handlers]
impl Hookless {
    #[handler(message)]
    pub fn on_news(&self, _number: u64) {}

    #[handler]
    pub fn is_refused(&self, ctx: &Ctx<Self>) -> bool {
        let subscribed = news(&ctx.system()).subscribe(ctx.this().as_actor_ref());
        matches!(subscribed, Err(TopicError::OutsideStartHook(_)))
    }
}

#[grain(key = u64, name = "crashed.Hookless", durable, idle = "2s")]
#[derive(Default)]
struct DurableHookless;

#[handlers]
impl DurableHookless {
    #[handler(message)]
    pub fn on_news(&self, _number: u64) {}

    #[handler]
    pub fn is_refused(&self, ctx: &Ctx<Self>) -> bool {
        let subscribed = news(&ctx.system()).subscribe(ctx.this().as_actor_ref());
        matches!(subscribed, Err(TopicError::OutsideStartHook(_)))
    }
}

fn kind<G: akt::grain::GrainSpec>(is_transient: bool) -> GrainKind<G> {
    let kind = GrainKind::default();
    if is_transient {
        kind.transient_subscriptions()
    } else {
        kind.resubscribes_on_start()
    }
}

fn cluster(log: &Log, is_transient: bool) -> Simulation {
    let log = log.clone();
    let mut sim = Simulation::new(seed(), 3, move |_, node| {
        let log = log.clone();
        node.system(|system| system.extension::<Log>(log))
            .grain_kind(kind::<Listener>(is_transient))
            .grain_kind(kind::<Follower>(is_transient))
    });
    sim.start_all();
    sim
}

fn start_listeners(sim: &mut Simulation, count: u64) {
    sim.run_on(0, move |node| async move {
        for key in 0..count {
            node.grain::<Listener>(key).ping().await.unwrap();
        }
    });
}

/// Lets the cluster settle, publishes a new number on each node, and returns how many grains get it.
fn listening(sim: &mut Simulation, log: &Log) -> u64 {
    sim.run_for(20 * SECOND);
    let number = sim.elapsed().as_secs();
    for node in 0..3 {
        if sim.node(node).is_some() {
            sim.run_on(node, move |node| async move {
                news(node.system()).publish(number)
            });
        }
    }
    sim.run_for(SECOND);
    log.count(&number.to_string()) as u64
}

/// Returns the number of stored subscriptions.
fn records(sim: &mut Simulation) -> u64 {
    let store = sim.store(0).clone();
    sim.run_on(0, |_| async move {
        let first = RecordId {
            entity: EntityId::new("crashed.Follower", Bytes::new()),
            name: Bytes::new(),
        };
        store.scheduled(&first, 1000).await.unwrap().len() as u64
    })
}

#[test]
fn grains_in_memory_listen_again_after_each_loss() {
    let log = Log::default();
    let mut sim = cluster(&log, false);
    start_listeners(&mut sim, KEYS + 20);
    sim.run_on(0, |node| async move {
        for key in KEYS..KEYS + 10 {
            node.grain::<Listener>(key).unsubscribe().await.unwrap();
            node.grain::<Listener>(key + 10).stop();
        }
    });
    assert_eq!(listening(&mut sim, &log), KEYS);

    // In the last one, the only host that is left has joined after the grains subscribed.
    for loss in ["crash", "replacement", "majority", "the first host"] {
        match loss {
            "crash" => sim.crash(2),
            "replacement" => sim.start(1),
            "majority" => (1..3).for_each(|node| sim.kill(node)),
            _ => (0..2).for_each(|node| sim.kill(node)),
        }
        assert_eq!(listening(&mut sim, &log), KEYS, "{loss}");
        sim.start_all();
        assert_eq!(listening(&mut sim, &log), KEYS, "after {loss}");
    }
}

#[test]
fn transient_subscription_ends_with_its_activation() {
    let log = Log::default();
    let mut sim = cluster(&log, true);
    start_listeners(&mut sim, KEYS);
    sim.run_on(0, |node| async move {
        node.grain::<Follower>(0).follow(true).await.unwrap();
    });
    assert_eq!(records(&mut sim), 0);
    sim.kill(2);
    assert_eq!(listening(&mut sim, &log), 0);
    assert_eq!(log.count("start") as u64, KEYS);
}

#[test]
fn subscription_of_a_handler_returns_or_is_reported_and_deleted() {
    for (remembers, is_kept) in [(true, false), (false, false), (false, true)] {
        let case = format!("remembers: {remembers}, is kept: {is_kept}");
        let log = Log::default();
        let mut sim = cluster(&log, false);
        sim.run_on(0, move |node| async move {
            for key in 0..KEYS {
                node.grain::<Follower>(key).follow(remembers).await.unwrap();
                node.grains()
                    .keep_alive::<Follower>(&key, is_kept)
                    .await
                    .unwrap();
            }
        });
        let kept = if is_kept { KEYS } else { 0 };
        assert_eq!(records(&mut sim), KEYS + kept, "{case}");

        let warnings = Warnings::capture();
        (1..3).for_each(|node| sim.kill(node));
        let count = listening(&mut sim, &log);
        assert_eq!(count == KEYS, remembers, "{case}");
        assert_eq!(records(&mut sim), count + kept, "{case}");
        let is_reported = warnings.take().contains("did not subscribe again");
        assert_eq!(is_reported, !remembers, "{case}");
    }
}

#[test]
fn unsubscribing_deletes_the_record_unless_the_grain_subscribes_again() {
    let log = Log::default();
    let mut sim = cluster(&log, false);
    sim.run_on(0, |node| async move {
        node.grains()
            .keep_alive::<Follower>(&0, true)
            .await
            .unwrap();
        for key in 0..3 {
            node.grain::<Follower>(key).follow(true).await.unwrap();
            node.grain::<Follower>(key).unfollow().await.unwrap();
        }
        node.grain::<Follower>(2).follow(true).await.unwrap();
    });
    assert_eq!(listening(&mut sim, &log), 1);
    let kept = 1;
    assert_eq!(records(&mut sim), 1 + kept);
}

/// Returns whether a grain in memory and a durable one are refused.
async fn refusals(node: &Node) -> [bool; 2] {
    [
        node.grain::<Hookless>(0).is_refused().await.unwrap(),
        node.grain::<DurableHookless>(0).is_refused().await.unwrap(),
    ]
}

#[test]
fn grain_without_a_start_hook_is_refused_in_a_cluster() {
    for is_transient in [false, true] {
        let mut sim = Simulation::new(seed(), 1, move |_, node| {
            node.grain_kind(kind::<Hookless>(is_transient))
                .grain_kind(kind::<DurableHookless>(is_transient))
        });
        sim.start_all();
        sim.run_on(0, move |node| async move {
            assert_eq!(refusals(&node).await, [!is_transient; 2]);
            let from_outside = node.grain::<Hookless>(1);
            news(node.system())
                .subscribe(from_outside.as_actor_ref())
                .unwrap();
        });
    }
}

#[test]
fn handler_makes_a_new_subscription_only_if_its_kind_says_what_a_crash_does() {
    type Declare = fn(GrainKind<Listener>) -> GrainKind<Listener>;
    let kinds: [(Declare, bool); 3] = [
        (|kind| kind, true),
        (GrainKind::resubscribes_on_start, false),
        (GrainKind::transient_subscriptions, false),
    ];
    for (declare, is_refused) in kinds {
        let mut sim = Simulation::new(seed(), 1, move |_, node| {
            node.system(|system| system.extension::<Log>(Log::default()))
                .grain_kind(declare(GrainKind::default()))
        });
        sim.start_all();
        sim.run_on(0, move |node| async move {
            let listener = node.grain::<Listener>(0);
            // The start hook has made this subscription.
            assert_eq!(listener.is_refused("news".to_owned()).await, Ok(false));
            let refused = listener.is_refused("sports".to_owned()).await;
            assert_eq!(refused, Ok(is_refused));

            let sports = node.system().topic::<u64>("sports").unwrap();
            assert_eq!(sports.subscribers().is_empty(), is_refused);
            assert_eq!(news(node.system()).subscribers().len(), 1);
        });
    }
}

#[tokio::test]
async fn single_node_refuses_only_a_durable_grain_without_a_start_hook() {
    let builder = Node::builder("single").read_env(false).store("memory:");
    let builder = builder.grain::<Hookless>().grain::<DurableHookless>();
    let node = builder.start().await.unwrap();
    assert_eq!(refusals(&node).await, [false, true]);
    node.shutdown().await;
}
