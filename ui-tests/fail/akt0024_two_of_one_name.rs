//! Duplicate handlers, which rustc also reports as duplicate methods.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn add(&mut self, _amount: u64) {}

    #[handler]
    pub fn add(&mut self, _amount: u32) {}
}

fn main() {}
