//! The memory budget, idle connections and the write timeout, in virtual time.

use std::io;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use futures_util::{FutureExt, StreamExt, stream};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};

use super::budget::STALL_TIMEOUT;
use super::connections::stream_limit;
use super::{
    Budget, OpenConnections, Query, SMALL_BYTES, STREAMS, Socket, Upload, WRITE_TIMEOUT, download,
    paged,
};
use crate::base::time;
use crate::http::operation::{Item, encode};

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

#[tokio::test(start_paused = true)]
async fn responses_do_not_count_as_uploads() {
    let budget = budget(8 * MIB);
    let _responses = [budget.charge(3 * MIB), budget.charge(2 * MIB)];
    assert_eq!(upload(&budget, " ".repeat(MIB / 8).into()).await, 200);
}

#[tokio::test(start_paused = true)]
async fn chunked_upload_counts_as_its_length_once_it_is_read() {
    let budget = budget(2 * MIB);
    let text = " ".repeat(2 * SMALL_BYTES);
    let chunked = Body::from_stream(stream::iter([io::Result::Ok(text.clone())]));
    let mut first = Upload::default();
    first.read(&budget, chunked, MIB).await.unwrap();
    assert_eq!(upload(&budget, text.into()).await, 200);
}

#[tokio::test(start_paused = true)]
async fn steady_but_slow_readers_are_dropped_for_a_request() {
    let budget = budget(2 * MIB);
    let readers = [(); 3].map(|()| {
        let chunks = reply(&budget).into_data_stream();
        chunks.all(|chunk| time::sleep(STALL_TIMEOUT / 2).map(move |()| chunk.is_ok()))
    });
    let request = async {
        time::sleep(STALL_TIMEOUT / 2).await;
        budget.admit().await.unwrap();
    };
    let (completed, ()) = tokio::join!(join_all(readers), request);
    assert!(completed.contains(&true) && completed.contains(&false));
}

#[test]
fn streams_hold_only_the_pages_that_fit() {
    for has_history in [true, false] {
        let budget = budget(4 * MIB);
        let pages = Arc::new("x".repeat(2 * SMALL_BYTES));
        let mut readers = [(); 5].map(|()| {
            let pages = Arc::downgrade(&pages);
            paged(Arc::clone(&budget), 0, move |query, after| {
                if query == Query::History && after == 0 && !has_history {
                    return stream::empty().boxed();
                }
                let page = pages.upgrade().unwrap();
                let events = stream::iter(after + 1..=3).map(move |number| {
                    let id = Some(number);
                    encode(&*page).map(|value| Item::Value { id, value })
                });
                match query {
                    Query::History => events.boxed(),
                    Query::Live => {
                        let idle = stream::once(tokio::task::yield_now());
                        let idle = idle.filter_map(|()| std::future::ready(None));
                        idle.chain(events).chain(stream::pending()).boxed()
                    }
                }
            })
        });
        let mut received = vec![Vec::new(); readers.len()];
        for round in 0..20 {
            for (reader, ids) in readers.iter_mut().zip(&mut received) {
                if let Some(Some(Ok(Item::Value { id, .. }))) = reader.next().now_or_never() {
                    ids.push(id.unwrap());
                }
            }
            if round == 1 {
                assert_eq!(Arc::strong_count(&pages) - 1, 2);
            }
        }
        assert_eq!(received, [[1, 2, 3]; 5]);
        assert!(budget.try_reserve_page().is_some(), "idle streams count");
    }
}

#[test]
fn streams_leave_connections_for_calls() {
    assert_eq!(stream_limit(768), 672);
    assert_eq!(stream_limit(64_512), 14_336);
}

#[tokio::test(start_paused = true)]
async fn oldest_idle_connection_is_evicted() {
    let mut open = OpenConnections::default();
    let streaming = open.add();
    let reused = open.add();
    let unused = open.add();
    let _body = streaming.begin_request().attach(Body::empty());
    assert!(!open.evict_oldest_idle());
    time::sleep(WRITE_TIMEOUT).await;
    drop(reused.begin_request());
    time::sleep(WRITE_TIMEOUT).await;
    for activity in [unused, reused] {
        assert!(open.evict_oldest_idle());
        assert!(activity.evicted().now_or_never().is_some());
    }
    assert!(!open.evict_oldest_idle());
}
