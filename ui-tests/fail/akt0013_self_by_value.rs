//! A handler cannot take `self` by value.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub async fn close(self) {}
}

fn main() {}
