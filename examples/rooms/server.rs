//! One node: the generated API, two hand-written routes and the page.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use akt::actor::{CallInfo, Caller, MessageContext};
use akt::http::{Api, Json, Problem};
use akt::{Defaults, Node};
use axum::extract::{Path, State};
use axum::http::request::Parts;
use axum::routing::{MethodRouter, get, post};

use crate::Error;
use crate::assistant::Answer;
use crate::grains::{Draft, Room, Wallet};

const LISTED_ROOMS: usize = 1000;
const MAX_KEY_BYTES: usize = 128;
const MAX_USER_BYTES: usize = 20;

pub async fn run(address: SocketAddr) -> Result<(), Error> {
    let node = Node::builder("rooms")
        .defaults(Defaults::V2)
        .grain::<Room>()
        .grain::<Wallet>();
    let node = node.task::<Answer>().start().await?;
    let api = Api::new(node.system())
        .grain::<Room>()
        .grain::<Wallet>()
        .broadcasts::<Room, Draft>()
        .websocket()
        .client()
        .explorer();
    let app = axum::Router::new()
        .route("/", file("html", include_str!("page/index.html")))
        .route("/app.js", file("javascript", include_str!("page/app.js")))
        .route("/style.css", file("css", include_str!("page/style.css")))
        .route("/rooms", get(list))
        .route("/rooms/{id}/ask", post(ask))
        .nest("/api", api.authorize(authenticate, policy))
        .with_state(node.clone());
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
    call.kind() == "Room" || call.caller().user() == Some(call.key())
}

/// Returns the rooms' keys by name, without activating the rooms.
async fn list(node: State<Node>) -> Result<Json<BTreeMap<String, String>>, Problem> {
    let page = node.index(Room::by_name()).all().page(LISTED_ROOMS).await?;
    let rooms = page.entries.into_iter().map(|room| (room.value, room.key));
    Ok(Json(rooms.collect()))
}

/// Charges a credit and starts the answer, or does neither.
async fn ask(
    node: State<Node>,
    Path(id): Path<String>,
    request: Parts,
    axum::Json(text): axum::Json<String>,
) -> Result<Json<()>, Problem> {
    let caller = authenticate(&request).ok_or_else(Problem::unauthenticated)?;
    let user = caller.user().unwrap_or_default();
    let key = request.headers.get("idempotency-key");
    let key = key.filter(|key| (1..=MAX_KEY_BYTES).contains(&key.len()));
    let key = key.ok_or_else(|| Problem::invalid("Idempotency-Key", "missing or too long"))?;
    // No header contains a newline, so the keys of two users cannot collide.
    let key = [user.as_bytes(), key.as_bytes()].join(&b'\n');
    let wallet = node.grain::<Wallet>(user.to_owned());
    let room = node.grain::<Room>(id);
    let charge_and_prompt = async {
        let transaction = node.transaction((wallet.charge(), room.prompt(text)));
        transaction.idempotency_key(key).await
    };
    let context = MessageContext::new().with_caller(caller);
    context.scope(charge_and_prompt).await?;
    Ok(Json(()))
}

fn file(subtype: &str, text: &'static str) -> MethodRouter<Node> {
    let headers = [("content-type", format!("text/{subtype}; charset=utf-8"))];
    get(move || async move { (headers, text) })
}
