//! Discovery against a NATS server.

use akt::cluster::discovery::DiscoveryError;
use akt::integration::Secret;
use akt::integration::nats::{Nats, NatsConfig};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use nkeys::KeyPair;
use serde_json::{Value, json};

use crate::discovery::server::{Server, free_port, mutual_tls, tls};
use crate::discovery::watch::{TTL, address, assert_fails, check_membership, first, pair, within};

const READY: &str = "Server is ready";

async fn start(config: Value) -> (Server, NatsConfig) {
    let port = free_port();
    let mut server = Server::new(format!("nats-server -a 127.0.0.1 -p {port} -c config"));
    server.write("config", &format!("{config:#}"));
    server.start(READY).await;
    (
        server,
        NatsConfig::new([format!("nats://127.0.0.1:{port}")]),
    )
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nodes_join_leave_and_expire() {
    let files = json!({
        "cert_file": "server.crt", "key_file": "server.key", "ca_file": "ca.crt",
        "verify": true, "timeout": 30,
    });
    let (_server, config) = start(json!({ "tls": files })).await;
    assert_fails!(Nats::new(config.clone()), Unavailable, "UnknownIssuer");
    check_membership(|ttl| Nats::new(config.clone().tls(mutual_tls())).ttl(ttl)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn recovers_from_a_restart_with_a_rotated_token() {
    let settings = |token| json!({ "authorization": { "token": token, "timeout": 30 } });
    let (mut server, config) = start(settings("old")).await;
    let config = config.token(Secret::file(server.write("token", "old")));
    assert_fails!(Nats::new(config.clone().tls(tls())), Unavailable, "TLS");
    let (mut one, _two) = pair(&Nats::new(config)).await;
    server.kill();
    one.expect_outage().await;
    server.write("config", &format!("{:#}", settings("new")));
    server.start(READY).await;
    within(async { while !matches!(one.next().await, Err(DiscoveryError::Denied(_))) {} }).await;
    server.write("token", "new");
    one.recover(&[1, 2].map(address)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn frozen_server_does_not_expire_peers() {
    let (server, config) = start(json!({ "debug": false })).await;
    let (mut one, _two) = pair(&Nats::new(config).ttl(TTL)).await;
    server.signal("STOP");
    one.expect_outage().await;
    server.signal("CONT");
    one.recover(&[1, 2].map(address)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn password_and_nkey_authentication() {
    let key = KeyPair::new_user();
    let permissions = json!({ "publish": "akt.discovery.*", "subscribe": "akt.discovery.*" });
    let users = json!([
        { "user": "akt", "password": "secret", "permissions": permissions },
        { "nkey": key.public_key() },
    ]);
    let (_server, config) =
        start(json!({ "authorization": { "users": users, "timeout": 30 } })).await;
    let user = Nats::new(config.clone().user("akt", "secret"));
    assert_eq!(first(&user).await.unwrap(), [address(1)]);
    assert_fails!(user.prefix("other"), Denied, "other");
    let nkey = Nats::new(config.nkey(key.seed().unwrap()));
    assert_eq!(first(&nkey).await.unwrap(), [address(1)]);
}

fn jwt(kind: &str, subject: &KeyPair, issuer: &KeyPair) -> String {
    let header = json!({ "typ": "JWT", "alg": "ed25519-nkey" });
    let claims = json!({
        "iss": issuer.public_key(),
        "sub": subject.public_key(),
        "nats": {
            "type": kind, "version": 2, "subs": -1, "payload": -1,
            "limits": { "conn": -1, "subs": -1, "payload": -1 },
        },
    });
    let signed = [header, claims]
        .map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()))
        .join(".");
    let signature = issuer.sign(signed.as_bytes()).unwrap();
    format!("{signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(signature))
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn credentials_file_authentication() {
    let operator = KeyPair::new_operator();
    let account = KeyPair::new_account();
    let user = KeyPair::new_user();
    let (server, config) = start(json!({
        "operator": jwt("operator", &operator, &operator),
        "resolver": "MEMORY",
        "resolver_preload": { account.public_key(): jwt("account", &account, &operator) },
        "authorization": { "timeout": 30 },
    }))
    .await;
    assert_fails!(Nats::new(config.clone()), Denied, "authorization");
    let block = |name, text| format!("-----BEGIN {name}-----\n{text}\n------END {name}------\n");
    let text = block("NATS USER JWT", jwt("user", &user, &account))
        + &block("USER NKEY SEED", user.seed().unwrap());
    let nats = Nats::new(config.credentials(Secret::file(server.write("user.creds", &text))));
    assert_eq!(first(&nats).await.unwrap(), [address(1)]);
}
