//! The features as JSON requests, over an HTTP/1.1 connection or a WebSocket that stays open.

use std::net::SocketAddr;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

use super::Feature;
use super::input::{Input, Item};

type Http = BufReader<TcpStream>;
type Socket = WebSocketStream<TcpStream>;

pub enum Transport {
    Http(Http),
    Socket(Box<Socket>),
}

#[derive(Default)]
struct Request {
    /// The kind, key and method of a generated route, or the segments of a hand-written one.
    path: Vec<String>,
    /// Over HTTP, a request without an input is a `GET`.
    input: Option<Value>,
    idempotency_key: Option<String>,
    is_stream: bool,
}

impl Request {
    fn new(path: &[&str], input: Option<Value>) -> Self {
        Self {
            path: path.iter().map(|&segment| segment.to_owned()).collect(),
            input,
            ..Self::default()
        }
    }
}

pub(super) async fn call(transport: &mut Transport, feature: Feature, input: Input) -> Vec<Item> {
    let key = input.shelf.to_string();
    let key = key.as_str();
    let items = || -> Value { input.items.iter().map(encode).collect() };
    let whole_input = || Some(json!({"shelf": input.shelf, "items": items()}));
    let shelf = |method: &str, input: Option<Value>| Request::new(&["Shelf", key, method], input);
    let write = || shelf("set_items", Some(json!({"items": items()})));

    let request = match feature {
        Feature::Write => write(),
        Feature::KeyedWrite => Request {
            idempotency_key: Some(key.to_owned()),
            ..write()
        },
        Feature::ListReply => shelf("list_items", None),
        Feature::CollectionPage => shelf("log_page", Some(json!({"limit": input.items.len()}))),
        Feature::StreamedReply => Request {
            is_stream: true,
            ..shelf("stream_items", None)
        },
        Feature::Saga => {
            let start = Request::new(&["Restock", key, "start"], whole_input());
            assert_eq!(transport.send(start).await, Value::Bool(true));
            Request::new(&["Restock", key, "result"], None)
        }
        Feature::Transaction => Request::new(&["products"], whole_input()),
        Feature::IndexQuery => Request::new(&["products", key], None),
    };
    let reply = transport.send(request).await;
    reply.as_array().into_iter().flatten().map(decode).collect()
}

fn encode(item: &Item) -> Value {
    json!({"id": item.id, "name": item.name})
}

pub fn decode(item: &Value) -> Item {
    Item {
        id: item["id"].as_u64().unwrap() as u32,
        name: item["name"].as_str().unwrap().to_owned(),
    }
}

pub fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

impl Transport {
    pub async fn http(server: SocketAddr) -> Self {
        Self::Http(BufReader::new(connect(server).await))
    }

    pub async fn socket(server: SocketAddr) -> Self {
        let url = format!("ws://{server}/socket");
        let (mut socket, _) = client_async(url, connect(server).await).await.unwrap();
        let hello = Message::text(json!({"type": "hello"}).to_string());
        socket.send(hello).await.unwrap();
        assert_eq!(next_message(&mut socket).await["type"], "ready");
        Self::Socket(Box::new(socket))
    }

    /// Returns the reply, or the values of a stream as an array.
    async fn send(&mut self, request: Request) -> Value {
        match self {
            Self::Http(http) => over_http(http, request).await,
            Self::Socket(socket) => over_socket(socket, request).await,
        }
    }
}

async fn connect(server: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(server).await.unwrap();
    stream.set_nodelay(true).unwrap();
    stream
}

async fn over_http(http: &mut Http, request: Request) -> Value {
    let (verb, body) = match request.input {
        Some(input) => ("POST", input.to_string()),
        None => ("GET", String::new()),
    };
    let mut lines = vec![
        format!("{verb} /{} HTTP/1.1", request.path.join("/")),
        "Host: localhost".to_owned(),
        "Content-Type: application/json".to_owned(),
        format!("Content-Length: {}", body.len()),
    ];
    lines.extend(
        request
            .idempotency_key
            .map(|key| format!("Idempotency-Key: {key}")),
    );
    lines.extend([String::new(), body]);
    http.write_all(lines.join("\r\n").as_bytes()).await.unwrap();

    let body = read_response(http).await;
    if request.is_stream {
        let (values, _) = body.split_once("event: end").unwrap();
        let data = values
            .lines()
            .filter_map(|line| line.strip_prefix("data: "));
        data.map(parse).collect()
    } else if body.is_empty() {
        Value::Null
    } else {
        parse(&body)
    }
}

/// Returns the body of a successful response.
async fn read_response(http: &mut Http) -> String {
    let mut head = String::new();
    while http.read_line(&mut head).await.unwrap() > 2 {}
    let head = head.to_lowercase();

    let mut body = Vec::new();
    if head.contains("transfer-encoding: chunked") {
        loop {
            let mut line = String::new();
            http.read_line(&mut line).await.unwrap();
            let length = usize::from_str_radix(line.trim_end(), 16).unwrap();
            read_more(http, &mut body, length).await;
            http.read_line(&mut line).await.unwrap();
            if length == 0 {
                break;
            }
        }
    } else if let Some(length) = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "))
    {
        read_more(http, &mut body, length.parse().unwrap()).await;
    }
    let body = String::from_utf8(body).unwrap();
    assert!(head.starts_with("http/1.1 2"), "{head}{body}");
    body
}

async fn read_more(http: &mut Http, body: &mut Vec<u8>, length: usize) {
    let start = body.len();
    body.resize(start + length, 0);
    http.read_exact(&mut body[start..]).await.unwrap();
}

async fn over_socket(socket: &mut Socket, request: Request) -> Value {
    let action = if request.is_stream {
        "subscribe"
    } else {
        "call"
    };
    let path = request.path;
    // Only one request is open at a time, so all can have the same ID.
    let mut message =
        json!({"type": action, "id": 1, "kind": path[0], "key": path[1], "method": path[2]});
    if let Some(input) = request.input {
        message["input"] = input;
    }
    if let Some(key) = request.idempotency_key {
        message["idempotency_key"] = Value::String(key);
    }
    socket
        .send(Message::text(message.to_string()))
        .await
        .unwrap();

    let mut values = Vec::new();
    loop {
        let mut reply = next_message(socket).await;
        match reply["type"].as_str() {
            Some("result") => return reply["value"].take(),
            Some("item") => values.push(reply["value"].take()),
            Some("end") => return Value::Array(values),
            other => assert_eq!(other, Some("subscribed"), "{reply}"),
        }
    }
}

async fn next_message(socket: &mut Socket) -> Value {
    loop {
        if let Message::Text(text) = socket.next().await.unwrap().unwrap() {
            return parse(text.as_str());
        }
    }
}
