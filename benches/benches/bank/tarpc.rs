//! The bank in tarpc. It has services instead of actors, so the accounts are behind a lock.

use std::collections::HashMap;
use std::error::Error;
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::StreamExt;
use serde::{Deserialize, Serialize};
use tarpc::context::{self, Context};
use tarpc::server::{BaseChannel, Channel};
use tarpc::{client, transport};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum BankError {
    Short { by: u64 },
    NotReached,
}

#[tarpc::service]
pub trait Bank {
    async fn deposit(account: String, amount: u64) -> u64;
    async fn transfer(from: String, to: String, amount: u64) -> Result<u64, BankError>;
}

#[derive(Clone, Default)]
pub struct Accounts(Arc<Mutex<HashMap<String, u64>>>);

impl Bank for Accounts {
    async fn deposit(self, _: Context, account: String, amount: u64) -> u64 {
        let mut accounts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let balance = accounts.entry(account).or_default();
        *balance += amount;
        *balance
    }

    async fn transfer(
        self,
        _: Context,
        from: String,
        to: String,
        amount: u64,
    ) -> Result<u64, BankError> {
        let mut accounts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let balance = accounts.entry(from).or_default();
        let Some(rest) = balance.checked_sub(amount) else {
            let by = amount - *balance;
            return Err(BankError::Short { by });
        };
        *balance = rest;
        *accounts.entry(to).or_default() += amount;
        Ok(rest)
    }
}

pub async fn run() -> Result<(), Box<dyn Error>> {
    let (client, server) = transport::channel::unbounded();
    let requests = BaseChannel::with_defaults(server).execute(Accounts::default().serve());
    tokio::spawn(requests.for_each(|answer| async {
        tokio::spawn(answer);
    }));
    let bank = BankClient::new(client::Config::default(), client).spawn();
    let (ada, bob) = ("ada".to_owned(), "bob".to_owned());
    bank.deposit(context::current(), ada.clone(), 10).await?;
    let sent = bank.transfer(context::current(), ada.clone(), bob.clone(), 3);
    assert_eq!(sent.await?, Ok(7));
    let refused = bank.transfer(context::current(), ada, bob, 100);
    assert_eq!(refused.await?, Err(BankError::Short { by: 93 }));
    Ok(())
}
