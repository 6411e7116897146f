//! Every operation on every kind of reference, from the target's node, another member and a client.

mod actors;
mod table;

use akt::actor::{CallInfo, SendFault};
use akt::node::{Client, Node, NodeBuilder};
use akt::pattern::router::{Router, Routing};
use akt::prelude::*;
use akt::remote::OperationError;
use akt::testkit::TestKit;
use akt::testkit::sim::{SimTask, Simulation};
use futures_util::future::{join, join_all};
use tokio::time::timeout;

use self::actors::{Bump, Plain, Single, Virtual, register, register_actor, start_host};
use self::table::{Caller, Mismatch};
use crate::simulation::{SECOND, seed, voters};

const HOST: usize = 0;
/// The member that calls. The client runs on its machine.
const OTHER: usize = 3;

const ROWS_WITHOUT_A_STOP: [&str; 7] = [
    "Ask, `tell`, `send`",
    "Streaming reply",
    "`restart`",
    "`suspend`, `reinstate`",
    "`Remote::restart`",
    "`Remote::actor_stats`",
    "`Remote::children`",
];

/// Every node knows the actor's methods, which dead letters need, but only one runs the grains.
fn one_host(node: usize, builder: NodeBuilder) -> NodeBuilder {
    if node == HOST {
        register(builder)
    } else {
        register_actor(builder)
    }
}

fn cluster(configure: fn(usize, NodeBuilder) -> NodeBuilder) -> Simulation {
    let mut sim = Simulation::new(seed(), 4, configure);
    sim.start_all();
    for node in 0..4 {
        sim.run_on(node, start_host);
    }
    voters(&mut sim, OTHER, 3);
    sim
}

fn restart(sim: &mut Simulation, node: usize) {
    sim.shutdown(node);
    sim.start_all();
    sim.run_on(node, start_host);
    voters(sim, OTHER, 3);
}

async fn connect(node: Node, identity: Identity) -> Client {
    let addr = node.cluster().local_node().addr;
    let client = Client::builder("simulation")
        .contacts([addr])
        .identity(identity);
    let client = client.remote(|remote| remote.bind(format!("{}:0", addr.ip())));
    client.start().await.unwrap()
}

fn member(sim: &Simulation, node: usize) -> Caller {
    Caller {
        node: sim.node(node).unwrap(),
        client: None,
        kit: Some(sim.kit(node)),
        host: sim.addr(HOST),
    }
}

fn client(sim: &mut Simulation) -> Caller {
    let identity = Identity::development("simulation").unwrap();
    let client = Some(sim.run_on(OTHER, |node| connect(node, identity)));
    Caller {
        client,
        ..member(sim, OTHER)
    }
}

fn start_table(sim: &mut Simulation, from: &'static str) -> SimTask<Vec<String>> {
    let node = if from == "host" { HOST } else { OTHER };
    let caller = if from == "client" {
        client(sim)
    } else {
        member(sim, node)
    };
    sim.spawn(node, move |_| async move {
        let describe =
            |Mismatch {
                 operation,
                 kind,
                 outcome,
             }| format!("{operation} on {kind} from the {from}: {outcome}");
        caller
            .run_table(from)
            .await
            .into_iter()
            .map(describe)
            .collect()
    })
}

#[test]
fn each_cell_matches_the_manual() {
    let mut sim = cluster(one_host);
    let mut failures = Vec::new();
    for from in ["host", "member", "client"] {
        let table = start_table(&mut sim, from);
        failures.extend(sim.join(table).unwrap());
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn each_cell_matches_the_manual_during_a_rolling_restart() {
    let mut sim = cluster(one_host);
    let mut failures = Vec::new();
    restart(&mut sim, HOST);
    for (from, restarted) in [("member", 1), ("client", 2), ("host", 1)] {
        let table = start_table(&mut sim, from);
        let delay = u32::try_from(sim.random(30)).unwrap();
        sim.run_for(SECOND / 10 * delay);
        restart(&mut sim, restarted);
        failures.extend(sim.join(table).unwrap());
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[allow(clippy::too_many_lines, reason = "the watches span the whole scenario")]
fn references_follow_their_targets_through_a_rolling_restart_and_a_crash() {
    let mut sim = cluster(|node, builder| match node {
        OTHER => builder,
        _ => register(builder),
    });
    sim.run_on(OTHER, |node| {
        node.spawn_global::<Plain>(0)
            .name("moving")
            .relocatable()
            .into_future()
    })
    .unwrap();
    let callers = [member(&sim, OTHER), client(&mut sim)];
    let watches = callers.clone().map(|caller| {
        sim.spawn(OTHER, |_| async move {
            let name = caller.lookup("moving").await.unwrap();
            let topic = caller.system().topic::<Bump>("moving").unwrap();
            topic.subscribe(&name).unwrap();
            name.stopped().await.reason
        })
    });
    for (node, is_crash) in [(0, false), (1, false), (2, false), (0, true), (1, true)] {
        if is_crash {
            sim.crash(node);
            sim.start_all();
            voters(&mut sim, OTHER, 3);
        } else {
            restart(&mut sim, node);
        }
        // An activation that moves in the middle of a cell would lose its count.
        sim.run_for(SECOND * if is_crash { 20 } else { 3 });
        for caller in callers.clone() {
            sim.run_on(OTHER, |_| async move {
                let system = caller.system();
                for row in ROWS_WITHOUT_A_STOP {
                    let name = caller.lookup("moving").await.unwrap();
                    caller.check::<Plain>(row, "Name", name).await.unwrap();
                    let grain = system.grain::<Virtual>("moving".to_owned());
                    caller.check::<Virtual>(row, "Grain", grain).await.unwrap();
                    caller
                        .check::<Single>(row, "Singleton", system.grain::<Single>(0))
                        .await
                        .unwrap();
                }
                assert_eq!(
                    system.topic::<Bump>("moving").unwrap().stats().subscribers,
                    1
                );
            });
        }
        assert!(!watches.iter().any(SimTask::is_finished));
    }
    // The watchers see the failure although a new actor has the name by the time they look.
    sim.pause(OTHER);
    sim.run_on(HOST, |node| async move {
        let name = node.lookup_global::<Plain>("moving").await.unwrap();
        name.crash().await.unwrap();
        name.stopped().await;
        node.spawn_global::<Plain>(0).name("moving").await.unwrap();
    });
    sim.resume(OTHER);
    assert_eq!(
        watches.map(|watch| sim.join(watch)),
        [Some(StopReason::Failed); 2]
    );
    // Both subscriptions reach that new actor.
    sim.run_for(SECOND * 3);
    for (caller, count) in callers.into_iter().zip(1..) {
        sim.run_on(OTHER, move |_| async move {
            let name = caller.lookup("moving").await.unwrap();
            let topic = caller.system().topic::<Bump>("moving").unwrap();
            assert_eq!(topic.publish(Bump).taken, 1);
            assert_eq!(name.add(0).await, Ok(count));
        });
    }
}

#[actor(remote, mailbox = bounded(2))]
#[derive(Default)]
struct Guarded(u64);

#[handlers]
impl Guarded {
    #[on(call)]
    fn permits(&self, call: &CallInfo) -> bool {
        call.caller().is_internal() || call.method() != "has_pool"
    }

    #[handler]
    pub async fn work(&mut self) -> u64 {
        tokio::time::sleep(SECOND / 100).await;
        self.0 += 1;
        self.0
    }

    #[handler]
    pub fn has_pool(&self, ctx: &Ctx) -> bool {
        ctx.parent::<Self>().is_some() && ctx.parent::<Plain>().is_none()
    }
}

#[test]
fn client_without_permission_can_only_call_and_inspect() {
    let mut sim = cluster(|_, builder| register(builder));
    sim.run_on(OTHER, |node| async move {
        let identity = Identity::development_client("simulation", "web").unwrap();
        let client = connect(node.clone(), identity).await;
        let remote = client.remote();
        node.spawn_global::<Plain>(0).name("name").await.unwrap();
        let name = client.lookup_global::<Plain>("name").await.unwrap();
        name.add(1).await.unwrap();
        name.restart().unwrap();
        let denied = Some(OperationError::Unauthorized);
        assert_eq!(remote.restart(&name).await.err(), denied);
        assert_eq!(remote.children::<Plain>(&name).await.err(), denied);
        assert_eq!(remote.actor_stats(&name).await.unwrap().restarts, 0);

        let grain = client.grain::<Virtual>("idle".to_owned());
        assert_eq!(grain.stopped().await.reason, StopReason::AlreadyStopped);
        assert_eq!(
            remote.actor_stats(&grain).await,
            Err(OperationError::NotActive)
        );

        let addr = node.cluster().local_node().addr;
        // One routee gets more calls than its mailbox holds, or both get each call.
        for (routing, size, calls) in [(Routing::RoundRobin, 1, 20), (Routing::Broadcast, 2, 1)] {
            let pool = Router::<Guarded>::pool(node.system())
                .name("pool")
                .size(size);
            let pool = pool
                .routing(routing)
                .spawn_with(Guarded::default)
                .await
                .unwrap();
            let found = remote.lookup::<Guarded>(addr, "pool").await.unwrap();
            for _ in 0..calls {
                found.work().send().await.unwrap();
            }
            assert_eq!(found.work().await, Ok(calls + 1));
            assert_eq!(akt::actor::as_service(pool.has_pool()).await, Ok(true));
            assert_eq!(
                found.has_pool().await,
                Err(AskError::NotSent(SendFault::Unauthorized))
            );
            pool.stop();
            pool.stopped().await;
        }
    });
}

#[test]
fn remote_drain_of_a_fan_out_pool_follows_the_earlier_calls() {
    let mut sim = Simulation::new(seed(), 2, one_host);
    sim.start_all();
    let _pool = sim.run_on(HOST, |node| async move {
        let pool = Router::<Plain>::pool(node.system())
            .name("pool")
            .size(2)
            .routing(Routing::Broadcast);
        pool.spawn_with(Plain::default).await.unwrap()
    });
    let host = sim.addr(HOST);
    sim.run_on(1, move |node| async move {
        let remote = node.remote().unwrap();
        let pool = remote.lookup::<Plain>(host, "pool").await.unwrap();
        let calls = (0..20).map(|_| pool.add(1).into_future());
        let (replies, ()) = join(join_all(calls), async { pool.drain() }).await;
        assert!(replies.iter().all(Result::is_ok), "{replies:?}");
        pool.stopped().await;
    });
}

#[test]
fn test_kit_waits_for_a_live_grain_or_router() {
    async fn check(kit: &TestKit, target: &ActorRef<impl Protocol + Send>) {
        let probe = kit.probe::<u64>();
        probe.watch(target).await;
        let mut expected = Box::pin(kit.expect_terminated(target));
        assert!(timeout(SECOND / 10, &mut expected).await.is_err());
        target.stop();
        assert_eq!(expected.await.reason, StopReason::Stopped);
        probe.expect_terminated(target).await;
    }

    TestKit::builder().grain::<Virtual>().run(async |kit| {
        let grain = kit.system().grain::<Virtual>("live".to_owned());
        kit.expect_reply(grain.add(1), 1).await;
        check(&kit, &grain).await;
        let pool = Router::<Plain>::pool(kit.system()).spawn_with(Plain::default);
        check(&kit, &pool.await.unwrap().reference()).await;
    });
}

#[test]
#[should_panic = "cannot be watched"]
fn stateless_worker_cannot_be_watched() {
    let kind = || akt::grain::GrainKind::<Virtual>::default().stateless(2);
    let builder = TestKit::builder().grains(move |grains| grains.register_kind(kind()));
    builder.run(async |kit| {
        let worker = kit.grain::<Virtual>("any".to_owned());
        kit.expect_reply(worker.add(1), 1).await;
        assert!(worker.restart().is_err());
        kit.expect_terminated(&worker).await;
    });
}
