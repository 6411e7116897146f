//! The memory budget and the write timeout, in virtual time.

use std::io;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};

use super::budget::STALL_TIMEOUT;
use super::{Budget, SMALL_BYTES, STREAMS, Socket, Upload, WRITE_TIMEOUT, download};
use crate::base::time;

const MIB: usize = 1 << 20;

fn budget(bytes: usize) -> Arc<Budget> {
    let budget = Arc::<Budget>::default();
    budget.set_limit(bytes);
    budget
}

/// Returns the status.
async fn upload(budget: &Arc<Budget>, body: Body) -> u16 {
    let mut upload = Upload::default();
    let result = upload.read(budget, body, MIB).await;
    result.map(drop).into_response().status().as_u16()
}

fn reply(budget: &Arc<Budget>) -> Body {
    download::reply(budget, Response::new(vec![0_u8; MIB].into())).into_body()
}

#[tokio::test(start_paused = true)]
async fn paused_upload_is_dropped_for_a_waiting_one() {
    let budget = budget(2 * MIB);
    let large = || " ".repeat(2 * SMALL_BYTES);
    let paused = stream::iter([io::Result::Ok(large())]).chain(stream::pending());
    let bodies = [Body::from_stream(paused), large().into()];
    let start = time::now();
    let statuses = join_all(bodies.map(|body| upload(&budget, body))).await;
    assert_eq!(statuses, [408, 200]);
    assert_eq!(start.elapsed().as_secs(), STALL_TIMEOUT.as_secs());
}

#[tokio::test(start_paused = true)]
async fn excess_uploads_are_refused_but_small_requests_pass() {
    let budget = budget(2 * MIB);
    let _held = budget.reserve_upload(MIB).await.unwrap();
    assert_eq!(upload(&budget, " ".repeat(MIB).into()).await, 503);
    budget.admit().await.unwrap();
    assert_eq!(upload(&budget, "{}".into()).await, 200);
}

#[tokio::test(start_paused = true)]
async fn parsed_json_counts() {
    let objects = format!("[{}0]", r#"{"a":0},"#.repeat(50_000));
    let configured = budget(4 * MIB);
    assert_eq!(upload(&configured, objects.clone().into()).await, 413);
    assert_eq!(
        upload(&configured, format!("{objects:?}").into()).await,
        200
    );

    // The estimate is ten times the length, so only one of these bodies fits at a time.
    let larger = budget(8 * MIB);
    let mut first = Upload::default();
    first
        .read(&larger, objects.clone().into(), MIB)
        .await
        .unwrap();
    assert_eq!(upload(&larger, objects.clone().into()).await, 503);
    first.finish_parsing();
    assert_eq!(upload(&larger, objects.into()).await, 200);

    // By default, no estimate is too large.
    let default = Arc::<Budget>::default();
    assert!(default.reserve_parsed(100 * MIB).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn unread_reply_is_kept_until_the_write_timeout() {
    let budget = budget(8 * MIB);
    let slow = reply(&budget);
    let stalled = reply(&budget);
    time::sleep(WRITE_TIMEOUT / 2).await;
    assert_eq!(to_bytes(slow, MIB).await.unwrap().len(), MIB);
    time::sleep(WRITE_TIMEOUT).await;
    assert!(to_bytes(stalled, MIB).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn stalled_streams_are_dropped_until_the_rest_fit() {
    let budget = budget(4 * MIB);
    let sources = Arc::new(100_000_usize);
    let _readers = [(); 10].map(|()| {
        let size = Arc::clone(&sources);
        let events = stream::repeat_with(move || io::Result::Ok("x".repeat(*size)));
        let permit = STREAMS.try_acquire().unwrap();
        download::stream(Arc::clone(&budget), Body::from_stream(events), permit)
    });
    time::sleep(STALL_TIMEOUT / 2).await;
    assert_eq!(Arc::strong_count(&sources), 11);
    budget.admit().await.unwrap();
    assert!(Arc::strong_count(&sources) <= 4);
}

#[tokio::test(start_paused = true)]
async fn blocked_write_times_out() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).await;
    let mut socket = Socket::new(stream.unwrap(), None);
    let data = vec![0; MIB];
    let error = loop {
        if let Err(error) = socket.write_all(&data).await {
            break error;
        }
    };
    assert_eq!(error.kind(), io::ErrorKind::TimedOut);
}
