//! The grains and helpers that the tests of durable grains share.

use std::fmt::Debug;
use std::time::{Duration, SystemTime};

pub use akt::Node;
use akt::cron::Cron;
use akt::node::NodeBuilder;
pub use akt::persistence::StoreErrorKind::*;
use akt::persistence::store::EntityId;
pub use akt::persistence::store::{
    EntryStore as _, IndexedStore as _, InspectableStore as _, SecondaryIndexStore as _,
};
pub use akt::persistence::{Fault, MemoryStore, Store};
use akt::persistence::{StoreErrorKind, StoreSource};
pub use akt::prelude::*;
use akt::wire::KeyBytes;
pub use futures_util::FutureExt;
pub use futures_util::future::join_all;

pub use crate::support::{Log, settle, soon};

/// An alias that the macro cannot recognize as a `Result`.
pub type Aliased<T> = Result<T, String>;

/// The commit in which the first node on a store records its schemas.
pub const SCHEMA_COMMIT: u64 = 1;

pub type Script = Box<dyn FnOnce(&mut List, &mut Ctx<List>) + Send>;

#[grain(key = String, name = "List", durable, states(Open, Closed), reentrancy = all)]
#[derive(Default)]
pub struct List {
    pub items: Vec<u64>,
    pub text: String,
    /// With a `#[transient]` field, the grain would outlast the failures of its writes.
    #[message(codec = skip)]
    pub waiting: Option<Reply<u64>>,
    #[message(codec = skip)]
    pub on_stop: Option<u64>,
}

#[handlers]
impl List {
    /// Panics on 13, after changing the state.
    #[handler(in = Open)]
    pub fn push(&mut self, item: u64) -> u64 {
        self.items.push(item);
        assert!(item != 13, "planned");
        self.items.len() as u64
    }

    #[handler]
    pub fn items(&self) -> Vec<u64> {
        self.items.clone()
    }

    #[handler]
    pub fn take_last(&mut self) -> Aliased<u64> {
        self.items.pop().ok_or_else(|| "empty".to_owned())
    }

    #[handler]
    pub fn push_and_err(&mut self, item: u64) -> Result<(), String> {
        self.items.push(item);
        Err("no".to_owned())
    }

    #[handler(commit_on_error)]
    pub fn push_despite_err(&mut self, item: u64) -> Result<(), String> {
        self.push_and_err(item)
    }

    #[handler]
    pub fn push_and_wait(&mut self, item: u64, reply: Reply<u64>) {
        self.items.push(item);
        self.waiting = Some(reply);
    }

    #[handler]
    pub fn len_later(&self) -> impl Future<Output = u64> + Send + 'static {
        std::future::ready(self.items.len() as u64)
    }

    /// Asks each list of `route` to ask the next, and the last to push an item.
    #[handler]
    pub async fn relay(&mut self, mut route: Vec<ListRef>) -> Result<u64, String> {
        match route.pop() {
            Some(next) => next.relay(route).await.map_err(|error| error.to_string()),
            None => Ok(self.push(1)),
        }
    }

    #[handler]
    pub async fn send_all(&mut self, to: ListRef, count: u64) {
        for item in 100..100 + count {
            to.push(item).send().await.unwrap();
        }
    }

    #[handler]
    pub fn this(&mut self, ctx: &mut Ctx<Self>) -> ListRef {
        ctx.this()
    }

    #[handler]
    pub fn forward(&mut self, to: ListRef, item: u64, ctx: &mut Ctx<Self>) {
        ctx.send_durable(to.push(item));
    }

    #[handler]
    pub async fn ask_itself(&self, ctx: &Ctx<Self>) -> bool {
        matches!(
            ctx.this().push(1).idempotency_key("k").await,
            Err(AskError::Deadlock(_))
        )
    }

    #[handler(local)]
    pub fn script(&mut self, script: Script, ctx: &mut Ctx<Self>) {
        script(self, ctx);
    }

    /// `waiting` cannot be cloned, and needs no repair.
    #[on(abort)]
    fn abort(&mut self) {}

    #[on(stop)]
    fn stop(&mut self) {
        self.items.extend(self.on_stop);
    }
}

/// Runs `script` as a handler. The call is sent at once.
pub fn run(
    list: &ListRef,
    script: impl FnOnce(&mut List, &mut Ctx<List>) + Send + 'static,
) -> akt::actor::Ask<()> {
    list.script(Box::new(script)).into_future()
}

#[message]
#[derive(Debug, PartialEq)]
pub enum Change {
    Deposited(u64),
    Withdrawn(u64),
}

#[grain(key = String, name = "Account", durable(events = Change, snapshot_every = 10, keep_events = 5))]
#[derive(Default)]
pub struct Account {
    pub balance: u64,
    #[transient(keep)]
    applied: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn emit(&self, changes: Vec<Change>, ctx: &mut Ctx<Self>) {
        changes.into_iter().for_each(|change| ctx.emit(change));
    }

    #[handler]
    pub async fn withdraw(&self, amount: u64, ctx: &mut Ctx<Self>) -> Result<u64, String> {
        let left = self
            .balance
            .checked_sub(amount)
            .ok_or_else(|| format!("{} is short", ctx.key()))?;
        ctx.emit(Change::Withdrawn(amount));
        tokio::task::yield_now().await;
        Ok(left)
    }

    #[handler]
    pub fn deposit_and_err(&self, ctx: &mut Ctx<Self>) -> Result<(), String> {
        ctx.emit(Change::Deposited(1));
        Err("no".to_owned())
    }

    #[handler]
    pub fn close(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }

    #[handler]
    pub fn bypass_events(&self, reply: Reply<()>, ctx: &mut Ctx<Self>) {
        ctx.timer("t").run_once(secs(1), |account, _| {
            account.balance += 1;
            reply.ok(());
        });
    }

    /// Returns the balance, and how many events this activation has applied.
    #[handler]
    pub fn read(&self) -> (u64, u64) {
        (self.balance, self.applied)
    }

    #[on(event)]
    fn apply(&mut self, change: Change) {
        self.applied += 1;
        self.balance = match change {
            Change::Deposited(amount) => self.balance + amount,
            Change::Withdrawn(amount) => self.balance.checked_sub(amount).expect("planned"),
        };
    }
}

/// An actor that is not durable.
#[actor(remote)]
pub struct Recorder(pub Log);

#[handlers]
impl Recorder {
    #[handler]
    pub fn note(&self, text: String) {
        self.0.add(text);
    }
}

pub fn builder(store: impl Into<StoreSource>) -> NodeBuilder {
    crate::support::quiet_planned_panics();
    Node::builder("durable")
        .read_env(false)
        .handle_signals(false)
        .store(store)
}

/// Configures a node that starts although an earlier one still runs on the store.
pub fn overlapping(store: impl Into<StoreSource>) -> NodeBuilder {
    builder(store).exclusive_store(false)
}

/// Starts a node whose clock shows `seconds` after the epoch. An earlier node may still run.
pub async fn node_at(store: impl Into<StoreSource>, seconds: u64) -> Node {
    let builder = overlapping(store)
        .system(|system| system.wall_clock_from(SystemTime::UNIX_EPOCH + secs(seconds)));
    builder
        .grain::<List>()
        .grain::<Account>()
        .start()
        .await
        .unwrap()
}

pub fn list(node: &Node, key: &str) -> ListRef {
    node.grain::<List>(key.to_owned())
}

/// Returns a new store, a node on it, and its active list `a`.
pub async fn start() -> (MemoryStore, Node, ListRef) {
    let store = MemoryStore::new();
    let node = node_at(store.clone(), 0).await;
    let list = list(&node, "a");
    list.items().await.unwrap();
    (store, node, list)
}

/// Reads a list on another node, as if the first had crashed. This supersedes its activation.
pub async fn stored(store: &MemoryStore, key: &str) -> Vec<u64> {
    list(&node_at(store.clone(), 0).await, key)
        .items()
        .await
        .unwrap()
}

/// Removes a killed cluster from the list of hosts on a database server, so that a node at another address need not
/// wait for its lease.
pub async fn end_leases(url: &str) {
    if url.starts_with("postgres") {
        let store = StoreSource::from(url).open().await.unwrap();
        let list = EntityId::new("akt.hosts", Vec::new());
        let hosts = store.scan(&list, b"h", b"i", 100).await.unwrap();
        store.remove(hosts).await.unwrap();
    }
}

/// Raises an entity's epoch, as the load of an activation does, but without a node that lists itself.
pub async fn supersede(store: &MemoryStore, entity: EntityId) {
    let sync = akt::persistence::store::LogSync::Awaited;
    store.activate(vec![entity], sync).await.unwrap();
}

pub fn entity(kind: &str, key: &str) -> EntityId {
    EntityId::new(
        kind,
        KeyBytes::of(&key.to_owned()).unwrap().as_slice().to_vec(),
    )
}

#[track_caller]
pub fn kind<T: Debug, E: Debug>(result: Result<T, AskError<E>>) -> StoreErrorKind {
    match result {
        Err(AskError::Store(error)) => error.kind(),
        other => panic!("expected a store error, got {other:?}"),
    }
}

/// Returns the sum of a counter's series.
pub fn metric(node: &Node, name: &str) -> u64 {
    let text = akt::telemetry::Metrics::of(node.system()).prometheus();
    let series = text.lines().filter(|line| line.starts_with(name));
    series
        .map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap())
        .sum()
}

pub const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Lets virtual time pass, running everything that becomes due.
pub async fn pass(seconds: u64) {
    let _ = tokio::time::timeout(secs(seconds), std::future::pending::<()>()).await;
}

pub fn every_minute() -> Cron {
    Cron::parse("* * * * *", "Europe/Berlin").unwrap()
}

/// Waits until the list has `count` items.
pub async fn filled(list: &ListRef, count: usize) -> Vec<u64> {
    let mut ticks = tokio::time::interval(Duration::from_millis(10));
    soon(async {
        loop {
            match list.items().await {
                Ok(items) if items.len() >= count => return items,
                _ => ticks.tick().await,
            };
        }
    })
    .await
}
