//! A node spawns an actor from its type and arguments, not from a value.
use akt::prelude::*;

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, _amount: u64) {}
}

async fn spawn(node: &akt::Node) {
    node.spawn_global(Account).await.unwrap();
}

fn main() {}
