//! A remote actor's arguments must be serializable, except in private handlers.
use akt::prelude::*;

pub struct Local;

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn set(&mut self, amount: u64, local: Local) {
        let _ = (amount, local);
    }

    #[handler]
    fn private(&mut self, local: Local) {
        let _ = local;
    }
}

fn main() {}
