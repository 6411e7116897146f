//! A remote reply must be serializable. The error names the type as written.
use akt::prelude::*;

pub struct Local;

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn reply(&self) -> Local {
        Local
    }
}

fn main() {}
