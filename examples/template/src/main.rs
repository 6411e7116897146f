//! Runs one node of the service. The `AKT_*` variables choose its store and its cluster.

mod stock;

use std::env;
use std::error::Error;

use akt::Node;
use akt::http::Api;
use akt::node::NodeBuilder;
use axum::Router;
use axum::response::Html;
use axum::routing::get;
use tokio::net::TcpListener;

use crate::stock::Stock;

/// Registers the service's grains, sagas and tasks.
fn builder() -> NodeBuilder {
    Node::builder("service").grain::<Stock>()
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    // Shows `info` and above, unless `RUST_LOG` is set.
    tracing_subscriber::fmt::init();

    let address = env::var("HTTP_LISTEN").unwrap_or_else(|_| "127.0.0.1:3000".to_owned());
    let node = builder().start().await?;
    let api = Api::new(node.system()).grain::<Stock>();
    // `public` lets anyone call the API. Replace it with `authorize` before you listen beyond loopback.
    let api = api.websocket().client().public();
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
    lock.check("contracts.txt").unwrap();
}
