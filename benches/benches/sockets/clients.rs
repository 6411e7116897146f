//! The sockets, each of which checks that it gets every item once and in order.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{SinkExt, StreamExt, stream};
use serde_json::json;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Message, Utf8Bytes};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use crate::SOCKETS;

/// Fits in a listener's backlog.
const CONCURRENT_CONNECTS: usize = 64;
const VIEWED_ROOMS: u32 = 500;

type Socket = WebSocketStream<TcpStream>;

/// What each socket subscribes to.
#[derive(Clone, Copy)]
pub enum Topic {
    /// The baseline needs no subscription.
    Implicit,
    /// The broadcasts of one room.
    Tokens,
    /// A view of one of many rooms.
    View,
}

pub struct Clients {
    readers: JoinSet<()>,
    deliveries: Arc<Semaphore>,
}

impl Clients {
    pub async fn connect(port: u16, topic: Topic) -> Self {
        let deliveries = Arc::new(Semaphore::new(0));
        let mut readers = JoinSet::new();
        let mut sockets = stream::iter(0..SOCKETS)
            .map(|user| open(port, user, topic))
            .buffer_unordered(CONCURRENT_CONNECTS);
        while let Some(socket) = sockets.next().await {
            readers.spawn(read(socket, Arc::clone(&deliveries)));
        }
        Self {
            readers,
            deliveries,
        }
    }

    /// Waits until the sockets together have received `count` more items.
    pub async fn wait_for(&self, count: u32) {
        let all = self.deliveries.acquire_many(count);
        let all = tokio::time::timeout(Duration::from_secs(20), all).await;
        all.expect("items are missing").unwrap().forget();
    }

    pub async fn close(mut self) {
        assert!(
            self.readers.try_join_next().is_none(),
            "a socket has failed"
        );
        self.readers.shutdown().await;
    }
}

async fn open(port: u16, user: u32, topic: Topic) -> Socket {
    let stream = TcpStream::connect(("127.0.0.1", port)).await;
    let stream = stream.expect("cannot connect; check `ulimit -n`");
    stream.set_nodelay(true).unwrap();
    // The default buffer would make the clients the bottleneck, because each read clears it.
    let config = WebSocketConfig::default().read_buffer_size(2048);
    let url = format!("ws://127.0.0.1:{port}/socket");
    let (mut socket, _) = client_async_with_config(url, stream, Some(config))
        .await
        .unwrap();
    match topic {
        Topic::Implicit => {}
        Topic::Tokens => subscribe(&mut socket, user, 0, "broadcasts/token").await,
        Topic::View => subscribe(&mut socket, user, user % VIEWED_ROOMS, "topic").await,
    }
    socket
}

async fn subscribe(socket: &mut Socket, user: u32, room: u32, method: &str) {
    let key = room.to_string();
    for request in [
        json!({"type": "hello", "authorization": user.to_string()}),
        json!({"type": "subscribe", "id": 1, "kind": "Room", "key": key, "method": method}),
    ] {
        socket
            .send(Message::text(request.to_string()))
            .await
            .unwrap();
    }
    for expected in [r#""ready""#, r#""subscribed""#] {
        let reply = next_text(socket).await;
        assert!(reply.contains(expected), "{reply}");
    }
}

async fn next_text(socket: &mut Socket) -> Utf8Bytes {
    loop {
        let message = socket.next().await.expect("the server closed a socket");
        if let Message::Text(text) = message.unwrap() {
            return text;
        }
    }
}

/// Avoids parsing the JSON, since the clients share their cores with the server.
fn number(item: &str) -> Option<u32> {
    let (_, value) = item.rsplit_once('{')?;
    let (digits, _) = value.strip_prefix(r#""number":"#)?.split_once(',')?;
    digits.parse().ok()
}

async fn read(mut socket: Socket, deliveries: Arc<Semaphore>) {
    for expected in 0..u32::MAX {
        let item = next_text(&mut socket).await;
        assert_eq!(number(&item), Some(expected), "{item}");
        deliveries.add_permits(1);
    }
}
