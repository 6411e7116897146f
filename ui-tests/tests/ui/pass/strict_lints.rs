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

/// A rejected operation.
#[message]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BankError {
    /// Insufficient funds.
    Short(u64),
    /// The account is closed.
    Closed,
}

/// A payment location.
#[message]
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Place {
    /// At a counter.
    Counter {
        /// The town.
        town: String,
        /// The counter number.
        number: u16,
    },
    /// At a machine.
    Machine(u64),
    /// An unknown location.
    Unknown,
}

/// Payment totals by location.
#[message]
#[derive(Debug, Clone, Default)]
pub struct Places<K: std::hash::Hash + Eq> {
    /// The total for each location.
    pub places: std::collections::HashMap<Place, u64>,
    /// Other locations.
    pub others: std::collections::HashSet<K>,
    /// The account type.
    pub accounts: std::marker::PhantomData<Account>,
}

/// The previous version of `Transfer`.
#[message(part, name = "bank.Transfer")]
#[derive(Debug, Clone)]
pub struct TransferV1 {
    sum: u32,
}

/// Moves money.
#[message(name = "bank.Transfer", version = 2, from(TransferV1))]
#[derive(Debug, Clone)]
pub struct Transfer {
    /// The amount.
    #[rename_from = "sum"]
    pub amount: u64,
    /// The sender.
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

/// An account ledger.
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

    /// Returns a constant.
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

/// Narrows the reference.
#[must_use]
pub fn narrow_it(account: &AccountRef) -> LedgerRef {
    account.narrow()
}
