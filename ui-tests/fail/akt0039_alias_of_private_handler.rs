//! An alias has no effect on a private handler.
use akt::prelude::*;

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler(alias = "expired")]
    fn expire(&mut self) {}
}

fn main() {}
