//! Which foreign nodes may connect, and what they may do.

use std::time::Duration;

use akt::Node;
use akt::actor::SendFault;
use akt::datacenter::{ControlPlane, Trust};
use akt::grain::GrainKind;
use akt::prelude::*;
use akt::remote::{OperationError, Permissions};
use akt_tests::harness::Network;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};

use crate::datacenter::fixtures::*;

async fn is_refused(node: &Node, datacenter: &str, reason: &str) {
    until(reason, || {
        let problem = all(node)
            .table()
            .get(datacenter)
            .and_then(|info| info.problem.clone());
        problem.is_some_and(|problem| problem.contains(reason))
    })
    .await;
    let refused = all(node).get(datacenter).grain::<Counter>(1).add().await;
    assert_eq!(
        refused,
        Err(AskError::NotSent(SendFault::DatacenterUnreachable(
            datacenter.into()
        )))
    );
}

#[tokio::test]
async fn record_alone_grants_nothing() {
    let plane = plane();
    let eu = start(hosting(bare(config("eu", &plane).trust(["asia"])))).await;
    let other_authority = Identity::development("another phrase").unwrap();
    let (us, _asia) = tokio::join!(
        start(builder("us", &plane)),
        start(bare(config("asia", &plane).trust(["eu"])).identity(other_authority)),
    );
    is_refused(&us, "eu", "does not trust \"us\"").await;
    is_refused(&eu, "us", "not trusted").await;
    is_refused(&eu, "asia", "certificates").await;
    assert_eq!(eu.grains().count(), 0);
}

#[tokio::test]
async fn record_cannot_redirect_calls_to_another_datacenter() {
    let plane = plane();
    let node = |local| hosting(bare(config(local, &plane).trust(["eu", "us", "asia"])));
    let (eu, us) = pair(node("eu"), node("us")).await;
    let endpoint = us.cluster().local_node().addr;
    let record =
        format!(r#"{{"format":1,"name":"asia","endpoints":["{endpoint}"],"state":"active"}}"#);
    assert!(plane.put("asia", record.as_bytes(), None).await.unwrap());
    is_refused(&eu, "asia", "is not in this datacenter").await;
}

#[tokio::test]
async fn foreign_node_is_limited_and_never_joins() {
    let plane = plane();
    let limited = Trust::new("eu").permissions(Permissions::CALL);
    let (eu, us) = pair(
        builder("eu", &plane),
        hosting(bare(config("us", &plane).trust([limited]))),
    )
    .await;
    assert_eq!(eu.grain::<Account>(1).add().await.unwrap(), at("us", 1));
    assert_eq!(
        all(&eu).get("us").spawn::<Worker>(0).await,
        Err(OperationError::Unauthorized)
    );

    // The cluster name and the authority are the same.
    let misconfigured = builder("eu", &plane).seeds([us.cluster().local_node().addr]);
    let error = misconfigured
        .join_timeout(Duration::from_secs(3))
        .start()
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains("use seeds of this datacenter"),
        "{error}"
    );
    assert_eq!(us.cluster().members().len(), 1);
}

#[tokio::test]
async fn certificate_name_binds_a_node_to_its_datacenter() {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let identity = |name: &str| {
        let params = CertificateParams::new(["akt", name].map(String::from)).unwrap();
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &authority).unwrap();
        Identity::from_pem(&authority.pem(), &certificate.pem(), &key.serialize_pem()).unwrap()
    };
    let plane = plane();
    let node = |local, certificate| {
        let trusted =
            ["eu", "us"].map(|name| Trust::new(name).certificate_name(format!("{name}.example")));
        hosting(bare(config(local, &plane).trust(trusted).trust(["asia"])))
            .identity(identity(certificate))
    };
    // Datacenters need not share the name of their cluster.
    let renamed = node("us", "us.example").remote(|remote| remote.cluster_id("shop-us"));
    let (eu, _us) = pair(node("eu", "eu.example"), renamed).await;
    assert_eq!(eu.grain::<Account>(1).add().await.unwrap(), at("us", 1));

    let seed = eu.cluster().local_node().addr;
    let as_member = node("eu", "us.example")
        .seeds([seed])
        .join_timeout(Duration::from_secs(3));
    let unnamed = node("eu", "asia.example")
        .seeds([seed])
        .join_timeout(Duration::from_secs(3));
    let as_asia =
        hosting(bare(config("asia", &plane).trust(["eu"]))).identity(identity("us.example"));
    let (as_member, unnamed, as_us, as_asia) = tokio::join!(
        as_member.start(),
        unnamed.start(),
        start(node("us", "asia.example")),
        start(as_asia)
    );
    let error = unnamed.unwrap_err().to_string();
    assert!(error.contains("requires the name `eu.example`"), "{error}");
    is_refused(&as_asia, "eu", "belongs to datacenter `us`").await;
    let error = as_member.unwrap_err().to_string();
    assert!(error.contains("belongs to datacenter `us`"), "{error}");
    is_refused(&as_us, "eu", "does not accept this certificate").await;
}

#[tokio::test]
async fn foreign_call_never_reaches_a_third_datacenter() {
    let plane = plane();
    let network = Network::default();
    let node = |index, local, trusted: &[&str]| {
        relayed(
            bare(config(local, &plane).trust(trusted.iter().copied())),
            &network,
            index,
        )
    };
    let kind = || GrainKind::<Account>::default().home(|_| "asia");
    // `us` can call only the member that does not know the homes.
    network.cut(1, 3);
    let asia = start(node(0, "asia", &["eu"]).grain_kind(kind())).await;
    let host = start(node(1, "eu", &["asia", "us"]).grain_kind(kind())).await;
    let edge = join(node(2, "eu", &["asia", "us"]), &host).await;
    let us = start(node(3, "us", &["eu"])).await;
    reaches(&host, "asia", 1).await;
    reaches(&us, "eu", 1).await;

    assert_eq!(edge.grain::<Account>(1).add().await.unwrap(), at("asia", 1));
    let refused = all(&us).get("eu").grain::<Account>(2).add().await;
    assert_eq!(
        refused,
        Err(AskError::NotSent(SendFault::WrongDatacenter("asia".into())))
    );
    assert_eq!(asia.grains().count(), 1);
}

#[tokio::test]
async fn foreign_node_cannot_take_the_address_of_a_member() {
    let plane = plane();
    let network = Network::default();
    let node = |index, local| {
        let node = bare(config(local, &plane).trust(["eu", "us"]))
            .remote(|remote| remote.keep_alive(Duration::from_secs(2), Duration::from_millis(200)))
            .cluster(|cluster| cluster.down_after(PATIENCE * 2));
        relayed(node, &network, index)
    };
    let eu = start(node(0, "eu")).await;
    let member = join(node(1, "eu"), &eu).await;
    network.isolate(&[1]);
    until("the disconnect", || {
        eu.remote().unwrap().stats().connections == 0
    })
    .await;
    let us = start(node(2, "us").advertise(member.cluster().local_node().addr)).await;
    // The table shows the error of only one contact, and the other has this node's own address.
    is_refused(&us, "eu", "refused the connection").await;
    eventually("the reason", async || {
        let ping = us.remote().unwrap().ping(eu.cluster().local_node().addr);
        ping.await
            .is_err_and(|error| error.to_string().contains("is in use"))
    })
    .await;
}
