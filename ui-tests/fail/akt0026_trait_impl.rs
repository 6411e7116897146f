//! `#[handlers]` cannot be applied to a trait impl.
use akt::prelude::*;

trait Greet {
    fn greet(&self) -> u8;
}

#[actor]
pub struct Account;

#[handlers]
impl Greet for Account {
    #[handler]
    fn greet(&self) -> u8 {
        1
    }
}

#[protocol]
pub trait Ledger {
    fn post(&self, amount: u64) -> u64;
}

#[actor]
pub struct Book<T: From<u64>>(Vec<T>);

#[handlers]
impl<T> Ledger for Book<T>
where
    T: From<u64>,
{
    #[handler]
    pub fn post(&mut self, amount: u64) -> u64 {
        self.0.push(amount.into());
        amount
    }
}

fn main() {}
