//! Every seed configuration, in every order of address.
//!
//! The order of start is random. `AKT_ALL_ORDERS=1` runs all six, as `.ci/full` does.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use akt::cluster::JoinError;
use akt::cluster::discovery::Static;
use akt::node::{NodeBuilder, NodeError};
use akt::testkit::sim::Simulation;

use crate::simulation::{SECOND, seed};

const ORDERS: [[usize; 3]; 6] = [
    [0, 1, 2],
    [0, 2, 1],
    [1, 0, 2],
    [1, 2, 0],
    [2, 0, 1],
    [2, 1, 0],
];

/// Short enough that all three nodes start before the first may found a cluster.
const START_GAP: Duration = Duration::from_millis(200);

/// The seeds of each node, as node numbers. A higher number has a higher address.
type Lists = [Vec<usize>; 3];

/// Changes a node's builder, given its seeds.
type Configure = fn(NodeBuilder, &[usize]) -> NodeBuilder;

fn addresses(nodes: &[usize]) -> Vec<SocketAddr> {
    let address =
        |node: &usize| SocketAddr::from(([10, 0, 0, u8::try_from(node + 1).unwrap()], 7000));
    nodes.iter().map(address).collect()
}

fn node_seeds(node: NodeBuilder, seeds: &[usize]) -> NodeBuilder {
    node.seeds(addresses(seeds))
}

/// Returns the distinct ways to assign the three addresses to the nodes of `lists`.
fn placements(lists: [&[usize]; 3]) -> BTreeSet<Lists> {
    let place = |order: [usize; 3]| {
        let mut placed = Lists::default();
        for (node, list) in order.into_iter().zip(lists) {
            placed[node] = list.iter().map(|seed| order[*seed]).collect();
        }
        placed
    };
    ORDERS.map(place).into()
}

fn simulation(lists: &Lists, configure: Configure) -> Simulation {
    let lists = lists.clone();
    let mut sim = Simulation::new(seed(), 3, move |index, node| {
        configure(node.seeds([""; 0]).join_timeout(8 * SECOND), &lists[index])
    });
    sim.set_step(Duration::from_millis(10));
    sim
}

/// Starts the nodes, and checks at each step that no node has founded a second cluster.
fn forms_one_cluster(sim: &mut Simulation, order: [usize; 3], gap: Duration) {
    println!("  started in the order {order:?}");
    let began = sim.elapsed();
    let is_complete = |sim: &Simulation| {
        let errors: Vec<_> = (0..3).filter_map(|node| sim.start_error(node)).collect();
        assert!(errors.is_empty(), "{errors:?}");
        let views: Vec<_> = (0..3)
            .filter_map(|node| Some(sim.node(node)?.cluster().members()))
            .collect();
        // A node that joined has seen a member. Only a founder can be alone.
        let founders = views.iter().filter(|view| view.len() == 1).count();
        assert!(founders <= 1, "{views:?}");
        views.len() == 3 && views.iter().all(|view| view.len() == 3)
    };
    for (started, node) in (1..).zip(order) {
        sim.start(node);
        sim.run_until("the next node starts", |sim| {
            is_complete(sim) || sim.elapsed() >= began + gap * started
        });
    }
    sim.run_until("all nodes have joined", is_complete);
}

fn start_orders() -> Vec<[usize; 3]> {
    if std::env::var_os("AKT_ALL_ORDERS").is_some() {
        return ORDERS.into();
    }
    vec![ORDERS[usize::try_from(seed() % 6).unwrap()]]
}

fn check(lists: [&[usize]; 3], configure: Configure, gap: Duration) {
    for lists in placements(lists) {
        println!("seeds {lists:?}");
        for order in start_orders() {
            forms_one_cluster(&mut simulation(&lists, configure), order, gap);
        }
    }
}

#[test]
fn seedless_node_founds_for_its_joiners() {
    check([&[], &[0], &[0]], node_seeds, START_GAP);
}

#[test]
fn seedless_node_founds_for_late_and_early_joiners() {
    check([&[], &[0], &[0]], node_seeds, SECOND * 3 / 2);
}

#[test]
fn node_that_is_its_own_seed_founds() {
    check([&[0], &[0], &[0]], node_seeds, START_GAP);
}

#[test]
fn each_node_names_the_previous_one() {
    check([&[], &[0], &[1]], node_seeds, START_GAP);
}

#[test]
fn every_node_names_all() {
    check([&[0, 1, 2]; 3], node_seeds, START_GAP);
}

#[test]
fn only_the_founder_names_all() {
    check([&[0, 1, 2], &[0], &[0]], node_seeds, START_GAP);
}

#[test]
fn seedless_node_and_a_majority_of_seeds_found_only_once() {
    check([&[], &[0, 1, 2], &[0, 1, 2]], node_seeds, START_GAP);
}

#[test]
fn two_seedless_nodes_with_a_common_joiner_found_only_once() {
    check([&[], &[], &[0, 1]], node_seeds, Duration::ZERO);
}

#[test]
fn only_the_founder_has_an_expected_size() {
    let configure: Configure = |node, seeds| match seeds {
        [] => node.expected_size(3),
        seeds => node_seeds(node, seeds),
    };
    check([&[], &[0], &[0]], configure, START_GAP);
}

#[test]
fn discovery_forms_one_cluster() {
    let configure: Configure = |node, seeds| {
        node.discovery(Static::new(addresses(seeds)))
            .expected_size(3)
    };
    check([&[], &[0], &[0]], configure, START_GAP);
    check([&[1, 2], &[0, 2], &[0, 1]], configure, START_GAP);
}

#[test]
fn seedless_node_founds_again_from_data_directories() {
    for lists in placements([&[], &[0], &[0]]) {
        println!("seeds {lists:?}");
        let mut sim = simulation(&lists, |node, seeds| {
            node_seeds(node, seeds).data_dir("data")
        });
        sim.start_all();
        for order in start_orders() {
            // Lets the nodes record the cluster's size.
            sim.run_for(SECOND);
            (0..3).for_each(|node| sim.crash(node));
            forms_one_cluster(&mut sim, order, START_GAP);
        }
    }
}

#[test]
fn nodes_that_name_only_others_found_nothing() {
    for lists in placements([&[1], &[2], &[0]]) {
        let mut sim = simulation(&lists, node_seeds);
        (0..3).for_each(|node| sim.start(node));
        sim.run_for(9 * SECOND);
        for (node, seeds) in lists.iter().enumerate() {
            let error = sim.start_error(node);
            let Some(NodeError::Join(JoinError::NoSeedAnswered { tried, .. })) = error.as_deref()
            else {
                panic!("seeds {lists:?}, node {node}: {error:?}");
            };
            assert_eq!(*tried, addresses(seeds));
        }
    }
}
