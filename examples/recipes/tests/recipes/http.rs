//! The Python client against a real server, with tokens from a fake issuer.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use akt::Node;
use akt::http::Api;
use akt_recipes::Account;
use akt_recipes::jwt::{Verifier, protect};
use anyhow::Context;
use axum::Router;
use axum::http::StatusCode;
use axum::middleware::map_response;
use axum::response::Response;
use jsonwebtoken::jwk::{Jwk, JwkSet};
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode, get_current_timestamp};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::process::Command;

use crate::{balance, eventually, host};

struct SigningKey {
    id: &'static str,
    key: EncodingKey,
}

impl SigningKey {
    async fn generate(id: &'static str) -> Self {
        let arguments = "genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256";
        let output = Command::new("openssl")
            .args(arguments.split(' '))
            .output()
            .await;
        let key = EncodingKey::from_ec_pem(&output.unwrap().stdout).unwrap();
        Self { id, key }
    }

    fn sign(&self, claims: &Value) -> String {
        let mut header = Header::new(Algorithm::ES256);
        header.kid = Some(self.id.into());
        encode(&header, claims, &self.key).unwrap()
    }
}

fn key_set(keys: &[&SigningKey]) -> JwkSet {
    let public = keys.iter().map(|key| {
        let mut jwk = Jwk::from_encoding_key(&key.key, Algorithm::ES256).unwrap();
        jwk.common.key_id = Some(key.id.into());
        jwk
    });
    JwkSet {
        keys: public.collect(),
    }
}

async fn serve(node: &Node, app: Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let node = node.clone();
    tokio::spawn(async move { node.serve(listener, app).await });
    url
}

/// Returns the client's output, or its error.
async fn deposit(url: &str, token: &str) -> Result<String, String> {
    let mut python = Command::new("python3");
    python.args(["client.py", url, "eu/ada", "5"]);
    let output = python
        .env("TOKEN", token)
        .env("no_proxy", "*")
        .output()
        .await
        .unwrap();
    if output.status.success() {
        Ok(String::from_utf8(output.stdout).unwrap())
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

#[tokio::test]
async fn tokens_are_verified_through_a_rotation() {
    let old = SigningKey::generate("old").await;
    let new = SigningKey::generate("new").await;
    let verifier = Verifier::new("issuer", "bank", key_set(&[&old]));
    // The issuer is unreachable at first.
    let (publish, published) = tokio::sync::watch::channel(None::<JwkSet>);
    let fetch = move || std::future::ready(published.borrow().clone().context("unreachable"));
    tokio::spawn(Arc::clone(&verifier).refresh(Duration::from_millis(10), fetch));
    let node = host("memory:").start().await.unwrap();
    let api = Api::new(node.system()).grain::<Account>();
    let url = serve(&node, protect(api, verifier)).await;

    let later = get_current_timestamp() + 3600;
    let claims = json!({ "iss": "issuer", "aud": "bank", "sub": "eu/ada", "exp": later });
    let with = |name: &str, value: Value| {
        let mut claims = claims.clone();
        claims[name] = value;
        old.sign(&claims)
    };
    for (token, status) in [
        (with("exp", json!(1)), 401),
        (with("nbf", json!(later)), 401),
        (with("iss", json!("other")), 401),
        (with("aud", json!("other")), 401),
        (with("aud", Value::Null), 401),
        (with("sub", json!("bob")), 403),
        (new.sign(&claims), 401),
        (SigningKey::generate("old").await.sign(&claims), 401),
    ] {
        let error = deposit(&url, &token).await.unwrap_err();
        assert!(error.contains(&format!("HTTP Error {status}")), "{error}");
    }

    let accepts = async |key: &SigningKey| deposit(&url, &key.sign(&claims)).await.is_ok();
    publish.send_replace(Some(key_set(&[&old, &new])));
    eventually(async || accepts(&new).await).await;
    assert!(accepts(&old).await);
    publish.send_replace(Some(key_set(&[&new])));
    eventually(async || !accepts(&old).await).await;
    assert!(accepts(&new).await);
}

#[tokio::test]
async fn python_call_runs_once_although_its_reply_is_lost() {
    static IS_FIRST: AtomicBool = AtomicBool::new(true);
    async fn lose_first(mut response: Response) -> Response {
        if IS_FIRST.swap(false, Ordering::SeqCst) {
            *response.status_mut() = StatusCode::GATEWAY_TIMEOUT;
        }
        response
    }
    let node = host("memory:").start().await.unwrap();
    let api = Api::new(node.system()).grain::<Account>().public();
    let url = serve(&node, api.layer(map_response(lose_first))).await;
    assert_eq!(deposit(&url, "none").await.unwrap(), "5\n");
    assert_eq!(balance(&node, "eu/ada").await, 5);
}
