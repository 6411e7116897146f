//! Only references to remote actors are serializable.
use akt::prelude::*;

#[actor]
pub struct Local;

#[handlers]
impl Local {}

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn meet(&self, local: LocalRef) {
        let _ = local;
    }
}

fn main() {}
