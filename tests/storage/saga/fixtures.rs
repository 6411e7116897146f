//! The grains, sagas and helpers that the tests share.

use std::fmt::Debug;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

pub use akt::Node;
use akt::base::backoff::Backoff;
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
pub use akt::persistence::encryption::{Encryption, KeyStore, MasterKey, MemoryKeyStore};
use akt::persistence::store::{EntityId, LogSync, Snapshot, Write};
pub use akt::persistence::{Fault, MemoryStore, Store, StoreErrorKind};
pub use akt::prelude::*;
pub use akt::saga::{Saga, SagaCtx, SagaError, SagaRef, SagaSignal, SagaStatus, StepPolicy};
use akt::wire::KeyBytes;
pub use akt_tests::support::{Log, soon};
use futures_util::future::LocalBoxFuture;
pub use futures_util::future::join_all;

#[message(name = "Change")]
pub enum Change {
    Deposited(u64),
    Withdrawn(u64),
    Frozen(bool),
    Noted(String),
    Ordered(String, Transfer),
}

type Outcome<T> = Result<T, String>;

/// The window of one key shows that sagas do not depend on it.
#[grain(key = u64, name = "Account", durable(events = Change, snapshot_every = 3))]
#[derive(Default)]
pub struct Account {
    balance: u64,
    is_frozen: bool,
    notes: Vec<String>,
    /// With a `#[transient]` field, the grain would not share its commits with a saga.
    #[message(codec = skip)]
    held: Mutex<Option<Reply<u64>>>,
}

#[handlers]
impl Account {
    /// `held` cannot be cloned, and needs no repair.
    #[on(abort)]
    fn abort(&mut self) {}

    #[handler]
    pub fn deposit(&self, amount: u64, ctx: &mut Ctx<Self>) -> Result<u64, String> {
        if self.is_frozen {
            return Err("frozen".to_owned());
        }
        ctx.emit(Change::Deposited(amount));
        Ok(self.balance + amount)
    }

    /// Like `deposit`, but the macro does not see the `Result`.
    #[handler]
    pub fn refund(&self, amount: u64, ctx: &mut Ctx<Self>) -> Outcome<u64> {
        self.deposit(amount, ctx)
    }

    #[handler]
    pub fn withdraw(&self, amount: u64, ctx: &mut Ctx<Self>) -> Result<u64, String> {
        let left = self.balance.checked_sub(amount).ok_or("short")?;
        ctx.emit(Change::Withdrawn(amount));
        Ok(left)
    }

    #[handler]
    pub fn balance(&self) -> u64 {
        self.balance
    }

    #[handler]
    pub fn freeze(&self, is_frozen: bool, ctx: &mut Ctx<Self>) {
        ctx.emit(Change::Frozen(is_frozen));
    }

    /// Deposits 1, but then panics if the account is frozen.
    #[handler]
    pub fn bonus(&self, ctx: &mut Ctx<Self>) {
        ctx.emit(Change::Deposited(1));
        assert!(!self.is_frozen, "planned");
    }

    /// Deposits 1, and replies when `release` is called.
    #[handler]
    pub fn hold(&self, reply: Reply<u64>, ctx: &mut Ctx<Self>) {
        ctx.emit(Change::Deposited(1));
        *self.held.lock().unwrap() = Some(reply);
    }

    #[handler]
    pub fn release(&self, value: Option<u64>) {
        if let (Some(reply), Some(value)) = (self.held.lock().unwrap().take(), value) {
            reply.ok(value);
        }
    }

    #[handler]
    pub fn note(&self, text: String, ctx: &mut Ctx<Self>) -> String {
        ctx.emit(Change::Noted(text.clone()));
        text
    }

    #[handler]
    pub fn note_later(&self, text: String, ctx: &mut Ctx<Self>) {
        ctx.reminder("note").once(secs(3600), |me| me.note(text));
    }

    #[handler]
    pub fn note_at(&self, to: u64, text: String, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.grain::<Self>(to).note(text));
    }

    #[handler]
    pub fn notes(&self) -> Vec<String> {
        self.notes.clone()
    }

    /// Emits an event from which a projection starts the transfer.
    #[handler]
    pub fn order(&self, id: String, transfer: Transfer, ctx: &mut Ctx<Self>) {
        ctx.emit(Change::Ordered(id, transfer));
    }

    #[handler]
    pub fn send_transfer(&self, id: String, transfer: Transfer, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.saga::<Transfer>(id).start(transfer));
    }

    #[handler]
    pub fn approve(&self, id: String, ctx: &mut Ctx<Self>) {
        ctx.send_durable_ignoring_refusal(ctx.saga::<Script>(id).signal(Approval(self.balance)));
    }

    #[on(event)]
    fn apply(&mut self, change: Change) {
        match change {
            Change::Deposited(amount) => self.balance += amount,
            Change::Withdrawn(amount) => self.balance -= amount,
            Change::Frozen(is_frozen) => self.is_frozen = is_frozen,
            Change::Noted(text) => self.notes.push(text),
            Change::Ordered(..) => {}
        }
    }
}

/// A grain that is not durable.
#[grain(key = u64, name = "Counter")]
#[derive(Default)]
pub struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }
}

#[message(name = "Transfer")]
#[derive(Debug, Clone, Copy)]
pub struct Transfer {
    pub from: u64,
    pub to: u64,
    pub amount: u64,
}

impl Saga for Transfer {
    const NAME: &'static str = "Transfer";
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        let [from, to] = [self.from, self.to].map(|key| ctx.grain::<Account>(key));
        ctx.call(from.withdraw(self.amount)).await?;
        ctx.compensate(from.deposit(self.amount));
        ctx.call(to.deposit(self.amount)).await
    }
}

pub fn transfer(from: u64, to: u64, amount: u64) -> Transfer {
    Transfer { from, to, amount }
}

pub type Code = fn(&mut SagaCtx) -> LocalBoxFuture<'_, Result<u64, String>>;

/// A saga that runs the [`Code`] of its node.
#[message(name = "Script")]
pub struct Script;

impl Saga for Script {
    const NAME: &'static str = "Script";
    const ATTEMPTS: u32 = 3;
    const BACKOFF: Backoff = Backoff::fixed(Duration::from_secs(1));
    const STEP_TIMEOUT: Duration = Duration::from_secs(20);
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        let code = *ctx.system().extension::<Code>().unwrap();
        code(ctx).await
    }
}

#[message(name = "Approval")]
#[derive(Debug, PartialEq)]
pub struct Approval(pub u64);

impl SagaSignal for Approval {
    const NAME: &'static str = "approval";
}

/// The number of steps that a journal can record.
pub const SAGA_STEPS: usize = 1024;

/// The entries that precede a saga's first step: the patch that records its hash.
pub const MARKERS: usize = 1;

/// Waits until a new node has recorded its first sweep of idempotency keys, which is a commit of its own.
pub async fn pass_first_sweep() {
    pass(11).await;
}

pub fn builder(store: impl Into<StoreSource>) -> NodeBuilder {
    akt_tests::support::quiet_planned_panics();
    Node::builder("saga")
        .read_env(false)
        .handle_signals(false)
        .store(store)
        .grain::<Account>()
}

/// A store and a log, which outlive the nodes that use them.
#[derive(Default)]
pub struct World {
    pub store: MemoryStore,
    pub log: Log,
}

impl World {
    /// Starts a node whose clock shows `seconds` after the epoch.
    pub async fn node(&self, seconds: u64, code: Code) -> Node {
        let log = self.log.clone();
        let builder = scripted(self.store.clone(), seconds, code);
        let builder = builder.system(|system| system.extension(log));
        builder.start().await.unwrap()
    }

    /// Starts a node, and the script `a` on it.
    pub async fn run(&self, code: Code) -> (Node, SagaRef<Script>) {
        let node = self.node(0, code).await;
        let saga = node.saga::<Script>("a");
        assert_eq!(saga.start(Script).await, Ok(true));
        (node, saga)
    }
}

pub fn scripted(store: impl Into<StoreSource>, seconds: u64, code: Code) -> NodeBuilder {
    let now = SystemTime::UNIX_EPOCH + secs(seconds);
    builder(store)
        .system(|system| system.wall_clock_from(now).extension(code))
        .grain::<Counter>()
        .saga::<Script>()
        .saga::<Transfer>()
}

/// Replaces the code of a running node.
pub fn deploy(node: &Node, code: Code) {
    node.system().insert_extension(Arc::new(code));
}

pub fn log(ctx: &SagaCtx) -> Log {
    Log::clone(&ctx.system().extension().unwrap())
}

/// Takes a step that logs `name`, and registers a compensation that logs `undo name`.
pub async fn logged(ctx: &mut SagaCtx, name: &'static str) {
    let [forward, backward] = [log(ctx), log(ctx)];
    ctx.step(name, move |_| async move {
        forward.add(name);
        Ok(())
    })
    .await;
    ctx.compensate_with(name, move |_| async move {
        backward.add(format!("undo {name}"));
        Ok(())
    });
}

pub async fn balance(node: &Node, key: u64) -> u64 {
    node.grain::<Account>(key).balance().await.unwrap()
}

pub async fn notes(node: &Node, key: u64) -> Vec<String> {
    node.grain::<Account>(key).notes().await.unwrap()
}

/// Returns the number of records that the scripts have in the store.
pub async fn records(node: &Node) -> u64 {
    let kinds = node.grains().stored_kinds().await.unwrap();
    let sagas = kinds.iter().find(|kind| kind.kind == "Script");
    sagas.unwrap().records
}

/// Waits for the saga to be suspended, and checks the reason.
pub async fn assert_suspended(saga: &SagaRef<Script>, expected: &str) {
    match soon(saga.result()).await {
        Err(SagaError::Suspended(reason)) => assert!(reason.contains(expected), "{reason}"),
        other => panic!("expected a suspension, got {other:?}"),
    }
}

#[track_caller]
pub fn assert_store_error<T: Debug, E: Debug>(
    result: Result<T, AskError<E>>,
    kind: StoreErrorKind,
    text: &str,
) {
    match result {
        Err(AskError::Store(error)) if error.kind() == kind && error.to_string().contains(text) => {
        }
        other => panic!("expected {kind:?} with {text:?}, got {other:?}"),
    }
}

/// Makes the journal of a script undecodable.
pub async fn damage(world: &World, id: &str) {
    let key = KeyBytes::of(&id.to_owned()).unwrap();
    let id = EntityId::new("Script", key.as_slice().to_vec());
    let rows = world
        .store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap();
    let mut write = Write::new(id, rows[0].epoch, rows[0].sequence);
    let state = Some("damaged".into());
    write.snapshot = Some(Snapshot { state, event: 0 });
    world.store.commit(vec![write]).await.unwrap();
}

pub fn account(key: u64) -> EntityId {
    EntityId::new("Account", KeyBytes::of(&key).unwrap().as_slice().to_vec())
}

pub fn master(byte: u8) -> MasterKey {
    MasterKey::new([byte; 32])
}

pub fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Lets virtual time pass, running everything that becomes due.
pub async fn pass(seconds: u64) {
    let _ = tokio::time::timeout(secs(seconds), std::future::pending::<()>()).await;
}

/// Creates an empty PostgreSQL database and returns its URL.
pub async fn database(name: &str) -> String {
    akt_tests::postgres::database(&format!("saga_{name}")).await
}

pub async fn execute(url: &str, sql: &str) {
    let (client, connection) = tokio_postgres::connect(url, tokio_postgres::NoTls)
        .await
        .unwrap();
    tokio::spawn(connection);
    client.batch_execute(sql).await.unwrap();
}
