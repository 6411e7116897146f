//! Runs one node of the service. The `AKT_*` variables choose its store and its cluster.
#![allow(clippy::disallowed_methods, unreachable_pub, reason = "an example")]

mod access;
mod checkout;
mod crypto;
mod deletion;
mod order;
mod payment;
mod reports;
mod show;
mod user;

use std::env;
use std::error::Error;

use akt::Node;
use akt::http::Api;
use akt::node::NodeBuilder;
use axum::Router;
use axum::response::Html;
use axum::routing::get;
use tokio::net::TcpListener;

use crate::order::Order;
use crate::payment::RequestPayment;
use crate::show::Show;
use crate::user::User;

/// Registers the service's grains, sagas and tasks.
fn builder() -> NodeBuilder {
    Node::builder("service")
        .grain::<Show>()
        .grain::<User>()
        .grain::<Order>()
        .task::<RequestPayment>()
        .projection(reports::sales_projection())
}

fn secret(name: &str) -> Result<String, String> {
    match env::var(name) {
        Ok(value) if !value.is_empty() => Ok(value),
        _ => Err(format!("set {name} to a secret")),
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    // Shows `info` and above, unless `RUST_LOG` is set.
    tracing_subscriber::fmt::init();

    let address = env::var("HTTP_LISTEN").unwrap_or_else(|_| "127.0.0.1:3000".to_owned());
    let staff_token = secret("STAFF_TOKEN")?;
    let webhook_secret = secret("WEBHOOK_SECRET")?;
    let node = builder().start().await?;
    let api = Api::new(node.system()).grain::<Show>().grain::<Order>();
    let api = user::routes(api);
    let api = checkout::routes(api);
    let api = payment::routes(api, webhook_secret);
    let api = reports::routes(api, node.clone());
    let api = deletion::routes(api, node.clone());
    let api = access::protect(api.websocket().client(), node.clone(), staff_token);
    let app = Router::new()
        .route("/", get(Html(include_str!("index.html"))))
        .nest("/api", api);

    let listener = TcpListener::bind(address).await?;
    // On SIGTERM or Ctrl-C, this finishes the requests in progress and hands off the node's grains.
    node.serve(listener, app).await?;
    Ok(())
}

/// Fails when the calls or the stored types of a registered kind change, so that the change gets a review.
#[tokio::test]
async fn schema_is_unchanged() {
    let lock = builder().schema_lock().await.unwrap();
    lock.check("tickets/contracts.txt").unwrap();
}
