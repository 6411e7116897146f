//! A priority that is out of range, and `name` combined with `id`.
use akt::prelude::*;

#[actor(remote, mailbox = priority)]
pub struct Account;

#[handlers]
impl Account {
    #[handler(priority = 256)]
    pub fn close(&mut self) {}

    #[handler(name = "add", id = 7)]
    pub fn deposit(&mut self, _amount: u64) {}
}

fn main() {}
