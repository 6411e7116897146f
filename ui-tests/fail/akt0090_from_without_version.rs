//! Version 1 of a message cannot use `from`.
use akt::prelude::*;

#[message(part, name = "bank.Transfer")]
pub struct TransferV1;

#[message(name = "bank.Transfer", from(TransferV1))]
pub struct Transfer;

impl From<TransferV1> for Transfer {
    fn from(_: TransferV1) -> Self {
        Self
    }
}

fn main() {}
