//! The code of `docs/recipes.md`, and the grain that the recipes share. `.ci/recipes` tests them.

pub mod canary;
pub mod jwt;
pub mod kafka;
pub mod restore;

use akt::prelude::*;

#[grain(key = String, name = "Account", durable)]
#[derive(Default)]
pub struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler(http(get))]
    pub fn balance(&self) -> u64 {
        self.balance
    }

    #[handler(http)]
    pub fn deposit(&mut self, cents: u32) -> u64 {
        self.balance += u64::from(cents);
        self.balance
    }

    #[handler]
    pub fn deposit_later(&self, cents: u32, delay: std::time::Duration, ctx: &mut Ctx<Self>) {
        ctx.reminder("deposit").once(delay, |me| me.deposit(cents));
    }
}
