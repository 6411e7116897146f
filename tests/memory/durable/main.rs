//! A durable grain and a keyed route, for the sanitizers.
//!
//! Only a durable actor has a session after its cell, and only a keyed route has references with a tagged pointer.
//! This binary reaches both with few features of akt and without sockets, so `.ci/sanitize` can build and run it.

use akt::Node;
use akt::actor::AnyRef;
use akt::http::{Api, Json, Problem};
use akt::persistence::{Fault, MemoryStore};
use akt::prelude::*;
use akt_tests::support::{Wait, quiet_planned_panics, soon, task, threads};
use axum::ServiceExt;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{Request, StatusCode};
use axum::routing::post;
use futures_util::future::join_all;

const BASKETS: u32 = 8;
const ROUNDS: usize = 10;

/// Its state is on the heap, so that a missed or a second drop is reported.
#[grain(key = u32, name = "Basket", durable)]
#[derive(Default)]
struct Basket(Vec<String>);

#[handlers]
impl Basket {
    #[handler]
    pub fn add(&mut self, item: String) {
        self.0.push(item);
    }

    /// Parks its future while the session has an open step.
    #[handler]
    pub async fn add_slowly(&mut self, item: String) {
        self.0.push(item);
        tokio::task::yield_now().await;
    }

    #[handler]
    pub fn add_and_refuse(&mut self, item: String) -> Result<(), String> {
        self.0.push(item);
        Err("refused".to_owned())
    }

    #[handler]
    pub async fn add_and_panic(&mut self, item: String) {
        self.add_slowly(item).await;
        panic!("planned");
    }

    #[handler]
    pub fn add_and_stop(&mut self, item: String, ctx: &mut Ctx<Self>) {
        self.0.push(item);
        ctx.stop();
    }

    #[handler]
    pub fn items(&self) -> Vec<String> {
        self.0.clone()
    }
}

#[actor]
struct Catalog;

#[handlers]
impl Catalog {
    #[handler]
    pub fn name(&self, number: usize) -> String {
        format!("item {number}")
    }
}

/// Runs a test on several threads, with a node that has a catalog.
fn on_a_node(test: impl AsyncFnOnce(&Node, &MemoryStore)) {
    quiet_planned_panics();
    threads(3).wait(soon(async {
        let store = MemoryStore::new();
        let builder = Node::builder("shop").read_env(false).handle_signals(false);
        let builder = builder.store(store.clone()).grain::<Basket>();
        let node = builder.start().await.unwrap();
        node.system().spawn(Catalog).name("catalog").await.unwrap();
        test(&node, &store).await;
        node.shutdown().await;
    }));
}

/// Ends a step in each way, and returns the items whose steps were committed.
async fn end_steps(basket: &BasketRef) -> [&'static str; 3] {
    basket.add("plain".into()).await.unwrap();
    basket.add_and_refuse("undone".into()).await.unwrap_err();
    basket.add_slowly("parked".into()).await.unwrap();
    basket.add_and_panic("lost".into()).await.unwrap_err();
    basket.add_and_stop("last".into()).await.unwrap();
    ["plain", "parked", "last"]
}

#[test]
fn session_outlasts_each_end_of_a_step() {
    on_a_node(async |node, _| {
        let callers = (0..BASKETS).map(|key| {
            let basket = node.grain::<Basket>(key);
            task(async move {
                let mut committed = Vec::new();
                for _ in 0..ROUNDS {
                    committed.extend(end_steps(&basket).await);
                }
                assert_eq!(basket.items().await.unwrap(), committed);
            })
        });
        join_all(callers).await;
    });
}

#[test]
fn session_ends_with_a_failed_commit() {
    on_a_node(async |node, store| {
        let baskets = Vec::from_iter((0..BASKETS).map(|key| node.grain::<Basket>(key)));
        for basket in &baskets {
            basket.add("kept".into()).await.unwrap();
        }

        store.inject(Fault::Full);
        for basket in &baskets {
            basket.add_slowly("lost".into()).await.unwrap_err();
        }

        store.heal();
        for basket in &baskets {
            assert_eq!(basket.items().await.unwrap(), ["kept"]);
        }
    });
}

/// Copies and converts a reference that is linked to the request, and drops it on another task.
async fn add_item(
    State(system): State<ActorSystem>,
    Path((key, number)): Path<(u32, usize)>,
) -> Result<Json<()>, Problem> {
    let found: AnyRef = system.find_any("catalog").unwrap();
    let catalog = CatalogRef::from_actor_ref(found.clone().downcast().unwrap());
    let weak = catalog.downgrade().unwrap();
    let catalog = CatalogRef::from_actor_ref(weak.upgrade().unwrap());
    let item = catalog.name(number).await?;
    task(async move { drop((found, catalog)) }).await;

    system.grain::<Basket>(key).add(item).await?;
    Ok(Json(()))
}

/// The bound makes `call` available without a dependency on tower.
fn call<S: ServiceExt<Request<Body>>>(router: &mut S, request: Request<Body>) -> S::Future {
    router.call(request)
}

#[test]
fn repeated_request_to_a_route_adds_its_item_once() {
    on_a_node(async |node, _| {
        let api = Api::new(node.system()).route("/add/{key}/{number}", post(add_item));
        let router: axum::Router = api.public();
        let clients = (0..BASKETS).map(|key| {
            let mut router = router.clone();
            task(async move {
                for number in (0..ROUNDS).flat_map(|number| [number; 2]) {
                    let path = format!("/add/{key}/{number}");
                    let request = Request::post(&path).header("idempotency-key", &path);
                    let response = call(&mut router, request.body(Body::empty()).unwrap());
                    assert_eq!(response.await.unwrap().status(), StatusCode::NO_CONTENT);
                }
            })
        });
        join_all(clients).await;

        let expected = Vec::from_iter((0..ROUNDS).map(|number| format!("item {number}")));
        for key in 0..BASKETS {
            assert_eq!(node.grain::<Basket>(key).items().await.unwrap(), expected);
        }
    });
}
