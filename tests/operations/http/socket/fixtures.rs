//! A grain with every kind of subscription, a server without a network, and a client.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use akt::Node;
use akt::actor::CallInfo;
use akt::grain::GrainKind;
use akt::grain::live::Broadcast;
use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::soon;
use axum::Router;
use axum::serve::Listener;
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, client_async};

use crate::http::fixtures::{Shared, api, authenticate, host};

#[message]
pub struct Shout(pub String);

impl Broadcast for Shout {
    const NAME: &'static str = "shout";
}

/// Its hook refuses the user whom the last note names.
#[grain(key = String, name = "Board", durable(events = String))]
#[derive(Default)]
pub struct Board {
    last: String,
}

#[handlers]
impl Board {
    #[handler(http)]
    pub fn note(&self, text: String, ctx: &mut Ctx<Self>) {
        // A note may be too large to broadcast.
        ctx.broadcast(&Shout(text.clone())).ok();
        ctx.emit(text);
    }

    #[handler(http(watch))]
    pub fn latest(&self, ctx: &Ctx<Self>) -> Result<String, String> {
        ctx.extension::<Shared>()
            .unwrap()
            .produced
            .fetch_add(1, Ordering::SeqCst);
        if self.last.is_empty() {
            return Err("empty".to_owned());
        }
        Ok(self.last.clone())
    }

    /// Reads the last note as JSON.
    #[handler(http(watch))]
    pub fn document(&self) -> Value {
        serde_json::from_str(&self.last).unwrap_or_default()
    }

    #[handler(http(watch))]
    pub fn greeting(&self, word: String, ctx: &Ctx<Self>) -> String {
        format!("{word} {}", ctx.caller().user().unwrap_or("-"))
    }

    /// Returns a stream that stays open without values.
    #[handler(http)]
    pub fn silence(&self) -> Streaming<String> {
        let (sender, stream) = Streaming::<String>::channel(1);
        tokio::spawn(async move {
            std::future::pending::<()>().await;
            sender.finish();
        });
        stream
    }

    /// Returns a stream that yields a value when the gate opens.
    #[handler(http)]
    pub fn gated(&self, ctx: &Ctx<Self>) -> Streaming<bool> {
        let shared = ctx.extension::<Shared>().unwrap();
        let (sender, stream) = Streaming::<bool>::channel(1);
        tokio::spawn(async move {
            let is_open = shared.gate.acquire().await.is_ok();
            sender.try_send(is_open).ok();
        });
        stream
    }

    /// Keeps the grain busy until the gate opens twice.
    #[handler(transient)]
    pub async fn stall(&mut self, ctx: &Ctx<Self>) -> bool {
        let shared = ctx.extension::<Shared>().unwrap();
        shared.gate.acquire_many(2).await.is_ok()
    }

    #[handler]
    pub fn audience(&self, ctx: &Ctx<Self>) -> u64 {
        ctx.viewers().len() as u64
    }

    #[on(event)]
    fn apply(&mut self, text: String) {
        self.last = text;
    }

    #[on(call)]
    fn check(&self, call: &CallInfo) -> bool {
        call.caller().user() != Some(self.last.as_str())
    }
}

#[grain(key = String, name = "Worker")]
#[derive(Default)]
pub struct Worker {
    token: u32,
}

#[handlers]
impl Worker {
    #[handler(http)]
    pub fn tokens(&self) -> Streaming<u32> {
        let (sender, stream) = Streaming::channel(1);
        sender.try_send(self.token).unwrap();
        sender.finish();
        stream
    }
}

struct Connections(mpsc::UnboundedReceiver<DuplexStream>);

impl Listener for Connections {
    type Io = DuplexStream;
    type Addr = ();

    async fn accept(&mut self) -> (DuplexStream, ()) {
        match self.0.recv().await {
            Some(connection) => (connection, ()),
            None => std::future::pending().await,
        }
    }

    fn local_addr(&self) -> io::Result<()> {
        Ok(())
    }
}

pub struct Site {
    pub node: Node,
    connections: mpsc::UnboundedSender<DuplexStream>,
}

impl Site {
    pub async fn start() -> Self {
        Self::with(|api| api.authorize(authenticate, |call| call.key() != "secret")).await
    }

    pub async fn with(finish: impl FnOnce(Api) -> Router) -> Self {
        let node = host()
            .grain::<Board>()
            .grain_kind(GrainKind::<Worker>::default().stateless(1))
            .start()
            .await
            .unwrap();
        let api = api(node.system())
            .grain::<Board>()
            .events::<Board>()
            .grain::<Worker>();
        // Only `akt::http::serve` can pass a socket's messages through middleware.
        let api = api.websocket().socket_middleware(false);
        let app = finish(api.broadcasts::<Board, Shout>());
        let (connections, accepted) = mpsc::unbounded_channel();
        tokio::spawn(axum::serve(Connections(accepted), app).into_future());
        Self { node, connections }
    }

    pub fn shared(&self) -> Arc<Shared> {
        self.node.system().extension().unwrap()
    }

    pub async fn note(&self, text: &str) {
        let board = self.node.grain::<Board>("a".to_owned());
        board.note(text.to_owned()).await.unwrap();
    }

    pub async fn audience(&self) -> u64 {
        let board = self.node.grain::<Board>("a".to_owned());
        board.audience().await.unwrap()
    }

    /// Returns the status if the handshake is refused.
    pub async fn upgrade(&self, headers: &[(&'static str, &str)]) -> Result<Page, u16> {
        let mut request = "ws://site.test/socket".into_client_request().unwrap();
        for &(name, value) in headers {
            request.headers_mut().insert(name, value.parse().unwrap());
        }
        let (client, server) = tokio::io::duplex(8 << 10);
        self.connections.send(server).unwrap();
        match client_async(request, client).await {
            Ok((socket, _)) => Ok(Page(socket)),
            Err(Error::Http(response)) => Err(response.status().as_u16()),
            Err(error) => panic!("{error}"),
        }
    }

    /// Requests server-sent events, and returns the connection once the stream is open.
    pub async fn event_source(&self, path: &str, user: &str) -> DuplexStream {
        let (mut client, server) = tokio::io::duplex(8 << 10);
        self.connections.send(server).unwrap();
        let request = format!("GET {path} HTTP/1.0\r\nAuthorization: Bearer {user}\r\n\r\n");
        client.write_all(request.as_bytes()).await.unwrap();
        let mut status = [0; 12];
        soon(client.read_exact(&mut status)).await.unwrap();
        assert_eq!(&status, b"HTTP/1.0 200");
        client
    }

    pub async fn open(&self, user: &str) -> Page {
        let mut page = self.upgrade(&[]).await.unwrap();
        assert_eq!(page.ask(hello(user)).await, json!({ "type": "ready" }));
        page
    }
}

pub struct Page(pub WebSocketStream<DuplexStream>);

impl Page {
    /// Opens `/api/socket` of a real server, with a session cookie.
    pub async fn connect(address: std::net::SocketAddr, user: &str) -> Self {
        let (client, mut near) = tokio::io::duplex(8 << 10);
        let mut far = tokio::net::TcpStream::connect(address).await.unwrap();
        tokio::spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
        let mut request = "ws://site.test/api/socket".into_client_request().unwrap();
        request
            .headers_mut()
            .insert("cookie", user.parse().unwrap());
        let mut page = Self(client_async(request, client).await.unwrap().0);
        assert_eq!(page.ask(hello(user)).await["type"], "ready");
        page
    }

    pub async fn send(&mut self, message: impl ToString) {
        soon(self.0.send(Message::text(message.to_string())))
            .await
            .unwrap();
    }

    /// Returns the next message, or `{"close": code}`.
    pub async fn receive(&mut self) -> Value {
        soon(self.read()).await
    }

    async fn read(&mut self) -> Value {
        loop {
            match self.0.next().await.unwrap().unwrap() {
                Message::Text(text) => return serde_json::from_str(text.as_str()).unwrap(),
                Message::Close(frame) => return json!({ "close": u16::from(frame.unwrap().code) }),
                _ => {}
            }
        }
    }

    pub async fn ask(&mut self, message: impl ToString) -> Value {
        self.send(message).await;
        self.receive().await
    }

    pub async fn follow(&mut self, message: Value) {
        let expected = json!({ "type": "subscribed", "id": message["id"] });
        assert_eq!(self.ask(message).await, expected);
    }

    /// Replies to pings for a while, and checks that nothing else arrives.
    pub async fn idle(&mut self, seconds: u64) {
        let received = tokio::time::timeout(Duration::from_secs(seconds), self.read()).await;
        assert_eq!(received.ok(), None);
    }
}

pub fn hello(user: &str) -> Value {
    json!({ "type": "hello", "authorization": format!("Bearer {user}") })
}

/// `route` is the kind, the key and the method, separated by spaces.
pub fn call(id: u32, route: &str, input: Value) -> Value {
    let parts: Vec<&str> = route.split(' ').collect();
    json!({ "type": "call", "id": id, "kind": parts[0], "key": parts[1], "method": parts[2], "input": input })
}

pub fn subscribe(id: u32, route: &str, input: Value) -> Value {
    with(call(id, route, input), "type", "subscribe")
}

pub fn with(mut message: Value, field: &str, text: &str) -> Value {
    message[field] = text.into();
    message
}

#[track_caller]
pub fn assert_error(message: &Value, kind: &str) {
    assert_eq!(message["type"], "error", "{message}");
    assert_eq!(message["problem"]["type"], format!("urn:akt:{kind}"));
}
