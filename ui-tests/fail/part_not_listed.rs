//! The hook would never run.
use akt::prelude::*;

#[actor]
pub struct Account(u64);

#[handlers]
impl Account {}

#[handlers(part = Opening)]
impl Account {
    #[on(start)]
    fn open(&mut self) {
        self.0 = 1;
    }
}

fn main() {}
