//! `#[default]` has no effect on a private handler.
use akt::prelude::*;

#[actor]
pub struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    fn deposit(&mut self, #[default(1)] amount: u64) {
        self.balance += amount;
    }
}

fn main() {}
