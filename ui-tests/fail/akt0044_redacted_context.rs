//! Only message arguments can be redacted.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn login(&mut self, password: String, #[redact] ctx: &Ctx) {
        let _ = (password, ctx);
    }
}

fn main() {}
