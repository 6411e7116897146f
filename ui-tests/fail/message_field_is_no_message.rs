//! Every field of a message must be serializable.
use akt::prelude::*;

pub struct Currency;

#[message]
pub struct Transfer {
    pub amount: u64,
    pub currency: Option<Currency>,
}

fn main() {}
