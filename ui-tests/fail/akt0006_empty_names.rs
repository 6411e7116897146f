//! Names cannot be empty.
use akt::prelude::*;

#[actor(remote, name = "")]
pub struct Account;

#[handlers]
impl Account {
    #[handler(alias = "")]
    pub fn close(&mut self) {}
}

#[message(name = " ")]
pub struct Transfer;

fn main() {}
