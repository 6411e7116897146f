//! Durable grains that are kept alive or subscribed return after a crash, without a quorum.

use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::support::Log;
use futures_util::TryStreamExt;

use crate::simulation::{SECOND, seed, voters};

const KEYS: u64 = 600;

#[grain(key = u64, name = "residents.Sensor", durable, idle = "2s")]
#[derive(Default)]
struct Sensor;

#[handlers]
impl Sensor {
    #[handler]
    pub async fn keep(&self, is_kept: bool, fails: bool, ctx: &Ctx<Self>) -> Result<(), ()> {
        ctx.keep_alive(is_kept).await.unwrap();
        if fails { Err(()) } else { Ok(()) }
    }

    #[handler]
    pub fn close(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }
}

#[grain(key = u64, name = "residents.Listener", durable, idle = "2s")]
#[derive(Default)]
struct Listener;

#[handlers]
impl Listener {
    #[on(start)]
    fn start(&self, ctx: &Ctx<Self>) {
        let news = ctx.system().topic::<u64>("news").unwrap();
        news.subscribe(ctx.this().as_actor_ref()).unwrap();
    }

    #[handler(message)]
    pub fn on_news(&self, _number: u64, ctx: &Ctx<Self>) {
        let log = ctx.system().extension::<Log>().unwrap();
        log.add(ctx.key().to_string());
    }

    #[handler]
    pub fn ping(&self) {}
}

fn cluster(log: &Log) -> Simulation {
    let log = log.clone();
    let mut sim = Simulation::new(seed(), 3, move |_, node| {
        let log = log.clone();
        let node = node.system(|system| system.extension::<Log>(log));
        node.grain::<Sensor>().grain::<Listener>()
    });
    sim.start_all();
    sim
}

fn active(sim: &Simulation) -> u64 {
    let nodes = (0..3).filter_map(|node| sim.node(node));
    nodes.map(|node| node.grains().count() as u64).sum()
}

#[test]
fn kept_grains_cost_no_writes_and_return_after_each_loss() {
    let mut sim = cluster(&Log::default());
    let keep_all = |node: akt::Node| async move {
        for key in 0..KEYS {
            node.grain::<Sensor>(key).keep(true, false).await.unwrap();
        }
    };
    sim.run_on(0, keep_all);
    let commits = sim.store(0).commits();
    sim.run_for(20 * SECOND);
    sim.run_on(0, keep_all);
    assert_eq!(active(&sim), KEYS);
    // An idle node probes the store.
    assert!(sim.store(0).commits() - commits < 20);

    for loss in ["stop", "shutdown", "kill", "majority", "all"] {
        match loss {
            "stop" => sim.run_on(0, |node| async move { node.grain::<Sensor>(1).stop() }),
            "shutdown" => sim.shutdown(1),
            "kill" => sim.kill(1),
            "majority" => (1..3).for_each(|node| sim.crash(node)),
            _ => {
                (0..3).for_each(|node| sim.wipe(node));
                sim.start_all();
            }
        }
        sim.run_for(15 * SECOND);
        assert_eq!(active(&sim), KEYS, "{loss}");
        sim.start_all();
        sim.run_for(10 * SECOND);
        assert_eq!(active(&sim), KEYS, "after {loss}");
    }
}

#[test]
fn grain_is_kept_only_while_its_record_is_committed() {
    let mut sim = cluster(&Log::default());
    sim.run_on(0, |node| async move {
        let sensor = |key| node.grain::<Sensor>(key);
        sensor(0).keep(true, true).await.unwrap_err();
        for key in 1..=5 {
            node.grains()
                .keep_alive::<Sensor>(&key, true)
                .await
                .unwrap();
        }
        sensor(1).keep(false, false).await.unwrap();
        node.grains().keep_alive::<Sensor>(&2, false).await.unwrap();
        sensor(3).close().await.unwrap();
        let stored = |key| node.stored::<Sensor>().entity(&key).unwrap();
        stored(4).purge().await.unwrap();
        sensor(5).keep(false, true).await.unwrap_err();
        let calls: Vec<_> = stored(5).calls().try_collect().await.unwrap();
        assert!(calls.is_empty());
    });
    sim.run_for(10 * SECOND);
    assert_eq!(active(&sim), 1);
    (0..3).for_each(|node| sim.crash(node));
    sim.start_all();
    sim.run_for(15 * SECOND);
    assert_eq!(active(&sim), 1);
}

#[test]
fn subscribers_listen_again_after_a_crash_unless_they_were_stopped() {
    let log = Log::default();
    let mut sim = cluster(&log);
    sim.run_on(0, |node| async move {
        for key in 0..40 {
            node.grain::<Listener>(key).ping().await.unwrap();
        }
        (30..35).for_each(|key| node.grain::<Listener>(key).stop());
    });
    sim.run_for(10 * SECOND);
    assert_eq!(active(&sim), 0);
    sim.run_on(0, |node| async move {
        (35..40).for_each(|key| node.grain::<Listener>(key).stop());
    });
    sim.run_for(5 * SECOND);

    sim.crash(2);
    sim.run_for(25 * SECOND);
    assert_eq!(active(&sim), 0);
    for node in 0..2 {
        sim.run_on(node, |node| async move {
            node.system().topic::<u64>("news").unwrap().publish(1)
        });
    }
    sim.run_for(SECOND);
    let counts: Vec<_> = (0..40).map(|key| log.count(&key.to_string())).collect();
    assert_eq!(counts, [[1; 30].as_slice(), &[0; 10]].concat());
}

/// Its setting goes to the control log, where akt 0.1 put that of a durable grain too.
#[grain(key = u64, name = "residents.Sensor")]
#[derive(Default)]
struct ListedSensor;

#[handlers]
impl ListedSensor {}

#[test]
fn deletion_takes_a_grain_off_the_control_log_once_there_is_a_quorum() {
    for has_quorum in [true, false] {
        let mut sim = Simulation::new(seed(), 3, |_, node| node.data_dir("data").grain::<Sensor>());
        sim.start_all();
        sim.run_on(0, |node| async move {
            for key in 0..3 {
                node.grains()
                    .keep_alive::<ListedSensor>(&key, true)
                    .await
                    .unwrap();
            }
        });
        voters(&mut sim, 0, 3);
        sim.run_until("the listed grains are active", |sim| active(sim) == 3);
        if !has_quorum {
            (1..3).for_each(|node| sim.kill(node));
            sim.run_for(15 * SECOND);
        }
        sim.run_on(0, |node| node.grain::<Sensor>(0).close().into_future())
            .unwrap();
        sim.run_for(if has_quorum { 5 * SECOND } else { 60 * SECOND });
        assert_eq!(active(&sim), 2, "{has_quorum}");

        sim.start_all();
        sim.run_for(20 * SECOND);
        // Only the control log outlasts this.
        (0..3).for_each(|node| sim.crash(node));
        sim.start_all();
        sim.run_for(15 * SECOND);
        assert_eq!(active(&sim), 2, "after a restart, {has_quorum}");
    }
}

fn purge(sim: &mut Simulation, node: usize, key: u64) -> Result<(), String> {
    sim.run_on(node, move |node| async move {
        let entity = node.stored::<Sensor>().entity(&key).unwrap();
        let purged = entity.purge().await;
        purged.map(drop).map_err(|error| error.to_string())
    })
}

#[test]
fn purge_through_another_node_needs_a_quorum_only_for_a_listed_grain() {
    const LISTED: u64 = 0;
    const UNLISTED: u64 = 1;
    let mut sim = Simulation::new(seed(), 5, |index, node| match index {
        0 => node.data_dir("data").grain::<Sensor>(),
        _ => node.data_dir("data"),
    });
    sim.start_all();
    sim.run_on(0, |node| async move {
        for key in [LISTED, UNLISTED] {
            node.grain::<Sensor>(key).keep(true, false).await.unwrap();
        }
        node.grains()
            .keep_alive::<ListedSensor>(&LISTED, true)
            .await
            .unwrap();
    });
    voters(&mut sim, 0, 5);
    (2..5).for_each(|node| sim.kill(node));
    sim.run_for(15 * SECOND);

    assert_eq!(purge(&mut sim, 1, UNLISTED), Ok(()));
    let error = purge(&mut sim, 1, LISTED).unwrap_err();
    assert!(error.contains("may be kept alive"), "{error}");

    sim.start_all();
    sim.run_for(20 * SECOND);
    assert_eq!(purge(&mut sim, 1, LISTED), Ok(()));
    sim.run_for(5 * SECOND);
    assert_eq!(active(&sim), 0);
}

#[test]
fn host_that_has_not_read_the_control_log_takes_no_grain_for_unlisted() {
    // Without its data directory, the host learns only from the other member that there is a log.
    for stop in [Simulation::kill, Simulation::wipe] {
        let mut sim = Simulation::new(seed(), 5, |index, node| match index {
            0 => node.data_dir("data").grain::<Sensor>(),
            _ => node.data_dir("data"),
        });
        sim.start_all();
        sim.run_on(0, |node| async move {
            for key in 0..4 {
                node.grain::<Sensor>(key).keep(true, false).await.unwrap();
                let grains = node.grains();
                grains.keep_alive::<ListedSensor>(&key, true).await.unwrap();
            }
        });
        voters(&mut sim, 0, 5);
        (2..5).for_each(|node| sim.kill(node));
        sim.run_for(15 * SECOND);
        stop(&mut sim, 0);
        sim.start(0);
        sim.run_for(15 * SECOND);

        for node in 0..2 {
            let error = purge(&mut sim, node, 0).unwrap_err();
            assert!(error.contains("may be kept alive"), "{error}");
        }
        // These need no quorum, and leave the removal for later.
        sim.run_on(0, |node| async move {
            node.grain::<Sensor>(1).close().await.unwrap();
            node.grain::<Sensor>(2).keep(false, false).await.unwrap();
        });

        sim.start_all();
        sim.run_for(20 * SECOND);
        assert_eq!(purge(&mut sim, 0, 0), Ok(()));
        sim.run_for(5 * SECOND);
        assert_eq!(active(&sim), 1);
    }
}

#[test]
fn purge_needs_no_majority_and_founds_no_log_in_a_cluster_without_one() {
    let mut sim = cluster(&Log::default());
    sim.run_on(0, |node| async move {
        for key in 0..2 {
            node.grain::<Sensor>(key).keep(true, false).await.unwrap();
        }
    });
    assert_eq!(purge(&mut sim, 0, 0), Ok(()));
    let quorum = sim.run_on(0, |node| async move { node.cluster().quorum().await });
    assert_eq!(quorum, Ok(None));

    (1..3).for_each(|node| sim.kill(node));
    sim.run_for(15 * SECOND);
    assert_eq!(purge(&mut sim, 0, 1), Ok(()));
}
