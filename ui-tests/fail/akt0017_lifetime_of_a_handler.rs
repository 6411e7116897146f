//! A handler cannot have lifetime parameters.
use akt::prelude::*;

#[actor]
pub struct Account {
    owner: String,
}

#[handlers]
impl Account {
    #[handler]
    pub async fn rename<'a>(&'a mut self, name: &'a str) {
        self.owner = name.to_owned();
    }
}

fn main() {}
