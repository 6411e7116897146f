//! The protocols of an actor must have distinct wire names.
use akt::prelude::*;

#[protocol(remote, name = "bank.Ledger")]
pub trait Ledger {
    fn total(&self) -> u64;
}

#[protocol(remote, name = "bank.Ledger")]
pub trait Book {
    fn total(&self) -> u64;
}

#[actor]
pub struct Account;

#[handlers(Ledger, Book)]
impl Account {
    #[handler]
    pub fn total(&self) -> u64 {
        0
    }
}

fn main() {}
