//! The baseline: a task per socket, which forwards a tokio broadcast channel.

use axum::Router;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::routing::get;
use axum::serve::ListenerExt;
use futures_util::SinkExt;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::broadcast::{Receiver, Sender};

use crate::server::TEXT;

/// A tuned server has a small read buffer, and writes all waiting messages at once.
pub fn start(listener: TcpListener, is_tuned: bool) -> Sender<Message> {
    let channel = Sender::<Message>::new(1024);
    let source = channel.clone();
    let accept = move |mut upgrade: WebSocketUpgrade| {
        if is_tuned {
            upgrade = upgrade.read_buffer_size(1024);
        }
        let messages = source.subscribe();
        std::future::ready(upgrade.on_upgrade(move |socket| forward(socket, messages, is_tuned)))
    };
    let app: Router = Router::new().route("/socket", get(accept));
    let listener = listener.tap_io(|stream| stream.set_nodelay(true).unwrap());
    tokio::spawn(axum::serve(listener, app).into_future());
    channel
}

/// Sends the same JSON as akt, serialized once.
pub fn publish(channel: &Sender<Message>, number: u32) {
    let item = json!({"type": "item", "id": 1, "value": {"number": number, "text": TEXT}});
    channel.send(Message::text(item.to_string())).unwrap();
}

async fn forward(mut socket: WebSocket, mut messages: Receiver<Message>, is_tuned: bool) {
    loop {
        let message = tokio::select! {
            biased;
            Ok(message) = messages.recv() => message,
            // A client sends nothing until it closes.
            _ = socket.recv() => return,
        };
        let sent = if is_tuned && !messages.is_empty() {
            socket.feed(message).await
        } else {
            socket.send(message).await
        };
        if sent.is_err() {
            return;
        }
    }
}
