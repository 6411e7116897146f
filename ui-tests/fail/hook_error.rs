//! A hook's error must convert to `StartError`.
use akt::prelude::*;

pub struct Broken;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[on(start)]
    async fn start(&mut self) -> Result<(), Broken> {
        Err(Broken)
    }
}

fn main() {}
