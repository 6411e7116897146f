//! A recipient's message type cannot be inferred without a matching handler.
use akt::prelude::*;

#[message]
pub struct Withdraw(pub u64);

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn withdraw(&mut self, amount: u64) {
        let _ = amount;
    }
}

fn cashier(account: &AccountRef) -> Recipient<Withdraw> {
    account.recipient()
}

fn main() {
    let _ = cashier;
}
