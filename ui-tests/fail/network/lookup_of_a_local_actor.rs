//! Only remote actors and protocols can be looked up on another node.
use akt::prelude::*;
use std::net::SocketAddr;

#[protocol]
pub trait Ledger {
    fn post(&self, amount: u64) -> u64;
}

#[protocol(remote)]
pub trait Audit {
    fn total(&self) -> u64;
}

#[actor]
pub struct Account;

#[handlers(Ledger, Audit)]
impl Account {
    #[handler]
    pub fn post(&mut self, amount: u64) -> u64 {
        amount
    }

    #[handler]
    pub fn total(&self) -> u64 {
        0
    }
}

async fn find(remote: &Remote, node: SocketAddr) {
    let _ = remote.lookup::<Account>(node, "account").await;
    let _ = remote.lookup::<dyn Ledger>(node, "account").await;
    let _ = remote.lookup::<dyn Audit>(node, "account").await;
    let _ = remote.lookup::<AccountRef>(node, "account").await;
}

fn main() {
    let _ = find;
}
