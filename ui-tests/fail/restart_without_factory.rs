//! A restart needs a factory.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, _amount: u64) {}
}

fn spawn(system: &ActorSystem, limit: akt::supervision::Restart) {
    let _ = system.spawn(Account).restart(limit);
}

fn main() {}
