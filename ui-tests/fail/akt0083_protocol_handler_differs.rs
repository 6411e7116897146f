//! A handler's arguments must match the protocol.
use akt::prelude::*;

#[protocol]
pub trait Ledger {
    fn post(&self, amount: u64) -> u64;
    fn rename(&self, owner: &str, age: u32);
    fn import(&self, name: String, data: &[u8]);
}

#[actor]
pub struct Account;

#[handlers(Ledger)]
impl Account {
    #[handler]
    pub fn post(&mut self, ctx: &mut Ctx, amount: u64, why: String) -> u64 {
        let _ = (ctx, why);
        amount
    }

    #[handler]
    pub fn rename(&mut self, owner: String, age: u32) {
        let _ = (owner, age);
    }

    #[handler]
    pub fn import(&mut self, name: &str, data: Vec<u8>) {
        let _ = (name, data);
    }
}

fn main() {}
