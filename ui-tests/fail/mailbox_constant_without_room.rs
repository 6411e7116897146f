//! A mailbox capacity given as a constant is checked at compile time.
use akt::prelude::*;

mod limits {
    pub const NONE: usize = 0;
    pub const SMALL: u16 = 8;
}

#[actor(mailbox = bounded(limits::NONE))]
pub struct Account;

#[handlers]
impl Account {}

#[actor(mailbox = bounded(limits::SMALL, drop_oldest))]
pub struct Ledger;

#[handlers]
impl Ledger {}

fn main() {}
