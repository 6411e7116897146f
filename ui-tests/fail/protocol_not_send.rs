//! The types in a protocol must be `Send`.
use std::rc::Rc;

use akt::prelude::*;

#[protocol]
pub trait Ledger {
    fn post(&self, amount: Rc<u64>) -> u64;
    fn total(&self) -> Rc<u64>;
}

fn main() {}
