//! Grains that put `ctx.this()` in a topic or a group router.

use akt::grain::GrainKind;
use akt::pattern::router::{Router, RouterError};
use akt::pattern::topic::TopicError;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::support::Log;

use crate::simulation::{SECOND, seed};

const KEYS: u64 = 40;

#[grain(key = u64, factory, idle = "2s")]
struct Listener(Log);

#[handlers]
impl Listener {
    #[on(start)]
    fn start(&self, ctx: &Ctx<Self>) {
        let news = ctx.system().topic::<u64>("news").unwrap();
        news.subscribe(ctx.this().as_actor_ref()).unwrap();
    }

    #[handler(message)]
    pub fn on_news(&self, _number: u64, ctx: &Ctx<Self>) {
        self.0.add(ctx.key().to_string());
    }

    #[handler]
    pub fn unsubscribe(&self, ctx: &Ctx<Self>) -> bool {
        let news = ctx.system().topic::<u64>("news").unwrap();
        news.unsubscribe(ctx.this().as_actor_ref())
    }

    #[handler]
    pub fn quit(&self, ctx: &mut Ctx<Self>) {
        ctx.stop();
    }

    #[handler]
    pub fn this(&self, ctx: &Ctx<Self>) -> ListenerRef {
        ctx.this()
    }
}

/// Starts the first of two nodes, and activates every listener.
fn listeners(log: &Log) -> Simulation {
    listeners_with(log, std::convert::identity)
}

fn listeners_with(
    log: &Log,
    options: fn(GrainKind<Listener>) -> GrainKind<Listener>,
) -> Simulation {
    let log = log.clone();
    let mut sim = Simulation::new(seed(), 2, move |_, node| {
        let log = log.clone();
        node.seeds(["10.0.0.1:7000"])
            .system(|system| system.max_topics(1).max_topic_subscribers(KEYS as usize))
            .grain_kind(options(GrainKind::new(move |_| Listener(log.clone()))))
    });
    sim.start(0);
    sim.run_on(0, |node| async move {
        for key in 0..KEYS {
            node.grain::<Listener>(key).this().await.unwrap();
        }
    });
    sim
}

fn passivate(sim: &mut Simulation) {
    sim.run_until("all grains are passivated", |sim| {
        let nodes = (0..2).filter_map(|node| sim.node(node));
        nodes.map(|node| node.grains().count()).sum::<usize>() == 0
    });
}

/// Publishes on a node's local topic, and returns the number of subscribers.
fn publish(sim: &mut Simulation, node: usize) -> u64 {
    let published = sim.run_on(node, |node| async move {
        node.system().topic::<u64>("news").unwrap().publish(1)
    });
    sim.run_for(SECOND / 2);
    published.taken as u64
}

fn assert_each_got(log: &Log, count: usize) {
    let all = log.all();
    for key in (0..KEYS).map(|key| key.to_string()) {
        let got = all.iter().filter(|entry| **entry == key).count();
        assert_eq!(got, count, "grain {key}");
    }
}

#[test]
fn subscription_outlives_passivation() {
    let log = Log::default();
    let mut sim = listeners(&log);
    for _ in 0..3 {
        assert_eq!(publish(&mut sim, 0), KEYS);
        passivate(&mut sim);
    }
    assert_each_got(&log, 3);
    let unsubscribe = |node: akt::Node| node.grain::<Listener>(0).unsubscribe().into_future();
    assert_eq!(sim.run_on(0, unsubscribe), Ok(true));
    assert_eq!(publish(&mut sim, 0), KEYS - 1);
}

#[test]
fn stop_ends_subscription() {
    let mut sim = listeners(&Log::default());
    passivate(&mut sim);
    sim.run_on(0, |node| async move {
        node.grain::<Listener>(0).stop();
        node.grain::<Listener>(1).quit().await.unwrap();
        node.grain::<Listener>(2).this().await.unwrap().kill();
    });
    sim.run_for(SECOND);
    assert_eq!(publish(&mut sim, 0), KEYS - 3);
}

#[test]
fn limits_refuse_what_is_new_and_keep_passivated_subscribers() {
    let log = Log::default();
    let mut sim = listeners(&log);
    passivate(&mut sim);
    sim.run_on(0, |node| async move {
        let news = node.system().topic::<u64>("news").unwrap();
        let refused = news.subscribe(node.grain::<Listener>(KEYS).as_actor_ref());
        assert_eq!(refused, Err(TopicError::TooManySubscribers(KEYS as usize)));
        drop(news);
        let refused = node.system().topic::<u64>("sports").err();
        assert_eq!(refused, Some(TopicError::TooManyTopics(1)));
    });
    assert_eq!(publish(&mut sim, 0), KEYS);
    assert_each_got(&log, 1);

    sim.run_on(0, |node| async move { node.grain::<Listener>(0).stop() });
    sim.run_for(SECOND);
    let activate = |node: akt::Node| node.grain::<Listener>(KEYS).this().into_future();
    sim.run_on(0, activate).unwrap();
    assert_eq!(publish(&mut sim, 0), KEYS);
}

#[test]
fn passivated_subscriber_moves_without_a_second_copy() {
    let log = Log::default();
    let mut sim = listeners(&log);
    passivate(&mut sim);
    sim.start_all();
    sim.run_for(SECOND);
    let moved = publish(&mut sim, 1);
    assert!(moved > 0);
    assert_eq!(publish(&mut sim, 0), KEYS - moved);
    assert_each_got(&log, 1);

    passivate(&mut sim);
    sim.shutdown(1);
    sim.run_for(10 * SECOND);
    assert_eq!(publish(&mut sim, 0), KEYS);
    assert_each_got(&log, 2);
}

#[test]
fn group_router_refuses_only_a_grain_that_a_move_would_remove() {
    type Options = fn(GrainKind<Listener>) -> GrainKind<Listener>;
    let cases: [(Options, bool); 3] = [
        (std::convert::identity, true),
        (GrainKind::resubscribes_on_start, false),
        (GrainKind::transient_subscriptions, false),
    ];
    for (options, expected) in cases {
        let mut sim = listeners_with(&Log::default(), options);
        let is_refused = sim.run_on(0, |node| async move {
            let group = Router::<Listener, _>::group(node.system()).build();
            assert!(group.add(&node.grain::<Listener>(1)).unwrap());
            let this = node.grain::<Listener>(0).this().await.unwrap();
            matches!(group.add(&this), Err(RouterError::OutsideStartHook(_)))
        });
        assert_eq!(is_refused, expected);
    }
}

#[test]
fn group_router_keeps_a_passivated_grain() {
    let mut sim = listeners_with(&Log::default(), GrainKind::resubscribes_on_start);
    let group = sim.run_on(0, |node| async move {
        let group = Router::<Listener, _>::group(node.system()).build();
        let this = node.grain::<Listener>(0).this().await.unwrap();
        assert!(group.add(&this).unwrap());
        group
    });
    passivate(&mut sim);
    let router = group.clone();
    sim.run_on(0, |_| async move {
        let this = group.this().await.unwrap();
        assert!(!group.add(&this).unwrap());
        this.quit().await.unwrap();
    });
    sim.run_until("the stopped grain is removed", |_| {
        router.routees().is_empty()
    });
}

#[test]
fn full_group_router_refuses_a_routee_and_keeps_a_passivated_grain() {
    let mut sim = listeners_with(&Log::default(), GrainKind::resubscribes_on_start);
    let group = sim.run_on(0, |node| async move {
        let group = Router::<Listener, _>::group(node.system()).build();
        let this = node.grain::<Listener>(0).this().await.unwrap();
        group.add(&this).unwrap();
        group
    });
    passivate(&mut sim);
    sim.run_on(0, |node| async move {
        let added = (1..=1024).map(|key| group.add(&node.grain::<Listener>(key)));
        assert_eq!(added.filter(Result::is_ok).count(), 1023);
    });
}
