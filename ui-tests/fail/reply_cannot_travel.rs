//! The replies of a remote actor's public handlers must be serializable.
use akt::prelude::*;

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn opened(&self) -> Result<std::time::Instant, String> {
        Ok(std::time::Instant::now())
    }
}

fn main() {}
