//! The replies of a remote actor's public handlers must be serializable.
use akt::prelude::*;

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn size(&self) -> Result<usize, String> {
        Ok(1)
    }
}

fn main() {}
