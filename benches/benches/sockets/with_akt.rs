//! A node whose sockets each have their own user, checked by a policy and a call hook.

#[allow(dead_code, unreachable_pub, reason = "the tests use the rest")]
#[path = "../../../tests/src/wrapper.rs"]
mod wrapper;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use akt::Node;
use akt::actor::{CallInfo, Caller};
use akt::grain::live::Broadcast;
use akt::http::Api;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use axum::Router;
use axum::http::request::Parts;
use tokio::net::TcpListener;

use self::wrapper::{Observer, Wrapper};
use crate::server::TEXT;

#[message]
#[derive(Debug)]
pub struct Token {
    number: u32,
    text: String,
}

impl Broadcast for Token {
    const NAME: &'static str = "token";
}

#[grain(key = u32, name = "Room", durable, idle = "1s")]
#[derive(Default)]
pub struct Room {
    topic: String,
}

#[handlers]
impl Room {
    #[handler]
    pub fn publish(&self, number: u32, ctx: &Ctx<Self>) {
        let text = TEXT.to_owned();
        ctx.broadcast(&Token { number, text }).unwrap();
    }

    #[handler(http(watch))]
    pub fn topic(&self) -> Token {
        let text = self.topic.clone();
        Token { number: 0, text }
    }

    #[on(call)]
    fn check(&self, call: &CallInfo) -> bool {
        call.caller().is_internal() || policy(call)
    }
}

fn authenticate(request: &Parts) -> Option<Caller> {
    let user = request.headers.get("authorization")?.to_str().ok()?;
    Some(Caller::new(user))
}

fn policy(call: &CallInfo) -> bool {
    call.caller().user().is_some()
}

pub async fn start(listener: TcpListener) -> RoomRef {
    let node = Node::builder("bench")
        .read_env(false)
        .handle_signals(false)
        .store(counting_store())
        .grain::<Room>();
    let node = node.start().await.unwrap();
    let room = node.grain::<Room>(0);
    akt::actor::as_service(room.topic()).await.unwrap();
    let app: Router = Api::new(node.system())
        .grain::<Room>()
        .broadcasts::<Room, Token>()
        .websocket()
        .authorize(authenticate, policy);
    tokio::spawn(async move {
        node.serve(listener, app).await.unwrap();
    });
    room
}

static STORE_OPERATIONS: AtomicU64 = AtomicU64::new(0);

pub fn store_operations() -> u64 {
    STORE_OPERATIONS.load(Ordering::Relaxed)
}

fn counting_store() -> Wrapper {
    let count = |_| {
        STORE_OPERATIONS.fetch_add(1, Ordering::Relaxed);
    };
    Wrapper::new(Arc::new(MemoryStore::new()), Observer(count))
}
