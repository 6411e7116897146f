//! A cluster whose nodes find each other through etcd alone.

use std::time::Duration;

use akt::Node;
use akt::cluster::MemberEvent;
use akt::integration::etcd::{Etcd, EtcdConfig};
use akt::remote::Identity;
use tokio::time::timeout;

use crate::discovery::etcd::{READY, etcdctl, start};
use crate::discovery::server::eventually;
use crate::discovery::watch::{TTL, within};

const DOWN_AFTER: Duration = Duration::from_secs(6);

async fn join(url: &str) -> Node {
    let node = Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .listen("127.0.0.1:0")
        .identity(Identity::development("discovery test").unwrap())
        .discovery(Etcd::new(EtcdConfig::new([url])).ttl(TTL))
        .expected_size(3)
        .cluster(|cluster| cluster.down_after(DOWN_AFTER))
        .join_timeout(Duration::from_secs(120));
    node.start().await.unwrap()
}

async fn see(nodes: &[&Node], count: usize) {
    let sees = |node: &&Node| node.cluster().members().len() == count;
    eventually(async || nodes.iter().all(sees)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn three_nodes_form_a_cluster_and_outlast_an_outage() {
    let (mut server, url) = start("http", "").await;
    let registered = async |count| {
        let keys = || etcdctl(&url, "get --prefix --keys-only /akt/discovery/");
        eventually(async || keys().split_whitespace().count() == count).await;
    };
    let (a, b, c) = tokio::join!(join(&url), join(&url), join(&url));
    see(&[&a, &b, &c], 3).await;
    let subscriptions = [&a, &b, &c].map(|node| node.cluster().events());

    // The outage outlasts a registration and the detection of a failure, and loses all data.
    server.kill();
    let departure = eventually(async || a.cluster().members().len() < 3);
    assert!(timeout(TTL + DOWN_AFTER, departure).await.is_err());
    std::fs::remove_dir_all(server.path("data")).unwrap();
    server.start(READY).await;
    registered(3).await;

    let d = join(&url).await;
    see(&[&a, &b, &c, &d], 4).await;
    for mut events in subscriptions {
        loop {
            match within(events.recv()).await.unwrap() {
                MemberEvent::Up(member) if member.node == d.cluster().local_node() => break,
                event @ (MemberEvent::Down(_) | MemberEvent::Left(_)) => panic!("{event:?}"),
                _ => {}
            }
        }
    }
    for node in [a, b, c, d] {
        node.shutdown().await;
    }
    registered(0).await;
}
