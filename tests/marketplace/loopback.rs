//! The steps of a run on loopback and in real time. The tests of `akt-mongodb` use them too.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use akt::Node;
use akt::node::NodeBuilder;
use akt::persistence::encryption::KeyStore;
use akt::remote::Identity;
use akt_tests::support::Seeded;
use futures_util::future::join_all;

use crate::app::{Leg, Process, Release, Shop, configure, projection_names};
use crate::audit::audit;
use crate::plan::{Feature, OpId, Plan, USAGE};
use crate::user::perform;
use crate::world::{World, pass};

/// Spreads all kinds of operations over `length`.
pub fn plan(length: Duration) -> Plan {
    let mut features: BTreeSet<_> = USAGE.iter().copied().collect();
    // A call that panics is postponed for half a minute.
    features.remove(&Feature::Panics);
    let mut random = Seeded::new();
    let mut plan = Plan::with(0, features, length, &mut random);
    plan.add_catalog(&mut random);
    plan.add_live(&mut random);
    plan.add_similar_ids(&mut random);
    plan
}

/// Configures a node, except for its store.
pub fn builder(world: &Arc<World>, keys: impl KeyStore, seed: Option<&Node>) -> NodeBuilder {
    let node = Node::builder("market")
        .read_env(false)
        .handle_signals(false)
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development("marketplace").unwrap());
    let process = Process {
        world: Arc::clone(world),
        release: Release::First,
    };
    configure(node, process, keys)
}

pub async fn perform_all(world: &World, nodes: &[Node]) {
    let operations = world.plan.operations.iter().zip(nodes.iter().cycle());
    join_all(operations.map(|(operation, node)| async {
        pass(operation.at).await;
        perform(node.clone(), *operation).await;
    }))
    .await;
}

/// Audits the store through a node that has just started.
pub async fn audit_and_stop(world: &World, node: Node) {
    // The projections must continue from their offsets.
    for key in 0..world.plan.keys {
        let shop = node.grain::<Shop>(key);
        // After a rebuild under faults, the audit takes equal entries for repetitions.
        let op = OpId::MAX - OpId::try_from(key).unwrap();
        let post = shop.post(Leg::Receipt.of(op, 0));
        post.timeout(world.patience).await.unwrap();
    }
    audit(node.clone()).await;
    let is_clean = world.facts().violations.is_empty();
    assert!(is_clean, "{}", world.facts().history.join("\n"));
    // A rename is refused until the offsets are committed.
    for name in projection_names(world) {
        node.projection(*name).caught_up().await.unwrap();
    }
    node.shutdown().await;
}
