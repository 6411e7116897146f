//! Pub/sub and the replicator on nodes that start, restart and are replaced.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::actor::StartError;
use akt::crdt::{Consistency, CrdtError, GCounter, Key};
use akt::grain::GrainKind;
use akt::prelude::*;
use akt::pubsub::PubSubError;
use akt::testkit::sim::Simulation;
use akt_tests::support::{Log, Warnings};

use crate::simulation::{SECOND, seed, voters};

const KEYS: u64 = 60;

/// What the start hooks of all listeners do.
#[derive(Clone, Default)]
struct Plan {
    heard: Log,
    starts: Log,
    fails: Arc<AtomicBool>,
    declines: Arc<AtomicBool>,
}

#[grain(key = u64, factory, idle = "2s")]
struct Listener(Plan);

#[handlers]
impl Listener {
    #[on(start)]
    fn start(&self, ctx: &Ctx<Self>) -> Result<(), StartError> {
        self.0.starts.add("start");
        if self.0.fails.load(Ordering::Relaxed) {
            return Err(StartError::new("the database is down"));
        }
        ctx.replicator()?;
        let pubsub = ctx.pubsub()?;
        if !self.0.declines.load(Ordering::Relaxed) {
            let news = pubsub.topic::<u64>("news").unwrap();
            news.subscribe(ctx.this().as_actor_ref()).unwrap();
        }
        Ok(())
    }

    #[handler(message)]
    pub fn on_news(&self, number: u64) {
        self.0.heard.add(number.to_string());
    }

    #[handler]
    pub async fn listen(&mut self, is_kept: bool, ctx: &mut Ctx<Self>) {
        if is_kept {
            ctx.keep_alive(true).await.unwrap();
        }
    }
}

fn listeners(plan: &Plan, are_kept: bool) -> Simulation {
    let plan = plan.clone();
    let mut sim = Simulation::new(seed(), 3, move |_, node| {
        let plan = plan.clone();
        let kind = GrainKind::new(move |_| Listener(plan.clone()));
        node.data_dir("data")
            .grain_kind(kind.allow_keep_alive())
            .pubsub(|pubsub| pubsub)
            .replicator(|data| data)
    });
    sim.start_all();
    sim.run_on(0, move |node| async move {
        for key in 0..KEYS {
            node.grain::<Listener>(key).listen(are_kept).await.unwrap();
        }
    });
    sim
}

/// Lets the cluster settle, publishes a new number, and returns how many grains get it.
fn listening(sim: &mut Simulation, plan: &Plan, from: usize) -> u64 {
    sim.run_for(20 * SECOND);
    let number = sim.elapsed().as_secs();
    sim.run_on(from, move |node| async move {
        let news = node.pubsub().unwrap().topic::<u64>("news").unwrap();
        news.publish(number);
    });
    sim.run_for(SECOND);
    plan.heard.count(&number.to_string()) as u64
}

#[test]
fn every_start_hook_has_the_services_in_a_rolling_restart() {
    let plan = Plan::default();
    let mut sim = listeners(&plan, false);
    let warnings = Warnings::capture();
    for node in 0..3 {
        let report = sim.run_on(node, |node| async move { node.shutdown().await });
        assert!(report.is_clean(), "{report}");
        sim.crash(node);
        sim.start_all();
    }
    assert_eq!(listening(&mut sim, &plan, 0), KEYS);
    let log = warnings.take();
    assert!(!log.contains("has not been started"), "{log}");
    assert!(!log.contains("did not start"), "{log}");
}

#[test]
fn failed_activation_of_a_moved_subscriber_is_retried_and_logged() {
    let plan = Plan::default();
    let mut sim = listeners(&plan, false);
    let warnings = Warnings::capture();
    plan.fails.store(true, Ordering::Relaxed);
    sim.shutdown(2);
    sim.run_for(5 * SECOND);
    let log = warnings.take();
    assert!(log.contains("a subscribed grain did not start"), "{log}");

    plan.fails.store(false, Ordering::Relaxed);
    assert_eq!(listening(&mut sim, &plan, 0), KEYS);
}

#[test]
fn moved_grain_that_does_not_subscribe_again_is_left_alone() {
    let plan = Plan::default();
    let mut sim = listeners(&plan, false);
    plan.declines.store(true, Ordering::Relaxed);
    sim.shutdown(2);
    assert!(listening(&mut sim, &plan, 0) < KEYS);
    let starts = plan.starts.count("start");
    sim.run_for(60 * SECOND);
    assert_eq!(plan.starts.count("start"), starts);
}

#[test]
fn subscribers_of_a_killed_node_listen_again() {
    for are_kept in [false, true] {
        let plan = Plan::default();
        let mut sim = listeners(&plan, are_kept);
        if are_kept {
            voters(&mut sim, 0, 3);
        }
        sim.kill(2);
        let count = listening(&mut sim, &plan, 0);
        assert_eq!(count, KEYS, "{are_kept}");
    }
}

#[test]
fn service_that_was_not_started_names_the_fix() {
    let mut sim = Simulation::new(seed(), 1, |_, node| node);
    sim.start_all();
    let node = sim.node(0).unwrap();
    assert_eq!(node.pubsub().unwrap_err(), PubSubError::NotStarted);
    assert_eq!(node.replicator().unwrap_err(), CrdtError::NotStarted);
}

fn increment(sim: &mut Simulation, node: usize) -> Result<(), CrdtError> {
    sim.run_on(node, |node| async move {
        let data = node.replicator()?;
        let key = Key::<GCounter>::new("visits");
        data.update(&key, Consistency::Majority, |count| count.increment(1))
            .await
    })
}

#[test]
fn forgetting_replaced_replicas_restores_the_majority() {
    let mut sim = Simulation::new(seed(), 6, |_, node| node.replicator(|data| data));
    sim.start_all();
    sim.run_for(SECOND);
    increment(&mut sim, 0).unwrap();
    let forget = |sim: &Simulation| sim.node(0).unwrap().replicator().unwrap().forget_down();
    assert_eq!(forget(&sim), [], "live replicas keep counting");

    (3..6).for_each(|node| sim.kill(node));
    sim.run_until("they are down", |sim| {
        sim.node(0).unwrap().cluster().members().len() == 3
    });
    let error = increment(&mut sim, 0).unwrap_err().to_string();
    assert!(error.contains("3 of 4"), "{error}");
    assert!(error.contains("`Replicator::forget_down`"), "{error}");

    assert_eq!(forget(&sim).len(), 3);
    increment(&mut sim, 0).unwrap();
}

/// Starts five replicas, takes three away with `remove`, and restarts node 1.
fn restart_one_of_the_last_two(remove: fn(&mut Simulation)) -> Simulation {
    let mut sim = Simulation::new(seed(), 5, |_, node| node.replicator(|data| data));
    sim.start_all();
    sim.run_for(SECOND);
    remove(&mut sim);
    sim.start(1);
    sim.run_until("it has started", |sim| sim.node(1).is_some());
    sim
}

#[test]
fn node_that_restarts_in_a_minority_counts_the_other_side() {
    let before_they_are_down: fn(&mut Simulation) = |sim| sim.partition(&[0, 1]);
    let after_they_are_down: fn(&mut Simulation) = |sim| {
        sim.partition(&[0, 1]);
        sim.run_until("they are down", |sim| {
            sim.node(0).unwrap().cluster().members().len() == 2
        });
    };
    for partition in [before_they_are_down, after_they_are_down] {
        let mut sim = restart_one_of_the_last_two(partition);
        let error = CrdtError::NotReached {
            acknowledged: 2,
            required: 3,
        };
        assert_eq!(increment(&mut sim, 1), Err(error));

        sim.heal();
        sim.start_all();
        increment(&mut sim, 1).unwrap();
    }
}

#[test]
fn node_that_restarts_after_a_scale_down_counts_only_the_rest() {
    let mut sim = restart_one_of_the_last_two(|sim| (2..5).for_each(|node| sim.shutdown(node)));
    let data = sim.node(1).unwrap().replicator().unwrap();
    assert_eq!(data.replicas().len(), 2);
    increment(&mut sim, 1).unwrap();
}
