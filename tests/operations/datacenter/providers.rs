//! The control planes in etcd and NATS, against the real servers.

use std::time::Duration;

use akt::datacenter::{
    ControlPlane, ControlPlaneError, DatacenterConfig, Record, State, conformance,
};
use akt::integration::etcd::{EtcdConfig, EtcdControlPlane};
use akt::integration::nats::{NatsConfig, NatsControlPlane};
use futures_util::StreamExt;
use serde_json::json;

use crate::datacenter::fixtures::*;
use crate::discovery::server::{Server, free_port};

const TTL: Duration = Duration::from_secs(4);
pub const ETCD_READY: &str = "client requests on";

pub async fn start_etcd() -> (Server, String) {
    let [url, peer] = [(); 2].map(|()| format!("http://127.0.0.1:{}", free_port()));
    let mut server = Server::new(format!(
        "etcd --data-dir data --unsafe-no-fsync --listen-client-urls {url} --advertise-client-urls {url} \
         --listen-peer-urls {peer} --initial-advertise-peer-urls {peer} --initial-cluster default={peer}"
    ));
    server.start(ETCD_READY).await;
    (server, url)
}

/// Connects two datacenters, and restarts the server without its data.
async fn survives_data_loss<P: ControlPlane>(
    server: &mut Server,
    ready: &str,
    plane: impl Fn() -> P,
) {
    let node = |local| {
        hosting(bare(
            DatacenterConfig::new(local, plane()).trust(["eu", "us"]),
        ))
    };
    let (eu, us) = pair(node("eu"), node("us")).await;
    server.kill();
    until("the outage", || all(&eu).table().error.is_some()).await;
    assert_eq!(eu.grain::<Account>(1).add().await.unwrap(), at("us", 1));
    all(&us).set_state(State::Draining).await.unwrap();

    std::fs::remove_dir_all(server.path("data")).unwrap();
    server.start(ready).await;
    until("the new record", || {
        all(&eu).table().get("us").unwrap().record.state == State::Draining
    })
    .await;
    assert_eq!(eu.grain::<Account>(1).add().await.unwrap(), at("us", 2));
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn etcd() {
    let (mut server, url) = start_etcd().await;
    let plane = || EtcdControlPlane::new(EtcdConfig::new([&url])).ttl(TTL);
    conformance::check(&plane().prefix("/suite/"))
        .await
        .unwrap();
    assert!(matches!(
        plane().ttl(Duration::ZERO).list().await,
        Err(ControlPlaneError::Config(_))
    ));
    survives_data_loss(&mut server, ETCD_READY, plane).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn etcd_renews_a_record_without_a_new_revision() {
    // Long enough that a slow machine does not miss a renewal.
    const TTL: Duration = Duration::from_secs(9);
    let (_server, url) = start_etcd().await;
    let plane = || EtcdControlPlane::new(EtcdConfig::new([&url])).ttl(TTL);
    let record = Record::new("eu").endpoints(["127.0.0.1:1"]);
    let node = bare(DatacenterConfig::new(record, plane())).start();
    let _node = node.await.unwrap();
    let observer = plane();
    let version = async |name: &str| {
        let mut entries = observer.list().await.unwrap().into_iter();
        Some(entries.find(|entry| entry.name == name)?.version)
    };
    eventually("the record", async || version("eu").await.is_some()).await;
    let first = version("eu").await;

    // When a later value has expired, only renewals can have kept the record.
    assert!(observer.put("later", b"", None).await.unwrap());
    eventually("the expiry", async || version("later").await.is_none()).await;
    assert_eq!(version("eu").await, first);

    // A changed TTL needs a new lease, once.
    assert!(observer.put("us", b"a", None).await.unwrap());
    let longer = plane().ttl(TTL * 10);
    for is_written in [true, false] {
        let before = version("us").await.unwrap();
        assert!(longer.renew("us", b"a", before).await.unwrap());
        assert_eq!(version("us").await != Some(before), is_written);
    }
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nats() {
    const READY: &str = "Server is ready";
    let port = free_port();
    let mut server = Server::new(format!("nats-server -a 127.0.0.1 -p {port} -js -sd data"));
    server.start(READY).await;
    let plane =
        || NatsControlPlane::new(NatsConfig::new([format!("nats://127.0.0.1:{port}")])).ttl(TTL);
    conformance::check(&plane().bucket("suite")).await.unwrap();
    for invalid in [plane().bucket("suite").ttl(TTL * 2), plane().bucket("a.b")] {
        assert!(matches!(
            invalid.list().await,
            Err(ControlPlaneError::Config(_))
        ));
    }
    survives_data_loss(&mut server, READY, plane).await;
}

/// A replicated bucket of NATS 2.14 has a second code for a lost race. NATS 2.9 never sends it, so a
/// fake takes the bucket's place.
#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nats_tells_a_lost_race_from_a_failure() {
    let port = free_port();
    let mut server = Server::new(format!("nats-server -a 127.0.0.1 -p {port} -js -sd data"));
    server.start("Server is ready").await;
    let url = format!("nats://127.0.0.1:{port}");
    let plane = NatsControlPlane::new(NatsConfig::new([&url])).bucket("race");
    plane.list().await.unwrap();
    let options = async_nats::ConnectOptions::new().tls_optional();
    let fake = options.connect(&url).await.unwrap();
    let mut writes = fake.subscribe("$KV.race.>").await.unwrap();
    let context = async_nats::jetstream::new(fake.clone());
    context.delete_stream("KV_race").await.unwrap();

    for (code, expected) in [(10071, Some(false)), (10164, Some(false)), (10077, None)] {
        let refuse = async {
            let inbox = writes.next().await.unwrap().reply.unwrap();
            let reply = json!({ "error": { "code": 400, "err_code": code, "description": "no" } });
            fake.publish(inbox, reply.to_string().into()).await.unwrap();
        };
        let (written, ()) = tokio::join!(plane.put("eu", b"", Some(1)), refuse);
        assert_eq!(written.ok(), expected, "{code}");
    }
}
