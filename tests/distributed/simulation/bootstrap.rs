//! Forming one cluster, finding it through discovery, and healing it.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use akt::cluster::JoinError;
use akt::cluster::discovery::{Addresses, Discovery, DiscoveryError, Registration};
use akt::node::NodeError;
use akt::testkit::sim::Simulation;
use futures_core::future::BoxFuture;

use crate::simulation::{SECOND, seed};

fn sees(sim: &mut Simulation, nodes: &[usize], count: usize) {
    sim.run_until("the views agree", |sim| {
        nodes.iter().all(|node| {
            sim.node(*node)
                .is_some_and(|node| node.cluster().members().len() == count)
        })
    });
}

fn lacks_majority(sim: &mut Simulation, node: usize) {
    sim.run_until("the start ends", |sim| {
        sim.node(node).is_some() || sim.start_error(node).is_some()
    });
    assert!(
        matches!(
            sim.start_error(node).as_deref(),
            Some(NodeError::Join(JoinError::NoMajority {
                found: 1,
                needed: 2,
                ..
            }))
        ),
        "{:?}",
        sim.start_error(node)
    );
}

#[test]
fn any_two_of_three_seeds_form_the_only_cluster() {
    for [alone, a, b] in [[0, 2, 1], [1, 0, 2], [2, 1, 0]] {
        let mut sim = Simulation::new(seed(), 3, |_, node| node.join_timeout(6 * SECOND));
        sim.partition(&[alone]);
        for node in [alone, a, b] {
            sim.start(node);
            sim.run_for(SECOND);
        }
        sees(&mut sim, &[a, b], 2);
        lacks_majority(&mut sim, alone);
        sim.heal();
        sim.start_all();
    }
}

#[test]
fn sole_seed_with_data_founds_no_second_cluster() {
    let mut sim = Simulation::new(seed(), 3, |_, node| {
        node.seeds(["10.0.0.1:7000"])
            .data_dir("data")
            .join_timeout(6 * SECOND)
    });
    sim.start_all();
    sim.run_for(SECOND);
    sim.partition(&[0]);
    sim.start(0);
    lacks_majority(&mut sim, 0);
    sim.heal();
    sim.start_all();
}

#[test]
fn known_size_falls_only_on_the_side_of_a_majority() {
    let mut sim = Simulation::new(seed(), 5, |_, node| {
        node.data_dir("data")
            .join_timeout(6 * SECOND)
            .cluster(|cluster| cluster.suspect_after(SECOND).down_after(SECOND))
    });
    sim.start_all();
    sim.partition(&[1, 2]);
    sim.run_for(15 * SECOND);
    (0..5).for_each(|node| sim.crash(node));
    sim.heal();
    // Two of the three seeds, but still two of five.
    sim.start(1);
    sim.start(2);
    sim.run_for(7 * SECOND);
    assert!(matches!(
        sim.start_error(1).as_deref(),
        Some(NodeError::Join(JoinError::NoMajority { needed: 3, .. }))
    ));
    // Node 0 has the lowest address, so it is the one that decides.
    sim.crash(1);
    sim.start(0);
    sim.start(2);
    sees(&mut sim, &[0, 2], 2);
}

#[test]
fn long_partition_heals_without_a_seed() {
    let mut sim = Simulation::new(seed(), 3, |_, node| {
        node.seeds(["10.0.0.1:7000"])
            .cluster(|cluster| cluster.gossip_interval(SECOND))
    });
    sim.start_all();
    sim.shutdown(0);
    sim.partition(&[1]);
    sees(&mut sim, &[1, 2], 1);
    // A pause passes the time cheaply. Gossip forgets a dead node within two of its rounds.
    for _ in 0..3 {
        sim.pause(1);
        sim.pause(2);
        sim.run_for(310 * SECOND);
        sim.resume(1);
        sim.resume(2);
        sim.run_for(SECOND);
    }
    sim.heal();
    sees(&mut sim, &[1, 2], 2);
}

/// `None` is an outage.
#[derive(Clone)]
struct FakeRegistry(Arc<Mutex<Option<BTreeSet<SocketAddr>>>>);

impl Discovery for FakeRegistry {
    fn watch(&self, local: &Registration) -> Addresses {
        let list = self.0.lock().unwrap().as_mut().map(|all| {
            all.insert(local.address);
            all.iter().copied().collect()
        });
        Box::pin(futures_util::stream::iter([
            list.ok_or(DiscoveryError::unavailable("down"))
        ]))
    }

    fn deregister<'a>(
        &'a self,
        local: &'a Registration,
    ) -> BoxFuture<'a, Result<(), DiscoveryError>> {
        self.0
            .lock()
            .unwrap()
            .as_mut()
            .map(|all| all.remove(&local.address));
        Box::pin(async { Ok(()) })
    }
}

#[test]
fn discovery_outage_blocks_joins_but_removes_nobody() {
    let registry = FakeRegistry(Arc::new(Mutex::new(Some(BTreeSet::new()))));
    let provider = registry.clone();
    let mut sim = Simulation::new(seed(), 3, move |_, node| {
        node.seeds([""; 0])
            .discovery(provider.clone())
            .expected_size(3)
            .join_timeout(10 * SECOND)
    });
    sim.start_all();
    sim.shutdown(2);
    sim.run_for(5 * SECOND);
    assert_eq!(registry.0.lock().unwrap().take().unwrap().len(), 2);
    sim.start(2);
    sim.run_for(11 * SECOND);
    assert!(matches!(
        sim.start_error(2).as_deref(),
        Some(NodeError::Join(JoinError::Discovery { .. }))
    ));
    assert_eq!(sim.node(0).unwrap().cluster().members().len(), 2);
    *registry.0.lock().unwrap() = Some(BTreeSet::new());
    sim.start_all();
}

#[test]
fn failed_join_blames_the_network_only_if_it_had_an_address() {
    let silent = SocketAddr::from(([127, 0, 0, 1], 1));
    for (listed, advice, wrong) in [
        (None, "listed no other node", "UDP"),
        (Some(silent), "UDP", "listed no other node"),
    ] {
        let registry = FakeRegistry(Arc::new(Mutex::new(Some(listed.into_iter().collect()))));
        let mut sim = Simulation::new(seed(), 1, move |_, node| {
            node.seeds([""; 0])
                .discovery(registry.clone())
                .expected_size(3)
                .join_timeout(6 * SECOND)
        });
        sim.start(0);
        lacks_majority(&mut sim, 0);
        let text = sim.start_error(0).unwrap().to_string();
        assert!(text.contains(advice) && !text.contains(wrong), "{text}");
    }
}

#[test]
fn too_many_discovered_addresses_are_an_error() {
    let all = (1..=5000).map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    let registry = FakeRegistry(Arc::new(Mutex::new(Some(all.collect()))));
    let mut sim = Simulation::new(seed(), 1, move |_, node| {
        node.seeds([""; 0])
            .discovery(registry.clone())
            .expected_size(3)
            .join_timeout(SECOND)
    });
    sim.start(0);
    sim.run_for(2 * SECOND);
    let error = sim.start_error(0).unwrap().to_string();
    assert!(error.contains("more than 4096 addresses"), "{error}");
}

/// `AKT_TEST_NODES=100` runs a larger cluster.
#[test]
fn large_cluster_converges() {
    let nodes = std::env::var("AKT_TEST_NODES").map_or(10, |nodes| nodes.parse().unwrap());
    let mut sim = Simulation::new(seed(), nodes, |_, node| {
        node.grain::<crate::simulation::control::Counter>()
    });
    sim.start_all();
    println!("converged after {:?}", sim.elapsed());
    assert_eq!(
        crate::simulation::control::add(&mut sim, nodes - 1, 0),
        Ok(1)
    );
    crate::simulation::voters(&mut sim, 0, 5);
    sim.run_for(SECOND);
    let before = sim.bytes_sent();
    sim.run_for(2 * SECOND);
    println!(
        "{} bytes per second and idle node",
        (sim.bytes_sent() - before) / 2 / nodes as u64
    );
}
