//! Transfers as sagas over encrypted accounts, with a projection of the balances into a table. The
//! node restarts while the transfers are in progress.
//!
//! ```sh
//! cargo run --bin saga --features saga
//! ```
//!
//! ```text
//! the node restarts
//! transfer 1: completed
//! transfer 2: compensated (the account is closed)
//! transfer 3: compensated (insufficient funds)
//! transfer 4: completed
//! ada has 70, and the table shows 70
//! bob has 120, and the table shows 120
//! cy has 110, and the table shows 110
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use akt::Node;
use akt::persistence::encryption::{Encryption, MasterKey, SqliteKeyStore};
use akt::prelude::*;
use akt::projection::{Feed, Projection, Value};
use akt::saga::{Saga, SagaCtx, SagaError};

#[message(name = "saga.Change")]
struct Change(i64);

#[grain(key = String, name = "saga.Account", durable(events = Change))]
#[derive(Default)]
struct Account {
    balance: i64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&self, amount: u32, ctx: &mut Ctx<Self>) -> Result<(), String> {
        if ctx.key() == "closed" {
            return Err("the account is closed".into());
        }
        ctx.emit(Change(amount.into()));
        Ok(())
    }

    #[handler]
    pub fn withdraw(&self, amount: u32, ctx: &mut Ctx<Self>) -> Result<(), String> {
        if self.balance < i64::from(amount) {
            return Err("insufficient funds".into());
        }
        ctx.emit(Change(-i64::from(amount)));
        Ok(())
    }

    #[handler]
    pub fn balance(&self) -> i64 {
        self.balance
    }

    #[on(event)]
    fn apply(&mut self, change: Change) {
        self.balance += change.0;
    }
}

#[message(name = "saga.Transfer")]
struct Transfer {
    from: String,
    to: String,
    amount: u32,
}

impl Saga for Transfer {
    const NAME: &'static str = "saga.Transfer";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let [from, to] = [self.from, self.to].map(|name| ctx.grain::<Account>(name));
        ctx.set_deadline(Duration::from_hours(1));
        ctx.call(from.withdraw(self.amount)).await?;
        ctx.compensate(from.deposit(self.amount));
        // The clearing period, during which the money is in neither account.
        ctx.sleep(Duration::from_millis(300)).await;
        ctx.call(to.deposit(self.amount)).await
    }
}

async fn start(folder: &Path, master: &MasterKey) -> Result<Node, Box<dyn Error>> {
    const ADD: &str = "INSERT INTO balances VALUES ($1, $2)
                       ON CONFLICT (name) DO UPDATE SET amount = balances.amount + $2";
    let balances = Projection::sql("balances", Feed::events::<Account>(), |event, tx| {
        tx.execute(ADD, (event.key, event.value.0));
        Ok(())
    });
    let balances = balances.setup_sql([
        "CREATE TABLE IF NOT EXISTS balances (name TEXT PRIMARY KEY, amount BIGINT)",
        "DELETE FROM balances",
    ]);
    let keys = SqliteKeyStore::open(folder.join("keys.db")).await?;
    let builder = Node::builder("saga")
        .store(format!("sqlite:{}", folder.join("bank.db").display()))
        .encryption(Encryption::new(master.clone(), keys))
        .grain::<Account>()
        .saga::<Transfer>()
        .projection(balances);
    Ok(builder.start().await?)
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    // In production, the key comes from a secret manager.
    let folder = tempfile::tempdir()?;
    let master = MasterKey::new([7; 32]);
    let node = start(folder.path(), &master).await?;
    for name in ["ada", "bob", "cy"] {
        node.grain::<Account>(name.into()).deposit(100).await?;
    }
    let transfers = [
        ("1", "ada", "bob", 30),
        ("2", "ada", "closed", 50),
        ("3", "cy", "ada", 500),
        ("4", "bob", "cy", 10),
    ];
    for (id, from, to, amount) in transfers {
        let from = from.into();
        let to = to.into();
        node.saga(id).start(Transfer { from, to, amount }).await?;
    }

    println!("the node restarts");
    node.shutdown().await;
    let node = start(folder.path(), &master).await?;

    for (id, ..) in transfers {
        match node.saga::<Transfer>(id).result().await {
            Ok(()) => println!("transfer {id}: completed"),
            Err(SagaError::Failed(reason)) => println!("transfer {id}: compensated ({reason})"),
            Err(error) => return Err(error.into()),
        }
    }
    node.projection("balances").caught_up().await?;
    let select = "SELECT name, amount FROM balances ORDER BY name";
    for row in node.projections().query(select, ()).await? {
        if let [Value::Text(name), Value::Integer(amount)] = &*row {
            let balance = node.grain::<Account>(name.clone()).balance().await?;
            println!("{name} has {balance}, and the table shows {amount}");
        }
    }
    node.shutdown().await;
    Ok(())
}

/// Fails when the calls or the stored types change, so that the change gets a review.
#[test]
fn schema_is_unchanged() {
    let lock = akt::schema::SchemaLock::new().actor::<Account>();
    let lock = lock.message::<Change>().message::<Transfer>();
    lock.check("durable/saga.contracts.txt").unwrap();
}
