//! Responses that a healthy server does not send, from a fake Kubernetes API server.

use std::net::{Ipv4Addr, SocketAddr};

use akt::integration::kubernetes::Kubernetes;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use crate::discovery::watch::{assert_fails, first};

/// The most addresses that a provider may report.
const DISCOVERY_ADDRESSES: usize = 4096;

/// Sends one response per connection, and then stops replying.
pub async fn serve(responses: Vec<String>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        for response in responses {
            let (mut socket, _) = listener.accept().await.unwrap();
            let mut lines = BufReader::new(&mut socket).lines();
            while !lines.next_line().await.unwrap().unwrap().is_empty() {}
            let _ = socket.write_all(response.as_bytes()).await;
        }
        std::future::pending::<()>().await;
    });
    address
}

async fn fake(responses: &[(u16, &str)]) -> Kubernetes {
    let responses = responses
        .iter()
        .map(|(status, body)| format!("HTTP/1.0 {status} \r\n\r\n{body}"));
    let url = format!("http://{}", serve(responses.collect()).await);
    Kubernetes::new("app").namespace("shop").api_server(url)
}

fn page(pods: usize, next: &str) -> String {
    let items = Vec::from_iter((0..pods as u32).map(|n| {
        let ip = Ipv4Addr::from(Ipv4Addr::LOCALHOST.to_bits() + n);
        json!({
            "metadata": { "name": ip },
            "spec": { "containers": [] },
            "status": { "phase": "Running", "podIPs": [{ "ip": ip }] },
        })
    }));
    json!({ "metadata": { "continue": next }, "items": items }).to_string()
}

#[tokio::test]
async fn malformed_response_is_not_an_empty_list() {
    for body in ["", "{}", "<html>"] {
        assert_fails!(fake(&[(200, body)]).await, Unavailable, "unexpected");
    }
}

#[tokio::test]
async fn failed_page_does_not_yield_a_partial_list() {
    let provider = fake(&[(200, &page(1, "a")), (200, &page(0, "b")), (410, "expired")]).await;
    assert_fails!(provider, Unavailable, "expired");
}

#[tokio::test]
async fn sizes_are_limited() {
    let full = fake(&[(200, &page(DISCOVERY_ADDRESSES, ""))]).await;
    assert_eq!(first(&full).await.unwrap().len(), DISCOVERY_ADDRESSES);
    let too_many = fake(&[(200, &page(DISCOVERY_ADDRESSES + 1, ""))]).await;
    assert_fails!(too_many, Config, "more than");
    let too_large = fake(&[(200, &" ".repeat(17 << 20))]).await;
    assert_fails!(too_large, Unavailable, "larger than");
}

#[tokio::test(start_paused = true)]
async fn silent_server_times_out() {
    assert_fails!(fake(&[]).await, Unavailable, "http://127.0.0.1");
}
