//! A protocol handler cannot be private, or `local` if the protocol is remote.
use akt::prelude::*;

#[protocol]
pub trait Ledger {
    fn post(&self, amount: u64) -> u64;
}

#[actor]
pub struct Account;

#[handlers(Ledger)]
impl Account {
    #[handler]
    fn post(&mut self, amount: u64) -> u64 {
        amount
    }
}

#[protocol(remote)]
pub trait Desk {
    fn open(&self);
}

#[actor(remote)]
pub struct Office;

#[handlers(Desk)]
impl Office {
    #[handler(local)]
    pub fn open(&mut self) {}
}

fn main() {}
