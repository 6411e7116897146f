//! Discovery against a Consul agent with TLS and ACLs.

use std::time::Duration;

use akt::integration::Secret;
use akt::integration::consul::Consul;
use serde_json::{Value, json};

use crate::discovery::server::{Server, curl, eventually, free_port, tls};
use crate::discovery::watch::{
    TTL, Watch, address, assert_fails, check_membership, first, node, pair,
};

const READY: &str = "New leader elected";

async fn start() -> (Server, String) {
    let port = free_port();
    let mut server = Server::new("consul agent -dev -config-file config.json".to_owned());
    let config = json!({
        "node_name": "test",
        "bind_addr": "127.0.0.1",
        "client_addr": "127.0.0.1",
        "disable_update_check": true,
        "ports": {
            "https": port, "server": free_port(), "serf_lan": free_port(),
            "http": -1, "serf_wan": -1, "dns": -1, "grpc": -1,
        },
        "cert_file": "server.crt",
        "key_file": "server.key",
        "primary_datacenter": "dc1",
        "acl": {
            "enabled": true,
            "default_policy": "deny",
            "tokens": { "master": "admin", "agent": "admin" },
        },
    });
    server.write("config.json", &config.to_string());
    server.start(READY).await;
    let url = format!("https://127.0.0.1:{port}");
    // These are the permissions that the manual lists.
    let rules = r#"service "akt" { policy = "write" } node_prefix "" { policy = "read" }"#;
    let policy = json!({ "Name": "akt", "Rules": rules });
    let path = format!("{url}/v1/acl/policy");
    eventually(async || curl("PUT", &path, "admin", policy.clone()).await.is_ok()).await;
    (server, url)
}

/// Returns the ID and the secret of a new token.
async fn create_token(url: &str) -> [String; 2] {
    let body = json!({ "Policies": [{ "Name": "akt" }] });
    let reply = curl("PUT", &format!("{url}/v1/acl/token"), "admin", body).await;
    let token: Value = serde_json::from_str(&reply.unwrap()).unwrap();
    ["AccessorID", "SecretID"].map(|field| token[field].as_str().unwrap().to_owned())
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nodes_join_leave_and_expire() {
    let (_server, url) = start().await;
    let [_, token] = create_token(&url).await;
    check_membership(|ttl| Consul::new(&url).tls(tls()).token(&*token).ttl(ttl)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn registers_again_after_a_restart_with_data_loss() {
    let (mut server, url) = start().await;
    let consul = Consul::new(url).tls(tls()).token("admin").service("shop");
    let (mut one, _two) = pair(&consul).await;
    server.kill();
    one.expect_outage().await;
    server.start(READY).await;
    one.recover(&[1, 2].map(address)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn rotated_token_is_used() {
    let (server, url) = start().await;
    assert_fails!(Consul::new(&url), Unavailable, "UnknownIssuer");
    let consul = Consul::new(&url).tls(tls()).ttl(TTL);
    assert_fails!(consul, Denied, "403");

    let [id, old] = create_token(&url).await;
    let consul = consul.token(Secret::file(server.write("token", &old)));
    let mut one = Watch::new(&consul, node(1));
    one.expect(&[address(1)]).await;
    let [_, new] = create_token(&url).await;
    let registrations = || server.log().matches("/service/register").count();
    let before = registrations();
    server.write("token", &format!("\u{feff}{new}\r\n"));
    eventually(async || registrations() > before).await;
    curl(
        "DELETE",
        &format!("{url}/v1/acl/token/{id}"),
        "admin",
        Value::Null,
    )
    .await
    .unwrap();
    let mut two = Watch::new(&consul, node(2));
    one.recover(&[1, 2].map(address)).await;
    two.expect(&[1, 2].map(address)).await;
    one.stop().await;
    two.expect(&[address(2)]).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn only_a_failed_node_or_agent_is_hidden() {
    let (_server, url) = start().await;
    let put = async |path: &str, body| {
        let reply = curl("PUT", &format!("{url}/v1/{path}"), "admin", body).await;
        reply.unwrap()
    };
    let disk = json!({ "Name": "disk", "TTL": "1h", "Status": "warning" });
    put("agent/check/register", disk).await;
    // These hosts exist only in the catalog.
    for (host, check, status) in [
        (2, "disk", "warning"),
        (3, "disk", "critical"),
        (4, "serfHealth", "critical"),
        (5, "service:akt-5", "critical"),
    ] {
        let ip = address(host).ip();
        let service = json!({
            "ID": format!("akt-{host}"), "Service": "akt", "Address": ip, "Port": 7000,
            "Meta": { "akt_cluster": node(host).cluster },
        });
        let check = json!({ "CheckID": check, "Name": check, "Status": status });
        let entry = json!({ "Node": format!("host-{host}"), "Address": ip, "Service": service, "Check": check });
        put("catalog/register", entry).await;
    }
    let consul = Consul::new(&url).tls(tls());
    let list = first(&consul.clone().token("admin")).await;
    assert_eq!(list.unwrap(), [1, 2, 3].map(address));

    // Without the permission to read nodes, Consul replies with an empty list.
    let policy = json!({ "Name": "blind", "Rules": r#"service "akt" { policy = "write" }"# });
    put("acl/policy", policy).await;
    let token = put("acl/token", json!({ "Policies": [{ "Name": "blind" }] })).await;
    let token: Value = serde_json::from_str(&token).unwrap();
    let blind = consul.token(token["SecretID"].as_str().unwrap());
    assert_fails!(
        blind.ttl(Duration::from_secs(2)),
        Unavailable,
        "permission to read nodes"
    );
}
