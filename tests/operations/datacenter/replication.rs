//! Topics and replicated data across datacenters.

use std::time::Duration;

use akt::Node;
use akt::crdt::{Consistency, CrdtError, GCounter, GSet, Key, Replicator};
use akt::prelude::*;
use akt::pubsub::PubSub;
use akt_tests::harness::Network;

use tokio::sync::mpsc;

use crate::datacenter::fixtures::*;

#[actor(mailbox = bounded(20_000))]
struct Inbox(mpsc::UnboundedSender<u64>);

#[handlers]
impl Inbox {
    #[handler(message)]
    pub fn take(&mut self, number: u64) {
        let _ = self.0.send(number);
    }
}

/// Starts nodes 0 and 1 in `eu`, and 2 and 3 in `us`.
async fn four(network: &Network) -> Vec<Node> {
    let plane = plane();
    let mut nodes = Vec::new();
    for (index, local) in ["eu", "eu", "us", "us"].into_iter().enumerate() {
        let node = relayed(
            bare(config(local, &plane).trust(["eu", "us"])),
            network,
            index,
        );
        nodes.push(match index % 2 {
            0 => start(node).await,
            _ => join(node, &nodes[index - 1]).await,
        });
    }
    linked(&nodes, 2).await;
    nodes
}

async fn linked(nodes: &[Node], members: usize) {
    for (node, other) in nodes.iter().zip(["us", "us", "eu", "eu"]) {
        reaches(node, other, members).await;
    }
}

#[tokio::test]
async fn topic_crosses_once_in_order_with_bounded_buffer() {
    let network = Network::default();
    let nodes = four(&network).await;
    let mut services = Vec::new();
    for node in &nodes {
        let builder = PubSub::builder(node.cluster())
            .across_datacenters("global.")
            .queue_limit(100_000);
        services.push(builder.start().await.unwrap());
    }
    let topic = |node: usize, name| services[node].topic::<u64>(name).unwrap();
    let subscribe = async |node: usize, name| {
        let (sender, received) = mpsc::unbounded_channel();
        let inbox = nodes[node].system().spawn(Inbox(sender)).await.unwrap();
        topic(node, name).subscribe(&inbox).unwrap();
        (inbox, received)
    };
    let mut inboxes = [
        subscribe(2, "global.news").await,
        subscribe(3, "global.news").await,
    ];
    let (_inbox, mut local) = subscribe(2, "local.news").await;
    for service in &services {
        service.sync().await.unwrap();
    }

    let news = topic(0, "global.news");
    assert_eq!(topic(0, "local.news").publish(0).taken, 0);
    (0..500).for_each(|number| assert_eq!(news.publish(number).taken, 1));
    for _ in 0..2 {
        let receipt = news.publish_with_id("id", 500).await.unwrap();
        assert_eq!(
            (receipt.accepted_datacenters, receipt.failed_datacenters),
            (vec!["us".to_owned()], vec![])
        );
    }
    assert_eq!(
        services[0].stats().sent,
        502,
        "one copy for two subscribers"
    );

    network.isolate(&[2, 3]);
    linked(&nodes, 0).await;
    let end = (501..)
        .find(|number| news.publish(*number).dropped == 1)
        .unwrap();
    assert!((1000..10_000).contains(&end), "{end}");
    network.isolate(&[]);
    for (_, received) in &mut inboxes {
        for number in 0..end {
            assert_eq!(within(received.recv()).await, Some(number));
        }
    }
    topic(2, "local.news").publish(1);
    assert_eq!(within(local.recv()).await, Some(1));
    assert_eq!(
        services[1].stats().received + services[0].stats().received,
        0,
        "nothing is sent back"
    );
}

#[tokio::test]
async fn shared_keys_reach_each_level_and_converge_after_an_outage() {
    let network = Network::default();
    let nodes = four(&network).await;
    let mut replicas = Vec::new();
    let timeouts = [PATIENCE, PATIENCE, PATIENCE, Duration::from_millis(300)];
    for (node, timeout) in nodes.iter().zip(timeouts) {
        let builder = Replicator::builder(node.cluster()).across_datacenters("global.");
        replicas.push(
            builder
                .anti_entropy_interval(Duration::from_millis(200))
                .timeout(timeout)
                .start()
                .await
                .unwrap(),
        );
    }
    let [visits, private] = ["global.visits", "private"].map(Key::<GCounter>::new);
    let add = async |node: usize, key: &Key<GCounter>, level| {
        replicas[node]
            .update(key, level, |count| count.increment(1))
            .await
    };
    let get = async |node: usize, key: &Key<GCounter>, level| replicas[node].get(key, level).await;

    add(0, &private, Consistency::EachAll).await.unwrap();
    add(0, &visits, Consistency::EachAll).await.unwrap();
    for node in 0..4 {
        assert_eq!(get(node, &visits, Consistency::Local).await, Ok(1));
    }
    add(3, &visits, Consistency::Local).await.unwrap();
    assert_eq!(get(1, &visits, Consistency::EachMajority).await, Ok(2));

    network.isolate(&[2, 3]);
    linked(&nodes, 0).await;
    add(0, &visits, Consistency::All).await.unwrap();
    assert_eq!(
        add(3, &visits, Consistency::EachAtLeast(1)).await,
        Err(CrdtError::DatacenterNotReached("eu".into()))
    );
    // This value needs several chunks.
    let large = Key::<GSet<String>>::new("global.large");
    let fill = replicas[3].update(&large, Consistency::Local, |set| {
        (0..6).for_each(|index| _ = set.insert(&index.to_string().repeat(100_000)))
    });
    fill.await.unwrap();
    assert_eq!(get(1, &visits, Consistency::All).await, Ok(3));

    network.isolate(&[]);
    for (node, replica) in replicas.iter().enumerate() {
        eventually("convergence", async || {
            get(node, &visits, Consistency::Local).await == Ok(4)
                && replica.get(&large, Consistency::Local).await.unwrap().len() == 6
        })
        .await;
    }
    replicas[2]
        .delete(&visits, Consistency::EachAll)
        .await
        .unwrap();
    assert_eq!(
        get(1, &visits, Consistency::Local).await,
        Err(CrdtError::Deleted)
    );
    assert_eq!(get(2, &private, Consistency::EachAll).await, Ok(0));
}

#[tokio::test]
async fn members_that_are_not_replicas_use_levels_but_are_not_gateways() {
    let plane = plane();
    let mut replicators = Vec::new();
    let node = |local| bare(config(local, &plane).trust(["eu", "us"]));
    let (eu, us) = pair(node("eu").roles(["data"]), node("us").roles(["data"])).await;
    let client = join(node("us"), &us).await;
    for node in [&eu, &us, &client] {
        let builder = Replicator::builder(node.cluster())
            .role("data")
            .across_datacenters("");
        replicators.push(
            builder
                .anti_entropy_interval(Duration::from_secs(3600))
                .timeout(PATIENCE)
                .start()
                .await
                .unwrap(),
        );
    }
    let key = Key::<GCounter>::new("visits");
    for (writer, reader, total) in [(2, 0, 1), (0, 1, 2), (2, 0, 3)] {
        replicators[writer]
            .update(&key, Consistency::EachAtLeast(1), |count| {
                count.increment(1)
            })
            .await
            .unwrap();
        assert_eq!(
            replicators[reader].get(&key, Consistency::Local).await,
            Ok(total)
        );
    }
}

#[tokio::test]
async fn read_finds_another_gateway() {
    let plane = plane();
    let node = |local| bare(config(local, &plane).trust(["eu", "us"]));
    let replicator = async |node: &Node| {
        let builder = Replicator::builder(node.cluster()).across_datacenters("");
        let builder = builder.anti_entropy_interval(Duration::from_secs(3600));
        builder.timeout(PATIENCE).start().await.unwrap()
    };
    let (eu, first) = pair(node("eu"), node("us")).await;
    let reader = replicator(&eu).await;
    let _gateway = replicator(&first).await;
    let key = Key::<GCounter>::new("visits");
    assert_eq!(reader.get(&key, Consistency::EachMajority).await, Ok(0));

    let second = join(node("us"), &first).await;
    let _successor = replicator(&second).await;
    first.shutdown().await;
    assert_eq!(reader.get(&key, Consistency::EachMajority).await, Ok(0));
}

#[tokio::test]
async fn datacenter_without_data_loads_the_shared_keys_at_start() -> Result<(), CrdtError> {
    let plane = plane();
    let node = |local| bare(config(local, &plane).trust(["eu", "us"]));
    let replicator = async |node: &Node| {
        let builder = Replicator::builder(node.cluster()).across_datacenters("global.");
        let builder = builder.anti_entropy_interval(Duration::from_secs(3600));
        within(builder.start()).await.unwrap()
    };
    let (eu, us) = pair(node("eu"), node("us")).await;
    // The other datacenter is reachable but runs no replicator, so this does not wait for it.
    let first = replicator(&eu).await;
    let key = |number: u64| Key::<GCounter>::new(format!("global.{number}"));
    for number in 0..300 {
        first
            .update(&key(number), Consistency::Local, |count| {
                count.increment(number)
            })
            .await?;
    }
    us.shutdown().await;

    let us = start(node("us")).await;
    let second = replicator(&us).await;
    assert_eq!(second.stats().digest, first.stats().digest);
    assert_eq!(second.get(&key(299), Consistency::Local).await, Ok(299));
    Ok(())
}

#[tokio::test]
async fn services_that_start_with_the_node_reach_other_datacenters() {
    let plane = plane();
    let [eu, us] = ["eu", "us"].map(|local| {
        builder(local, &plane)
            .pubsub(|pubsub| pubsub.across_datacenters("global."))
            .replicator(|data| data.across_datacenters("global.").timeout(PATIENCE))
    });
    let (eu, us) = pair(eu, us).await;

    let topic = |node: &Node| node.pubsub().unwrap().topic::<u64>("global.news").unwrap();
    let (sender, mut received) = mpsc::unbounded_channel();
    let inbox = us.system().spawn(Inbox(sender)).await.unwrap();
    topic(&us).subscribe(&inbox).unwrap();
    topic(&eu).publish(7);
    assert_eq!(within(received.recv()).await, Some(7));

    let visits = Key::<GCounter>::new("global.visits");
    let [here, there] = [&eu, &us].map(|node| node.replicator().unwrap());
    let added = here.update(&visits, Consistency::EachAll, |count| count.increment(1));
    added.await.unwrap();
    assert_eq!(there.get(&visits, Consistency::Local).await, Ok(1));
}
