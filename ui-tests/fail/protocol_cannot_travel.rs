//! The arguments and replies of a remote protocol must be serializable.
use akt::prelude::*;

pub struct Local;

#[protocol]
pub trait Near {}

#[protocol(remote)]
pub trait Ledger {
    fn post(&self, amount: Local) -> u64;
    fn meet(&self, near: NearRef);
    fn total(&self) -> u64;
}

#[actor]
pub struct Account;

#[handlers(Ledger)]
impl Account {
    #[handler]
    pub fn post(&self, _amount: Local) -> u64 {
        0
    }

    #[handler]
    pub fn meet(&self, _near: NearRef) {}

    #[handler]
    pub fn total(&self) -> u64 {
        0
    }
}

fn main() {}
