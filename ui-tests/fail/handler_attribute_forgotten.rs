//! A method without `#[handler]` is called through the reference.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    pub fn deposit(&mut self, _amount: u64) {}
}

fn owned(account: AccountRef) {
    let _ = account.deposit(5);
}

fn borrowed(account: &AccountRef) {
    let _ = account.deposit(5);
}

fn main() {}
