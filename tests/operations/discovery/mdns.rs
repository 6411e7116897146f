//! mDNS discovery between two network namespaces that are connected only to each other.

use std::net::SocketAddr;
use std::time::Duration;

use akt::cluster::discovery::{DiscoveryError, Registration};
use akt::integration::mdns::Mdns;

use crate::discovery::server::{Server, eventually, rerun, role, shell};
use crate::discovery::watch::{Watch, assert_fails};

fn address(host: u8, port: u16) -> SocketAddr {
    ([192, 0, 2, host], port).into()
}

fn watch(cluster: &str, address: SocketAddr, ttl: u64) -> Watch {
    let mdns = Mdns::new().ttl(Duration::from_secs(ttl));
    Watch::new(&mdns, Registration::new(cluster, address))
}

async fn link_up(host: u8) {
    shell(&format!(
        "ip address add 192.0.2.{host}/24 dev veth; ip link set veth up"
    ));
    eventually(async || shell("ip link show veth").contains("state UP")).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nodes_join_leave_and_expire() {
    match role().as_str() {
        "first" => first_host().await,
        "second" => second_host().await,
        _ => assert!(shell(&rerun("--map-root-user --net", "first")).contains("1 passed")),
    }
}

async fn first_host() {
    let parent = std::process::id();
    let mut second = Server::new(format!("env PARENT={parent} {}", rerun("--net", "second")));
    second.start("linked").await;
    link_up(1).await;
    assert_fails!(Mdns::new().ttl(Duration::ZERO), Config, "ttl");
    let unassigned = watch("shop", address(3, 7000), 10).next().await;
    assert!(matches!(unassigned, Err(DiscoveryError::Config(_))));

    let local = address(1, 7000);
    let neighbor = address(1, 7001);
    let remote = address(2, 7002);
    let _other_cluster = watch("bank", address(1, 7003), 3600);
    let mut one = watch("shop", local, 3600);
    let mut two = watch("shop", neighbor, 3600);
    one.expect(&[local, neighbor, remote]).await;
    two.expect(&[local, neighbor, remote]).await;
    two.stop().await;
    one.expect(&[local, remote]).await;
    // Killing the process would also remove the link.
    second.signal("STOP");
    one.expect(&[local]).await;
}

async fn second_host() {
    shell("ip link add name veth type veth peer name veth netns $PARENT");
    println!("linked");
    link_up(2).await;
    let mut node = watch("shop", address(2, 7002), 10);
    loop {
        node.next().await.unwrap();
    }
}
