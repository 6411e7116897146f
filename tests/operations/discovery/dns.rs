//! DNS discovery against dnsmasq.

use std::net::SocketAddr;
use std::time::Duration;

use akt::cluster::discovery::Registration;
use akt::integration::dns::Dns;

use crate::discovery::server::{Server, free_port};
use crate::discovery::watch::{Watch, address, assert_fails, first, node};

const READY: &str = "hosts - ";

async fn start(hosts: &str, flags: &str) -> (Server, SocketAddr) {
    let port = free_port();
    let mut server = Server::new(format!(
        "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces \
         --listen-address=127.0.0.1 --port={port} --local=/test/ --local-ttl=3600 \
         --addn-hosts=hosts {flags}"
    ));
    server.write("hosts", hosts);
    server.start(READY).await;
    (server, ([127, 0, 0, 1], port).into())
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn follows_records_across_a_restart() {
    let (mut server, at) = start("", "").await;
    let dns = Dns::host("shop.test", 7000)
        .name_server(at)
        .interval(Duration::from_secs(1));
    let mut watch = Watch::new(&dns, node(1));
    watch.expect(&[]).await;
    for host in [1, 2] {
        server.write(
            "hosts",
            &format!("127.0.0.{host} shop.test\n::1 shop.test\n"),
        );
        server.signal("HUP");
        watch.expect(&[address(host)]).await;
    }
    let v6 = "[::1]:7000".parse().unwrap();
    Watch::new(&dns, Registration::new("shop", v6))
        .expect(&[v6])
        .await;

    server.kill();
    watch.expect_outage().await;
    server.start(READY).await;
    watch.recover(&[address(2)]).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn srv_records_supply_ports() {
    let records = [",a.test,7000", ",a.test,7001,5", ",gone.test,7002", ""];
    let flags = records.map(|rest| format!("--srv-host=_akt._udp.shop.test{rest}"));
    let (_server, at) = start("127.0.0.1 a.test\n", &flags.join(" ")).await;
    let dns = Dns::srv("_akt._udp.shop.test").name_server(at);
    assert_eq!(
        first(&dns).await.unwrap(),
        [address(1), "127.0.0.1:7001".parse().unwrap()]
    );
    // dnsmasq has no upstream server, so it refuses other zones.
    assert_fails!(
        Dns::srv("a.example").name_server(at),
        Unavailable,
        "a.example"
    );
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn truncated_reply_is_retried_over_tcp() {
    let hosts = String::from_iter((1..=250).map(|n| format!("127.0.0.{n} shop.test\n")));
    let (_server, at) = start(&hosts, "").await;
    let list = first(&Dns::host("shop.test", 7000).name_server(at)).await;
    assert_eq!(list.unwrap(), Vec::from_iter((1..=250).map(address)));
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn failing_srv_target_is_skipped_unless_it_is_the_only_one() {
    // dnsmasq refuses to look up `b.example`.
    let records = [
        "shop.test,a.test",
        "shop.test,b.example",
        "bank.test,b.example",
    ];
    let flags = records.map(|record| format!("--srv-host=_akt._udp.{record},7000"));
    let (_server, at) = start("127.0.0.1 a.test\n", &flags.join(" ")).await;
    let dns = Dns::srv("_akt._udp.shop.test").name_server(at);
    assert_eq!(first(&dns).await.unwrap(), [address(1)]);
    assert_fails!(
        Dns::srv("_akt._udp.bank.test").name_server(at),
        Unavailable,
        "b.example"
    );
}
