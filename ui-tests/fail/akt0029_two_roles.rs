//! A method that is both a handler and a hook, and a message with two handlers.
use akt::prelude::*;

#[message]
pub struct Transfer;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    #[on(stop)]
    pub fn close(&mut self) {}

    #[handler(message)]
    pub fn on_transfer(&mut self, _transfer: Transfer) {}

    #[handler(message)]
    pub fn on_another(&mut self, _transfer: Transfer) {}
}

fn main() {}
