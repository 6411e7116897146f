//! Repeated requests to hand-written routes, whose calls take effect once or are refused.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::actor::AskFault;
use akt::http::{Api, Json, Problem, as_service};
use akt::pattern::router::Router;
use akt::prelude::*;
use akt::pubsub::{PubSub, PubSubError};
use akt::remote::{ActorKind, Spawnable};
use akt_tests::support::Wait;
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::routing::{get, post};
use futures_util::future::join_all;
use serde_json::json;
use tokio::runtime::Runtime;

use crate::admin::http::{Response, eventually};
use crate::http::client::{JSON, problem};
use crate::http::fixtures::{Server, bare, member, runtime};

#[protocol(remote)]
pub trait Sink {
    fn add(&self, item: u32);
    fn size(&self) -> u32;
}

/// Its keys never expire, because a golden file holds some.
#[grain(key = String, name = "Basket", durable(idempotency_max_age = "forever"), states(Open, Sealed))]
#[derive(Default)]
pub struct Basket {
    items: Vec<u32>,
    /// The item whose supplier has an outage.
    missing: u32,
}

#[handlers(Sink)]
impl Basket {
    #[handler]
    pub fn add(&mut self, item: u32) {
        self.items.push(item);
    }

    #[handler]
    pub fn size(&self) -> u32 {
        self.items.iter().sum()
    }

    #[handler]
    pub fn set_missing(&mut self, item: u32) {
        self.missing = item;
    }

    #[handler]
    pub fn order(&mut self, item: u32) -> Result<(), AskFault> {
        if item == self.missing {
            return Err(AskFault::Unavailable("the supplier is down".into()));
        }
        self.items.push(item);
        Ok(())
    }

    #[handler(message)]
    pub fn on_item(&mut self, item: u32) {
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
    pub fn size(&self) -> u32 {
        self.count
    }

    #[handler(message)]
    pub fn on_item(&mut self, item: u32) {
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

/// An alias, so that the error is a part of the reply.
type Published = Result<akt::pubsub::Receipt, PubSubError>;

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
    fn fill_later(&mut self, basket: BasketRef, reply: Reply<()>, ctx: &mut Ctx<Self>) {
        ctx.timer("fill").run_once(Duration::ZERO, move |_, _| {
            basket.add(1).tell().unwrap();
            reply.ok(());
        });
    }

    /// Returns whether both of its transactions are committed.
    #[handler]
    async fn transact(&mut self, basket: BasketRef, ctx: &Ctx<Self>) -> bool {
        let transact = || ctx.system().transaction(vec![basket.add(1)]);
        transact().await.is_ok() && transact().await.is_ok()
    }

    #[handler]
    async fn order(&mut self, basket: BasketRef) -> Result<(), AskFault> {
        basket
            .order(1)
            .await
            .map_err(|_| AskFault::Unavailable("no order".into()))
    }

    #[handler]
    fn pubsub(&self, ctx: &Ctx<Self>) -> PubSub {
        ctx.pubsub().unwrap()
    }

    #[handler]
    async fn publish(&self, topic: String, item: u32, ctx: &Ctx<Self>) -> Published {
        let topic = ctx.pubsub().unwrap().topic::<u32>(&topic).unwrap();
        topic.publish_acked(item).await
    }

    #[handler(message)]
    fn on_item(&mut self, _item: u32) {}

    #[handler]
    async fn weigh(&mut self, sink: SinkRef) -> Result<u32, AskFault> {
        sink.size().await
    }

    #[handler]
    async fn seal_twice(&mut self, basket: BasketRef) {
        let _ = basket.seal().await;
        let _ = basket.seal().await;
    }
}

/// An actor with a cluster-wide name, whose reference does not say whether it is durable.
#[actor(remote, name = "Crier")]
pub struct Crier;

impl Spawnable for Crier {
    type Args = ();
}

#[handlers]
impl Crier {
    #[handler(message)]
    pub fn on_item(&mut self, _item: u32) {}
}

/// A durable actor that is not a grain, and whose calls cannot be serialized.
#[actor(name = "Till", durable)]
#[derive(Default)]
struct Till {
    sales: u32,
}

#[handlers]
impl Till {
    #[handler]
    fn sell(&mut self) {
        self.sales += 1;
    }

    #[handler]
    fn sales(&self) -> u32 {
        self.sales
    }

    #[handler(message)]
    fn on_sale(&mut self, _sale: Sale) {
        self.sales += 1;
    }
}

#[derive(Clone)]
struct Sale;

/// The reference that the latest attempt at the way `keep` has found.
static KEPT: Mutex<Option<TillRef>> = Mutex::new(None);

/// The reference that the latest attempt at the way `task-keep` has given to its task.
static KEPT_BASKET: Mutex<Option<BasketRef>> = Mutex::new(None);

fn kept() -> TillRef {
    KEPT.lock().unwrap().clone().unwrap()
}

async fn sell_at_kept_till() -> Result<Json<()>, Problem> {
    kept().sell().await?;
    Ok(Json(()))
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
        "orders" => {
            let asks = items.iter().map(|item| basket.order(*item).into_future());
            if let Some(error) = join_all(asks).await.into_iter().find_map(Result::err) {
                return Err(error.into());
            }
        }
        "transactions" => {
            let mut first_error = None;
            for item in &items {
                // Each has another coordinator, which is the first grain in the order of keys.
                let first = system.grain::<Basket>(item.to_string());
                let calls = (first.items(), basket.order(*item));
                first_error = first_error.or(system.transaction(calls).await.err());
            }
            first_error.map_or(Ok(()), Err)?;
        }
        "tell" => basket.add(1).tell().unwrap(),
        "transaction" => drop(system.transaction(vec![basket.add(1)]).await?),
        "read" => drop(basket.items().await?),
        "local" => basket.add_locally(1).await?,
        "local-tell" => basket.add_locally(1).tell()?,
        "till-tell" => system.find::<Till>("till").unwrap().sell().tell()?,
        "till" => system.find::<Till>("till").unwrap().sell().await?,
        "keep" => {
            *KEPT.lock().unwrap() = system.find::<Till>("till");
            kept().tell_message(Sale).unwrap();
            kept().sell().await?;
        }
        "schedule" => {
            let period = Duration::from_millis(1);
            let scheduler = system.scheduler();
            scheduler
                .every(period, &basket, |it| it.add(2))
                .start()
                .unwrap();
        }
        way if way.starts_with("publish") => publish(&system, way, &name, &items).await?,
        way if way.starts_with("task") => in_task(system, way, name, items[0]).await?,
        way => relay(&system, way, name).await?,
    }
    if items.contains(&0) {
        return Err(Problem::unavailable());
    }
    Ok(Json(()))
}

async fn publish(
    system: &ActorSystem,
    way: &str,
    name: &str,
    items: &[u32],
) -> Result<(), Problem> {
    let porter = system.spawn(Porter).await.unwrap();
    let pubsub = porter.pubsub().await.unwrap();
    let topic = pubsub.topic::<u32>(name).unwrap();
    for &item in items {
        let receipt = match (item, way) {
            (0, _) => break,
            (_, "publish") => {
                topic.publish(item);
                // A node receives its messages in order, so this receipt covers the first one too.
                let flush = pubsub.topic::<u32>("flush").unwrap();
                flush.publish_with_id("flush", 0).await
            }
            (_, "publish-acked") => topic.publish_acked(item).await,
            (_, "publish-by-actor") => porter.publish(name.to_owned(), item).await.unwrap(),
            _ => topic.publish_with_id(item.to_string(), item).await,
        };
        match receipt {
            Err(PubSubError::NeedsId) => return Err(Problem::not_found()),
            receipt => assert_eq!(receipt.unwrap().accepted.len(), 1),
        }
    }
    Ok(())
}

/// Each task gets only one thing from its route.
async fn in_task(system: ActorSystem, way: &str, name: String, item: u32) -> Result<(), Problem> {
    let basket = system.grain::<Basket>(name.clone());
    let task = match way {
        "task-reference" => tokio::spawn(async move { Ok(basket.add(1).await?) }),
        "task-system" => {
            tokio::spawn(async move { Ok(system.grain::<Basket>(name).add(1).await?) })
        }
        "task-scope" => {
            let till = system.find::<Till>("till").unwrap();
            tokio::spawn(as_service(async move { Ok(till.sell().await?) }))
        }
        "task-find" => {
            tokio::spawn(async move { Ok(system.find::<Till>("till").unwrap().sell().await?) })
        }
        "task-found" => {
            let till = system.find::<Till>("till").unwrap();
            tokio::spawn(async move { Ok(till.sell().await?) })
        }
        "task-keep" => tokio::spawn(async move {
            *KEPT_BASKET.lock().unwrap() = Some(basket.clone());
            basket.tell_message(1_u32).unwrap();
            Ok(basket.add(1).await?)
        }),
        "task-event" => tokio::spawn(async move {
            system.events().publish(Sale);
            Ok(())
        }),
        "task-spawn" => tokio::spawn(async move {
            let porter = system.spawn(Porter).await.unwrap();
            Ok(porter.fill(basket).await?)
        }),
        "task-transaction" => tokio::spawn(async move {
            system.transaction(vec![basket.add(1)]).await?;
            Ok(())
        }),
        _ => tokio::spawn(async move {
            let key = item.to_string();
            basket.add(1).idempotency_key(&key).await?;
            let first = system.grain::<Basket>(String::new());
            let calls = (first.add(1), basket.add(1));
            system.transaction(calls).idempotency_key(key).await?;
            Ok(())
        }),
    };
    task.await.unwrap()
}

async fn relay(system: &ActorSystem, way: &str, name: String) -> Result<(), Problem> {
    let basket = system.grain::<Basket>(name.clone());
    let clerk = system.grain::<Clerk>(1);
    let porter = system.spawn(Porter).await.unwrap();
    match way {
        "reader" => {
            let reader = system.grain::<Basket>("go-between".into());
            reader.pass_on(name).await?;
        }
        "actor" => porter.fill(basket).await?,
        "actor-timer" => porter.fill_later(basket).await?,
        "actor-order" => porter.order(basket).await?,
        "actor-transaction" => {
            if !porter.transact(basket).await? {
                return Err(Problem::not_found());
            }
        }
        "seal" => porter.seal_twice(basket).await?,
        "grain" => clerk.fill(name).await?,
        _ => {
            let (durable, other) = clerk.sinks(name).await?;
            durable.add(1).await?;
            other.add(1).await?;
            // Neither read may get a stored reply or a refusal.
            let size: u32 = basket.items().await?.iter().sum();
            assert_eq!(durable.size().await?, size);
            assert_eq!(porter.weigh(durable).await?, size);
        }
    }
    Ok(())
}

fn send(server: &Server, path: &str, items: &str, key: Option<&str>) -> Response {
    let items = format!("Items: {items}");
    let key = key.map(|key| format!("Idempotency-Key: {key}"));
    let headers = Vec::from_iter([Some(&*items), key.as_deref()].into_iter().flatten());
    server.post_with(&format!("/add/{path}"), &headers, json!({}))
}

pub fn items(server: &Server, name: &str) -> Vec<u32> {
    let basket = server.system.grain::<Basket>(name.into());
    server.runtime.wait(async { basket.items().await }).unwrap()
}

fn set_missing(server: &Server, name: &str, item: u32) {
    let basket = server.system.grain::<Basket>(name.into());
    let set = async { basket.set_missing(item).await };
    server.runtime.wait(set).unwrap();
}

fn serve(runtime: &Arc<Runtime>, node: &akt::Node) -> Server {
    let api = Api::new(node.system())
        .route("/add/{way}/{name}", post(add))
        .route("/sell", get(sell_at_kept_till));
    Server::start(runtime, node.system(), 0, api.public())
}

fn start_on(store: &str) -> (Server, akt::Node) {
    let runtime = runtime();
    let node = member(bare().store(store).pubsub(|it| it).grain::<Basket>(), None);
    let node = runtime.wait(node.start()).unwrap();
    let till = async { node.system().spawn_with(Till::default).name("till").await };
    runtime.wait(till).unwrap();
    (serve(&runtime, &node), node)
}

fn start() -> (Server, akt::Node) {
    start_on("memory:")
}

/// The second server has no basket on its node.
fn start_two() -> ([akt::Node; 2], [Server; 2]) {
    let (server, node) = start();
    let other = member(bare().pubsub(|it| it).grain::<Clerk>(), Some(&node));
    let other = other.actor(ActorKind::<Crier>::new(|()| Crier));
    let other = server.runtime.wait(other.start()).unwrap();
    let remote = serve(&server.runtime, &other);
    let servers = [server, remote];
    for server in &servers {
        eventually(
            || send(server, "untyped/ready", "1", None),
            |response| response.status == 204,
        );
    }
    ([node, other], servers)
}

/// Subscribes each basket to the cluster topic of its name.
fn subscribe(server: &Server, node: &akt::Node, names: &[&str]) {
    server.runtime.wait(async {
        let pubsub = node.pubsub().unwrap();
        for &name in names {
            let basket = node.system().grain::<Basket>(name.into());
            let topic = pubsub.topic::<u32>(name).unwrap();
            topic.subscribe(basket.as_actor_ref()).unwrap();
        }
        pubsub.sync().await.unwrap();
    });
}

#[test]
fn retry_with_other_calls_is_refused() {
    let (server, _node) = start();
    let cases: [(&str, &str, u16, &[u32]); 7] = [
        ("120", "123", 204, &[1, 2, 3]),
        ("110", "111", 204, &[1, 1, 1]),
        // A route that resumes must not get the reply of the call that it has skipped.
        ("10", "2", 409, &[1]),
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
fn retry_makes_up_for_a_failed_call_only_in_the_same_order() {
    let (server, _node) = start();
    let cases: [(&str, u32, &str, u16, &[u32]); 7] = [
        ("12", 1, "12", 204, &[2, 1]),
        ("123", 2, "1234", 204, &[1, 3, 2, 4]),
        ("12", 2, "13", 204, &[1, 3]),
        // Nothing was handled, so there is nothing to repeat.
        ("1", 1, "23", 204, &[2, 3]),
        ("12", 1, "21", 409, &[2]),
        ("12", 1, "32", 409, &[2]),
        ("123", 2, "132", 409, &[1, 3]),
    ];
    for way in ["orders", "transactions"] {
        for (first, missing, retry, status, expected) in cases {
            let name = format!("{way}-{first}-{retry}");
            let path = format!("{way}/{name}");
            set_missing(&server, &name, missing);
            assert!(
                send(&server, &path, first, Some(&name)).status > 500,
                "{name}"
            );

            set_missing(&server, &name, 0);
            for _ in 0..2 {
                let response = send(&server, &path, retry, Some(&name));
                assert_eq!(response.status, status, "{name}");
                assert_eq!(items(&server, &name), expected, "{name}");
            }
        }
    }
}

#[test]
fn retry_doubles_no_effect_however_the_route_reaches_the_grain() {
    let (nodes, servers) = start_two();
    subscribe(&servers[0], &nodes[0], &["publish-0", "publish-1", "flush"]);

    // The client retries after none of these statuses.
    let ways = [
        ("in-turn", 1, 204),
        ("transaction", 1, 204),
        ("untyped", 1, 204),
        ("publish", 1, 204),
        ("actor", 2, 500),
        ("actor-transaction", 2, 404),
        ("grain", 2, 500),
        ("reader", 1, 500),
        ("task-reference", 1, 409),
        ("task-system", 1, 409),
        ("task-spawn", 2, 500),
        ("task-transaction", 1, 409),
    ];
    for (index, server) in servers.iter().enumerate() {
        for (way, calls, highest_status) in ways {
            let name = format!("{way}-{index}");
            let post = |key| send(server, &format!("{way}/{name}"), "1", key).status;
            assert_eq!(post(Some("1")), 204, "{name}");
            let repeat = post(Some("1"));
            assert!(repeat <= highest_status, "{name}: {repeat}");
            assert_eq!(repeat == 204, highest_status == 204, "{name}");
            assert_eq!(items(server, &name).len(), calls, "{name}");

            for key in [Some("2"), None, None] {
                assert_eq!(post(key), 204, "{name}");
            }
            assert_eq!(post(Some("1")), repeat, "{name}");
            assert_eq!(items(server, &name).len(), 4 * calls, "{name}");
        }
    }
}

#[test]
fn retry_delivers_each_published_message_that_has_a_new_id() {
    let (nodes, servers) = start_two();
    let names = ["near", "far"];
    subscribe(&servers[0], &nodes[0], &names);
    for (server, name) in servers.iter().zip(names) {
        let path = format!("publish-with-id/{name}");
        send(server, &path, "10", Some("1"));
        assert_eq!(send(server, &path, "12", Some("1")).status, 204, "{name}");
        assert_eq!(items(server, name), [1, 2], "{name}");
    }
}

#[test]
fn acknowledged_message_for_a_durable_subscriber_needs_an_id() {
    let (nodes, servers) = start_two();
    for (index, server) in servers.iter().enumerate() {
        for way in ["publish-acked", "publish-by-actor"] {
            let name = format!("{way}-{index}");
            subscribe(&servers[0], &nodes[0], &[&name]);
            let post = |items, key| send(server, &format!("{way}/{name}"), items, key).status;
            assert_eq!(post("10", Some("1")), 404, "{name}");
            assert_eq!(post("12", Some("1")), 404, "{name}");
            assert_eq!(post("3", None), 204, "{name}");
            assert_eq!(items(server, &name), [3], "{name}");
        }
    }
}

#[test]
fn acknowledged_message_needs_no_id_while_no_subscriber_is_durable() {
    let ([node, other], servers) = start_two();
    let system = node.system();
    let runtime = &servers[0].runtime;
    let pubsub = node.pubsub().unwrap();
    let statuses = || {
        runtime.wait(pubsub.sync()).unwrap();
        let post = |server| send(server, "publish-acked/news", "1", Some("1")).status;
        servers.each_ref().map(post)
    };
    let topic = pubsub.topic::<u32>("news").unwrap();
    runtime.wait(async {
        let pool = Router::<Porter>::pool(system).size(1).spawn_with(|| Porter);
        let named = system.spawn_with(|| Porter).name("porter");
        for porter in [
            system.spawn(Porter).await.unwrap(),
            named.reactivate().await.unwrap(),
            pool.await.unwrap().reference(),
        ] {
            topic.subscribe(porter.as_actor_ref()).unwrap();
        }
        let clerk = system.grain::<Clerk>(1);
        topic.subscribe(clerk.as_actor_ref()).unwrap();
    });
    assert_eq!(statuses(), [204, 204]);

    let basket = system.grain::<Basket>("news".into());
    let all = pubsub.topics::<u32>("*").unwrap();
    all.subscribe_group("workers", basket.as_actor_ref())
        .unwrap();
    assert_eq!(statuses(), [404, 404]);

    assert!(all.unsubscribe(basket.as_actor_ref()));
    assert_eq!(statuses(), [204, 204]);

    runtime.wait(async {
        other.spawn_global::<Crier>(()).name("crier").await.unwrap();
        let crier = node.lookup_global::<Crier>("crier").await.unwrap();
        topic.subscribe(crier.as_actor_ref()).unwrap();
    });
    assert_eq!(statuses(), [404, 404]);
}

#[test]
fn retry_of_a_call_that_cannot_have_a_key_is_refused() {
    let (server, _node) = start();
    let till = server.system.find::<Till>("till").unwrap();
    let effects = || {
        let sales = server.runtime.wait(async { till.sales().await }).unwrap();
        sales + items(&server, "a").iter().sum::<u32>()
    };
    for way in ["local", "till", "task-scope", "task-find", "task-found"] {
        let before = effects();
        let post = |key| send(&server, &format!("{way}/a"), "1", key);
        assert_eq!(post(Some(way)).status, 204, "{way}");
        problem(&post(Some(way)), 409, "key-reused");
        assert_eq!(effects(), before + 1, "{way}");

        assert_eq!(post(None).status, 204, "{way}");
        assert_eq!(effects(), before + 2, "{way}");
    }
}

#[test]
fn event_belongs_to_the_request_of_its_publisher() {
    let (server, _node) = start();
    let till = server.system.find::<Till>("till").unwrap();
    let _subscription = server
        .system
        .events()
        .subscribe_actor::<Sale>(till.recipient());
    for (key, expected) in [("1", 1), ("1", 1), ("2", 2)] {
        assert_eq!(send(&server, "task-event/a", "1", Some(key)).status, 204);
        let sales = server.runtime.wait(async { till.sales().await });
        assert_eq!(sales, Ok(expected), "{key}");
    }
}

#[test]
fn reference_of_a_refused_retry_serves_other_requests_and_subscriptions() {
    let (server, _node) = start();
    let sales = || server.runtime.wait(async { kept().sales().await }).unwrap();
    for status in [204, 409] {
        assert_eq!(send(&server, "keep/a", "1", Some("1")).status, status);
    }
    let before = sales();

    assert_eq!(server.get("/sell").status, 204);
    assert_eq!(sales(), before + 1);

    let events = server.system.events();
    let _subscription = events.subscribe_actor::<Sale>(kept().recipient());
    events.publish(Sale);
    assert_eq!(sales(), before + 2);

    for status in [204, 409] {
        assert_eq!(send(&server, "task-keep/b", "1", Some("1")).status, status);
    }
    let basket = KEPT_BASKET.lock().unwrap().take().unwrap();
    server.runtime.wait(async {
        let _subscription = events.subscribe_actor::<u32>(basket.recipient());
        events.publish(2_u32);

        let topic = server.system.topic::<u32>("items").unwrap();
        topic.subscribe(basket.as_actor_ref()).unwrap();
        assert_eq!(topic.publish(3).taken, 1);

        let group = Router::<Basket, _>::group(&server.system).build();
        group.add(&basket).unwrap();
        group.reference().tell_message(4_u32).unwrap();
    });
    assert_eq!(items(&server, "b"), [1, 1, 2, 3, 4]);
}

#[test]
fn tell_that_cannot_have_a_key_fails_at_the_sender() {
    let (server, _node) = start();
    for path in ["local-tell/a", "till-tell/a"] {
        problem(&send(&server, path, "1", Some("1")), 500, "internal");
        assert_eq!(send(&server, path, "1", None).status, 204, "{path}");
    }
    assert_eq!(items(&server, "a"), [1]);
    let till = server.system.find::<Till>("till").unwrap();
    let sales = server.runtime.wait(async { till.sales().await }).unwrap();
    assert_eq!(sales, 1);
}

#[test]
fn concurrent_attempts_run_the_transactions_of_only_one() {
    let (server, _node) = start();
    let headers = ["Items: 1", "Idempotency-Key: 1", JSON];
    let begin = |_| server.begin("POST", "/add/actor-transaction/a", &headers, "{}");
    let attempts = Vec::from_iter((0..8).map(begin));
    let statuses = attempts.into_iter().map(|it| it.response().status);
    assert_eq!(statuses.filter(|status| *status == 204).count(), 1);
    assert_eq!(items(&server, "a"), [1, 1]);
}

#[test]
fn retry_is_not_refused_for_what_it_does_not_repeat() {
    let (server, _node) = start();
    let post = |path, items| send(&server, path, items, Some("1")).status;

    set_missing(&server, "failed", 1);
    assert!(post("actor-order/failed", "1") >= 500);
    set_missing(&server, "failed", 0);
    assert_eq!(post("actor-order/failed", "1"), 204);
    assert_eq!(items(&server, "failed"), [1]);

    // The task's own keys decide, and the item is part of them.
    for item in ["1", "1", "2"] {
        assert_eq!(post("task-keyed/keyed", item), 204);
    }
    assert_eq!(items(&server, "keyed").len(), 4);

    // A timer is its actor's own work, which may serve other requests too.
    for _ in 0..2 {
        assert_eq!(post("actor-timer/timed", "1"), 204);
    }
    assert_eq!(items(&server, "timed"), [1, 1]);

    // A schedule keeps the route's reference, but its ticks are not calls of the request.
    assert_eq!(post("task-reference/ticking", "1"), 204);
    assert_eq!(post("schedule/ticking", "1"), 204);
    eventually(|| items(&server, "ticking"), |items| items.contains(&2));
}

/// With `AKT_GOLDEN=write`, it writes the file first.
#[test]
fn keys_and_notes_of_format_1_are_read() {
    const GOLDEN: &str = "compat/route-attempts-1.sqlite";
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("akt.db");
    let store = format!("sqlite:{}", path.display());
    let ways = ["orders", "transactions"];
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        let (server, _node) = start_on(&store);
        for way in ways {
            set_missing(&server, way, 1);
            send(&server, &format!("{way}/{way}"), "12", Some("1"));
            set_missing(&server, way, 0);
        }
        for way in ["task-reference", "task-transaction"] {
            send(&server, &format!("{way}/{way}"), "1", Some("1"));
        }
        server.stop();
        let db = rusqlite::Connection::open(path).unwrap();
        db.execute("VACUUM INTO ?", [GOLDEN]).unwrap();
    } else {
        std::fs::copy(GOLDEN, path).unwrap();
    }

    let (server, _node) = start_on(&store);
    let post = |way, items| send(&server, &format!("{way}/{way}"), items, Some("1")).status;
    for way in ways {
        assert_eq!(post(way, "21"), 409, "{way}");
        assert_eq!(post(way, "12"), 204, "{way}");
        assert_eq!(items(&server, way), [2, 1], "{way}");
    }
    for way in ["task-reference", "task-transaction"] {
        assert_eq!(post(way, "1"), 409, "{way}");
        assert_eq!(items(&server, way), [1], "{way}");
    }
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
