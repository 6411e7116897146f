//! Rebuilds while two versions of an application run.

use akt::node::NodeBuilder;
use akt::testkit::sim::Simulation;

use crate::projection::fixtures::*;

fn member(store: &MemoryStore, seed: Option<&Node>) -> NodeBuilder {
    builder(store.clone())
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development("a phrase that the tests share").unwrap())
}

async fn join(
    store: &MemoryStore,
    version: &str,
    seed: Option<&Node>,
    projection: Projection<String, Change>,
) -> Node {
    let builder = member(store, seed).app_version(version);
    builder.projection(projection).start().await.unwrap()
}

struct Upgrade {
    old: Node,
    new: Node,
    seen_by_old: Seen,
    projection: ProjectionHandle,
}

/// Has the old version handle 20 accounts, adds a node of the new one, and starts a rebuild.
async fn rebuild_with(new: Projection<String, Change>) -> Upgrade {
    let store = MemoryStore::new();
    let seen_by_old = Seen::default();
    let old = join(&store, "old", None, seen_by_old.projection()).await;
    let projection = old.projection("p");
    join_all((0..20).map(|key| deposit(&old, key, [1]))).await;
    caught_up(&projection).await;
    let new = join(&store, "new", Some(&old), new).await;
    for node in [&old, &new] {
        status(&node.projection("p"), |status| status.nodes.len() == 2).await;
    }
    projection.force_rebuild().await.unwrap();
    Upgrade {
        old,
        new,
        seen_by_old,
        projection,
    }
}

#[tokio::test]
async fn only_the_new_version_rebuilds() {
    let seen = Seen::default();
    let upgrade = rebuild_with(seen.projection()).await;
    caught_up(&upgrade.projection).await;
    for key in 0..20 {
        assert_eq!(seen.of(key), [1]);
        assert_eq!(upgrade.seen_by_old.of(key), [1]);
    }
    // After a rollback, the old version continues the complete build.
    upgrade.new.shutdown().await;
    status(&upgrade.projection, |status| !status.nodes.is_empty()).await;
    deposit(&upgrade.old, "later", [2]).await;
    caught_up(&upgrade.projection).await;
    assert_eq!(upgrade.seen_by_old.of("later"), [2]);
    upgrade.old.shutdown().await;
}

#[tokio::test]
async fn rollback_halts_an_unfinished_build() {
    let upgrade = rebuild_with(Seen::default().unless(|_| true)).await;
    let projection = &upgrade.projection;
    status(projection, |status| status.state == State::Retrying).await;
    upgrade.new.shutdown().await;
    let halted = status(projection, |status| status.state == State::Halted).await;
    assert!(last_error(&halted).contains("app_version"));
    projection.force_rebuild().await.unwrap();
    caught_up(projection).await;
    assert_eq!(upgrade.seen_by_old.of(0), [1, 1]);
    upgrade.old.shutdown().await;
}

async fn rebuild(node: Node) {
    let projection = node.projection("p");
    projection.force_rebuild().await.unwrap();
    projection.caught_up().await.unwrap();
}

/// Starts an old node, and a new one without the projection. Node 2 is new and has it, but is not started.
fn without_new_runner(old: Seen, new: Seen) -> Simulation {
    let mut sim = Simulation::new(1, 3, move |index, node| {
        let node = node.grain::<Account>();
        match index {
            0 => node.app_version("old").projection(old.projection()),
            1 => node.app_version("new"),
            _ => node.app_version("new").projection(new.projection()),
        }
    });
    sim.start(0);
    sim.run_for(secs(1));
    sim.start(1);
    sim.run_on(1, |node| async move {
        deposit(&node, "a", [1]).await;
    });
    sim.run_on(0, |node| async move {
        node.projection("p").caught_up().await.unwrap();
    });
    sim
}

#[test]
fn rebuild_waits_for_a_new_node_that_is_starting() {
    let old = Seen::default();
    let new = Seen::default();
    let mut sim = without_new_runner(old.clone(), new.clone());
    let rebuilding = sim.spawn(0, rebuild);
    sim.run_for(secs(1));
    sim.start(2);
    sim.join(rebuilding).unwrap();
    assert_eq!(old.of("a"), [1]);
    assert_eq!(new.of("a"), [1]);
}

#[test]
fn old_version_rebuilds_only_while_no_new_node_has_the_projection() {
    let old = Seen::default();
    let new = Seen::default();
    let mut sim = without_new_runner(old.clone(), new.clone());
    sim.run_on(0, rebuild);
    assert_eq!(old.of("a"), [1, 1]);
    // That build's pin keeps node 2 out of the runners.
    sim.start_all();
    sim.run_on(0, rebuild);
    assert_eq!(old.of("a"), [1, 1]);
    assert_eq!(new.of("a"), [1]);
}

#[tokio::test]
async fn nodes_of_one_executable_share_a_rebuild_beside_another_program() {
    let store = MemoryStore::new();
    let seen = Seen::default();
    let unversioned = |seed| member(&store, seed).projection(seen.projection());
    let first = unversioned(None).start().await.unwrap();
    let second = unversioned(Some(&first)).start().await.unwrap();
    // It starts last, so a build would wait for it if it counted as a version.
    let other = member(&store, Some(&first)).start().await.unwrap();
    let projection = first.projection("p");
    deposit(&first, "a", [1]).await;
    caught_up(&projection).await;
    projection.force_rebuild().await.unwrap();
    caught_up(&projection).await;
    status(&projection, |status| status.nodes.len() == 2).await;
    for node in [other, second, first] {
        node.shutdown().await;
    }
}
