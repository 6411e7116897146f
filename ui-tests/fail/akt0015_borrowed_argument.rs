//! A handler can borrow only `&str`, `&[u8]` and `&Archived<T>`.
use akt::prelude::*;

#[actor]
pub struct Account {
    owner: String,
}

#[handlers]
impl Account {
    #[handler]
    pub fn rename(&mut self, owner: &String) {
        self.owner.clone_from(owner);
    }
}

fn call(account: &AccountRef) {
    let _ = account.rename(&String::new());
}

fn main() {}
