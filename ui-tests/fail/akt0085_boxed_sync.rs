//! Only async handlers can be `boxed`.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler(boxed)]
    pub fn balance(&self) -> u64 {
        0
    }
}

fn main() {}
