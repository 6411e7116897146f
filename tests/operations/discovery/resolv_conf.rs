//! DNS discovery with the system's configuration, against dnsmasq in namespaces of its own.

use std::fs;

use akt::integration::dns::Dns;
use tempfile::NamedTempFile;

use crate::discovery::failover::{Client, check_failover, expect_failure};
use crate::discovery::server::{Server, rerun, role, shell};
use crate::discovery::watch::{address, first};

/// Runs the test again in the namespaces. There, this returns the file that is `/etc/resolv.conf`.
fn isolate() -> Option<NamedTempFile> {
    if role().is_empty() {
        let isolated = rerun("--map-root-user --net --mount", "isolated");
        assert!(shell(&isolated).contains("1 passed"));
        return None;
    }
    let file = NamedTempFile::new().unwrap();
    let path = file.path();
    shell(&format!(
        "ip link set lo up; mount --bind {path:?} /etc/resolv.conf"
    ));
    Some(file)
}

fn configure(file: &NamedTempFile, hosts: &[u8], search: &str) {
    let servers = hosts
        .iter()
        .map(|host| format!("nameserver 127.0.0.{host}\n"));
    let text = format!(
        "{}search {search}\noptions timeout:1\n",
        String::from_iter(servers)
    );
    fs::write(file.path(), text).unwrap();
}

/// Starts a server at `127.0.0.{host}` that refuses names outside of `zone`.
async fn start(host: u8, zone: &str, hosts: &str) -> Server {
    let mut server = Server::new(format!(
        "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces \
         --listen-address=127.0.0.{host} --local=/{zone}/ --addn-hosts=hosts"
    ));
    server.write("hosts", hosts);
    server.start("hosts - ").await;
    server
}

const RECORD: &str = "127.0.0.1 shop.corp.test\n";

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn dns_needs_one_server() {
    let Some(file) = isolate() else { return };
    configure(&file, &[2, 3, 4], "lan.test corp.test");
    let start = |host| start(host, "#", RECORD);
    let servers = tokio::join!(start(2), start(3), start(4));
    let names = [2, 3, 4].map(|host| format!("127.0.0.{host}"));
    let clients = || vec![Client::discovery(Dns::host("shop", 7000))];
    check_failover(servers.into(), names, clients).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn only_a_name_without_records_is_an_empty_list() {
    const PRIVATE: u8 = 2;
    const FALLBACK: u8 = 3;
    const REFUSING: u8 = 4;
    const DOWN: u8 = 5;
    let Some(file) = isolate() else { return };
    let _servers = tokio::join!(
        start(PRIVATE, "#", RECORD),
        start(FALLBACK, "#", ""),
        start(REFUSING, "lan.test", ""),
    );
    let found = [address(1)];
    for (servers, name, expected) in [
        (&[PRIVATE, FALLBACK][..], "shop.corp.test", &found[..]),
        (&[PRIVATE, FALLBACK], "shop.corp.test.", &found),
        (&[REFUSING, PRIVATE], "shop.corp.test", &found),
        (&[PRIVATE, DOWN], "bank.corp.test", &[]),
        // As for the system's resolver, the first reply counts.
        (&[FALLBACK, PRIVATE], "shop.corp.test", &[]),
    ] {
        configure(&file, servers, "lan.test");
        // A race between the servers would show in some of these.
        for _ in 0..20 {
            let list = first(&Dns::host(name, 7000)).await.unwrap();
            assert_eq!(list, expected, "{name} from {servers:?}");
        }
    }

    // Each has a reply without records, from a later server or for a later search domain.
    for servers in [&[REFUSING][..], &[REFUSING, FALLBACK], &[DOWN, FALLBACK]] {
        configure(&file, servers, "lan.test");
        let client = Client::discovery(Dns::host("shop.corp.test", 7000));
        expect_failure(&[client], &[format!("127.0.0.{}", servers[0])]).await;
    }
}
