//! Protocols declared in a different crate from the test actors that implement them.

use akt::prelude::*;

/// A failed posting.
#[message]
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum BankError {
    /// Insufficient funds, with the missing amount.
    #[error("short by {0}")]
    Short(u64),
}

/// An account ledger.
#[protocol(remote, name = "bank.Ledger")]
pub trait Ledger {
    /// Adds a signed amount and returns the balance.
    ///
    /// # Errors
    /// Fails if funds are insufficient.
    fn post(&self, amount: i64) -> Result<u64, BankError>;

    /// The balance.
    fn total(&self) -> u64;

    /// Records a note.
    fn note(&self, line: String, times: u8);
}

/// Transfers money between ledgers on any node.
#[protocol(remote, name = "bank.Exchange")]
pub trait Exchange {
    /// Transfers `amount` and returns the balance of `to`.
    ///
    /// # Errors
    /// Fails if funds are insufficient.
    fn settle(&self, from: LedgerRef, to: LedgerRef, amount: i64) -> Result<u64, BankError>;

    /// Returns its argument.
    fn same(&self, ledger: LedgerRef) -> LedgerRef;

    /// Returns the total transferred. Shares its name with a method of `Ledger`.
    fn total(&self) -> u64;
}
