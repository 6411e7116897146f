//! Generated code is clean under the strictest lints, and forces none on the user.
#![deny(
    warnings,
    missing_docs,
    missing_debug_implementations,
    unreachable_pub,
    clippy::all,
    clippy::pedantic
)]
#![forbid(unsafe_code)]

use akt::prelude::*;

/// Why an account said no.
#[message]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BankError {
    /// There is less than that.
    Short(u64),
    /// The account is no more.
    Closed,
}

/// Where somebody pays.
#[message]
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Place {
    /// At a counter.
    Counter {
        /// In this town.
        town: String,
        /// At this one.
        number: u16,
    },
    /// By this machine.
    Machine(u64),
    /// Nobody knows.
    Unknown,
}

/// How much was paid where.
#[message]
#[derive(Debug, Clone, Default)]
pub struct Places<K: std::hash::Hash + Eq> {
    /// Each place.
    pub places: std::collections::HashMap<Place, u64>,
    /// Those of somebody else.
    pub others: std::collections::HashSet<K>,
    /// Of these accounts.
    pub accounts: std::marker::PhantomData<Account>,
}

/// Moves money, as it was once.
#[message(part, name = "bank.Transfer")]
#[derive(Debug, Clone)]
pub struct TransferV1 {
    sum: u32,
}

/// Moves money.
#[message(name = "bank.Transfer", version = 2, from(TransferV1))]
#[derive(Debug, Clone)]
pub struct Transfer {
    /// How much.
    #[rename_from = "sum"]
    pub amount: u64,
    /// By whom.
    #[default("web")]
    pub by: String,
}

impl From<TransferV1> for Transfer {
    fn from(old: TransferV1) -> Self {
        Self {
            amount: old.sum.into(),
            by: String::new(),
        }
    }
}

/// A bank account.
#[actor(remote, max_future = 1024)]
#[derive(Debug)]
pub struct Account {
    balance: u64,
    owner: String,
}

/// Where money is booked.
#[protocol]
pub trait Ledger {
    /// Adds money.
    ///
    /// # Errors
    ///
    /// When the account is closed.
    fn deposit(&self, amount: u64) -> Result<u64, BankError>;

    /// The balance.
    fn balance(&self) -> u64;

    /// Gives it a new owner.
    fn rename(&self, owner: String);
}

#[protocol]
pub(crate) trait Versioned {
    fn version(&self) -> u32;
}

#[protocol]
trait Unused {
    fn unused(&self, number: u32);
}

#[handlers(Ledger, Versioned)]
impl Account {
    /// Adds money.
    ///
    /// # Errors
    ///
    /// When the account is closed.
    #[handler]
    pub async fn deposit(&mut self, amount: u64) -> Result<u64, BankError> {
        std::future::ready(()).await;
        self.balance += amount;
        Ok(self.balance)
    }

    /// The balance.
    #[handler]
    pub fn balance(&self) -> u64 {
        self.balance
    }

    /// Gives the account a new owner.
    #[handler]
    pub fn rename(&mut self, owner: String) {
        self.owner.clone_from(&owner);
    }

    /// Compares names.
    #[handler(alias = "is_called", idempotent, timeout = "5s", boxed)]
    pub async fn is_named(
        &self,
        name: &str,
        #[default(1)] times: u8,
        #[redact]
        #[default("x")]
        by: String,
    ) -> bool {
        std::future::ready(()).await;
        self.owner == name && times > 0 && by.is_empty()
    }

    /// Counts.
    #[handler]
    pub fn read(&self, bytes: &[u8], transfer: &Archived<Transfer>) -> u64 {
        transfer.amount.to_native() + bytes.iter().map(|byte| u64::from(*byte)).sum::<u64>()
    }

    #[on(restart)]
    fn renewed(&mut self) {
        self.balance = 0;
    }

    #[on(passivate)]
    async fn leaves(&mut self) {
        std::future::ready(()).await;
    }

    /// Takes the money.
    #[handler(message)]
    pub fn on_transfer(&mut self, transfer: Transfer) {
        self.balance += transfer.amount;
    }

    /// Answers the same to everyone.
    #[handler]
    pub fn version(&self) -> u32 {
        1
    }

    #[handler]
    fn expire(&mut self) {
        self.balance = 0;
    }

    #[on(stop)]
    fn close(&mut self) {
        self.balance = 0;
    }
}

/// Uses the reference.
#[must_use]
pub fn use_it(account: &AccountRef) -> bool {
    let other = account.clone();
    *account == other
}

/// Uses what it is narrowed to.
#[must_use]
pub fn narrow_it(account: &AccountRef) -> LedgerRef {
    account.narrow()
}
