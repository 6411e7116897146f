//! Handlers with conflicting wire names or IDs.
use akt::prelude::*;

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler(alias = "add")]
    pub fn deposit(&mut self, amount: u64) {
        let _ = amount;
    }

    #[handler]
    pub fn add(&mut self, amount: u64) {
        let _ = amount;
    }

    #[handler(id = 5)]
    pub fn close(&mut self) {}

    #[handler(id = 5)]
    pub fn open(&mut self) {}
}

fn main() {}
