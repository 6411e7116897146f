//! A lookup takes an actor or protocol type, not a reference type.
use akt::prelude::*;

#[protocol]
pub trait Ledger {
    fn post(&self, amount: u64) -> u64;
}

#[actor]
pub struct Account;

#[handlers(Ledger)]
impl Account {
    #[handler]
    pub fn post(&mut self, amount: u64) -> u64 {
        amount
    }
}

fn find(system: &ActorSystem) {
    let _ = system.find::<AccountRef>("account");
    let _ = system.find::<LedgerRef>("account");
    let _: Option<AccountRef> = system.find::<Account>("account");
    let _: Option<LedgerRef> = system.find::<dyn Ledger>("account");
}

fn main() {
    let _ = find;
}
