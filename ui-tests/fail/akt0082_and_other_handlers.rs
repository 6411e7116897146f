//! Missing and mismatched protocol handlers are reported together.
use akt::prelude::*;

#[protocol]
pub trait Ledger {
    fn post(&self, amount: u64) -> u64;
    fn rename(&self, owner: String) -> bool;
    fn close(&self);
    fn total(&self) -> u64;
}

#[actor]
pub struct Account;

#[handlers(Ledger)]
impl Account {
    #[handler]
    pub fn post(&mut self, amount: u32) -> u64 {
        amount.into()
    }

    #[handler]
    pub fn rename(&mut self, owner: String) -> usize {
        owner.len()
    }

    #[handler]
    pub fn totl(&self) -> u64 {
        0
    }
}

fn main() {}
