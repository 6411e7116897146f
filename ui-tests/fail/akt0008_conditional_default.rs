//! `#[message]` reads its helper attributes before rustc evaluates `cfg_attr`.
use akt::prelude::*;

#[message]
pub struct Transfer {
    amount: u64,
    #[cfg_attr(all(), default(5))]
    times: u32,
}

fn main() {}
