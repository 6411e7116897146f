//! Roles, placement strategies, singletons, stateless workers and rebalancing.

use std::collections::BTreeSet;

use akt::grain::{GrainKind, Placement};
use akt::prelude::*;
use akt::remote::OperationError;
use akt::testkit::sim::Simulation;
use akt_tests::support::Log;

use crate::simulation::names::{Worker, workers};
use crate::simulation::{SECOND, seed};

#[grain(key = u64, factory, idle = "60s")]
struct Place(u64);

#[handlers]
impl Place {
    #[handler]
    pub async fn node(&self) -> u64 {
        tokio::time::sleep(SECOND / 100).await;
        self.0
    }

    #[handler]
    pub fn fail(&self, ctx: &mut Ctx) {
        ctx.fail("planned");
    }
}

fn places(node: usize) -> GrainKind<Place> {
    GrainKind::new(move |_| Place(node as u64))
}

fn counts<const N: usize>(sim: &Simulation) -> [usize; N] {
    std::array::from_fn(|node| sim.node(node).map_or(0, |node| node.grains().count()))
}

fn call(sim: &mut Simulation, from: usize, keys: Vec<u64>) -> BTreeSet<u64> {
    sim.run_on(from, |node| {
        futures_util::future::join_all(
            keys.into_iter()
                .map(|key| node.grain::<Place>(key).node().into_future()),
        )
    })
    .into_iter()
    .map(Result::unwrap)
    .collect()
}

#[test]
fn strategies_select_the_node() {
    let mut sim = Simulation::new(seed(), 3, |node, builder| {
        workers(Log::default())(node, builder)
            .roles((node == 2).then_some("gpu"))
            .cluster(|cluster| cluster.metadata("zone", node.to_string()))
    });
    sim.start_all();
    sim.run_on(0, |node| async move {
        let members = node.cluster().members();
        assert_eq!(
            (
                members[2].roles().collect::<Vec<_>>(),
                members[1].metadata("zone")
            ),
            (vec!["gpu"], Some("1"))
        );
        let spawn = |placement| {
            node.spawn_global::<Worker>(String::new())
                .placement(placement)
        };
        for (placement, count, expected) in [
            (Placement::RoundRobin, 3, &[0, 1, 2][..]),
            (Placement::Local, 3, &[0]),
            (Placement::Node(members[1].node), 3, &[1]),
            (Placement::LeastLoad, 3, &[2]),
            (Placement::Random, 60, &[0, 1, 2]),
        ] {
            let mut used = BTreeSet::new();
            for _ in 0..count {
                used.insert(spawn(placement).await.unwrap().describe().await.unwrap().0);
            }
            assert!(used.iter().eq(expected), "{placement:?}: {used:?}");
        }
        assert_eq!(
            spawn(Placement::Random)
                .role("gpu")
                .await
                .unwrap()
                .describe()
                .await
                .unwrap()
                .0,
            2
        );
        assert_eq!(
            spawn(Placement::Local).role("gpu").await,
            Err(OperationError::NoNode)
        );
        let mut used = BTreeSet::new();
        for _ in 0..3 {
            let actor = spawn(Placement::NameHash).name("a").await.unwrap();
            used.insert(actor.describe().await.unwrap().0);
            actor.stop();
            actor.stopped().await;
        }
        assert_eq!(used.len(), 1);
    });
}

#[test]
fn singleton_starts_without_calls_on_its_role_and_restarts() {
    let mut sim = Simulation::new(seed(), 3, |node, builder| {
        builder
            .roles((node > 0).then_some("back"))
            .grain_kind(places(node).role("back").singleton(7))
    });
    sim.start_all();
    let explanation = sim.node(0).unwrap().grains().explain::<Place>(&7).unwrap();
    assert!(
        explanation
            .to_string()
            .contains("first of 2 hosts by the hash of strict shard"),
        "{explanation}"
    );
    let owner = sim.index(explanation.owner.unwrap().addr);
    let runs_on = |sim: &mut Simulation, owner| {
        sim.run_until("the singleton runs", |sim| {
            counts(sim) == [0, 1, 2].map(|node| usize::from(node == owner))
        })
    };
    runs_on(&mut sim, owner);
    sim.run_on(0, |node| async move {
        let _ = node.grain::<Place>(7).fail().await;
        node.grain::<Place>(7).kill();
    });
    sim.run_for(SECOND);
    runs_on(&mut sim, owner);
    sim.crash(owner);
    runs_on(&mut sim, 3 - owner);
}

#[test]
fn stateless_workers_are_local_and_grow_to_their_limit() {
    let mut sim = Simulation::new(seed(), 3, |node, builder| {
        if node < 2 {
            builder.grain_kind(places(node).stateless(4))
        } else {
            builder
        }
    });
    sim.start_all();
    for _ in 0..3 {
        assert_eq!(call(&mut sim, 0, vec![1]), [0].into());
    }
    assert_eq!(call(&mut sim, 1, vec![1; 20]), [1].into());
    assert_eq!(counts(&sim), [1, 4, 0]);
    sim.shutdown(1);
    assert_eq!(call(&mut sim, 2, vec![1; 20]), [0].into());
    assert_eq!(counts(&sim), [4, 0, 0]);
}

#[test]
fn stop_reaches_every_stateless_worker() {
    let mut sim = Simulation::new(seed(), 3, |node, builder| {
        builder
            .roles((node < 2).then_some("worker"))
            .grain_kind(places(node).role("worker").stateless(4))
    });
    sim.start_all();
    // The last node does not host the kind.
    for from in [0, 2] {
        call(&mut sim, 0, vec![1; 20]);
        call(&mut sim, 1, [vec![1; 20], vec![2]].concat());
        assert_eq!(counts(&sim), [4, 5, 0]);
        sim.run_on(from, |node| async move { node.grain::<Place>(1).stop() });
        sim.run_for(SECOND);
        assert_eq!(counts(&sim), [0, 1, 0]);
    }
}

#[test]
fn rebalancing_is_rate_limited_except_for_called_grains() {
    let mut sim = Simulation::new(seed(), 2, |node, builder| {
        builder
            .seeds(["10.0.0.1:7000"])
            .grain_kind(places(node))
            .grains(|grains| grains.rebalance_rate(10))
    });
    sim.start(0);
    call(&mut sim, 0, (0..200).collect());
    sim.start_all();
    sim.run_for(2 * SECOND);
    assert!(
        (170..190).contains(&counts::<1>(&sim)[0]),
        "{:?}",
        counts::<2>(&sim)
    );
    let began = sim.elapsed();
    assert_eq!(call(&mut sim, 1, (0..200).collect()), [0, 1].into());
    assert!(sim.elapsed() - began < SECOND);
    assert_eq!(counts::<2>(&sim).iter().sum::<usize>(), 200);
}
