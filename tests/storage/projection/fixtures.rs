//! The grains and helpers that the tests share.

use std::collections::BTreeMap;
pub use std::sync::atomic::Ordering::SeqCst;
pub use std::sync::atomic::{AtomicBool, AtomicU64};
pub use std::sync::{Arc, Mutex};
pub use std::time::Duration;

pub use akt::Node;
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::store::{EntityId, LogSync, Write};
pub use akt::persistence::{Fault, MemoryStore, Store, StoreErrorKind};
pub use akt::prelude::*;
pub use akt::projection::{
    Event, Feed, Offset, OnError, Projection, ProjectionError, ProjectionHandle, State, Status,
};
use akt::wire::KeyBytes;
pub use akt_tests::support::{Latch, Log, soon};
pub use futures_util::future::join_all;
pub use futures_util::{StreamExt, TryStreamExt};

#[message]
#[derive(Debug, PartialEq)]
pub enum Change {
    Deposited(u64),
    Noted(String),
}

#[grain(key = String, name = "Account", durable(events = Change))]
#[derive(Default)]
pub struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn emit(&self, changes: Vec<Change>, ctx: &mut Ctx<Self>) {
        changes.into_iter().for_each(|change| ctx.emit(change));
    }

    #[handler]
    pub fn close(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }

    #[on(event)]
    fn apply(&mut self, change: Change) {
        if let Change::Deposited(amount) = change {
            self.balance += amount;
        }
    }
}

#[grain(key = u64, name = "Label", durable(changes))]
#[derive(Default)]
pub struct Label {
    pub text: String,
}

#[handlers]
impl Label {
    #[handler]
    pub fn set(&mut self, text: Option<String>, ctx: &mut Ctx<Self>) {
        match text {
            Some(text) => self.text = text,
            None => ctx.delete_state(),
        }
    }

    #[handler]
    pub fn get(&self) -> String {
        self.text.clone()
    }
}

pub type AccountEvent = Event<String, Change>;

pub fn accounts() -> Feed<String, Change> {
    Feed::events::<Account>()
}

pub fn amount(event: &AccountEvent) -> u64 {
    match event.value {
        Change::Deposited(amount) => amount,
        Change::Noted(_) => 0,
    }
}

pub fn builder(store: impl Into<StoreSource>) -> NodeBuilder {
    akt_tests::support::quiet_planned_panics();
    let builder = Node::builder("bank").read_env(false).handle_signals(false);
    builder.store(store).grain::<Account>().grain::<Label>()
}

/// Starts a node with a projection named `p`.
pub async fn start(
    store: impl Into<StoreSource>,
    projection: Projection<String, Change>,
) -> (Node, ProjectionHandle) {
    let node = builder(store).projection(projection).start().await.unwrap();
    (node.clone(), node.projection("p"))
}

pub async fn deposit(node: &Node, key: impl ToString, amounts: impl IntoIterator<Item = u64>) {
    let changes = amounts.into_iter().map(Change::Deposited).collect();
    let account = node.grain::<Account>(key.to_string());
    soon(account.emit(changes)).await.unwrap();
}

pub fn entity(key: &str) -> EntityId {
    let key = KeyBytes::of(&key.to_owned()).unwrap();
    EntityId::new("Account", key.as_slice().to_vec())
}

/// Appends an event with these exact bytes.
pub async fn append_raw(store: &dyn Store, key: &str, data: &'static [u8]) {
    let found = store
        .activate(vec![entity(key)], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(entity(key), found.epoch, found.sequence);
    write.events = vec![data.into()];
    write.last_event = found.last_event + 1;
    store.commit(vec![write]).await.unwrap();
}

/// The amounts that were delivered, by key.
#[derive(Clone, Default)]
pub struct Seen(Arc<Mutex<BTreeMap<String, Vec<u64>>>>);

impl Seen {
    pub fn add(&self, event: &AccountEvent) {
        let mut all = self.0.lock().unwrap();
        all.entry(event.key.clone())
            .or_default()
            .push(amount(event));
    }

    pub fn of(&self, key: impl ToString) -> Vec<u64> {
        let all = self.0.lock().unwrap();
        all.get(&key.to_string()).cloned().unwrap_or_default()
    }

    /// Returns a projection that records each event.
    pub fn projection(&self) -> Projection<String, Change> {
        self.unless(|_| false)
    }

    /// Returns a projection that records each event for which `fails` returns `false`.
    pub fn unless(
        &self,
        fails: impl Fn(&AccountEvent) -> bool + Send + Sync + 'static,
    ) -> Projection<String, Change> {
        let seen = self.clone();
        Projection::new("p", accounts(), move |event, _| {
            let result = (!fails(&event)).then(|| seen.add(&event));
            async move { Ok(result.ok_or("bad luck")?) }
        })
    }
}

pub async fn caught_up(projection: &ProjectionHandle) {
    soon(projection.caught_up()).await.unwrap();
}

/// Waits for a status that `accepts` accepts.
pub async fn status(projection: &ProjectionHandle, accepts: impl Fn(&Status) -> bool) -> Status {
    soon(async {
        loop {
            match projection.status().await {
                Ok(status) if accepts(&status) => return status,
                _ => pass(Duration::from_millis(10)).await,
            }
        }
    })
    .await
}

pub fn last_error(status: &Status) -> &str {
    status.last_error.as_ref().map_or("", |last| &last.message)
}

/// Returns the value of one of the projection's metrics.
pub fn metric(node: &Node, name: &str) -> u64 {
    let text = akt::telemetry::Metrics::of(node.system()).prometheus();
    let series = format!("akt_projection_{name}{{projection=\"p\"}} ");
    let value = text.lines().find_map(|line| line.strip_prefix(&series));
    value.unwrap().parse().unwrap()
}

pub fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

pub async fn pass(duration: Duration) {
    let _ = tokio::time::timeout(duration, std::future::pending::<()>()).await;
}

pub fn sqlite() -> (tempfile::TempDir, String) {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", folder.path().join("store.db").display());
    (folder, url)
}

/// Returns a projection that keeps each account's balance and count of events in a table. The table
/// rejects the amount 13, and a statement that runs twice or out of order.
pub fn balances() -> Projection<String, Change> {
    const ADD: &str = "
        INSERT INTO balances (events, id, amount, last) VALUES ($3, $1, $2, $2) ON CONFLICT (id)
        DO UPDATE SET amount = balances.amount + $2, last = $2,
            events = CASE WHEN balances.events < $3 THEN $3 END";
    Projection::sql("p", accounts(), |event, sql| {
        sql.execute("INSERT INTO log VALUES ($1)", (event.id(),));
        sql.execute(ADD, (&event.key, amount(&event), event.number));
        Ok(())
    })
    .setup_sql([
        "DROP TABLE IF EXISTS balances",
        "CREATE TABLE balances (
            id TEXT PRIMARY KEY, amount INT, last INT CHECK (last <> 13), events INT NOT NULL
        )",
        "CREATE TABLE IF NOT EXISTS log (id TEXT)",
        "DELETE FROM log",
    ])
}

/// Returns the sum of the balances, and the number of events in the log.
pub async fn totals(node: &Node) -> (i64, i64) {
    caught_up(&node.projection("p")).await;
    let sql = "SELECT sum(amount), (SELECT count(*) FROM log) FROM balances";
    let row = node.projections().query(sql, ()).await.unwrap().remove(0);
    (row[0].as_i64().unwrap(), row[1].as_i64().unwrap())
}
