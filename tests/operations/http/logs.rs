//! What a node logs when it serves HTTP and its members change.

use akt_tests::support::Warnings;
use axum::Router;
use tokio::net::TcpListener;

use crate::http::fixtures::{bare, member};

#[tokio::test]
async fn url_and_membership_are_logged_as_sentences() {
    let log = Warnings::capture_from(tracing::Level::INFO);
    let first = member(bare(), None).start().await.unwrap();
    let second = member(bare(), Some(&first)).start().await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let stop = async {
        second.shutdown().await;
        first.shutdown().await;
    };
    let (served, ()) = tokio::join!(first.serve(listener, Router::new()), stop);
    served.unwrap();

    let text = log.take();
    for expected in [url.as_str(), " is up", " has left the cluster"] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!text.contains("Member {"), "{text}");
}
