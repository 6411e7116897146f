//! The metrics of subsystems that start after collection does.

use std::time::Duration;

use akt::Node;
use akt::crdt::{Consistency, GCounter, Key, Replicator};
use akt::datacenter::{DatacenterConfig, Record, StaticList};
use akt::node::NodeBuilder;
use akt::persistence::{Fault, MemoryStore, Store};
use akt::projection::{Feed, Projection};
use akt::pubsub::PubSub;
use akt::remote::Identity;
use akt::stream::{Source, sink};
use akt::telemetry::Metrics;
use akt_tests::support::{eventually, until};
use futures_util::StreamExt;

use crate::telemetry::fixtures::*;

pub fn listening(seed: Option<String>) -> NodeBuilder {
    Node::builder("shop")
        .listen("127.0.0.1:0")
        .seeds(seed)
        .identity(Identity::development("a secret of the tests").unwrap())
        .read_env(false)
        .handle_signals(false)
}

async fn run_task_from_transaction(node: &Node) {
    let order = node.grain::<Order>(0);
    node.transaction(order.invoice()).await.unwrap();
    let stored = node.stored::<Order>().entity(&0).unwrap();
    eventually("the task ends", async || stored.calls().count().await == 0).await;
}

/// Uses every subsystem on two nodes. Returns the first, after the second has left.
pub async fn exercised_node() -> Node {
    let memory = std::sync::Arc::new(MemoryStore::new());
    let start = |seed| {
        let store: std::sync::Arc<dyn Store> = memory.clone();
        listening(seed)
            .datacenter(DatacenterConfig::new(
                "eu",
                StaticList::new([Record::new("eu").endpoints(["127.0.0.1:1"])]),
            ))
            .store(store)
            .grain::<Order>()
            .task::<Invoice>()
            .metrics()
            .start()
    };
    let first = start(None).await.unwrap();
    for key in 0..40 {
        first.grain::<Order>(key).add().await.unwrap();
    }
    let seed = first.remote().unwrap().local_addr().to_string();
    let second = start(Some(seed)).await.unwrap();
    let here = Metrics::of(first.system());
    let there = Metrics::of(second.system());
    let rebalances = || number(&here, "akt_grain_rebalance_duration_seconds", &[]);
    until("rebalanced", || rebalances() >= Some(1)).await;
    let is_placed = |key| {
        let place = first.grains().explain::<Order>(&key).unwrap();
        place.is_active_here == (place.owner == Some(first.cluster().local_node()))
    };
    until("moved", || (0..40).all(is_placed)).await;
    for key in 0..40 {
        first.grain::<Order>(key).add().await.unwrap();
    }
    let moved = second.grains().count() as u64;
    assert!(moved > 0);
    assert_eq!(number(&there, "akt_grains", &["Order"]), Some(moved));
    let remote_calls = number(&there, "akt_messages_total", &["Order", "add"]);
    assert_eq!(remote_calls, Some(moved));
    assert_eq!(
        number(&here, "akt_grain_moves_total", &["Order"]),
        Some(moved)
    );
    assert_eq!(number(&here, "akt_cluster_members", &["up"]), Some(2));
    assert!(number(&here, "akt_remote_connections", &[]) >= Some(1));

    let replicator = |node: &Node| {
        let builder = Replicator::builder(node.cluster());
        builder
            .anti_entropy_interval(Duration::from_millis(50))
            .start()
    };
    let data = replicator(&first).await.unwrap();
    let _replica = replicator(&second).await.unwrap();
    let key = Key::<GCounter>::new("private-key");
    let update = data.update(&key, Consistency::All, |counter| counter.increment(1));
    update.await.unwrap();
    let rounds = || number(&here, "akt_crdt_anti_entropy_rounds_total", &[]);
    until("anti-entropy", || rounds() > Some(0)).await;
    let orders = Projection::new("orders", Feed::states::<Order>(), |_, _| async { Ok(()) });
    let orders = orders.start(first.cluster()).await.unwrap();
    orders.caught_up().await.unwrap();
    let pubsub = PubSub::builder(first.cluster()).start().await.unwrap();
    pubsub.topic::<u64>("private-topic").unwrap().publish(1);
    let source = Source::iter(0..5).named("odd \"name\" \\\n", |source| source);
    source.run(first.system(), sink::ignore()).await.unwrap();

    second.shutdown().await;
    let left = || number(&here, "akt_cluster_member_events_total", &["left"]);
    until("left", || left() == Some(1)).await;
    run_task_from_transaction(&first).await;
    memory.inject(Fault::Full);
    first.grain::<Order>(99).add().await.unwrap_err();
    first
}

#[tokio::test]
async fn every_subsystem_reports_without_naming_instances() {
    let node = exercised_node().await;
    let metrics = Metrics::of(node.system());
    drop(akt::http::Api::new(node.system()).public::<()>());
    for family in metrics.collect() {
        assert!(!family.samples.is_empty(), "{}", family.name);
    }
    for (name, labels, at_least) in [
        ("akt_remote_sent_bytes_total", &[][..], 100),
        ("akt_grain_activations_total", &["Order"], 41),
        ("akt_store_load_duration_seconds", &["Order"], 41),
        ("akt_store_write_duration_seconds", &["Order"], 41),
        ("akt_store_errors_total", &["write"], 1),
        ("akt_topic_published_total", &[], 1),
        ("akt_crdt_keys", &[], 1),
        ("akt_crdt_writes_total", &["coordinated"], 1),
        ("akt_crdt_received_bytes_total", &[], 1),
    ] {
        assert!(number(&metrics, name, labels) >= Some(at_least), "{name}");
    }
    let text = metrics.prometheus();
    let escaped = r#"akt_stream_emitted_elements_total{stage="odd \"name\" \\\n"} 5"#;
    assert!(text.contains(escaped), "{text}");
    assert!(
        !text.contains("private") && !text.contains("127.0.0.1"),
        "{text}"
    );
    node.shutdown().await;
}
