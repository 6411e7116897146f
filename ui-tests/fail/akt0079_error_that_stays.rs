//! `dyn Error` is not `Send`, so it cannot be in a reply.
use std::error::Error;

use akt::prelude::*;

#[actor]
pub struct Store;

#[handlers]
impl Store {
    #[handler]
    pub fn load(&self, number: String) -> Result<u64, Box<dyn Error>> {
        Ok(number.parse()?)
    }
}

fn main() {}
