//! A versioned message must implement `From` for its previous version.
use akt::prelude::*;

#[message(part, name = "bank.Transfer")]
pub struct TransferV1 {
    sum: u32,
}

#[message(name = "bank.Transfer", version = 2, from(TransferV1))]
pub struct Transfer {
    amount: u64,
}

fn main() {}
