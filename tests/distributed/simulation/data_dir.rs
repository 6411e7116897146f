//! Data directories that are copied, restored, moved or missing.

use std::cell::Cell;

use akt::Node;
use akt::cluster::JoinError;
use akt::grain::GrainKind;
use akt::node::NodeError;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::remote::Identity;
use akt::testkit::sim::Simulation;
use akt_tests::support::{Log, Warnings, eventually};

use crate::simulation::control::Counter;
use crate::simulation::names::{Worker, workers};
use crate::simulation::{SECOND, seed, voters};

#[tokio::test]
async fn copy_of_a_running_nodes_directory_is_refused() {
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let node = |index: usize| {
        Node::builder("shop")
            .read_env(false)
            .handle_signals(false)
            .identity(Identity::development("a shared secret").unwrap())
            .data_dir(folders[index].path())
    };
    node(0).start().await.unwrap().shutdown().await;
    let file = |index: usize| folders[index].path().join("cluster.redb");
    std::fs::copy(file(0), file(1)).unwrap();

    let original = node(0).listen("127.0.0.1:0").start().await.unwrap();
    let addr = original.cluster().local_node().addr;
    let join = || node(1).listen("127.0.0.1:0").seeds([addr]).start();
    let error = join().await.unwrap_err();
    assert!(
        matches!(error, NodeError::Join(JoinError::DataDir { .. })),
        "{error}"
    );
    assert!(error.to_string().contains(&addr.to_string()), "{error}");
    assert_eq!(original.cluster().members().len(), 1);

    std::fs::remove_file(file(1)).unwrap();
    join().await.unwrap().shutdown().await;
    original.shutdown().await;
}

#[tokio::test]
async fn restored_directory_of_a_leader_or_follower_is_refused() {
    let store = MemoryStore::new();
    let folders = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let file = |index: usize| folders[index].path().join("cluster.redb");
    let start = |index: usize, seed: Option<&Node>| {
        let seeds = seed.map(|seed| seed.cluster().local_node().addr);
        Node::builder("shop")
            .read_env(false)
            .handle_signals(false)
            .identity(Identity::development("a shared secret").unwrap())
            .data_dir(folders[index].path())
            .store(store.clone())
            .grain::<Counter>()
            .listen("127.0.0.1:0")
            .seeds(seeds)
            .start()
    };
    // The backups are older than the log, whose founder and first leader is node 0.
    for index in 0..3 {
        start(index, None).await.unwrap().shutdown().await;
    }
    let backups = [0, 1].map(|index| std::fs::read(file(index)).unwrap());
    let leader = start(0, None).await.unwrap();
    leader.grain::<Counter>(0).add().await.unwrap();
    let follower = start(1, Some(&leader)).await.unwrap();
    let witness = start(2, Some(&leader)).await.unwrap();
    let has_three_voters = async || {
        let quorum = witness.cluster().quorum().await;
        quorum.is_ok_and(|quorum| quorum.is_some_and(|quorum| quorum.voters.len() == 3))
    };

    let mut restarted = Vec::new();
    for (index, node) in [(1, follower), (0, leader)] {
        eventually("three voters", has_three_voters).await;
        node.shutdown().await;
        let current = std::fs::read(file(index)).unwrap();
        std::fs::write(file(index), &backups[index]).unwrap();
        let error = start(index, Some(&witness)).await.unwrap_err();
        assert!(
            matches!(error, NodeError::Join(JoinError::DataDir { .. })),
            "{error}"
        );
        assert!(error.to_string().contains("backup"), "{error}");

        // The follower starts empty, as the error advises, and the leader with its latest file.
        if index == 1 {
            std::fs::remove_file(file(index)).unwrap();
        } else {
            std::fs::write(file(index), current).unwrap();
        }
        restarted.push(start(index, Some(&witness)).await.unwrap());
    }
    eventually("three voters", has_three_voters).await;
    assert_eq!(witness.grain::<Counter>(0).add().await, Ok(2));
}

#[test]
fn crashed_voter_restarts_at_a_new_address() {
    let warnings = Warnings::capture();
    let has_run = Cell::new(false);
    let mut sim = Simulation::new(seed(), 3, move |index, node| {
        let node = node.data_dir("data").grain::<Counter>();
        if index == 2 && has_run.replace(true) {
            node.listen("10.0.0.3:7001")
        } else {
            node
        }
    });
    sim.start_all();
    voters(&mut sim, 0, 3);
    sim.crash(2);
    sim.start_all();
    sim.run_for(5 * SECOND);
    let quorum = sim.run_on(0, |node| async move { node.cluster().quorum().await });
    let voters = quorum.unwrap().unwrap().voters;
    assert_eq!(voters.len(), 3);
    assert!(voters.iter().any(|voter| voter.addr.port() == 7001));
    assert!(!warnings.take().contains("data directory"));
}

#[grain(key = u64, name = "test.Volatile")]
#[derive(Default)]
struct Volatile;

#[handlers]
impl Volatile {}

#[test]
fn kept_grains_and_names_without_a_directory_are_reported_once() {
    let warnings = Warnings::capture();
    let reports = || warnings.take().matches("has no data directory").count();
    for has_disk in [false, true] {
        let mut sim = Simulation::new(seed(), 1, move |index, node| {
            let node = workers(Log::default())(index, node)
                .grain_kind(GrainKind::<Volatile>::default().allow_keep_alive());
            if has_disk {
                node.data_dir("data")
            } else {
                node
            }
        });
        sim.start_all();
        for is_kept in [true, false] {
            sim.run_on(0, move |node| async move {
                node.grains()
                    .keep_alive::<Volatile>(&1, is_kept)
                    .await
                    .unwrap();
            });
            sim.run_for(3 * SECOND);
            assert_eq!(reports(), usize::from(is_kept && !has_disk));
        }
        sim.run_on(0, |node| async move {
            let worker = node.spawn_global::<Worker>("worker".into());
            worker.name("worker").relocatable().await.unwrap();
        });
        sim.run_for(3 * SECOND);
        assert_eq!(reports(), usize::from(!has_disk));
    }
}
