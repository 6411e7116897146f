//! A killed process is marked down early, and faults that resemble one are not.

use std::time::Duration;

use akt::testkit::sim::Simulation;

use crate::simulation::control::{Counter, add, key_on, read};
use crate::simulation::{SECOND, seed, voters};

fn cluster(nodes: usize) -> Simulation {
    let mut sim = Simulation::new(seed(), nodes, |_, node| {
        node.data_dir("data").grain::<Counter>()
    });
    sim.start_all();
    sim.run_for(2 * SECOND);
    sim
}

/// Returns the number of members that each running node sees.
fn sizes(sim: &Simulation, nodes: usize) -> impl Iterator<Item = usize> {
    let running = (0..nodes).filter_map(|node| sim.node(node));
    running.map(|node| node.cluster().members().len())
}

fn reject(sim: &mut Simulation, side: &[usize], others: &[usize]) {
    for node in side {
        for other in others {
            sim.reject(*node, *other);
            sim.reject(*other, *node);
        }
    }
}

#[test]
fn killed_process_fails_over_soon_after_its_lease() {
    for nodes in [3, 5] {
        let mut sim = cluster(nodes);
        // The leader is first.
        for voter in [0, 1] {
            let victim = voters(&mut sim, 0, nodes)[voter];
            let other = (victim + 1) % nodes;
            let key = key_on(&sim, victim);
            let count = add(&mut sim, other, key).unwrap();
            let killed = sim.elapsed();
            sim.kill(victim);
            assert!(add(&mut sim, other, key).unwrap_err().is_transient());
            sim.run_until("it is down", |sim| {
                sizes(sim, nodes).all(|size| size < nodes)
            });
            let down = sim.elapsed() - killed;
            assert_eq!(read(&mut sim, other, key).0, count);
            let replied = sim.elapsed() - killed;
            println!("voter {voter} of {nodes}: down after {down:?}, replied after {replied:?}");
            assert!(down <= SECOND * 3 / 2 && replied <= SECOND * 13 / 2);
            sim.start_all();
            sim.run_for(7 * SECOND);
        }
    }
}

#[test]
fn doubtful_faults_wait_for_the_timeout() {
    type Fault = fn(&mut Simulation);
    let cases: [(&str, usize, Fault); 10] = [
        ("pause", 3, |sim| sim.pause(2)),
        ("load", 3, |sim| sim.set_stall(2, SECOND)),
        ("partition", 3, |sim| sim.partition(&[2])),
        ("firewall on a link", 3, |sim| reject(sim, &[2], &[0])),
        ("firewall and pause", 3, |sim| {
            reject(sim, &[2], &[0]);
            sim.pause(2);
        }),
        ("firewall on all incoming packets", 3, |sim| {
            (0..2).for_each(|node| sim.reject(node, 2));
        }),
        ("firewall on all links but one", 4, |sim| {
            reject(sim, &[3], &[0, 1])
        }),
        ("firewall between sides", 5, |sim| {
            reject(sim, &[3, 4], &[0, 1, 2])
        }),
        ("firewall without a witness", 2, |sim| {
            reject(sim, &[1], &[0])
        }),
        ("kill with a paused witness", 3, |sim| {
            sim.pause(1);
            sim.kill(2);
        }),
    ];
    for (case, nodes, fault) in cases {
        let mut sim = cluster(nodes);
        fault(&mut sim);
        let end = sim.elapsed() + 4 * SECOND;
        sim.run_until("the timeout is near", |sim| {
            assert!(sizes(sim, nodes).all(|size| size == nodes), "{case}");
            sim.elapsed() >= end
        });
    }
}

/// To the others, this firewall looks exactly like a killed process.
#[test]
fn node_that_a_firewall_isolates_keeps_its_lease_and_returns() {
    let mut sim = cluster(3);
    voters(&mut sim, 0, 3);
    let key = key_on(&sim, 2);
    assert_eq!(add(&mut sim, 0, key), Ok(1));
    reject(&mut sim, &[2], &[0, 1]);
    sim.run_for(2 * SECOND);
    assert_eq!(Vec::from_iter(sizes(&sim, 3)), [2, 2, 3]);
    assert_eq!(add(&mut sim, 2, key), Ok(2));
    sim.heal();
    sim.start_all();
    (0..3).for_each(|node| assert_eq!(read(&mut sim, node, key).0, 2));
}

#[test]
fn one_member_turns_fast_detection_off_for_all() {
    // The suspect, and a witness.
    for opted_out in [2, 0] {
        let mut sim = Simulation::new(seed(), 3, move |index, node| {
            node.cluster(|cluster| cluster.fast_crash_detection(index != opted_out))
        });
        sim.start_all();
        sim.run_for(2 * SECOND);
        reject(&mut sim, &[2], &[0, 1]);
        sim.run_for(3 * SECOND);
        assert_eq!(Vec::from_iter(sizes(&sim, 3)), [3; 3], "{opted_out}");

        sim.heal();
        sim.run_for(7 * SECOND);
        sim.kill(2);
        sim.run_for(10 * SECOND);
        assert_eq!(Vec::from_iter(sizes(&sim, 3)), [2; 2], "{opted_out}");
    }
}

#[test]
fn restarted_node_joins_at_its_first_start_whatever_its_clock() {
    let stops = [Simulation::kill, Simulation::crash, Simulation::shutdown];
    // Node 3 is no seed, so the others do not keep dialing it.
    let mut sim = cluster(4);
    for stop in stops {
        for (hours_ahead, downtime) in [(2, SECOND / 4), (1, Duration::ZERO), (0, 2 * SECOND)] {
            let key = key_on(&sim, 3);
            let count = read(&mut sim, 0, key).0;
            stop(&mut sim, 3);
            sim.run_for(downtime);
            sim.set_wall_clock(
                3,
                sim.clock().wall_time() + Duration::from_hours(hours_ahead),
            );
            let began = sim.elapsed();
            sim.start_all();
            println!("joined after {:?}", sim.elapsed() - began);
            assert!(sim.elapsed() - began < 10 * SECOND);
            assert_eq!(read(&mut sim, 3, key).0, count);
            let key = key_on(&sim, 3);
            assert_eq!(read(&mut sim, 0, key), read(&mut sim, 3, key));
        }
    }
}
