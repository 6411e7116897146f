//! Types that a message cannot be or contain.
use akt::prelude::*;

#[message]
pub struct Address {
    at: *const u8,
}

#[message]
pub union Bits {
    whole: u64,
}

#[message]
pub struct Opaque {
    value: impl Clone,
}

#[message]
pub enum Never {}

fn main() {}
