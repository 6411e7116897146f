//! `#[handlers]` without `#[actor]` is reported for the struct, not for each handler.
use akt::prelude::*;

pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn close(&mut self) {}

    #[handler]
    pub async fn reopen(&mut self, owner: &str) {
        println!("{owner}");
    }

    #[on(stop)]
    async fn stop(&mut self) {}
}

fn main() {}
