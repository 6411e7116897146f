//! Transfers as transactions: both accounts change, or neither does.
//!
//! ```sh
//! cargo run --bin transactions
//! ```
//!
//! ```text
//! ada paid 30, and has 70 left
//! the retry changed nothing: ada has 70 left
//! bob cannot pay 500: insufficient funds
//! 200 concurrent transfers later, every snapshot had a total of 300
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::error::Error;

use akt::Node;
use akt::grain::{CallError, TransactionError};
use akt::prelude::*;
use futures_util::future::try_join_all;

#[grain(key = String, name = "transactions.Account", durable)]
#[derive(Default)]
struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: u64) {
        self.balance += amount;
    }

    #[handler]
    pub fn withdraw(&mut self, amount: u64) -> Result<u64, String> {
        self.balance = self
            .balance
            .checked_sub(amount)
            .ok_or("insufficient funds")?;
        Ok(self.balance)
    }

    #[handler]
    pub fn balance(&self) -> u64 {
        self.balance
    }
}

/// Moves 1 from one account to another, and then returns the total of all accounts.
async fn transfer_and_audit(
    node: &Node,
    from: &AccountRef,
    to: &AccountRef,
    all: &[AccountRef],
) -> Result<u64, Box<dyn Error>> {
    node.transaction((from.withdraw(1), to.deposit(1))).await?;
    let reads: Vec<_> = all.iter().map(|account| account.balance()).collect();
    Ok(node.transaction(reads).await?.iter().sum())
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let store = format!("sqlite:{}", folder.path().join("bank.db").display());
    let node = Node::builder("transactions").store(store);
    let node = node.grain::<Account>().start().await?;
    let all = ["ada", "bob", "cy"].map(|name| node.grain::<Account>(name.into()));
    let [ada, bob, cy] = &all;
    for account in &all {
        account.deposit(100).await?;
    }

    let pay = || node.transaction((ada.withdraw(30), bob.deposit(30)));
    let (left, ()) = pay().idempotency_key("order-1").await?;
    println!("ada paid 30, and has {left} left");
    let (left, ()) = pay().idempotency_key("order-1").await?;
    println!("the retry changed nothing: ada has {left} left");

    match node
        .transaction((ada.deposit(500), bob.withdraw(500)))
        .await
    {
        Err(TransactionError::Handler {
            error: CallError::Second(reason),
            ..
        }) => println!("bob cannot pay 500: {reason}"),
        other => return Err(format!("unexpected result: {other:?}").into()),
    }

    // Opposite transfers cannot deadlock, and a transaction of reads never sees half of one.
    let routes = [(ada, bob), (bob, ada), (bob, cy), (cy, bob)];
    let routes = routes.iter().cycle().take(200);
    let transfers = routes.map(|(from, to)| transfer_and_audit(&node, from, to, &all));
    let mut totals = try_join_all(transfers).await?;
    totals.dedup();
    let [total] = *totals else {
        return Err(format!("the totals differ: {totals:?}").into());
    };
    println!("200 concurrent transfers later, every snapshot had a total of {total}");
    node.shutdown().await;
    Ok(())
}

/// Fails when the calls or the stored types change, so that the change gets a review.
#[test]
fn schema_is_unchanged() {
    let lock = akt::schema::SchemaLock::new().actor::<Account>();
    lock.check("durable/transactions.contracts.txt").unwrap();
}
