//! `from` cannot skip a version.
use akt::prelude::*;

#[message(part, name = "bank.Transfer")]
pub struct TransferV1 {
    amount: u32,
}

#[message(name = "bank.Transfer", version = 3, from(TransferV1))]
pub struct Transfer {
    amount: u64,
}

impl From<TransferV1> for Transfer {
    fn from(old: TransferV1) -> Self {
        Self { amount: old.amount.into() }
    }
}

fn main() {}
