//! Repeated requests to hand-written routes, whose calls take effect once or are refused.

use akt::actor::AskFault;
use akt::http::{Api, Json, Problem};
use akt::prelude::*;
use akt_tests::support::Wait;
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::routing::post;
use futures_util::future::join_all;
use serde_json::json;

use crate::admin::http::{Response, eventually};
use crate::http::client::problem;
use crate::http::fixtures::{Server, bare, member, runtime};

#[protocol(remote)]
pub trait Sink {
    fn add(&self, item: u32);
}

#[grain(key = String, name = "Basket", durable, states(Open, Sealed))]
#[derive(Default)]
pub struct Basket {
    items: Vec<u32>,
}

#[handlers(Sink)]
impl Basket {
    #[handler]
    pub fn add(&mut self, item: u32) {
        self.items.push(item);
    }

    #[handler(local)]
    pub fn add_locally(&mut self, item: u32) {
        self.items.push(item);
    }

    #[handler(in = Open, otherwise = reject)]
    pub fn seal(&mut self, ctx: &mut Ctx<Self>) {
        self.items.push(9);
        ctx.become_(BasketState::Sealed);
    }

    /// Only reads its own state.
    #[handler]
    pub async fn pass_on(&self, to: String, ctx: &Ctx<Self>) -> Result<(), AskFault> {
        ctx.grain::<Self>(to).add(1).await
    }

    #[handler]
    pub fn items(&self) -> Vec<u32> {
        self.items.clone()
    }
}

/// A grain that is not durable, and is not on the server's node.
#[grain(key = u32, name = "Clerk")]
#[derive(Default)]
pub struct Clerk {
    count: u32,
}

#[handlers(Sink)]
impl Clerk {
    #[handler]
    pub fn add(&mut self, item: u32) {
        self.count += item;
    }

    #[handler]
    pub async fn fill(&mut self, basket: String, ctx: &Ctx<Self>) -> Result<(), AskFault> {
        let basket = ctx.grain::<Basket>(basket);
        basket.add(1).await?;
        basket.add(1).await
    }

    /// A reference that has been serialized has only its protocol.
    #[handler]
    pub fn sinks(&self, basket: String, ctx: &Ctx<Self>) -> (SinkRef, SinkRef) {
        let clerk = ctx.grain::<Self>(2);
        (ctx.grain::<Basket>(basket).narrow(), clerk.narrow())
    }
}

#[actor]
struct Porter;

#[handlers]
impl Porter {
    #[handler]
    async fn fill(&mut self, basket: BasketRef) -> Result<(), AskFault> {
        basket.add(1).await?;
        basket.add(1).await
    }

    #[handler]
    async fn seal_twice(&mut self, basket: BasketRef) {
        let _ = basket.seal().await;
        let _ = basket.seal().await;
    }
}

/// Adds the items of the header `Items`, which stands for whatever differs between attempts. Item 0 is an outage.
async fn add(
    State(system): State<ActorSystem>,
    Path((way, name)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<Json<()>, Problem> {
    let basket = system.grain::<Basket>(name.clone());
    let items = headers["items"].as_bytes().iter();
    let items: Vec<_> = items.map(|digit| u32::from(digit - b'0')).collect();
    let clerk = system.grain::<Clerk>(1);
    match way.as_str() {
        "in-turn" => {
            for item in items.iter().take_while(|item| **item != 0) {
                basket.add(*item).await?;
            }
        }
        "at-once" => {
            let asks = items.iter().take_while(|item| **item != 0);
            let replies = join_all(asks.map(|item| basket.add(*item).into_future())).await;
            replies.into_iter().collect::<Result<(), _>>()?;
        }
        "tell" => basket.add(1).tell().unwrap(),
        "transaction" => drop(system.transaction(vec![basket.add(1)]).await?),
        "read" => drop(basket.items().await?),
        "local" => basket.add_locally(1).await?,
        "reader" => {
            let reader = system.grain::<Basket>("go-between".into());
            reader.pass_on(name).await?;
        }
        "actor" => system.spawn(Porter).await.unwrap().fill(basket).await?,
        "seal" => {
            let porter = system.spawn(Porter).await.unwrap();
            porter.seal_twice(basket).await?;
        }
        "grain" => clerk.fill(name).await?,
        _ => {
            let (durable, other) = clerk.sinks(name).await?;
            durable.add(1).await?;
            other.add(1).await?;
        }
    }
    if items.contains(&0) {
        return Err(Problem::unavailable());
    }
    Ok(Json(()))
}

fn send(server: &Server, path: &str, items: &str, key: Option<&str>) -> Response {
    let items = format!("Items: {items}");
    let key = key.map(|key| format!("Idempotency-Key: {key}"));
    let headers = Vec::from_iter([Some(&*items), key.as_deref()].into_iter().flatten());
    server.post_with(&format!("/add/{path}"), &headers, json!({}))
}

fn items(server: &Server, name: &str) -> Vec<u32> {
    let basket = server.system.grain::<Basket>(name.into());
    server.runtime.wait(async { basket.items().await }).unwrap()
}

fn start() -> (Server, akt::Node) {
    let runtime = runtime();
    let node = member(bare().grain::<Basket>(), None);
    let node = runtime.wait(node.start()).unwrap();
    let api = Api::new(node.system()).route("/add/{way}/{name}", post(add));
    (
        Server::start(&runtime, node.system(), 0, api.public()),
        node,
    )
}

#[test]
fn retry_with_other_calls_is_refused() {
    let (server, _node) = start();
    let cases: [(&str, &str, u16, &[u32]); 7] = [
        ("120", "123", 204, &[1, 2, 3]),
        ("110", "111", 204, &[1, 1, 1]),
        // A single call may have a time in its arguments.
        ("1", "2", 204, &[1]),
        ("10", "21", 409, &[1]),
        ("12", "21", 409, &[1, 2]),
        ("120", "132", 409, &[1, 2]),
        ("120", "3412", 409, &[1, 2]),
    ];
    for way in ["in-turn", "at-once"] {
        for (first, retry, status, expected) in cases {
            let name = format!("{way}-{first}-{retry}");
            let path = format!("{way}/{name}");
            send(&server, &path, first, Some("akt-retry-1"));
            let response = send(&server, &path, retry, Some("akt-retry-1"));
            assert_eq!(response.status, status, "{name}");
            assert_eq!(items(&server, &name), expected, "{name}");

            let other = send(&server, &path, retry, Some("akt-retry-2"));
            assert_eq!(other.status, 204, "{name}");
            assert_eq!(items(&server, &name).len(), expected.len() + retry.len());
        }
    }
}

#[test]
fn retry_doubles_no_effect_however_the_route_reaches_the_grain() {
    let (server, node) = start();
    let other = member(bare().grain::<Clerk>(), Some(&node));
    let _other = server.runtime.wait(other.start()).unwrap();
    eventually(
        || send(&server, "untyped/ready", "1", None),
        |response| response.status == 204,
    );

    for (way, calls) in [("untyped", 1), ("actor", 2), ("grain", 2), ("reader", 1)] {
        let post = |key| send(&server, &format!("{way}/{way}"), "1", key).status;
        assert_eq!(post(Some("1")), 204, "{way}");
        // The client does not retry after any of these.
        let repeat = post(Some("1"));
        assert!(repeat <= 500, "{way}: {repeat}");
        assert_eq!(repeat == 204, way == "untyped", "{way}");
        assert_eq!(items(&server, way).len(), calls, "{way}");

        for key in [Some("2"), None, None] {
            assert_eq!(post(key), 204, "{way}");
        }
        assert_eq!(items(&server, way).len(), 4 * calls, "{way}");
    }

    problem(&send(&server, "local/a", "1", Some("1")), 500, "internal");
    assert_eq!(send(&server, "local/a", "1", None).status, 204);
    assert_eq!(items(&server, "a"), [1]);
}

#[test]
fn relayed_calls_obey_the_state_of_their_grain() {
    let (server, _node) = start();
    assert_eq!(send(&server, "seal/a", "1", Some("1")).status, 204);
    assert_eq!(items(&server, "a"), [9]);
}

#[test]
fn failure_after_a_write_does_not_claim_to_have_had_no_effect() {
    let (server, _node) = start();
    for key in [None, Some("1")] {
        for way in ["in-turn", "tell", "transaction", "actor"] {
            let response = send(&server, &format!("{way}/{way}"), "10", key);
            problem(&response, 504, "outcome-unknown");
        }
        problem(&send(&server, "read/a", "0", key), 503, "not-delivered");
        // The only call is not delivered, because no node hosts its grain.
        problem(&send(&server, "grain/a", "1", key), 503, "not-delivered");
    }
}
