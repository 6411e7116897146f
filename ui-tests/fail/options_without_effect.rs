//! Handler options that have no effect, because the actor is not remote, is not reentrant, or has
//! no priority mailbox.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler(alias = "add")]
    pub fn deposit(&mut self, _amount: u64) {}
}

#[actor]
pub struct Clerk;

#[handlers]
impl Clerk {
    #[handler(reentrant)]
    pub fn interrupt(&mut self) {}
}

#[actor(remote)]
pub struct Ward;

#[handlers]
impl Ward {
    #[handler(idempotent, priority = 3)]
    pub fn call(&mut self) {}
}

#[protocol(remote)]
pub trait Reads {
    fn get(&self, key: u64) -> u64;
}

#[actor]
pub struct Store;

#[handlers(Reads)]
impl Store {
    #[handler(alias = "fetch")]
    pub fn get(&self, key: u64) -> u64 {
        key
    }
}

fn main() {}
