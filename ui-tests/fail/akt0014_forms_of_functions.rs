//! Unsupported receivers and function qualifiers.
use akt::prelude::*;

#[actor]
pub struct Account {
    owner: String,
}

#[handlers]
impl Account {
    #[handler]
    pub fn close(self: Box<Self>) {}

    #[handler]
    pub unsafe fn patch(&mut self) {}

    #[handler]
    pub extern "C" fn call(&mut self) {}

    #[handler]
    pub const fn limit(&self) -> u64 {
        100
    }

    #[handler]
    pub fn owner(&self) -> &str {
        &self.owner
    }
}

fn main() {}
