//! One node: the generated API, two hand-written routes and the page.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use akt::Node;
use akt::actor::{CallInfo, Caller};
use akt::http::{Api, IdempotencyKey, Json, Problem};
use akt::prelude::*;
use axum::extract::{Path, State};
use axum::http::request::Parts;
use axum::routing::{MethodRouter, get, post};

use crate::Error;
use crate::assistant::Answer;
use crate::grains::{Draft, Room, Wallet};

const LISTED_ROOMS: usize = 1000;
const MAX_USER_BYTES: usize = 20;

pub async fn run(address: SocketAddr) -> Result<(), Error> {
    let node = Node::builder("rooms").grain::<Room>().grain::<Wallet>();
    let node = node.task::<Answer>().start().await?;
    let api = Api::new(node.system())
        .grain::<Room>()
        .grain::<Wallet>()
        .broadcasts::<Room, Draft>()
        .public_route("/rooms", get(list))
        .route("/rooms/{id}/ask", post(ask))
        .websocket()
        .client()
        .explorer();
    let app = axum::Router::new()
        .route("/", file("html", include_str!("page/index.html")))
        .route("/app.js", file("javascript", include_str!("page/app.js")))
        .route("/style.css", file("css", include_str!("page/style.css")))
        .nest("/api", api.authorize(authenticate, policy));
    let listener = tokio::net::TcpListener::bind(address).await?;
    println!("listening on http://{}", listener.local_addr()?);
    node.serve(listener, app).await?;
    Ok(())
}

/// Takes the token as the user's name. A real service verifies a signed token here.
fn authenticate(request: &Parts) -> Option<Caller> {
    let header = request.headers.get("authorization")?.to_str().ok()?;
    let user = header.strip_prefix("Bearer ")?;
    let is_valid = (1..=MAX_USER_BYTES).contains(&user.len());
    is_valid.then(|| Caller::new(user))
}

/// A wallet is private. A room checks its own members.
fn policy(call: &CallInfo) -> bool {
    match call.kind() {
        "Wallet" => call.caller().user() == Some(call.key()),
        "Room" => true,
        _ => call.method() == "POST /rooms/{id}/ask",
    }
}

/// Returns the rooms' keys by name, without activating the rooms.
async fn list(system: State<ActorSystem>) -> Result<Json<BTreeMap<String, String>>, Problem> {
    let names = system.index(Room::by_name());
    let page = names.all().page(LISTED_ROOMS).await?;
    let rooms = page.entries.into_iter().map(|room| (room.value, room.key));
    Ok(Json(rooms.collect()))
}

/// Charges a credit and starts the answer, or does neither.
async fn ask(
    system: State<ActorSystem>,
    caller: Caller,
    Path(id): Path<String>,
    IdempotencyKey(key): IdempotencyKey,
    Json(text): Json<String>,
) -> Result<Json<()>, Problem> {
    let user = caller.user().ok_or_else(Problem::unauthenticated)?;
    let wallet = system.grain::<Wallet>(user.to_owned());
    let room = system.grain::<Room>(id);
    let transaction = system.transaction((wallet.charge(), room.prompt(text)));
    transaction.idempotency_key(key).await?;
    Ok(Json(()))
}

fn file(subtype: &str, text: &'static str) -> MethodRouter {
    let headers = [("content-type", format!("text/{subtype}; charset=utf-8"))];
    get(move || async move { (headers, text) })
}
