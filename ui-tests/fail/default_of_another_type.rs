//! A default must have its argument's type.
use akt::prelude::*;

#[message]
pub struct Transfer {
    #[default(-1)]
    amount: u64,
    #[default(true)]
    times: u32,
    #[default("never")]
    until: Option<u8>,
    #[default]
    from: Origin,
}

#[message]
pub struct Origin(u8);

#[actor(remote)]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, #[default("much")] amount: u64, #[default(1)] note: String) {
        let _ = (amount, note);
    }

    #[handler]
    pub fn read(&self, #[default(5)] name: &str, #[default(Some(5))] origin: &Archived<Origin>) {
        let _ = (name, origin);
    }
}

fn main() {}
