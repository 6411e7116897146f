//! A durable application whose exact state follows from the number of rounds that it has run.
//!
//! `.ci/fixtures/compat` shares this module and its extensions. It runs them in an upgrade and writes the
//! `in-flight-*` stores, so they must also compile against the latest release. Do not change the types or
//! what a round does: they describe data that is already on disk.

use std::collections::BTreeSet;
use std::env;
use std::error::Error;
use std::fmt::{Debug, Display};
use std::time::Duration;

use akt::Node;
use akt::actor::{AskError, AskFault};
use akt::node::NodeBuilder;
use akt::persistence::StoreError;
use akt::persistence::encryption::{Encryption, MasterKey, PostgresKeyStore, SqliteKeyStore};
use akt::prelude::*;
use akt::projection::{Feed, Projection};
use akt::saga::{Saga, SagaCtx, SagaError};
use futures_util::future::join_all;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, timeout};

/// How long to retry a call, and to wait for background work.
pub const DEADLINE: Duration = Duration::from_secs(90);

const SENDS_PER_ROUND: u64 = 2;

/// Transfers use the keys from here on, and rounds those below.
const FIRST_TRANSFER_KEY: u64 = 1000;

/// Returns the name of this node.
pub fn host() -> String {
    env::var("AKT_NODE_NAME").unwrap_or_default()
}

#[message(name = "compat.Deposited")]
pub(super) struct Deposited(i64);

/// Event sourced, with a snapshot after every fourth event.
#[grain(key = u64, name = "compat.Account", durable(events = Deposited, snapshot_every = 4))]
#[derive(Default)]
pub(super) struct Account {
    balance: i64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&self, amount: i64, ctx: &mut Ctx<Self>) -> i64 {
        ctx.emit(Deposited(amount));
        self.balance + amount
    }

    #[handler]
    pub fn balance(&self) -> i64 {
        self.balance
    }

    #[handler]
    pub fn host(&self) -> String {
        host()
    }

    #[on(event)]
    fn apply(&mut self, event: Deposited) {
        self.balance += event.0;
    }
}

#[message(name = "compat.Entries")]
#[derive(Debug, Clone, Default, PartialEq)]
struct Entries {
    /// The rounds, from direct calls.
    recorded: Vec<u64>,
    /// The durable sends of another journal, in the order of their arrival.
    received: Vec<u64>,
    /// The rounds whose reminder has fired, sorted.
    reminded: Vec<u64>,
    /// The last round that the repeating reminder has seen.
    ticked: u64,
}

/// Stores its state, sets reminders and makes durable sends.
#[grain(key = u64, name = "compat.Journal", durable)]
#[derive(Default)]
struct Journal {
    entries: Entries,
}

#[handlers]
impl Journal {
    #[handler]
    pub fn record(&mut self, round: u64, peer: u64, delay: Duration, ctx: &mut Ctx<Self>) -> u64 {
        self.entries.recorded.push(round);
        let journal = ctx.grain::<Self>(peer);
        let inbox = ctx.grain::<Inbox>(peer);
        for number in (round - 1) * SENDS_PER_ROUND + 1..=round * SENDS_PER_ROUND {
            ctx.send_durable(journal.receive(number));
            ctx.send_durable(inbox.receive(number));
        }
        let name = format!("round-{round}");
        ctx.reminder(&name).once(delay, |this| this.remind(round));
        if round == 1 {
            ctx.reminder("tick").every(delay, |this| this.tick());
        }
        self.entries.recorded.len() as u64
    }

    #[handler]
    pub fn receive(&mut self, number: u64) {
        self.entries.received.push(number);
    }

    #[handler]
    pub fn remind(&mut self, round: u64) {
        self.entries.reminded.push(round);
        self.entries.reminded.sort_unstable();
    }

    #[handler]
    pub fn tick(&mut self) {
        self.entries.ticked = self.entries.recorded.len() as u64;
    }

    #[handler]
    pub fn entries(&self) -> Entries {
        self.entries.clone()
    }

    #[handler]
    pub fn host(&self) -> String {
        host()
    }
}

/// Receives durable sends. While no node hosts this kind, they stay in the store.
#[grain(key = u64, name = "compat.Inbox", durable)]
#[derive(Default)]
struct Inbox {
    received: Vec<u64>,
}

#[handlers]
impl Inbox {
    #[handler]
    pub fn receive(&mut self, number: u64) {
        self.received.push(number);
    }

    #[handler]
    pub fn received(&self) -> Vec<u64> {
        self.received.clone()
    }
}

/// A strict counter.
#[grain(key = u64, name = "compat.Sequence", durable, consistency = strict)]
#[derive(Default)]
pub(super) struct Sequence {
    value: u64,
}

#[handlers]
impl Sequence {
    #[handler]
    pub fn advance(&mut self) -> u64 {
        self.value += 1;
        self.value
    }

    #[handler]
    pub fn value(&self) -> u64 {
        self.value
    }

    #[handler]
    pub fn host(&self) -> String {
        host()
    }
}

/// Withdraws `amount`, and waits for approval. Then it pays an even amount to the recipient, and
/// refunds an odd one by compensation. The amount is also the saga's ID.
#[message(name = "compat.Transfer")]
struct Transfer {
    amount: u32,
}

impl Transfer {
    /// The key of the paying account, and of the sequence that signals approval.
    fn payer(&self) -> u64 {
        FIRST_TRANSFER_KEY + 2 * u64::from(self.amount)
    }

    fn recipient(&self) -> u64 {
        self.payer() + 1
    }
}

impl Saga for Transfer {
    const NAME: &'static str = "compat.Transfer";
    type Output = i64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<i64, String> {
        let amount = i64::from(self.amount);
        let payer = ctx.grain::<Account>(self.payer());
        let recipient = ctx.grain::<Account>(self.recipient());
        let approval = ctx.grain::<Sequence>(self.payer());
        ctx.call(payer.deposit(-amount)).await;
        ctx.compensate(payer.deposit(amount));
        // Polling makes every node that hosts the saga read and extend its journal.
        while ctx.call(approval.value()).await == 0 {
            ctx.sleep(Duration::from_secs(2)).await;
        }
        if amount % 2 == 1 {
            return Err("odd amount".to_owned());
        }
        Ok(ctx.call(recipient.deposit(amount)).await)
    }
}

/// Returns a node that hosts everything except the inboxes and the projection. It needs a store.
pub fn builder() -> NodeBuilder {
    Node::builder("compat")
        .handle_signals(false)
        .grain::<Account>()
        .grain::<Journal>()
        .grain::<Sequence>()
        .saga::<Transfer>()
}

pub fn with_inboxes(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Inbox>()
}

pub(super) fn projection() -> Projection<u64, Deposited> {
    let totals = Projection::sql("totals", Feed::events::<Account>(), |event, sql| {
        sql.execute(
            "INSERT INTO totals VALUES ($1, $2, 1) ON CONFLICT (id) \
             DO UPDATE SET amount = totals.amount + $2, events = totals.events + 1",
            (event.key, event.value.0),
        );
        Ok(())
    });
    // The setup fails if it runs again, so a lost offset cannot hide behind a rebuild.
    let setup = "CREATE TABLE totals (id BIGINT PRIMARY KEY, amount BIGINT, events BIGINT)";
    totals.setup_sql([setup])
}

pub fn master_key() -> MasterKey {
    MasterKey::new([7; 32])
}

/// Returns encryption that keeps its keys in the SQL store's own database.
pub async fn encryption(store: &str) -> Result<Encryption, StoreError> {
    let master = master_key();
    Ok(match store.strip_prefix("sqlite:") {
        Some(path) => Encryption::new(master, SqliteKeyStore::open(path).await?),
        None => Encryption::new(master, PostgresKeyStore::connect(store).await?),
    })
}

/// Runs and checks the application through one node. A failed check panics.
pub struct Workload<'a> {
    pub node: &'a Node,
    /// The number of grains of each kind.
    pub keys: u64,
    pub reminder_delay: Duration,
}

impl Workload<'_> {
    /// Runs a round, counted from 1. Repeating one must give the same replies and change nothing.
    pub async fn round(&self, round: u64) {
        let id = &format!("round-{round}");
        let amount = round.cast_signed();
        let calls = (0..self.keys).map(|key| async move {
            let account = self.node.grain::<Account>(key);
            let balance = retry(|| account.deposit(amount).idempotency_key(id)).await;
            assert_eq!(balance, balance_after(round), "account {key} in {id}");

            let journal = self.node.grain::<Journal>(key);
            let peer = (key + 1) % self.keys;
            let record = || journal.record(round, peer, self.reminder_delay);
            let length = retry(|| record().idempotency_key(id)).await;
            assert_eq!(length, round, "journal {key} in {id}");

            let sequence = self.node.grain::<Sequence>(key);
            let value = retry(|| sequence.advance().idempotency_key(id)).await;
            assert_eq!(value, round, "sequence {key} in {id}");
        });
        join_all(calls).await;
    }

    /// Checks that each of the first `rounds` rounds has taken effect exactly once.
    pub async fn check(&self, rounds: u64) {
        let sends: Vec<u64> = (1..=rounds * SENDS_PER_ROUND).collect();
        let entries = Entries {
            recorded: (1..=rounds).collect(),
            received: sends.clone(),
            reminded: (1..=rounds).collect(),
            ticked: rounds,
        };
        for key in 0..self.keys {
            let account = self.node.grain::<Account>(key);
            let balance = retry(|| account.balance()).await;
            assert_eq!(balance, balance_after(rounds), "account {key}");
            let sequence = self.node.grain::<Sequence>(key);
            assert_eq!(retry(|| sequence.value()).await, rounds, "sequence {key}");
            let journal = self.node.grain::<Journal>(key);
            wait_for(&format!("journal {key}"), &entries, || journal.entries()).await;
            let inbox = self.node.grain::<Inbox>(key);
            wait_for(&format!("inbox {key}"), &sends, || inbox.received()).await;
        }
    }

    /// Checks that the projection has counted each of the first `rounds` rounds exactly once.
    pub async fn check_projection(&self, rounds: u64) -> Result<(), Box<dyn Error>> {
        let projection = self.node.projection("totals");
        let caught_up = timeout(DEADLINE, projection.caught_up()).await;
        caught_up.map_err(|_| "the projection did not catch up")??;
        let projections = self.node.projections();
        let query = "SELECT amount, events FROM totals WHERE id < $1 ORDER BY id";
        let rows = projections.query(query, (self.keys,)).await?;
        let totals: Vec<Vec<i64>> = rows
            .iter()
            .map(|row| row.iter().filter_map(|value| value.as_i64()).collect())
            .collect();
        let row = vec![balance_after(rounds), rounds.cast_signed()];
        let expected = vec![row; usize::try_from(self.keys)?];
        assert_eq!(
            totals, expected,
            "the projection's amounts and event counts"
        );
        Ok(())
    }

    /// Starts a transfer, and waits until it has withdrawn its amount.
    #[allow(dead_code, reason = "the stores of the tests hold started transfers")]
    pub async fn start_transfer(&self, amount: u32) {
        let saga = self.node.saga::<Transfer>(amount.to_string());
        retry(|| saga.start(Transfer { amount })).await;
        let payer = self.node.grain::<Account>(Transfer { amount }.payer());
        wait_for("the payer", &-i64::from(amount), || payer.balance()).await;
    }

    /// Approves a running transfer, and checks its result and both balances.
    pub async fn finish_transfer(&self, amount: u32) {
        let transfer = Transfer { amount };
        let saga = self.node.saga::<Transfer>(amount.to_string());
        let status = retry(|| saga.status()).await;
        assert_eq!(status.name(), "running", "transfer {amount}: {status:?}");

        let approval = self.node.grain::<Sequence>(transfer.payer());
        retry(|| approval.advance().idempotency_key("approval")).await;
        let expected = match amount % 2 {
            0 => Ok(i64::from(amount)),
            _ => Err(SagaError::Failed("odd amount".to_owned())),
        };
        let result = timeout(DEADLINE, saga.result()).await;
        assert_eq!(result.as_ref(), Ok(&expected), "transfer {amount}");

        let paid = expected.unwrap_or(0);
        let payer = self.node.grain::<Account>(transfer.payer());
        assert_eq!(retry(|| payer.balance()).await, -paid, "payer of {amount}");
        let recipient = self.node.grain::<Account>(transfer.recipient());
        let received = retry(|| recipient.balance()).await;
        assert_eq!(received, paid, "recipient of {amount}");
    }

    /// Returns the names of the nodes that host accounts, journals and sequences.
    #[allow(dead_code, reason = "the tests run a single node")]
    pub async fn hosts(&self) -> [BTreeSet<String>; 3] {
        let mut accounts = BTreeSet::new();
        let mut journals = BTreeSet::new();
        let mut sequences = BTreeSet::new();
        for key in 0..self.keys {
            let account = self.node.grain::<Account>(key);
            accounts.insert(retry(|| account.host()).await);
            let journal = self.node.grain::<Journal>(key);
            journals.insert(retry(|| journal.host()).await);
            let sequence = self.node.grain::<Sequence>(key);
            sequences.insert(retry(|| sequence.host()).await);
        }
        [accounts, journals, sequences]
    }
}

/// Each round deposits its own number.
pub fn balance_after(rounds: u64) -> i64 {
    (1..=rounds.cast_signed()).sum()
}

/// Returns a timer that spaces out the attempts of a loop.
pub fn poll_timer() -> Interval {
    let mut timer = interval(Duration::from_millis(50));
    timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
    timer
}

/// Repeats a call while it fails with a transient error.
pub async fn retry<T, E: Display, C>(call: impl Fn() -> C) -> T
where
    C: IntoFuture<Output = Result<T, AskError<E>>>,
{
    let deadline = Instant::now() + DEADLINE;
    let mut timer = poll_timer();
    loop {
        match call().await {
            Ok(reply) => return reply,
            Err(fault) => assert!(
                fault.is_transient() && Instant::now() < deadline,
                "a call failed: {fault}"
            ),
        }
        timer.tick().await;
    }
}

/// Repeats a call until it returns the expected value.
pub async fn wait_for<T: PartialEq + Debug, C>(what: &str, expected: &T, call: impl Fn() -> C)
where
    C: IntoFuture<Output = Result<T, AskFault>>,
{
    let deadline = Instant::now() + DEADLINE;
    let mut timer = poll_timer();
    loop {
        let actual = retry(&call).await;
        if actual == *expected {
            return;
        }
        assert!(
            Instant::now() < deadline,
            "{what} is {actual:?}, expected {expected:?}"
        );
        timer.tick().await;
    }
}
