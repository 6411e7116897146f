//! A handler's argument defaults do not apply to calls through a protocol.
use akt::prelude::*;

#[protocol(remote)]
pub trait Ledger {
    fn post(&self, amount: u64, times: u32) -> u64;
}

#[actor]
pub struct Account;

#[handlers(Ledger)]
impl Account {
    #[handler]
    pub fn post(&self, amount: u64, #[default(1)] times: u32) -> u64 {
        amount * u64::from(times)
    }
}

fn main() {}
