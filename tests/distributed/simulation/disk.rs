//! Voters whose disks are full.

use akt::cluster::{JoinError, Quorum};
use akt::testkit::sim::Simulation;

use crate::simulation::control::{Counter, add, key_on, read};
use crate::simulation::{SECOND, seed, voters};

fn cluster(nodes: usize) -> Simulation {
    let mut sim = Simulation::new(seed(), nodes, |_, node| {
        node.data_dir("data").grain::<Counter>()
    });
    sim.start_all();
    sim
}

fn quorum(sim: &mut Simulation, node: usize) -> Quorum {
    let quorum = sim.run_on(node, |node| async move { node.cluster().quorum().await });
    quorum.unwrap().unwrap()
}

/// Crashes one of three voters, and checks that the other two take over.
fn survives_crash(sim: &mut Simulation, victim: usize) {
    let survivor = (victim + 1) % 3;
    let key = key_on(sim, victim);
    let count = add(sim, survivor, key).unwrap();
    sim.crash(victim);
    assert_eq!(read(sim, survivor, key).0, count);
}

/// Appends about one log entry per key.
fn acquire_shards(sim: &mut Simulation, node: usize, keys: std::ops::Range<u64>) {
    for key in keys {
        add(sim, node, key).unwrap();
    }
}

#[test]
fn leader_or_follower_is_missing_until_space_is_back() {
    for role in 0..2 {
        let mut sim = cluster(3);
        let nodes = voters(&mut sim, 0, 3);
        let full = nodes[role];
        let key = key_on(&sim, full);
        let before = read(&mut sim, full, key);
        sim.set_disk_full(full, true);
        acquire_shards(&mut sim, nodes[2], 100..110);
        for _ in 0..6 {
            sim.run_for(5 * SECOND);
            let quorum = quorum(&mut sim, full);
            assert_eq!((quorum.voters.len(), quorum.missing), (2, 1));
            assert!(
                quorum
                    .voters
                    .iter()
                    .all(|voter| voter.addr != sim.addr(full))
            );
        }
        assert_eq!(read(&mut sim, full, key), before, "it kept its lease");
        sim.set_disk_full(full, false);
        sim.run_for(2 * SECOND);
        assert_eq!(quorum(&mut sim, full).missing, 0);
        survives_crash(&mut sim, nodes[2]);
    }
}

#[test]
fn idle_voter_reports_its_full_disk_in_metrics() {
    let mut sim = cluster(3);
    let nodes = voters(&mut sim, 0, 3);
    for value in [1, 0] {
        sim.set_disk_full(nodes[1], value == 1);
        sim.run_for(6 * SECOND);
        for (node, name) in [
            (nodes[0], "akt_cluster_missing_voters"),
            (nodes[1], "akt_cluster_data_dir_failed"),
        ] {
            let text = sim.run_on(node, |node| async move {
                akt::telemetry::Metrics::of(node.system()).prometheus()
            });
            assert!(text.contains(&format!("\n{name} {value}\n")), "{text}");
        }
    }
}

#[test]
fn voter_that_cannot_store_its_vote_elects_a_leader_later() {
    let mut sim = cluster(3);
    let nodes = voters(&mut sim, 0, 3);
    let key = key_on(&sim, nodes[0]);
    add(&mut sim, nodes[2], key).unwrap();
    sim.set_disk_full(nodes[1], true);
    sim.crash(nodes[0]);
    sim.run_for(15 * SECOND);
    assert!(add(&mut sim, nodes[2], key).is_err());
    sim.set_disk_full(nodes[1], false);
    assert_eq!(read(&mut sim, nodes[2], key).0, 1);
}

#[test]
fn log_resumes_after_all_disks_were_full() {
    for nodes in [1, 3] {
        let mut sim = cluster(nodes);
        let (_, token) = read(&mut sim, 0, 0);
        voters(&mut sim, 0, nodes);
        (0..nodes).for_each(|node| sim.set_disk_full(node, true));
        sim.run_for(30 * SECOND);
        assert!(add(&mut sim, 0, 0).is_err());
        (0..nodes).for_each(|node| sim.set_disk_full(node, false));
        assert!(read(&mut sim, 0, 0).1 > token);
        voters(&mut sim, 0, nodes);
    }
}

#[test]
fn voter_that_cannot_install_a_snapshot_catches_up_later() {
    let mut sim = cluster(3);
    let nodes = voters(&mut sim, 0, 3);
    sim.set_disk_full(nodes[1], true);
    // Enough entries for the leader to purge those that the voter lacks.
    acquire_shards(&mut sim, nodes[0], 0..700);
    // The replica restarts while the leader cannot reach it, and fails again on the snapshot.
    sim.cut(nodes[0], nodes[1]);
    sim.set_disk_full(nodes[1], false);
    sim.run_for(SECOND * 6 / 5);
    sim.set_disk_full(nodes[1], true);
    sim.heal();
    sim.run_for(3 * SECOND);
    assert_eq!(quorum(&mut sim, nodes[0]).missing, 1);
    sim.set_disk_full(nodes[1], false);
    voters(&mut sim, 0, 3);
    survives_crash(&mut sim, nodes[0]);
}

#[test]
fn spare_member_replaces_a_voter_with_a_full_disk() {
    let mut sim = cluster(4);
    let nodes = voters(&mut sim, 0, 3);
    sim.set_disk_full(nodes[1], true);
    sim.run_for(7 * SECOND);
    let quorum = quorum(&mut sim, 0);
    assert_eq!((quorum.voters.len(), quorum.missing), (3, 0));
    assert!(!voters(&mut sim, 0, 3).contains(&nodes[1]));
}

#[test]
fn log_is_founded_although_a_disk_is_full() {
    for full in 0..3 {
        let mut sim = Simulation::new(seed(), 3, |_, node| node.data_dir("data"));
        sim.start_all();
        sim.set_disk_full(full, true);
        // The first use of the log, which also needs a lease on the node with the full disk.
        let canceled = sim.run_on(full, |node| node.schedule("none").cancel());
        assert_eq!(canceled, Ok(false));
        sim.set_disk_full(full, false);
        voters(&mut sim, 0, 3);
    }
}

#[test]
fn full_disk_fails_start_and_keeps_data() {
    let mut sim = cluster(3);
    let nodes = voters(&mut sim, 0, 3);
    sim.set_disk_full(nodes[1], true);
    sim.start(nodes[1]);
    sim.run_until("the start fails", |sim| sim.start_error(nodes[1]).is_some());
    let error = sim.start_error(nodes[1]).unwrap();
    assert!(
        matches!(
            *error,
            akt::node::NodeError::Join(JoinError::DataDir { .. })
        ),
        "{error}"
    );
    // With the leader gone too, only the same voter can restore the quorum.
    sim.crash(nodes[0]);
    sim.set_disk_full(nodes[1], false);
    sim.start(nodes[1]);
    read(&mut sim, nodes[2], 0);
}

#[cfg(target_os = "linux")]
mod real {
    use std::path::{Path, PathBuf};
    use std::time::Duration;

    use super::*;

    const SMALL_DISK: &str = "AKT_TEST_SMALL_DISK";

    /// Takes all free space of a file system until it is dropped.
    struct Filler(PathBuf);

    impl Filler {
        fn new(folder: &Path) -> Self {
            let path = folder.join("filler");
            let error =
                std::fs::write(&path, vec![1; 64 << 20]).expect_err("it is smaller than this");
            assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
            Self(path)
        }
    }

    impl Drop for Filler {
        fn drop(&mut self) {
            std::fs::remove_file(&self.0).unwrap();
        }
    }

    /// Runs the test again in a mount namespace, where `SMALL_DISK` names an 8 MiB file system.
    fn rerun_on_a_small_disk() {
        let folder = tempfile::tempdir().unwrap();
        let script = r#"mount -t tmpfs -o size=8m none "$0" && exec "$@""#;
        let status = std::process::Command::new("unshare")
            .args(["--map-root-user", "--mount", "sh", "-c", script])
            .arg(folder.path())
            .arg(std::env::current_exe().unwrap())
            .args([
                "--ignored",
                "--exact",
                std::thread::current().name().unwrap(),
            ])
            .env(SMALL_DISK, folder.path())
            .status();
        assert!(status.unwrap().success());
    }

    #[tokio::test]
    #[ignore = "needs .ci/services"]
    async fn node_recovers_on_a_real_file_system() {
        let Some(folder) = std::env::var_os(SMALL_DISK).map(PathBuf::from) else {
            return rerun_on_a_small_disk();
        };
        let start = || {
            let node = akt::Node::builder("alone").handle_signals(false);
            node.store("memory:")
                .data_dir(&folder)
                .grain::<Counter>()
                .start()
        };
        let filler = Filler::new(&folder);
        assert!(start().await.is_err());
        drop(filler);

        let node = start().await.unwrap();
        let add = async |key: u64| node.grain::<Counter>(key).add().timeout(SECOND).await;
        assert_eq!(add(0).await, Ok(1));
        let filler = Filler::new(&folder);
        // The file has some unused pages at first.
        let mut key = 1;
        while add(key).await.is_ok() {
            key += 1;
            assert!(key < 10_000, "the disk never failed");
        }
        // Each call waits for its timeout, so these outlast several attempts to reopen the file.
        for _ in 0..3 {
            assert!(add(key).await.is_err());
        }
        drop(filler);
        let recovery = async {
            let mut ticks = tokio::time::interval(SECOND / 10);
            while add(key).await.is_err() {
                ticks.tick().await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), recovery)
            .await
            .unwrap();
        node.shutdown().await;

        let node = start().await.unwrap();
        assert_eq!(node.cluster().quorum().await.unwrap().unwrap().missing, 0);
        node.shutdown().await;
    }
}
