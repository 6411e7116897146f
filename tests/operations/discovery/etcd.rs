//! Discovery against etcd.

use std::time::Duration;

use akt::cluster::discovery::Discovery;
use akt::datacenter::ControlPlane;
use akt::integration::Secret;
use akt::integration::etcd::{Etcd, EtcdConfig, EtcdControlPlane};
use futures_util::StreamExt;

use crate::discovery::fake_http::serve;
use crate::discovery::server::{Server, certificate, free_port, mutual_tls, shell, tls};
use crate::discovery::watch::{
    Watch, address, assert_fails, check_membership, first, node, pair, within,
};

pub const READY: &str = "client requests on";
const TLS: &str = "--cert-file server.crt --key-file server.key";
const HOUR: Duration = Duration::from_secs(3600);

pub async fn start(scheme: &str, flags: &str) -> (Server, String) {
    let url = format!("{scheme}://127.0.0.1:{}", free_port());
    let peer = format!("http://127.0.0.1:{}", free_port());
    let mut server = Server::new(format!(
        "etcd --data-dir data --unsafe-no-fsync --bcrypt-cost 4 --listen-client-urls {url} \
         --advertise-client-urls {url} --listen-peer-urls {peer} \
         --initial-advertise-peer-urls {peer} --initial-cluster default={peer} {flags}"
    ));
    server.start(READY).await;
    (server, url)
}

pub fn etcdctl(url: &str, arguments: &str) -> String {
    let ca = certificate("ca.crt");
    shell(&format!(
        "etcdctl --dial-timeout 60s --command-timeout 60s --endpoints {url} --cacert {ca:?} {arguments}"
    ))
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nodes_join_leave_and_expire() {
    let flags = format!("{TLS} --client-cert-auth --trusted-ca-file ca.crt");
    let (_server, url) = start("https", &flags).await;
    let config = || EtcdConfig::new([&url]);
    assert_fails!(Etcd::new(config().tls(tls())), Unavailable, &url);
    check_membership(|ttl| Etcd::new(config().tls(mutual_tls())).ttl(ttl)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn registers_again_after_a_lost_lease_or_a_restart() {
    let (mut server, url) = start("http", "").await;
    let silent = format!("http://{}", serve(Vec::new()).await);
    let etcd = Etcd::new(EtcdConfig::new([&silent, &url]));
    let mut one = Watch::new(&etcd, node(1));
    one.expect(&[address(1)]).await;
    let leases = etcdctl(&url, "lease list");
    etcdctl(
        &url,
        &format!("lease revoke {}", leases.lines().last().unwrap()),
    );
    one.expect_outage().await;
    one.expect(&[address(1)]).await;
    one.stop().await;

    let (mut one, _two) = pair(&Etcd::new(EtcdConfig::new([&url]))).await;
    server.kill();
    one.expect_outage().await;
    std::fs::remove_dir_all(server.path("data")).unwrap();
    server.start(READY).await;
    one.recover(&[1, 2].map(address)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn compacted_watch_misses_no_change() {
    let (_server, url) = start("http", "").await;
    let etcd = Etcd::new(EtcdConfig::new([&url])).ttl(HOUR);
    // This stream pauses between its list, at revision 2, and its watch.
    let mut paused = etcd.watch(&node(2));
    within(paused.next()).await.unwrap().unwrap();
    first(&etcd).await.unwrap();
    etcdctl(&url, "put unrelated key");
    etcdctl(&url, "compact --physical 4");
    assert_eq!(
        within(paused.next()).await.unwrap().unwrap(),
        [1, 2].map(address)
    );
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn rotated_password_renews_the_token() {
    let (server, url) = start("https", TLS).await;
    for command in [
        "user add root:admin",
        "user grant-role root root",
        "role add akt",
        "role grant-permission akt --prefix readwrite /akt/discovery/",
        "user add akt:old",
        "user grant-role akt akt",
        "auth enable",
    ] {
        etcdctl(&url, command);
    }
    let config = || EtcdConfig::new([&url]).tls(tls());
    assert_fails!(Etcd::new(config()), Denied, "user name");
    assert_fails!(Etcd::new(config().user("akt", "wrong")), Denied, "password");
    let password = server.write("password", "old");
    let etcd = Etcd::new(config().user("akt", Secret::file(&password))).ttl(HOUR);
    assert_fails!(etcd.clone().prefix("/other"), Denied, "permission");

    let (mut one, _two) = pair(&etcd).await;
    server.write("password", "new\n");
    // Changing the password invalidates the user's tokens.
    etcdctl(
        &url,
        &format!("--user root:admin user passwd akt --interactive=false <{password:?}"),
    );
    let _three = Watch::new(&etcd, node(3));
    one.expect(&[1, 2, 3].map(address)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn credentials_work_while_authentication_is_turned_on_and_off() {
    let (_server, url) = start("http", "").await;
    let config = EtcdConfig::new([&url]).user("root", "admin");
    let etcd = Etcd::new(config.clone());
    // Unlike a new watch, this keeps its session, with or without a token.
    let plane = EtcdControlPlane::new(config);
    for (name, command) in [
        ("a", "user add root:admin"),
        ("b", "user grant-role root root"),
        ("c", "auth enable"),
        ("d", "--user root:admin auth disable"),
    ] {
        etcdctl(&url, command);
        first(&etcd).await.unwrap();
        assert!(plane.put(name, b"", None).await.unwrap(), "{command}");
    }
}
