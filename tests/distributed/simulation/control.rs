//! The control log: voters, failover, rolling restarts and recovery.

use akt::actor::SendFault;
use akt::cluster::RecoveryError;
use akt::persistence::{Fault, MemoryStore};
use akt::prelude::*;
use akt::testkit::sim::Simulation;

use crate::simulation::{SECOND, seed, voters};

#[grain(key = u64, name = "test.Counter", consistency = strict, durable)]
#[derive(Default)]
pub struct Counter {
    count: u64,
    starts: u64,
}

#[handlers]
impl Counter {
    #[on(start)]
    fn start(&mut self) {
        self.starts += 1;
    }

    #[handler]
    pub fn starts(&self) -> u64 {
        self.starts
    }

    #[handler]
    pub fn add(&mut self) -> u64 {
        self.count += 1;
        self.count
    }

    #[handler]
    pub fn read(&self, ctx: &Ctx) -> (u64, u64) {
        (self.count, ctx.fencing_token().unwrap())
    }
}

pub fn add(sim: &mut Simulation, node: usize, key: u64) -> Result<u64, AskError> {
    sim.run_on(node, move |node| {
        node.grain::<Counter>(key).add().into_future()
    })
}

/// Returns the count and the fencing token, retrying until the grain responds.
pub fn read(sim: &mut Simulation, node: usize, key: u64) -> (u64, u64) {
    sim.run_on(node, move |node| async move {
        let mut ticks = tokio::time::interval(SECOND / 10);
        loop {
            ticks.tick().await;
            if let Ok(read) = node.grain::<Counter>(key).read().timeout(SECOND / 10).await {
                return read;
            }
        }
    })
}

pub fn key_on(sim: &Simulation, node: usize) -> u64 {
    (0..)
        .find(|key| {
            sim.node(node)
                .unwrap()
                .grains()
                .explain::<Counter>(key)
                .unwrap()
                .owner
                .unwrap()
                .addr
                == sim.addr(node)
        })
        .unwrap()
}

fn cluster(nodes: usize, has_disk: bool) -> Simulation {
    let mut sim = Simulation::new(seed(), nodes, move |_, node| {
        if has_disk {
            node.data_dir("data")
        } else {
            node
        }
        .grain::<Counter>()
    });
    sim.start_all();
    sim
}

#[test]
fn log_does_not_start_unless_it_is_needed() {
    let mut sim = Simulation::new(seed(), 3, |_, node| node);
    sim.start_all();
    assert_eq!(
        sim.run_on(0, |node| async move { node.cluster().quorum().await }),
        Ok(None)
    );
}

#[tokio::test]
async fn one_node_needs_no_configuration() {
    let node = akt::Node::builder("alone")
        .handle_signals(false)
        .store("memory:")
        .grain::<Counter>()
        .start()
        .await
        .unwrap();
    assert_eq!(node.grain::<Counter>(1).add().await, Ok(1));
    assert_eq!(node.shutdown().await.stuck, 0);
}

#[test]
fn minority_gets_no_quorum_and_the_majority_takes_over() {
    let mut sim = cluster(3, false);
    let nodes = voters(&mut sim, 0, 3);
    let key = key_on(&sim, nodes[0]);
    let (_, token) = read(&mut sim, nodes[0], key);
    sim.partition(&nodes[..1]);
    assert!(read(&mut sim, nodes[1], key).1 > token);
    assert_eq!(
        add(&mut sim, nodes[0], key),
        Err(AskError::NotSent(SendFault::NoQuorum))
    );
    assert_eq!(add(&mut sim, nodes[1], key), Ok(1));
    sim.heal();
    assert_eq!(read(&mut sim, nodes[0], key).0, 1);
}

#[test]
fn late_load_by_previous_owner_has_no_effect() {
    let store = MemoryStore::new();
    let shared = store.clone();
    let mut sim = Simulation::new(seed(), 3, move |_, node| {
        node.store(shared.clone()).grain::<Counter>()
    });
    sim.start_all();
    let [owner, stale, _] = voters(&mut sim, 0, 3)[..] else {
        unreachable!()
    };
    let key = key_on(&sim, stale);
    store.inject(Fault::Slow(SECOND));
    sim.spawn(stale, move |node| async move {
        node.grain::<Counter>(key).read().await
    });
    sim.run_for(SECOND / 2);
    sim.pause(stale);
    sim.partition(&[stale]);
    store.heal();
    read(&mut sim, owner, key);
    assert_eq!(add(&mut sim, owner, key), Ok(1));
    let commits = store.commits();
    sim.resume(stale);
    sim.run_for(SECOND);
    assert_eq!(store.commits(), commits);
    assert_eq!(add(&mut sim, owner, key), Ok(2));
    let starts = sim.run_on(owner, move |node| {
        node.grain::<Counter>(key).starts().into_future()
    });
    assert_eq!(starts, Ok(1));
}

/// Also prints the failover times, in virtual time. `AKT_RUNS` sets the number of crashes.
#[test]
fn voters_that_lose_their_disks_are_replaced() {
    let mut sim = cluster(5, true);
    let mut times = Vec::new();
    for turn in 0..std::env::var("AKT_RUNS").map_or(3, |runs| runs.parse().unwrap()) {
        let victim = voters(&mut sim, 0, 5)[turn % 5];
        let key = key_on(&sim, victim);
        let other = (victim + 1) % 5;
        let count = add(&mut sim, other, key).unwrap();
        let phase = SECOND / 100 * sim.random(100) as u32;
        sim.run_for(phase);
        let crashed = sim.elapsed();
        sim.wipe(victim);
        assert_eq!(read(&mut sim, other, key).0, count);
        times.push(sim.elapsed() - crashed);
        sim.start_all();
    }
    times.sort();
    println!(
        "failover p50 {:?}, p99 {:?}",
        times[times.len() / 2],
        times[times.len() * 99 / 100]
    );
}

#[test]
fn unresponsive_voter_is_logged() {
    let warnings = akt_tests::support::Warnings::capture();
    let mut sim = cluster(3, false);
    let follower = voters(&mut sim, 0, 3)[1];
    sim.crash(follower);
    sim.run_for(5 * SECOND);
    let logged = warnings.take();
    let addr = sim.addr(follower).to_string();
    let names_it = |line: &str| line.contains("voter is not responding") && line.contains(&addr);
    assert!(logged.lines().any(names_it), "{logged}");
}

#[test]
fn rolling_voter_restart_causes_no_failures_or_warnings() {
    let warnings = akt_tests::support::Warnings::capture();
    for (nodes, has_disk) in [(2, false), (3, true), (5, false)] {
        let mut sim = cluster(nodes, has_disk);
        let mut counts = 0;
        for victim in 0..nodes {
            let (stop, mut stopped) = tokio::sync::oneshot::channel();
            let load = sim.spawn((victim + 1) % nodes, move |node| async move {
                let mut ticks = tokio::time::interval(SECOND / 20);
                while stopped.try_recv().is_err() {
                    ticks.tick().await;
                    counts += 1;
                    let calls = (0..10).map(|key| {
                        node.grain::<Counter>(key)
                            .add()
                            .timeout(2 * SECOND)
                            .into_future()
                    });
                    assert_eq!(
                        futures_util::future::join_all(calls).await,
                        vec![Ok(counts); 10]
                    );
                }
                counts
            });
            sim.run_for(SECOND / 2);
            sim.shutdown(victim);
            sim.start_all();
            stop.send(()).unwrap();
            counts = sim.join(load).unwrap();
        }
        (0..nodes).for_each(|node| sim.shutdown(node));
        let logged = warnings.take();
        assert!(logged.is_empty(), "{nodes} nodes:\n{logged}");
    }
}

#[test]
fn log_survives_a_power_failure_and_is_recovered_from_one_voter() {
    let mut sim = cluster(3, true);
    let recover = |sim: &mut Simulation| {
        sim.run_on(
            2,
            |node| async move { node.cluster().recover_quorum().await },
        )
    };
    voters(&mut sim, 0, 3);
    sim.run_on(0, |node| async move {
        node.schedule("tick")
            .every(SECOND, node.grain::<Counter>(0).add())
            .await
    })
    .unwrap();
    (0..3).for_each(|node| sim.crash(node));
    sim.start_all();
    let (_, token) = read(&mut sim, 0, 0);
    assert_eq!(recover(&mut sim), Err(RecoveryError::HasQuorum));
    sim.wipe(0);
    sim.wipe(1);
    sim.start_all();
    sim.run_for(6 * SECOND);
    assert_eq!(
        add(&mut sim, 0, 1),
        Err(AskError::NotSent(SendFault::NoQuorum))
    );
    recover(&mut sim).unwrap();
    voters(&mut sim, 0, 3);
    let (count, new_token) = read(&mut sim, 0, 0);
    sim.run_for(2 * SECOND);
    assert!(
        new_token > token && read(&mut sim, 0, 0).0 > count,
        "the schedule was kept"
    );
}

#[test]
fn schedule_fires_once_per_tick_across_restarts() {
    let mut sim = cluster(3, false);
    let declare = |sim: &mut Simulation, node| {
        sim.run_on(node, |node| async move {
            node.schedule("tick")
                .every(SECOND, node.grain::<Counter>(0).add())
                .await
        })
        .unwrap()
    };
    read(&mut sim, 0, 0);
    let began = sim.elapsed();
    for node in 0..3 {
        declare(&mut sim, node);
        sim.run_for(SECOND);
        sim.shutdown(node);
        sim.start_all();
    }
    sim.run_for(began + SECOND * 31 / 2 - sim.elapsed());
    assert_eq!(
        sim.run_on(1, |node| node.schedule("tick").cancel()),
        Ok(true)
    );
    sim.run_for(2 * SECOND);
    assert_eq!(read(&mut sim, 0, 0).0, 15);
}

#[test]
fn paused_schedule_survives_a_new_leader_and_resumes() {
    let mut sim = Simulation::new(seed(), 3, |_, node| {
        node.data_dir("data").grain::<Counter>()
    });
    sim.start_all();
    let declare = |node: akt::Node| async move {
        let counter = node.grain::<Counter>(0);
        node.schedule("tick")
            .every(SECOND / 10, counter.add())
            .await
    };
    let list = |node: akt::Node| async move { node.grains().schedules().await.unwrap() };
    sim.run_on(0, declare).unwrap();
    let nodes = voters(&mut sim, 0, 3);
    let leader = nodes[0];
    let other = nodes[1];
    let events = sim.node(other).unwrap().system().events();
    let leaders =
        events.subscribe::<akt::cluster::LeaderChanged>(akt::system::Subscribe::lagging(8));
    assert_eq!(
        sim.run_on(other, |node| node.schedule("none").pause()),
        Ok(false)
    );
    // Every round trip takes longer than the schedule's interval.
    sim.set_delay(SECOND / 20..SECOND / 15);
    for _ in 0..2 {
        assert_eq!(
            sim.run_on(other, |node| node.schedule("tick").pause()),
            Ok(true)
        );
    }
    sim.set_delay(SECOND / 1000..SECOND / 500);
    sim.run_for(2 * SECOND);
    let (paused_at, _) = read(&mut sim, other, 0);

    sim.run_on(other, declare).unwrap();
    sim.crash(leader);
    let changed = sim.run_on(other, |_| async move { leaders.recv().await.unwrap() });
    assert_eq!(changed.previous.unwrap().addr, sim.addr(leader));
    assert_ne!(changed.leader.addr, sim.addr(leader));
    sim.run_for(15 * SECOND);
    assert_eq!(read(&mut sim, other, 0).0, paused_at);
    let [listed] = &sim.run_on(other, list)[..] else {
        panic!("expected one schedule");
    };
    assert_eq!(
        (&*listed.name, listed.interval),
        ("tick", Some(SECOND / 10))
    );
    assert_eq!((listed.is_paused, listed.next), (true, None));

    assert_eq!(
        sim.run_on(other, |node| node.schedule("tick").resume()),
        Ok(true)
    );
    sim.run_for(SECOND);
    let ticks = read(&mut sim, other, 0).0 - paused_at;
    assert!((5..=12).contains(&ticks), "{ticks}");
    assert!(sim.run_on(other, list)[0].next.is_some());
}

#[grain(key = u64, name = "test.Sweeper")]
#[derive(Default)]
struct Sweeper {
    sweeps: u64,
}

#[handlers]
impl Sweeper {
    #[handler]
    pub fn sweep(&mut self) -> u64 {
        self.sweeps += 1;
        self.sweeps
    }
}

/// Starts three nodes, of which the last registers the singleton as an ordinary grain.
fn cluster_with_ordinary_host() -> Simulation {
    let mut sim = Simulation::new(seed(), 3, |index, node| match index {
        2 => node.grain::<Sweeper>(),
        _ => node.singleton::<Sweeper>(1),
    });
    sim.start_all();
    sim.run_for(10 * SECOND);
    sim
}

fn sweep(sim: &mut Simulation, node: usize) -> Result<u64, AskError> {
    sim.run_on(node, |node| node.grain::<Sweeper>(1).sweep().into_future())
}

#[test]
fn ordinary_host_does_not_run_a_singleton_in_a_partition() {
    let mut sim = cluster_with_ordinary_host();
    sim.partition(&[2]);
    sim.run_for(20 * SECOND);
    let refusal = sweep(&mut sim, 2).unwrap_err();
    assert!(
        refusal.to_string().contains("may still run it"),
        "{refusal}"
    );
}

#[test]
fn ordinary_host_takes_over_once_the_strict_hosts_have_left() {
    let mut sim = cluster_with_ordinary_host();
    sim.shutdown(0);
    sim.shutdown(1);
    sim.run_for(20 * SECOND);
    assert_eq!(sweep(&mut sim, 2), Ok(1));
}

#[test]
fn ordinary_host_of_a_singleton_warns_once() {
    let warnings = akt_tests::support::Warnings::capture();
    let mut sim = cluster_with_ordinary_host();
    assert_eq!(sweep(&mut sim, 0), Ok(1));
    // The layout changes again, and still has a strict host.
    sim.crash(1);
    sim.run_for(15 * SECOND);
    let logged = warnings.take();
    let count = logged.matches("hosts this kind as strict").count();
    assert_eq!(count, 1, "{logged}");
}
