//! What a relocation keeps and reports, listings, and the test kits of simulated nodes.

use akt::actor::{StopKind, StopReason};
use akt::grain::{Placement, RelocationEvent};
use akt::remote::OperationError;
use akt::testkit::sim::Simulation;
use akt_tests::support::Log;

use crate::simulation::control::Counter;
use crate::simulation::names::{Worker, workers};
use crate::simulation::{SECOND, seed, voters};

/// Starts three nodes, of which only node 0 is running when it spawns the relocatable `actors`.
fn cluster(actors: impl IntoIterator<Item = (impl ToString, Placement)>) -> Simulation {
    let mut sim = Simulation::new(seed(), 3, |node, builder| {
        let builder = builder.seeds(["10.0.0.1:7000"]).grain::<Counter>();
        workers(Log::default())(node, builder)
    });
    sim.start(0);
    for (name, placement) in actors {
        let name = name.to_string();
        sim.run_on(0, move |node| async move {
            let spawn = node.spawn_global::<Worker>(name.clone()).name(name);
            spawn.placement(placement).relocatable().await.unwrap();
        });
    }
    sim.start_all();
    voters(&mut sim, 0, 3);
    sim
}

fn host(sim: &Simulation, name: &str) -> Option<usize> {
    (0..3).find(|node| {
        sim.node(*node)
            .is_some_and(|node| node.system().find_any(name).is_some())
    })
}

#[derive(Debug, Clone, Copy)]
enum Exit {
    Leave,
    ForcedShutdown,
    Crash,
}

impl Exit {
    fn apply(self, sim: &mut Simulation) {
        match self {
            Self::Leave => sim.shutdown(0),
            Self::ForcedShutdown => {
                sim.run_on(0, |node| async move { node.system().shutdown_now().await });
            }
            Self::Crash => {}
        }
        sim.crash(0);
    }
}

#[test]
fn actor_that_was_told_to_stop_does_not_relocate() {
    const STOPPED: [&str; 6] = ["stop", "drain", "kill", "local", "untyped", "itself"];
    for exit in [Exit::Leave, Exit::ForcedShutdown, Exit::Crash] {
        let names = STOPPED.into_iter().chain(["parent"]);
        let mut sim = cluster(names.map(|name| (name, Placement::Local)));
        sim.run_on(0, |node| async move {
            let find = |name| node.system().find::<Worker>(name).unwrap();
            find("itself").quit().tell().unwrap();
            for name in STOPPED {
                find(name).work().tell().unwrap();
            }
        });
        sim.run_for(SECOND / 10);
        sim.run_on(0, |node| async move {
            let find = |name| node.system().find::<Worker>(name).unwrap();
            find("local").stop();
            find("parent/child").stop();
            node.system()
                .find_any("untyped")
                .unwrap()
                .stop(StopKind::Stop);
        });
        sim.run_on(1, |node| async move {
            node.lookup_global::<Worker>("stop").await.unwrap().stop();
            node.lookup_global::<Worker>("drain").await.unwrap().drain();
            node.lookup_global::<Worker>("kill").await.unwrap().kill();
        });
        sim.run_for(SECOND / 2);
        sim.run_on(1, |node| async move {
            let early = node.spawn_global::<Worker>(String::new()).name("stop");
            assert_eq!(early.await, Err(OperationError::NameTaken("stop".into())));
        });
        exit.apply(&mut sim);
        sim.run_until("the parent moves", |sim| host(sim, "parent").is_some());
        // Until then, a lookup can be sent to node 0.
        sim.run_until("node 0 is down", |sim| {
            sim.node(2).unwrap().cluster().members().len() == 2
        });
        sim.run_on(2, move |node| async move {
            for name in STOPPED {
                let found = node.lookup_global::<Worker>(name).await;
                assert_eq!(found, Err(OperationError::NoSuchActor), "{exit:?}: {name}");
            }
        });
    }
}

#[test]
fn slow_stop_frees_the_name_before_and_during_a_leave() {
    let mut sim = cluster(["before", "during", "itself"].map(|name| (name, Placement::Local)));
    let stop_during_job = |sim: &mut Simulation, name: &'static str| {
        sim.spawn(1, move |node| async move {
            let actor = node.lookup_global::<Worker>(name).await.unwrap();
            if name == "itself" {
                actor.work().tell().unwrap();
                actor.quit().tell().unwrap();
            } else {
                actor.work().timeout(SECOND).await.unwrap_err();
                actor.stop();
            }
            actor.stopped().await;
            let again = node.spawn_global::<Worker>(String::new()).name(name);
            again.await.unwrap();
        })
    };
    let before = stop_during_job(&mut sim, "before");
    sim.join(before).unwrap();
    let tasks = ["during", "itself"].map(|name| stop_during_job(&mut sim, name));
    sim.run_for(SECOND / 2);
    sim.shutdown(0);
    for task in tasks {
        sim.join(task).unwrap();
    }
}

#[test]
fn least_load_fills_the_emptier_node_first() {
    for (exit, moved, expected) in [(Exit::Leave, 3, 8..=8), (Exit::Crash, 45, 38..=42)] {
        let mut sim = cluster((0..moved).map(|name| (name, Placement::LeastLoad)));
        for (node, load) in [(1, 30), (2, 5)] {
            sim.run_on(node, move |node| async move {
                for _ in 0..load {
                    let spawn = node.spawn_global::<Worker>(String::new());
                    spawn.placement(Placement::Local).await.unwrap();
                }
            });
        }
        exit.apply(&mut sim);
        sim.run_until("all have moved", |sim| {
            (0..moved).all(|name| host(sim, &name.to_string()).is_some())
        });
        let load = sim.node(2).unwrap().system().top_level_actors();
        assert!(expected.contains(&load), "{exit:?}: {load}");
    }
}

#[test]
fn name_hash_relocates_to_where_a_spawn_would_go() {
    let mut sim = cluster((0..8).map(|name| (name, Placement::NameHash)));
    sim.shutdown(0);
    sim.run_on(1, |node| async move {
        for name in (0..8).map(|name| name.to_string()) {
            let actor = node.lookup_global::<Worker>(&name).await.unwrap();
            let moved = actor.describe().await.unwrap();
            actor.stop();
            actor.stopped().await;
            let spawn = node.spawn_global::<Worker>(name.clone()).name(name);
            let actor = spawn.placement(Placement::NameHash).await.unwrap();
            assert_eq!(actor.describe().await.unwrap(), moved);
        }
    });
}

#[test]
fn actors_return_to_their_node_after_a_quick_restart() {
    let names = ["a", "b", "c"];
    let mut sim = cluster([("other", Placement::Local)]);
    sim.run_on(2, move |node| async move {
        for name in names {
            let spawn = node.spawn_global::<Worker>(String::new()).name(name);
            spawn
                .placement(Placement::Local)
                .relocatable()
                .await
                .unwrap();
        }
    });
    sim.start(2);
    for name in names {
        sim.run_until("it runs again", |sim| host(sim, name).is_some());
        assert_eq!(host(&sim, name), Some(2));
    }
}

#[test]
fn each_member_sees_a_relocation_start_and_end_or_fail() {
    use RelocationEvent::{Completed, Failed, Started};

    let mut sim = cluster(["a", "only on 0"].map(|name| (name, Placement::NameHash)));
    for node in [1, 2] {
        sim.kit(node).keep_events::<RelocationEvent>();
    }
    sim.shutdown(0);
    sim.run_until("it moves", |sim| host(sim, "a").is_some());
    let addr = sim.addr(host(&sim, "a").unwrap());
    for node in [1, 2] {
        let kit = sim.kit(node);
        sim.run_on(node, move |_| async move {
            let started = |event: &_| matches!(event, Started { name, .. } if name == "a");
            kit.expect_event(started).await;
            let ended = |event: &_| matches!(event, Completed { node, .. } if node.addr == addr);
            kit.expect_event(ended).await;
            let failed =
                |event: &_| matches!(event, Failed { reason, .. } if reason.contains("wrong node"));
            kit.expect_event(failed).await;
        });
    }
}

#[test]
fn probes_and_mocks_observe_other_nodes() {
    let mut sim = cluster([("a", Placement::Local)]);
    let kit = sim.kit(1);
    let (probe, actor) = sim.run_on(1, |node| async move {
        let actor = node.lookup_on_members::<Worker>("a").await.unwrap();
        let (other, mock) = kit.mock::<Worker>();
        let relayed = actor.relay(other).into_future();
        let call = mock.expect(|worker| worker.describe()).await;
        call.reply((1, "mock".into(), false));
        assert_eq!(relayed.await.unwrap(), "mock");

        let probe = kit.probe::<()>();
        probe.watch(&actor).await;
        probe.expect_none_within(SECOND).await;
        (probe.within(30 * SECOND), actor)
    });
    sim.crash(0);
    let ended = sim.run_on(1, |_| async move { probe.expect_terminated(&actor).await });
    assert_eq!(ended.reason, StopReason::NodeLost);
}

#[test]
fn pages_list_each_actor_and_active_grain_once() {
    let mut sim = cluster([("parent", Placement::Local)]);
    for node in 0..3 {
        let kit = sim.kit(node);
        sim.run_on(node, |_| async move { kit.mock_named::<Worker>("each").0 });
    }
    sim.run_on(1, |node| async move {
        for key in 0..12 {
            node.grain::<Counter>(key).add().await.unwrap();
        }
        for (limit, size) in [(0, 1), (4, 4), (5, 5), (usize::MAX, 12)] {
            let mut after = None;
            for keys in Vec::from_iter(0..12).chunks(size) {
                let page = node.list_active::<Counter>(after, limit).await.unwrap();
                assert!(page.entries.iter().map(|entry| &entry.key).eq(keys));
                after = page.next;
            }
            assert_eq!(after, None);
        }
        let first = node.list_actors(None, 1).await.unwrap();
        let nodes = first.entries.iter().map(|entry| entry.node);
        assert!(nodes.eq(node.cluster().members().iter().map(|member| member.node)));
        let rest = node.list_actors(first.next, 3).await.unwrap();
        let paths: Vec<_> = rest.entries.iter().map(|entry| &entry.key).collect();
        assert_eq!(
            paths,
            ["/user/parent", "/user/parent/child", "/user/parent/ticker"]
        );
        assert_eq!(rest.entries[0].kind, "test.Worker");
        assert_eq!(rest.next, None);
    });
    sim.crash(2);
    let partial = sim.run_on(1, |node| async move { node.list_actors(None, 9).await });
    assert!(partial.unwrap_err().is_transient());
}
