//! The grains and sagas under test, and servers for them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroI16;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use akt::Node;
use akt::actor::{CallInfo, Caller};
use akt::http::Api;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx, SagaSignal};
use akt_tests::support::Wait;
use axum::Router;
use axum::http::request::Parts;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use uuid::Uuid;

use crate::admin::http::Response;
use crate::http::client::{JSON, Pending, begin};

pub const PHRASE: &str = "http tests";

#[message]
pub enum Change {
    Deposited(u32),
    Withdrawn { amount: u64 },
}

/// Why a withdrawal failed.
#[message]
#[derive(Debug)]
pub enum Refusal {
    /// The balance is too low.
    Short {
        missing: u64,
    },
    Zero,
}

#[grain(key = String, name = "Account", durable(events = Change))]
#[derive(Default)]
pub struct Account {
    balance: u64,
    #[transient(keep)]
    views: u32,
}

#[handlers]
impl Account {
    /// Returns the balance.
    ///
    /// It is in cents.
    #[handler(http(get))]
    pub fn balance(&self) -> u64 {
        self.balance
    }

    #[handler(http)]
    pub fn deposit(&self, amount: u32, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(Change::Deposited(amount));
        self.balance + u64::from(amount)
    }

    #[handler(http)]
    pub fn withdraw(&self, amount: u64, ctx: &mut Ctx<Self>) -> Result<(), Refusal> {
        if amount == 0 {
            return Err(Refusal::Zero);
        }
        if amount > self.balance {
            return Err(Refusal::Short {
                missing: amount - self.balance,
            });
        }
        ctx.emit(Change::Withdrawn { amount });
        Ok(())
    }

    #[handler(transient)]
    pub fn view(&mut self) -> u32 {
        self.views += 1;
        self.views
    }

    #[handler(transient)]
    pub fn tamper(&mut self) {
        self.balance += 1;
    }

    #[on(event)]
    fn apply(&mut self, change: Change) {
        match change {
            Change::Deposited(amount) => self.balance += u64::from(amount),
            Change::Withdrawn { amount } => self.balance -= amount,
        }
    }
}

#[message]
pub struct Tree {
    pub children: Vec<Tree>,
}

#[message]
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Color {
    Red,
    Green,
}

#[message]
pub struct Cents(pub i64);

#[derive(serde::Serialize, serde::Deserialize)]
pub struct Settings {
    pub volume: u8,
}

/// One value of each kind.
#[message]
pub struct Sample {
    /// Wider than a JavaScript number.
    pub wide: u64,
    pub widest: i128,
    pub narrow: NonZeroI16,
    pub price: Cents,
    pub ratio: f32,
    pub letter: char,
    pub id: Uuid,
    pub at: SystemTime,
    pub wait: Duration,
    pub data: Vec<u8>,
    pub octets: [u8; 2],
    pub host: Ipv4Addr,
    pub pair: (bool, String),
    pub by_number: BTreeMap<i8, Color>,
    pub by_pair: BTreeMap<(u8, u8), f64>,
    pub colors: BTreeSet<Color>,
    pub changes: Vec<Change>,
    pub outcome: Result<u8, String>,
    pub nested: Option<Option<u8>>,
    #[default(7)]
    pub level: u8,
}

#[message]
pub struct Configuration {
    #[message(codec = json)]
    pub settings: Settings,
}

#[grain(key = Uuid, name = "Echo")]
#[derive(Default)]
pub struct Echo;

#[handlers]
impl Echo {
    #[handler(http)]
    pub fn sample(&self, sample: Sample) -> Sample {
        sample
    }

    #[handler(http)]
    pub fn tree(&self, tree: Tree) -> Tree {
        tree
    }

    #[handler(http)]
    pub fn configure(&self, configuration: Configuration) -> Configuration {
        configuration
    }

    #[handler(http(get))]
    pub fn join(
        &self,
        text: &str,
        big: Option<u64>,
        #[default(1)] times: u8,
        list: Option<Vec<i8>>,
    ) -> String {
        format!("{text} {big:?} {times} {list:?}")
    }

    #[handler(http(get))]
    pub fn tags(&self, tags: Vec<String>) -> Vec<String> {
        tags
    }

    #[handler(http(get))]
    pub fn limit(&self) -> f64 {
        f64::INFINITY
    }
}

/// What tests share with the grains of a node.
pub struct Shared {
    pub gate: Semaphore,
    pub started: AtomicU64,
    pub produced: AtomicU64,
}

#[grain(key = (u8, String), name = "Probe")]
#[derive(Default)]
pub struct Probe;

#[handlers]
impl Probe {
    #[handler(http(get))]
    pub async fn caller(&self, ctx: &Ctx<Self>) -> String {
        tokio::task::yield_now().await;
        describe(&ctx.caller())
    }

    /// Returns the caller that another grain sees when this one calls it.
    #[handler(http(get))]
    pub async fn relayed(&self, ctx: &Ctx<Self>) -> String {
        let other = ctx.grain::<Self>((0, "other".into()));
        format!(
            "{} {}",
            other.caller().await.unwrap(),
            ctx.context().is_some()
        )
    }

    #[handler(http(get))]
    pub fn trace(&self, ctx: &Ctx<Self>) -> Option<String> {
        let context = ctx.context()?;
        Some(format!(
            "{} {}",
            context.trace()?,
            context.baggage().count()
        ))
    }

    #[handler(http)]
    pub async fn wait(&self, ctx: &Ctx<Self>) -> bool {
        let shared = ctx.extension::<Shared>().unwrap();
        shared.started.fetch_add(1, Ordering::SeqCst);
        shared.gate.acquire().await.is_ok()
    }

    #[handler(http, timeout = "50ms")]
    pub async fn hang(&self, ctx: &Ctx<Self>) {
        drop(ctx.extension::<Shared>().unwrap().gate.acquire().await);
    }

    #[handler(http)]
    pub fn crash(&self) {
        panic!("secret");
    }

    /// Streams the squares of the numbers up to `until`.
    #[handler(http(get))]
    pub fn squares(
        &self,
        until: u8,
        #[rename_from = "after"] last_event_id: u64,
    ) -> Result<Streaming<u32>, String> {
        let (sender, stream) = Streaming::channel(256);
        for number in (1..=u32::from(until)).skip(last_event_id as usize) {
            sender
                .try_send(number * number)
                .map_err(|error| error.to_string())?;
        }
        sender.finish();
        (until > 0)
            .then_some(stream)
            .ok_or("nothing to count".to_owned())
    }

    #[handler(http(get))]
    pub fn broken(&self) -> Streaming<String> {
        let (sender, stream) = Streaming::channel(1);
        sender.try_send("first".to_owned()).unwrap();
        stream
    }

    /// Streams up to 1 GiB.
    #[handler(http(get))]
    pub fn flood(&self, ctx: &Ctx<Self>) -> Streaming<String> {
        let shared = ctx.extension::<Shared>().unwrap();
        let (sender, stream) = Streaming::channel(4);
        tokio::spawn(async move {
            for _ in 0..16_384 {
                if sender.send("x".repeat(1 << 16)).await.is_err() {
                    break;
                }
                shared.produced.fetch_add(1, Ordering::SeqCst);
            }
            shared.gate.add_permits(1);
        });
        stream
    }
}

pub fn describe(caller: &Caller) -> String {
    if caller.is_internal() {
        return "internal".to_owned();
    }
    let names = caller.certificate_names().join(",");
    format!(
        "{}/{}/{names}",
        caller.user().unwrap_or("-"),
        caller.claim("role").unwrap_or("-")
    )
}

/// Its hook admits the user whom the key names, until it is locked.
#[grain(key = String, name = "Vault", durable)]
#[derive(Default)]
pub struct Vault {
    opened: u32,
    is_locked: bool,
}

#[handlers]
impl Vault {
    #[handler(http, alias = "unseal")]
    pub fn open(&mut self) -> u32 {
        self.opened += 1;
        self.opened
    }

    #[handler]
    pub fn lock(&mut self, is_locked: bool) -> u32 {
        self.is_locked = is_locked;
        self.opened
    }

    #[handler]
    pub fn open_later(&self, ctx: &mut Ctx<Self>) {
        ctx.reminder("open")
            .once(Duration::from_secs(3600), |me| me.open());
    }

    #[on(call)]
    fn check(&self, call: &CallInfo, ctx: &Ctx<Self>) -> bool {
        assert_eq!((call.kind(), call.key()), ("Vault", ctx.key().as_str()));
        let caller = call.caller();
        match call.method() {
            "open" => {
                !self.is_locked && (caller.is_internal() || caller.user() == Some(call.key()))
            }
            _ => caller.is_internal(),
        }
    }
}

#[message]
pub struct Approval {
    pub is_granted: bool,
    #[default]
    pub notes: std::collections::HashMap<String, u8>,
}

impl SagaSignal for Approval {
    const NAME: &'static str = "approval";
}

#[message]
pub struct Review {
    pub pages: u64,
}

impl Saga for Review {
    const NAME: &'static str = "Review";
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        let approval = ctx
            .receive_within::<Approval>(Duration::from_secs(86_400))
            .await;
        match approval.ok_or("too late")?.is_granted {
            true => Ok(self.pages),
            false => Err("denied".to_owned()),
        }
    }
}

/// A node that hosts nothing.
pub fn bare() -> NodeBuilder {
    let shared = || Shared {
        gate: Semaphore::new(0),
        started: AtomicU64::new(0),
        produced: AtomicU64::new(0),
    };
    let node = Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .store("memory:");
    node.system(|system| system.extension(shared()))
}

pub fn host() -> NodeBuilder {
    let node = bare().grain::<Account>().grain::<Echo>().grain::<Probe>();
    node.grain::<Vault>().saga::<Review>()
}

/// Makes a node a member of the cluster of `seed`, or the first of a new one.
pub fn member(node: NodeBuilder, seed: Option<&Node>) -> NodeBuilder {
    node.listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development(PHRASE).unwrap())
}

/// The routes that a client can serve too.
pub fn api(system: &ActorSystem) -> Api {
    let api = Api::new(system)
        .grain::<Account>()
        .grain::<Echo>()
        .grain::<Probe>();
    api.grain::<Vault>()
        .saga::<Review>()
        .signal::<Review, Approval>()
}

/// The token of each of the two users is their name.
pub fn authenticate(request: &Parts) -> Option<Caller> {
    let header = request.headers.get("authorization")?.to_str().ok()?;
    let user = header
        .strip_prefix("Bearer ")
        .filter(|user| ["ada", "bob"].contains(user))?;
    Some(Caller::new(user).with_claim("role", "customer"))
}

pub fn runtime() -> Arc<Runtime> {
    Arc::new(
        Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .unwrap(),
    )
}

/// Serves a router under `/api`.
pub struct Server {
    pub address: SocketAddr,
    pub system: ActorSystem,
    pub runtime: Arc<Runtime>,
    serving: JoinHandle<()>,
}

impl Server {
    /// Starts a single node with every route.
    pub fn public() -> Self {
        Self::single(|api| api.public())
    }

    pub fn single(finish: impl FnOnce(Api) -> Router) -> Self {
        let runtime = runtime();
        let node = runtime.wait(host().start()).unwrap();
        let api = finish(api(node.system()).events::<Account>());
        Self::start(&runtime, node.system(), 0, api)
    }

    pub fn start(runtime: &Arc<Runtime>, system: &ActorSystem, port: u16, api: Router) -> Self {
        let listener = runtime
            .wait(TcpListener::bind((Ipv4Addr::LOCALHOST, port)))
            .unwrap();
        let address = listener.local_addr().unwrap();
        let app = Router::new().nest("/api", api);
        let own = system.clone();
        let serving = runtime.spawn(async move {
            akt::http::serve(&own, listener, app).await.unwrap();
        });
        let server = Self {
            address,
            system: system.clone(),
            runtime: Arc::clone(runtime),
            serving,
        };
        // The response shows that the server has registered its shutdown hook.
        server.get("/openapi.json");
        server
    }

    pub fn begin(&self, method: &str, path: &str, headers: &[&str], body: &str) -> Pending {
        begin(self.address, &format!("{method} /api{path}"), headers, body)
    }

    pub fn get(&self, path: &str) -> Response {
        self.begin("GET", path, &[], "").response()
    }

    pub fn post(&self, path: &str, body: Value) -> Response {
        self.post_with(path, &[], body)
    }

    pub fn post_with(&self, path: &str, headers: &[&str], body: Value) -> Response {
        let headers = [headers, &[JSON]].concat();
        self.begin("POST", path, &headers, &body.to_string())
            .response()
    }

    pub fn shared(&self) -> Arc<Shared> {
        self.system.extension().unwrap()
    }

    pub fn activations(&self) -> usize {
        Grains::of(&self.system).unwrap().count()
    }

    /// Shuts the system down, and waits for the server to return.
    pub fn stop(self) {
        self.runtime.wait(async {
            assert!(self.system.shutdown().await.is_complete);
            self.serving.await.unwrap();
        });
    }
}
