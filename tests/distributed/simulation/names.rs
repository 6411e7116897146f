//! Cluster-wide names, relocation, and the stored format that they are kept in.

use akt::pattern::delivery::{Delivery, WorkPool};
use akt::prelude::*;
use akt::testkit::sim::Simulation;

use crate::simulation::{SECOND, seed};

use akt::grain::Placement;
use akt::node::NodeBuilder;
use akt::remote::{ActorKind, OperationError, Spawnable};
use akt_tests::support::Log;

#[actor(remote, name = "test.Worker")]
pub struct Worker {
    node: u64,
    label: String,
    log: Log,
}

impl Spawnable for Worker {
    type Args = String;
}

#[handlers]
impl Worker {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        if self.label == "only on 0" && self.node != 0 {
            return Err(StartError::new("wrong node"));
        }
        if self.label == "parent" {
            ctx.spawn(Ticker(self.log.clone())).name("ticker").start()?;
            ctx.spawn(Self {
                node: self.node,
                label: "child".into(),
                log: self.log.clone(),
            })
            .name("child")
            .start()?;
        }
        Ok(())
    }

    #[handler]
    pub fn describe(&self, ctx: &Ctx) -> (u64, String, bool) {
        (
            self.node,
            self.label.clone(),
            ctx.dependency::<u8>().is_some(),
        )
    }

    #[handler(message)]
    pub fn job(&self, job: Delivery<u64>) {
        self.note(*job);
    }

    #[handler]
    pub fn note(&self, number: u64) {
        self.log.add(number.to_string());
    }

    #[handler]
    pub async fn work(&self) {
        tokio::time::sleep(2 * SECOND).await;
    }

    #[handler]
    pub fn quit(&self, ctx: &mut Ctx) {
        ctx.drain();
    }

    #[handler]
    pub async fn relay(&self, other: WorkerRef) -> String {
        other.describe().await.unwrap().1
    }
}

pub fn workers(log: Log) -> impl Fn(usize, NodeBuilder) -> NodeBuilder {
    move |node, builder| {
        let log = log.clone();
        builder.actor(
            ActorKind::new(move |label: &String| Worker {
                node: node as u64,
                label: label.clone(),
                log: log.clone(),
            })
            .options(|spawn, _| spawn.with(0_u8)),
        )
    }
}

fn describe(
    sim: &mut Simulation,
    from: usize,
    path: &'static str,
) -> Result<(u64, String, bool), OperationError> {
    sim.run_on(from, move |node| async move {
        Ok(node.lookup_global::<Worker>(path).await?.describe().await?)
    })
}

#[test]
fn concurrent_spawns_have_one_winner_until_it_stops() {
    let mut sim = Simulation::new(seed(), 3, workers(Log::default()));
    sim.start_all();
    let tasks = [0, 1, 2].map(|node| {
        sim.spawn(node, |node| {
            node.spawn_global::<Worker>("parent".into())
                .name("a")
                .placement(Placement::Local)
                .into_future()
        })
    });
    let results = tasks.map(|task| sim.join(task).unwrap());
    assert_eq!(
        results
            .iter()
            .filter(|result| **result == Err(OperationError::NameTaken("a".into())))
            .count(),
        2
    );
    let winner = results.iter().position(Result::is_ok).unwrap();
    for node in 0..3 {
        assert_eq!(
            describe(&mut sim, node, "a/child"),
            Ok((winner as u64, "child".into(), false))
        );
    }
    sim.run_on((winner + 1) % 3, |node| async move {
        assert_eq!(
            node.lookup_global::<crate::simulation::register::Named>("a")
                .await,
            Err(OperationError::NoSuchActor)
        );
        let actor = node.lookup_global::<Worker>("a").await.unwrap();
        assert_eq!(
            actor
                .relay(node.lookup_global::<Worker>("a/child").await.unwrap())
                .await
                .unwrap(),
            "child"
        );
        actor.stop();
        actor.stopped().await;
        node.spawn_global::<Worker>("second".into())
            .name("a")
            .await
            .unwrap();
    });
    for node in 0..3 {
        assert_eq!(describe(&mut sim, node, "a").unwrap().1, "second");
    }
}

#[test]
fn reference_follows_its_actor_through_leaves_without_loss() {
    let log = Log::default();
    let mut sim = Simulation::new(seed(), 4, workers(log.clone()));
    sim.start_all();
    sim.run_on(0, |node| {
        node.spawn_global::<Worker>(String::new())
            .name("a")
            .placement(Placement::Local)
            .relocatable()
            .into_future()
    })
    .unwrap();
    let sender = sim.spawn(3, |node| async move {
        let actor = node.lookup_global::<Worker>("a").await.unwrap();
        let mut ticks = tokio::time::interval(SECOND / 200);
        for number in 0..800 {
            ticks.tick().await;
            actor.note(number).send().await.unwrap();
        }
        actor.describe().await.unwrap().0
    });
    for node in 0..3 {
        sim.run_for(SECOND / 2);
        sim.shutdown(node);
    }
    assert_eq!(sim.join(sender), Some(3));
    assert!(
        log.all()
            .into_iter()
            .eq((0..800).map(|number| number.to_string()))
    );
}

#[test]
fn crash_relocates_actors_with_their_options_despite_a_bad_one() {
    let mut sim = Simulation::new(seed(), 3, workers(Log::default()));
    sim.start_all();
    sim.run_on(0, |node| async move {
        let spawn = |name: &str| {
            node.spawn_global::<Worker>(name.into())
                .name(name)
                .placement(Placement::Local)
        };
        spawn("fixed").await.unwrap();
        for name in ["only on 0", "parent"] {
            spawn(name).relocatable().await.unwrap();
        }
    });
    crate::simulation::voters(&mut sim, 0, 3);
    sim.crash(0);
    sim.run_for(10 * SECOND);
    assert_eq!(
        [1, 2]
            .iter()
            .filter(|node| sim
                .node(**node)
                .unwrap()
                .system()
                .find_any("parent/child")
                .is_some())
            .count(),
        1
    );
    assert!(matches!(
        describe(&mut sim, 1, "parent"),
        Ok((1 | 2, _, true))
    ));
    assert_eq!(
        describe(&mut sim, 1, "fixed"),
        Err(OperationError::NoSuchActor)
    );
}

/// The file has a snapshot and later entries. `BLESS=1` writes it if it is missing.
#[tokio::test]
async fn data_directory_of_format_1_opens() {
    let folder = tempfile::tempdir().unwrap();
    let log = Log::default();
    let golden = concat!(env!("CARGO_MANIFEST_DIR"), "/compat/cluster-1.redb.zst");
    let file = folder.path().join("cluster.redb");
    let start = |name| {
        workers(log.clone())(0, akt::Node::builder(name))
            .handle_signals(false)
            .data_dir(folder.path())
            .store("memory:")
            .grain::<crate::simulation::control::Counter>()
            .start()
    };
    if std::env::var_os("BLESS").is_some() && !std::fs::exists(golden).unwrap() {
        let node = start("golden").await.unwrap();
        for (round, name) in [(0, "early"), (1, "late")] {
            let actor = node
                .spawn_global::<Worker>(name.into())
                .name(name)
                .relocatable()
                .await
                .unwrap();
            node.schedule(name)
                .every(SECOND, actor.note(round))
                .await
                .unwrap();
            for key in 0..550 + round {
                node.grain::<crate::simulation::control::Counter>(key)
                    .add()
                    .await
                    .unwrap();
            }
        }
        node.shutdown().await;
        return std::fs::write(
            golden,
            zstd::encode_all(&*std::fs::read(&file).unwrap(), 19).unwrap(),
        )
        .unwrap();
    }
    std::fs::write(
        &file,
        zstd::decode_all(&*std::fs::read(golden).unwrap()).unwrap(),
    )
    .unwrap();
    assert!(
        start("other")
            .await
            .unwrap_err()
            .to_string()
            .contains("belongs to the cluster")
    );
    let node = start("golden").await.unwrap();
    assert!(
        start("golden")
            .await
            .unwrap_err()
            .to_string()
            .contains("data directory"),
        "it is in use"
    );
    for name in ["early", "late"] {
        assert_eq!(
            node.lookup_global::<Worker>(name)
                .await
                .unwrap()
                .describe()
                .await
                .unwrap()
                .1,
            name
        );
    }
    akt_tests::support::until("both schedules fire", || {
        log.count("0") > 0 && log.count("1") > 0
    })
    .await;
    node.shutdown().await;
    std::fs::write(&file, "damaged").unwrap();
    assert!(start("golden").await.is_err());
    assert_eq!(std::fs::read(&file).unwrap(), b"damaged");
}

/// Returns the fencing token of a grain, after `node` has spawned an actor.
fn use_log(sim: &mut Simulation, node: usize, name: &'static str) -> u64 {
    sim.run_on(node, move |node| {
        node.spawn_global::<Worker>(name.into())
            .name(name)
            .relocatable()
            .into_future()
    })
    .unwrap();
    crate::simulation::control::read(sim, node, 0).1
}

#[test]
fn second_log_merges_with_or_without_first_leader() {
    for nodes in [3, 5] {
        let mut sim = Simulation::new(seed(), nodes, |node, builder| {
            workers(Log::default())(node, builder).grain::<crate::simulation::control::Counter>()
        });
        sim.set_step(SECOND / 50);
        sim.start_all();
        use_log(&mut sim, 0, "old");
        crate::simulation::voters(&mut sim, 0, nodes);
        sim.partition(&[0, 1]);
        sim.start(0);
        sim.start(1);
        let token = use_log(&mut sim, 0, "new");
        sim.heal();
        crate::simulation::voters(&mut sim, 0, nodes);
        sim.run_for(2 * SECOND);
        assert!(crate::simulation::control::read(&mut sim, 2, 0).1 > token);
        for name in ["old", "new"] {
            assert_eq!(describe(&mut sim, 2, name).unwrap().1, name);
        }
    }
}

#[actor]
struct Ticker(Log);

#[handlers]
impl Ticker {
    #[handler]
    fn tick(&self) {
        self.0.add("tick");
    }
}

#[test]
fn child_handles_nothing_after_the_lease_of_its_parent() {
    let log = Log::default();
    let mut sim = Simulation::new(seed(), 1, workers(log.clone()));
    sim.start_all();
    let child = sim.run_on(0, |node| async move {
        node.spawn_global::<Worker>("parent".into())
            .name("a")
            .await
            .unwrap();
        let child = node.system().find::<Ticker>("a/ticker").unwrap();
        child.tick().await.unwrap();
        child
    });
    sim.pause(0);
    sim.run_for(6 * SECOND);
    child.tick().tell().unwrap();
    sim.resume(0);
    sim.run_for(SECOND);
    assert_eq!(log.count("tick"), 1);
}

#[test]
fn forced_shutdown_keeps_relocatable_actors() {
    let mut sim = Simulation::new(seed(), 3, workers(Log::default()));
    sim.start_all();
    sim.run_on(0, |node| {
        node.spawn_global::<Worker>("a".into())
            .name("a")
            .placement(Placement::Local)
            .relocatable()
            .into_future()
    })
    .unwrap();
    crate::simulation::voters(&mut sim, 0, 3);
    sim.run_on(0, |node| async move { node.system().shutdown_now().await });
    sim.run_for(10 * SECOND);
    assert_eq!(describe(&mut sim, 1, "a").unwrap().1, "a");
}

#[test]
fn pool_uses_a_remote_worker_again_after_a_partition() {
    let mut sim = Simulation::new(seed(), 2, workers(Log::default()));
    sim.start_all();
    sim.run_on(1, |node| async move {
        node.system()
            .spawn(Worker {
                node: 1,
                label: String::new(),
                log: Log::default(),
            })
            .name("a")
            .await
            .unwrap()
    });
    let addr = sim.addr(1);
    let pool = sim.run_on(0, move |node| async move {
        let pool = WorkPool::<u64>::named("jobs")
            .start(node.system())
            .await
            .unwrap();
        pool.add(
            &node
                .remote()
                .unwrap()
                .lookup::<Worker>(addr, "a")
                .await
                .unwrap(),
        )
        .await
        .unwrap();
        pool
    });
    sim.partition(&[1]);
    sim.run_for(30 * SECOND);
    sim.heal();
    assert!(sim.run_on(0, |_| async move {
        pool.send(1).await.is_ok() && pool.flush().await.is_ok()
    }));
}
